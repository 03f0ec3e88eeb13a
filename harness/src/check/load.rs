//! Locates and loads stored histories in any supported format.
//!
//! A path may be a history file, a run directory or a directory of Jepsen's store.

use std::io;
use std::path::{Path, PathBuf};

use plimsoll_checkers::formats::{Format, FormatReader, text_start};
use plimsoll_checkers::history::{History, HistoryError};
use plimsoll_engine::usage::UsageError;

use super::error;
use super::source::Chunks;

/// Maximum decompressed size of a history. It stops decompression bombs.
const MAX_BYTES: u64 = 64 << 30;

/// History file names without a compression suffix, in order of preference.
const HISTORY_FILE_NAMES: [&str; 3] = ["history.jsonl", "history.edn", "history.txt"];
/// Suffixes of compressed files.
const COMPRESSION_SUFFIXES: [&str; 2] = [".zst", ".gz"];

/// A history and facts about the file it was read from.
#[derive(Debug)]
pub struct LoadedHistory {
    /// The parsed history.
    pub history: History,
    /// The file format.
    pub format: Format,
    /// Describes the truncation if the file is incomplete.
    pub partial: Option<String>,
}

/// Reads a stored history. If `format` is `None`, it is detected from the first bytes.
///
/// # Errors
/// Fails if the file is unreadable, corrupt, too large or not a well-formed history.
pub fn load(path: &Path, format: Option<Format>) -> Result<LoadedHistory, UsageError> {
    let unreadable = error::unreadable(path);
    let malformed = error::malformed(path);
    let stored = history_path(path);
    if stored.is_dir() {
        let error = std::fs::read_dir(&stored).err();
        return Err(unreadable(
            error.unwrap_or_else(|| io::Error::other(NO_HISTORY)),
        ));
    }
    let mut reader: Option<(Format, FormatReader)> = None;
    let mut total = 0_u64;
    let mut is_truncated = false;
    let mut chunks = Chunks::open(&stored).map_err(unreadable)?;
    while let Some(chunk) = chunks.next() {
        let chunk = chunk.map_err(unreadable)?;
        total += chunk.bytes.len() as u64;
        is_truncated = chunk.is_truncated;
        if total > MAX_BYTES {
            return Err(unreadable(io::Error::other(format!(
                "more than {MAX_BYTES} bytes when decompressed"
            ))));
        }
        let mut bytes = &chunk.bytes[..];
        if reader.is_none() {
            bytes = &bytes[text_start(bytes).map_err(malformed)?..];
        }
        let (_, reader) = reader.get_or_insert_with(|| {
            let format = format.unwrap_or_else(|| Format::sniff(bytes));
            (format, FormatReader::new(format))
        });
        if let Err(source) = reader.push_bytes(bytes) {
            return Err(root_cause(path, &mut chunks, source));
        }
        chunks.reuse(chunk);
    }
    let (format, reader) = reader.unwrap_or_else(|| {
        let format = format.unwrap_or(Format::JsonLines);
        (format, FormatReader::new(format))
    });
    let history = match reader.finish() {
        // Report the truncation rather than the parse error that it caused.
        Err(error) if is_truncated && error.line <= 1 => {
            return Err(malformed(truncated_before_first_op()));
        }
        read => read.map_err(malformed)?,
    };
    let partial = describe_truncation(is_truncated, history.torn_line());
    if is_truncated && history.ops().is_empty() {
        return Err(malformed(truncated_before_first_op()));
    }
    Ok(LoadedHistory {
        history: if is_truncated {
            history.into_partial()
        } else {
            history
        },
        format,
        partial,
    })
}

/// Returns the root cause of a parse error. Corrupt compressed data often decodes to garbage long
/// before the decoder reaches a checksum, so this reads ahead.
fn root_cause(path: &Path, chunks: &mut Chunks, source: HistoryError) -> UsageError {
    match chunks.damage() {
        Some(damage) => error::unreadable(path)(damage),
        None => error::malformed(path)(source),
    }
}

fn truncated_before_first_op() -> HistoryError {
    let reason = "the compressed data is truncated before the first operation; download the file again or restore it from a backup";
    HistoryError::new(1, reason)
}

/// Describes how a history is truncated, or returns `None` if it is complete.
pub(super) fn describe_truncation(is_truncated: bool, torn: Option<u64>) -> Option<String> {
    match (is_truncated, torn) {
        (true, _) => Some("the file ends in the middle of compressed data".to_owned()),
        (false, Some(line)) => Some(format!(
            "the last line (line {line}) is truncated and was ignored"
        )),
        (false, None) => None,
    }
}

