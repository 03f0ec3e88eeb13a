//! Collects the offsets on the backup that the mirror has translated for the group.

use std::collections::BTreeMap;

use plimsoll_engine::session::NodeIndex;
use plimsoll_kafka_client::codec::Checkpoint;
use plimsoll_kafka_client::messages::records::{LogEntry, LogSlice};

use super::group::Offsets;

#[derive(Default)]
pub(super) struct Translation {
    /// The group's coordinator on the backup.
    pub coordinator: Option<NodeIndex>,
    /// The group's committed offsets there.
    pub synced: Offsets,
    pub checkpoints: Offsets,
    /// When the checkpoints were last seen to change.
    checkpoints_changed_ns: u64,
    /// When the synced offsets were last seen to change.
    synced_changed_ns: u64,
    /// The next offset to read in each topic of checkpoints.
    positions: BTreeMap<String, i64>,
}

impl Translation {
    pub fn position(&self, topic: &str) -> i64 {
        self.positions.get(topic).copied().unwrap_or(0)
    }

    /// Keeps the checkpoints of `group` for `remote_topic` in a `slice` of `topic`.
    pub fn read(
        &mut self,
        topic: &str,
        slice: &LogSlice,
        group: &str,
        remote_topic: &str,
        now_ns: u64,
    ) {
        self.positions.insert(topic.to_owned(), slice.next_offset);
        for (_, entry) in &slice.entries {
            if let LogEntry::Record { record, .. } = entry
                && let Ok(checkpoint) = Checkpoint::decode(record)
                && (checkpoint.group, checkpoint.topic) == (group, remote_topic)
                && checkpoint.offset >= 0
            {
                let previous = self
                    .checkpoints
                    .insert(checkpoint.partition, checkpoint.offset);
                if previous != Some(checkpoint.offset) {
                    self.checkpoints_changed_ns = now_ns;
                }
            }
        }
    }

    pub fn set_synced(&mut self, synced: Offsets, now_ns: u64) {
        if synced != self.synced {
            self.synced = synced;
            self.synced_changed_ns = now_ns;
        }
    }

    /// Returns whether the mirror has translated a new offset since `since_ns`. If it writes checkpoints,
    /// a sync only repeats one of them.
    pub fn has_changed_since(&self, since_ns: u64) -> bool {
        if self.checkpoints.is_empty() {
            self.synced_changed_ns > since_ns
        } else {
            self.checkpoints_changed_ns > since_ns
        }
    }

    /// Returns whether the synced offsets are at least as new as the checkpoints were at `since_ns`.
    /// They may never be as new as the latest ones, because the mirror has a timer for each.
    pub fn is_synced_since(&self, since_ns: u64) -> bool {
        let mut checkpoints = self.checkpoints.iter();
        self.synced_changed_ns > since_ns
            || checkpoints.all(|(partition, offset)| self.synced.get(partition) >= Some(offset))
    }

    /// Returns the offsets at which the group continues, as the checker chooses them.
    pub fn offsets(&self) -> &Offsets {
        if self.synced.is_empty() {
            &self.checkpoints
        } else {
            &self.synced
        }
    }
}
