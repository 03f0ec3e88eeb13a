//! Tracks polled node state, to record observations, select fault targets and detect when the
//! cluster has settled.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::{NodePoll, ReplicaPoll, StaleLeader};
use plimsoll_checkers::history::{Observation, Op};
use plimsoll_nemesis::faults::{ClusterView, PartitionView};

use super::config::key;
use super::node::{NodeIndex, NodeInfo};
use super::group::{ApplicationOrders, ApplicationReport};
use super::group::{GroupReport, GroupTracker};
use super::membership::MemberEvent;
use super::messages::{NodeReport, ReplicaReport};
use super::mirror::MirrorProgress;
use super::placement::Side;
use crate::client::{ClientError, NodeRole};

/// The minimum interval between recorded observations that differ only in offsets.
const OFFSET_INTERVAL_NS: u64 = 250_000_000;
/// The interval grows by [`OFFSET_INTERVAL_NS`] for each group of this many partitions.
const PARTITIONS_PER_INTERVAL: u64 = 20;
/// From this time on, offsets are recorded less often, so that the report of a long run fits in memory.
const LONG_RUN_NS: u64 = 1_800_000_000_000;
const LONG_RUN_INTERVAL_FACTOR: u64 = 40;

#[derive(Debug, Default)]
struct NodeState {
    info: NodeInfo,
    /// Whether the node is down permanently, or is a spare that has not been added.
    is_lost: bool,
    report: Option<NodeReport>,
    last_role: Option<Result<NodeRole, ClientError>>,
    at_ns: u64,
    incarnation: u64,
    /// Whether the node has ever responded.
    has_responded: bool,
    /// Whether the node was restarted and has not responded since.
    is_restarting: bool,
    /// Whether the broker is missing from the cluster's metadata. Its reports may then be stale.
    is_unlisted: bool,
    /// Whether it ever reported a replica of the topic.
    had_replicas: bool,
    /// Reports requested before this time describe a process that has since been killed or paused.
    valid_from_ns: u64,
    /// Whether an observation has been recorded. After the first, only changes are recorded.
    is_recorded: bool,
    /// The last recorded log end offset and high watermark of each partition.
    offsets: BTreeMap<i32, (i64, i64)>,
    offsets_recorded_ns: u64,
    /// When the log of each partition was last seen to grow on a follower.
    copied_ns: BTreeMap<i32, u64>,
}

impl NodeState {
    fn new(info: NodeInfo) -> Self {
        Self {
            is_lost: info.is_spare,
            incarnation: 1,
            info,
            ..Self::default()
        }
    }

    /// Returns the time at which the last poll was sent.
    fn requested_ns(&self) -> u64 {
        let took_ms = self.report.as_ref().map_or(0, |report| report.took_ms);
        self.at_ns.saturating_sub(took_ms.saturating_mul(1_000_000))
    }

    fn current_report(&self) -> Option<&NodeReport> {
        self.report
            .as_ref()
            .filter(|_| self.requested_ns() >= self.valid_from_ns)
    }
}

/// A partition according to the running broker with the newest metadata.
#[derive(Debug)]
pub struct PartitionState {
    /// The partition's number.
    pub number: i32,
    /// The partition's name, such as `log-0`.
    pub key: String,
    /// The leader's node name, if there is a leader.
    pub leader: Option<String>,
    /// Whether the leader itself reported this state.
    pub leader_confirms: bool,
    /// The node names of the in-sync replicas.
    pub isr: Vec<String>,
    /// Number of assigned replicas.
    pub replicas: usize,
    /// Whether all replicas agree on the leader and report a full ISR.
    pub is_settled: bool,
}

/// The partitions whose replicas agree on the leader and epoch, by partition number.
pub type Agreement = BTreeMap<i32, AgreedState>;

/// The state that all replicas of a partition agree on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgreedState {
    /// The leader's node id.
    pub leader: i32,
    /// The current leader epoch.
    pub leader_epoch: i32,
    /// The node ids of the replicas, excluding permanently lost nodes.
    pub replicas: Vec<i32>,
}

