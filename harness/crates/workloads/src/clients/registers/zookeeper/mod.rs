//! Client for Apache ZooKeeper.
//!
//! Any server serves reads, and the leader orders writes. Each key is a child of one parent znode.
//! Versions are zxids, which totally order all writes.

mod jute;
mod srvr;

use anyhow::{Result, anyhow};
use bytes::BytesMut;

use self::jute::{Data, Header, Request};
pub use self::srvr::SrvrCommand;
use super::{Progress, Protocol, ReadLevel, RegisterOp, RegisterRequest, RegisterResponse};

const ANY_VERSION: i32 = -1;
const NO_NODE: i32 = -101;
const BAD_VERSION: i32 = -103;
const NODE_EXISTS: i32 = -110;
/// `BADARGUMENTS` and `NOAUTH`, which reject a request without applying it.
const DEFINITE_ERRORS: [i32; 2] = [-8, -102];

/// The request whose response is pending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PendingRequest {
    Connect,
    CreateParent,
    /// Waits for the server to catch up with the leader.
    Sync,
    Read,
    Write,
    /// Creates the znode on the first write to a key.
    CreateKey,
}

/// Protocol state for one ZooKeeper session.
pub struct Zookeeper {
    parent: String,
    path: String,
    op: RegisterOp,
    step: PendingRequest,
    xid: i32,
}

impl Zookeeper {
    pub fn new(topic: &str) -> Zookeeper {
        Zookeeper {
            parent: format!("/{topic}"),
            path: String::new(),
            op: RegisterOp::Role,
            step: PendingRequest::Connect,
            xid: 0,
        }
    }

    fn send(&mut self, step: PendingRequest, request: Request<'_>) -> Vec<u8> {
        self.step = step;
        self.xid = self.xid.wrapping_add(1).max(1);
        request.encode(self.xid, &self.path)
    }

    fn read(&mut self) -> Vec<u8> {
        self.send(PendingRequest::Read, Request::GetData)
    }

    /// Encodes `setData` with the operation's value, conditional on `version`.
    fn write(&mut self, version: i32) -> Vec<u8> {
        let data = &self.new_value();
        self.send(PendingRequest::Write, Request::SetData { data, version })
    }

    fn create_key(&mut self) -> Vec<u8> {
        let data = &self.new_value();
        self.send(PendingRequest::CreateKey, Request::Create { data })
    }

    fn new_value(&self) -> String {
        match &self.op {
            RegisterOp::Write { value, .. } => value.clone(),
            RegisterOp::Cas { to, .. } => to.clone(),
            _ => String::new(),
        }
    }

    fn is_cas(&self) -> bool {
        matches!(self.op, RegisterOp::Cas { .. })
    }

    /// Handles a response by sending the next request or completing the operation.
    fn advance(&mut self, header: &Header, rest: &mut BytesMut) -> Result<Progress> {
        Ok(match (self.step, header.error) {
            (PendingRequest::Sync, 0) => Progress::Send(self.read()),
            (PendingRequest::Read, 0) => {
                let found = jute::data(rest)?;
                self.on_data(Some(found))
            }
            (PendingRequest::Read, NO_NODE) => self.on_data(None),
            (PendingRequest::Write, NO_NODE | BAD_VERSION) if self.is_cas() => {
                Progress::Response(RegisterResponse::Mismatch)
            }
            (PendingRequest::Write, NO_NODE) => Progress::Send(self.create_key()),
            // Another client created the znode first.
            (PendingRequest::CreateKey, NODE_EXISTS) => Progress::Send(self.write(ANY_VERSION)),
            (PendingRequest::Write | PendingRequest::CreateKey, 0) => written(Some(header.zxid)),
            (PendingRequest::CreateParent, 0 | NODE_EXISTS) => written(None),
            (step, error) => Progress::Response(RegisterResponse::Error {
                is_definite: !matches!(step, PendingRequest::Write | PendingRequest::CreateKey)
                    || DEFINITE_ERRORS.contains(&error),
                reason: format!("ZooKeeper error {error}"),
            }),
        })
    }

    fn on_data(&mut self, found: Option<Data>) -> Progress {
        match (&self.op, found) {
            (RegisterOp::Cas { from, .. }, Some(found)) if *from == found.text => {
                Progress::Send(self.write(found.version))
            }
            (RegisterOp::Cas { .. }, _) => Progress::Response(RegisterResponse::Mismatch),
            (_, found) => {
                let (value, version) = found.map(|znode| (znode.text, znode.mzxid)).unzip();
                Progress::Response(RegisterResponse::read(value, version))
            }
        }
    }
}

impl Protocol for Zookeeper {
    fn handshake(&mut self) -> Option<Vec<u8>> {
        self.step = PendingRequest::Connect;
        Some(jute::connect())
    }

    fn encode(&mut self, request: &RegisterRequest) -> Vec<u8> {
        self.path = format!("{}/{}", self.parent, request.key);
        self.op = request.op.clone();
        match request.op {
            RegisterOp::Read(ReadLevel::Local) => self.read(),
            RegisterOp::Write { .. } => self.write(ANY_VERSION),
            RegisterOp::Read(ReadLevel::Newest) | RegisterOp::Cas { .. } => {
                self.send(PendingRequest::Sync, Request::Sync)
            }
            // A session cannot query the server's role. `SrvrCommand` does that.
            RegisterOp::Create { .. } | RegisterOp::Role => {
                self.path.clone_from(&self.parent);
                self.send(PendingRequest::CreateParent, Request::Create { data: "" })
            }
        }
    }

    fn decode(&mut self, received: &mut BytesMut) -> Result<Progress> {
        let Some(mut frame) = jute::frame(received)? else {
            return Ok(Progress::Incomplete);
        };
        if self.step == PendingRequest::Connect {
            return if jute::is_session(&frame) {
                Ok(Progress::Ready)
            } else {
                Err(anyhow!("the server rejected the session"))
            };
        }
        let header = jute::header(&mut frame)?;
        self.advance(&header, &mut frame)
    }
}

fn written(version: Option<u64>) -> Progress {
    Progress::Response(RegisterResponse::written(version))
}

#[cfg(test)]
mod tests;
