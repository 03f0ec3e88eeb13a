//! Reads plain, zstd or gzip input from a file or standard input.
//!
//! Compression is detected from the magic number. A background thread reads and decompresses ahead
//! of the consumer. A truncated file yields all readable bytes and is flagged as truncated.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Chain, Read};
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use flate2::bufread::GzDecoder;

/// Base-2 logarithm of the largest accepted zstd window (128 MiB).
const WINDOW_LOG_MAX: u32 = 27;
/// Magic numbers of a zstd frame (RFC 8878) and a gzip member (RFC 1952).
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];
/// Size of one chunk in bytes.
const CHUNK_BYTES: usize = 1 << 20;
/// Number of chunks that the background thread may read ahead.
const READ_AHEAD_CHUNKS: usize = 8;
/// Number of chunks to scan for corruption after a parse error.
const CORRUPTION_SCAN_CHUNKS: usize = 2048;
/// zstd's error message for trailing garbage. The gzip reader uses it too.
const NO_FRAME: &str = "Unknown frame descriptor";
/// zstd's error message for a window larger than [`WINDOW_LOG_MAX`] allows.
const WINDOW_TOO_LARGE: &str = "Frame requires too much memory for decoding";

/// Decompressed bytes.
pub(super) struct Chunk {
    pub bytes: Vec<u8>,
    /// Whether the file ends here, in the middle of compressed data.
    pub is_truncated: bool,
}

/// An iterator over decompressed input. Every chunk except the last is full.
pub(super) struct Chunks {
    full: Receiver<io::Result<Chunk>>,
    empty: SyncSender<Vec<u8>>,
    is_compressed: bool,
}

impl Chunks {
    /// Opens a file, or standard input for `-`.
    pub fn open(path: &Path) -> io::Result<Self> {
        let (mut source, is_compressed) = open(path)?;
        let (full, filled) = sync_channel(READ_AHEAD_CHUNKS);
        let (empty, emptied) = sync_channel::<Vec<u8>>(READ_AHEAD_CHUNKS);
        std::thread::Builder::new()
            .name("decompress".to_owned())
            .spawn(move || read_ahead(&mut *source, &full, &emptied))?;
        Ok(Self {
            full: filled,
            empty,
            is_compressed,
        })
    }

    /// Consumes further input and returns the first decompression error, such as a bad checksum.
    pub fn damage(&mut self) -> Option<io::Error> {
        let limit = if self.is_compressed {
            CORRUPTION_SCAN_CHUNKS
        } else {
            0
        };
        self.take(limit).find_map(Result::err)
    }

    /// Returns the buffer of `chunk` to the background thread.
    pub fn reuse(&self, chunk: Chunk) {
        // The thread may have reached the end of the input.
        let _ended = self.empty.send(chunk.bytes);
    }
}

impl Iterator for Chunks {
    type Item = io::Result<Chunk>;

    fn next(&mut self) -> Option<io::Result<Chunk>> {
        self.full.recv().ok()
    }
}

fn read_ahead(
    source: &mut dyn Read,
    full: &SyncSender<io::Result<Chunk>>,
    emptied: &Receiver<Vec<u8>>,
) {
    loop {
        // This crate is not optimized, so `resize` would write each byte in a call of its own.
        let mut bytes = match emptied.try_recv() {
            Ok(bytes) if bytes.len() == CHUNK_BYTES => bytes,
            _ => vec![0; CHUNK_BYTES],
        };
        let chunk = fill(source, &mut bytes).map(|(filled, is_truncated)| {
            bytes.truncate(filled);
            Chunk {
                bytes,
                is_truncated,
            }
        });
        let is_last = match &chunk {
            Ok(chunk) => chunk.is_truncated || chunk.bytes.len() < CHUNK_BYTES,
            Err(_) => true,
        };
        if full.send(chunk).is_err() || is_last {
            return;
        }
    }
}

/// Reads until `buffer` is full or the input ends, so that a short read from a pipe cannot break
/// format detection. Returns the byte count and whether the compressed data is truncated.
fn fill(source: &mut dyn Read, buffer: &mut [u8]) -> io::Result<(usize, bool)> {
    let mut filled = 0;
    while filled < buffer.len() {
        match source.read(&mut buffer[filled..]) {
            Ok(0) => break,
            Ok(read) => filled += read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                return Ok((filled, true));
            }
            Err(error) => return Err(add_hint(error)),
        }
    }
    Ok((filled, false))
}

/// Adds a hint to decompression errors. Operating system errors are returned unchanged.
fn add_hint(error: io::Error) -> io::Error {
    if error.raw_os_error().is_some() {
        return error;
    }
    let reason = error.to_string();
    let problem = match &reason[..] {
        WINDOW_TOO_LARGE => return error,
        NO_FRAME => "there is trailing garbage after the compressed data; remove it".to_owned(),
        _ => format!("the compressed data is damaged ({reason}); restore it from a backup"),
    };
    io::Error::new(
        io::ErrorKind::InvalidData,
        format!("{problem} or download the file again"),
    )
}

/// A decoder for a gzip member whose magic number has already been consumed.
type GzipMember<R> = GzDecoder<Chain<&'static [u8], R>>;

/// A reader for concatenated gzip members that rejects trailing garbage.
struct GzipReader<R> {
    member: Option<GzipMember<R>>,
}

impl<R: BufRead> GzipReader<R> {
    fn new(source: R) -> io::Result<Self> {
        let member = next_member(source)?;
        Ok(Self { member })
    }
}

