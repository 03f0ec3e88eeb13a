//! Parsing and building of record batches (magic 2), on the wire and on disk.
//!
//! The broker passes batches from producer to consumer as raw bytes. The leader sets the base
//! offset and the leader epoch, neither of which is covered by the CRC. All input is untrusted: no
//! allocation is sized by a count read from a batch.
//!
//! Sources: KIP-98 and the "Record Batch" section of the Kafka documentation.

use bytes::{Bytes, BytesMut};
use thiserror::Error;

/// Size of the batch header in bytes.
pub const HEADER_BYTES: usize = 61;
/// Size of the base offset and length fields, which the length field excludes.
pub const LENGTH_PREFIX_BYTES: usize = 12;
/// Maximum batch size in bytes, and the upper limit of `max.message.bytes`.
pub const BATCH_BYTES_MAX: usize = 8 << 20;

const BASE_OFFSET_AT: usize = 0;
const LENGTH_AT: usize = 8;
const LEADER_EPOCH_AT: usize = 12;
const MAGIC_AT: usize = 16;
const CRC_AT: usize = 17;
const ATTRIBUTES_AT: usize = 21;
const LAST_OFFSET_DELTA_AT: usize = 23;
const BASE_TIMESTAMP_AT: usize = 27;
const MAX_TIMESTAMP_AT: usize = 35;
const PRODUCER_ID_AT: usize = 43;
const PRODUCER_EPOCH_AT: usize = 51;
const BASE_SEQUENCE_AT: usize = 53;
const COUNT_AT: usize = 57;

const ATTRIBUTE_COMPRESSION: i16 = 0b111;
const ATTRIBUTE_APPEND_TIME: i16 = 1 << 3;
const ATTRIBUTE_TRANSACTIONAL: i16 = 1 << 4;
const ATTRIBUTE_CONTROL: i16 = 1 << 5;

/// The reason a record batch is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BatchError {
    /// The input ends in the middle of the batch.
    #[error("the batch is truncated")]
    Torn,
    /// The length field is out of range or does not match the input.
    #[error("invalid batch length {0}")]
    Length(i32),
    /// The record format is not supported.
    #[error("unsupported record format {0}; expected magic 2")]
    Magic(i8),
    /// The checksum does not match.
    #[error("CRC32C mismatch: computed {actual:08x}, stored {stored:08x}")]
    Crc {
        /// The checksum stored in the header.
        stored: u32,
        /// The checksum computed from the contents.
        actual: u32,
    },
    /// The compression codec is unknown, or the producer fields are inconsistent.
    #[error("invalid attributes {attributes:#x} or producer ID {producer_id}")]
    Attributes {
        /// The batch's attributes.
        attributes: i16,
        /// The batch's producer ID.
        producer_id: i64,
    },
    /// The batch has a producer ID but a negative producer epoch.
    #[error("invalid producer epoch {0}")]
    ProducerEpoch(i16),
    /// The offset of the last record would overflow.
    #[error("base offset {0} is too large")]
    BaseOffset(i64),
    /// The records are malformed or do not match the record count.
    #[error("invalid records: parsed {found}, expected exactly {count}")]
    Records {
        /// Number of records parsed before the error.
        found: usize,
        /// Record count in the header.
        count: i32,
    },
    /// The record count is inconsistent with the last offset delta or the batch size.
    #[error("{count} records, but the last offset delta is {last_offset_delta}")]
    Count {
        /// Record count in the header.
        count: i32,
        /// Last offset delta in the header.
        last_offset_delta: i32,
    },
}

/// The header of a record batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchHeader {
    /// Offset of the first record.
    pub base_offset: i64,
    /// Size of the batch in bytes, including the header.
    pub size: usize,
    /// Epoch of the leader that appended the batch (KIP-101).
    pub leader_epoch: i32,
    /// Stored CRC32C of all bytes after this field.
    pub crc: u32,
    /// Bit field with the codec, the timestamp type, and the transactional and control flags.
    pub attributes: i16,
    /// Offset of the last record, relative to the base offset.
    pub last_offset_delta: i32,
    /// Base for the records' timestamp deltas, in Unix milliseconds.
    pub base_timestamp: i64,
    /// Largest record timestamp, in Unix milliseconds.
    pub max_timestamp: i64,
    /// Producer ID, or -1 if the producer is not idempotent.
    pub producer_id: i64,
    /// Producer epoch, or -1.
    pub producer_epoch: i16,
    /// Sequence number of the first record, or -1.
    pub base_sequence: i32,
    /// Number of records.
    pub count: i32,
}

