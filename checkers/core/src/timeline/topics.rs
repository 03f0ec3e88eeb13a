//! The lifetime and the settings of each topic, as the monitor observed them.
//!
//! A change happened at some time between two polls, so both the old and the new state may have been
//! in force in that interval. The header describes a setting that was never seen to change.

use std::collections::BTreeMap;

use crate::guarantees::{Flush, Settings};
use crate::history::events::{
    SettingChange, TopicChange, TopicConfig, TopicDeleted, TopicState, topic_of,
};
use crate::history::{Cleanup, Observation, Op};

/// Kafka's metadata can differ from the state of its replicas for about this long.
pub const METADATA_LAG_NS: u64 = 500_000_000;

/// How long after a client's deletion a broker is assumed to be able to report the old topic.
const PROPAGATION_NS: u64 = 3_000_000_000;

/// What happened under each topic name.
#[derive(Debug, Clone, Default)]
pub struct Topics {
    by_name: BTreeMap<String, Topic>,
}

#[derive(Debug, Clone, Default)]
struct Topic {
    periods: Vec<Period>,
    deletions: Vec<Deletion>,
    /// The last state that had an id.
    identified: TopicState,
}

/// The longest time for which one configuration can have been in force.
#[derive(Debug, Clone)]
struct Period {
    from_ns: u64,
    seen_ns: u64,
    until_ns: u64,
    config: TopicConfig,
}

/// The end of a topic, whether a client deleted it or the cluster forgot it.
#[derive(Debug, Clone, Copy)]
pub struct Deletion {
    /// The topic still existed at this time.
    pub from_ns: u64,
    /// It was gone by this time.
    pub seen_ns: u64,
    /// The index of the operation that records it.
    pub op: u64,
    /// Whether the proxy saw a client ask for it.
    pub is_requested: bool,
    /// When another topic was first seen to have its name.
    pub recreated_ns: Option<u64>,
}

impl Deletion {
    /// Returns whether only the monitor saw it, and no topic has had the name since.
    fn is_open(&self) -> bool {
        !self.is_requested && self.recreated_ns.is_none()
    }
}

impl Topics {
    /// Processes one operation. Returns the name of a topic whose leader epochs start over with it.
    pub(super) fn observe(&mut self, op: &Op) -> Option<String> {
        if let Some(TopicDeleted { topic }) = TopicDeleted::from_op(op) {
            self.by_name.entry(topic.clone()).or_default().request(op);
            return Some(topic);
        }
        let change = TopicChange::from_op(op)?;
        let topic = self.by_name.entry(change.topic.clone()).or_default();
        topic.apply(&change, op).then_some(change.topic)
    }

    /// Returns the ends of the topics that had the partition `key`, in order.
    pub fn deletions(&self, key: &str) -> &[Deletion] {
        self.by_name
            .get(topic_of(key))
            .map_or(&[], |topic| &topic.deletions)
    }

    /// Returns the end of the topic that had the partition `key` at `time_ns`.
    pub fn deletion_after(&self, key: &str, time_ns: u64) -> Option<&Deletion> {
        self.deletions(key)
            .iter()
            .find(|deletion| time_ns <= deletion.seen_ns)
    }

    /// Iterates over the topics that a client asked to delete at or after `since_ns`, by name.
    pub fn deleted_by_clients(&self, since_ns: u64) -> impl Iterator<Item = &str> {
        let counts =
            move |deletion: &Deletion| deletion.is_requested && deletion.from_ns >= since_ns;
        self.by_name
            .iter()
            .filter(move |(_, topic)| topic.deletions.iter().any(counts))
            .map(|(name, _)| name.as_str())
    }

    /// Returns the weakest settings that the partition `key` can have had in an interval.
    pub fn weakest(&self, header: &Settings, key: &str, span: (u64, u64)) -> Settings {
        let periods = self.periods(key);
        let min_insync = changed(periods, span, |config| config.min_insync).min();
        let is_unclean = changed(periods, span, |config| config.unclean_elections).max();
        let flush_messages = changed(periods, span, |config| config.flush_messages).max();
        Settings {
            min_insync: min_insync.unwrap_or(header.min_insync),
            unclean_elections: is_unclean.unwrap_or(header.unclean_elections),
            flush: flush_messages.map_or(header.flush, |interval| {
                Flush::from_interval(&interval.to_string())
            }),
            ..header.clone()
        }
    }

    /// Returns the last change of each setting that can have preceded `time_ns`, and when it was seen.
    pub(crate) fn changes_before(&self, key: &str, time_ns: u64) -> Vec<(u64, SettingChange)> {
        let mut latest = BTreeMap::new();
        let pairs = self.periods(key).windows(2);
        for pair in pairs.take_while(|pair| pair[1].from_ns <= time_ns) {
            for change in pair[0].config.changes(&pair[1].config) {
                latest.insert(change.name, (pair[1].seen_ns, change));
            }
        }
        latest.into_values().collect()
    }

    /// Returns each cleanup policy of the partition `key`, with the latest time at which it was in force.
    pub fn cleanups(&self, header: Cleanup, key: &str) -> Vec<(Cleanup, u64)> {
        let periods = self.periods(key);
        let Some(first) = periods.first() else {
            return vec![(header, u64::MAX)];
        };
        let each = periods.iter();
        each.map(|period| {
            (
                cleanup(header, &first.config, &period.config),
                period.until_ns,
            )
        })
        .collect()
    }

