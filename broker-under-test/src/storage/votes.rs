//! The ledger of a node's Raft logs and votes.
//!
//! Raft is safe only if votes and acknowledged entries are durable (Raft paper, figure 2). A node
//! that has lost either refuses to start, and the error explains how to recover.

use std::collections::BTreeSet;
use std::path::Path;

use super::ledger::{Ledger, LedgerEntry};
use super::quorum_log::ExpectedRaftLog;
use super::{IoContext, StorageError, meta};
use crate::core::io::MetaKey;
use crate::core::raft::HardState;

const LEDGER: &str = "votes";
/// The ledger name of the metadata log. Other Raft logs use their directory names.
pub(crate) const QUORUM: &str = "quorum.log";
/// Name suffix of the entry that records that a log's term and vote were saved.
const VOTE: &str = "/vote";

/// The logs for which the operator accepts data loss (`--accept-loss`).
#[derive(Clone, Debug, Default)]
pub struct AcceptedLoss {
    names: Vec<String>,
    all_votes: bool,
}

impl AcceptedLoss {
    /// Creates the set from partition names, `quorum.log` or `all`. The name `all` covers Raft logs
    /// only if `all_votes` is set.
    #[must_use]
    pub fn new(names: &[String], all_votes: bool) -> Self {
        let names = names.to_vec();
        Self { names, all_votes }
    }

    fn covers_votes(&self, name: &str) -> bool {
        let all = self.all_votes && self.names.iter().any(|known| known == "all");
        all || self.names.iter().any(|known| known == name)
    }
}

/// The ledger of the Raft logs.
#[derive(Debug)]
pub struct RaftLedger {
    ledger: Ledger,
    is_same_boot: bool,
    accepted_loss: AcceptedLoss,
}

impl RaftLedger {
    /// Opens the ledger in `dir`.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn open(
        dir: &Path,
        accepted_loss: AcceptedLoss,
        notes: &mut Vec<String>,
    ) -> Result<Self, StorageError> {
        let ledger = Ledger::open_with_notes(dir, LEDGER, notes)?;
        Ok(Self {
            is_same_boot: ledger.is_current_boot(),
            ledger,
            accepted_loss,
        })
    }

    /// Returns the expected state of a log.
    #[must_use]
    pub fn expected(&self, name: &str) -> ExpectedRaftLog {
        ExpectedRaftLog {
            name: accepted_as(name).to_owned(),
            recorded: self.ledger.get(name),
            is_same_boot: self.is_same_boot,
            is_accepted: self.accepted_loss.covers_votes(accepted_as(name)),
        }
    }

    /// Returns the names of all recorded Raft logs.
    #[must_use]
    pub fn groups(&self) -> BTreeSet<String> {
        let names = self.ledger.logs().map(|(name, _)| name);
        let names = names.map(|name| name.strip_suffix(VOTE).unwrap_or(name));
        names.map(str::to_owned).collect()
    }

    /// Loads the term and vote of a log. `last` is the term of its last entry.
    ///
    /// # Errors
    /// Fails if a saved vote is missing or unreadable and the loss is not accepted.
    pub(crate) fn hard_state(
        &mut self,
        dir: &Path,
        name: &str,
        last: Option<u64>,
    ) -> Result<HardState, StorageError> {
        let owner = if name == QUORUM { "" } else { name };
        let is_accepted = self.accepted_loss.covers_votes(accepted_as(name));
        let saved = match meta::load(dir, owner, MetaKey::HardState) {
            Err(_) if is_accepted => None,
            loaded => loaded?,
        };
        let saved = saved.and_then(|bytes| postcard::from_bytes(&bytes).ok());
        let has_voted = last.is_some() || self.ledger.get(&vote_of(name)).is_some();
        match saved {
            Some(hard_state) => {
                self.record_vote(name)?;
                Ok(hard_state)
            }
            None if has_voted && !is_accepted => {
                let path = dir.join(meta::file_name(MetaKey::HardState));
                let message = format!(
                    "the file is missing, so this node could vote twice in one term. Restore the \
                     file. If this node is the only voter, use --accept-loss {} to continue \
                     without it",
                    accepted_as(name)
                );
                Err(std::io::Error::other(message)).context("find", &path)
            }
            None => Ok(HardState {
                term: last.unwrap_or(0),
                ..HardState::default()
            }),
        }
    }

    /// Records that a log's term and vote have been saved.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub(crate) fn record_vote(&mut self, name: &str) -> Result<(), StorageError> {
        self.ledger.record(&vote_of(name), LedgerEntry::default())
    }

    /// Updates the entry for a log.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn record(&mut self, name: &str, recorded: LedgerEntry) -> Result<(), StorageError> {
        self.ledger.record(name, recorded)
    }

    /// Records that a log is about to be truncated to the state `to`.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn truncate(&mut self, name: &str, to: LedgerEntry) -> Result<(), StorageError> {
        self.ledger.truncate(name, to.end, to.digest)
    }

    /// Removes the entries for a log and its vote before they are deleted.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn remove(&mut self, name: &str) -> Result<(), StorageError> {
        self.ledger.remove(name)?;
        self.ledger.remove(&vote_of(name))?;
        self.ledger.sync()
    }

    /// Marks the ledger as valid for the current boot.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub(crate) fn record_boot(&mut self) -> Result<(), StorageError> {
        self.ledger.record_boot()
    }

    /// Syncs the ledger if any change must survive a power loss.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn sync(&mut self) -> Result<(), StorageError> {
        self.ledger.sync()
    }
}

fn vote_of(name: &str) -> String {
    format!("{name}{VOTE}")
}

/// Returns a log's name for `--accept-loss`. A Raft group uses its partition name.
fn accepted_as(name: &str) -> &str {
    match name {
        QUORUM => name,
        group => group
            .rsplit_once('.')
            .map_or(group, |(partition, _)| partition),
    }
}
