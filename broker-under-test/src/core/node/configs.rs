//! Handles `DescribeConfigs` for topics and for this broker (KIP-133).

use std::collections::BTreeSet;

use super::{Node, Requester, reply};
use crate::core::config::{Timers, TopicDefaults};
use crate::core::errors::ErrorCode;
use crate::core::io::Output;
use crate::core::messages::Response;
use crate::core::messages::client::ClientResponse;
use crate::core::messages::configs::{
    BROKER, ConfigSource, DescribeConfigsRequest, DescribedConfig, DescribedResource, Resource,
    TOPIC,
};
use crate::core::metadata::Topic;
use crate::core::metadata::configs::{ApiError, ConfigDef, ConfigType, KEYS};

impl Node {
    pub(super) fn describe_configs(
        &mut self,
        requester: Requester,
        request: DescribeConfigsRequest,
        out: &mut Vec<Output>,
    ) {
        let mut seen = BTreeSet::new();
        let mut results = Vec::new();
        for (resource, names) in &request.resources {
            // Skip duplicates so that a small request cannot produce a huge response.
            if !seen.insert(resource) {
                continue;
            }
            let requested = |name: &str| {
                let listed = |names: &Vec<String>| names.iter().any(|requested| requested == name);
                names.as_ref().is_none_or(listed)
            };
            results.push(match self.configs_of(resource, &request) {
                Ok(mut configs) => {
                    configs.retain(|config| requested(config.name));
                    described(resource, ErrorCode::NONE, None, configs)
                }
                Err((error, message)) => described(resource, error, Some(message), Vec::new()),
            });
        }
        let response = ClientResponse::DescribeConfigs(results);
        out.push(reply(requester, Response::Client(response)));
    }

    fn configs_of(
        &self,
        resource: &Resource,
        request: &DescribeConfigsRequest,
    ) -> Result<Vec<DescribedConfig>, ApiError> {
        match resource.kind {
            TOPIC => {
                let topic = self
                    .image
                    .topics
                    .get(resource.name.as_str())
                    .ok_or_else(|| {
                        let message = format!("Topic '{}' does not exist.", resource.name);
                        (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message)
                    })?;
                let describe = |key: &'static ConfigDef| self.topic_config(key, topic, request);
                Ok(KEYS.iter().map(describe).collect())
            }
            BROKER if resource.name.parse() == Ok(self.config.node_id) => Ok(self.broker_configs()),
            BROKER => {
                let message = format!(
                    "This is broker {}; send the request to broker {:?}.",
                    self.config.node_id, resource.name
                );
                Err((ErrorCode::INVALID_REQUEST, message))
            }
            kind => {
                let message = format!("Unsupported resource type {kind}.");
                Err((ErrorCode::INVALID_REQUEST, message))
            }
        }
    }

    fn topic_config(
        &self,
        key: &'static ConfigDef,
        topic: &Topic,
        request: &DescribeConfigsRequest,
    ) -> DescribedConfig {
        let defaults = &self.config.topic_defaults;
        let mut sources = Vec::new();
        if let Some(own) = topic.overrides.get(key.name) {
            sources.push((key.name, own.clone(), ConfigSource::Topic));
        }
        let (broker_value, built_in) = (
            key.default(defaults),
            key.default(&TopicDefaults::default()),
        );
        let fallback = key.broker_name.unwrap_or(key.name);
        if broker_value != built_in {
            sources.push((fallback, broker_value, ConfigSource::Broker));
        }
        sources.push((fallback, built_in, ConfigSource::Default));
        let (_, value, source) = sources[0].clone();
        DescribedConfig {
            name: key.name,
            value,
            source,
            kind: key.kind.type_code(),
            read_only: false,
            documentation: request.include_documentation.then_some(key.documentation),
            synonyms: if request.include_synonyms {
                sources
            } else {
                Vec::new()
            },
        }
    }

    fn broker_configs(&self) -> Vec<DescribedConfig> {
        let config = &self.config;
        let mut configs = vec![
            describe_flag(
                "node.id",
                config.node_id.to_string(),
                None,
                ConfigType::Int(0, i32::MAX),
            ),
            describe_flag(
                "replica.lag.max.messages",
                lag_in_messages(config.replica_lag_max_messages),
                Some(lag_in_messages(None)),
                ConfigType::Long(-1),
            ),
        ];
        let numbers = timers(&config.timers)
            .into_iter()
            .zip(timers(&Timers::default()));
        configs.extend(numbers.map(|((name, value), (_, default))| {
            describe_flag(name, value, Some(default), ConfigType::Long(0))
        }));
        let configured = topic_defaults(&config.topic_defaults);
        let built_in = topic_defaults(&TopicDefaults::default());
        configs.extend(configured.into_iter().zip(built_in).map(
            |((name, value, kind), (_, default, _))| {
                describe_flag(name, value, Some(default), kind)
            },
        ));
        configs
    }
}

/// Returns the topic defaults under their broker-level setting names.
fn topic_defaults(defaults: &TopicDefaults) -> Vec<(&'static str, String, ConfigType)> {
    let mut pairs: Vec<_> = KEYS
        .iter()
        .filter_map(|key| Some((key.broker_name?, key.default(defaults), key.kind)))
        .collect();
    pairs.extend([
        (
            "num.partitions",
            defaults.partitions.to_string(),
            ConfigType::Int(1, i32::MAX),
        ),
        (
            "default.replication.factor",
            defaults.replication_factor.to_string(),
            ConfigType::Int(1, i32::MAX),
        ),
        (
            "auto.create.topics.enable",
            defaults.auto_create.to_string(),
            ConfigType::Boolean,
        ),
    ]);
    pairs
}

fn timers(timers: &Timers) -> [(&'static str, String); 9] {
    [
        ("replica.lag.time.max.ms", timers.replica_lag_time_max_ms),
        ("broker.session.timeout.ms", timers.session_timeout_ms),
        ("broker.heartbeat.interval.ms", timers.heartbeat_interval_ms),
        (
            "controller.quorum.election.timeout.ms",
            timers.election_timeout_ms,
        ),
        ("replica.fetch.wait.max.ms", timers.fetch_wait_max_ms),
        (
            "replica.high.watermark.checkpoint.interval.ms",
            timers.checkpoint_interval_ms,
        ),
        ("replica.socket.timeout.ms", timers.request_timeout_ms),
        ("log.retention.check.interval.ms", timers.retention_check_ms),
        ("group.min.session.timeout.ms", timers.group_min_session_ms),
    ]
    .map(|(name, value)| (name, value.to_string()))
}

fn lag_in_messages(limit: Option<i64>) -> String {
    limit.unwrap_or(-1).to_string()
}

/// Describes a read-only broker setting. Without a default, it counts as explicitly set.
fn describe_flag(
    name: &'static str,
    value: String,
    default: Option<String>,
    kind: ConfigType,
) -> DescribedConfig {
    let source = if default.as_ref() == Some(&value) {
        ConfigSource::Default
    } else {
        ConfigSource::Broker
    };
    DescribedConfig {
        name,
        value,
        source,
        kind: kind.type_code(),
        read_only: true,
        documentation: None,
        synonyms: Vec::new(),
    }
}

fn described(
    resource: &Resource,
    error: ErrorCode,
    message: Option<String>,
    configs: Vec<DescribedConfig>,
) -> DescribedResource {
    DescribedResource {
        resource: resource.clone(),
        error,
        message,
        configs,
    }
}