impl BatchHeader {
    /// Parses the header of the first batch in `bytes`. Use [`check_crc`] to verify the checksum.
    ///
    /// # Errors
    /// Fails if the batch is truncated, or if its length or magic byte is invalid.
    pub fn parse(bytes: &[u8]) -> Result<Self, BatchError> {
        if bytes.len() < HEADER_BYTES {
            return Err(BatchError::Torn);
        }
        let header = Self::parse_header(bytes)?;
        if bytes.len() < header.size {
            return Err(BatchError::Torn);
        }
        Ok(header)
    }

    /// Like [`BatchHeader::parse`], but does not require the records to be present.
    ///
    /// # Errors
    /// Fails if the header is truncated, or if its length or magic byte is invalid.
    pub(crate) fn parse_header(bytes: &[u8]) -> Result<Self, BatchError> {
        if bytes.len() < HEADER_BYTES {
            return Err(BatchError::Torn);
        }
        let length = i32_at(bytes, LENGTH_AT);
        let size = usize::try_from(length)
            .ok()
            .map(|length| length + LENGTH_PREFIX_BYTES)
            .filter(|size| (HEADER_BYTES..=BATCH_BYTES_MAX).contains(size))
            .ok_or(BatchError::Length(length))?;
        let magic = i8::from_be_bytes([bytes[MAGIC_AT]]);
        if magic != 2 {
            return Err(BatchError::Magic(magic));
        }
        Ok(Self {
            base_offset: i64_at(bytes, BASE_OFFSET_AT),
            size,
            leader_epoch: i32_at(bytes, LEADER_EPOCH_AT),
            crc: i32_at(bytes, CRC_AT).cast_unsigned(),
            attributes: i16_at(bytes, ATTRIBUTES_AT),
            last_offset_delta: i32_at(bytes, LAST_OFFSET_DELTA_AT),
            base_timestamp: i64_at(bytes, BASE_TIMESTAMP_AT),
            max_timestamp: i64_at(bytes, MAX_TIMESTAMP_AT),
            producer_id: i64_at(bytes, PRODUCER_ID_AT),
            producer_epoch: i16_at(bytes, PRODUCER_EPOCH_AT),
            base_sequence: i32_at(bytes, BASE_SEQUENCE_AT),
            count: i32_at(bytes, COUNT_AT),
        })
    }

    /// Returns the offset of the last record.
    #[must_use]
    pub fn last_offset(&self) -> i64 {
        self.base_offset
            .saturating_add(i64::from(self.last_offset_delta))
    }

    /// Returns the sequence number of the last record. Sequence numbers wrap at 2^31.
    #[must_use]
    pub(crate) fn last_sequence(&self) -> i32 {
        let last = i64::from(self.base_sequence) + i64::from(self.last_offset_delta);
        i32::try_from(last % (1 << 31)).unwrap_or(0)
    }

    /// Returns the ID of the compression codec, or 0 if the records are not compressed.
    #[must_use]
    pub fn codec_id(&self) -> i16 {
        self.attributes & ATTRIBUTE_COMPRESSION
    }

    /// Returns whether the records are compressed.
    #[must_use]
    pub fn is_compressed(&self) -> bool {
        self.attributes & ATTRIBUTE_COMPRESSION != 0
    }

    /// Returns whether the batch is compressed or too large to scan on the core thread.
    #[must_use]
    pub fn is_expensive_to_scan(&self) -> bool {
        const INLINE_SCAN_BYTES_MAX: usize = 64 << 10;
        self.is_compressed() || self.size > INLINE_SCAN_BYTES_MAX
    }

    /// Returns whether the timestamp type is `LogAppendTime` (KIP-32).
    #[must_use]
    pub(crate) fn has_append_time(&self) -> bool {
        self.attributes & ATTRIBUTE_APPEND_TIME != 0
    }

    /// Returns whether the batch is transactional or a control batch.
    #[must_use]
    pub fn is_transactional(&self) -> bool {
        self.attributes & (ATTRIBUTE_TRANSACTIONAL | ATTRIBUTE_CONTROL) != 0
    }

