//! Decides how our own client behaves in the log workload.
//!
//! Loss and downtime depend on the client as much as on the cluster. An isolated leader goes on
//! acknowledging records with `acks=1`, so a producer that refreshes its metadata four times a second loses
//! the writes of one failover, and Kafka's Java producer loses those of five minutes. A run with
//! `default-timers` is meant to predict production, so there our client has the defaults of Java's.

use plimsoll_checkers::guarantees::Acks;
use plimsoll_checkers::history::ChangedTimer;
use plimsoll_systems::client_library::{ClientChoice, Library};
use plimsoll_systems::{Description, Protocol, SystemChoice};
use plimsoll_workloads::log::ClientBehavior;

use super::declarations::{Key, Options};
use super::overrides::Overrides;
use super::timers::KAFKA_SESSION_MS;

/// The setting for how long a client uses metadata that no error has cast doubt on.
pub const METADATA_MAX_AGE: &str = "metadata.max.age.ms";
/// The setting for how long a client waits for a response.
pub const REQUEST_TIMEOUT: &str = "request.timeout.ms";
const DELIVERY_TIMEOUT: &str = "delivery.timeout.ms";
/// librdkafka has a [`METADATA_MAX_AGE`] too, but that only expires its cache.
const LIBRDKAFKA_REFRESH: &str = "topic.metadata.refresh.interval.ms";

/// The default `request.timeout.ms` of kafka-clients.
pub(super) const JAVA_REQUEST_TIMEOUT_MS: u64 = 30_000;
const JAVA_DELIVERY_TIMEOUT_MS: u64 = 120_000;
/// librdkafka, franz-go and KafkaJS have the same default.
const JAVA_METADATA_AGE_MS: u64 = 300_000;
const SARAMA_METADATA_AGE_MS: u64 = 600_000;
/// The default `retries` of kafka-clients, which leaves the limit to `delivery.timeout.ms`.
pub const JAVA_RETRIES: u32 = i32::MAX.unsigned_abs();

impl Options {
    /// Returns whether our own producers and consumers behave as Kafka's Java clients do.
    pub fn is_like_java(&self, description: &Description) -> bool {
        self.default_timers && self.workload.is_log() && description.speaks == Protocol::Kafka
    }

    /// Returns how our own client behaves. Beside a client library, it only consumes.
    pub fn client_behavior(&self, description: &Description) -> ClientBehavior {
        let given = |name| self.client_config.millis(name);
        if self.is_like_java(description) {
            let delivery_ms = self.scaled_ms(JAVA_DELIVERY_TIMEOUT_MS);
            return ClientBehavior {
                is_like_java: true,
                metadata_age_ms: given(METADATA_MAX_AGE).unwrap_or(JAVA_METADATA_AGE_MS),
                read_timeout_ms: self.request_timeout_ms(description),
                delivery_timeout_ms: Some(given(DELIVERY_TIMEOUT).unwrap_or(delivery_ms)),
            };
        }
        let eager = ClientBehavior::EAGER;
        if self.client.is_library() {
            return eager;
        }
        ClientBehavior {
            metadata_age_ms: given(METADATA_MAX_AGE).unwrap_or(eager.metadata_age_ms),
            delivery_timeout_ms: given(DELIVERY_TIMEOUT),
            ..eager
        }
    }

    /// Returns the `request.timeout.ms` of our own client.
    pub fn request_timeout_ms(&self, description: &Description) -> u64 {
        if !self.is_like_java(description) {
            return self.client_config.request_timeout_ms();
        }
        let default_ms = self.scaled_ms(JAVA_REQUEST_TIMEOUT_MS);
        let delivery_ms = self.client_config.millis(DELIVERY_TIMEOUT);
        let given_ms = self.client_config.millis(REQUEST_TIMEOUT);
        given_ms.unwrap_or(default_ms.min(delivery_ms.unwrap_or(u64::MAX)))
    }

