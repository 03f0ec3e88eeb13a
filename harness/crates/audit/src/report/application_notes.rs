//! What the table of an application's audit means, and what it does not show.

use std::collections::BTreeSet;

use plimsoll_checkers::cause::CauseKind;
use plimsoll_checkers::history::pipeline::{ControlRuns, DependencyUse, Usage, is_streams_topic};
use plimsoll_clusters::INSTANCE_LOG_DIR;
use plimsoll_console::numbers::counted;
use plimsoll_console::text::{and_list, text_if};
use plimsoll_report::document::Block;
use plimsoll_report::{Effect, Outcome};

use super::inputs::Report;
use crate::catalog::application::{IRREGULAR_INPUT, LONG_OUTAGE, MALFORMED_INPUT};

const LEGEND: &str = "Write downtime is the time in which plimsoll's own inputs were not accepted, so it says nothing about the outputs. Read downtime is the time in which the application stopped committing, apart from short pauses. One that commits inputs and loses them has none.";
const EVICTION: &str = "plimsoll removes a crashed or frozen consumer from its group at once. In production, its partitions would also wait for session.timeout.ms, which is 45 s in most clients.";
const ONLY_PROGRESS: &str = "tested only that the application gets through a full batch, and did not check its outputs. The whole backlog would have taken too long, or had more inputs than the control runs.";
const ON_KAFKA: &str = "ran on Apache Kafka, because the built-in broker has no transactions.";
const LATE_OUTBOX: &str = "plimsoll cannot see an outbox. If the application has saved the missing inputs and sends them late, as after a lease has expired, they are not lost. To wait for them, set `settle-limit` to six times that delay.";
const NO_EARLY_COMMITS: &str = "The request log does not show the writes to your sink, so plimsoll cannot count the commits that come before them, or aim a crash at one. A crash shows such a commit only if it loses an input.";
const NO_LONG_OUTAGE: &str = "Not tested: an outage so long that the producer gives up, which by default takes up to 300 s. To test that, run --incident long-output-outage, which takes six minutes.";
const NO_ORDER: &str = "Not tested: the order of the outputs. If those of each key must stay in input order, add --ordered.";
const NO_MALFORMED_INPUT: &str = "Not tested: an input that the application cannot parse. To test that, run --incident malformed-input.";

impl Report<'_> {
    /// Says whose downtime the table has. It is empty unless the audit tests an application.
    pub(super) fn application_legend(&self) -> Block {
        Block::Note(text_if(self.catalog().tests_application, LEGEND))
    }

    pub(super) fn application_notes(&self) -> Vec<String> {
        if !self.catalog().tests_application {
            return Vec::new();
        }
        let mut notes = Vec::from_iter(self.exits());
        notes.extend(self.permitted_duplicates());
        notes.extend(self.early_commits());
        let findings = self.result.findings.iter();
        let mut causes = findings.map(|finding| finding.example.kind);
        if causes.any(|cause| cause.explains(CauseKind::CommittedBeforeWork)) {
            notes.push(LATE_OUTBOX.to_owned());
        }
        if self.control_runs.is_none_or(|runs| runs.has_members) {
            notes.push(EVICTION.to_owned());
        }
        for incident in self.result.tested() {
            if incident.tests_only_progress {
                notes.push(format!("{} {ONLY_PROGRESS}", incident.name));
            }
        }
        if !self.options.ordered && self.options.input_choice().properties().keeps_order {
            notes.push(NO_ORDER.to_owned());
        }
        let mut tested = self.result.tested();
        if tested.any(|incident| incident.name == IRREGULAR_INPUT)
            && !self.options.system.properties.has_transactions
        {
            notes.push(format!("{IRREGULAR_INPUT} {ON_KAFKA}"));
        }
        let has_run = |name: &str| self.manifest.incidents.iter().any(|other| other == name);
        let has_output_topic = self.options.output_choice().properties().is_in_cluster;
        if has_output_topic && !has_run(LONG_OUTAGE) {
            notes.push(NO_LONG_OUTAGE.to_owned());
        }
        if !has_run(MALFORMED_INPUT) {
            notes.push(NO_MALFORMED_INPUT.to_owned());
        }
        notes
    }

    /// Says how many commits passed unfinished inputs, and what a crash at such a moment did.
    fn early_commits(&self) -> Option<String> {
        let Some(early) = &self.result.early_commits else {
            let has_commits = self.control_runs?.commit_interval_ms.is_some();
            let has_sink = !self.options.output_choice().properties().is_in_cluster;
            return (has_commits && has_sink).then(|| NO_EARLY_COMMITS.to_owned());
        };
        let has_survived = |name: &String| {
            let mut incidents = self.result.incidents.iter();
            incidents.any(|incident| incident.name == *name && incident.summary.is_valid())
        };
        let crashes = and_list(&early.crashed_in);
        let result = if early.crashed_in.is_empty() {
            "No crash hit such a moment.".to_owned()
        } else if self.result.findings.is_empty() && early.crashed_in.iter().all(has_survived) {
            format!(
                "A crash hit such a moment in {crashes}, and the application recovered the input."
            )
        } else {
            format!("A crash hit such a moment in {crashes}.")
        };
        Some(format!(
            "In the incidents, {} passed an input whose output had not been acknowledged. {result}",
            counted(early.count, "commit")
        ))
    }

    /// Explains the permitted duplicates in the table, unless the headline is about them.
    fn permitted_duplicates(&self) -> Option<String> {
        let duplicates = Outcome::Permitted(Effect::Duplicates);
        let incidents = self.result.incidents.iter();
        let affected = incidents.filter(|incident| incident.summary.result == duplicates);
        let names = Vec::from_iter(affected.map(|incident| &incident.name));
        if names.is_empty() || self.result.outcome() == duplicates {
            return None;
        }
        Some(format!(
            "At-least-once delivery permits the duplicates in {}. To get their causes and fixes, add --expect exactly-once.",
            and_list(&names)
        ))
    }

    /// Names the incidents in which the application exited. Their results do not show that, because an
    /// exit can be the right response to an error.
    fn exits(&self) -> Option<String> {
        let incidents = self.result.incidents.iter();
        let exited = incidents.filter(|incident| incident.has_exited);
        let names = Vec::from_iter(exited.map(|incident| &incident.name));
        if names.is_empty() {
            return None;
        }
        Some(format!(
            "The application exited by itself in {}, and plimsoll restarted it. If that is not intended, read its logs in the directory \"{INSTANCE_LOG_DIR}\" beside the report of each run.",
            and_list(&names)
        ))
    }
}

