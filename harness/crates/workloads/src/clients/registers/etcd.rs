//! Client for etcd v3 through its gRPC JSON gateway.
//!
//! Any member accepts requests, and everything except a local read requires a quorum. Versions are
//! store-wide revisions.

use anyhow::Context;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use hyper::Request;
use serde_json::{Value as Json, json};

use super::http::{HttpApi, json_request};
use super::{OpKind, ReadLevel, RegisterOp, RegisterRequest, RegisterResponse};

/// The header that makes a member without a leader reject a request at once instead of waiting.
const REQUIRE_LEADER: &str = "grpc-metadata-hasleader";
/// Errors that etcd returns only before it proposes the request to Raft.
const NEVER_PROPOSED: [&str; 3] = [
    "etcdserver: no leader",
    "etcdserver: too many requests",
    "etcdserver: request is too large",
];
/// The gRPC status of a request that failed validation.
const INVALID_ARGUMENT: u64 = 3;

/// Protocol state for one connection to an etcd member.
pub struct Etcd {
    prefix: String,
    pending: OpKind,
}

impl Etcd {
    pub fn new(topic: &str) -> Etcd {
        Etcd {
            prefix: topic.to_owned(),
            pending: OpKind::Role,
        }
    }

    fn classify_error(&self, status: u16, body: &Json) -> RegisterResponse {
        let error = body["error"].as_str().or(body["message"].as_str());
        let is_definite = self.pending.is_read_only()
            || body["code"].as_u64() == Some(INVALID_ARGUMENT)
            || error.is_some_and(|error| NEVER_PROPOSED.contains(&error));
        let reason = error.map_or_else(|| format!("status {status}"), str::to_owned);
        RegisterResponse::error(is_definite, reason)
    }
}

impl HttpApi for Etcd {
    fn encode(&mut self, request: &RegisterRequest) -> hyper::http::Result<Request<Bytes>> {
        self.pending = OpKind::from_op(&request.op);
        let key = STANDARD.encode(format!("{}/{}", self.prefix, request.key));
        let post = |path: &str, body: &Json| {
            json_request(
                Request::post(path).header(REQUIRE_LEADER, "true"),
                Some(body),
            )
        };
        match &request.op {
            RegisterOp::Read(ReadLevel::Local) => {
                let body = json!({ "key": key, "serializable": true });
                json_request(Request::post("/v3/kv/range"), Some(&body))
            }
            // There is nothing to create. A linearizable read confirms that a quorum is up.
            RegisterOp::Create { .. } | RegisterOp::Read(ReadLevel::Newest) => {
                post("/v3/kv/range", &json!({ "key": key }))
            }
            RegisterOp::Write { value, .. } => {
                let value = STANDARD.encode(value);
                post("/v3/kv/put", &json!({ "key": key, "value": value }))
            }
            RegisterOp::Cas { from, to } => {
                let (from, to) = (STANDARD.encode(from), STANDARD.encode(to));
                let compare =
                    json!({ "key": key, "target": "VALUE", "result": "EQUAL", "value": from });
                let put = json!({ "requestPut": { "key": key, "value": to } });
                post(
                    "/v3/kv/txn",
                    &json!({ "compare": [compare], "success": [put] }),
                )
            }
            RegisterOp::Role => {
                json_request(Request::post("/v3/maintenance/status"), Some(&json!({})))
            }
        }
    }

    fn interpret(&self, status: u16, body: &Json) -> anyhow::Result<RegisterResponse> {
        if status != 200 {
            return Ok(self.classify_error(status, body));
        }
        let header = &body["header"];
        let revision = || RegisterResponse::written(number(&header["revision"]));
        Ok(match self.pending {
            OpKind::Create => RegisterResponse::written(None),
            OpKind::Write => revision(),
            // The gateway omits fields that are false.
            OpKind::Cas if body["succeeded"].as_bool() == Some(true) => revision(),
            OpKind::Cas => RegisterResponse::Mismatch,
            OpKind::Read => read(&body["kvs"][0])?,
            OpKind::Role => RegisterResponse::Role {
                is_leader: body["leader"].is_string() && body["leader"] == header["member_id"],
                epoch: number(&body["raftTerm"]),
            },
        })
    }
}

