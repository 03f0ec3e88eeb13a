//! Handles replicas that lost part of their log to disk damage.
//!
//! A damaged replica is removed from the ISR and cannot be elected until it has caught up. If it
//! was the last ISR member, a replica that has all of its former records takes over. If there is
//! none, the partition stays offline until the loss is accepted by the topic configuration, an
//! unclean election or `--accept-loss`.

use std::collections::BTreeMap;

use super::eligible::with_isr;
use super::partitions::alter_response;
use super::{Controller, ControllerEffect, Token};
use crate::core::errors::ErrorCode;
use crate::core::ids::{NO_LEADER, ReplicaId, TopicPartition};
use crate::core::messages::peer::{AlterPartition, Registration};
use crate::core::metadata::{Elr, LogEnd, Partition};

/// The damaged replicas reported in a broker's registration.
pub(super) struct DamagedReplicas<'a>(BTreeMap<&'a ReplicaId, Option<LogEnd>>);

impl<'a> DamagedReplicas<'a> {
    pub(crate) fn new(registration: &'a Registration) -> Self {
        let damaged = registration.damaged.iter();
        Self(
            damaged
                .map(|replica| (&replica.replica_id, replica.former_end))
                .collect(),
        )
    }

    /// Returns the former log end of `replica`, or `None` if it is not damaged. Also matches
    /// entries whose topic ID the broker could not recover.
    pub(crate) fn get(&self, replica: &ReplicaId) -> Option<Option<LogEnd>> {
        if self.0.is_empty() {
            return None;
        }
        let unknown_topic = ReplicaId {
            topic_id: 0,
            tp: replica.tp.clone(),
        };
        let named = self.0.get(replica).or_else(|| self.0.get(&unknown_topic));
        named.copied()
    }
}

impl Controller {
    /// Elects a replica outside the ISR that has all the records of the damaged last ISR member.
    /// Returns `false` if `change` is not a valid takeover request.
    pub(super) fn try_replace_lost(
        &mut self,
        token: Token,
        change: &AlterPartition,
        fx: &mut Vec<ControllerEffect>,
    ) -> bool {
        let (node, broker_epoch) = (change.node, change.broker_epoch);
        let awaits_takeover = |partition: &&Partition| {
            partition.isr.is_empty()
                && partition
                    .elr
                    .lost
                    .is_some_and(|lost| lost.former_end.is_some())
                && partition.partition_epoch == change.partition_epoch
                && partition.replicas.contains(&node)
        };
        let known = self.image.partition(&change.tp).filter(awaits_takeover);
        let is_same = self.image.id_of(&change.tp.topic) == Some(change.topic_id);
        let may_lead = self.image.is_eligible(node, broker_epoch)
            && change.isr == [(node, broker_epoch)]
            && is_same;
        if !may_lead {
            return false;
        }
        let Some(partition) = known else {
            return false;
        };
        let state = Partition {
            leader: node,
            leader_epoch: partition.leader_epoch + 1,
            partition_epoch: partition.partition_epoch + 1,
            ..with_isr(partition, vec![node])
        };
        self.change_partitions(vec![(change.tp.clone(), state)], fx);
        // The replica becomes the leader by applying the metadata record, not by this response.
        let rejected = alter_response(ErrorCode::INVALID_UPDATE_VERSION, -1, Vec::new());
        fx.push(ControllerEffect::Reply(token, rejected));
        true
    }

