//! The key and value bytes of a workload record. Both are derived from the record's number, so a
//! history stores only the number, and a reader can verify the padding.

use std::num::NonZeroU32;

use plimsoll_checkers::choice::UnknownChoice;
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use super::records::Record;
use super::varied_record::{Label, key_text};

/// The producer's `compression.type`.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Default, Display, EnumString, IntoStaticStr, VariantNames,
)]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum Compression {
    /// No compression.
    #[default]
    None,
    /// gzip.
    Gzip,
    /// Snappy.
    Snappy,
    /// LZ4.
    Lz4,
    /// Zstandard (KIP-110).
    Zstd,
}

impl Compression {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// How records are encoded. The default is the bare number, uncompressed, with a null key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecordFormat {
    /// Size of the value in bytes, or its limit if the records vary.
    pub size: Option<u32>,
    /// If set, the records differ in size, key and headers, in a way that depends on this seed.
    pub variation: Option<u16>,
    /// Whether some varied records have a null value.
    pub has_tombstones: bool,
    /// Number of distinct keys.
    pub keys: Option<NonZeroU32>,
    /// The codec applied to each batch.
    pub compression: Compression,
}

impl RecordFormat {
    /// Returns the key of record `number`, or `None` if records have null keys.
    pub fn key(self, number: i64) -> Option<String> {
        self.keys.map(|keys| key_text(number, keys))
    }

    /// Returns the most bytes that one record can take in a log, which is in a batch of its own.
    pub fn stored_bytes_max(self) -> u64 {
        // A batch's header has 61 bytes, and a record's up to 21. A key and a bare number have up to 20 each.
        const OVERHEAD: u64 = 128;
        // The keys and headers of varied records, or the frame of a codec.
        const FURTHER_OVERHEAD: u64 = 896;
        let size = u64::from(self.size.unwrap_or(0));
        if self.variation.is_none() && self.compression == Compression::None {
            return size + OVERHEAD;
        }
        // Compression can expand a value a little.
        size * 5 / 4 + OVERHEAD + FURTHER_OVERHEAD
    }

    /// Returns the contents of record `number`.
    pub fn record(self, number: i64) -> Record {
        let label = |seed| Label::new(number, self.size.unwrap_or(0), seed, self.keys);
        match self.variation.map(label) {
            Some(label) if self.has_tombstones && label.suits_tombstone() => label.tombstone(),
            Some(label) => label.record(),
            None => Record {
                key: self.key(number).map(String::into_bytes),
                value: Some(self.payload(number).into_bytes()),
                headers: Vec::new(),
            },
        }
    }

    /// Returns the number in decimal, padded to the record size. Padding has at least two bytes.
    pub fn payload(self, number: i64) -> String {
        let mut payload = number.to_string();
        let missing = (self.size.unwrap_or(0) as usize).saturating_sub(payload.len());
        payload.push_str(&String::from_utf8_lossy(&padding(number, missing)));
        payload
    }
}

/// Returns the number of a record, or `None` if the workload cannot have written it. Only a varied
/// record determines its key and its headers.
pub fn identify(record: &Record) -> Option<i64> {
    let Some(value) = record.value.as_deref() else {
        let label = Label::parse(record.key.as_deref()?)?;
        return (label.tombstone() == *record).then_some(label.number());
    };
    match Label::parse(value) {
        Some(label) => (label.record() == *record).then_some(label.number()),
        None => parse_number(value),
    }
}

/// Returns whether [`identify`] needs more than this value of a record.
pub(crate) fn is_varied(value: &[u8]) -> bool {
    Label::parse(value).is_some()
}

/// Returns the number in a payload, or `None` if the workload cannot have written it.
pub fn parse_number(payload: &[u8]) -> Option<i64> {
    if let Some(label) = Label::parse(payload) {
        return (label.record().value? == payload).then_some(label.number());
    }
    let end = payload.iter().position(|byte| *byte == b' ');
    let (digits, rest) = payload.split_at(end.unwrap_or(payload.len()));
    let number = std::str::from_utf8(digits).ok()?.parse().ok()?;
    let is_intact = padding(number, rest.len()) == rest;
    is_intact.then_some(number)
}

