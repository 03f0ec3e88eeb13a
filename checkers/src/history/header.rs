//! The first line of a history, which describes the system under test and its guarantees.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::Cleanup;
use crate::guarantees::Guarantees;

/// The metadata of a recorded run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Header {
    /// The format version, which must be 1.
    pub plimsoll: u32,
    /// The guarantees of the configuration under the injected fault classes.
    #[serde(default = "Guarantees::unspecified", alias = "promise")]
    pub guarantees: Guarantees,
    /// Partitions by key (`topic-number`).
    #[serde(default)]
    pub topics: BTreeMap<String, TopicInfo>,
    /// Client metadata by client name.
    #[serde(default)]
    pub clients: BTreeMap<String, Value>,
    /// The name of the system under test.
    #[serde(default)]
    pub system: String,
    /// Seed of the run.
    #[serde(default)]
    pub seed: u64,
    /// All other fields, which are preserved when the header is written.
    #[serde(flatten)]
    pub extra: Map<String, Value>,
}

impl Header {
    /// Returns the header for a custom workload, whose ops can have any name and any JSON value.
    ///
    /// Other histories reserve the names `send`, `poll`, `barrier` and `txn` for the log workload.
    pub fn custom(system: &str, seed: u64) -> Self {
        Self {
            plimsoll: 1,
            guarantees: Guarantees::unspecified(),
            topics: BTreeMap::new(),
            clients: BTreeMap::new(),
            system: system.to_owned(),
            seed,
            extra: Map::from_iter([("model".to_owned(), "custom".into())]),
        }
    }

    /// Returns whether a custom workload recorded the history.
    pub fn is_custom(&self) -> bool {
        self.extra
            .get("model")
            .is_some_and(|model| model == "custom")
    }

    /// Returns whether the `app`, `group` or `txn` workload recorded the history.
    pub fn is_pipeline(&self) -> bool {
        self.extra
            .get("model")
            .is_some_and(|model| model == "pipeline")
    }

    /// Returns where `client` runs, if that is recorded. Older histories call the field `place`.
    pub fn location_of(&self, client: &str) -> Option<&str> {
        let fields = self.clients.get(client)?;
        fields.get("location").or(fields.get("place"))?.as_str()
    }

    /// Returns the name of the producer instance that sends for `client`, if one is recorded.
    pub fn producer_of(&self, client: &str) -> Option<&str> {
        self.clients.get(client)?.get("producer")?.as_str()
    }
}

/// The metadata of one partition.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct TopicInfo {
    /// The configured number of replicas.
    #[serde(default)]
    pub replication_factor: u16,
    /// The offset of the acknowledged barrier. A `barrier` operation in the history takes
    /// precedence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub barrier: Option<i64>,
    /// The cleanup policy, if it was recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cleanup: Option<Cleanup>,
    /// All other fields, which are preserved when the header is written.
    #[serde(flatten)]
    pub extra: Map<String, Value>,
}
