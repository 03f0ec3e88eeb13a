//! Client for Redis 7.0 and later with primary-replica replication.
//!
//! Writes are acknowledged before replication unless the client uses `WAIT`. After a failover, the
//! old primary accepts writes until it is reconfigured.

mod resp;

use anyhow::{Result, anyhow, bail};
use bytes::BytesMut;
use redis_protocol::resp2::types::OwnedFrame as Frame;

use self::resp::command;
use super::{
    OpKind, Progress, Protocol, ReadLevel, RegisterOp, RegisterRequest, RegisterResponse,
    RegisterSettings,
};

/// A replica rejects a script that has a shebang but no `no-writes` flag. This script and [`CAS`]
/// therefore run only on a primary.
const READ: &str = "#!lua\nreturn redis.call('GET', KEYS[1])";
const CAS: &str = "#!lua\n\
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end\n\
    redis.call('SET', KEYS[1], ARGV[2])\n\
    return 1";
/// The timeout of `WAIT`, chosen to be shorter than the client's request timeout.
const WAIT_MS: &str = "1000";
/// Prefixes of errors that Redis returns without executing the command.
const DEFINITE_ERRORS: [&str; 8] = [
    "NOREPLICAS",
    "LOADING",
    "MISCONF",
    "OOM",
    "BUSY",
    "MASTERDOWN",
    "NOAUTH",
    "NOPERM",
];

/// Protocol state for one connection to a Redis server.
pub struct Redis {
    prefix: String,
    /// Replicas that must have a write before it counts as acknowledged.
    wait_for: u16,
    pending: OpKind,
    /// The number of replicas that must be connected before setup succeeds.
    replicas: usize,
    /// The result of a write while the reply to its `WAIT` is pending.
    written: Option<RegisterResponse>,
}

impl Redis {
    pub fn new(settings: &RegisterSettings) -> Redis {
        Redis {
            prefix: settings.topic.clone(),
            wait_for: settings.wait_for_replicas,
            pending: OpKind::Role,
            replicas: 0,
            written: None,
        }
    }

    fn waits(&self) -> bool {
        self.wait_for > 0 && matches!(self.pending, OpKind::Write | OpKind::Cas)
    }

    fn interpret(&self, reply: Frame) -> Result<RegisterResponse> {
        let written = RegisterResponse::written(None);
        Ok(match (self.pending, reply) {
            (_, Frame::Error(reason)) => self.classify_error(reason),
            (OpKind::Read, Frame::BulkString(value)) => {
                let value = String::from_utf8(value).map_err(|_| anyhow!("value is not UTF-8"))?;
                RegisterResponse::read(Some(value), None)
            }
            (OpKind::Read, Frame::Null) => RegisterResponse::read(None, None),
            (OpKind::Write, Frame::SimpleString(status)) if status == b"OK" => written,
            (OpKind::Cas, Frame::Integer(1)) => written,
            (OpKind::Cas, Frame::Integer(0)) => RegisterResponse::Mismatch,
            (OpKind::Role | OpKind::Create, Frame::Array(role)) => self.role(&role),
            (op, _) => bail!("unexpected reply to {op:?}"),
        })
    }

    /// Interprets a `ROLE` reply. A primary sends `master`, its offset and its connected replicas.
    fn role(&self, role: &[Frame]) -> RegisterResponse {
        let is_leader = matches!(role.first(), Some(Frame::BulkString(name)) if name == b"master");
        let connected = match role.get(2) {
            Some(Frame::Array(replicas)) => replicas.len(),
            _ => 0,
        };
        match self.pending {
            OpKind::Create if !is_leader => {
                RegisterResponse::NotLeader("the server is a replica".to_owned())
            }
            OpKind::Create if connected < self.replicas => RegisterResponse::Error {
                is_definite: true,
                reason: format!("{connected} of {} replicas are connected", self.replicas),
            },
            OpKind::Create => RegisterResponse::written(None),
            _ => RegisterResponse::Role {
                is_leader,
                epoch: None,
            },
        }
    }

    fn classify_error(&self, reason: String) -> RegisterResponse {
        let word = reason.split(' ').next().unwrap_or_default();
        if word == "READONLY" {
            return RegisterResponse::NotLeader(reason);
        }
        let is_definite = self.pending.is_read_only() || DEFINITE_ERRORS.contains(&word);
        RegisterResponse::error(is_definite, reason)
    }

    /// Combines the result of a write with the reply to its `WAIT`.
    fn after_wait(&self, written: RegisterResponse, replicas: &Frame) -> RegisterResponse {
        if !matches!(written, RegisterResponse::Written { .. }) {
            return written;
        }
        let acked = match replicas {
            Frame::Integer(count) => *count,
            _ => 0,
        };
        if acked >= i64::from(self.wait_for) {
            return written;
        }
        RegisterResponse::Error {
            is_definite: false,
            reason: format!(
                "written, but only {acked} of {} replicas have it",
                self.wait_for
            ),
        }
    }
}

impl Protocol for Redis {
    fn handshake(&mut self) -> Option<Vec<u8>> {
        self.written = None;
        None
    }

