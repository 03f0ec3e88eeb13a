//! Detects situations in a stream of operations.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::pipeline::{
    Coordinator, GroupState, Observation, TableRead, TableWrite,
};
use plimsoll_checkers::history::{Op, OpType, Outcome, Process, member, txn};
use serde_json::Value;

use super::Situation::{self, *};
use super::replicas::Replicas;

/// A fault that is in effect.
struct Active {
    effect: String,
    targets: Vec<String>,
}

impl Active {
    fn stops(&self) -> bool {
        matches!(self.effect.as_str(), "crash" | "shutdown")
    }

    fn silences(&self) -> bool {
        matches!(self.effect.as_str(), "freeze" | "partition")
    }
}

#[derive(Default)]
pub(crate) struct Tracker {
    pub reached: BTreeSet<Situation>,
    partitions: BTreeMap<String, Replicas>,
    nodes: BTreeSet<String>,
    faults: BTreeMap<u64, Active>,
    operations: BTreeSet<u64>,
    /// The nodes that have lost data since every replica was last in sync.
    damaged: BTreeSet<String>,
    controller: Option<i64>,
    coordinators: BTreeMap<String, String>,
    is_rebalancing: bool,
    has_healed: bool,
}

impl Tracker {
    pub fn push(&mut self, op: &Op) {
        if op.process != Process::Nemesis {
            return self.client(op);
        }
        let value = op.value.to_json();
        match (op.f.as_str(), value["phase"].as_str(), value["id"].as_u64()) {
            ("observe", ..) => self.observe(&value),
            ("start", ..) => self.nodes.extend(value["node"].as_str().map(str::to_owned)),
            ("phase", ..) => self.has_healed |= value["name"] == "heal",
            ("step", ..) if value.get("operation").is_some() => {
                self.operations.extend(value["fault"].as_u64());
            }
            (name, Some("installed"), Some(id)) => self.installed(name, id, &value),
            (_, Some("healed" | "skipped"), Some(id)) => {
                self.faults.remove(&id);
                self.operations.remove(&id);
                let mut requests = value["requests"].as_array().into_iter().flatten();
                self.reach(
                    AppliedLate,
                    requests.any(|it| it.as_str().is_some_and(is_applied_late)),
                );
            }
            _ => self.pipeline(op),
        }
    }

    fn reach(&mut self, situation: Situation, is_reached: bool) {
        self.reached.extend(is_reached.then_some(situation));
    }

    fn client(&mut self, op: &Op) {
        self.reached.extend(match (op.f.as_str(), op.kind) {
            (_, OpType::Invoke) => None,
            ("send" | "write" | "cas" | "add", OpType::Info) => Some(UnknownOutcome),
            (member::CLOSE, OpType::Ok) if !self.has_healed => Some(MemberClosed),
            (txn::TXN, OpType::Fail) => Some(TransactionAborted),
            (txn::TXN, OpType::Info) => Some(CommitUnknown),
            (txn::EXPIRE, OpType::Ok) => Some(TransactionExpired),
            (txn::FENCE, OpType::Ok) => Some(ProducerFenced),
            _ => None,
        });
    }

    fn pipeline(&mut self, op: &Op) {
        let is_node = |name: &String| self.nodes.contains(name);
        if let Some(state) = GroupState::from_op(op) {
            self.is_rebalancing = !matches!(state.state.as_str(), "Stable" | "Empty" | "Dead");
            let mut silenced = self.faults.values().filter(|it| it.silences());
            let is_evicted = silenced.any(|it| it.targets.iter().any(|name| is_instance(name)));
            self.reach(MemberEvicted, is_evicted);
        } else if let Some(Coordinator { key, node, .. }) = Coordinator::from_op(op) {
            let previous = self.coordinators.insert(key, node.clone());
            self.reach(CoordinatorMoved, previous.is_some_and(|it| it != node));
        } else if let Some(write) = TableWrite::from_op(op) {
            let mut away = self
                .faults
                .values()
                .filter(|it| it.stops() || it.silences());
            let is_away = away.any(|it| it.targets.iter().any(is_node));
            self.reach(
                DeletedWhileAway,
                is_away && write.is_tombstone && write.outcome == Outcome::Ok,
            );
        } else if let Some(read) = TableRead::from_op(op) {
            self.reach(TombstoneRemoved, read.removed_tombstones > 0);
        }
    }

