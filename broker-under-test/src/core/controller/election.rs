//! Partition leader election.
//!
//! Candidates are considered in the same order as in Kafka:
//! 1. The current leader, if it is live.
//! 2. The first live ISR member, in assignment order.
//! 3. An eligible leader replica, if the ISR is empty (KIP-966).
//! 4. The first live replica, if unclean elections are enabled.
//!
//! A leader elected from outside the ISR becomes its only member. Without ELR, the last ISR member
//! stays in the ISR when it is fenced, so that it can be reelected when it returns.

use super::eligible::{LogIntegrity, elr_candidate, with_isr};
use super::{Controller, ControllerEffect};
use crate::core::ids::{NO_LEADER, NodeId, ReplicaId, TopicPartition};
use crate::core::metadata::{Image, Partition};

/// The maximum number of partitions that are logged individually in a bulk change.
const LOGGED_PARTITIONS_MAX: usize = 20;

/// Returns the partition state after an election, or `None` if nothing changes.
#[must_use]
pub fn elect(image: &Image, partition: &Partition, unclean: bool) -> Option<Partition> {
    let mut next = partition.clone();
    if partition.has_leader() && image.is_live(partition.leader) {
        return None;
    }
    let live = |node: &&NodeId| image.is_live(**node);
    let clean = partition
        .replicas
        .iter()
        .filter(|node| partition.isr.contains(node))
        .find(live);
    // A damaged replica is the last choice.
    let lost = partition.elr.lost.map(|lost| lost.node);
    let others = || {
        partition
            .replicas
            .iter()
            .filter(|node| Some(**node) != lost)
    };
    let any = || others().chain(&lost).copied().find(|node| live(&node));
    if let Some(leader) = clean {
        next.leader = *leader;
    } else if let Some(leader) =
        elr_candidate(image, partition).or_else(|| if unclean { any() } else { None })
    {
        next = with_isr(partition, vec![leader]);
        next.leader = leader;
    } else {
        next.leader = NO_LEADER;
    }
    if next.leader == partition.leader && next.isr == partition.isr {
        return None;
    }
    if next.leader != partition.leader {
        next.leader_epoch += 1;
    }
    next.partition_epoch += 1;
    Some(next)
}

impl Controller {
    /// Removes a fenced, stopping or restarted broker from its ISRs and elects new leaders.
    pub(super) fn remove_from_partitions(
        &mut self,
        node: NodeId,
        log_integrity: impl Fn(&ReplicaId, &Partition) -> LogIntegrity,
        fx: &mut Vec<ControllerEffect>,
    ) {
        let changes: Vec<_> = self
            .image
            .partitions()
            .filter(|(_, topic, partition)| {
                partition.replicas.contains(&node) && topic.has_controller_elected_leader()
            })
            .filter_map(|(tp, topic, partition)| {
                let topic_id = topic.id;
                let replica = ReplicaId { tp, topic_id };
                let without =
                    self.without_replica(partition, node, log_integrity(&replica, partition));
                let unclean = self.allows_unclean_election(&topic.config);
                let mut next =
                    elect(&self.image, &without, unclean).unwrap_or_else(|| without.clone());
                if next == *partition {
                    return None;
                }
                next.partition_epoch = partition.partition_epoch + 1;
                Some((replica.tp, next))
            })
            .collect();
        self.change_partitions(changes, fx);
    }

    /// Tries to elect a leader for every offline partition.
    pub(super) fn elect_for_offline_partitions(&mut self, fx: &mut Vec<ControllerEffect>) {
        let changes: Vec<_> = self
            .image
            .partitions()
            .filter(|(_, topic, partition)| {
                !partition.has_leader() && topic.has_controller_elected_leader()
            })
            .filter_map(|(tp, topic, partition)| {
                let unclean = self.allows_unclean_election(&topic.config);
                let mut next = elect(&self.image, partition, unclean)?;
                if next.has_leader() {
                    // Remove fenced members that were kept only because no member was live.
                    next.isr.retain(|node| self.image.is_live(*node));
                }
                Some((tp, next))
            })
            .collect();
        self.change_partitions(changes, fx);
    }

    /// Completes partition changes after a controller failover. The previous controller may have
    /// committed a fencing record without the elections that follow from it.
    pub(super) fn finish_elections(&mut self, fx: &mut Vec<ControllerEffect>) {
        let brokers = self.image.brokers.keys().copied();
        let removed: Vec<NodeId> = brokers.filter(|node| !self.image.is_live(*node)).collect();
        for node in removed {
            self.remove_from_partitions(node, |_, _| LogIntegrity::Intact, fx);
        }
        self.elect_for_offline_partitions(fx);
    }

    pub(super) fn change_partitions(
        &mut self,
        changes: Vec<(TopicPartition, Partition)>,
        fx: &mut Vec<ControllerEffect>,
    ) {
        let more = changes.len().saturating_sub(LOGGED_PARTITIONS_MAX);
        for (nth, (tp, state)) in changes.into_iter().enumerate() {
            if nth < LOGGED_PARTITIONS_MAX {
                fx.push(ControllerEffect::Log(format!(
                    "{tp}: leader {} in epoch {}, ISR {:?}",
                    state.leader, state.leader_epoch, state.isr
                )));
            }
            self.propose(self.partition_record(tp, state), fx);
        }
        if more > 0 {
            let note = format!("{more} more partitions changed");
            fx.push(ControllerEffect::Log(note));
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::core::metadata::{Broker, Elr};

    pub(in crate::core::controller) fn image(live: &[NodeId]) -> Image {
        let mut image = Image::default();
        for node in 1..=3 {
            let broker = Broker {
                epoch: 1,
                incarnation: 1,
                client_addr: "a:1".into(),
                replication_addr: "a:2".into(),
                fenced: !live.contains(&node),
                stopping: false,
            };
            image.brokers.insert(node, broker);
        }
        image
    }

    pub(in crate::core::controller) fn partition(leader: NodeId, isr: &[NodeId]) -> Partition {
        Partition {
            replicas: vec![1, 2, 3],
            isr: isr.to_vec(),
            leader,
            leader_epoch: 5,
            partition_epoch: 9,
            elr: Elr::default(),
        }
    }

    #[test]
    fn live_leader_is_kept() {
        assert_eq!(elect(&image(&[1, 2, 3]), &partition(2, &[2]), true), None);
    }

    #[test]
    fn elects_first_live_isr_member_in_assignment_order() {
        let next = elect(&image(&[2, 3]), &partition(1, &[3, 1, 2]), false).unwrap();
        assert_eq!(
            (next.leader, next.leader_epoch, next.partition_epoch),
            (2, 6, 10)
        );
    }

    #[test]
    fn without_unclean_election_a_replica_outside_the_isr_never_leads() {
        let next = elect(&image(&[2, 3]), &partition(1, &[1]), false).unwrap();
        assert_eq!((next.leader, next.isr), (NO_LEADER, vec![1]));
    }

    #[test]
    fn unclean_election_makes_the_first_live_replica_the_whole_isr() {
        let next = elect(&image(&[3]), &partition(1, &[1]), true).unwrap();
        assert_eq!((next.leader, next.isr), (3, vec![3]));
    }
}
