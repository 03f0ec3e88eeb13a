//! The settings that every workload shares.

use super::node::NodeInfo;
use super::placement::ClientPlan;

/// The time limit of a run that only a signal ends. It is exact in JSON and does not overflow in
/// nanoseconds.
pub const UNTIL_STOPPED_MS: u64 = 1 << 39;

/// The inputs of a session. The same settings and events always produce the same commands.
#[derive(Clone, Debug)]
pub struct SessionSettings {
    /// The seed of all random choices.
    pub seed: u64,
    /// The topic whose replicas are observed. A system without topics counts as having one.
    pub topic: String,
    /// The number of partitions of that topic.
    pub partitions: i32,
    /// The brokers, followed by any dedicated controllers.
    pub nodes: Vec<NodeInfo>,
    /// The logical clients that run generated operations.
    pub clients: Vec<ClientPlan>,
    /// Mean operations per second, over all clients. Infinity means no limit.
    pub rate: f64,
    /// How long clients and faults run.
    pub time_limit_ms: u64,
    /// How long setup may take before the run fails.
    pub setup_limit_ms: u64,
    /// How long recovery and the final read may take.
    pub settle_limit_ms: u64,
}

impl SessionSettings {
    /// Returns the nodes that serve clients.
    pub fn brokers(&self) -> impl Iterator<Item = &NodeInfo> {
        self.nodes.iter().filter(|node| node.is_broker)
    }
}

/// Returns a partition's name in a history, such as `log-0`.
pub fn key(topic: &str, partition: i32) -> String {
    format!("{topic}-{partition}")
}
