//! Combines the polls of all brokers, and turns them into observations for the history.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::{
    Leadership, PartitionChange, PartitionEvent, TopicsFollowed,
};

use super::partition::{Commit, Partition};
use super::poll::{Plan, Poll, Target, select};
use crate::messages::PartitionMetadata;
use crate::messages::bulk::ByPartition;

/// A topic's name and id. Without ids, a recreated topic is recognized only if a poll misses it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TopicKey {
    name: String,
    id: Option<String>,
}

#[derive(Debug, Default)]
struct Topic {
    partitions: BTreeMap<i32, Partition>,
    /// The brokers that have stopped listing it. Others may not have heard of its deletion yet.
    dropped_by: BTreeSet<i32>,
}

/// One broker's last metadata.
#[derive(Debug, Default)]
struct View {
    ids: BTreeMap<String, Option<String>>,
    /// The epoch of each partition that the broker leads or alone stores, and whether it leads it.
    owned: ByPartition<(i32, bool)>,
}

impl View {
    fn key(&self, name: &str) -> Option<TopicKey> {
        Some(TopicKey {
            name: name.to_owned(),
            id: self.ids.get(name)?.clone(),
        })
    }
}

/// The state of all topics but the run's own.
#[derive(Debug, Default)]
pub(crate) struct Tracker {
    own_topic: String,
    rounds: usize,
    /// The time of the last round, in nanoseconds since the start of the run.
    now_ns: u64,
    is_ending: bool,
    topics: BTreeMap<TopicKey, Topic>,
    views: BTreeMap<i32, View>,
    /// Whether the offsets of each group have been read.
    groups: Option<BTreeMap<String, bool>>,
    stored_topics: Option<BTreeSet<String>>,
    /// The events that have not been taken yet.
    events: Vec<PartitionEvent>,
}

impl Tracker {
    pub fn new(own_topic: &str) -> Self {
        Self {
            own_topic: own_topic.to_owned(),
            ..Self::default()
        }
    }

    /// Returns what to ask the broker with this id in the next round.
    pub fn plan(&self, broker: i32) -> Plan {
        let targets = |as_leader: bool| {
            let view = self.views.get(&broker)?;
            Some(select(&view.owned, |name, index, &(epoch, leads)| {
                let partition = self.topics.get(&view.key(name)?)?.partitions.get(&index)?;
                let earlier = partition
                    .watermark
                    .map(|watermark| (watermark.high_watermark, watermark.epoch));
                (leads == as_leader).then_some(Target { epoch, earlier })
            }))
        };
        Plan {
            round: self.rounds,
            lists_stored_topics: self.is_ending,
            led: targets(true).unwrap_or_default(),
            offline: targets(false).unwrap_or_default(),
        }
    }

    /// Adds the polls of one round, by broker id.
    pub fn add_round(&mut self, now_ns: u64, polls: &BTreeMap<i32, Poll>) {
        self.rounds += 1;
        self.now_ns = now_ns;
        // All metadata comes first, so that a deposed leader is known as such.
        let mut earlier_views = Vec::new();
        for (broker, poll) in polls {
            earlier_views.push(self.add_metadata(*broker, poll));
            self.add_names(poll);
        }
        // The brokers are polled at the same time, so only different rounds have a known order.
        let commits = self.commits(polls);
        for ((broker, poll), earlier) in polls.iter().zip(&earlier_views) {
            self.add_readings(*broker, poll, earlier);
        }
        for (key, index, group, commit) in commits {
            if let Some(partition) = partition_mut(&mut self.topics, &key, index) {
                partition.add_commit(group, commit);
            }
        }
    }

    /// Replaces the view of `broker`, and returns the previous one.
    fn add_metadata(&mut self, broker: i32, poll: &Poll) -> View {
        let mut view = View::default();
        let topics = poll.metadata.topics.iter();
        for (name, partitions) in topics.filter(|(name, _)| **name != self.own_topic) {
            let key = TopicKey {
                name: name.clone(),
                id: poll.metadata.topic_ids.get(name).cloned(),
            };
            let topic = self.topics.entry(key.clone()).or_default();
            topic.dropped_by.remove(&broker);
            let mut owned = BTreeMap::new();
            for metadata in partitions {
                let index = metadata.partition;
                let elr = poll.elr.get(name).and_then(|elrs| elrs.get(&index));
                let partition = topic.partitions.entry(index).or_default();
                let change = partition.observe(broker, leadership(metadata, elr));
                let events = change.map(|change| event(self.now_ns, &key, index, change));
                self.events.extend(events);
                let leads = metadata.leader == broker;
                if (leads || metadata.replicas == [broker]) && metadata.leader_epoch >= 0 {
                    owned.insert(index, (metadata.leader_epoch, leads));
                }
            }
            view.owned.insert(name.clone(), owned);
            view.ids.insert(key.name, key.id);
        }
        let earlier = self.views.remove(&broker).unwrap_or_default();
        for (name, id) in &earlier.ids {
            if view.ids.get(name) != Some(id)
                && let Some(key) = earlier.key(name)
                && let Some(topic) = self.topics.get_mut(&key)
            {
                topic.dropped_by.insert(broker);
                if id.is_none() {
                    topic.partitions.clear();
                }
            }
        }
        self.views.insert(broker, view);
        earlier
    }

    fn add_names(&mut self, poll: &Poll) {
        if let Some(stored) = &poll.stored_topics {
            let names = self.stored_topics.get_or_insert_default();
            names.extend(stored.iter().cloned());
        }
        if let Some(listed) = &poll.groups {
            let groups = self.groups.get_or_insert_default();
            for group in listed {
                *groups.entry(group.clone()).or_default() |= poll.commits.contains_key(group);
            }
        }
    }

