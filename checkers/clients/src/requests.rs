//! Indexes the request log of an application by input and by process.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::error_code::{
    INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, PRODUCER_FENCED,
};
use plimsoll_checkers_core::history::events::{InstanceExit, InstanceStart, Settled, topic_of};
use plimsoll_checkers_core::history::request_log::{self, Api, RequestLog};
use plimsoll_checkers_core::history::{History, HistoryError, Op, Outcome};

use crate::time::{Period, ms_to_ns};
use crate::{Facts, Input, Observed};

/// The requests with which an application writes outputs and records its progress.
const WRITES: [Api; 4] = [
    Api::Produce,
    Api::OffsetCommit,
    Api::TxnOffsetCommit,
    Api::EndTxn,
];

/// The requests with which a consumer enters its group, stays in it and leaves it.
pub(super) const MEMBERSHIP: [Api; 5] = [
    Api::JoinGroup,
    Api::SyncGroup,
    Api::Heartbeat,
    Api::ConsumerGroupHeartbeat,
    Api::LeaveGroup,
];

/// The errors with which a producer learns that the coordinator has aborted its transaction.
const ALREADY_ABORTED: [i16; 3] = [INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, PRODUCER_FENCED];

const SIGKILL: i32 = 9;

/// One incarnation of an instance. Its memory ends with it.
#[derive(Debug)]
pub(super) struct Process {
    pub instance: String,
    pub start_ns: u64,
    /// `None` if it ran until the harness stopped it at the end of the run.
    pub exit: Option<Exit>,
}

/// How a process ended.
#[derive(Debug)]
pub(super) struct Exit {
    pub time_ns: u64,
    pub status: String,
    /// Whether the harness ended it with SIGKILL.
    pub is_killed: bool,
    /// Whether the harness asked for it in any way.
    is_expected: bool,
    /// When the process got the SIGTERM that led to the exit.
    shutdown_ns: Option<u64>,
}

impl Process {
    pub fn end_ns(&self) -> u64 {
        self.exit.as_ref().map_or(u64::MAX, |exit| exit.time_ns)
    }

    /// Returns when it exited by itself.
    pub fn crash_ns(&self) -> Option<u64> {
        let exit = self.exit.as_ref()?;
        (!exit.is_expected).then_some(exit.time_ns)
    }

    /// Returns when it got the SIGTERM that led to its exit.
    pub fn shutdown_ns(&self) -> Option<u64> {
        self.exit.as_ref()?.shutdown_ns
    }
}

/// An entry of the request log, and the index of the process that sent it.
#[derive(Debug)]
pub(super) struct Request {
    pub process: usize,
    pub logged: request_log::Request,
    /// When the application learned that it had succeeded, from its own response or from that of a later batch.
    pub acknowledged_ns: Option<u64>,
}

impl Request {
    /// Returns whether the application learned that it had succeeded. Unlike the method of the logged
    /// request, this counts the acknowledgment of a later batch. See [`Requests::cover_earlier_batches`].
    pub fn is_acknowledged(&self) -> bool {
        self.acknowledged_ns.is_some()
    }

    /// Returns whether it was in flight at some time in `period`.
    pub fn overlaps(&self, period: &Period) -> bool {
        self.sent_ns <= *period.end() && *period.start() <= self.ended_ns
    }

    /// Returns the generation of the group in a commit. Without one, the coordinator cannot fence it.
    pub fn sent_generation(&self) -> Option<i32> {
        self.fields.generation.filter(|generation| *generation >= 0)
    }

    /// Returns the generation or the member epoch (KIP-848) that the response gave its member.
    pub fn received_generation(&self) -> Option<i32> {
        let generation = self.received.as_ref()?.fields.generation;
        generation.filter(|generation| *generation >= 0)
    }

