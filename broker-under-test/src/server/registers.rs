//! The key-value HTTP API. It shares the client port with the Kafka protocol, and the first byte of
//! a connection selects the protocol.
//!
//! | request | response |
//! |---|---|
//! | `GET /registers/TOPIC/KEY?read=newest` (or `local`) | `{"values": [...], "version": n, "context": "..."}` |
//! | `PUT /registers/TOPIC/KEY` with `{"value": "...", "context": "..."}` | `{"version": n, "context": "..."}` |
//! | `PUT` with `{"value": "...", "if": "..."}` | the same, or 409 with the current value in `holds` |
//! | `GET /registers/TOPIC?role` | `{"leads": true, "epoch": n}` |
//!
//! A failed request has status 503. Its `certain` field is true if it was definitely not applied.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::rejection::JsonRejection;
use axum::extract::{DefaultBodyLimit, Path, Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response as HttpResponse};
use axum::routing::get;
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::json;
use tokio::net::TcpStream;

use super::core_handle::CoreHandle;
use super::guards::{ConnectionPermit, ReplyChannel};
use super::http::{BODY_BYTES_MAX, HttpService, LocalIp, rejection};
use super::limits::Plane;
use super::registry::{ConnectionCommand, ConnectionRegistry};
use crate::core::io::Input;
use crate::core::messages::{
    ReadLevel, RegisterOperation, RegisterRequest, RegisterResponse, Request, Response,
};

/// Memory reserved per response. Most values are smaller.
const RESPONSE_BYTES: usize = 256 << 10;
/// Maximum time to wait for response memory.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns whether a connection's first byte starts an HTTP method rather than a Kafka length.
pub fn is_http(first: u8) -> bool {
    first.is_ascii_uppercase()
}

#[derive(Clone)]
struct Service {
    core: CoreHandle,
    registry: Arc<ConnectionRegistry>,
}

/// Serves the key-value API on connections accepted by the client listener.
#[derive(Clone)]
pub struct Registers(pub(super) HttpService);

impl Registers {
    /// Creates the service.
    pub fn new(core: CoreHandle, registry: Arc<ConnectionRegistry>) -> Self {
        let routes = Router::new()
            .route("/registers/{topic}", get(role))
            .route("/registers/{topic}/{key}", get(read).put(write))
            .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
            .with_state(Service {
                core,
                registry: Arc::clone(&registry),
            });
        Self(HttpService::new(routes, registry, Plane::Clients))
    }

    /// Serves one connection until it ends.
    pub async fn serve(&self, stream: TcpStream, from: SocketAddr, permit: ConnectionPermit) {
        let local_ip = LocalIp::from_stream(&stream);
        self.0.serve(stream, local_ip, from, permit).await;
    }
}

impl Service {
    async fn call_core(
        &self,
        topic: String,
        key: String,
        operation: RegisterOperation,
    ) -> HttpResponse {
        let responses = &self.registry.plane_limits(Plane::Clients).responses;
        let Some(_reservation) = responses.reserve(RESPONSE_BYTES, MEMORY_TIMEOUT).await else {
            return failed(true, "not enough memory for the response");
        };
        let mut channel = ReplyChannel::open(&self.registry, &self.core);
        self.core.send(Input::Request {
            conn: channel.conn,
            id: 1,
            body: Request::Register(RegisterRequest {
                topic,
                key,
                operation,
            }),
        });
        match channel.replies.recv().await {
            Some(ConnectionCommand::Reply(_, Some(Response::Register(response)))) => {
                to_http(response)
            }
            _ => failed(false, "the node is stopping"),
        }
    }
}

fn failed(is_definite: bool, reason: &str) -> HttpResponse {
    let body = json!({ "error": reason, "certain": is_definite });
    (StatusCode::SERVICE_UNAVAILABLE, Json(body)).into_response()
}

fn to_http(response: RegisterResponse) -> HttpResponse {
    match response {
        RegisterResponse::Read {
            values,
            version,
            context,
        } => {
            let body = json!({ "values": values, "version": version, "context": context });
            Json(body).into_response()
        }
        RegisterResponse::Written { version, context } => {
            Json(json!({ "version": version, "context": context })).into_response()
        }
        RegisterResponse::Mismatch { current } => {
            (StatusCode::CONFLICT, Json(json!({ "holds": current }))).into_response()
        }
        RegisterResponse::Role { is_leader, epoch } => {
            Json(json!({ "leads": is_leader, "epoch": epoch })).into_response()
        }
        RegisterResponse::Failed {
            is_definite,
            reason,
        } => failed(is_definite, &reason),
    }
}

async fn role(State(service): State<Service>, Path(topic): Path<String>) -> HttpResponse {
    service
        .call_core(topic, String::new(), RegisterOperation::Role)
        .await
}

#[derive(Deserialize)]
struct ReadQuery {
    read: Option<ReadLevel>,
}

async fn read(
    State(service): State<Service>,
    Path((topic, key)): Path<(String, String)>,
    Query(query): Query<ReadQuery>,
) -> HttpResponse {
    let level = query.read.unwrap_or(ReadLevel::Newest);
    service
        .call_core(topic, key, RegisterOperation::Read(level))
        .await
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WriteBody {
    value: String,
    #[serde(rename = "if")]
    from: Option<String>,
    context: Option<String>,
}

async fn write(
    State(service): State<Service>,
    Path((topic, key)): Path<(String, String)>,
    body: Result<Json<WriteBody>, JsonRejection>,
) -> HttpResponse {
    let Json(WriteBody {
        value,
        from,
        context,
    }) = match body {
        Ok(body) => body,
        Err(error) => return rejection(error.status(), &error.body_text()),
    };
    let operation = match from {
        Some(from) => RegisterOperation::Cas { from, to: value },
        None => RegisterOperation::Write { value, context },
    };
    service.call_core(topic, key, operation).await
}

#[cfg(test)]
mod tests {
    use super::is_http;
    use crate::server::limits::REQUEST_BYTES_MAX;

    #[test]
    fn kafka_requests_are_never_detected_as_http() {
        assert!(is_http(b'G') && is_http(b'P'));
        let longest = u32::try_from(REQUEST_BYTES_MAX).unwrap();
        assert!((0..=longest.to_be_bytes()[0]).all(|first| !is_http(first)));
    }
}
