//! Merges the brokers' views of the topics into one series of changes.
//!
//! Brokers learn of a change at different times, and one that is cut off from the controller does not
//! learn of it at all. A difference therefore counts if the broker's own view has changed, or if no
//! broker that responds still has the recorded state.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::{TopicChange, TopicState};

use super::MS;
use super::node::NodeIndex;

/// The monitored topics that one broker has, by name.
pub type TopicReport = BTreeMap<String, TopicState>;

/// The last report of one broker.
struct View {
    topics: TopicReport,
    at_ns: u64,
    responds: bool,
}

#[derive(Default)]
pub(super) struct TopicTracker {
    views: BTreeMap<NodeIndex, View>,
    recorded: TopicReport,
    /// The ids of the topics that others have replaced. Only a stale broker reports them.
    replaced_ids: BTreeSet<String>,
}

impl TopicTracker {
    /// Stores the result of a poll, and returns the changes to record.
    pub fn observe(
        &mut self,
        node: NodeIndex,
        report: Option<TopicReport>,
        now_ns: u64,
    ) -> Vec<TopicChange> {
        let Some(topics) = report else {
            self.views
                .entry(node)
                .and_modify(|entry| entry.responds = false);
            return Vec::new();
        };
        let view = View {
            topics: topics.clone(),
            at_ns: now_ns,
            responds: true,
        };
        let previous = self.views.insert(node, view);
        let within_ms =
            (now_ns - previous.as_ref().map_or(0, |previous| previous.at_ns)).div_ceil(MS);
        let names = BTreeSet::from_iter(self.recorded.keys().chain(topics.keys()));
        let changed = names
            .into_iter()
            .filter(|name| self.is_news(name, topics.get(*name), previous.as_ref()));
        let changes = Vec::from_iter(changed.map(|name| TopicChange {
            topic: name.clone(),
            before: self.recorded.get(name).cloned(),
            after: topics.get(name).cloned(),
            within_ms,
        }));
        changes.iter().for_each(|change| self.record(change));
        changes
    }

    /// Returns whether a broker's `state` of a topic replaces the recorded one.
    fn is_news(&self, name: &str, state: Option<&TopicState>, previous: Option<&View>) -> bool {
        let recorded = self.recorded.get(name);
        let id = state.and_then(|state| state.id.as_ref());
        if state == recorded || id.is_some_and(|id| self.replaced_ids.contains(id)) {
            return false;
        }
        let has_changed = previous.is_some_and(|previous| previous.topics.get(name) != state);
        let mut current = self.views.values().filter(|view| view.responds);
        match state {
            // A broker that has just started may not know the topic yet. Without a topic id, a
            // wrongly recorded deletion could not be recognized later, so the broker must have been
            // seen to drop the topic.
            None => {
                let has_id = recorded.is_some_and(|topic| topic.id.is_some());
                let has_dropped_it =
                    has_changed && previous.is_some_and(|previous| previous.responds);
                (has_id || has_dropped_it) && current.all(|view| !view.topics.contains_key(name))
            }
            Some(_) => {
                has_changed
                    || recorded.is_none()
                    || current.all(|view| view.topics.get(name) != recorded)
            }
        }
    }

    fn record(&mut self, change: &TopicChange) {
        let Some(after) = &change.after else {
            self.recorded.remove(&change.topic);
            return;
        };
        let before = self.recorded.insert(change.topic.clone(), after.clone());
        let replaced = before.filter(|before| before.is_other_than(after));
        self.replaced_ids
            .extend(replaced.and_then(|before| before.id));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Polls brokers in turn, and returns the recorded ids and partition counts. A count of 0 means
    /// that the broker lacks the topic, and `None` that it does not respond.
    fn recorded(polls: &[(NodeIndex, Option<(&str, usize)>)]) -> Vec<String> {
        let mut tracker = TopicTracker::default();
        let changes = polls.iter().zip(0..).flat_map(|((node, poll), now_ns)| {
            let report = poll.map(|(id, partitions)| {
                let state = TopicState {
                    id: (!id.is_empty()).then(|| id.to_owned()),
                    partitions,
                    ..TopicState::default()
                };
                TopicReport::from_iter((partitions > 0).then(|| ("log".to_owned(), state)))
            });
            tracker.observe(*node, report, now_ns)
        });
        let describe =
            |state: TopicState| format!("{}{}", state.id.unwrap_or_default(), state.partitions);
        Vec::from_iter(changes.map(|change| change.after.map_or("gone".to_owned(), describe)))
    }

    #[test]
    fn a_stale_broker_neither_hides_nor_undoes_a_change() {
        let (old, grown, new) = (Some(("a", 1)), Some(("a", 2)), Some(("b", 1)));
        let polls = [
            (0, old),
            (1, old),
            (0, grown),
            (1, old),
            (0, new),
            (1, grown),
        ];
        assert_eq!(recorded(&polls), ["a1", "a2", "b1"]);
    }

    #[test]
    fn a_change_that_was_undone_during_an_outage_is_recorded() {
        let (old, new) = (Some(("a", 1)), Some(("a", 2)));
        let polls = [(1, old), (1, None), (0, new), (0, None), (1, old)];
        assert_eq!(recorded(&polls), ["a1", "a2", "a1"]);
    }

    #[test]
    fn a_topic_without_an_id_is_gone_only_if_a_running_broker_drops_it() {
        let (present, absent) = (Some(("", 1)), Some(("", 0)));
        assert_eq!(recorded(&[(0, present), (0, absent)]), ["1", "gone"]);
        let restart = [(0, present), (0, None), (0, absent), (0, absent)];
        assert_eq!(recorded(&restart), ["1"]);
    }

    #[test]
    fn a_topic_is_gone_only_if_no_broker_that_responds_has_it() {
        let (present, absent) = (Some(("a", 1)), Some(("a", 0)));
        let polls = [(0, present), (1, present), (0, absent), (1, absent)];
        assert_eq!(recorded(&polls[..3]), ["a1"]);
        assert_eq!(recorded(&polls), ["a1", "gone"]);
    }
}
