//! The in-memory Raft log and the on-disk frame format of its entries.

use bytes::{BufMut, Bytes, BytesMut};

use crate::core::messages::peer::Entry;

/// The size of a frame header: length, CRC32C, index and term.
pub(crate) const FRAME_HEADER_BYTES: usize = 4 + 4 + 8 + 8;
/// The maximum payload size. A larger length field indicates a torn or corrupt frame.
pub(crate) const FRAME_DATA_BYTES_MAX: usize = 16 << 20;

/// The size limit of a message or disk read. A single entry may exceed it.
pub const MESSAGE_BYTES: usize = 1 << 20;

/// A Raft log, indexed from 1. Released entries are only on disk, but their terms stay in memory.
#[derive(Clone, Debug, Default)]
pub struct RaftLog {
    /// `(first index, term)` for each term that has entries.
    terms: Vec<(u64, u64)>,
    /// The index of the last entry evicted from memory.
    released: u64,
    entries: Vec<Entry>,
    /// The memory used by `entries`.
    bytes: usize,
}

impl RaftLog {
    /// Creates a log that holds `entries`, starting at index 1.
    #[must_use]
    pub fn new(entries: Vec<Entry>) -> Self {
        let mut log = Self::default();
        for entry in entries {
            log.push(entry);
        }
        log
    }

    /// Returns the index of the last entry, or 0 if the log is empty.
    #[must_use]
    pub(crate) fn last_index(&self) -> u64 {
        self.released + self.entries.len() as u64
    }

    /// Returns the term of the last entry, or 0 if the log is empty.
    #[must_use]
    pub(crate) fn last_term(&self) -> u64 {
        self.terms.last().map_or(0, |(_, term)| *term)
    }

    /// Returns the term at `index`, or `None` beyond the end. Index 0 has term 0.
    #[must_use]
    pub(crate) fn term_at(&self, index: u64) -> Option<u64> {
        if index > self.last_index() {
            return None;
        }
        let begun = self.terms.partition_point(|(first, _)| *first <= index);
        let last = begun.checked_sub(1).and_then(|last| self.terms.get(last));
        Some(last.map_or(0, |(_, term)| *term))
    }

    /// Returns the index of the last entry evicted from memory.
    #[must_use]
    pub fn released(&self) -> u64 {
        self.released
    }

    /// Returns the memory used by entries, in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the entry at `index` if it is in memory.
    #[must_use]
    pub fn get(&self, index: u64) -> Option<&Entry> {
        let position = index.checked_sub(self.released + 1)?;
        self.entries.get(usize::try_from(position).ok()?)
    }

    /// Returns up to `max` entries after `index`, limited to [`MESSAGE_BYTES`]. The result is empty
    /// if the first of them has been released.
    #[must_use]
    pub fn after(&self, index: u64, max: usize) -> &[Entry] {
        let position = index.checked_sub(self.released);
        let from = position.and_then(|position| usize::try_from(position).ok());
        let rest = from.and_then(|from| self.entries.get(from..));
        let rest = rest.unwrap_or_default();
        let mut bytes = 0;
        let fits = |entry: &&Entry| {
            bytes += entry.data.len();
            bytes <= MESSAGE_BYTES
        };
        let count = rest.iter().take(max).take_while(fits).count();
        let min_count = max.min(1);
        &rest[..count.max(min_count).min(rest.len())]
    }

    /// Appends an entry and returns its index.
    pub fn push(&mut self, entry: Entry) -> u64 {
        let index = self.last_index() + 1;
        if self.terms.is_empty() || entry.term != self.last_term() {
            self.terms.push((index, entry.term));
        }
        self.bytes += size_of_entry(&entry);
        self.entries.push(entry);
        index
    }

    /// Removes the entries at and after index `from`.
    pub(crate) fn truncate_from(&mut self, from: u64) {
        let keep = from.saturating_sub(1);
        let in_memory = usize::try_from(keep.saturating_sub(self.released)).unwrap_or(usize::MAX);
        if let Some(removed) = self.entries.get(in_memory..) {
            self.bytes -= removed.iter().map(size_of_entry).sum::<usize>();
            self.entries.truncate(in_memory);
        }
        self.released = self.released.min(keep);
        self.terms.retain(|(first, _)| *first <= keep);
    }

