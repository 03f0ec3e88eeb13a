//! `nonmonotonic-poll`: a consumer's offsets go backward from one poll to the next.
//!
//! As in `jepsen.tests.kafka`, the first record of a poll is compared with the last record of the
//! process's previous successful poll. The check applies only to histories without fetch offsets,
//! because a consumer that fetches by offset can seek freely.

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::{Op, OpType, Process, Value};
use serde_json::Value as Json;

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::Read;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::NonmonotonicPoll,
    definition: "a consumer's offsets go backward from one poll to the next",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    if !partition.is_third_party {
        return;
    }
    for step in steps(facts, partition) {
        if step.delta < 1 {
            report(
                facts,
                partition,
                &step,
                CHECK.anomaly,
                Direction::Backward,
                sink,
            );
        }
    }
}

/// The way in which a consumer's position jumped.
pub(super) enum Direction {
    Backward,
    Forward,
}

/// Reports a jump between two polls.
pub(super) fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    step: &PollTransition,
    anomaly: Anomaly,
    direction: Direction,
    sink: &mut FindingSink,
) {
    let (before, after) = (facts.op(step.before), facts.op(step.after));
    let (from, last_value) = step.last;
    let (to, first_value) = step.first;
    let (is_jump, jump) = match direction {
        Direction::Backward => (from >= to, format!("then went back to offset {to}")),
        Direction::Forward => (
            from < to,
            format!("continued at offset {to}, skipping existing records"),
        ),
    };
    let proved = witness::reads_at(before, partition.key, from, last_value)
        && witness::reads_at(after, partition.key, to, first_value)
        && is_jump;
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(to),
            values: vec![last_value, first_value],
            ops: vec![before.index, after.index],
            time_ns: after.time,
            message: format!(
                "Process {} read {} up to offset {from} and {jump}.",
                after.process, partition.key,
            ),
            scope: if facts.subscribes {
                Scope::Subscribed
            } else {
                Scope::Any
            },
            ..Finding::of(anomaly)
        },
    );
}

/// The transition from the last record of a process's successful poll to the first of its next
/// poll.
pub(super) struct PollTransition {
    pub before: u32,
    pub last: (i64, i64),
    pub after: u32,
    pub first: (i64, i64),
    /// The distance between the two, counted in known records.
    pub delta: i64,
}

/// Returns the transitions between consecutive polls of each process.
pub(super) fn steps(facts: &Facts<'_>, partition: &Partition<'_>) -> Vec<PollTransition> {
    let dense = partition.dense_indices();
    let index = |offset: i64| {
        let rank = partition.offsets.rank(offset);
        rank.map_or(0, |rank| i64::from(dense[rank]))
    };
    let mut last: BTreeMap<u64, (u32, (i64, i64))> = BTreeMap::new();
    let mut steps = Vec::new();
    for event in events(facts, partition) {
        match event {
            ConsumerEvent::Revoked(process) => {
                last.remove(&process);
            }
            ConsumerEvent::Read(read) => {
                let (Some(&first), Some(&end)) = (read.records.first(), read.records.last()) else {
                    continue;
                };
                if let Some(&(before, record)) = last.get(&read.process) {
                    let (from, _) = record;
                    let (to, _) = first;
                    steps.push(PollTransition {
                        before,
                        last: record,
                        after: read.completion,
                        first,
                        delta: index(to) - index(from),
                    });
                }
                if read.ok {
                    last.insert(read.process, (read.completion, end));
                }
            }
        }
    }
    steps
}

enum ConsumerEvent<'p, 'h> {
    Read(&'p Read<'h>),
    /// The process received an assignment that excludes this partition.
    Revoked(u64),
}

/// Returns the reads and revocations of the partition in history order.
fn events<'p, 'h>(facts: &Facts<'h>, partition: &'p Partition<'h>) -> Vec<ConsumerEvent<'p, 'h>> {
    let reads = partition.reads.iter();
    let mut events: Vec<(u32, ConsumerEvent<'_, '_>)> = reads
        .map(|read| (read.completion, ConsumerEvent::Read(read)))
        .collect();
    for &position in &facts.assigns {
        if let Some(process) = revoked_process(facts.op(position), partition.key) {
            events.push((position, ConsumerEvent::Revoked(process)));
        }
    }
    events.sort_by_key(|&(position, _)| position);
    events.into_iter().map(|(_, event)| event).collect()
}

/// Returns the process of `op` if `op` completes an assignment that excludes partition `key`.
pub(super) fn revoked_process(op: &Op, key: &str) -> Option<u64> {
    let Process::Client(process) = op.process else {
        return None;
    };
    let assigns = op.kind != OpType::Invoke && (op.f == "assign" || op.f == "subscribe");
    let named = match &op.value {
        Value::Other(Json::Array(keys)) => keys.iter().any(|name| matches_key(name, key)),
        _ => false,
    };
    (assigns && !named).then_some(process)
}

/// Returns whether `name`, a string or a number, identifies partition `key`.
fn matches_key(name: &Json, key: &str) -> bool {
    match name {
        Json::String(name) => name == key,
        other => {
            let text = other.to_string();
            text == key
        }
    }
}
