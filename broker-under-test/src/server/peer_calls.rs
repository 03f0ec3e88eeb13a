//! Outgoing requests to peers, multiplexed over one connection per address.
//!
//! The calls from one core iteration are sent in one write. If a call times out, the connection is
//! dropped and all its calls fail. This avoids waiting for TCP retransmission after a network
//! partition heals.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::net::tcp::OwnedReadHalf;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::Instant;

use super::core_handle::CoreHandle;
use super::peer_frames;
use crate::core::ids::{Addr, CallId};
use crate::core::io::{CallError, Input};
use crate::core::messages::{PeerRequest, PeerResponse};

/// Size of a connection's read buffer.
const READ_BYTES: usize = 64 << 10;

/// The call ID of the handshake. The core never uses it.
const HANDSHAKE_CALL_ID: CallId = 0;
/// Timeout for establishing a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// An in-flight call. Dropping it reports the response, or a failure if there is none, to the core.
struct Call {
    id: CallId,
    body: Option<PeerRequest>,
    deadline: Instant,
    core: CoreHandle,
    response: Option<PeerResponse>,
}

impl Drop for Call {
    fn drop(&mut self) {
        let error = if self.deadline <= Instant::now() {
            CallError::TimedOut
        } else {
            CallError::Disconnected
        };
        self.core.send(Input::Reply {
            call: self.id,
            result: self.response.take().ok_or(error),
        });
    }
}

/// The outgoing connections to all peers.
pub(crate) struct PeerCalls {
    core: CoreHandle,
    runtime: tokio::runtime::Handle,
    peers: BTreeMap<Addr, Peer>,
}

struct Peer {
    sender: UnboundedSender<Vec<Call>>,
    /// Calls queued in the current core iteration.
    queued: Vec<Call>,
}

impl PeerCalls {
    /// Creates a client that delivers responses to `core`.
    pub(crate) fn new(core: CoreHandle, runtime: tokio::runtime::Handle) -> Self {
        Self {
            core,
            runtime,
            peers: BTreeMap::new(),
        }
    }

    /// Queues a request for the next [`PeerCalls::send`]. The core always receives an outcome.
    pub(crate) fn call(&mut self, to: Addr, id: CallId, body: PeerRequest, timeout: Duration) {
        let call = Call {
            id,
            body: Some(body),
            deadline: Instant::now() + timeout,
            core: self.core.clone(),
            response: None,
        };
        let (runtime, addr, core) = (&self.runtime, to.clone(), self.core.clone());
        let peer = self.peers.entry(to).or_insert_with(|| {
            let (sender, queue) = unbounded_channel();
            runtime.spawn(serve_peer(addr, core, queue));
            let next = Vec::new();
            Peer {
                sender,
                queued: next,
            }
        });
        peer.queued.push(call);
    }

    /// Sends all queued calls.
    pub(crate) fn send(&mut self) {
        for peer in self
            .peers
            .values_mut()
            .filter(|peer| !peer.queued.is_empty())
        {
            // If the channel is closed, the calls are dropped and report failure.
            let _failed = peer.sender.send(std::mem::take(&mut peer.queued));
        }
    }
}

async fn serve_peer(addr: Addr, core: CoreHandle, mut queue: UnboundedReceiver<Vec<Call>>) {
    while let Some(first) = queue.recv().await {
        // Limit the connect time even for long polls.
        let deadlines = first.iter().map(|call| call.deadline);
        let deadline = deadlines.fold(Instant::now() + CONNECT_TIMEOUT, Instant::min);
        let connecting = tokio::time::timeout_at(deadline, TcpStream::connect(&*addr));
        match connecting.await {
            Ok(Ok(stream)) => serve_connection(stream, &core, first, &mut queue).await,
            // Fail the queued calls too, since they would hit the same error.
            _ => while queue.try_recv().is_ok() {},
        }
    }
}

/// The calls on one connection that are waiting for a response.
#[derive(Default)]
struct PendingCalls {
    calls: BTreeMap<CallId, Call>,
    deadlines: BTreeSet<(Instant, CallId)>,
}

impl PendingCalls {
    fn take(&mut self, id: CallId) -> Option<Call> {
        let call = self.calls.remove(&id)?;
        self.deadlines.remove(&(call.deadline, id));
        Some(call)
    }
}

/// Pending calls, shared between the reader and writer of a connection.
#[derive(Clone, Default)]
struct SharedPendingCalls(Arc<Mutex<PendingCalls>>);

impl SharedPendingCalls {
    fn lock(&self) -> MutexGuard<'_, PendingCalls> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Marks the calls as pending and appends their frames to `frames`.
    fn register(&self, calls: Vec<Call>, frames: &mut Vec<u8>) {
        let mut pending = self.lock();
        for mut call in calls {
            let body = call.body.take();
            // A call that cannot be encoded is dropped and reports failure.
            if body.is_some_and(|body| peer_frames::append(frames, call.id, &body)) {
                pending.deadlines.insert((call.deadline, call.id));
                pending.calls.insert(call.id, call);
            }
        }
    }

    fn next_deadline(&self) -> Option<Instant> {
        self.lock().deadlines.first().map(|(deadline, _)| *deadline)
    }
}

/// Sends calls and reads responses until the connection fails or a call times out. Any pending
/// calls then fail.
async fn serve_connection(
    stream: TcpStream,
    core: &CoreHandle,
    first: Vec<Call>,
    queue: &mut UnboundedReceiver<Vec<Call>>,
) {
    // Nagle's algorithm would delay every fetch and vote. Failing to disable it only adds latency.
    let _best_effort = stream.set_nodelay(true);
    let (read, mut write) = stream.into_split();
    let pending = SharedPendingCalls::default();
    let reading = read_responses(read, core, pending.clone());
    tokio::pin!(reading);
    let (mut frames, mut next) = (Vec::new(), Some(first));
    let greeting = PeerRequest::Handshake(core.membership().greeting());
    peer_frames::append(&mut frames, HANDSHAKE_CALL_ID, &greeting);
    loop {
        while let Some(calls) = next.take() {
            pending.register(calls, &mut frames);
            next = queue.try_recv().ok();
        }
        let timeout = sleep_until(pending.next_deadline());
        tokio::select! {
            () = &mut reading => break,
            written = write.write(&frames), if !frames.is_empty() => match written {
                Ok(bytes @ 1..) => _ = frames.drain(..bytes),
                _ => break,
            },
            calls = queue.recv() => match calls {
                Some(calls) => next = Some(calls),
                None => break,
            },
            () = timeout => {
                // The response may have arrived after the timer was set.
                if pending.next_deadline().is_some_and(|deadline| deadline <= Instant::now()) {
                    break;
                }
            }
        }
    }
}

/// Reads responses until the peer disconnects or fails the cluster ID check.
async fn read_responses(read: OwnedReadHalf, core: &CoreHandle, pending: SharedPendingCalls) {
    let mut read = BufReader::with_capacity(READ_BYTES, read);
    match peer_frames::read::<PeerResponse>(&mut read).await {
        Ok(Some((HANDSHAKE_CALL_ID, PeerResponse::Handshake(other))))
            if core.membership().admit(other) => {}
        Ok(Some((_, PeerResponse::Handshake(other)))) => {
            let node = other.node;
            tracing::warn!("node {node} belongs to another cluster; check --controllers");
            return;
        }
        _ => return,
    }
    while let Ok(Some((id, response))) = peer_frames::read::<PeerResponse>(&mut read).await {
        let call = pending.lock().take(id);
        if let Some(mut call) = call {
            call.response = Some(response);
        }
    }
}

async fn sleep_until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}