    /// Checks the record count against the last offset delta and the batch size.
    ///
    /// A compacted batch may have fewer records than offsets, or none at all.
    ///
    /// # Errors
    /// [`BatchError::Count`] if they are inconsistent.
    pub fn check_count(&self) -> Result<(), BatchError> {
        // The smallest record: length, attributes, two deltas, two null lengths, no headers.
        const RECORD_BYTES_MIN: usize = 7;
        // The compressed size does not bound the count, so use a limit that no client reaches.
        const COMPRESSED_RECORDS_MAX: usize = 1_000_000;
        let fits = |count: usize| {
            if self.is_compressed() {
                count <= COMPRESSED_RECORDS_MAX
            } else {
                count <= (self.size - HEADER_BYTES) / RECORD_BYTES_MIN
            }
        };
        let is_valid = self.last_offset_delta >= 0
            && self.last_offset_delta >= self.count.saturating_sub(1)
            && usize::try_from(self.count).is_ok_and(fits);
        self.count_result(is_valid)
    }

    /// Checks that the batch has exactly one record per offset, as required of producers.
    pub(super) fn check_produced_count(&self) -> Result<(), BatchError> {
        self.count_result(self.count >= 1 && self.last_offset_delta == self.count - 1)
    }

    fn count_result(&self, is_valid: bool) -> Result<(), BatchError> {
        if is_valid {
            return Ok(());
        }
        Err(BatchError::Count {
            count: self.count,
            last_offset_delta: self.last_offset_delta,
        })
    }
}

/// Verifies the checksum of the single batch in `bytes`.
///
/// # Errors
/// Fails if the header is truncated or the checksum does not match.
pub fn check_crc(bytes: &[u8]) -> Result<(), BatchError> {
    if bytes.len() < HEADER_BYTES {
        return Err(BatchError::Torn);
    }
    let stored = u32::from_be_bytes([
        bytes[CRC_AT],
        bytes[CRC_AT + 1],
        bytes[CRC_AT + 2],
        bytes[CRC_AT + 3],
    ]);
    let actual = crc32c::crc32c(&bytes[ATTRIBUTES_AT..]);
    if stored == actual {
        return Ok(());
    }
    Err(BatchError::Crc { stored, actual })
}

/// Validates the framing, checksum and record count of a batch and returns its header.
///
/// # Errors
/// Fails unless `bytes` holds exactly one valid batch.
pub fn validate(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
    let header = BatchHeader::parse(bytes)?;
    if header.size != bytes.len() {
        return Err(BatchError::Length(i32_at(bytes, LENGTH_AT)));
    }
    check_crc(bytes)?;
    header.check_count()?;
    Ok(header)
}

/// Returns a copy of the batch with the base offset and leader epoch set.
#[must_use]
pub fn stamp(batch: &[u8], base_offset: i64, leader_epoch: i32) -> Bytes {
    let mut stamped = BytesMut::from(batch);
    if stamped.len() >= HEADER_BYTES {
        stamped[BASE_OFFSET_AT..BASE_OFFSET_AT + 8].copy_from_slice(&base_offset.to_be_bytes());
        stamped[LEADER_EPOCH_AT..LEADER_EPOCH_AT + 4].copy_from_slice(&leader_epoch.to_be_bytes());
    }
    stamped.freeze()
}

/// Like [`stamp`], but also sets the `LogAppendTime` timestamp, in Unix milliseconds (KIP-32).
#[must_use]
pub(crate) fn stamp_with_time(
    batch: &[u8],
    base_offset: i64,
    leader_epoch: i32,
    time_ms: i64,
) -> Bytes {
    let mut stamped = BytesMut::from(&stamp(batch, base_offset, leader_epoch)[..]);
    if stamped.len() >= HEADER_BYTES {
        let attributes = i16_at(&stamped, ATTRIBUTES_AT) | ATTRIBUTE_APPEND_TIME;
        stamped[ATTRIBUTES_AT..ATTRIBUTES_AT + 2].copy_from_slice(&attributes.to_be_bytes());
        stamped[MAX_TIMESTAMP_AT..MAX_TIMESTAMP_AT + 8].copy_from_slice(&time_ms.to_be_bytes());
        update_crc(&mut stamped);
    }
    stamped.freeze()
}

