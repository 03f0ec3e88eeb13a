//! `--client-config`: producer and consumer settings, as pairs or in a `.properties` file.
//!
//! Only the values of standard settings are ever displayed, because any other may be a secret.

pub mod names;

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use plimsoll_console::secret::is_secret;
use plimsoll_engine::usage::UsageError;
use plimsoll_systems::{BrokerConfig, properties};

use super::error::ValueError;

/// Default `delivery.timeout.ms`. An operation stays open until the library gives up on its record.
pub const DELIVERY_TIMEOUT_MS: u64 = 10_000;
/// Default `request.timeout.ms`. It keeps an unresponsive broker from blocking a client for long.
const REQUEST_TIMEOUT_MS: u64 = 1500;

/// Client settings by their canonical names.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct ClientConfig {
    pub(super) settings: BTreeMap<String, String>,
    /// Names of the settings that the harness decides itself. Their values are discarded.
    pub(super) ignored: Vec<String>,
    /// Whether the settings are in a `.properties` file.
    pub is_from_file: bool,
    /// The pairs as they were given, or the path of the file.
    source: String,
}

impl ClientConfig {
    /// Parses `NAME=VALUE,...`. Text without `=` is the path of a `.properties` file.
    ///
    /// # Errors
    /// If the syntax is wrong. A file is not read until the options are resolved.
    pub fn parse(text: &str) -> Result<ClientConfig, ValueError> {
        let mut config = ClientConfig {
            is_from_file: !text.is_empty() && !text.contains('='),
            source: text.to_owned(),
            ..ClientConfig::default()
        };
        if !config.is_from_file {
            config.add(BrokerConfig::parse(text)?.pairs());
        }
        Ok(config)
    }

    /// Reads the file, if there is one.
    pub(super) fn load(&mut self) -> Result<(), UsageError> {
        if !self.is_from_file {
            return Ok(());
        }
        let unreadable = |reason: String| {
            UsageError(format!(
                "{}: {reason}; give NAME=VALUE pairs or a .properties file",
                self.source
            ))
        };
        let path = Path::new(&self.source);
        // Each process of a run reads the file, and a pipe would be empty the second time.
        if path.exists() && !path.is_file() {
            return Err(unreadable("not a regular file".to_owned()));
        }
        let text = properties::read(path).map_err(unreadable)?;
        self.add(properties::parse(&text).map_err(UsageError)?);
        Ok(())
    }

    fn add(&mut self, pairs: Vec<(String, String)>) {
        for (name, value) in pairs {
            let name = names::canonical(&name).to_owned();
            if names::is_ignored(&name) {
                self.ignored.push(name);
            } else {
                self.settings.insert(name, value);
            }
        }
    }

    /// Returns the text that [`Self::parse`] was given.
    pub fn source(&self) -> &str {
        &self.source
    }

    /// Returns whether no setting was given.
    pub fn is_empty(&self) -> bool {
        self.settings.is_empty() && self.ignored.is_empty()
    }

    /// Returns the settings for the client library. They may include secrets.
    pub fn settings(&self) -> &BTreeMap<String, String> {
        &self.settings
    }

    /// Returns the settings that apply to a producer.
    pub fn producer_settings(&self) -> BTreeMap<String, String> {
        self.without(|name| names::is_consumer_only(name) || name == names::CANCEL_AFTER)
    }

    /// Returns the settings that apply to a consumer.
    pub fn consumer_settings(&self) -> BTreeMap<String, String> {
        self.without(names::is_producer_only)
    }

    fn without(&self, is_excluded: fn(&str) -> bool) -> BTreeMap<String, String> {
        let mut settings = self.settings.clone();
        settings.retain(|name, _| !is_excluded(name));
        settings
    }

    /// Returns how long a send may be open before it is canceled, in milliseconds.
    pub fn cancel_after_ms(&self) -> Option<u64> {
        self.millis(names::CANCEL_AFTER)
    }

    /// Returns `client.rack`, with which consumers read from a follower in that rack (KIP-392).
    pub fn rack(&self) -> Option<&str> {
        let rack = self.settings.get("client.rack").map(String::as_str);
        rack.filter(|rack| !rack.is_empty())
    }

    /// Returns the values to redact from a client's output.
    pub fn secrets(&self) -> Vec<String> {
        let settings = self.settings.iter();
        let has_login = |value: &str| value.contains("://") && value.contains('@');
        let secrets = settings
            .filter(|(name, value)| (is_secret(name) || has_login(value)) && !value.is_empty());
        secrets.map(|(_, value)| value.clone()).collect()
    }

    /// Returns `max.in.flight.requests.per.connection`, if it is set.
    pub fn max_in_flight(&self) -> Option<u32> {
        self.settings.get(names::MAX_IN_FLIGHT)?.parse().ok()
    }

    /// Returns `request.timeout.ms`. The default shrinks to fit an explicit delivery timeout.
    pub fn request_timeout_ms(&self) -> u64 {
        let delivery = self.millis("delivery.timeout.ms").unwrap_or(u64::MAX);
        let default = delivery
            .saturating_sub(self.linger_ms())
            .clamp(1, REQUEST_TIMEOUT_MS);
        self.millis("request.timeout.ms").unwrap_or(default)
    }

    /// Returns `delivery.timeout.ms`. The default grows with the request timeout and `linger.ms`.
    pub fn delivery_timeout_ms(&self) -> u64 {
        self.millis("delivery.timeout.ms")
            .unwrap_or(DELIVERY_TIMEOUT_MS + self.extra_attempt_ms())
    }

    /// Returns how long a library may hold a record without reporting it, in milliseconds.
    pub(crate) fn hold_limit_ms(&self) -> u64 {
        self.delivery_timeout_ms()
            + self.extra_attempt_ms()
            + self.millis("max.block.ms").unwrap_or(0)
    }

    /// Returns how much longer than the default one attempt may take, in milliseconds.
    pub(crate) fn extra_attempt_ms(&self) -> u64 {
        (self.request_timeout_ms() + self.linger_ms()).saturating_sub(REQUEST_TIMEOUT_MS)
    }

    pub(super) fn linger_ms(&self) -> u64 {
        self.millis("linger.ms").unwrap_or(0)
    }

    /// librdkafka accepts fractions, and Java accepts `Long.MAX_VALUE` for "forever".
    pub(super) fn millis(&self, name: &str) -> Option<u64> {
        let whole = self.settings.get(name)?.split('.').next()?;
        Some(whole.parse::<u64>().ok()?.min(u64::from(u32::MAX)))
    }
}

impl fmt::Display for ClientConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pair = |(name, value): (&String, &String)| {
            if names::is_standard(name) {
                format!("{name}={value}")
            } else {
                format!("{name}=[hidden]")
            }
        };
        let pairs: Vec<String> = self.settings.iter().map(pair).collect();
        if pairs.is_empty() {
            f.write_str("none")?
        } else {
            f.write_str(&pairs.join(", "))?
        }
        if self.ignored.is_empty() {
            Ok(())
        } else {
            write!(f, " (ignored: {})", self.ignored.join(", "))
        }
    }
}

impl fmt::Debug for ClientConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
