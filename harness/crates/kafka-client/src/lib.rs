//! Our own Kafka client. It sends exactly the requests that it is given and never retries, so that
//! every outcome in a history is what a broker said.
//!
//! - [`messages`] has the typed requests and responses, and [`codec`] converts them to and from bytes.
//!   Neither performs I/O, so the simulator uses them too.
//! - A [`Connection`] carries them to one broker, with TLS and SASL. [`KafkaClient`] opens the
//!   connections of a workload.
//! - [`monitor`] polls the state of the brokers, and [`reader`] reads a replica to its end.
//! - [`Admin`] prepares a cluster that plimsoll has started, and [`RemoteCluster`] one that it has not.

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
