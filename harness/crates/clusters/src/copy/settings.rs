//! Chooses the broker and topic settings to copy.
//!
//! Only settings from known families are copied, so that the copy never loads a plugin, uses a path
//! or contacts a service of the original. Every other setting that is set is listed by name.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_kafka_client::messages::{ConfigEntry, ConfigSource};
use plimsoll_spec::options::config_names::{MIN_INSYNC, UNCLEAN_ELECTIONS};
use plimsoll_spec::options::{Setting, equivalent_option};
use plimsoll_systems::BrokerConfig;

use super::LocalCopy;
use super::live::{LiveCluster, OFFSETS_TOPIC, fewest_replicas};

pub const OFFSETS_REPLICAS: &str = "offsets.topic.replication.factor";
pub const DEFAULT_REPLICAS: &str = "default.replication.factor";

/// Settings that the bundled descriptions change or an audit checks, so they are copied even if they
/// have their default.
pub(crate) const TUNED: &str = "\
    broker.session.timeout.ms broker.heartbeat.interval.ms initial.broker.registration.timeout.ms
    zookeeper.session.timeout.ms zookeeper.connection.timeout.ms controller.socket.timeout.ms
    replica.lag.time.max.ms replica.fetch.wait.max.ms replica.fetch.backoff.ms
    replica.socket.timeout.ms min.insync.replicas unclean.leader.election.enable
    group.initial.rebalance.delay.ms group.consumer.session.timeout.ms
    group.consumer.min.session.timeout.ms group.consumer.heartbeat.interval.ms
    group.consumer.min.heartbeat.interval.ms offsets.topic.replication.factor
    transaction.state.log.replication.factor transaction.state.log.min.isr
    transaction.abort.timed.out.transaction.cleanup.interval.ms log.retention.check.interval.ms
    log.cleaner.backoff.ms default.replication.factor";

/// Prefixes of the broker settings that are copied, unless a [`REASONS`] entry matches.
const FAMILIES: &str = "\
    auto.leader. broker.heartbeat. broker.session. compression. connections.max.idle. controlled.
    controller.quorum. controller.socket. fetch.max. group. initial.broker. leader.imbalance. log.
    message.max. metadata.log.max. metadata.max. min.insync. num.recovery. num.replica. offsets.
    producer.id. replica. request.timeout. socket.request.max. transaction unclean.
    zookeeper.connection.timeout. zookeeper.session. default.replication.";

/// Settings that name the nodes or size the cluster. The copy has its own values, which are not
/// reported as differences.
const OWN: &str = "\
    broker.id node.id broker.rack process.roles controller.quorum.voters zookeeper.connect
    controller.quorum.bootstrap.servers num.partitions inter.broker.protocol.version";

/// Parts of names, and why such settings are not copied. The first match applies.
pub(crate) const REASONS: [(&str, &str); 7] = [
    (
        "ssl. sasl. security. authorizer. super.users principal. allow.everyone reauth delegation.",
        "security settings",
    ),
    ("listener", "the copy has its own listeners"),
    (
        "remote. local.retention.",
        "the copy has no remote tier, or one of its own",
    ),
    (
        "class reporters providers assignors",
        "plugins are not installed in the copy",
    ),
    (
        ".dir .threads dedupe.buffer topic.num.partitions log.num.partitions preallocate",
        "the copy is sized for one machine",
    ),
    ("throttled", "the copy has no replication throttles"),
    ("auto.create.", "the audit creates its topics itself"),
];

pub type Settings<'a> = BTreeMap<&'a str, String>;
/// The names of the settings that are not copied, by reason.
type Omitted<'a> = BTreeMap<&'static str, BTreeSet<&'a str>>;

/// The settings of the original.
pub struct Original<'a> {
    /// Those of all brokers. The first entry of a name counts.
    pub brokers: Vec<&'a ConfigEntry>,
    pub topic: &'a [ConfigEntry],
    /// Why an entry has no value.
    pub no_value: &'static str,
}

pub fn describe_live(live: &LiveCluster, copy: &mut LocalCopy) {
    let original = Original {
        brokers: live.brokers.values().flatten().collect(),
        topic: &live.topic_settings,
        no_value: "the cluster reports no value, as for a sensitive setting",
    };
    describe(&original, copy, |brokers, copy| {
        resolve_disagreements(live, brokers, copy);
        copy_offsets_topic(live, brokers, copy);
    });
}

