//! Record batches, as produced and as stored.

use bytes::Bytes;
use plimsoll_broker::compaction::{CompactionIndex, Compactor};
use plimsoll_broker::record::batch::{
    self, BatchBuilder, HEADER_BYTES, LENGTH_PREFIX_BYTES, stamp, with_payload,
};
use plimsoll_broker::record::compression::{Codec, DecompressedBatch};
use plimsoll_broker::record::validation::{self, recompressed};

use super::framed;
use crate::{HeapLimit, Target};

/// Byte position of the batch length, which counts the bytes after that field.
const LENGTH_AT: usize = 8;
/// Byte position of the half of the attributes that has the codec in its lowest three bits.
const CODEC_AT: usize = 22;

/// Decompression is limited to 32 MiB, and a growing buffer briefly needs three times that.
pub const DECOMPRESSION_LIMIT: HeapLimit = HeapLimit {
    fixed: 100 << 20,
    per_byte: 256,
};

/// Arbitrary headers and records with valid checksums.
pub const RECORDS: Target = Target {
    name: "record-batches",
    seeds: segments,
    read: |input| {
        let output = Bytes::from(fix_checksums(input));
        for (_, batch) in batch::batches(&output).flatten() {
            read(&batch);
        }
    },
    heap: DECOMPRESSION_LIMIT,
};

/// Compressed records. The first byte selects the codec.
pub const COMPRESSED: Target = Target {
    name: "compressed-batches",
    seeds: || {
        let codecs = (0..).zip(&Codec::ALL[1..]);
        let compressed = codecs.filter_map(|(index, codec)| {
            let compressed = codec.compress(&plain()[HEADER_BYTES..]).ok()?;
            Some([&[index], &compressed[..]].concat())
        });
        compressed.collect()
    },
    read: |input| {
        if let Some((codec, compressed)) = input.split_first() {
            // The first codec is "none".
            let compressors = Codec::ALL.len() as i16 - 1;
            let codec = 1 + i16::from(*codec) % compressors;
            read(&with_payload(&plain(), compressed, 3, codec));
        }
    },
    heap: DECOMPRESSION_LIMIT,
};

fn plain() -> Bytes {
    BatchBuilder::plain(7).build(&[b"17", b"18", b"19"])
}

/// Returns segments with one and two batches.
pub fn segments() -> Vec<Vec<u8>> {
    let record = |key: &str, value: Option<&str>| {
        let bytes = |text: &str| text.as_bytes().to_vec();
        (Some(bytes(key)), value.map(bytes))
    };
    let records = [record("k", Some("1")), record("k", None)];
    let keyed = stamp(&BatchBuilder::plain(7).build_with_keys(&records), 3, 1);
    vec![plain().to_vec(), [plain(), keyed].concat()]
}

/// Returns the batches with corrected lengths and checksums.
pub fn fix_checksums(bytes: &[u8]) -> Vec<u8> {
    let fixed = framed::fix_lengths(bytes, LENGTH_AT, 0);
    let (mut rest, mut output) = (&fixed[..], Vec::with_capacity(fixed.len()));
    while let Some(length) = rest.get(LENGTH_AT..LENGTH_PREFIX_BYTES) {
        let length = u32::from_be_bytes([length[0], length[1], length[2], length[3]]);
        let size = usize::try_from(length).map_or(usize::MAX, |length| {
            length.saturating_add(LENGTH_PREFIX_BYTES)
        });
        if size < HEADER_BYTES || size > rest.len() {
            break;
        }
        let (batch, tail) = rest.split_at(size);
        let (header, records) = batch.split_at(HEADER_BYTES);
        // The header ends with the number of records.
        let count = header.last_chunk().copied().unwrap_or_default();
        let codec = i16::from(header[CODEC_AT] & 7);
        output.extend(with_payload(
            header,
            records,
            i32::from_be_bytes(count),
            codec,
        ));
        rest = tail;
    }
    output.extend(rest);
    output
}

/// Validates, decompresses, recompresses and compacts a batch.
fn read(batch: &Bytes) {
    let Ok(header) = validation::validate_produced(batch) else {
        return;
    };
    let is_valid = validation::check_records(&header, batch, false).is_ok();
    let decompressed = DecompressedBatch::new(&header, batch);
    assert!(
        decompressed.is_some() || !is_valid,
        "an unreadable batch passed validation: {header:?}"
    );
    let plain = recompressed(batch, Codec::None);
    assert_eq!(
        plain.is_some(),
        decompressed.is_some() || !header.is_compressed(),
        "{header:?}"
    );
    let stored = stamp(batch, 7, 1);
    if let Ok(header) = batch::validate(&stored) {
        let mut index = CompactionIndex::default();
        index.latest.add_batch(&header, &stored);
        let mut compactor = Compactor::default();
        compactor.push(&index, &header, &stored);
        let compacted = compactor.finish();
        let remaining = batch::validate(&compacted).map(|remaining| remaining.last_offset());
        assert_eq!(remaining, Ok(header.last_offset()), "{header:?}");
    }
}