impl<R: BufRead> Read for GzipReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.member {
            let read = member.read(buffer)?;
            if read > 0 || buffer.is_empty() {
                return Ok(read);
            }
            let finished = self.member.take();
            let source = finished.map(|member| member.into_inner().into_inner().1);
            self.member = source.map(next_member).transpose()?.flatten();
        }
        Ok(0)
    }
}

fn next_member<R: BufRead>(mut source: R) -> io::Result<Option<GzipMember<R>>> {
    let magic: &'static [u8] = &GZIP_MAGIC;
    let mut prefix = Vec::new();
    source
        .by_ref()
        .take(magic.len() as u64)
        .read_to_end(&mut prefix)?;
    match prefix.len() {
        0 => Ok(None),
        read if magic.starts_with(&prefix) => Ok(Some(GzDecoder::new(magic[..read].chain(source)))),
        _ => Err(io::Error::other(NO_FRAME)),
    }
}

/// Returns whether `path` is a regular file or an inherited descriptor. Opening a named pipe
/// without a writer would block forever.
fn is_safe_to_open(path: &Path) -> io::Result<bool> {
    let open_already = path.as_os_str() == "-"
        || path.as_os_str() == "/dev/stdin"
        || path.starts_with("/dev/fd")
        || path.starts_with("/proc/self/fd");
    Ok(open_already || std::fs::metadata(path)?.is_file())
}

/// Returns a reader for the decompressed input, and whether the input is compressed.
fn open(path: &Path) -> io::Result<(Box<dyn Read + Send>, bool)> {
    if !is_safe_to_open(path)? {
        let reason = "not a regular file; to read a stream, pipe it to standard input and pass -";
        return Err(io::Error::other(reason));
    }
    let source: Box<dyn Read + Send> = if path.as_os_str() == "-" {
        Box::new(io::stdin())
    } else {
        Box::new(File::open(path)?)
    };
    let mut source = BufReader::with_capacity(1 << 16, source);
    let head = source.fill_buf()?;
    if head.starts_with(&GZIP_MAGIC) {
        return Ok((Box::new(GzipReader::new(source)?), true));
    }
    if !head.starts_with(&ZSTD_MAGIC) {
        return Ok((Box::new(source), false));
    }
    let mut decoder = zstd::stream::read::Decoder::with_buffer(source)?;
    decoder.window_log_max(WINDOW_LOG_MAX)?;
    Ok((Box::new(decoder), true))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    /// Reads `bytes` from a file. Returns the decompressed text and whether it is truncated.
    fn read(bytes: &[u8]) -> (Vec<u8>, bool) {
        try_read(bytes).expect("readable")
    }

    fn try_read(bytes: &[u8]) -> io::Result<(Vec<u8>, bool)> {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("history");
        std::fs::write(&path, bytes).expect("a writable file");
        let mut text = Vec::new();
        let mut is_truncated = false;
        for chunk in Chunks::open(&path).expect("a file") {
            let chunk = chunk?;
            text.extend(chunk.bytes);
            is_truncated |= chunk.is_truncated;
        }
        Ok((text, is_truncated))
    }

    fn gzip(text: &[u8]) -> Vec<u8> {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(text).expect("gzip");
        encoder.finish().expect("gzip")
    }

    fn zstd(text: &[u8], checksum: bool) -> Vec<u8> {
        let mut encoder = zstd::stream::Encoder::new(Vec::new(), 3).expect("zstd");
        encoder.include_checksum(checksum).expect("zstd");
        encoder.write_all(text).expect("zstd");
        encoder.finish().expect("zstd")
    }

    #[test]
    fn detects_truncated_compressed_files() {
        let long: Vec<u8> = (0..600_000_u32).flat_map(u32::to_le_bytes).collect();
        for text in [&long[..], &b"short\n"[..]] {
            for compressed in [gzip(text), zstd(text, true), zstd(text, false)] {
                assert_eq!(read(&compressed), (text.to_vec(), false));
                let twice = [text, text].concat();
                assert_eq!(
                    read(&[compressed.clone(), compressed.clone()].concat()),
                    (twice, false)
                );
                for missing in [1, 3, compressed.len() / 2, compressed.len() - 5] {
                    let (part, is_truncated) = read(&compressed[..compressed.len() - missing]);
                    assert!(
                        is_truncated && text.starts_with(&part),
                        "{missing} of {}",
                        compressed.len()
                    );
                }
            }
        }
        assert_eq!(read(&long), (long.clone(), false));
        assert_eq!(read(b""), (Vec::new(), false));
    }

    #[test]
    fn trailing_garbage_is_an_error() {
        for compressed in [gzip(b"short\n"), zstd(b"short\n", true)] {
            for garbage in [
                &b"\n"[..],
                b"garbage",
                b"{\"process\":0,\"type\":\"invoke\"}\n",
            ] {
                let error =
                    try_read(&[&compressed, garbage].concat()).expect_err("trailing garbage");
                let message = error.to_string();
                assert!(message.contains("trailing garbage"), "{message}");
            }
        }
    }

    #[test]
    fn an_oversized_window_is_not_reported_as_corruption() {
        let frame = [0x28, 0xb5, 0x2f, 0xfd, 0, 0x90, 1, 0, 0];
        let error = try_read(&frame).expect_err("256 MB");
        assert_eq!(error.to_string(), WINDOW_TOO_LARGE);
    }
}
