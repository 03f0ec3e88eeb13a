//! Compression codecs for record batches, with a limit on the decompressed size.
//!
//! LZ4 (KIP-57) and Zstandard (KIP-110) use their frame formats. Snappy data is either raw or in
//! the chunked format of snappy-java.

use std::io::{self, Read, Write};

use bytes::Bytes;

use super::batch::{self, BatchHeader, HEADER_BYTES, RecordReader};

/// Maximum decompressed size of a batch. This protects against decompression bombs.
pub(super) const DECOMPRESSED_BYTES_MAX: u64 = 32 << 20;

/// A compression codec. The discriminants are the protocol's codec IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i16)]
pub enum Codec {
    /// No compression.
    None = 0,
    /// GZIP.
    Gzip = 1,
    /// Snappy.
    Snappy = 2,
    /// LZ4.
    Lz4 = 3,
    /// Zstandard.
    Zstd = 4,
}

impl Codec {
    /// All codecs, ordered by ID.
    pub const ALL: [Self; 5] = [Self::None, Self::Gzip, Self::Snappy, Self::Lz4, Self::Zstd];

    /// Returns the codec with this ID, if there is one.
    #[must_use]
    pub(crate) fn from_id(id: i16) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find(|codec| *codec as i16 == id)
    }

    /// Decompresses the payload of a batch.
    ///
    /// # Errors
    /// Fails if the input is malformed or expands to more than 32 MiB.
    pub(crate) fn decompress(self, bytes: &[u8]) -> io::Result<Vec<u8>> {
        match self {
            Self::None => Ok(bytes.to_vec()),
            Self::Gzip => read_bounded(flate2::read::GzDecoder::new(bytes)),
            Self::Snappy => decompress_snappy(bytes),
            Self::Lz4 => read_bounded(lz4_flex::frame::FrameDecoder::new(bytes)),
            Self::Zstd => read_bounded(zstd::Decoder::with_buffer(bytes)?),
        }
    }

    /// Compresses encoded records.
    ///
    /// # Errors
    /// Returns any error from the compression library.
    pub fn compress(self, records: &[u8]) -> io::Result<Vec<u8>> {
        match self {
            Self::None => Ok(records.to_vec()),
            Self::Gzip => {
                let mut encoder =
                    flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
                encoder.write_all(records)?;
                encoder.finish()
            }
            Self::Snappy => snap::raw::Encoder::new()
                .compress_vec(records)
                .map_err(io::Error::other),
            Self::Lz4 => {
                let mut encoder = lz4_flex::frame::FrameEncoder::new(Vec::new());
                encoder.write_all(records)?;
                encoder.finish().map_err(io::Error::other)
            }
            Self::Zstd => zstd::encode_all(records, zstd::DEFAULT_COMPRESSION_LEVEL),
        }
    }
}

/// Returns a streaming decompressor. Snappy cannot stream and is decompressed up front.
pub(super) fn reader<'a>(codec: Codec, bytes: &'a [u8]) -> io::Result<Box<dyn Read + 'a>> {
    Ok(match codec {
        Codec::None => Box::new(bytes),
        Codec::Gzip => Box::new(flate2::read::GzDecoder::new(bytes)),
        Codec::Snappy => Box::new(io::Cursor::new(decompress_snappy(bytes)?)),
        Codec::Lz4 => Box::new(lz4_flex::frame::FrameDecoder::new(bytes)),
        Codec::Zstd => Box::new(zstd::Decoder::with_buffer(bytes)?),
    })
}

fn read_bounded(from: impl Read) -> io::Result<Vec<u8>> {
    let mut decompressed = Vec::new();
    from.take(DECOMPRESSED_BYTES_MAX + 1)
        .read_to_end(&mut decompressed)?;
    check_size(decompressed.len())?;
    Ok(decompressed)
}

fn check_size(size: usize) -> io::Result<()> {
    if size as u64 > DECOMPRESSED_BYTES_MAX {
        return Err(io::Error::other("the decompressed batch exceeds 32 MiB"));
    }
    Ok(())
}