/// Returns a copy of the batch with a new payload of `count` records, already compressed with
/// `codec`. Offsets, sequence numbers and timestamps are unchanged.
///
/// # Panics
/// Panics if `batch` is shorter than a header.
#[must_use]
pub fn with_payload(batch: &[u8], payload: &[u8], count: i32, codec: i16) -> Bytes {
    let mut changed = BytesMut::with_capacity(HEADER_BYTES + payload.len());
    changed.extend_from_slice(&batch[..HEADER_BYTES]);
    changed.extend_from_slice(payload);
    let attributes = i16_at(batch, ATTRIBUTES_AT) & !ATTRIBUTE_COMPRESSION | codec;
    changed[ATTRIBUTES_AT..ATTRIBUTES_AT + 2].copy_from_slice(&attributes.to_be_bytes());
    changed[COUNT_AT..COUNT_AT + 4].copy_from_slice(&count.to_be_bytes());
    let length = i32::try_from(changed.len() - LENGTH_PREFIX_BYTES).unwrap_or(i32::MAX);
    changed[LENGTH_AT..LENGTH_AT + 4].copy_from_slice(&length.to_be_bytes());
    update_crc(&mut changed);
    changed.freeze()
}

/// Builds a batch with no records that covers the offsets `first..=last`.
#[must_use]
pub fn empty(first: i64, last: i64, leader_epoch: i32, latest_ms: i64) -> Bytes {
    let batch = BatchBuilder::plain(latest_ms).frame(&[], 0);
    let mut batch = BytesMut::from(&stamp(&batch, first, leader_epoch)[..]);
    let delta = i32::try_from(last - first).unwrap_or(i32::MAX);
    batch[LAST_OFFSET_DELTA_AT..LAST_OFFSET_DELTA_AT + 4].copy_from_slice(&delta.to_be_bytes());
    update_crc(&mut batch);
    batch.freeze()
}

/// Recomputes the checksum of a modified batch.
fn update_crc(batch: &mut [u8]) {
    let crc = crc32c::crc32c(&batch[ATTRIBUTES_AT..]);
    batch[CRC_AT..CRC_AT + 4].copy_from_slice(&crc.to_be_bytes());
}

/// Iterates over the complete batches in `bytes`. A truncated final batch is ignored.
pub fn batches(bytes: &Bytes) -> impl Iterator<Item = Result<(BatchHeader, Bytes), BatchError>> {
    let mut at = 0;
    let bytes = bytes.clone();
    std::iter::from_fn(move || {
        if at >= bytes.len() {
            return None;
        }
        match BatchHeader::parse(&bytes[at..]) {
            Ok(header) => {
                let batch = bytes.slice(at..at + header.size);
                at += header.size;
                Some(Ok((header, batch)))
            }
            Err(BatchError::Torn) => None,
            Err(error) => {
                at = bytes.len();
                Some(Err(error))
            }
        }
    })
}

/// A decoded record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Offset in the partition.
    pub offset: i64,
    /// Key, or `None` if it is null.
    pub key: Option<Bytes>,
    /// Value, or `None` for a tombstone.
    pub value: Option<Bytes>,
}

/// Returns the records up to the first malformed one. Returns no records for a compressed batch.
#[must_use]
pub fn records(header: &BatchHeader, batch: &Bytes) -> Vec<Record> {
    if header.is_compressed() || batch.len() < HEADER_BYTES {
        return Vec::new();
    }
    RecordReader::new(batch.slice(HEADER_BYTES..), header.base_offset).collect()
}

/// An iterator over uncompressed records that stops at the first malformed record.
#[derive(Clone, Debug)]
pub struct RecordReader {
    bytes: Bytes,
    at: usize,
    base_offset: i64,
    timestamp_delta: i64,
    /// The position of the most recently read record's headers.
    headers_at: usize,
}

impl Iterator for RecordReader {
    type Item = Record;

    fn next(&mut self) -> Option<Record> {
        let length = usize::try_from(self.varint()?).ok()?;
        let end = self
            .at
            .checked_add(length)
            .filter(|end| *end <= self.bytes.len())?;
        self.at += 1; // attributes, unused
        self.timestamp_delta = self.varint()?;
        let offset_delta = self.varint()?;
        let key = self.field()?;
        let value = self.field()?;
        self.headers_at = self.at.min(end);
        self.at = end;
        Some(Record {
            offset: self.base_offset.checked_add(offset_delta)?,
            key,
            value,
        })
    }
}

impl RecordReader {
    /// Creates a reader for the uncompressed payload of a batch that starts at `base_offset`.
    #[must_use]
    pub fn new(records: Bytes, base_offset: i64) -> Self {
        Self {
            bytes: records,
            at: 0,
            base_offset,
            timestamp_delta: 0,
            headers_at: 0,
        }
    }

    /// Returns the timestamp delta of the most recently read record, in milliseconds.
    #[must_use]
    pub fn timestamp_delta(&self) -> i64 {
        self.timestamp_delta
    }