    fn encode(&mut self, request: &RegisterRequest) -> Vec<u8> {
        self.pending = OpKind::from_op(&request.op);
        self.written = None;
        let key = format!("{}:{}", self.prefix, request.key);
        let mut bytes = match &request.op {
            RegisterOp::Read(ReadLevel::Local) => command(&["GET", &key]),
            RegisterOp::Read(ReadLevel::Newest) => command(&["EVAL", READ, "1", &key]),
            RegisterOp::Write { value, .. } => command(&["SET", &key, value]),
            RegisterOp::Cas { from, to } => command(&["EVAL", CAS, "1", &key, from, to]),
            RegisterOp::Create { replicas } => {
                self.replicas = usize::from(replicas.saturating_sub(1));
                command(&["ROLE"])
            }
            RegisterOp::Role => command(&["ROLE"]),
        };
        if self.waits() {
            bytes.extend(command(&["WAIT", &self.wait_for.to_string(), WAIT_MS]));
        }
        bytes
    }

    fn decode(&mut self, received: &mut BytesMut) -> Result<Progress> {
        while let Some(reply) = resp::reply(received)? {
            let response = match self.written.take() {
                Some(written) => self.after_wait(written, &reply),
                None => {
                    let response = self.interpret(reply)?;
                    if self.waits() {
                        self.written = Some(response);
                        continue;
                    }
                    response
                }
            };
            return Ok(Progress::Response(response));
        }
        Ok(Progress::Incomplete)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn respond(wait_for_replicas: u16, op: RegisterOp, replies: &str) -> RegisterResponse {
        let mut redis = Redis::new(&RegisterSettings {
            wait_for_replicas,
            ..RegisterSettings::new("log")
        });
        let key = "k".to_owned();
        redis.encode(&RegisterRequest { key, op });
        match redis.decode(&mut BytesMut::from(replies)) {
            Ok(Progress::Response(response)) => response,
            other => panic!("{other:?}"),
        }
    }

    fn write() -> RegisterOp {
        let (value, context) = ("1".to_owned(), None);
        RegisterOp::Write { value, context }
    }

    fn written() -> RegisterResponse {
        let (version, context) = (None, None);
        RegisterResponse::Written { version, context }
    }

    #[test]
    fn write_sets_the_prefixed_key() {
        let mut redis = Redis::new(&RegisterSettings::new("log"));
        let (key, op) = ("k".to_owned(), write());
        let bytes = redis.encode(&RegisterRequest { key, op });
        assert_eq!(bytes, b"*3\r\n$3\r\nSET\r\n$5\r\nlog:k\r\n$1\r\n1\r\n");
        assert_eq!(respond(0, write(), "+OK\r\n"), written());
    }

    #[test]
    fn under_replicated_write_is_indefinite() {
        assert_eq!(respond(1, write(), "+OK\r\n:2\r\n"), written());
        let refused = respond(2, write(), "+OK\r\n:1\r\n");
        assert!(
            matches!(
                refused,
                RegisterResponse::Error {
                    is_definite: false,
                    ..
                }
            ),
            "{refused:?}"
        );
    }

    #[test]
    fn replica_rejects_writes_and_primary_reads() {
        let replies = "-READONLY You can't write against a read only replica.\r\n\
                       -ERR WAIT cannot be used with replica instances.\r\n";
        assert!(matches!(
            respond(1, write(), replies),
            RegisterResponse::NotLeader(_)
        ));
        let newest = RegisterOp::Read(ReadLevel::Newest);
        assert!(matches!(
            respond(0, newest, replies),
            RegisterResponse::NotLeader(_)
        ));
    }

    #[test]
    fn only_errors_before_execution_are_definite() {
        for (error, expected) in [
            ("NOREPLICAS Not enough good replicas", true),
            ("ERR odd", false),
        ] {
            let refused = respond(0, write(), &format!("-{error}\r\n"));
            let (is_definite, reason) = (expected, error.to_owned());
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
    fn cas_reports_whether_it_was_applied() {
        let cas = || RegisterOp::Cas {
            from: "1".to_owned(),
            to: "2".to_owned(),
        };
        assert_eq!(respond(0, cas(), ":1\r\n"), written());
        assert_eq!(respond(0, cas(), ":0\r\n"), RegisterResponse::Mismatch);
    }

    #[test]
    fn reads_present_and_missing_keys() {
        let get = || RegisterOp::Read(ReadLevel::Local);
        assert_eq!(
            respond(0, get(), "$2\r\n17\r\n"),
            RegisterResponse::read(Some("17".to_owned()), None)
        );
        assert_eq!(
            respond(0, get(), "$-1\r\n"),
            RegisterResponse::read(None, None)
        );
    }

    #[test]
    fn create_waits_for_connected_replicas() {
        let primary = "*3\r\n$6\r\nmaster\r\n:14\r\n*1\r\n\
                       *3\r\n$9\r\n127.0.0.2\r\n$4\r\n6379\r\n$2\r\n14\r\n";
        let replica = "*5\r\n$5\r\nslave\r\n$9\r\n127.0.0.1\r\n:6379\r\n$9\r\nconnected\r\n:14\r\n";
        let role = |is_leader| RegisterResponse::Role {
            is_leader,
            epoch: None,
        };
        assert_eq!(respond(0, RegisterOp::Role, primary), role(true));
        assert_eq!(respond(0, RegisterOp::Role, replica), role(false));
        assert_eq!(
            respond(0, RegisterOp::Create { replicas: 2 }, primary),
            written()
        );
        let early = respond(0, RegisterOp::Create { replicas: 3 }, primary);
        assert!(
            matches!(
                early,
                RegisterResponse::Error {
                    is_definite: true,
                    ..
                }
            ),
            "{early:?}"
        );
    }
}
