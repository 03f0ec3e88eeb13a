//! Reconciles the logs recovered from disk with the cluster metadata.
//!
//! A stray log is deleted only if the metadata shows that its topic was deleted. Otherwise it is
//! quarantined.

use super::{IoContext, Node};
use crate::core::bugs::Bug;
use crate::core::ids::{ReplicaId, TopicId, TopicPartition};
use crate::core::io::{Event, Op, Output};
use crate::core::messages::peer::DamagedReplica;
use crate::core::metadata::Mode;
use crate::core::replica::{Damage, RecoveredLog, Replica};

impl Node {
    /// Returns the recovered log if its topic ID matches, or creates an empty log.
    pub(super) fn recovered_or_new(
        &mut self,
        tp: &TopicPartition,
        topic_id: TopicId,
        mode: Mode,
        out: &mut Vec<Output>,
    ) -> RecoveredLog {
        let mut found = self.recovered.remove(tp);
        // In `raft` mode, the partition log is always rebuilt from the Raft log.
        let is_this = |found: &mut RecoveredLog| found.topic_id == topic_id && mode != Mode::Raft;
        if let Some(mut recovered) = found.take_if(is_this) {
            if self.config.bugs.has(Bug::HwZeroedOnRestart) {
                recovered.high_watermark = 0;
            }
            self.is_checkpoint_too_high |= recovered.high_watermark > recovered.end;
            // A crash may have prevented the damage marker from being written.
            if recovered.damage.is_none() && recovered.end == 0 {
                recovered.damage = self.detect_missing_log(tp, out);
            }
            return recovered;
        }
        if let Some(found) = found.as_ref().filter(|found| found.topic_id != topic_id) {
            self.remove_or_quarantine(tp, found.topic_id, out);
        }
        let log = tp.clone();
        self.io(IoContext::Replica, Op::Create { log, topic_id }, out);
        // A log without a readable topic ID may have belonged to this topic.
        let unknown = found.filter(|found| found.topic_id == 0 && mode != Mode::Raft);
        let damage = unknown.and_then(|found| found.damage);
        if damage.is_some() {
            self.save_damage(tp, damage.clone(), out);
        }
        let damage = damage.or_else(|| self.detect_missing_log(tp, out));
        RecoveredLog {
            topic_id,
            damage,
            ..RecoveredLog::default()
        }
    }

    /// Marks a missing log as damaged if this replica was the last ISR member.
    fn detect_missing_log(&mut self, tp: &TopicPartition, out: &mut Vec<Output>) -> Option<Damage> {
        let lost = self.image.partition(tp)?.elr.lost?;
        if lost.node != self.config.node_id {
            return None;
        }
        let damage = Damage::new(tp, 0, "the entire log is missing");
        let message = format!(
            "{tp}: {damage}, and no other replica is known to be complete. The partition stays \
             offline until the log is restored or this broker is started with --accept-loss {tp}"
        );
        out.push(Output::Event(Event::Warning(message)));
        self.save_damage(tp, Some(damage.clone()), out);
        Some(damage)
    }

    /// Deletes or quarantines recovered logs that no replica claimed. The metadata must be newer
    /// than every recovered log.
    pub(super) fn remove_strays(&mut self, out: &mut Vec<Output>) {
        for (log, found) in std::mem::take(&mut self.recovered) {
            self.remove_or_quarantine(&log, found.topic_id, out);
        }
        for group in std::mem::take(&mut self.recovered_groups).into_keys() {
            if self.image.was_deleted(group.topic_id) {
                self.io(IoContext::Replica, Op::DeleteGroup { group }, out);
            }
        }
    }

    fn remove_or_quarantine(
        &mut self,
        tp: &TopicPartition,
        topic_id: TopicId,
        out: &mut Vec<Output>,
    ) {
        let log = tp.clone();
        if self.image.was_deleted(topic_id) {
            let message = format!("{log}: removing the log of a deleted topic");
            out.push(Output::Event(Event::Info(message)));
            self.io(IoContext::Replica, Op::Delete { log }, out);
        } else {
            let message =
                format!("{log}: quarantining the log of unknown topic ID {topic_id:032x}");
            out.push(Output::Event(Event::Warning(message)));
            self.io(IoContext::Replica, Op::Quarantine { log }, out);
        }
    }

    pub(super) fn save_damage(
        &mut self,
        tp: &TopicPartition,
        damage: Option<Damage>,
        out: &mut Vec<Output>,
    ) {
        let log = tp.clone();
        self.io(IoContext::Replica, Op::SaveDamage { log, damage }, out);
    }

    /// Returns the damaged replicas, split into those with accepted data loss and the rest.
    pub(super) fn damaged_replicas(&self) -> (Vec<ReplicaId>, Vec<DamagedReplica>) {
        let describe = |tp: &TopicPartition, topic_id, damage: Option<&Damage>| {
            let tp = tp.clone();
            let replica_id = ReplicaId { tp, topic_id };
            damage.map(|damage| {
                (
                    damage.is_accepted,
                    DamagedReplica {
                        replica_id,
                        former_end: damage.former_end,
                    },
                )
            })
        };
        let waiting = self.recovered.iter();
        let waiting =
            waiting.filter_map(|(tp, log)| describe(tp, log.topic_id, log.damage.as_ref()));
        let known = self.replicas.iter();
        let known = known
            .filter_map(|(tp, replica)| describe(tp, Replica::topic_id(replica), replica.damage()));
        let (accepted, damaged): (Vec<_>, Vec<_>) = waiting
            .chain(known)
            .partition(|(is_accepted, _)| *is_accepted);
        let accepted = accepted.into_iter().map(|(_, replica)| replica.replica_id);
        let damaged = damaged.into_iter().map(|(_, replica)| replica);
        (accepted.collect(), damaged.collect())
    }
}
