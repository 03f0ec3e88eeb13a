//! The opening of the report on a cluster with sites or a mirror: its layout, and what each site
//! incident cost.

use plimsoll_console::numbers::{NOT_MEASURED, after_ms, measured};
use plimsoll_console::text::{join, text_if};
use plimsoll_report::document::{Block, Cell, Table};
use plimsoll_report::row;
use plimsoll_report::sites::{SiteMap, SiteRecovery};

use super::inputs::Report;
use crate::catalog::{SITE_DESTROYED, SITE_INCIDENTS};
use crate::placement::spared_sites;
use crate::result::IncidentResult;
use crate::summary::IncidentSummary;
use plimsoll_driver::Medium;

/// The line breaks leave a terminal's width to the last column.
const COLUMNS: [&str; 5] = [
    "incident",
    "result",
    "records\nlost",
    "seconds\nof data\nlost",
    "recovery time",
];
const LEGEND: &str =
    "Seconds of data lost is the time in which the lost records were acknowledged.";
const DESTRUCTION_LEGEND: &str =
    "In site-destroyed, recovery time assumes that an operator forces an election at once.";
const RUNS_LEGEND: &str = "Records are summed over the runs, seconds are those of the worst run, and recovery times those of the one that decided the result.";

impl Report<'_> {
    /// Returns no blocks unless the subject is a cluster whose sites the user chose.
    pub(super) fn sites(&self, medium: Medium) -> Vec<Block> {
        let is_chosen = !self.manifest.has_default_racks && self.catalog().tests_settings;
        if !is_chosen || self.site_map().is_none() {
            return Vec::new();
        }
        let mut incidents: Vec<_> = self.result.incidents.iter().collect();
        incidents.retain(|incident| SITE_INCIDENTS.contains(&incident.name.as_str()));
        let mut legend = vec![SiteRecovery::LEGEND.to_owned()];
        if let Some(destruction) = incidents
            .iter()
            .find(|incident| incident.name == SITE_DESTROYED)
        {
            legend.push(DESTRUCTION_LEGEND.to_owned());
            legend.extend(
                self.site_map()
                    .map(|map| spared_sites_note(map, &destruction.summary)),
            );
        }
        self.site_table(&incidents, join(legend, " "), medium)
    }

    /// Returns the layout and a table of `incidents`, whose legend includes `details`.
    pub(super) fn site_table(
        &self,
        incidents: &[&IncidentResult],
        details: String,
        medium: Medium,
    ) -> Vec<Block> {
        let mut table = Table::new(&COLUMNS).align_right(2..4);
        for incident in incidents {
            table.push(cells(incident, medium));
        }
        let map = self.site_map();
        let legend = [
            map.map(SiteMap::mirror_direction_note).unwrap_or_default(),
            LEGEND.to_owned(),
            details,
            map.map(SiteMap::mirror_caveat).unwrap_or_default(),
            text_if(self.manifest.runs > 1, RUNS_LEGEND),
        ];
        let legend = text_if(!incidents.is_empty(), join(legend, " "));
        let mut blocks = map.map(|map| medium.site_map(map)).unwrap_or_default();
        blocks.extend([Block::Table(table), Block::Note(legend)]);
        blocks
    }

    fn site_map(&self) -> Option<&SiteMap> {
        self.result.setup.as_ref()?.site_map.as_ref()
    }
}

/// Names the sites that `site-destroyed` spared because the controller quorum needs them. A pass
/// would otherwise suggest that the cluster survives the loss of any site.
fn spared_sites_note(map: &SiteMap, destruction: &IncidentSummary) -> String {
    let sentences = spared_sites(map, &destruction.sites).into_iter().map(|site| {
        format!(
            "Site {site} has half or more of the controllers. It was not destroyed, because no election repairs that, so {SITE_DESTROYED} says nothing about its loss."
        )
    });
    join(sentences, " ")
}

fn cells(incident: &IncidentResult, medium: Medium) -> Vec<Cell> {
    let IncidentResult { name, summary, .. } = incident;
    let mut status = Cell::from(incident.label()).alert_if(summary.is_invalid());
    if let Some(path) = &summary.evidence {
        status = status.link(path);
    }
    let has_loss = summary.totals.lost_acked > Some(0);
    // A run that ended before its fault has lost nothing, but that is not the incident's result.
    if !has_loss && !summary.is_conclusive() {
        return row![name, status];
    }
    let lost_time = summary
        .loss_figure()
        .unwrap_or_else(|| match summary.totals.lost_ms {
            None => NOT_MEASURED.to_owned(),
            Some(0) if !has_loss => "0 s".to_owned(),
            Some(ms) => after_ms(ms),
        });
    let recoveries = SiteRecovery::all(&summary.sites);
    let recoveries = recoveries.iter().map(SiteRecovery::describe);
    let lines = medium.cell_lines(recoveries.chain(summary.failover()));
    let resumed = match summary.primary_downtime_ms() {
        Some(0) => "never stopped".to_owned(),
        Some(ms) => format!("stopped for {}", after_ms(ms)),
        None if lines.is_empty() => NOT_MEASURED.to_owned(),
        None => lines,
    };
    row![
        name,
        status,
        Cell::from(measured(summary.totals.lost_acked)).alert_if(has_loss),
        Cell::from(lost_time).alert_if(has_loss),
        resumed,
    ]
}
