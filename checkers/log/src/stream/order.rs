//! The `producer-order` check of one partition, in bounded memory.
//!
//! Offsets become known in any order, from acknowledgments and from reads. Each producer's recent
//! records are kept in submission order, so a new one is compared only with its two neighbors.

use std::collections::BTreeSet;

use plimsoll_checkers_core::finding::Anomaly;

use super::escalation::Escalation;

/// At least this many recent records are kept per producer.
const WINDOW: usize = 1024;

/// The submission of a record to a producer instance.
#[derive(Debug, Clone, Copy)]
pub(super) struct Submission {
    pub producer: u16,
    /// The stream's event count at the time.
    pub stamp: u64,
}

#[derive(Clone, Copy)]
struct Record {
    stamp: u64,
    offset: i64,
    value: i64,
    acked: bool,
}

#[derive(Default)]
struct Window {
    records: Vec<Record>,
    is_trimmed: bool,
}

/// The state of the check.
#[derive(Default)]
pub(super) struct ProducerOrder {
    /// Recent records by producer instance.
    windows: Vec<Window>,
    /// Values that were overtaken but not yet acknowledged. Until then they must not stop a run.
    overtaken: BTreeSet<i64>,
}

impl ProducerOrder {
    /// Checks a record whose offset has just become known, from its acknowledgment or from a read.
    #[inline]
    pub(super) fn insert(
        &mut self,
        submission: Option<Submission>,
        (offset, value): (i64, i64),
        acked: bool,
    ) -> Result<(), Escalation> {
        let Some(Submission { producer, stamp }) = submission else {
            return Ok(());
        };
        let producer = usize::from(producer);
        if producer >= self.windows.len() {
            self.windows.resize_with(producer + 1, Window::default);
        }
        let record = Record {
            stamp,
            offset,
            value,
            acked,
        };
        match self.windows[producer].insert(record)? {
            Some(earlier) if earlier.acked => {
                return Err(Escalation::Anomaly(
                    Anomaly::ProducerOrder,
                    earlier.offset,
                    earlier.value,
                ));
            }
            Some(earlier) => _ = self.overtaken.insert(earlier.value),
            None => {}
        }
        Ok(())
    }

    /// Checks the acknowledgment of a record that a read has already returned at `offset`.
    #[inline]
    pub(super) fn acknowledge(&self, offset: i64, value: i64) -> Result<(), Escalation> {
        if self.overtaken.contains(&value) {
            Err(Escalation::Anomaly(Anomaly::ProducerOrder, offset, value))
        } else {
            Ok(())
        }
    }

    /// Leaves overtaken records that were never acknowledged to the whole-history checker.
    pub(super) fn finish(&self) -> Result<(), Escalation> {
        if self.overtaken.is_empty() {
            Ok(())
        } else {
            Err(Escalation::Unsupported(
                "unacknowledged records that were overtaken",
            ))
        }
    }
}

impl Window {
    /// Adds `record`. If it is out of order with a neighbor, returns the one that was overtaken.
    #[inline]
    fn insert(&mut self, record: Record) -> Result<Option<Record>, Escalation> {
        let records = &mut self.records;
        let at = match records.iter().rposition(|other| other.stamp < record.stamp) {
            Some(previous) if records[previous].offset > record.offset => {
                return Ok(Some(records[previous]));
            }
            Some(previous) => previous + 1,
            None if self.is_trimmed => {
                return Err(Escalation::Unsupported(
                    "a record whose offset became known long after it was sent",
                ));
            }
            None => 0,
        };
        if records
            .get(at)
            .is_some_and(|next| next.offset < record.offset)
        {
            return Ok(Some(record));
        }
        records.insert(at, record);
        if records.len() == 2 * WINDOW {
            records.drain(..WINDOW);
            self.is_trimmed = true;
        }
        Ok(None)
    }
}