    /// Returns whether the same producer sent `other`. Its epoch can change with every transaction (KIP-890).
    pub fn has_producer_of(&self, other: &Self) -> bool {
        let id = |request: &Self| request.fields.producer.map(|(id, _)| id);
        self.process == other.process && id(self) == id(other)
    }

    /// Returns whether it may have ended a transaction, or found it aborted.
    pub fn ends_transaction(&self) -> bool {
        let error = self.response.as_ref().and_then(|response| response.error);
        let is_too_late = error.is_some_and(|code| ALREADY_ABORTED.contains(&code));
        self.api == Api::EndTxn && (self.outcome() != Outcome::Fail || is_too_late)
    }

    /// Returns whether it ended a transaction without committing it.
    pub fn is_abort(&self) -> bool {
        self.ends_transaction()
            && (self.fields.is_commit == Some(false) || self.outcome() == Outcome::Fail)
    }
}

impl std::ops::Deref for Request {
    type Target = request_log::Request;

    fn deref(&self) -> &Self::Target {
        &self.logged
    }
}

/// A commit that may have taken effect.
#[derive(Debug)]
struct Commit {
    /// An index into [`Requests::all`].
    request: usize,
    /// The highest offset of the partition in this commit or an earlier one.
    highest: i64,
}

/// All requests of an application. Every list is in the order in which they were sent.
#[derive(Debug, Default)]
pub(super) struct Requests {
    pub processes: Vec<Process>,
    pub all: Vec<Request>,
    /// By input id, the indices of the fetches that returned the input.
    fetches: BTreeMap<i64, Vec<usize>>,
    /// By input id, the indices of the attempts to send an output of it.
    sends: BTreeMap<i64, Vec<usize>>,
    /// By partition.
    commits: BTreeMap<String, Vec<Commit>>,
    /// The inputs that were written to a topic from which a later stage of the application reads.
    pub forwarded: BTreeSet<i64>,
}

impl Requests {
    /// Returns `None` unless the history has every request, and the process that sent it.
    pub fn read(facts: &Facts<'_>) -> Result<Option<Self>, HistoryError> {
        let Some(log) = facts.history.request_log() else {
            return Ok(None);
        };
        if log.has_gaps {
            // If a malformed event is the reason, this names its line.
            Observed::<RequestLog>::all(facts.history)?;
        }
        if log.requests.iter().any(hides_progress) {
            return Ok(None);
        }
        let processes = processes(facts.history);
        let mut all = Vec::new();
        for logged in log.requests.iter().filter(|request| is_relevant(request)) {
            let Some(process) = find_sender(facts, &processes, logged) else {
                return Ok(None);
            };
            all.push(Request {
                process,
                logged: logged.clone(),
                acknowledged_ns: logged.is_acknowledged().then_some(logged.ended_ns),
            });
        }
        if all.is_empty() {
            return Ok(None);
        }
        let mut requests = Self {
            processes,
            all,
            ..Self::default()
        };
        requests.cover_earlier_batches();
        requests.index_fetches(facts);
        requests.index_sends(facts);
        requests.index_commits();
        // A consumer with another address bypasses the proxy.
        let is_complete = !facts.is_consumed() || !requests.fetches.is_empty();
        Ok(is_complete.then_some(requests))
    }

    /// Marks each batch without a response as acknowledged once a later batch of its producer was.
    ///
    /// A broker accepts the batches of an idempotent producer only in sequence (KIP-98), so the
    /// acknowledgment of a later batch also covers the earlier ones. librdkafka then does not repeat them.
    fn cover_earlier_batches(&mut self) {
        // By partition and producer, the sequence and time of each later acknowledgment. The earliest is last.
        let mut acknowledgments: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for request in self.all.iter_mut().rev() {
            let send = &request.logged;
            let (Some(partition), Some(producer)) = (send.produced(), send.fields.producer) else {
                continue;
            };
            let later = acknowledgments.entry((partition, producer)).or_default();
            if send.is_acknowledged() {
                later.push((send.fields.sequence, send.ended_ns));
            } else if send.outcome() != Outcome::Fail {
                let covering = later
                    .iter()
                    .rfind(|(sequence, _)| *sequence > send.fields.sequence);
                request.acknowledged_ns = covering.map(|(_, time_ns)| *time_ns);
            }
        }
    }

