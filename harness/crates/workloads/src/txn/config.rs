//! The options of the `txn` workload, and the client settings that follow from them.

use std::collections::BTreeMap;

use plimsoll_checkers::choice::UnknownChoice;
use plimsoll_checkers::history::txn::TxnSettings;
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

pub(super) type Settings = BTreeMap<String, String>;

const TIMEOUT: &str = "transaction.timeout.ms";
/// Kafka's default is 60 s, which is as long as a whole run.
const DEFAULT_TIMEOUT_MS: u32 = 6000;

/// What members do to their own transactions, in addition to the injected faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum TxnFaults {
    /// Aborts, timeouts and fencing.
    All,
    /// Abort instead of committing.
    Abort,
    /// Commit after `transaction.timeout.ms` has passed.
    Timeout,
    /// Commit after a second producer has taken over the transactional id.
    Fence,
    /// Aborts, and transactions that lack records, offsets or both.
    Empty,
    /// Always commit at once.
    None,
}

impl TxnFaults {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// What a member does after it aborts a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum AfterAbort {
    /// Seek back to the committed offsets.
    Rewind,
    /// Restart with a new transactional id.
    Restart,
    /// Keep polling, which is safe only if the library seeks back by itself (KAFKA-17582).
    Continue,
}

impl AfterAbort {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The behavior of the members.
#[derive(Clone, Debug)]
pub struct TxnConfig {
    /// The `group.id`, which is also the prefix of all other ids.
    pub id: String,
    /// What members do to their own transactions.
    pub faults: TxnFaults,
    /// What members do after an abort.
    pub after_abort: AfterAbort,
    /// Whether a compacted topic is written and checked too.
    pub has_table: bool,
    /// The `bootstrap.servers` of the clients that no fault targets. It bypasses the proxy.
    pub direct_bootstrap: String,
    /// The user's producer settings.
    pub producer: BTreeMap<String, String>,
    /// The user's consumer settings.
    pub consumer: BTreeMap<String, String>,
}

impl TxnConfig {
    /// Returns what the checker needs to know. The library rejects a timeout that is not a number.
    pub(super) fn recorded(&self) -> TxnSettings {
        let given = self
            .producer
            .get(TIMEOUT)
            .and_then(|text| text.parse().ok());
        TxnSettings {
            timeout_ms: given.unwrap_or(DEFAULT_TIMEOUT_MS).into(),
        }
    }

    /// Iterates over the settings of a member's producer and consumer.
    pub fn member_settings(&self) -> impl Iterator<Item = (String, String)> + use<> {
        self.member_clients().into_iter().flatten()
    }

    /// Returns the settings of a member's producer, and those of its consumer.
    pub fn member_clients(&self) -> [BTreeMap<String, String>; 2] {
        let consumer = self.consumer(&self.id, "read_committed", false);
        [self.producer(&self.id), consumer]
    }

    pub(super) fn producer(&self, transactional_id: &str) -> Settings {
        let timeout_ms = self.recorded().timeout_ms;
        self.settings(
            &self.producer,
            &[
                ("transactional.id", transactional_id),
                (TIMEOUT, &timeout_ms.to_string()),
                // A request must be retried before its transaction expires.
                (
                    "request.timeout.ms",
                    &(timeout_ms / 2).min(3000).to_string(),
                ),
                ("max.block.ms", "10000"),
            ],
        )
    }

    pub(super) fn consumer(&self, group: &str, isolation: &str, auto_commit: bool) -> Settings {
        let mut defaults = vec![
            ("group.id", group),
            ("isolation.level", isolation),
            (
                "enable.auto.commit",
                if auto_commit { "true" } else { "false" },
            ),
            ("auto.offset.reset", "earliest"),
            ("max.poll.interval.ms", "10000"),
            // Some libraries also apply this timeout to JoinGroup, so it must exceed the rebalance
            // timeout.
            ("request.timeout.ms", "12000"),
            ("default.api.timeout.ms", "10000"),
            // A seek takes effect only after the pending fetch returns.
            ("fetch.max.wait.ms", "100"),
        ];
        // With KIP-848 these are broker settings.
        if self
            .consumer
            .get("group.protocol")
            .is_none_or(|name| !name.eq_ignore_ascii_case("consumer"))
        {
            defaults.extend([
                ("session.timeout.ms", "6000"),
                ("heartbeat.interval.ms", "1000"),
            ]);
        }
        self.settings(&self.consumer, &defaults)
    }

    fn settings(&self, given: &Settings, defaults: &[(&str, &str)]) -> Settings {
        let defaults = defaults.iter().chain(&[("metadata.max.age.ms", "5000")]);
        defaults
            .map(|&(name, value)| (name.to_owned(), value.to_owned()))
            .chain(given.clone())
            .chain([(
                "bootstrap.servers".to_owned(),
                self.direct_bootstrap.clone(),
            )])
            .collect()
    }
}
