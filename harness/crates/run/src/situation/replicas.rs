//! Follows one partition's leader, ISR and log ends through the polls of its replicas.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::ReplicaPoll;

use super::Situation;

/// The partition as its last leader reported it.
struct Leadership {
    node: String,
    id: i64,
    epoch: i64,
    isr: Vec<i64>,
}

#[derive(Default)]
struct Replica {
    id: Option<i64>,
    log_end: Option<i64>,
    /// The truncations since it last rejoined the ISR.
    truncations: u32,
}

#[derive(Default)]
pub(super) struct Replicas {
    leader: Option<Leadership>,
    /// The previous leader, until it is in the ISR of the new one.
    deposed: Option<i64>,
    by_node: BTreeMap<String, Replica>,
}

impl Replicas {
    pub fn is_led_by(&self, nodes: &[String]) -> bool {
        self.leader.iter().any(|it| nodes.contains(&it.node))
    }

    pub fn has_one_in_sync(&self) -> bool {
        self.leader.iter().any(|it| it.isr.len() == 1)
    }

    /// Returns whether `nodes` have every ISR member, and those are only one or not all replicas.
    pub fn has_shrunk_to(&self, nodes: &[String]) -> bool {
        let ids = Vec::from_iter(nodes.iter().filter_map(|it| self.by_node.get(it)?.id));
        let mut isr = self.leader.iter().flat_map(|it| &it.isr);
        let has_shrunk = self.out_of_sync().next().is_some() && isr.all(|id| ids.contains(id));
        self.is_led_by(nodes) && (self.has_one_in_sync() || has_shrunk)
    }

    pub fn count(&self) -> usize {
        self.by_node.len()
    }

    /// Iterates over the nodes whose replica is not in the ISR.
    pub fn out_of_sync(&self) -> impl Iterator<Item = &String> {
        let isr = self.leader.as_ref().map(|it| &it.isr);
        let is_out = move |id| isr.is_some_and(|isr| !isr.contains(&id));
        let replicas = self.by_node.iter();
        replicas.filter_map(move |(node, it)| is_out(it.id?).then_some(node))
    }

    /// A log that a fault has shortened was not truncated.
    pub fn forget_log_end(&mut self, node: &str) {
        if let Some(replica) = self.by_node.get_mut(node) {
            replica.log_end = None;
        }
    }

    /// Takes the report of the broker with this name and id.
    pub fn observe(
        &mut self,
        (node, id): (&str, Option<i64>),
        report: &ReplicaPoll,
        reached: &mut BTreeSet<Situation>,
    ) {
        let (is_leader, epoch) = (report.is_leader(), report.epoch);
        let leader = report.leader_id.unwrap_or(-1);
        let is_follower = !is_leader && leader != -1 && Some(leader) != id;
        let replica = self.by_node.entry(node.to_owned()).or_default();
        replica.id = id;
        if let Some(end) = report.log_end {
            replica.observe_log_end(end, is_follower, reached);
        }
        if let Some(last) = &self.leader {
            // Brokers report an old leader until their metadata catches up.
            if epoch < last.epoch {
                if is_leader && leader != last.id {
                    reached.insert(Situation::StaleLeader);
                }
                return;
            }
            if leader != last.id {
                last.observe_successor(leader, reached);
            }
        }
        if is_leader {
            let next = Leadership {
                node: node.to_owned(),
                id: leader,
                epoch,
                isr: report.isr.clone(),
            };
            self.replace_leader(next, reached);
        }
    }

    fn replace_leader(&mut self, next: Leadership, reached: &mut BTreeSet<Situation>) {
        if let Some(last) = &self.leader {
            if last.isr.iter().any(|id| !next.isr.contains(id)) {
                reached.insert(Situation::IsrShrank);
            }
            if last.id != next.id && self.deposed.replace(last.id).is_some() {
                reached.insert(Situation::RepeatedFailover);
            }
            let has_joined = |id: i64| next.isr.contains(&id) && !last.isr.contains(&id);
            let replicas = self.by_node.values_mut();
            for replica in replicas.filter(|it| it.id.is_some_and(has_joined)) {
                replica.truncations = 0;
            }
        }
        self.deposed.take_if(|id| next.isr.contains(id));
        self.leader = Some(next);
    }
}

impl Leadership {
    /// Takes the next leader's id, which is -1 if the partition is offline.
    fn observe_successor(&self, leader: i64, reached: &mut BTreeSet<Situation>) {
        if !self.isr.contains(&leader) {
            reached.insert(Situation::NoInSyncReplica);
        }
        if leader != -1 {
            reached.insert(Situation::Failover);
            if self.isr.len() == 1 {
                reached.insert(Situation::LastReplicaLost);
            }
        }
    }
}

impl Replica {
    fn observe_log_end(&mut self, end: i64, is_follower: bool, reached: &mut BTreeSet<Situation>) {
        if self.log_end.replace(end) > Some(end) && is_follower {
            self.truncations += 1;
            reached.insert(Situation::Truncation);
            if self.truncations > 1 {
                reached.insert(Situation::RepeatedTruncation);
            }
        }
    }
}
