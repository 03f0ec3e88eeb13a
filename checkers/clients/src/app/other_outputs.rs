//! Checks the topics that an application writes besides the output that the user named.
//!
//! Each of them gets the same checks, on facts in which it is the output. The verdicts are then merged,
//! and every finding names its topic.

use std::cmp::Reverse;

use plimsoll_checkers_core::cause::CauseSummary;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::HistoryError;
use plimsoll_checkers_core::statistics::and_list;
use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};

use super::early_commits::EarlyCommits;
use super::log::Logs;
use super::{causes, check_output, not_tested};
use crate::end_to_end::Expectation;
use crate::input_requests::InputRequests;
use crate::{Facts, PipelineVerdict};

/// The verdicts on the other outputs of a run.
#[derive(Default)]
pub(super) struct OtherOutputs {
    verdicts: Vec<(String, ModelVerdict)>,
    not_tested: Vec<String>,
    /// The commits that passed an unfinished output in any of them.
    pub early_commits: EarlyCommits,
}

impl OtherOutputs {
    pub fn check(
        facts: &Facts<'_>,
        logs: &Logs<'_>,
        expectation: &Expectation,
    ) -> Result<Self, HistoryError> {
        let mut others = Self::default();
        let Some(control_runs) = facts.control_runs() else {
            let topics = facts.expected.passed_topics.iter();
            others.not_tested.extend(topics.cloned());
            return Ok(others);
        };
        if facts.incomplete_reason().is_some() {
            return Ok(others);
        }
        for topic in control_runs.other_outputs.keys() {
            let role = facts.expected.side_topics.get(topic);
            // A changelog is read only after a restart, so the control runs took it for an output.
            if role.is_some_and(|role| role.has_reader()) {
                others.not_tested.push(topic.clone());
            } else if let Some(verdict) =
                check_topic(facts, topic, logs, expectation, &mut others.early_commits)?
            {
                others.verdicts.push((topic.clone(), verdict));
            }
        }
        Ok(others)
    }

    /// Returns whether one of the topics lacks outputs, even if that is permitted.
    pub fn have_loss(&self) -> bool {
        let mut verdicts = self.verdicts.iter();
        verdicts.any(|(_, verdict)| verdict.anomaly_counts.contains_key(&Anomaly::LostInput))
    }

    /// Adds them to the verdict on the named output, which must already have its causes.
    pub fn add_to(self, facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
        if !self.not_tested.is_empty() {
            verdict.note(format!(
                "what the application writes to {} was not tested",
                and_list(&self.not_tested)
            ));
        }
        if self.verdicts.is_empty() {
            return;
        }
        for cause in &mut verdict.input_causes {
            if cause.topics.is_empty() {
                cause.topics.extend(facts.info.output.clone());
            }
        }
        self.extend_summary(facts, verdict);
        for (topic, other) in self.verdicts {
            merge(verdict, &topic, other);
        }
        verdict
            .input_causes
            .sort_by_key(|cause| (cause.kind.is_unknown(), Reverse(cause.inputs)));
    }

    /// If another topic has findings, gives the summary a sentence for each topic that has. The worst
    /// comes first.
    fn extend_summary(&self, facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
        let mut outputs: Vec<(Option<&str>, &ModelVerdict)> = Vec::new();
        for (topic, other) in &self.verdicts {
            if !other.findings.is_empty() {
                outputs.push((Some(topic.as_str()), other));
            }
        }
        if outputs.is_empty() {
            return;
        }
        let own: &ModelVerdict = verdict;
        if !own.findings.is_empty() {
            outputs.insert(0, (facts.info.output.as_deref(), own));
        }
        outputs.sort_by_key(|(_, output)| {
            Reverse((output.totals.lost_acked, output.violations.len()))
        });
        let sentences = outputs.into_iter().filter_map(|(topic, output)| {
            let summary = output.summary.as_deref()?;
            Some(topic.map_or(summary.to_owned(), |topic| in_topic(topic, summary)))
        });
        let summary = Vec::from_iter(sentences).join(" ");
        verdict.set_summary(summary);
    }
}

