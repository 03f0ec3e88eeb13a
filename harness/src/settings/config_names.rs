//! Kafka's setting names: which ones duplicate an option of ours, and suggestions for typos.

use clap::ArgMatches;

use super::command::was_given;
use super::flush::FlushPolicy;
use super::test_args::TestArgs;

pub const MIN_INSYNC: &str = "min.insync.replicas";
pub const UNCLEAN_ELECTIONS: &str = "unclean.leader.election.enable";
pub const BROKER_SESSION: &str = "broker.session.timeout.ms";
pub const ZOOKEEPER_SESSION: &str = "zookeeper.session.timeout.ms";
pub const REPLICA_LAG: &str = "replica.lag.time.max.ms";
pub const TOPIC_FLUSH: &str = "flush.messages";
pub const BROKER_FLUSH: &str = "log.flush.interval.messages";

/// Kafka's topic settings. Used only for suggestions: the cluster decides what it accepts.
pub const TOPIC_SETTINGS: [&str; 26] = [
    "cleanup.policy",
    "compression.type",
    "delete.retention.ms",
    "file.delete.delay.ms",
    TOPIC_FLUSH,
    "flush.ms",
    "index.interval.bytes",
    "local.retention.bytes",
    "local.retention.ms",
    "max.compaction.lag.ms",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms",
    "message.timestamp.type",
    "min.cleanable.dirty.ratio",
    "min.compaction.lag.ms",
    MIN_INSYNC,
    "preallocate",
    "remote.storage.enable",
    "retention.bytes",
    "retention.ms",
    "segment.bytes",
    "segment.index.bytes",
    "segment.jitter.ms",
    "segment.ms",
    UNCLEAN_ELECTIONS,
];

/// Returns the known name closest to `name`, if one is close enough to be a likely typo.
pub fn nearest_name<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    // Many broker settings are a topic setting with this prefix.
    let differs_by_prefix = |known: &str| {
        name.strip_prefix("log.") == Some(known) || known.strip_prefix("log.") == Some(name)
    };
    let distances = known.into_iter().map(|known| {
        (
            if differs_by_prefix(known) {
                1
            } else {
                strsim::osa_distance(name, known)
            },
            known,
        )
    });
    let (distance, nearest) = distances.min()?;
    (1..=(name.len() / 3).max(2))
        .contains(&distance)
        .then_some(nearest)
}

/// Returns ` (did you mean NAME?)`, or nothing if no known name is close.
pub fn suggestion<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    nearest_name(name, known).map_or_else(String::new, |name| format!(" (did you mean {name}?)"))
}

/// A setting in `--broker-config` or `--topic-config`, expressed as the option that means the same.
struct Equivalent {
    option: &'static str,
    value: String,
    /// The option's value in the same notation.
    current: String,
}

fn equivalent(args: &TestArgs, name: &str, value: &str) -> Option<Equivalent> {
    let ms = |ms: &dyn std::fmt::Display| format!("{ms}ms");
    let plain = value.to_lowercase();
    let (option, value, current) = match name {
        MIN_INSYNC => ("min-insync", plain, args.min_insync().to_string()),
        UNCLEAN_ELECTIONS => (
            "unclean-elections",
            plain,
            args.unclean_elections.to_string(),
        ),
        "num.partitions" => ("partitions", plain, args.partitions.to_string()),
        "default.replication.factor" => (
            "replication-factor",
            plain,
            args.replication_factor.to_string(),
        ),
        BROKER_SESSION | ZOOKEEPER_SESSION => {
            ("session-timeout", ms(&value), ms(&args.session_timeout.ms))
        }
        REPLICA_LAG => (
            "replica-lag-time-max",
            ms(&value),
            ms(&args.replica_lag_time_max.ms),
        ),
        TOPIC_FLUSH | BROKER_FLUSH => (
            "flush",
            FlushPolicy::of_interval(value).name().to_owned(),
            args.flush.name().to_owned(),
        ),
        _ => return None,
    };
    Some(Equivalent {
        option,
        value,
        current,
    })
}

/// Returns the options that `--broker-config` and `--topic-config` imply, as words to append to the
/// command line. A topic setting overrides the broker's default, as in Kafka.
///
/// # Errors
/// If a setting contradicts an option in `by_user`.
pub fn implied_options(args: &TestArgs, by_user: &ArgMatches) -> Result<Vec<String>, String> {
    let mut words = Vec::new();
    for (source, config) in [
        ("broker-config", &args.broker_config),
        ("topic-config", &args.topic_config),
    ] {
        for (name, given) in config.iter() {
            let Some(Equivalent {
                option,
                value,
                current,
            }) = equivalent(args, name, given)
            else {
                continue;
            };
            if was_given(by_user, option) && value != current {
                return Err(format!(
                    "--{source} {name}={given} conflicts with --{option}={current}; remove one of them"
                ));
            }
            words.push(format!("--{option}={value}"));
        }
    }
    Ok(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_a_name_only_for_a_likely_typo() {
        assert_eq!(
            nearest_name("min.insync.replica", TOPIC_SETTINGS),
            Some(MIN_INSYNC)
        );
        assert_eq!(
            nearest_name("log.retention.ms", TOPIC_SETTINGS),
            Some("retention.ms")
        );
        assert_eq!(nearest_name("acme.audit.url", TOPIC_SETTINGS), None);
    }
}
