//! The settings of the log workload.

use plimsoll_kafka_client::messages::{NewTopic, RecordFormat};

/// The component that routes and retries sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendMode {
    /// The workload chooses the leader and sends one request per attempt.
    Direct,
    /// A client library chooses the leader and retries internally.
    Library {
        /// Whether it may send a record more than once.
        may_resend: bool,
    },
}

/// The producer settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SendPolicy {
    /// The component that routes and retries sends.
    pub mode: SendMode,
    /// The required acknowledgments: 0, 1, or -1 for all in-sync replicas.
    pub acks: i16,
    /// The maximum number of attempts after the first.
    pub retries: u32,
    /// Whether batches carry a producer ID and sequence number (KIP-98).
    pub idempotent: bool,
    /// How long a broker may take to complete a Produce request.
    pub request_timeout_ms: u64,
    /// The encoding of records.
    pub format: RecordFormat,
}

/// The settings of a [`LogWorkload`](super::LogWorkload).
pub struct LogConfig {
    /// The topic to use.
    pub topic: NewTopic,
    /// Whether the topic has been created already.
    pub topic_exists: bool,
    /// How records are sent.
    pub send: SendPolicy,
    /// Whether clients start only when every replica is in sync.
    pub starts_settled: bool,
    /// The consumers' `client.rack`, with which they read from a follower if the leader names one.
    pub client_rack: Option<String>,
}
