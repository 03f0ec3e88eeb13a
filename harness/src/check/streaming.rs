//! Checks log histories with the streaming checker, which is fast and needs little memory.
//!
//! A small history is streamed only if the report is identical to the full checker's, which rules
//! out faults, disk evidence and truncated files. A large one gets a less detailed report.
//!
//! A large history may also have lost records. After any other anomaly, the full checker loads it.

use std::path::Path;

use plimsoll_checkers::formats::{Format as FileFormat, text_start};
use plimsoll_checkers::key_value::is_store;
use plimsoll_checkers::models::{Model, ModelSelection, SettingSource as Source};
use plimsoll_checkers::stream::{Accuracy, LogStream, StreamReader, check_lines};
use plimsoll_checkers::{evaluate, workload_checker};
use plimsoll_console::text::text_if;
use plimsoll_engine::disk_evidence;
use plimsoll_engine::usage::UsageError;
use plimsoll_report::unmeasured_by_stream;

use super::args::CheckArgs;
use super::error;
use super::load::{describe_truncation, evidence_dir, history_path};
use super::notes::InputNotes;
use super::output::CheckedHistory;
use super::source::Chunks;

/// File sizes in bytes from which the streaming checker is the default.
const LARGE_COMPRESSED_BYTES: u64 = 8 << 20;
const LARGE_PLAIN_BYTES: u64 = 64 << 20;

/// Checks `file`. Returns `None` if the full checker must load the entire history.
pub(super) fn run(args: &CheckArgs, file: &Path) -> Result<Option<CheckedHistory>, UsageError> {
    let path = history_path(file);
    // Only a regular file can be read twice.
    if !args.allows_streaming() || !path.is_file() {
        Ok(None)
    } else if args.stream || is_large(&path) {
        check_file(args, file, Accuracy::VerdictOnly)
    } else if evidence_dir(file).is_some_and(|dir| dir.join(disk_evidence::FILE).exists()) {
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
) -> Result<Option<CheckedHistory>, UsageError> {
    let path = history_path(file);
    let mut is_truncated = false;
    let mut read = |reader: &mut StreamReader| {
        is_truncated = stream(&path, accuracy, reader)?;
        Some(())
    };
    let streamed = match accuracy {
        Accuracy::VerdictOnly => check_lines(read),
        Accuracy::Exact => {
            let mut reader = StreamReader::new();
            read(&mut reader).map(|()| reader.finish())
        }
    };
    let Some(streamed) = streamed else {
        return Ok(None);
    };
    let partial = describe_truncation(is_truncated, streamed.torn_line);
    let has_observations = streamed.has_observations;
    let model = streamed.header.as_ref().and_then(|header| header.model);
    let has_own_checker = model.and_then(workload_checker).is_some();
    if has_own_checker || (accuracy == Accuracy::Exact && (partial.is_some() || !has_observations))
    {
        return Ok(None);
    }
    let Some((findings, history)) = streamed.conclude(accuracy) else {
        return Ok(None);
    };
    let selection = ModelSelection::new(&history, FileFormat::JsonLines, args.model_overrides());
    let mut selection = selection.map_err(error::malformed(file))?;
    if selection.model != Model::Log || is_store(&history) {
        return Ok(None);
    }
    if selection.model_from == Source::Default {
        // The streaming checker saw sends and polls, although `history` omits them.
        selection.model_from = Source::Ops;
    }
    let mut verdict = evaluate(findings, &args.guarantees(&history)?);
    if accuracy == Accuracy::VerdictOnly {
        verdict.unmeasured = unmeasured_by_stream(&verdict, has_observations);
        let has_disks =
            evidence_dir(file).is_some_and(|dir| dir.join(disk_evidence::FILE).exists());
        verdict.unmeasured.extend(has_disks.then_some("disks"));
    }
    let caveat = "Checked in streaming mode: recovery from faults was not measured.\n";
    Ok(Some(CheckedHistory {
        history,
        verdict: verdict.into(),
        disks: None,
        caveat: text_if(!has_observations, caveat),
        notes: InputNotes::from_selection(selection, partial),
    }))
}

/// Makes one pass over the file, and returns whether it is truncated. `None` leaves the file to the full
/// checker, which also reports any error in it.
fn stream(path: &Path, accuracy: Accuracy, reader: &mut StreamReader) -> Option<bool> {
    let mut chunks = Chunks::open(path).ok()?;
    let mut is_first = true;
    let mut is_truncated = false;
    while !reader.is_stuck()
        && let Some(chunk) = chunks.next()
    {
        let chunk = chunk.ok()?;
        let mut bytes = &chunk.bytes[..];
        if std::mem::take(&mut is_first) {
            bytes = &bytes[text_start(bytes).ok()?..];
            if FileFormat::sniff(bytes) != FileFormat::JsonLines {
                return None;
            }
        }
        is_truncated = chunk.is_truncated;
        reader.push_bytes(bytes).ok()?;
        if accuracy == Accuracy::Exact && reader.stream().is_some_and(LogStream::has_faults) {
            return None;
        }
        chunks.reuse(chunk);
    }
    Some(is_truncated)
}