/// The last observed state of all nodes.
pub struct Cluster {
    topic: String,
    partitions: i32,
    /// The partitions of other topics, if those are tracked. They are numbered after the run's own.
    discovered: Option<Vec<(String, i32)>>,
    /// The nodes that had each discovered partition when they last served. A deleted one has no entry.
    holders: BTreeMap<i32, BTreeSet<NodeIndex>>,
    nodes: Vec<NodeState>,
    pub(super) group: GroupTracker,
    /// Empty unless the run tests a mirror.
    pub mirror: MirrorProgress,
    /// Whether a step has asked the workload to send no records.
    pub is_idle: bool,
    /// The number of sends that have no result yet, if the workload counts them.
    pub open_sends: u64,
    /// Whether the scenario ended before its first fault, because the system made no progress.
    pub has_stalled_early: bool,
    /// The time of the last acknowledged write, by partition number.
    pub(super) last_ack_ns: BTreeMap<i32, u64>,
    /// The same for the clients that are pinned to each node.
    pinned_ack_ns: BTreeMap<(i32, NodeIndex), u64>,
    /// The highest position of any consumer and the time that it was reached, by partition number.
    pub(super) deliveries: BTreeMap<i32, (i64, u64)>,
}

impl Cluster {
    /// Creates a tracker for `topic` with no observations.
    pub fn new(topic: &str, partitions: i32, nodes: Vec<NodeInfo>) -> Cluster {
        Cluster {
            topic: topic.to_owned(),
            partitions,
            discovered: None,
            holders: BTreeMap::new(),
            nodes: nodes.into_iter().map(NodeState::new).collect(),
            group: GroupTracker::default(),
            mirror: MirrorProgress::default(),
            is_idle: false,
            open_sends: 0,
            has_stalled_early: false,
            last_ack_ns: BTreeMap::new(),
            pinned_ack_ns: BTreeMap::new(),
            deliveries: BTreeMap::new(),
        }
    }

    /// Tracks the topics that clients create. Once there is one, they replace the run's own topic.
    pub fn track_all_topics(&mut self) {
        self.discovered.get_or_insert_default();
    }

    /// Returns the number under which a partition is tracked.
    pub fn number(&self, topic: &str, partition: i32) -> Option<i32> {
        if topic == self.topic {
            return Some(partition);
        }
        let mut numbered = self.discovered.iter().flatten().zip(self.partitions..);
        numbered.find_map(|(it, number)| (it.1 == partition && it.0 == topic).then_some(number))
    }

    /// Returns the topic and the index of the partition with this `number`.
    fn identify(&self, number: i32) -> (&str, i32) {
        let index = usize::try_from(number - self.partitions).ok();
        let found = index.and_then(|index| self.discovered.as_ref()?.get(index));
        found.map_or((&self.topic, number), |(topic, index)| (topic, *index))
    }

    fn key(&self, number: i32) -> String {
        let (topic, index) = self.identify(number);
        key(topic, index)
    }

    /// Iterates over the numbers of the tracked partitions, except those of deleted topics.
    fn numbers(&self) -> impl Iterator<Item = i32> + use<> {
        let exists = |it: &i32| {
            self.replicas_of(*it).next().is_some()
                || (self.holders.contains_key(it) && !self.are_all_serving())
        };
        let count = self.discovered.as_ref().map_or(0, Vec::len);
        let others = Vec::from_iter((self.partitions..).take(count).filter(exists));
        let own = if others.is_empty() {
            self.partitions
        } else {
            0
        };
        (0..own).chain(others)
    }

