//! Builds an audit's report: one table of incidents, and what to do about each failure.

mod answers;
mod application;
mod application_notes;
mod brief;
mod changes;
mod cost;
mod exit;
pub(super) mod headline;
mod inputs;
mod mirror;
mod recommendations;
mod results;
mod settings_file;
mod sites;
mod table;
#[cfg(test)]
mod tests;

use plimsoll_report::document::{Block, Document, Fact, Item, Section};
use plimsoll_report::input_cause;

pub(super) use self::changes::{OVERRIDE_FILE, PROPERTIES_FILE};
pub(super) use self::inputs::Report;
pub(super) use self::results::INCIDENTS_DIR;
pub use self::results::SETTINGS;
pub use self::table::summary_table;
use super::catalog::FORCED_ELECTION;
use super::change::Change;
use super::result::IncidentResult;
use plimsoll_driver::Medium;

impl Report<'_> {
    pub fn document(&self, medium: Medium) -> Document {
        let mut document = Document::new(self.headline());
        let (sites, results) = if self.catalog().has_only_site_incidents {
            (self.mirror_sites(medium), self.mirror_results(medium))
        } else {
            (self.sites(medium), self.results(medium))
        };
        if !self.result.findings.is_empty() {
            document.stylesheet = input_cause::STYLESHEET;
            document.sections = vec![
                Section::new("Findings", self.findings(&document.headline.fix, medium)),
                Section::new("Results", results),
            ];
        } else if !sites.is_empty() {
            document.stylesheet = plimsoll_report::sites::STYLESHEET;
            document.summary = sites;
            document.sections = vec![Section::new("Results", results)];
        } else {
            document.summary = results;
        }
        document.sections.extend([
            Section::new("Recommendations", self.recommendations(medium)),
            Section::new("Optional changes", self.costly_changes(medium)),
            Section::new("For a new cluster", self.new_cluster()),
            Section::new("For Strimzi", self.strimzi()),
            Section::new("For an existing cluster", self.existing_cluster(medium)),
            Section::new("What the application does without faults", self.shape()),
            Section::new("Notes", vec![Block::List(self.notes())]),
            Section::new("Repeat an incident", self.repeat_commands(medium)),
        ]);
        if !medium.is_terminal() {
            document.sections.extend([
                Section::new("Incidents", self.incident_titles()),
                Section::new("Setup", self.setup()),
            ]);
        }
        document
    }

    fn incident_titles(&self) -> Vec<Block> {
        let describe = |incident: &IncidentResult| Fact::new(&incident.name, &incident.title);
        let mut titles = Vec::from_iter(self.result.incidents.iter().map(describe));
        let skipped = &self.result.skipped;
        if !skipped.is_empty() {
            titles.push(Fact::new("skipped", skipped.join(", ")));
        }
        vec![Block::Facts(titles)]
    }

    fn setup(&self) -> Vec<Block> {
        vec![
            Block::Settings(self.settings()),
            Block::Listing("Repeat the whole audit".to_owned(), self.manifest.replay()),
        ]
    }

    fn notes(&self) -> Vec<Item> {
        let mut notes = self.application_notes();
        notes.extend(self.untested_minimum());
        notes.extend(self.facts().job_problems.iter().cloned());
        notes.extend(self.manifest.notes.iter().cloned());
        notes.into_iter().map(Item::from).collect()
    }

    /// Warns that `min.insync.replicas=1` was not tested because `forced-election` was skipped. The
    /// recommendations would otherwise look complete.
    fn untested_minimum(&self) -> Option<String> {
        let facts = &self.result.setup.as_ref()?.facts;
        let has_isr = self.names_kafka_settings && self.options.mode.properties.has_isr;
        let is_weak = has_isr && facts.min_insync == 1 && facts.replication_factor > 2;
        let is_untested = self.result.skipped.contains(&FORCED_ELECTION)
            && !self.result.changes.contains(&Change::MinInsync(2));
        (is_weak && is_untested).then(|| {
            format!("With min.insync.replicas=1, the leader alone can acknowledge a record, even with acks=all. {FORCED_ELECTION} tests that, but was skipped.")
        })
    }
}
