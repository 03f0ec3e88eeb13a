//! Sorts the members' operations by partition, in one pass over the history.
//!
//! The assignments here are part of the model, and so are not taken from the timeline. A poll or a commit
//! starts one even if no callback did, and a malformed callback makes the history an error.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::events::Settled;
use plimsoll_checkers_core::history::member::{
    ASSIGNED, AssignmentChange, COMMIT, CONNECT, DISCONNECT, LOST, PROCESS, REVOKED,
    RebalanceProtocol, STALL, commit_offsets,
};
use plimsoll_checkers_core::history::{HistoryError, Observation, Op, OpType};
use plimsoll_checkers_core::timeline::MembershipCall;

use crate::events::{MalformedValue, POLL, for_each_event, member, parse_value};

use super::effects::SlowOp;
use super::partition::{Assignment, Batch, Claim, Commit, Partition, Reading};
use crate::Facts;

/// The activity of a group.
#[derive(Default)]
pub(super) struct Group<'a> {
    pub partitions: BTreeMap<&'a str, Partition<'a>>,
    pub slow_ops: Vec<SlowOp<'a>>,
    /// When a member last connected or stalled, or the cluster finished recovering.
    pub last_change_ns: u64,
    /// The last incarnation of each instance.
    pub members: BTreeMap<&'a str, Member<'a>>,
    is_cooperative: bool,
}

/// One incarnation of an instance.
#[derive(Default)]
pub(super) struct Member<'a> {
    /// The last successful poll.
    pub last_poll: Option<&'a Op>,
    /// When a poll last returned records.
    pub last_delivery_ns: u64,
    /// The index of the member's latest assignment of each partition, which may have ended.
    assignments: BTreeMap<&'a str, usize>,
    /// The partition of each batch of the latest poll, and its index among that partition's batches.
    batches: Vec<(&'a str, usize)>,
}

pub(super) fn replay<'a>(facts: &'a Facts<'a>) -> Result<Group<'a>, HistoryError> {
    let mut group = Group::new(facts);
    let mut members: BTreeMap<&str, Member<'_>> = BTreeMap::new();
    for_each_event(facts.history, |op, partner| {
        if Settled::from_op(op).is_some_and(|recovery| !recovery.was_steady) {
            group.last_change_ns = op.time;
        }
        if op.f == CONNECT {
            members.insert(member(op), Member::default());
        }
        match members.get_mut(member(op)) {
            Some(member) => group.apply(member, op, partner),
            None => Ok(()),
        }
    })?;
    let mut calls = facts.timeline.members.calls();
    if let Some(last) = calls.rfind(|call| call.value == MembershipCall::Connect) {
        group.last_change_ns = group.last_change_ns.max(last.at.time_ns);
    }
    for partition in group.partitions.values_mut() {
        let commits = partition.commits.iter().copied();
        partition.acked = commits.filter(Commit::is_acked).collect();
        partition
            .acked
            .sort_by_key(|commit| commit.completion.index);
        partition.commits.sort_by_key(|commit| commit.offset);
    }
    Ok(Group { members, ..group })
}

fn readings<'a>(facts: &'a Facts<'a>, key: &str) -> Vec<Reading<'a>> {
    let readings = facts.commits.iter().filter_map(|committed| {
        Some(Reading {
            offset: *committed.offsets.get(key)?.max(&0),
            node: &committed.node,
            start_ns: committed.start_ns,
            op: committed.op,
        })
    });
    readings.collect()
}

impl<'a> Group<'a> {
    fn new(facts: &'a Facts<'a>) -> Self {
        let partitions = facts.header.topics.keys().map(String::as_str).map(|key| {
            let log = if facts.input_log.complete {
                facts.input_log.records(key)
            } else {
                &[]
            };
            let partition = Partition {
                key,
                log,
                readings: readings(facts, key),
                ..Partition::default()
            };
            (key, partition)
        });
        Self {
            partitions: partitions.collect(),
            is_cooperative: facts
                .header
                .group
                .is_some_and(|group| group.rebalance == RebalanceProtocol::Cooperative),
            ..Self::default()
        }
    }

