//! Locates sends among the known records, for `nonmonotonic-send` and the `int-` send checks.
//!
//! As in `jepsen.tests.kafka`, distances count known records and ignore gaps in the offsets.

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::{Outcome, words};

use crate::anomalies::FindingSink;
use crate::facts::records::{NEVER, Send};
use crate::facts::{Facts, Partition};

/// A send whose offset is known.
#[derive(Debug, Clone, Copy)]
pub(super) struct LocatedSend {
    /// Row of the send.
    pub row: u32,
    pub offset: i64,
    /// Index among the partition's known records.
    pub index: i64,
}

/// The sends of one operation to one partition, in order. A send with an unknown offset is `None`.
pub(super) struct Group {
    /// Position of the op's completion.
    pub completion: u32,
    pub sends: Vec<Option<LocatedSend>>,
}

/// Groups the successful and indeterminate sends by operation, in completion order.
pub(super) fn groups(partition: &Partition<'_>) -> Vec<Group> {
    let dense = partition.dense_indices();
    let mut groups: Vec<Group> = Vec::new();
    let mut invoke = NEVER;
    for (row, send) in partition.sends.iter().enumerate() {
        if send.barrier || send.outcome == Outcome::Fail || send.completion == NEVER {
            continue;
        }
        if send.invoke != invoke {
            invoke = send.invoke;
            let completion = send.completion;
            groups.push(Group {
                completion,
                sends: Vec::new(),
            });
        }
        if let Some(group) = groups.last_mut() {
            group
                .sends
                .push(located(partition, &dense, row as u32, send));
        }
    }
    groups.sort_by_key(|group| group.completion);
    groups
}

fn located(partition: &Partition<'_>, dense: &[u32], row: u32, send: &Send) -> Option<LocatedSend> {
    let read = send.lowest_read_offset();
    let offset = send.offset.or(read)?;
    let rank = partition.offsets.rank(offset)?;
    Some(LocatedSend {
        row,
        offset,
        index: i64::from(*dense.get(rank)?),
    })
}

/// Returns the operations that prove a send's offset: its completion, plus a read if the completion
/// has no offset.
pub(super) fn proof(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    located: &LocatedSend,
) -> Vec<u64> {
    let send = &partition.sends[located.row as usize];
    let mut ops = vec![facts.index(send.completion)];
    if send.offset.is_none()
        && let Some(read) = partition.reads.get(send.first_read as usize)
    {
        ops.push(facts.index(read.completion));
    }
    ops
}

/// Returns whether the recorded operations confirm the send's offset.
pub(super) fn is_proved(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    located: &LocatedSend,
) -> bool {
    let send = &partition.sends[located.row as usize];
    let acknowledged = super::witness::sends_at(
        facts.op(send.completion),
        partition.key,
        located.offset,
        send.value,
    );
    let read = partition.reads.get(send.first_read as usize);
    acknowledged
        || read.is_some_and(|read| {
            super::witness::reads_at(
                facts.op(read.completion),
                partition.key,
                located.offset,
                send.value,
            )
        })
}

/// Reports an anomaly between two sends of one operation.
pub(super) fn report_within(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    (first, second): (&LocatedSend, &LocatedSend),
    (anomaly, scope, suffix): (Anomaly, Scope, &str),
    sink: &mut FindingSink,
) {
    let send = |located: &LocatedSend| &partition.sends[located.row as usize];
    let mut ops = proof(facts, partition, first);
    ops.extend(proof(facts, partition, second));
    ops.sort_unstable();
    ops.dedup();
    let values = vec![send(first).value, send(second).value];
    sink.add(
        is_proved(facts, partition, first) && is_proved(facts, partition, second),
        Finding {
            key: partition.key.to_owned(),
            offset: Some(second.offset),
            ops,
            time_ns: facts.op(send(second).completion).time,
            message: format!(
                "One operation sent record {} and then record {} to {}. They are stored at offsets {} and {}{suffix}.",
                words::display(values[0]),
                words::display(values[1]),
                partition.key,
                first.offset,
                second.offset,
            ),
            values,
            scope,
            ..Finding::of(anomaly)
},
    );
}
