//! The records, offsets and events that follow the handshake.

use plimsoll_engine::system::excerpt;
use plimsoll_kafka_client::messages::records::Record;
use plimsoll_kafka_client::messages::{RecordFormat, TopicPartition, identify};
use serde::{Deserialize, Serialize};

use super::AdapterError;

/// A position in a partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionOffset {
    /// The topic name.
    pub topic: String,
    /// The partition index.
    pub partition: i32,
    /// The offset of the next record to read.
    pub offset: i64,
}

/// A record that a poll returned. Each character of a key or value is one byte (ISO 8859-1).
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct ConsumedRecord {
    /// The topic name.
    pub topic: String,
    /// The partition index.
    pub partition: i32,
    /// The record's offset.
    pub offset: i64,
    /// The key, unless it is null.
    pub key: Option<String>,
    /// The value, unless it is null.
    pub payload: Option<String>,
    /// The names and values of the headers, in order.
    #[serde(default)]
    pub headers: Vec<(String, String)>,
}

impl ConsumedRecord {
    /// Returns the record's number, unless the record is corrupt.
    pub(crate) fn id(&self) -> Option<i64> {
        let headers = self.headers.iter();
        let headers = headers.map(|(name, value)| Some((name.clone(), to_bytes(value)?)));
        identify(&Record {
            key: match &self.key {
                Some(key) => Some(to_bytes(key)?),
                None => None,
            },
            value: match &self.payload {
                Some(payload) => Some(to_bytes(payload)?),
                None => None,
            },
            headers: headers.collect::<Option<_>>()?,
        })
    }
}

fn to_bytes(text: &str) -> Option<Vec<u8>> {
    text.chars()
        .map(|character| u8::try_from(character).ok())
        .collect()
}

fn to_text(bytes: Vec<u8>) -> String {
    bytes.into_iter().map(char::from).collect()
}

/// A record to send. Its bytes are written as in a [`ConsumedRecord`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct NewRecord {
    /// The topic; that of the handshake if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// The partition index.
    pub partition: i32,
    /// The record's number.
    pub value: i64,
    /// The record's key; null if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The record's value; `value` in decimal if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload: Option<String>,
    /// Whether the value is null instead.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub tombstone: bool,
    /// The names and values of the headers, in order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub headers: Vec<(String, String)>,
    /// Cancels the send if it has not completed after this many milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cancel_after_ms: Option<u64>,
}

impl NewRecord {
    /// Returns record number `value`, for a partition of the handshake's topic.
    pub fn new(format: RecordFormat, partition: i32, value: i64) -> Self {
        let record = format.record(value);
        let tombstone = record.value.is_none();
        // Without a size, the value is just the number, which the adapter has.
        let payload = if format.size.is_some() {
            record.value.map(to_text)
        } else {
            None
        };
        let headers = record.headers.into_iter();
        Self {
            partition,
            value,
            key: record.key.map(to_text),
            tombstone,
            payload,
            headers: headers
                .map(|(name, value)| (name, to_text(value)))
                .collect(),
            ..Self::default()
        }
    }
}

/// What happened to some partitions of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RebalanceKind {
    /// The member gained the partitions.
    Assigned,
    /// The member gave up the partitions.
    Revoked,
    /// The member was removed from the group, so the partitions may already have another owner.
    Lost,
    /// The library had no position in the partitions, so the adapter seeks to their beginning.
    #[serde(rename = "no_offset")]
    NoOffset,
}

/// A call of the library's rebalance listener, or a reset by the adapter.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Rebalance {
    /// The direction of the change.
    #[serde(rename = "event")]
    pub kind: RebalanceKind,
    /// The partitions that were added or removed, which may be none.
    pub partitions: Vec<TopicPartition>,
    /// The generation, or the member epoch with KIP-848, if the library exposes it.
    pub generation: Option<i32>,
    /// The member ID, if the library exposes it.
    pub member_id: Option<String>,
}

/// The body of a successful response. Each request uses at most one field.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Success {
    pub offset: Option<i64>,
    pub records: Vec<ConsumedRecord>,
    pub offsets: Vec<PartitionOffset>,
}

/// A line from an adapter.
pub(super) enum Message {
    Response(u64, Result<Success, AdapterError>),
    Event(Rebalance),
}

impl Message {
    pub fn parse(line: &str) -> serde_json::Result<Message> {
        #[derive(Deserialize)]
        struct Envelope {
            id: Option<u64>,
            ok: Option<Success>,
            error: Option<String>,
        }
        let Envelope { id, ok, error } = serde_json::from_str(line)?;
        match (id, ok, error) {
            (None, None, None) => serde_json::from_str(line).map(Message::Event),
            (Some(id), Some(ok), None) => Ok(Message::Response(id, Ok(ok))),
            (Some(id), None, Some(message)) => {
                // The message is stored in the history, which has a line length limit.
                let error = AdapterError {
                    message: excerpt(&message),
                    ..serde_json::from_str(line)?
                };
                Ok(Message::Response(id, Err(error)))
            }
            _ => Err(serde::de::Error::custom(
                "expected \"event\", or \"id\" with either \"ok\" or \"error\"",
            )),
        }
    }
}
