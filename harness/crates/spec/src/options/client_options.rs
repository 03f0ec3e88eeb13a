//! Validates client settings and merges them into the options that the guarantees are derived from.

use std::cmp::Ordering;

use plimsoll_console::secret::{is_secret, redact};
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_kafka_client::messages::Compression;
use plimsoll_systems::client_library::{ClientChoice, Library};

use super::Acks;
use super::client_config::ClientConfig;
use super::client_config::names::{self, MAX_IN_FLIGHT};
use super::config_names::suggestion;
use super::declarations::{Key, Options};
use super::overrides::Overrides;
use super::raw_client::{JAVA_REQUEST_TIMEOUT_MS, METADATA_MAX_AGE};

/// Settings that also have an option: (setting, option).
pub(super) const OPTIONS: [(&str, Key); 3] = [
    ("acks", Key::Acks),
    ("enable.idempotence", Key::Idempotent),
    ("retries", Key::Retries),
];
/// Brokers remember the last five batches of each producer.
const IDEMPOTENT_IN_FLIGHT_MAX: u32 = 5;

impl Options {
    /// Returns the bundled client library and its version, unless the jars are the user's own.
    pub fn library_version(&self) -> Option<(Library, &str)> {
        match &self.client {
            ClientChoice::Library(library, Some(version)) => Some((*library, version)),
            ClientChoice::Library(Library::Java, None) if self.kafka_home.is_some() => None,
            ClientChoice::Library(Library::Java, None) => {
                Some((Library::Java, self.system.kafka_version()))
            }
            ClientChoice::Library(library, None) => Some((*library, library.newest_version())),
            ClientChoice::Raw | ClientChoice::Exec(_) => None,
        }
    }

    /// Loads `--client-config` and applies it to the equivalent options.
    ///
    /// An option that is `given` by the user ranks above one that is only `explicit`.
    ///
    /// # Errors
    /// If a setting is unknown or invalid, or contradicts an option of the same precedence.
    pub(crate) fn apply_client_config(
        &mut self,
        given: &Overrides,
        explicit: &Overrides,
    ) -> Result<(), UsageError> {
        let precedence = |key| (given.contains(key), explicit.contains(key));
        self.client_config.load()?;
        self.check_client_names()?;
        for (name, option) in OPTIONS {
            let Some(value) = self.client_config.settings.get(name).cloned() else {
                continue;
            };
            let rank = precedence(option).cmp(&precedence(Key::ClientConfig));
            // As in Kafka's tools, an option overrides a file.
            if rank == Ordering::Greater || rank.is_eq() && self.client_config.is_from_file {
                self.client_config.settings.remove(name);
                continue;
            }
            let changed = self.set_option(option, &value.to_lowercase());
            let changed =
                changed.map_err(|expected| UsageError(format!("{name} must be {expected}")))?;
            if changed && rank == Ordering::Equal {
                return Err(UsageError(format!(
                    "{name}={value} conflicts with {option}; remove one of them"
                )));
            }
        }
        self.client_config.check_numbers()?;
        self.client_config.parse_compression()?;
        self.check_client_limits()
    }