    fn periods(&self, key: &str) -> &[Period] {
        self.by_name
            .get(topic_of(key))
            .map_or(&[], |topic| &topic.periods)
    }
}

impl Topic {
    fn request(&mut self, op: &Op) {
        // The monitor can see a deletion before its client does.
        self.deletions.pop_if(|deletion| deletion.is_open());
        self.deletions.push(Deletion {
            from_ns: op.time,
            seen_ns: op.time.saturating_add(METADATA_LAG_NS),
            op: op.index,
            is_requested: true,
            recreated_ns: None,
        });
    }

    /// Returns whether another topic now has the name.
    fn apply(&mut self, change: &TopicChange, op: &Op) -> bool {
        let age_ns = change.within_ms.saturating_mul(1_000_000);
        let from_ns = (op.time.saturating_sub(age_ns)).saturating_sub(METADATA_LAG_NS);
        let is_known = (self.deletions.last()).is_some_and(|deletion| {
            deletion.is_requested && from_ns.saturating_sub(deletion.seen_ns) <= PROPAGATION_NS
        });
        if change.ends_topic() && !is_known {
            self.deletions.push(Deletion {
                from_ns,
                seen_ns: op.time,
                op: op.index,
                is_requested: false,
                recreated_ns: None,
            });
        }
        let Some(state) = &change.after else {
            return false;
        };
        let has_returned = change.before.is_none() && !self.periods.is_empty();
        let is_successor =
            self.identified.is_other_than(state) || has_returned && state.id.is_none();
        self.configure(&state.config, from_ns, op.time);
        if state.id.is_some() {
            self.identified = state.clone();
        }
        match self
            .deletions
            .last_mut()
            .filter(|deletion| deletion.is_open())
        {
            Some(deletion) if is_successor => deletion.recreated_ns = Some(op.time),
            // The topic is back with the same id, so it was never deleted. The brokers that
            // reported it missing had not loaded their metadata yet.
            Some(_) => _ = self.deletions.pop(),
            None => {}
        }
        is_successor
    }

    fn configure(&mut self, config: &TopicConfig, from_ns: u64, seen_ns: u64) {
        let from_ns = match self.periods.last_mut() {
            None => 0,
            Some(last) if last.config == *config => return,
            Some(last) => {
                last.until_ns = seen_ns;
                from_ns
            }
        };
        self.periods.push(Period {
            from_ns,
            seen_ns,
            until_ns: u64::MAX,
            config: config.clone(),
        });
    }
}

/// Returns the values that a setting can have had in an interval, or none if it never changed.
fn changed<T: PartialEq>(
    periods: &[Period],
    (from_ns, to_ns): (u64, u64),
    setting: fn(&TopicConfig) -> Option<T>,
) -> impl Iterator<Item = T> {
    let mut values = periods.iter().filter_map(|period| setting(&period.config));
    let first = values.next();
    let has_changed = values.any(|value| Some(value) != first);
    periods
        .iter()
        .filter(move |period| has_changed && period.from_ns <= to_ns && from_ns <= period.until_ns)
        .filter_map(move |period| setting(&period.config))
}

/// Returns the policy under `config`, given the `header`'s policy under the `first` configuration.
fn cleanup(header: Cleanup, first: &TopicConfig, config: &TopicConfig) -> Cleanup {
    let deletes = (config.cleanup_policy.as_ref()).is_none_or(|policy| policy.contains("delete"));
    // A value of -1 means unlimited. Retention limits apply only if the cleanup policy includes
    // `delete`.
    let limit = |value: Option<i64>| {
        if deletes {
            u64::try_from(value?).ok()
        } else {
            None
        }
    };
    let has_same_policy = config.cleanup_policy == first.cleanup_policy;
    let mut cleanup = header;
    if !has_same_policy || config.retention_ms != first.retention_ms {
        cleanup.retention_ms = limit(config.retention_ms);
    }
    if !has_same_policy || config.retention_bytes != first.retention_bytes {
        let records = |bytes| records_within(bytes, header, first).unwrap_or(0);
        cleanup.retention_records = limit(config.retention_bytes).map(records);
    }
    cleanup
}

/// Returns how many records certainly fit into `bytes`. A history does not have their sizes, so that is known
/// only if the `header` has the same bound for a limit in the `first` configuration.
fn records_within(bytes: u64, header: Cleanup, first: &TopicConfig) -> Option<u64> {
    let first_bytes = u128::try_from(first.retention_bytes?).ok()?;
    let scaled = u128::from(header.retention_records?) * u128::from(bytes);
    u64::try_from(scaled.checked_div(first_bytes)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_limit_on_the_size_keeps_records_in_proportion_to_the_first() {
        let config = |bytes| TopicConfig {
            retention_bytes: Some(bytes),
            ..TopicConfig::default()
        };
        for (first, kept_at_first, later, kept) in [
            (1000, Some(10), 2000, Some(20)),
            (1000, Some(10), 550, Some(5)),
            (1000, Some(10), -1, None),
            (-1, None, 2000, Some(0)),
        ] {
            let header = Cleanup {
                retention_records: kept_at_first,
                ..Cleanup::default()
            };
            let policy = cleanup(header, &config(first), &config(later));
            assert_eq!(policy.retention_records, kept, "{first} to {later}");
        }
    }
}
