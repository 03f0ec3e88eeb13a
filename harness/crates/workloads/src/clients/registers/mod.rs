//! Clients for key-value stores, with read, write and compare-and-set operations.
//!
//! Each store has a [`StoreCodec`], which performs no I/O.

mod builtin;
mod cassandra;
mod etcd;
mod http;
mod postgresql;
mod redis;
mod zookeeper;

use anyhow::Result;
use bytes::BytesMut;
pub use plimsoll_checkers::key_value::ReadLevel;

use self::builtin::Builtin;
use self::cassandra::Cassandra;
pub use self::cassandra::Consistency;
use self::etcd::Etcd;
pub use self::http::HttpApi;
use self::postgresql::Postgresql;
pub use self::postgresql::ReplicationStatus;
use self::redis::Redis;
use self::zookeeper::{SrvrCommand, Zookeeper};

/// The wire protocol of a key-value store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreProtocol {
    /// The key-value API of the built-in broker.
    Builtin,
    /// etcd over its JSON gateway.
    Etcd,
    /// Redis.
    Redis,
    /// ZooKeeper.
    Zookeeper,
    /// Cassandra.
    Cassandra,
    /// PostgreSQL.
    Postgresql,
}

/// Client settings that apply to every request of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisterSettings {
    /// The key namespace: a topic, parent znode or key prefix, depending on the store.
    pub topic: String,
    /// Redis: replicas that must have a write before it is acknowledged.
    pub wait_for_replicas: u16,
    /// Cassandra: the consistency level of [`ReadLevel::Newest`] reads.
    pub reads: Consistency,
    /// Cassandra: the consistency level of writes.
    pub writes: Consistency,
}

impl RegisterSettings {
    /// Returns the default settings for the namespace `topic`.
    pub fn new(topic: &str) -> RegisterSettings {
        RegisterSettings {
            topic: topic.to_owned(),
            wait_for_replicas: 0,
            reads: Consistency::Quorum,
            writes: Consistency::Quorum,
        }
    }
}

/// Turns operations into a store's requests, and its responses into results.
pub enum StoreCodec {
    /// A protocol of the store's own, directly on TCP.
    Tcp(Box<dyn Protocol>),
    /// JSON over HTTP.
    Http(Box<dyn HttpApi>),
}

/// Creates the protocol state for a new connection.
pub fn protocol(store: StoreProtocol, settings: &RegisterSettings) -> StoreCodec {
    match store {
        StoreProtocol::Builtin => StoreCodec::Http(Box::new(Builtin::new(&settings.topic))),
        StoreProtocol::Etcd => StoreCodec::Http(Box::new(Etcd::new(&settings.topic))),
        StoreProtocol::Redis => StoreCodec::Tcp(Box::new(Redis::new(settings))),
        StoreProtocol::Zookeeper => StoreCodec::Tcp(Box::new(Zookeeper::new(&settings.topic))),
        StoreProtocol::Cassandra => StoreCodec::Tcp(Box::new(Cassandra::new(settings))),
        StoreProtocol::Postgresql => StoreCodec::Tcp(Box::new(Postgresql::new(&settings.topic))),
    }
}

/// Creates the protocol state for a connection that sends only [`RegisterOp::Role`].
pub fn protocol_for_roles(store: StoreProtocol, settings: &RegisterSettings) -> StoreCodec {
    match store {
        StoreProtocol::Zookeeper => StoreCodec::Tcp(Box::new(SrvrCommand)),
        other => protocol(other, settings),
    }
}

/// An operation on one key. Values are JSON strings such as `17` or `[1,2]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegisterOp {
    /// Creates the key namespace if it does not exist. Setup tries each node in turn until one
    /// returns [`RegisterResponse::Written`], which means that the store is ready.
    Create {
        /// The replication factor, including the primary.
        replicas: u16,
    },
    /// Reads the key.
    Read(ReadLevel),
    /// Writes the key unconditionally.
    Write {
        /// The new value.
        value: String,
        /// The causal context from the last response for this key. In a store that keeps siblings,
        /// the write replaces those that the context covers.
        context: Option<String>,
    },
    /// Writes `to` if the current value is `from`.
    Cas {
        /// The expected value.
        from: String,
        /// The new value.
        to: String,
    },
    /// Queries whether the node considers itself the leader. Ignores the key and requires a
    /// connection from [`protocol_for_roles`].
    Role,
}

