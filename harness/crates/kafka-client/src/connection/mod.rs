//! A Kafka connection with version negotiation and one request in flight.
//!
//! An error is a definite failure only if no byte of the request was written to the socket.

pub(crate) mod directory;
pub(crate) mod endpoint;
mod frame;
pub(crate) mod known_nodes;
pub(crate) mod security;
mod stream;
mod version_fallback;

use std::io;
use std::net::{SocketAddr, TcpStream as StdStream};
use std::sync::Arc;
use std::time::Duration;

use plimsoll_checkers::history::error_code::NOT_LEADER_OR_FOLLOWER;
use plimsoll_engine::ClientError;
use plimsoll_engine::net::error::{TransportError, io_error, lost, not_sent};
use plimsoll_engine::net::socket::{CONNECT_MAX, connect};
use plimsoll_engine::session::NodeIndex;
use plimsoll_nemesis::lab::Netns;
use tokio::net::TcpSocket;
use tokio::time::{Instant, timeout_at};

use super::CLIENT;
use super::connection::frame::{is_invalid_length, read_frame};
use super::connection::known_nodes::{BrokerIdMap, KnownNodes, translate_ids};
use super::connection::security::{Endpoint, Security};
use super::connection::stream::Stream;
use super::connection::version_fallback::VersionFallback;
use crate::codec::{
    self, Api, Malformed, NodeApiVersions, RequestContext, Requirement, api_versions,
};
use crate::messages::groups::GroupResponse;
use crate::messages::{Request, Response};

/// The time limit of a request to an existing cluster, including name resolution, TLS and SASL.
pub(crate) const REMOTE_TIMEOUT: Duration = Duration::from_secs(5);

/// The state that all connections to one cluster share.
#[derive(Clone, Debug, Default)]
pub struct ConnectionContext {
    /// The nodes and their client addresses.
    pub nodes: KnownNodes,
    /// API versions that the nodes turned out not to implement correctly.
    pub versions: VersionFallback,
    /// The network namespace of the connections, if it differs from that of the calling thread.
    pub netns: Option<Netns>,
    /// The topic of all requests.
    pub topic: String,
    /// The TLS and SASL settings.
    pub security: Security,
}

/// A connection to one node, opened when it is first used.
pub struct Connection {
    shared: Arc<ConnectionContext>,
    node: NodeIndex,
    stream: Option<Stream>,
    /// When to replace the stream, because its SASL session is about to expire.
    renew_at: Option<Instant>,
    /// The API versions that the node advertised.
    node_versions: NodeApiVersions,
    /// Maps the broker IDs that the node reports to the harness's node IDs.
    node_ids: BrokerIdMap,
    /// Whether the node has rejected a consumer's fetch because it is a follower.
    follower_fetch_rejected: bool,
    correlation: i32,
    frame: Vec<u8>,
}

impl Connection {
    /// Creates a connection without opening it.
    pub fn new(shared: Arc<ConnectionContext>, node: NodeIndex) -> Connection {
        Connection {
            shared,
            node,
            stream: None,
            renew_at: None,
            node_versions: NodeApiVersions::default(),
            node_ids: BrokerIdMap::new(),
            follower_fetch_rejected: false,
            correlation: 0,
            frame: Vec::new(),
        }
    }

