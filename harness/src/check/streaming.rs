//! Checks log histories with the streaming checker, which is fast and needs little memory.
//!
//! A small history is streamed only if the report is identical to the full checker's, which rules
//! out faults, disk evidence and truncated files. A large one gets a less detailed report.
//!
//! If an anomaly is suspected, the file is read again by the full checker. For a history that is too
//! large to load, that second pass covers only the suspect partitions.

use std::path::Path;

use plimsoll_checkers::formats::{Format as FileFormat, text_start};
use plimsoll_checkers::history::{Header, HistoryReader};
use plimsoll_checkers::models::{Model, ModelSelection, SettingSource as Source};
use plimsoll_checkers::stores::is_store;
use plimsoll_checkers::stream::{Accuracy, LogStream, StreamReader, StreamResult};
use plimsoll_checkers::{check, evaluate};
use plimsoll_report::escape::printable;
use plimsoll_report::text::text_if;
use plimsoll_report::{evidence, unmeasured_by_stream};

use super::args::CheckArgs;
use super::error::CheckError;
use super::load::{describe_truncation, evidence_dir, history_path, root_cause};
use super::notes::InputNotes;
use super::output::CheckedHistory;
use super::source::Chunks;

/// File sizes in bytes from which the streaming checker is the default.
const LARGE_COMPRESSED_BYTES: u64 = 8 << 20;
const LARGE_PLAIN_BYTES: u64 = 64 << 20;
/// Decompressed size in bytes from which the full checker loads only the suspect partitions.
const MAX_FULL_CHECK_BYTES: u64 = 2 << 30;

/// Checks `file`. Returns `None` if the full checker must load the entire history.
pub(super) fn run(args: &CheckArgs, file: &Path) -> Result<Option<CheckedHistory>, CheckError> {
    let path = history_path(file);
    // Only a regular file can be read twice.
    if !args.allows_streaming() || !path.is_file() {
        Ok(None)
    } else if args.stream || is_large(&path) {
        check_file(args, file, Accuracy::VerdictOnly)
    } else if evidence_dir(file).is_some_and(|dir| dir.join(evidence::FILE).exists()) {
        Ok(None)
    } else {
        // The full checker reports any error.
        Ok(check_file(args, file, Accuracy::Exact).unwrap_or(None))
    }
}

fn is_large(path: &Path) -> bool {
    let extension = path.extension();
    let compressed = extension.is_some_and(|extension| extension == "zst" || extension == "gz");
    let threshold = if compressed {
        LARGE_COMPRESSED_BYTES
    } else {
        LARGE_PLAIN_BYTES
    };
    std::fs::metadata(path).is_ok_and(|file| file.len() >= threshold)
}

fn check_file(
    args: &CheckArgs,
    file: &Path,
    accuracy: Accuracy,
) -> Result<Option<CheckedHistory>, CheckError> {
    let Some((streamed, is_loadable, is_truncated)) = stream(file, accuracy)? else {
        return Ok(None);
    };
    let partial = describe_truncation(is_truncated, streamed.torn_line);
    let has_nemesis_ops = streamed.nemesis_ops.is_some();
    let is_pipeline = streamed.header.as_ref().is_some_and(Header::is_pipeline);
    if is_pipeline || (accuracy == Accuracy::Exact && (partial.is_some() || !has_nemesis_ops)) {
        return Ok(None);
    }
    if !is_loadable && !streamed.suspicions.is_empty() {
        return check_suspect_partitions(args, file, &streamed, partial);
    }
    let Some((findings, history)) = streamed.conclude(accuracy) else {
        return Ok(None);
    };
    let selection = ModelSelection::new(&history, FileFormat::JsonLines, args.model_overrides());
    let mut selection = selection.map_err(CheckError::malformed(file))?;
    if selection.model != Model::Log || is_store(&history) {
        return Ok(None);
    }
    if selection.model_from == Source::Default {
        // The streaming checker saw sends and polls, although `history` omits them.
        selection.model_from = Source::Ops;
    }
    let mut verdict = evaluate(findings, &args.guarantees(&history)?);
    if accuracy == Accuracy::VerdictOnly {
        verdict.unmeasured = unmeasured_by_stream(&verdict, has_nemesis_ops);
    }
    let caveat = "Checked in streaming mode: recovery from faults was not measured.\n";
    Ok(Some(CheckedHistory {
        history,
        verdict: verdict.into(),
        disks: None,
        caveat: text_if(!has_nemesis_ops, caveat),
        notes: InputNotes::from_selection(selection, partial),
    }))
}