    /// A value that names an unknown partition counts as malformed.
    fn partition(&mut self, key: &str) -> Result<&mut Partition<'a>, MalformedValue> {
        self.partitions.get_mut(key).ok_or(MalformedValue)
    }

    fn apply(
        &mut self,
        member: &mut Member<'a>,
        op: &'a Op,
        partner: &'a Op,
    ) -> Result<(), MalformedValue> {
        if let Some(slow) = SlowOp::new(op, partner) {
            self.slow_ops.push(slow);
        }
        match (op.f.as_str(), op.kind) {
            (POLL, OpType::Invoke) => {
                let next_poll = (partner.kind == OpType::Ok).then_some(op);
                for (key, batch) in member.batches.drain(..) {
                    self.partition(key)?.batches[batch].next_poll = next_poll;
                }
            }
            (POLL, OpType::Ok) => self.deliver(member, op)?,
            (POLL, OpType::Info) => self.for_each_owned(member, |partition, _| {
                partition.interrupted_polls.push(partition.delivered_end);
            }),
            (PROCESS, OpType::Ok) => {
                for &(key, batch) in &member.batches {
                    self.partition(key)?.batches[batch].processed = true;
                }
            }
            (COMMIT, OpType::Invoke) => self.commit(member, op, partner)?,
            (ASSIGNED | REVOKED | LOST, OpType::Ok) => self.rebalance(member, op)?,
            (DISCONNECT, OpType::Ok) => self.for_each_owned(member, |partition, index| {
                partition.assignments[index].end = Some(op);
            }),
            (STALL, _) => self.last_change_ns = op.time,
            _ => {}
        }
        Ok(())
    }

    fn for_each_owned(&mut self, member: &Member<'a>, visit: impl Fn(&mut Partition<'a>, usize)) {
        for (key, &index) in &member.assignments {
            if let Some(partition) = self.partitions.get_mut(key)
                && partition.assignments[index].end.is_none()
            {
                visit(partition, index);
            }
        }
    }

    fn deliver(&mut self, member: &mut Member<'a>, poll: &'a Op) -> Result<(), MalformedValue> {
        member.last_poll = Some(poll);
        let polled = poll.value.polled().into_iter().flatten();
        for (key, records) in polled.filter(|(_, records)| !records.is_empty()) {
            let partition = self.partition(key)?;
            let batch = Batch {
                assignment: member.assignment(partition, poll),
                poll,
                records,
                processed: false,
                next_poll: None,
            };
            if batch.first_offset() < partition.delivered_end {
                partition
                    .reread_ns
                    .entry(batch.end_offset())
                    .or_insert(poll.time);
            }
            partition.delivered_end = partition.delivered_end.max(batch.end_offset());
            member.last_delivery_ns = poll.time;
            member.batches.push((key, partition.batches.len()));
            partition.batches.push(batch);
        }
        Ok(())
    }

    fn commit(
        &mut self,
        member: &mut Member<'a>,
        invocation: &'a Op,
        completion: &'a Op,
    ) -> Result<(), MalformedValue> {
        for (key, offset) in commit_offsets(&invocation.value).ok_or(MalformedValue)? {
            let partition = self.partition(key)?;
            let assignment = member.assignment(partition, invocation);
            partition.commits.push(Commit {
                assignment,
                offset,
                invocation,
                completion,
            });
        }
        Ok(())
    }

    fn rebalance(&mut self, member: &mut Member<'a>, op: &'a Op) -> Result<(), MalformedValue> {
        let change: AssignmentChange = parse_value(op)?;
        let claim = match change.generation {
            Some(generation) if generation > 0 => Some(Claim { generation, op }),
            _ => None,
        };
        // A partition that is revoked in one generation gets its new owner only in the next (KIP-429).
        let is_owned_until_next_generation = op.f == REVOKED && self.is_cooperative;
        for key in &change.partitions {
            let partition = self.partition(key)?;
            if let Some(&index) = member.assignments.get(partition.key)
                && partition.assignments[index].end.is_none()
            {
                let assignment = &mut partition.assignments[index];
                if is_owned_until_next_generation {
                    assignment.claims.extend(claim);
                }
                assignment.end = Some(op);
            }
            if op.f == ASSIGNED {
                member.assignments.remove(partition.key);
                member.assignment(partition, op);
            }
        }
        // Incremental protocols carry the other partitions over into the new generation.
        if op.f == ASSIGNED {
            self.for_each_owned(member, |partition, index| {
                partition.assignments[index].claims.extend(claim);
            });
        }
        Ok(())
    }
}

impl<'a> Member<'a> {
    /// Returns the member's latest assignment of `partition`, or starts one at `op`.
    fn assignment(&mut self, partition: &mut Partition<'a>, op: &'a Op) -> usize {
        *self.assignments.entry(partition.key).or_insert_with(|| {
            partition.assignments.push(Assignment {
                start: op,
                end: None,
                claims: Vec::new(),
            });
            partition.assignments.len() - 1
        })
    }
}
