//! Tells the records that a topic drops by design from those that it lost.
//!
//! Cleanup never reuses an offset, so a record whose offset went to another one was lost, even if
//! that one has been removed since.
//!
//! Source: Kafka's design documentation, "Log Compaction", and KIP-107.

use std::collections::HashMap;

use plimsoll_checkers::history::events::RecordsRemoved;
use plimsoll_proxy::request_log::fingerprint::Fingerprint;

/// One copy of a record that a client considers written, or that a replica has.
pub(super) struct Written {
    pub number: i64,
    /// `None` for a record that was sent with `acks=0`, and that no replica has.
    pub offset: Option<i64>,
    pub fingerprint: Fingerprint,
    /// Whether it was sent with `acks=all`.
    pub is_replicated: bool,
}

/// The final logs of a partition's replicas.
pub(super) struct FinalLogs<'a> {
    pub start: i64,
    pub end: i64,
    pub is_compacted: bool,
    /// Each in the order of its offsets.
    pub replicas: Vec<&'a [(i64, Fingerprint)]>,
}

impl FinalLogs<'_> {
    /// Returns whether every replica has every offset from 0 to the end.
    pub fn are_complete(&self) -> bool {
        let mut replicas = self.replicas.iter();
        replicas.all(|replica| i64::try_from(replica.len()) == Ok(self.end))
    }

    /// Returns the `written` records that some replica lacks by design, and those that were overwritten.
    pub fn removed(&self, key: String, written: &[Written]) -> RecordsRemoved {
        let position = |record: &Written| Some((record.offset?, record.fingerprint));
        let stored = || {
            self.replicas
                .iter()
                .flat_map(|replica| replica.iter().copied())
        };
        let mut newest = HashMap::new();
        for (offset, record) in written.iter().filter_map(position).chain(stored()) {
            let last = newest.entry(record.key).or_insert(offset);
            *last = offset.max(*last);
        }
        let mut last_sent = HashMap::new();
        for record in written {
            let last = last_sent
                .entry(record.fingerprint.key)
                .or_insert(record.number);
            *last = record.number.max(*last);
        }
        let kept = written
            .iter()
            .filter(|record| record.offset >= Some(self.start));
        let first_kept = kept.map(|record| record.number).min();
        // A record without an offset counts as deleted if the log start has moved and the record
        // was sent before every record that is still at or above the log start.
        let is_deleted = |record: &Written| match record.offset {
            Some(at) => at < self.start,
            None => self.start > 0 && first_kept.is_none_or(|first| record.number < first),
        };
        let is_compacted = |record: &Written| {
            let (key, is_obsolete) = (
                record.fingerprint.key,
                record.fingerprint.needs_no_successor,
            );
            self.is_compacted
                && match record.offset {
                    Some(at) => (is_obsolete || newest[&key] > at) && self.skips(at),
                    None => is_obsolete || last_sent[&key] > record.number,
                }
        };
        // Several records can claim the same offset. The record that a replica has at that offset
        // wins. Otherwise, prefer a record that retention or compaction may have removed, and then
        // one that was sent with `acks=all`, because its loss would be a violation.
        let mut claims = Vec::from_iter(written);
        claims.sort_by_key(|&record| {
            (
                is_deleted(record) || is_compacted(record),
                record.is_replicated,
                record.number,
            )
        });
        let claims = claims.into_iter().filter_map(position);
        let owners: HashMap<_, _> = claims.chain(stored()).collect();
        let mut removed = RecordsRemoved {
            key,
            ..RecordsRemoved::default()
        };
        for record in written {
            if record
                .offset
                .is_some_and(|at| owners[&at] != record.fingerprint)
            {
                removed.overwritten.insert(record.number);
            } else if is_deleted(record) {
                removed.deleted.insert(record.number);
            } else if is_compacted(record) {
                removed.compacted.insert(record.number);
            }
        }
        removed
    }

    /// Returns whether some replica has no record at `offset`, although its log goes further.
    fn skips(&self, offset: i64) -> bool {
        let mut replicas = self.replicas.iter();
        offset < self.end
            && replicas.any(|log| {
                log.binary_search_by_key(&offset, |(offset, _)| *offset)
                    .is_err()
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(key: u64, contents: u64) -> Fingerprint {
        Fingerprint {
            key,
            contents,
            ..Fingerprint::default()
        }
    }

    /// Numbers the records from 0. An offset of -1 is unknown.
    fn written(acknowledged: &[(i64, Fingerprint)]) -> Vec<Written> {
        let written = acknowledged.iter().zip(0..).map(|(ack, number)| Written {
            number,
            offset: Some(ack.0).filter(|at| *at >= 0),
            fingerprint: ack.1,
            is_replicated: false,
        });
        written.collect()
    }

    /// Returns the numbers of the deleted and the compacted records, none of which is overwritten.
    fn removed(logs: &FinalLogs<'_>, acknowledged: &[(i64, Fingerprint)]) -> [Vec<i64>; 2] {
        let removed = logs.removed(String::new(), &written(acknowledged));
        assert!(removed.overwritten.is_empty());
        [removed.deleted, removed.compacted].map(Vec::from_iter)
    }

    fn logs(start: i64, is_compacted: bool, log: &[(i64, Fingerprint)]) -> FinalLogs<'_> {
        FinalLogs {
            start,
            end: 3,
            is_compacted,
            replicas: vec![log],
        }
    }

    #[test]
    fn compaction_removes_only_records_that_have_a_successor() {
        let all = [(0, record(1, 1)), (1, record(2, 2)), (2, record(1, 3))];
        assert_eq!(removed(&logs(0, true, &all[2..]), &all), [vec![], vec![0]]);
        assert!(
            removed(&logs(0, false, &all[2..]), &all)
                .concat()
                .is_empty()
        );
        assert!(removed(&logs(0, true, &all), &all).concat().is_empty());
    }

    #[test]
    fn a_tombstone_needs_no_successor_unless_the_log_ends_before_it() {
        let tombstone = Fingerprint {
            needs_no_successor: true,
            ..record(1, 1)
        };
        let all = [(0, tombstone), (2, record(2, 2)), (3, tombstone)];
        assert_eq!(removed(&logs(0, true, &all[1..2]), &all), [vec![], vec![0]]);
    }

    #[test]
    fn records_below_the_log_start_were_deleted() {
        let all = [(0, record(1, 1)), (1, record(1, 2)), (2, record(1, 3))];
        assert_eq!(removed(&logs(1, false, &all[2..]), &all), [vec![0], vec![]]);
    }

    #[test]
    fn a_record_without_an_offset_was_removed_only_if_the_order_of_the_sends_allows_it() {
        let all = [(-1, record(1, 1)), (2, record(1, 2)), (-1, record(1, 3))];
        assert_eq!(removed(&logs(0, true, &all[1..2]), &all), [vec![], vec![0]]);
        assert_eq!(
            removed(&logs(2, false, &all[1..2]), &all),
            [vec![0], vec![]]
        );
    }

    #[test]
    fn an_overwritten_record_was_not_removed() {
        let all = [(0, record(1, 1)), (0, record(1, 2)), (2, record(1, 3))];
        for logs in [logs(2, false, &all[2..]), logs(0, true, &all[1..])] {
            let removed = logs.removed(String::new(), &written(&all));
            assert_eq!(removed.overwritten, [0].into());
            assert!(!removed.deleted.contains(&0) && removed.compacted.is_empty());
        }
    }

    #[test]
    fn a_compacted_offset_belonged_to_a_record_with_a_successor_or_else_with_acks_all() {
        for (key, is_replicated) in [(2, false), (1, true)] {
            let all = [(0, record(1, 1)), (0, record(key, 2)), (2, record(1, 3))];
            let mut written = written(&all);
            written[0].is_replicated = is_replicated;
            let removed = logs(0, true, &all[2..]).removed(String::new(), &written);
            assert_eq!(
                (removed.compacted, removed.overwritten),
                ([0].into(), [1].into())
            );
        }
    }
}
