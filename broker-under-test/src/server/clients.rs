//! The client listener. It serves the Kafka protocol, one request at a time per connection.
//!
//! Requests count against the memory limit from their first byte, and responses until they are
//! written. A client that stalls during a request or does not read its response is disconnected.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use super::budget::Reservation;
use super::core_handle::CoreHandle;
use super::guards::{ConnectionPermit, ReplyChannel};
use super::limits::{Plane, PlaneLimits};
use super::produce_validator::ValidatedProduce;
use super::registers::{self, Registers};
use super::registry::{ConnectionCommand, ConnectionRegistry};
use super::request_buffer::{ReadError, SMALL_BYTES, with_stall_timeout};
use super::request_cost;
use super::write_timeout::WriteTimeout;
use crate::core::io::Input;
use crate::core::messages::client::{ProduceRequest, ProduceResult};
use crate::core::messages::consumer_groups::GroupRequest;
use crate::core::messages::{ClientRequest, ClientResponse, Request, Response};
use crate::kafka::MissingFeature;
use crate::kafka::api::Api;
use crate::kafka::apis::fetch_response;
use crate::kafka::decode::{self, DecodeError, Decoded, Header};
use crate::kafka::encode::{self, EncodeError};

/// Maximum size of requests other than Produce, which expand into many small objects.
const NON_PRODUCE_BYTES_MAX: usize = 1 << 20;
/// Idle connections are closed after this long, like Kafka's `connections.max.idle.ms`.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10 * 60);
/// Maximum time for a large request to wait for memory.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(20);
/// Responses are written in chunks of this size to track progress.
const CHUNK_BYTES: usize = 256 << 10;

/// Accepts one connection, retrying after errors such as `EMFILE`.
///
/// Yields after each accept, so that a flood of new connections cannot starve existing ones.
pub async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok(accepted) => {
                tokio::task::yield_now().await;
                return accepted;
            }
            Err(error) => {
                tracing::warn!("cannot accept a connection: {error}");
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    }
}

/// Accepts and serves client connections until the task is canceled.
pub async fn serve(listener: TcpListener, core: CoreHandle, registry: Arc<ConnectionRegistry>) {
    let registers = Registers::new(core.clone(), Arc::clone(&registry));
    loop {
        let (stream, from) = accept(&listener).await;
        let Some(permit) = ConnectionPermit::acquire(&registry, Plane::Clients) else {
            let log_throttle = &registry.plane_limits(Plane::Clients).log_throttle;
            log_throttle.warn(format_args!("too many clients: rejecting {from}"));
            continue;
        };
        let _best_effort = stream.set_nodelay(true);
        let (core, registry) = (core.clone(), Arc::clone(&registry));
        tokio::spawn(serve_connection(
            stream,
            from,
            permit,
            core,
            registry,
            registers.clone(),
        ));
    }
}

/// Detects whether a connection uses HTTP or the Kafka protocol, and serves it.
async fn serve_connection(
    stream: TcpStream,
    from: SocketAddr,
    permit: ConnectionPermit,
    core: CoreHandle,
    registry: Arc<ConnectionRegistry>,
    registers: Registers,
) {
    // Peek at the first byte. The Kafka handler deals with EOF and read errors.
    let mut first = [0];
    let peeked = tokio::select! {
        peeked = timeout(IDLE_TIMEOUT, stream.peek(&mut first)) => peeked,
        () = permit.lease.evicted() => return,
    };
    if peeked.is_err() {
        return;
    }
    if registers::is_http(first[0]) {
        registers.serve(stream, from, permit).await;
        return;
    }
    let (read, write) = stream.into_split();
    serve_kafka(read, write, from, permit, core, registry).await;
}

