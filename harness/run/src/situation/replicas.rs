//! Follows one partition's leader, ISR and log ends through the polls of its replicas.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Situation;

/// The partition as its last leader reported it.
struct Leadership {
    node: String,
    id: i64,
    epoch: Option<i64>,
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
        report: &Value,
        reached: &mut BTreeSet<Situation>,
    ) {
        if !self.by_node.contains_key(node) {
            self.by_node.insert(node.to_owned(), Replica::default());
        }
        let is_leader = report["role"] == "leader";
        let (leader, epoch) = (report["leader"].as_i64(), report["leader_epoch"].as_i64());
        let leader = leader.unwrap_or(-1);
        let is_follower = !is_leader && leader != -1 && Some(leader) != id;
        if let Some(replica) = self.by_node.get_mut(node) {
            replica.id = id;
            replica.observe_log_end(report["leo"].as_i64(), is_follower, reached);
        }
        if let Some(last) = &self.leader {
            // Brokers report an old leader until their metadata catches up.
            if epoch < last.epoch {
                let is_stale = is_leader && leader != last.id;
                return reached.extend(is_stale.then_some(Situation::StaleLeader));
            }
            let is_elected = leader != last.id && leader != -1;
            let is_unclean = leader != last.id && !last.isr.contains(&leader);
            let found = [
                is_elected.then_some(Situation::Failover),
                is_unclean.then_some(Situation::NoInSyncReplica),
                (is_elected && last.isr.len() == 1).then_some(Situation::LastReplicaLost),
            ];
            reached.extend(found.into_iter().flatten());
        }
        if is_leader {
            let isr = report["isr"].as_array().into_iter().flatten();
            let next = Leadership {
                node: node.to_owned(),
                id: leader,
                epoch,
                isr: isr.filter_map(Value::as_i64).collect(),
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

impl Replica {
    fn observe_log_end(
        &mut self,
        end: Option<i64>,
        is_follower: bool,
        reached: &mut BTreeSet<Situation>,
    ) {
        let Some(end) = end.filter(|it| *it >= 0) else {
            return;
        };
        if self.log_end.replace(end) > Some(end) && is_follower {
            self.truncations += 1;
            reached.insert(Situation::Truncation);
            reached.extend((self.truncations > 1).then_some(Situation::RepeatedTruncation));
        }
    }
}
