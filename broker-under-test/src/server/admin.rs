//! The admin HTTP API: health, resource usage, replica state, paginated records, and `/hold`, which
//! stops a follower from fetching past an offset.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::rejection::JsonRejection;
use axum::extract::{DefaultBodyLimit, Path, Query, Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response as HttpResponse};
use axum::routing::{get, post};
use axum::{Json, Router};
use bytes::Bytes;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::access::AccessPolicy;
use super::budget::Reservation;
use super::clients::accept;
use super::core_handle::CoreHandle;
use super::guards::{ConnectionPermit, ReplyChannel};
use super::http::{HttpService, LocalIp};
use super::limits::Plane;
use super::registry::{ConnectionCommand, ConnectionRegistry};
use super::resources::Resources;
use crate::core::errors::ErrorCode;
use crate::core::ids::TopicPartition;
use crate::core::io::Input;
use crate::core::messages::{self, AdminRequest, AdminResponse, Response};
use crate::record::batch::{self, RecordReader};

/// Maximum size of a request body.
const BODY_BYTES_MAX: usize = 16 << 10;
/// Approximate number of log bytes read per page.
const READ_BYTES_MAX: u32 = 1 << 20;
/// Maximum number of records per page.
const RECORDS_MAX: usize = 1_000;
/// A page ends once its record values reach this size.
const VALUE_BYTES_MAX: usize = 1 << 20;
/// Maximum time to wait for response memory.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone)]
struct Admin {
    core: CoreHandle,
    registry: Arc<ConnectionRegistry>,
}

/// Accepts and serves admin connections until the task is canceled.
pub async fn serve(
    listener: TcpListener,
    access: AccessPolicy,
    core: CoreHandle,
    registry: Arc<ConnectionRegistry>,
) {
    let http_service = http_service(access, core, Arc::clone(&registry));
    loop {
        let (stream, from) = accept(&listener).await;
        let Some(permit) = ConnectionPermit::acquire(&registry, Plane::Admin) else {
            let log_throttle = &registry.plane_limits(Plane::Admin).log_throttle;
            log_throttle.warn(format_args!(
                "too many connections to the admin port: rejecting {from}"
            ));
            continue;
        };
        let http_service = http_service.clone();
        let local_ip = LocalIp::from_stream(&stream);
        tokio::spawn(async move { http_service.serve(stream, local_ip, from, permit).await });
    }
}

/// Builds the admin routes with access control.
pub(super) fn http_service(
    access: AccessPolicy,
    core: CoreHandle,
    registry: Arc<ConnectionRegistry>,
) -> HttpService {
    let admin = Admin {
        core,
        registry: Arc::clone(&registry),
    };
    let routes = Router::new()
        .route("/health", get(health))
        .route("/resources", get(resources))
        .route("/replicas", get(replicas))
        .route("/replicas/{topic}/{partition}/records", get(records))
        .route("/hold", post(hold))
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .with_state(admin)
        .layer(from_fn_with_state(Arc::new(access), authorize));
    HttpService::new(routes, registry, Plane::Admin)
}

async fn authorize(
    State(access): State<Arc<AccessPolicy>>,
    request: Request,
    next: Next,
) -> HttpResponse {
    let local_ip = request
        .extensions()
        .get::<LocalIp>()
        .map(|local_ip| local_ip.0);
    match access.check(request.method(), request.headers(), local_ip) {
        Ok(()) => next.run(request).await,
        Err((status, message)) => error_response(status, &message),
    }
}

impl Admin {
    async fn call_core(&self, request: AdminRequest) -> Result<AdminResponse, HttpResponse> {
        let unavailable = |message: &str| error_response(StatusCode::SERVICE_UNAVAILABLE, message);
        let mut channel = ReplyChannel::open(&self.registry, &self.core);
        self.core.send(Input::Request {
            conn: channel.conn,
            id: 1,
            body: messages::Request::Admin(request),
        });
        match channel.replies.recv().await {
            Some(ConnectionCommand::Reply(
                _,
                Some(Response::Admin(AdminResponse::Failed(error))),
            )) => {
                let status = match error {
                    ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::NOT_LEADER_OR_FOLLOWER => {
                        StatusCode::NOT_FOUND
                    }
                    _ => StatusCode::CONFLICT,
                };
                Err(error_response(status, &error.to_string()))
            }
            Some(ConnectionCommand::Reply(_, Some(Response::Admin(response)))) => Ok(response),
            _ => Err(unavailable("the node is stopping")),
        }
    }

    /// Reserves half of the response budget, so that large responses are built one at a time.
    async fn reserve_response_memory(&self) -> Result<Reservation, HttpResponse> {
        let responses = &self.registry.plane_limits(Plane::Admin).responses;
        let reservation = responses
            .reserve(responses.limit() / 2, MEMORY_TIMEOUT)
            .await;
        reservation
            .ok_or_else(|| error_response(StatusCode::SERVICE_UNAVAILABLE, "memory limit reached"))
    }
}

