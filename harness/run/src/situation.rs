//! The states that a run was observed to reach. A run says nothing about a setting unless it reached
//! the state in which that setting matters.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::{History, Process};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A state of the cluster that decides what some setting costs or saves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Situation {
    /// A partition's leader changed.
    Failover,
    /// A partition lost its leader, and no member of its ISR took over.
    NoInSyncReplica,
    /// A leader that was the only member of its ISR lost data, or was replaced by another replica.
    LastReplicaLost,
    /// A node lost power.
    PowerLoss,
}

/// A partition as its last leader reported it.
struct Leadership {
    node: Value,
    id: Value,
    epoch: Option<i64>,
    isr: Vec<Value>,
}

#[derive(Default)]
struct Tracker {
    partitions: BTreeMap<String, Leadership>,
    reached: BTreeSet<Situation>,
}

/// Returns the situations that `history` shows.
pub(crate) fn reached(history: &History) -> BTreeSet<Situation> {
    let mut tracker = Tracker::default();
    for op in history
        .ops()
        .iter()
        .filter(|op| op.process == Process::Nemesis)
    {
        let value = op.value.to_json();
        if value["phase"] == "installed" {
            tracker.fault(&value);
        }
        for replica in value["partitions"].as_array().into_iter().flatten() {
            tracker.observe(&value["node"], replica);
        }
    }
    tracker.reached
}

impl Tracker {
    fn fault(&mut self, fault: &Value) {
        let loss = &fault["description"]["data_loss"];
        let targets = fault["targets"].as_array().map_or(&[][..], Vec::as_slice);
        let is_last = |it: &Leadership| it.isr.len() == 1 && targets.contains(&it.node);
        if loss == "unsynced" {
            self.reached.insert(Situation::PowerLoss);
        }
        if (loss == "unsynced" || loss == "any") && self.partitions.values().any(is_last) {
            self.reached.insert(Situation::LastReplicaLost);
        }
    }

    fn observe(&mut self, node: &Value, replica: &Value) {
        let key = replica["key"].as_str().unwrap_or_default();
        let (id, epoch) = (&replica["leader"], replica["leader_epoch"].as_i64());
        if let Some(last) = self.partitions.get(key) {
            // Brokers report an old leader until their metadata catches up.
            if epoch < last.epoch {
                return;
            }
            let is_elected = *id != last.id && *id != -1;
            let is_unclean = *id != last.id && !last.isr.contains(id);
            let reached = [
                is_elected.then_some(Situation::Failover),
                is_unclean.then_some(Situation::NoInSyncReplica),
                (is_elected && last.isr.len() == 1).then_some(Situation::LastReplicaLost),
            ];
            self.reached.extend(reached.into_iter().flatten());
        }
        if replica["role"] == "leader" {
            let isr = replica["isr"].as_array().cloned().unwrap_or_default();
            let (node, id) = (node.clone(), id.clone());
            self.partitions.insert(
                key.to_owned(),
                Leadership {
                    node,
                    id,
                    epoch,
                    isr,
                },
            );
        }
    }
}
