//! Forwards TCP ports from the lab to the host, so that an application can reach its database.
//!
//! The lab has no route to the host but shares its file system. Each connection therefore passes
//! through a Unix socket to the launcher, which is still on the host's network. Network faults do
//! not affect it, but dependency faults do.

mod faults;
mod http;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use nix::sys::signal::SigSet;
use nix::unistd::mkdtemp;
use plimsoll_nemesis::inject::Nemesis;
use plimsoll_nemesis::lab::Netns;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream, UnixListener, UnixStream};
use tokio::runtime::Runtime;

pub use self::faults::{DependencyNemesis, Gate, Traffic, TrafficSource};

/// Kafka's usual port. On the loopback interface of an instance, it leads to the cluster under test.
pub const KAFKA_PORT: u16 = 9092;
/// Names the directory of the Unix sockets.
const DIR_VARIABLE: &str = "PLIMSOLL_LAB_FORWARD";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);

/// Destinations, as `HOST:PORT`, by their port on the lab's loopback interfaces.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Forwards(BTreeMap<u16, String>);

/// Text that is not a valid list of [`Forwards`].
#[derive(Debug, thiserror::Error)]
pub enum ForwardsError {
    /// An item is malformed.
    #[error("expected PORT or PORT:HOST:PORT, such as 5432 or 5432:db:5432")]
    Malformed,
    /// Two items have this local port.
    #[error("port {0} is listed twice")]
    RepeatedPort(u16),
    /// An item has [`KAFKA_PORT`] as its local port.
    #[error(
        "an instance's port 9092 already leads to the cluster under test; to reach another service on that port, use 19092:localhost:9092"
    )]
    KafkaPort,
}

/// The lab's half of the forwarding. It ends when this is dropped.
pub struct Forwarding {
    _runtime: Runtime,
    gates: Vec<Arc<Gate>>,
}

impl Forwarding {
    /// Returns a nemesis that disturbs the connections of the instances.
    pub fn nemesis(&self) -> Box<dyn Nemesis> {
        Box::new(DependencyNemesis::new(self.gates.clone()))
    }

    /// Returns a way to ask what the instances have sent.
    pub fn traffic(&self) -> TrafficSource {
        let dependencies = DependencyNemesis::new(self.gates.clone());
        Arc::new(move || Ok(dependencies.traffic()))
    }
}

/// Relays connections until it is dropped.
pub(crate) struct HostRelay {
    runtime: Runtime,
    dir: PathBuf,
}

impl HostRelay {
    /// Returns the environment variable through which the lab finds the relay.
    pub fn variable(&self) -> (OsString, OsString) {
        (DIR_VARIABLE.into(), self.dir.clone().into())
    }
}

impl Drop for HostRelay {
    fn drop(&mut self) {
        // The sockets are useless once the run has ended.
        let _ = std::fs::remove_dir_all(&self.dir);
    }
}

impl Forwards {
    /// Parses a comma-separated list of `PORT` and `PORT:HOST:PORT`.
    ///
    /// # Errors
    /// If an item is malformed, or its port is repeated or reserved.
    pub fn parse(text: &str) -> Result<Self, ForwardsError> {
        let mut forwards = BTreeMap::new();
        for item in text.split(',').map(str::trim) {
            let (port, destination) = parse_item(item).ok_or(ForwardsError::Malformed)?;
            if port == KAFKA_PORT {
                return Err(ForwardsError::KafkaPort);
            }
            if forwards.insert(port, destination).is_some() {
                return Err(ForwardsError::RepeatedPort(port));
            }
        }
        Ok(Self(forwards))
    }

    /// Iterates over the destinations, as `HOST:PORT`.
    pub fn destinations(&self) -> impl Iterator<Item = &String> {
        self.0.values()
    }

    /// Iterates over the local ports and their destinations.
    pub fn iter(&self) -> impl Iterator<Item = (u16, &String)> {
        self.0
            .iter()
            .map(|(port, destination)| (*port, destination))
    }

    /// Starts the launcher's half, unless there is nothing to forward.
    pub(crate) fn relay_to_host(&self) -> anyhow::Result<Option<HostRelay>> {
        if self.0.is_empty() {
            return Ok(None);
        }
        let relay = HostRelay {
            runtime: runtime()?,
            // TMPDIR may be under /run, which the lab hides, or too long for a socket's path.
            dir: mkdtemp("/tmp/plimsoll-XXXXXX")
                .context("--app-forward: creating a directory in /tmp")?,
        };
        let HostRelay { runtime, dir } = &relay;
        for (port, destination) in &self.0 {
            let addr = reachable_addr(destination).with_context(|| {
                format!(
                    "--app-forward: start the service at {destination} first; cannot connect to it"
                )
            })?;
            let _context = runtime.enter();
            let listener = UnixListener::bind(dir.join(port.to_string()))?;
            runtime.spawn(serve_host(listener, addr));
        }
        Ok(Some(relay))
    }

