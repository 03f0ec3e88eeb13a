//! Detects requests for an API, a version or a setting that the broker lacks.
//!
//! Version negotiation and optional requests do not count, because a client works the same whether
//! or not they succeed.

use kafka_protocol::messages::ApiKey;
use serde::Serialize;

use super::api::Api;
use super::decode::{DecodeError, Decoded, Header};
use super::unsupported::Unsupported;
use crate::core::messages::ClientRequest;
use crate::core::messages::configs::{BROKER, ConfigChange, Resource, TOPIC};
use crate::core::metadata::configs;
use crate::record::batch::BATCH_BYTES_MAX;

/// Client metrics (KIP-714), which clients send by themselves.
const TELEMETRY: [ApiKey; 2] = [ApiKey::GetTelemetrySubscriptions, ApiKey::PushTelemetry];
/// Kafka Streams purges the topics with this suffix only to save space, and ignores a refusal.
const REPARTITION_SUFFIX: &str = "-repartition";
/// The limit on a name, which may come from a client.
const NAME_CHARS_MAX: usize = 100;

/// Something that a client asked for and the broker lacks.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct MissingFeature {
    /// What it is.
    pub kind: FeatureKind,
    /// Its name, such as `CreatePartitions` or `Fetch version 3`. It has no control characters.
    pub name: String,
}

/// The kind of a [`MissingFeature`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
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
    fn new(kind: FeatureKind, name: &str) -> Self {
        let name = name.escape_default().take(NAME_CHARS_MAX).collect();
        Self { kind, name }
    }

    /// Returns the features that a decoded request needs and the broker lacks.
    #[must_use]
    pub fn in_request(header: &Header, request: &Decoded) -> Vec<Self> {
        match request {
            Decoded::Core(request) => in_core_request(request),
            Decoded::Unsupported(request) => Vec::from_iter(in_refusal(header.api, request)),
            Decoded::LegacyProduce => vec![version(header.api, header.version)],
            Decoded::ApiVersions | Decoded::UnknownFetchSession => Vec::new(),
        }
    }

    /// Returns the feature whose absence kept a request from being decoded, if that is the reason.
    #[must_use]
    pub fn in_error(error: &DecodeError) -> Option<Self> {
        match error {
            DecodeError::UnknownApi(key) => {
                // Any other number comes from a program that does not speak the protocol.
                let key = ApiKey::try_from(*key).ok()?;
                let is_needed = !TELEMETRY.contains(&key);
                is_needed.then(|| Self::new(FeatureKind::Api, &format!("{key:?}")))
            }
            DecodeError::UnknownVersion {
                api,
                version: number,
                ..
            } => (*api != Api::ApiVersions).then(|| version(*api, *number)),
            DecodeError::Malformed { .. } | DecodeError::Header => None,
        }
    }
}

fn version(api: Api, number: i16) -> MissingFeature {
    let kind = match ApiKey::try_from(api as i16) {
        Ok(key) if number < key.valid_versions().min => FeatureKind::RemovedVersion,
        _ => FeatureKind::Version,
    };
    MissingFeature::new(kind, &format!("{api:?} version {number}"))
}

fn capability(name: &str) -> MissingFeature {
    MissingFeature::new(FeatureKind::Capability, name)
}

fn in_refusal(api: Api, request: &Unsupported) -> Option<MissingFeature> {
    match request {
        Unsupported::TransactionCoordinator(_) | Unsupported::TransactionalProducer => {
            Some(capability("transactions"))
        }
        Unsupported::ConsumerProtocol => Some(capability("group.protocol=consumer (KIP-848)")),
        Unsupported::DeleteRecords(partitions)
            if partitions
                .iter()
                .all(|tp| tp.topic.ends_with(REPARTITION_SUFFIX)) =>
        {
            None
        }
        _ => Some(MissingFeature::new(FeatureKind::Api, &format!("{api:?}"))),
    }
}

fn in_core_request(request: &ClientRequest) -> Vec<MissingFeature> {
    match request {
        ClientRequest::CreateTopics(request) => {
            let settings = request.topics.iter().flat_map(|topic| &topic.configs);
            // A null value asks for the default.
            settings
                .filter(|(_, value)| value.is_some())
                .filter_map(|(name, value)| topic_setting(name, value.as_deref()))
                .collect()
        }
        ClientRequest::AlterConfigs(request) => {
            let resources = request.resources.iter();
            resources
                .flat_map(|(resource, changes)| in_changes(resource, changes))
                .collect()
        }
        ClientRequest::DescribeConfigs(request) => {
            let mut kinds = request.resources.iter().map(|(resource, _)| resource.kind);
            let is_missing = kinds.any(|kind| kind != TOPIC && kind != BROKER);
            let name = "settings of groups, loggers and client metrics";
            Vec::from_iter(is_missing.then(|| capability(name)))
        }
        _ => Vec::new(),
    }
}

fn in_changes(resource: &Resource, changes: &[ConfigChange]) -> Vec<MissingFeature> {
    if resource.kind != TOPIC {
        return vec![capability("changing the settings of brokers and groups")];
    }
    changes
        .iter()
        .filter_map(|change| topic_setting(&change.name, change.value.as_deref()))
        .collect()
}

/// A value that Kafka would reject too is not a missing feature.
fn topic_setting(name: &str, value: Option<&str>) -> Option<MissingFeature> {
    if configs::key(name).is_err() {
        return Some(MissingFeature::new(FeatureKind::TopicSetting, name));
    }
    let number: i32 = value?.trim().parse().ok()?;
    let is_too_large = usize::try_from(number).is_ok_and(|bytes| bytes > BATCH_BYTES_MAX);
    (name == "max.message.bytes" && is_too_large)
        .then(|| MissingFeature::new(FeatureKind::TopicSetting, &format!("{name}={number}")))
}
