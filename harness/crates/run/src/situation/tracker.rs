//! Detects situations in a stream of operations.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::{
    FaultEvent, FaultPhase, NodePoll, NodeStart, Phase, PhaseStart, StepDone, StepOutcome,
    TopicRead,
};
use plimsoll_checkers::history::pipeline::{
    Coordinator, FollowerFetch, GroupState, Observation, PartitionRead, TableRead, TableWrite,
};
use plimsoll_checkers::history::{Op, OpType, Outcome, Process, member, txn};
use plimsoll_checkers::{DataLoss, FaultAction, FaultEffect, FaultWindow};

use super::Situation::{self, *};
use super::replicas::Replicas;

#[derive(Default)]
pub(crate) struct Tracker {
    pub reached: BTreeSet<Situation>,
    partitions: BTreeMap<String, Replicas>,
    nodes: BTreeSet<String>,
    faults: BTreeMap<u64, FaultWindow>,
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
            self.client(op);
        } else if let Some(poll) = NodePoll::from_op(op) {
            self.observe(poll, op.time);
        } else if let Some(start) = NodeStart::from_op(op) {
            self.nodes.insert(start.node);
        } else if let Some(phase) = PhaseStart::from_op(op) {
            self.has_healed |= phase.name == Phase::Heal;
        } else if let Some(StepOutcome::Operated { fault, .. }) =
            StepDone::from_op(op).map(|step| step.outcome)
        {
            self.operations.insert(fault);
        } else if let Some(fault) = FaultWindow::from_op(op) {
            self.installed(fault);
        } else if let Some(event) = FaultEvent::from_op(op) {
            self.ended(&event);
        } else if let Some(read) = TopicRead::from_op(op).filter(|read| !read.records.is_empty()) {
            self.reach(TopicRecreated, read.is_recreated);
            self.reach(PartitionAdded, read.is_added);
        } else {
            self.pipeline(op);
        }
    }

    fn reach(&mut self, situation: Situation, is_reached: bool) {
        if is_reached {
            self.reached.insert(situation);
        }
    }

    fn client(&mut self, op: &Op) {
        self.reach(
            RecordsExpired,
            op.reads.iter().any(|(_, read)| read.log_start > 0),
        );
        self.reach(ReadFromTier, self.has_read_from_tier(op));
        self.reached.extend(match (op.f.as_str(), op.kind) {
            (_, OpType::Invoke) => None,
            ("send" | "write" | "cas" | "add", OpType::Info) => Some(UnknownOutcome),
            (member::CLOSE, OpType::Ok) if !self.has_healed => Some(MemberClosed),
            (txn::TXN, OpType::Fail) => Some(TransactionAborted),
            (txn::TXN, OpType::Info) => Some(CommitUnknown),
            (txn::EMPTY_TXN, OpType::Ok) => Some(EmptyTransaction),
            (txn::EXPIRE, OpType::Ok) => Some(TransactionExpired),
            (txn::FENCE, OpType::Ok) => Some(ProducerFenced),
            _ => None,
        });
    }

    fn has_read_from_tier(&self, op: &Op) -> bool {
        let (Some(node), OpType::Ok) = (&op.node, op.kind) else {
            return false;
        };
        // A fetch that has waited too long for the tier succeeds without records.
        let has_records = op.value.polled().is_some_and(|records| !records.is_empty());
        has_records
            && op.reads.iter().any(|(key, read)| {
                let partition = self.partitions.get(&**key);
                let local_start = partition.and_then(|partition| partition.local_start(node));
                Some(read.from) < local_start
            })
    }

    fn pipeline(&mut self, op: &Op) {
        self.reach(FetchedFromFollower, FollowerFetch::is(op));
        let is_node = |name: &String| self.nodes.contains(name);
        if let Some(state) = GroupState::from_op(op) {
            self.is_rebalancing = !matches!(state.state.as_str(), "Stable" | "Empty" | "Dead");
            let mut silenced = self.faults.values().filter(|fault| silences(fault));
            let is_evicted =
                silenced.any(|fault| fault.targets.iter().any(|name| is_instance(name)));
            self.reach(MemberEvicted, is_evicted);
        } else if let Some(Coordinator { key, node, .. }) = Coordinator::from_op(op) {
            let previous = self.coordinators.insert(key, node.clone());
            self.reach(
                CoordinatorMoved,
                previous.is_some_and(|before| before != node),
            );
        } else if let Some(write) = TableWrite::from_op(op) {
            let mut away = self.faults.values().filter(|fault| disables(fault));
            let is_away = away.any(|fault| fault.targets.iter().any(is_node));
            self.reach(
                DeletedWhileAway,
                is_away && write.is_tombstone && write.outcome == Outcome::Ok,
            );
        } else if let Some(read) = TableRead::from_op(op) {
            self.reach(TombstoneRemoved, read.removed_tombstones > 0);
        } else if let Some(read) = PartitionRead::from_op(op) {
            self.reach(RecordsExpired, read.log_start > 0);
        }
    }

    fn observe(&mut self, poll: NodePoll, time_ns: u64) {
        if let Some(id) = poll.controller {
            let previous = self.controller.replace(id);
            self.reach(
                ControllerFailover,
                previous.is_some_and(|before| before != id),
            );
        }
        self.reach(LogDirFailed, !poll.failed_dirs.is_empty());
        for replica in &poll.partitions {
            let partition = self.partitions.entry(replica.key.clone()).or_default();
            partition.observe(&poll, replica, time_ns, &mut self.reached);
        }
        self.nodes.insert(poll.node);
        let mut partitions = self.partitions.values();
        if self.faults.is_empty()
            && partitions.all(|partition| partition.out_of_sync().next().is_none())
        {
            self.damaged.clear();
        }
    }

    fn installed(&mut self, fault: FaultWindow) {
        let id = fault.id;
        let action = fault.description.action;
        let effect = fault.description.effect;
        let loss = fault.description.data_loss;
        self.reached.extend(match (action, effect) {
            (Some(FaultAction::DropResponse | FaultAction::ReplaceResponse), _) => {
                Some(ResponseLost)
            }
            (Some(FaultAction::ForceElection), _) => Some(ForcedElection),
            (Some(FaultAction::Upgrade), _) => (self.nodes.len() > 1).then_some(MixedVersions),
            (Some(FaultAction::CorruptRecords), _) => Some(Corruption),
            (Some(FaultAction::CorruptFile), _) => Some(OtherFileCorrupted),
            (Some(FaultAction::DisturbTier), _) => Some(TierDisturbed),
            (Some(FaultAction::MoveReplicas), _) => Some(ReplicaMoved),
            (Some(FaultAction::AddVoter), _) => Some(VoterAdded),
            (Some(FaultAction::RemoveVoter), _) => Some(VoterRemoved),
            (Some(FaultAction::ReplaceVoter), _) => Some(VoterReplaced),
            (_, FaultEffect::Disk) => Some(DiskError),
            (_, FaultEffect::Clock) => Some(ClockChange),
            _ => None,
        });
        self.reach(FaultDuringRebalance, self.is_rebalancing);
        let mut running = self.operations.iter();
        let has_operation = running.any(|other| *other != id && self.faults.contains_key(other));
        self.reach(FaultDuringOperation, has_operation);
        self.reach(
            MemberCrashed,
            effect == FaultEffect::Crash && fault.targets.iter().any(|target| is_instance(target)),
        );
        if matches!(loss, DataLoss::Unsynced | DataLoss::Any) {
            self.reach(PowerLoss, loss == DataLoss::Unsynced);
            self.reach(
                DiskLoss,
                loss == DataLoss::Any && effect != FaultEffect::Disk,
            );
            self.lose_data(&fault.targets);
        }
        if disables(&fault) {
            self.fail(&fault);
        }
        self.faults.insert(id, fault);
        self.count_faulted_nodes();
    }

    fn ended(&mut self, event: &FaultEvent) {
        if let FaultPhase::Healed { applied_late, .. } = event.phase {
            self.reach(AppliedLate, applied_late > 0);
        }
        if event.phase != FaultPhase::Started {
            self.faults.remove(&event.id);
            self.operations.remove(&event.id);
        }
    }

    fn lose_data(&mut self, nodes: &[String]) {
        self.damaged.extend(nodes.iter().cloned());
        self.reach(SeveralNodesLostData, self.damaged.len() > 1);
        for partition in self.partitions.values_mut() {
            nodes.iter().for_each(|node| partition.forget_log_end(node));
            if partition.has_shrunk_to(nodes) {
                self.reached.insert(LastReplicaLost);
            }
        }
    }

    fn fail(&mut self, fault: &FaultWindow) {
        let is_healthy = |node: &String| {
            let mut faults = self.faults.values().chain([fault]);
            !faults.any(|fault| fault.has_target(node) && disables(fault))
        };
        let is_crash = fault.description.effect == FaultEffect::Crash;
        let partitions = self.partitions.values();
        for partition in partitions.filter(|partition| partition.is_led_by(&fault.targets)) {
            if is_crash && partition.has_one_in_sync() && partition.count() > 1 {
                self.reached.insert(LastReplicaCrashed);
            }
            if partition.out_of_sync().any(is_healthy) {
                self.reached.insert(FailureDuringCatchUp);
            }
        }
    }

    fn count_faulted_nodes(&mut self) {
        let nodes_with = |selects: fn(&FaultWindow) -> bool| {
            let targets = self
                .faults
                .values()
                .filter(|fault| selects(fault))
                .flat_map(|fault| &fault.targets);
            BTreeSet::from_iter(targets.filter(|target| self.nodes.contains(*target))).len()
        };
        let faulted = nodes_with(|fault| fault.description.effect != FaultEffect::Other);
        let down = nodes_with(|fault| fault.description.stops_node());
        self.reach(OverlappingFaults, faulted > 1);
        self.reach(AllNodesDown, down > 0 && down == self.nodes.len());
    }
}

fn is_instance(name: &str) -> bool {
    name.starts_with("app-")
}

fn silences(fault: &FaultWindow) -> bool {
    matches!(
        fault.description.effect,
        FaultEffect::Freeze | FaultEffect::Partition
    )
}

fn disables(fault: &FaultWindow) -> bool {
    fault.description.stops_node() || silences(fault)
}
