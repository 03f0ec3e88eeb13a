//! Distinguishes records that retention or compaction removed from records that were lost.
//!
//! The final read of a cleaned log is incomplete, so earlier reads fill in the rest. A record that
//! is in no final log counts as removed only if no other record took its offset, and either
//!
//! - it is below the log start offset, and old enough or far enough from the end for retention, or
//! - the topic is compacted, and a later record has the same key.
//!
//! Any retention limit counts that was in force while the record was stored. Where possible, its age and its
//! distance from the end are taken at the first read that showed the log start beyond it. On an existing
//! cluster, or if an offset was reused, those at the final read count instead.
//!
//! Source: Kafka's design documentation, "Log Compaction".

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::guarantees::{Scope, Settings};
use plimsoll_checkers_core::history::events::RecordsRemoved;
use plimsoll_checkers_core::history::{Cleanup, History, Op, Outcome, record_key};
use plimsoll_checkers_core::timeline::Topics;

use super::Partition;
use super::cleanup_bounds::{CleanupBounds, LogEnds, LogStartAdvance};
use super::records::{Absence, Read, Send, widen};

/// Brokers measure age by the wall clock, histories by a monotonic one.
const CLOCK_TOLERANCE_MS: u64 = 1000;

/// The most authoritative read of an offset. Fields are in order of precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct OffsetRead {
    is_final: bool,
    leader_epoch: i32,
    returned: u32,
    value: i64,
}

/// Returns whether a broker may take `age_ns` for at least `limit_ms`. `None` means no limit.
fn is_reached(limit_ms: Option<u64>, age_ns: u64) -> bool {
    limit_ms.is_some_and(|limit_ms| age_ns / 1_000_000 + CLOCK_TOLERANCE_MS >= limit_ms)
}

/// Returns whether retention may delete a record of this age.
fn may_delete(policy: &Cleanup, age_ns: u64) -> bool {
    policy.retention_records.is_some() || is_reached(policy.retention_ms, age_ns)
}

/// Returns the history position before which sends are old enough for `retention.ms` at `now_ns`. Each of
/// the `policies` has the latest time at which it was in force.
fn old_before(ops: &[Op], policies: &[(Cleanup, u64)], now_ns: u64) -> usize {
    let under = |(policy, until_ns): &(Cleanup, u64)| {
        ops.partition_point(|op| {
            let age_ns = now_ns.min(*until_ns).saturating_sub(op.time);
            op.time <= *until_ns && is_reached(policy.retention_ms, age_ns)
        })
    };
    policies.iter().map(under).max().unwrap_or(0)
}

