//! The replication and controller listeners, which serve requests from other nodes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::sync::mpsc::UnboundedReceiver;

use super::budget::{Budget, Reservation};
use super::clients::accept;
use super::core_handle::CoreHandle;
use super::guards::{ConnectionPermit, ReplyChannel};
use super::limits::Plane;
use super::membership::Membership;
use super::peer_frames;
use super::pending_handshakes::{PendingHandshake, PendingHandshakes};
use super::registry::{ConnectionCommand, ConnectionRegistry};
use super::request_buffer::{ReadError, RequestPool, SMALL_BYTES, with_stall_timeout};
use super::write_timeout::WriteTimeout;
use crate::core::errors::ErrorCode;
use crate::core::ids::{NodeId, RequestId};
use crate::core::io::Input;
use crate::core::messages::peer::Handshake;
use crate::core::messages::{PeerRequest, PeerResponse, Request, Response};

/// Maximum number of in-flight requests per connection. Reading pauses at this limit.
const IN_FLIGHT_MAX: usize = 32_768;
/// Timeout for receiving the handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum handshake size. It holds three varints: the variant, the cluster ID and the node ID.
const HANDSHAKE_BYTES_MAX: usize = 32;
/// Responses are coalesced into writes of about this size.
const WRITE_BYTES: usize = 256 << 10;
/// Maximum size of a request without records. Decoding expands it by up to `PLAIN_FACTOR`.
const PLAIN_BYTES_MAX: usize = 4 << 20;
const PLAIN_FACTOR: usize = 8;

impl Plane {
    fn accepts(self, request: &PeerRequest) -> bool {
        let between_replicas = matches!(
            request,
            PeerRequest::Fetch(_)
                | PeerRequest::Keepalive(_)
                | PeerRequest::GroupVote(..)
                | PeerRequest::GroupAppend(..)
                | PeerRequest::KeyValue(_)
                | PeerRequest::Versions(..)
        );
        between_replicas == (self == Plane::Replication)
    }
}

/// Accepts and serves peer connections until the task is canceled.
pub async fn serve(
    listener: TcpListener,
    plane: Plane,
    core: CoreHandle,
    registry: Arc<ConnectionRegistry>,
) {
    let pending_handshakes =
        PendingHandshakes::new(registry.plane_limits(plane).connections.limit());
    loop {
        let (stream, from) = accept(&listener).await;
        let _best_effort = stream.set_nodelay(true);
        let (read, write) = stream.into_split();
        tokio::spawn(serve_connection(
            read,
            write,
            from,
            pending_handshakes.register(),
            plane,
            core.clone(),
            Arc::clone(&registry),
        ));
    }
}

/// Serves one connection until it ends.
pub(super) async fn serve_connection(
    read: impl AsyncRead + Unpin,
    write: impl AsyncWrite + Unpin,
    from: SocketAddr,
    pending: PendingHandshake,
    plane: Plane,
    core: CoreHandle,
    registry: Arc<ConnectionRegistry>,
) {
    let plane_limits = registry.plane_limits(plane);
    let log_throttle = &plane_limits.log_throttle;
    let (mut read, mut write) = (BufReader::new(read), WriteTimeout::new(write));
    let greeting = handshake(&mut read, &mut write, core.membership());
    if let Err(error) = pending
        .complete(greeting)
        .await
        .unwrap_or(Err(CloseReason::TooManyHandshakes))
    {
        log_throttle.warn(format_args!("closing connection from {from}: {error}"));
        return;
    }
    let Some(permit) = ConnectionPermit::acquire(&registry, plane) else {
        log_throttle.warn(format_args!("too many peer connections: rejecting {from}"));
        return;
    };
    let mut channel = ReplyChannel::open(&registry, &core);
    let open = Semaphore::new(IN_FLIGHT_MAX);
    let conn = channel.conn;
    let mut requests = RequestReader {
        read,
        pool: &plane_limits.requests,
    };
    // Close the connection if either direction ends, so that the peer notices.
    let result = tokio::select! {
        result = read_requests(&mut requests, &open, |id, request, reservation| {
            permit.lease.record_progress();
            if !plane.accepts(&request) {
                let rejected = PeerResponse::Rejected(ErrorCode::INVALID_REQUEST);
                registry.send(conn, ConnectionCommand::Reply(id, Some(Response::Peer(rejected))));
                return;
            }
            let body = Request::Peer(request);
            let input = Input::Request { conn, id, body };
            match reservation {
                Some(reservation) => core.send_reserved(input, reservation),
                None => core.send(input),
            }
        }) => result,
        result = write_replies(write, &mut channel.replies, &open, &plane_limits.responses) => result,
        () = permit.lease.evicted() => Err(CloseReason::Idle),
    };
    if let Err(error) = result {
        log_throttle.warn(format_args!("closing peer connection from {from}: {error}"));
    }
}

