//! Entry points for the fuzz targets in `fuzzing/`.
//!
//! They run the production connection handlers on in-memory input. A fake core responds to every
//! request with an empty response.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Instant;

use serde::Serialize;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf, sink};
use tokio::runtime::Runtime;

use super::access::AccessPolicy;
use super::core_handle::CoreHandle;
use super::guards::ConnectionPermit;
use super::http::{HttpService, LocalIp};
use super::inbox::{Inbox, Message};
use super::limits::{Limits, MEMORY_BYTES, Plane};
use super::membership::Membership;
use super::pending_handshakes::PendingHandshakes;
use super::registers::Registers;
use super::registry::{ConnectionCommand, ConnectionRegistry};
use super::{admin, clients, peer_frames, peers};
use crate::core::ids::{CallId, ClusterId};
use crate::core::io::Input;
use crate::core::messages::{PeerResponse, Request, Response};

/// The bearer token that the admin API accepts.
pub const ADMIN_TOKEN: &str = "token";
/// The cluster ID of the node.
pub const CLUSTER: ClusterId = 7;
const FROM: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 9);

/// The listener and protocol to fuzz.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Port {
    /// The client port, using the Kafka protocol.
    Clients,
    /// The client port, using HTTP.
    Registers,
    /// The replication port.
    Replication,
    /// The controller port.
    Controllers,
    /// The admin port.
    Admin,
}

/// Encodes a message as a peer protocol frame.
pub fn peer_frame(call: CallId, message: &impl Serialize) -> Vec<u8> {
    let mut frame = Vec::new();
    peer_frames::append(&mut frame, call, message);
    frame
}

/// The connection handlers of one node.
pub struct Ports {
    runtime: Runtime,
    core: CoreHandle,
    fake_core: Arc<FakeCore>,
    registers: Registers,
    admin: HttpService,
}

impl Ports {
    /// Creates the handlers.
    ///
    /// # Errors
    /// Fails if the Tokio runtime cannot be created.
    pub fn open() -> io::Result<Self> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .build()?;
        let registry = Arc::new(ConnectionRegistry::new(Limits::new(MEMORY_BYTES, 1 << 10)));
        let (core, inbox) = CoreHandle::new(Membership::new(1, CLUSTER));
        let access = AccessPolicy {
            host: "localhost".to_owned(),
            token: Some(ADMIN_TOKEN.to_owned()),
        };
        Ok(Self {
            runtime,
            registers: Registers::new(core.clone(), Arc::clone(&registry)),
            admin: admin::http_service(access, core.clone(), Arc::clone(&registry)),
            core,
            fake_core: Arc::new(FakeCore {
                inbox,
                registry,
                taken: Mutex::default(),
            }),
        })
    }

    /// Serves a connection that sends `input` and then closes.
    ///
    /// # Panics
    /// Panics if earlier connections leaked all connection permits.
    pub fn serve(&self, port: Port, input: &[u8]) {
        let registry = &self.fake_core.registry;
        let plane = match port {
            Port::Clients | Port::Registers => Plane::Clients,
            Port::Replication => Plane::Replication,
            Port::Controllers => Plane::Controllers,
            Port::Admin => Plane::Admin,
        };
        let stream = InputStream {
            input,
            fake_core: &self.fake_core,
        };
        let (core, local_ip) = (self.core.clone(), Some(LocalIp(FROM.ip())));
        let serving = async {
            let registry = Arc::clone(registry);
            if let Port::Replication | Port::Controllers = port {
                let pending = PendingHandshakes::new(1).register();
                return peers::serve_connection(
                    stream,
                    sink(),
                    FROM,
                    pending,
                    plane,
                    core,
                    registry,
                )
                .await;
            }
            let permit =
                ConnectionPermit::acquire(&registry, plane).expect("a permit is available");
            match port {
                Port::Registers => self.registers.0.serve(stream, local_ip, FROM, permit).await,
                Port::Admin => self.admin.serve(stream, local_ip, FROM, permit).await,
                _ => clients::serve_kafka(stream, sink(), FROM, permit, core, registry).await,
            }
        };
        self.runtime.block_on(async {
            tokio::select! {
                biased;
                () = serving => {}
                () = self.fake_core.respond_forever() => {}
            }
        });
        self.fake_core.respond();
    }

    /// Decodes peer responses until the input ends or is malformed.
    pub fn read_peer_responses(&self, mut input: &[u8]) {
        self.runtime.block_on(async {
            while let Ok(Some(_)) = peer_frames::read::<PeerResponse>(&mut input).await {}
        });
    }
}

/// A replacement for the core that returns empty responses.
struct FakeCore {
    inbox: Arc<Inbox>,
    registry: Arc<ConnectionRegistry>,
    taken: Mutex<Vec<Message>>,
}

impl FakeCore {
    /// Responds continuously, for handlers that wait for a response with unread input buffered.
    async fn respond_forever(&self) {
        loop {
            self.respond();
            tokio::task::yield_now().await;
        }
    }

    /// Responds to all queued requests. Returns `false` if there were none.
    fn respond(&self) -> bool {
        let mut taken = self.taken.lock().unwrap_or_else(PoisonError::into_inner);
        self.inbox.take(&mut taken, usize::MAX, Instant::now());
        let mut has_responded = false;
        for message in taken.drain(..) {
            let (Message::Input(input) | Message::Reserved(input, _)) = message else {
                continue;
            };
            if let Input::Request { conn, id, body } = input {
                let response = matches!(body, Request::Peer(_)).then_some(PeerResponse::Keepalive);
                let reply = ConnectionCommand::Reply(id, response.map(Response::Peer));
                self.registry.send(conn, reply);
                has_responded = true;
            }
        }
        has_responded
    }
}

/// A stream that yields its input, waits for pending responses and then closes. Writes are
/// discarded.
struct InputStream<'a> {
    input: &'a [u8],
    fake_core: &'a FakeCore,
}

impl AsyncRead for InputStream<'_> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.input.is_empty() && self.fake_core.respond() {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let (now, later) = self.input.split_at(self.input.len().min(into.remaining()));
        into.put_slice(now);
        self.input = later;
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for InputStream<'_> {
    fn poll_write(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
