//! The settings that determine the guarantees of a replicated log.

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use crate::choice::UnknownChoice;

/// The producer's `acks` setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum Acks {
    /// `acks=0`: the broker sends no response.
    #[strum(serialize = "0")]
    None,
    /// `acks=1`: the leader responds after its local append.
    #[strum(serialize = "1")]
    Leader,
    /// `acks=all`: the leader responds once every in-sync replica has the record.
    All,
}

impl Acks {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Parses a name, accepting `-1` for `all` as Kafka does.
    ///
    /// # Errors
    /// If the name is unknown.
    pub fn parse_with_alias(text: &str) -> Result<Acks, UnknownChoice> {
        match text {
            "-1" => Ok(Acks::All),
            _ => text.parse(),
        }
    }

    /// Returns the value used in a Produce request.
    pub fn wire(self) -> i16 {
        match self {
            Acks::None => 0,
            Acks::Leader => 1,
            Acks::All => -1,
        }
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
        let value = serde_json::Value::deserialize(deserializer)?;
        let name = value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned);
        Acks::parse_with_alias(&name)
            .map_err(|_| D::Error::custom(format!("expected 0, 1, -1 or \"all\", found {value}")))
    }
}

/// The policy for syncing a log to disk.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum Flush {
    /// Syncing is left to the operating system.
    Never,
    /// Each batch is synced before it is acknowledged.
    Batch,
}

impl Flush {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the value of Kafka's `flush.messages`.
    pub fn interval(self) -> &'static str {
        match self {
            Flush::Batch => "1",
            Flush::Never => "9223372036854775807",
        }
    }

    /// Returns the policy for a value of `flush.messages`. Only 1 syncs every acknowledged record.
    pub fn from_interval(messages: &str) -> Flush {
        match messages {
            "1" => Flush::Batch,
            _ => Flush::Never,
        }
    }
}

/// The scheme by which a log is replicated.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Replication {
    /// Kafka's protocol: a record is committed once all in-sync replicas have it.
    #[default]
    Isr,
    /// The primary waits for every backup, even with `acks=1`.
    PrimarySync,
    /// The primary acknowledges after its local write, and any backup may take over.
    PrimaryAsync,
    /// A majority commits each record, even with `acks=1`.
    Raft,
}

impl Replication {
    /// Returns whether this is Kafka's ISR protocol, which is the default.
    pub fn is_isr(&self) -> bool {
        *self == Replication::Isr
    }

    /// Returns whether a write with these `acks` succeeds only after followers have the record.
    pub fn waits_for_followers(self, acks: Acks) -> bool {
        match self {
            Self::Isr => acks == Acks::All,
            Self::PrimarySync | Self::Raft => acks != Acks::None,
            Self::PrimaryAsync => false,
        }
    }
}

/// The topic, broker and producer settings of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// The producer's `acks`.
    pub acks: Acks,
    /// `min.insync.replicas`.
    pub min_insync: u16,
    /// The number of replicas per partition.
    pub replication_factor: u16,
    /// `unclean.leader.election.enable`.
    pub unclean_elections: bool,
    /// Sync policy of the log.
    pub flush: Flush,
    /// Eligible leader replicas (KIP-966).
    #[serde(default)]
    pub elr: bool,
    /// `enable.idempotence` (KIP-98).
    #[serde(default)]
    pub idempotent: bool,
    /// The maximum number of times that a producer resends a record.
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
    /// Returns the settings by which losses are explained if a history records none.
    pub fn assumed() -> Self {
        Self {
            acks: Acks::All,
            min_insync: 1,
            replication_factor: 3,
            unclean_elections: false,
            flush: Flush::Never,
            elr: false,
            idempotent: false,
            retries: 0,
            max_in_flight: None,
            mode: Replication::Isr,
        }
    }

    /// Returns these settings, changed so that no failover can lose an acknowledged record.
    pub fn durable(&self) -> Self {
        Self {
            acks: if self.acks == Acks::None {
                Acks::None
            } else {
                Acks::All
            },
            unclean_elections: false,
            mode: Replication::Isr,
            ..self.clone()
        }
    }

    /// Returns the acknowledgment level that the replication scheme actually provides.
    pub(crate) fn effective_acks(&self) -> Acks {
        match (self.acks, self.mode) {
            (Acks::Leader, Replication::PrimarySync | Replication::Raft) => Acks::All,
            (acks, _) => acks,
        }
    }

    /// Returns whether a leader has followers, and a write succeeds before any of them has the record.
    pub fn acknowledges_before_replication(&self) -> bool {
        self.replication_factor > 1 && !self.mode.waits_for_followers(self.acks)
    }

    /// Returns whether a replica that lacks committed records can become leader.
    pub fn allows_unclean_election(&self) -> bool {
        match self.mode {
            Replication::PrimaryAsync => true,
            Replication::Raft => false,
            Replication::Isr | Replication::PrimarySync => self.unclean_elections,
        }
    }
}
