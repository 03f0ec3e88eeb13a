//! A typed handle to an adapter process.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::BytesMut;
use plimsoll_checkers::history::calls::ConsumerCall;
use plimsoll_checkers::history::pipeline::Offsets;
use plimsoll_engine::session::key;
use plimsoll_kafka_client::messages::TopicPartition;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};

use super::messages::{Message, Success};
use super::{
    AdapterError, ConsumedRecord, ErrorKind, Hello, Lines, NewRecord, PartitionOffset, Ready,
    Rebalance,
};

/// Size limit for a line. It exceeds the default `fetch.max.bytes`.
const LINE_BYTES_MAX: usize = 64 << 20;

type Result<T> = std::result::Result<T, AdapterError>;

/// Identifies a request in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ticket(u64);

/// Drives one client library over a process's stdin and stdout.
///
/// Output is read only while a method is awaited, so responses and rebalance events are observed
/// in the order in which they happened. No method times out, because the process may be paused.
/// Dropping a future is safe, but does not withdraw its request.
///
/// # Errors
/// Every method fails if the library reports an error, the process exits, or it violates the
/// protocol. [`ErrorKind`] distinguishes these.
pub struct Adapter {
    stdin: Box<dyn AsyncWrite + Unpin>,
    unwritten: BytesMut,
    lines: Lines<Box<dyn AsyncRead + Unpin>>,
    on_rebalance: Box<dyn FnMut(Rebalance)>,
    ready: Ready,
    last_id: u64,
    /// The requests whose result has not been taken, with the result once it has arrived.
    requests: BTreeMap<u64, Option<Result<Success>>>,
    /// The requests whose result has arrived but has not been taken, in order of arrival.
    arrived: Vec<u64>,
}

#[expect(
    clippy::missing_errors_doc,
    reason = "the type documents the errors of all methods"
)]
impl Adapter {
    /// Sends the configuration and waits until the adapter is ready.
    pub async fn connect(
        stdin: impl AsyncWrite + Unpin + 'static,
        stdout: impl AsyncRead + Unpin + 'static,
        hello: &Hello,
        on_rebalance: impl FnMut(Rebalance) + 'static,
    ) -> Result<Adapter> {
        let mut adapter = Adapter {
            stdin: Box::new(stdin),
            unwritten: BytesMut::new(),
            lines: Lines::new(Box::new(stdout), LINE_BYTES_MAX),
            on_rebalance: Box::new(on_rebalance),
            ready: Ready::default(),
            last_id: 0,
            requests: BTreeMap::new(),
            arrived: Vec::new(),
        };
        // If the process has already exited, the read below reports it.
        let _ = adapter
            .stdin
            .write_all(format!("{}\n", json!(hello)).as_bytes())
            .await;
        adapter.ready = Ready::parse(&complete_line(adapter.lines.next().await)?)?;
        Ok(adapter)
    }

    /// Returns the library's name, features and settings.
    pub fn ready(&self) -> &Ready {
        &self.ready
    }

    /// Sends a record and returns its offset, if the library knows it.
    pub async fn send(&mut self, record: &NewRecord) -> Result<Option<i64>> {
        let ticket = self.start_send(record).await?;
        self.wait(ticket).await
    }

    /// Sends a record without waiting for its acknowledgment.
    pub async fn start_send(&mut self, record: &NewRecord) -> Result<Ticket> {
        self.start(json!(record)).await
    }

    /// Waits for a request to complete. Returns the offset of a send, if the library knows it.
    pub async fn wait(&mut self, ticket: Ticket) -> Result<Option<i64>> {
        self.finish(ticket).await.map(|ok| known_offset(&ok))
    }

    /// Takes the result of a request if it arrived during another call.
    pub fn try_wait(&mut self, ticket: Ticket) -> Option<Result<Option<i64>>> {
        Some(self.take(ticket)?.map(|ok| known_offset(&ok)))
    }

    /// Takes the earliest result that arrived during another call.
    pub fn try_wait_any(&mut self) -> Option<(Ticket, Result<Option<i64>>)> {
        let ticket = Ticket(*self.arrived.first()?);
        Some((ticket, self.try_wait(ticket)?))
    }

