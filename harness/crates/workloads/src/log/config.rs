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

/// How our own client finds its leaders, and when it gives up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientBehavior {
    /// Whether it acts as Kafka's Java producer and consumer do, so that its figures predict theirs.
    ///
    /// Producers and consumers then have separate metadata, which they refresh only when it is old or a
    /// broker turns them away. A partition that does not respond holds up no other, and consumers never
    /// choose a replica themselves. Otherwise the client is eager, which fits more faults into a search.
    pub is_like_java: bool,
    /// How long cached metadata is used if no error triggers an earlier refresh
    /// (`metadata.max.age.ms`).
    pub metadata_age_ms: u64,
    /// How long a consumer waits for the response to a fetch.
    pub read_timeout_ms: u64,
    /// How long a send may be retried (`delivery.timeout.ms`), if its retries do not run out first.
    pub delivery_timeout_ms: Option<u64>,
}

impl ClientBehavior {
    /// The client of a search, which finds a new leader as soon as there is one.
    pub const EAGER: Self = Self {
        is_like_java: false,
        metadata_age_ms: 250,
        read_timeout_ms: 1500,
        delivery_timeout_ms: None,
    };
}

/// The settings of a [`LogWorkload`](super::LogWorkload).
pub struct LogConfig {
    /// The topic to use.
    pub topic: NewTopic,
    /// Whether the topic has been created already.
    pub topic_exists: bool,
    /// How records are sent.
    pub send: SendPolicy,
    /// How our own producers and consumers find their leaders.
    pub behavior: ClientBehavior,
    /// Whether clients start only when every replica is in sync.
    pub starts_settled: bool,
    /// Whether one producer gets its ID before the others ask for theirs. Before Kafka 3.6, each such request
    /// holds one of a broker's eight handler threads until the controller has given it a block of IDs
    /// (KAFKA-14694). With ZooKeeper, that controller needs one of the same threads.
    pub gets_first_id_alone: bool,
    /// The consumers' `client.rack`, with which they read from a follower if the leader names one.
    pub client_rack: Option<String>,
}
