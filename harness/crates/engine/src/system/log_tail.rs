//! Bounded, terminal-safe log excerpts for error messages.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use anstream::adapter::strip_str;
use plimsoll_console::escape::one_line;
use plimsoll_console::secret::hide_known;

const TAIL_LINES: usize = 15;
const TAIL_BYTES: u64 = 64 * 1024;
const MAX_EXCERPT_CHARS: usize = 200;
const END_CHARS: usize = 100;
const PYTHON_TRACEBACK: &str = "Traceback (most recent call last):";

/// Substrings that identify an error in a log.
const ERROR_MARKERS: [&str; 8] = [
    "ERROR",
    "FATAL",
    "[FTL]",
    "panic: ",
    "panicked at",
    "Exception in thread",
    "Input/output error",
    "No space left on device",
];
/// Number of lines shown for an error.
const ERROR_LINES: usize = 4;

/// Returns the last 15 lines of `log` without terminal escape sequences.
///
/// Shutdown messages often bury the cause of an exit, so the first earlier error in the last 64 KiB
/// is prepended. If the file is unreadable, returns the I/O error in parentheses.
pub fn log_tail(log: &Path) -> String {
    let text = tail(log, 0).unwrap_or_else(|e| format!("({e})").into_bytes());
    let text = String::from_utf8_lossy(&text);
    let text = strip_str(&text).to_string();
    let lines: Vec<&str> = text.lines().collect();
    let (before, last) = lines.split_at(lines.len().saturating_sub(TAIL_LINES));
    let start = before.iter().position(is_error).unwrap_or(before.len());
    let first_error = before[start..].iter().take(ERROR_LINES);
    let ellipsis = (first_error.len() > 0).then_some(&"...");
    let shown = first_error.chain(ellipsis).chain(last);
    shown
        .map(|line| one_line(line))
        .collect::<Vec<_>>()
        .join("\n")
}

/// A few of the lines that a log has gained.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct LogNews {
    /// The first lines that report an error.
    pub errors: Vec<String>,
    /// The last of the others.
    pub lines: Vec<String>,
}

/// Reads the complete lines of an application's `log` from `position` on, and advances that. Returns
/// `None` if there is no such file yet.
pub(super) fn log_news(log: &Path, position: &mut u64) -> Option<LogNews> {
    let length = std::fs::metadata(log).ok()?.len();
    if length == *position {
        return Some(LogNews::default());
    }
    let mut text = tail(log, *position).unwrap_or_default();
    let complete = text
        .iter()
        .rposition(|byte| *byte == b'\n')
        .map_or(0, |at| at + 1);
    *position = length.saturating_sub((text.len() - complete) as u64);
    text.truncate(complete);
    let text = strip_str(&String::from_utf8_lossy(&text)).to_string();
    let lines = text
        .lines()
        .filter(|line| !line.trim().is_empty() && !is_frame(line));
    let (errors, others): (Vec<_>, Vec<_>) = lines.partition(|line| reports_error(line));
    let last = &others[others.len().saturating_sub(ERROR_LINES)..];
    Some(LogNews {
        errors: errors
            .into_iter()
            .take(ERROR_LINES)
            .map(both_ends)
            .collect(),
        lines: last.iter().copied().map(excerpt).collect(),
    })
}

/// Like [`excerpt`], but keeps the end too. A structured log has the cause of an error there.
fn both_ends(line: &str) -> String {
    let chars = Vec::from_iter(one_line(&hide_known(line.trim_end())).chars());
    if chars.len() <= MAX_EXCERPT_CHARS + END_CHARS {
        return String::from_iter(chars);
    }
    let (start, end) = (
        &chars[..MAX_EXCERPT_CHARS],
        &chars[chars.len() - END_CHARS..],
    );
    format!(
        "{} ... {}",
        String::from_iter(start),
        String::from_iter(end)
    )
}

/// Returns whether `line` belongs to a stack trace.
///
/// A frame is indented, or is a single word with a path. One leading space does not count, because
/// logs pad their level names with it. Python's traceback heading counts too, because it is useless
/// without its frames.
fn is_frame(line: &str) -> bool {
    let is_path = line.contains('/') && !line.contains([' ', '\t', '{']);
    line.starts_with('\t') || line.starts_with("  ") || is_path || line == PYTHON_TRACEBACK
}

/// Applications log in any format. A level comes before the message, so the first such word decides.
fn reports_error(line: &str) -> bool {
    let text = line.to_lowercase();
    let markers = ["error", "exception", "fatal", "panic", "fail"];
    let first = markers.iter().filter_map(|marker| text.find(marker)).min();
    first.is_some_and(|at| {
        let mut before = text[..at].split(|c: char| !c.is_alphabetic());
        !before.any(|word| matches!(word, "info" | "debug"))
    })
}

fn is_error(line: &&str) -> bool {
    ERROR_MARKERS.iter().any(|word| line.contains(word))
}

/// Returns the last 64 KiB of `log`, but nothing before `offset` unless the file has been cut since.
pub(super) fn tail(log: &Path, offset: u64) -> io::Result<Vec<u8>> {
    // Opening a FIFO would block until it has a writer.
    if !std::fs::metadata(log)?.is_file() {
        return Err(io::Error::other("not a regular file"));
    }
    let mut file = File::open(log)?;
    let length = file.metadata()?.len();
    let offset = if offset <= length { offset } else { 0 };
    let start = length.saturating_sub(TAIL_BYTES).max(offset);
    file.seek(SeekFrom::Start(start))?;
    let mut text = Vec::new();
    file.take(TAIL_BYTES).read_to_end(&mut text)?;
    Ok(text)
}