    /// Listens on 127.0.0.1 in the caller's namespace and in `namespaces`, until the result is
    /// dropped. The lab must have been entered with [`launch`](crate::enter::launch).
    ///
    /// # Errors
    /// If a port cannot be bound.
    pub fn listen_in(&self, namespaces: &[&Netns]) -> anyhow::Result<Option<Forwarding>> {
        if self.0.is_empty() {
            return Ok(None);
        }
        let dir =
            std::env::var_os(DIR_VARIABLE).context("this lab was started without --app-forward")?;
        let runtime = runtime()?;
        let mut gates = Vec::new();
        for (port, destination) in &self.0 {
            let gate = Arc::new(Gate::new(destination));
            let _context = runtime.enter();
            let bind = || std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, *port));
            let inner = namespaces
                .iter()
                .map(|netns| netns.within(bind).map_err(io::Error::other));
            // The harness's own commands run outside the instances, and are never disturbed.
            let users = namespaces
                .iter()
                .map(|namespace| Some((namespace.name().to_owned(), Arc::clone(&gate))));
            for (listener, user) in inner.zip(users).chain([(bind(), None)]) {
                let listener =
                    listener.with_context(|| format!("--app-forward: listening on port {port}"))?;
                listener.set_nonblocking(true)?;
                let socket = Path::new(&dir).join(port.to_string());
                runtime.spawn(serve_lab(TcpListener::from_std(listener)?, socket, user));
            }
            gates.push(gate);
        }
        Ok(Some(Forwarding {
            _runtime: runtime,
            gates,
        }))
    }
}

/// Returns whether anything accepts connections at `localhost:9092` in the caller's namespace.
pub fn is_kafka_port_open() -> bool {
    reachable_addr(&format!("localhost:{KAFKA_PORT}")).is_ok()
}

fn parse_item(item: &str) -> Option<(u16, String)> {
    let port = |text: &str| text.parse().ok().filter(|port: &u16| *port > 0);
    let Some((local, destination)) = item.split_once(':') else {
        return Some((port(item)?, format!("localhost:{item}")));
    };
    let (_, remote) = destination
        .rsplit_once(':')
        .filter(|(host, _)| !host.is_empty())?;
    port(remote)?;
    Some((port(local)?, destination.to_owned()))
}

fn runtime() -> io::Result<Runtime> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        // The launcher's own thread must receive the signals that it forwards to the lab.
        .on_thread_start(|| _ = SigSet::all().thread_block())
        .enable_all()
        .build()
}

fn reachable_addr(destination: &str) -> io::Result<SocketAddr> {
    let mut error = io::ErrorKind::NotFound.into();
    for addr in destination.to_socket_addrs()? {
        match std::net::TcpStream::connect_timeout(&addr, CONNECT_TIMEOUT) {
            Ok(_) => return Ok(addr),
            Err(last) => error = last,
        }
    }
    Err(error)
}

async fn serve_lab(listener: TcpListener, socket: PathBuf, user: Option<(String, Arc<Gate>)>) {
    loop {
        let Ok((client, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_BACKOFF).await;
            continue;
        };
        let socket = socket.clone();
        let user = user.clone();
        tokio::spawn(async move {
            let host = UnixStream::connect(socket).await?;
            match user {
                Some((instance, gate)) => {
                    gate.relay(&|| Some(instance.clone()), client, host).await
                }
                None => relay(client, host).await,
            }
        });
    }
}

async fn serve_host(listener: UnixListener, addr: SocketAddr) {
    loop {
        let Ok((lab, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_BACKOFF).await;
            continue;
        };
        tokio::spawn(async move { relay(TcpStream::connect(addr).await?, lab).await });
    }
}

/// The peers see any error as a closed connection.
async fn relay(mut tcp: TcpStream, mut unix: UnixStream) -> io::Result<()> {
    tcp.set_nodelay(true)?;
    copy_bidirectional(&mut tcp, &mut unix).await.map(drop)
}

impl std::fmt::Display for Forwards {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let item = |(port, destination): (&u16, &String)| {
            if *destination == format!("localhost:{port}") {
                port.to_string()
            } else {
                format!("{port}:{destination}")
            }
        };
        f.write_str(&Vec::from_iter(self.0.iter().map(item)).join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_ports_and_destinations() {
        let parsed = Forwards::parse("5432, 80:[::1]:8080").unwrap().0;
        assert_eq!(
            parsed,
            [(5432, "localhost:5432".into()), (80, "[::1]:8080".into())].into()
        );
        for invalid in [
            "", "0", "db:5432", "1:2", "1::2", "1:db:x", "70000", "1,1", "9092",
        ] {
            assert!(Forwards::parse(invalid).is_err(), "{invalid}");
        }
    }
}
