//! An in-memory disk. Written data survives a process crash, and synced data survives a power loss.

mod corruption;
mod group;
mod log;

use std::collections::BTreeMap;

use bytes::Bytes;

pub use self::corruption::Corruption;
use self::group::{Group, append_entries};
pub use self::log::Log;
use crate::core::ids::{ReplicaId, TopicId, TopicPartition};
use crate::core::io::{IoResult, LogId, MetaKey, Op};
use crate::core::messages::peer::Entry;
use crate::core::node::{RecoveredGroup, RecoveredState};

/// The kind of crash, which determines how much data survives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// A process crash. All written data survives.
    Process,
    /// A power loss. Synced data survives, and possibly a prefix of the unsynced data.
    Power,
    /// The data disk is wiped. Metadata survives, because it is modeled as a separate disk.
    Records,
}

/// An injected disk error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// `EIO`: all writes fail.
    Io,
    /// `ENOSPC`: writes that need more space fail.
    Full,
}

/// The disk of one node.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// The partition logs.
    pub logs: BTreeMap<TopicPartition, Log>,
    entries: Vec<Entry>,
    groups: BTreeMap<ReplicaId, Group>,
    metas: BTreeMap<MetaKey, Bytes>,
    /// Whether the metadata log has lost entries that this node acknowledged.
    is_metadata_log_damaged: bool,
    /// The currently injected error.
    pub(super) failure: Option<Failure>,
}

impl Disk {
    /// Executes a storage operation. Invalid operations fail, as they do in real storage.
    pub fn execute(&mut self, op: Op) -> IoResult {
        match self.failure {
            Some(failure) if needs_space(&op) || (failure == Failure::Io && writes(&op)) => {
                IoResult::Failed(format!("disk write failed ({failure:?})"))
            }
            _ => self.try_execute(op).unwrap_or_else(IoResult::Failed),
        }
    }

    /// Flips one bit in a log with at least two batches, and returns its partition.
    pub(super) fn flip_bit(&mut self, random: u64) -> Option<TopicPartition> {
        let count = self.logs.len().max(1);
        let first = usize::try_from(random % count as u64).unwrap_or(0);
        let names: Vec<TopicPartition> = self.logs.keys().cloned().collect();
        let mut from_there = names.into_iter().cycle().skip(first).take(count);
        from_there.find(|name| {
            let log = self.logs.get_mut(name);
            log.is_some_and(|log| log.flip_bit(random / 7))
        })
    }

    fn try_execute(&mut self, op: Op) -> Result<IoResult, String> {
        Ok(match op {
            Op::Append {
                log: LogId::Quorum,
                at,
                bytes,
                ..
            } => {
                append_entries(&mut self.entries, at, &bytes)?;
                IoResult::Synced
            }
            Op::Append {
                log: LogId::Group(group),
                at,
                bytes,
                sync,
                ..
            } => self
                .groups
                .entry(group)
                .or_default()
                .append(at, &bytes, sync)?,
            Op::Append {
                log: LogId::Partition(tp),
                at,
                bytes,
                sync,
                segments,
            } => {
                let log = self.log(tp);
                log.append(at, &bytes, segments)?;
                if sync {
                    log.sync();
                    IoResult::Synced
                } else {
                    IoResult::Written
                }
            }
            Op::Truncate {
                log: LogId::Quorum,
                to,
                ..
            } => {
                let kept = usize::try_from(to - 1).map_err(|error| error.to_string())?;
                self.entries.truncate(kept);
                IoResult::Truncated {
                    producers: None,
                    is_complete: true,
                }
            }
            Op::Truncate {
                log: LogId::Group(group),
                to,
                ..
            } => self.groups.entry(group).or_default().truncate(to)?,
            Op::Truncate {
                log: LogId::Partition(tp),
                to,
                rebuild_producers,
            } => {
                let log = self.log(tp);
                let is_complete = log.truncate(to)?;
                IoResult::Truncated {
                    producers: rebuild_producers.then(|| log.producers()),
                    is_complete,
                }
            }
            Op::Read {
                log,
                reader: _,
                from,
                max_bytes,
                min_one_batch,
                end,
                generation,
            } => {
                let log = self.log(log);
                if log.generation() == generation {
                    IoResult::Read(log.read(from, end, max_bytes, min_one_batch))
                } else {
                    IoResult::Stale
                }
            }
            Op::ReadEntries {
                group,
                from,
                max_bytes,
            } => match self.groups.get(&group) {
                Some(group) => group.read(from, max_bytes),
                None => IoResult::Stale,
            },
            Op::FindTime { log, search } => {
                let log = self.log(log);
                if log.generation() == search.generation {
                    IoResult::FoundTime(log.find_time(&search))
                } else {
                    IoResult::Stale
                }
            }
            Op::Restart { log, at } => {
                self.log(log).restart(at);
                IoResult::Truncated {
                    producers: None,
                    is_complete: true,
                }
            }
            Op::Clean { log, plan } => {
                let log = self.log(log);
                log.clean(&plan);
                IoResult::Cleaned { start: log.start }
            }
            Op::Create { log, topic_id } => {
                self.logs.insert(log, Log::new(topic_id));
                IoResult::Synced
            }
            Op::Delete { log } | Op::Quarantine { log } => {
                self.logs.remove(&log);
                IoResult::Synced
            }
            Op::SaveDamage { log, damage } => {
                self.log(log).damage = damage;
                IoResult::Synced
            }
            Op::LogSizes => IoResult::LogSizes {
                path: "memory".to_owned(),
                sizes: self.sizes(),
            },
            Op::SyncLogs => {
                self.logs.values_mut().for_each(Log::sync);
                IoResult::Synced
            }
            Op::SaveMeta { key, bytes } => {
                self.metas.insert(key, bytes);
                IoResult::Synced
            }
            Op::SaveVote { group, bytes } => {
                self.groups.entry(group).or_default().vote = bytes;
                IoResult::Synced
            }
            Op::DeleteGroup { group } => {
                self.groups.remove(&group);
                IoResult::Synced
            }
        })
    }

