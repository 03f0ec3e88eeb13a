//! Builds a client library's producer configuration, using the setting names that librdkafka and
//! kafka-clients share.

use std::collections::BTreeMap;
use std::time::Duration;

use plimsoll_engine::usage::UsageError;
use plimsoll_kafka_client::Security;
use plimsoll_systems::client_library::{ClientChoice, Library};

use super::client_config::names;
use super::declarations::Options;

/// Allowance beyond the delivery timeout for metadata requests and slow machines.
const REPORT_GRACE_MS: u64 = 20_000;
/// The longest default delivery timeout, which is librdkafka's, plus one attempt.
const LIBRARY_HOLD_MS: u64 = 360_000;

/// Returns how long to wait for a producer process to report the outcome of a record.
pub fn report_limit(options: &Options) -> Duration {
    // These libraries have no strict delivery timeout, so a send can last as long as a fault.
    let fault_ms = match options.client.bundled() {
        Some(Library::FranzGo | Library::Sarama | Library::KafkaJs) => options.time_limit.ms,
        // A scenario's waits report a stalled library, which is not a failure of the harness.
        Some(_) if options.scenario.is_some() => options.time_limit.ms,
        _ => 0,
    };
    let default_ms = if options.keeps_client_timers() {
        LIBRARY_HOLD_MS
    } else {
        0
    };
    let hold_ms = options.client_config.hold_limit_ms() + default_ms;
    Duration::from_millis(hold_ms + fault_ms + REPORT_GRACE_MS)
}

/// Returns the producer settings.
pub fn producer_config(options: &Options, bootstrap_servers: &str) -> BTreeMap<String, String> {
    let mut config = options.client_config.producer_settings();
    let timers = short_timers(options).map(|(name, ms)| (name, ms.to_string()));
    for (name, default) in timers.chain([("client.id", "plimsoll".to_owned())]) {
        config.entry(name.to_owned()).or_insert(default);
    }
    let resolved = [
        ("bootstrap.servers", bootstrap_servers.to_owned()),
        ("acks", options.acks.to_string()),
        ("enable.idempotence", options.idempotent.to_string()),
        (
            "compression.type",
            options.client_config.compression().to_string(),
        ),
    ];
    config.extend(resolved.map(|(name, value)| (name.to_owned(), value)));
    if let Some(retries) = options.retries {
        config.insert("retries".to_owned(), retries.to_string());
    }
    config
}

/// Returns the timers that fit a library's producer into a short run.
fn short_timers(options: &Options) -> impl Iterator<Item = (&'static str, u64)> {
    let given = &options.client_config;
    let timers = [
        ("request.timeout.ms", given.request_timeout_ms()),
        ("delivery.timeout.ms", given.delivery_timeout_ms()),
        // Like the raw client, do not linger. The library still batches queued records.
        ("linger.ms", 0),
    ];
    // A send that blocks for metadata also delays the sends behind it.
    let is_java = options.client.bundled() == Some(Library::Java);
    let timers = timers
        .into_iter()
        .chain(is_java.then_some(("max.block.ms", 2000)));
    timers.filter(|(name, _)| {
        !options.default_timers && names::known(&options.client).any(|known| known == *name)
    })
}

/// Returns the settings with which the client library connects as plimsoll itself does.
///
/// # Errors
/// If the library does not support them.
pub fn security_settings(
    client: &ClientChoice,
    security: &Security,
) -> Result<BTreeMap<String, String>, UsageError> {
    if security.is_plaintext() || !client.is_library() {
        return Ok(BTreeMap::new());
    }
    match client.bundled() {
        Some(Library::Java) => security.java_settings().map_err(UsageError),
        Some(Library::ConfluentKafka) => security.librdkafka_settings().map_err(UsageError),
        _ => Err(UsageError(format!(
            "--client {client} connects only to PLAINTEXT listeners; use --client java or confluent-kafka, or omit --client"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config_with(name: &str, value: &str) -> BTreeMap<String, String> {
        let given = format!("client=java {name}={value}");
        let options = given
            .parse::<crate::options::Overrides>()
            .expect(value)
            .options();
        producer_config(&options, "127.0.0.1:9092,127.0.0.2:9092")
    }

    #[test]
    fn retries_are_left_to_the_library_unless_they_are_given() {
        let config = config_with("idempotent", "true");
        assert_eq!((&*config["acks"], config.get("retries")), ("all", None));
        assert_eq!(config_with("retries", "3")["retries"], "3");
    }

    #[test]
    fn client_settings_replace_defaults_but_never_the_cluster() {
        let given = config_with(
            "client-config",
            "metadata.broker.list=prod:9092,linger.ms=500,request.timeout.ms=30000",
        );
        assert_eq!(given["bootstrap.servers"], "127.0.0.1:9092,127.0.0.2:9092");
        assert!(given.values().all(|value| !value.contains("prod")));
        assert_eq!(given["linger.ms"], "500");
        assert_eq!(given["delivery.timeout.ms"], "39000");
    }

    #[test]
    fn a_library_gets_no_timer_with_default_timers() {
        let timers = |value| {
            let names = config_with("default-timers", value).into_keys();
            Vec::from_iter(names.filter(|name| name.ends_with(".ms"))).join(" ")
        };
        assert_eq!(timers("true"), "");
        assert_eq!(
            timers("false"),
            "delivery.timeout.ms linger.ms max.block.ms request.timeout.ms"
        );
    }
}
