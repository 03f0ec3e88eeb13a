//! Detects and reads the supported history formats.
//!
//! | Format | Content |
//! |---|---|
//! | JSON lines | the native format; see [`crate::history`] |
//! | JSON objects | the same objects, in one array or spanning several lines |
//! | EDN | Jepsen's `history.edn`: a sequence of maps, or one vector of maps (Knossos) |
//! | text | Jepsen's `history.txt`: `PROCESS :type :f VALUE` |
//! | etcd log | a Jepsen log: `INFO  jepsen.util - PROCESS :type :f VALUE` |
//!
//! All readers are incremental, perform no I/O, and share the memory limits of [`HistoryReader`].

pub mod edn;
mod encoding;
mod jepsen_text;
mod objects;
mod sniff;

pub use edn::EdnReader;
pub use encoding::text_start;
pub use jepsen_text::JepsenTextReader;
pub use objects::ObjectsReader;

use crate::history::{History, HistoryError, HistoryReader};

/// The file format of a history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// One JSON object per line.
    JsonLines,
    /// JSON objects in an array, or over several lines.
    JsonObjects,
    /// EDN maps, as in Jepsen's `history.edn`.
    Edn,
    /// Jepsen's `history.txt`.
    Text,
    /// A Jepsen log that contains operations in the text format.
    EtcdLog,
}

impl Format {
    /// Detects the format of a file that starts with `head`.
    ///
    /// Defaults to JSON lines, whose reader gives the most helpful errors.
    pub fn sniff(head: &[u8]) -> Format {
        sniff::sniff(head)
    }
}

/// An incremental parser for any [`Format`].
#[derive(Debug)]
pub enum FormatReader {
    /// JSON lines.
    JsonLines(HistoryReader),
    /// JSON objects in an array or spanning several lines.
    JsonObjects(ObjectsReader),
    /// EDN.
    Edn(EdnReader),
    /// Jepsen's text format, alone or in a log.
    JepsenText(JepsenTextReader),
}

impl FormatReader {
    /// Creates an empty reader for `format`.
    pub fn new(format: Format) -> Self {
        match format {
            Format::JsonLines => FormatReader::JsonLines(HistoryReader::new()),
            Format::JsonObjects => FormatReader::JsonObjects(ObjectsReader::new()),
            Format::Edn => FormatReader::Edn(EdnReader::new()),
            Format::Text => FormatReader::JepsenText(JepsenTextReader::text()),
            Format::EtcdLog => FormatReader::JepsenText(JepsenTextReader::log()),
        }
    }

    /// Parses the next chunk of input. An operation may span chunks.
    ///
    /// # Errors
    /// Returns an error if the input is malformed or exceeds a size limit.
    pub fn push_bytes(&mut self, bytes: &[u8]) -> Result<(), HistoryError> {
        match self {
            FormatReader::JsonLines(reader) => reader.push_bytes(bytes),
            FormatReader::JsonObjects(reader) => reader.push_bytes(bytes),
            FormatReader::Edn(reader) => reader.push_bytes(bytes),
            FormatReader::JepsenText(reader) => reader.push_bytes(bytes),
        }
    }

    /// Ends the input and returns the history.
    ///
    /// # Errors
    /// Returns an error if the input is truncated in a way that its format does not tolerate, or if
    /// the operations break the rules of [`History::new`].
    pub fn finish(self) -> Result<History, HistoryError> {
        match self {
            FormatReader::JsonLines(reader) => reader.finish(),
            FormatReader::JsonObjects(reader) => reader.finish(),
            FormatReader::Edn(reader) => reader.finish(),
            FormatReader::JepsenText(reader) => reader.finish(),
        }
    }
}

/// Parses a complete history, detecting its format.
///
/// # Errors
/// Returns an error if `bytes` is not a well-formed history in a supported format.
pub fn read(bytes: &[u8]) -> Result<History, HistoryError> {
    let bytes = &bytes[text_start(bytes)?..];
    let mut reader = FormatReader::new(Format::sniff(bytes));
    reader.push_bytes(bytes)?;
    reader.finish()
}
