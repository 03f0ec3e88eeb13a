//! The streaming log checker, which processes each event once and retains little of the past.
//!
//! It decides only whether a history needs a [full check](crate::check_full). It raises a
//! [`Suspicion`] for every anomaly that the full checker would find, and for input that it cannot
//! handle, such as third-party histories and transactions. The full checker then confirms the
//! anomaly and collects the evidence.
//!
//! It is the fast path for histories without anomalies. It also checks large files, and lets a long
//! run stop at its first violation.
//!
//! [`check_lines`] also handles a history in which records were lost. A survey finds the missing
//! records. The next pass sets their operations aside, and must find nothing wrong with the rest.

mod availability;
mod client;
mod cluster;
mod escalation;
mod event;
mod excerpts;
mod finish;
mod floors;
mod lags;
mod offset_times;
mod offsets;
mod ops;
mod order;
mod partition;
mod reader;
mod reads;
mod replicas;
mod result;
mod scan;
mod survey;
mod tally;
#[cfg(test)]
mod tests;
mod values;
mod watermarks;

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Property};
use plimsoll_checkers_core::timeline::TimelineBuilder;

pub use event::{Event, EventKind, FetchResponse};
pub(crate) use excerpts::Excerpts;
pub use reader::{StreamReader, check_lines};
pub use result::{Accuracy, StreamResult, Suspicion};

use plimsoll_checkers_core::guarantees::{Guarantees, Scope};
use plimsoll_checkers_core::history::{Header, HistoryError, Op, OpError, words};

use self::availability::StreamAvailability;
use self::client::{Activity, Client};
use self::cluster::ClusterState;
use self::escalation::Escalation;
use self::lags::{LagTracker, Poll};
use self::partition::Partition;
use self::reads::{Read, SharedState, trim_to_fetch_offset};
use self::survey::Survey;
use self::tally::Tally;
use self::values::Values;
use crate::facts::producers::ProducerInstances;
use crate::measures::{AvailabilityTracker, Request};

/// The partition id of a read that does not specify its partition.
const NO_PARTITION: u32 = u32::MAX;
/// The initial limit on process numbers. The limit grows with each event.
const INITIAL_PROCESS_LIMIT: u64 = 1 << 12;
const MISMATCHED_READ: Escalation =
    Escalation::Unsupported("a read whose completion does not match its invocation");

/// What a pass over the history does besides checking it.
#[derive(Default)]
enum Pass {
    #[default]
    Plain,
    /// It finds the missing records.
    Survey(Survey),
    /// It collects what the full checker needs to know about them.
    Excerpt(Box<Excerpts>),
}

/// An incremental checker for log histories.
pub struct LogStream {
    header: Option<Header>,
    keys: BTreeMap<String, u32>,
    names: Vec<String>,
    partitions: Vec<Partition>,
    availability: StreamAvailability,
    producers: ProducerInstances,
    clients: Vec<Client>,
    values: Values,
    tally: Tally,
    lags: LagTracker,
    cluster: ClusterState,
    suspicions: Vec<Suspicion>,
    pass: Pass,
    /// The operations that say how the run went: an early stop, and for each kind of fault the first
    /// that was injected and the first that was skipped.
    status_ops: Vec<Op>,
    /// The number of events so far, which serves as a logical clock.
    stamp: u64,
    index: Option<u64>,
    time: u64,
    /// The time of the previous event, even if it went backward. An event without a time inherits
    /// it.
    last_time: u64,
}

impl LogStream {
    /// Creates a checker. A history without a header always needs a full check.
    pub fn new(header: Option<Header>) -> Self {
        let mut stream = Self {
            availability: StreamAvailability::new(AvailabilityTracker::new(header.as_ref())),
            producers: ProducerInstances::new(header.as_ref()),
            header,
            keys: BTreeMap::new(),
            names: Vec::new(),
            partitions: Vec::new(),
            clients: Vec::new(),
            values: Values::default(),
            tally: Tally::default(),
            lags: LagTracker::default(),
            cluster: ClusterState::new(TimelineBuilder::bounded()),
            suspicions: Vec::new(),
            pass: Pass::Plain,
            status_ops: Vec::new(),
            stamp: 0,
            index: None,
            time: 0,
            last_time: 0,
        };
        match &stream.header {
            None => stream.require_full_check("a history without a header"),
            Some(header) if header.guarantees.linearizable_reads || header.guarantees.eventual => {
                stream.require_full_check("a guarantee of linearizable reads or convergence");
            }
            Some(_) => {}
        }
        stream
    }

