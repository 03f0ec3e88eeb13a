//! Eligible leader replicas (ELR, KIP-966): safe candidates for leadership when the ISR is empty.
//!
//! The high watermark does not advance while the ISR is below `min.insync.replicas`, so a replica
//! that leaves the ISR at that point keeps every committed record. It stays eligible until the ISR
//! reaches the minimum again or the replica restarts after an unclean shutdown.
//!
//! A committed record can be lost only if `min.insync.replicas` replicas shut down uncleanly before
//! the ISR recovers. The last known leader is then elected, since it most likely has the longest
//! log.

use super::{Controller, ControllerEffect};
use crate::core::bugs::Bug;
use crate::core::ids::{NodeId, TopicPartition};
use crate::core::messages::peer::Registration;
use crate::core::metadata::{Broker, Elr, Image, LogEnd, LostReplica, Partition, Record};

/// The controller's knowledge of a replica's log integrity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LogIntegrity {
    /// No data loss is known.
    Intact,
    /// Unsynced data may have been lost in an unclean shutdown.
    Uncertain,
    /// The broker reported data loss, with the former log end if known.
    Damaged(Option<LogEnd>),
    /// No data loss is known, and no other ISR member is live.
    IntactLastLive,
}

impl LogIntegrity {
    /// Converts `Intact` to `IntactLastLive` if no other ISR member is in `present`.
    ///
    /// ISR members that fail together all have every committed record, so the first to return can
    /// lead. Removing them one by one would make recovery depend on the last one removed.
    pub(super) fn mark_if_last_live(
        self,
        node: NodeId,
        partition: &Partition,
        present: &[NodeId],
    ) -> Self {
        let is_other_live = |other: &NodeId| *other != node && present.contains(other);
        match self {
            Self::Intact if !partition.isr.iter().any(is_other_live) => Self::IntactLastLive,
            known => known,
        }
    }
}

/// Returns the ISR without `node`, unless `node` is its only member.
fn isr_without(partition: &Partition, node: NodeId) -> Vec<NodeId> {
    if partition.isr == [node] {
        return partition.isr.clone();
    }
    partition
        .isr
        .iter()
        .copied()
        .filter(|member| *member != node)
        .collect()
}

/// Returns the partition with a new ISR and the removed members added to the ELR.
/// [`Controller::partition_record`] clears the ELR if it does not apply.
pub(super) fn with_isr(partition: &Partition, isr: Vec<NodeId>) -> Partition {
    let mut next = partition.clone();
    let eligible = |node: &NodeId| {
        let has_committed_records =
            partition.isr.contains(node) || partition.elr.members.contains(node);
        has_committed_records && !isr.contains(node)
    };
    next.elr.members = partition
        .replicas
        .iter()
        .copied()
        .filter(eligible)
        .collect();
    if isr.is_empty() && !partition.isr.is_empty() {
        next.elr.last_leader = partition.isr.first().copied();
    }
    if !isr.is_empty() {
        next.elr.lost = None;
    }
    next.isr = isr;
    next
}

/// Returns a live candidate for a partition with an empty ISR: the first ELR member or, if the ELR
/// is empty, the last known leader.
pub(super) fn elr_candidate(image: &Image, partition: &Partition) -> Option<NodeId> {
    if !partition.isr.is_empty() {
        return None;
    }
    let Elr {
        members,
        last_leader,
        ..
    } = &partition.elr;
    let mut candidates = if members.is_empty() {
        last_leader.as_slice().iter()
    } else {
        members.iter()
    };
    candidates.find(|node| image.is_live(**node)).copied()
}

impl Controller {
    /// Classifies a restarted broker's logs. With ELR, they are intact only if the clean shutdown
    /// marker matches the broker's last registered epoch.
    pub(super) fn log_integrity(&self, last: &Broker, registration: &Registration) -> LogIntegrity {
        if !self.elr || registration.clean_epoch == Some(last.epoch) {
            LogIntegrity::Intact
        } else {
            LogIntegrity::Uncertain
        }
    }

