//! Storage for Raft-replicated partitions. Each Raft group has a directory with its log, term and
//! vote.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use bytes::Bytes;

use super::quorum_log::QuorumLog;
use super::votes::RaftLedger;
use super::{IoContext, StorageError, layout, meta, sync_dir};
use crate::core::ids::{ReplicaId, TopicId};
use crate::core::io::MetaKey;
use crate::core::node::RecoveredGroup;
use crate::core::raft::log::RaftLog;

/// Maximum number of threads that save votes concurrently.
const SAVING_THREADS: usize = 32;

/// The logs of all Raft groups on this node.
#[derive(Debug)]
pub struct GroupLogs {
    dir: PathBuf,
    logs: BTreeMap<ReplicaId, QuorumLog>,
}

impl GroupLogs {
    /// Recovers all groups, and adds a message to `notes` for each repair.
    ///
    /// # Errors
    /// Fails on an I/O error, or if a log or vote is corrupt or missing.
    pub fn open(
        data_dir: &Path,
        votes: &mut RaftLedger,
        notes: &mut Vec<String>,
    ) -> Result<(Self, BTreeMap<ReplicaId, RecoveredGroup>), StorageError> {
        let dir = data_dir.join("groups");
        std::fs::create_dir_all(&dir).context("create", &dir)?;
        let mut groups = Self {
            dir,
            logs: BTreeMap::new(),
        };
        let mut recovered = BTreeMap::new();
        let mut names: BTreeSet<String> = votes.groups();
        for entry in std::fs::read_dir(&groups.dir).context("list", &groups.dir)? {
            let path = entry.context("list", &groups.dir)?.path();
            match path.file_name().and_then(|name| name.to_str()) {
                Some(name) if parse_name(name).is_some() => _ = names.insert(name.to_owned()),
                _ => notes.push(format!(
                    "ignoring {}: not a Raft group directory",
                    path.display()
                )),
            }
        }
        for name in names {
            let Some(group) = parse_name(&name) else {
                continue;
            };
            let path = groups.dir.join(&name);
            let (on_disk, log) = QuorumLog::open_expecting(&path, &votes.expected(&name), notes)?;
            let hard_state = votes.hard_state(&path, &name, last_term(&log))?;
            votes.record(&name, on_disk.ledger_entry())?;
            recovered.insert(group.clone(), RecoveredGroup { hard_state, log });
            groups.logs.insert(group, on_disk);
        }
        Ok((groups, recovered))
    }

    fn dir_of(&self, group: &ReplicaId) -> PathBuf {
        self.dir.join(name_of(group))
    }

    /// Returns a group's log, creating it if necessary.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn log(&mut self, group: &ReplicaId) -> Result<&mut QuorumLog, StorageError> {
        let created = match self.logs.remove(group) {
            Some(log) => log,
            None => {
                let dir = self.dir_of(group);
                std::fs::create_dir_all(&dir).context("create", &dir)?;
                sync_dir(&self.dir)?;
                QuorumLog::open(&dir)?.0
            }
        };
        Ok(self.logs.entry(group.clone()).or_insert(created))
    }

    /// Returns a group's log if it exists.
    pub fn get_mut(&mut self, group: &ReplicaId) -> Option<&mut QuorumLog> {
        self.logs.get_mut(group)
    }

    /// Saves terms and votes durably.
    ///
    /// Hundreds of groups can hold elections at once. The writes run in parallel so that the file
    /// system can combine their syncs.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub(crate) fn save_votes(
        &mut self,
        votes: &BTreeMap<ReplicaId, Bytes>,
    ) -> Result<(), StorageError> {
        let all: Vec<(&ReplicaId, &Bytes)> = votes.iter().collect();
        let each = all.len().div_ceil(SAVING_THREADS).max(1);
        let save = |part: &[(&ReplicaId, &Bytes)]| -> Result<Vec<_>, StorageError> {
            part.iter()
                .map(|(group, vote)| self.save_vote(group, vote))
                .collect()
        };
        let parts: Vec<_> = std::thread::scope(|scope| {
            let save = &save;
            let threads = all.chunks(each).map(|part| scope.spawn(move || save(part)));
            let threads: Vec<_> = threads.collect();
            threads.into_iter().map(|thread| thread.join()).collect()
        });
        let mut has_created = false;
        for part in parts {
            let result = part.map_err(|_| std::io::Error::other("a thread has panicked"));
            for (group, log) in result
                .context("save votes in", &self.dir)??
                .into_iter()
                .flatten()
            {
                self.logs.insert(group, log);
                has_created = true;
            }
        }
        if has_created {
            sync_dir(&self.dir)
        } else {
            Ok(())
        }
    }

    /// Saves one vote. Returns the group's log if it had to be created.
    fn save_vote(
        &self,
        group: &ReplicaId,
        vote: &[u8],
    ) -> Result<Option<(ReplicaId, QuorumLog)>, StorageError> {
        let dir = self.dir_of(group);
        let mut created = None;
        if !self.logs.contains_key(group) {
            std::fs::create_dir_all(&dir).context("create", &dir)?;
            created = Some((group.clone(), QuorumLog::open(&dir)?.0));
        }
        meta::save(&dir, &name_of(group), MetaKey::HardState, vote)?;
        Ok(created)
    }

    /// Deletes a group's directory.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn remove(&mut self, group: &ReplicaId) -> Result<(), StorageError> {
        self.logs.remove(group);
        let dir = self.dir_of(group);
        match std::fs::remove_dir_all(&dir) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                Err(error).context("remove", &dir)
            }
            _ => Ok(()),
        }
    }
}