/// Returns the line of `log` that best explains why a server exited: the root cause of its last
/// error, or else its last line.
pub fn exit_cause(log: &str) -> String {
    if let Some(error) = last_error(log) {
        return error;
    }
    let log = strip_str(log).to_string();
    match log.lines().rfind(|line| !line.trim().is_empty()) {
        Some(line) => format!("its log ends with: {}", excerpt(line)),
        None => "its log is empty".to_owned(),
    }
}

/// Returns the root cause of the last error in a server's `log`, if it has one.
pub fn last_error(log: &str) -> Option<String> {
    let log = strip_str(log).to_string();
    let lines = Vec::from_iter(log.lines().filter(|line| !line.trim().is_empty()));
    let error = lines.iter().rposition(is_error)?;
    let rest = &lines[error..];
    let root_cause = rest
        .iter()
        .rev()
        .find_map(|line| line.strip_prefix("Caused by: "));
    let exception = rest
        .get(1)
        .copied()
        .filter(|line| line.contains("Exception"));
    Some(excerpt(root_cause.or(exception).unwrap_or(rest[0])))
}

/// Escapes `text` to a single line, hides known secrets and truncates it to 200 characters.
pub fn excerpt(text: &str) -> String {
    let text = one_line(&hide_known(text.trim_end()));
    match text.char_indices().nth(MAX_EXCERPT_CHARS) {
        Some((end, _)) => format!("{}... ({} bytes)", &text[..end], text.len()),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn news_has_each_complete_line_once_and_no_stack_frame() {
        let log = tempfile::NamedTempFile::new().unwrap();
        let first = "started\nsend failed\n\tat ErrorHandler\nhalf";
        std::fs::write(&log, first).unwrap();
        let mut position = 0;
        let news = log_news(log.path(), &mut position).unwrap();
        assert_eq!(
            (news.errors, news.lines.len()),
            (vec!["send failed".to_owned()], 1)
        );
        std::fs::write(&log, format!("{first} a line\n")).unwrap();
        let news = log_news(log.path(), &mut position).unwrap();
        assert_eq!(news.lines, ["half a line"]);
        assert_eq!(
            log_news(log.path(), &mut position),
            Some(LogNews::default())
        );
    }

    #[test]
    fn an_empty_log_shows_that_nothing_was_logged_and_a_missing_one_does_not() {
        let log = tempfile::NamedTempFile::new().unwrap();
        assert_eq!(log_news(log.path(), &mut 0), Some(LogNews::default()));
        assert_eq!(log_news(&log.path().with_extension("absent"), &mut 0), None);
    }

    #[test]
    fn neither_json_nor_a_padded_level_is_a_frame() {
        assert!(!is_frame(r#"{"caller":"kafka/c.go:12"}"#) && !is_frame(" WARN slow"));
        assert!(is_frame("example.com/shop.(*Consumer).run") && is_frame("  File \"a.py\""));
        assert!(is_frame("Traceback (most recent call last):"));
    }

    #[test]
    fn a_line_with_a_low_level_reports_no_error() {
        assert!(!reports_error("12:00 [INFO] the request failed"));
        assert!(reports_error("12:00 error cannot read the topic info"));
    }

    #[test]
    fn a_long_error_keeps_its_end() {
        let line = both_ends(&format!("error {} queue is full", "x".repeat(500)));
        assert!(
            line.len() < 400 && line.ends_with("x queue is full"),
            "{line}"
        );
    }

    #[test]
    fn the_exit_cause_is_the_root_cause_of_the_last_error() {
        let java = "ERROR old\nERROR Exiting\njava.lang.RuntimeException: x\n\tat a\nCaused by: bad CRC\nINFO bye\n";
        assert_eq!(exit_cause(java), "bad CRC");
        assert_eq!(
            exit_cause("ERROR disk failed\nINFO bye\n"),
            "ERROR disk failed"
        );
        assert!(exit_cause("starting\nready\n\n").ends_with("ends with: ready"));
        assert_eq!(
            exit_cause("x: Input/output error\nbye\n"),
            "x: Input/output error"
        );
    }

    #[test]
    fn excerpt_is_one_short_line() {
        assert_eq!(excerpt("a\u{1b}b\n"), "a\\u{1b}b");
        let long = excerpt(&"x".repeat(5000));
        assert!(long.len() < 300 && long.contains("5000 bytes"), "{long}");
    }

    #[test]
    fn earlier_error_precedes_shutdown_messages() {
        let dir = tempfile::tempdir().expect("create a directory");
        let log = dir.path().join("broker.log");
        let text = format!("up\nERROR no room\n at x\n{}", "closing\n".repeat(40));
        std::fs::write(&log, text).expect("write test data");
        let output = log_tail(&log);
        assert!(output.starts_with("ERROR no room\n at x\n"), "{output}");
        assert!(output.ends_with("closing"), "{output}");
    }

    #[test]
    fn tail_is_bounded_and_strips_escape_sequences() {
        let dir = tempfile::tempdir().expect("create a directory");
        let log = dir.path().join("broker.log");
        let mut text = "x\n".repeat(200_000).into_bytes();
        text.extend(b"\xff\x1b[2Jlast\twords\n");
        std::fs::write(&log, text).expect("write test data");
        let output = log_tail(&log);
        assert_eq!(output.lines().count(), TAIL_LINES);
        assert!(output.ends_with("\u{fffd}last words"), "{output}");
        assert_eq!(log_tail(Path::new("/dev/zero")), "(not a regular file)");
    }
}
