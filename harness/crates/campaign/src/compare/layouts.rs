//! Sets layouts of sites side by side: what a write costs in each, and what each incident does to it.

use plimsoll_checkers::mirror::FAILOVER_NOTE;
use plimsoll_report::document::{self, Block, Fact, Item, Section, Table};
use plimsoll_report::numbers::{NOT_MEASURED, after_ms, count};
use plimsoll_report::sites::{SiteMap, SiteRecovery};
use plimsoll_report::text::{join, text_if};
use plimsoll_run::setting_label;
use plimsoll_spec::options::Key;

use super::comparison::Configuration;
use super::latency;
use super::result::{ComparisonResult, ConfigurationResult};
use crate::audit::catalog::{LINK_CUT, RACK_OUTAGE, SITE_DESTROYED};
use crate::audit::cost::range;
use crate::audit::summary::Status;
use crate::audit::thresholds::FailureKind;
use crate::driver::Medium;

/// What each incident does, for a reader who has not seen an audit.
const MEANINGS: [(&str, &str); 3] = [
    (RACK_OUTAGE, "a site goes down, and returns with its data."),
    (LINK_CUT, "a site is cut off, with clients on both sides."),
    (
        SITE_DESTROYED,
        "a site is lost with its data. A cluster that spans sites meets its worst case: replication stalls for some seconds first, and an operator then forces an election at once. A mirror's link stays healthy.",
    ),
];
/// The settings that decide how many sites have a record when it is acknowledged.
const REPLICATION: [Key; 2] = [Key::ReplicationFactor, Key::MinInsync];

impl ComparisonResult<'_> {
    /// Returns the table with a row for each layout, and its legend.
    pub(super) fn layout_matrix(&self, medium: Medium) -> Vec<Block> {
        let incidents = Vec::from_iter(self.comparison.incidents.iter().flatten());
        // The line break leaves a terminal's width to the incidents.
        let mut columns = vec![self.comparison.row_noun(), "write\nlatency"];
        columns.extend(incidents.iter().map(|incident| incident.as_str()));
        let mut table = Table::new(&columns).align_right(1..2);
        let is_terminal = matches!(medium, Medium::Terminal | Medium::NarrowTerminal);
        for (index, results) in self.rows.iter().enumerate() {
            // A terminal has no rules between rows.
            if is_terminal && index > 0 {
                table.push(Vec::new());
            }
            let mut row = row![medium.cell_lines(heading(results)), write_latency(results)];
            row.extend(results.iter().map(|result| outcome(result, medium)));
            table.push(row);
        }
        let meanings = MEANINGS
            .into_iter()
            .filter(|(name, _)| incidents.iter().any(|incident| incident == name))
            .map(|(name, meaning)| Fact::new(name, meaning));
        vec![
            table.into(),
            Block::Facts(meanings.collect()),
            Block::Note(self.layout_legend()),
        ]
    }

    fn layout_legend(&self) -> String {
        let runs = self.most_runs();
        let latency = match runs {
            0 | 1 => "Write latency is the median of one run, before its first fault.",
            _ => "Write latency is the median before the first fault, as a range over runs.",
        };
        let mut catalogs = self
            .comparison
            .configurations
            .iter()
            .map(Configuration::catalog);
        let mirror = format!(
            "A mirror's clients write to its primary. If that is destroyed, {FAILOVER_NOTE}."
        );
        let destructions = self
            .results()
            .filter(|result| result.incident.as_deref() == Some(SITE_DESTROYED));
        let maps = Vec::from_iter(
            destructions.filter_map(|result| result.first_run.as_ref()?.site_map.as_ref()),
        );
        let caveat = maps
            .iter()
            .copied()
            .map(SiteMap::mirror_caveat)
            .find(|caveat| !caveat.is_empty());
        let spared = format!(
            "No election repairs the loss of a site with half or more of the controllers, so {SITE_DESTROYED} spares it and says nothing about its loss."
        );
        let sentences = [
            latency.to_owned(),
            "A time in parentheses is how many seconds of data were lost.".to_owned(),
            "Writes resume after the time shown.".to_owned(),
            SiteRecovery::LEGEND.to_owned(),
            text_if(catalogs.any(|catalog| catalog.has_backup_cluster), mirror),
            caveat.unwrap_or_default(),
            text_if(
                maps.iter().any(|map| !map.quorum_sites().is_empty()),
                spared,
            ),
            text_if(
                runs > 1,
                format!(
                    "Losses are sums over up to {runs} runs, and each time is that of one run."
                ),
            ),
        ];
        join(sentences, " ")
    }

    /// Shows the sites, nodes and replicas of each layout that has a run.
    pub(super) fn layout_maps(&self, medium: Medium) -> Section {
        let mut blocks = Vec::new();
        for row in &self.rows {
            let mapped = row.iter().find_map(|result| {
                let map = result.first_run.as_ref()?.site_map.as_ref()?;
                Some((&result.label, map))
            });
            if let Some((label, map)) = mapped {
                blocks.push(Block::Heading(Item::from(label.clone())));
                blocks.extend(medium.site_map(map));
            }
        }
        Section::new("Layouts", blocks)
    }
}