    /// Returns whether the option changed, or what its value should have been.
    fn set_option(&mut self, option: Key, value: &str) -> Result<bool, &'static str> {
        fn set<T: Copy + PartialEq>(slot: &mut T, value: Option<T>) -> Option<bool> {
            value.map(|value| std::mem::replace(slot, value) != value)
        }
        match option {
            Key::Acks => {
                set(&mut self.acks, Acks::parse_with_alias(value).ok()).ok_or("0, 1, -1 or all")
            }
            Key::Idempotent => set(&mut self.idempotent, value.parse().ok()).ok_or("true or false"),
            _ => set(&mut self.retries, value.parse().ok().map(Some)).ok_or("0 or more"),
        }
    }

    fn check_client_names(&self) -> Result<(), UsageError> {
        let config = &self.client_config;
        let mut given = config.settings.keys().chain(&config.ignored);
        if let Some(name) = given.find(|name| !config.is_from_file && is_secret(name)) {
            return Err(UsageError(format!(
                "{name} looks like a secret, and reports include the command line; put it in a .properties file"
            )));
        }
        if !config.is_from_file && redact(config.source()) != config.source() {
            return Err(usage_error(
                "a value contains a secret, and reports include the command line; put it in a .properties file",
            ));
        }
        for name in config.settings.keys() {
            self.check_applies_to_workload(name)?;
        }
        // The raw client has no plugins, so it would ignore an unknown setting.
        if self.allow_unknown_config && self.client.is_library() {
            return Ok(());
        }
        let only_produces = self.workload.properties().only_produces();
        let is_unused = |name| only_produces && names::is_consumer_only(name);
        let is_unknown = |name: &&String| names::known(&self.client).all(|known| known != *name);
        let mut used = config.settings.keys().filter(|name| !is_unused(name));
        let unknown = used.find(is_unknown);
        match unknown {
            Some(name) => Err(unknown_setting(name, &self.client)),
            None => Ok(()),
        }
    }

    fn check_applies_to_workload(&self, name: &str) -> Result<(), UsageError> {
        let only_produces = self.workload.properties().only_produces();
        // One file often configures both kinds of client.
        let is_unused =
            only_produces && names::is_consumer_only(name) && !self.client_config.is_from_file;
        let reason = if only_produces && name == "transactional.id" {
            "the log workload does not use transactions"
        } else if is_unused {
            "the log workload uses only the library's producer"
        } else if matches!(name, "transactional.id" | "group.id" | "group.instance.id") {
            "plimsoll chooses the IDs of its clients"
        } else if !only_produces && name == names::CANCEL_AFTER {
            "only the log workload cancels sends"
        } else {
            return Ok(());
        };
        Err(UsageError(format!("{reason}; remove {name}")))
    }

    fn check_client_limits(&self) -> Result<(), UsageError> {
        let config = &self.client_config;
        let in_flight = config.max_in_flight().unwrap_or(1);
        if in_flight > 1 && !self.client.is_library() {
            return Err(UsageError(format!(
                "the raw client has one request in flight; use --client java for {MAX_IN_FLIGHT}={in_flight}"
            )));
        }
        if self.idempotent && in_flight > IDEMPOTENT_IN_FLIGHT_MAX {
            return Err(UsageError(format!(
                "idempotence requires {MAX_IN_FLIGHT} of {IDEMPOTENT_IN_FLIGHT_MAX} or less"
            )));
        }
        let has_codec = matches!(config.compression(), Compression::None | Compression::Gzip);
        if self.client.bundled() == Some(Library::KafkaJs) && !has_codec {
            return Err(usage_error(
                "kafkajs includes only one codec; use compression.type=gzip",
            ));
        }
        let request_ms = match config.millis("request.timeout.ms") {
            None if self.default_timers => JAVA_REQUEST_TIMEOUT_MS,
            _ => config.request_timeout_ms(),
        };
        let attempt_ms = request_ms + config.linger_ms();
        if self.client.bundled() == Some(Library::Java)
            && config
                .millis("delivery.timeout.ms")
                .is_some_and(|ms| ms < attempt_ms)
        {
            return Err(UsageError(format!(
                "delivery.timeout.ms must be at least linger.ms + request.timeout.ms ({attempt_ms})"
            )));
        }
        Ok(())
    }
}

impl ClientConfig {
    /// Returns the producer's `compression.type`, which resolving the options has validated.
    pub fn compression(&self) -> Compression {
        self.parse_compression().unwrap_or(Compression::None)
    }

    fn parse_compression(&self) -> Result<Compression, UsageError> {
        let name = self.settings.get("compression.type");
        let parsed = name.map_or(Ok(Compression::None), |name| name.to_lowercase().parse());
        parsed.map_err(|_| usage_error("compression.type must be none, gzip, snappy, lz4 or zstd"))
    }

    /// Checks the numbers that the harness itself relies on. The library checks the others.
    fn check_numbers(&self) -> Result<(), UsageError> {
        for name in [MAX_IN_FLIGHT, "request.timeout.ms", "delivery.timeout.ms"] {
            let is_positive = |value: &String| value.parse().is_ok_and(|number: i32| number > 0);
            if !self.settings.get(name).is_none_or(is_positive) {
                return Err(UsageError(format!(
                    "{name} must be a number from 1 to {}",
                    i32::MAX
                )));
            }
        }
        for name in [
            "linger.ms",
            "max.block.ms",
            METADATA_MAX_AGE,
            names::CANCEL_AFTER,
        ] {
            if self.settings.contains_key(name) && self.millis(name).is_none() {
                return Err(UsageError(format!(
                    "{name} must be a number of milliseconds"
                )));
            }
        }
        Ok(())
    }
}

fn unknown_setting(name: &str, client: &ClientChoice) -> UsageError {
    let suggestion = if names::is_standard(name) {
        String::new()
    } else {
        suggestion(name, names::known(client))
    };
    let hint = match client {
        ClientChoice::Raw => {
            "other settings need a client library, such as --client java or confluent-kafka, which cannot be used with --simulate"
        }
        ClientChoice::Library(Library::FranzGo | Library::Sarama | Library::KafkaJs, _) => {
            "docs/reference/clients.md lists its settings"
        }
        _ => "for a plugin's setting, add --set allow-unknown-config=true",
    };
    UsageError(format!(
        "--client {client} does not recognize {name}{suggestion}; {hint}"
    ))
}
