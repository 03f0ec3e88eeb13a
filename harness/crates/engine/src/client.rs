//! The interface between a workload and the protocol of the system under test.

mod error;
mod role;

use std::time::Duration;

pub use self::error::ClientError;
pub use self::role::NodeRole;
use crate::session::NodeReport;
use crate::system::NodeSpec;

/// The name of the timeout of plimsoll's own producer.
pub const RAW_PRODUCER_TIMER: &str = "raw producer timeout";
/// The name of the timeout of plimsoll's own consumer.
pub const RAW_CONSUMER_TIMER: &str = "raw consumer timeout";
/// The name of the timeout of plimsoll's own key-value client.
pub const RAW_CLIENT_TIMER: &str = "raw client timeout";

/// Sends a workload's requests to a node.
///
/// The engine opens one connection for each pair of logical client and node, and uses it for one
/// request at a time. All methods run on a Tokio runtime inside that client's network namespace, so
/// an ordinary async client library is subject to network faults. They must not block the thread:
/// after 10 s, that is a harness failure. Wrap synchronous calls in [`tokio::task::spawn_blocking`].
///
/// Turn off the library's retries, unless they are under test: a hidden retry can apply one
/// recorded operation twice. A panic in any method ends the run as a harness failure.
pub trait Client: Send + Sync + 'static {
    /// The workload's request type.
    type Request: Send + 'static;
    /// The workload's response type.
    type Response: Send + 'static;
    /// A connection to one node. It is dropped inside the runtime, so its `Drop` may spawn a task.
    type Connection;

    /// Whether connections enforce timeouts and reconnect by themselves.
    ///
    /// If false, the engine cancels a request at its timeout, and replaces the connection after any
    /// error so that a late response cannot be mistaken for the next one.
    const SELF_MANAGED: bool = false;

    /// Opens a connection to `node`.
    ///
    /// # Errors
    /// After an error, the pending request is recorded as failed, because it was never sent.
    fn connect(&self, node: &NodeSpec) -> impl Future<Output = anyhow::Result<Self::Connection>>;

    /// Sends `request` and waits for the response. `timeout` is the time that remains for it.
    ///
    /// # Errors
    /// `?` converts any error to [`ClientError::Indeterminate`], which is always safe.
    fn invoke(
        &self,
        connection: &mut Self::Connection,
        request: Self::Request,
        timeout: Duration,
    ) -> impl Future<Output = Result<Self::Response, ClientError>>;

    /// Queries the node's role. This is called ten times per second, on a separate connection that
    /// faults do not affect. `--fault-target leader` requires it.
    ///
    /// # Errors
    /// An error means that the node is not serving. The workload starts once all nodes serve.
    fn role(
        &self,
        _connection: &mut Self::Connection,
    ) -> impl Future<Output = Result<NodeRole, ClientError>> {
        async { Ok(NodeRole::Unknown) }
    }

    /// Queries the node's replicas, for a system in which each partition has its own leader. It is
    /// polled like [`Self::role`], which is called only if this returns `None`.
    ///
    /// # Errors
    /// An error means that the node is not serving.
    fn replicas(
        &self,
        _connection: &mut Self::Connection,
    ) -> impl Future<Output = Result<Option<NodeReport>, ClientError>> {
        async { Ok(None) }
    }
}
