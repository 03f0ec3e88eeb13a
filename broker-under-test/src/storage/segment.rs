//! A log segment: a file of raw batches with a sparse in-memory offset index.
//!
//! The index has one entry per 64 KiB. Lookups scan batch headers from the nearest entry.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::ops::Deref;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use bytes::{Bytes, BytesMut};

use super::fingerprints::fingerprint_of;
use super::{IoContext, StorageError};
use crate::core::metadata::SegmentLimits;
use crate::record::batch::{self, BatchHeader, HEADER_BYTES};

/// Minimum distance between index entries.
const INDEX_EVERY_BYTES: u64 = 64 << 10;
/// Read-ahead size for header scans.
const AHEAD_BYTES: usize = 8 << 10;

#[derive(Debug)]
pub(super) struct Segment {
    pub path: PathBuf,
    /// Open only while the segment is being written, to save file descriptors.
    file: Option<File>,
    pub size: u64,
    /// Byte positions by batch base offset.
    index: BTreeMap<i64, u64>,
    indexed_up_to: u64,
    dirty: bool,
    /// Fingerprint of the first batch.
    pub fingerprint: Option<u32>,
    /// Timestamp of the first batch, or -1. `latest_ms` is the largest timestamp, or -1.
    first_ms: i64,
    latest_ms: i64,
}

/// A segment's file, either already open or opened for one operation.
enum SegmentFile<'a> {
    Borrowed(&'a File),
    Temporary(File),
}

impl Deref for SegmentFile<'_> {
    type Target = File;

    fn deref(&self) -> &File {
        match self {
            Self::Borrowed(file) => file,
            Self::Temporary(file) => file,
        }
    }
}

fn open(path: &Path) -> Result<File, StorageError> {
    let mut options = OpenOptions::new();
    options.read(true).write(true);
    options.open(path).context("open", path)
}

impl Segment {
    /// Creates an empty segment, truncating any existing file.
    pub fn create(path: PathBuf) -> Result<Self, StorageError> {
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(true);
        let file = options.open(&path).context("create", &path)?;
        Ok(Self::new(path, file))
    }

    /// Opens an existing file without indexing it. Also returns its length in bytes.
    pub fn from_file(path: PathBuf) -> Result<(Self, u64), StorageError> {
        let file = open(&path)?;
        let length = file.metadata().context("stat", &path)?.len();
        let mut segment = Self::new(path, file);
        // The previous process may not have synced the file.
        segment.dirty = true;
        Ok((segment, length))
    }

    fn new(path: PathBuf, file: File) -> Self {
        Self {
            path,
            file: Some(file),
            size: 0,
            index: BTreeMap::new(),
            indexed_up_to: 0,
            dirty: false,
            fingerprint: None,
            first_ms: -1,
            latest_ms: -1,
        }
    }

