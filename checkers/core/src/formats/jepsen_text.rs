//! Reads Jepsen's text format: `PROCESS :type :f VALUE [ERROR]`, separated by tabs or spaces.
//!
//! `history.txt` contains only such lines. In a log they follow the logger name `jepsen.util`, and
//! all other lines are ignored. A failed or indeterminate operation can have an error, such as
//! `:timed-out`, instead of its value.

use serde_json::Value as Json;
use thiserror::Error;

use super::edn::{ParseError, parse_value};
use crate::history::{
    FieldError, History, HistoryError, HistoryReader, Lines, ParsedOp, Process, ProcessId, Value,
};

/// The logger prefixes of operations in older and newer Jepsen versions.
pub(super) const LOGGER_PREFIXES: [&str; 2] = ["jepsen.util - ", "jepsen.util: "];

/// The log levels that identify the first line of a log.
const LEVELS: [&str; 6] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"];

/// The number of leading characters to search for a log level.
const LEVEL_SEARCH_CHARS: usize = 64;

/// An incremental parser for Jepsen's text histories and logs.
#[derive(Debug)]
pub struct JepsenTextReader {
    reader: HistoryReader,
    lines: Lines,
    is_log: bool,
    /// The number of the last line that was not an operation.
    last_skipped: Option<u64>,
}

impl JepsenTextReader {
    /// Creates a reader for `history.txt`.
    pub fn text() -> Self {
        Self {
            reader: HistoryReader::new(),
            lines: Lines::default(),
            is_log: false,
            last_skipped: None,
        }
    }

    /// Creates a reader for a Jepsen log.
    pub fn log() -> Self {
        Self {
            is_log: true,
            ..Self::text()
        }
    }

    /// Parses the next chunk of input. A line may span chunks.
    ///
    /// # Errors
    /// Returns an error if an operation is malformed or the input exceeds a size limit.
    pub fn push_bytes(&mut self, bytes: &[u8]) -> Result<(), HistoryError> {
        let mut lines = std::mem::take(&mut self.lines);
        let read = lines.push_bytes(bytes, |number, line| self.take(number, line));
        self.lines = lines;
        read
    }

    /// Ends the input and returns the history, dropping a torn last line.
    ///
    /// # Errors
    /// Returns an error if non-empty input has no complete operation, or if the operations break
    /// the rules of [`History::new`].
    pub fn finish(mut self) -> Result<History, HistoryError> {
        let rest = self.lines.take_rest();
        let mut lines = std::mem::take(&mut self.lines);
        let last = lines.push_line(&rest, &mut |number, line: &[u8]| {
            if self.may_be_truncated(line) {
                Err(HistoryError::new(number, "the value may be truncated"))
            } else {
                self.take(number, line)
            }
        });
        let is_other = self.is_log && logged_op(&String::from_utf8_lossy(&rest)).is_none();
        let torn = match last {
            Err(error) if self.reader.is_empty() => return Err(error),
            Err(error) => Some(error.line),
            // The line may be an operation that was torn inside its logger prefix.
            Ok(()) if is_other && !rest.trim_ascii().is_empty() => self.last_skipped,
            Ok(()) => None,
        };
        if self.reader.is_empty()
            && let Some(line) = self.last_skipped
        {
            let reason = format!(
                "the log contains no operations; expected lines like \"... {}PROCESS :type :f VALUE\"",
                LOGGER_PREFIXES[0]
            );
            return Err(HistoryError::new(line, reason));
        }
        self.reader.end(torn)
    }

    /// Returns whether an unterminated last line may end inside a value. For example, `1` may be a
    /// truncated `12` if another operation has that value.
    fn may_be_truncated(&self, line: &[u8]) -> bool {
        let line = String::from_utf8_lossy(line);
        let last = line.rsplit(char::is_whitespace).next().unwrap_or_default();
        if last.is_empty() || last.ends_with([']', ')', '}', '"']) {
            return false;
        }
        let extends = |text: &str| text.len() > last.len() && text.starts_with(last);
        let has_longer_value = |value: &Json| match value {
            Json::Array(list) => list.iter().any(|item| extends(&item.to_string())),
            other => extends(&other.to_string()),
        };
        let mut ops = self.reader.ops().iter();
        ["nil", "true", "false"].into_iter().any(extends)
            || ops.any(|op| matches!(&op.value, Value::Other(value) if has_longer_value(value)))
    }

    fn take(&mut self, number: u64, line: &[u8]) -> Result<(), HistoryError> {
        let at_line = |error: LineError| HistoryError::new(number, error);
        let text = std::str::from_utf8(line).map_err(|error| at_line(error.into()))?;
        let op = if self.is_log {
            logged_op(text)
        } else {
            Some(text)
        };
        match op {
            Some(op) => self.reader.take(number, read_op(op).map_err(at_line)?),
            None => {
                self.last_skipped = Some(number);
                Ok(())
            }
        }
    }
}