/// Performs the handshake. The response always carries the cluster ID, so new nodes can learn it.
async fn handshake(
    read: &mut (impl AsyncRead + Unpin),
    write: &mut (impl AsyncWrite + Unpin),
    membership: &Membership,
) -> Result<(), CloseReason> {
    let first = tokio::time::timeout(HANDSHAKE_TIMEOUT, greeting(read)).await;
    let (id, other) = first.ok().flatten().ok_or(CloseReason::InvalidHandshake)?;
    let is_same_cluster = membership.admit(other);
    let mut response = Vec::new();
    peer_frames::append(
        &mut response,
        id,
        &PeerResponse::Handshake(membership.greeting()),
    );
    write.write_all(&response).await?;
    match is_same_cluster {
        true => Ok(()),
        false if other.cluster == 0 => Err(CloseReason::New(other.node)),
        false => Err(CloseReason::OtherCluster(other.node)),
    }
}

/// Reads the first frame into a fixed buffer. Returns `None` unless it is a handshake.
async fn greeting(read: &mut (impl AsyncRead + Unpin)) -> Option<(RequestId, Handshake)> {
    let header = peer_frames::read_header(read).await.ok()??;
    let mut body = [0; HANDSHAKE_BYTES_MAX];
    let body = body.get_mut(..header.length)?;
    read.read_exact(body).await.ok()?;
    match peer_frames::decode(header, body).ok()? {
        (id, PeerRequest::Handshake(greeting)) => Some((id, greeting)),
        _ => None,
    }
}

/// Reads a peer's requests within the plane's memory budget.
struct RequestReader<'a, R> {
    read: BufReader<R>,
    pool: &'a RequestPool,
}

/// A request and the memory reserved for it until the core has processed it.
type IncomingRequest = (RequestId, PeerRequest, Option<Reservation>);

impl<R: AsyncRead + Unpin> RequestReader<'_, R> {
    /// Reads the next request. Returns `None` when the peer disconnects.
    async fn next(&mut self) -> Result<Option<IncomingRequest>, CloseReason> {
        if self.read.fill_buf().await?.is_empty() {
            return Ok(None);
        }
        let Some(header) = with_stall_timeout(peer_frames::read_header(&mut self.read)).await?
        else {
            return Ok(None);
        };
        let kind = with_stall_timeout(self.read.fill_buf())
            .await?
            .first()
            .copied();
        let is_plain = !kind.is_some_and(|kind| WITH_RECORDS.contains(&kind));
        let limit = if is_plain {
            PLAIN_BYTES_MAX.min(self.pool.bytes_max)
        } else {
            self.pool.bytes_max
        };
        if header.length > limit {
            return Err(CloseReason::Size(header.length, limit));
        }
        let Some(body) = self.pool.read(&mut self.read, header.length).await? else {
            return Ok(None);
        };
        let cost = if is_plain {
            body.len() * PLAIN_FACTOR
        } else {
            body.len()
        };
        let reservation =
            (body.len() > SMALL_BYTES).then(|| self.pool.budget.reserve_unchecked(cost));
        let (id, request) = peer_frames::decode(header, &body)?;
        Ok(Some((id, request, reservation)))
    }
}