    fn file(&self) -> Result<SegmentFile<'_>, StorageError> {
        match &self.file {
            Some(file) => Ok(SegmentFile::Borrowed(file)),
            None => open(&self.path).map(SegmentFile::Temporary),
        }
    }

    /// Keeps the file open for appends.
    pub(crate) fn reopen(&mut self) -> Result<(), StorageError> {
        if self.file.is_none() {
            self.file = Some(open(&self.path)?);
        }
        Ok(())
    }

    /// Returns whether the file is open.
    #[cfg(test)]
    pub fn is_open(&self) -> bool {
        self.file.is_some()
    }

    /// Closes the file. Later operations reopen it as needed.
    pub fn close(&mut self) {
        self.file = None;
    }

    /// Updates the index, size and timestamps for a batch at the end of the segment.
    pub(crate) fn index_batch(&mut self, header: &BatchHeader) {
        if self.index.is_empty() || self.size >= self.indexed_up_to + INDEX_EVERY_BYTES {
            self.index.insert(header.base_offset, self.size);
            self.indexed_up_to = self.size;
        }
        if self.size == 0 {
            self.first_ms = header.max_timestamp;
            self.fingerprint = Some(fingerprint_of(header));
        }
        self.latest_ms = self.latest_ms.max(header.max_timestamp);
        self.size += header.size as u64;
    }

    /// Returns whether the log must roll before `next` is appended.
    pub(crate) fn is_full_for(&self, next: &BatchHeader, limits: SegmentLimits) -> bool {
        limits.should_roll(self.size, self.first_ms, next)
    }

    /// Returns the largest timestamp, or the file's modification time if there is none (KIP-33).
    pub(crate) fn latest_ms(&self) -> i64 {
        if self.latest_ms >= 0 {
            return self.latest_ms;
        }
        let written = std::fs::metadata(&self.path).and_then(|file| file.modified());
        let since = written
            .ok()
            .and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        // Treat an unknown age as new, so that retention does not delete the segment by mistake.
        since.map_or(i64::MAX, |time| {
            i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
        })
    }

    /// Writes batches that were already passed to [`Segment::index_batch`].
    pub(crate) fn write_indexed(&mut self, bytes: &[u8]) -> Result<(), StorageError> {
        let position = self.size - bytes.len() as u64;
        let written = self.file()?.write_all_at(bytes, position);
        self.dirty = true;
        written.context("append to", &self.path)
    }

    /// Indexes and appends batches.
    pub fn append(&mut self, bytes: &Bytes) -> Result<(), StorageError> {
        for (header, _) in batch::batches(bytes).flatten() {
            self.index_batch(&header);
        }
        self.write_indexed(bytes)
    }

    /// Syncs the file if it has unsynced writes.
    pub fn sync(&mut self) -> Result<(), StorageError> {
        if self.dirty {
            let synced = self.file()?.sync_data();
            synced.context("sync", &self.path)?;
            self.dirty = false;
        }
        Ok(())
    }

    /// Truncates the file after the last indexed batch.
    pub(crate) fn truncate_unindexed(&self) -> Result<(), StorageError> {
        let file = self.file()?;
        let result = file.set_len(self.size).and_then(|()| file.sync_data());
        result.context("truncate", &self.path)
    }

    /// Truncates the segment to offset `to`. Only an empty batch left by compaction may span `to`.
    pub fn truncate(&mut self, to: i64) -> Result<(), StorageError> {
        let Some(position) = self.position_of(to)? else {
            return Ok(());
        };
        let header = self.header_at(&*self.file()?, position)?;
        self.size = position;
        if position == 0 {
            self.fingerprint = None;
        }
        self.indexed_up_to = self.indexed_up_to.min(position);
        self.index.retain(|offset, _| *offset < to);
        self.truncate_unindexed()?;
        let mut latest_ms = -1;
        self.headers(|header| latest_ms = latest_ms.max(header.max_timestamp))?;
        self.latest_ms = latest_ms;
        if let Some(gap) = header.filter(|header| header.base_offset < to) {
            let epoch = gap.leader_epoch;
            self.append(&batch::empty(
                gap.base_offset,
                to - 1,
                epoch,
                gap.max_timestamp,
            ))?;
        }
        Ok(())
    }

    fn header_at(&self, file: &File, position: u64) -> Result<Option<BatchHeader>, StorageError> {
        if position + HEADER_BYTES as u64 > self.size {
            return Ok(None);
        }
        let mut raw = [0; HEADER_BYTES];
        file.read_exact_at(&mut raw, position)
            .context("read", &self.path)?;
        Ok(BatchHeader::parse_header(&raw).ok())
    }

    /// Calls `visit` with every batch header.
    pub fn headers(&self, mut visit: impl FnMut(&BatchHeader)) -> Result<(), StorageError> {
        let mut scanner = HeaderScanner::new(self, 0)?;
        while let Some((_, header)) = scanner.next()? {
            visit(&header);
        }
        Ok(())
    }

    /// Validates the first unindexed batch during recovery. The inner error describes invalid data.
    pub(crate) fn validate_next_batch(
        &self,
        expected: i64,
    ) -> Result<Result<BatchHeader, String>, StorageError> {
        let file = self.file()?;
        let mut raw = [0; HEADER_BYTES];
        if let Err(error) = file.read_exact_at(&mut raw, self.size) {
            return eof_as_invalid_batch(error).context("read", &self.path);
        }
        let header = match BatchHeader::parse_header(&raw) {
            Ok(header) => header,
            Err(error) => return Ok(Err(error.to_string())),
        };
        let mut bytes = vec![0; header.size];
        if let Err(error) = file.read_exact_at(&mut bytes, self.size) {
            return eof_as_invalid_batch(error).context("read", &self.path);
        }
        let checked = batch::validate(&bytes).map_err(|error| error.to_string());
        Ok(checked.and_then(|header| {
            if header.base_offset == expected {
                Ok(header)
            } else {
                Err(format!(
                    "the batch starts at offset {}, expected {expected}",
                    header.base_offset
                ))
            }
        }))
    }

    /// Reads all bytes after the last indexed batch.
    pub(crate) fn read_unindexed(&self) -> Result<Vec<u8>, StorageError> {
        let file = self.file()?;
        let length = file.metadata().context("stat", &self.path)?.len();
        let rest = length.saturating_sub(self.size);
        let mut bytes = vec![0; usize::try_from(rest).unwrap_or(usize::MAX)];
        file.read_exact_at(&mut bytes, self.size)
            .context("read", &self.path)?;
        Ok(bytes)
    }

    /// Returns the byte position of the first batch that ends at or after `offset`.
    pub(crate) fn position_of(&self, offset: i64) -> Result<Option<u64>, StorageError> {
        let indexed = self.index.range(..=offset).next_back();
        let mut scanner = HeaderScanner::new(self, indexed.map_or(0, |(_, position)| *position))?;
        while let Some((position, header)) = scanner.next()? {
            if header.last_offset() >= offset {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }

    /// Appends complete batches before offset `end` to `into`, up to `max_bytes`. If `min_one_batch`
    /// is set, the first batch may exceed that size.
    ///
    /// Returns `true` if a limit was reached, and `false` if the read can continue in the next
    /// segment.
    pub(crate) fn read_into(
        &self,
        mut position: u64,
        end: i64,
        (max_bytes, min_one_batch): (usize, bool),
        into: &mut BytesMut,
    ) -> Result<bool, StorageError> {
        let file = self.file()?;
        loop {
            if position >= self.size {
                return Ok(false);
            }
            let available = max_bytes.saturating_sub(into.len());
            let rest = usize::try_from(self.size - position).unwrap_or(usize::MAX);
            let first = match self.header_at(&file, position)? {
                Some(header) if header.last_offset() < end => header.size,
                _ => return Ok(true),
            };
            if first > available && !(min_one_batch && into.is_empty()) {
                return Ok(true);
            }
            let begin = into.len();
            into.resize(begin + available.max(first).min(rest), 0);
            file.read_exact_at(&mut into[begin..], position)
                .context("read", &self.path)?;
            let whole = whole_batches(&into[begin..], end);
            into.truncate(begin + whole);
            position += whole as u64;
            if whole == 0 || into.len() >= max_bytes {
                return Ok(true);
            }
        }
    }
}

/// Scans batch headers. It reads ahead, because there can be hundreds of small batches between two
/// index entries.
struct HeaderScanner<'a> {
    segment: &'a Segment,
    file: SegmentFile<'a>,
    position: u64,
    ahead: Vec<u8>,
    ahead_from: u64,
}

