//! Combines the polls of all brokers, and turns them into observations for the history.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use plimsoll_checkers::history::events::{
    Activity, ClusterChange, Leadership, TopicConfig, TopicsFollowed, UncheckedReason, WatchEvent,
    WatchedChange,
};

use super::Round;
use super::changes::Changes;
use super::groups::Groups;
use super::nodes::Brokers;
use super::partition::Partition;
use super::poll::{Plan, Poll, Target, select};
use super::quorum::Quorum;
use super::replication::Replication;
use super::rules::Rules;
use super::stoppages::{Stop, Stoppages, Subject};
use super::topic::{Presence, Topic};
use super::view::{TopicKey, View, is_probe_topic};
use super::writes::Writes;
use crate::messages::PartitionMetadata;
use crate::messages::bulk::ByPartition;

/// Settings are read in every other round, for one topic per this many partitions that the broker
/// leads. That adds at most a tenth to the bytes of the offsets and the metadata.
const PARTITIONS_PER_SETTINGS: usize = 10;
/// The number of topics whose settings a broker can always be asked for at once.
const SETTINGS_MIN: usize = 50;
/// Two rounds that take longer than this, from the start of one to the end of the other, were delayed.
const LATE_ROUND_NS: u64 = 10_000_000_000;

/// The state of the nodes, and of all topics but the probes of watches.
#[derive(Debug, Default)]
pub(crate) struct Tracker {
    own_topic: String,
    /// The last round.
    round: Round,
    has_baseline: bool,
    is_ending: bool,
    topics: BTreeMap<TopicKey, Topic>,
    views: BTreeMap<i32, View>,
    groups: Groups,
    stored_topics: Option<BTreeSet<String>>,
    /// The writes to the topics that existed at the start, by name.
    writes: BTreeMap<String, Writes>,
    brokers: Brokers,
    quorum: Quorum,
    replication: Replication,
    rules: Rules,
    changes: Changes,
    stoppages: Stoppages,
    /// The events that have not been taken yet.
    events: Vec<WatchEvent>,
}

impl Tracker {
    /// `may_stop` has the names of the activities that are allowed to stop.
    pub fn new(own_topic: &str, may_stop: Vec<String>) -> Self {
        Self {
            stoppages: Stoppages::new(may_stop),
            own_topic: own_topic.to_owned(),
            ..Self::default()
        }
    }

    /// Returns what to ask the broker with this id in the next round.
    pub fn plan(&self, broker: i32) -> Plan {
        let led = self.targets(broker, true).unwrap_or_default();
        let led_count = led.values().map(BTreeMap::len).sum();
        let topics = self.topics.iter();
        let missing = topics.filter(|(_, topic)| topic.presence == Presence::Missing);
        let missing = BTreeSet::from_iter(missing.map(|(key, _)| key.name.clone()));
        let is_informant = self.informant() == Some(broker);
        let reads_acls = is_informant && self.rules.are_acls_due(self.round, self.is_ending);
        Plan {
            broker,
            round: self.round.number,
            lists_stored_topics: self.is_ending,
            led,
            offline: self.targets(broker, false).unwrap_or_default(),
            settings: self.due_settings(broker, led_count),
            missing_topics: Vec::from_iter(missing),
            known_groups: self.groups.known_to(broker),
            described_groups: self.unassigned_groups(broker),
            reads_acls,
            reads_quotas: is_informant && !reads_acls && self.rules.are_quotas_due(self.round),
            reads_log_dirs: self.replication.is_behind(broker),
            reads_quorum: is_informant && self.quorum.is_due(self.round, self.is_ending),
        }
    }

    /// Returns the broker to ask about the cluster as a whole. While that finds no controller, the brokers
    /// take turns, because only one of them may be cut off.
    fn informant(&self) -> Option<i32> {
        let brokers = self.brokers.responding();
        if self.quorum.has_majority() == Some(false) {
            return brokers
                .get(self.round.number % brokers.len().max(1))
                .copied();
        }
        brokers.first().copied()
    }

    /// Returns whether the broker with this id failed to respond in the last round.
    pub fn is_down(&self, broker: i32) -> bool {
        self.brokers.is_down(broker)
    }

