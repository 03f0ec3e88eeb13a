//! Detects invalid combinations of options. Each message says how to fix the conflict.

use plimsoll_console::secret::{is_secret, redact};
use plimsoll_engine::duration::Duration;
use plimsoll_engine::system::Sites;
use plimsoll_kafka_client::messages::is_cleanup_setting;
use plimsoll_systems::client_library::Library;
use plimsoll_workloads::clients::registers::ReadLevel;

use crate::options::client_config::DELIVERY_TIMEOUT_MS;
use crate::options::{Acks, Key, Options};

/// The error message for `--strict` with `acks=0`.
pub const STRICT_REQUIRES_ACKS: &str = "--strict checks for lost acknowledged records, but acks=0 \
    acknowledges none; use acks=1 or all, or remove --strict (the report still counts missing records)";

const BUILT_IN_ONLY: &str = "applies only to the built-in broker; remove --system";
const KRAFT_ONLY: &str = "applies only to Apache Kafka in KRaft mode; use --system kafka";
/// The options that a system refuses unless they are among its own, each with the reason.
const SYSTEM_OPTIONS: [(Key, &str); 7] = [
    (Key::Bug, BUILT_IN_ONLY),
    (Key::ReplicaLagMaxMessages, BUILT_IN_ONLY),
    (Key::Mode, BUILT_IN_ONLY),
    (Key::Elr, "applies only to the built-in broker and Kafka"),
    (Key::LogDirs, KRAFT_ONLY),
    (Key::TieredStorage, KRAFT_ONLY),
    (Key::DynamicQuorum, KRAFT_ONLY),
];

/// Numbers such as `delegation.token.max.lifetime.ms` and provider references (KIP-297) reveal nothing.
fn is_literal_secret(name: &str, value: &str) -> bool {
    is_secret(name) && !name.ends_with(".ms") && !value.starts_with("${") || redact(value) != value
}

impl Options {
    /// Returns a message for the first conflict between these options, if there is one.
    pub(super) fn conflict(&self) -> Option<String> {
        if let Some(reason) = self.site_conflict() {
            return Some(reason);
        }
        let (nodes, factor) = (self.nodes, self.replication_factor);
        if factor > nodes {
            let more = match self.sites {
                Some(Sites::List(_)) => "add brokers to `sites`",
                _ => "raise --nodes",
            };
            return Some(format!(
                "Replication factor: {factor} larger than available brokers: {nodes}; \
                 {more} or lower --replication-factor"
            ));
        }
        if self.min_insync() > factor {
            return Some(format!(
                "--min-insync {} exceeds --replication-factor {factor}; \
                 lower --min-insync or raise --replication-factor",
                self.min_insync()
            ));
        }
        if self.idempotent && self.acks != Acks::All {
            return Some("--idempotent requires --acks all, as in Kafka".to_owned());
        }
        if self.strict && self.acks == Acks::None {
            return Some(STRICT_REQUIRES_ACKS.to_owned());
        }
        let mut settings = self.broker_config.iter().chain(self.topic_config.iter());
        if let Some((name, _)) = settings.find(|(name, value)| is_literal_secret(name, value)) {
            return Some(format!(
                "{name} looks like a secret, and reports include the command line; set it in a compose file or system description, or use a config provider"
            ));
        }
        self.workload_conflict()
            .or_else(|| self.mode_conflict())
            .or_else(|| self.system_conflict())
            .or_else(|| self.client_conflict())
            .or_else(|| self.duration_conflict())
    }

    fn workload_conflict(&self) -> Option<String> {
        if let Some(kind) = self.workload.pipeline() {
            return self
                .pipeline_conflict(kind)
                .or_else(|| self.member_conflict())
                .or_else(|| self.txn_conflict());
        }
        if self.workload.is_mirror()
            && let Some(problem) = self.mirror_conflict()
        {
            return Some(format!("--workload mirror {problem}"));
        }
        if self.workload.properties().uses_topics {
            return (self.reads == ReadLevel::Local)
                .then(|| "`reads` requires --workload register, set or counter".to_owned());
        }
        if !self.client_config.is_empty() || self.record_size.is_some() || self.keys.is_some() {
            return Some(
                "--client-config, `record-size` and `keys` apply only to --workload log".to_owned(),
            );
        }
        if let Some((name, _)) = self
            .topic_config
            .iter()
            .find(|(name, _)| is_cleanup_setting(name))
        {
            return Some(format!(
                "--topic-config {name} would delete the store's data; it applies only to --workload log"
            ));
        }
        if self.acks != Acks::All || self.idempotent || self.retries.is_some() {
            return Some(
                "--acks, --idempotent and --retries apply only to --workload log; \
                 use --mode to choose how a key-value store acknowledges writes"
                    .to_owned(),
            );
        }
        let has_cas = !self.mode.properties.is_leaderless() && self.system.properties.has_cas;
        (self.workload.properties().needs_cas && !has_cas).then(|| {
            "--workload counter requires compare-and-set, which this store does not support; \
             use --workload set"
                .to_owned()
        })
    }

