//! Condenses the logs of a client library to one line of each kind, with its count.
//!
//! Libraries have different time formats, or none, so lines are not selected by time.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use plimsoll_checkers::clients::library_causes::CitedRequest;
use plimsoll_checkers::history::events::InstanceExit;
use plimsoll_console::numbers::counted;
use plimsoll_console::secret::redact;
use plimsoll_console::text::join;
use serde::{Deserialize, Serialize};

use plimsoll_driver::entries;

const KINDS_MAX: usize = 16;
/// A library may dump its state after the line that gives the reason for a crash.
const LAST_LINES_MAX: usize = 40;
const LINE_CHARS_MAX: usize = 400;
/// If there are too many kinds of line, those with one of these words are preferred.
const TROUBLE: [&str; 9] = [
    "err",
    "fail",
    "warn",
    "fatal",
    "timed out",
    "epoch",
    "sequence",
    "fenc",
    "abort",
];

/// The first of several lines that differ only in their numbers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogLine {
    pub text: String,
    pub count: u64,
}

/// The log files of a run's clients. The run has removed the secrets of their settings.
pub(crate) struct ClientLogs {
    files: Vec<PathBuf>,
}

impl ClientLogs {
    /// Finds the files in `dir`.
    pub(crate) fn new(dir: Option<&Path>) -> Self {
        let mut files = Vec::from_iter(dir.into_iter().flat_map(entries));
        files.sort();
        Self { files }
    }

    /// Condenses the logs of the clients that sent the `cited` requests, or else of all.
    pub(crate) fn condensed(&self, cited: &[CitedRequest]) -> Vec<LogLine> {
        let is_cited = |file: &Path| {
            cited
                .iter()
                .any(|cited| is_log_of(file, &cited.request.client))
        };
        let has_cited = self.files.iter().any(|file| is_cited(file));
        let files = self
            .files
            .iter()
            .filter(|file| !has_cited || is_cited(file));
        let logs = Vec::from_iter(files.filter_map(|file| std::fs::read(file).ok()));
        condense(&String::from_utf8_lossy(&logs.join(&b'\n')))
    }

    /// Returns the last lines that a process wrote before its `exit`.
    pub(crate) fn last_lines(&self, exit: &InstanceExit) -> Option<String> {
        let file = self
            .files
            .iter()
            .find(|file| is_log_of(file, &exit.instance))?;
        let log = std::fs::read(file).ok()?;
        let text = String::from_utf8_lossy(log.get(..usize::try_from(exit.log_bytes?).ok()?)?);
        let skipped = text.lines().count().saturating_sub(LAST_LINES_MAX);
        Some(join(text.lines().skip(skipped).map(printable), "\n"))
    }
}

pub(crate) fn printable(line: &str) -> String {
    first_words(&redact(line), LINE_CHARS_MAX)
}

/// Quotes the whole words of a client's `text` that fit in `max_chars`, and says how much is left out.
pub(crate) fn first_words(text: &str, max_chars: usize) -> String {
    let Some((limit, _)) = text.char_indices().nth(max_chars) else {
        return text.to_owned();
    };
    let (shown, rest) = text.split_at(text[..limit].rfind([' ', ',']).unwrap_or(0));
    let omitted = counted(rest.chars().count() as u64, "more character");
    join([shown, format!("[{omitted}]").as_str()], " ")
}

fn is_log_of(file: &Path, client: &str) -> bool {
    file.ends_with(format!("{client}.log"))
}

/// The lines of a log that differ only in their numbers.
struct LineKind<'a> {
    first_position: usize,
    first_line: &'a str,
    count: u64,
}

impl LineKind<'_> {
    fn is_trouble(&self) -> bool {
        let line = self.first_line.to_lowercase();
        TROUBLE.iter().any(|word| line.contains(word))
    }
}

/// Returns the most telling kinds of line in the order of their first appearance.
fn condense(log: &str) -> Vec<LogLine> {
    let mut kinds = BTreeMap::new();
    let lines = log.lines().filter(|line| !line.trim().is_empty());
    for (position, line) in lines.enumerate() {
        let kind = kinds
            .entry(words_without_numbers(line))
            .or_insert(LineKind {
                first_position: position,
                first_line: line,
                count: 0,
            });
        kind.count += 1;
    }
    let mut kinds = Vec::from_iter(kinds.into_values());
    kinds.sort_by_cached_key(|kind| (!kind.is_trouble(), Reverse(kind.count), kind.first_position));
    kinds.truncate(KINDS_MAX);
    kinds.sort_by_key(|kind| kind.first_position);
    let line = |kind: LineKind<'_>| LogLine {
        text: printable(kind.first_line),
        count: kind.count,
    };
    kinds.into_iter().map(line).collect()
}

fn words_without_numbers(line: &str) -> Vec<&str> {
    line.split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty() && !word.contains(|c: char| c.is_ascii_digit()))
        .collect()
}

#[cfg(test)]
#[test]
fn repeated_lines_are_counted_and_noise_does_not_displace_an_error() {
    let noise =
        String::from_iter(('a'..='z').map(|host| format!("connected to {host}\n").repeat(9)));
    let bumps = String::from_iter(
        (1..=959).map(|number| format!("12:00:{number} bumped to epoch {number}\n")),
    );
    let lines = condense(&format!("{noise}{bumps}send failed\n"));
    let last = lines[KINDS_MAX - 2..]
        .iter()
        .map(|line| (line.text.as_str(), line.count));
    assert_eq!(
        Vec::from_iter(last),
        [("12:00:1 bumped to epoch 1", 959), ("send failed", 1)]
    );
}

#[cfg(test)]
#[test]
fn a_password_that_no_option_names_is_hidden() {
    let lines = condense("connecting with sasl.password=hunter2");
    assert_eq!(lines[0].text, "connecting with sasl.password=[hidden]");
}

#[cfg(test)]
#[test]
fn only_the_logs_of_the_cited_clients_are_condensed() {
    use plimsoll_checkers::history::request_log::Request;
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("app-1.log"), "first").unwrap();
    std::fs::write(dir.path().join("app-2.log"), "second").unwrap();
    let logs = ClientLogs::new(Some(dir.path()));
    for (client, expected) in [("app-2", &["second"][..]), ("other", &["first", "second"])] {
        let request = Request {
            client: client.to_owned(),
            ..Request::default()
        };
        let lines = logs.condensed(&[CitedRequest {
            request,
            is_involved: false,
        }]);
        assert_eq!(
            Vec::from_iter(lines.iter().map(|line| line.text.as_str())),
            expected
        );
    }
}

#[cfg(test)]
#[test]
fn the_last_lines_of_a_crash_are_not_those_of_the_next_process() {
    let dir = tempfile::tempdir().unwrap();
    let crashed = "connection failed\n".repeat(99) + "assert: token=hunter2\n";
    std::fs::write(dir.path().join("app-1.log"), format!("{crashed}started\n")).unwrap();
    let exit =
        serde_json::json!({"instance": "app-1", "expected": false, "log_bytes": crashed.len()});
    let logs = ClientLogs::new(Some(dir.path()));
    let text = logs
        .last_lines(&serde_json::from_value(exit).unwrap())
        .unwrap();
    assert!(text.ends_with("failed\nassert: token=[hidden]"), "{text}");
    assert_eq!(text.lines().count(), LAST_LINES_MAX);
}

#[cfg(test)]
#[test]
fn a_long_line_loses_whole_words() {
    assert_eq!(first_words("send failed", 11), "send failed");
    assert_eq!(first_words("send failed", 8), "send [7 more characters]");
    assert_eq!(first_words("äöüß", 2), "[4 more characters]");
}