/// Returns the operation in a log line, if it has one.
fn logged_op(text: &str) -> Option<&str> {
    let op = LOGGER_PREFIXES
        .iter()
        .find_map(|mark| text.split_once(mark));
    op.map(|(_, op)| op)
}

/// Returns whether `line` looks like the first line of a log.
pub(super) fn is_log_line(line: &str) -> bool {
    let head: String = line.chars().take(LEVEL_SEARCH_CHARS).collect();
    head.split_whitespace().any(|word| LEVELS.contains(&word))
}

/// Returns whether `line` looks like an operation without a logger prefix.
pub(super) fn is_op(line: &str) -> bool {
    let mut words = line.split_whitespace();
    let (_process, kind) = (words.next(), words.next());
    kind.is_some_and(|kind| [":invoke", ":ok", ":fail", ":info"].contains(&kind))
}

/// The reason that a line is not an operation.
#[derive(Debug, Error)]
enum LineError {
    #[error("not UTF-8: {0}")]
    Encoding(#[from] std::str::Utf8Error),
    #[error("the op has no {0}")]
    Missing(&'static str),
    #[error("expected one form, found a second")]
    SecondForm,
    #[error(transparent)]
    Syntax(#[from] ParseError),
    #[error(transparent)]
    Field(#[from] FieldError),
    #[error("the value cannot be read: {0}")]
    Value(Box<LineError>),
}

fn read_op(text: &str) -> Result<ParsedOp, LineError> {
    let by_tabs = text.contains('\t');
    let (process, rest) = next_field(text, by_tabs);
    let (kind, rest) = next_field(rest.ok_or(LineError::Missing("type"))?, by_tabs);
    let (f, rest) = next_field(rest.ok_or(LineError::Missing("f"))?, by_tabs);
    let rest = rest.ok_or(LineError::Missing("value"))?;
    let mut line = ParsedOp::new();
    match process.parse() {
        Ok(number) => line.set_process(ProcessId::Known(Process::Client(number))),
        Err(_) => line.set("process", single_form(process)?)?,
    }
    line.set("type", single_form(kind)?)?;
    line.set("f", single_form(f)?)?;
    let failed = matches!(kind, ":fail" | ":info");
    let (value, error) = value_and_error(rest, by_tabs, failed && process != ":nemesis")?;
    line.set("value", value)?;
    line.op.error = error.map(|error| error.trim_start_matches(':').to_owned());
    Ok(line)
}

/// Splits `text` at the next tab or space.
fn next_field(text: &str, by_tabs: bool) -> (&str, Option<&str>) {
    let found = if by_tabs {
        text.split_once('\t')
    } else {
        text.split_once(' ')
    };
    match found {
        Some((field, rest)) => (field.trim(), Some(rest.trim_start_matches(' '))),
        None => (text.trim(), None),
    }
}

/// Parses a field that must contain exactly one EDN form.
fn single_form(field: &str) -> Result<Json, LineError> {
    match parse_value(field)? {
        (value, "") => Ok(value),
        _ => Err(LineError::SecondForm),
    }
}

fn value_and_error(
    rest: &str,
    by_tabs: bool,
    failed: bool,
) -> Result<(Json, Option<&str>), LineError> {
    let (value, error) = match next_field(rest, true) {
        (value, error) if by_tabs => (value, error.map(str::trim)),
        _ => (rest, None),
    };
    let may_be_error = failed && error.is_none();
    let problem = match parse_value(value) {
        // An error keyword replaces the value.
        Ok((Json::String(_), "")) if may_be_error && value.starts_with(':') => {
            return Ok((Json::Null, Some(value)));
        }
        Ok((parsed, "")) => return Ok((parsed, error)),
        Ok((parsed, more)) if !by_tabs => return Ok((parsed, Some(more))),
        Ok(_) => LineError::SecondForm,
        Err(syntax) => LineError::Syntax(syntax),
    };
    // An exception message is not valid EDN.
    if may_be_error {
        return Ok((Json::Null, Some(value)));
    }
    Err(LineError::Value(Box::new(problem)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::OpType;

    fn read(text: &str) -> Result<History, HistoryError> {
        let mut reader = JepsenTextReader::log();
        reader.push_bytes(text.as_bytes())?;
        reader.finish()
    }

    #[test]
    fn reads_ops_and_skips_other_loggers() {
        let history = read(concat!(
            "2015-01-01 12:00:00 WARN  jepsen.core - hello\n",
            "INFO  jepsen.util - 0\t:invoke\t:cas\t[3 0]\n",
            "INFO  jepsen.util - :nemesis\t:info\t:start\tnil\n",
            "INFO  jepsen.util - 0\t:info\t:cas\t:timed-out\n",
        ))
        .unwrap();
        let ops = history.ops();
        assert_eq!(ops.len(), 3);
        assert_eq!(ops[0].value, Value::Other(serde_json::json!([3, 0])));
        assert_eq!(ops[1].process, Process::Nemesis);
        assert_eq!(ops[2].kind, OpType::Info);
        assert_eq!(ops[2].value, Value::None);
        assert_eq!(ops[2].error.as_deref(), Some("timed-out"));
        assert_eq!(history.line_of(0), 2);
    }

    #[test]
    fn reads_an_error_after_or_instead_of_the_value() {
        let history = read(concat!(
            "INFO  jepsen.util - 0\t:invoke\t:write\t3\n",
            "INFO  jepsen.util - 0\t:info\t:write\t3\t:timeout\n",
            "INFO  jepsen.util - 1\t:invoke\t:write\t3\n",
            "INFO  jepsen.util - 1\t:fail\t:write\tConnection {refused\n",
        ))
        .unwrap();
        assert_eq!(history.ops()[1].error.as_deref(), Some("timeout"));
        assert_eq!(history.ops()[1].value, Value::Other(3.into()));
        let error = history.ops()[3].error.as_deref();
        assert_eq!(error, Some("Connection {refused"));
    }

    #[test]
    fn skips_multiline_log_messages() {
        let history = read(concat!(
            "2026-01-01 12:00:00,001{GMT}\tINFO\t[main] jepsen.core: Running test:\n",
            "{:name \"etcd\"\n :nodes [\"n1\"]}\n\n",
            "2026-01-01 12:00:01,001{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:invoke\t:write\t3\n",
            "2026-01-01 12:00:02,001{GMT}\tWARN\t[jepsen worker 0] jepsen.client: oh\n",
            "java.net.SocketException: Connection reset\n\tat java.net.Socket(Socket.java:1)\n",
            "2026-01-01 12:00:03,001{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:info\t:write\t3\t:reset\n",
            "Everything looks good! \u{30fd}(\u{2018}\u{30fc}`)\u{30ce}\n",
        ))
        .unwrap();
        assert_eq!((history.ops().len(), history.torn_line()), (2, None));
        assert_eq!([history.line_of(0), history.line_of(1)], [5, 9]);
        let none = read("INFO  jepsen.core - starting\nnonsense\n").expect_err("no op");
        assert!(none.reason.contains("PROCESS :type :f VALUE"), "{none}");
        let torn = read("INFO  jepsen.util - 0\t:invoke\t:write\t3\nINFO  jepsen.ut").unwrap();
        assert_eq!(torn.torn_line(), Some(2));
    }

    #[test]
    fn possibly_truncated_last_value_counts_as_torn() {
        let begin =
            "0\t:invoke\t:write\t12\n0\t:ok\t:write\t12\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t";
        for (end, ops) in [
            ("12", 4),
            ("1", 3),
            ("ni", 3),
            ("nil", 4),
            ("3", 4),
            ("1\n", 4),
            ("[1]", 4),
        ] {
            let mut reader = JepsenTextReader::text();
            reader
                .push_bytes(format!("{begin}{end}").as_bytes())
                .unwrap();
            let history = reader.finish().unwrap();
            let torn = (ops < 4).then_some(4);
            assert_eq!(
                (history.ops().len(), history.torn_line()),
                (ops, torn),
                "{end}"
            );
        }
    }

    #[test]
    fn rejects_malformed_lines_but_tolerates_a_torn_last_line() {
        let good = "INFO  jepsen.util - 0\t:invoke\t:write\t3\n";
        for bad in [
            "INFO  jepsen.util - nonsense",
            "INFO  jepsen.util - 0\t:invoke",
            "INFO  jepsen.util - 0\t:begin\t:write\t3",
            "INFO  jepsen.util - 1\t:invoke\t:write\t[3",
        ] {
            let error = read(&format!("{good}{bad}\n")).expect_err(bad);
            assert_eq!(error.line, 2, "{bad}: {error}");
        }
        let torn = read(&format!("{good}INFO  jepsen.util - 1\t:inv")).unwrap();
        assert_eq!(torn.ops().len(), 1);
    }

    #[test]
    fn validation_errors_report_the_log_line() {
        let error = read(concat!(
            "INFO  jepsen.core - starting\n",
            "INFO  jepsen.util - 0\t:ok\t:read\t3\n",
        ))
        .expect_err("the completion has no invocation");
        assert_eq!(error.line, 2);
    }

    #[test]
    fn rejects_oversized_lines() {
        let mut reader = JepsenTextReader::log();
        let chunk = vec![b'x'; 1 << 20];
        assert!((0..10).any(|_| reader.push_bytes(&chunk).is_err()));
    }
}
