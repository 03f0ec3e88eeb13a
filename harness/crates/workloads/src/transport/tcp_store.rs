//! A connection to a key-value store with a [`Protocol`] of its own.
//!
//! An error is a definite failure only if no byte of the request was written to the socket.

use std::net::SocketAddr;

use bytes::BytesMut;
use plimsoll_engine::net::error::{TransportError, io_error, lost, not_sent};
use plimsoll_engine::net::socket::{connect, is_reusable, write};
use tokio::io::AsyncReadExt;
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{Instant, timeout_at};

use crate::clients::registers::{Progress, Protocol, RegisterRequest, RegisterResponse};

/// One client's connection to one node, opened when it is first used.
pub(super) struct TcpStoreConnection {
    protocol: Box<dyn Protocol>,
    addr: SocketAddr,
    stream: Option<TcpStream>,
    received: BytesMut,
}

impl TcpStoreConnection {
    pub(super) fn new(protocol: Box<dyn Protocol>, addr: SocketAddr) -> Self {
        TcpStoreConnection {
            protocol,
            addr,
            stream: None,
            received: BytesMut::new(),
        }
    }

    pub(super) async fn call(
        &mut self,
        request: &RegisterRequest,
        deadline: Instant,
    ) -> Result<RegisterResponse, TransportError> {
        let response = self.try_call(request, deadline).await;
        if response.is_err() {
            self.stream = None;
        }
        response
    }

    async fn try_call(
        &mut self,
        request: &RegisterRequest,
        deadline: Instant,
    ) -> Result<RegisterResponse, TransportError> {
        self.ensure_ready(deadline).await?;
        let bytes = self.protocol.encode(request);
        match self.exchange(bytes, deadline).await? {
            Progress::Response(response) => Ok(response),
            _ => Err(lost("unexpected handshake response")),
        }
    }

    /// Connects and performs the handshake, unless the current socket is reusable.
    async fn ensure_ready(&mut self, deadline: Instant) -> Result<(), TransportError> {
        if self.received.is_empty() && self.stream.as_ref().is_some_and(is_reusable) {
            return Ok(());
        }
        self.received.clear();
        self.stream = Some(connect(TcpSocket::new_v4(), self.addr, deadline).await?);
        let Some(handshake) = self.protocol.handshake() else {
            return Ok(());
        };
        // Handshake errors are definite, because the caller's request has not been sent.
        match self.exchange(handshake, deadline).await {
            Ok(Progress::Ready) => Ok(()),
            Ok(_) => Err(not_sent("unexpected response during the handshake")),
            Err(TransportError::Connection(error)) => Err(not_sent(error.message())),
            Err(other) => Err(other),
        }
    }

    /// Sends bytes and performs round trips until the handshake or operation is complete.
    async fn exchange(
        &mut self,
        bytes: Vec<u8>,
        deadline: Instant,
    ) -> Result<Progress, TransportError> {
        let Some(stream) = &mut self.stream else {
            return Err(not_sent("no connection"));
        };
        write(stream, &bytes, deadline).await?;
        loop {
            let progress = self.protocol.decode(&mut self.received);
            match progress.map_err(|error| lost(error.to_string()))? {
                Progress::Incomplete => {}
                Progress::Send(more) => {
                    // An earlier request of this operation was sent, so errors are indeterminate.
                    let sent = write(stream, &more, deadline).await;
                    sent.map_err(|error| match error {
                        TransportError::Connection(error) => lost(error.message()),
                        other => other,
                    })?;
                    continue;
                }
                progress => return Ok(progress),
            }
            match timeout_at(deadline, stream.read_buf(&mut self.received)).await {
                Err(_) => return Err(lost("timed out waiting for the response")),
                Ok(Ok(0)) => return Err(lost("the node closed the connection")),
                Ok(Ok(_)) => {}
                Ok(Err(e)) => return Err(io_error("read a response", &e)),
            }
        }
    }
}
