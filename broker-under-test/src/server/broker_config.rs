//! The settings of Kafka's `server.properties` that `--broker-config` accepts.

use std::str::FromStr;

use crate::core::config::NodeConfig;
use crate::core::controller::topics::PARTITIONS_MAX;

/// The settings' names. The broker's other settings have flags of their own.
const NAMES: [&str; 4] = [
    "auto.create.topics.enable",
    "default.replication.factor",
    "group.min.session.timeout.ms",
    "num.partitions",
];

/// A validated broker setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokerSetting {
    /// `auto.create.topics.enable`.
    AutoCreate(bool),
    /// `default.replication.factor`.
    ReplicationFactor(i16),
    /// `group.min.session.timeout.ms`.
    GroupMinSessionMs(u32),
    /// `num.partitions`.
    Partitions(i32),
}

impl BrokerSetting {
    /// Parses the `value` of the setting `name`.
    ///
    /// # Errors
    /// The reason, if the broker lacks the setting or the value is invalid.
    pub fn parse(name: &str, value: &str) -> Result<Self, String> {
        let (setting, expected) = match name {
            "auto.create.topics.enable" => (
                parsed::<bool>(value).map(Self::AutoCreate),
                "true or false".to_owned(),
            ),
            "default.replication.factor" => (
                parsed::<i16>(value)
                    .filter(|count| *count > 0)
                    .map(Self::ReplicationFactor),
                "a positive integer".to_owned(),
            ),
            "group.min.session.timeout.ms" => (
                parsed::<u32>(value).map(Self::GroupMinSessionMs),
                "a number of milliseconds".to_owned(),
            ),
            "num.partitions" => (
                parsed::<i32>(value)
                    .filter(|count| (1..=PARTITIONS_MAX).contains(count))
                    .map(Self::Partitions),
                format!("an integer from 1 to {PARTITIONS_MAX}"),
            ),
            _ => {
                return Err(format!(
                    "the built-in broker does not support {name}, only {}; use --system kafka, or \
                     see docs/reference/broker.md",
                    NAMES.join(", ")
                ));
            }
        };
        setting.ok_or_else(|| format!("{name}={value}: expected {expected}"))
    }

    fn apply(self, config: &mut NodeConfig) {
        match self {
            Self::AutoCreate(is_on) => config.topic_defaults.auto_create = is_on,
            Self::ReplicationFactor(count) => config.topic_defaults.replication_factor = count,
            Self::GroupMinSessionMs(ms) => config.timers.group_min_session_ms = ms.into(),
            Self::Partitions(count) => config.topic_defaults.partitions = count,
        }
    }
}

/// Kafka ignores the case of a boolean.
fn parsed<T: FromStr>(value: &str) -> Option<T> {
    value.to_ascii_lowercase().parse().ok()
}

/// Applies `NAME=VALUE` pairs that are separated by commas or line breaks. A later one wins.
pub(super) fn apply_all(pairs: &str, config: &mut NodeConfig) -> Result<(), String> {
    let pairs = pairs.split([',', '\n']).map(str::trim);
    for pair in pairs.filter(|pair| !pair.is_empty()) {
        let (name, value) = pair
            .split_once('=')
            .ok_or_else(|| format!("{pair:?} is not NAME=VALUE"))?;
        BrokerSetting::parse(name.trim(), value.trim())?.apply(config);
    }
    Ok(())
}
