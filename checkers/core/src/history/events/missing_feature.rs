//! Requests that the built-in broker could not serve as Kafka does.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// A client asked the built-in broker for something that it lacks. Such a run is never valid.
///
/// It is recorded when the run ends, so its time is not that of the request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MissingFeature {
    /// What it is.
    pub kind: FeatureKind,
    /// Its name, such as `CreatePartitions` or `Fetch version 3`.
    pub name: String,
}

/// The kind of a [`MissingFeature`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FeatureKind {
    /// A capability that is not one API, such as transactions.
    Capability,
    /// An API.
    Api,
    /// A version of an API.
    Version,
    /// A version that Kafka 4.0 has removed too (KIP-896).
    RemovedVersion,
    /// A topic setting, or one value of it.
    TopicSetting,
}

impl MissingFeature {
    /// Says what is missing and how to get it, unless `features` is empty.
    pub fn explain(features: &BTreeSet<Self>) -> Option<String> {
        let names = Vec::from_iter(features.iter().map(|feature| match feature.kind {
            FeatureKind::Api => format!("the {} API", feature.name),
            FeatureKind::TopicSetting => format!("the topic setting {}", feature.name),
            _ => feature.name.clone(),
        }));
        let is_removed = |feature: &Self| feature.kind == FeatureKind::RemovedVersion;
        let recommendation = if features.iter().any(is_removed) {
            "Kafka 4 has no such old versions either, so set a newer Kafka version in the client, or use --system kafka:3.9.2"
        } else {
            "use --system kafka"
        };
        (!names.is_empty()).then(|| {
            let names = names.join(", ");
            format!("a client asked for what the built-in broker lacks ({names}); {recommendation}")
        })
    }
}
