//! Indexes the strings written to a key, so that the result of a get can be split into writes.
//!
//! A key's value is its last put followed by the later appends. If no written string is a prefix of
//! another, a value can be split in only one way. The gets after one put then form a prefix chain,
//! which orders every append that they observed.
//!
//! Several ops can write the same string. Real-time order usually determines which one a get
//! observed. Otherwise each candidate gives a separate interpretation, and the history is
//! linearizable if and only if some interpretation is.

use super::parse::{Entry, Kind};

/// The register value of an empty key.
pub(super) const EMPTY: u32 = 0;

/// The strings written to one key, sorted.
pub(super) struct Fragments<'h> {
    texts: Vec<&'h str>,
    /// The entries that write each of `texts`.
    writers: Vec<Vec<u32>>,
    /// Entries that are puts.
    pub puts: Vec<u32>,
}

impl<'h> Fragments<'h> {
    /// Builds the index. Returns `None` if a value could be split in more than one way.
    pub fn new(entries: &[Entry<'h>]) -> Option<Self> {
        let is_write = |(_, entry): &(u32, &Entry<'h>)| entry.kind != Kind::Get;
        let writes = (0..).zip(entries).filter(is_write);
        let mut pieces: Vec<(&str, u32)> = writes.map(|(at, entry)| (entry.text, at)).collect();
        pieces.sort_unstable();
        let is_put = |&(_, entry): &(u32, &Entry<'h>)| entry.kind == Kind::Put;
        let puts = (0..).zip(entries).filter(is_put);
        let mut fragments = Self {
            texts: Vec::with_capacity(pieces.len()),
            writers: Vec::with_capacity(pieces.len()),
            puts: puts.map(|(at, _)| at).collect(),
        };
        for (text, at) in pieces {
            if text.is_empty() {
                return None;
            }
            match fragments.texts.last() {
                Some(last) if *last == text => {
                    fragments.writers.last_mut()?.push(at);
                }
                Some(last) if text.starts_with(last) => return None,

                _ => {
                    fragments.texts.push(text);
                    fragments.writers.push(vec![at]);
                }
            }
        }
        Some(fragments)
    }

    /// Returns the written string that `text` starts with, and its writers.
    pub fn first_piece(&self, text: &str) -> Option<(&'h str, &[u32])> {
        let after = self.texts.partition_point(|piece| *piece <= text);
        let at = after.checked_sub(1)?;
        let piece = self.texts[at];
        text.starts_with(piece)
            .then_some((piece, &self.writers[at]))
    }
}
