//! The settings of a Kafka-like log that change what it promises.

use std::fmt;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// When a producer gets its answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Acks {
    /// Never.
    None,
    /// After the leader's own append.
    Leader,
    /// When every in-sync replica has the record.
    All,
}

impl fmt::Display for Acks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Acks::None => "0",
            Acks::Leader => "1",
            Acks::All => "all",
        })
    }
}

impl Serialize for Acks {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Acks::None => serializer.serialize_i64(0),
            Acks::Leader => serializer.serialize_i64(1),
            Acks::All => serializer.serialize_str("all"),
        }
    }
}

impl<'de> Deserialize<'de> for Acks {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct AnyAcks;
        impl Visitor<'_> for AnyAcks {
            type Value = Acks;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("0, 1, -1 or \"all\"")
            }

            fn visit_i64<E: de::Error>(self, acks: i64) -> Result<Acks, E> {
                match acks {
                    0 => Ok(Acks::None),
                    1 => Ok(Acks::Leader),
                    -1 => Ok(Acks::All),
                    other => Err(E::invalid_value(de::Unexpected::Signed(other), &self)),
                }
            }

            fn visit_u64<E: de::Error>(self, acks: u64) -> Result<Acks, E> {
                self.visit_i64(i64::try_from(acks).unwrap_or(i64::MAX))
            }

            fn visit_str<E: de::Error>(self, acks: &str) -> Result<Acks, E> {
                match acks {
                    "0" => Ok(Acks::None),
                    "1" => Ok(Acks::Leader),
                    "-1" | "all" => Ok(Acks::All),
                    other => Err(E::invalid_value(de::Unexpected::Str(other), &self)),
                }
            }
        }
        deserializer.deserialize_any(AnyAcks)
    }
}

/// When a log is synced to its disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Flush {
    /// Whenever the operating system likes.
    Never,
    /// Before a batch is answered.
    Batch,
}

/// The scheme by which a log is replicated.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Replication {
    /// Kafka's: whoever keeps up is waited for.
    #[default]
    Isr,
    /// The primary waits for every backup, whatever the producer asks for.
    PrimarySync,
    /// The primary answers at its own write, and any backup may take over.
    PrimaryAsync,
    /// A majority decides each record, whatever the producer asks for.
    Raft,
}

impl Replication {
    /// Whether it is Kafka's own, so that nothing needs to be said of it.
    pub fn is_isr(&self) -> bool {
        *self == Replication::Isr
    }
}

/// Settings of topic, broker and producer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// Of the producers.
    pub acks: Acks,
    /// `min.insync.replicas`.
    pub min_insync: u16,
    /// Replicas a partition.
    pub replication_factor: u16,
    /// `unclean.leader.election.enable`.
    pub unclean_elections: bool,
    /// Sync policy of the log.
    pub flush: Flush,
    /// Eligible leader replicas (KIP-966).
    #[serde(default)]
    pub elr: bool,
    /// Whether producers carry sequence numbers.
    #[serde(default)]
    pub idempotent: bool,
    /// How often a producer sends a record again.
    #[serde(default)]
    pub retries: u32,
    /// `max.in.flight.requests.per.connection`. `None` is the client library's default, which is
    /// assumed to be more than 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_in_flight: Option<u32>,
    /// `replication.mode` of the built-in broker.
    #[serde(default, skip_serializing_if = "Replication::is_isr")]
    pub mode: Replication,
}

impl Settings {
    /// What an acknowledgement means, whatever was asked for.
    pub(super) fn acks_in_force(&self) -> Acks {
        match (self.acks, self.mode) {
            (Acks::Leader, Replication::PrimarySync | Replication::Raft) => Acks::All,
            (acks, _) => acks,
        }
    }

    /// Whether a replica may lead that lacks committed records.
    pub(super) fn any_may_lead(&self) -> bool {
        match self.mode {
            Replication::PrimaryAsync => true,
            Replication::Raft => false,
            Replication::Isr | Replication::PrimarySync => self.unclean_elections,
        }
    }
}
