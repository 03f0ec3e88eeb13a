//! The `producer-order` check of one partition, in bounded memory.
//!
//! Offsets become known in any order, from acknowledgments and from reads. Each producer's recent
//! records are kept sorted by hand-over, so a new one is compared only with its two neighbors.

use super::partition::Trouble;
use crate::anomalies::producer_order;

/// At least this many recent records are kept per producer.
const WINDOW: usize = 1024;

/// When a record was handed to which producer instance.
#[derive(Debug, Clone, Copy)]
pub(super) struct HandOver {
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

/// Recent records by producer instance.
#[derive(Default)]
pub(super) struct ProducerOrder(Vec<Window>);

impl ProducerOrder {
    /// Checks a record whose offset has just become known. `acked` is whether it is known to have
    /// been acknowledged.
    #[inline]
    pub(super) fn place(
        &mut self,
        hand_over: Option<HandOver>,
        (offset, value): (i64, i64),
        acked: bool,
    ) -> Result<(), Trouble> {
        let Some(HandOver { producer, stamp }) = hand_over else {
            return Ok(());
        };
        let producer = usize::from(producer);
        if producer >= self.0.len() {
            self.0.resize_with(producer + 1, Window::default);
        }
        self.0[producer].insert(Record {
            stamp,
            offset,
            value,
            acked,
        })
    }
}

impl Window {
    #[inline]
    fn insert(&mut self, record: Record) -> Result<(), Trouble> {
        let previous = self
            .records
            .iter()
            .rposition(|other| other.stamp < record.stamp);
        match previous {
            Some(previous) => in_order(&self.records[previous], &record)?,
            None if self.is_trimmed => {
                return Err(Trouble::Beyond(
                    "a record whose offset became known long after it was sent",
                ));
            }
            None => {}
        }
        let at = previous.map_or(0, |previous| previous + 1);
        if let Some(next) = self.records.get(at) {
            in_order(&record, next)?;
        }
        self.records.insert(at, record);
        if self.records.len() == 2 * WINDOW {
            self.records.drain(..WINDOW);
            self.is_trimmed = true;
        }
        Ok(())
    }
}

#[inline]
fn in_order(earlier: &Record, later: &Record) -> Result<(), Trouble> {
    if earlier.offset < later.offset {
        Ok(())
    } else if earlier.acked {
        Err(Trouble::Anomaly(
            producer_order::NAME,
            earlier.offset,
            earlier.value,
        ))
    } else {
        // This may be permitted, so it must not stop a run.
        Err(Trouble::Beyond(
            "a record that was overtaken and may not be acknowledged",
        ))
    }
}
