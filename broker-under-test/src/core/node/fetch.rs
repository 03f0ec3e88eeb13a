//! Handles `Fetch` requests from consumers and followers.
//!
//! A fetch waits until data is available, then reads one partition at a time to bound the response
//! size. The available size is known only after reading. If it is below `min_bytes`, the fetch is
//! retried when enough additional bytes have committed or its deadline passes.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::{IoContext, Node, Requester, reply};
use crate::core::bugs::Bug;
use crate::core::errors::ErrorCode;
use crate::core::ids::{ConnId, TopicPartition};
use crate::core::io::{IoResult, Op, Output, ReaderKind};
use crate::core::messages::Response;
use crate::core::messages::client::ClientResponse;
use crate::core::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchedPartition, Follower,
};
use crate::core::messages::peer::PeerResponse;
use crate::core::replica::{FetchStatus, ReadPlan, Replica};

/// The upper bound on a client-supplied wait time.
const WAIT_MS_MAX: u64 = 60 * 1_000;

/// The maximum number of early retries of a fetch that is below `min_bytes`.
const TRIES_MAX: u32 = 2;

/// The delay before a caught-up follower is sent a new high watermark without records. New records
/// usually arrive first and carry the update.
const OFFSET_UPDATE_DELAY_MS: u64 = 10;

/// The largest read that is served to a client from the tail cache.
const CLIENT_CACHE_READ_BYTES_MAX: usize = 32 << 10;

/// The time at which a waiting fetch should complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Readiness {
    Now,
    Soon,
    Later,
}

/// The pending fetches of a node.
#[derive(Debug, Default)]
pub(super) struct Fetches {
    pending: BTreeMap<u64, Pending>,
    /// The fetches waiting on each partition.
    parked: BTreeMap<TopicPartition, BTreeSet<u64>>,
    deadlines: BTreeSet<(u64, u64)>,
}

#[derive(Debug)]
struct Pending {
    requester: Requester,
    from_peer: bool,
    request: FetchRequest,
    deadline_ms: u64,
    results: Vec<FetchedPartition>,
    /// The storage read in progress, if any.
    reading: Option<ReadPlan>,
    bytes_left: u32,
    /// The sum of the partitions' committed byte counters when they were read.
    committed: u64,
    /// The value of that sum that triggers a retry. With `None`, any data triggers a read.
    awaited: Option<u64>,
    tries: u32,
}

impl Pending {
    /// Returns the next partition to read.
    fn next(&self) -> Option<&FetchPartition> {
        self.request.partitions.get(self.results.len())
    }

    fn has_records(&self) -> bool {
        self.results.iter().any(|result| !result.records.is_empty())
    }

    /// Resets the fetch so that it is retried after `missing` more bytes commit. If retries keep
    /// falling short, the size limits make `min_bytes` unreachable, so it waits for its deadline.
    fn await_bytes(&mut self, missing: u32) {
        self.tries += 1;
        self.awaited = Some(match self.tries {
            ..=TRIES_MAX => self.committed + u64::from(missing),
            _ => u64::MAX,
        });
        self.results.clear();
        self.bytes_left = self.request.max_bytes;
        self.committed = 0;
    }
}

impl Fetches {
    pub(super) fn forget(&mut self, conn: ConnId) {
        let removed: Vec<u64> = self
            .pending
            .iter()
            .filter(|(_, pending)| pending.requester.conn == conn)
            .map(|(key, _)| *key)
            .collect();
        for key in removed {
            self.unpark(key);
            self.pending.remove(&key);
        }
    }

    fn park(&mut self, key: u64) {
        let Some(pending) = self.pending.get(&key) else {
            return;
        };
        self.deadlines.insert((pending.deadline_ms, key));
        for query in &pending.request.partitions {
            self.parked.entry(query.tp.clone()).or_default().insert(key);
        }
    }

    /// Moves a waiting fetch's deadline to `by_ms` if that is earlier.
    fn shorten_deadline(&mut self, key: u64, by_ms: u64) {
        if let Some(pending) = self.pending.get_mut(&key)
            && pending.deadline_ms > by_ms
            && self.deadlines.remove(&(pending.deadline_ms, key))
        {
            pending.deadline_ms = by_ms;
            self.deadlines.insert((by_ms, key));
        }
    }

