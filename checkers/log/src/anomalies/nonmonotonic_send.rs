//! `nonmonotonic-send`: a process's sends go backward from one operation to the next.
//!
//! As in `jepsen.tests.kafka`, the first send of an operation is compared with the last send of the
//! process's previous successful or indeterminate operation. An `assign` or `subscribe` resets the
//! partitions that it omits. For histories with fetch offsets, `realtime-order` subsumes this
//! check.

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::{Process, words};

use super::nonmonotonic_poll::revoked_process;
use super::send_order::{Group, LocatedSend, groups, is_proved, proof};
use super::{AnomalyCheck, Detector};
use crate::anomalies::FindingSink;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::NonmonotonicSend,
    definition: "a process's sends go backward from one operation to the next",
    find: Detector::Partition(find),
};

enum ProducerEvent {
    Sent(u64, Group),
    Revoked(u64),
}

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    if !partition.is_third_party {
        return;
    }
    let mut last: BTreeMap<u64, LocatedSend> = BTreeMap::new();
    for event in events(facts, partition) {
        match event {
            ProducerEvent::Revoked(process) => {
                last.remove(&process);
            }
            ProducerEvent::Sent(process, group) => {
                if let (Some(before), Some(Some(first))) = (last.get(&process), group.sends.first())
                    && first.index - before.index < 1
                {
                    report(facts, partition, before, first, sink);
                }
                match group.sends.last() {
                    Some(Some(end)) => last.insert(process, *end),
                    _ => last.remove(&process),
                };
            }
        }
    }
}

fn events(facts: &Facts<'_>, partition: &Partition<'_>) -> Vec<ProducerEvent> {
    let mut events = Vec::new();
    for group in groups(partition) {
        if let Process::Client(process) = facts.op(group.completion).process {
            events.push((group.completion, ProducerEvent::Sent(process, group)));
        }
    }
    for &position in &facts.assigns {
        if let Some(process) = revoked_process(facts.op(position), partition.key) {
            events.push((position, ProducerEvent::Revoked(process)));
        }
    }
    events.sort_by_key(|&(position, _)| position);
    events.into_iter().map(|(_, event)| event).collect()
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    before: &LocatedSend,
    after: &LocatedSend,
    sink: &mut FindingSink,
) {
    let send = |located: &LocatedSend| &partition.sends[located.row as usize];
    let mut ops = proof(facts, partition, before);
    ops.extend(proof(facts, partition, after));
    ops.sort_unstable();
    ops.dedup();
    let values = vec![send(before).value, send(after).value];
    let later = facts.op(send(after).completion);
    sink.add(
        is_proved(facts, partition, before)
            && is_proved(facts, partition, after)
            && facts.op(send(before).completion).process == later.process,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(after.offset),
            ops,
            time_ns: later.time,
            message: format!(
                "Process {} sent record {} to {} before record {}, but they are stored at offsets {} and {}.",
                later.process,
                words::display(values[0]),
                partition.key,
                words::display(values[1]),
                before.offset,
                after.offset,
            ),
            values,
            ..Finding::of(CHECK.anomaly)
},
    );
}
