//! Incremental compaction of an on-disk log, interleaved with other disk operations.
//!
//! Each segment is rewritten to a temporary file, synced and renamed over the original. A crash
//! therefore leaves either the old segment or the new one.

use std::fs;
use std::path::PathBuf;

use bytes::Bytes;

use super::StorageError;
use super::segment::Segment;
use super::segment_log::SegmentLog;
use crate::compaction::{CompactionIndex, Compactor};
use crate::core::ids::TopicPartition;
use crate::core::io::CleaningPlan;
use crate::record::batch;

/// A compaction in progress.
#[derive(Debug)]
pub(super) struct Compaction {
    /// The partition being compacted.
    pub tp: TopicPartition,
    /// The log's generation at the start. Compaction stops if the log is truncated.
    generation: u64,
    /// First offset that has not been compacted before.
    dirty_from: i64,
    /// End of the range to compact (exclusive).
    until: i64,
    index: CompactionIndex,
    /// Base offsets of the segments. `next` and `position` point to the next byte to read.
    segments: Vec<i64>,
    next: usize,
    position: u64,
    pass: Pass,
}

#[derive(Debug)]
enum Pass {
    /// First pass: finds the latest offset of each key.
    Indexing,
    /// Second pass: rewrites the segments in order.
    Writing(Option<SegmentRewrite>),
}

#[derive(Debug)]
struct SegmentRewrite {
    to: Segment,
    compactor: Compactor,
}

impl Compaction {
    /// Starts a compaction, or returns `None` if too little of the log is dirty.
    pub(crate) fn new(tp: &TopicPartition, log: &SegmentLog, plan: &CleaningPlan) -> Option<Self> {
        let (dirty_from, until) = log.dirty_range(plan)?;
        Some(Self {
            tp: tp.clone(),
            generation: log.generation(),
            dirty_from,
            until,
            index: CompactionIndex::default(),
            segments: log.segments_before(until),
            next: 0,
            position: 0,
            pass: Pass::Indexing,
        })
    }

    /// Processes one slice of the log. Returns `true` when compaction is finished.
    pub(crate) fn step(&mut self, log: &mut SegmentLog) -> Result<bool, StorageError> {
        if log.generation() != self.generation {
            return Ok(true);
        }
        let Some(base) = self.segments.get(self.next).copied() else {
            return self.finish_pass(log);
        };
        // The slice is empty at the end of a segment, or if retention deleted the segment.
        let slice = log.slice(base, self.position)?;
        self.position += slice.len() as u64;
        let is_read = slice.is_empty();
        match &mut self.pass {
            Pass::Indexing if is_read => log.sync_segment(base)?,
            Pass::Indexing => self.index_slice(&slice),
            Pass::Writing(rewrite) if is_read => {
                if let Some(rewrite) = rewrite.take() {
                    rewrite.finish(base, log)?;
                }
            }
            Pass::Writing(rewrite) => {
                if rewrite.is_none() {
                    *rewrite = Some(SegmentRewrite::new(log.compaction_path(base))?);
                }
                if let Some(rewrite) = rewrite {
                    rewrite.write_slice(&slice, &self.index, self.until)?;
                }
            }
        }
        if is_read {
            self.next += 1;
            self.position = 0;
        }
        Ok(false)
    }

    fn finish_pass(&mut self, log: &mut SegmentLog) -> Result<bool, StorageError> {
        if matches!(self.pass, Pass::Writing(_)) {
            return Ok(true);
        }
        log.set_compaction_point(self.until)?;
        self.pass = Pass::Writing(None);
        (self.next, self.position) = (0, 0);
        Ok(false)
    }

    fn index_slice(&mut self, slice: &Bytes) {
        for (header, batch) in batch::batches(slice).flatten() {
            if header.base_offset >= self.until {
                return;
            }
            if self.index.latest.is_full() {
                // Leave the rest for the next compaction.
                self.until = header.base_offset;
                self.segments.truncate(self.next + 1);
                return;
            }
            self.index.producers.record(&header);
            if header.last_offset() >= self.dirty_from {
                self.index.latest.add_batch(&header, &batch);
            }
        }
    }

    /// Removes the temporary file, if there is one.
    pub(crate) fn abandon(self) {
        if let Pass::Writing(Some(rewrite)) = self.pass {
            // If this fails, recovery removes the file at the next start.
            let _left = fs::remove_file(&rewrite.to.path);
        }
    }
}

impl SegmentRewrite {
    fn new(path: PathBuf) -> Result<Self, StorageError> {
        Ok(Self {
            to: Segment::create(path)?,
            compactor: Compactor::default(),
        })
    }

    fn write_slice(
        &mut self,
        slice: &Bytes,
        index: &CompactionIndex,
        until: i64,
    ) -> Result<(), StorageError> {
        for (header, batch) in batch::batches(slice).flatten() {
            if header.base_offset < until {
                self.compactor.push(index, &header, &batch);
            } else {
                self.compactor.keep(&batch);
            }
        }
        self.to.append(&self.compactor.take())?;
        // Sync each slice, so that other operations never wait for a whole segment.
        self.to.sync()
    }

    fn finish(mut self, base: i64, log: &mut SegmentLog) -> Result<(), StorageError> {
        self.to.append(&self.compactor.finish())?;
        log.replace(base, self.to)
    }
}
