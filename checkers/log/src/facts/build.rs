//! Builds the partition tables in one pass over the history.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::events::{LogEnd, RecordsRemoved, Settled, TopicGone};
use plimsoll_checkers_core::history::txn::POLL_UNCOMMITTED;
use plimsoll_checkers_core::history::{
    History, Observation, Op, OpType, Outcome, Process, SendMop,
};
use plimsoll_checkers_core::timeline::{Timeline, Topics};

use super::producers::ProducerInstances;
use super::records::{Barrier, Event, NEVER, Read, Send};
use super::{Facts, Partition, holes};

pub(super) fn facts<'h>(
    history: &'h History,
    timeline: &'h Timeline,
    includes: &dyn Fn(&str) -> bool,
    last_offset: &dyn Fn(&str) -> Option<i64>,
) -> Facts<'h> {
    let mut builder = Builder {
        history,
        includes,
        topics: &timeline.topics,
        partitions: Vec::new(),
        producers: ProducerInstances::new(history.header()),
        by_key: BTreeMap::new(),
        rows: Vec::new(),
        rows_at: vec![(0, 0); history.ops().len()],
        indeterminate_txns: Vec::new(),
        nemesis: Vec::new(),
        assigns: Vec::new(),
        may_cycle: false,
        subscribes: false,
    };
    for position in 0..history.ops().len() {
        builder.step(position);
    }
    let nemesis = std::mem::take(&mut builder.nemesis);
    let assigns = std::mem::take(&mut builder.assigns);
    let may_cycle = builder.may_cycle;
    let subscribes = builder.subscribes;
    let nemesis_ops = || nemesis.iter().copied();
    let topic_gone = history.ops().iter().zip(0..).find_map(|(op, position)| {
        let gone = TopicGone::from_op(op).filter(|gone| gone.is_whole_topic)?;
        Some((position, gone.keys))
    });
    let mut facts = Facts {
        history,
        has_final_reads: false,
        has_producer_instances: builder.producers.are_recorded(),

        settled: nemesis_ops()
            .rev()
            .find_map(|op| Some((op, Settled::from_op(op)?))),
        nemesis,
        assigns,
        may_cycle,
        subscribes,
        partitions: builder.finish(last_offset),
        timeline,
    };
    if let Some((_, settled)) = &facts.settled {
        for partition in &mut facts.partitions {
            if let Some(left) = settled.replicas_left.get(partition.key) {
                partition.replication_factor = Some(*left);
            }
        }
    }
    for partition in &mut facts.partitions {
        let confirmed = topic_gone
            .as_ref()
            .filter(|(_, keys)| keys.iter().any(|key| key == partition.key))
            .map(|(position, _)| *position);
        partition.topic_gone = confirmed.or(partition.topic_gone);
    }
    for (_, removed) in history.observations::<RecordsRemoved>() {
        let mut partitions = facts.partitions.iter_mut();
        if let Some(partition) = partitions.find(|partition| partition.key == removed.key) {
            partition.accept_removals(removed);
        }
    }
    facts.has_final_reads = facts
        .partitions
        .iter()
        .any(|partition| partition.reads.iter().any(|read| read.is_final));
    facts
}

/// The index of a micro-operation in its partition's tables.
#[derive(Clone, Copy)]
enum Row {
    Send(u32),
    Read(u32),
}

struct Builder<'h, 'f> {
    includes: &'f dyn Fn(&str) -> bool,
    history: &'h History,
    topics: &'f Topics,
    partitions: Vec<Partition<'h>>,
    producers: ProducerInstances,
    by_key: BTreeMap<&'h str, u32>,
    /// The (partition, row) of every micro-operation. One flat list avoids an allocation per
    /// operation.
    rows: Vec<(u32, Row)>,
    /// The (start, length) of each operation's entries in `rows`, by history position.
    rows_at: Vec<(u32, u32)>,
    /// Positions of indeterminate operations that sent more than one record.
    indeterminate_txns: Vec<u32>,
    nemesis: Vec<&'h Op>,
    assigns: Vec<u32>,
    may_cycle: bool,
    subscribes: bool,
}

