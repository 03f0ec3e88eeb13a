//! The ledger: an independent record of which logs exist and where they end.
//!
//! Recovery uses it to detect logs that were truncated, deleted or replaced. The file consists of
//! fixed-size slots. A slot is updated in place with one small write after the data that it
//! describes, so it never claims more than was written.
//!
//! Within one boot of the machine, all writes survive a process crash, so a log must reach its
//! recorded end. After a reboot, it must reach only its recorded synced position.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::log_start::LogStart;
use super::{IoContext, StorageError, sync_dir};
use crate::core::ids::TopicId;

/// Size of a slot. Slots never span pages or sectors, so a crash cannot tear one.
const SLOT_BYTES: usize = 512;
/// Name prefix of the slot that holds the boot ID. Log names cannot contain a space.
const BOOT: &str = "boot ";

/// The recorded state of one log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerEntry {
    /// The topic that the log belongs to.
    pub topic_id: TopicId,
    /// The contents of the `log-start` file, if it was ever written.
    pub(super) start: Option<LogStart>,
    /// The log end offset, or the number of entries in a Raft log.
    pub end: i64,
    /// Like `end`, but only for synced data.
    pub synced: i64,
    /// Leader epoch of the last record. It can be higher after a truncation.
    pub epoch: i32,
    /// Digest of a Raft log's entries, or of a partition log's leader epoch checkpoint.
    pub digest: u32,
}

/// An open ledger.
#[derive(Debug)]
pub struct Ledger {
    path: PathBuf,
    file: File,
    slots: BTreeMap<String, (u64, LedgerEntry)>,
    free: Vec<u64>,
    count: u64,
    boot: String,
    /// Whether there is an unsynced change that must survive a power loss.
    is_dirty: bool,
}

impl Ledger {
    /// Opens or creates the ledger `name` in `dir`. Also returns the number of corrupt slots.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn open(dir: &Path, name: &str) -> Result<(Self, u64), StorageError> {
        let path = dir.join(name);
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(false);
        let file = options.open(&path).context("open", &path)?;
        let bytes = fs::read(&path).context("read", &path)?;
        let mut ledger = Self {
            path,
            file,
            slots: BTreeMap::new(),
            free: Vec::new(),
            count: 0,
            boot: boot_id(),
            is_dirty: false,
        };
        let mut damaged = 0;
        for slot in bytes.chunks(SLOT_BYTES) {
            match ledger.decode(slot) {
                Some((name, recorded)) => _ = ledger.slots.insert(name, (ledger.count, recorded)),
                None => {
                    damaged += u64::from(slot.iter().any(|byte| *byte != 0));
                    ledger.free.push(ledger.count);
                }
            }
            ledger.count += 1;
        }
        Ok((ledger, damaged))
    }

    /// Like [`Ledger::open`], but reports corrupt slots in `notes`.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub(crate) fn open_with_notes(
        dir: &Path,
        name: &str,
        notes: &mut Vec<String>,
    ) -> Result<Self, StorageError> {
        let (ledger, damaged) = Self::open(dir, name)?;
        if damaged > 0 {
            notes.push(format!(
                "{}: rebuilding {damaged} damaged entries from the logs",
                ledger.path.display()
            ));
        }
        Ok(ledger)
    }

    /// Returns whether the ledger was written during the current boot of the machine.
    #[must_use]
    pub(crate) fn is_current_boot(&self) -> bool {
        self.boot != BOOT && self.slots.contains_key(&self.boot)
    }

    /// Returns whether the ledger has no valid slots.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.slots.is_empty()
    }

    /// Returns the entry for a log.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<LedgerEntry> {
        self.slots.get(name).map(|(_, recorded)| *recorded)
    }

    /// Iterates over the entries of all logs.
    pub fn logs(&self) -> impl Iterator<Item = (&str, &LedgerEntry)> {
        let logs = self
            .slots
            .iter()
            .map(|(name, (_, recorded))| (&**name, recorded));
        logs.filter(|(name, _)| !name.starts_with(BOOT))
    }

    /// Marks the ledger as valid for the current boot. Call this after recovery.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub(crate) fn record_boot(&mut self) -> Result<(), StorageError> {
        if !self.is_current_boot() {
            let earlier = self.slots.keys().filter(|name| name.starts_with(BOOT));
            let earlier: Vec<String> = earlier.cloned().collect();
            earlier.iter().try_for_each(|name| self.remove(name))?;
            // Sync the entries first, so that the boot ID is never durable without them.
            self.sync()?;
            let boot = self.boot.clone();
            self.record(&boot, LedgerEntry::default())?;
        }
        self.sync()?;
        sync_dir(self.path.parent().unwrap_or(Path::new(".")))
    }

    /// Updates the entry for a log if it has changed.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn record(&mut self, name: &str, recorded: LedgerEntry) -> Result<(), StorageError> {
        let previous = self.slots.get(name).copied();
        if previous.is_some_and(|(_, previous)| previous == recorded) {
            return Ok(());
        }
        let index = previous.map(|(index, _)| index).or_else(|| self.free.pop());
        let index = index.unwrap_or(self.count);
        let slot = self
            .encode(name, &recorded)
            .context("encode an entry of", &self.path)?;
        self.write(index, &slot)?;
        self.count = self.count.max(index + 1);
        // New entries and decreases of the synced position must be durable.
        self.is_dirty |= previous.is_none_or(|(_, previous)| recorded.synced < previous.synced);
        match self.slots.get_mut(name) {
            Some((_, previous)) => *previous = recorded,
            None => _ = self.slots.insert(name.to_owned(), (index, recorded)),
        }
        Ok(())
    }

    /// Records that a log is about to be truncated to `to`.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn truncate(&mut self, name: &str, to: i64, digest: u32) -> Result<(), StorageError> {
        let Some(recorded) = self.get(name).filter(|recorded| to < recorded.end) else {
            return Ok(());
        };
        let synced = recorded.synced.min(to);
        let lower = LedgerEntry {
            end: to,
            synced,
            digest,
            ..recorded
        };
        self.record(name, lower)?;
        self.sync()
    }

    /// Removes the entry for a log that is deleted on purpose.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn remove(&mut self, name: &str) -> Result<(), StorageError> {
        if let Some((index, _)) = self.slots.remove(name) {
            self.write(index, &[0; SLOT_BYTES])?;
            self.free.push(index);
            self.is_dirty = true;
        }
        Ok(())
    }

    /// Syncs the file if any change must survive a power loss.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn sync(&mut self) -> Result<(), StorageError> {
        if std::mem::take(&mut self.is_dirty) {
            self.file.sync_data().context("sync", &self.path)?;
        }
        Ok(())
    }

    fn write(&self, index: u64, slot: &[u8; SLOT_BYTES]) -> Result<(), StorageError> {
        let at = index * SLOT_BYTES as u64;
        self.file
            .write_all_at(slot, at)
            .context("write", &self.path)
    }

    fn decode(&self, slot: &[u8]) -> Option<(String, LedgerEntry)> {
        let (crc, rest) = slot.split_first_chunk::<4>()?;
        let (length, rest) = rest.split_first_chunk::<2>()?;
        let body = rest.get(..usize::from(u16::from_be_bytes(*length)))?;
        let is_valid = !body.is_empty() && self.checksum(body) == u32::from_be_bytes(*crc);
        is_valid.then(|| postcard::from_bytes(body).ok())?
    }

    fn encode(&self, name: &str, recorded: &LedgerEntry) -> std::io::Result<[u8; SLOT_BYTES]> {
        let body = postcard::to_stdvec(&(name, recorded)).map_err(std::io::Error::other)?;
        let too_long = || std::io::Error::other(format!("{name} is too long"));
        let mut slot = [0; SLOT_BYTES];
        let length = u16::try_from(body.len()).map_err(|_| too_long())?;
        slot[..4].copy_from_slice(&self.checksum(&body).to_be_bytes());
        slot[4..6].copy_from_slice(&length.to_be_bytes());
        let payload = slot.get_mut(6..6 + body.len()).ok_or_else(too_long)?;
        payload.copy_from_slice(&body);
        Ok(slot)
    }

    /// Computes a slot's checksum. It covers the file name, so slots of other ledgers are invalid.
    fn checksum(&self, body: &[u8]) -> u32 {
        let name = self.path.file_name().unwrap_or_default();
        crc32c::crc32c_append(crc32c::crc32c(name.as_encoded_bytes()), body)
    }
}

