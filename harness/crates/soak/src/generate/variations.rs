//! The variations that the long runs of every profile can have: the settings that create a
//! guarantee, the shapes of records, expiry and so on.
//!
//! Each is drawn for only a share of the runs, so that most runs have a few and every combination can
//! occur. They leave the profile's parts alone, and so cost a search almost no time.

use plimsoll_nemesis::faults::{FaultKind, OperationKind};
use plimsoll_nemesis::schedule::script::{Action, Span};
use plimsoll_spec::options::{Acks, Key, Options, Overrides};
use plimsoll_systems::client_library::{ClientChoice, Library};
use plimsoll_systems::{DEFAULT_VERSION, check_version};
use plimsoll_workloads::group::Churn;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;

use super::builder::{Builder, StepTemplate};
use super::nodes::operate;
use super::profile::{ON_KAFKA, Profile};
use super::search_state::SearchState;
use super::subject::{Subject, kafka_is_at_least};

/// The brokers' limits on how long they keep unused state, and their units in milliseconds.
const EXPIRY_SETTINGS: [(&str, u64); 3] = [
    ("producer.id.expiration.ms", 1),
    ("transactional.id.expiration.ms", 1),
    ("offsets.retention.minutes", 60_000),
];
/// Covers the interval at which a broker looks for expired state.
const EXPIRY_MARGIN_MS: u64 = 3000;
/// The share of the later runs on Kafka in which one node is upgraded, if one can be.
const UPGRADE_SHARE: f64 = 0.15;

struct Variation {
    /// The share of the runs that have it, among those that it applies to.
    share: f64,
    /// Whether it suits a run with these options.
    applies: fn(&Options) -> bool,
    /// Whether the built-in broker lacks a part of it.
    prefers_kafka: bool,
    /// Whether it depends on the brokers' clocks or removes records, which would hide what a clock
    /// or storage fault does.
    expires: bool,
    /// Lists of `NAME=VALUE` pairs. Those that the system or the library lacks are skipped.
    choices: &'static [&'static str],
}

const ANY: Variation = Variation {
    share: 0.3,
    applies: |_| true,
    prefers_kafka: false,
    expires: false,
    choices: &[],
};

const EXPIRY: Variation = Variation {
    share: 0.12,
    prefers_kafka: true,
    expires: true,
    ..ANY
};

const BACKGROUND: Variation = Variation {
    share: 0.25,
    expires: true,
    ..ANY
};

static VARIATIONS: [Variation; 11] = [
    // Older brokers. The Java client has the version of its brokers unless it names one.
    Variation {
        share: 0.06,
        applies: |options| {
            options.system.properties.kafka.is_none()
                && options.client != ClientChoice::Library(Library::Java, None)
        },
        choices: &["system=kafka:3.9.2 nodes=3 replication-factor=3"],
        ..ANY
    },
    // The guarantees without idempotence: order with one request in flight, and no duplicates without
    // retries. Only under a backlog is there a record that could overtake a failed one.
    Variation {
        share: 0.8,
        applies: |options| sends_with_library(options) && !options.idempotent,
        choices: &[
            "acks=all idempotent=false retries=5 client-config=max.in.flight.requests.per.connection=1",
            "acks=all idempotent=false retries=5 client-config=max.in.flight.requests.per.connection=1 concurrency=64 rate=600",
            "acks=all idempotent=false retries=50 client-config=max.in.flight.requests.per.connection=1 concurrency=64 rate=600",
            "acks=1 idempotent=false retries=5 client-config=max.in.flight.requests.per.connection=1 concurrency=64 rate=600",
            "acks=all idempotent=false retries=0",
        ],
        ..ANY
    },
    // Records of every shape.
    Variation {
        applies: |options| options.record_size.is_none(),
        choices: &["record-size=up-to-2KiB"],
        ..ANY
    },
    // Records that span the blocks of a codec. Every raw consumer reads them all. On a busy machine,
    // a transaction with a full poll of them outlasts its timeout, and so does every retry.
    Variation {
        share: 0.12,
        applies: |options| {
            options.record_size.is_none()
                && options.concurrency <= 24
                && !options.churn.makes_calls()
                && !is_txn(options)
        },
        choices: &["record-size=up-to-96KiB"],
        ..ANY
    },
    // Codecs. Brokers have had all of them since zstd (KIP-110).
    Variation {
        applies: |options| kafka_is_at_least(options, (2, 1)),
        choices: &[
            "client-config=compression.type=gzip",
            "client-config=compression.type=snappy",
            "client-config=compression.type=lz4",
            "client-config=compression.type=zstd",
            "client-config=compression.type=snappy topic-config=compression.type=gzip",
        ],
        ..ANY
    },
    // Fetching from followers (KIP-392).
    Variation {
        share: 0.15,
        applies: |options| consumes(options) && kafka_is_at_least(options, (2, 4)),
        prefers_kafka: true,
        choices: &[
            "nodes=3 replication-factor=3 sites=3 client-config=client.rack=r2 \
             broker-config=replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
        ],
        ..ANY
    },
    // Retention and compaction under a producer.
    Variation {
        applies: |options| options.workload.properties().only_produces(),
        prefers_kafka: false,
        choices: &[
            "topic-config=retention.ms=4000,segment.ms=1000",
            "topic-config=retention.ms=4000,segment.ms=1000",
            "topic-config=cleanup.policy=compact,segment.ms=1000 keys=20",
        ],
        ..EXPIRY
    },
    // Retention that overtakes a group. KafkaJS commits a negative offset in order to start over.
    Variation {
        share: 0.2,
        applies: |options| {
            reads_in_order(options) && options.client.bundled() != Some(Library::KafkaJs)
        },
        prefers_kafka: false,
        choices: &["topic-config=retention.ms=4000,segment.ms=1000"],
        ..EXPIRY
    },
    // The expiry of producer ids (KIP-854).
    Variation {
        applies: |options| options.idempotent && kafka_is_at_least(options, (3, 4)),
        choices: &[
            "broker-config=producer.id.expiration.ms=5000,producer.id.expiration.check.interval.ms=1000",
        ],
        ..EXPIRY
    },
    // The expiry of transactional ids. A restarted member must be able to wait for its predecessor's session
    // to end, or else its id expires again before each first transaction.
    Variation {
        applies: |options| is_txn(options) && !options.compaction,
        choices: &[
            "broker-config=transactional.id.expiration.ms=15000,transaction.remove.expired.transaction.cleanup.interval.ms=1000",
        ],
        ..EXPIRY
    },
    // The expiry of offsets, which an active group is safe from (KIP-211). It takes a minute.
    Variation {
        share: 0.06,
        applies: |options| reads_in_order(options) && kafka_is_at_least(options, (2, 1)),
        choices: &[
            "broker-config=offsets.retention.minutes=1,offsets.retention.check.interval.ms=1000",
        ],
        ..EXPIRY
    },
];