fn decompress_snappy(bytes: &[u8]) -> io::Result<Vec<u8>> {
    const MAGIC: &[u8] = b"\x82SNAPPY\0";
    /// Size of the magic bytes and two version fields.
    const HEADER_BYTES: usize = 16;
    let mut decompressed = Vec::new();
    if !bytes.starts_with(MAGIC) {
        decompress_chunk(bytes, &mut decompressed)?;
        return Ok(decompressed);
    }
    let torn = || io::Error::from(io::ErrorKind::UnexpectedEof);
    let mut rest = bytes.get(HEADER_BYTES..).ok_or_else(torn)?;
    while let Some((length, tail)) = rest.split_first_chunk::<4>() {
        let length = usize::try_from(u32::from_be_bytes(*length)).map_err(io::Error::other)?;
        let chunk = tail.get(..length).ok_or_else(torn)?;
        decompress_chunk(chunk, &mut decompressed)?;
        rest = &tail[length..];
    }
    Ok(decompressed)
}

fn decompress_chunk(chunk: &[u8], into: &mut Vec<u8>) -> io::Result<()> {
    check_size(into.len() + snap::raw::decompress_len(chunk)?)?;
    into.extend(snap::raw::Decoder::new().decompress_vec(chunk)?);
    Ok(())
}

impl BatchHeader {
    /// Returns the compression codec, or `None` if its ID is unknown.
    #[must_use]
    pub fn codec(&self) -> Option<Codec> {
        Codec::from_id(self.codec_id())
    }
}

/// The decompressed records of a batch.
#[derive(Debug)]
pub struct DecompressedBatch {
    base_offset: i64,
    /// The encoded records, concatenated.
    pub records: Bytes,
}

impl DecompressedBatch {
    /// Decompresses a batch. Returns `None` if the records are malformed or their count is wrong.
    #[must_use]
    pub fn new(header: &BatchHeader, batch: &Bytes) -> Option<Self> {
        let payload = batch.get(HEADER_BYTES..header.size)?;
        let records = match header.codec()? {
            Codec::None => batch.slice(HEADER_BYTES..header.size),
            _ if header.count == 0 => Bytes::new(),
            codec => Bytes::from(codec.decompress(payload).ok()?),
        };
        let decompressed = Self {
            base_offset: header.base_offset,
            records,
        };
        (usize::try_from(header.count) == Ok(decompressed.iter().count())).then_some(decompressed)
    }

    /// Iterates over the records.
    #[must_use]
    pub fn iter(&self) -> RecordReader {
        RecordReader::new(self.records.clone(), self.base_offset)
    }
}

/// Returns a copy of `batch` whose payload is `records` compressed with `codec`.
///
/// # Errors
/// Returns any error from the compression library.
pub fn compressed_batch(
    batch: &[u8],
    records: &[u8],
    count: i32,
    codec: Codec,
) -> io::Result<Bytes> {
    let payload = codec.compress(records)?;
    Ok(batch::with_payload(batch, &payload, count, codec as i16))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_codec_round_trips_and_rejects_truncated_input() {
        let records = b"a record, a record, a record, a record".repeat(50);
        for codec in Codec::ALL {
            assert_eq!(Codec::from_id(codec as i16), Some(codec));
            let payload = codec.compress(&records).unwrap();
            assert_eq!(codec.decompress(&payload).unwrap(), records, "{codec:?}");
            if codec != Codec::None {
                assert!(payload.len() < records.len() / 4, "{codec:?}");
                assert!(
                    codec.decompress(&payload[..payload.len() / 2]).is_err(),
                    "{codec:?}"
                );
            }
        }
    }

    #[test]
    fn decompresses_snappy_java_chunks() {
        let mut framed = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".to_vec();
        for part in [&b"first "[..], b"second"] {
            let payload = Codec::Snappy.compress(part).unwrap();
            framed.extend(u32::try_from(payload.len()).unwrap().to_be_bytes());
            framed.extend(payload);
        }
        assert_eq!(Codec::Snappy.decompress(&framed).unwrap(), b"first second");
    }

    #[test]
    fn rejects_decompression_bombs() {
        let many = vec![0; usize::try_from(DECOMPRESSED_BYTES_MAX).unwrap() + 1];
        for codec in &Codec::ALL[1..] {
            let bomb = codec.compress(&many).unwrap();
            assert!(codec.decompress(&bomb).is_err(), "{codec:?}");
        }
    }
}
