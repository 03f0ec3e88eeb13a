//! Builds a client library's producer configuration, using the setting names that librdkafka and
//! kafka-clients share.

use std::collections::BTreeMap;
use std::time::Duration;

use plimsoll_systems::client_library::{ClientChoice, Library};
use plimsoll_workloads::transport::Security;

use super::client_config::names;
use super::declarations::Options;

/// Allowance beyond the delivery timeout for metadata requests and slow machines.
const REPORT_GRACE_MS: u64 = 20_000;

/// Returns how long to wait for a producer process to report the outcome of a record.
pub fn report_limit(options: &Options) -> Duration {
    // These libraries have no strict delivery timeout, so a send can last as long as a fault.
    let fault_ms = match options.client.bundled() {
        Some(Library::FranzGo | Library::Sarama | Library::KafkaJs) => options.time_limit.ms,
        _ => 0,
    };
    Duration::from_millis(options.client_config.hold_limit_ms() + fault_ms + REPORT_GRACE_MS)
}

/// Returns the producer settings.
pub fn producer_config(options: &Options, bootstrap_servers: &str) -> BTreeMap<String, String> {
    let given = &options.client_config;
    let mut config = given.producer_settings();
    // Like the raw client, do not linger. The library still batches queued records.
    for (name, default) in [("client.id", "plimsoll"), ("linger.ms", "0")] {
        config
            .entry(name.to_owned())
            .or_insert_with(|| default.to_owned());
    }
    let resolved = [
        ("bootstrap.servers", bootstrap_servers.to_owned()),
        ("acks", options.acks.to_string()),
        ("enable.idempotence", options.idempotent.to_string()),
        ("compression.type", options.compression.name().to_owned()),
        ("request.timeout.ms", given.request_timeout_ms().to_string()),
        (
            "delivery.timeout.ms",
            given.delivery_timeout_ms().to_string(),
        ),
    ];
    config.extend(resolved.map(|(name, value)| (name.to_owned(), value)));
    if let Some(retries) = options.retries {
        config.insert("retries".to_owned(), retries.to_string());
    }
    for name in ["delivery.timeout.ms", "linger.ms"] {
        let is_known = names::known(&options.client).any(|known| known == name);
        if !is_known && !given.settings().contains_key(name) {
            config.remove(name);
        }
    }
    config
}

/// Returns the settings with which the client library connects as plimsoll itself does.
///
/// # Errors
/// If the library does not support them.
pub fn security_settings(
    client: &ClientChoice,
    security: &Security,
) -> Result<BTreeMap<String, String>, String> {
    match client.bundled() {
        _ if security.is_plaintext() || !client.is_library() => Ok(BTreeMap::new()),
        Some(Library::Java) => security.java_settings(),
        Some(Library::ConfluentKafka) => security.librdkafka_settings(),
        _ => Err(format!(
            "--client {client} connects only to PLAINTEXT listeners; use --client java or confluent-kafka, or omit --client"
        )),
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
}
