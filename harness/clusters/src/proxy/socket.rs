//! Opens the sockets on both sides of a relay.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use plimsoll_engine::system::Layout;
use tokio::net::{TcpListener, TcpStream};

const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);
const BIND_ATTEMPTS: usize = 20;

/// Binds `port` on the address of every node. If it is 0, finds one that is free on all of them.
pub async fn bind(layout: &Layout, port: u16) -> io::Result<(u16, Vec<TcpListener>)> {
    let attempt = async || {
        let (mut port, mut listeners) = (port, Vec::new());
        for node in &layout.nodes {
            let listener = TcpListener::bind(node.socket(port)).await?;
            port = listener.local_addr()?.port();
            listeners.push(listener);
        }
        Ok((port, listeners))
    };
    for _ in 1..BIND_ATTEMPTS {
        if let Ok(bound) = attempt().await {
            return Ok(bound);
        }
    }
    attempt().await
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

pub async fn connect(addr: SocketAddr, timeout: Duration) -> io::Result<TcpStream> {
    let stream = tokio::time::timeout(timeout, TcpStream::connect(addr)).await??;
    stream.set_nodelay(true)?;
    Ok(stream)
}
