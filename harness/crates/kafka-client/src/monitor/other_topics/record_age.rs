//! Bounds the age of a record by the watch's own clock, whatever timestamp its producer gave it.

/// How often a new mark is kept.
const MARK_INTERVAL_NS: u64 = 30_000_000_000;

/// Some earlier high watermarks of a partition. A record at or above one was committed after its time.
#[derive(Debug, Default)]
pub(super) struct RecordAges {
    /// The first mark and the last two, in order.
    marks: Vec<Mark>,
}

#[derive(Debug)]
struct Mark {
    high_watermark: i64,
    time_ns: u64,
}

impl RecordAges {
    /// Adds a high watermark that was read after `time_ns`.
    pub fn observe(&mut self, high_watermark: i64, time_ns: u64) {
        let last = self.marks.last();
        if last.is_some_and(|last| time_ns < last.time_ns + MARK_INTERVAL_NS) {
            return;
        }
        if self.marks.len() == 3 {
            self.marks.remove(1);
        }
        self.marks.push(Mark {
            high_watermark,
            time_ns,
        });
    }

    /// Returns the greatest age that the record at `offset` can have, unless it is older than the watch.
    pub fn age_ns_max(&self, offset: i64, now_ns: u64) -> Option<u64> {
        let mut newest_first = self.marks.iter().rev();
        let mark = newest_first.find(|mark| mark.high_watermark <= offset)?;
        Some(now_ns.saturating_sub(mark.time_ns))
    }
}
