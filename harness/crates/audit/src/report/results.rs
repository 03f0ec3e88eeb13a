//! The part of the report that lists the settings and the result of each incident.

use plimsoll_checkers::Validity;
use plimsoll_console::numbers::{counted, setting_ms};
use plimsoll_console::text::{and_list, group, join, text_if};
use plimsoll_report::Outcome;
use plimsoll_report::document::{self, Block, Fact, Item};
use plimsoll_report::figures::{DowntimeFigure, LossFigure, Until};
use plimsoll_run::setting_label;
use plimsoll_spec::options::{Key, METADATA_MAX_AGE};

use super::inputs::Report;
use super::table::{Row, results_table};
use crate::cost::WAITS_FOR_LAG;
use crate::result::IncidentResult;
use crate::thresholds::{Failure, FailureKind};
use plimsoll_driver::Medium;

/// The directory that has a link to the decisive run of each incident.
pub(crate) const INCIDENTS_DIR: &str = "incidents";
/// The number of commands that a terminal shows.
const TERMINAL_COMMANDS_MAX: usize = 3;

/// The settings of a run's report that decide what an incident costs.
pub const SETTINGS: [Key; 18] = [
    Key::Nodes,
    Key::Controllers,
    Key::Sites,
    Key::SiteLatency,
    Key::Partitions,
    Key::ReplicationFactor,
    Key::MinInsync,
    Key::UncleanElections,
    Key::Elr,
    Key::Flush,
    Key::BrokerSessionTimeout,
    Key::ReplicaLagTimeMax,
    Key::Client,
    Key::ClientConfig,
    Key::Acks,
    Key::Idempotent,
    Key::App,
    Key::Expect,
];

const APP_SETTINGS: [Key; 4] = [Key::App, Key::Expect, Key::Nodes, Key::Partitions];

const STORE_SETTINGS: [Key; 4] = [Key::Nodes, Key::Sites, Key::SiteLatency, Key::Workload];