/// Copies the settings. `adjust` may change those that were chosen for the brokers.
pub fn describe(
    original: &Original<'_>,
    copy: &mut LocalCopy,
    adjust: impl FnOnce(&mut Settings<'_>, &mut LocalCopy),
) {
    let mut omitted = Omitted::new();
    let uses_zookeeper = copy.uses_zookeeper();
    let entries = original.brokers.iter().copied();
    let entries = entries.filter(|entry| is_relevant(entry, uses_zookeeper));
    let is_known = |name: &str| {
        FAMILIES
            .split_whitespace()
            .any(|family| name.starts_with(family))
    };
    let mut brokers = select(entries, is_known, original.no_value, &mut omitted);
    adjust(&mut brokers, copy);
    let entries = original.topic.iter();
    let entries = entries.filter(|entry| entry.source == ConfigSource::Topic);
    let is_known = |name: &str| !name.starts_with("confluent.");
    let topic = select(entries, is_known, original.no_value, &mut omitted);
    let given = copy.options.options();
    apply(Setting::BrokerConfig, given.broker_config, brokers, copy);
    apply(Setting::TopicConfig, given.topic_config, topic, copy);
    for (reason, names) in omitted {
        copy.differs(summarize(&names), reason);
    }
}

fn is_relevant(entry: &ConfigEntry, uses_zookeeper: bool) -> bool {
    let is_in = |list: &str| list.split_whitespace().any(|name| name == entry.name);
    // Kafka 3 reports the session timeouts of both modes, and only one applies.
    let other_mode = if uses_zookeeper {
        "broker."
    } else {
        "zookeeper."
    };
    let is_set = entry.source != ConfigSource::Default;
    let is_tuned = is_in(TUNED) && entry.value.is_some();
    (is_set || is_tuned) && !is_in(OWN) && !entry.name.starts_with(other_mode)
}

fn select<'a>(
    entries: impl Iterator<Item = &'a ConfigEntry>,
    is_known: impl Fn(&str) -> bool,
    no_value: &'static str,
    omitted: &mut Omitted<'a>,
) -> Settings<'a> {
    let mut settings = Settings::new();
    for entry in entries {
        let name = entry.name.as_str();
        let matches = |parts: &str| parts.split_whitespace().any(|part| name.contains(part));
        let listed = REASONS.iter().find(|(parts, _)| matches(parts));
        // A line break or bracket could add a setting of its own to `server.properties`.
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-+, ".contains(c);
        let reason = match (listed, &entry.value) {
            (Some((_, reason)), _) => reason,
            (None, None) => no_value,
            (None, Some(value))
                if is_known(name) && name.chars().chain(value.chars()).all(is_plain) =>
            {
                settings.entry(name).or_insert_with(|| value.clone());
                continue;
            }
            _ => "not known to affect replication or failover",
        };
        omitted.entry(reason).or_default().insert(name);
    }
    settings
}

/// Where brokers disagree, takes the value that is less safe, or else that of the first which sets it.
fn resolve_disagreements(live: &LiveCluster, settings: &mut Settings<'_>, copy: &mut LocalCopy) {
    for (name, value) in settings {
        let values = BTreeSet::from_iter(live.values(name));
        if values.len() < 2 {
            continue;
        }
        let weakest = match *name {
            MIN_INSYNC => values.iter().min_by_key(|value| value.parse::<u16>().ok()),
            UNCLEAN_ELECTIONS => values.get("true"),
            _ => None,
        };
        *value = weakest.map_or(value.as_str(), |weakest| weakest).to_owned();
        let values = Vec::from_iter(values).join(", ");
        let reason = format!("the brokers disagree ({values}), and the copy has {value}");
        copy.differs(*name, reason);
    }
}

/// The setting applies only when the topic is created, so the topic itself is what counts.
fn copy_offsets_topic(live: &LiveCluster, settings: &mut Settings<'_>, copy: &mut LocalCopy) {
    let reason = match fewest_replicas(&live.offsets_partitions) {
        Some(factor) => {
            settings.insert(OFFSETS_REPLICAS, factor.to_string());
            format!(
                "the copy has its actual replication factor ({factor}), but not its {} partitions or its topic settings",
                live.offsets_partitions.len()
            )
        }
        None => format!(
            "it does not exist, or may not be described. The copy follows {OFFSETS_REPLICAS}, which an existing topic need not match"
        ),
    };
    copy.differs(OFFSETS_TOPIC, reason);
}

/// Adds `settings` to those that the user gave in `config`, unless an option replaces them.
fn apply(
    option: fn(BrokerConfig) -> Setting,
    mut config: BrokerConfig,
    settings: Settings<'_>,
    copy: &mut LocalCopy,
) {
    let key = option(BrokerConfig::default()).key();
    for (name, value) in settings {
        let is_given = config.iter().any(|(other, _)| other == name);
        let equivalent = equivalent_option(name).filter(|option| copy.options.contains(*option));
        match equivalent.or(is_given.then_some(key)) {
            Some(key) => copy.differs(format!("{name}={value}"), format!("{key} replaces it")),
            None => config = config.with(name, &value),
        }
    }
    if !config.is_empty() {
        copy.options.set(option(config));
    }
}

/// Lists names, with those of one listener or of `ssl` and `sasl` as a wildcard.
fn summarize(names: &BTreeSet<&str>) -> String {
    let shorten = |name: &&str| {
        let families = ["listener.name.", "ssl.", "sasl."];
        let family = families.iter().find(|family| name.starts_with(**family));
        family.map_or_else(|| (*name).to_owned(), |family| format!("{family}*"))
    };
    Vec::from_iter(BTreeSet::from_iter(names.iter().map(shorten))).join(", ")
}