    /// Returns the headers of the most recently read record, or `None` if they are malformed.
    #[must_use]
    pub fn headers(&self) -> Option<Vec<RecordHeader>> {
        let bytes = self.bytes.get(self.headers_at..self.at)?;
        let mut reader = Self::new(self.bytes.slice_ref(bytes), 0);
        (0..reader.varint()?)
            .map(|_| {
                let name = String::from_utf8_lossy(&reader.field()??).into_owned();
                Some((name, reader.field()?.unwrap_or_default().to_vec()))
            })
            .collect()
    }

    /// Returns the byte position of the next record.
    #[must_use]
    pub fn position(&self) -> usize {
        self.at
    }

    fn field(&mut self) -> Option<Option<Bytes>> {
        let length = self.varint()?;
        if length < 0 {
            return Some(None);
        }
        let end = self.at.checked_add(usize::try_from(length).ok()?)?;
        if end > self.bytes.len() {
            return None;
        }
        let field = self.bytes.slice(self.at..end);
        self.at = end;
        Some(Some(field))
    }

    /// Reads a zigzag varint of at most ten bytes.
    fn varint(&mut self) -> Option<i64> {
        let mut raw = 0_u64;
        for shift in (0..70).step_by(7) {
            let byte = *self.bytes.get(self.at)?;
            self.at += 1;
            raw |= u64::from(byte & 0x7f).checked_shl(shift)?;
            if byte & 0x80 == 0 {
                return Some((raw >> 1) as i64 ^ -((raw & 1) as i64));
            }
        }
        None
    }
}

/// The key and value of a record to encode.
pub type NewRecord = (Option<Vec<u8>>, Option<Vec<u8>>);

/// The name and value of a record header (KIP-82).
pub type RecordHeader = (String, Vec<u8>);

/// The key, value and headers of a record to encode.
pub type RecordFields<'a> = (Option<&'a [u8]>, Option<&'a [u8]>, &'a [RecordHeader]);

/// A builder for uncompressed batches.
#[derive(Clone, Debug)]
pub struct BatchBuilder {
    /// `CreateTime` of every record, in Unix milliseconds.
    pub timestamp: i64,
    /// Producer ID, or -1 if the producer is not idempotent.
    pub producer_id: i64,
    /// Producer epoch, or -1.
    pub producer_epoch: i16,
    /// Sequence number of the first record, or -1.
    pub base_sequence: i32,
}

impl BatchBuilder {
    /// Creates a builder for a non-idempotent producer.
    #[must_use]
    pub fn plain(timestamp: i64) -> Self {
        Self {
            timestamp,
            producer_id: -1,
            producer_epoch: -1,
            base_sequence: -1,
        }
    }

    /// Builds a batch of `values` with null keys.
    #[must_use]
    pub fn build(&self, values: &[&[u8]]) -> Bytes {
        let records = values.iter().map(|value| (None, Some(*value), &[][..]));
        self.build_records(records)
    }

    /// Builds a batch of key-value pairs.
    #[must_use]
    pub fn build_with_keys(&self, records: &[NewRecord]) -> Bytes {
        let fields = records
            .iter()
            .map(|(key, value)| (key.as_deref(), value.as_deref(), &[][..]));
        self.build_records(fields)
    }

    /// Builds a batch of records with headers.
    #[must_use]
    pub fn build_records<'a>(
        &self,
        fields: impl ExactSizeIterator<Item = RecordFields<'a>>,
    ) -> Bytes {
        let count = fields.len();
        let mut records = Vec::new();
        let mut body = Vec::new();
        for (delta, (key, value, headers)) in (0_i64..).zip(fields) {
            body.clear();
            body.push(0);
            put_varint(0, &mut body);
            put_varint(delta, &mut body);
            put_field(key, &mut body);
            put_field(value, &mut body);
            put_varint(headers.len() as i64, &mut body);
            for (name, value) in headers {
                put_field(Some(name.as_bytes()), &mut body);
                put_field(Some(value), &mut body);
            }
            put_varint(body.len() as i64, &mut records);
            records.extend_from_slice(&body);
        }
        self.frame(&records, count)
    }

    fn frame(&self, records: &[u8], count: usize) -> Bytes {
        let count = i32::try_from(count).unwrap_or(i32::MAX);
        let size = HEADER_BYTES + records.len();
        let length = i32::try_from(size - LENGTH_PREFIX_BYTES).unwrap_or(i32::MAX);
        let mut batch = Vec::with_capacity(size);
        batch.extend_from_slice(&0_i64.to_be_bytes());
        batch.extend_from_slice(&length.to_be_bytes());
        batch.extend_from_slice(&(-1_i32).to_be_bytes());
        batch.push(2);
        batch.extend_from_slice(&0_u32.to_be_bytes());
        batch.extend_from_slice(&0_i16.to_be_bytes());
        batch.extend_from_slice(&(count - 1).to_be_bytes());
        batch.extend_from_slice(&self.timestamp.to_be_bytes());
        batch.extend_from_slice(&self.timestamp.to_be_bytes());
        batch.extend_from_slice(&self.producer_id.to_be_bytes());
        batch.extend_from_slice(&self.producer_epoch.to_be_bytes());
        batch.extend_from_slice(&self.base_sequence.to_be_bytes());
        batch.extend_from_slice(&count.to_be_bytes());
        batch.extend_from_slice(records);
        update_crc(&mut batch);
        Bytes::from(batch)
    }
}