    fn log(&mut self, tp: TopicPartition) -> &mut Log {
        self.logs.entry(tp).or_default()
    }

    fn sizes(&self) -> BTreeMap<TopicPartition, u64> {
        let each = self.logs.iter();
        each.map(|(tp, log)| (tp.clone(), log.bytes())).collect()
    }

    /// Recovers the disk at node startup. `random` determines how much unsynced data survives.
    pub(crate) fn recover(&mut self, loss: Loss, random: u64) -> RecoveredState {
        if loss == Loss::Records {
            self.logs.values_mut().for_each(|log| log.lose_from(0));
            self.metas.remove(&MetaKey::HighWatermarks);
        }
        let marks: Vec<(TopicPartition, TopicId, i64)> = self.meta(MetaKey::HighWatermarks);
        let mark_of = |tp: &TopicPartition, topic_id| {
            let mut marks = marks.iter();
            let found = marks.find(|(owner, id, _)| owner == tp && *id == topic_id);
            found.map_or(0, |(_, _, mark)| *mark)
        };
        let mut logs = BTreeMap::new();
        for ((tp, log), nth) in self.logs.iter_mut().zip(0..) {
            if loss == Loss::Power {
                log.lose_unsynced(random.rotate_left(nth * 7));
            }
            logs.insert(tp.clone(), log.recover(|topic_id| mark_of(tp, topic_id)));
        }
        RecoveredState {
            hard_state: self.meta(MetaKey::HardState),
            entries: self.entries.clone(),
            groups: self.recover_groups(loss),
            logs,
            clean_epoch: self.meta(MetaKey::CleanShutdown),
            cluster: self.meta(MetaKey::Cluster),
        }
    }

    /// Recovers the partition Raft logs. Like the metadata log, they survive [`Loss::Records`].
    fn recover_groups(&mut self, loss: Loss) -> BTreeMap<ReplicaId, RecoveredGroup> {
        let each = self.groups.iter_mut();
        each.map(|(id, group)| (id.clone(), group.recover(loss)))
            .collect()
    }

    fn meta<T: Default + serde::de::DeserializeOwned>(&self, key: MetaKey) -> T {
        let bytes = self.metas.get(&key);
        let value = bytes.and_then(|bytes| postcard::from_bytes(bytes).ok());
        value.unwrap_or_default()
    }
}

/// Returns whether an operation needs free disk space.
fn needs_space(op: &Op) -> bool {
    matches!(
        op,
        Op::Append { .. } | Op::Create { .. } | Op::SaveMeta { .. } | Op::SaveVote { .. }
    )
}

fn writes(op: &Op) -> bool {
    let reads = matches!(
        op,
        Op::Read { .. } | Op::ReadEntries { .. } | Op::FindTime { .. } | Op::LogSizes
    );
    !reads
}