    /// Returns the committed offsets in `polls`, with the log start offsets that are known so far.
    fn commits<'p>(&self, polls: &'p BTreeMap<i32, Poll>) -> Vec<(TopicKey, i32, &'p str, Commit)> {
        let mut commits = Vec::new();
        for (broker, poll) in polls {
            let by_topic = poll.commits.iter().flat_map(|(group, topics)| {
                (topics.iter()).map(move |(name, offsets)| (group.as_str(), name, offsets))
            });
            for (group, name, offsets) in by_topic {
                let key = self.views.get(broker).and_then(|view| view.key(name));
                let Some((key, topic)) = key.and_then(|key| self.topics.get_key_value(&key)) else {
                    continue;
                };
                for (&index, &offset) in offsets.iter().filter(|(_, offset)| **offset >= 0) {
                    let partition = topic.partitions.get(&index);
                    let log_start = partition.and_then(|partition| partition.watermark?.log_start);
                    commits.push((key.clone(), index, group, Commit { offset, log_start }));
                }
            }
        }
        commits
    }

    /// Adds the readings whose topic id and leader epoch are the same in `earlier` and in `poll`.
    fn add_readings(&mut self, broker: i32, poll: &Poll, earlier: &View) {
        let Some(view) = self.views.get(&broker) else {
            return;
        };
        for (name, readings) in &poll.readings {
            let (Some(key), Some(owned)) = (view.key(name), view.owned.get(name)) else {
                continue;
            };
            if earlier.ids.get(name) != Some(&key.id) {
                continue;
            }
            for (index, reading) in readings {
                if owned
                    .get(index)
                    .is_some_and(|(epoch, _)| *epoch == reading.target.epoch)
                    && let Some(partition) = partition_mut(&mut self.topics, &key, *index)
                {
                    let changes = partition.read(broker, reading).into_iter();
                    let events = changes.map(|change| event(self.now_ns, &key, *index, change));
                    self.events.extend(events);
                }
            }
        }
    }

    /// Notes that the first offsets of every known partition should have been read by now.
    pub fn end_baseline(&mut self) {
        self.partitions_mut().for_each(Partition::end_baseline);
    }

    fn partitions_mut(&mut self) -> impl Iterator<Item = &mut Partition> {
        let topics = self.topics.values_mut();
        topics.flat_map(|topic| topic.partitions.values_mut())
    }

    /// Requires one more check of every known partition.
    pub fn begin_final_check(&mut self) {
        self.is_ending = true;
        for partition in self.partitions_mut() {
            partition.is_due = true;
        }
    }

    /// Returns the events since the last call.
    pub fn take_events(&mut self) -> Vec<PartitionEvent> {
        std::mem::take(&mut self.events)
    }

    /// Summarizes all rounds so far.
    pub fn followed(&self) -> TopicsFollowed {
        let mut followed = TopicsFollowed::default();
        let mut stale_groups = BTreeSet::new();
        for (TopicKey { name, .. }, topic) in &self.topics {
            let partitions = || topic.partitions.values();
            followed.partitions += topic.partitions.len() as u64;
            for partition in partitions() {
                followed.elections += partition.elections;
                followed.unconfirmed_elections += partition.unconfirmed_elections;
            }
            if !topic.dropped_by.is_empty() {
                followed.deleted.push(name);
                continue;
            }
            stale_groups.extend(partitions().flat_map(Partition::stale_groups));
            if let Some(reason) = partitions().filter_map(Partition::unchecked_reason).min() {
                followed.unchecked.entry(reason).or_default().push(name);
            }
        }
        let listed = BTreeSet::from_iter(self.topics.keys().map(|key| &key.name));
        let is_hidden = |name: &&String| **name != self.own_topic && !listed.contains(name);
        let groups = || self.groups.iter().flatten();
        let read_groups = groups().filter(|(_, was_read)| **was_read).count() as u64;
        let unread_groups = groups().filter(|(_, was_read)| !**was_read);
        TopicsFollowed {
            is_initial: !self.is_ending,
            topics: (!self.views.is_empty()).then_some(self.topics.len() as u64),
            groups: self.groups.is_some().then_some(read_groups),
            hidden: (self.stored_topics.as_ref())
                .map(|topics| topics.iter().filter(is_hidden).collect()),
            unread_groups: unread_groups.map(|(group, _)| group).collect(),
            stale_groups: stale_groups.into_iter().collect(),
            ..followed
        }
    }
}

fn partition_mut<'t>(
    topics: &'t mut BTreeMap<TopicKey, Topic>,
    key: &TopicKey,
    index: i32,
) -> Option<&'t mut Partition> {
    topics.get_mut(key)?.partitions.get_mut(&index)
}

/// Combines a partition's metadata with an ELR, if that is of the same epoch.
fn leadership(metadata: &PartitionMetadata, elr: Option<&(i32, Vec<i32>)>) -> Leadership {
    let elr = elr.filter(|(epoch, _)| *epoch == metadata.leader_epoch && metadata.leader < 0);
    Leadership {
        epoch: metadata.leader_epoch,
        leader: (metadata.leader >= 0).then_some(metadata.leader),
        replicas: metadata.replicas.clone(),
        isr: metadata.isr.clone(),
        elr: elr.map(|(_, ids)| ids.clone()),
    }
}

fn event(seen_ns: u64, key: &TopicKey, partition: i32, change: PartitionChange) -> PartitionEvent {
    PartitionEvent {
        seen_ns,
        topic: key.name.clone(),
        topic_id: key.id.clone(),
        partition,
        change,
    }
}