/// Serves the Kafka protocol until the connection closes.
pub(super) async fn serve_kafka(
    read: impl AsyncRead + Unpin,
    write: impl AsyncWrite + Unpin,
    from: SocketAddr,
    permit: ConnectionPermit,
    core: CoreHandle,
    registry: Arc<ConnectionRegistry>,
) {
    let mut connection = Connection {
        from,
        channel: ReplyChannel::open(&registry, &core),
        permit,
        read: BufReader::with_capacity(8 << 10, read),
        write: WriteTimeout::new(write),
        core,
        registry,
        next_id: 0,
    };
    if let Err(reason) = connection.serve().await {
        let log_throttle = &connection.plane_limits().log_throttle;
        log_throttle.warn(format_args!(
            "closing the connection of client {from}: {reason}"
        ));
    }
}

/// The reason the broker closes a client connection.
#[derive(Debug, thiserror::Error)]
enum CloseReason {
    #[error("{0}")]
    Io(#[from] std::io::Error),
    #[error("{0}")]
    Decode(#[from] DecodeError),
    #[error("{0}")]
    Encode(#[from] EncodeError),
    #[error("invalid request size {0}; the maximum is {1} bytes")]
    Size(i32, usize),
    #[error("{0}")]
    Read(#[from] ReadError),
    #[error("evicted while idle because the connection limit was reached")]
    Idle,
    #[error("not enough memory for a request that needs {0} bytes; see --memory-limit")]
    OutOfMemory(usize),
    #[error("evicted to free memory because the client is not reading its response")]
    SlowReader,
    #[error("the disk cannot keep up with produce requests")]
    DiskTooSlow,
    #[error("a request with acks=0 failed")]
    AcksZeroFailed,
}

struct Connection<R, W> {
    from: SocketAddr,
    channel: ReplyChannel,
    permit: ConnectionPermit,
    read: BufReader<R>,
    write: WriteTimeout<W>,
    core: CoreHandle,
    registry: Arc<ConnectionRegistry>,
    next_id: u64,
}

impl<R: AsyncRead + Unpin, W: AsyncWrite + Unpin> Connection<R, W> {
    /// Serves requests until the client disconnects.
    async fn serve(&mut self) -> Result<(), CloseReason> {
        while self.wait_for_request().await? {
            self.permit.lease.suspend();
            let Some(frame) = self.read_frame().await? else {
                break;
            };
            self.serve_request(frame).await?;
            self.permit.lease.record_progress();
        }
        Ok(())
    }

    fn plane_limits(&self) -> &PlaneLimits {
        self.registry.plane_limits(Plane::Clients)
    }

    /// Waits for the next request. Returns `false` on disconnect or idle timeout.
    async fn wait_for_request(&mut self) -> Result<bool, CloseReason> {
        let began = tokio::select! {
            began = timeout(IDLE_TIMEOUT, self.read.fill_buf()) => began,
            () = self.permit.lease.evicted() => return Err(CloseReason::Idle),
        };
        match began {
            Ok(Ok(bytes)) => Ok(!bytes.is_empty()),
            Ok(Err(error)) if error.kind() == std::io::ErrorKind::ConnectionReset => Ok(false),
            Ok(Err(error)) => Err(error.into()),
            Err(_) => Ok(false),
        }
    }

    /// Reads one request frame. Returns `None` if the client disconnects partway through.
    async fn read_frame(&mut self) -> Result<Option<Bytes>, CloseReason> {
        let raw = match with_stall_timeout(self.read.read_i32()).await {
            Ok(raw) => raw,
            Err(ReadError::Io(error)) if error.kind() == std::io::ErrorKind::UnexpectedEof => {
                return Ok(None);
            }
            Err(error) => return Err(error.into()),
        };
        let limit = match self.peek_key().await? {
            0 => self.plane_limits().requests.bytes_max,
            _ => NON_PRODUCE_BYTES_MAX,
        };
        let size = usize::try_from(raw)
            .ok()
            .filter(|size| (8..=limit).contains(size))
            .ok_or(CloseReason::Size(raw, limit))?;
        let requests = &self.registry.plane_limits(Plane::Clients).requests;
        Ok(requests.read(&mut self.read, size).await?)
    }

    async fn reserve(&self, bytes: usize) -> Result<Reservation, CloseReason> {
        let requests = &self.plane_limits().requests.budget;
        if bytes > requests.limit() {
            return Err(CloseReason::OutOfMemory(bytes));
        }
        let reservation = requests.reserve(bytes, MEMORY_TIMEOUT).await;
        reservation.ok_or(CloseReason::OutOfMemory(bytes))
    }

    /// Returns the API key without consuming it.
    async fn peek_key(&mut self) -> Result<i16, CloseReason> {
        let buffered = with_stall_timeout(self.read.fill_buf()).await?;
        // A low byte that has not arrived yet is treated as 0.
        Ok(match buffered {
            [high, low, ..] => i16::from_be_bytes([*high, *low]),
            [high] => i16::from_be_bytes([*high, 0]),
            [] => 0,
        })
    }

    async fn serve_request(&mut self, frame: Bytes) -> Result<(), CloseReason> {
        let (header, decoded, cost) = match self.read_request(frame).await {
            Err(CloseReason::Decode(DecodeError::UnknownVersion {
                api: Api::ApiVersions,
                version,
                correlation_id,
            })) => {
                let response = encode::api_versions(version, correlation_id)?;
                return Ok(self.write.write_all(&response).await?);
            }
            result => result?,
        };
        let response = match decoded {
            Decoded::Core(ClientRequest::Produce(request)) => {
                let validated = self.core.validator().apply(request).await;
                return self.produce(&header, validated).await;
            }
            Decoded::Core(request) => {
                let response = self.call_core(with_client_host(request, self.from)).await?;
                return self.respond(&header, response, cost).await;
            }
            Decoded::ApiVersions => encode::api_versions(header.version, header.correlation_id)?,
            Decoded::UnknownFetchSession => encode::unknown_fetch_session(&header)?,
            Decoded::LegacyProduce => encode::legacy_produce(&header),
            Decoded::Unsupported(request) => encode::refusal(&header, request)?,
        };
        self.write_parts(vec![response]).await
    }

    fn report(&self, missing: impl IntoIterator<Item = MissingFeature>) {
        for feature in missing {
            self.registry.feature_log().report(&feature, self.from);
        }
    }

    /// Decodes a request, reports the features that it needs in vain, and reserves the memory
    /// needed to process it.
    async fn read_request(
        &self,
        frame: Bytes,
    ) -> Result<(Header, Decoded, Option<Reservation>), CloseReason> {
        let names = self.core.names();
        let read = || decode::request(frame.clone(), &|id| names.name_of(id));
        let (header, decoded) =
            read().inspect_err(|error| self.report(MissingFeature::in_error(error)))?;
        self.report(MissingFeature::in_request(&header, &decoded));
        let cost = match &decoded {
            Decoded::Core(request) => request_cost::estimate(request, names),
            _ => 0,
        };
        if cost <= SMALL_BYTES {
            return Ok((header, decoded, None));
        }
        if let Some(reservation) = self.plane_limits().requests.budget.try_reserve(cost) {
            return Ok((header, decoded, Some(reservation)));
        }
        // Keep only the smaller, encoded form while waiting for memory.
        drop(decoded);
        let reservation = self.reserve(cost).await?;
        let (header, decoded) = read()?;
        Ok((header, decoded, Some(reservation)))
    }

    /// Sends the valid batches to the core and adds the rejected partitions to its response.
    async fn produce(
        &mut self,
        header: &Header,
        validated: ValidatedProduce,
    ) -> Result<(), CloseReason> {
        let ValidatedProduce {
            mut request,
            rejected,
        } = validated;
        if request.acks == 0 && !rejected.is_empty() {
            return Err(CloseReason::AcksZeroFailed);
        }
        if request.partitions.is_empty() && !rejected.is_empty() {
            return self
                .respond(header, Some(produce_response(rejected)), None)
                .await;
        }
        self.reserve_append_memory(&mut request).await?;
        let response = match self.call_core(ClientRequest::Produce(request)).await? {
            Some(Response::Client(ClientResponse::Produce(mut results))) => {
                results.extend(rejected);
                Some(produce_response(results))
            }
            other => other,
        };
        self.respond(header, response, None).await
    }

    /// Applies backpressure by reserving memory for the core's copies of the batches.
    ///
    /// The reservation is released when the core drops the last batch. From then on, the copies are
    /// accounted for directly.
    async fn reserve_append_memory(&self, request: &mut ProduceRequest) -> Result<(), CloseReason> {
        let appends = &self.registry.limits().appends;
        let size = request.batch_bytes();
        if size <= SMALL_BYTES && appends.free() > appends.limit() / 4 {
            return Ok(());
        }
        let part = size.min(appends.limit() / 2);
        let reservation = appends.reserve(part, MEMORY_TIMEOUT).await;
        let reservation = reservation.ok_or(CloseReason::DiskTooSlow)?;
        if let Some((_, last)) = request.partitions.last_mut() {
            *last = reservation.attach_to(std::mem::take(last));
        }
        Ok(())
    }

    /// Sends a request to the core. Returns `None` if there is no response or the client has
    /// disconnected.
    async fn call_core(&mut self, request: ClientRequest) -> Result<Option<Response>, CloseReason> {
        self.next_id += 1;
        let id = self.next_id;
        self.core.send(Input::Request {
            conn: self.channel.conn,
            id,
            body: Request::Client(request),
        });
        let mut watching = true;
        loop {
            tokio::select! {
                reply = self.channel.replies.recv() => match reply {
                    Some(ConnectionCommand::Reply(reply_id, body)) if reply_id == id => return Ok(body),
                    Some(ConnectionCommand::Reply(..)) => {}
                    Some(ConnectionCommand::Close) => return Err(CloseReason::AcksZeroFailed),
                    None => return Ok(None),
                },
                // Detect a disconnect without waiting for a long poll to finish.
                disconnected = disconnected(&mut self.read), if watching => {
                    if disconnected {
                        return Ok(None);
                    }
                    watching = false;
                }
            }
        }
    }

    async fn respond(
        &mut self,
        header: &Header,
        body: Option<Response>,
        cost: Option<Reservation>,
    ) -> Result<(), CloseReason> {
        let parts = match body {
            Some(Response::Client(ClientResponse::Fetch(fetch)))
                if fetch
                    .partitions
                    .iter()
                    .any(|partition| partition.records.len() > SMALL_BYTES) =>
            {
                fetch_response::encode(header, fetch.partitions)
            }
            Some(Response::Client(response)) => vec![encode::response(header, response)?],
            _ => return Ok(()),
        };
        // From here on, only the encoded response uses memory.
        drop(cost);
        self.write_parts(parts).await
    }

    async fn write_parts(&mut self, parts: Vec<Bytes>) -> Result<(), CloseReason> {
        let size: usize = parts.iter().map(Bytes::len).sum();
        if size <= SMALL_BYTES {
            for part in parts {
                self.write.write_all(&part).await?;
            }
            return Ok(());
        }
        let responses = Arc::clone(&self.plane_limits().responses);
        // Multi-part responses hold records, which were accounted for when they were read.
        let _reservation = (parts.len() == 1).then(|| responses.reserve_unchecked(size));
        let lease = responses.lease(size);
        for part in parts {
            for chunk in part.chunks(CHUNK_BYTES) {
                tokio::select! {
                    written = self.write.write_all(chunk) => written?,
                    () = lease.evicted() => return Err(CloseReason::SlowReader),
                }
                lease.record_progress();
            }
        }
        Ok(())
    }
}

/// Adds the client's address to a JoinGroup request, so that DescribeGroups can report it.
fn with_client_host(mut request: ClientRequest, from: SocketAddr) -> ClientRequest {
    if let ClientRequest::ConsumerGroup(request) = &mut request
        && let GroupRequest::Join(join) = &mut **request
    {
        join.member.client_host = format!("/{}", from.ip());
    }
    request
}

fn produce_response(results: Vec<ProduceResult>) -> Response {
    Response::Client(ClientResponse::Produce(results))
}

/// Waits for input. Returns `true` if the client disconnected and `false` if it sent more data.
async fn disconnected(read: &mut BufReader<impl AsyncRead + Unpin>) -> bool {
    !matches!(read.fill_buf().await, Ok(more) if !more.is_empty())
}
