//! Tells the violations of a run apart by their mechanisms, with the help of the clients' requests.
//!
//! The operations show only what a client library reported. The [`RequestLog`] has what it really sent and
//! received, which often shows whether the library or the broker is at fault. Nothing here changes
//! whether a run is valid.

mod calls;
mod consumers;
mod excerpt;
mod membership;
mod metadata;
mod produce;
mod rewind;
mod stall;
#[cfg(test)]
mod tests;
mod transactions;
mod violation;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

pub use self::calls::CitedCall;
pub use self::excerpt::CitedRequest;
use self::produce::Records;
pub use self::stall::{STALLED_CONSUMERS, STALLED_PRODUCER, scenario_stall};
use self::transactions::Transactions;
use self::violation::Inference;
pub use self::violation::Violation;
use crate::attribution::{Attribution, Component, Mechanism};
use crate::checker::AnyVerdict;
use crate::evaluated_finding::EvaluatedFinding;
use crate::history::events::InstanceExit;
use crate::history::request_log::RequestLog;
use crate::history::{History, Observation};
use crate::pipeline::{BLOCKED_COUNT, FENCED_COUNT, Facts};
use crate::verdict::is_violation;

/// The name under which a call to a client library that never returned is explained.
pub const BLOCKED_CLIENT: &str = "blocked-client";
/// The anomalies that a lost or duplicated record causes, because it seems to be in the wrong place.
const DISPLACEMENTS: [&str; 8] = [
    "inconsistent-offsets",
    "producer-order",
    "realtime-order",
    "read-your-writes",
    "monotonic-writes",
    "writes-follow-reads",
    "nonmonotonic-send",
    "stale-read",
];

/// The first violation with some anomaly, mechanism and responsible component.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Explanation {
    /// The violation.
    pub violation: Violation,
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
    request_log: &'a RequestLog,
    records: Records<'a>,
    transactions: Transactions<'a>,
}

impl<'a> Analysis<'a> {
    fn new(history: &'a History, request_log: &'a RequestLog) -> Self {
        Self {
            history,
            request_log,
            records: Records::new(history, request_log),
            transactions: Transactions::new(history, request_log),
        }
    }

    fn infer(&self, violation: &Violation) -> Inference {
        self.transactions
            .infer(violation)
            .or_else(|| metadata::infer(self.history, self.request_log, violation))
            .or_else(|| consumers::infer(self.history, self.request_log, violation))
            .unwrap_or_else(|| self.records.infer(violation))
    }

    /// Returns the attribution of `violation`, with what the requests add to it.
    fn attribute(&self, violation: Violation) -> Attribution {
        let known = &violation.attribution;
        let is_open = match known.mechanism {
            Some(Mechanism::Consequence) => false,
            // The history shows only that the jump fits a replaced seek.
            Some(Mechanism::StaleSeek) => true,
            // Nor does it show whether a missing commit was sent too late.
            Some(Mechanism::UncommittedRevocation) => true,
            _ => known.component == Component::Unknown,
        };
        if !is_open {
            return violation.attribution;
        }
        let inference = self.infer(&violation);
        let mechanism = inference.mechanism.or(known.mechanism);
        let evidence = (inference.evidence)
            .or(inference.mechanism.map(Mechanism::description))
            .unwrap_or("The broker's own response to the client acknowledged the record.");
        match inference.component {
            Some(component) => component.because(evidence),
            None if inference.evidence.is_some() => Component::Unknown.because(evidence),
            None => violation.attribution,
        }
        .through(mechanism)
    }
}

/// Attributes the violations that the history alone left open, as far as `request_log` allows.
pub fn refine(verdict: &mut AnyVerdict, history: &History, request_log: &RequestLog) {
    let analysis = Analysis::new(history, request_log);
    match verdict {
        AnyVerdict::Log(verdict) => {
            let measures = &verdict.detail.measures;
            let causes = BTreeMap::from_iter(measures.lost.iter().filter_map(|it| {
                let mechanism = Mechanism::of_loss(measures.causes.get(it.cause)?.kind)?;
                Some(((it.key.as_str(), it.value), mechanism))
            }));
            for found in verdict.anomalies.iter_mut().filter(|it| is_violation(it)) {
                found.attribution = analysis.attribute(Violation::from(&*found));
                // A loss has a cause in the cluster only once the brokers are known to be responsible.
                if let ("lost-write", Component::Broker, &[value]) = (
                    found.kind,
                    found.attribution.component,
                    &found.finding.values[..],
                ) {
                    let cause = causes.get(&(found.finding.key.as_str(), value));
                    found.attribution.mechanism = found.attribution.mechanism.or(cause.copied());
                }
            }
        }
        AnyVerdict::Model(verdict) => {
            for found in verdict.anomalies.iter_mut().filter(|it| !it.is_permitted()) {
                found.attribution = Some(analysis.attribute(Violation::from(&*found)));
            }
        }
        AnyVerdict::KeyValue(_) => {}
    }
}