    /// Sends a request and waits for the response. `timeout` includes connection setup unless the
    /// cluster has its own [`Security`].
    ///
    /// # Errors
    /// See [`TransportError`]. After [`TransportError::Connection`], call [`close`](Self::close) before reuse.
    pub async fn call(
        &mut self,
        request: &Request,
        timeout: Duration,
    ) -> Result<Response, TransportError> {
        let deadline = self.ensure_connected(timeout).await?;
        let version = self.version(request)?;
        let bytes = self.encode(request, version)?;
        if !request.expects_response() {
            let Some(stream) = &mut self.stream else {
                return Err(not_sent("no connection"));
            };
            stream.send(&bytes, deadline).await?;
            return Ok(Response::Written);
        }
        let framed = self.exchange(&bytes, deadline).await?;
        let (topic, correlation) = (&self.shared.topic, self.correlation);
        let decode = |()| codec::decode(request, version, topic, correlation, &self.frame);
        let (api, versions) = (Api::for_request(request), &self.shared.versions);
        // The request is not repeated here: the broker may have applied it.
        let mut response = framed.and_then(decode).map_err(|error| {
            versions.failed(self.node, api, version, &error.0);
            ClientError::Indeterminate(format!("{api:?} v{version}: {error}"))
        })?;
        versions.worked(self.node, api);
        if let Some(denial) = self.shared.security.denial(request, &response, topic) {
            return Err(TransportError::Rejected(denial));
        }
        self.observe(&mut response);
        Ok(response)
    }

    /// Connects if necessary and returns the node's API versions.
    ///
    /// # Errors
    /// If the node is unreachable or does not send a valid ApiVersions response in time.
    pub async fn api_versions(
        &mut self,
        timeout: Duration,
    ) -> Result<NodeApiVersions, TransportError> {
        self.ensure_connected(timeout).await?;
        Ok(self.node_versions.clone())
    }

    /// Chooses a version of the request's API that the node supports.
    fn version(&self, request: &Request) -> Result<i16, TransportError> {
        let api = Api::for_request(request);
        // Controllers support only administrative APIs, and CreateTopics is one of them.
        let needs_broker = api.requirement() == Requirement::Always && api != Api::CreateTopics;
        if needs_broker && let Some(reason) = self.node_versions.incompatibility() {
            return Err(TransportError::Incompatible(format!(
                "{} {reason}",
                self.node_name()
            )));
        }
        let chosen = self
            .shared
            .versions
            .choose(self.node, api, &self.node_versions);
        chosen.map_err(|reason| {
            let reason = format!("{} {reason}", self.node_name());
            match api.requirement() {
                Requirement::ForReport(_) => TransportError::Unsupported(reason),
                Requirement::Always | Requirement::ForOption(_) => {
                    TransportError::Incompatible(reason)
                }
            }
        })
    }

    fn node_name(&self) -> String {
        let addr = self.shared.nodes.addr(self.node);
        addr.map_or_else(
            || "a node".to_owned(),
            |addr| format!("the broker at {addr}"),
        )
    }

    /// Updates the connection's state from a response and translates its broker IDs.
    fn observe(&mut self, response: &mut Response) {
        match response {
            Response::Metadata(metadata) => {
                // Keep earlier entries: an offline broker is not listed but can still be a replica.
                let named = self.shared.nodes.match_brokers(&metadata.brokers);
                self.node_ids.extend(named);
                translate_ids(metadata, &self.node_ids);
            }
            Response::Fetched { code, .. } => {
                self.follower_fetch_rejected |= *code == NOT_LEADER_OR_FOLLOWER
            }
            Response::Group(GroupResponse::Coordinator(broker)) => {
                let ids = self
                    .shared
                    .nodes
                    .match_brokers(std::slice::from_ref(broker));
                broker.id = ids.get(&broker.id).copied().unwrap_or(broker.id);
            }
            Response::Quorum { leader: Some(id) } => {
                *id = self.node_ids.get(id).copied().unwrap_or(*id);
            }
            _ => {}
        }
    }

    /// Writes a request; the response is then in `self.frame`, unless its length was malformed.
    async fn exchange(
        &mut self,
        bytes: &[u8],
        deadline: Instant,
    ) -> Result<Result<(), Malformed>, TransportError> {
        let Some(stream) = &mut self.stream else {
            return Err(not_sent("no connection"));
        };
        stream.send(bytes, deadline).await?;
        match timeout_at(deadline, read_frame(stream, &mut self.frame)).await {
            Err(_) => Err(lost("timed out waiting for the response")),
            Ok(Err(e)) if is_invalid_length(&e) => Ok(Err(Malformed(e.to_string()))),
            Ok(Err(e)) => Err(io_error("read a response", &e)),
            Ok(Ok(())) => Ok(Ok(())),
        }
    }

