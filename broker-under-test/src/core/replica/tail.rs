//! An in-memory cache of the most recent batches, which serves caught-up readers without disk I/O.
//!
//! The cache may contain batches that are not yet written or committed. Callers must bound their
//! reads accordingly.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};

use crate::record::batch::BatchHeader;

/// The batches of one append.
#[derive(Clone, Debug)]
struct Chunk {
    base: i64,
    /// The exclusive end offset.
    end: i64,
    bytes: Bytes,
}

/// A contiguous suffix of a log.
#[derive(Clone, Debug, Default)]
pub(super) struct Tail(VecDeque<Chunk>);

impl Tail {
    /// Caches the batches at offsets `base..end`, clearing the cache first if there is a gap.
    pub(crate) fn append(&mut self, base: i64, end: i64, bytes: Bytes) {
        if self.0.back().is_some_and(|last| last.end != base) {
            self.0.clear();
        }
        self.0.push_back(Chunk { base, end, bytes });
    }

    /// Drops the chunks that extend beyond `end`.
    pub(crate) fn truncate(&mut self, end: i64) {
        while self.0.back().is_some_and(|last| last.end > end) {
            self.0.pop_back();
        }
    }

    /// Evicts the chunks that end at or before `end`.
    pub(crate) fn evict_through(&mut self, end: i64) {
        while self.0.front().is_some_and(|first| first.end <= end) {
            self.0.pop_front();
        }
        // Release capacity after a burst, since a node may have thousands of logs.
        if self.0.len() < self.0.capacity() / 8 {
            self.0.shrink_to(2 * self.0.len());
        }
    }

    /// Returns whole batches from the one that contains `from`, up to `end` and `max_bytes`. With
    /// `min_one_batch`, the first batch may exceed the limit. Returns `None` on a cache miss.
    pub(crate) fn read(
        &self,
        from: i64,
        end: i64,
        max_bytes: u32,
        min_one_batch: bool,
    ) -> Option<Bytes> {
        let first = self.0.partition_point(|chunk| chunk.end <= from);
        self.0.get(first).filter(|chunk| chunk.base <= from)?;
        let mut budget = ReadBudget {
            bytes: max_bytes as usize,
            min_one_batch,
        };
        let mut parts: Vec<Bytes> = Vec::new();
        for chunk in self.0.range(first..) {
            let (part, has_more) = chunk.between(from, end, &mut budget);
            parts.push(part);
            if !has_more {
                break;
            }
        }
        Some(joined(parts))
    }
}

/// The remaining size budget of a read.
struct ReadBudget {
    bytes: usize,
    min_one_batch: bool,
}

impl ReadBudget {
    fn try_take(&mut self, size: usize) -> bool {
        let fits = size <= self.bytes || self.min_one_batch;
        self.min_one_batch = false;
        self.bytes = self.bytes.saturating_sub(size);
        fits
    }
}

impl Chunk {
    /// Returns the batches in range that fit, and whether the read continues in the next chunk.
    fn between(&self, from: i64, end: i64, budget: &mut ReadBudget) -> (Bytes, bool) {
        let (mut begin, mut at) = (0, 0);
        while let Ok(header) = BatchHeader::parse(&self.bytes[at..]) {
            if header.last_offset() < from {
                begin = at + header.size;
            } else if header.last_offset() >= end || !budget.try_take(header.size) {
                return (self.bytes.slice(begin..at), false);
            }
            at += header.size;
        }
        (self.bytes.slice(begin..at), true)
    }
}

/// Concatenates `parts`, without copying if there is only one.
fn joined(mut parts: Vec<Bytes>) -> Bytes {
    if parts.len() <= 1 {
        return parts.pop().unwrap_or_default();
    }
    let mut all = BytesMut::with_capacity(parts.iter().map(Bytes::len).sum());
    parts.iter().for_each(|part| all.extend_from_slice(part));
    all.freeze()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::record::batch::{BatchBuilder, batches, stamp};

    /// Builds consecutive batches with the given record counts, and returns their end offset.
    fn appended(from: i64, counts: &[usize]) -> (Bytes, i64) {
        let (mut bytes, mut at) = (BytesMut::new(), from);
        for count in counts {
            let batch = BatchBuilder::plain(7).build(&vec![&b"value"[..]; *count]);
            bytes.extend_from_slice(&stamp(&batch, at, 1));
            at += i64::try_from(*count).unwrap();
        }
        (bytes.freeze(), at)
    }

    /// Computes the expected read result by scanning the entire log.
    fn oracle(log: &Bytes, from: i64, end: i64, max_bytes: u32, min_one_batch: bool) -> Vec<u8> {
        let mut found: Vec<u8> = Vec::new();
        for (header, bytes) in batches(log).flatten() {
            let fits = found.len() + bytes.len() <= max_bytes as usize;
            if header.last_offset() < from {
                continue;
            }
            if header.last_offset() >= end || !(fits || (min_one_batch && found.is_empty())) {
                break;
            }
            found.extend_from_slice(&bytes);
        }
        found
    }

    #[test]
    fn eviction_releases_capacity() {
        let mut tail = Tail::default();
        for base in 0..5_000 {
            tail.append(base, base + 1, Bytes::new());
        }
        tail.evict_through(4_990);
        assert!(tail.0.capacity() < 100, "capacity {}", tail.0.capacity());
        tail.evict_through(5_000);
        assert_eq!(tail.0.capacity(), 0);
    }

    proptest! {
        #[test]
        fn cached_reads_match_full_log_scan(
            appends in proptest::collection::vec(proptest::collection::vec(1_usize..4, 1..4), 1..6),
            evict_through in 0_i64..8, truncation in 0_usize..3,
            from in 0_i64..30, end in 0_i64..30, max_bytes in 0_u32..600, min_one_batch: bool,
        ) {
            let (mut tail, mut log, mut at) = (Tail::default(), BytesMut::new(), 0);
            let mut ends = vec![(0, 0)];
            for counts in appends {
                let (bytes, next) = appended(at, &counts);
                log.extend_from_slice(&bytes);
                tail.append(at, next, bytes);
                at = next;
                ends.push((at, log.len()));
            }
            let (truncation, size) = ends[ends.len().saturating_sub(truncation + 1)];
            log.truncate(size);
            tail.truncate(truncation);
            tail.evict_through(evict_through);
            let found = tail.read(from, end, max_bytes, min_one_batch);
            prop_assert!(found.is_some() || evict_through > 0 || from >= truncation);
            if let Some(found) = found {
                let log = log.freeze();
                prop_assert_eq!(&found[..], &oracle(&log, from, end, max_bytes, min_one_batch)[..]);
            }
        }
    }
}
