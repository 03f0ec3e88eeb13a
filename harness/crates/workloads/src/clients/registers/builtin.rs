//! Client for the built-in broker's key-value API (JSON over HTTP). Any node accepts requests.

use bytes::Bytes;
use hyper::Request;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value as Json, json};

use super::http::{HttpApi, json_request};
use super::{OpKind, RegisterOp, RegisterRequest, RegisterResponse};

/// The characters that are percent-encoded in a segment of a path.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// Protocol state for one connection to a built-in broker.
pub struct Builtin {
    topic: String,
    pending: OpKind,
}

impl Builtin {
    pub fn new(topic: &str) -> Builtin {
        Builtin {
            topic: utf8_percent_encode(topic, RESERVED).to_string(),
            pending: OpKind::Role,
        }
    }
}

impl HttpApi for Builtin {
    fn encode(&mut self, request: &RegisterRequest) -> hyper::http::Result<Request<Bytes>> {
        self.pending = OpKind::from_op(&request.op);
        let key = utf8_percent_encode(&request.key, RESERVED);
        let path = format!("/registers/{}/{key}", self.topic);
        let get = |path: String| json_request(Request::get(path), None);
        match &request.op {
            RegisterOp::Read(level) => get(format!("{path}?read={level}")),
            RegisterOp::Write { value, context } => {
                let mut body = json!({ "value": value });
                if let Some(context) = context {
                    body["context"] = json!(context);
                }
                json_request(Request::put(path), Some(&body))
            }
            RegisterOp::Cas { from, to } => {
                let body = json!({ "value": to, "if": from });
                json_request(Request::put(path), Some(&body))
            }
            // The topic is created through the Kafka protocol.
            RegisterOp::Create { .. } | RegisterOp::Role => {
                get(format!("/registers/{}?role", self.topic))
            }
        }
    }

    fn interpret(&self, status: u16, body: &Json) -> anyhow::Result<RegisterResponse> {
        let text = |name: &str| body[name].as_str().map(str::to_owned);
        let (version, context) = (body["version"].as_u64(), text("context"));
        Ok(match (status, self.pending) {
            (200, OpKind::Role) => RegisterResponse::Role {
                is_leader: body["leads"].as_bool().unwrap_or(false),
                epoch: body["epoch"].as_u64(),
            },
            (200, OpKind::Read) => {
                let values = body["values"].as_array().into_iter().flatten();
                let values = values.filter_map(|value| value.as_str().map(str::to_owned));
                RegisterResponse::Read {
                    values: values.collect(),
                    version,
                    context,
                }
            }
            (200, _) => RegisterResponse::Written { version, context },
            (409, _) => RegisterResponse::Mismatch,
            _ => RegisterResponse::Error {
                is_definite: body["certain"].as_bool().unwrap_or(false),
                reason: text("error").unwrap_or_else(|| format!("status {status}")),
            },
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::registers::ReadLevel;

    fn respond(op: RegisterOp, status: u16, body: &str) -> RegisterResponse {
        let mut api = Builtin::new("registers");
        let key = "k".to_owned();
        api.encode(&RegisterRequest { key, op }).unwrap();
        api.decode(status, body.as_bytes()).unwrap()
    }

    #[test]
    fn percent_encodes_path_segments() {
        let request = RegisterRequest {
            key: "a/b c".to_owned(),
            op: RegisterOp::Read(ReadLevel::Newest),
        };
        let request = Builtin::new("k-7").encode(&request).unwrap();
        assert_eq!(request.uri().path(), "/registers/k-7/a%2Fb%20c");
    }

    #[test]
    fn decodes_conflicts_and_definite_errors() {
        let cas = || RegisterOp::Cas {
            from: "1".into(),
            to: "2".into(),
        };
        assert_eq!(respond(cas(), 409, "{}"), RegisterResponse::Mismatch);
        let refused = respond(cas(), 503, r#"{"error":"no leader","certain":true}"#);
        let reason = "no leader".to_owned();
        assert_eq!(
            refused,
            RegisterResponse::Error {
                is_definite: true,
                reason
            }
        );
    }

    #[test]
    fn decodes_role_and_epoch() {
        let role = respond(RegisterOp::Role, 200, r#"{"leads":true,"epoch":7}"#);
        let epoch = Some(7);
        assert_eq!(
            role,
            RegisterResponse::Role {
                is_leader: true,
                epoch
            }
        );
    }

    #[test]
    fn decodes_siblings_and_their_context() {
        let body = r#"{"values":["1","2"],"context":"n1:2"}"#;
        let read = respond(RegisterOp::Read(ReadLevel::Newest), 200, body);
        let expected = RegisterResponse::Read {
            values: vec!["1".into(), "2".into()],
            version: None,
            context: Some("n1:2".into()),
        };
        assert_eq!(read, expected);
    }
}
