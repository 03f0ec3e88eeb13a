//! Keeps a port of the host open only while its broker's is, so that clients see a refused connection.
//!
//! The lab cannot bind a port of the host again. On Linux, `shutdown` makes a socket stop listening, and
//! it keeps its port if that was bound by number.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::fd::AsRawFd;
use std::time::Duration;

use nix::sys::socket::{Backlog, Shutdown, listen, shutdown};
use tokio::io::AsyncReadExt;
use tokio::net::TcpSocket;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::socket::connect;

/// The shortest time between two connections to a broker.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);
/// The longest wait for one connection to open or close. A network fault can hide either.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Binds a free port of 127.0.0.1.
pub fn bind() -> io::Result<TcpListener> {
    let reservation = TcpSocket::new_v4()?;
    reservation.set_reuseaddr(true)?;
    reservation.bind((Ipv4Addr::LOCALHOST, 0).into())?;
    TcpListener::bind(reservation.local_addr()?)
}

/// Runs `serve` on `port` whenever `broker` is up, and refuses connections in between.
pub async fn mirror<F: Future<Output = ()>>(
    port: TcpListener,
    broker: SocketAddr,
    serve: impl Fn(tokio::net::TcpListener) -> F,
) -> io::Result<()> {
    port.set_nonblocking(true)?;
    loop {
        // Tokio would take the socket for closed forever, so it gets a copy that it drops first.
        tokio::select! {
            () = serve(port.try_clone()?.try_into()?) => return Ok(()),
            () = until_down(broker) => {}
        }
        shutdown(port.as_raw_fd(), Shutdown::Read)?;
        while connect(broker, PROBE_TIMEOUT).await.is_err() {
            sleep(PROBE_INTERVAL).await;
        }
        listen(&port, Backlog::MAXCONN)?;
    }
}

/// Holds an idle connection to `broker`, which its death closes, until a new one is refused.
async fn until_down(broker: SocketAddr) {
    let mut probes = interval(PROBE_INTERVAL);
    probes.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        probes.tick().await;
        match connect(broker, PROBE_TIMEOUT).await.map_err(|it| it.kind()) {
            Ok(mut idle) => _ = timeout(PROBE_TIMEOUT, idle.read_u8()).await,
            // The address of a killed container is gone.
            Err(ErrorKind::ConnectionRefused | ErrorKind::HostUnreachable) => return,
            Err(_) => {}
        }
    }
}
