//! The client of the log workload.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use plimsoll_engine::net::error::TransportError;
use plimsoll_engine::session::NodeIndex;
use plimsoll_engine::system::{Layout, NodeSpec};
use plimsoll_engine::{Client, ClientError};

use super::connection::directory::BROKERS_MAX;
use super::connection::known_nodes::KnownNodes;
use super::connection::{Connection, ConnectionContext, REMOTE_TIMEOUT};
use super::remote::RemoteCluster;
use crate::messages::{Request, Response};

/// The shortest timeout of a request to an existing cluster, which may be far away.
const REMOTE_TIMEOUT_MIN: Duration = Duration::from_secs(2);

/// A Kafka client that sends exactly one request per call and never retries.
#[derive(Clone)]
pub struct KafkaClient {
    pub(crate) shared: Arc<ConnectionContext>,
    pub(crate) nodes: Vec<NodeSpec>,
}

impl KafkaClient {
    /// Creates a client for `topic` on brokers that listen on `port`.
    pub fn new(layout: &Layout, port: u16, topic: &str) -> Self {
        let shared = ConnectionContext {
            nodes: KnownNodes::new(layout.at_port(port)),
            topic: topic.to_owned(),
            ..ConnectionContext::default()
        };
        Self {
            shared: Arc::new(shared),
            nodes: layout.nodes.clone(),
        }
    }

    /// Creates a client for `topic` on an existing cluster.
    pub fn remote(cluster: &RemoteCluster, topic: &str) -> Self {
        let shared = ConnectionContext {
            topic: topic.to_owned(),
            ..cluster.context()
        };
        // A pool has a fixed list of nodes, so it gets a slot for every broker that may join.
        let slots = (0..BROKERS_MAX).map(|slot| NodeSpec::new(format!("slot-{slot}"), -1));
        Self {
            shared: Arc::new(shared),
            nodes: slots.collect(),
        }
    }

    /// Returns a client for another topic of the same cluster.
    #[must_use]
    pub fn with_topic(&self, topic: &str) -> Self {
        let mut client = self.clone();
        topic.clone_into(&mut Arc::make_mut(&mut client.shared).topic);
        client
    }

    /// Returns the nodes, in node order.
    pub fn nodes(&self) -> &[NodeSpec] {
        &self.nodes
    }

    /// Returns a connection that opens on first use.
    pub fn connection(&self, node: NodeIndex) -> Connection {
        Connection::new(Arc::clone(&self.shared), node)
    }
}

impl Client for KafkaClient {
    type Request = Request;
    type Response = Response;
    type Connection = Connection;

    // The connection tracks whether any byte was written, which turns some timeouts into failures.
    const SELF_MANAGED: bool = true;

    async fn connect(&self, node: &NodeSpec) -> anyhow::Result<Connection> {
        let index = self.nodes.iter().position(|other| other.name == node.name);
        Ok(self.connection(index.context("no such node")?))
    }

    async fn invoke(
        &self,
        connection: &mut Connection,
        request: Request,
        timeout: Duration,
    ) -> Result<Response, ClientError> {
        let result = match self.shared.nodes.directory() {
            Some(_) => call_remote(connection, &request, timeout).await,
            None => connection.call(&request, timeout).await,
        };
        if let Err(TransportError::Connection(_)) = result {
            connection.close();
        }
        result.map_err(TransportError::into_client_error)
    }
}

/// Connects first, because TLS and SASL can take longer than the request's timeout.
async fn call_remote(
    connection: &mut Connection,
    request: &Request,
    timeout: Duration,
) -> Result<Response, TransportError> {
    connection.api_versions(REMOTE_TIMEOUT).await?;
    let timeout = timeout.max(REMOTE_TIMEOUT_MIN);
    connection.call(request, timeout).await
}
