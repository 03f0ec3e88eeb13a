//! The part of the report that lists the settings and the result of each incident.

use plimsoll_report::Outcome;
use plimsoll_report::document::{self, Block, Fact, Item};
use plimsoll_report::numbers::{counted, outage_ms};
use plimsoll_report::text::{and_list, join, text_if};
use plimsoll_run::setting_label;
use plimsoll_spec::options::Key;

use super::inputs::Report;
use super::table::{Row, results_table};
use crate::audit::catalog::holds_replication;
use crate::audit::result::IncidentResult;
use crate::audit::summary::Status;
use crate::audit::thresholds::{Failure, FailureKind};
use crate::driver::Medium;

/// The directory that has a link to the decisive run of each incident.
pub(crate) const INCIDENTS_DIR: &str = "incidents";
/// The number of commands that a terminal shows.
const TERMINAL_COMMANDS_MAX: usize = 3;

/// The settings of a run's report that decide what an incident costs.
pub(crate) const SETTINGS: [Key; 18] = [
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
        let rows = Vec::from_iter(incidents.map(|incident| Row {
            name: incident.name.clone(),
            result: incident.label(),
            is_failure: incident.fails_audit,
            summary: &incident.summary,
        }));
        vec![
            results_table("incident", &rows, medium).into(),
            Block::List(self.reason_items()),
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

    /// Explains the long downtime of the incidents that block replication, and what a limit makes of it.
    fn lag_note(&self) -> String {
        let mut names = Vec::new();
        let mut parts = Vec::new();
        for IncidentResult { name, summary, .. } in &self.result.incidents {
            // A hold is too brief to show in the downtime.
            if let Some(ms) = summary.downtime_after_lag_ms
                && !holds_replication(name, self.options)
            {
                names.push(name);
                parts.push(format!("{} in {name}", outage_ms(ms)));
            }
        }
        if names.is_empty() {
            return String::new();
        }
        let lag = format!(
            "In {}, replication is first blocked on purpose. Writes with acks=all then wait at least until the followers are dropped from the ISR, after replica.lag.time.max.ms.",
            and_list(&names)
        );
        let limit = format!(
            "--max-downtime counts only the downtime after the brokers fail: {}.",
            and_list(&parts)
        );
        let has_limit = self.result.thresholds.max_downtime_ms.is_some();
        join([lag, text_if(has_limit, limit)], " ")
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

    fn reason_item(&self, incident: &IncidentResult) -> Option<Item> {
        let summary = &incident.summary;
        // The table says that a run is missing, and there is no other reason.
        if summary.runs == 0 && summary.result == Some(Outcome::Incomplete) {
            return None;
        }
        let (status, mut text) = match summary.status {
            Status::Survived => (
                document::Status::Invalid,
                incident.regression.as_ref()?.message.clone(),
            ),
            // The findings have said why.
            Status::Failed if self.is_explained(incident) => return None,
            Status::Failed => match summary.result {
                Some(Outcome::Permitted(_)) => (document::Status::Permitted, summary.reasons()),
                _ => (document::Status::Invalid, summary.reasons()),
            },
            Status::NotApplicable => (
                document::Status::Unknown,
                format!("does not apply: {}", summary.reasons()),
            ),
            Status::Inconclusive => (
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
            if regression.is_failure || summary.status == Status::Survived {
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