    /// Evicts the entries up to and including `index`. They must already be on disk.
    pub fn release(&mut self, index: u64) {
        let count = index.min(self.last_index()).saturating_sub(self.released);
        let released = self.entries.drain(..usize::try_from(count).unwrap_or(0));
        self.bytes -= released.as_slice().iter().map(size_of_entry).sum::<usize>();
        drop(released);
        self.released += count;
    }
}

fn size_of_entry(entry: &Entry) -> usize {
    entry.data.len() + size_of::<Entry>()
}

/// Appends the frame of `entry` to `into`.
pub fn encode_frame(index: u64, entry: &Entry, into: &mut BytesMut) {
    let mut body = BytesMut::with_capacity(16 + entry.data.len());
    body.put_u64(index);
    body.put_u64(entry.term);
    body.put_slice(&entry.data);
    into.put_u32(u32::try_from(entry.data.len()).unwrap_or(u32::MAX));
    into.put_u32(crc32c::crc32c(&body));
    into.put_slice(&body);
}

/// Returns the total frame size in bytes, or `None` if `header` has no valid length.
#[must_use]
pub(crate) fn frame_bytes(header: &[u8]) -> Option<usize> {
    let len = u32::from_be_bytes(header.get(0..4)?.try_into().ok()?) as usize;
    (len <= FRAME_DATA_BYTES_MAX).then_some(FRAME_HEADER_BYTES + len)
}

/// Decodes the first frame as `(index, entry, size)`. Returns `None` if it is torn or corrupt.
#[must_use]
pub fn decode_frame(bytes: &[u8]) -> Option<(u64, Entry, usize)> {
    let used = frame_bytes(bytes)?;
    let crc = u32::from_be_bytes(bytes.get(4..8)?.try_into().ok()?);
    let body = bytes.get(8..used)?;
    if crc32c::crc32c(body) != crc {
        return None;
    }
    let index = u64::from_be_bytes(body[0..8].try_into().ok()?);
    let term = u64::from_be_bytes(body[8..16].try_into().ok()?);
    let data = Bytes::copy_from_slice(&body[16..]);
    Some((index, Entry { term, data }, used))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frame_round_trips_and_detects_corruption() {
        let entry = Entry {
            term: 7,
            data: Bytes::from_static(b"record"),
        };
        let mut frame = BytesMut::new();
        encode_frame(3, &entry, &mut frame);
        assert_eq!(decode_frame(&frame), Some((3, entry, frame.len())));
        assert_eq!(decode_frame(&frame[..frame.len() - 1]), None);
        frame[FRAME_HEADER_BYTES] ^= 1;
        assert_eq!(decode_frame(&frame), None);
    }

    fn entry(term: u64, bytes: usize) -> Entry {
        let data = Bytes::from(vec![7; bytes]);
        Entry { term, data }
    }

    #[test]
    fn released_entries_free_memory_and_keep_terms() {
        let mut log = RaftLog::new([1, 1, 3, 3, 4].map(|term| entry(term, 9)).to_vec());
        let entry_size = log.bytes() / 5;
        log.release(3);
        assert_eq!((log.released(), log.last_index()), (3, 5));
        assert_eq!(log.bytes(), 2 * entry_size);
        let terms: Vec<_> = (0..=6).map(|index| log.term_at(index)).collect();
        let known = [0, 1, 1, 3, 3, 4].map(Some);
        assert_eq!((&terms[..6], terms[6]), (&known[..], None));
        assert_eq!((log.get(3), log.get(4)), (None, Some(&entry(3, 9))));
        assert_eq!((log.after(2, 9).len(), log.after(3, 9).len()), (0, 2));
        log.truncate_from(5);
        log.truncate_from(3);
        assert_eq!((log.released(), log.last_index(), log.bytes()), (2, 2, 0));
        assert_eq!((log.push(entry(5, 9)), log.last_term()), (3, 5));
    }

    #[test]
    fn after_respects_entry_limit() {
        let log = RaftLog::new(vec![entry(1, 9), entry(1, 9)]);
        assert_eq!([0, 1, 2].map(|max| log.after(0, max).len()), [0, 1, 2]);
    }

    #[test]
    fn after_respects_size_limit_but_returns_at_least_one_entry() {
        let half = MESSAGE_BYTES / 2;
        let sizes = [MESSAGE_BYTES * 2, half, half, 1];
        let log = RaftLog::new(sizes.map(|bytes| entry(1, bytes)).to_vec());
        assert_eq!(
            [0, 1, 2, 3, 4].map(|at| log.after(at, 9).len()),
            [1, 2, 2, 1, 0]
        );
    }
}