    /// Returns the partition state after the replica on `node` becomes unavailable.
    pub(super) fn without_replica(
        &self,
        partition: &Partition,
        node: NodeId,
        integrity: LogIntegrity,
    ) -> Partition {
        if integrity == LogIntegrity::IntactLastLive && !self.elr {
            return partition.clone();
        }
        let mut isr = isr_without(partition, node);
        let may_empty_isr = self.elr && !self.bugs.has(Bug::LastReplicaAlwaysElectable);
        if may_empty_isr || matches!(integrity, LogIntegrity::Damaged(_)) {
            isr.retain(|member| *member != node);
        }
        let mut next = with_isr(partition, isr);
        if !matches!(
            integrity,
            LogIntegrity::Intact | LogIntegrity::IntactLastLive
        ) {
            next.elr.members.retain(|member| *member != node);
        }
        if let LogIntegrity::Damaged(former_end) = integrity {
            next.elr.last_leader = next.elr.last_leader.filter(|last| *last != node);
            if next.isr.is_empty() && !partition.isr.is_empty() {
                next.elr.lost = Some(LostReplica { node, former_end });
            }
        }
        next
    }

    /// Builds the metadata record for a new partition state. Clears the ELR if the ISR has reached
    /// its minimum, because the high watermark can then advance.
    pub(super) fn partition_record(&self, tp: TopicPartition, mut state: Partition) -> Record {
        let topic = self.image.topics.get(&tp.topic);
        let min_isr = topic.map_or(0, |topic| topic.config.min_insync_replicas);
        if !self.elr || has_minimum(&state, min_isr) {
            state.elr = Elr {
                lost: if state.isr.is_empty() {
                    state.elr.lost
                } else {
                    None
                },
                ..Elr::default()
            };
        }
        Record::partition_change(tp, state)
    }

    /// Clears the ELR of each partition whose ISR satisfies a new `min.insync.replicas`. Must be
    /// called before the configuration record is proposed.
    pub(super) fn clear_elr_for_config(&mut self, change: &Record, fx: &mut Vec<ControllerEffect>) {
        let Record::ConfigureTopic { name, config, .. } = change else {
            return;
        };
        let min_isr = config.min_insync_replicas;
        let affected = self.image.partitions().filter(|(tp, _, partition)| {
            *tp.topic == **name
                && partition.elr != Elr::default()
                && has_minimum(partition, min_isr)
        });
        let cleared = |(tp, _, partition): (TopicPartition, _, &Partition)| {
            let state = Partition {
                elr: Elr::default(),
                partition_epoch: partition.partition_epoch + 1,
                ..partition.clone()
            };
            (tp, state)
        };
        let changes = affected.map(cleared).collect();
        self.change_partitions(changes, fx);
    }
}

