//! The part of the report that lists the settings and the result of each incident.

use plimsoll_checkers::{Coverage, Validity};
use plimsoll_report::document::{self, Block, Fact, Item};
use plimsoll_report::text::{join, text_if};
use plimsoll_run::setting_label;
use plimsoll_spec::options::Key;

use super::inputs::Report;
use super::table::{NOT_MEASURED, summary_table};
use crate::audit::result::IncidentResult;
use crate::audit::summary::Status;
use crate::audit::thresholds::{Failure, FailureKind};
use crate::driver::Medium;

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
    /// Returns the settings, the table of incidents and the reasons for their results.
    pub(super) fn results(&self, medium: Medium) -> Vec<Block> {
        let incidents = self.result.incidents.iter();
        let rows = incidents.map(|incident| (incident.name.clone(), &incident.summary));
        vec![
            Block::Settings(self.settings()),
            summary_table("incident", rows, medium).into(),
            self.result.changed_timers.note(),
            Block::Note(self.legend(medium)),
            Block::List(self.reason_items()),
        ]
    }

    pub(super) fn settings(&self) -> Vec<Fact> {
        let Some(setup) = &self.result.setup else {
            return Vec::new();
        };
        let row = |label| Some(Fact::new(label, setup.settings.get(label)?));
        let mut facts = vec![Fact::new("system", &setup.system)];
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
        let columns =
            format!("Downtime is that of the worst partition. {NOT_MEASURED} means not measured.");
        join([columns, self.evidence_note(medium)], " ")
    }

    /// Says where the reports of the runs are, because a terminal has no links to them.
    pub(super) fn evidence_note(&self, medium: Medium) -> String {
        text_if(
            matches!(medium, Medium::NarrowTerminal | Medium::Terminal),
            format!("Evidence: {}/INCIDENT/report.html", self.dir.display()),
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

    /// Lists the reason for each failure, regression and untested incident that the headline leaves out.
    pub(super) fn reason_items(&self) -> Vec<Item> {
        let incidents = self.result.incidents.iter();
        incidents
            .filter_map(|incident| self.reason_item(incident))
            .collect()
    }

    fn reason_item(&self, incident: &IncidentResult) -> Option<Item> {
        let summary = &incident.summary;
        let is_in_headline = self.result.valid == Validity::Unknown
            && matches!(self.manifest.coverage(summary), Coverage::NotTested(_));
        let (status, mut text) = match summary.status {
            Status::Survived => (
                document::Status::Invalid,
                incident.regression.as_ref()?.message.clone(),
            ),
            // The findings have said why.
            Status::Failed if self.is_explained(incident) => return None,
            Status::Failed => (document::Status::Invalid, summary.reasons()),
            Status::NotApplicable | Status::Inconclusive if is_in_headline => return None,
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
                " ({} of {} runs failed{varied})",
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
}
