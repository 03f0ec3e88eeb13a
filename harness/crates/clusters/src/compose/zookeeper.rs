//! What differs for brokers that register in ZooKeeper.
//!
//! A killed broker leaves its session behind, which holds its id until it expires. A broker that starts before
//! then exits. A restart policy would start it again, so plimsoll does the same, with or without one.

use std::time::Duration;

use super::discovery::Topology;
use super::docker::{self, docker};
use super::inspect::ContainerInfo;

/// For how long a broker that keeps exiting is restarted.
pub(super) const RETRY_LIMIT: Duration = Duration::from_secs(90);
/// How long a broker may take to end its session.
const SHUTDOWN_SECONDS: &str = "15";
/// What a broker logs if its old session still exists, or ZooKeeper is not up yet.
const TRANSIENT_ERRORS: [&str; 3] = [
    "NodeExistsException",
    "ZooKeeperClientTimeoutException",
    "Timed out waiting for connection to Zookeeper",
];
/// What a broker logs if ZooKeeper has lost the cluster's metadata: the message before Kafka 3.7,
/// and the one since.
const PERMANENT_ERRORS: [&str; 2] = ["InconsistentClusterIdException", "Invalid cluster.id"];

/// Returns whether `container` has exited with a transient error, so that a later start may
/// succeed.
pub(super) fn may_start_later(container: &ContainerInfo) -> bool {
    let log = docker::recent_log(&container.id, &container.started_at);
    TRANSIENT_ERRORS.iter().any(|error| log.contains(error))
}

/// Returns whether the `log` of a broker that has exited shows that every further start would fail too.
pub(super) fn is_hopeless(log: &str) -> bool {
    PERMANENT_ERRORS.iter().any(|error| log.contains(error))
}

/// Shuts down the brokers that have a session, so that they can start again at once.
pub(super) fn end_sessions(topology: &Topology) -> anyhow::Result<()> {
    if topology.has_quorum() {
        return Ok(());
    }
    let brokers = topology.members().filter(|member| member.server.is_broker);
    let ids = Vec::from_iter(brokers.map(|broker| broker.container.id.as_str()));
    docker(&[&["stop", "-t", SHUTDOWN_SECONDS], &ids[..]].concat()).map(drop)
}