/// Says what a pass does not show about the dependencies of an application with these `control_runs`.
pub(super) fn limits_of_dependencies(control_runs: &ControlRuns) -> String {
    let limits = control_runs
        .dependencies
        .iter()
        .filter_map(limit_of_dependency);
    Vec::from_iter(limits).join(" ")
}

/// Says what a pass does not show about the topics of an application with these `control_runs`. The
/// incidents have `rejected` a write to some of them.
pub(super) fn limits_of_topics(control_runs: &ControlRuns, rejected: &BTreeSet<String>) -> String {
    let mut sentences = Vec::new();
    if !control_runs.silent_topics.is_empty() {
        sentences.push(format!(
            "Not tested: a join with {}, whose inputs had no output and shared no id with other inputs.",
            and_list(&Vec::from_iter(&control_runs.silent_topics))
        ));
    }
    let early = Vec::from_iter(control_runs.early_topics.difference(rejected));
    if !early.is_empty() {
        sentences.push(format!(
            "Not tested: a failed write to {}, which only the first inputs lead to.",
            and_list(&early)
        ));
    }
    let mut read_again = Vec::from_iter(&control_runs.intermediate_topics);
    read_again.retain(|topic| !is_streams_topic(topic));
    if !read_again.is_empty() {
        sentences.push(format!(
            "What the application writes to {} is read again, so a loss there shows only if an output depends on it.",
            and_list(&read_again)
        ));
    }
    sentences.join(" ")
}

/// Says which failures the audit could not make for `dependency`, if there are any.
fn limit_of_dependency(dependency: &DependencyUse) -> Option<String> {
    let name = &dependency.name;
    if dependency.usage == Usage::Never {
        return Some(format!(
            "Not tested: any failure of {name}, which the application did not use without faults."
        ));
    }
    (!dependency.is_http).then(|| {
        format!(
            "Not tested: error responses from {name}, which plimsoll can make only in HTTP/1 without TLS."
        )
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_pass_says_which_failures_of_a_dependency_could_not_be_made() {
        for (usage, is_http, expected) in [
            ("steady", true, ""),
            ("steady", false, "error responses from db:5432"),
            ("at-start", true, ""),
            ("never", false, "any failure of db:5432"),
        ] {
            let runs =
                json!({"dependencies": [{"name": "db:5432", "usage": usage, "is_http": is_http}]});
            let limits = limits_of_dependencies(&serde_json::from_value(runs).unwrap());
            assert!(limits.contains(expected), "{limits}");
            assert_eq!(limits.is_empty(), expected.is_empty(), "{limits}");
        }
    }

    #[test]
    fn a_pass_says_which_topics_it_checked_only_in_part() {
        for (control_runs, expected) in [
            (json!({}), ""),
            (json!({"intermediate_topics": ["app-changelog"]}), ""),
            (json!({"intermediate_topics": ["cache"]}), "cache is read"),
            (json!({"early_topics": ["new-shops"]}), "write to new-shops"),
            (json!({"early_topics": ["new-users"]}), ""),
            (json!({"silent_topics": ["payments"]}), "join with payments"),
        ] {
            let rejected = BTreeSet::from(["new-users".to_owned()]);
            let limits =
                limits_of_topics(&serde_json::from_value(control_runs).unwrap(), &rejected);
            assert!(limits.contains(expected), "{limits}");
            assert_eq!(limits.is_empty(), expected.is_empty(), "{limits}");
        }
    }
}
