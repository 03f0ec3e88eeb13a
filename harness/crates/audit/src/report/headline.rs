//! The first lines of an audit's report: what the incidents did, and what the result covers.

use plimsoll_checkers::{Coverage, Validity};
use plimsoll_console::numbers::{counted, duration_ms};
use plimsoll_console::text::{and_list, join, text_if};
use plimsoll_report::document::Headline;
use plimsoll_report::figures::{DowntimeFigure, Until};
use plimsoll_report::{Effect, Outcome};
use plimsoll_workloads::WorkloadChoice;

use super::application_notes::{limits_of_dependencies, limits_of_topics};
use super::inputs::Report;
use crate::catalog::ONE_BROKER;
use crate::manifest::AuditManifest;
use crate::result::AuditResult;
use crate::setup;
use crate::summary::IncidentSummary;
use crate::thresholds::FailureKind;

/// The number of sentences in the headline itself. The others open its explanation.
const TEXT_SENTENCES: usize = 2;

impl Report<'_> {
    pub(crate) fn headline(&self) -> Headline {
        let result = self.result;
        let outcome = result.outcome();
        let mut sentences = self.sentences(outcome);
        let mut explanation = sentences.split_off(sentences.len().min(TEXT_SENTENCES));
        explanation.extend([
            self.deliberate_gaps(),
            self.exit_reason(),
            self.how_to_describe_input(),
            self.left_out(),
        ]);
        if self.catalog().tests_settings && result.setup.iter().any(|run| run.facts.brokers == 1) {
            explanation.extend([ONE_BROKER.to_owned(), self.slowest_restart()]);
        }
        if result.valid == Validity::Valid {
            explanation.push(limits_of_pass(self.manifest, result));
            let of_topics = |control_runs| limits_of_topics(control_runs, &result.rejected_topics);
            explanation.extend(self.control_runs.map(of_topics));
            explanation.extend(self.control_runs.map(limits_of_dependencies));
        }
        Headline {
            explanation: join(explanation, " "),
            cause: self.cause(outcome),
            fix: join([self.rerun_to_read(), self.fix(outcome)], " "),
            cost: self.cost(),
            system: self.system(),
            context: format!("plimsoll audit, {}", self.manifest.header.started_utc),
            ..Headline::new(outcome, sentences.join(" "))
        }
    }

    /// Says how long writes stayed down after the only broker was started again. The table has no time for that.
    fn slowest_restart(&self) -> String {
        let incidents = self.result.tested();
        let downtimes = incidents.map(|incident| incident.summary.figures.write_downtime);
        let recoveries_ms = downtimes.filter_map(|downtime| match downtime {
            Some(DowntimeFigure::Open(Until::Healed { recovery_ms })) => recovery_ms,
            _ => None,
        });
        let Some(ms) = recoveries_ms.max() else {
            return String::new();
        };
        format!(
            "They resumed up to {} after it was started again.",
            duration_ms(ms as f64)
        )
    }

    /// Says what happened, the most important first.
    fn sentences(&self, outcome: Outcome) -> Vec<String> {
        let mut sentences = vec![self.findings_count(), self.overall()];
        sentences.extend(self.effects());
        let is_gap_first = matches!(outcome, Outcome::Incomplete | Outcome::Inconclusive);
        let position = if is_gap_first { 0 } else { sentences.len() };
        sentences.insert(position, self.untested_count(is_gap_first));
        sentences.retain(|sentence| !sentence.is_empty());
        if self.result.rerun_with_bug.is_some() {
            let bug = "A rerun violated a guarantee, which points to a bug.";
            sentences.insert(sentences.len().min(1), bug.to_owned());
        }
        sentences
    }

    fn findings_count(&self) -> String {
        let Some(name) = self.application_name() else {
            return String::new();
        };
        let kinds = self.assumed_irregularities();
        let condition = and_list(&Vec::from_iter(kinds.iter().map(|kind| kind.phrase())));
        let conditional = kinds.len() as u64;
        match (self.result.findings.len() as u64 - conditional, conditional) {
            (0, 0) => String::new(),
            (certain, 0) => format!("{name} has {}.", counted(certain, "finding")),
            (0, _) => format!(
                "If your input has {condition}, {name} has {}.",
                counted(conditional, "finding")
            ),
            (certain, _) => format!(
                "{name} has {}, and {conditional} more if your input has {condition}.",
                counted(certain, "finding")
            ),
        }
    }

    /// Says that nothing was lost, or why an audit failed although no failing incident had a finding.
    fn overall(&self) -> String {
        let result = self.result;
        if result.valid == Validity::Valid {
            return self.no_loss();
        }
        let failing = result.failing().count();
        let mut results = result.failing().map(|incident| incident.summary.result);
        if failing == 0 || results.any(|outcome| outcome.effect().is_some()) {
            return String::new();
        }
        let incidents = counted(result.tested().count().max(failing) as u64, "incident");
        match self.manifest.baseline {
            Some(_) => format!("{failing} of {incidents} had a regression."),
            None if self.fails_by_downtime() => {
                format!("{failing} of {incidents} had too much downtime.")
            }
            None => format!("{failing} of {incidents} exceeded a limit of the audit."),
        }
    }

    fn no_loss(&self) -> String {
        let tested = self.result.tested();
        let checked =
            tested.filter(|incident| !incident.tests_only_progress && !incident.depends_on_input);
        let summaries = Vec::from_iter(checked.map(|incident| &incident.summary));
        if summaries.is_empty()
            || summaries
                .iter()
                .any(|summary| summary.totals.lost_acked != Some(0))
        {
            let is_clean = self.effects().is_empty() && self.result.findings.is_empty();
            return text_if(is_clean, "No incident had a finding.");
        }
        let (checked, tested) = (summaries.len(), self.result.tested().count());
        let incidents = counted(tested as u64, "incident");
        match self.application_name() {
            Some(name) if checked < tested => {
                format!("{name} lost no input, which {checked} of {incidents} checked.")
            }
            Some(name) => format!("{name} lost no input in the {incidents} tested."),
            None => format!("No acknowledged record was lost in the {incidents} tested."),
        }
    }

    /// Says how many incidents had each effect, in the order of their results. An audit that fails
    /// leaves out an effect that it accepts, unless that is the worst one and so is its result.
    fn effects(&self) -> Vec<String> {
        let mut remaining = Vec::new();
        // The count of the findings has already said what depends on the input.
        for incident in self
            .result
            .tested()
            .filter(|incident| !incident.depends_on_input)
        {
            let is_accepted = self.result.is_accepted_beside_failure(incident);
            remaining.push((self.counted_as(&incident.summary), is_accepted));
        }
        let noun = if self.untested().is_empty() {
            "incident"
        } else {
            "tested incident"
        };
        let incidents = counted(self.result.tested().count() as u64, noun);
        remaining.retain(|(result, _)| result.effect().is_some());
        remaining.sort_unstable();
        let mut sentences = Vec::new();
        while let Some(&(worst, _)) = remaining.first() {
            let mut same = remaining.clone();
            same.retain(|(result, _)| result.effect() == worst.effect());
            remaining.retain(|(result, _)| result.effect() != worst.effect());
            let number = same.len();
            let accepted = same.iter().filter(|(_, is_accepted)| *is_accepted).count();
            let did = self
                .application_phrase(worst)
                .unwrap_or_else(|| self.effect_phrase(worst).to_owned());
            let remark = if accepted == number {
                ", which the audit accepts".to_owned()
            } else {
                text_if(
                    accepted > 0,
                    format!(", and the audit accepts {accepted} of them"),
                )
            };
            // If the audit fails because of downtime, do not also count the outages that it
            // accepts.
            if accepted == number
                && worst.effect() == Some(Effect::Outage)
                && self.fails_by_downtime()
            {
                break;
            }
            if sentences.is_empty() {
                sentences.push(format!("{number} of {incidents} {did}{remark}."));
            } else if accepted < number {
                let others = counted(number as u64, "other incident");
                sentences.push(format!("{others} {did}{remark}."));
            }
        }
        sentences
    }

    /// Returns the result under which the headline counts an incident. An incident that takes every
    /// broker down passes, although the table shows a downtime that lasts until the heal. If the
    /// headline counts other outages, it counts this incident among them, so that it agrees with
    /// the table.
    fn counted_as(&self, summary: &IncidentSummary) -> Outcome {
        let downtimes = [
            summary.figures.write_downtime,
            summary.figures.read_downtime,
        ];
        let is_open = downtimes.into_iter().flatten().any(DowntimeFigure::is_open);
        let has_passed = summary.result == Outcome::Passed && summary.failures.is_empty();
        let outage = Outcome::Permitted(Effect::Outage);
        let counts_outages = self
            .result
            .tested()
            .any(|other| other.summary.result == outage);
        if has_passed && is_open && counts_outages {
            return outage;
        }
        summary.result
    }

    /// Returns whether incidents fail the audit, and only because of their downtime.
    fn fails_by_downtime(&self) -> bool {
        let failing = Vec::from_iter(self.result.failing());
        !failing.is_empty()
            && failing.iter().all(|incident| {
                let summary = &incident.summary;
                summary.result == Outcome::Passed && !summary.has(FailureKind::Duplicates)
            })
    }

    fn effect_phrase(&self, result: Outcome) -> &'static str {
        let catalog = self.catalog();
        if catalog.has_backup_cluster && result == Outcome::Permitted(Effect::Loss) {
            return "lost records that the mirror had not copied yet";
        }
        if catalog.has_backup_cluster && result.effect() == Some(Effect::Loss) {
            return "skipped or lost records";
        }
        match (result.effect(), catalog.tests_application) {
            (Some(Effect::Loss), true) => "lost inputs",
            (Some(Effect::Loss), false) => "lost acknowledged records",
            (Some(Effect::Outage), _) => "stopped writes or reads until the fault ended",
            (Some(Effect::Duplicates), true) => "duplicated outputs",
            (Some(Effect::Duplicates), false) => "duplicated records",
            (Some(Effect::Reordering), true) => "reordered outputs",
            (Some(Effect::Reordering), false) => "reordered records",
            (Some(Effect::Anomaly) | None, _) => "had an anomaly",
        }
    }

    /// Says how many incidents were not tested. Unless the sentence `is_first` in the headline, it
    /// says "other incidents".
    fn untested_count(&self, is_first: bool) -> String {
        let result = self.result;
        let applicable = result.incidents.len() - self.inapplicable_count();
        if !result.is_complete {
            let tested = result.tested().count();
            let lacks_planned_run = result.missing.iter().any(|key| self.manifest.plans(key));
            if tested == applicable && !lacks_planned_run {
                return "The audit was interrupted while it was verifying fixes.".to_owned();
            }
            let all = counted(applicable as u64, "applicable incident");
            return format!("The audit was interrupted after it had tested {tested} of {all}.");
        }
        let untested = self.untested().len();
        if applicable == 0 {
            "No incident applies to this setup.".to_owned()
        } else if untested == 0 {
            String::new()
        } else if is_first {
            let all = counted(applicable as u64, "incident");
            format!("{untested} of {all} could not be tested.")
        } else {
            let others = counted(untested as u64, "other incident");
            format!("{others} could not be tested.")
        }
    }

    /// Returns the number of incidents that do not apply, and that the user did not ask for.
    fn inapplicable_count(&self) -> usize {
        let incidents = self.result.incidents.iter();
        incidents
            .filter(|incident| self.manifest.coverage(&incident.summary) == Coverage::NotApplicable)
            .count()
    }

    fn left_out(&self) -> String {
        let sentence = |number: usize, singular: &str, plural: &str| match number {
            0 => String::new(),
            1 => format!("1 {singular}."),
            _ => format!("{number} {plural}."),
        };
        let sentences = [
            sentence(
                self.inapplicable_count(),
                "more incident does not apply to this setup",
                "more incidents do not apply to this setup",
            ),
            sentence(
                self.result.skipped.len(),
                "incident was skipped",
                "incidents were skipped",
            ),
        ];
        join(sentences, " ")
    }

    /// Names the incidents in which the harness deleted records on purpose, so that nobody blames
    /// the mirror.
    fn deliberate_gaps(&self) -> String {
        let mut names = Vec::new();
        for incident in &self.result.incidents {
            if incident.summary.is_valid() && incident.summary.has_gap() {
                names.push(&incident.name);
            }
        }
        let text = format!(
            "In {}, the harness deleted records on purpose, to see whether the mirror reports the gap.",
            and_list(&names)
        );
        text_if(!names.is_empty(), text)
    }
}

