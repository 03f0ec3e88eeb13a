//! `diverged`: replicas still have different values at the end of the run.
//!
//! A replica may lag while a key is being written, so keys with writes in flight during the final
//! read are not reported. This module also measures the time to converge after the last fault.

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::Anomaly;
use serde::{Deserialize, Serialize};

use super::findings::{Description, FindingCollector, Subject};
use super::indexed::{HistoryIndex, NEVER, Round};

/// Whether and when the replicas converged.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Convergence {
    /// Whether they agreed at the end. `None` if the final read is incomplete.
    pub agreed: Option<bool>,
    /// Milliseconds from the end of the last fault until the replicas agreed permanently.
    pub took_ms: Option<u64>,
    /// Whether they agreed in the first round, in which case `took_ms` is only an upper bound.
    pub agreed_immediately: bool,
    /// The number of rounds in which every replica was read.
    pub rounds: u64,
    /// Keys on which replicas differ at the end.
    pub diverged_keys: u64,
}

pub(super) fn find(
    indexed: &HistoryIndex<'_>,
    findings: &mut FindingCollector,
    not_tested: &mut Vec<Reason>,
) -> Convergence {
    let Some(last) = indexed.replicas.last() else {
        return Convergence::default();
    };
    let differing = last.differing();
    let written = written_late(indexed, last);
    let (late, settled): (Vec<&str>, Vec<&str>) =
        differing.iter().partition(|key| written.contains(key));
    for key in &settled {
        let verified = verify(last, key);
        findings.add(Anomaly::Diverged, Subject::Store, verified, || {
            describe(indexed, last, key)
        });
    }
    if settled.is_empty() && !late.is_empty() {
        not_tested.push(Reason::LateWrites { keys: late.len() });
    }
    let complete = indexed.replicas.rounds.iter();
    let complete = complete.filter(|round| indexed.replicas.is_complete(round));
    let mut all = complete.clone();
    Convergence {
        agreed: Some(differing.is_empty()),
        agreed_immediately: all.all(|round| round.differing().is_empty()),
        took_ms: differing.is_empty().then(|| took_ms(indexed)).flatten(),
        rounds: complete.count() as u64,
        diverged_keys: differing.len() as u64,
    }
}

/// Returns the keys with a write that had not completed when the round began.
fn written_late<'r>(indexed: &'r HistoryIndex<'_>, round: &Round) -> Vec<&'r str> {
    let (first, _) = round.span();
    let writes = indexed
        .accesses
        .iter()
        .filter(|access| access.read.is_none());
    let late = writes.filter(|access| access.end == NEVER || access.end > first);
    let mut keys: Vec<&str> = late.map(|access| indexed.keys.name(access.key)).collect();
    keys.sort_unstable();
    keys.dedup();
    keys
}

fn took_ms(indexed: &HistoryIndex<'_>) -> Option<u64> {
    let rounds = indexed.replicas.rounds.iter().rev();
    let complete = rounds.filter(|round| indexed.replicas.is_complete(round));
    let agree = complete.take_while(|round| round.differing().is_empty());
    let (_, end) = agree.last()?.span();
    let agreed_ns = indexed.op(end).time;
    let healed = indexed.faults.iter().filter_map(|fault| fault.window.to_ns);
    let healed_ns = healed.filter(|healed| *healed <= agreed_ns).max()?;
    Some((agreed_ns - healed_ns) / 1_000_000)
}

/// Verifies from the raw history that two replicas reported different values for `key`.
fn verify(round: &Round, key: &str) -> bool {
    let reports: Vec<_> = round.reports.values().collect();
    reports.windows(2).any(|pair| {
        let [first, other] = [pair[0], pair[1]].map(|report| report.texts(key));
        let misses =
            |first: &[String], other: &[String]| first.iter().any(|text| !other.contains(text));
        misses(&first, &other) || misses(&other, &first)
    })
}

fn describe(indexed: &HistoryIndex<'_>, round: &Round, key: &str) -> Description {
    let final_values = round.reports.iter().map(|(&node, report)| {
        let texts = report.texts(key);
        let texts = if texts.is_empty() {
            "nothing".to_owned()
        } else {
            super::truncate(&texts.join(" and "))
        };
        format!("{} has {texts}", indexed.nodes.name(node))
    });
    let final_values: Vec<String> = final_values.collect();
    let lines = round
        .reports
        .values()
        .map(|report| indexed.op(report.position));
    Description {
        key: key.to_owned(),
        values: Vec::new(),
        ops: lines.clone().map(|op| op.index).collect(),
        time_ns: lines.map(|op| op.time).max().unwrap_or(0),
        message: format!(
            "The replicas of {key} did not converge: {}.",
            final_values.join(", ")
        ),
    }
}
