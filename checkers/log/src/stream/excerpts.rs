//! Keeps the operations on missing records, so that the full checker can examine a few at a time.
//!
//! An *excerpt* is a small history of one range of offsets. It has every send and read of the missing
//! records in that range, of the records that replaced them, and of the barrier. The checks for loss
//! look at one offset at a time, so they find the same in the excerpts as in the whole history.

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::Finding;
use plimsoll_checkers_core::history::{
    Header, History, Op, OpType, Process, ReadInfo, SendMop, Value,
};
use plimsoll_checkers_core::timeline::Timeline;

use super::event::{Event, EventKind, FetchResponse};
use super::survey::{Places, State};
use crate::anomalies::{FindingSink, LOSS_CHECKS};
use crate::causes::{ComponentEvidence, LossEvidence};
use crate::facts::Facts;
use crate::measures::{LostRecord, list_lost};

const OFFSETS_PER_EXCERPT: i64 = 1024;
/// The range of the operations on a barrier, which every excerpt of its partition includes.
const EVERY_RANGE: i64 = -1;

/// The operations on missing records. They take a tenth of the memory of an [`Op`].
#[derive(Debug, Clone, Default)]
pub(crate) struct Excerpts {
    /// By partition and range.
    lines: BTreeMap<(u32, i64), Lines>,
    nodes: BTreeMap<String, u32>,
    /// The latest invocation of a read, by process.
    invoked: BTreeMap<u32, Line>,
    pub(super) keys: Vec<String>,
    pub(super) header: Option<Header>,
    pub(super) lacks_volume: bool,
}

#[derive(Debug, Clone, Default)]
struct Lines {
    sends: Vec<Line>,
    polls: Vec<Poll>,
}

#[derive(Debug, Clone, Copy)]
struct Line {
    index: u64,
    event: Event,
    node: Option<u32>,
}

#[derive(Debug, Clone)]
struct Poll {
    lines: [Line; 2],
    response: FetchResponse,
    records: Vec<(i64, i64)>,
}

/// The result of checking one excerpt.
pub(crate) struct Checked {
    pub findings: Vec<Finding>,
    pub component_evidence: ComponentEvidence,
    pub lost: Vec<LostRecord>,
}

impl Excerpts {
    /// Keeps an event if it concerns a missing record.
    pub(super) fn record(
        &mut self,
        places: &Places,
        (index, event, node): (u64, &Event, Option<&str>),
        read: Option<(&FetchResponse, &[(i64, i64)])>,
    ) {
        match (event.kind, read) {
            (_, Some((response, records))) => {
                let is_relevant =
                    |&&(_, value): &&(i64, i64)| places.get(value).state != State::Kept;
                let records = Vec::from_iter(records.iter().filter(is_relevant).copied());
                if let Some(&invoked) = self.invoked.get(&event.process) {
                    let lines = [invoked, self.line(index, event, node)];
                    self.add_poll(places, lines, *response, &records);
                }
            }
            (EventKind::ReadInvoked, _) => {
                let line = self.line(index, event, None);
                self.invoked.insert(event.process, line);
            }
            (EventKind::ReadOk | EventKind::ReadFailed, _) => {}
            _ => {
                let place = places.get(event.value);
                let range = if event.barrier {
                    EVERY_RANGE
                } else if matches!(place.state, State::Missing | State::Replacing) {
                    range_of(place.offset.into())
                } else {
                    return;
                };
                let line = self.line(index, event, node);
                let lines = self.lines.entry((event.partition, range)).or_default();
                lines.sends.push(line);
            }
        }
    }

    fn line(&mut self, index: u64, event: &Event, node: Option<&str>) -> Line {
        let next = self.nodes.len() as u32;
        let node = node.map(|node| match self.nodes.get(node) {
            Some(number) => *number,
            None => *self.nodes.entry(node.to_owned()).or_insert(next),
        });
        let event = *event;
        Line { index, event, node }
    }

    fn add_poll(
        &mut self,
        places: &Places,
        lines: [Line; 2],
        response: FetchResponse,
        records: &[(i64, i64)],
    ) {
        let has_barrier = records
            .iter()
            .any(|&(_, value)| places.get(value).state == State::Unsent);
        let range = |&(offset, _): &(i64, i64)| {
            if has_barrier {
                EVERY_RANGE
            } else {
                range_of(offset)
            }
        };
        for records in records.chunk_by(|a, b| range(a) == range(b)) {
            let id = (lines[1].event.partition, range(&records[0]));
            self.lines.entry(id).or_default().polls.push(Poll {
                lines,
                response,
                records: records.to_vec(),
            });
        }
    }

