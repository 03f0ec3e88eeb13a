//! The key and value bytes of a workload record. Both are derived from the record's number, so a
//! history stores only the number, and a reader can verify the padding.

use std::num::NonZeroU32;

use plimsoll_checkers::choice_enum;
use plimsoll_checkers::history::record_key;

choice_enum! {
    /// The producer's `compression.type`.
    #[derive(Default)]
    Compression {
        /// No compression.
        #[default]
        None = "none",
        /// gzip.
        Gzip = "gzip",
        /// Snappy.
        Snappy = "snappy",
        /// LZ4.
        Lz4 = "lz4",
        /// Zstandard (KIP-110).
        Zstd = "zstd",
    }
}

/// How records are encoded. The default is the bare number, uncompressed, with a null key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecordFormat {
    /// Size of the value in bytes.
    pub size: Option<u32>,
    /// Number of distinct keys.
    pub keys: Option<NonZeroU32>,
    /// The codec applied to each batch.
    pub compression: Compression,
}

impl RecordFormat {
    /// Returns the key of record `number`, or `None` if records have null keys.
    pub fn key(self, number: i64) -> Option<String> {
        self.keys
            .map(|keys| format!("key-{}", record_key(number, keys)))
    }

    /// Returns the number in decimal, padded to the record size.
    pub fn payload(self, number: i64) -> String {
        let mut payload = number.to_string();
        let missing = (self.size.unwrap_or(0) as usize).saturating_sub(payload.len());
        payload.extend(padding(number).take(missing).map(char::from));
        payload
    }
}

/// Returns the number in a payload, or `None` if the workload cannot have written it.
pub(crate) fn parse_number(payload: &[u8]) -> Option<i64> {
    let end = payload.iter().position(|byte| *byte == b' ');
    let (digits, rest) = payload.split_at(end.unwrap_or(payload.len()));
    let number = std::str::from_utf8(digits).ok()?.parse().ok()?;
    padding(number)
        .zip(rest)
        .all(|(expected, byte)| expected == *byte)
        .then_some(number)
}

/// A space, then pseudorandom letters: constant padding would compress to nothing.
fn padding(number: i64) -> impl Iterator<Item = u8> {
    let mut state = number.unsigned_abs();
    std::iter::once(b' ').chain(std::iter::repeat_with(move || {
        // Knuth's MMIX linear congruential generator.
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        b'a' + (state.to_be_bytes()[0] >> 4)
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pads_to_the_requested_size_and_detects_corrupt_padding() {
        let format = RecordFormat {
            size: Some(100),
            ..RecordFormat::default()
        };
        let mut payload = format.payload(17).into_bytes();
        assert_eq!((payload.len(), parse_number(&payload)), (100, Some(17)));
        payload[99] ^= 1;
        assert_eq!(parse_number(&payload), None);
        assert_eq!(RecordFormat::default().payload(17), "17");
    }
}