impl<'h> Builder<'h, '_> {
    fn step(&mut self, position: usize) {
        let op = &self.history.ops()[position];
        let Process::Client(process) = op.process else {
            self.nemesis.push(op);
            if let Some(log) = LogEnd::from_op(op) {
                self.end_log(position, &log);
            }
            return;
        };
        let sends = op.value.sends();
        let spans_partitions = sends.iter().any(|send| send.key != sends[0].key);
        self.may_cycle |= spans_partitions || (!sends.is_empty() && op.value.polls());
        match op.kind {
            OpType::Invoke => self.invoke(position, op, process),
            _ => {
                if op.f == "assign" || op.f == "subscribe" {
                    self.assigns.push(position as u32);
                }
                self.complete(position);
            }
        }
    }

    fn end_log(&mut self, position: usize, log: &LogEnd) -> Option<()> {
        let partition = *self.by_key.get(log.key.as_str())?;
        self.partitions[partition as usize].barrier = Some(Barrier {
            offset: log.end.checked_sub(1)?,
            value: None,
            invoke: Some(position as u32),
        });
        Some(())
    }

    fn invoke(&mut self, position: usize, op: &'h Op, process: u64) {
        let first = self.rows.len() as u32;
        self.begin_send(position, op, process);
        if op.value.polls() {
            self.begin_polls(position, process);
        }
        self.subscribes |= op.f == "subscribe";
        self.rows_at[position] = (first, self.rows.len() as u32 - first);
    }

    fn begin_send(&mut self, position: usize, op: &'h Op, process: u64) {
        let mops = op.value.sends();
        let completion = self.history.partner(position);
        let end = completion.map(|end| &self.history.ops()[end]);
        let reported = end.map_or(&[][..], |end| end.value.sends());
        let completed = if reported.len() == mops.len() {
            reported
        } else {
            &[]
        };
        let barrier = op.f == "barrier";
        for (index, invoked) in mops.iter().enumerate() {
            // Some third-party histories identify the record only in the completion.
            let mop = completed.get(index).unwrap_or(invoked);
            if !(self.includes)(&mop.key) || self.is_deleted_by_client(&mop.key, op) {
                continue;
            }
            let mut send = Send::new(mop, position as u32, barrier);
            send.producer = self.producers.lookup(process, op.client.as_deref());
            if let (Some(end), Some(completion)) = (end, completion) {
                send.completion = completion as u32;
                end_send(&mut send, op, end, mop);
            }
            let partition = self.partition(&mop.key);
            let table = &mut self.partitions[partition as usize];
            let row = table.sends.len() as u32;
            table.sends.push(send);
            table.events.push(Event::SendInvoked(row));
            self.rows.push((partition, Row::Send(row)));
        }
        let is_indeterminate = end.is_some_and(|end| end.kind == OpType::Info);
        if mops.len() > 1 && is_indeterminate && self.history.header().is_none() {
            self.indeterminate_txns.push(position as u32);
        }
    }

    /// Returns whether a client asked to delete the topic after `send` was invoked.
    fn is_deleted_by_client(&self, key: &str, send: &Op) -> bool {
        let mut deletions = self.topics.deletions(key).iter();
        deletions.any(|deletion| deletion.is_requested && send.index < deletion.op)
    }

    /// Returns the position of the last deletion of the topic after which it was recreated.
    fn last_replacement(history: &History, topics: &Topics, key: &str) -> Option<u32> {
        let mut deletions = topics.deletions(key).iter();
        let index = deletions
            .rfind(|deletion| deletion.recreated_ns.is_some())?
            .op;
        history.position_of(index)?.try_into().ok()
    }

    fn begin_polls(&mut self, position: usize, process: u64) {
        let Some(end) = self.history.partner(position) else {
            return;
        };
        let op = &self.history.ops()[end];
        let records = op.value.polled();
        for (key, list) in records.into_iter().flatten() {
            self.begin_read(key, read(position, end, process, op, key, list));
        }
        let was_polled = |key: &str| records.is_some_and(|all| all.contains_key(key));
        for key in op.reads.keys().filter(|key| !was_polled(key)) {
            self.begin_read(key, read(position, end, process, op, key, &[]));
        }
    }

    fn begin_read(&mut self, key: &'h str, read: Read<'h>) {
        if !(self.includes)(key) {
            return;
        }
        let partition = self.partition(key);
        let table = &mut self.partitions[partition as usize];
        let row = table.reads.len() as u32;
        table.reads.push(read);
        table.events.push(Event::ReadInvoked(row));
        self.rows.push((partition, Row::Read(row)));
    }

    fn complete(&mut self, position: usize) {
        let Some(invoke) = self.history.partner(position) else {
            return;
        };
        for index in span(self.rows_at[invoke]) {
            let (partition, row) = self.rows[index];
            let table = &mut self.partitions[partition as usize];
            table.events.push(match row {
                Row::Send(row) => Event::SendReturned(row),
                Row::Read(row) => Event::ReadReturned(row),
            });
        }
    }

    fn partition(&mut self, key: &'h str) -> u32 {
        if let Some(&partition) = self.by_key.get(key) {
            return partition;
        }
        let partition = self.partitions.len() as u32;
        self.by_key.insert(key, partition);
        self.partitions.push(Partition::new(key));
        partition
    }

    fn finish(mut self, last_offset: &dyn Fn(&str) -> Option<i64>) -> Vec<Partition<'h>> {
        for partition in &mut self.partitions {
            if let Some(info) = self
                .history
                .header()
                .and_then(|header| header.topics.get(partition.key))
            {
                let replicas = usize::from(info.replication_factor);
                partition.replication_factor = (replicas > 0).then_some(replicas);
                let barrier = info.barrier.or_else(|| last_offset(partition.key));
                partition.barrier = partition.barrier.or(barrier.map(|offset| Barrier {
                    offset,
                    value: None,
                    invoke: None,
                }));
            }
            partition.link_reads();
        }
        self.infer_commits();
        for partition in &mut self.partitions {
            partition.complete();
            partition.account_for_cleanup(self.history, self.topics);
            partition.topic_gone = Self::last_replacement(self.history, self.topics, partition.key);
            partition.holes = holes::find(partition);
        }
        self.partitions.sort_by_key(|partition| partition.key);
        self.partitions
    }

    /// Marks all sends of an indeterminate transaction as committed if any of them was read.
    fn infer_commits(&mut self) {
        for position in std::mem::take(&mut self.indeterminate_txns) {
            let rows = &self.rows[span(self.rows_at[position as usize])];
            let sends = rows.iter().filter_map(|&(partition, row)| match row {
                Row::Send(row) => Some((partition, row)),
                Row::Read(_) => None,
            });
            let seen = sends.clone().any(|(partition, row)| {
                self.partitions[partition as usize].sends[row as usize].first_read != NEVER
            });
            for (partition, row) in sends {
                let send = &mut self.partitions[partition as usize].sends[row as usize];
                send.known_committed = seen;
                if !seen {
                    send.offset = None;
                }
            }
        }
    }
}

