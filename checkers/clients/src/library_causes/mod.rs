//! Tells the violations of a run apart by their causes, with the help of the clients' requests.
//!
//! The operations show only what a client library reported. The request log has what it really sent and
//! received, which often shows whether the library or the broker is at fault. Nothing here changes
//! whether a run is valid.

mod calls;
mod consumers;
mod excerpt;
mod inference;
mod membership;
mod metadata;
mod produce;
mod rewind;
mod sequences;
mod stall;
#[cfg(test)]
mod tests;
mod transactions;

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::{Cause, CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding, Property};
use plimsoll_checkers_core::history::events::InstanceExit;
use plimsoll_checkers_core::history::{History, Model, Observation};
use plimsoll_checkers_core::timeline::Timeline;
use plimsoll_checkers_core::verdict::{Validity, Verdict};
use plimsoll_checkers_log::LogVerdict;
use serde::{Deserialize, Serialize};

use self::inference::Inference;
use self::produce::Records;
use self::transactions::Transactions;
use crate::Facts;

pub use self::calls::CitedCall;
pub use self::excerpt::CitedRequest;
pub use self::stall::scenario_stall;
use plimsoll_checkers_core::finding::Recommendation;

/// The first violation with some anomaly, cause and responsible component.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExampleFinding {
    /// The violation.
    pub violation: Finding,
    /// The requests around it. Empty if there is no request log.
    pub requests: Vec<CitedRequest>,
    /// The calls of its members, if they ran random programs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub calls: Vec<CitedCall>,
    /// The exit of a client's process, if that is part of the violation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exit: Option<InstanceExit>,
}

/// A history and its request log, indexed.
struct Analysis<'a> {
    history: &'a History,
    timeline: &'a Timeline,
    records: Records<'a>,
    transactions: Transactions<'a>,
}

impl<'a> Analysis<'a> {
    fn new(history: &'a History, timeline: &'a Timeline) -> Self {
        let requests = &timeline.requests;
        Self {
            history,
            timeline,
            records: Records::new(history, requests),
            transactions: Transactions::new(history, requests),
        }
    }

    /// Returns `None` unless the requests are those of a client library, and the run did not pass.
    fn of_run<D>(
        verdict: &Verdict<D>,
        history: &'a History,
        timeline: &'a Timeline,
    ) -> Option<Self> {
        let setup = history.header()?.setup.as_ref()?;
        let is_needed = setup.uses_client_library == Some(true)
            && verdict.valid() != Validity::Valid
            && timeline.requests.is_recorded();
        is_needed.then(|| Self::new(history, timeline))
    }

    fn infer(&self, violation: &Finding) -> Inference {
        if let Some(id) = violation.request {
            let parts = self.timeline.requests.iter().filter(|part| part.id == id);
            return Inference::default().citing(parts.map(|part| part.position));
        }
        if violation.anomaly == Anomaly::StalledProducer {
            let retry = self.records.futile_retry(violation.time_ns);
            return retry.unwrap_or_default();
        }
        self.transactions
            .infer(violation)
            .or_else(|| metadata::infer(self.history, self.timeline, violation))
            .or_else(|| consumers::infer(self.history, self.timeline, violation))
            .unwrap_or_else(|| self.records.infer(violation))
    }

    /// Returns the cause of `violation`, with what the requests add to it.
    fn cause_of(&self, violation: &Finding) -> Cause {
        let known = &violation.cause;
        let is_open = match known.kind {
            CauseKind::Consequence => false,
            // The operations show only that the member jumped to where an earlier seek would have led. The
            // requests can show that it followed an outdated lookup.
            CauseKind::StaleSeek => true,
            // The operations show that a commit is missing. The requests can show that it was sent too late.
            CauseKind::UncommittedRevocation => true,
            _ => known.component == Component::Unknown,
        };
        if !is_open {
            return known.clone();
        }
        let inference = self.infer(violation);
        let evidence = inference
            .evidence
            .or(inference.kind.map(CauseKind::description))
            .unwrap_or("The broker's own response to the client acknowledged the record.");
        let cause = match inference.component {
            Some(component) => component.because(evidence),
            None if inference.evidence.is_some() => Component::Unknown.because(evidence),
            None => known.clone(),
        };
        cause.through(inference.kind.unwrap_or(known.kind))
    }
}

/// Finds the causes that the history alone left open, as far as the requests of a client library allow.
pub fn refine<D>(verdict: &mut Verdict<D>, history: &History, timeline: &Timeline) {
    if let Some(analysis) = Analysis::of_run(verdict, history, timeline) {
        refine_findings(&mut verdict.findings, &analysis);
    }
}

fn refine_findings(findings: &mut [Finding], analysis: &Analysis<'_>) {
    for violation in findings.iter_mut().filter(|finding| finding.is_violation()) {
        let cause = analysis.cause_of(violation);
        if cause.component != violation.cause.component {
            violation.recommendation = Recommendation::bug_report(cause.component);
        }
        violation.cause = cause;
    }
}