    /// Restores replicas with accepted data loss to the ISR if no other replica can be elected.
    pub(super) fn accept_data_loss(
        &mut self,
        registration: &Registration,
        fx: &mut Vec<ControllerEffect>,
    ) {
        let node = registration.node;
        let is_abandoned = |partition: &&Partition| {
            partition.replicas.contains(&node)
                && partition.isr.is_empty()
                && partition.elr.members.is_empty()
// The last known leader has a longer log than a replica that lost data.
&& partition.elr.last_leader.is_none_or(|last| last == node)
        };
        let restore = |replica: &ReplicaId| {
            let ReplicaId { tp, topic_id } = replica;
            let is_same = *topic_id == 0 || self.image.id_of(&tp.topic) == Some(*topic_id);
            if !is_same {
                return None;
            }
            let partition = self.image.partition(tp).filter(is_abandoned)?;
            let state = Partition {
                leader: NO_LEADER,
                elr: Elr::default(),
                partition_epoch: partition.partition_epoch + 1,
                ..with_isr(partition, vec![node])
            };
            Some((tp.clone(), state))
        };
        let accepted = registration.accepted.iter();
        let changes: Vec<(TopicPartition, Partition)> = accepted.filter_map(restore).collect();
        self.change_partitions(changes, fx);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::bugs::Bugs;
    use crate::core::config::{Timers, TopicDefaults};
    use crate::core::controller::election::elect;
    use crate::core::controller::election::tests::{image, partition};
    use crate::core::ids::NodeId;
    use crate::core::messages::peer::DamagedReplica;
    use crate::core::metadata::{LogConfig, LostReplica, Record, Replication, TopicConfig};

    const HAD: LogEnd = LogEnd {
        epoch: 5,
        offset: 150,
    };

    fn controller(elr: bool, isr: &[NodeId]) -> Controller {
        let mut image = image(&[1, 2, 3]);
        let config = TopicConfig {
            min_insync_replicas: 2,
            unclean_leader_election: false,
            flush_every_batch: false,
            log: LogConfig::default(),
            replication: Replication::default(),
        };
        let topic = Record::CreateTopic {
            name: "log".to_owned(),
            id: 7,
            config,
            overrides: std::collections::BTreeMap::new(),
            partitions: vec![partition(isr[0], isr)],
        };
        image.apply(1, Some(topic));
        let (timers, defaults) = (Timers::default(), TopicDefaults::default());
        Controller::new(image, timers, defaults, Bugs::default(), elr, 1, 0)
    }

    /// Restarts broker 1 and returns the resulting ISR and leader.
    fn restart(
        controller: &mut Controller,
        incarnation: u64,
        damaged: &[u128],
        accepted: &[u128],
    ) -> (Vec<NodeId>, NodeId) {
        let replica = |topic_id: &u128| ReplicaId {
            tp: TopicPartition::new("log", 0),
            topic_id: *topic_id,
        };
        let damaged = damaged.iter().map(|id| DamagedReplica {
            replica_id: replica(id),
            former_end: Some(HAD),
        });
        let registration = Registration {
            incarnation,
            damaged: damaged.collect(),
            accepted: accepted.iter().map(replica).collect(),
            ..registration(1)
        };
        start(controller, registration)
    }

    /// Returns the registration of a restarted broker with intact logs.
    fn registration(node: NodeId) -> Registration {
        Registration {
            node,
            incarnation: 2,
            client_addr: "a:1".into(),
            replication_addr: "a:2".into(),
            clean_epoch: None,
            has_no_logs: false,
            damaged: Vec::new(),
            accepted: Vec::new(),
        }
    }

    /// Registers and unfences a broker, and returns the resulting ISR and leader.
    fn start(controller: &mut Controller, registration: Registration) -> (Vec<NodeId>, NodeId) {
        let node = registration.node;
        let mut fx = Vec::new();
        controller.register(1, registration, 0, &mut fx);
        let broker_epoch = controller.image.brokers[&node].epoch;
        let heartbeat = crate::core::messages::peer::BrokerHeartbeat {
            node,
            broker_epoch,
            applied: broker_epoch,
            wants_to_stop: false,
        };
        controller.heartbeat(2, &heartbeat, 0, &mut fx);
        let (_, _, partition) = controller.image.partitions().next().unwrap();
        (partition.isr.clone(), partition.leader)
    }

    #[test]
    fn wiped_broker_is_not_elected_after_full_outage() {
        // A new controller has received no heartbeats yet.
        let mut after_kills = controller(false, &[1, 2, 3]);
        let empty = |node| Registration {
            has_no_logs: true,
            ..registration(node)
        };
        let state = start(&mut after_kills, registration(2));
        assert_eq!(state, (vec![1, 2, 3], 1));
        let state = start(&mut after_kills, registration(3));
        assert_eq!(state, (vec![1, 2], 1));
        assert_eq!(start(&mut after_kills, empty(1)), (vec![2], 2));
        // A replica with accepted data loss is not elected either.
        let mut after_kills = controller(false, &[1, 2, 3]);
        assert_eq!(restart(&mut after_kills, 2, &[], &[7]), (vec![2, 3], 2));
        // A running controller expires all sessions at once.
        let mut alone = controller(false, &[1, 2, 3]);
        alone.tick(u64::MAX, &mut Vec::new());
        assert_eq!(start(&mut alone, empty(1)), (vec![2, 3], NO_LEADER));
        assert_eq!(start(&mut alone, registration(3)), (vec![3], 3));
        assert_eq!(start(&mut alone, registration(2)), (vec![3], 3));
    }

    #[test]
    fn last_isr_member_is_reelected_unless_damaged() {
        for elr in [false, true] {
            let mut controller = controller(elr, &[1]);
            if !elr {
                // Damage reported under another topic ID is ignored.
                assert_eq!(restart(&mut controller, 2, &[8], &[]), (vec![1], 1));
            }
            assert_eq!(restart(&mut controller, 3, &[7], &[]), (vec![], NO_LEADER));
            // The partition stays offline across further restarts.
            assert_eq!(restart(&mut controller, 4, &[7], &[]), (vec![], NO_LEADER));
        }
        let mut controller = controller(false, &[1]);
        assert_eq!(restart(&mut controller, 2, &[0], &[]), (vec![], NO_LEADER));
    }

    #[test]
    fn intact_isr_member_replaces_damaged_leader() {
        let mut controller = controller(false, &[1, 3]);
        assert_eq!(restart(&mut controller, 2, &[7], &[]), (vec![3], 3));
        // Accepting the loss has no effect while an intact replica exists.
        assert_eq!(restart(&mut controller, 3, &[], &[7]), (vec![3], 3));
    }

    #[test]
    fn accepting_loss_elects_damaged_replica() {
        for elr in [false, true] {
            let mut controller = controller(elr, &[1]);
            restart(&mut controller, 2, &[7], &[]);
            assert_eq!(restart(&mut controller, 3, &[], &[7]), (vec![1], 1));
        }
    }

    #[test]
    fn replica_with_all_lost_records_takes_over() {
        let mut controller = controller(false, &[1]);
        restart(&mut controller, 2, &[7], &[]);
        let state = |controller: &Controller| {
            let (_, _, partition) = controller.image.partitions().next().unwrap();
            partition.clone()
        };
        let lost = state(&controller);
        assert_eq!(lost.elr.lost.unwrap().former_end, Some(HAD));
        let claim = |partition_epoch, broker_epoch| AlterPartition {
            node: 3,
            broker_epoch,
            tp: TopicPartition::new("log", 0),
            topic_id: 7,
            leader_epoch: lost.leader_epoch,
            partition_epoch,
            isr: vec![(3, broker_epoch)],
        };
        let epoch = lost.partition_epoch;
        // Requests with a stale broker epoch or partition epoch are ignored.
        for late in [claim(epoch, 0), claim(epoch - 1, 1)] {
            controller.alter_partition(9, late, &mut Vec::new());
            assert_eq!(state(&controller), lost);
        }
        controller.alter_partition(9, claim(epoch, 1), &mut Vec::new());
        let next = state(&controller);
        assert_eq!(
            (next.leader, next.isr, next.elr),
            (3, vec![3], Elr::default())
        );
        assert_eq!(next.leader_epoch, lost.leader_epoch + 1);
    }

    #[test]
    fn an_unclean_election_chooses_the_damaged_replica_last() {
        let mut alone = partition(NO_LEADER, &[]);
        alone.elr.lost = Some(LostReplica {
            node: 1,
            former_end: None,
        });
        let leader = |live: &[NodeId]| elect(&image(live), &alone, true).map(|next| next.leader);
        assert_eq!(leader(&[1, 3]), Some(3));
        assert_eq!(leader(&[1]), Some(1));
        assert_eq!(elect(&image(&[1, 3]), &alone, false), None);
    }
}