/// Decodes the result of a single-key range request. A missing key has no values.
fn read(found: &Json) -> anyhow::Result<RegisterResponse> {
    let value = found["value"].as_str().map(|value| {
        let bytes = STANDARD.decode(value).ok();
        let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
        text.with_context(|| format!("value is not base64-encoded UTF-8: {value}"))
    });
    let version = number(&found["mod_revision"]);
    Ok(RegisterResponse::read(value.transpose()?, version))
}

/// Parses a 64-bit integer, which the gateway encodes as a JSON string.
fn number(value: &Json) -> Option<u64> {
    value.as_u64().or_else(|| value.as_str()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encode(etcd: &mut Etcd, op: RegisterOp) -> Request<Bytes> {
        let key = "k".to_owned();
        etcd.encode(&RegisterRequest { key, op }).unwrap()
    }

    fn respond(op: RegisterOp, status: u16, body: &str) -> RegisterResponse {
        let mut etcd = Etcd::new("log");
        encode(&mut etcd, op);
        etcd.decode(status, body.as_bytes()).unwrap()
    }

    fn write() -> RegisterOp {
        let (value, context) = ("1".to_owned(), None);
        RegisterOp::Write { value, context }
    }

    fn cas() -> RegisterOp {
        let (from, to) = ("1".to_owned(), "2".to_owned());
        RegisterOp::Cas { from, to }
    }

    #[test]
    fn only_local_reads_work_without_a_leader() {
        let mut etcd = Etcd::new("log");
        let local = encode(&mut etcd, RegisterOp::Read(ReadLevel::Local));
        assert_eq!(local.body(), r#"{"key":"bG9nL2s=","serializable":true}"#);
        assert!(!local.headers().contains_key(REQUIRE_LEADER), "{local:?}");
        for op in [RegisterOp::Read(ReadLevel::Newest), write(), cas()] {
            let request = encode(&mut etcd, op);
            assert_eq!(request.headers()["grpc-metadata-hasleader"], "true");
        }
    }

    #[test]
    fn read_returns_value_and_mod_revision() {
        let body = r#"{"header":{"revision":"9"},"kvs":[{"key":"bG9nL2s=","create_revision":"2","mod_revision":"3","version":"2","value":"MQ=="}],"count":"1"}"#;
        let found = respond(RegisterOp::Read(ReadLevel::Newest), 200, body);
        let response = |values: &[&str], version| RegisterResponse::Read {
            values: values.iter().map(|value| (*value).to_owned()).collect(),
            version,
            context: None,
        };
        assert_eq!(found, response(&["1"], Some(3)));
        let body = r#"{"header":{"revision":"9"}}"#;
        let found = respond(RegisterOp::Read(ReadLevel::Newest), 200, body);
        assert_eq!(found, response(&[], None));
    }

    #[test]
    fn cas_without_the_succeeded_field_is_a_mismatch() {
        let done = r#"{"header":{"revision":"4"},"succeeded":true,"responses":[{"response_put":{"header":{"revision":"4"}}}]}"#;
        let (version, context) = (Some(4), None);
        assert_eq!(
            respond(cas(), 200, done),
            RegisterResponse::Written { version, context }
        );
        let mismatch = r#"{"header":{"revision":"4"}}"#;
        assert_eq!(respond(cas(), 200, mismatch), RegisterResponse::Mismatch);
    }

    #[test]
    fn timeout_is_indefinite_and_no_leader_is_definite() {
        for (reason, is_definite) in [("request timed out", false), ("no leader", true)] {
            let reason = format!("etcdserver: {reason}");
            let body = format!(r#"{{"error":"{reason}","message":"{reason}","code":14}}"#);
            let refused = respond(write(), 503, &body);
            assert_eq!(
                refused,
                RegisterResponse::Error {
                    is_definite,
                    reason
                }
            );
        }
    }

    #[test]
    fn member_is_leader_if_its_status_names_itself() {
        for (leader, is_leader) in [
            (r#""leader":"7","#, true),
            (r#""leader":"8","#, false),
            ("", false),
        ] {
            let body = format!(r#"{{"header":{{"member_id":"7"}},{leader}"raftTerm":"2"}}"#);
            let epoch = Some(2);
            let role = respond(RegisterOp::Role, 200, &body);
            assert_eq!(role, RegisterResponse::Role { is_leader, epoch });
        }
    }
}