    fn observe(&mut self, report: &Value) {
        let node = report["node"].as_str().unwrap_or_default();
        if !self.nodes.contains(node) {
            self.nodes.insert(node.to_owned());
        }
        if let Some(id) = report["controller"].as_i64().filter(|it| *it >= 0) {
            let previous = self.controller.replace(id);
            self.reach(ControllerFailover, previous.is_some_and(|it| it != id));
        }
        for replica in report["partitions"].as_array().into_iter().flatten() {
            let key = replica["key"].as_str().unwrap_or_default();
            let partition = self.partitions.entry(key.to_owned()).or_default();
            partition.observe((node, report["id"].as_i64()), replica, &mut self.reached);
        }
        let mut partitions = self.partitions.values();
        if self.faults.is_empty() && partitions.all(|it| it.out_of_sync().next().is_none()) {
            self.damaged.clear();
        }
    }

    fn installed(&mut self, name: &str, id: u64, value: &Value) {
        let targets = value["targets"].as_array().into_iter().flatten();
        let description = &value["description"];
        let fault = Active {
            effect: description["effect"]
                .as_str()
                .unwrap_or_default()
                .to_owned(),
            targets: targets
                .filter_map(|it| Some(it.as_str()?.to_owned()))
                .collect(),
        };
        self.reached.extend(match (name, fault.effect.as_str()) {
            ("drop-response" | "error-response", _) => Some(ResponseLost),
            ("force-election", _) => Some(ForcedElection),
            ("bit-flip", _) => Some(Corruption),
            (_, "disk") => Some(DiskError),
            (_, "clock") => Some(ClockChange),
            _ => None,
        });
        self.reach(FaultDuringRebalance, self.is_rebalancing);
        let mut running = self.operations.iter();
        let has_operation = running.any(|it| *it != id && self.faults.contains_key(it));
        self.reach(FaultDuringOperation, has_operation);
        self.reach(
            MemberCrashed,
            fault.effect == "crash" && fault.targets.iter().any(|it| is_instance(it)),
        );
        if let Some(loss @ ("unsynced" | "any")) = description["data_loss"].as_str() {
            self.reach(PowerLoss, loss == "unsynced");
            self.reach(DiskLoss, loss == "any" && name != "bit-flip");
            self.lose_data(&fault.targets);
        }
        if fault.stops() || fault.silences() {
            self.fail(&fault);
        }
        self.faults.insert(id, fault);
        self.count_faulted_nodes();
    }

    fn lose_data(&mut self, nodes: &[String]) {
        self.damaged.extend(nodes.iter().cloned());
        self.reach(SeveralNodesLostData, self.damaged.len() > 1);
        for partition in self.partitions.values_mut() {
            nodes.iter().for_each(|it| partition.forget_log_end(it));
            let is_last = partition.is_led_by(nodes) && partition.has_one_in_sync();
            self.reached.extend(is_last.then_some(LastReplicaLost));
        }
    }

    fn fail(&mut self, fault: &Active) {
        let is_healthy = |node: &String| {
            let mut faults = self.faults.values().chain([fault]);
            !faults.any(|it| it.targets.contains(node) && (it.stops() || it.silences()))
        };
        for partition in self
            .partitions
            .values()
            .filter(|it| it.is_led_by(&fault.targets))
        {
            let is_last =
                fault.effect == "crash" && partition.has_one_in_sync() && partition.count() > 1;
            let is_catching_up = partition.out_of_sync().any(is_healthy);
            self.reached.extend(is_last.then_some(LastReplicaCrashed));
            self.reached
                .extend(is_catching_up.then_some(FailureDuringCatchUp));
        }
    }

    fn count_faulted_nodes(&mut self) {
        let nodes_with = |selects: fn(&Active) -> bool| {
            let targets = self
                .faults
                .values()
                .filter(|it| selects(it))
                .flat_map(|it| &it.targets);
            BTreeSet::from_iter(targets.filter(|it| self.nodes.contains(*it))).len()
        };
        let (faulted, down) = (
            nodes_with(|it| it.effect != "other"),
            nodes_with(Active::stops),
        );
        self.reach(OverlappingFaults, faulted > 1);
        self.reach(AllNodesDown, down > 0 && down == self.nodes.len());
    }
}

fn is_instance(name: &str) -> bool {
    name.starts_with("app-")
}

/// Reads the proxy's description of a request.
fn is_applied_late(request: &str) -> bool {
    request.contains("released as planned") && request.contains("the broker accepted it")
}