/// The work that a broker does in the background, and by default not within a short run.
static BACKGROUND_WORK: [Variation; 4] = [
    // The internal topics roll, and so get compacted. New versions refuse small segments (KIP-1030).
    Variation {
        applies: |options| consumes(options) && !options.compaction,
        choices: &["broker-config=log.roll.ms=2000"],
        ..BACKGROUND
    },
    // Nodes start from a snapshot of the metadata log, or fetch one after its prefix was deleted.
    Variation {
        applies: |options| {
            options
                .system
                .properties
                .kafka
                .is_some_and(|kafka| !kafka.uses_zookeeper)
        },
        choices: &[
            "broker-config=metadata.log.max.record.bytes.between.snapshots=2048,\
             metadata.log.segment.ms=5000,metadata.max.retention.ms=5000",
        ],
        ..BACKGROUND
    },
    // Leaders return to their preferred replicas during the next faults.
    Variation {
        share: 0.15,
        applies: |options| {
            options.replication_factor > 1
                && options.acks == Acks::All
                && options.workload.properties().runs_producer
        },
        choices: &["broker-config=leader.imbalance.check.interval.seconds=2"],
        ..BACKGROUND
    },
    // A recovery starts from recent checkpoints.
    Variation {
        share: 0.15,
        choices: &[
            "broker-config=log.flush.offset.checkpoint.interval.ms=2000,\
             log.flush.start.offset.checkpoint.interval.ms=2000",
        ],
        ..BACKGROUND
    },
];

fn sends_with_library(options: &Options) -> bool {
    options.workload.properties().only_produces() && options.client.is_library()
}

fn consumes(options: &Options) -> bool {
    options.workload.properties().runs_consumer
}

/// Only the checks of a group whose members never seek know what expiry permits.
fn reads_in_order(options: &Options) -> bool {
    let never_seeks = matches!(
        options.churn,
        Churn::All | Churn::Leave | Churn::Stall | Churn::None
    );
    consumes(options) && !is_txn(options) && never_seeks
}

fn is_txn(options: &Options) -> bool {
    consumes(options) && options.workload.properties().runs_producer
}

fn harms_machines(profile: &Profile) -> bool {
    let harms = |kind: &FaultKind| kind.affects_storage() || kind.affects_clock();
    (profile.own_kinds)().iter().any(harms)
}

/// Iterates over the settings of all variations.
pub(crate) fn texts() -> impl Iterator<Item = &'static str> {
    let all = VARIATIONS.iter().chain(&BACKGROUND_WORK);
    all.flat_map(|variation| variation.choices).copied()
}