    /// Returns the tracked replicas in `report` with their numbers.
    fn track<'r>(&mut self, report: Option<&'r NodeReport>) -> Vec<(i32, &'r ReplicaReport)> {
        let number = |replica: &'r ReplicaReport| {
            let (topic, index) = (&replica.topic, replica.partition);
            if self.number(topic, index).is_none() {
                self.discovered.as_mut()?.push((topic.clone(), index));
            }
            Some((self.number(topic, index)?, replica))
        };
        report
            .into_iter()
            .flat_map(|it| &it.partitions)
            .filter_map(number)
            .collect()
    }

    /// Updates the holders from the report of `node`, to tell a deleted partition from one whose brokers
    /// are down. If a replica has only moved, the next reports bring the partition back.
    fn track_holders(&mut self, node: NodeIndex) {
        if self.discovered.is_none() || !self.is_serving(self.name(node)) {
            return;
        }
        let replicas = self.nodes[node].report.iter().flat_map(|it| &it.partitions);
        let held =
            BTreeSet::from_iter(replicas.filter_map(|it| self.number(&it.topic, it.partition)));
        self.holders
            .retain(|number, nodes| held.contains(number) || !nodes.contains(&node));
        for number in held {
            self.holders.entry(number).or_default().insert(node);
        }
    }

    /// Returns whether every broker that is not lost [serves](Self::is_serving).
    pub fn are_all_serving(&self) -> bool {
        self.survivors()
            .all(|it| !it.info.is_broker || self.is_serving(&it.info.name))
    }

    /// Records that a consumer has read `partition` up to `next_offset`.
    pub fn delivered(&mut self, partition: i32, next_offset: i64, now_ns: u64) {
        let highest = self.deliveries.entry(partition).or_default();
        if next_offset > highest.0 {
            *highest = (next_offset, now_ns);
        }
    }

    /// Records that a consumer found `partition` truncated to `end_offset`. Records from there on
    /// are new again.
    pub fn truncated(&mut self, partition: i32, end_offset: i64) {
        if let Some((highest, _)) = self.deliveries.get_mut(&partition) {
            *highest = end_offset.min(*highest);
        }
    }

    /// Records that `partition` has acknowledged a write.
    pub fn acknowledged(&mut self, partition: i32, now_ns: u64) {
        self.last_ack_ns.insert(partition, now_ns);
    }

    /// Records that `partition` has acknowledged a write of a client on this `side`.
    pub fn acknowledged_to(&mut self, side: Side, partition: i32, now_ns: u64) {
        self.acknowledged(partition, now_ns);
        if let Side::With(node) = side {
            self.pinned_ack_ns.insert((partition, node), now_ns);
        }
    }

    /// Iterates over the nodes whose clients `partition` has acknowledged, with the last such time.
    pub(super) fn pinned_acks(&self, partition: i32) -> impl Iterator<Item = (&str, u64)> {
        let acks = (self.pinned_ack_ns).range((partition, 0)..=(partition, NodeIndex::MAX));
        acks.map(|((_, node), time_ns)| (self.name(*node), *time_ns))
    }

    /// Marks nodes as permanently lost, so that settling does not wait for them.
    pub fn mark_lost(&mut self, names: &[String]) {
        for node in &mut self.nodes {
            node.is_lost |= names.contains(&node.info.name);
        }
    }

    /// Adds a new broker. While a broker is unlisted, settling does not wait for it.
    pub(super) fn observe_member(&mut self, event: &MemberEvent) {
        if event.node == self.nodes.len() {
            self.nodes.push(NodeState::new(event.info.clone()));
        }
        if let Some(node) = self.nodes.get_mut(event.node) {
            node.is_unlisted = !event.is_listed();
            node.is_lost = node.is_unlisted;
        }
    }

    /// Returns whether a broker is missing from the metadata of an existing cluster.
    pub fn is_unlisted(&self, node: NodeIndex) -> bool {
        self.nodes.get(node).is_some_and(|it| it.is_unlisted)
    }

    /// Returns the number of surviving replicas of each settled partition. Empty if no node is
    /// lost.
    pub fn replicas_left(&self) -> BTreeMap<String, usize> {
        if !self.nodes.iter().any(|node| node.is_lost) {
            return BTreeMap::new();
        }
        let agreed = self.agreement().into_iter();
        agreed
            .map(|(partition, agreed)| (self.key(partition), agreed.replicas.len()))
            .collect()
    }

    /// Returns the index of the node with this id.
    pub fn node_index(&self, id: i32) -> Option<NodeIndex> {
        self.nodes.iter().position(|node| node.info.id == id)
    }

    fn with_id(&self, id: i32) -> Option<&NodeState> {
        self.nodes.get(self.node_index(id)?)
    }

    fn name_of(&self, id: i32) -> Option<String> {
        Some(self.with_id(id)?.info.name.clone())
    }

    /// Returns the node at `index`.
    pub fn node(&self, index: NodeIndex) -> Option<&NodeInfo> {
        self.nodes.get(index).map(|node| &node.info)
    }

    /// Returns the node's name, or `?` if `index` is out of range.
    pub fn name(&self, index: NodeIndex) -> &str {
        self.node(index).map_or("?", |node| &node.name)
    }

    /// Returns how many times the node has been started, or 0 if `index` is out of range.
    pub fn incarnation(&self, index: NodeIndex) -> u64 {
        self.nodes.get(index).map_or(0, |node| node.incarnation)
    }

    /// Records that a node was restarted.
    pub fn started(&mut self, name: &str, incarnation: u64) {
        if let Some(node) = self.nodes.iter_mut().find(|node| node.info.name == name) {
            node.is_lost &= !node.info.is_spare;
            node.incarnation = incarnation;
            node.is_restarting = node.has_responded;
        }
    }

    /// Returns whether any restarted node has yet to respond.
    pub fn is_any_restarting(&self) -> bool {
        self.nodes.iter().any(|observed| observed.is_restarting)
    }

    /// Returns whether the nodes report partitions, and one of them lacks a leader or a full ISR.
    pub fn is_under_replicated(&self) -> bool {
        self.nodes.iter().any(|observed| observed.had_replicas)
            && self
                .numbers()
                .any(|partition| self.agreed(partition).is_none())
    }

    fn node_state(&self, name: &str) -> Option<&NodeState> {
        self.nodes.iter().find(|node| node.info.name == name)
    }

    /// Marks what these nodes have reported so far as outdated, including polls in flight.
    pub fn invalidate(&mut self, names: &[String], now_ns: u64) {
        for node in &mut self.nodes {
            if names.contains(&node.info.name) {
                node.valid_from_ns = now_ns;
            }
        }
    }

    /// Returns whether the node ever responded to a poll. Kafka's dedicated controllers are not
    /// polled.
    pub fn is_monitored(&self, name: &str) -> bool {
        self.node_state(name).is_some_and(|node| node.has_responded)
    }

    /// Returns whether the node responds and has loaded its replicas. An open port alone is not
    /// enough.
    pub fn is_serving(&self, name: &str) -> bool {
        let has_replicas =
            |report: &NodeReport| report.partitions.iter().any(|r| r.topic == self.topic);
        self.node_state(name).is_some_and(|observed| {
            observed.current_report().is_some_and(|report| {
                !observed.had_replicas || has_replicas(report) || self.is_unassigned(name)
            })
        })
    }

    /// Returns when the node was last seen to have copied records of `partition` from a leader.
    pub(super) fn copied_ns(&self, name: &str, partition: i32) -> Option<u64> {
        self.node_state(name)?.copied_ns.get(&partition).copied()
    }

    /// Returns whether every partition is known to have its replicas on other nodes.
    fn is_unassigned(&self, name: &str) -> bool {
        (0..self.partitions).all(|partition| {
            let replicas = self.partition_view(partition).replicas;
            !replicas.is_empty() && replicas.iter().all(|replica| replica != name)
        })
    }

    /// Returns whether every responding node has been polled since `time_ns`.
    pub fn was_polled_since(&self, time_ns: u64) -> bool {
        self.nodes
            .iter()
            .all(|observed| observed.report.is_none() || observed.requested_ns() >= time_ns)
    }

    /// Iterates over the number and name of every partition.
    pub fn partitions(&self) -> impl Iterator<Item = (i32, String)> {
        self.numbers()
            .map(|partition| (partition, self.key(partition)))
    }

    /// Returns the last recorded high watermark of each partition, which outlasts a failed poll.
    pub(super) fn high_watermarks(&self) -> BTreeMap<String, i64> {
        let highest = |(number, key): (i32, String)| {
            let offsets = self.nodes.iter().filter_map(|it| it.offsets.get(&number));
            Some((key, offsets.map(|(_, hw)| *hw).max()?))
        };
        self.partitions().filter_map(highest).collect()
    }

    /// Returns the partition's current state, or `None` if no running broker reports it.
    pub fn partition_state(&self, partition: i32) -> Option<PartitionState> {
        let all = self.replicas_of(partition);
        let current: Vec<_> = all
            .filter(|(index, _)| self.nodes[*index].current_report().is_some())
            .map(|(_, r)| r)
            .collect();
        // Brokers before Kafka 2.1 report no leader epoch, so the majority decides.
        let votes = |leader: i32| current.iter().filter(|r| r.leader == leader).count();
        let newest = current
            .iter()
            .max_by_key(|r| (r.leader_epoch, votes(r.leader), r.role == "leader"))?;
        let name_of = |id: &i32| self.name_of(*id);
        Some(PartitionState {
            number: partition,
            key: self.key(partition),
            leader: name_of(&newest.leader),
            leader_confirms: newest.role == "leader",
            isr: newest.isr.iter().filter_map(name_of).collect(),
            replicas: newest.replicas.len(),
            is_settled: self.agreed(partition).is_some(),
        })
    }

    /// Stores the result of a poll. Returns a history entry if there is a change to record.
    pub fn observe(
        &mut self,
        index: NodeIndex,
        report: Option<NodeReport>,
        now_ns: u64,
    ) -> Option<Op> {
        let interval_ns = self.offset_interval_ns(now_ns);
        let mut updates = self.track(report.as_ref());
        let topic = self.discovered.is_none().then_some(self.topic.as_str());
        let observed = self.nodes.get_mut(index)?;
        let changed =
            !observed.is_recorded || has_changed(observed.report.as_ref(), report.as_ref(), topic);
        observed.is_recorded = true;
        observed.at_ns = now_ns;
        if report.is_some() {
            (observed.has_responded, observed.is_restarting) = (true, false);
        }
        observed.had_replicas |= updates.iter().any(|(_, r)| r.topic == self.topic);
        // Among the topics of clients, the run's own only shows that a node has loaded its replicas.
        updates.retain(|(_, r)| topic.is_some() || r.topic != self.topic);
        if !changed {
            if now_ns < observed.offsets_recorded_ns.saturating_add(interval_ns) {
                updates.clear();
            }
            updates.retain(|(number, r)| observed.offsets.get(number) != Some(&(r.leo, r.hw)));
        }
        // A node that was down may have written its last records before it stopped.
        for (number, replica) in updates.iter().filter(|_| observed.report.is_some()) {
            let before = observed.offsets.get(number);
            if replica.role != "leader" && before.is_some_and(|it| (0..replica.leo).contains(&it.0))
            {
                observed.copied_ns.insert(*number, now_ns);
            }
        }
        let line = (changed || !updates.is_empty()).then(|| {
            observed.offsets_recorded_ns = now_ns;
            observed
                .offsets
                .extend(updates.iter().map(|(number, r)| (*number, (r.leo, r.hw))));
            observation(&observed.info.name, report.as_ref(), &updates)
        });
        observed.report = report;
        self.track_holders(index);
        line
    }

    pub(super) fn observe_role(&mut self, index: NodeIndex, result: Result<NodeRole, ClientError>) {
        if let Some(observed) = self.nodes.get_mut(index) {
            observed.last_role = Some(result);
        }
    }

    /// Returns the result of the node's last [role query](crate::Client::role), if there was one.
    pub fn last_role(&self, index: NodeIndex) -> Option<&Result<NodeRole, ClientError>> {
        self.nodes.get(index)?.last_role.as_ref()
    }

    /// Stores the progress of the application under test, and returns what its workload must do.
    pub fn observe_application(&mut self, report: ApplicationReport) -> ApplicationOrders {
        self.group.observe_application(report)
    }

    /// Stores the state of the consumer group under test, by which faults are aimed and timed.
    pub fn observe_group(&mut self, report: GroupReport, now_ns: u64) {
        self.group.observe(report, now_ns);
    }

    fn offset_interval_ns(&self, now_ns: u64) -> u64 {
        let partitions = u64::try_from(self.partitions).unwrap_or(0);
        let factor = match now_ns < LONG_RUN_NS {
            true => 1,
            false => LONG_RUN_INTERVAL_FACTOR,
        };
        factor * OFFSET_INTERVAL_NS * partitions.div_ceil(PARTITIONS_PER_INTERVAL).max(1)
    }

    fn replicas_of(&self, partition: i32) -> impl Iterator<Item = (NodeIndex, &ReplicaReport)> {
        let (topic, partition) = self.identify(partition);
        self.nodes
            .iter()
            .enumerate()
            .filter(|(_, observed)| !observed.is_unlisted)
            .filter_map(move |(index, observed)| {
                let mut replicas = observed.report.as_ref()?.partitions.iter();
                let replica = replicas.find(|r| r.partition == partition && r.topic == topic)?;
                Some((index, replica))
            })
    }

    /// Returns the names of the partitions of which no node has a replica.
    pub fn missing_partitions(&self) -> Vec<String> {
        self.partitions()
            .filter(|(partition, _)| self.replicas_of(*partition).next().is_none())
            .map(|(_, key)| key)
            .collect()
    }

    /// Returns the view that fault targets are resolved against. It has each partition's newest
    /// leader, and the controller that the most nodes report.
    pub fn view(&self) -> ClusterView {
        let names = |brokers_only: bool| {
            let wanted = self
                .survivors()
                .filter(|node| node.info.is_broker || !brokers_only);
            wanted.map(|node| node.info.name.clone()).collect()
        };
        let partitions = self
            .partitions()
            .map(|(partition, key)| (key, self.partition_view(partition)));
        let coordinator = self.group.report.coordinator;
        let voters = self.survivors().filter(|node| node.info.is_controller);
        ClusterView {
            coordinator: coordinator.and_then(|id| self.name_of(id)),
            instances: self.group.instances(),
            working: self.group.working(),
            backup: self.mirror.backup.clone(),
            racks: self.racks(),
            nodes: names(false),
            brokers: names(true),
            voters: voters.map(|node| node.info.name.clone()).collect(),
            controller: self.controller(),
            partitions: partitions.collect(),
        }
    }

    fn survivors(&self) -> impl Iterator<Item = &NodeState> {
        self.nodes.iter().filter(|node| !node.is_lost)
    }

    fn racks(&self) -> BTreeMap<String, Vec<String>> {
        let mut racks: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for NodeState { info, .. } in self.survivors() {
            if let Some(rack) = info.rack.clone() {
                racks.entry(rack).or_default().push(info.name.clone());
            }
        }
        racks
    }

    fn partition_view(&self, partition: i32) -> PartitionView {
        let all: Vec<_> = self.replicas_of(partition).map(|(_, r)| r).collect();
        // Old brokers report no leader epoch, so the majority decides.
        let votes = |leader: i32| all.iter().filter(|r| r.leader == leader).count();
        let newest = all.iter().max_by_key(|r| (r.leader_epoch, votes(r.leader)));
        let Some(replica) = newest else {
            return PartitionView::default();
        };
        let name_of = |id: &i32| self.name_of(*id);
        PartitionView {
            leader: name_of(&replica.leader),
            replicas: replica.replicas.iter().filter_map(name_of).collect(),
        }
    }

    fn controller(&self) -> Option<String> {
        let mut votes: BTreeMap<i32, usize> = BTreeMap::new();
        let reports = self.nodes.iter().filter_map(|node| node.report.as_ref());
        for id in reports.filter_map(|report| report.controller_leader) {
            *votes.entry(id).or_default() += 1;
        }
        let (id, _) = votes.into_iter().max_by_key(|(_, count)| *count)?;
        self.name_of(id)
    }

    /// Returns the time of the oldest current broker report, or `None` if a surviving broker did
    /// not respond.
    pub fn oldest_report_ns(&self) -> Option<u64> {
        let brokers = self.survivors().filter(|node| node.info.is_broker);
        let times = brokers.map(|node| node.report.as_ref().map(|_| node.at_ns));
        // `None` is less than any time.
        times.min().flatten()
    }

    /// Returns the partitions whose replicas agree on the leader and report a full ISR.
    pub fn agreement(&self) -> Agreement {
        self.numbers()
            .filter_map(|p| Some((p, self.agreed(p)?)))
            .collect()
    }

    /// Returns the partitions that have a leader, settled or not. Their replicas are the in-sync ones.
    pub fn leadership(&self) -> Agreement {
        let state = |partition| {
            let all = self.replicas_of(partition).map(|(_, replica)| replica);
            let newest = all.max_by_key(|r| (r.leader_epoch, r.role == "leader"))?;
            (newest.role == "leader").then(|| AgreedState {
                leader: newest.leader,
                leader_epoch: newest.leader_epoch,
                replicas: newest.isr.clone(),
            })
        };
        self.numbers()
            .filter_map(|partition| Some((partition, state(partition)?)))
            .collect()
    }

    /// Returns the ids of a partition's assigned replicas, including those that are down.
    pub fn assignment(&self, partition: i32) -> Vec<i32> {
        let all = self.replicas_of(partition).map(|(_, replica)| replica);
        let newest = all.max_by_key(|replica| replica.leader_epoch);
        newest.map_or_else(Vec::new, |replica| replica.replicas.clone())
    }

    /// Returns the partition's state if all surviving replicas report the same leader, the same
    /// epoch and a full ISR, and the leader confirms its role.
    pub fn agreed(&self, partition: i32) -> Option<AgreedState> {
        let all: Vec<_> = self.replicas_of(partition).collect();
        let (_, first) = all.first()?;
        let is_left = |id: &i32| self.with_id(*id).is_none_or(|node| !node.is_lost);
        let replicas: Vec<i32> = first.replicas.iter().copied().filter(is_left).collect();
        let wanted: BTreeSet<i32> = replicas.iter().copied().collect();
        let holders: BTreeSet<i32> = all
            .iter()
            .map(|(index, _)| self.nodes[*index].info.id)
            .collect();
        let same = |replica: &ReplicaReport| {
            replica.leader == first.leader
                && replica.leader_epoch == first.leader_epoch
                && replica.isr.iter().copied().collect::<BTreeSet<_>>() == wanted
        };
        let leader = self.node_index(first.leader)?;
        let leads = all
            .iter()
            .any(|(index, r)| *index == leader && r.role == "leader");
        let is_agreed = holders == wanted && leads && all.iter().all(|(_, replica)| same(replica));
        is_agreed.then_some(AgreedState {
            leader: first.leader,
            leader_epoch: first.leader_epoch,
            replicas,
        })
    }

    /// Describes the first partition that has not settled, for an error message.
    pub fn first_not_in_sync(&self) -> Option<String> {
        let partition = self.numbers().find(|p| self.agreed(*p).is_none())?;
        let key = self.key(partition);
        let name = |id: &i32| self.name_of(*id).unwrap_or_else(|| format!("broker {id}"));
        let names = |ids: &[i32]| ids.iter().map(name).collect::<Vec<_>>().join(", ");
        Some(match self.replicas_of(partition).next() {
            Some((index, replica)) => format!(
                "{} reports that {key} has replicas [{}] and ISR [{}]",
                self.name(index),
                names(&replica.replicas),
                names(&replica.isr)
            ),
            None => format!("no node reports a replica of {key}"),
        })
    }

    /// Returns whether a node was killed permanently.
    pub fn is_gone(&self, node: NodeIndex) -> bool {
        self.nodes.get(node).is_some_and(|node| node.is_lost)
    }

    /// Returns the nodes that claim leadership in a stale epoch.
    pub fn older_leaders(&self) -> Vec<StaleLeader> {
        let mut found = Vec::new();
        for partition in self.numbers() {
            let epochs = self.replicas_of(partition).map(|(_, r)| r.leader_epoch);
            let newest = epochs.max().unwrap_or_default();
            for (index, replica) in self.replicas_of(partition) {
                if replica.role == "leader" && replica.leader_epoch < newest {
                    found.push(StaleLeader {
                        key: self.key(partition),
                        node: self.name(index).to_owned(),
                        leader_epoch: replica.leader_epoch.into(),
                        newest_epoch: newest.into(),
                    });
                }
            }
        }
        found
    }
}