impl<'a> HeaderScanner<'a> {
    fn new(segment: &'a Segment, position: u64) -> Result<Self, StorageError> {
        Ok(Self {
            segment,
            file: segment.file()?,
            position,
            ahead: Vec::new(),
            ahead_from: position,
        })
    }

    /// Returns the byte position and header of the next batch.
    fn next(&mut self) -> Result<Option<(u64, BatchHeader)>, StorageError> {
        let position = self.position;
        if position + HEADER_BYTES as u64 > self.segment.size {
            return Ok(None);
        }
        let ahead_to = self.ahead_from + self.ahead.len() as u64;
        if position + HEADER_BYTES as u64 > ahead_to {
            let rest = self.segment.size - position;
            let length = usize::try_from(rest).map_or(AHEAD_BYTES, |rest| rest.min(AHEAD_BYTES));
            self.ahead.resize(length, 0);
            let read = self.file.read_exact_at(&mut self.ahead, position);
            read.context("read", &self.segment.path)?;
            self.ahead_from = position;
        }
        let at = usize::try_from(position - self.ahead_from).unwrap_or(0);
        let Ok(header) = BatchHeader::parse_header(&self.ahead[at..]) else {
            return Ok(None);
        };
        self.position += header.size as u64;
        Ok(Some((position, header)))
    }
}

/// Returns the size of the leading complete batches in `bytes` that lie before offset `end`.
fn whole_batches(bytes: &[u8], end: i64) -> usize {
    let mut at = 0;
    while let Ok(header) = BatchHeader::parse(&bytes[at..]) {
        if header.last_offset() >= end {
            break;
        }
        at += header.size;
    }
    at
}

fn eof_as_invalid_batch(error: std::io::Error) -> std::io::Result<Result<BatchHeader, String>> {
    if error.kind() == std::io::ErrorKind::UnexpectedEof {
        return Ok(Err("the file ends in the middle of a batch".to_owned()));
    }
    Err(error)
}
