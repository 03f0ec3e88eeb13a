//! Looks for lost and indeterminate records on the nodes' disks, and compares the replicas.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::LogVerdict;
use plimsoll_checkers::history::{History, OpType};
use serde::Serialize;

use plimsoll_engine::disk_evidence::{DiskEvidence, DiskRecord};

/// The maximum number of divergent offsets to list. All of them are counted.
const MAX_DIVERGENT: usize = 1_000;

/// The partition and value that identify a record.
type RecordId<'a> = (&'a str, i64);

#[derive(Default, Serialize)]
pub(crate) struct DiskAnalysis {
    /// The nodes whose disks were read.
    pub nodes: Vec<String>,
    /// Read errors.
    pub unreadable: Vec<String>,
    pub indeterminate: PresenceCounts,
    pub lost_on_some_disk: u64,
    pub lost_on_no_disk: u64,
    /// One entry for each of the verdict's lost records, in the same order.
    pub lost_locations: Vec<Option<DiskLocation>>,
    pub divergent_offsets: u64,
    pub divergent: Vec<Divergence>,
}

/// Counts records by the number of replicas that store them.
#[derive(Default, Serialize)]
pub(crate) struct PresenceCounts {
    pub on_every_replica: u64,
    pub on_some: u64,
    pub nowhere: u64,
    /// Records that were not found, but may be on an unreadable disk or have been cleaned up.
    pub unknown: u64,
}

#[derive(Serialize)]
pub(crate) struct DiskLocation {
    node: String,
    offset: i64,
    leader_epoch: i32,
}

impl DiskLocation {
    pub fn describe(&self) -> String {
        let (node, offset, epoch) = (&self.node, self.offset, self.leader_epoch);
        format!("{node} at offset {offset} in epoch {epoch}")
    }
}

/// An offset at which replicas store different values.
#[derive(Serialize)]
pub(crate) struct Divergence {
    pub key: String,
    pub offset: i64,
    /// The value on each node.
    pub values: BTreeMap<String, i64>,
}

impl DiskAnalysis {
    pub(super) fn new(history: &History, verdict: &LogVerdict, disks: &DiskEvidence) -> Self {
        let mut analysis = Self::default();
        let mut keys = BTreeSet::new();
        for (node, disk) in &disks.nodes {
            analysis.nodes.push(node.clone());
            keys.extend(disk.partitions.keys());
            for error in &disk.unreadable {
                analysis.unreadable.push(format!("{node}: {error}"));
            }
        }
        for key in keys {
            analysis.compare_replicas(key, &disks.replicas(key));
        }
        let indeterminate = indeterminate_sends(history);
        let lost = verdict.measures.lost.iter();
        let lost = lost.map(|record| (record.key.as_str(), record.value));
        let copies = find_copies(disks, indeterminate.iter().copied().chain(lost.clone()));
        for id @ (key, _) in indeterminate {
            let replicas = disks.replicas(key);
            let topic = history.header().and_then(|header| header.topics.get(key));
            let expected = topic.map_or(0, |topic| usize::from(topic.replication_factor));
            let proves_absence = verdict.measures.removed.total() == 0
                && replicas.len() >= expected.max(1)
                && replicas
                    .iter()
                    .all(|(node, _)| disks.nodes[*node].unreadable.is_empty());
            let counts = &mut analysis.indeterminate;
            match copies[&id].len() {
                0 if proves_absence => counts.nowhere += 1,
                0 => counts.unknown += 1,
                found if found >= replicas.len().max(expected) => counts.on_every_replica += 1,
                _ => counts.on_some += 1,
            }
        }
        for id in lost {
            let copy = copies[&id].first_key_value();
            analysis.lost_on_some_disk += u64::from(copy.is_some());
            analysis.lost_on_no_disk += u64::from(copy.is_none());
            let location = copy.map(|(node, record)| DiskLocation {
                node: (*node).to_owned(),
                offset: record.offset,
                leader_epoch: record.leader_epoch,
            });
            analysis.lost_locations.push(location);
        }
        analysis
    }

    fn compare_replicas(&mut self, key: &str, replicas: &[(&str, &[DiskRecord])]) {
        let mut pairs = replicas.iter().zip(replicas.iter().skip(1));
        if pairs.all(|((_, one), (_, other))| one == other) {
            return;
        }
        let mut offsets: BTreeMap<i64, BTreeMap<&str, i64>> = BTreeMap::new();
        for (node, records) in replicas {
            for DiskRecord { offset, value, .. } in *records {
                offsets.entry(*offset).or_default().insert(node, *value);
            }
        }
        offsets.retain(|_, by_node| by_node.values().min() != by_node.values().max());
        self.divergent_offsets += offsets.len() as u64;
        let room = MAX_DIVERGENT - self.divergent.len();
        for (offset, by_node) in offsets.into_iter().take(room) {
            let values = by_node.iter().map(|(&node, &value)| (node.into(), value));
            self.divergent.push(Divergence {
                key: key.to_owned(),
                offset,
                values: values.collect(),
            });
        }
    }
}

/// Returns the first copy on each node of every record in `wanted`.
fn find_copies<'a>(
    disks: &'a DiskEvidence,
    wanted: impl Iterator<Item = RecordId<'a>>,
) -> BTreeMap<RecordId<'a>, BTreeMap<&'a str, DiskRecord>> {
    let mut copies: BTreeMap<_, _> = wanted.map(|id| (id, BTreeMap::new())).collect();
    for (node, disk) in &disks.nodes {
        for (key, records) in &disk.partitions {
            for record in records {
                if let Some(by_node) = copies.get_mut(&(key.as_str(), record.value)) {
                    by_node.entry(node.as_str()).or_insert(*record);
                }
            }
        }
    }
    copies
}

/// Returns the records whose last send ended with `info` or never completed.
fn indeterminate_sends(history: &History) -> BTreeSet<RecordId<'_>> {
    let mut pending = BTreeSet::new();
    for op in history.ops().iter().filter(|op| op.f != "barrier") {
        for send in op.value.sends() {
            let id = (send.key.as_str(), send.value);
            match op.kind {
                OpType::Invoke | OpType::Info => pending.insert(id),
                OpType::Ok | OpType::Fail => pending.remove(&id),
            };
        }
    }
    pending
}
