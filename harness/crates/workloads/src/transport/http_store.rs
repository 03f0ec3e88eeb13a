//! A connection to a key-value store with an [`HttpApi`].
//!
//! An error is a definite failure only if no byte of the request was written to the socket.

use std::net::SocketAddr;

use plimsoll_engine::net::error::{TransportError, harness_error, local_cause, lost, not_sent};
use plimsoll_engine::net::http::{HttpConnection, HttpError};
use plimsoll_engine::net::socket::connect;
use tokio::net::TcpSocket;
use tokio::time::{Instant, timeout_at};

use crate::clients::registers::{HttpApi, RegisterRequest, RegisterResponse};

const BODY_BYTES_MAX: usize = 4 << 20;

/// One client's connection to one node, opened when it is first used.
pub(super) struct HttpStoreConnection {
    api: Box<dyn HttpApi>,
    addr: SocketAddr,
    /// The connection of the last call, if that succeeded.
    idle: Option<HttpConnection>,
}

impl HttpStoreConnection {
    pub(super) fn new(api: Box<dyn HttpApi>, addr: SocketAddr) -> Self {
        Self {
            api,
            addr,
            idle: None,
        }
    }

    pub(super) async fn call(
        &mut self,
        request: &RegisterRequest,
        deadline: Instant,
    ) -> Result<RegisterResponse, TransportError> {
        let request = self.api.encode(request).map_err(|error| {
            TransportError::Harness(format!("the harness could not encode a request: {error}"))
        })?;
        let mut connection = self.reuse_or_connect(deadline).await?;
        let response = timeout_at(deadline, connection.fetch(request, BODY_BYTES_MAX))
            .await
            .map_err(|_| lost("timed out waiting for the response"))?
            .map_err(classify)?;
        let response = self
            .api
            .decode(response.status().as_u16(), response.body())
            .map_err(|error| lost(error.to_string()))?;
        self.idle = Some(connection);
        Ok(response)
    }

    async fn reuse_or_connect(
        &mut self,
        deadline: Instant,
    ) -> Result<HttpConnection, TransportError> {
        if let Some(mut connection) = self.idle.take()
            && connection.is_reusable()
        {
            return Ok(connection);
        }
        let stream = connect(TcpSocket::new_v4(), self.addr, deadline).await?;
        HttpConnection::new(Box::new(stream))
            .await
            .map_err(classify)
    }
}

fn classify(error: HttpError) -> TransportError {
    if let Some(cause) = local_cause(&error) {
        return harness_error("complete a request", cause);
    }
    match error {
        HttpError::NotSent(_) => not_sent(describe(error)),
        HttpError::NoResponse(error) if error.is_incomplete_message() => {
            lost("the node closed the connection")
        }
        HttpError::NoResponse(_) | HttpError::Body(_) => lost(describe(error)),
    }
}

fn describe(error: HttpError) -> String {
    let error = anyhow::Error::new(error);
    format!("connection lost: {}", error.root_cause())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use plimsoll_engine::ClientError;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::clients::registers::{
        RegisterOp, RegisterSettings, StoreCodec, StoreProtocol, protocol,
    };

    const LEADS: &str = "HTTP/1.1 200 OK\r\nContent-Length: 14\r\n\r\n{\"leads\":true}";
    const LEADS_IN_CHUNKS: &str = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n\
        1\r\n{\r\nd\r\n\"leads\":true}\r\n0\r\nA: b\r\n\r\n";
    const LEADER: RegisterResponse = RegisterResponse::Role {
        is_leader: true,
        epoch: None,
    };

    async fn listen() -> (TcpListener, HttpStoreConnection) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let settings = RegisterSettings::new("log");
        let StoreCodec::Http(api) = protocol(StoreProtocol::Builtin, &settings) else {
            panic!("the built-in store speaks HTTP");
        };
        let client = HttpStoreConnection::new(api, listener.local_addr().unwrap());
        (listener, client)
    }

    async fn ask_role(client: &mut HttpStoreConnection) -> Result<RegisterResponse, ClientError> {
        let request = RegisterRequest {
            key: String::new(),
            op: RegisterOp::Role,
        };
        let deadline = Instant::now() + Duration::from_secs(30);
        let response = client.call(&request, deadline).await;
        response.map_err(TransportError::into_client_error)
    }

    /// Accepts one connection, and closes it after it has responded to that many requests.
    async fn serve(listener: &TcpListener, responses: &[&str]) {
        let (mut stream, _) = listener.accept().await.unwrap();
        for response in responses {
            read_request(&mut stream).await;
            stream.write_all(response.as_bytes()).await.unwrap();
        }
    }

    async fn read_request(stream: &mut TcpStream) {
        let mut request = Vec::new();
        while !request.ends_with(b"\r\n\r\n") {
            request.push(stream.read_u8().await.unwrap());
        }
    }

    #[tokio::test]
    async fn one_connection_carries_fixed_length_and_chunked_responses() {
        let (listener, mut client) = listen().await;
        let responses = [LEADS, LEADS_IN_CHUNKS, LEADS];
        let calls = async {
            for _ in responses {
                assert_eq!(ask_role(&mut client).await.unwrap(), LEADER);
            }
        };
        tokio::join!(serve(&listener, &responses), calls);
    }

    #[tokio::test]
    async fn a_truncated_or_malformed_response_is_indeterminate() {
        let (listener, mut client) = listen().await;
        let truncated = (0..LEADS_IN_CHUNKS.len()).map(|end| &LEADS_IN_CHUNKS[..end]);
        let malformed = [
            "what?\r\n\r\n",
            "HTTP/1.1 200 OK\r\ncontent-length: 99999999999\r\n\r\n",
            "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nno",
        ];
        for response in truncated.chain(malformed) {
            let responses = [response];
            let ((), result) = tokio::join!(serve(&listener, &responses), ask_role(&mut client));
            assert!(
                matches!(result, Err(ClientError::Indeterminate(_))),
                "{response:?}: {result:?}"
            );
        }
    }

    #[tokio::test]
    async fn a_request_to_a_node_that_stopped_while_idle_definitely_fails() {
        let (listener, mut client) = listen().await;
        let ((), result) = tokio::join!(serve(&listener, &[LEADS]), ask_role(&mut client));
        assert_eq!(result.unwrap(), LEADER);
        drop(listener);
        while client.idle.as_mut().unwrap().is_reusable() {
            tokio::task::yield_now().await;
        }
        let result = ask_role(&mut client).await;
        assert!(matches!(result, Err(ClientError::Failed(_))), "{result:?}");
    }
}
