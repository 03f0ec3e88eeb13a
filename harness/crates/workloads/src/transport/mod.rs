//! Connects the bundled workloads to real nodes, and polls the state of those nodes.

mod admin;
mod admin_monitor;
mod changing_topics;
mod connection;
mod directory;
mod election;
mod endpoint;
mod error;
mod http;
mod http_store;
mod kafka_client;
mod kafka_monitor;
mod key_value_client;
mod known_nodes;
mod log_transport;

mod producers;
mod registers;
mod remote;
mod security;
mod socket;
mod stream;
mod tcp_store;
mod topic_state_monitor;
mod version_fallback;

pub use admin::{Admin, AdminError};
pub use admin_monitor::admin_monitor;
pub use changing_topics::ChangingTopics;
pub use connection::{Connection, ConnectionContext};
pub use election::ElectionNemesis;
pub use endpoint::Bootstrap;
pub use error::TransportError;
pub(crate) use http::HttpConnection;
pub use kafka_client::{KafkaClient, kafka_monitor, with_topic_state_monitor};
pub use key_value_client::KeyValueClient;
pub use known_nodes::KnownNodes;
pub use log_transport::LogTransport;

pub(crate) use producers::LibraryChild;
pub use producers::{LibraryPlan, PinnedProducer};
pub use registers::RegisterConnection;
pub use remote::{RemoteCluster, RunningTopicMonitor, TopicMonitor, broker_name};
pub use security::{AclResource, Security};
pub use stream::Io;
pub use version_fallback::VersionFallback;

/// The client id in every request.
const CLIENT: &str = "plimsoll";