impl ConfigurationResult {
    /// Returns whether no client could write to every partition for as long as the fault lasted.
    pub(super) fn has_stopped_writes(&self) -> bool {
        let summary = &self.summary;
        summary.has(FailureKind::WritesStopped) || summary.sites.down_until_replaced_ms().is_some()
    }

    /// Returns the longest time until writes resumed that the table of layouts shows for this result.
    pub(super) fn resumed_ms(&self) -> Option<u64> {
        let summary = &self.summary;
        let recoveries = SiteRecovery::all(&summary.sites);
        let failover_ms = summary
            .mirror
            .as_ref()
            .and_then(|mirror| mirror.writes_resumed_ms);
        if recoveries.is_empty() && failover_ms.is_none() {
            return summary.producer_downtime_ms;
        }
        let times = recoveries.iter().filter_map(SiteRecovery::resumed_ms);
        times.chain(failover_ms).max()
    }
}

/// Returns the layout's label, and the replication that was in force, which may depend on the layout.
fn heading(row: &[ConfigurationResult]) -> Vec<String> {
    let run = row.iter().find_map(|result| result.first_run.as_ref());
    let setting = |name: &str| Some(format!("{name} {}", run?.settings.get(name)?));
    let settings = REPLICATION
        .into_iter()
        .map(setting_label)
        .filter_map(setting);
    let label = row.first().map(|result| result.label.clone());
    label.into_iter().chain(settings).collect()
}

/// Prefers an incident whose clients are in no site, so that all layouts are measured alike.
fn write_latency(row: &[ConfigurationResult]) -> String {
    let measured = row.iter().filter(|result| !result.latencies.is_empty());
    let result = measured.min_by_key(|result| result.incident.as_deref() == Some(LINK_CUT));
    let medians = result.and_then(|result| range(result.latencies.iter().map(|run| run.p50)));
    medians.map_or(NOT_MEASURED.to_owned(), latency::describe)
}

/// Shows the loss and when writes resumed. An incident that hit no site has its usual text.
fn outcome(result: &ConfigurationResult, medium: Medium) -> document::Cell {
    // A run that ended before its fault has lost nothing, but that is not the incident's result.
    let has_result = result.runs_with_loss > 0 || result.summary.untested_site.is_some();
    if result.summary.status == Status::Inconclusive && !has_result {
        return result.linked("inconclusive".to_owned());
    }
    let recoveries = SiteRecovery::all(&result.summary.sites);
    let recoveries = recoveries.iter().map(SiteRecovery::abbreviate);
    let resumed = Vec::from_iter(recoveries.chain(result.summary.failover()));
    let writes = if result.summary.primary_downtime_ms() == Some(0) {
        "writes never stopped"
    } else if resumed.is_empty() {
        return result.linked(result.to_string());
    } else {
        "writes resume"
    };
    let mut lines = vec![loss(result), writes.to_owned()];
    lines.extend(resumed);
    lines.extend(result.remarks());
    result.linked(medium.cell_lines(lines))
}

fn loss(result: &ConfigurationResult) -> String {
    let summary = &result.summary;
    match (summary.missing, summary.lost, summary.lost_ms) {
        (Some(missing), ..) => format!("{} missing", count(missing)),
        (_, Some(lost @ 1..), Some(ms)) => format!("{} lost ({})", count(lost), after_ms(ms)),
        (_, Some(lost), _) => format!("{} lost", count(lost)),
        (_, None, _) => "loss not measured".to_owned(),
    }
}
