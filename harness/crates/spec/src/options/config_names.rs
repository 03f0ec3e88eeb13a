//! Names of Kafka settings, and suggestions for misspelled names.

/// Minimum ISR size for `acks=all` writes.
pub const MIN_INSYNC: &str = "min.insync.replicas";
/// Whether a replica outside the ISR may become leader.
pub const UNCLEAN_ELECTIONS: &str = "unclean.leader.election.enable";
/// Whether a topic has a remote tier (KIP-405).
pub const REMOTE_STORAGE: &str = "remote.storage.enable";
/// Broker session timeout in KRaft mode.
pub const BROKER_SESSION: &str = "broker.session.timeout.ms";
/// Broker session timeout in ZooKeeper mode.
pub const ZOOKEEPER_SESSION: &str = "zookeeper.session.timeout.ms";
/// How long a follower may lag before it leaves the ISR.
pub const REPLICA_LAG: &str = "replica.lag.time.max.ms";
/// Number of records between syncs to disk, as a topic setting.
pub const TOPIC_FLUSH: &str = "flush.messages";
/// The broker-wide default of [`TOPIC_FLUSH`].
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
    let distance_to = |known: &str| {
        if differs_by_prefix(known) {
            1
        } else {
            strsim::osa_distance(name, known)
        }
    };
    let (distance, nearest) = known
        .into_iter()
        .map(|known| (distance_to(known), known))
        .min()?;
    let distance_max = (name.len() / 3).max(2);
    (1..=distance_max).contains(&distance).then_some(nearest)
}

/// Returns ` (did you mean NAME?)`, or nothing if no known name is close.
pub fn suggestion<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    nearest_name(name, known).map_or_else(String::new, |name| format!(" (did you mean {name}?)"))
}

/// Returns the message for a `name` that is not a known `noun`. It has the nearest of the `known` names,
/// and the command `plimsoll list` with the argument `list`.
pub fn unknown_name<'a>(
    noun: &str,
    name: &str,
    known: impl IntoIterator<Item = &'a str>,
    list: &str,
) -> String {
    let meant = suggestion(name, known);
    format!("unknown {noun} \"{name}\"{meant}; see `plimsoll list {list}`")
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