/// Returns the term of the last entry, or `None` if the log is empty.
pub(super) fn last_term(log: &RaftLog) -> Option<u64> {
    (log.last_index() > 0).then(|| log.last_term())
}

/// Returns the name of a group's directory.
pub(super) fn name_of(group: &ReplicaId) -> String {
    let ReplicaId { tp, topic_id } = group;
    format!("{tp}.{topic_id:032x}")
}

/// Parses a directory name. Only the exact format of [`name_of`] is accepted.
fn parse_name(name: &str) -> Option<ReplicaId> {
    let (tp, id) = name.rsplit_once('.')?;
    let group = ReplicaId {
        tp: layout::parse_name(tp)?,
        topic_id: TopicId::from_str_radix(id, 16).ok()?,
    };
    (name_of(&group) == name).then_some(group)
}

#[cfg(test)]
mod tests {
    use bytes::{Bytes, BytesMut};

    use super::*;
    use crate::core::ids::TopicPartition;
    use crate::core::messages::peer::Entry;
    use crate::core::raft::HardState;
    use crate::core::raft::log::encode_frame;

    #[test]
    fn recovers_logs_and_votes_except_for_removed_groups() {
        let dir = tempfile::tempdir().unwrap();
        let group = |topic: &str| ReplicaId {
            tp: TopicPartition::new(topic, 3),
            topic_id: 77,
        };
        let open = || {
            let accepted_loss = crate::storage::votes::AcceptedLoss::default();
            let mut votes = RaftLedger::open(dir.path(), accepted_loss, &mut Vec::new()).unwrap();
            GroupLogs::open(dir.path(), &mut votes, &mut Vec::new()).unwrap()
        };
        let (mut groups, _) = open();
        let data = Bytes::from_static(b"batch");
        let mut frame = BytesMut::new();
        encode_frame(1, &Entry { term: 2, data }, &mut frame);
        let vote = HardState {
            term: 2,
            voted_for: Some(1),
            ..HardState::default()
        };
        for topic in ["a.b-c", "gone"] {
            groups.log(&group(topic)).unwrap().append(&frame).unwrap();
            let bytes = postcard::to_stdvec(&vote).unwrap();
            let votes = BTreeMap::from([(group(topic), bytes.into())]);
            groups.save_votes(&votes).unwrap();
        }
        groups.remove(&group("gone")).unwrap();
        let (_, recovered) = open();
        assert_eq!(recovered.keys().collect::<Vec<_>>(), [&group("a.b-c")]);
        let found = &recovered[&group("a.b-c")];
        assert_eq!((found.hard_state, found.log.last_index()), (vote, 1));
    }
}