fn error_response(status: StatusCode, message: &str) -> HttpResponse {
    (status, Json(json!({ "error": message }))).into_response()
}

fn unexpected_response() -> HttpResponse {
    let status = StatusCode::INTERNAL_SERVER_ERROR;
    error_response(status, "unexpected response type")
}

async fn health(State(admin): State<Admin>) -> Result<HttpResponse, HttpResponse> {
    match admin.call_core(AdminRequest::Health).await? {
        AdminResponse::Health(health) => Ok(Json(health).into_response()),
        _ => Err(unexpected_response()),
    }
}

/// Reports resource usage. This bypasses the core, so it works under overload.
async fn resources(State(admin): State<Admin>) -> Json<Resources> {
    Json(Resources::now(admin.registry.usage()))
}

async fn replicas(State(admin): State<Admin>) -> Result<HttpResponse, HttpResponse> {
    let _reservation = admin.reserve_response_memory().await?;
    match admin.call_core(AdminRequest::Replicas).await? {
        AdminResponse::Replicas(states) => Ok(Json(states).into_response()),
        _ => Err(unexpected_response()),
    }
}

/// Query parameters that select a page of records.
#[derive(Deserialize)]
struct PageQuery {
    #[serde(default)]
    from: i64,
    #[serde(default = "default_page_size")]
    max: usize,
}

fn default_page_size() -> usize {
    RECORDS_MAX
}

async fn records(
    State(admin): State<Admin>,
    Path((topic, partition)): Path<(String, i32)>,
    Query(query): Query<PageQuery>,
) -> Result<HttpResponse, HttpResponse> {
    let _reservation = admin.reserve_response_memory().await?;
    let request = AdminRequest::Records {
        tp: TopicPartition::new(&topic, partition),
        from: query.from,
        max_bytes: READ_BYTES_MAX,
    };
    match admin.call_core(request).await? {
        AdminResponse::Records { batches, leo, hw } => {
            let (records, next) = page(&batches, &query);
            let next = (next < leo).then_some(next);
            Ok(
                Json(json!({ "records": records, "leo": leo, "hw": hw, "next": next }))
                    .into_response(),
            )
        }
        _ => Err(unexpected_response()),
    }
}

/// Returns one page of records and the offset at which the next page starts.
fn page(batches: &Bytes, query: &PageQuery) -> (Vec<Value>, i64) {
    let max = query.max.min(RECORDS_MAX);
    let (mut records, mut bytes, mut next) = (Vec::new(), 0, query.from);
    for (header, batch) in batch::batches(batches).flatten() {
        let payload = batch.slice(batch::HEADER_BYTES..);
        // Compressed batches are skipped.
        let batch_records = (!header.is_compressed())
            .then(|| RecordReader::new(payload, header.base_offset))
            .into_iter()
            .flatten();
        for record in batch_records.filter(|record| record.offset >= query.from) {
            if records.len() >= max || bytes >= VALUE_BYTES_MAX {
                return (records, record.offset);
            }
            let value = record.value.map(|value| {
                bytes += value.len();
                String::from_utf8_lossy(&value).into_owned()
            });
            let epoch = header.leader_epoch;
            records.push(json!({ "offset": record.offset, "epoch": epoch, "value": value }));
        }
        next = header.last_offset() + 1;
    }
    (records, next)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct HoldBody {
    topic: String,
    partition: i32,
    fetch_until: Option<i64>,
}

async fn hold(
    State(admin): State<Admin>,
    body: Result<Json<HoldBody>, JsonRejection>,
) -> HttpResponse {
    let Json(body) = match body {
        Ok(body) => body,
        Err(error) => return error_response(error.status(), &error.body_text()),
    };
    let request = AdminRequest::Hold {
        tp: TopicPartition::new(&body.topic, body.partition),
        fetch_until: body.fetch_until,
    };
    match admin.call_core(request).await {
        Ok(_) => Json(json!({})).into_response(),
        Err(response) => response,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::batch::{BatchBuilder, stamp};

    #[test]
    fn record_pages_are_bounded_and_contiguous() {
        let value = vec![b'x'; 1_000];
        let batch = |n: i64| {
            let values = [&value[..]; 300];
            stamp(&BatchBuilder::plain(0).build(&values), n * 300, 1)
        };
        let batches = Bytes::from((0..5).map(batch).collect::<Vec<_>>().concat());
        let (mut from, mut pages, mut seen) = (0, 0, Vec::new());
        while from < 1_500 {
            let max = usize::MAX;
            let (records, next) = page(&batches, &PageQuery { from, max });
            assert!((1..=RECORDS_MAX).contains(&records.len()));
            seen.extend(
                records
                    .into_iter()
                    .filter_map(|record| record["offset"].as_i64()),
            );
            (from, pages) = (next, pages + 1);
        }
        assert_eq!(pages, 2);
        assert_eq!(seen, (0..1_500).collect::<Vec<_>>());
    }
}