    /// Expires the same follower's other fetches for these partitions.
    ///
    /// The new fetch may be an old one delayed by the network. Completing the waiting fetch makes
    /// the follower report its current offset again.
    fn expire_superseded(&mut self, key: u64, now_ms: u64) {
        let Some(pending) = self.pending.get(&key) else {
            return;
        };
        let Some(follower) = pending.request.follower else {
            return;
        };
        let waiting = pending.request.partitions.iter();
        let waiting = waiting
            .filter_map(|query| self.parked.get(&query.tp))
            .flatten();
        let is_same = |other: &&u64| {
            let other = self.pending.get(*other);
            let fetcher = other.and_then(|other| other.request.follower);
            fetcher.is_some_and(|fetcher| fetcher.node == follower.node)
        };
        for other in waiting.filter(is_same).copied().collect::<Vec<_>>() {
            self.shorten_deadline(other, now_ms);
        }
    }

    /// Expires the follower's fetches that have an older broker epoch.
    pub(super) fn expire_stale_epoch(&mut self, follower: Follower, now_ms: u64) {
        let is_old = |pending: &Pending| {
            let fetcher = pending.request.follower;
            fetcher.is_some_and(|fetcher| {
                fetcher.node == follower.node && fetcher.broker_epoch < follower.broker_epoch
            })
        };
        let old = self.pending.iter().filter(|(_, pending)| is_old(pending));
        for key in old.map(|(key, _)| *key).collect::<Vec<_>>() {
            self.shorten_deadline(key, now_ms);
        }
    }

    fn unpark(&mut self, key: u64) {
        let Some(pending) = self.pending.get(&key) else {
            return;
        };
        self.deadlines.remove(&(pending.deadline_ms, key));
        for query in &pending.request.partitions {
            if let Some(keys) = self.parked.get_mut(&query.tp) {
                keys.remove(&key);
                if keys.is_empty() {
                    self.parked.remove(&query.tp);
                }
            }
        }
    }
}

impl Node {
    pub(super) fn fetch(
        &mut self,
        requester: Requester,
        from_peer: bool,
        request: FetchRequest,
        out: &mut Vec<Output>,
    ) {
        let key = self.allocate_id();
        let deadline_ms = self.now.mono_ms + request.max_wait_ms.min(WAIT_MS_MAX);
        if from_peer {
            self.record_follower_progress(&request, out);
        }
        let pending = Pending {
            requester,
            from_peer,
            deadline_ms,
            bytes_left: request.max_bytes,
            request,
            results: Vec::new(),
            reading: None,
            committed: 0,
            awaited: None,
            tries: 0,
        };
        let has_no_minimum = pending.request.min_bytes == 0;
        self.fetches.pending.insert(key, pending);
        self.fetches.expire_superseded(key, self.now.mono_ms);
        let readiness = self.readiness(key);
        if has_no_minimum || readiness == Readiness::Now || deadline_ms <= self.now.mono_ms {
            self.continue_fetch(key, out);
            return;
        }
        self.fetches.park(key);
        if readiness == Readiness::Soon {
            self.fetches
                .shorten_deadline(key, self.now.mono_ms + OFFSET_UPDATE_DELAY_MS);
        }
    }

    /// Records a follower's fetch offsets as replication progress. The offset of a diverged log
    /// does not count (KAFKA-13141).
    fn record_follower_progress(&mut self, request: &FetchRequest, out: &mut Vec<Output>) {
        let Some(follower) = request.follower else {
            return;
        };
        self.record_contact(follower);
        for query in &request.partitions {
            let counts = match self.status(query, request) {
                FetchStatus::Ready(_) | FetchStatus::OffsetsChanged(_) | FetchStatus::Empty(_) => {
                    true
                }
                FetchStatus::Diverging(..) => self.config.bugs.has(Bug::DivergingFetchIsProgress),
                FetchStatus::Rejected(_) => false,
            };
            if counts {
                self.with_replica(&query.tp, out, |replica, ctx, fx| {
                    replica.on_follower_fetch(ctx, follower, query.fetch_offset, fx);
                });
            }
        }
    }

    fn status(&self, query: &FetchPartition, request: &FetchRequest) -> FetchStatus {
        if query.tp.topic.is_empty() {
            return FetchStatus::Rejected(ErrorCode::UNKNOWN_TOPIC_ID);
        }
        match self.replicas.get(&query.tp) {
            Some(replica) => replica.fetch_status(
                &self.context(),
                query,
                request.follower,
                request.any_replica,
            ),
            None => FetchStatus::Rejected(self.missing_partition_error(&query.tp)),
        }
    }