/// The error message for a directory that contains no history.
pub(super) const NO_HISTORY: &str = "the directory contains no history; expected history.jsonl.zst, Jepsen's history.edn or history.txt, or histories named *.jsonl, *.edn, *.txt or *.log";

/// Resolves `path` to a history file. A missing `.zst` file falls back to the uncompressed journal
/// that a killed run leaves behind.
pub(super) fn history_path(path: &Path) -> PathBuf {
    if path.is_dir() {
        return run_history(path).unwrap_or_else(|| path.to_owned());
    }
    if path.extension().is_some_and(|extension| extension == "zst") {
        let uncompressed = path.with_extension("");
        if !path.exists() && uncompressed.exists() {
            return uncompressed;
        }
    }
    path.to_owned()
}

/// Returns the history of a single-run directory, or `None` if the directory contains no history or
/// several unrelated ones.
pub(super) fn run_history(dir: &Path) -> Option<PathBuf> {
    let suffixes = COMPRESSION_SUFFIXES.into_iter().chain([""]);
    let names = HISTORY_FILE_NAMES.iter().flat_map(|name| {
        suffixes
            .clone()
            .map(move |suffix| format!("{name}{suffix}"))
    });
    let found = names
        .map(|name| dir.join(name))
        .find(|path| path.is_file())?;
    let is_run = RUN_DIR_MARKERS.iter().any(|name| dir.join(name).exists());
    (is_run || !has_other_histories(dir)).then_some(found)
}

/// The logger that writes operations to Jepsen's log.
const JEPSEN_LOGGER: &[u8] = b"jepsen.util";

/// Files that identify a plimsoll or Jepsen run directory. None of them is a history.
const RUN_DIR_MARKERS: [&str; 10] = [
    "manifest.jsonl",
    "verdict.json",
    "nodes",
    "runs.jsonl",
    "jepsen.log",
    "results.edn",
    "test.edn",
    "test.jepsen",
    "test.fressian",
    "timeline.html",
];

fn has_other_histories(dir: &Path) -> bool {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let mut paths = entries.map(|entry| entry.path());
    paths.any(|path| {
        let is_main_history = path.file_name().is_some_and(|name| {
            let name = name.to_string_lossy();
            HISTORY_FILE_NAMES
                .iter()
                .any(|known| name.starts_with(known))
        });
        !is_main_history && looks_like_history(&path)
    })
}

/// Returns whether a file appears to be a history. For the ambiguous extensions `.txt` and `.log`,
/// this also inspects the first bytes.
pub(super) fn looks_like_history(path: &Path) -> bool {
    let Some(bare) = uncompressed_name(path) else {
        return false;
    };
    if RUN_DIR_MARKERS.contains(&bare) || !path.is_file() {
        return false;
    }
    match bare.rsplit_once('.').map(|(_, suffix)| suffix) {
        Some("jsonl" | "edn") => true,
        Some("txt" | "log") => starts_like_history(path),
        _ => false,
    }
}

/// Returns the name of a file without its `.zst` or `.gz`.
pub fn uncompressed_name(path: &Path) -> Option<&str> {
    let name = path.file_name()?.to_str()?;
    let mut suffixes = COMPRESSION_SUFFIXES.iter();
    suffixes
        .find_map(|suffix| name.strip_suffix(suffix))
        .or(Some(name))
}

fn starts_like_history(path: &Path) -> bool {
    let first = Chunks::open(path).map(|mut chunks| chunks.next());
    let chunk = match first {
        Ok(Some(Ok(chunk))) => chunk,
        Ok(None) => return false,
        // Include the file so that the read error is reported.
        Ok(Some(Err(_))) | Err(_) => return true,
    };
    let Ok(from) = text_start(&chunk.bytes) else {
        return false;
    };
    let text = chunk.bytes[from..].trim_ascii_start();
    match Format::sniff(text) {
        Format::JsonLines => text.starts_with(b"{"),
        Format::JsonObjects => true,
        // Exclude ordinary server logs.
        Format::EtcdLog => text
            .windows(JEPSEN_LOGGER.len())
            .any(|word| word == JEPSEN_LOGGER),
        Format::Edn | Format::Text => true,
    }
}

/// Returns the directory that may contain evidence for the history.
pub(super) fn evidence_dir(file: &Path) -> Option<PathBuf> {
    if file.as_os_str() == "-" {
        return None;
    }
    if file.is_dir() {
        Some(file.to_owned())
    } else {
        file.parent().map(Path::to_owned)
    }
}
