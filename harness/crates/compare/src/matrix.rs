//! The table of what each incident did to each configuration.

use plimsoll_checkers::mirror::FAILOVER_NOTE;
use plimsoll_console::numbers::after_ms;
use plimsoll_console::text::{join, text_if};
use plimsoll_report::document::{Block, Cell, Fact, Item, Section, Status, Table};
use plimsoll_report::row;
use plimsoll_report::sites::SiteRecovery;
use plimsoll_spec::options::Key;

use super::caveats::lucky_weaker_settings;
use super::layouts;
use super::result::{ComparisonResult, ConfigurationResult};
use plimsoll_audit::thresholds::FailureKind;
use plimsoll_driver::Medium;

impl ComparisonResult<'_> {
    /// Returns the table, its legend, and a list of what it does not explain.
    pub(super) fn matrix(&self, medium: Medium) -> Section {
        let mut blocks = vec![
            self.matrix_table(medium).into(),
            Block::List(self.problems()),
            Block::Note(self.matrix_legend()),
        ];
        if self.comparison.compares_layouts() {
            blocks.extend(self.layout_notes());
        } else {
            let incidents = self.comparison.incidents.iter().flatten();
            let titles = incidents.map(|name| Fact::new(name, self.titles(name)));
            blocks.push(Block::Facts(titles.collect()));
        }
        blocks.push(self.changed_timers().note());
        let title = if self.comparison.has_incidents() {
            "Results by incident"
        } else {
            "Results"
        };
        Section::new(title, blocks)
    }

    fn matrix_table(&self, medium: Medium) -> Table {
        let incidents = self.comparison.incidents.iter();
        let mut columns = vec![self.comparison.row_noun()];
        columns.extend(incidents.map(|incident| incident.as_deref().unwrap_or("result")));
        let mut table = Table::new(&columns);
        for (index, tradeoff) in self.tradeoffs().into_iter().enumerate() {
            // A terminal has no rules between rows.
            if medium.is_terminal() && index > 0 {
                table.push(Vec::new());
            }
            let mut heading = vec![tradeoff.label().to_owned()];
            // The default of min.insync.replicas depends on the number of replicas.
            if self.comparison.compares_layouts() || self.comparison.varies(Key::ReplicationFactor)
            {
                heading.extend(tradeoff.runs().take(1).flat_map(layouts::replication));
            }
            let mut row = row![medium.cell_lines(heading)];
            row.extend(
                tradeoff
                    .results
                    .iter()
                    .map(|result| self.cell(result, medium)),
            );
            table.push(row);
        }
        table
    }

    fn cell(&self, result: &ConfigurationResult, medium: Medium) -> Cell {
        let mut lines = vec![result.summary.result.to_string()];
        // Omit the figures of an inconclusive layout without loss. Its run may have ended before
        // the fault, so "0 lost" would mislead.
        let is_empty = result.is_inconclusive() && result.runs_with_loss == 0;
        if !(is_empty && self.comparison.compares_layouts()) {
            let recoveries = recoveries(result);
            let has_recoveries = !recoveries.is_empty();
            lines.push(result.loss_text() + &text_if(has_recoveries, lost_time(result)));
            lines.push(result.downtime_text());
            lines.push(text_if(has_recoveries, "recovery time"));
            lines.extend(recoveries);
            lines.extend(result.remarks());
        }
        let has_finding = result.summary.result.effect().is_some();
        result
            .linked(medium.cell_lines(lines))
            .alert_if(has_finding)
    }

    fn matrix_legend(&self) -> String {
        let runs = self.most_runs();
        let sums = format!(
            "Counts are sums over up to {runs} runs, and downtime is that of the worst run."
        );
        let has_recoveries = self.results().any(|result| !recoveries(result).is_empty());
        let has_failover = self
            .results()
            .any(|result| result.summary.failover().is_some());
        let failover = format!("If a mirror's primary is destroyed, {FAILOVER_NOTE}.");
        let sentences = [
            lucky_weaker_settings(&self.tradeoffs()),
            text_if(runs > 1, sums),
            text_if(has_recoveries, SiteRecovery::LEGEND),
            text_if(has_failover, failover),
        ];
        join(sentences, " ")
    }

    pub(super) fn problems(&self) -> Vec<Item> {
        let explain = |result: &ConfigurationResult| {
            let is_unexplained = result.unknown > 0
                || result.records.iter().any(|record| record.is_refused())
                || result.summary.untested_site.is_some()
                || result.summary.has(FailureKind::ConsumersStopped);
            if result.invalid > 0 {
                Some(Item::new(Status::Invalid, result.explain()))
            } else {
                is_unexplained.then(|| Item::new(Status::Unknown, result.explain()))
            }
        };
        let failed = |reason| Item::new(Status::Unknown, format!("The harness failed: {reason}"));
        self.results()
            .filter_map(explain)
            .chain(self.failures.iter().map(failed))
            .collect()
    }
}

/// Returns a line for each site, side or backup whose recovery time was measured.
fn recoveries(result: &ConfigurationResult) -> Vec<String> {
    let sites = SiteRecovery::all(&result.summary.sites);
    let lines = sites.iter().map(SiteRecovery::describe);
    lines.chain(result.summary.failover()).collect()
}

/// Returns the end of a line about lost records: the length of time in which they were acknowledged.
fn lost_time(result: &ConfigurationResult) -> String {
    let summary = &result.summary;
    if summary.loss_figure().is_some() {
        return String::new();
    }
    match (summary.totals.lost_acked, summary.totals.lost_ms) {
        (Some(1..), Some(ms)) if summary.runs == 1 => format!(": {} of writes", after_ms(ms)),
        (Some(1..), Some(ms)) => format!(": up to {} of writes per run", after_ms(ms)),
        _ => String::new(),
    }
}