/// The postcard variant indexes of `Append` and `GroupAppend`, which can carry records.
const WITH_RECORDS: [u8; 2] = [2, 13];

/// The reason the broker closes a peer connection.
#[derive(Debug, thiserror::Error)]
enum CloseReason {
    #[error("{0}")]
    Io(#[from] std::io::Error),
    #[error("{0}")]
    Read(#[from] ReadError),
    #[error("the request has {0} bytes, but the maximum is {1}; see --memory-limit")]
    Size(usize, usize),
    #[error("a response exceeds the maximum frame size")]
    Frame,
    #[error("evicted to free memory because the peer is not reading its response")]
    SlowReader,
    #[error("missing or invalid handshake")]
    InvalidHandshake,
    #[error("evicted because too many handshakes are pending")]
    TooManyHandshakes,
    #[error("node {0} is new and was sent the cluster ID")]
    New(NodeId),
    #[error("node {0} belongs to another cluster; check its --controllers")]
    OtherCluster(NodeId),
    #[error("evicted while idle because the connection limit was reached")]
    Idle,
}

async fn read_requests(
    requests: &mut RequestReader<'_, impl AsyncRead + Unpin>,
    open: &Semaphore,
    mut take: impl FnMut(RequestId, PeerRequest, Option<Reservation>),
) -> Result<(), CloseReason> {
    while let Ok(permit) = open.acquire().await {
        let Some((id, request, reservation)) = requests.next().await? else {
            break;
        };
        // `write_replies` returns the permit when it sends the response.
        permit.forget();
        take(id, request, reservation);
    }
    Ok(())
}

/// Writes responses, coalescing those that are ready at the same time.
async fn write_replies(
    mut write: impl AsyncWrite + Unpin,
    replies: &mut UnboundedReceiver<ConnectionCommand>,
    open: &Semaphore,
    responses: &Arc<Budget>,
) -> Result<(), CloseReason> {
    let mut frames = Vec::new();
    while let Some(first) = replies.recv().await {
        let mut next = Some(first);
        while let Some(ConnectionCommand::Reply(id, Some(Response::Peer(response)))) = next {
            open.add_permits(1);
            if !peer_frames::append(&mut frames, id, &response) {
                return Err(CloseReason::Frame);
            }
            let has_room = frames.len() < WRITE_BYTES;
            next = has_room.then(|| replies.try_recv().ok()).flatten();
        }
        if frames.len() <= SMALL_BYTES {
            write.write_all(&frames).await?;
        } else {
            let _reservation = responses.reserve_unchecked(frames.len());
            let lease = responses.lease(frames.len());
            tokio::select! {
                written = write.write_all(&frames) => written?,
                () = lease.evicted() => return Err(CloseReason::SlowReader),
            }
        }
        if next.is_some() {
            break;
        }
        frames.clear();
        frames.shrink_to(WRITE_BYTES);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::ids::{ReplicaId, TopicPartition};
    use crate::core::messages::peer::AppendRequest;

    #[test]
    fn largest_handshake_fits_the_buffer() {
        let (cluster, node) = (u128::MAX, i32::MIN);
        let longest = PeerRequest::Handshake(Handshake { cluster, node });
        let encoded = postcard::to_stdvec(&longest).expect("small");
        assert!(encoded.len() <= HANDSHAKE_BYTES_MAX, "{}", encoded.len());
    }

    #[test]
    fn first_byte_identifies_requests_with_records() {
        let append = AppendRequest {
            term: 1,
            leader: 1,
            prev_index: 0,
            prev_term: 0,
            entries: Vec::new(),
            commit: 0,
        };
        let group = ReplicaId {
            tp: TopicPartition::new("t", 0),
            topic_id: 1,
        };
        let with_records = [
            PeerRequest::Append(append.clone()),
            PeerRequest::GroupAppend(group, append),
        ];
        let kinds = with_records.map(|request| postcard::to_stdvec(&request).expect("small")[0]);
        assert_eq!(kinds, WITH_RECORDS);
    }
}
