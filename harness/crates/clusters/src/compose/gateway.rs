//! Gives every node a fixed loopback address, and forwards connections from there to its container.
//!
//! Clients then work whatever the brokers advertise, whether or not ports are published, and when a
//! restarted container has a new address. Each client connection maps to one broker connection, and
//! nothing is retried or reordered.
//!
//! Clients use plaintext. The gateway completes TLS and SASL with the broker before it reads from
//! the client, so a failed handshake never follows a forwarded request.

use std::io;
use std::net::SocketAddrV4;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use plimsoll_engine::mutex::lock;
use plimsoll_engine::net::socket::Io;
use plimsoll_nemesis::lab::Attachment;
use plimsoll_proxy::Endpoints;
use plimsoll_proxy::{accept, connect};
use tokio::io::Interest;
use tokio::net::{TcpListener, TcpStream};

use super::client_cuts::ClientLink;
use super::container::Container;
use super::discovery::Route;
use super::helper::Helper;
use super::inspect::ContainerInfo;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// A listening socket in a container.
pub(crate) struct Upstream {
    container: Container,
    helper: Helper,
    /// The Docker network whose address the socket is bound to; `None` for a loopback address.
    network: Option<String>,
    route: Route,
    /// Whether the socket is reachable without the slower tunnel through the helper.
    direct: bool,
    /// Unused connections whose clients left during the handshake, with the container's process.
    /// If they were discarded, clients with short timeouts would flood a slow broker with handshakes.
    spares: Mutex<Vec<(i32, Box<dyn Io>)>>,
}

impl Upstream {
    /// `discovered` is the container as it was when `route` was found. It may have restarted since.
    pub(crate) async fn new(
        container: Container,
        discovered: &ContainerInfo,
        helper: Helper,
        route: Route,
    ) -> Upstream {
        let mut addresses = discovered.addresses.iter();
        let network = addresses
            .find(|(_, addr)| *addr == route.socket.ip())
            .map(|(name, _)| name.clone());
        let mut upstream = Upstream {
            container,
            helper,
            network,
            route,
            direct: false,
            spares: Mutex::default(),
        };
        let addr = upstream.address(&upstream.container.attachment().unwrap_or_default());
        upstream.direct = upstream.helper.is_local
            && upstream.network.is_some()
            && connect(addr.into(), CONNECT_TIMEOUT).await.is_ok();
        upstream
    }

    /// Returns the socket's address in the container's current `attachment`.
    fn address(&self, attachment: &Attachment) -> SocketAddrV4 {
        let socket = self.route.socket;
        let network = self.network.as_ref();
        let current = network.and_then(|name| attachment.addresses.get(name));
        SocketAddrV4::new(*current.unwrap_or(socket.ip()), socket.port())
    }

    /// Forwards connections forever. With `endpoints`, broker addresses in responses are replaced.
    /// Pinned clients have a `link`, which network partitions cut.
    pub(crate) async fn serve(
        self,
        listener: TcpListener,
        endpoints: Option<Endpoints>,
        link: Option<ClientLink>,
    ) {
        let shared = Arc::new((self, endpoints, link));
        loop {
            let client = accept(&listener).await;
            let shared = Arc::clone(&shared);
            // The client sees any error as a closed connection.
            tokio::spawn(async move {
                let (upstream, endpoints, link) = &*shared;
                let Some(link) = link else {
                    return upstream.forward(client, endpoints.as_ref()).await;
                };
                link.admit(&client).await?;
                link.carry(upstream.forward(client, endpoints.as_ref()))
                    .await
            });
        }
    }

    async fn forward(&self, client: TcpStream, endpoints: Option<&Endpoints>) -> io::Result<()> {
        let attachment = self
            .container
            .attachment()
            .ok_or(io::ErrorKind::ConnectionRefused)?;
        let spare = lock(&self.spares).pop();
        if let Some((_, broker)) = spare.filter(|(pid, _)| *pid == attachment.pid) {
            return relay(client, broker, endpoints).await;
        }
        let Route { host, security, .. } = &self.route;
        let addr = self.address(&attachment);
        let connect = || async {
            Ok::<Box<dyn Io>, _>(if self.direct {
                Box::new(connect(addr.into(), CONNECT_TIMEOUT).await?)
            } else {
                Box::new(self.helper.connect(attachment.pid, addr).await?)
            })
        };
        let broker = security.open(host, addr.port(), connect).await;
        let broker = broker.inspect_err(|error| tracing::debug!("gateway to {addr}: {error}"));
        let broker: Box<dyn Io> = Box::new(broker.map_err(io::Error::other)?);
        if !security.is_plaintext() && client.ready(Interest::READABLE).await?.is_read_closed() {
            lock(&self.spares).push((attachment.pid, broker));
            return Ok(());
        }
        relay(client, broker, endpoints).await
    }
}

/// Ends when either side closes. Waiting for both would pile up sockets to a paused broker.
async fn relay(
    mut client: TcpStream,
    broker: impl Io,
    endpoints: Option<&Endpoints>,
) -> io::Result<()> {
    if let Some(endpoints) = endpoints {
        return plimsoll_proxy::forward(client, broker, endpoints).await;
    }
    let (mut from_client, mut to_client) = client.split();
    let (mut from_broker, mut to_broker) = tokio::io::split(broker);
    tokio::select! {
        end = tokio::io::copy(&mut from_client, &mut to_broker) => end.map(drop),
        end = tokio::io::copy(&mut from_broker, &mut to_client) => end.map(drop),
    }
}
