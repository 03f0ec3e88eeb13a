//! Serves port 9092 in the namespace of an application that has an address such as `kafka:9092` built in.
//!
//! A connection goes on to the proxy's port for one of the brokers, so it is recorded and can meet faults.
//! The client then learns the usual addresses from its first Metadata response.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use plimsoll_engine::forward::KAFKA_PORT;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::runtime::Runtime;

use super::{CONNECT_TIMEOUT, names, socket};

const BACKLOG: u32 = 1024;

/// Listens in the caller's namespace, and returns the runtime that relays the connections to `brokers`.
pub(super) fn listen(brokers: &[SocketAddr]) -> io::Result<Runtime> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let context = runtime.enter();
    let ipv4 = bind((Ipv4Addr::LOCALHOST, KAFKA_PORT).into())?;
    // Some resolvers put ::1 first, and some machines have no IPv6.
    let ipv6 = bind((Ipv6Addr::LOCALHOST, KAFKA_PORT).into()).ok();
    runtime.spawn(names::serve(names::bind()?));
    drop(context);
    for listener in [ipv4].into_iter().chain(ipv6) {
        runtime.spawn(serve(listener, brokers.to_vec()));
    }
    Ok(runtime)
}

fn bind(addr: SocketAddr) -> io::Result<TcpListener> {
    let socket = match addr {
        SocketAddr::V4(_) => TcpSocket::new_v4()?,
        SocketAddr::V6(_) => TcpSocket::new_v6()?,
    };
    socket.set_reuseaddr(true)?;
    // The proxy of an earlier run in this namespace may still be shutting down.
    socket.set_reuseport(true)?;
    socket.bind(addr)?;
    socket.listen(BACKLOG)
}

/// The brokers take turns, so that a client that tries again gets past one that is frozen or cut off.
async fn serve(listener: TcpListener, mut brokers: Vec<SocketAddr>) {
    while !brokers.is_empty() {
        let client = socket::accept(&listener).await;
        tokio::spawn(relay(client, brokers.clone()));
        brokers.rotate_left(1);
    }
}

/// Connects `client` to the first of `brokers` that is up. It sees any error as a closed connection.
async fn relay(mut client: TcpStream, brokers: Vec<SocketAddr>) -> io::Result<()> {
    for addr in brokers {
        if let Ok(mut broker) = socket::connect(addr, CONNECT_TIMEOUT).await {
            return copy_bidirectional(&mut client, &mut broker).await.map(drop);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn a_client_gets_past_a_broker_that_is_down() {
        let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        // A socket that is bound and does not listen refuses connections.
        let down = TcpSocket::new_v4().unwrap();
        down.bind(any_port).unwrap();
        let up = TcpListener::bind(any_port).await.unwrap();
        let entrance = TcpListener::bind(any_port).await.unwrap();
        let addr = entrance.local_addr().unwrap();
        let brokers = vec![down.local_addr().unwrap(), up.local_addr().unwrap()];
        tokio::spawn(serve(entrance, brokers));

        let mut client = TcpStream::connect(addr).await.unwrap();
        client.write_u8(7).await.unwrap();
        let (mut accepted, _) = up.accept().await.unwrap();
        assert_eq!(accepted.read_u8().await.unwrap(), 7);
    }
}
