//! Matches what a run showed against the `[[signature]]` tables of a bug.
//!
//! A match does not fail a soak, so a wrong one hides a new bug. Every table must therefore name a last
//! version, and more than an anomaly. A table whose symptoms other bugs can have too is marked `shared`,
//! and hides nothing.

#[cfg(test)]
mod tests;

use plimsoll_checkers::{Anomaly, CauseKind, Component};
use plimsoll_systems::client_library::Library;
use plimsoll_workloads::WorkloadChoice;
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use strum::{EnumString, IntoStaticStr, VariantNames};

/// Software that a run tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum Software {
    /// The brokers of Apache Kafka.
    Kafka,
    /// nats-server.
    Nats,
    /// A client library.
    Client(Library),
}

impl TryFrom<String> for Software {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        match name.as_str() {
            "kafka" => Ok(Self::Kafka),
            "nats" => Ok(Self::Nats),
            library => library.parse().map(Self::Client).map_err(|_| {
                let libraries = Library::VARIANTS.join(", ");
                format!("unknown software \"{name}\"; use one of kafka, nats, {libraries}")
            }),
        }
    }
}

/// The major, minor and patch number of a release.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub struct Version([u32; 3]);

impl Version {
    /// Parses a version such as `4.4.0` or `v1.22.4`. Returns `None` for any other form.
    pub fn parse(text: &str) -> Option<Self> {
        let numbers = text.trim_start_matches('v').split('.');
        let numbers: Option<Vec<u32>> = numbers.map(|number| number.parse().ok()).collect();
        numbers?.try_into().ok().map(Self)
    }
}

impl TryFrom<String> for Version {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        Self::parse(&text).ok_or("a version has three numbers, such as 4.4.0")
    }
}

/// A kind of damage to storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, EnumString, IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Damage {
    /// Stored bytes changed.
    Corruption,
    /// A node lost its disk.
    DiskLoss,
    /// A disk returned errors.
    DiskError,
    /// A node lost what it had not synced.
    PowerLoss,
}

impl Damage {
    /// Returns the name in signatures and descriptions, such as `power-loss`.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// What a run showed of one bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Symptom {
    /// What went wrong.
    pub anomaly: Anomaly,
    /// The workload of the run.
    pub workload: WorkloadChoice,
    /// How it came about, if that was observed.
    pub cause: Option<CauseKind>,
    /// The component at fault.
    pub component: Component,
    /// The worst damage to storage in the run, unless the client is at fault.
    pub damage: Option<Damage>,
}

/// One `[[signature]]`: the symptoms of a bug in a range of versions.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) struct Pattern {
    software: Software,
    #[serde(default)]
    first_version: Version,
    last_version: Version,
    #[serde(deserialize_with = "workload")]
    workload: WorkloadChoice,
    anomalies: Vec<Anomaly>,
    /// Empty if the anomaly and the damage identify the bug.
    #[serde(default)]
    causes: Vec<CauseKind>,
    /// The storage fault that the bug needs.
    damage: Option<Damage>,
    /// Whether other bugs can have these symptoms too. A match then only names the bug, and fails the soak.
    #[serde(default)]
    pub shared: bool,
}

fn workload<'de, D: Deserializer<'de>>(deserializer: D) -> Result<WorkloadChoice, D::Error> {
    WorkloadChoice::parse(&String::deserialize(deserializer)?).map_err(D::Error::custom)
}

impl Pattern {
    pub fn matches(&self, symptom: &Symptom, tested: &[(Software, Version)]) -> bool {
        let cleared = match self.software {
            Software::Client(_) => Component::Broker,
            Software::Kafka | Software::Nats => Component::Client,
        };
        let is_listed = |kind| self.causes.contains(&kind);
        let is_affected = |(software, version): &(Software, Version)| {
            *software == self.software && (self.first_version..=self.last_version).contains(version)
        };
        symptom.component != cleared
            && symptom.workload == self.workload
            && symptom.damage == self.damage
            && self.anomalies.contains(&symptom.anomaly)
            && (self.causes.is_empty() || symptom.cause.is_some_and(is_listed))
            && tested.iter().any(is_affected)
    }

    /// Returns whether some symptom in some version of one software matches both.
    pub fn overlaps(&self, other: &Self) -> bool {
        let has_any_cause = self.causes.is_empty() || other.causes.is_empty();
        self.software == other.software
            && self.first_version <= other.last_version
            && other.first_version <= self.last_version
            && self.workload == other.workload
            && self.damage == other.damage
            && intersect(&self.anomalies, &other.anomalies)
            && (has_any_cause || intersect(&self.causes, &other.causes))
    }

    /// Rejects a table that could never match, or would match too much.
    pub fn check(&self) -> Result<(), String> {
        let is_custom = |anomaly: &&Anomaly| matches!(anomaly, Anomaly::Custom(_));
        if let Some(name) = self.anomalies.iter().find(is_custom) {
            return Err(format!("unknown anomaly \"{name}\""));
        }
        if self.anomalies.is_empty() {
            return Err("a [[signature]] needs at least one anomaly".to_owned());
        }
        if self.causes.is_empty() && self.damage.is_none() {
            return Err(
                "a [[signature]] needs `causes` or `damage`, or it would hide other bugs with the same anomaly"
                    .to_owned(),
            );
        }
        if self.first_version > self.last_version {
            return Err("`first-version` is after `last-version`".to_owned());
        }
        Ok(())
    }
}

fn intersect<T: PartialEq>(left: &[T], right: &[T]) -> bool {
    left.iter().any(|item| right.contains(item))
}