/// Like [`refine`], for a log. A loss that turns out to be the brokers' gets its cause in the cluster.
pub fn refine_log(verdict: &mut LogVerdict, history: &History, timeline: &Timeline) {
    let Some(analysis) = Analysis::of_run(verdict, history, timeline) else {
        return;
    };
    refine_findings(&mut verdict.findings, &analysis);
    let measures = &verdict.detail.measures;
    let loss_causes = BTreeMap::from_iter(measures.lost.iter().filter_map(|record| {
        let kind = measures.causes.get(record.cause)?.kind;
        Some(((record.key.as_str(), record.value), kind))
    }));
    for loss in &mut verdict.findings {
        if loss.anomaly == Anomaly::LostWrite
            && loss.is_violation()
            && loss.cause.component == Component::Broker
            && let [value] = loss.values[..]
        {
            let kind = loss_causes.get(&(loss.key.as_str(), value)).copied();
            loss.cause.fill_in(kind);
        }
    }
}

/// Explains each distinct violation of a run, or else a call to a client library that never returned, or
/// else clients that stalled for no known reason.
///
/// Violations that only follow from another are left out. Call [`refine`] first.
pub fn explain<D>(
    verdict: &Verdict<D>,
    history: &History,
    timeline: &Timeline,
) -> Vec<ExampleFinding> {
    let analysis = Analysis::of_run(verdict, history, timeline);
    let analysis = analysis.as_ref();
    let mut violations = distinct_violations(&verdict.findings);
    if violations.is_empty() {
        if verdict.counts.blocked_count.is_some() {
            return Vec::from_iter(blocked_call(history, timeline, analysis));
        }
        if verdict.counts.fenced_count.is_none() {
            violations = stalls(history, timeline, analysis);
        }
    }
    let example = |violation| {
        let involved = analysis.map_or(Vec::new(), |analysis| analysis.infer(&violation).requests);
        cite(violation, history, analysis, involved)
    };
    violations.into_iter().map(example).collect()
}

/// Returns the clients that the scenario gave up on.
fn stalls(history: &History, timeline: &Timeline, analysis: Option<&Analysis<'_>>) -> Vec<Finding> {
    let mut stalls = Vec::from_iter(stall::find(history, timeline));
    let Some(analysis) = analysis else {
        return stalls;
    };
    // A scenario waits for the writes of a library only in the log workload. Elsewhere the harness makes them.
    if is_log(history) {
        let producer = stall::find_producer(history);
        stalls.extend(producer.or_else(|| stall::find_fatal_error(history, &timeline.requests)));
    }
    for stall in &mut stalls {
        stall.cause = analysis.cause_of(stall);
    }
    stalls
}

fn is_log(history: &History) -> bool {
    history.header().is_some_and(|header| {
        header.model.is_none_or(|model| model == Model::Log) && header.pipeline.is_none()
    })
}

fn cite(
    violation: Finding,
    history: &History,
    analysis: Option<&Analysis<'_>>,
    involved: Vec<usize>,
) -> ExampleFinding {
    let requests = analysis.map(|analysis| {
        excerpt::select(history, &analysis.timeline.requests, &violation, involved)
    });
    let last = violation.events(history).last();
    ExampleFinding {
        requests: requests.unwrap_or_default(),
        calls: calls::select(history, &violation),
        exit: last.and_then(InstanceExit::from_op),
        violation,
    }
}

fn blocked_call(
    history: &History,
    timeline: &Timeline,
    analysis: Option<&Analysis<'_>>,
) -> Option<ExampleFinding> {
    let call = Facts::new(history, timeline).ok()?.blocked_call()?;
    let inference = analysis.and_then(|analysis| analysis.transactions.blocked(call));
    let inference = inference.unwrap_or_default();
    let violation = stall::blocked(call, inference.kind);
    Some(cite(violation, history, analysis, inference.requests))
}

/// Returns the violations that [`explain`] would, from the findings of a verdict.
pub fn distinct_violations(findings: &[Finding]) -> Vec<Finding> {
    let forbidden = findings.iter().filter(|finding| finding.is_violation());
    // Otherwise a bug could be left out as the consequence of a loss that the settings permit.
    let (by_strict, others): (Vec<_>, Vec<_>) = forbidden
        .cloned()
        .partition(|finding| finding.is_due_to_strict);
    [distinct(others), distinct(by_strict)].concat()
}

/// Keeps the first violation with each anomaly and cause. Consequences stay only if there is nothing else.
fn distinct(mut violations: Vec<Finding>) -> Vec<Finding> {
    let mut lost_or_duplicated = BTreeSet::new();
    for finding in &violations {
        if matches!(finding.anomaly, Anomaly::LostWrite | Anomaly::Duplicate) {
            lost_or_duplicated.extend(
                finding
                    .values
                    .iter()
                    .map(|value| (finding.key.clone(), *value)),
            );
        }
    }
    let is_consequence = |finding: &Finding| {
        let is_displaced =
            |value: &i64| lost_or_duplicated.contains(&(finding.key.clone(), *value));
        finding.cause.kind == CauseKind::Consequence
            || (finding.anomaly.has(Property::FollowsMisplacedRecord)
                && finding.values.iter().any(is_displaced))
    };
    if !violations.iter().all(is_consequence) {
        violations.retain(|finding| !is_consequence(finding));
    }
    let mut seen = BTreeSet::new();
    violations.retain(|finding| {
        seen.insert((finding.anomaly, finding.cause.kind, finding.cause.component))
    });
    violations
}