/// Explains each distinct violation of a run, or else a call to a client library that never returned, or
/// else clients that stalled without an excuse.
///
/// Violations that only follow from another are left out. Call [`refine`] first.
pub fn explain(
    verdict: &AnyVerdict,
    history: &History,
    request_log: Option<&RequestLog>,
) -> Vec<Explanation> {
    let mut violations = match verdict {
        AnyVerdict::Log(verdict) => distinct_violations(&verdict.anomalies),
        AnyVerdict::KeyValue(verdict) => distinct_violations(&verdict.anomalies),
        AnyVerdict::Model(verdict) => {
            let forbidden = verdict.anomalies.iter().filter(|it| !it.is_permitted());
            distinct(forbidden.map(Violation::from).collect())
        }
    };
    let analysis = request_log.map(|it| Analysis::new(history, it));
    if violations.is_empty() && verdict.counts().contains_key(BLOCKED_COUNT) {
        return Vec::from_iter(blocked_call(history, analysis.as_ref()));
    } else if violations.is_empty() && !verdict.counts().contains_key(FENCED_COUNT) {
        violations.extend(stall::find(history));
        // Only a library's request log is passed in, and only in the log workload does it make the awaited writes.
        if let (Some(request_log), AnyVerdict::Log(_)) = (request_log, verdict) {
            let stall = stall::find_producer(history);
            violations.extend(stall.or_else(|| stall::find_fatal_error(history, request_log)));
        }
    }
    let explain = |violation| {
        let involved = analysis.as_ref().map(|it| it.infer(&violation).requests);
        cite(
            violation,
            history,
            analysis.as_ref(),
            involved.unwrap_or_default(),
        )
    };
    violations.into_iter().map(explain).collect()
}

fn cite(
    violation: Violation,
    history: &History,
    analysis: Option<&Analysis<'_>>,
    involved: Vec<usize>,
) -> Explanation {
    let requests =
        analysis.map(|it| excerpt::select(it.history, it.request_log, &violation, involved));
    let last = violation.events(history).last();
    Explanation {
        requests: requests.unwrap_or_default(),
        calls: calls::select(history, &violation),
        exit: last.and_then(InstanceExit::from_op),
        violation,
    }
}

fn blocked_call(history: &History, analysis: Option<&Analysis<'_>>) -> Option<Explanation> {
    let call = Facts::new(history).ok()?.blocked_call()?;
    let inference = analysis.and_then(|it| it.transactions.blocked(call));
    let inference = inference.unwrap_or_default();
    let violation = Violation {
        anomaly: BLOCKED_CLIENT.to_owned(),
        key: String::new(),
        values: Vec::new(),
        ops: vec![call.index],
        time_ns: call.time,
        message: format!(
            "{} began a {} at {}, and its client library never returned.",
            call.client.as_deref().unwrap_or_default(),
            call.f,
            crate::statistics::seconds(call.time)
        ),
        attribution: Component::Unknown
            .because("The library may be stuck, or a broker may keep it waiting.")
            .through(inference.mechanism),
    };
    Some(cite(violation, history, analysis, inference.requests))
}

/// Returns the violations that [`explain`] would, from the findings of a log or a key-value store.
pub fn distinct_violations(findings: &[EvaluatedFinding]) -> Vec<Violation> {
    let forbidden = findings.iter().filter(|it| is_violation(it));
    distinct(forbidden.map(Violation::from).collect())
}

fn distinct(mut violations: Vec<Violation>) -> Vec<Violation> {
    let records =
        |it: &Violation| Vec::from_iter(it.values.iter().map(|value| (it.key.clone(), *value)));
    let causes = violations.iter();
    let causes = causes.filter(|it| ["lost-write", "duplicate"].contains(&it.anomaly.as_str()));
    let displaced = BTreeSet::from_iter(causes.flat_map(records));
    let is_consequence = |it: &Violation| {
        it.attribution.mechanism == Some(Mechanism::Consequence)
            || DISPLACEMENTS.contains(&it.anomaly.as_str())
                && records(it).iter().any(|it| displaced.contains(it))
    };
    if !violations.iter().all(is_consequence) {
        violations.retain(|it| !is_consequence(it));
    }
    let mut seen = BTreeSet::new();
    violations.retain(|it| {
        let attribution = &it.attribution;
        seen.insert((
            it.anomaly.clone(),
            attribution.mechanism,
            attribution.component,
        ))
    });
    violations
}