    fn readiness(&self, key: u64) -> Readiness {
        let Some(pending) = self.fetches.pending.get(&key) else {
            return Readiness::Later;
        };
        let request = &pending.request;
        let (mut committed, mut has_update) = (0, false);
        for query in &request.partitions {
            match self.status(query, request) {
                FetchStatus::Rejected(_) | FetchStatus::Diverging(..) => return Readiness::Now,
                FetchStatus::Ready(_) if pending.awaited.is_none() => return Readiness::Now,
                FetchStatus::OffsetsChanged(plan) => {
                    has_update = true;
                    committed += plan.committed_bytes;
                }
                FetchStatus::Ready(plan) | FetchStatus::Empty(plan) => {
                    committed += plan.committed_bytes;
                }
            }
        }
        let is_enough = pending.awaited.is_some_and(|bytes| committed >= bytes);
        match request.partitions.is_empty() || is_enough {
            true => Readiness::Now,
            false if has_update => Readiness::Soon,
            false => Readiness::Later,
        }
    }

    /// Reevaluates the fetches waiting on a partition whose state changed.
    pub(super) fn on_progress(&mut self, tp: &TopicPartition, out: &mut Vec<Output>) {
        let waiting: Vec<u64> = match self.fetches.parked.get(tp) {
            Some(keys) => keys.iter().copied().collect(),
            None => return,
        };
        for key in waiting {
            match self.readiness(key) {
                Readiness::Now => {
                    self.fetches.unpark(key);
                    self.continue_fetch(key, out);
                }
                Readiness::Soon => self
                    .fetches
                    .shorten_deadline(key, self.now.mono_ms + OFFSET_UPDATE_DELAY_MS),
                Readiness::Later => {}
            }
        }
    }

    pub(super) fn expire_fetches(&mut self, out: &mut Vec<Output>) {
        while let Some(&(deadline_ms, key)) = self.fetches.deadlines.first() {
            if deadline_ms > self.now.mono_ms {
                return;
            }
            self.fetches.unpark(key);
            self.fetches.deadlines.remove(&(deadline_ms, key));
            self.continue_fetch(key, out);
        }
    }

    /// Processes the remaining partitions until one needs a storage read.
    fn continue_fetch(&mut self, key: u64, out: &mut Vec<Output>) {
        loop {
            let Some(pending) = self.fetches.pending.get(&key) else {
                return;
            };
            let Some(query) = pending.next() else {
                self.complete_fetch(key, out);
                return;
            };
            let status = self.status(query, &pending.request);
            // A consumer always gets one batch. A paused follower requests 0 bytes and gets none.
            let has_capacity =
                pending.bytes_left > 0 || (!pending.from_peer && !pending.has_records());
            if let FetchStatus::Ready(plan) = status
                && has_capacity
            {
                let Some(records) = self.read_tail(key, &plan) else {
                    self.read(key, plan, out);
                    return;
                };
                self.take_records(key, plan, records);
                continue;
            }
            let result = self.result_without_records(query, status);
            if let Some(pending) = self.fetches.pending.get_mut(&key) {
                if let FetchStatus::Ready(plan)
                | FetchStatus::OffsetsChanged(plan)
                | FetchStatus::Empty(plan) = status
                {
                    pending.committed += plan.committed_bytes;
                }
                pending.results.push(result);
            }
        }
    }

    fn result_without_records(
        &self,
        query: &FetchPartition,
        status: FetchStatus,
    ) -> FetchedPartition {
        let mut result = FetchedPartition::empty(query, ErrorCode::NONE);
        let replica = self.replicas.get(&query.tp);
        let log_start = replica.map(Replica::log_start);
        match status {
            FetchStatus::Rejected(error) => {
                result.error = error;
                if error == ErrorCode::OFFSET_OUT_OF_RANGE {
                    result.log_start = log_start.unwrap_or(-1);
                }
            }
            FetchStatus::Diverging(epoch, end) => {
                result.diverging = Some((epoch, end));
                result.high_watermark = replica.map_or(-1, Replica::high_watermark);
                result.log_start = log_start.unwrap_or(-1);
            }
            FetchStatus::Ready(plan)
            | FetchStatus::OffsetsChanged(plan)
            | FetchStatus::Empty(plan) => {
                result.high_watermark = plan.high_watermark;
                result.log_start = plan.log_start;
            }
        }
        result
    }

