//! The opening of the report on a cluster with sites or a mirror: its layout, and what each site
//! incident cost.

use plimsoll_report::document::{Block, Cell, Table};
use plimsoll_report::numbers::{NOT_MEASURED, after_ms, measured};
use plimsoll_report::sites::{SiteMap, SiteRecovery};
use plimsoll_report::text::{join, text_if};

use super::{Medium, Report};
use crate::audit::application::is_subject;
use crate::audit::catalog::{SITE_DESTROYED, SITE_INCIDENTS};
use crate::audit::gate::{Status, Summary};

/// The line breaks leave a terminal's width to the last column.
const COLUMNS: [&str; 5] = [
    "incident",
    "result",
    "records\nlost",
    "seconds\nof data\nlost",
    "writes resume",
];
const LEGEND: &str = "Seconds of data lost is the time in which the lost records were acknowledged. Writes have resumed once every partition accepts them.";
const DESTRUCTION_LEGEND: &str = "In site-destroyed, the time is counted from the destruction, and assumes that an operator forces an election at once. Its downtime below also includes the degraded link before.";
const TRIALS_LEGEND: &str = "Records are summed over the trials, seconds are those of the worst trial, and writes those of the one that decided the result.";

impl Medium {
    /// Returns `map` as a drawing, or else as a table.
    pub fn site_map(self, map: &SiteMap) -> Vec<Block> {
        match self {
            Self::Html => map.drawing(),
            _ => map.listing(),
        }
    }

    /// Joins the lines of a table cell. One in Markdown cannot have several.
    pub fn cell_lines(self, lines: impl IntoIterator<Item = String>) -> String {
        join(lines, if self == Self::Markdown { "; " } else { "\n" })
    }
}

impl Report<'_> {
    /// Returns no blocks unless the subject is a mirror, or a cluster whose sites the user chose.
    pub(super) fn sites(&self, medium: Medium) -> Vec<Block> {
        let setup = self.result.setup.as_ref();
        let map = setup.and_then(|it| it.site_map.as_ref());
        let is_chosen = !self.manifest.has_default_racks && !is_subject(self.options);
        let is_mirror = self.options.workload.is_mirror();
        if !is_mirror && map.filter(|_| is_chosen).is_none() {
            return Vec::new();
        }
        let mut incidents = Vec::from_iter(&self.result.incidents);
        incidents.retain(|it| is_mirror || SITE_INCIDENTS.contains(&it.name.as_str()));
        let mut table = Table::new(&COLUMNS).align_right(2..4);
        for incident in &incidents {
            table.push(cells(&incident.name, &incident.summary, medium));
        }
        let has_destruction = incidents.iter().any(|it| it.name == SITE_DESTROYED);
        let legend = [
            LEGEND.to_owned(),
            match is_mirror {
                true => self.mirror_legend(),
                false => SiteRecovery::LEGEND.to_owned(),
            },
            text_if(has_destruction && !is_mirror, DESTRUCTION_LEGEND),
            map.map(SiteMap::mirror_caveat).unwrap_or_default(),
            map.filter(|_| has_destruction)
                .map(spared_sites)
                .unwrap_or_default(),
            text_if(self.manifest.trials > 1, TRIALS_LEGEND),
        ];
        let legend = text_if(!incidents.is_empty(), join(legend, " "));
        let mut blocks = map.map(|it| medium.site_map(it)).unwrap_or_default();
        blocks.extend([Block::Table(table), Block::Note(legend)]);
        blocks
    }
}

/// Keeps the survival of a small site's loss from reading as that of any site's.
fn spared_sites(map: &SiteMap) -> String {
    let sentences = map.quorum_sites().into_iter().map(|site| {
        format!(
            "Site {site} has half or more of the controllers. It was not destroyed, because no election repairs that, so {SITE_DESTROYED} says nothing about its loss."
        )
    });
    join(sentences, " ")
}

fn cells(name: &str, summary: &Summary, medium: Medium) -> Vec<Cell> {
    let mut status = Cell::from(summary.status.label()).alert_if(summary.status == Status::Failed);
    if let Some(path) = &summary.evidence {
        status = status.link(path);
    }
    let has_loss = summary.lost > Some(0);
    // A run that ended before its fault has lost nothing, but that is not the incident's result.
    if !has_loss && matches!(summary.status, Status::NotApplicable | Status::Inconclusive) {
        return row![name, status];
    }
    let lost_time = match summary.lost_ms {
        None => NOT_MEASURED.to_owned(),
        Some(0) if !has_loss => "0 s".to_owned(),
        Some(ms) => after_ms(ms),
    };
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
        Cell::from(measured(summary.lost)).alert_if(has_loss),
        Cell::from(lost_time).alert_if(has_loss),
        resumed,
    ]
}
