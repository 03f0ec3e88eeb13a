//! The requests of a client library and their responses, as the proxy saw them.
//!
//! They are not part of the history, because no verdict depends on them.

use serde::{Deserialize, Serialize};

use crate::history::events::topic_of;

/// The requests of all clients of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Transcript {
    /// In the order in which they were sent.
    pub requests: Vec<Request>,
    /// Whether some were dropped or could not be decoded, so that an absence proves nothing.
    pub has_gaps: bool,
}

/// The APIs that a transcript has, under Kafka's names.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the protocol guide defines them")]
pub enum Api {
    #[default]
    Produce,
    Fetch,
    ListOffsets,
    Metadata,
    OffsetForLeaderEpoch,
    OffsetCommit,
    OffsetFetch,
    JoinGroup,
    SyncGroup,
    Heartbeat,
    LeaveGroup,
    ConsumerGroupHeartbeat,
    InitProducerId,
    AddPartitionsToTxn,
    AddOffsetsToTxn,
    TxnOffsetCommit,
    EndTxn,
}

/// A request, or its part for one partition.
///
/// Metadata is abridged. A client's requests appear at most once a second, without a partition. A
/// partition appears only when the client is told something new about it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Request {
    /// When it reached the proxy, in nanoseconds since the start of the run.
    pub sent_ns: u64,
    /// The name of the client's network namespace, which is also that of its log.
    pub client: String,
    /// The broker that it was sent to.
    pub node: String,
    /// The API.
    pub api: Api,
    /// The partition, such as `log-0`, or the topic for which Metadata had an error.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<String>,
    /// Its other contents.
    pub fields: Fields,
    /// Whether it may have reached the broker.
    pub is_forwarded: bool,
    /// When the proxy sent it on, if a fault had held it. In nanoseconds since the start of the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub released_ns: Option<u64>,
    /// The broker's response, if the proxy saw one.
    pub response: Option<Response>,
    /// The response that the client got, which a fault may have changed.
    pub received: Option<Response>,
}

/// A response, or its part for one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Response {
    /// When it passed the proxy, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// Kafka's error code and its name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<(i16, String)>,
    /// Its other contents.
    pub fields: Fields,
}

/// The fields that matter of a request or response. Each API has only some of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Fields {
    /// The producer id and epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub producer: Option<(i64, i16)>,
    /// The sequence number of the first record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<i32>,
    /// The values of the produced records, in order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<i64>,
    /// The base offset, the fetch offset or the committed offset.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offset: Option<i64>,
    /// The offset after the last fetched record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub end_offset: Option<i64>,
    /// The group's generation, or the member epoch (KIP-848).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub generation: Option<i32>,
    /// Whether EndTxn commits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_commit: Option<bool>,
    /// The `acks` of a Produce request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acks: Option<i16>,
    /// The topic's id in a Metadata response (KIP-516).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<String>,
    /// The node that a Metadata response names as the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<String>,
    /// The leader epoch in a Metadata response, or the one that a read takes to be current (KIP-320).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader_epoch: Option<i32>,
}

impl Response {
    /// Returns Kafka's error code, unless it reports success.
    pub(super) fn error_code(&self) -> Option<i16> {
        self.error.as_ref().map(|(code, _)| *code)
    }
}

impl Request {
    /// Returns whether the broker responded without an error.
    pub(super) fn is_accepted(&self) -> bool {
        self.response.as_ref().is_some_and(|it| it.error.is_none())
    }

    /// Returns whether the broker may have received it, but was not seen to respond.
    pub(super) fn is_unanswered(&self) -> bool {
        self.is_forwarded && self.response.is_none()
    }

    /// Returns whether it concerns the partition `key`.
    pub(super) fn is_about(&self, key: &str) -> bool {
        self.partition.as_deref() == Some(key)
    }

    /// Returns whether it is the Metadata of the partition `key`, or the error of its topic.
    pub(super) fn describes(&self, key: &str) -> bool {
        self.api == Api::Metadata && (self.is_about(key) || self.is_about(topic_of(key)))
    }
}