    /// Subscribes to topics. Partitions are assigned during later polls.
    pub async fn subscribe(&mut self, topics: &[&str]) -> Result<()> {
        self.execute(json!({"op": "subscribe", "topics": topics}))
            .await
    }

    /// Returns up to `max.poll.records` records. Those of the previous poll now count as processed.
    pub async fn poll(&mut self, timeout: Duration) -> Result<Vec<ConsumedRecord>> {
        self.poll_batch(timeout, None).await
    }

    /// Like [`Self::poll`], but with the library's call for many records if there is a `batch` size.
    pub async fn poll_batch(
        &mut self,
        timeout: Duration,
        batch: Option<u32>,
    ) -> Result<Vec<ConsumedRecord>> {
        let timeout_ms = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
        let mut request = json!({"op": "poll", "timeout_ms": timeout_ms});
        if let Some(size) = batch {
            request["batch"] = size.into();
        }
        Ok(self.call(request).await?.records)
    }

    /// Makes a call of a program, and returns the offsets that it yields.
    pub async fn perform(&mut self, call: &ConsumerCall) -> Result<Offsets> {
        let mut request = json!(call);
        match call {
            ConsumerCall::Assign { offsets } | ConsumerCall::Seek { offsets } => {
                let positions = offsets.iter().map(|(key, offset)| {
                    let mut position = partition_json(key);
                    position["offset"] = (*offset).into();
                    position
                });
                request["offsets"] = positions.collect();
            }
            ConsumerCall::Pause { partitions }
            | ConsumerCall::Resume { partitions }
            | ConsumerCall::Position { partitions }
            | ConsumerCall::Committed { partitions } => {
                request["partitions"] = partitions
                    .iter()
                    .map(|partition| partition_json(partition))
                    .collect();
            }
            ConsumerCall::Subscribe { .. } | ConsumerCall::Unsubscribe => {}
        }
        let offsets = self.call(request).await?.offsets.into_iter();
        let known = offsets.filter(|position| position.offset >= 0);
        Ok(known
            .map(|position| (key(&position.topic, position.partition), position.offset))
            .collect())
    }

    /// Commits offsets synchronously.
    pub async fn commit(&mut self, offsets: &[PartitionOffset]) -> Result<()> {
        self.execute(json!({"op": "commit", "offsets": offsets}))
            .await
    }

    /// Commits offsets asynchronously. Libraries report the result during a later poll or commit,
    /// so collect it with [`Self::try_wait`].
    pub async fn start_commit(&mut self, offsets: &[PartitionOffset]) -> Result<Ticket> {
        self.start(json!({"op": "commit_async", "offsets": offsets}))
            .await
    }

    /// Fetches committed offsets from the coordinator, omitting partitions that have none.
    pub async fn committed(
        &mut self,
        partitions: &[TopicPartition],
    ) -> Result<Vec<PartitionOffset>> {
        let mut offsets = self
            .call(json!({"op": "committed", "partitions": partitions}))
            .await?
            .offsets;
        offsets.retain(|committed| committed.offset >= 0);
        Ok(offsets)
    }

    /// Moves the positions of assigned partitions.
    pub async fn seek(&mut self, offsets: &[PartitionOffset]) -> Result<()> {
        self.execute(json!({"op": "seek", "offsets": offsets}))
            .await
    }

    /// Moves each assigned partition to its committed offset, or to its start if it has none.
    pub async fn rewind(&mut self) -> Result<()> {
        self.execute(json!({"op": "rewind"})).await
    }

    /// Obtains a producer epoch, which fences earlier producers with the same transactional ID.
    pub async fn init_transactions(&mut self) -> Result<()> {
        self.execute(json!({"op": "init_transactions"})).await
    }

    /// Begins a transaction.
    pub async fn begin_transaction(&mut self) -> Result<()> {
        self.execute(json!({"op": "begin_transaction"})).await
    }

