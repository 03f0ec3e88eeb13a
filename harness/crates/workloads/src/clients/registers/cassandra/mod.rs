//! Client for Apache Cassandra.
//!
//! Any node can coordinate a request, and each request carries a consistency level. Conflicting
//! writes resolve by timestamp (last write wins) unless all of them use lightweight transactions
//! ([`Consistency::Serial`]).

mod frames;

use anyhow::{Result, anyhow, bail};
use bytes::BytesMut;

use self::frames::{Response, query};
use super::{
    OpKind, Progress, Protocol, ReadLevel, RegisterOp, RegisterRequest, RegisterResponse,
    RegisterSettings,
};

/// A Cassandra consistency level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consistency {
    /// One replica must respond.
    One,
    /// A majority of the replicas must respond.
    Quorum,
    /// All replicas must respond.
    All,
    /// Operations use Paxos and are linearizable.
    Serial,
}

impl Consistency {
    fn code(self) -> u16 {
        match self {
            Consistency::One => 1,
            Consistency::Quorum => 4,
            Consistency::All => 5,
            Consistency::Serial => 8,
        }
    }
}

/// The table ID is fixed so that concurrent creation on two nodes yields the same table.
const CREATE_TABLE: &str = "CREATE TABLE IF NOT EXISTS plimsoll.registers \
    (key text PRIMARY KEY, value text) WITH id = 706c696d-736f-11ee-8000-6c6c00000001";
const READ: &str = "SELECT value FROM plimsoll.registers WHERE key = ?";
const WRITE: &str = "UPDATE plimsoll.registers SET value = ? WHERE key = ?";
const WRITE_IF_EXISTS: &str = "UPDATE plimsoll.registers SET value = ? WHERE key = ? IF EXISTS";
const WRITE_IF_ABSENT: &str =
    "INSERT INTO plimsoll.registers (value, key) VALUES (?, ?) IF NOT EXISTS";
const CAS: &str = "UPDATE plimsoll.registers SET value = ? WHERE key = ? IF value = ?";

/// Too few replicas are alive. For a plain write, the coordinator checks this before sending it.
const UNAVAILABLE: u32 = 0x1000;
/// Errors raised before execution: protocol error, bootstrapping node and invalid statements.
const DEFINITE_ERRORS: [u32; 7] = [0x000a, 0x1002, 0x2000, 0x2100, 0x2200, 0x2300, 0x2500];

/// The request whose response is pending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PendingRequest {
    Startup,
    CreateKeyspace,
    CreateTable,
    /// A read at `ALL`, which succeeds once the schema has reached every replica.
    ReadFromAll,
    Single,
    IfExists,
    IfAbsent,
}

/// Protocol state for one connection to a Cassandra node.
pub struct Cassandra {
    prefix: String,
    reads: Consistency,
    writes: Consistency,
    pending: OpKind,
    step: PendingRequest,
    key: String,
    value: String,
}

impl Cassandra {
    pub fn new(settings: &RegisterSettings) -> Cassandra {
        Cassandra {
            prefix: settings.topic.clone(),
            reads: settings.reads,
            writes: settings.writes,
            pending: OpKind::Role,
            step: PendingRequest::Startup,
            key: String::new(),
            value: String::new(),
        }
    }

    fn send(&mut self, step: PendingRequest, statement: &str, consistency: Consistency) -> Vec<u8> {
        self.step = step;
        let (key, value) = (self.key.as_str(), self.value.as_str());
        let values: &[&str] = match step {
            PendingRequest::CreateKeyspace | PendingRequest::CreateTable => &[],
            PendingRequest::ReadFromAll => &[key],
            PendingRequest::Single if self.pending == OpKind::Read => &[key],
            _ => &[value, key],
        };
        query(statement, values, consistency)
    }

    fn write(&mut self) -> Vec<u8> {
        match self.writes {
            Consistency::Serial => self.send(
                PendingRequest::IfExists,
                WRITE_IF_EXISTS,
                Consistency::Quorum,
            ),
            writes => self.send(PendingRequest::Single, WRITE, writes),
        }
    }

    /// Returns the consistency level for the commit phase of a lightweight transaction.
    fn commit_consistency(&self) -> Consistency {
        match self.writes {
            Consistency::Serial => Consistency::Quorum,
            writes => writes,
        }
    }

