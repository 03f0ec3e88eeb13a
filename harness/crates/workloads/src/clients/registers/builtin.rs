//! Client for the built-in broker's key-value API (JSON over HTTP). Any node accepts requests.

use bytes::BytesMut;
use serde_json::{Value as Json, json};

use super::http::{self, percent_encode};
use super::{OpKind, Progress, Protocol, RegisterOp, RegisterRequest, RegisterResponse};

/// Protocol state for one connection to a built-in broker.
pub struct Builtin {
    topic: String,
    pending: OpKind,
}

impl Builtin {
    pub fn new(topic: &str) -> Builtin {
        Builtin {
            topic: percent_encode(topic),
            pending: OpKind::Role,
        }
    }
}

impl Protocol for Builtin {
    fn encode(&mut self, request: &RegisterRequest) -> Vec<u8> {
        self.pending = OpKind::from_op(&request.op);
        let path = format!("/registers/{}/{}", self.topic, percent_encode(&request.key));
        match &request.op {
            RegisterOp::Read(level) => http::request("GET", &format!("{path}?read={level}"), None),
            RegisterOp::Write { value, context } => {
                let mut body = json!({ "value": value });
                if let Some(context) = context {
                    body["context"] = json!(context);
                }
                http::request("PUT", &path, Some(&body))
            }
            RegisterOp::Cas { from, to } => {
                let body = json!({ "value": to, "if": from });
                http::request("PUT", &path, Some(&body))
            }
            // The topic is created through the Kafka protocol.
            RegisterOp::Create { .. } | RegisterOp::Role => {
                http::request("GET", &format!("/registers/{}?role", self.topic), None)
            }
        }
    }

    fn decode(&mut self, received: &mut BytesMut) -> Result<Progress, String> {
        let Some(response) = http::response(received)? else {
            return Ok(Progress::Incomplete);
        };
        let body = response.json()?;
        Ok(Progress::Response(self.interpret(response.status, &body)))
    }
}

impl Builtin {
    fn interpret(&self, status: u16, body: &Json) -> RegisterResponse {
        let text = |name: &str| body[name].as_str().map(str::to_owned);
        let (version, context) = (body["version"].as_u64(), text("context"));
        match (status, self.pending) {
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
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::registers::ReadLevel;

    fn respond(op: RegisterOp, status: &str, body: &str) -> RegisterResponse {
        let mut protocol = Builtin::new("registers");
        let key = "k".to_owned();
        protocol.encode(&RegisterRequest { key, op });
        let length = body.len();
        let text = format!("HTTP/1.1 {status}\r\ncontent-length: {length}\r\n\r\n{body}");
        match protocol.decode(&mut BytesMut::from(&text[..])) {
            Ok(Progress::Response(response)) => response,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn decodes_conflicts_and_definite_errors() {
        let cas = || RegisterOp::Cas {
            from: "1".into(),
            to: "2".into(),
        };
        assert_eq!(
            respond(cas(), "409 Conflict", "{}"),
            RegisterResponse::Mismatch
        );
        let refused = respond(cas(), "503 X", r#"{"error":"no leader","certain":true}"#);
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
        let role = respond(RegisterOp::Role, "200 OK", r#"{"leads":true,"epoch":7}"#);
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
        let read = respond(RegisterOp::Read(ReadLevel::Newest), "200 OK", body);
        let expected = RegisterResponse::Read {
            values: vec!["1".into(), "2".into()],
            version: None,
            context: Some("n1:2".into()),
        };
        assert_eq!(read, expected);
    }
}