fn span((first, len): (u32, u32)) -> std::ops::Range<usize> {
    first as usize..(first + len) as usize
}

fn end_send(send: &mut Send, invoke: &Op, end: &Op, mop: &SendMop) {
    send.acks = end.acks.or(invoke.acks);
    let attempts = end.attempts.as_ref().or(invoke.attempts.as_ref());
    send.attempts = attempts.map_or(1, |attempts| {
        u32::try_from(attempts.len()).unwrap_or(u32::MAX)
    });
    send.outcome = match end.kind {
        OpType::Ok => Outcome::Ok,
        OpType::Fail => Outcome::Fail,
        OpType::Info | OpType::Invoke => Outcome::Info,
    };
    if send.outcome != Outcome::Fail {
        send.offset = mop.offset.filter(|&offset| offset >= 0);
    }
}

fn read<'h>(
    position: usize,
    end: usize,
    process: u64,
    op: &'h Op,
    key: &str,
    mut records: &'h [(i64, i64)],
) -> Read<'h> {
    let info = op.reads.get(key);
    if let Some(info) = info {
        // A fetch returns whole batches, which can start below the fetch offset.
        let below = records
            .iter()
            .take_while(|&&(offset, _)| offset < info.from);
        records = &records[below.count()..];
    }
    Read {
        invoke: position as u32,
        completion: end as u32,
        ok: op.kind == OpType::Ok,
        process,
        records,
        info,
        node: op.node.as_deref().unwrap_or(""),
        is_final: info.is_some_and(|info| info.is_final),
        rebalanced: op.extra.contains_key("rebalance-log"),
        uncommitted: op.f == POLL_UNCOMMITTED,
    }
}