    /// Returns whether this topic belongs to the run, or to another watch.
    fn is_probe(&self, topic: &str) -> bool {
        topic == self.own_topic || is_probe_topic(topic)
    }

    fn targets(&self, broker: i32, as_leader: bool) -> Option<ByPartition<Target>> {
        let view = self.views.get(&broker)?;
        Some(select(&view.owned, |name, index, &(epoch, leads)| {
            let topic = self.topics.get(&view.key(name)?)?;
            let partition = topic.partitions.get(&index)?;
            let earlier = partition
                .watermark
                .map(|watermark| (watermark.high_watermark, watermark.epoch));
            (leads == as_leader).then_some(Target {
                epoch,
                earlier,
                has_stall: partition.has_stall(self.is_ending),
                became_compacted: topic.became_compacted,
            })
        }))
    }

    /// Returns the topics whose settings have never been read, and those whose turn it is.
    fn due_settings(&self, broker: i32, led_count: usize) -> Vec<String> {
        let mut topics = Vec::from_iter(
            self.topics
                .iter()
                .filter(|(key, topic)| topic.is_followed(key))
                .filter(|(_, topic)| topic.first_leader() == Some(broker)),
        );
        // Those that cannot wait for their turn have `None`.
        let last_read = |topic: &Topic| {
            let round = topic.config_round?;
            (!topic.has_new_removal()).then_some(round.number)
        };
        topics.sort_by_cached_key(|(_, topic)| last_read(topic));
        let mut count = topics.partition_point(|(_, topic)| last_read(topic).is_none());
        if self.round.number % 2 == 1 {
            count = count.max((led_count / PARTITIONS_PER_SETTINGS).max(SETTINGS_MIN));
        }
        topics.truncate(count);
        topics.iter().map(|(key, _)| key.name.clone()).collect()
    }

    /// Returns the groups of `broker` that have not been assigned a new partition yet.
    fn unassigned_groups(&self, broker: i32) -> Vec<String> {
        let mut groups = BTreeSet::new();
        for topic in self.topics.values() {
            for partition in topic.partitions.values() {
                let awaited = partition.awaited_groups.iter();
                let unassigned = awaited.filter(|(_, awaited)| !awaited.is_assigned);
                groups.extend(unassigned.map(|(group, _)| group.clone()));
            }
        }
        groups.retain(|group| self.groups.coordinator_if_active(group) == Some(broker));
        Vec::from_iter(groups)
    }

    /// Adds the polls of one round, by broker id. `span_ns` is from its start to its end.
    pub fn add_round(&mut self, span_ns: Range<u64>, polls: &BTreeMap<i32, Poll>) {
        let earlier_round = self.round;
        self.round = Round {
            number: self.round.number + 1,
            start_ns: span_ns.start,
            end_ns: span_ns.end,
            is_final: self.is_ending,
            is_late: span_ns.end.saturating_sub(self.round.start_ns) > LATE_ROUND_NS,
        };
        for partition in self.partitions_mut() {
            partition.earlier_watermark = partition.watermark;
        }
        // All metadata comes first, so that a deposed leader is known as such.
        let mut earlier_views = Vec::new();
        for (broker, poll) in polls {
            earlier_views.push(self.add_metadata(*broker, poll));
        }
        for (broker, view) in &mut self.views {
            view.is_silent = !polls.contains_key(broker);
        }
        for ((broker, poll), earlier) in polls.iter().zip(&earlier_views) {
            self.add_readings(*broker, poll, earlier);
        }
        for (broker, poll) in polls {
            self.add_settings(*broker, poll);
            if let Some(stored) = &poll.stored_topics {
                let names = self.stored_topics.get_or_insert_default();
                names.extend(stored.iter().cloned());
            }
        }
        self.groups.add_round(self.round.number, polls);
        self.add_commits();
        let responding = BTreeSet::from_iter(polls.keys().copied());
        for (key, topic) in &mut self.topics {
            topic.review_presence(key, &self.views, polls);
            if topic.is_followed(key) {
                topic.review(&key.name, &self.groups, &responding, self.round);
            }
        }
        self.add_writes();
        self.add_cluster(polls, earlier_round);
        self.collect_events();
        let events = self
            .stoppages
            .review(self.stopped(), &self.changes, self.round);
        self.events.extend(events);
    }