/// Returns whether two reports differ in more than their offsets.
fn has_changed(before: Option<&NodeReport>, now: Option<&NodeReport>, topic: Option<&str>) -> bool {
    let (Some(before), Some(now)) = (before, now) else {
        return before.is_some() != now.is_some();
    };
    before.controller_leader != now.controller_leader
        || before.failed_dirs != now.failed_dirs
        || !roles(before, topic).eq(roles(now, topic))
}

/// Iterates over each partition's number, role, leader, epoch and ISR.
fn roles<'r>(
    report: &'r NodeReport,
    topic: Option<&'r str>,
) -> impl Iterator<Item = (i32, &'r str, i32, i32, &'r [i32])> {
    let replicas = report
        .partitions
        .iter()
        .filter(move |r| topic.is_none_or(|it| r.topic == it));
    replicas.map(|r| (r.partition, &*r.role, r.leader, r.leader_epoch, &*r.isr))
}

fn observation(node: &str, report: Option<&NodeReport>, updates: &[(i32, &ReplicaReport)]) -> Op {
    let replicas = updates.iter().map(|(_, replica)| ReplicaPoll {
        key: key(&replica.topic, replica.partition),
        role: replica.role.clone(),
        leader_id: Some(replica.leader.into()),
        epoch: replica.leader_epoch.into(),
        log_end: Some(replica.leo),
        high_watermark: Some(replica.hw),
        isr: replica.isr.iter().map(|id| i64::from(*id)).collect(),
        bytes: replica.bytes.and_then(|it| it.try_into().ok()),
    });
    let poll = NodePoll {
        node: node.to_owned(),
        id: report.map(|it| it.node_id.into()),
        up: Some(report.is_some()),
        took_ms: report.map(|it| it.took_ms),
        controller: report.and_then(|it| it.controller_leader).map(i64::from),
        partitions: replicas.collect(),
        failed_dirs: report.map_or(Vec::new(), |it| it.failed_dirs.clone()),
    };
    poll.to_op()
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::history::Value;

    use super::*;

    fn nodes() -> Vec<NodeInfo> {
        (1..=3)
            .map(|id| NodeInfo {
                name: format!("n{id}"),
                id,
                is_broker: true,
                ..NodeInfo::default()
            })
            .collect()
    }

    fn report(node_id: i32, leader: i32, leader_epoch: i32, isr: &[i32]) -> NodeReport {
        let role = if node_id == leader {
            "leader"
        } else {
            "follower"
        };
        let replica = ReplicaReport {
            topic: "log".into(),
            role: role.into(),
            leader,
            leader_epoch,
            isr: isr.into(),
            replicas: vec![1, 2, 3],
            ..ReplicaReport::default()
        };
        NodeReport {
            node_id,
            controller_leader: Some(3),
            partitions: vec![replica],
            ..NodeReport::default()
        }
    }

    fn cluster(reports: [NodeReport; 3]) -> Cluster {
        let mut cluster = Cluster::new("log", 1, nodes());
        for (index, report) in reports.into_iter().enumerate() {
            cluster.observe(index, Some(report), 1);
        }
        cluster
    }

    #[test]
    fn a_cluster_that_agrees_has_settled() {
        let full = [1, 2, 3];
        let cluster = cluster([1, 2, 3].map(|id| report(id, 2, 4, &full)));
        assert_eq!(cluster.agreement()[&0].leader, 2);
        assert!(cluster.older_leaders().is_empty());
    }

    #[test]
    fn stale_leader_is_reported_and_prevents_agreement() {
        let full = [1, 2, 3];
        let reports = [
            report(1, 1, 3, &full),
            report(2, 2, 4, &full),
            report(3, 2, 4, &full),
        ];
        let cluster = cluster(reports);
        assert!(cluster.agreement().is_empty());
        assert_eq!(cluster.older_leaders()[0].node, "n1");
        assert_eq!(
            cluster.view().partitions["log-0"].leader.as_deref(),
            Some("n2")
        );
    }

    #[test]
    fn a_partition_outlives_its_brokers_but_not_its_deletion() {
        let without = |id| report(id, 1, 0, &[1, 2, 3]);
        let mut cluster = cluster([1, 2, 3].map(without));
        cluster.track_all_topics();
        for (index, mut report) in [1, 2].map(without).into_iter().enumerate() {
            report.partitions.push(ReplicaReport {
                topic: "orders".into(),
                ..ReplicaReport::default()
            });
            cluster.observe(index, Some(report), 2);
            cluster.observe(index, None, 3);
        }
        let has_orders = |cluster: &Cluster| cluster.partitions().any(|it| it.1 == "orders-0");
        cluster.observe(2, Some(without(3)), 4);
        assert!(has_orders(&cluster));
        cluster.observe(0, Some(without(1)), 5);
        assert!(!has_orders(&cluster));
    }

    #[test]
    fn a_short_isr_is_not_settled() {
        assert!(
            cluster([1, 2, 3].map(|id| report(id, 2, 4, &[2, 3])))
                .agreement()
                .is_empty()
        );
    }

    #[test]
    fn state_changes_are_recorded_immediately_and_offsets_periodically() {
        let mut cluster = Cluster::new("log", 2, nodes());
        let mut moved = report(1, 2, 4, &[1, 2, 3]);
        let still = ReplicaReport {
            partition: 1,
            ..moved.partitions[0].clone()
        };
        moved.partitions.push(still);
        assert!(cluster.observe(0, Some(moved.clone()), 1).is_some());
        moved.partitions[0].leo = 99;
        assert!(cluster.observe(0, Some(moved.clone()), 2).is_none());
        let later = OFFSET_INTERVAL_NS + 1;
        let line = cluster
            .observe(0, Some(moved.clone()), later)
            .expect("moved");
        let Value::Other(fields) = &line.value else {
            panic!("{line:?}")
        };
        // Only the partition whose offsets changed is recorded.
        assert_eq!(fields["partitions"].as_array().map(Vec::len), Some(1));
        assert_eq!(fields["partitions"][0]["leo"], 99);
        assert!(cluster.observe(0, Some(moved), 2 * later).is_none());
        assert!(cluster.observe(0, None, 2 * later + 1).is_some());
    }
}
