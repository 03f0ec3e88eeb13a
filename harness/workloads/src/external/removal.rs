//! Tells the records that a topic drops by design from those that it lost.
//!
//! Cleanup never reuses an offset, so a record whose offset went to another one was not removed.
//!
//! Source: Kafka's design documentation, "Log Compaction", and KIP-107.

use std::collections::HashMap;

use plimsoll_checkers::history::events::RecordsRemoved;

use super::traffic::Fingerprint;

/// One copy of a record that a client takes for written, or that a replica has.
pub(super) struct Written {
    pub number: i64,
    /// `None` for a record that was sent with `acks=0`, and that no replica has.
    pub offset: Option<i64>,
    pub fingerprint: Fingerprint,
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
        replicas.all(|it| i64::try_from(it.len()) == Ok(self.end))
    }

    /// Returns the `written` records that some replica lacks by design.
    pub fn removed(&self, key: String, written: &[Written]) -> RecordsRemoved {
        let placed = written
            .iter()
            .filter_map(|it| Some((it.offset?, it.fingerprint)));
        let stored = self.replicas.iter().flat_map(|it| it.iter().copied());
        let (mut newest, mut occupants) = (HashMap::new(), HashMap::new());
        for (offset, record) in placed.chain(stored) {
            let last = newest.entry(record.key).or_insert(offset);
            *last = offset.max(*last);
            // `None` marks an offset that two records claim.
            let occupant = occupants.entry(offset).or_insert(Some(record));
            *occupant = occupant.filter(|it| *it == record);
        }
        let mut last_sent = HashMap::new();
        for it in written {
            let last = last_sent.entry(it.fingerprint.key).or_insert(it.number);
            *last = it.number.max(*last);
        }
        let kept = written.iter().filter(|it| it.offset >= Some(self.start));
        let first_kept = kept.map(|it| it.number).min();
        let mut removed = RecordsRemoved {
            key,
            ..RecordsRemoved::default()
        };
        for it in written {
            if it.offset.is_some_and(|at| occupants[&at].is_none()) {
                continue;
            }
            let key = it.fingerprint.key;
            // Without an offset, only the order of the sends can place a record.
            let (is_deleted, has_successor) = match it.offset {
                Some(at) => (at < self.start, newest[&key] > at),
                None => (
                    self.start > 0 && first_kept.is_none_or(|first| it.number < first),
                    last_sent[&key] > it.number,
                ),
            };
            let is_obsolete = has_successor || it.fingerprint.needs_no_successor;
            if is_deleted {
                removed.deleted.insert(it.number);
            } else if self.is_compacted && is_obsolete && it.offset.is_none_or(|at| self.skips(at))
            {
                removed.compacted.insert(it.number);
            }
        }
        removed
    }

    /// Returns whether some replica has no record at `offset`, although its log goes further.
    fn skips(&self, offset: i64) -> bool {
        let mut replicas = self.replicas.iter();
        offset < self.end
            && replicas.any(|log| log.binary_search_by_key(&offset, |it| it.0).is_err())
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

    /// Returns the numbers of the deleted and the compacted records, which count from 0. An offset
    /// of -1 is unknown.
    fn removed(logs: &FinalLogs<'_>, acknowledged: &[(i64, Fingerprint)]) -> [Vec<i64>; 2] {
        let written = acknowledged.iter().zip(0..).map(|(it, number)| Written {
            number,
            offset: Some(it.0).filter(|at| *at >= 0),
            fingerprint: it.1,
        });
        let removed = logs.removed(String::new(), &Vec::from_iter(written));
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
            assert!(removed(&logs, &all).concat().is_empty());
        }
    }
}
