//! The first line in each direction: the configuration, and the adapter's capabilities.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

use super::AdapterError;

/// The version of the protocol.
pub const PROTOCOL: u32 = 1;

/// The first line sent to an adapter. Settings have the names that the Java client uses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// The protocol version, [`PROTOCOL`].
    pub plimsoll_producer: u32,
    /// The topic of sends that name none.
    pub topic: String,
    /// Producer settings. If empty, the adapter creates no producer.
    pub config: BTreeMap<String, String>,
    /// Consumer settings. If empty, the adapter creates no consumer.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub consumer: BTreeMap<String, String>,
    /// Whether the consumer must notice new topics and partitions within `metadata.max.age.ms`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub topics_change: bool,
}

/// An optional part of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feature {
    /// Record values other than a decimal number.
    Payload,
    /// Headers, and keys and values with any bytes.
    Headers,
    /// Subscribing, polling, committing and rewinding.
    Group,
    /// Committing offsets without blocking.
    AsyncCommit,
    /// Moving the position to any offset.
    Seek,
    /// Incremental rebalances (KIP-429).
    Cooperative,
    /// Broker-side assignment (KIP-848).
    ConsumerProtocol,
    /// `group.instance.id` (KIP-345).
    StaticMembership,
    /// The transactional producer (KIP-98).
    Transactions,
}

impl Feature {
    /// Returns the name in the handshake and a description for errors.
    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Payload => ("payload", "record payloads"),
            Self::Headers => ("headers", "headers and binary records"),
            Self::Group => ("group", "consumer groups"),
            Self::AsyncCommit => ("async_commit", "asynchronous commits"),
            Self::Seek => ("seek", "seeking"),
            Self::Cooperative => ("cooperative", "cooperative rebalancing (KIP-429)"),
            Self::ConsumerProtocol => ("consumer_protocol", "the consumer protocol (KIP-848)"),
            Self::StaticMembership => ("static_membership", "static membership (KIP-345)"),
            Self::Transactions => ("transactions", "transactions"),
        }
    }
}

/// An adapter's response to [`Hello`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Ready {
    /// The library's name and version.
    #[serde(rename = "ready")]
    pub name: String,
    /// The names of the supported features.
    #[serde(default)]
    pub supports: Vec<String>,
    /// The effective producer settings on which guarantees depend, including defaults.
    #[serde(default)]
    pub settings: BTreeMap<String, String>,
}

impl Ready {
    /// Parses an adapter's first line.
    ///
    /// # Errors
    /// If the line is a refusal or is malformed.
    pub fn parse(line: &str) -> Result<Ready, AdapterError> {
        serde_json::from_str(line).map_err(|_| {
            serde_json::from_str(line)
                .unwrap_or_else(|_| AdapterError::malformed(line, "expected a ready line"))
        })
    }

    /// Returns whether the adapter supports `feature`.
    pub fn has(&self, feature: Feature) -> bool {
        let (name, _) = feature.names();
        self.supports.iter().any(|supported| supported == name)
    }

    /// Checks that the adapter supports all of `features`.
    ///
    /// # Errors
    /// A message for the user that names the first missing feature.
    pub fn require(&self, features: &[Feature]) -> Result<()> {
        for feature in features {
            let (_, description) = feature.names();
            ensure!(
                self.has(*feature),
                "{} does not support {description}; choose another --client (docs/reference/clients.md)",
                self.name
            );
        }
        Ok(())
    }
}