    /// Selects what this pass does. Call it before the first operation.
    fn set_pass(&mut self, pass: Pass) {
        // Only the search for the cause of a loss needs the whole timeline.
        if matches!(pass, Pass::Excerpt(_)) {
            self.cluster = ClusterState::new(TimelineBuilder::new());
        }
        self.pass = pass;
    }

    /// Returns the suspicions so far, at most one per partition plus any about the whole run.
    pub fn suspicions(&self) -> &[Suspicion] {
        &self.suspicions
    }

    /// Returns whether any fault has been injected and verified.
    pub fn has_faults(&self) -> bool {
        !self.cluster.timeline.faults().is_empty()
    }

    /// Returns whether a suspicion has made further streaming pointless. A survey continues after a
    /// suspicion about one partition, because missing records raise those.
    pub fn is_stuck(&self) -> bool {
        let is_survey = matches!(self.pass, Pass::Survey(_));
        (self.suspicions.iter()).any(|suspicion| !is_survey || suspicion.key.is_empty())
    }

    /// Returns the first suspected anomaly that `guarantees` cannot permit.
    pub fn violation(&self, guarantees: &Guarantees) -> Option<&Suspicion> {
        // A permitted loss leads to reused offsets, which only the full checker can distinguish
        // from most violations.
        if guarantees.permits(Anomaly::LostWrite, Scope::Any).is_some() {
            return self.suspicions.iter().find(|suspicion| {
                suspicion
                    .anomaly
                    .is_some_and(|anomaly| anomaly.has(Property::UnrelatedToLoss))
            });
        }
        self.suspicions.iter().find(|suspicion| {
            suspicion.anomaly.is_some_and(|anomaly| {
                let scopes = [Scope::Any, Scope::Unconfirmed, Scope::Retried];
                scopes
                    .iter()
                    .all(|&scope| guarantees.permits(anomaly, scope).is_none())
            })
        })
    }

    /// Returns the id of the partition `key`, registering it if it is new.
    pub fn partition(&mut self, key: &str) -> u32 {
        if let Some(&number) = self.keys.get(key) {
            return number;
        }
        let number = self.partitions.len() as u32;
        let topic = self
            .header
            .as_ref()
            .and_then(|header| header.topics.get(key));
        let replicas = topic.map_or(0, |topic| usize::from(topic.replication_factor));
        let mut partition = Partition::new();
        partition.replication_factor = (replicas > 0).then_some(replicas);
        partition.cleanup = topic.and_then(|topic| topic.cleanup);
        partition.barrier = topic.and_then(|topic| topic.barrier);
        self.keys.insert(key.to_owned(), number);
        self.names.push(key.to_owned());
        self.partitions.push(partition);
        number
    }

    /// Returns the id of a client's location, or 0 if it has none.
    #[inline]
    fn location(&self, client: Option<&str>) -> u8 {
        self.availability.tracker.locations.lookup(client)
    }

    /// Shows an event to the survey or the excerpts, with its response if it is a successful read.
    #[inline]
    fn collect(
        &mut self,
        (index, event, node): (u64, &Event, Option<&str>),
        read: Option<(&FetchResponse, &[(i64, i64)])>,
    ) {
        let read = read.map(|(response, all)| (response, trim_to_fetch_offset(response, all)));
        match &mut self.pass {
            Pass::Plain => {}
            Pass::Survey(survey) => {
                let records = read.map_or(&[][..], |(_, records)| records);
                if survey.record(event, records).is_none() {
                    self.require_full_check("an anomaly other than a loss");
                }
            }
            Pass::Excerpt(excerpts) => {
                excerpts.record(&self.values.places, (index, event, node), read)
            }
        }
    }

    /// Returns the index and time of the previous event.
    fn last(&self) -> Option<(u64, u64)> {
        self.index.map(|index| (index, self.last_time))
    }

    /// Records the index and time of the next event. The index must increase.
    fn advance(&mut self, index: u64, time: u64) -> Result<(), OpError> {
        if let Some(before) = self.index
            && index <= before
        {
            return Err(OpError::IndexOutOfOrder { index, before });
        }
        if time < self.time {
            self.require_full_check("timestamps that go backward");
        }
        self.index = Some(index);
        self.time = time.max(self.time);
        self.last_time = time;
        Ok(())
    }

