//! Histories in every supported format.
//!
//! These targets also check three properties. Parsing does not depend on chunk boundaries. A
//! history survives a round trip. The full checker accepts every history that the streaming checker
//! accepts.

use plimsoll_checkers::check;
use plimsoll_checkers::formats::{self, Format, FormatReader, edn};
use plimsoll_checkers::history::{History, HistoryError};
use plimsoll_checkers::stream::{LogStream, StreamReader, Suspicion};

use crate::{HeapLimit, Target};

macro_rules! history {
    ($target:ident, $name:literal, $format:ident) => {
        /// A history in this format.
        pub const $target: Target = Target {
            name: $name,
            // The examples are in `corpus/`.
            seeds: Vec::new,
            read: |input| read(Format::$format, input),
            heap: HISTORY,
        };
    };
}

history!(JSON_LINES, "history-jsonl", JsonLines);
history!(JSON_OBJECTS, "history-json-objects", JsonObjects);
history!(EDN, "history-edn", Edn);
history!(TEXT, "history-txt", Text);
history!(ETCD, "history-etcd", EtcdLog);

/// Allows for the checker's indexes and graphs.
const HISTORY: HeapLimit = HeapLimit {
    fixed: 4 << 20,
    per_byte: 4 << 10,
};

fn read(format: Format, bytes: &[u8]) {
    let whole = read_chunks(format, [bytes]);
    let sum = bytes.iter().fold(0_usize, |sum, byte| {
        sum.wrapping_mul(31).wrapping_add(usize::from(*byte))
    });
    let middle = sum % (bytes.len() + 1);
    let split = read_chunks(format, [&bytes[..middle], &bytes[middle..]]);
    // Format detection must also terminate without a panic.
    let _any = formats::read(bytes);
    match (whole, split) {
        (Ok(whole), Ok(split)) => {
            assert_same(&whole, &split, "split");
            assert_round_trips(&whole);
            if format == Format::JsonLines {
                assert_checkers_agree(bytes, &whole);
            }
        }
        (whole, split) => assert_eq!(
            whole.err(),
            split.err(),
            "splitting at {middle} changed the result"
        ),
    }
}

/// Asserts that streaming from bytes, streaming from parsed operations and the full checker agree.
fn assert_checkers_agree(bytes: &[u8], whole: &History) {
    let mut lines = StreamReader::new();
    let by_lines = match lines.push_bytes(bytes) {
        Ok(()) => lines.finish(),
        // The streaming reader does not support all third-party conventions.
        Err(_) => return,
    };
    // Parsing replaces process names with numbers, so the two streams would differ.
    let has_names = |suspicion: &Suspicion| suspicion.sentence == "named processes";
    if by_lines.suspicions.iter().any(has_names) {
        return;
    }
    let mut ops = LogStream::new(whole.header().cloned());
    if whole.header().is_some() {
        for op in whole.recorded_ops() {
            ops.push(&op)
                .expect("the streaming reader accepted this operation");
        }
        let by_ops = ops.finish();
        assert_eq!(by_lines.suspicions, by_ops.suspicions);
        assert_eq!(by_lines.measures, by_ops.measures);
    }
    if by_lines.suspicions.is_empty() {
        let findings = check(whole);
        assert!(findings.findings.is_empty(), "{:?}", findings.findings);
        assert!(findings.not_tested.is_empty(), "{:?}", findings.not_tested);
    }
}

fn read_chunks<const N: usize>(
    format: Format,
    chunks: [&[u8]; N],
) -> Result<History, HistoryError> {
    let mut reader = FormatReader::new(format);
    for chunk in chunks {
        reader.push_bytes(chunk)?;
    }
    reader.finish()
}

fn assert_round_trips(history: &History) {
    let mut json = Vec::new();
    let mut text = String::new();
    if let Some(header) = history.header() {
        json.extend(serde_json::to_vec(header).expect("a header"));
        json.push(b'\n');
        edn::write_header(header, &mut text);
    }
    for op in history.recorded_ops() {
        op.write_json_line(&mut json);
        edn::write_op(&op, &mut text);
    }
    let other = read_chunks(Format::JsonLines, [&json]);
    assert_same(
        history,
        &other.expect("written JSON Lines must parse"),
        "JSON lines",
    );
    let other = read_chunks(Format::Edn, [text.as_bytes()]);
    assert_same(history, &other.expect("written EDN must parse"), "EDN");
}

fn assert_same(history: &History, other: &History, context: &str) {
    assert_eq!(history.header(), other.header(), "{context}");
    assert!(history.recorded_ops().eq(other.recorded_ops()), "{context}");
    assert_eq!(history.ops(), other.ops(), "{context}");
}
