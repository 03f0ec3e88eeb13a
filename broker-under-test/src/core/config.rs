//! The static configuration of a node: identity, controller quorum, timeouts and topic defaults.

use std::collections::BTreeMap;

use super::bugs::Bugs;
use super::ids::{Addr, NodeId};

/// Timeouts and intervals in milliseconds. The defaults are Kafka's, scaled down for tests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timers {
    /// `replica.lag.time.max.ms`: how long a follower may lag before it is removed from the ISR.
    pub replica_lag_time_max_ms: u64,
    /// `broker.session.timeout.ms`: the time without a heartbeat after which a broker is fenced.
    pub session_timeout_ms: u64,
    /// `broker.heartbeat.interval.ms`: the interval between heartbeats to the controller.
    pub heartbeat_interval_ms: u64,
    /// The minimum Raft election timeout. Each timeout is random, between this value and twice it.
    pub election_timeout_ms: u64,
    /// The interval between Raft heartbeats.
    pub raft_heartbeat_ms: u64,
    /// `replica.fetch.wait.max.ms`: the keepalive interval while a follower's fetch is waiting.
    pub fetch_wait_max_ms: u64,
    /// How long to wait for a peer's response before closing the connection.
    pub request_timeout_ms: u64,
    /// `replica.high.watermark.checkpoint.interval.ms`.
    pub checkpoint_interval_ms: u64,
    /// `log.retention.check.interval.ms`: the interval between retention checks.
    pub retention_check_ms: u64,
    /// `group.initial.rebalance.delay.ms`: how long an empty group waits for further members.
    pub initial_rebalance_delay_ms: u64,
    /// `group.min.session.timeout.ms`: the shortest session that a group member may ask for. It
    /// limits clients, so its default is not scaled down.
    pub group_min_session_ms: u64,
    /// The interval between ticks, which bounds how late a timer can fire.
    pub tick_ms: u64,
}

impl Default for Timers {
    fn default() -> Self {
        Self {
            replica_lag_time_max_ms: 2_000,
            session_timeout_ms: 1_500,
            heartbeat_interval_ms: 300,
            election_timeout_ms: 600,
            raft_heartbeat_ms: 100,
            fetch_wait_max_ms: 250,
            request_timeout_ms: 1_000,
            checkpoint_interval_ms: 5_000,
            retention_check_ms: 1_000,
            initial_rebalance_delay_ms: 0,
            group_min_session_ms: 6_000,
            tick_ms: 10,
        }
    }
}

/// Defaults for settings that a topic does not override.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicDefaults {
    /// `num.partitions`.
    pub partitions: i32,
    /// `default.replication.factor`, capped at the number of live brokers.
    pub replication_factor: i16,
    /// `min.insync.replicas`.
    pub min_insync_replicas: i32,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election: bool,
    /// Whether each batch is synced before it is acknowledged or replicated (`flush.messages=1`).
    pub flush_every_batch: bool,
    /// `auto.create.topics.enable`.
    pub auto_create: bool,
}

impl Default for TopicDefaults {
    fn default() -> Self {
        Self {
            partitions: 1,
            replication_factor: 3,
            min_insync_replicas: 1,
            unclean_leader_election: false,
            flush_every_batch: false,
            auto_create: true,
        }
    }
}

/// The default for [`NodeConfig::group_log_bytes`].
pub(crate) const GROUP_LOG_BYTES: usize = 8 << 20;

/// The startup configuration of a node.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// The ID of this node.
    pub node_id: NodeId,
    /// The voters of the controller quorum and their listeners.
    pub controllers: BTreeMap<NodeId, Addr>,
    /// Whether this node hosts partitions.
    pub is_broker: bool,
    /// The address advertised to clients.
    pub client_addr: Addr,
    /// The address that other brokers fetch from.
    pub replication_addr: Addr,
    /// A number that increases with each restart of the process.
    pub incarnation: u64,
    /// The seed for election timeouts and topic IDs.
    pub seed: u64,
    /// Timeouts and intervals.
    pub timers: Timers,
    /// `replica.lag.max.messages` (removed in Kafka 0.9): a follower that lags by more messages is
    /// removed from the ISR. `None` disables the rule.
    pub replica_lag_max_messages: Option<i64>,
    /// Default topic settings.
    pub topic_defaults: TopicDefaults,
    /// The approximate memory limit for all per-partition Raft logs, in bytes.
    pub group_log_bytes: usize,
    /// The approximate memory limit for the key-value store, in bytes.
    pub register_bytes: usize,
    /// Whether eligible leader replicas (KIP-966) are enabled. The active controller's setting
    /// applies to the whole cluster.
    pub elr: bool,
    /// The enabled bugs.
    pub bugs: Bugs,
}

impl NodeConfig {
    /// Returns `true` if this node is a voter in the controller quorum.
    #[must_use]
    pub fn is_controller(&self) -> bool {
        self.controllers.contains_key(&self.node_id)
    }
}
