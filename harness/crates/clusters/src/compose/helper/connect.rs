//! Opens connections from inside a container's network namespace.

use std::net::SocketAddrV4;

use plimsoll_nemesis::lab::Netns;
use tokio::net::{TcpSocket, TcpStream};

/// Connects to `addr` from the container of the process `pid`.
pub(super) async fn connect(pid: i32, addr: SocketAddrV4) -> anyhow::Result<TcpStream> {
    let socket = Netns::from_process("container", *addr.ip(), pid)?.tcp_socket()?;
    let stream = TcpSocket::from_std_stream(socket.into())
        .connect(addr.into())
        .await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}