fn put_field(field: Option<&[u8]>, into: &mut Vec<u8>) {
    put_varint(field.map_or(-1, |field| field.len() as i64), into);
    into.extend_from_slice(field.unwrap_or_default());
}

fn put_varint(value: i64, into: &mut Vec<u8>) {
    let mut raw = ((value << 1) ^ (value >> 63)) as u64;
    while raw >= 0x80 {
        into.push((raw & 0x7f) as u8 | 0x80);
        raw >>= 7;
    }
    into.push(raw as u8);
}

fn i16_at(bytes: &[u8], at: usize) -> i16 {
    i16::from_be_bytes([bytes[at], bytes[at + 1]])
}

fn i32_at(bytes: &[u8], at: usize) -> i32 {
    i32::from_be_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]])
}

fn i64_at(bytes: &[u8], at: usize) -> i64 {
    let mut raw = [0; 8];
    raw.copy_from_slice(&bytes[at..at + 8]);
    i64::from_be_bytes(raw)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn built_batch_round_trips_with_assigned_offsets() {
        let built = BatchBuilder::plain(7).build(&[b"one", b"two"]);
        let stamped = stamp(&built, 40, 3);
        let header = validate(&stamped).unwrap();
        assert_eq!(
            (
                header.base_offset,
                header.last_offset(),
                header.leader_epoch
            ),
            (40, 41, 3)
        );
        let found: Vec<_> = records(&header, &stamped)
            .into_iter()
            .map(|record| (record.offset, record.value.unwrap()))
            .collect();
        assert_eq!(
            found,
            vec![(40, Bytes::from("one")), (41, Bytes::from("two"))]
        );
    }

    #[test]
    fn sequences_wrap_at_two_to_the_31() {
        let mut header = validate(&BatchBuilder::plain(0).build(&[b"a", b"b", b"c"])).unwrap();
        header.base_sequence = i32::MAX - 1;
        assert_eq!(header.last_sequence(), 0);
    }

    #[test]
    fn rejects_impossible_record_counts() {
        for (count, last) in [(i32::MAX, i32::MAX - 1), (i32::MIN, 0), (-1, 0)] {
            let mut batch = BatchBuilder::plain(0).build(&[b"a"]).to_vec();
            batch[COUNT_AT..COUNT_AT + 4].copy_from_slice(&count.to_be_bytes());
            batch[LAST_OFFSET_DELTA_AT..LAST_OFFSET_DELTA_AT + 4]
                .copy_from_slice(&last.to_be_bytes());
            let crc = crc32c::crc32c(&batch[ATTRIBUTES_AT..]);
            batch[CRC_AT..CRC_AT + 4].copy_from_slice(&crc.to_be_bytes());
            assert!(matches!(validate(&batch), Err(BatchError::Count { .. })));
        }
    }

    proptest! {
        #[test]
        fn random_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            let bytes = Bytes::from(bytes);
            let _ = validate(&bytes);
            for batch in batches(&bytes).flatten() {
                let _ = records(&batch.0, &batch.1);
            }
        }

        #[test]
        fn detects_bit_flips_except_in_base_offset_and_leader_epoch(at in 0_usize..80, bit in 0_u8..8) {
            let mut batch = BatchBuilder::plain(5).build(&[b"a value long enough"]).to_vec();
            let at = at % batch.len();
            batch[at] ^= 1 << bit;
            let outside_crc = at < LENGTH_AT || (LEADER_EPOCH_AT..MAGIC_AT).contains(&at);
            prop_assert_eq!(validate(&batch).is_ok(), outside_crc);
        }
    }
}