impl Partition<'_> {
    /// Returns whether a replica may lack this record because of retention or compaction.
    pub(crate) fn is_removable(&self, offset: i64, value: i64) -> bool {
        let expired = |row: usize| self.cleanup.is_expired(offset, &self.sends[row]);
        self.cleanup.observed.contains(&value)
            || self.cleanup.is_superseded(offset, value)
            || self.send_of(value).is_some_and(expired)
    }

    /// Returns whether the state of the idempotent producer of `send` may have expired before it
    /// appended at `offset`, which it had done by `seen_ns` (KIP-854). The state also ends when
    /// retention deletes the producer's last record.
    pub(crate) fn may_have_forgotten(
        &self,
        history: &History,
        send: &Send,
        (offset, seen_ns): (i64, u64),
    ) -> bool {
        let settings = history
            .header()
            .and_then(|header| header.guarantees.settings.as_ref());
        if !settings.is_some_and(|settings| settings.idempotent) {
            return false;
        }
        let policy = &self.cleanup.policy;
        // Most runs are shorter than every limit, which saves the search of all sends below.
        if !is_reached(policy.producer_expiration_ms, seen_ns) && !may_delete(policy, seen_ns) {
            return false;
        }
        // Each raw client has a producer id of its own.
        let has_same_id = |other: &&Send| match send.producer {
            Some(_) => other.producer == send.producer,
            None => other.value == send.value,
        };
        // The first offset and the send time of each record that the producer had appended before.
        let earlier = self.sends.iter().filter(has_same_id).filter_map(|own| {
            let first = own.lowest_read_offset().or(own.offset)?;
            (first < offset).then(|| (first, history.ops()[own.invoke as usize].time))
        });
        let (last_offset, last_sent_ns) = earlier.fold((0, 0), |last, (first, sent_ns)| {
            (first.max(last.0), sent_ns.max(last.1))
        });
        let idle_ns = seen_ns.saturating_sub(last_sent_ns);
        if is_reached(policy.producer_expiration_ms, idle_ns) {
            return true;
        }
        may_delete(policy, idle_ns) && last_offset < self.log_start_bound((offset, send.value))
    }

    /// Returns an upper bound on the log start offset at the time when `record`, an offset and a
    /// value, was appended. The bound is the highest log start that any read reported up to the
    /// first read that returned the record.
    fn log_start_bound(&self, record: (i64, i64)) -> i64 {
        let first_seen = self
            .reads_with_log_start()
            .filter(|(read, _)| read.records.contains(&record))
            .map(|(read, _)| read.completion)
            .min();
        self.reads_with_log_start()
            .filter(|(read, _)| first_seen.is_none_or(|first| read.completion <= first))
            .fold(0, |highest, (_, log_start)| log_start.max(highest))
    }

    /// Returns the successful reads that reported a log start, with that offset.
    fn reads_with_log_start(&self) -> impl Iterator<Item = (&Read<'_>, i64)> {
        self.reads.iter().filter_map(|read| {
            let log_start = read.info?.log_start;
            (read.ok && log_start >= 0).then_some((read, log_start))
        })
    }

    /// Marks the records that the final read found to be deleted, compacted or overwritten. Only a
    /// history of the user's own clients has this information.
    pub(super) fn accept_removals(&mut self, removed: RecordsRemoved) {
        for (values, absence) in [
            (&removed.overwritten, Absence::Unexplained),
            (&removed.deleted, Absence::Expired),
            (&removed.compacted, Absence::Compacted),
        ] {
            for &value in values {
                let send = self.send_of(value).map(|row| &mut self.sends[row]);
                if let Some(send) = send.filter(|send| send.final_offsets.is_none()) {
                    send.absence = Some(absence);
                }
            }
        }
        self.cleanup.observed.extend(removed.deleted);
        self.cleanup.observed.extend(removed.compacted);
        self.cleanup.overwritten.extend(removed.overwritten);
    }

    /// Returns whether compaction can explain a consumer skipping this record.
    pub(crate) fn may_be_skipped(&self, offset: i64, value: i64) -> bool {
        let cleanup = &self.cleanup;
        // The superseding record may have been lost since, or never have been read.
        let successor_unknown = cleanup.reads_may_vanish || !self.has_final_log();
        cleanup.is_compacted() && (successor_unknown || self.is_removable(offset, value))
    }

    /// Decides why each record that is in no final log is absent.
    pub(super) fn account_for_cleanup(&mut self, history: &History, topics: &Topics) {
        let Some(cleanup) = self.cleanup_bounds(history, topics) else {
            return;
        };
        let nothing_removed = cleanup.log_start <= 0 && !cleanup.is_compacted();
        self.cleanup = cleanup;
        if nothing_removed || !self.has_final_log() {
            return;
        }
        let offset_reads = self.offset_reads();
        self.cleanup.newest = self.newest_by_key(&offset_reads);
        let missing = (0..self.sends.len()).filter(|&row| self.sends[row].final_offsets.is_none());
        let missing: Vec<usize> = missing.collect();
        let removed = self.restore_removed(&offset_reads);
        let (default_absence, mut free_offsets) = self.absence_without_offset();
        for row in missing {
            let send = &self.sends[row];
            self.sends[row].absence = match (removed.get(&row), send.offset) {
                (Some(&absence), _) => Some(absence),
                (None, Some(offset)) => Some(self.absence_of_ack(send, offset, &offset_reads)),
                (None, None) if send.read_offsets.is_some() => Some(Absence::Unexplained),
                (None, None)
                    if send.outcome == Outcome::Ok
                        && send.acks == Some(0)
                        && !self.cleanup.reads_may_vanish =>
                {
                    free_offsets -= 1;
                    Some(if free_offsets < 0 {
                        Absence::Unexplained
                    } else {
                        default_absence
                    })
                }
                (None, None) => (send.outcome == Outcome::Ok).then_some(default_absence),
            };
        }
    }

    fn cleanup_bounds(&self, history: &History, topics: &Topics) -> Option<CleanupBounds> {
        let header = history.header()?;
        let policy = header.topics.get(self.key)?.cleanup?;
        let ops = history.ops();
        let finals = || self.reads.iter().filter(|read| read.ok && read.is_final);
        let end_ns = finals()
            .map(|read| ops[read.completion as usize].time)
            .max();
        let policies = topics.cleanups(policy, self.key);
        let kept = policies
            .iter()
            .filter_map(|(policy, _)| policy.retention_records);
        let starts = finals().filter_map(|read| Some(read.info?.log_start));
        let last_rank = self.offsets.len().checked_sub(1);
        // Unlike `vanished-read`, this stays permitted under --strict.
        let offsets_reused = header
            .guarantees
            .permits(Anomaly::InconsistentOffsets, Scope::Any);
        let was_unclean = |settings: &Settings| {
            let weakest = topics.weakest(settings, self.key, (0, u64::MAX));
            weakest.unclean_elections && !settings.unclean_elections
        };
        let reads_may_vanish = offsets_reused.is_some()
            || header.guarantees.settings.as_ref().is_some_and(was_unclean);
        // The log start offsets of earlier reads are ignored in two cases. If an offset was
        // reused, such a read may have seen a log with other records. On an existing cluster, the
        // brokers' clocks may be ahead of ours, so that every deletion would look a little early.
        let mut advances = self.log_start_advances(ops, &policies);
        let has_other_log = || reads_may_vanish && self.has_reused_offset();
        if !advances.is_empty() && (header.external.is_some() || has_other_log()) {
            advances.clear();
        }
        Some(CleanupBounds {
            policy: Cleanup {
                retention_records: kept.min(),
                ..policy
            },
            log_start: starts.max().unwrap_or(0),
            old_before: old_before(ops, &policies, end_ns.unwrap_or(0)),
            advances,
            last_offset: last_rank.map_or(0, |rank| self.offsets.number(rank)),
            newest: BTreeMap::new(),
            reads_may_vanish,
            observed: BTreeSet::new(),
            overwritten: BTreeSet::new(),
        })
    }

    /// Returns whether two records were acknowledged or read at one offset.
    fn has_reused_offset(&self) -> bool {
        let sends = self.sends.iter();
        let acked = sends.filter_map(|send| Some((send.offset?, send.value)));
        let reads = self.reads.iter().filter(|read| read.ok);
        let mut records = acked.chain(reads.flat_map(|read| read.records.iter().copied()));
        let mut values = BTreeMap::new();
        records.any(|(offset, value)| *values.entry(offset).or_insert(value) != value)
    }

    /// Returns each advance of the log start that a consumer saw, in order.
    fn log_start_advances(&self, ops: &[Op], policies: &[(Cleanup, u64)]) -> Vec<LogStartAdvance> {
        let mut reads: Vec<_> = self
            .reads_with_log_start()
            .filter(|(read, log_start)| !read.is_final && *log_start > 0)
            .collect();
        reads.sort_by_key(|(read, _)| read.completion);
        let log_ends = LogEnds::new(&self.sends);
        let mut advances = Vec::new();
        let mut highest = 0;
        for (read, log_start) in reads {
            if log_start > highest {
                highest = log_start;
                advances.push(LogStartAdvance {
                    log_start,
                    seen: read.completion,
                    last_offset: log_ends.last_offset_at(read.completion),
                    old_before: old_before(ops, policies, ops[read.completion as usize].time),
                });
            }
        }
        advances
    }

    fn offset_reads(&self) -> BTreeMap<i64, OffsetRead> {
        let mut offset_reads = BTreeMap::new();
        for read in self.reads.iter().filter(|read| read.ok) {
            for &(offset, value) in read.records {
                let offset_read = OffsetRead {
                    is_final: read.is_final,
                    leader_epoch: read.info.map_or(-1, |info| info.leader_epoch),
                    returned: read.completion,
                    value,
                };
                let best = offset_reads.entry(offset).or_insert(offset_read);
                *best = offset_read.max(*best);
            }
        }
        offset_reads
    }

    fn newest_by_key(&self, offset_reads: &BTreeMap<i64, OffsetRead>) -> BTreeMap<i64, i64> {
        let Some(keys) = self.cleanup.policy.compacted_keys else {
            return BTreeMap::new();
        };
        let mut newest = BTreeMap::new();
        for (&offset, offset_read) in offset_reads.iter().filter(|(_, seen)| seen.is_final) {
            newest.insert(record_key(offset_read.value, keys), offset);
        }
        newest
    }

    /// Puts records that were read and then removed back into the known log, so that the order and
    /// skip checks cover them. Returns what removed them, by row.
    fn restore_removed(
        &mut self,
        offset_reads: &BTreeMap<i64, OffsetRead>,
    ) -> BTreeMap<usize, Absence> {
        let mut removed = BTreeMap::new();
        for (&offset, offset_read) in offset_reads {
            let (Some(row), Some(rank)) =
                (self.send_of(offset_read.value), self.offsets.rank(offset))
            else {
                continue;
            };
            let absence = self.absence_at(&self.sends[row], offset);
            if absence == Absence::Unexplained || self.known[rank].is_some() {
                continue;
            }
            removed.insert(row, absence);
            if !self.cleanup.reads_may_vanish {
                self.known[rank] = Some(offset_read.value);
                widen(&mut self.sends[row].final_offsets, offset);
            }
        }
        removed
    }

    fn absence_at(&self, send: &Send, offset: i64) -> Absence {
        // Replicas expire segments independently. If any final log still covers the offset,
        // retention does not explain the absence, unless the topic is also compacted.
        let is_expected = !self.cleanup.is_compacted()
            && send.final_offsets.is_none()
            && self.complete_finals().any(|log| log.covers(offset));
        if self.cleanup.is_expired(offset, send) && !is_expected {
            Absence::Expired
        } else if self.cleanup.is_superseded(offset, send.value) {
            Absence::Compacted
        } else {
            Absence::Unexplained
        }
    }

    /// Cleanup never reuses an offset, so another record at the acknowledged one proves a loss.
    fn absence_of_ack(
        &self,
        send: &Send,
        offset: i64,
        offset_reads: &BTreeMap<i64, OffsetRead>,
    ) -> Absence {
        let displaces = |other: &OffsetRead| {
            let may_be_the_lost_one = self.cleanup.reads_may_vanish && other.returned < send.invoke;
            other.value != send.value && !may_be_the_lost_one
        };
        if offset_reads.get(&offset).is_some_and(displaces) {
            Absence::Unexplained
        } else {
            self.absence_at(send, offset)
        }
    }

    /// A record that was neither read nor given an offset (acks=0) can have been removed only from
    /// an offset whose record is unknown. Also returns the number of such offsets.
    fn absence_without_offset(&self) -> (Absence, i64) {
        let barrier = self.barrier.map_or(0, |barrier| barrier.offset);
        let read = self.reads.iter().flat_map(|read| read.records);
        let acked = self.sends.iter().filter_map(|send| send.offset);
        let observed = read.map(|&(offset, _)| offset).chain(acked);
        let observed: BTreeSet<i64> = observed.collect();
        let CleanupBounds { policy, .. } = self.cleanup;
        let expires = self.cleanup.old_before > 0 || policy.retention_records.is_some();
        let free_offsets = barrier.max(0) - observed.range(0..barrier.max(0)).count() as i64;
        let absence = match (0..barrier).find(|offset| !observed.contains(offset)) {
            Some(offset) if expires && offset < self.cleanup.log_start => Absence::Expired,
            Some(_) if policy.compacted_keys.is_some() => Absence::Compacted,
            _ => Absence::Unexplained,
        };
        (absence, free_offsets)
    }
}
