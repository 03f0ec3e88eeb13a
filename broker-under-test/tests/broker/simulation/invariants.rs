//! Safety invariants that are checked after every step, and durability checks after healing.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use plimsoll_broker::core::ids::{NodeId, TopicPartition};
use plimsoll_broker::core::node::Node;
use plimsoll_broker::simulation::disk::{Disk, Log};

use super::cluster::{RunSetup, key_of};

type Committed = BTreeMap<i64, (i32, Bytes)>;

/// The history needed to check the invariants.
#[derive(Debug, Default)]
pub struct Invariants {
    /// The leader of each partition in each epoch.
    leaders: BTreeMap<(TopicPartition, i32), NodeId>,
    /// The epoch and value of every record that was ever below a high watermark, by offset.
    committed: BTreeMap<TopicPartition, Committed>,
    /// The offset up to which each replica's log has been checked.
    compared: BTreeMap<(NodeId, TopicPartition), i64>,
    /// The partition, offset and value of every acknowledged `acks=all` send.
    acked: BTreeSet<(TopicPartition, i64, Bytes)>,
}

impl Invariants {
    /// Schedules a crashed node's logs to be checked again from the start.
    pub fn forget(&mut self, node: NodeId) {
        self.compared.retain(|(owner, _), _| *owner != node);
    }

    pub fn acked(&mut self, tp: TopicPartition, offset: i64, value: Bytes) {
        self.acked.insert((tp, offset, value));
    }

    pub fn acked_len(&self) -> usize {
        self.acked.len()
    }

    /// Checks that each epoch has one leader and that committed records never differ or change.
    pub fn check(&mut self, id: NodeId, node: &Node, disk: &Disk) -> Result<(), String> {
        for (tp, replica) in node.replicas() {
            if replica.is_leader() {
                let (_, epoch) = replica.leader_and_epoch();
                let known = *self.leaders.entry((tp.clone(), epoch)).or_insert(id);
                if known != id {
                    return Err(format!(
                        "{tp}: nodes {known} and {id} both lead in epoch {epoch}"
                    ));
                }
            }
            // Skip an empty log, whose reset may not have reached the disk yet.
            if replica.high_watermark() > replica.log_start() {
                self.compare(id, tp, replica.high_watermark(), disk)?;
            }
        }
        Ok(())
    }

    fn compare(
        &mut self,
        id: NodeId,
        tp: &TopicPartition,
        hw: i64,
        disk: &Disk,
    ) -> Result<(), String> {
        let compared = self.compared.entry((id, tp.clone())).or_insert(0);
        if hw <= *compared {
            return Ok(());
        }
        let from = std::mem::replace(compared, hw);
        let Some(log) = disk.logs.get(tp) else {
            return Err(format!("{tp}: node {id} has HW {hw} and no log"));
        };
        if log.end() < hw {
            return Err(format!(
                "{tp}: node {id} has HW {hw} and only {} records",
                log.end()
            ));
        }
        let committed = self.committed.entry(tp.clone()).or_default();
        for (epoch, record) in log.records_from(from) {
            let offset = record.offset;
            if offset >= hw {
                break;
            }
            let record = (epoch, record.value.unwrap());
            match committed.get(&offset) {
                Some(known) if *known != record => {
                    return Err(format!(
                        "{tp}: offset {offset} was committed as {known:?}, node {id} has {record:?}"
                    ));
                }
                Some(_) => {}
                None => {
                    committed.insert(offset, record);
                }
            }
        }
        Ok(())
    }

    /// Checks that a record returned to a consumer is committed.
    pub fn read(&self, tp: &TopicPartition, offset: i64, value: &Bytes) -> Result<(), String> {
        let known = self.committed.get(tp).and_then(|log| log.get(&offset));
        match known {
            Some((_, committed)) if committed == value => Ok(()),
            other => Err(format!(
                "{tp}: a consumer read {value:?} at {offset}, but the committed record is \
                 {other:?}"
            )),
        }
    }

    /// Checks that all replicas match and contain every acknowledged record, except those removed
    /// by retention or compaction.
    pub fn check_healed<'a>(
        &self,
        disks: impl Iterator<Item = (NodeId, &'a Disk)> + Clone,
        plan: &RunSetup,
    ) -> Result<(), String> {
        for (tp, committed) in &self.committed {
            for (id, disk) in disks.clone() {
                let nothing = Log::default();
                let log = disk.logs.get(tp).unwrap_or(&nothing);
                check_log(committed, log, plan)
                    .map_err(|what| format!("{tp}: after healing, node {id} {what}"))?;
            }
        }
        for (tp, offset, value) in &self.acked {
            let found = self.committed.get(tp).and_then(|log| log.get(offset));
            if found.is_none_or(|(_, committed)| committed != value) {
                return Err(format!(
                    "{tp}: {value:?} was acknowledged at {offset}, but the log has {found:?}"
                ));
            }
        }
        Ok(())
    }
}

fn check_log(committed: &Committed, log: &Log, plan: &RunSetup) -> Result<(), String> {
    let kept: Committed = log
        .records()
        .map(|(epoch, record)| (record.offset, (epoch, record.value.unwrap())))
        .collect();
    let mut wanted: Committed = committed
        .range(log.start..)
        .map(|(offset, record)| (*offset, record.clone()))
        .collect();
    if plan.compacts {
        // Superseded records may or may not remain, but the latest record of each key must.
        let newest: BTreeMap<u8, i64> = wanted
            .iter()
            .map(|(offset, (_, value))| (key_of(value), *offset))
            .collect();
        wanted.retain(|offset, (_, value)| {
            newest[&key_of(value)] == *offset || kept.contains_key(offset)
        });
    }
    if kept != wanted {
        let same = kept.iter().zip(&wanted).take_while(|(a, b)| a == b);
        return Err(format!(
            "has {} records from offset {}, expected {}; the first {} match",
            kept.len(),
            log.start,
            wanted.len(),
            same.count(),
        ));
    }
    if log.start > 0 && plan.retention_bytes.is_none() {
        return Err(format!("starts at offset {} without retention", log.start));
    }
    Ok(())
}