    fn advance(&mut self, response: Response) -> Result<Progress> {
        let (code, message) = match response {
            Response::Error { code, message } => (code, message),
            Response::Rows(rows) => return self.rows(&rows),
            Response::Ready | Response::Done => return Ok(self.done()),
        };
        let nothing_written = self.pending.is_read_only()
            || DEFINITE_ERRORS.contains(&code)
            || code == UNAVAILABLE
                && self.step == PendingRequest::Single
                && self.pending == OpKind::Write;
        Ok(match self.step {
            PendingRequest::Startup => bail!(message),
            _ => Progress::Response(RegisterResponse::error(nothing_written, message)),
        })
    }

    /// Handles a successful response without rows.
    fn done(&mut self) -> Progress {
        match self.step {
            PendingRequest::Startup => Progress::Ready,
            PendingRequest::CreateKeyspace => Progress::Send(self.send(
                PendingRequest::CreateTable,
                CREATE_TABLE,
                Consistency::One,
            )),
            PendingRequest::CreateTable => {
                Progress::Send(self.send(PendingRequest::ReadFromAll, READ, Consistency::All))
            }
            PendingRequest::Single if self.pending == OpKind::Role => {
                Progress::Response(RegisterResponse::Role {
                    is_leader: false,
                    epoch: None,
                })
            }
            _ => written(),
        }
    }

    fn rows(&mut self, rows: &[Vec<Option<Vec<u8>>>]) -> Result<Progress> {
        let cell = rows.first().and_then(|row| row.first()).cloned().flatten();
        if self.step == PendingRequest::ReadFromAll {
            return Ok(written());
        }
        if self.pending == OpKind::Read {
            let text = cell.map(String::from_utf8).transpose();
            let text = text.map_err(|_| anyhow!("value is not UTF-8"))?;
            return Ok(Progress::Response(RegisterResponse::read(text, None)));
        }
        // The first column of a conditional update's result is `[applied]`.
        Ok(match (cell.as_deref(), self.step) {
            (Some([1]), _) => written(),
            (Some([0]), PendingRequest::IfExists) => Progress::Send(self.send(
                PendingRequest::IfAbsent,
                WRITE_IF_ABSENT,
                Consistency::Quorum,
            )),
            (Some([0]), PendingRequest::IfAbsent) => Progress::Send(self.write()),
            (Some([0]), _) => Progress::Response(RegisterResponse::Mismatch),
            _ => bail!("unexpected result for a conditional update"),
        })
    }
}

impl Protocol for Cassandra {
    fn handshake(&mut self) -> Option<Vec<u8>> {
        self.step = PendingRequest::Startup;
        Some(frames::startup())
    }

    fn encode(&mut self, request: &RegisterRequest) -> Vec<u8> {
        self.pending = OpKind::from_op(&request.op);
        self.key = format!("{}/{}", self.prefix, request.key);
        match &request.op {
            RegisterOp::Create { replicas } => {
                let statement = format!(
                    "CREATE KEYSPACE IF NOT EXISTS plimsoll WITH replication = \
                     {{'class': 'SimpleStrategy', 'replication_factor': {replicas}}}"
                );
                self.send(PendingRequest::CreateKeyspace, &statement, Consistency::One)
            }
            RegisterOp::Read(ReadLevel::Newest) => {
                self.send(PendingRequest::Single, READ, self.reads)
            }
            RegisterOp::Read(ReadLevel::Local) => {
                self.send(PendingRequest::Single, READ, Consistency::One)
            }
            RegisterOp::Write { value, .. } => {
                self.value.clone_from(value);
                self.write()
            }
            RegisterOp::Cas { from, to } => {
                self.step = PendingRequest::Single;
                query(CAS, &[to, &self.key, from], self.commit_consistency())
            }
            RegisterOp::Role => {
                self.step = PendingRequest::Single;
                frames::options()
            }
        }
    }

    fn decode(&mut self, received: &mut BytesMut) -> Result<Progress> {
        match frames::response(received)? {
            None => Ok(Progress::Incomplete),
            Some(response) => self.advance(response),
        }
    }
}

fn written() -> Progress {
    Progress::Response(RegisterResponse::written(None))
}

#[cfg(test)]
mod tests;