/// Returns the slot name for the current boot. If the boot ID is unavailable, every start is
/// treated as a reboot.
fn boot_id() -> String {
    let id = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    // An injected power loss does not change the kernel's ID, so the harness counts them.
    let reboots = std::env::var("PLIMSOLL_REBOOTS").unwrap_or_default();
    format!("{BOOT}{}{reboots}", id.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn recorded(end: i64, synced: i64) -> LedgerEntry {
        LedgerEntry {
            topic_id: 7,
            end,
            synced,
            ..LedgerEntry::default()
        }
    }

    #[test]
    fn updates_and_removals_survive_reopening() {
        let dir = tempfile::tempdir().unwrap();
        let (mut ledger, _) = Ledger::open(dir.path(), "ledger").unwrap();
        assert!(!ledger.is_current_boot());
        ledger.record_boot().unwrap();
        let long = "x".repeat(249) + "-2147483647.ffffffffffffffffffffffffffffffff/vote";
        for name in ["a-0", "gone-0", &long] {
            ledger.record(name, recorded(3, 0)).unwrap();
        }
        ledger.record("a-0", recorded(i64::MAX, i64::MAX)).unwrap();
        ledger.remove("gone-0").unwrap();
        ledger.record("b-0", recorded(1, 1)).unwrap();
        ledger.truncate("b-0", 0, 0).unwrap();
        let (ledger, damaged) = Ledger::open(dir.path(), "ledger").unwrap();
        assert_eq!((ledger.is_current_boot(), damaged), (true, 0));
        let all: Vec<_> = ledger
            .logs()
            .map(|(name, recorded)| (name, recorded.end))
            .collect();
        assert_eq!(all, [("a-0", i64::MAX), ("b-0", 0), (&long, 3)]);
        // The removed entry's slot was reused.
        assert_eq!(fs::read(&ledger.path).unwrap().len(), 4 * SLOT_BYTES);
    }

    #[test]
    fn corrupt_slot_is_counted_and_does_not_affect_others() {
        let dir = tempfile::tempdir().unwrap();
        let (mut ledger, _) = Ledger::open(dir.path(), "ledger").unwrap();
        for name in ["a-0", "b-0"] {
            ledger.record(name, recorded(3, 0)).unwrap();
        }
        let mut bytes = fs::read(&ledger.path).unwrap();
        bytes[10] ^= 1;
        fs::write(&ledger.path, bytes).unwrap();
        let (ledger, damaged) = Ledger::open(dir.path(), "ledger").unwrap();
        assert_eq!((ledger.get("a-0"), damaged), (None, 1));
        assert_eq!(ledger.get("b-0"), Some(recorded(3, 0)));
    }
}