    /// Returns the ids of the excerpts, in order of partition key and offset.
    pub(crate) fn ids(&self) -> Vec<(u32, i64)> {
        let mut ids = Vec::from_iter(self.lines.keys().copied());
        ids.retain(|(_, range)| *range != EVERY_RANGE);
        ids.sort_by_key(|(partition, _)| &self.keys[*partition as usize]);
        ids
    }

    /// Removes and checks an excerpt, and points `evidence` at its findings. `None` indicates a bug.
    pub(crate) fn check(&mut self, id: (u32, i64), evidence: &mut LossEvidence) -> Option<Checked> {
        let history = self.take(id)?;
        // An excerpt has only the operations of clients, so its own timeline is empty.
        let timeline = Timeline::default();
        let facts = Facts::new(&history, &timeline);
        let mut sink = FindingSink::default();
        for check in LOSS_CHECKS {
            check.run(&facts, &mut sink);
        }
        let is_sound = facts
            .partitions
            .iter()
            .all(|partition| partition.has_final_log())
            && sink.unproved.is_empty()
            && !sink.findings.is_empty();
        evidence.set_subjects(&facts, &sink.findings);
        let mut component_evidence = ComponentEvidence::collect(&facts, &sink.findings);
        component_evidence.lacks_volume = self.lacks_volume;
        is_sound.then(|| Checked {
            lost: list_lost(&facts, &evidence.timeline),
            findings: sink.findings,
            component_evidence,
        })
    }

    fn take(&mut self, (partition, range): (u32, i64)) -> Option<History> {
        let own = self.lines.remove(&(partition, range))?;
        let shared = self.lines.get(&(partition, EVERY_RANGE))?;
        let key = &self.keys[partition as usize];
        let mut ops = Vec::new();
        for line in own.sends.iter().chain(&shared.sends) {
            let send = SendMop {
                key: key.clone(),
                offset: Some(line.event.offset).filter(|offset| *offset >= 0),
                value: line.event.value,
            };
            let is_barrier = line.event.barrier;
            let f = if is_barrier { "barrier" } else { "send" };
            ops.push(self.op(line, f, Value::Send(vec![send])));
        }
        let is_barrier = |value| shared.sends.iter().any(|send| send.event.value == value);
        for poll in own.polls.iter().chain(&shared.polls) {
            let records = poll.records.iter().copied();
            let records =
                records.filter(|&(offset, value)| range_of(offset) == range || is_barrier(value));
            let polled = [(key.clone(), records.collect())].into_iter().collect();
            ops.push(self.op(&poll.lines[0], "poll", Value::Poll(None)));
            ops.push(Op {
                reads: [(key.clone(), poll.info())].into_iter().collect(),
                ..self.op(&poll.lines[1], "poll", Value::Poll(Some(polled)))
            });
        }
        ops.sort_by_cached_key(|op| op.index);
        History::new(self.header.clone(), ops).ok()
    }

    fn op(&self, Line { index, event, node }: &Line, f: &str, value: Value) -> Op {
        let kind = match event.kind {
            EventKind::SendInvoked | EventKind::ReadInvoked => OpType::Invoke,
            EventKind::SendOk | EventKind::ReadOk => OpType::Ok,
            EventKind::SendFailed | EventKind::ReadFailed => OpType::Fail,
            EventKind::SendUnknown => OpType::Info,
        };
        let node = self
            .nodes
            .iter()
            .find(|(_, number)| Some(**number) == *node);
        Op {
            index: *index,
            time: event.time,
            node: node.map(|(name, _)| name.clone()),
            acks: event.acks.map(i16::from),
            attempts: (event.attempts == 0).then(Vec::new),
            ..Op::new(Process::Client(event.process.into()), kind, f, value)
        }
    }
}

impl Poll {
    fn info(&self) -> ReadInfo {
        ReadInfo {
            from: self.response.from,
            replica: self.response.replica,
            is_final: self.response.is_final,
            ..ReadInfo::default()
        }
    }
}

fn range_of(offset: i64) -> i64 {
    offset / OFFSETS_PER_EXCERPT
}
