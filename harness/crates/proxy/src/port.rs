//! Keeps a proxy's port open only while its broker's is, so that clients see a refused connection.
//!
//! The lab cannot bind a port of the host again. On Linux, `shutdown` makes a socket stop listening, and
//! it keeps its port if that was bound by number.

use std::io::{self, ErrorKind};
use std::net::{SocketAddr, TcpListener};
use std::os::fd::AsRawFd;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use nix::sys::socket::{Backlog, Shutdown, listen, setsockopt, shutdown, sockopt};
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tokio::time::{MissedTickBehavior, interval, sleep};

use super::socket::connect;

/// The shortest time between two connections to a broker.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);
/// The longest wait for one connection to open.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// The time between two keepalive packets on an idle connection.
const KEEPALIVE_SECONDS: u32 = 1;

/// A request for a new probe of the broker. It is dropped once the port reflects the result.
type Refresh = oneshot::Sender<()>;

/// Controls the ports of a proxy.
#[derive(Clone, Default)]
pub struct PortMirrors {
    ports: Vec<UnboundedSender<Refresh>>,
    failure: Arc<OnceLock<String>>,
}

impl PortMirrors {
    /// Describes the first port that was lost for good. Its clients then fail through no fault of theirs.
    pub fn failure(&self) -> Option<&str> {
        self.failure.get().map(String::as_str)
    }

    /// Waits until the port of every broker that has already died refuses connections.
    pub async fn refresh(&self) {
        for port in &self.ports {
            let (refresh, done) = oneshot::channel();
            // The port's task responds by dropping the request, so the errors are expected.
            let _ = port.send(refresh);
            let _ = done.await;
        }
    }

    /// Adds a port, and returns the task that runs `serve` on it whenever `broker` is up.
    pub(super) fn add<F: Future<Output = ()>, S: Fn(tokio::net::TcpListener) -> F>(
        &mut self,
        port: TcpListener,
        broker: SocketAddr,
        serve: S,
    ) -> impl Future<Output = ()> + use<F, S> {
        let (sender, requests) = unbounded_channel();
        self.ports.push(sender);
        let failure = Arc::clone(&self.failure);
        async move {
            if let Err(error) = mirror(port, broker, requests, serve).await {
                failure.get_or_init(|| {
                    format!("the proxy lost its port for the broker at {broker}: {error}")
                });
            }
        }
    }
}

/// Runs `serve` on `port` whenever `broker` is up, and refuses connections in between.
async fn mirror<F: Future<Output = ()>>(
    port: TcpListener,
    broker: SocketAddr,
    mut requests: UnboundedReceiver<Refresh>,
    serve: impl Fn(tokio::net::TcpListener) -> F,
) -> io::Result<()> {
    loop {
        // After a `shutdown`, Tokio would treat the socket as closed forever. It therefore gets a
        // duplicate of the socket, which is dropped before the shutdown.
        let refresh = tokio::select! {
            () = serve(port.try_clone()?.try_into()?) => return Ok(()),
            refresh = until_down(broker, &mut requests) => refresh?,
        };
        shutdown(port.as_raw_fd(), Shutdown::Read)?;
        drop(refresh);
        while connect(broker, PROBE_TIMEOUT).await.is_err() {
            drop(requests.try_recv());
            sleep(PROBE_INTERVAL).await;
        }
        listen(&port, Backlog::MAXCONN)?;
    }
}

/// Holds an idle connection to `broker`, which its death closes, until a new one is refused. Returns the
/// request for that last probe, if there was one.
async fn until_down(
    broker: SocketAddr,
    requests: &mut UnboundedReceiver<Refresh>,
) -> io::Result<Option<Refresh>> {
    let mut probes = interval(PROBE_INTERVAL);
    probes.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut refresh = None;
    loop {
        probes.tick().await;
        let probe = connect(broker, PROBE_TIMEOUT)
            .await
            .map_err(|error| error.kind());
        // The address of a killed container is gone.
        if let Err(ErrorKind::ConnectionRefused | ErrorKind::HostUnreachable) = probe {
            return Ok(refresh);
        }
        drop(refresh);
        refresh = match probe {
            Ok(mut idle) => {
                keep_alive(&idle)?;
                tokio::select! {
                    _ = idle.read_u8() => None,
                    Some(request) = requests.recv() => Some(request),
                }
            }
            Err(_) => requests.try_recv().ok(),
        };
    }
}

/// Makes `idle` fail if a network fault hides its end. Connecting again and again would show that too,
/// but would fill the listen backlog of a paused broker.
fn keep_alive(idle: &TcpStream) -> nix::Result<()> {
    setsockopt(idle, sockopt::TcpKeepIdle, &KEEPALIVE_SECONDS)?;
    setsockopt(idle, sockopt::TcpKeepInterval, &KEEPALIVE_SECONDS)?;
    setsockopt(idle, sockopt::TcpKeepCount, &1)?;
    setsockopt(idle, sockopt::KeepAlive, &true)
}