    fn add_writes(&mut self) {
        // Among the topics with one name, one that exists replaces those that were deleted.
        let mut by_name: BTreeMap<&String, &Topic> = BTreeMap::new();
        for (key, topic) in &self.topics {
            if topic.is_followed(key) || !by_name.contains_key(&key.name) {
                by_name.insert(&key.name, topic);
            }
        }
        for (name, topic) in by_name {
            // Kafka's internal topics only reflect what its clients do.
            if !self.has_baseline && !name.starts_with("__") {
                self.writes.entry(name.clone()).or_default();
            }
            match (
                self.writes.get_mut(name),
                topic.presence,
                topic.writable_end(),
            ) {
                (Some(writes), Presence::Listed, Some(end)) => writes.observe(end, self.round),
                (Some(writes), Presence::Gone, _) if !topic.has_vanished() => {
                    writes.observe_silence(self.round)
                }
                _ => {}
            }
        }
    }

    /// Adds what the polls show about the cluster as a whole, and notes the topics that were deleted.
    fn add_cluster(&mut self, polls: &BTreeMap<i32, Poll>, earlier: Round) {
        let round = self.round;
        self.brokers
            .add_round(polls, (earlier, round), &mut self.changes);
        for state in polls.values().filter_map(|poll| poll.quorum.as_ref()) {
            self.quorum.observe(state, round);
        }
        let required = self.topics.iter().filter(|(key, topic)| {
            topic.is_followed(key) && !self.stoppages.is_expected(&writes_to(&key.name))
        });
        let required = required.map(|(key, topic)| (key.name.as_str(), topic));
        self.replication.add_round(required, polls, round);
        for poll in polls.values() {
            self.add_rules(poll);
        }
        for (key, topic) in &self.topics {
            if let Some(last_listed) = topic.deleted_after() {
                let change = ClusterChange::TopicDeleted(key.name.clone());
                self.changes.add(change, last_listed, round);
            }
        }
    }

    /// Adds the ACLs and the quotas that `poll` has read.
    fn add_rules(&mut self, poll: &Poll) {
        let round = self.round;
        let found = self.rules.observe(poll, round, &mut self.changes);
        self.events
            .extend(found.into_iter().map(|change| WatchEvent {
                seen_ns: round.end_ns,
                topic: String::new(),
                topic_id: None,
                partition: None,
                config: TopicConfig::default(),
                change,
                likely_cause: None,
            }));
    }

    /// Returns everything that was working, and is not as of the last round.
    fn stopped(&self) -> Vec<(Subject, Stop)> {
        let mut stopped = self
            .quorum
            .stopped(self.round, |id| self.brokers.is_down(id));
        stopped.extend(self.brokers.stopped(self.round));
        stopped.extend(self.replication.stopped(self.round));
        for (name, writes) in &self.writes {
            stopped.extend(writes.stop(self.round).map(|stop| (writes_to(name), stop)));
        }
        for (key, topic) in &self.topics {
            stopped.extend(topic.stopped_groups(key));
        }
        stopped
    }

    /// Replaces the view of `broker`, and returns the previous one.
    fn add_metadata(&mut self, broker: i32, poll: &Poll) -> View {
        let mut view = View::default();
        for name in poll.metadata.topics.keys() {
            let key = TopicKey {
                name: name.clone(),
                id: poll.metadata.topic_ids.get(name).cloned(),
            };
            if !self.is_probe(name) {
                let owned = self.add_partitions(broker, &key, poll);
                view.owned.insert(name.clone(), owned);
            }
            view.ids.insert(key.name, key.id);
        }
        let earlier = self.views.remove(&broker).unwrap_or_default();
        let has_lost_all = view.has_lost_all(&earlier, &self.own_topic);
        for (name, id) in &earlier.ids {
            if view.ids.get(name) != Some(id)
                && let Some(key) = earlier.key(name)
                && let Some(topic) = self.topics.get_mut(&key)
            {
                topic.dropped_by.insert(broker, has_lost_all);
            }
        }
        self.views.insert(broker, view);
        earlier
    }

