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
    /// The next offset to read in each topic of checkpoints.
    positions: BTreeMap<String, i64>,
}

impl Translation {
    pub fn position(&self, topic: &str) -> i64 {
        self.positions.get(topic).copied().unwrap_or(0)
    }

    /// Keeps the checkpoints of `group` for `remote_topic` in a `slice` of `topic`.
    pub fn read(&mut self, topic: &str, slice: &LogSlice, group: &str, remote_topic: &str) {
        self.positions.insert(topic.to_owned(), slice.next_offset);
        for (_, entry) in &slice.entries {
            if let LogEntry::Record { record, .. } = entry
                && let Ok(checkpoint) = Checkpoint::decode(record)
                && (checkpoint.group, checkpoint.topic) == (group, remote_topic)
                && checkpoint.offset >= 0
            {
                self.checkpoints
                    .insert(checkpoint.partition, checkpoint.offset);
            }
        }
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
