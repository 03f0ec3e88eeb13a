//! HTTP/1 serving with read and write timeouts and memory accounting for bodies.

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::http::{Request, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use hyper::body::{Body as _, Incoming};
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use serde_json::json;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::budget::{Budget, Reservation, evicted};
use super::guards::ConnectionPermit;
use super::limits::{Plane, PlaneLimits};
use super::registry::ConnectionRegistry;
use super::request_buffer::SMALL_BYTES;
use super::write_timeout::WriteTimeout;

/// Maximum size of a request body.
pub(crate) const BODY_BYTES_MAX: usize = 1 << 20;
/// Maximum size of the request line and headers.
const HEAD_BYTES_MAX: usize = 64 << 10;
/// Timeout for reading request headers, which also limits keep-alive idle time.
const HEADER_TIMEOUT: Duration = Duration::from_secs(15);
/// Timeout for reading a request body.
const BODY_TIMEOUT: Duration = Duration::from_secs(10);

/// The local IP address on which a request arrived.
#[derive(Clone, Copy, Debug)]
pub struct LocalIp(pub IpAddr);

impl LocalIp {
    /// Returns the local IP address of `stream`.
    pub(crate) fn from_stream(stream: &TcpStream) -> Option<Self> {
        stream.local_addr().ok().map(|addr| Self(addr.ip()))
    }
}

/// A set of routes and the resource limits that apply to them.
#[derive(Clone)]
pub struct HttpService {
    routes: Router,
    registry: Arc<ConnectionRegistry>,
    plane: Plane,
}

impl HttpService {
    /// Creates a service that uses the limits of `plane`.
    pub fn new(routes: Router, registry: Arc<ConnectionRegistry>, plane: Plane) -> Self {
        Self {
            routes,
            registry,
            plane,
        }
    }

    /// Serves one connection until it closes or is evicted.
    pub async fn serve(
        &self,
        stream: impl AsyncRead + AsyncWrite + Unpin,
        local_ip: Option<LocalIp>,
        from: SocketAddr,
        permit: ConnectionPermit,
    ) {
        let routes = TowerToHyperService::new(self.routes.clone());
        let plane_limits = self.registry.plane_limits(self.plane);
        let lease = &permit.lease;
        let service = service_fn(|mut request: Request<Incoming>| {
            if let Some(local_ip) = local_ip {
                request.extensions_mut().insert(local_ip);
            }
            let routes = &routes;
            async move {
                lease.suspend();
                let response = handle(routes, plane_limits, request).await;
                lease.record_progress();
                Ok::<_, Infallible>(response)
            }
        });
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new())
            .header_read_timeout(HEADER_TIMEOUT)
            .max_buf_size(HEAD_BYTES_MAX);
        let stream = TokioIo::new(WriteTimeout::new(stream));
        tokio::select! {
            result = http.serve_connection(stream, service) => if let Err(error) = result {
                tracing::debug!("HTTP connection from {from} closed: {error}");
            },
            () = lease.evicted() => {
                plane_limits.log_throttle.warn(format_args!(
                    "closing idle connection from {from}: connection limit reached"
                ));
            }
        }
    }
}

async fn handle(
    routes: &TowerToHyperService<Router>,
    plane_limits: &PlaneLimits,
    request: Request<Incoming>,
) -> Response {
    let (request, _reservation) = match buffer_body(request, &plane_limits.requests.budget).await {
        Ok(buffered) => buffered,
        Err(rejection) => return rejection,
    };
    let response = match routes.call(request).await {
        Ok(response) => response,
        Err(never) => match never {},
    };
    track_response(response, &plane_limits.responses).await
}

/// Buffers the request body, reserving memory for it if it is large.
async fn buffer_body(
    request: Request<Incoming>,
    budget: &Arc<Budget>,
) -> Result<(Request<Body>, Option<Reservation>), Response> {
    let (parts, body) = request.into_parts();
    if body.is_end_stream() {
        return Ok((Request::from_parts(parts, Body::empty()), None));
    }
    let size_hint = body.size_hint().upper().unwrap_or(BODY_BYTES_MAX as u64);
    let size = usize::try_from(size_hint).unwrap_or(usize::MAX);
    if size > BODY_BYTES_MAX {
        let message = format!("the request body exceeds {BODY_BYTES_MAX} bytes");
        return Err(rejection(StatusCode::PAYLOAD_TOO_LARGE, &message));
    }
    let mut reservation = None;
    if size > SMALL_BYTES {
        let no_memory = || rejection(StatusCode::SERVICE_UNAVAILABLE, "memory limit reached");
        reservation = Some(
            budget
                .reserve(size, BODY_TIMEOUT)
                .await
                .ok_or_else(no_memory)?,
        );
    }
    let lease = reservation.is_some().then(|| budget.lease(size));
    let reading = timeout(BODY_TIMEOUT, to_bytes(Body::new(body), BODY_BYTES_MAX));
    let read = tokio::select! {
        read = reading => read,
        () = evicted(lease.as_ref()) => {
            return Err(rejection(StatusCode::REQUEST_TIMEOUT, "evicted a stalled request"));
        }
    };
    match read {
        Ok(Ok(bytes)) => Ok((Request::from_parts(parts, Body::from(bytes)), reservation)),
        Ok(Err(error)) => Err(rejection(StatusCode::BAD_REQUEST, &error.to_string())),
        Err(_) => Err(rejection(
            StatusCode::REQUEST_TIMEOUT,
            "timed out reading the request body",
        )),
    }
}

/// Charges a large response to `budget` until it has been written.
async fn track_response(response: Response, budget: &Arc<Budget>) -> Response {
    let size = response.body().size_hint().lower();
    if size <= SMALL_BYTES as u64 {
        return response;
    }
    let (parts, body) = response.into_parts();
    match to_bytes(body, usize::MAX).await {
        Ok(bytes) => {
            let bytes = budget.reserve_unchecked(bytes.len()).attach_to(bytes);
            Response::from_parts(parts, Body::from(bytes))
        }
        Err(error) => rejection(StatusCode::INTERNAL_SERVER_ERROR, &error.to_string()),
    }
}

/// Builds the error response for a rejected request.
pub fn rejection(status: StatusCode, message: &str) -> Response {
    // `certain` means that the request was definitely not applied.
    let body = json!({ "error": message, "certain": true });
    (status, Json(body)).into_response()
}