    /// Processes one event. Use [`Self::step_read`] for a successful read.
    ///
    /// # Errors
    /// Returns an error if the process cannot invoke an operation now, or if a completion does not
    /// match its open operation.
    #[inline]
    pub fn step(&mut self, event: &Event, index: u64) -> Result<(), OpError> {
        self.stamp += 1;
        if event.process as usize >= self.clients.len() && !self.track_process(event.process) {
            return Ok(());
        }
        match event.kind {
            EventKind::SendInvoked | EventKind::ReadInvoked => self.begin(event, index),
            EventKind::SendOk | EventKind::SendFailed | EventKind::SendUnknown => {
                self.end_send(event, index)
            }
            EventKind::ReadFailed | EventKind::ReadOk => self.fail_read(event, index),
        }
    }

    /// Allocates state for `process`. Returns `false` if its number is too large, so that memory
    /// stays proportional to the input size.
    #[cold]
    fn track_process(&mut self, process: u32) -> bool {
        if u64::from(process) >= INITIAL_PROCESS_LIMIT + 8 * self.stamp
            || process > values::MAX_PROCESSES
        {
            self.require_full_check("a process number that is too large");
            return false;
        }
        self.clients.resize(process as usize + 1, Client::IDLE);
        true
    }

    #[inline]
    fn begin(&mut self, event: &Event, index: u64) -> Result<(), OpError> {
        let client = &mut self.clients[event.process as usize];
        if client.activity != Activity::Idle {
            return Err(invocation_error(event.process, client.activity));
        }
        let sends = event.kind == EventKind::SendInvoked;
        client.activity = if sends {
            Activity::Sending
        } else {
            Activity::Reading
        };
        client.partition = event.partition;
        client.value = event.value;
        client.read_offset = -1;
        client.barrier = event.barrier;
        client.acks_zero = event.acks == Some(0);
        client.producer = if event.barrier { None } else { event.producer };
        client.invoked = self.stamp;
        client.time = event.time;
        self.tally.attempted += u64::from(sends && !event.barrier);
        let Some(partition) = self.partitions.get_mut(event.partition as usize) else {
            self.require_full_check("a read whose invocation specifies no partition");
            return Ok(());
        };
        client.floors = partition.floors;
        client.request = event.request();
        if let Some(request) = client.request {
            self.availability
                .request(event.process, request, event.time);
        }
        if partition.escalated || !sends {
            return Ok(());
        }
        if let Err(escalation) = partition.begin_send(event, &mut self.values) {
            self.escalate(event.partition, index, escalation);
        }
        Ok(())
    }

    #[inline]
    fn end_send(&mut self, event: &Event, index: u64) -> Result<(), OpError> {
        let client = &mut self.clients[event.process as usize];
        if client.activity != Activity::Sending || client.barrier != event.barrier {
            return Err(completion_error(event.process, client.activity));
        }
        if client.partition != event.partition || client.value != event.value {
            return Err(OpError::OtherRecords);
        }
        client.activity = match event.kind {
            EventKind::SendUnknown => Activity::Crashed,
            _ => Activity::Idle,
        };
        if let Some(request) = client.request.take() {
            let tracker = &mut self.availability.tracker;
            tracker.complete(request, event.time, event.kind == EventKind::SendOk);
        }
        if !event.barrier {
            match event.kind {
                EventKind::SendOk if client.acks_zero => self.tally.unacknowledged += 1,
                EventKind::SendOk => self.tally.acked(client.time, event.time),
                EventKind::SendFailed => self.tally.failed += 1,
                _ => {}
            }
        }
        let Some(partition) = self.partitions.get_mut(event.partition as usize) else {
            return Ok(());
        };
        if !partition.escalated
            && let Err(escalation) =
                partition.end_send(event, client, &mut self.values, &mut self.tally)
        {
            self.escalate(event.partition, index, escalation);
        }
        Ok(())
    }

    fn fail_read(&mut self, event: &Event, index: u64) -> Result<(), OpError> {
        let requested = self.end_read(event)?;
        if let Some(request) = self.take_poll(event.process, event.barrier) {
            let tracker = self.availability.flush();
            tracker.complete(request, event.time, false);
        }
        let partition = self.partitions.get(requested as usize);
        if partition.is_some_and(|partition| !partition.escalated)
            && ![requested, NO_PARTITION].contains(&event.partition)
        {
            self.escalate(requested, index, MISMATCHED_READ);
        }
        Ok(())
    }

    /// Returns the request of a read that has ended, if it counts for availability.
    #[inline]
    fn take_poll(&mut self, process: u32, is_final: bool) -> Option<Request> {
        let request = self.clients[process as usize].request.take()?;
        if is_final && !self.availability.discard(process) {
            self.require_full_check("a final read that overlaps a consumer read");
        }
        (!is_final).then_some(request)
    }

