//! A sparse index of a Raft log file. Lookups scan frame headers from the nearest indexed position.

use std::io;

use crate::core::raft::log::frame_bytes;

/// Minimum distance between indexed positions.
const MARK_BYTES: u64 = 64 << 10;

/// A boundary between two entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Position {
    /// Number of entries before this position.
    pub entries_before: u64,
    /// Byte offset in the file.
    pub start: u64,
    /// Digest of all entries before this position.
    pub digest: u32,
}

impl Position {
    /// Returns the position after the entry that starts here. `frame` must begin with its header.
    fn after(self, frame: &[u8]) -> io::Result<Self> {
        let length = frame_bytes(frame).ok_or_else(|| {
            let entry = self.entries_before + 1;
            io::Error::other(format!("entry {entry} has changed since it was written"))
        })?;
        let checksum = frame.get(4..8).unwrap_or_default();
        Ok(Self {
            entries_before: self.entries_before + 1,
            start: self.start + length as u64,
            digest: crc32c::crc32c_append(self.digest, checksum),
        })
    }
}

/// The sparse index of one log.
#[derive(Clone, Debug, Default)]
pub(crate) struct SparseIndex {
    marks: Vec<Position>,
    end: Position,
}

impl SparseIndex {
    /// Returns the position after the last entry.
    pub(crate) fn end(&self) -> Position {
        self.end
    }

    /// Indexes an appended frame.
    pub(crate) fn push(&mut self, frame: &[u8]) {
        let last = self.marks.last().map_or(0, |mark| mark.start);
        if self.end.start >= last + MARK_BYTES {
            self.marks.push(self.end);
        }
        if let Ok(end) = self.end.after(frame) {
            self.end = end;
        }
    }

    /// Returns the position of entry `index`, or the end of the log if there is no such entry.
    /// `header` reads the first eight bytes of the frame at a byte offset.
    ///
    /// # Errors
    /// Fails if a header cannot be read or is invalid.
    pub(crate) fn find(
        &self,
        index: u64,
        header: impl Fn(u64) -> io::Result<[u8; 8]>,
    ) -> io::Result<Position> {
        let before = index.saturating_sub(1);
        if before >= self.end.entries_before {
            return Ok(self.end);
        }
        let following = self
            .marks
            .partition_point(|mark| mark.entries_before <= before);
        let mark = following
            .checked_sub(1)
            .and_then(|last| self.marks.get(last));
        let mut position = mark.copied().unwrap_or_default();
        while position.entries_before < before {
            position = position.after(&header(position.start)?)?;
        }
        Ok(position)
    }

    /// Truncates the index to `end`.
    pub(crate) fn truncate(&mut self, end: Position) {
        self.marks
            .retain(|mark| mark.entries_before < end.entries_before);
        self.end = end;
    }
}
