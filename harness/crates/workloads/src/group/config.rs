//! The options of the `group` workload, and the consumer settings that follow from them.

use std::collections::BTreeMap;

use plimsoll_checkers::choice::UnknownChoice;
use plimsoll_checkers::history::member::{CommitMode, GroupSettings, RebalanceProtocol};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use crate::clients::library::Feature;

/// A consumer's timer, its value in a short run, and the default of kafka-clients.
type Timer = (&'static str, u64, u64);

/// The short value is the lowest that Kafka accepts by default.
const SESSION_TIMEOUT: Timer = ("session.timeout.ms", 6000, 45_000);
const MAX_POLL_INTERVAL: Timer = ("max.poll.interval.ms", 7000, 300_000);
/// Some libraries also apply it to JoinGroup, so the short value exceeds the rebalance timeout.
const REQUEST_TIMEOUT: Timer = ("request.timeout.ms", 10_000, 30_000);
/// KafkaJS waits 5 s by default, and neither sends a heartbeat nor rejoins during a fetch.
const FETCH_WAIT: Timer = ("fetch.max.wait.ms", 500, 500);
const EVERY_PROTOCOL: [Timer; 6] = [
    MAX_POLL_INTERVAL,
    REQUEST_TIMEOUT,
    FETCH_WAIT,
    ("default.api.timeout.ms", 15_000, 60_000),
    ("auto.commit.interval.ms", 1000, 5000),
    ("metadata.max.age.ms", 5000, 300_000),
];
/// With KIP-848 these are broker settings.
const CLASSIC_PROTOCOL: [Timer; 2] = [SESSION_TIMEOUT, ("heartbeat.interval.ms", 1000, 3000)];
const MAX_POLL_RECORDS: (&str, u64) = ("max.poll.records", 500);
/// Kafka's default `group.consumer.max.session.timeout.ms`, for brokers that do not report their timeout.
const BROKER_SESSION_TIMEOUT_MS_MAX: u64 = 60_000;
/// After how long a partition counts as stuck under the short timers, in milliseconds.
pub const SHORT_ASSIGNMENT_LIMIT_MS: u64 =
    assignment_limit_ms(SESSION_TIMEOUT.1, REQUEST_TIMEOUT.1, MAX_POLL_INTERVAL.1);

/// Allows for two rebalances. In each, a dead member expires, a request times out, and the group waits for
/// a straggler.
const fn assignment_limit_ms(session_ms: u64, request_ms: u64, poll_interval_ms: u64) -> u64 {
    2 * (session_ms + request_ms + poll_interval_ms)
}

/// What members do on their own, in addition to the injected faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum Churn {
    /// Leave and stall.
    All,
    /// Close the client, and join again in a new process.
    Leave,
    /// Stop between a poll and its commit, sometimes for longer than `max.poll.interval.ms`.
    Stall,
    /// Nothing, but the log workload's producer also writes to topics that change.
    Topics,
    /// Run random programs of calls, such as pause, seek and subscribe, while other topics change.
    Calls,
    /// Keep consuming.
    None,
}

impl Churn {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns whether members move their positions themselves, and so need not read every record.
    pub fn makes_calls(self) -> bool {
        self == Self::Calls
    }
}

/// The behavior of the members of a group.
#[derive(Clone, Debug)]
pub struct GroupConfig {
    /// The `group.id`.
    pub id: String,
    /// When members commit.
    pub commit: CommitMode,
    /// The rebalance protocol.
    pub rebalance: RebalanceProtocol,
    /// Whether each instance's name is its `group.instance.id` (KIP-345).
    pub static_membership: bool,
    /// What members do on their own.
    pub churn: Churn,
    /// The mean time between two such actions of one member, in milliseconds.
    pub churn_interval_ms: u64,
    /// Whether the library keeps its own timers.
    pub default_timers: bool,
    /// The session timeout that the brokers give to KIP-848 members, in milliseconds, if they report it.
    pub consumer_session_timeout_ms: Option<u64>,
    /// The user's consumer settings.
    pub overrides: BTreeMap<String, String>,
}

impl GroupConfig {
    /// Returns what the client library must support.
    pub fn features(&self) -> Vec<Feature> {
        let needs = [
            (Feature::Group, true),
            (Feature::AsyncCommit, self.commit == CommitMode::Async),
            (
                Feature::Cooperative,
                self.rebalance == RebalanceProtocol::Cooperative,
            ),
            (
                Feature::ConsumerProtocol,
                self.rebalance == RebalanceProtocol::Consumer,
            ),
            (Feature::StaticMembership, self.static_membership),
        ];
        needs
            .into_iter()
            .filter_map(|(feature, is_needed)| is_needed.then_some(feature))
            .collect()
    }