    fn index_fetches(&mut self, facts: &Facts<'_>) {
        for (index, request) in self.all.iter().enumerate() {
            for id in fetched_ids(facts, request) {
                self.fetches.entry(id).or_default().push(index);
            }
        }
    }

    fn index_sends(&mut self, facts: &Facts<'_>) {
        let fetched = self.all.iter().filter_map(|request| request.fetched());
        let consumed_topics = BTreeSet::from_iter(fetched.map(topic_of));
        for (index, request) in self.all.iter().enumerate() {
            let Some(partition) = request.produced() else {
                continue;
            };
            let ids = &request.fields.values;
            if facts.output_acks(request).is_some() {
                for id in ids.iter().flat_map(|id| facts.join().parts(*id)) {
                    self.sends.entry(id).or_default().push(index);
                }
            } else if request.is_acknowledged() && consumed_topics.contains(topic_of(partition)) {
                self.forwarded.extend(ids);
            }
        }
    }

    fn index_commits(&mut self) {
        for (index, request) in self.all.iter().enumerate() {
            let Some((partition, offset)) = request.commit() else {
                continue;
            };
            let is_aborted = request.api == Api::TxnOffsetCommit
                && self.transaction_end(request).is_none_or(Request::is_abort);
            if request.outcome() == Outcome::Fail || is_aborted {
                continue;
            }
            let commits = self.commits.entry(partition.to_owned()).or_default();
            let highest = commits
                .last()
                .map_or(offset, |last| last.highest.max(offset));
            commits.push(Commit {
                request: index,
                highest,
            });
        }
    }

    /// Returns the EndTxn request of the transaction of `request`. `None` if that was left to its timeout or
    /// to a successor.
    pub fn transaction_end(&self, request: &Request) -> Option<&Request> {
        let (_, later) = self.split_at(request.sent_ns);
        let mut later = later.iter();
        later.find(|other| other.has_producer_of(request) && other.ends_transaction())
    }

    /// Returns the process that sent `request`.
    pub fn sender(&self, request: &Request) -> &Process {
        &self.processes[request.process]
    }

    /// Returns the first JoinGroup request of `process` that was in flight during `period`.
    pub fn first_join(&self, process: usize, period: &Period) -> Option<&Request> {
        self.all.iter().find(|request| {
            request.process == process && request.api == Api::JoinGroup && request.overlaps(period)
        })
    }

    /// Returns the requests that were sent before `time_ns`, and the others.
    pub fn split_at(&self, time_ns: u64) -> (&[Request], &[Request]) {
        self.all.split_at(
            self.all
                .partition_point(|request| request.sent_ns < time_ns),
        )
    }

    /// Returns the fetches that returned the input `id`.
    pub fn fetches(&self, id: i64) -> Vec<&Request> {
        self.select(self.fetches.get(&id))
    }

    /// Returns the attempts to write an output of the input `id` to the output topic.
    pub fn sends(&self, id: i64) -> Vec<&Request> {
        self.select(self.sends.get(&id))
    }

    /// Returns the `acks` of each attempt to write an output of `id` that the application took for a success.
    pub fn trusted_acks(&self, id: i64) -> Vec<i16> {
        self.sends(id)
            .into_iter()
            .filter(|send| send.fields.acks == Some(0) || send.is_acknowledged())
            .filter_map(|send| send.fields.acks)
            .collect()
    }

    fn select(&self, indices: Option<&Vec<usize>>) -> Vec<&Request> {
        let indices = indices.into_iter().flatten();
        indices.map(|index| &self.all[*index]).collect()
    }