/// The kind of a [`RegisterOp`], kept to interpret its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum OpKind {
    Create,
    Read,
    Write,
    Cas,
    Role,
}

impl OpKind {
    fn from_op(op: &RegisterOp) -> OpKind {
        match op {
            RegisterOp::Create { .. } => OpKind::Create,
            RegisterOp::Read(_) => OpKind::Read,
            RegisterOp::Write { .. } => OpKind::Write,
            RegisterOp::Cas { .. } => OpKind::Cas,
            RegisterOp::Role => OpKind::Role,
        }
    }

    /// Returns whether the operation never modifies a value.
    fn is_read_only(self) -> bool {
        matches!(self, OpKind::Create | OpKind::Read | OpKind::Role)
    }
}

/// One operation on one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisterRequest {
    /// The key, without the namespace.
    pub key: String,
    /// The operation.
    pub op: RegisterOp,
}

/// A node's response to a [`RegisterRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegisterResponse {
    /// A read succeeded.
    Read {
        /// Empty if the key does not exist. Multiple values are siblings from concurrent writes.
        values: Vec<String>,
        /// The value's revision, if the store has revisions that order the writes to a key.
        version: Option<u64>,
        /// The causal context for the next write, if the store keeps siblings.
        context: Option<String>,
    },
    /// A write, compare-and-set or create succeeded.
    Written {
        /// The new revision, if the store has revisions.
        version: Option<u64>,
        /// The causal context for the next write, if the store keeps siblings.
        context: Option<String>,
    },
    /// The response to [`RegisterOp::Role`].
    Role {
        /// Whether the node considers itself the leader.
        is_leader: bool,
        /// The node's term, epoch or timeline, if the store has one.
        epoch: Option<u64>,
    },
    /// A compare-and-set found a different value. Nothing was written.
    Mismatch,
    /// Only the leader can serve the request. Nothing was written.
    NotLeader(String),
    /// The node returned an error.
    Error {
        /// Whether the operation definitely did not and will not take effect.
        is_definite: bool,
        /// The error message.
        reason: String,
    },
}

impl RegisterResponse {
    /// Returns the result of a read from a store without siblings.
    fn read(value: Option<String>, version: Option<u64>) -> Self {
        Self::Read {
            values: Vec::from_iter(value),
            version,
            context: None,
        }
    }

    /// Returns the result of a write to a store without siblings.
    pub(crate) fn written(version: Option<u64>) -> Self {
        let context = None;
        Self::Written { version, context }
    }

    pub(crate) fn error(is_definite: bool, reason: String) -> Self {
        Self::Error {
            is_definite,
            reason,
        }
    }
}

/// The result of passing received bytes to a [`Protocol`].
#[derive(Debug, PartialEq, Eq)]
pub enum Progress {
    /// The response is incomplete.
    Incomplete,
    /// The operation needs another round trip, starting with these bytes.
    Send(Vec<u8>),
    /// The handshake is complete.
    Ready,
    /// The operation is complete.
    Response(RegisterResponse),
}

/// The protocol state of one connection. Implementations use neither sockets nor clocks.
pub trait Protocol: Send + Sync {
    /// Starts a new connection and returns the handshake to send, if the protocol has one.
    fn handshake(&mut self) -> Option<Vec<u8>> {
        None
    }
    /// Starts an operation and returns the bytes to send.
    fn encode(&mut self, request: &RegisterRequest) -> Vec<u8>;
    /// Consumes response bytes from `received` and leaves any that belong to a later response.
    ///
    /// # Errors
    /// If the response is malformed or the handshake is rejected. The caller must then close the
    /// connection.
    fn decode(&mut self, received: &mut BytesMut) -> Result<Progress>;
}