/// Says what a pass does not cover by design.
pub(crate) fn limits_of_pass(manifest: &AuditManifest, result: &AuditResult) -> String {
    let workload = setup::workload(&manifest.overrides).ok();
    let minority = text_if(
        matches!(workload, Some(WorkloadChoice::KeyValue(_))),
        "No incident tests clients on the minority side of a partition; `plimsoll cap` does.",
    );
    let filtered = format!(
        "Even without faults, {} had no output. plimsoll takes that for a filter. If every input must have an output, add --set outputs-per-input=1.",
        counted(result.filtered_inputs, "input")
    );
    let filtered = text_if(result.filtered_inputs > 0, filtered);
    let mut runs = result.setup.iter();
    let at_risk = text_if(
        runs.any(|run| run.records_at_risk.is_some()),
        "Writes do not wait for the followers, so a leader that crashes can lose records.",
    );
    let untested = format!(
        "Not tested: what the application writes to {}, which is ignored or does not follow from the inputs.",
        and_list(&result.untested_topics)
    );
    let untested = text_if(!result.untested_topics.is_empty(), untested);
    let spread = text_if(
        result.has_spread_keys,
        "The outputs of an input key go to several partitions, as they do with new keys or none, so their order was checked only within each. If consumers need the order of the input keys, give each output the key of its input.",
    );
    join([minority, filtered, at_risk, untested, spread], " ")
}
