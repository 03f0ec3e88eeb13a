//! Checks large log histories with the streaming checker, which needs little memory.
//!
//! If it suspects an anomaly, the file is read again by the full checker. For a history that is too
//! large to load, that second pass covers only the suspect partitions.

use std::path::Path;

use plimsoll_checkers::formats::{Format as FileFormat, text_start};
use plimsoll_checkers::history::{History, HistoryReader};
use plimsoll_checkers::models::{Model, ModelSelection, SettingSource as Source};
use plimsoll_checkers::stream::{LogStream, StreamReader, StreamResult};
use plimsoll_checkers::{check, evaluate};
use plimsoll_report::escape::printable;
use plimsoll_report::{Screen, unmeasured_by_stream};
use plimsoll_spec::options::Format;

use super::args::CheckArgs;
use super::error::CheckError;
use super::load::{describe_truncation, history_path, root_cause};
use super::notes::InputNotes;
use super::output::{CheckOutput, report, run_meta};
use super::source::Chunks;

/// File sizes in bytes from which the streaming checker is the default.
const LARGE_COMPRESSED_BYTES: u64 = 8 << 20;
const LARGE_PLAIN_BYTES: u64 = 64 << 20;
/// Decompressed size in bytes from which the full checker loads only the suspect partitions.
const MAX_FULL_CHECK_BYTES: u64 = 2 << 30;

/// Returns whether to use this module. The input must be a regular file, which can be read twice.
pub(super) fn applies(args: &CheckArgs, file: &Path) -> bool {
    let path = history_path(file);
    let Ok(size) = std::fs::metadata(&path).map(|file| file.len()) else {
        return false;
    };
    let extension = path.extension();
    let compressed = extension.is_some_and(|extension| extension == "zst" || extension == "gz");
    let threshold = if compressed {
        LARGE_COMPRESSED_BYTES
    } else {
        LARGE_PLAIN_BYTES
    };
    (args.stream || size >= threshold) && args.allows_streaming() && path.is_file()
}

/// Checks `file`. Returns `None` if the full checker must load the entire history.
pub(super) fn run(
    args: &CheckArgs,
    file: &Path,
    screen: Screen,
) -> Result<Option<CheckOutput>, CheckError> {
    let Some((mut streamed, bytes, is_truncated)) = stream(file)? else {
        return Ok(None);
    };
    if streamed
        .header
        .as_ref()
        .is_some_and(|header| header.is_pipeline())
    {
        return Ok(None);
    }
    let partial = describe_truncation(is_truncated, streamed.torn_line);
    if !streamed.suspicions.is_empty() {
        return match bytes >= MAX_FULL_CHECK_BYTES {
            true => check_suspect_partitions(args, file, &streamed, partial, screen),
            false => Ok(None),
        };
    }
    let ops = streamed.nemesis_ops.take();
    let has_nemesis_ops = ops.is_some();
    let Ok(history) = History::new(streamed.header.clone(), ops.unwrap_or_default()) else {
        return Ok(None);
    };
    let selection = ModelSelection::new(&history, FileFormat::JsonLines, args.model_overrides());
    let mut selection = selection.map_err(CheckError::malformed(file))?;
    if selection.model != Model::Log {
        return Ok(None);
    }
    if selection.model_from == Source::Default {
        // The streaming checker saw sends and polls, although `history` omits them.
        selection.model_from = Source::Ops;
    }
    let guarantees = args.guarantees(&history)?;
    let Ok(findings) = streamed.findings() else {
        return Ok(None);
    };
    let meta = run_meta(args, file, &history);
    let mut verdict = evaluate(findings, &guarantees);
    verdict.unmeasured = unmeasured_by_stream(&verdict, has_nemesis_ops);
    let mut result = report(args, &history, verdict.into(), meta, screen);
    if args.format == Format::Human && !has_nemesis_ops {
        result
            .output
            .push_str("Checked in streaming mode: recovery from faults was not measured.\n");
    }
    result.add_notes(
        &InputNotes::from_selection(selection, partial),
        args.format,
        screen,
    );
    Ok(Some(result))
}

/// Streams the file. Returns the result, the decompressed size and whether the file is truncated,
/// or `None` if the streaming checker cannot handle it.
fn stream(file: &Path) -> Result<Option<(StreamResult, u64, bool)>, CheckError> {
    let unreadable = CheckError::unreadable(file);
    let mut chunks = Chunks::open(&history_path(file)).map_err(unreadable)?;
    let mut reader = StreamReader::new();
    let (mut total, mut is_truncated) = (0, false);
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
        let needs_full_check = reader.stream().is_some_and(LogStream::needs_full_check);
        match read {
            Ok(()) if !needs_full_check || total >= MAX_FULL_CHECK_BYTES => {}
            Err(source) if !needs_full_check && total >= MAX_FULL_CHECK_BYTES => {
                return Err(root_cause(file, &mut chunks, source));
            }
            // Let the full checker report the error; it may reject an earlier line.
            _ => return Ok(None),
        }
        chunks.reuse(chunk);
    }
    Ok(Some((reader.finish(), total, is_truncated)))
}

/// Runs the full checker on the suspect partitions. The others are known to have no anomalies.
fn check_suspect_partitions(
    args: &CheckArgs,
    file: &Path,
    streamed: &StreamResult,
    partial: Option<String>,
    screen: Screen,
) -> Result<Option<CheckOutput>, CheckError> {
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
    let mut started = false;
    for chunk in Chunks::open(&history_path(file)).map_err(unreadable)? {
        let chunk = chunk.map_err(unreadable)?;
        let from = match std::mem::replace(&mut started, true) {
            false => text_start(&chunk.bytes).map_err(CheckError::malformed(file))?,
            true => 0,
        };
        reader
            .push_bytes(&chunk.bytes[from..])
            .map_err(CheckError::malformed(file))?;
    }
    let history = reader.finish().map_err(CheckError::malformed(file))?;
    let selection = ModelSelection::new(&history, FileFormat::JsonLines, args.model_overrides());
    let selection = selection.map_err(CheckError::malformed(file))?;
    let guarantees = args.guarantees(&history)?;
    let meta = run_meta(args, file, &history);
    let mut verdict = evaluate(check(&history), &guarantees);
    verdict.unmeasured = vec!["partitions without a finding"];
    let mut result = report(args, &history, verdict.into(), meta, screen);
    if args.format == Format::Human {
        result.output.push_str(&format!(
            "Checked in streaming mode: the counts cover only the suspect partitions ({}).\n",
            printable(&keys.join(", "))
        ));
    }
    result.add_notes(
        &InputNotes::from_selection(selection, partial),
        args.format,
        screen,
    );
    Ok(Some(result))
}
