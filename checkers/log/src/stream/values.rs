//! Tracks the state of each sent value in four bytes.
//!
//! Values are grouped into chunks. A chunk is freed once each of its values is stored or has
//! failed.

use super::survey::Places;

/// The number of values per chunk.
const CHUNK: usize = 4096;
/// The maximum number of chunks, which bounds the supported values.
const MAX_CHUNKS: usize = 1 << 20;

const STORED: u32 = 1 << 31;
const FAILED: u32 = 1 << 30;
/// The send completed without an offset.
const AWAITING_OFFSET: u32 = 1 << 29;
/// The largest process number that fits below the flag bits.
pub(super) const MAX_PROCESSES: u32 = AWAITING_OFFSET - 1;

enum Chunk {
    /// Nothing was sent.
    Unused,
    /// The state of each value, and the number of settled values.
    Open(Box<[u32]>, u32),
    /// Every value has a known offset or definitely failed.
    Settled,
}

/// The state of one value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SendState {
    /// The value has not been sent.
    Unsent,
    /// This process is sending the value, and its offset is not known yet.
    Open(u32),
    /// The send has completed, and the offset is not known yet.
    AwaitingOffset,
    /// The value has a known offset, or its send failed.
    Settled,
}

/// The states of all values in a run. Values must be unique across partitions.
#[derive(Default)]
pub(super) struct Values {
    /// The result of a survey. Empty if there was none.
    pub places: Places,
    chunks: Vec<Chunk>,
    /// Buffers of settled chunks, for reuse.
    spare: Vec<Box<[u32]>>,
}

impl Values {
    fn locate(value: i64) -> Option<(usize, usize)> {
        let value = usize::try_from(value).ok()?;
        let chunk = value / CHUNK;
        (chunk < MAX_CHUNKS).then_some((chunk, value % CHUNK))
    }

    /// Records a send. Returns `false` if the value is out of range or was sent before.
    #[inline]
    pub(super) fn send(&mut self, value: i64, process: u32) -> bool {
        let Some((chunk, at)) = Self::locate(value) else {
            return false;
        };
        if !matches!(self.chunks.get(chunk), Some(Chunk::Open(..))) {
            self.open(chunk);
        }
        match &mut self.chunks[chunk] {
            Chunk::Open(states, _) if states[at] == 0 => {
                states[at] = process + 1;
                true
            }
            _ => false,
        }
    }

    /// Allocates a chunk if it is unused.
    #[cold]
    fn open(&mut self, chunk: usize) {
        if chunk >= self.chunks.len() {
            self.chunks.resize_with(chunk + 1, || Chunk::Unused);
        }
        if matches!(self.chunks[chunk], Chunk::Unused) {
            let buffer = self.spare.pop();
            let buffer = buffer.unwrap_or_else(|| vec![0; CHUNK].into_boxed_slice());
            self.chunks[chunk] = Chunk::Open(buffer, 0);
        }
    }

    #[inline]
    pub(super) fn state(&self, value: i64) -> SendState {
        let Some((chunk, at)) = Self::locate(value) else {
            return SendState::Unsent;
        };
        match self.chunks.get(chunk) {
            None | Some(Chunk::Unused) => SendState::Unsent,
            Some(Chunk::Settled) => SendState::Settled,
            Some(Chunk::Open(states, _)) => match states[at] {
                0 => SendState::Unsent,
                state if state & (STORED | FAILED) != 0 => SendState::Settled,
                AWAITING_OFFSET => SendState::AwaitingOffset,
                state => SendState::Open(state - 1),
            },
        }
    }

    /// Records that the value's offset is now known.
    #[inline]
    pub(super) fn mark_stored(&mut self, value: i64) {
        self.settle(value, STORED);
    }

    /// Records that the value's send definitely failed.
    pub(super) fn fail(&mut self, value: i64) {
        self.settle(value, FAILED);
    }

    /// Records that the value's send completed without an offset.
    pub(super) fn await_offset(&mut self, value: i64) {
        let slot =
            Self::locate(value).and_then(|(chunk, at)| Some((self.chunks.get_mut(chunk)?, at)));
        if let Some((Chunk::Open(states, _), at)) = slot {
            states[at] = AWAITING_OFFSET;
        }
    }

    #[inline]
    fn settle(&mut self, value: i64, flag: u32) {
        let Some((chunk, at)) = Self::locate(value) else {
            return;
        };
        if let Some(Chunk::Open(states, settled)) = self.chunks.get_mut(chunk) {
            *settled += u32::from(states[at] & (STORED | FAILED) == 0);
            states[at] |= flag;
            if *settled as usize == CHUNK {
                let settled = std::mem::replace(&mut self.chunks[chunk], Chunk::Settled);
                if let Chunk::Open(mut buffer, _) = settled {
                    buffer.fill(0);
                    self.spare.push(buffer);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tracks_a_value_from_send_to_storage() {
        let mut values = Values::default();
        assert_eq!(values.state(7), SendState::Unsent);
        assert!(values.send(7, 3));
        assert!(!values.send(7, 4), "already sent");
        assert!(!values.send(-1, 0), "barriers are not tracked");
        assert!(!values.send(i64::MAX, 0), "out of range");
        assert_eq!(values.state(7), SendState::Open(3));
        values.await_offset(7);
        assert_eq!(values.state(7), SendState::AwaitingOffset);
        values.mark_stored(7);
        assert_eq!(values.state(7), SendState::Settled);
        for value in 0..CHUNK as i64 {
            values.send(value, 0);
            values.mark_stored(value);
        }
        assert!(matches!(values.chunks[0], Chunk::Settled));
        assert_eq!(values.state(9), SendState::Settled);
    }
}
