//! Lists the lost records with the broker that acknowledged each and the faults around that time.

use std::cell::OnceCell;

use serde::Serialize;

use super::acknowledger::{Ack, LeaderTerms};
use super::destroyed::DestructiveFaults;
use crate::anomalies;
use crate::facts::faults::{FAULT_MARGIN_NS, FaultWindow};
use crate::facts::records::Send;
use crate::facts::{Facts, Partition};

/// An acknowledged record that was lost.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct LostRecord {
    /// The partition key.
    pub key: String,
    /// The record's value.
    pub value: i64,
    /// The acknowledged offset.
    pub offset: Option<i64>,
    /// The time of the acknowledgment, in nanoseconds since the start of the run.
    pub acked_ns: u64,
    /// Node that acknowledged it.
    pub node: Option<String>,
    /// Whether `node` was inferred from the observed leaders because the client did not report it.
    #[serde(default)]
    pub node_inferred: bool,
    /// The value that the final log has at that offset.
    pub replaced_by: Option<i64>,
    /// Whether the replacing record is the barrier.
    pub replaced_by_barrier: bool,
    /// The ids of the faults that were active at the time of the acknowledgment.
    pub faults: Vec<u64>,
    /// If no fault was active: a fault that started within [`FAULT_MARGIN_NS`] after the
    /// acknowledgment.
    pub before_fault: Option<u64>,
    /// If no fault was active or about to affect `node`: the last fault on `node` that was healed
    /// within [`FAULT_MARGIN_NS`] before the acknowledgment. A returning leader may not yet know
    /// that it was deposed.
    pub after_fault: Option<u64>,
    /// The storage fault that destroyed the record after it was committed. If there is one,
    /// `before_fault` and `after_fault` are empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destroyed_by: Option<u64>,
    /// Index of the acknowledging op.
    pub op: u64,
}

pub(super) fn list(facts: &Facts<'_>) -> Vec<LostRecord> {
    let terms = OnceCell::new();
    let mut lost = Vec::new();
    for partition in &facts.partitions {
        let faults = DestructiveFaults::new(facts, partition);
        if partition.has_final_log() {
            let sends = partition
                .sends
                .iter()
                .filter(|send| partition.is_lost(send));
            lost.extend(sends.map(|send| record(facts, &terms, partition, &faults, send)));
        } else {
            let skipped = anomalies::lost_without_final_log(partition).into_iter();
            lost.extend(skipped.map(|(send, _)| record(facts, &terms, partition, &faults, send)));
        }
    }
    lost.sort_by_key(|record| (record.acked_ns, record.op));
    lost
}

fn record<'h>(
    facts: &Facts<'h>,
    terms: &OnceCell<LeaderTerms<'h>>,
    partition: &Partition<'_>,
    destructive: &DestructiveFaults<'_>,
    send: &Send,
) -> LostRecord {
    let ack = facts.op(send.completion);
    let node = ack.node.as_deref().or_else(|| {
        terms
            .get_or_init(|| LeaderTerms::new(facts.history))
            .acknowledger(&Ack {
                key: partition.key,
                offset: send.offset?,
                value: send.value,
                during_ns: facts.op(send.invoke).time..=ack.time,
            })
    });
    let rank = send
        .offset
        .and_then(|offset| partition.offsets.rank(offset));
    let active = facts
        .windows
        .iter()
        .filter(|window| window.contains(ack.time));
    let faults: Vec<u64> = active.map(|window| window.id).collect();
    let destroyed_by = destructive.destroyer(send, ack.time);
    let near = match faults.is_empty() && destroyed_by.is_none() {
        true => NearbyFault::find(&facts.windows, ack.time, node),
        false => NearbyFault::default(),
    };
    let replaced_by = rank
        .and_then(|rank| partition.known[rank])
        .filter(|&value| value != send.value);
    LostRecord {
        key: partition.key.to_owned(),
        value: send.value,
        offset: send.offset,
        acked_ns: ack.time,
        node: node.map(str::to_owned),
        node_inferred: node.is_some() && ack.node.is_none(),
        replaced_by,
        replaced_by_barrier: replaced_by.is_some_and(|value| partition.is_barrier(value)),
        faults,
        before_fault: near.before,
        after_fault: near.after,
        destroyed_by,
        op: ack.index,
    }
}

/// The fault that starts just after, or ends just before, a time at which none was active.
#[derive(Default)]
struct NearbyFault {
    before: Option<u64>,
    after: Option<u64>,
}

impl NearbyFault {
    fn find(windows: &[FaultWindow], time_ns: u64, node: Option<&str>) -> Self {
        let targets_node = |window: &FaultWindow| {
            node.is_some_and(|node| window.targets.iter().any(|target| target == node))
        };
        let upcoming = || {
            let within = windows.iter().filter_map(|window| {
                let wait = window.from_ns.checked_sub(time_ns)?;
                (wait <= FAULT_MARGIN_NS).then_some((wait, window))
            });
            within.min_by_key(|(wait, window)| (!targets_node(window), *wait))
        };
        let since = || {
            let within = windows.iter().filter_map(|window| {
                let since = time_ns.checked_sub(window.to_ns?)?;
                (since <= FAULT_MARGIN_NS && targets_node(window)).then_some((since, window))
            });
            within.min_by_key(|(since, _)| *since)
        };
        let (next, last) = (upcoming(), since());
        match (next, last) {
            (Some((_, next)), _) if targets_node(next) => Self {
                before: Some(next.id),
                after: None,
            },
            (_, Some((_, last))) => Self {
                before: None,
                after: Some(last.id),
            },
            (next, None) => Self {
                before: next.map(|(_, next)| next.id),
                after: None,
            },
        }
    }
}
