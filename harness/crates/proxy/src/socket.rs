//! Opens the sockets on both sides of a relay.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use plimsoll_engine::system::Layout;
use tokio::net::{TcpListener, TcpSocket, TcpStream};

const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);
const BIND_ATTEMPTS: usize = 20;

/// Listens on `addr` without blocking. A free port is bound by number too, so that the socket keeps it
/// when it stops listening.
pub(crate) fn listen(addr: SocketAddr) -> io::Result<std::net::TcpListener> {
    let reservation = TcpSocket::new_v4()?;
    reservation.set_reuseaddr(true)?;
    reservation.bind(addr)?;
    let listener = std::net::TcpListener::bind(reservation.local_addr()?)?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

/// Binds `port` on the address of every node. If it is 0, finds one that is free on all of them.
///
/// # Errors
/// If the port is in use, or a socket cannot be opened.
pub fn bind(layout: &Layout, port: u16) -> io::Result<(u16, Vec<std::net::TcpListener>)> {
    let attempt = || {
        let (mut port, mut listeners) = (port, Vec::new());
        for node in &layout.nodes {
            let listener = listen(node.socket(port))?;
            port = listener.local_addr()?.port();
            listeners.push(listener);
        }
        Ok((port, listeners))
    };
    for _ in 1..BIND_ATTEMPTS {
        if let Ok(bound) = attempt() {
            return Ok(bound);
        }
    }
    attempt()
}

/// Waits for the next connection, and retries after errors.
pub async fn accept(listener: &TcpListener) -> TcpStream {
    loop {
        match listener.accept().await {
            Ok((client, _)) if client.set_nodelay(true).is_ok() => return client,
            _ => tokio::time::sleep(ACCEPT_BACKOFF).await,
        }
    }
}

/// Connects to a broker.
///
/// # Errors
/// If it refuses, or does not accept within `timeout`.
pub async fn connect(addr: SocketAddr, timeout: Duration) -> io::Result<TcpStream> {
    let stream = tokio::time::timeout(timeout, TcpStream::connect(addr)).await??;
    stream.set_nodelay(true)?;
    Ok(stream)
}