    /// Adds what `broker` lists of one topic. Returns the partitions that it can be asked about.
    fn add_partitions(
        &mut self,
        broker: i32,
        key: &TopicKey,
        poll: &Poll,
    ) -> BTreeMap<i32, (i32, bool)> {
        let is_new = self.has_baseline;
        let entry = self.topics.entry(key.clone());
        let topic = entry.or_insert_with(|| Topic::new(is_new));
        if topic.dropped_by.remove(&broker).is_some() && key.id.is_none() {
            // Without an id, a topic that reappears may be a new topic with the same name.
            topic.forget();
        }
        let mut owned = BTreeMap::new();
        for metadata in poll.metadata.topics.get(&key.name).into_iter().flatten() {
            let index = metadata.partition;
            let elr = poll.elr.get(&key.name).and_then(|elrs| elrs.get(&index));
            let partition = topic.partitions.entry(index).or_default();
            let change = partition.observe(broker, leadership(metadata, elr));
            topic
                .changes
                .extend(change.map(|change| (Some(index), change)));
            let leads = metadata.leader == broker;
            if (leads || metadata.replicas == [broker]) && metadata.leader_epoch >= 0 {
                owned.insert(index, (metadata.leader_epoch, leads));
            }
        }
        owned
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
            let Some(topic) = self.topics.get_mut(&key) else {
                continue;
            };
            for (&index, reading) in readings {
                if owned
                    .get(&index)
                    .is_some_and(|(epoch, _)| *epoch == reading.target.epoch)
                    && let Some(partition) = topic.partitions.get_mut(&index)
                {
                    let changes = partition.read(broker, reading, self.round).into_iter();
                    topic
                        .changes
                        .extend(changes.map(|change| (Some(index), change)));
                }
            }
        }
    }

    fn add_settings(&mut self, broker: i32, poll: &Poll) {
        for (name, config) in &poll.settings {
            let key = self.views.get(&broker).and_then(|view| view.key(name));
            let Some(topic) = key.and_then(|key| self.topics.get_mut(&key)) else {
                continue;
            };
            let last_read = topic.config_round.replace(self.round);
            let Some(config) = config else {
                continue;
            };
            if let Some(last_read) = last_read
                && !topic.config.changes(config).is_empty()
            {
                let change = ClusterChange::Settings {
                    topic: name.clone(),
                    before: topic.config.clone(),
                    after: config.clone(),
                };
                self.changes.add(change, last_read, self.round);
            }
            topic.configure(config);
        }
    }

    /// Gives each partition the offsets that this round has read.
    fn add_commits(&mut self) {
        for (group_name, group) in &self.groups.by_name {
            let view = self.views.get(&group.coordinator);
            for (name, offsets) in group.offsets.iter().flatten() {
                let key = view.and_then(|view| view.key(name));
                if let Some(topic) = key.and_then(|key| self.topics.get_mut(&key)) {
                    topic.add_commits((group_name.as_str(), group), offsets, self.round);
                }
            }
        }
    }

    /// Makes events of the topics' changes, which then get the newest settings.
    fn collect_events(&mut self) {
        for (key, topic) in &mut self.topics {
            for (partition, change) in std::mem::take(&mut topic.changes) {
                self.events.push(WatchEvent {
                    seen_ns: self.round.end_ns,
                    topic: key.name.clone(),
                    topic_id: key.id.clone(),
                    partition,
                    config: topic.config.clone(),
                    likely_cause: self.changes.cause_of(&key.name, &change),
                    change,
                });
            }
        }
    }

    /// Notes that the first offsets of every known partition should have been read by now.
    pub fn end_baseline(&mut self) {
        self.has_baseline = true;
        self.partitions_mut().for_each(Partition::end_baseline);
    }

    fn partitions_mut(&mut self) -> impl Iterator<Item = &mut Partition> {
        let topics = self.topics.values_mut();
        topics.flat_map(|topic| topic.partitions.values_mut())
    }

    /// Returns whether the final check has begun.
    pub fn is_ending(&self) -> bool {
        self.is_ending
    }

    /// Requires one more check of every known partition.
    pub fn begin_final_check(&mut self) {
        self.is_ending = true;
        for partition in self.partitions_mut() {
            partition.is_due = true;
        }
    }

    /// Makes events of what is still open after the last round, such as an outage.
    pub fn finish(&mut self) {
        self.topics.values_mut().for_each(Topic::finish);
        let first = self.events.len();
        self.collect_events();
        for event in &mut self.events[first..] {
            if let WatchedChange::Outage(outage) = &mut event.change {
                outage.is_unresolved = !self.stoppages.is_expected(&writes_to(&event.topic));
            }
        }
        self.events.extend(self.stoppages.finish());
    }

    /// Returns the events since the last call.
    pub fn take_events(&mut self) -> Vec<WatchEvent> {
        std::mem::take(&mut self.events)
    }

    /// Summarizes all rounds so far.
    pub fn followed(&self) -> TopicsFollowed {
        let listed = BTreeSet::from_iter(self.topics.keys().map(|key| &key.name));
        let is_hidden = |name: &&String| !self.is_probe(name) && !listed.contains(name);
        let is_cut_off = self.brokers.responding().is_empty();
        let mut followed = TopicsFollowed {
            is_initial: !self.is_ending,
            topics: (!self.views.is_empty()).then_some(self.topics.len() as u64),
            groups: self.groups.read_count(),
            hidden: (self.stored_topics.as_ref())
                .map(|topics| topics.iter().filter(is_hidden).collect()),
            unread_groups: self.groups.unread(),
            restarted_groups: self.groups.restarted(),
            has_quorum: if is_cut_off {
                None
            } else {
                self.quorum.has_majority()
            },
            is_cut_off,
            ..TopicsFollowed::default()
        };
        let (mut stale_groups, mut moved_groups) = (BTreeSet::new(), BTreeSet::new());
        let mut silent_groups = BTreeSet::new();
        for (key, topic) in &self.topics {
            let may_stop = self.stoppages.is_expected(&writes_to(&key.name));
            summarize(key, topic, may_stop, &mut followed);
            if !topic.is_followed(key) {
                continue;
            }
            let partitions = topic.partitions.values();
            for (group, progress) in partitions.flat_map(|partition| &partition.groups) {
                if progress.is_stale() {
                    stale_groups.insert(group);
                }
                if progress.has_unexplained_jump() {
                    moved_groups.insert(group);
                }
                if progress.is_silent() {
                    silent_groups.insert(group);
                }
            }
        }
        for (name, writes) in &self.writes {
            if writes.is_silent() && !self.stoppages.contains(&writes_to(name)) {
                followed.silent_topics.push(name);
            }
        }
        followed.stale_groups = stale_groups.into_iter().collect();
        followed.moved_groups = moved_groups.into_iter().collect();
        followed.silent_groups = silent_groups.into_iter().collect();
        followed
    }
}

