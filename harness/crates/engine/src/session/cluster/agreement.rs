//! Compares what the replicas of a partition report, to say who leads it and whether it has settled.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::StaleLeader;

use super::node_state::NodeState;
use super::replicas::{ReportedReplica, votes_for};
use super::state::ObservedCluster;
use crate::session::messages::ReplicaReport;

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
    /// Whether some records are in the remote tier, and no longer on that broker's disk.
    pub is_offloaded: bool,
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

impl ObservedCluster {
    /// Returns the partition's current state, or `None` if no running broker reports it.
    pub fn partition_state(&self, partition: i32) -> Option<PartitionState> {
        let reported = self.reported_replicas(partition);
        let running = reported.filter(|reported| reported.node.current_report().is_some());
        let current = Vec::from_iter(running.map(|reported| reported.replica));
        let newest = current.iter().max_by_key(|replica| {
            let votes = votes_for(replica.leader, &current);
            (replica.leader_epoch, votes, replica.is_leader())
        })?;
        Some(PartitionState {
            number: partition,
            key: self.numbering.key(partition),
            leader: self.name_of(newest.leader),
            leader_confirms: newest.is_leader(),
            isr: newest
                .isr
                .iter()
                .filter_map(|id| self.name_of(*id))
                .collect(),
            replicas: newest.replicas.len(),
            is_settled: self.agreed(partition).is_some(),
            is_offloaded: newest.local_start > Some(0),
        })
    }

    /// Returns the partitions whose replicas agree on the leader and report a full ISR.
    pub fn agreement(&self) -> Agreement {
        self.numbers()
            .filter_map(|number| Some((number, self.agreed(number)?)))
            .collect()
    }

    /// Returns the partition's state if all surviving replicas report the same leader, the same
    /// epoch and a full ISR, and the leader confirms its role.
    pub fn agreed(&self, partition: i32) -> Option<AgreedState> {
        let mut all = Vec::from_iter(self.reported_replicas(partition));
        let first = all.first()?.replica;
        let is_offline = |node: &NodeState| node.has_lost_dir && !first.isr.contains(&node.info.id);
        all.retain(|reported| !is_offline(reported.node));
        let mut survivors = first.replicas.clone();
        survivors.retain(|id| {
            self.node_by_id(*id)
                .is_none_or(|node| !node.is_lost && !is_offline(node))
        });
        let expected = BTreeSet::from_iter(survivors.iter().copied());
        let reporters = BTreeSet::from_iter(all.iter().map(|reported| reported.node.info.id));
        let agrees = |replica: &ReplicaReport| {
            replica.leader == first.leader
                && replica.leader_epoch == first.leader_epoch
                && BTreeSet::from_iter(replica.isr.iter().copied()) == expected
        };
        let confirms = |reported: &ReportedReplica<'_>| {
            reported.node.info.id == first.leader && reported.replica.is_leader()
        };
        let is_agreed = reporters == expected
            && all.iter().any(confirms)
            && all.iter().all(|reported| agrees(reported.replica));
        is_agreed.then_some(AgreedState {
            leader: first.leader,
            leader_epoch: first.leader_epoch,
            replicas: survivors,
        })
    }

    /// Returns the partitions that have a leader, settled or not. Their replicas are the in-sync ones.
    pub fn leadership(&self) -> Agreement {
        let mut led = Agreement::new();
        for number in self.numbers() {
            let replicas = self.replicas_of(number);
            let newest = replicas.max_by_key(|replica| (replica.leader_epoch, replica.is_leader()));
            if let Some(leader) = newest.filter(|replica| replica.is_leader()) {
                let state = AgreedState {
                    leader: leader.leader,
                    leader_epoch: leader.leader_epoch,
                    replicas: leader.isr.clone(),
                };
                led.insert(number, state);
            }
        }
        led
    }

    /// Returns whether the nodes report partitions, and one of them lacks a leader or a full ISR.
    pub fn is_under_replicated(&self) -> bool {
        self.nodes.iter().any(|node| node.had_replicas) && self.first_unsettled().is_some()
    }

    fn first_unsettled(&self) -> Option<i32> {
        self.numbers().find(|number| self.agreed(*number).is_none())
    }

    /// Describes the first partition that has not settled, for an error message.
    pub fn first_not_in_sync(&self) -> Option<String> {
        let number = self.first_unsettled()?;
        let key = self.numbering.key(number);
        let Some(ReportedReplica { node, replica }) = self.reported_replicas(number).next() else {
            return Some(format!("no node reports a replica of {key}"));
        };
        Some(format!(
            "{} reports that {key} has replicas [{}] and ISR [{}]",
            node.info.name,
            self.list_brokers(&replica.replicas),
            self.list_brokers(&replica.isr)
        ))
    }

    fn list_brokers(&self, ids: &[i32]) -> String {
        let name = |id: &i32| self.name_of(*id).unwrap_or_else(|| format!("broker {id}"));
        Vec::from_iter(ids.iter().map(name)).join(", ")
    }

    /// Returns the number of surviving replicas of each settled partition. Empty if no node or log
    /// directory is lost.
    pub fn replicas_left(&self) -> BTreeMap<String, usize> {
        if !self
            .nodes
            .iter()
            .any(|node| node.is_lost || node.has_lost_dir)
        {
            return BTreeMap::new();
        }
        let agreed = self.agreement().into_iter();
        agreed
            .map(|(partition, agreed)| (self.numbering.key(partition), agreed.replicas.len()))
            .collect()
    }

    /// Returns the nodes that claim leadership in a stale epoch.
    pub fn older_leaders(&self) -> Vec<StaleLeader> {
        let mut found = Vec::new();
        for number in self.numbers() {
            let epochs = self.replicas_of(number).map(|replica| replica.leader_epoch);
            let newest_epoch = epochs.max().unwrap_or_default();
            for ReportedReplica { node, replica } in self.reported_replicas(number) {
                if replica.is_leader() && replica.leader_epoch < newest_epoch {
                    found.push(StaleLeader {
                        key: self.numbering.key(number),
                        node: node.info.name.clone(),
                        leader_epoch: replica.leader_epoch.into(),
                        newest_epoch: newest_epoch.into(),
                    });
                }
            }
        }
        found
    }
}