    /// Returns the settings of an instance's consumer, before the user's are applied.
    pub fn consumer_defaults(&self, instance: &str) -> BTreeMap<String, String> {
        const STRATEGY: &str = "partition.assignment.strategy";
        let (protocol, timers) = match self.rebalance {
            // `roundrobin` is the only eager assignor that every library has.
            RebalanceProtocol::Eager => ((STRATEGY, "roundrobin"), &CLASSIC_PROTOCOL[..]),
            RebalanceProtocol::Cooperative => {
                ((STRATEGY, "cooperative-sticky"), &CLASSIC_PROTOCOL[..])
            }
            RebalanceProtocol::Consumer => (("group.protocol", "consumer"), &[][..]),
        };
        let auto_commit = (self.commit == CommitMode::Auto).to_string();
        let texts = [
            ("group.id", self.id.as_str()),
            ("enable.auto.commit", &auto_commit),
            ("auto.offset.reset", "earliest"),
            ("isolation.level", "read_uncommitted"),
            protocol,
        ];
        let instance_id = self
            .static_membership
            .then_some(("group.instance.id", instance));
        let texts = texts.into_iter().chain(instance_id);
        let mut numbers = vec![MAX_POLL_RECORDS];
        if !self.default_timers {
            let timers = EVERY_PROTOCOL.iter().chain(timers);
            numbers.extend(timers.map(|&(name, ms, _)| (name, ms)));
        }
        texts
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .chain(
                numbers
                    .into_iter()
                    .map(|(name, value)| (name.to_owned(), value.to_string())),
            )
            .collect()
    }

    /// Returns what the checker needs to know.
    pub(super) fn recorded(&self) -> GroupSettings {
        let session_ms = match self.rebalance {
            RebalanceProtocol::Consumer => self
                .consumer_session_timeout_ms
                .unwrap_or(BROKER_SESSION_TIMEOUT_MS_MAX),
            _ => self.timer_ms(SESSION_TIMEOUT),
        };
        let (request_ms, poll_ms) = (self.timer_ms(REQUEST_TIMEOUT), self.max_poll_interval_ms());
        GroupSettings {
            commit: self.commit,
            rebalance: self.rebalance,
            static_membership: self.static_membership,
            max_poll_records: self.number(MAX_POLL_RECORDS),
            assignment_limit_ms: assignment_limit_ms(session_ms, request_ms, poll_ms),
            calls: None,
        }
    }

    pub(super) fn max_poll_interval_ms(&self) -> u64 {
        self.timer_ms(MAX_POLL_INTERVAL)
    }

    fn timer_ms(&self, (name, short_ms, default_ms): Timer) -> u64 {
        self.number((
            name,
            if self.default_timers {
                default_ms
            } else {
                short_ms
            },
        ))
    }

    /// Returns the user's value of the numeric setting `name`, or else `default`. A value that is
    /// not a number is ignored here, because the library rejects it.
    pub(super) fn number(&self, (name, default): (&str, u64)) -> u64 {
        let given = self
            .overrides
            .get(name)
            .and_then(|value| value.parse::<u32>().ok());
        given.map_or(default, u64::from)
    }
}

#[cfg(test)]
#[test]
fn the_assignment_limit_follows_the_session_timeout_that_is_in_force() {
    for (rebalance, consumer_session_timeout_ms, expected_ms) in [
        (RebalanceProtocol::Consumer, Some(6000), 46_000),
        (RebalanceProtocol::Consumer, Some(90_000), 214_000),
        (RebalanceProtocol::Consumer, None, 154_000),
        (RebalanceProtocol::Eager, Some(90_000), 46_000),
    ] {
        let config = GroupConfig {
            id: String::new(),
            commit: CommitMode::Auto,
            rebalance,
            static_membership: false,
            churn: Churn::None,
            churn_interval_ms: 0,
            default_timers: false,
            consumer_session_timeout_ms,
            overrides: BTreeMap::new(),
        };
        assert_eq!(config.recorded().assignment_limit_ms, expected_ms);
    }
}

#[cfg(test)]
#[test]
fn a_member_that_waits_for_its_fetches_rejoins_in_half_the_rebalance_timeout() {
    let short_ms = |name: &str| {
        let mut timers = EVERY_PROTOCOL.iter().chain(&CLASSIC_PROTOCOL);
        let (_, ms, _) = timers.find(|(timer, ..)| *timer == name).unwrap();
        *ms
    };
    // One fetch delays the heartbeat that learns of the rebalance, and another the JoinGroup.
    let rejoin_ms = short_ms("heartbeat.interval.ms") + 2 * short_ms("fetch.max.wait.ms");
    assert!(rejoin_ms <= short_ms("max.poll.interval.ms") / 2);
}
