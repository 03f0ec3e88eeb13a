//! Handles `AlterPartition`, a leader's request to change its ISR (KIP-497, KIP-841, KIP-903).

use super::eligible::with_isr;
use super::{Controller, ControllerEffect, Token};
use crate::core::errors::ErrorCode;
use crate::core::ids::{NodeId, ReplicaId};
use crate::core::messages::peer::{AlterPartition, GroupLeader, PeerResponse};
use crate::core::metadata::{Mode, Partition};

impl Controller {
    /// Commits the new ISR if the leader, its epochs and all proposed members are valid.
    pub(super) fn alter_partition(
        &mut self,
        token: Token,
        change: AlterPartition,
        fx: &mut Vec<ControllerEffect>,
    ) {
        if self.try_replace_lost(token, &change, fx) {
            return;
        }
        let same_topic = self.image.id_of(&change.tp.topic) == Some(change.topic_id);
        let known = if same_topic {
            self.image.partition(&change.tp).cloned()
        } else {
            None
        };
        let error = self.validate_change(&change, known.as_ref());
        let known = match known {
            Some(known) if error.is_none() => known,
            _ => {
                let rejected = alter_response(error, -1, Vec::new());
                fx.push(ControllerEffect::Reply(token, rejected));
                return;
            }
        };
        let mut state = with_isr(&known, change.isr.iter().map(|(node, _)| *node).collect());
        state.partition_epoch += 1;
        fx.push(ControllerEffect::Log(format!(
            "{}: ISR {:?} in epoch {}",
            change.tp, state.isr, state.leader_epoch
        )));
        let accepted = alter_response(ErrorCode::NONE, state.partition_epoch, state.isr.clone());
        let tp = change.tp;
        self.propose(self.partition_record(tp, state), fx);
        self.reply_when_committed(token, accepted);
    }

    /// Records the leader of a per-partition Raft group so that clients can discover it.
    ///
    /// Announcements are ordered by term. A stale entry is harmless because a deposed leader
    /// rejects requests.
    pub(super) fn record_group_leader(
        &mut self,
        token: Token,
        announcement: GroupLeader,
        fx: &mut Vec<ControllerEffect>,
    ) {
        let ReplicaId { tp, topic_id } = announcement.replica_id;
        let same_topic = self.image.id_of(&tp.topic) == Some(topic_id);
        let known = if same_topic {
            self.image.partition(&tp).cloned()
        } else {
            None
        };
        let topic = self.image.topics.get(&tp.topic);
        let has_groups = topic.is_some_and(|topic| topic.config.replication.mode == Mode::Raft);
        let is_newer = |state: &Partition| {
            has_groups
                && state.replicas.contains(&announcement.leader)
                && announcement.term > state.leader_epoch
                && announcement.term < i32::MAX
        };
        if let Some(known) = known.filter(is_newer) {
            let state = Partition {
                leader: announcement.leader,
                leader_epoch: announcement.term,
                isr: known.replicas.clone(),
                partition_epoch: known.partition_epoch + 1,
                ..known
            };
            self.change_partitions(vec![(tp, state)], fx);
        }
        self.reply_when_committed(token, PeerResponse::GroupLeader);
    }

    fn validate_change(&self, change: &AlterPartition, known: Option<&Partition>) -> ErrorCode {
        let sender = self.image.brokers.get(&change.node);
        if sender.is_none_or(|broker| broker.epoch != change.broker_epoch || broker.fenced) {
            return ErrorCode::STALE_BROKER_EPOCH;
        }
        let Some(state) = known else {
            return ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        };
        if state.leader != change.node || change.leader_epoch < state.leader_epoch {
            return ErrorCode::FENCED_LEADER_EPOCH;
        }
        if change.leader_epoch > state.leader_epoch
            || change.partition_epoch > state.partition_epoch
        {
            return ErrorCode::NOT_CONTROLLER;
        }
        if change.partition_epoch < state.partition_epoch {
            return ErrorCode::INVALID_UPDATE_VERSION;
        }
        let is_replica = |node: &NodeId| state.replicas.contains(node);
        if !change.isr.iter().all(|(node, _)| is_replica(node))
            || !change.isr.iter().any(|(node, _)| *node == change.node)
        {
            return ErrorCode::INVALID_REQUEST;
        }
        let eligible = change
            .isr
            .iter()
            .all(|(node, epoch)| self.image.is_eligible(*node, *epoch));
        if eligible {
            ErrorCode::NONE
        } else {
            ErrorCode::INELIGIBLE_REPLICA
        }
    }
}

pub(super) fn alter_response(
    error: ErrorCode,
    partition_epoch: i32,
    isr: Vec<NodeId>,
) -> PeerResponse {
    PeerResponse::AlterPartition {
        error,
        partition_epoch,
        isr,
    }
}