/// Adds a random subset of the variations to the `settings` of a run of `profile`.
pub(crate) fn draw(
    subject: &mut Subject,
    profile: &Profile,
    state: &SearchState,
    mut settings: Overrides,
    rng: &mut ChaCha8Rng,
) -> Overrides {
    let may_expire = !harms_machines(profile);
    let is_about_kafka = subject.is_apache_kafka() && !subject.names_client();
    let background: &[Variation] = if is_about_kafka {
        &BACKGROUND_WORK
    } else {
        &[]
    };
    let all = VARIATIONS.iter().chain(background);
    let is_allowed = |variation: &&Variation| may_expire || !variation.expires;
    for variation in all.filter(is_allowed) {
        let applies = subject.resolve(&settings).is_some_and(variation.applies);
        if !applies || !rng.random_bool(variation.share) {
            continue;
        }
        let mut base = settings.clone();
        if variation.prefers_kafka
            && !settings.contains(Key::System)
            && let Some(on_kafka) = subject.vary_unless_refused(&settings, ON_KAFKA, state)
        {
            base = on_kafka;
        }
        let choices = variation.choices.iter();
        let usable = Vec::from_iter(
            choices.filter_map(|text| subject.vary_unless_refused(&base, text, state)),
        );
        if let Some(varied) = usable.choose(rng) {
            settings = varied.clone();
        }
    }
    settings
}

/// Returns the templates without which some variations of a run with `settings` would have no effect.
pub(crate) fn templates(
    b: &mut Builder<'_>,
    profile: &Profile,
    settings: &Overrides,
) -> Vec<StepTemplate> {
    let mut templates: Vec<StepTemplate> = Vec::new();
    if mixes_versions(b, profile, settings) {
        templates.push(upgrade);
    }
    if expiry_ms(&settings.options()).is_some() {
        templates.push(idle);
    }
    templates
}

/// Decides whether one node of the run is upgraded.
fn mixes_versions(b: &mut Builder<'_>, profile: &Profile, settings: &Overrides) -> bool {
    let options = &b.stage.options;
    let can_upgrade = options.nodes >= 3
        && options.system.properties.has_operations()
        && !b.state.is_refused(OperationKind::Upgrade.spec().name);
    let is_older = !kafka_is_at_least(options, check_version(DEFAULT_VERSION).unwrap_or_default());
    if settings.contains(Key::System) {
        return can_upgrade && is_older;
    }
    // To upgrade to the newest Kafka, the run starts on the previous release. That release has
    // published bugs in transactions and in elections after a power loss, so avoid both.
    let may_start_older = options.system.kafka_version() == DEFAULT_VERSION
        && options.workload.properties().only_produces()
        && !harms_machines(profile)
        && options.client != ClientChoice::Library(Library::Java, None)
        && options.elr.is_none()
        && options.kafka_home.is_none();
    can_upgrade
        && (is_older || (may_start_older && !options.system.names_version()))
        && b.state.runs(profile.name) > 0
        && b.chance(UPGRADE_SHARE)
}

/// Returns the longest of the limits that were set on how long the brokers keep unused state.
fn expiry_ms(options: &Options) -> Option<u64> {
    let limits = options.broker_config.iter().filter_map(|(name, value)| {
        let (_, unit_ms) = EXPIRY_SETTINGS.iter().find(|(known, _)| *known == name)?;
        value.parse::<u64>().ok()?.checked_mul(*unit_ms)
    });
    limits.max()
}

/// Nothing is sent until the brokers have dropped the state that they may.
fn idle(b: &mut Builder<'_>) {
    b.label("idle");
    let ms = expiry_ms(&b.stage.options).unwrap_or(0) + EXPIRY_MARGIN_MS;
    b.step(Action::Idle(Span::Millis(ms)));
}

/// One broker gets the newest version, and the later parts move leaders between the versions.
fn upgrade(b: &mut Builder<'_>) {
    let kind = OperationKind::Upgrade;
    let node = b.any_replica();
    b.label(kind.spec().name);
    b.need(kind.spec().name);
    b.step(operate(kind, node, false));
}

#[cfg(test)]
#[test]
fn every_choice_parses() {
    for text in texts() {
        text.parse::<Overrides>().expect(text);
    }
}

#[cfg(test)]
#[test]
fn the_built_in_broker_has_every_topic_setting() {
    use plimsoll_broker::core::metadata::configs::KEYS;

    for text in texts() {
        let options = text.parse::<Overrides>().unwrap().options();
        for (name, _) in options.topic_config.iter() {
            assert!(KEYS.iter().any(|key| key.name == name), "{name}");
        }
    }
}
