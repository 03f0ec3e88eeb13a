//! The run's topic: the settings that it is created with, its records and its cleanup policy.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use plimsoll_checkers::history::Cleanup;
use plimsoll_kafka_client::messages::{NewTopic, RecordFormat};
use plimsoll_nemesis::faults::{ClockChange, FaultKind};
use plimsoll_spec::options::config_names::{
    BROKER_FLUSH, MIN_INSYNC, REMOTE_STORAGE, TOPIC_FLUSH, UNCLEAN_ELECTIONS,
};
use plimsoll_spec::options::{Flush, Key};

use super::{Effective, values};

// With these, the segments of a topic roll, move to the remote tier and leave the local disks within seconds.
const QUICK_SEGMENT_MS: u64 = 1000;
const QUICK_LOCAL_RETENTION_MS: u64 = 2000;

impl Effective<'_> {
    /// Returns the topic to create. `--topic-config` overrides the derived settings.
    pub fn topic(&self) -> NewTopic {
        let options = &self.options;
        let inherited = values::<u64>(&self.brokers, BROKER_FLUSH)
            .max()
            .map(|count| count.to_string());
        let matches_option = |messages: &String| {
            !self.spec.is_set(Key::Flush) || Flush::from_interval(messages) == options.flush
        };
        let flush = inherited
            .filter(matches_option)
            .unwrap_or_else(|| options.flush.interval().to_owned());
        let configs = [
            (Key::MinInsync, MIN_INSYNC, options.min_insync().to_string()),
            (
                Key::UncleanElections,
                UNCLEAN_ELECTIONS,
                options.unclean_elections.to_string(),
            ),
            (Key::Flush, TOPIC_FLUSH, flush),
        ];
        let given = options.topic_config.clone().pairs();
        let workload = options.workload.properties();
        let extra_partitions = if self.has_virtual_time {
            workload.simulated_extra_partitions
        } else {
            workload.extra_partitions
        };
        NewTopic {
            name: options.topic.clone(),
            partitions: i32::from(options.partitions) + extra_partitions,
            replication_factor: i16::try_from(options.replication_factor).unwrap_or(i16::MAX),
            configs: configs
                .into_iter()
                // On a shared cluster, the topic follows the defaults like any other.
                .filter(|(key, ..)| !self.is_shared || self.spec.is_set(*key))
                .map(|(_, name, value)| (name.to_owned(), value))
                .chain(options.mode.topic_settings())
                .chain(self.tiered_settings())
                .filter(|(name, _)| given.iter().all(|(other, _)| other != name))
                .chain(given.iter().cloned())
                .collect(),
            broker_racks: self.broker_racks(),
        }
    }

    fn tiered_settings(&self) -> Vec<(String, String)> {
        if !self.options.tiered_storage {
            return Vec::new();
        }
        let mut settings = vec![(REMOTE_STORAGE, "true".to_owned())];
        // The figures of an incident must be those of production, where a broker has hours of records on its disks.
        let scenario = self.spec.scenario();
        if scenario.is_none_or(|scenario| !scenario.is_incident() || scenario.awaits_offload()) {
            // Kafka refuses a local retention that is longer than the whole.
            let given = self.options.topic_config.iter();
            let limits = given.filter(|(name, _)| *name == "retention.ms");
            let limits_ms = limits.filter_map(|(_, value)| value.parse::<u64>().ok());
            let local_ms = limits_ms.fold(QUICK_LOCAL_RETENTION_MS, u64::min);
            settings.push(("segment.ms", QUICK_SEGMENT_MS.to_string()));
            settings.push(("local.retention.ms", local_ms.to_string()));
        }
        let owned = |(name, value): (&str, String)| (name.to_owned(), value);
        settings.into_iter().map(owned).collect()
    }

    /// Returns the id and rack of each broker, if the cluster could otherwise give a rack more
    /// replicas of a partition than Kafka would.
    fn broker_racks(&self) -> Vec<(i32, String)> {
        if !self.options.system.properties.ignores_racks {
            return Vec::new();
        }
        let nodes = self.faults().layout(&self.options).nodes.into_iter();
        let brokers = nodes.filter(|node| node.is_broker);
        let mut brokers = Vec::from_iter(brokers.filter_map(|node| Some((node.id, node.rack?))));
        let racks = BTreeSet::from_iter(brokers.iter().map(|(_, rack)| rack)).len();
        let is_partial = |count: usize| (2..brokers.len()).contains(&count);
        if !is_partial(racks) || !is_partial(self.options.replication_factor.into()) {
            return Vec::new();
        }
        // As in Kafka, any broker may lead the first partition.
        let first = usize::try_from(self.seed).unwrap_or(0) % brokers.len();
        brokers.rotate_left(first);
        brokers
    }

    /// Returns the size, keys and compression of the records.
    pub fn record_format(&self) -> RecordFormat {
        let size = self.options.record_size;
        let [low, high, ..] = self.seed.to_le_bytes();
        RecordFormat {
            size: size.map(|size| size.bytes),
            variation: size
                .and_then(|size| size.is_varied.then_some(u16::from_le_bytes([low, high]))),
            // The user's own programs may not expect a null value.
            has_tombstones: self.options.client.bundled().is_some()
                && !self.options.workload.properties().has_user_clients,
            keys: self.options.keys.and_then(NonZeroU32::new),
            compression: self.options.client_config.compression(),
        }
    }

    /// Returns the retention and compaction limits of a Kafka topic.
    ///
    /// A setting that could not be read permits removal, so that it causes no false positive.
    pub fn cleanup(&self) -> Cleanup {
        let format = self.record_format();
        let may = |policy| self.has_cleanup_policy(policy) != Some(false);
        let limit = |name| {
            if !may("delete") {
                return None;
            }
            let value = self
                .cleanup_setting(name)
                .and_then(|value| value.parse::<i64>().ok());
            // Negative means unlimited.
            u64::try_from(value.unwrap_or(0)).ok()
        };
        let skew_ms = if self.faults().any(FaultKind::affects_clock) {
            ClockChange::skew_max_ms(self.options.time_limit.ms)
        } else {
            0
        };
        Cleanup {
            retention_ms: limit("retention.ms").map(|ms| ms.saturating_sub(skew_ms)),
            retention_records: limit("retention.bytes")
                .map(|bytes| bytes / format.stored_bytes_max()),
            compacted_keys: if may("compact") { format.keys } else { None },
            producer_expiration_ms: values(&self.brokers, "producer.id.expiration.ms").min(),
            offsets_retention_ms: values::<u64>(&self.brokers, "offsets.retention.minutes")
                .min()
                .map(|minutes| minutes.saturating_mul(60_000)),
        }
    }

    /// Returns whether `cleanup.policy` includes `policy`, or `None` if it is unknown.
    pub(crate) fn has_cleanup_policy(&self, policy: &str) -> Option<bool> {
        let policies = self.cleanup_setting("cleanup.policy")?;
        Some(policies.split(',').any(|name| name.trim() == policy))
    }

    /// Returns `cleanup.policy` or a retention limit.
    fn cleanup_setting(&self, name: &str) -> Option<&str> {
        let reported = self.topic.iter().find(|entry| entry.name == name);
        let given = self
            .options
            .topic_config
            .iter()
            .filter(|(given, _)| *given == name);
        // The simulator reports nothing, so use the built-in broker's defaults.
        let simulated = self.has_virtual_time.then_some(match name {
            "cleanup.policy" => "delete",
            _ => "-1",
        });
        reported
            .and_then(|entry| entry.value.as_deref())
            .or(given.last().map(|(_, value)| value))
            .or(simulated)
    }
}
