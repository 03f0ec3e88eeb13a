//! The first line of a history, which describes the system under test and its guarantees.

mod model;
mod run;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use thiserror::Error;

pub use self::model::{FailedCas, Model, UnknownModel};
pub use self::run::{
    ChangedTimer, ClientLimits, ExpectedLoss, FaultGoal, Requirement, ScenarioSummary, Setup,
};
use super::member::GroupSettings;
use super::pipeline::{AppSettings, PipelineInfo};
use super::txn::TxnSettings;
use super::{Cleanup, HistoryError};
use crate::guarantees::{Guarantees, Store};

/// The fields that plimsoll writes in every header. If one of them is malformed, parsing fails.
const ESSENTIAL: [&str; 6] = [
    "plimsoll",
    "guarantees",
    "topics",
    "clients",
    "system",
    "seed",
];

/// The metadata of a recorded run. Only `plimsoll` is required.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Header {
    /// The format version, which must be 1.
    pub plimsoll: u32,
    /// The guarantees of the configuration under the injected fault classes.
    pub guarantees: Guarantees,
    /// Partitions by key (`topic-number`).
    pub topics: BTreeMap<String, TopicInfo>,
    /// Clients by name.
    pub clients: BTreeMap<String, ClientInfo>,
    /// The name and version of the system under test, for display.
    pub system: String,
    /// Seed of the run.
    pub seed: u64,

    /// The data type to check the history against.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub model: Option<Model>,
    /// Whether each value is a pair of key and value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub independent: Option<bool>,
    /// The meaning of a failed compare-and-set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed_cas: Option<FailedCas>,
    /// The key-value store under test.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub store: Option<Store>,
    /// The topics of the `app`, `group` or `txn` workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pipeline: Option<PipelineInfo>,
    /// The settings of the `app` workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub app: Option<AppSettings>,
    /// The settings of the `group` workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<GroupSettings>,
    /// The settings of the `txn` workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub txn: Option<TxnSettings>,
    /// The limits of the client library, if they are known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_limits: Option<ClientLimits>,

    /// The names of the nodes. For a key-value store, those that hold a replica.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// The names of the instances of a pipeline's subject.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub instances: Vec<String>,
    /// How the cluster and its clients were set up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub setup: Option<Setup>,
    /// Identifies a cluster that the harness did not start. Its contents are only for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub external: Option<Value>,
    /// How long a reported ISR can be out of date, in milliseconds (before KIP-497).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub isr_report_lag_ms: Option<u64>,
    /// The setting after which a producer that gets no error looks for a new leader, if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub producer_metadata_age: Option<ChangedTimer>,
    /// The `metadata.max.age.ms` of the consumers, if they behave as Kafka's Java consumer does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub consumer_metadata_age_ms: Option<u64>,
    /// The planned duration of the workload, in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_limit_ms: Option<u64>,
    /// The names of the random faults that were requested.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fault_kinds: Vec<String>,
    /// What the random faults must achieve for the run to be valid.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fault_goal: Option<FaultGoal>,
    /// The scenario, if the run followed one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scenario: Option<ScenarioSummary>,
    /// Whether that scenario is the output of `shrink`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub minimized: bool,

    /// The labels and values of the settings, only for display.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<(String, String)>,
    /// The labels of the settings that differ from their defaults.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub settings_changed: Vec<String>,
    /// The timers that did not have their defaults.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changed_timers: Vec<ChangedTimer>,
    /// The labels and values that describe the build and the machine, only for display.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub environment: Vec<(String, String)>,
    /// The command that repeats the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replay: Option<String>,
    /// The start time, in RFC 3339 format.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub started_utc: Option<String>,

    /// All other fields, which are preserved when the header is written.
    #[serde(flatten)]
    pub extra: Map<String, Value>,
}

impl Header {
    /// Returns the header of a log that is checked against unspecified guarantees.
    pub fn new(system: &str, seed: u64) -> Self {
        Self {
            plimsoll: 1,
            system: system.to_owned(),
            seed,
            ..Self::default()
        }
    }

    /// Returns the header for a custom workload, whose ops can have any name and any JSON value.
    ///
    /// Other histories reserve the names `send`, `poll`, `barrier` and `txn` for the log workload.
    pub fn custom(system: &str, seed: u64) -> Self {
        Self {
            model: Some(Model::Custom),
            ..Self::new(system, seed)
        }
    }

    /// Parses the header line of any version of plimsoll, or of another tool.
    ///
    /// Another tool may use one of our field names for something else. Such a field goes to `extra`.
    ///
    /// # Errors
    /// Returns an error if the line is not a JSON object, or if its version, guarantees, topics,
    /// clients, system or seed are malformed.
    pub fn parse(line: &str) -> Result<Self, HeaderError> {
        let fields: Map<String, Value> = serde_json::from_str(line)?;
        if !fields.contains_key("plimsoll") {
            return Err(HeaderError::Malformed(serde::de::Error::missing_field(
                "plimsoll",
            )));
        }
        let (mut own, mut third_party) = (Map::new(), Map::new());
        for (name, value) in fields {
            match parse_field(&name, &value) {
                Ok(_) => own.insert(name, value),
                Err(error) if ESSENTIAL.contains(&&*name) => {
                    return Err(HeaderError::Field { name, error });
                }
                Err(_) => third_party.insert(name, value),
            };
        }
        let mut header = Self::deserialize(own)?;
        header.extra.extend(third_party);

        Ok(header)
    }

    /// Verifies that the field `name` is well-formed or absent, before a check depends on it.
    ///
    /// # Errors
    /// If the field is malformed.
    pub fn validate_field(&self, name: &str) -> Result<(), HistoryError> {
        let parsed = self.extra.get(name).map(|value| parse_field(name, value));
        match parsed {
            Some(Err(error)) => Err(HistoryError::new(
                1,
                format!("invalid header field `{name}`: {error}"),
            )),
            _ => Ok(()),
        }
    }

    /// Returns whether a custom workload recorded the history.
    pub fn is_custom(&self) -> bool {
        self.model == Some(Model::Custom)
    }

    /// Returns where `client` runs, if that is recorded.
    pub fn location_of(&self, client: &str) -> Option<&str> {
        self.clients.get(client)?.location.as_deref()
    }

    /// Returns the name of the producer instance that sends for `client`, if one is recorded.
    pub fn producer_of(&self, client: &str) -> Option<&str> {
        self.clients.get(client)?.producer.as_deref()
    }
}

/// The reason that a line is not a header.
#[derive(Debug, Error)]
pub enum HeaderError {
    /// It is not a JSON object, or it lacks the version.
    #[error("malformed header: {0}")]
    Malformed(#[from] serde_json::Error),
    /// A field that every check depends on is malformed.
    #[error("malformed header: field `{name}`: {error}")]
    Field {
        /// The name of the field.
        name: String,
        /// What is wrong with its value.
        error: serde_json::Error,
    },
}

fn parse_field(name: &str, value: &Value) -> serde_json::Result<Header> {
    Header::deserialize(json!({ name: value }))
}

/// The metadata of one client.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ClientInfo {
    /// What the client does, such as `producer` or `consumer`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Where the client runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
    /// The site whose side of a network partition the client shares.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// The instance of a client library that sends for the client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub producer: Option<String>,
    /// All other fields, which are preserved when the header is written.
    #[serde(flatten)]
    pub extra: Map<String, Value>,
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