    /// Reads the next partition from its tail cache, if possible.
    fn read_tail(&self, key: u64, plan: &ReadPlan) -> Option<Bytes> {
        let pending = self.fetches.pending.get(&key)?;
        let query = pending.next()?;
        let max_bytes = query.max_bytes.min(pending.bytes_left);
        let replica = self.replicas.get(&query.tp)?;
        // The cache may contain records that compaction has removed.
        if !pending.from_peer && replica.is_compacted() {
            return None;
        }
        let records = replica.read_tail(plan, max_bytes, !pending.has_records())?;
        // Large client reads go through storage, which enforces the memory budget.
        (pending.from_peer || records.len() <= CLIENT_CACHE_READ_BYTES_MAX).then_some(records)
    }

    fn take_records(&mut self, key: u64, plan: ReadPlan, records: Bytes) {
        if let Some(pending) = self.fetches.pending.get_mut(&key)
            && let Some(query) = pending.next()
        {
            let result = with_records(query, plan, records);
            let bytes = u32::try_from(result.records.len()).unwrap_or(u32::MAX);
            pending.bytes_left = pending.bytes_left.saturating_sub(bytes);
            pending.committed += plan.committed_bytes;
            pending.results.push(result);
        }
    }

    fn read(&mut self, key: u64, plan: ReadPlan, out: &mut Vec<Output>) {
        let Some(pending) = self.fetches.pending.get_mut(&key) else {
            return;
        };
        let Some(query) = pending.next() else { return };
        let op = Op::Read {
            log: query.tp.clone(),
            reader: if pending.from_peer {
                ReaderKind::Peer
            } else {
                ReaderKind::Client
            },
            from: plan.from,
            max_bytes: query.max_bytes.min(pending.bytes_left),
            min_one_batch: !pending.has_records(),
            end: plan.end,
            generation: plan.generation,
        };
        pending.reading = Some(plan);
        self.io(IoContext::Read { fetch: key }, op, out);
    }

    /// Completes a storage read. Repeats it if the log was truncated in the meantime.
    pub(super) fn on_read(&mut self, key: u64, done: IoResult, out: &mut Vec<Output>) {
        let Some(pending) = self.fetches.pending.get_mut(&key) else {
            return;
        };
        let Some(plan) = pending.reading.take() else {
            return;
        };
        let log = pending
            .next()
            .and_then(|query| self.replicas.get(&query.tp))
            .map(|replica| (replica.topic_id(), replica.generation()));
        if let IoResult::Read(records) = done
            && log == Some((plan.topic_id, plan.generation))
        {
            self.take_records(key, plan, records);
        }
        self.continue_fetch(key, out);
    }

    /// Resets the fetch and returns `true` if it is below `min_bytes` and can keep waiting.
    fn retry_if_too_small(&mut self, key: u64) -> bool {
        let now_ms = self.now.mono_ms;
        let Some(pending) = self.fetches.pending.get_mut(&key) else {
            return false;
        };
        let request = &pending.request;
        let requested = request.min_bytes.min(request.max_bytes);
        // Errors and divergence complete immediately, so retrying them would loop forever.
        let may_grow =
            |result: &FetchedPartition| result.error.is_none() && result.diverging.is_none();
        let missing = requested.saturating_sub(request.max_bytes - pending.bytes_left);
        let waits = requested > 1
            && missing > 0
            && now_ms < pending.deadline_ms
            && !pending.results.is_empty()
            && pending.results.iter().all(may_grow);
        if waits {
            pending.await_bytes(missing);
        }
        waits
    }

    fn complete_fetch(&mut self, key: u64, out: &mut Vec<Output>) {
        if self.retry_if_too_small(key) {
            // More data may have committed during the read.
            if self.readiness(key) == Readiness::Now {
                self.continue_fetch(key, out);
            } else {
                self.fetches.park(key);
            }
            return;
        }
        let Some(pending) = self.fetches.pending.remove(&key) else {
            return;
        };
        let response = FetchResponse {
            partitions: pending.results,
        };
        let body = if pending.from_peer {
            Response::Peer(PeerResponse::Fetch(response))
        } else {
            Response::Client(ClientResponse::Fetch(response))
        };
        out.push(reply(pending.requester, body));
    }
}

fn with_records(query: &FetchPartition, plan: ReadPlan, records: Bytes) -> FetchedPartition {
    FetchedPartition {
        high_watermark: plan.high_watermark,
        log_start: plan.log_start,
        records,
        ..FetchedPartition::empty(query, ErrorCode::NONE)
    }
}
