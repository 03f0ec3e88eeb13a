//! Encodes and decodes record batches. Each record of the log workload carries one number.
//!
//! `plimsoll_broker::record` implements the format. Fetched batches may be compressed and must have
//! a valid checksum and record count.

use bytes::Bytes;
use plimsoll_broker::record::batch::{BatchBuilder, BatchHeader, batches, check_crc};
use plimsoll_broker::record::compression::DecompressedBatch;
use plimsoll_checkers::history::StoredBatch;

use super::reader::Malformed;
use crate::messages::records::{LogEntry, LogSlice, Record};
use crate::messages::{Fetched, RecordFormat, Sequence, record_format};

const CONTROL_FLAG: i16 = 0x20;
/// Represents a payload that the workload cannot have written. No producer sends this number.
pub const NOT_A_NUMBER: i64 = i64::MIN;

/// Encodes an uncompressed batch with one record.
pub fn encode_batch(
    value: i64,
    timestamp_ms: i64,
    sequence: Option<Sequence>,
    format: RecordFormat,
) -> Bytes {
    let mut builder = BatchBuilder::plain(timestamp_ms);
    if let Some(sequence) = sequence {
        builder.producer_id = sequence.producer_id;
        builder.producer_epoch = sequence.producer_epoch;
        builder.base_sequence = sequence.sequence;
    }
    let record = format.record(value);
    let (key, value) = (record.key.as_deref(), record.value.as_deref());
    builder.build_records([(key, value, &record.headers[..])].into_iter())
}

/// Decodes the records at or after offset `from`.
///
/// A trailing partial batch is left for the next fetch. The caller fills in the high watermark and
/// the log start offset.
///
/// # Errors
/// If a batch has an invalid header, checksum or record.
pub fn read_batches(bytes: &Bytes, from: i64) -> Result<Fetched, Malformed> {
    let mut read = Fetched {
        next_offset: from,
        ..Fetched::default()
    };
    for batch in batches(bytes) {
        let (header, batch) = batch.map_err(|e| Malformed(format!("invalid batch: {e}")))?;
        read_batch(&header, &batch, from, &mut read)?;
        read.next_offset = read.next_offset.max(header.last_offset().saturating_add(1));
    }
    Ok(read)
}

fn read_batch(
    header: &BatchHeader,
    batch: &Bytes,
    from: i64,
    read: &mut Fetched,
) -> Result<(), Malformed> {
    if header.attributes & CONTROL_FLAG != 0 {
        return check_crc(batch).map_err(|e| malformed(header, e));
    }
    let mut records = decompress(header, batch)?.iter();
    while let Some(stored) = records.next() {
        if stored.offset < from {
            continue;
        }
        let number = match stored.value.as_deref() {
            value if value.is_none_or(record_format::is_varied) => {
                let record = records.headers().map(|headers| Record {
                    key: stored.key.as_deref().map(Vec::from),
                    value: value.map(Vec::from),
                    headers,
                });
                let number = record.as_ref().and_then(record_format::identify);
                number.unwrap_or(NOT_A_NUMBER)
            }
            value => number(value),
        };
        read.records.push((stored.offset, number));
    }
    read.batches.push(StoredBatch {
        base_offset: header.base_offset,
        last_offset: header.last_offset(),
        producer_id: header.producer_id,
        producer_epoch: header.producer_epoch,
        base_sequence: header.base_sequence,
    });
    Ok(())
}

/// Like [`read_batches`], but keeps the records' contents and the transaction markers.
///
/// # Errors
/// If a batch has an invalid header, checksum or record.
pub fn read_entries(bytes: &Bytes, from: i64) -> Result<LogSlice, Malformed> {
    let mut read = LogSlice {
        batches: bytes.clone(),
        next_offset: from,
        ..LogSlice::default()
    };
    for batch in batches(bytes) {
        let (header, batch) = batch.map_err(|e| Malformed(format!("invalid batch: {e}")))?;
        let mut records = decompress(&header, &batch)?.iter();
        while let Some(stored) = records.next() {
            let headers = records.headers();
            let record = Record {
                key: stored.key.map(Vec::from),
                value: stored.value.map(Vec::from),
                headers: headers.ok_or_else(|| malformed(&header, "invalid record headers"))?,
            };
            if stored.offset >= from
                && let Some(entry) = entry(&header, record)
            {
                read.entries.push((stored.offset, entry));
            }
        }
        read.next_offset = read.next_offset.max(header.last_offset().saturating_add(1));
    }
    Ok(read)
}

/// Returns `None` for a control record that does not end a transaction.
fn entry(header: &BatchHeader, record: Record) -> Option<LogEntry> {
    let producer_id = header.producer_id;
    if header.attributes & CONTROL_FLAG == 0 {
        let transaction = header.is_transactional().then_some(producer_id);
        return Some(LogEntry::Record {
            transaction,
            record,
        });
    }
    // The key is a 16-bit version and a 16-bit type.
    let committed = match record.key?.get(2..4)? {
        [0, 0] => false,
        [0, 1] => true,
        _ => return None,
    };
    Some(LogEntry::Marker {
        producer_id,
        committed,
    })
}

fn decompress(header: &BatchHeader, batch: &Bytes) -> Result<DecompressedBatch, Malformed> {
    check_crc(batch)
        .and_then(|()| header.check_count())
        .map_err(|e| malformed(header, e))?;
    DecompressedBatch::new(header, batch).ok_or_else(|| {
        malformed(
            header,
            format!("its {} records cannot be read", header.count),
        )
    })
}

fn malformed(header: &BatchHeader, reason: impl std::fmt::Display) -> Malformed {
    Malformed(format!("batch at offset {}: {reason}", header.base_offset))
}

/// Returns the number in a record value, or `i64::MIN` if the value is null or corrupt.
pub fn number(value: Option<&[u8]>) -> i64 {
    value
        .and_then(record_format::parse_number)
        .unwrap_or(NOT_A_NUMBER)
}
