//! How a library is to send, by Kafka's own names of settings, which
//! librdkafka and kafka-clients both know.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::settings::TestArgs;

/// Besides its delivery timeout, a record may wait behind others for metadata, and machines are slow.
const REPORT_GRACE_MS: u64 = 20_000;

/// A process that has not reported a record after this long never will.
pub fn report_limit(args: &TestArgs) -> Duration {
    Duration::from_millis(args.client_config.hold_limit_ms() + REPORT_GRACE_MS)
}

/// The settings, with all brokers to start from.
pub fn config(args: &TestArgs, brokers: &[SocketAddr]) -> BTreeMap<String, String> {
    let brokers: Vec<String> = brokers.iter().map(SocketAddr::to_string).collect();
    let acks = match args.acks.wire() {
        -1 => "all".to_owned(),
        acks => acks.to_string(),
    };
    let given = &args.client_config;
    let mut config = given.settings().clone();
    // No linger, like the raw client; the library still batches what waits for its turn.
    for (name, default) in [("client.id", "plimsoll"), ("linger.ms", "0")] {
        config
            .entry(name.to_owned())
            .or_insert_with(|| default.to_owned());
    }
    let resolved = [
        ("bootstrap.servers", brokers.join(",")),
        ("acks", acks),
        ("enable.idempotence", args.idempotent.to_string()),
        ("compression.type", args.compression.name().to_owned()),
        ("request.timeout.ms", given.request_timeout_ms().to_string()),
        (
            "delivery.timeout.ms",
            given.delivery_timeout_ms().to_string(),
        ),
    ];
    config.extend(resolved.map(|(name, value)| (name.to_owned(), value)));
    if let Some(retries) = args.retries {
        config.insert("retries".to_owned(), retries.to_string());
    }
    config
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trial::Invocation;

    fn config_of(option: &str) -> BTreeMap<String, String> {
        let words = ["--client=java", option].map(str::to_owned);
        let brokers = ["127.0.0.1:9092", "127.0.0.2:9092"].map(|addr| addr.parse().expect(addr));
        config(&Invocation::parse(&words).expect(option).args, &brokers)
    }

    #[test]
    fn retries_are_left_to_the_library_unless_they_are_given() {
        let own = config_of("--idempotent");
        assert_eq!((&*own["acks"], own.get("retries")), ("all", None));
        assert_eq!(config_of("--retries=3")["retries"], "3");
    }

    #[test]
    fn client_settings_replace_defaults_but_never_the_cluster() {
        let given = config_of(
            "--client-config=metadata.broker.list=prod:9092,linger.ms=500,request.timeout.ms=30000",
        );
        assert_eq!(given["bootstrap.servers"], "127.0.0.1:9092,127.0.0.2:9092");
        assert!(given.values().all(|value| !value.contains("prod")));
        assert_eq!(given["linger.ms"], "500");
        assert_eq!(given["delivery.timeout.ms"], "39000");
    }
}