/// Returns `length` bytes, but never just one: a space, pseudorandom letters and a period.
///
/// Constant padding would compress to nothing. The period shows a reader, which does not know the record's
/// size, that the value was not cut short.
fn padding(number: i64, length: usize) -> Vec<u8> {
    if length == 0 {
        return Vec::new();
    }
    let mut padding = vec![b' '; length.max(2) - 1];
    let mut state = number.unsigned_abs();
    for letter in &mut padding[1..] {
        // Knuth's MMIX linear congruential generator.
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        *letter = b'a' + (state.to_be_bytes()[0] >> 4);
    }
    padding.push(b'.');
    padding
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

    #[test]
    fn a_number_that_nearly_fills_the_record_gets_whole_padding_or_none() {
        let format = RecordFormat {
            size: Some(3),
            ..RecordFormat::default()
        };
        for (number, payload) in [(1, "1 ."), (17, "17 ."), (170, "170"), (1700, "1700")] {
            assert_eq!(format.payload(number), payload);
            assert_eq!(parse_number(payload.as_bytes()), Some(number));
        }
    }

    #[test]
    fn a_value_of_any_size_is_identified_only_with_all_of_its_padding() {
        for size in "17 .".len() as u32..20 {
            let format = RecordFormat {
                size: Some(size),
                ..RecordFormat::default()
            };
            let payload = format.payload(17).into_bytes();
            assert_eq!(payload.len(), size as usize);
            assert_eq!(parse_number(&payload), Some(17));
            for length in "17 ".len()..payload.len() {
                assert_eq!(parse_number(&payload[..length]), None);
            }
        }
    }

    fn varied_records() -> Vec<Record> {
        let format = RecordFormat {
            size: Some(2000),
            variation: Some(7),
            ..RecordFormat::default()
        };
        Vec::from_iter((0..300).map(|number| format.record(number)))
    }

    #[test]
    fn varied_records_have_every_shape() {
        let shapes: [fn(&Record) -> bool; 7] = [
            |record| record.key.is_none(),
            |record| record.key == Some(Vec::new()),
            |record| record.key.iter().any(|key| str::from_utf8(key).is_err()),
            |record| record.headers.is_empty(),
            |record| record.headers.iter().any(|(_, value)| value.is_empty()),
            |record| record.value.iter().any(|value| value.len() < 20),
            |record| record.value.iter().any(|value| value.len() > 1500),
        ];
        let records = varied_records();
        assert_eq!(shapes.map(|shape| records.iter().any(shape)), [true; 7]);
    }

    #[test]
    fn a_tombstone_is_identified_only_while_its_value_is_null() {
        let format = RecordFormat {
            size: Some(20),
            variation: Some(7),
            has_tombstones: true,
            ..RecordFormat::default()
        };
        let mut record = format.record(8);
        assert_eq!((&record.value, identify(&record)), (&None, Some(8)));
        let batch = crate::codec::encode_batch(8, 0, None, format);
        let read = crate::codec::read_batches(&batch, 0).unwrap();
        assert_eq!(read.records, [(0, 8)]);
        record.value = Some(Vec::new());
        assert_eq!(identify(&record), None);
        assert!(varied_records().iter().all(|record| record.value.is_some()));
    }

    #[test]
    fn any_change_of_a_varied_record_is_detected() {
        let changes: [fn(&mut Record); 5] = [
            |record| record.key = record.key.take().xor(Some(Vec::new())),
            |record| record.headers.reverse(),
            |record| _ = record.headers.pop(),
            |record| _ = record.value.as_mut().unwrap().pop(),
            |record| *record.value.as_mut().unwrap().last_mut().unwrap() ^= 1,
        ];
        for (record, number) in varied_records().into_iter().zip(0..) {
            assert_eq!(identify(&record), Some(number));
            assert_eq!(parse_number(record.value.as_ref().unwrap()), Some(number));
            for change in changes {
                let mut changed = record.clone();
                change(&mut changed);
                assert_eq!(identify(&changed).is_some(), changed == record);
            }
        }
    }
}