    /// Adds offsets to the transaction. They must be the positions after the last poll.
    pub async fn send_offsets(&mut self, offsets: &[PartitionOffset]) -> Result<()> {
        self.execute(json!({"op": "send_offsets", "offsets": offsets}))
            .await
    }

    /// Commits the transaction.
    pub async fn commit_transaction(&mut self) -> Result<()> {
        self.execute(json!({"op": "commit_transaction"})).await
    }

    /// Aborts the transaction. Most libraries leave the consumer's positions unchanged.
    pub async fn abort_transaction(&mut self) -> Result<()> {
        self.execute(json!({"op": "abort_transaction"})).await
    }

    /// Closes the clients, which leaves the group. The process then exits.
    pub async fn close(&mut self) -> Result<()> {
        self.execute(json!({"op": "close"})).await
    }

    /// Discards the remaining output of a process that is ending. Fails if its adapter had failed.
    pub async fn discard_output(&mut self) -> Result<()> {
        while let Ok(Some(_)) = self.lines.next().await {}
        match self.lines.failure() {
            Some(failure) => Err(AdapterError::protocol(failure)),
            None => Ok(()),
        }
    }

    async fn execute(&mut self, request: Value) -> Result<()> {
        self.call(request).await.map(drop)
    }

    async fn call(&mut self, request: Value) -> Result<Success> {
        let ticket = self.start(request).await?;
        self.finish(ticket).await
    }

    async fn start(&mut self, mut request: Value) -> Result<Ticket> {
        self.last_id += 1;
        request["id"] = self.last_id.into();
        self.requests.insert(self.last_id, None);
        self.unwritten
            .extend_from_slice(format!("{request}\n").as_bytes());
        while !self.unwritten.is_empty() {
            // A process that is blocked on stdout stops reading stdin.
            tokio::select! {
                biased;
                written = self.stdin.write_buf(&mut self.unwritten) => {
                    // An exit is reported after the process's last output has been read.
                    if !matches!(written, Ok(1..)) {
                        self.unwritten.clear();
                    }
                }
                line = self.lines.next() => self.receive(&complete_line(line)?)?,
            }
        }
        Ok(Ticket(self.last_id))
    }

    async fn finish(&mut self, ticket: Ticket) -> Result<Success> {
        loop {
            if let Some(result) = self.take(ticket) {
                return result;
            }
            let line = complete_line(self.lines.next().await)?;
            self.receive(&line)?;
        }
    }

    fn take(&mut self, Ticket(id): Ticket) -> Option<Result<Success>> {
        let result = self.requests.get_mut(&id)?.take()?;
        self.requests.remove(&id);
        self.arrived.retain(|other| *other != id);
        Some(result)
    }

    fn receive(&mut self, line: &str) -> Result<()> {
        match Message::parse(line).map_err(|e| AdapterError::malformed(line, &e.to_string()))? {
            Message::Event(mut event) => {
                // Libraries use these placeholders while the consumer is not a member.
                event.generation = event.generation.filter(|generation| *generation >= 0);
                event.member_id = event.member_id.filter(|id| !id.is_empty());
                (self.on_rebalance)(event);
            }
            Message::Response(id, result) => match self.requests.get_mut(&id) {
                Some(slot @ None) => {
                    *slot = Some(result);
                    self.arrived.push(id);
                }
                _ => return Err(AdapterError::malformed(line, "no such request is open")),
            },
        }
        Ok(())
    }
}

/// Splits a name such as `input-0`.
fn partition_json(key: &str) -> Value {
    let (topic, index) = key.rsplit_once('-').unwrap_or_default();
    json!({"topic": topic, "partition": index.parse::<i32>().ok()})
}

fn known_offset(ok: &Success) -> Option<i64> {
    ok.offset.filter(|offset| *offset >= 0)
}

/// Treats an unterminated line as an exit, because a process can be killed while it writes.
fn complete_line(read: anyhow::Result<Option<String>>) -> Result<String> {
    read.map_err(|what| AdapterError::protocol(&what.to_string()))?
        .filter(|line| line.ends_with('\n'))
        .ok_or_else(|| {
            AdapterError::indeterminate(ErrorKind::Exited, "the client exited".to_owned())
        })
}