    /// Returns whether the node is known not to support `api`.
    pub(crate) fn lacks(&self, api: Api) -> bool {
        !self.node_versions.is_empty() && self.node_versions.version(api).is_none()
    }

    /// Closes the socket, so that a late response cannot be mistaken for the next one.
    pub fn close(&mut self) {
        self.stream = None;
    }

    fn encode(&mut self, request: &Request, version: i16) -> Result<bytes::Bytes, ClientError> {
        self.correlation = self.correlation.wrapping_add(1);
        let since_epoch = std::time::SystemTime::now()
            .duration_since(std::time::UNIX_EPOCH)
            .unwrap_or_default();
        let context = RequestContext {
            topic: &self.shared.topic,
            correlation: self.correlation,
            client: CLIENT,
            timestamp_ms: i64::try_from(since_epoch.as_millis()).unwrap_or(i64::MAX),
            follower_fetch_rejected: self.follower_fetch_rejected,
        };
        codec::encode(request, version, context)
            .map_err(|error| ClientError::Failed(error.to_string()))
    }

    /// Opens a socket unless the current one is reusable. Returns the deadline for the request.
    async fn ensure_connected(&mut self, timeout: Duration) -> Result<Instant, TransportError> {
        let now = Instant::now();
        let deadline = now + timeout;
        let is_current = self.renew_at.is_none_or(|renew_at| now < renew_at);
        if is_current && self.stream.as_mut().is_some_and(Stream::is_reusable) {
            return Ok(deadline);
        }
        self.close();
        let addr = self.shared.nodes.addr(self.node);
        let addr = addr.ok_or_else(|| not_sent("no such node"))?;
        let host = self.shared.nodes.host(self.node);
        let endpoint = Endpoint {
            host: &host.unwrap_or_else(|| addr.ip().to_string()),
            port: addr.port(),
            connect: &|| connect(self.socket(addr), addr, Instant::now() + CONNECT_MAX),
        };
        if let Some(established) = self.shared.security.establish(&endpoint).await {
            let established = established?;
            self.stream = Some(established.stream);
            (self.node_versions, self.renew_at) = (established.versions, established.renew_at);
            return Ok(Instant::now() + timeout);
        }
        let socket = connect(self.socket(addr), addr, deadline).await?;
        self.stream = Some(Stream::Plain(socket));
        let negotiated = self.negotiate_versions(deadline).await;
        if negotiated.is_err() {
            self.close();
        }
        negotiated.map(|()| deadline)
    }

    /// Sends ApiVersions. Errors are definite, because the caller's request has not been sent.
    async fn negotiate_versions(&mut self, deadline: Instant) -> Result<(), TransportError> {
        self.correlation = self.correlation.wrapping_add(1);
        let bytes = api_versions::encode(self.correlation, CLIENT)
            .map_err(|error| not_sent(error.to_string()))?;
        let framed = match self.exchange(&bytes, deadline).await {
            Err(error @ TransportError::Connection(_)) => {
                return Err(not_sent(format!("ApiVersions handshake failed: {error}")));
            }
            other => other?,
        };
        let node_versions =
            framed.and_then(|()| api_versions::decode(self.correlation, &self.frame));
        self.node_versions = node_versions.map_err(|error| {
            TransportError::Incompatible(format!(
                "ApiVersions v0 from {}: {error}; check that this is a PLAINTEXT Kafka listener",
                self.node_name()
            ))
        })?;
        Ok(())
    }

    fn socket(&self, addr: SocketAddr) -> io::Result<TcpSocket> {
        match &self.shared.netns {
            None if addr.is_ipv6() => TcpSocket::new_v6(),
            None => TcpSocket::new_v4(),
            Some(netns) => {
                let fd = netns.tcp_socket().map_err(io::Error::other)?;
                Ok(TcpSocket::from_std_stream(StdStream::from(fd)))
            }
        }
    }
}
