//! Records that differ in size, key, headers and compressibility.
//!
//! A value begins with a label, `NUMBER/LENGTH/SEED/KEYS`, from which every other byte of the record
//! follows. A reader therefore verifies the whole record without knowing the run's settings. A tombstone
//! has these bytes in its key instead.

use std::num::NonZeroU32;

use plimsoll_checkers::history::record_key;

use super::records::Record;

/// Sorted, because KafkaJS groups the values of a repeated name.
const HEADER_NAMES: [&str; 4] = ["a", "a", "größe", "trace-id"];
/// Lengths on both sides of the point at which a varint grows.
const FIELD_LENGTHS: [usize; 6] = [0, 1, 7, 16, 63, 64];

/// Everything that determines a record.
#[derive(Clone, Copy, Debug)]
pub(super) struct Label {
    number: i64,
    /// The number of bytes after the label.
    length: usize,
    seed: u16,
    keys: Option<NonZeroU32>,
}

impl Label {
    /// Chooses a length of at most `length_max`. Most are short, and one in 32 is near the limit.
    pub fn new(number: i64, length_max: u32, seed: u16, keys: Option<NonZeroU32>) -> Self {
        let mut random = SplitMix(number.unsigned_abs() ^ (u64::from(seed) << 48));
        let max = length_max as usize;
        let length = match random.below(32) {
            0 => max - random.below(max / 4 + 1),
            _ => {
                let limit = max >> (2 + random.below(10));
                random.below(limit + 1)
            }
        };
        Self {
            number,
            length,
            seed,
            keys,
        }
    }

    /// Returns the label of `value`, if it has one that states its length.
    pub fn parse(value: &[u8]) -> Option<Self> {
        let end = value.iter().position(|byte| *byte == b' ')?;
        let mut fields = std::str::from_utf8(&value[..end]).ok()?.split('/');
        let label = Self {
            number: fields.next()?.parse().ok()?,
            length: fields.next()?.parse().ok()?,
            seed: fields.next()?.parse().ok()?,
            keys: NonZeroU32::new(fields.next()?.parse().ok()?),
        };
        (label.length == value.len() - end - 1).then_some(label)
    }

    pub fn number(self) -> i64 {
        self.number
    }

    /// Returns whether the record is one of the few short ones that lose their value. Compaction would
    /// remove a key's other records too, so a run with keys has none.
    pub fn suits_tombstone(self) -> bool {
        self.keys.is_none() && self.length < 64 && self.number % 8 == 0
    }

    pub fn tombstone(self) -> Record {
        let record = self.record();
        Record {
            key: record.value,
            value: None,
            headers: record.headers,
        }
    }

    pub fn record(self) -> Record {
        let Self {
            number,
            length,
            seed,
            keys,
        } = self;
        let mut random = SplitMix(!number.unsigned_abs() ^ (u64::from(seed) << 48));
        let key = match keys {
            Some(keys) => Some(key_text(number, keys).into_bytes()),
            None => (random.below(4) > 0).then(|| random.field()),
        };
        let names = HEADER_NAMES.iter().take(random.below(8).saturating_sub(3));
        let headers = Vec::from_iter(names.map(|name| ((*name).to_owned(), random.field())));
        let keys = keys.map_or(0, NonZeroU32::get);
        let mut value = format!("{number}/{length}/{seed}/{keys} ").into_bytes();
        // A producer that estimates its compression ratio then overfills some batches.
        match random.below(2) {
            0 => value.resize(value.len() + length, random.next().to_le_bytes()[0]),
            _ => value.extend_from_slice(&random.bytes(length)),
        }
        Record {
            key,
            value: Some(value),
            headers,
        }
    }
}

/// Returns the key of record `number` if there are this many distinct `keys`.
pub(super) fn key_text(number: i64, keys: NonZeroU32) -> String {
    format!("key-{}", record_key(number, keys))
}

/// Steele, Lea and Flood's SplitMix64. Unlike a library's generator, its output never changes.
struct SplitMix(u64);

impl SplitMix {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    fn below(&mut self, limit: usize) -> usize {
        usize::try_from(self.next() % limit as u64).unwrap_or(0)
    }

    fn bytes(&mut self, length: usize) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(length + 8);
        while bytes.len() < length {
            bytes.extend_from_slice(&self.next().to_le_bytes());
        }
        bytes.truncate(length);
        bytes
    }

    fn field(&mut self) -> Vec<u8> {
        let length = FIELD_LENGTHS[self.below(FIELD_LENGTHS.len())];
        self.bytes(length)
    }
}