    fn mirror_conflict(&self) -> Option<&'static str> {
        if self.acks == Acks::None {
            Some("follows acknowledged records; use --acks 1 or all")
        } else if self
            .topic_config
            .iter()
            .any(|(name, _)| is_cleanup_setting(name))
        {
            Some("compares complete topics; remove retention and compaction from --topic-config")
        } else {
            None
        }
    }

    fn mode_conflict(&self) -> Option<String> {
        let workload = self.workload.properties();
        if self.stop_on_violation && !workload.has_streaming_checker {
            return Some("--stop-on-violation applies only to --workload log".to_owned());
        }
        let mode = &self.mode;
        let factor = self.replication_factor;
        if !mode.properties.is_leaderless() {
            return None;
        }
        if workload.runs_producer {
            return Some(
                "--mode quorum does not order writes into a log; add --workload register, set or counter"
                    .to_owned(),
            );
        }
        (mode.writes.max(mode.reads) > factor).then(|| {
            format!(
                "--mode {mode} needs more replicas than --replication-factor {factor}; lower W or R"
            )
        })
    }

    fn system_conflict(&self) -> Option<String> {
        let system = self.system.properties;
        let defaults = Options::default();
        for (key, reason) in SYSTEM_OPTIONS {
            if self.get(key) != defaults.get(key) && !system.own_options.contains(&key.name()) {
                return Some(format!("{key} {reason}"));
            }
        }
        if !system.has_log && self.workload.properties().runs_producer {
            return Some(
                "this system is a key-value store; add --workload register, set or counter"
                    .to_owned(),
            );
        }
        let needs_libs = self.client.bundled() == Some(Library::Java);
        (self.kafka_home.is_some() && !needs_libs && !system.may_be_kafka)
            .then(|| "`kafka-home` requires --system kafka or --client java".to_owned())
    }

    fn client_conflict(&self) -> Option<String> {
        if !self.client.is_library() {
            let message = "churn=topics requires a client library; add one, such as --client java";
            return self.changes_topics().then(|| message.to_owned());
        }
        if self.idempotent && self.retries == Some(0) {
            return Some(format!(
                "--idempotent with --client {} requires retries; remove --retries 0",
                self.client
            ));
        }
        let min_ms = 2 * DELIVERY_TIMEOUT_MS + self.client_config.extra_attempt_ms();
        match self.settle_limit {
            Some(limit) if limit.ms < min_ms => Some(format!(
                "--client {} may buffer a record for {} s, so `settle-limit` must be {} s or more",
                self.client,
                self.client_config.delivery_timeout_ms() / 1000,
                min_ms.div_ceil(1000)
            )),
            _ => None,
        }
    }

    fn duration_conflict(&self) -> Option<String> {
        let minimums = [
            (Key::ReplicaLagTimeMax, self.replica_lag_time_max, 100),
            (Key::BrokerSessionTimeout, self.session_timeout, 100),
            (Key::FaultInterval, self.fault_interval, 100),
            (Key::TimeLimit, self.time_limit, 100),
            (
                Key::SettleLimit,
                self.settle_limit.unwrap_or(Duration { ms: 2000 }),
                // Settling requires two identical observations one second apart.
                2000,
            ),
        ];
        let (name, _, min_ms) = minimums
            .into_iter()
            .find(|(_, value, min_ms)| value.ms < *min_ms)?;
        Some(format!(
            "{name} must be {min_ms} ms or more; a number without a unit is seconds"
        ))
    }

    fn site_conflict(&self) -> Option<String> {
        let sites = self.sites.as_ref()?;
        let nodes = self.nodes;
        if matches!(sites, Sites::Count(count) if *count > nodes) {
            return Some(format!(
                "sites={sites} exceeds --nodes {nodes}; raise --nodes or lower `sites`"
            ));
        }
        if sites.mirror_site().is_some() && !self.workload.is_mirror() {
            return Some("a site with a mirror requires --workload mirror".to_owned());
        }
        let (brokers, controllers) = sites.node_counts()?;
        for (key, value, listed) in [
            (Key::Nodes, nodes, brokers),
            (Key::Controllers, self.controllers, controllers),
        ] {
            if value != listed {
                return Some(format!(
                    "{key} {value} contradicts `sites`, which names {listed}; remove {key}"
                ));
            }
        }
        let kafka = self.system.properties.kafka;
        (controllers == 0 && kafka.is_some_and(|kafka| kafka.uses_zookeeper))
            .then(|| "`sites` names no ZooKeeper server; add c1, c2 and so on".to_owned())
    }
}