/// Returns `None` if no input of this run needs an output in `topic`. Adds its `early_commits`.
fn check_topic(
    main: &Facts<'_>,
    topic: &str,
    logs: &Logs<'_>,
    expectation: &Expectation,
    early_commits: &mut EarlyCommits,
) -> Result<Option<ModelVerdict>, HistoryError> {
    let facts = Facts::with_output(main.history, main.timeline, Some(topic))?;
    let needs_output = facts
        .inputs_after_startup()
        .any(|input| facts.expected.count(input.id) > 0);
    if !needs_output {
        return Ok(None);
    }
    // Which order matters depends on the topic, and `--ordered` describes the one that the user named.
    let expectation = Expectation {
        ordered: false,
        ..*expectation
    };
    let requests = InputRequests::read(&facts)?;
    let own_early_commits = EarlyCommits::find(&facts, requests.as_ref());
    early_commits.merge(&own_early_commits);
    let mut verdict = PipelineVerdict::new(&facts.info.workload);
    check_output(&facts, requests.as_ref(), &expectation, &mut verdict)?;
    if expectation.delivery.permits_loss().is_none() {
        not_tested::report_acks(&facts, &mut verdict);
    }
    causes::add_causes(
        &facts,
        requests.as_ref(),
        &own_early_commits,
        logs,
        &mut verdict,
    );
    Ok(Some(verdict.finish()))
}

fn in_topic(topic: &str, text: &str) -> String {
    format!("Output topic {topic}: {text}")
}

/// Makes `cause` say that it is about the output `topic`.
pub(super) fn name_topic(mut cause: CauseSummary, topic: &str) -> CauseSummary {
    cause.message = in_topic(topic, &cause.message);
    cause.topics.insert(topic.to_owned());
    cause
}

/// One input can be affected in several topics, so their numbers are not added up. The highest counts.
fn merge(verdict: &mut PipelineVerdict, topic: &str, mut other: ModelVerdict) {
    for finding in &mut other.findings {
        finding.message = in_topic(topic, &finding.message);
    }
    for not_tested in &mut other.not_tested {
        let in_topic = Reason::InOutputTopic {
            topic: topic.to_owned(),
            missing: std::mem::take(&mut not_tested.missing),
        };
        not_tested.missing = in_topic.to_string();
    }
    for cause in std::mem::take(&mut other.input_causes) {
        add_cause(&mut verdict.input_causes, name_topic(cause, topic));
    }
    if let Some(acks) = other.output_acks
        && verdict.output_acks.is_none()
    {
        verdict.output_acks = Some(acks);
        verdict.note(format!(
            "the application produces to {topic} with acks={acks}, so a leader that fails can lose those outputs"
        ));
    }
    // Some checks count no inputs, such as that of the last output of each key. If such a check passed, its
    // missing totals must not turn a 0 of the named output into an unknown number.
    if other.totals.lost_acked.is_some() || other.valid() != Validity::Valid {
        let totals = &mut verdict.totals;
        totals.lost_acked = highest(totals.lost_acked, other.totals.lost_acked);
        totals.duplicates = highest(totals.duplicates, other.totals.duplicates);
    }
    verdict.merge(other);
}

/// Returns the higher of two numbers. A 0 for one topic does not stand in for another that has no number.
fn highest(own: Option<u64>, other: Option<u64>) -> Option<u64> {
    match (own, other) {
        (Some(0), None) | (None, Some(0)) => None,
        _ => own.max(other),
    }
}

fn add_cause(causes: &mut Vec<CauseSummary>, new: CauseSummary) {
    let same = causes
        .iter_mut()
        .find(|cause| cause.kind == new.kind && cause.anomaly == new.anomaly);
    match same {
        Some(cause) => {
            cause.inputs = cause.inputs.max(new.inputs);
            cause.topics.extend(new.topics);
        }
        None => causes.push(new),
    }
}