    /// Returns the setting after which a producer that gets no error looks for a new leader, with its
    /// value. Returns `None` if that is not known, or if our client is eager.
    pub fn producer_metadata_age(&self, description: &Description) -> Option<ChangedTimer> {
        let (name, default_ms) = match (&self.client, self.client.bundled()) {
            _ if !self.workload.is_log() => return None,
            (ClientChoice::Raw, _) if self.is_like_java(description) => {
                (METADATA_MAX_AGE, JAVA_METADATA_AGE_MS)
            }
            (_, None) => return None,
            (_, Some(Library::ConfluentKafka)) => (LIBRDKAFKA_REFRESH, JAVA_METADATA_AGE_MS),
            (_, Some(Library::Sarama)) => (METADATA_MAX_AGE, SARAMA_METADATA_AGE_MS),
            (_, Some(_)) => (METADATA_MAX_AGE, JAVA_METADATA_AGE_MS),
        };
        Some(ChangedTimer {
            name: name.to_owned(),
            ms: self.client_config.millis(name).unwrap_or(default_ms),
        })
    }

    /// Gives our own producer the retries and the idempotence of Java's (KIP-679), unless they are set.
    pub(crate) fn apply_java_defaults(&mut self, explicit: &Overrides, description: &Description) {
        if self.client.is_library() || !self.is_like_java(description) {
            return;
        }
        let retries = *self.retries.get_or_insert(JAVA_RETRIES);
        let settings = self.client_config.settings();
        if !explicit.contains(Key::Idempotent) && !settings.contains_key("enable.idempotence") {
            self.idempotent = self.acks == Acks::All && retries > 0;
        }
    }

    /// Shortens one of Java's timeouts by the same factor as the built-in broker shortens a
    /// failover. The metadata age is never scaled: a loss that lasts until the metadata expires in
    /// production must not end early in a test.
    fn scaled_ms(&self, java_ms: u64) -> u64 {
        if self.system != SystemChoice::BUILTIN {
            return java_ms;
        }
        (java_ms * self.session_timeout.ms / KAFKA_SESSION_MS).clamp(1, java_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolved(line: &str) -> (Options, Description) {
        let given: Overrides = line.parse().expect(line);
        let mut options = given.options();
        options.apply_client_config(&given, &given).expect(line);
        let description = Description::load(&options.system).expect(line);
        options.apply_java_defaults(&given, &description);
        (options, description)
    }

    #[test]
    fn only_the_timeouts_shrink_with_the_built_in_broker() {
        for (line, request_ms, age_ms) in [
            ("system=kafka", 1500, 250),
            ("system=kafka default-timers", 30_000, 300_000),
            ("default-timers", 5000, 300_000),
            ("default-timers broker-session-timeout=9s", 30_000, 300_000),
            ("system=nats default-timers", 1500, 250),
            (
                "default-timers client-config=request.timeout.ms=7,metadata.max.age.ms=8",
                7,
                8,
            ),
        ] {
            let (options, description) = resolved(line);
            let behavior = options.client_behavior(&description);
            let timeout_ms = options.request_timeout_ms(&description);
            assert_eq!(
                (timeout_ms, behavior.metadata_age_ms),
                (request_ms, age_ms),
                "{line}"
            );
        }
    }

    #[test]
    fn the_producer_retries_and_is_idempotent_where_that_of_java_is() {
        for (line, retries, is_idempotent) in [
            ("acks=all", None, false),
            ("default-timers", Some(JAVA_RETRIES), true),
            ("default-timers acks=1", Some(JAVA_RETRIES), false),
            ("default-timers retries=0", Some(0), false),
            ("default-timers idempotent=false", Some(JAVA_RETRIES), false),
            (
                "default-timers client-config=enable.idempotence=false",
                Some(JAVA_RETRIES),
                false,
            ),
        ] {
            let (options, _) = resolved(line);
            let found = (options.retries, options.idempotent);
            assert_eq!(found, (retries, is_idempotent), "{line}");
        }
    }
}