/// Returns `true` if the ISR satisfies `min.insync.replicas`, capped at the replication factor.
fn has_minimum(partition: &Partition, min_insync_replicas: i32) -> bool {
    let min_isr = usize::try_from(min_insync_replicas).unwrap_or(1);
    partition.isr.len() >= min_isr.min(partition.replicas.len())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::core::bugs::Bugs;
    use crate::core::config::{Timers, TopicDefaults};
    use crate::core::controller::election::elect;
    use crate::core::controller::election::tests::{image, partition};
    use crate::core::metadata::{LogConfig, Replication, TopicConfig};

    fn config(min_insync_replicas: i32) -> TopicConfig {
        TopicConfig {
            min_insync_replicas,
            unclean_leader_election: false,
            flush_every_batch: false,
            log: LogConfig::default(),
            replication: Replication::default(),
        }
    }

    /// Returns a controller with one partition and `min.insync.replicas=2`.
    fn controller(elr: bool, isr: &[NodeId]) -> Controller {
        let mut image = image(&[1, 2, 3]);
        let topic = Record::CreateTopic {
            name: "log".to_owned(),
            id: 7,
            config: config(2),
            overrides: BTreeMap::new(),
            partitions: vec![partition(isr[0], isr)],
        };
        image.apply(1, Some(topic));
        let (timers, defaults) = (Timers::default(), TopicDefaults::default());
        Controller::new(image, timers, defaults, Bugs::default(), elr, 1, 0)
    }

    fn state(controller: &Controller) -> (Vec<NodeId>, Vec<NodeId>, NodeId) {
        let (_, _, partition) = controller.image.partitions().next().unwrap();
        let elr = partition.elr.members.clone();
        (partition.isr.clone(), elr, partition.leader)
    }

    fn fence(controller: &mut Controller, node: NodeId, integrity: LogIntegrity) {
        let broker = controller.image.brokers.get_mut(&node).unwrap();
        broker.fenced = true;
        controller.remove_from_partitions(node, |_, _| integrity, &mut Vec::new());
    }

    #[test]
    fn replica_removed_below_min_isr_is_eligible_until_unclean_restart() {
        let mut controller = controller(true, &[1, 2, 3]);
        fence(&mut controller, 1, LogIntegrity::Intact);
        assert_eq!(state(&controller), (vec![2, 3], vec![], 2));
        fence(&mut controller, 2, LogIntegrity::Intact);
        assert_eq!(state(&controller), (vec![3], vec![2], 3));
        fence(&mut controller, 3, LogIntegrity::Intact);
        assert_eq!(state(&controller), (vec![], vec![2, 3], -1));
        fence(&mut controller, 3, LogIntegrity::Uncertain);
        assert_eq!(state(&controller), (vec![], vec![2], -1));
    }

    #[test]
    fn empty_isr_elects_from_elr_then_last_known_leader() {
        let mut offline = partition(-1, &[]);
        offline.elr = Elr {
            members: vec![2, 3],
            last_leader: Some(1),
            lost: None,
        };
        let next = elect(&image(&[1, 3]), &offline, false).unwrap();
        assert_eq!((next.leader, next.isr), (3, vec![3]));
        assert_eq!(next.elr.members, vec![2]);
        assert_eq!(elect(&image(&[1]), &offline, false), None);
        offline.elr.members.clear();
        let next = elect(&image(&[1, 3]), &offline, false).unwrap();
        assert_eq!((next.leader, next.isr), (1, vec![1]));
    }

    #[test]
    fn lowering_min_isr_clears_elr() {
        let mut controller = controller(true, &[1, 2]);
        fence(&mut controller, 2, LogIntegrity::Intact);
        assert_eq!(state(&controller).1, vec![2]);
        let change = |min_insync_replicas| Record::ConfigureTopic {
            name: "log".to_owned(),
            id: 7,
            config: config(min_insync_replicas),
            overrides: BTreeMap::new(),
        };
        controller.clear_elr_for_config(&change(3), &mut Vec::new());
        assert_eq!(state(&controller).1, vec![2]);
        controller.clear_elr_for_config(&change(1), &mut Vec::new());
        assert_eq!(state(&controller), (vec![1], vec![], 1));
    }

    #[test]
    fn new_controller_completes_interrupted_elections() {
        let mut controller = controller(false, &[1, 2]);
        controller.image.brokers.get_mut(&1).unwrap().stopping = true;
        controller.tick(1, &mut Vec::new());
        assert_eq!(state(&controller), (vec![2], vec![], 2));
    }

    #[test]
    fn records_omit_elr_when_disabled() {
        let mut controller = controller(false, &[1, 2]);
        let mut fx = Vec::new();
        for node in [2, 1] {
            let broker = controller.image.brokers.get_mut(&node).unwrap();
            broker.fenced = true;
            controller.remove_from_partitions(node, |_, _| LogIntegrity::Intact, &mut fx);
        }
        assert_eq!(state(&controller), (vec![1], vec![], -1));
        let records: Vec<&Record> = fx
            .iter()
            .filter_map(|effect| match effect {
                ControllerEffect::Propose(_, record) => Some(record),
                _ => None,
            })
            .collect();
        assert_eq!(records.len(), 2);
        for record in records {
            assert!(
                matches!(record, Record::ChangePartition { .. }),
                "{record:?}"
            );
        }
    }

    #[test]
    fn the_last_member_of_an_isr_stays_in_it() {
        assert_eq!(isr_without(&partition(1, &[1]), 1), vec![1]);
        assert_eq!(isr_without(&partition(1, &[1, 2]), 1), vec![2]);
    }
}