/// Streams the file. Returns the result, whether the full checker can load the file, and whether it
/// is truncated. `None` means that the streaming checker cannot handle it.
fn stream(
    file: &Path,
    accuracy: Accuracy,
) -> Result<Option<(StreamResult, bool, bool)>, CheckError> {
    let unreadable = CheckError::unreadable(file);
    let mut chunks = Chunks::open(&history_path(file)).map_err(unreadable)?;
    let mut reader = StreamReader::new();
    let (mut total, mut is_truncated) = (0, false);
    let is_loadable = |bytes| accuracy == Accuracy::Exact || bytes < MAX_FULL_CHECK_BYTES;
    let gives_up = |stream: &LogStream| match accuracy {
        Accuracy::Exact => !stream.suspicions().is_empty() || stream.has_faults(),
        Accuracy::VerdictOnly => stream.needs_full_check(),
    };
    while let Some(chunk) = chunks.next() {
        let chunk = chunk.map_err(unreadable)?;
        let mut bytes = &chunk.bytes[..];
        if total == 0 {
            bytes = &bytes[text_start(bytes).map_err(CheckError::malformed(file))?..];
            if FileFormat::sniff(bytes) != FileFormat::JsonLines {
                return Ok(None);
            }
        }
        total += bytes.len() as u64;
        is_truncated = chunk.is_truncated;
        let read = reader.push_bytes(bytes);
        let needs_full_check = reader.stream().is_some_and(gives_up);
        match read {
            Ok(()) if !needs_full_check || !is_loadable(total) => {}
            Err(source) if !needs_full_check && !is_loadable(total) => {
                return Err(root_cause(file, &mut chunks, source));
            }
            // Let the full checker report the error; it may reject an earlier line.
            _ => return Ok(None),
        }
        chunks.reuse(chunk);
    }
    Ok(Some((reader.finish(), is_loadable(total), is_truncated)))
}

/// Runs the full checker on the suspect partitions. The others are known to have no anomalies.
fn check_suspect_partitions(
    args: &CheckArgs,
    file: &Path,
    streamed: &StreamResult,
    partial: Option<String>,
) -> Result<Option<CheckedHistory>, CheckError> {
    let keys: Vec<String> = streamed
        .suspicions
        .iter()
        .map(|suspicion| suspicion.key.clone())
        .collect();
    if keys.iter().any(String::is_empty) {
        return Ok(None);
    }
    let unreadable = CheckError::unreadable(file);
    let mut reader = HistoryReader::for_partitions(keys.iter().cloned());
    let chunks = Chunks::open(&history_path(file)).map_err(unreadable)?;
    for (index, chunk) in chunks.enumerate() {
        let chunk = chunk.map_err(unreadable)?;
        let from = match index {
            0 => text_start(&chunk.bytes).map_err(CheckError::malformed(file))?,
            _ => 0,
        };
        reader
            .push_bytes(&chunk.bytes[from..])
            .map_err(CheckError::malformed(file))?;
    }
    let history = reader.finish().map_err(CheckError::malformed(file))?;
    let selection = ModelSelection::new(&history, FileFormat::JsonLines, args.model_overrides());
    let selection = selection.map_err(CheckError::malformed(file))?;
    let guarantees = args.guarantees(&history)?;
    let mut verdict = evaluate(check(&history), &guarantees);
    verdict.unmeasured = vec!["partitions without a finding"];
    let caveat = format!(
        "Checked in streaming mode: the counts cover only the suspect partitions ({}).\n",
        printable(&keys.join(", "))
    );
    Ok(Some(CheckedHistory {
        history,
        verdict: verdict.into(),
        disks: None,
        caveat,
        notes: InputNotes::from_selection(selection, partial),
    }))
}