impl Report<'_> {
    /// Returns the table of incidents and the reasons for their results.
    pub(super) fn results(&self, medium: Medium) -> Vec<Block> {
        let incidents = self.result.incidents.iter();
        let mut rows = Vec::from_iter(incidents.map(|incident| Row {
            name: incident.name.clone(),
            result: incident.label(),
            is_failure: incident.fails_audit,
            summary: &incident.summary,
        }));
        // What the reader has to act on must be on the first screen.
        rows.sort_by_key(|row| !row.is_failure);
        vec![
            results_table("incident", &rows, medium).into(),
            Block::List(self.reason_items()),
            Block::List(self.bounds()),
            Block::Note(self.lag_note()),
            self.result.changed_timers.note(),
            Block::Note(self.legend(medium)),
            self.application_legend(),
        ]
    }

    pub(super) fn settings(&self) -> Vec<Fact> {
        let Some(setup) = &self.result.setup else {
            return Vec::new();
        };
        let row = |label| Some(Fact::new(label, setup.settings.get(label)?));
        let mut facts = vec![Fact::new("system", setup.tested_system.name())];
        let keys: &[Key] = if self.catalog().tests_application {
            &APP_SETTINGS
        } else if self.options.system.properties.has_log {
            &SETTINGS
        } else {
            &STORE_SETTINGS
        };
        facts.extend(keys.iter().copied().map(setting_label).filter_map(row));
        let offsets = setup.facts.offsets_replication_factor;
        facts.extend(
            offsets.map(|factor| Fact::new("offsets.topic.replication.factor", factor.to_string())),
        );
        facts
    }

    fn legend(&self, medium: Medium) -> String {
        let columns = "Downtime is that of the worst partition. A dash means not measured.";
        join([columns.to_owned(), self.evidence_note(medium)], " ")
    }

    /// For each loss or read downtime that lasted until the harness healed the fault, names the
    /// client setting that would end it in production.
    pub(super) fn bounds(&self) -> Vec<Item> {
        let mut bounds = Vec::new();
        for IncidentResult { name, summary, .. } in &self.result.incidents {
            let mut limits = Vec::new();
            if let Some(LossFigure::Open {
                limit: Some(limit), ..
            }) = &summary.figures.loss
            {
                limits.push(((limit.name.as_str(), limit.ms), "producers"));
            }
            if let Some(DowntimeFigure::Open(Until::Refresh { limit_ms })) =
                summary.figures.read_downtime
                && !summary.has(FailureKind::Downtime)
            {
                limits.push(((METADATA_MAX_AGE, limit_ms), "consumers"));
            }
            for ((setting, ms), clients) in group(limits) {
                let (clients, limit) = (and_list(&clients), setting_ms(ms));
                let text = format!(
                    "{name}: {clients} stay with the old leader for up to {limit} ({setting})."
                );
                bounds.push(text.into());
            }
        }
        bounds
    }

    /// Names the incidents in which writes also waited before the failure that the table is about.
    fn lag_note(&self) -> String {
        let incidents = self.result.incidents.iter();
        let waiting = incidents.filter(|incident| incident.summary.figures.waits_for_lag);
        let names = Vec::from_iter(waiting.map(|incident| &incident.name));
        text_if(
            !names.is_empty(),
            format!("In {}, {WAITS_FOR_LAG}.", and_list(&names)),
        )
    }

    /// Says where the reports of the runs are, because a terminal has no links to them.
    pub(super) fn evidence_note(&self, medium: Medium) -> String {
        let links = self.dir.join(INCIDENTS_DIR);
        text_if(
            medium.is_terminal(),
            format!(
                "Each incident has a report.html in its directory under {}",
                links.display()
            ),
        )
    }

    /// Returns whether the findings say all that is known about the failure of `incident`.
    fn is_explained(&self, incident: &IncidentResult) -> bool {
        let summary = &incident.summary;
        let has_cause =
            |failure: &Failure| matches!(failure.kind, FailureKind::Loss | FailureKind::Violation);
        self.result
            .findings
            .iter()
            .any(|finding| finding.incidents.contains(&incident.name))
            && summary.failures.iter().all(has_cause)
            && summary.failed_runs == summary.runs
            && incident.regression.is_none()
    }

    /// Lists the reason for each failure, regression and untested incident.
    pub(super) fn reason_items(&self) -> Vec<Item> {
        let incidents = self.result.incidents.iter();
        incidents
            .filter_map(|incident| self.reason_item(incident))
            .collect()
    }

    pub(super) fn reason_item(&self, incident: &IncidentResult) -> Option<Item> {
        let summary = &incident.summary;
        // The table says that a run is missing, and there is no other reason.
        if summary.runs == 0 && summary.result == Outcome::Incomplete {
            return None;
        }
        let (status, mut text) = match summary.valid {
            Some(Validity::Valid) => (
                document::Status::Invalid,
                incident.regression.as_ref()?.message.clone(),
            ),
            // The report's findings already explain this failure.
            Some(Validity::Invalid) if self.is_explained(incident) => return None,
            Some(Validity::Invalid) => match summary.result {
                Outcome::Permitted(_) => (document::Status::Permitted, summary.reasons()),
                _ => (document::Status::Invalid, summary.reasons()),
            },
            None => (
                document::Status::Unknown,
                format!("does not apply: {}", summary.reasons()),
            ),
            Some(Validity::Unknown) => (
                document::Status::Unknown,
                format!("not tested: {}", summary.reasons()),
            ),
        };
        if summary.runs > 1 && summary.failed_runs > 0 {
            let varied = text_if(summary.failed_runs < summary.runs, ", so the result varied");
            text += &format!(
                " (in {} of {} runs{varied})",
                summary.failed_runs, summary.runs
            );
        }
        if let Some(regression) = &incident.regression {
            if regression.is_failure || summary.is_valid() {
                text += ". This is a regression";
            } else {
                text += &format!(". Regression: {}", regression.message);
            }
        }
        Some(Item::new(status, format!("{}: {text}.", incident.name)))
    }

    /// Returns the command that repeats each incident that did not pass. A terminal gets only a few,
    /// and only of those that fail the audit if there are any.
    pub(super) fn repeat_commands(&self, medium: Medium) -> Vec<Block> {
        let mut incidents = Vec::from_iter(&self.result.incidents);
        incidents.retain(|incident| incident.replay.is_some() && !incident.is_clean());
        incidents.sort_by_key(|incident| (!incident.fails_audit, incident.summary.result));
        let mut omitted = 0;
        if medium.is_terminal() {
            let all = incidents.len();
            incidents.retain(|incident| !self.result.is_accepted_beside_failure(incident));
            incidents.truncate(TERMINAL_COMMANDS_MAX);
            omitted = all - incidents.len();
        }
        let block = |incident: &IncidentResult| {
            let command = incident.replay.clone().unwrap_or_default();
            Block::Listing(format!("{} ({})", incident.name, incident.label()), command)
        };
        let note = format!(
            "audit.html has the commands for {}.",
            counted(omitted as u64, "more incident")
        );
        let note = Block::Note(text_if(omitted > 0, note));
        incidents.into_iter().map(block).chain([note]).collect()
    }
}