fn writes_to(topic: &str) -> Subject {
    Subject {
        activity: Activity::Writes,
        topic: topic.to_owned(),
        partition: None,
    }
}

/// Adds one topic to the counts and the lists of topics in `followed`. One that `may_stop` needs no leader.
fn summarize(key: &TopicKey, topic: &Topic, may_stop: bool, followed: &mut TopicsFollowed) {
    let name = &key.name;
    followed.partitions += topic.partitions.len() as u64;
    for partition in topic.partitions.values() {
        followed.elections += partition.elections;
        followed.unconfirmed_elections += partition.unconfirmed_elections;
    }
    if topic
        .partitions
        .values()
        .any(|partition| partition.was_reassigned)
    {
        followed.reassigned.push(name);
    }
    if topic.was_reconfigured {
        followed.reconfigured.push(name);
    }
    if topic.presence == Presence::Gone && !topic.has_vanished() {
        followed.deleted.push(name);
    }
    let unchecked = match topic.presence {
        Presence::Listed if topic.is_followed(key) => topic.unchecked_reason(may_stop),
        Presence::Missing => Some(UncheckedReason::NoOffsets),
        Presence::Hidden => Some(UncheckedReason::Hidden),
        Presence::Listed | Presence::Gone => None,
    };
    if let Some(reason) = unchecked {
        followed.unchecked.entry(reason).or_default().push(name);
    }
    if !topic.is_followed(key) {
        return;
    }
    if let Some(fragility) = topic.fragility() {
        followed.fragile.entry(fragility).or_default().push(name);
    }
    if topic.config_round.is_some() && topic.config == TopicConfig::default() {
        followed.unread_settings.push(name);
    }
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
