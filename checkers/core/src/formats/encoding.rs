//! Detects binary files and unsupported text encodings from their first bytes.

use crate::history::HistoryError;

/// The UTF-8 byte order mark.
const BOM: &[u8] = b"\xef\xbb\xbf";

/// The number of leading bytes to inspect.
const PROBE_BYTES: usize = 512;

/// Magic numbers of files that can be mistaken for a history, each with a recommendation for the user.
const MAGIC_NUMBERS: [(&[u8], &str); 8] = [
    (b"PK\x03\x04", "a ZIP archive; unpack it first"),
    (
        b"\xfd7zXZ\0",
        "compressed with xz; unpack it first (xz -dc FILE | plimsoll check -)",
    ),
    (
        b"BZh",
        "compressed with bzip2; unpack it first (bzip2 -dc FILE | plimsoll check -)",
    ),
    (
        b"\x04\x22\x4d\x18",
        "compressed with lz4; unpack it first (lz4 -dc FILE | plimsoll check -)",
    ),
    (
        b"PAR1",
        "a Parquet table; use the history that it was exported from",
    ),
    (
        b"JEPSEN",
        "Jepsen's binary store; use the history.edn in the same directory",
    ),
    (b"\x7fELF", "an executable"),
    (b"SQLite format 3\0", "a database"),
];

/// Returns the byte offset at which the text in `head` starts, after any byte order mark.
///
/// # Errors
/// Returns an error that identifies the file type if `head` is binary, UTF-16 or UTF-32.
pub fn text_start(head: &[u8]) -> Result<usize, HistoryError> {
    if head.starts_with(BOM) {
        return Ok(BOM.len());
    }
    match describe_unsupported(&head[..head.len().min(PROBE_BYTES)]) {
        None => Ok(0),
        Some(description) => Err(HistoryError::new(
            1,
            format!("not a history: the file is {description}"),
        )),
    }
}

fn describe_unsupported(head: &[u8]) -> Option<&'static str> {
    const UTF_16: &str = "UTF-16 or UTF-32 text; convert it to UTF-8 first (iconv -f UTF-16 -t UTF-8 FILE | plimsoll check -)";
    if head.starts_with(b"\xff\xfe") || head.starts_with(b"\xfe\xff") {
        return Some(UTF_16);
    }
    let known = MAGIC_NUMBERS
        .iter()
        .find(|(magic, _)| head.starts_with(magic));
    if let Some((_, description)) = known {
        return Some(description);
    }
    if head.get(257..262) == Some(b"ustar") {
        return Some("a tar archive; unpack it first");
    }
    match head {
        // In UTF-16, every other byte of ASCII text is zero.
        [0, b' '..=b'~', ..] | [b' '..=b'~', 0, ..] => Some(UTF_16),
        _ => head.contains(&0).then_some("binary data"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skips_a_byte_order_mark_and_identifies_unsupported_files() {
        assert_eq!(text_start(b"\xef\xbb\xbf{}"), Ok(3));
        assert_eq!(text_start("{\"é\":1}".as_bytes()), Ok(0));
        assert_eq!(text_start(b""), Ok(0));
        for (head, description) in [
            (&b"\xff\xfe{\0\"\0"[..], "UTF-16"),
            (b"\xfe\xff\0{\0\"", "UTF-16"),
            (b"{\0\"\0", "UTF-16"),
            (b"\0{\0\"", "UTF-16"),
            (b"PK\x03\x04xx", "ZIP"),
            (b"JEPSEN\0\0", "history.edn"),
            (b"\x01\x02\0", "binary"),
        ] {
            let error = text_start(head).unwrap_err();
            assert!(error.reason.contains(description), "{error}");
        }
    }
}
