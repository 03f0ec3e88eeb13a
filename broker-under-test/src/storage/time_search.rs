//! Offset lookup by timestamp for ListOffsets (KIP-79). There is no time index, so it scans
//! segments.

use bytes::Bytes;

use super::StorageError;
use super::segment_log::SegmentLog;
use crate::core::io::{TimeSearch, TimedOffset};
use crate::record::batch::{self, BatchHeader};
use crate::record::compression::DecompressedBatch;

/// Returns the first record at or after the requested timestamp. Without a timestamp, returns the
/// record with the largest one (KIP-734).
pub(super) fn find(
    log: &SegmentLog,
    search: &TimeSearch,
) -> Result<Option<TimedOffset>, StorageError> {
    let from_ms = match search.from_ms {
        Some(from_ms) => from_ms,
        None => match largest(log, search.end)? {
            Some(largest) => largest,
            None => return Ok(None),
        },
    };
    let mut found = None;
    each_batch(log, search.end, from_ms, |header, batch| {
        found = first_in(header, batch, from_ms, log.start());
        found.is_none()
    })?;
    Ok(found.filter(|found| found.offset < search.end))
}

fn largest(log: &SegmentLog, end: i64) -> Result<Option<i64>, StorageError> {
    let mut largest = None;
    each_batch(log, end, i64::MIN, |header, _| {
        largest = largest.max((header.count > 0).then_some(header.max_timestamp));
        true
    })?;
    Ok(largest)
}

/// Calls `visit` for each batch before `end` whose maximum timestamp is at least `from_ms`, until it
/// returns `false`.
fn each_batch(
    log: &SegmentLog,
    end: i64,
    from_ms: i64,
    mut visit: impl FnMut(&BatchHeader, &Bytes) -> bool,
) -> Result<(), StorageError> {
    for base in log.segments_before(end) {
        let mut position = 0;
        loop {
            let slice = log.slice(base, position)?;
            if slice.is_empty() || !log.may_hold(base, from_ms) {
                break;
            }
            position += slice.len() as u64;
            for (header, batch) in batch::batches(&slice).flatten() {
                if header.base_offset >= end {
                    return Ok(());
                }
                if header.max_timestamp >= from_ms && !visit(&header, &batch) {
                    return Ok(());
                }
            }
        }
    }
    Ok(())
}

fn first_in(
    header: &BatchHeader,
    batch: &Bytes,
    from_ms: i64,
    log_start: i64,
) -> Option<TimedOffset> {
    let at = |offset, timestamp| TimedOffset {
        timestamp,
        offset,
        leader_epoch: header.leader_epoch,
    };
    let Some(result) = DecompressedBatch::new(header, batch) else {
        return Some(at(header.base_offset.max(log_start), header.max_timestamp));
    };
    let mut records = result.iter();
    while let Some(record) = records.next() {
        let timestamp = if header.has_append_time() {
            header.max_timestamp
        } else {
            header
                .base_timestamp
                .saturating_add(records.timestamp_delta())
        };
        if timestamp >= from_ms && record.offset >= log_start {
            return Some(at(record.offset, timestamp));
        }
    }
    None
}