    /// Returns the first commit that names the offset of `input` itself, after it was fetched.
    pub fn commit_at(&self, input: &Input<'_>) -> Option<&Request> {
        let offset = input.offset?;
        let (_, later) = self.split_at(self.fetches(input.id).first()?.ended_ns);
        let mut requests = later.iter();
        requests.find(|request| request.committed(input.partition) == Some(offset))
    }

    /// Returns the first commit that moved the group past `input`.
    pub fn commit_past(&self, input: &Input<'_>) -> Option<&Request> {
        let commits = self.commits.get(input.partition)?;
        let offset = input.offset?;
        let first = commits.partition_point(|commit| commit.highest <= offset);
        let last_fetch_ns = self
            .fetches(input.id)
            .last()
            .map_or(0, |fetch| fetch.sent_ns);
        let mut later = commits[first..]
            .iter()
            .map(|commit| &self.all[commit.request]);
        later.find(|commit| {
            // Another delivery shows that a commit without a response had no effect.
            let has_effect = commit.outcome() == Outcome::Ok || last_fetch_ns < commit.sent_ns;
            has_effect && commit.committed(input.partition) > Some(offset)
        })
    }
}

/// Returns whether the rules would have needed the contents of a request that could not be decoded.
fn hides_progress(request: &request_log::Request) -> bool {
    request.is_unreadable && (request.api == Api::Fetch || WRITES.contains(&request.api))
}

fn is_relevant(request: &request_log::Request) -> bool {
    request.fetched().is_some()
        || WRITES.contains(&request.api)
        || MEMBERSHIP.contains(&request.api)
        || request.api == Api::ListOffsets
}

/// Returns the ids of the inputs that `request` returned, if it is a fetch.
pub(super) fn fetched_ids(facts: &Facts<'_>, request: &Request) -> Vec<i64> {
    let (Some(partition), Some(offsets)) = (request.fetched(), request.fetched_offsets()) else {
        return Vec::new();
    };
    facts
        .input_log
        .records_from(partition, offsets.start)
        .iter()
        .take_while(|record| record.offset < offsets.end)
        .map(|record| record.id)
        .collect()
}

fn processes(history: &History) -> Vec<Process> {
    let settled = history.observations::<Settled>().next();
    let settled_ns = settled.map_or(u64::MAX, |(op, _)| op.time);
    let exits = Vec::from_iter(history.observations::<InstanceExit>());
    let exit_after = |start: &Op, instance: &str| {
        let (op, exit) = exits
            .iter()
            .find(|(op, exit)| op.index > start.index && exit.instance == instance)?;
        let is_final_stop = exit.expected && op.time >= settled_ns;
        if is_final_stop {
            return None;
        }
        Some(Exit {
            time_ns: op.time,
            status: exit.status.clone(),
            is_killed: exit.expected && exit.signal == Some(SIGKILL),
            is_expected: exit.expected,
            shutdown_ns: exit
                .shutdown_ms
                .map(|ms| op.time.saturating_sub(ms_to_ns(ms))),
        })
    };
    history
        .observations::<InstanceStart>()
        .map(|(op, start)| Process {
            exit: exit_after(op, &start.instance),
            instance: start.instance,
            start_ns: op.time,
        })
        .collect()
}

/// Returns the index of the process that sent `request`, if that is certain.
fn find_sender(
    facts: &Facts<'_>,
    processes: &[Process],
    request: &request_log::Request,
) -> Option<usize> {
    let mut name = &request.client;
    if !facts.is_instance(name) {
        // Without network namespaces, the proxy cannot tell instances apart.
        name = &processes.first()?.instance;
        if processes.iter().any(|process| process.instance != *name) {
            return None;
        }
    }
    let is_own = |process: &Process| process.instance == *name;
    let latest = processes
        .iter()
        .rposition(|process| is_own(process) && process.start_ns <= request.sent_ns);
    // On a busy machine, a start can be recorded after the first request.
    latest.or_else(|| processes.iter().position(is_own))
}
