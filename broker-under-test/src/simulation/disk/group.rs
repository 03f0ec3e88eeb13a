//! The simulated Raft log, term and vote of a Raft-replicated partition.

use bytes::Bytes;

use super::Loss;
use crate::core::io::IoResult;
use crate::core::messages::peer::Entry;
use crate::core::node::RecoveredGroup;
use crate::core::raft::log::{RaftLog, decode_frame};

#[derive(Clone, Debug, Default)]
pub(super) struct Group {
    entries: Vec<Entry>,
    /// Number of entries that survive a power loss.
    synced: usize,
    pub vote: Bytes,
}

impl Group {
    pub fn append(&mut self, at: i64, bytes: &Bytes, sync: bool) -> Result<IoResult, String> {
        append_entries(&mut self.entries, at, bytes)?;
        if !sync {
            return Ok(IoResult::Written);
        }
        self.synced = self.entries.len();
        Ok(IoResult::Synced)
    }

    pub fn truncate(&mut self, to: i64) -> Result<IoResult, String> {
        let kept = usize::try_from(to - 1).map_err(|error| error.to_string())?;
        self.entries.truncate(kept);
        // Truncation syncs the whole log.
        self.synced = self.entries.len();
        Ok(IoResult::Truncated {
            producers: None,
            is_complete: true,
        })
    }

    pub(crate) fn recover(&mut self, loss: Loss) -> RecoveredGroup {
        if loss == Loss::Power {
            self.entries.truncate(self.synced);
        }
        self.synced = self.entries.len();
        let mut log = RaftLog::new(self.entries.clone());
        log.release(log.last_index());
        RecoveredGroup {
            hard_state: postcard::from_bytes(&self.vote).unwrap_or_default(),
            log,
        }
    }

    pub fn read(&self, from: u64, max_bytes: usize) -> IoResult {
        let from = usize::try_from(from).map_or(usize::MAX, |from| from.saturating_sub(1));
        let mut bytes = 0;
        let entries = self.entries.iter().skip(from).take_while(|entry| {
            let is_first = bytes == 0;
            bytes += entry.data.len().max(1);
            is_first || bytes <= max_bytes
        });
        IoResult::Entries(entries.cloned().collect())
    }
}

/// Appends frames, the first of which must have index `at`.
pub(super) fn append_entries(
    entries: &mut Vec<Entry>,
    at: i64,
    bytes: &Bytes,
) -> Result<(), String> {
    if usize::try_from(at) != Ok(entries.len() + 1) {
        let end = entries.len();
        return Err(format!(
            "cannot append entry {at} to a log with {end} entries"
        ));
    }
    let mut rest = &bytes[..];
    while let Some((_, entry, used)) = decode_frame(rest) {
        entries.push(entry);
        rest = &rest[used..];
    }
    Ok(())
}
