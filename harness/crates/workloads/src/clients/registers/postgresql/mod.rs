//! Client for PostgreSQL with streaming replication.
//!
//! The primary accepts writes, and standbys also serve local reads. Each key is a row with a
//! version counter.

mod status;
mod wire;

use anyhow::{Result, bail};
use bytes::BytesMut;
use postgres_protocol::escape::escape_literal;

pub use self::status::ReplicationStatus;
use self::wire::{Message, ServerError, query};
use super::{OpKind, Progress, Protocol, ReadLevel, RegisterOp, RegisterRequest, RegisterResponse};

const COUNT_STANDBYS: &str = "SELECT pg_is_in_recovery(), \
    (SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming')";
const CREATE_TABLE: &str = "CREATE TABLE IF NOT EXISTS registers \
    (key text PRIMARY KEY, value text NOT NULL, version bigint NOT NULL)";
/// A standby writes no WAL, so its timeline comes from the WAL receiver or the last checkpoint.
const ROLE: &str = "SELECT pg_is_in_recovery(), CASE WHEN pg_is_in_recovery() \
    THEN coalesce((SELECT received_tli FROM pg_stat_wal_receiver), \
        (SELECT timeline_id FROM pg_control_checkpoint())) \
    ELSE ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint END";

/// SQLSTATE `read_only_sql_transaction`, returned for a write to a standby.
const READ_ONLY: &str = "25006";
/// SQLSTATE `statement_completion_unknown`.
const COMPLETION_UNKNOWN: &str = "40003";

/// The request whose response is pending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PendingRequest {
    Startup,
    CountStandbys,
    Statement,
}

/// Protocol state for one connection to a PostgreSQL server.
pub struct Postgresql {
    prefix: String,
    pending: OpKind,
    /// Whether a standby may serve the pending read.
    any_server: bool,
    /// The number of standbys that must be streaming before the table is created.
    standbys: u64,
    step: PendingRequest,
    row: Option<Vec<Option<String>>>,
    error: Option<ServerError>,
}

impl Postgresql {
    pub fn new(topic: &str) -> Postgresql {
        Postgresql {
            prefix: topic.to_owned(),
            pending: OpKind::Role,
            any_server: true,
            standbys: 0,
            step: PendingRequest::Startup,
            row: None,
            error: None,
        }
    }

    fn sql(&self, request: &RegisterRequest) -> String {
        let key = escape_literal(&format!("{}/{}", self.prefix, request.key));
        match &request.op {
            RegisterOp::Create { .. } => COUNT_STANDBYS.to_owned(),
            RegisterOp::Read(_) => format!(
                "SELECT pg_is_in_recovery(), value, version \
                 FROM (VALUES (1)) AS one LEFT JOIN registers ON key = {key}"
            ),
            RegisterOp::Write { value, .. } => format!(
                "INSERT INTO registers AS old VALUES ({key}, {}, 1) ON CONFLICT (key) DO UPDATE \
                 SET value = excluded.value, version = old.version + 1 RETURNING version",
                escape_literal(value)
            ),
            RegisterOp::Cas { from, to } => format!(
                "UPDATE registers SET value = {}, version = version + 1 \
                 WHERE key = {key} AND value = {} RETURNING version",
                escape_literal(to),
                escape_literal(from)
            ),
            RegisterOp::Role => ROLE.to_owned(),
        }
    }

    /// Interprets the collected row or error after ReadyForQuery.
    fn ready(&mut self) -> Result<Progress> {
        let error = self.error.take();
        let row = self.row.take();
        let column = |at: usize| row.as_ref()?.get(at)?.clone();
        let number = |at: usize| column(at).and_then(|text| text.parse::<u64>().ok());
        let is_standby = column(0).as_deref() == Some("t");
        if let Some(error) = error {
            return self.classify_error(error);
        }
        Ok(Progress::Response(match (self.step, self.pending) {
            (PendingRequest::Startup, _) => return Ok(Progress::Ready),
            (PendingRequest::CountStandbys, _) if is_standby => not_leader(),
            (PendingRequest::CountStandbys, _) => {
                let streaming = number(1).unwrap_or(0);
                if streaming >= self.standbys {
                    self.step = PendingRequest::Statement;
                    return Ok(Progress::Send(query(CREATE_TABLE)));
                }
                RegisterResponse::Error {
                    is_definite: true,
                    reason: format!("{streaming} of {} standbys are streaming", self.standbys),
                }
            }
            (PendingRequest::Statement, OpKind::Create) => RegisterResponse::written(None),
            (PendingRequest::Statement, OpKind::Read) if is_standby && !self.any_server => {
                not_leader()
            }
            (PendingRequest::Statement, OpKind::Read) => {
                RegisterResponse::read(column(1), number(2))
            }
            (PendingRequest::Statement, OpKind::Cas) if row.is_none() => RegisterResponse::Mismatch,
            (PendingRequest::Statement, OpKind::Write | OpKind::Cas) => {
                RegisterResponse::written(number(0))
            }
            (PendingRequest::Statement, OpKind::Role) => RegisterResponse::Role {
                is_leader: column(0).as_deref() == Some("f"),
                epoch: number(1),
            },
        }))
    }

    /// Classifies a server error. Severity `ERROR` rolls the statement back. `FATAL` and `PANIC`
    /// close the connection, possibly while a commit is waiting for a standby.
    fn classify_error(&self, error: ServerError) -> Result<Progress> {
        if self.step == PendingRequest::Startup {
            bail!(error.message);
        }
        if error.code == READ_ONLY {
            return Ok(Progress::Response(not_leader()));
        }
        let rolled_back = error.severity == "ERROR" && error.code != COMPLETION_UNKNOWN;
        Ok(Progress::Response(RegisterResponse::Error {
            is_definite: rolled_back || self.pending.is_read_only(),
            reason: error.message,
        }))
    }
}

impl Protocol for Postgresql {
    fn handshake(&mut self) -> Option<Vec<u8>> {
        self.step = PendingRequest::Startup;
        (self.row, self.error) = (None, None);
        Some(wire::startup())
    }

    fn encode(&mut self, request: &RegisterRequest) -> Vec<u8> {
        self.pending = OpKind::from_op(&request.op);
        self.any_server = request.op != RegisterOp::Read(ReadLevel::Newest);
        self.step = PendingRequest::Statement;
        if let RegisterOp::Create { replicas } = request.op {
            self.standbys = u64::from(replicas.saturating_sub(1));
            self.step = PendingRequest::CountStandbys;
        }
        query(&self.sql(request))
    }

    fn decode(&mut self, received: &mut BytesMut) -> Result<Progress> {
        while let Some(message) = wire::message(received)? {
            match message {
                Message::Ready => return self.ready(),
                Message::Row(row) => self.row = Some(row),
                // No ReadyForQuery follows an error that closes the connection.
                Message::Error(error) if error.severity != "ERROR" => {
                    return self.classify_error(error);
                }
                Message::Error(error) => self.error = Some(error),
                Message::Other => {}
            }
        }
        Ok(Progress::Incomplete)
    }
}

fn not_leader() -> RegisterResponse {
    RegisterResponse::NotLeader("the server is a standby".to_owned())
}

#[cfg(test)]
mod tests;
