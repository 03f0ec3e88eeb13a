//! A connection to a key-value store, for any [`StoreCodec`].

use std::net::SocketAddr;
use std::time::Duration;

use plimsoll_engine::net::error::TransportError;
use tokio::time::Instant;

use super::http_store::HttpStoreConnection;
use super::tcp_store::TcpStoreConnection;
use crate::clients::registers::{RegisterRequest, RegisterResponse, StoreCodec};

/// One client's connection to one node, opened when it is first used.
pub struct RegisterConnection {
    store: StoreConnection,
}

enum StoreConnection {
    Tcp(TcpStoreConnection),
    Http(Box<HttpStoreConnection>),
}

impl RegisterConnection {
    /// Creates a connection without opening it.
    pub fn new(codec: StoreCodec, addr: SocketAddr) -> Self {
        let store = match codec {
            StoreCodec::Tcp(protocol) => {
                StoreConnection::Tcp(TcpStoreConnection::new(protocol, addr))
            }
            StoreCodec::Http(api) => {
                StoreConnection::Http(Box::new(HttpStoreConnection::new(api, addr)))
            }
        };
        RegisterConnection { store }
    }

    /// Sends a request and waits for the response.
    ///
    /// # Errors
    /// If the connection fails or times out, or the response is malformed. The next call
    /// reconnects.
    pub async fn call(
        &mut self,
        request: &RegisterRequest,
        timeout: Duration,
    ) -> Result<RegisterResponse, TransportError> {
        let deadline = Instant::now() + timeout;
        match &mut self.store {
            StoreConnection::Tcp(connection) => connection.call(request, deadline).await,
            StoreConnection::Http(connection) => connection.call(request, deadline).await,
        }
    }
}