    /// Completes the open read of a process, and returns the partition that it requested.
    #[inline]
    fn end_read(&mut self, event: &Event) -> Result<u32, OpError> {
        let client = &mut self.clients[event.process as usize];
        if client.activity != Activity::Reading {
            return Err(completion_error(event.process, client.activity));
        }
        client.activity = Activity::Idle;
        Ok(client.partition)
    }

    /// Processes a successful read that returned these (offset, value) pairs.
    ///
    /// # Errors
    /// Returns an error if the process has no open read.
    #[inline]
    pub fn step_read(
        &mut self,
        event: &Event,
        index: u64,
        response: &FetchResponse,
        records: &[(i64, i64)],
    ) -> Result<(), OpError> {
        self.stamp += 1;
        if event.process as usize >= self.clients.len() && !self.track_process(event.process) {
            return Ok(());
        }
        let requested = self.end_read(event)?;
        let request = self.take_poll(event.process, response.is_final);
        self.tally.reads += 1;
        let Some(partition) = self.partitions.get_mut(event.partition as usize) else {
            return Ok(());
        };
        if partition.escalated {
            return Ok(());
        }
        let client = &self.clients[event.process as usize];
        let invoked_ns = client.time;
        let read = Read {
            process: event.process,
            partition: event.partition,
            name: &self.names[event.partition as usize],
            response,
            records,
            invoked: client.invoked,
            completed: self.stamp,
            time: event.time,
            acked: client.floors.acked,
            key: client.floors.key,
        };
        if let Some(request) = request {
            let tracker = self.availability.flush();
            tracker.complete_poll(request, event.time, response.hw, read.is_stale());
        }
        let read = if requested == event.partition {
            partition.end_read(
                &read,
                &mut SharedState {
                    clients: &mut self.clients,
                    values: &mut self.values,
                    tally: &mut self.tally,
                    leaders: self.cluster.timeline.leaders(),
                },
            )
        } else {
            Err(MISMATCHED_READ)
        };
        match read {
            Ok(position) if !response.is_final => self.lags.poll(
                &Poll {
                    process: event.process,
                    partition: event.partition,
                    position,
                    invoked: invoked_ns,
                    completed: event.time,
                },
                |number| &self.partitions[number as usize].offset_times,
                |number| &self.names[number as usize],
            ),
            Ok(_) => {}
            Err(escalation) => self.escalate(event.partition, index, escalation),
        }
        Ok(())
    }

    #[cold]
    fn escalate(&mut self, number: u32, index: u64, escalation: Escalation) {
        let number = number as usize;
        self.partitions[number].escalated = true;
        let key = self.names[number].clone();
        match escalation {
            Escalation::Anomaly(anomaly, offset, value) => {
                let value = words::display(value);
                let sentence = format!("{anomaly} in {key} at offset {offset} (value {value})");
                self.suspect(Some(anomaly), &key, index, &sentence);
            }
            Escalation::Unsupported(reason) => self.suspect(None, &key, index, reason),
        }
    }

    #[cold]
    fn require_full_check(&mut self, reason: &str) {
        let index = self.index.unwrap_or(0);
        if !self
            .suspicions
            .iter()
            .any(|suspicion| suspicion.sentence == reason)
        {
            self.suspect(None, "", index, reason);
        }
    }

    fn suspect(&mut self, anomaly: Option<Anomaly>, key: &str, op: u64, sentence: &str) {
        self.suspicions.push(Suspicion {
            anomaly,
            key: key.to_owned(),
            op,
            sentence: sentence.to_owned(),
        });
    }
}

#[cold]
fn invocation_error(process: u32, activity: Activity) -> OpError {
    let process = process.into();
    match activity {
        Activity::Crashed => OpError::AfterIndeterminate { process },
        _ => OpError::StillOpen { process },
    }
}

#[cold]
fn completion_error(process: u32, activity: Activity) -> OpError {
    let process = process.into();
    match activity {
        Activity::Idle | Activity::Crashed => OpError::NotInvoked { process },
        _ => OpError::OtherKind { process },
    }
}

/// Narrows a process number. One that saturates later triggers a full check.
fn client_number(process: u64) -> u32 {
    u32::try_from(process).unwrap_or(u32::MAX)
}

/// Returns a function that attaches `line` to an error.
fn at_line(line: u64) -> impl Fn(OpError) -> HistoryError {
    move |reason| HistoryError::new(line, reason)
}
