//! Determines the strongest consistency level that a log history does not refute.
//!
//! The level is measured regardless of the guarantees. Each read is ordered by its high watermark,
//! so a stale read refutes linearizability even though Kafka permits it. Structural anomalies, such
//! as a lost record, refute every level except eventual consistency.

mod linearizable;
mod sequential;

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Finding, Property};
use plimsoll_checkers_core::timeline::FaultWindow;
use plimsoll_checkers_core::verdict::{Level, SessionGuarantee};
use serde::Serialize;

use crate::anomalies::session_pairs;
use crate::facts::Facts;

/// The consistency observed in a run.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Consistency {
    /// The strongest level that was not refuted.
    pub level: Level,
    /// The number of reads that could have refuted the level. If it is zero, the level is unknown.
    pub refutable_reads: u64,
    /// Whether each guarantee held for every client.
    pub session_guarantees: BTreeMap<&'static str, bool>,
    /// Milliseconds from the end of the last fault until the cluster settled, if it did.
    pub convergence_ms: Option<u64>,
}

pub(crate) fn measure(facts: &Facts<'_>, findings: &[Finding]) -> Consistency {
    let refutable_reads = refutable_reads(facts);
    let structural = findings
        .iter()
        .any(|finding| finding.anomaly.has(Property::RefutesEveryOrder));
    let session_guarantees = check_sessions(facts);
    let settled = facts
        .settled
        .as_ref()
        .filter(|(_, outcome)| outcome.settled);
    let settled_ns = settled.map(|(op, _)| op.time);
    let convergence_ms = convergence_ms(&facts.timeline.faults, settled_ns);
    let level = if refutable_reads == 0 {
        Level::Unknown
    } else if structural {
        eventual_or_none(convergence_ms, findings)
    } else if facts.partitions.iter().all(linearizable::holds) {
        Level::Linearizable
    } else if session_guarantees.values().all(|held| *held) && sequential::holds(facts) {
        Level::Sequential
    } else {
        let held = session_guarantees.iter().filter(|(_, held)| **held);
        let held: Vec<&'static str> = held.map(|(name, _)| *name).collect();
        if held.is_empty() {
            eventual_or_none(convergence_ms, findings)
        } else {
            Level::Sessions(held)
        }
    };
    Consistency {
        level,
        refutable_reads,
        session_guarantees,
        convergence_ms,
    }
}

fn eventual_or_none(convergence_ms: Option<u64>, findings: &[Finding]) -> Level {
    let disagree = |finding: &Finding| finding.anomaly.has(Property::RefutesConvergence);
    if convergence_ms.is_some() && !findings.iter().any(disagree) {
        Level::Eventual
    } else {
        Level::None
    }
}

/// Counts the consumer reads that returned a high watermark or at least one record.
fn refutable_reads(facts: &Facts<'_>) -> u64 {
    let reads = facts
        .partitions
        .iter()
        .flat_map(|partition| &partition.reads);
    let refutable = reads.filter(|read| {
        let has_hw = read.info.is_some_and(|info| info.hw >= 0);
        read.ok && !read.is_final && (has_hw || !read.records.is_empty())
    });
    refutable.count() as u64
}

fn check_sessions(facts: &Facts<'_>) -> BTreeMap<&'static str, bool> {
    let mut held: BTreeMap<&'static str, bool> = SessionGuarantee::ALL
        .iter()
        .map(|guarantee| (guarantee.name(), true))
        .collect();
    for partition in &facts.partitions {
        for pair in session_pairs(facts, partition, true) {
            held.insert(pair.guarantee.name(), false);
        }
    }
    held
}

/// Returns the milliseconds from the last heal to `settled_ns`, or 0 if there was no earlier heal.
pub(crate) fn convergence_ms(windows: &[FaultWindow], settled_ns: Option<u64>) -> Option<u64> {
    let settled_ns = settled_ns?;
    let healed = windows.iter().filter_map(|window| window.to_ns).max();
    let from = healed
        .filter(|&healed| healed <= settled_ns)
        .unwrap_or(settled_ns);
    Some((settled_ns - from) / 1_000_000)
}
