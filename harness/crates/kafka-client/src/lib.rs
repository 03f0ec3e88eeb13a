//! Our own Kafka client. It sends exactly the requests that it is given and never retries, so that every
//! outcome in a history is what a broker said.
//!
//! A client library hides what a checker needs to know. Say a producer sends record 7, the connection breaks,
//! and the library's retry is refused with `NOT_LEADER_OR_FOLLOWER`. The application sees one error, and may
//! think that the record was not written, although the first attempt may have been. With this client, the
//! workload sees both attempts. It decides whether to retry, and knows that the record's fate is open. The
//! behavior of Kafka's Java client, such as its timeouts and its metadata refresh, is therefore in the log
//! workload and not here.
//!
//! - [`messages`] has the typed requests and responses, and [`codec`] converts them to and from bytes.
//!   Neither performs I/O, so the simulator uses them too. Read [`messages`] first.
//! - A [`Connection`] carries them to one broker, with TLS and SASL. [`KafkaClient`] opens the
//!   connections of a workload.
//! - [`Admin`] prepares a cluster that plimsoll has started, and [`RemoteCluster`] one that it has not.
//!
//! # Looking at a cluster
//!
//! [`monitor`] has the probe with which the engine polls the state of each broker. It also follows the user's
//! own topics for `plimsoll watch`, in rounds over all brokers (`monitor/other_topics`). A round can take
//! seconds on a large cluster, so it has a thread of its own. It records only what contradicts earlier rounds,
//! as a `WatchEvent` that has its own evidence. The checker assesses each event by itself, so the warning that
//! is printed at once and the report agree.
//!
//! [`reader`] reads a replica to its end, for pipelines, `plimsoll up` and topics that change. It is
//! asynchronous. The log workload and the mirror have state machines instead, because they also run in the
//! simulator, and because each fetch of the log's final read is an operation of the history.

mod admin;
mod client;
pub mod codec;
mod connection;
mod election;
pub mod messages;
pub mod monitor;
pub mod reader;
mod remote;

pub use admin::{Admin, AdminError};
pub use client::KafkaClient;
pub use connection::endpoint::Bootstrap;
pub use connection::known_nodes::KnownNodes;
pub use connection::security::{AclResource, Security};
pub use connection::{Connection, ConnectionContext};
pub use election::ElectionNemesis;
pub use remote::{RemoteCluster, broker_name};

/// The client id in every request.
const CLIENT: &str = "plimsoll";
