//! Parses JSON lines into a [`History`].
//!
//! Both the line length and the total memory are limited. A torn last line, which a killed recorder
//! leaves behind, is dropped and reported by [`History::torn_line`]. Any other malformed line is an
//! error.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::lines::Lines;
use super::op::ParsedOp;
use super::{Header, History, HistoryError, Op, Process, Value};

/// The limit on the estimated memory use of a history, in bytes.
pub const MAX_HISTORY_BYTES: u64 = 8 << 30;

/// An incremental parser for histories in JSON lines.
#[derive(Debug, Default)]
pub struct HistoryReader {
    header: Option<Header>,
    ops: Vec<Op>,
    /// The source line of each operation.
    numbers: Vec<u32>,
    lines: Lines,
    names: NamedProcesses,
    bytes_kept: u64,
}

impl HistoryReader {
    /// Creates an empty reader.
    pub fn new() -> Self {
        Self::default()
    }

    /// Parses the next chunk of input. A line may span chunks.
    ///
    /// # Errors
    /// Returns an error if a line is malformed or too long, or the history exceeds the memory
    /// limit.
    pub fn push_bytes(&mut self, bytes: &[u8]) -> Result<(), HistoryError> {
        let mut lines = std::mem::take(&mut self.lines);
        let read = lines.push_bytes(bytes, |number, line| self.read_line(number, line));
        self.lines = lines;
        read
    }

    /// Parses one complete line, with or without its newline. Blank lines are skipped.
    ///
    /// # Errors
    /// Returns an error if the line is malformed or too long, or the history exceeds the memory
    /// limit.
    pub fn push_line(&mut self, line: &[u8]) -> Result<(), HistoryError> {
        let mut lines = std::mem::take(&mut self.lines);
        let read = lines.push_line(line, &mut |number, line: &[u8]| {
            self.read_line(number, line)
        });
        self.lines = lines;
        read
    }

    /// Ends the input and returns the history, dropping a torn last line.
    ///
    /// # Errors
    /// Returns an error if the only line is torn, or if the operations break the rules of
    /// [`History::new`].
    pub fn finish(mut self) -> Result<History, HistoryError> {
        let rest = self.lines.take_rest();
        let mut torn = None;
        if !rest.is_empty()
            && let Err(error) = self.push_line(&rest)
        {
            if self.is_empty() {
                return Err(error);
            }
            torn = Some(error.line);
        }
        self.end(torn)
    }

    /// Validates the collected operations. `torn` is the number of a dropped last line.
    pub(crate) fn end(mut self, torn: Option<u64>) -> Result<History, HistoryError> {
        self.names.assign_numbers(&mut self.ops);
        let history = History::with_lines(self.header, self.ops, self.numbers)?;
        Ok(history.torn_at(torn))
    }

    /// Returns the operations read so far.
    pub(crate) fn ops(&self) -> &[Op] {
        &self.ops
    }

    /// Returns whether neither a header nor an operation has been read.
    pub(crate) fn is_empty(&self) -> bool {
        self.header.is_none() && self.ops.is_empty()
    }

    /// Parses one JSON object that starts on line `number`.
    pub(crate) fn read_line(&mut self, number: u64, line: &[u8]) -> Result<(), HistoryError> {
        let text = std::str::from_utf8(line)
            .map_err(|error| HistoryError::new(number, format!("not UTF-8: {error}")))?;
        if self.is_empty() && !text.starts_with('{') {
            return Err(HistoryError::new(number, unknown_format_message(text)));
        }
        if self.is_empty() && looks_like_header(text) {
            return self.take_header(number, text);
        }
        let mut line: ParsedOp = serde_json::from_str(text)
            .map_err(|error| HistoryError::new(number, format!("malformed op: {error}")))?;
        // A custom workload's value must stay as written, even if it resembles a send or a poll.
        if !matches!(line.op.value, Value::None | Value::Other(_))
            && self.header.as_ref().is_some_and(Header::is_custom)
            && let Ok(mut fields) = serde_json::from_str::<serde_json::Value>(text)
        {
            line.op.value = fields["value"].take().into();
        }
        self.take(number, line)
    }

    /// Parses and stores the header on line `number`.
    pub(crate) fn take_header(&mut self, number: u64, text: &str) -> Result<(), HistoryError> {
        self.header = Some(read_header(number, text)?);
        Ok(())
    }

    /// Adds an operation that was parsed from line `number`, in any format.
    pub(crate) fn take(&mut self, number: u64, line: ParsedOp) -> Result<(), HistoryError> {
        if let Some(name) = &line.process_name {
            self.names.record(self.ops.len(), name);
        }
        let previous = self.ops.last().map(|op| (op.index, op.time));
        let op = with_defaults(line, previous);
        self.bytes_kept += estimated_size(&op);
        if self.bytes_kept > MAX_HISTORY_BYTES {
            return Err(HistoryError::new(
                number,
                format!(
                    "the history needs more than {MAX_HISTORY_BYTES} bytes of memory; split it by partition"
                ),
            ));
        }
        self.ops.push(op);
        self.numbers.push(u32::try_from(number).unwrap_or(u32::MAX));
        Ok(())
    }
}

/// Returns the error message for a file that starts with `text` and has no known format.
fn unknown_format_message(text: &str) -> String {
    let prefix: String = text.chars().take(30).collect();
    format!(
        "malformed op: not a history; expected JSON ({{\"process\":0, ...}}), EDN ({{:process 0, ...}}) or Jepsen text (0 :invoke :read nil), found {prefix:?}"
    )
}

/// Processes that have names instead of numbers.
#[derive(Debug, Default)]
struct NamedProcesses {
    known: BTreeMap<String, u64>,
    /// The position of each operation of a named process, with the id of the name.
    ops: Vec<(usize, u64)>,
}

impl NamedProcesses {
    fn record(&mut self, position: usize, name: &str) {
        let next = self.known.len() as u64;
        let id = match self.known.get(name) {
            Some(&id) => id,
            None => *self.known.entry(name.to_owned()).or_insert(next),
        };
        self.ops.push((position, id));
    }

    /// Gives each named process an unused number. Its name becomes the default client name.
    fn assign_numbers(&self, ops: &mut [Op]) {
        if self.ops.is_empty() {
            return;
        }
        let mut others = vec![true; ops.len()];
        for (position, _) in &self.ops {
            others[*position] = false;
        }
        let numbers = ops
            .iter()
            .zip(others)
            .filter_map(|(op, is_other)| match op.process {
                Process::Client(number) if is_other => Some(number.saturating_add(1)),
                _ => None,
            });
        let first = numbers.max().unwrap_or(0);
        let mut names = vec![""; self.known.len()];
        for (name, &id) in &self.known {
            names[id as usize] = name;
        }
        for &(position, id) in &self.ops {
            let op = &mut ops[position];
            op.process = Process::Client(first.saturating_add(id));
            op.client
                .get_or_insert_with(|| names[id as usize].to_owned());
        }
    }
}

/// Parses a header line.
///
/// # Errors
/// If the line is not a header, or has an unsupported format version.
pub fn read_header(number: u64, text: &str) -> Result<Header, HistoryError> {
    let header = Header::parse(text).map_err(|reason| HistoryError::new(number, reason))?;
    if header.extra.contains_key("process") {
        return Err(HistoryError::new(
            number,
            "a header must not have a process field",
        ));
    }
    if header.plimsoll == 1 {
        return Ok(header);
    }
    Err(HistoryError::new(
        number,
        format!("unsupported format version {}; expected 1", header.plimsoll),
    ))
}

/// Parses an operation line. `previous` is the index and time of the preceding operation.
///
/// Returns `None` for a named process, which can be numbered only once the whole history is known.
///
/// # Errors
/// If the line is not an operation.
pub fn read_op(
    number: u64,
    text: &str,
    previous: Option<(u64, u64)>,
) -> Result<Option<Op>, HistoryError> {
    let line: ParsedOp = serde_json::from_str(text)
        .map_err(|error| HistoryError::new(number, format!("malformed op: {error}")))?;
    Ok(line
        .process_name
        .is_none()
        .then(|| with_defaults(line, previous)))
}

/// Fills in a missing index or time from the preceding operation.
fn with_defaults(line: ParsedOp, previous: Option<(u64, u64)>) -> Op {
    let mut op = line.op;
    op.index = line
        .index
        .unwrap_or_else(|| previous.map_or(0, |(index, _)| index.saturating_add(1)));
    op.time = line
        .time
        .unwrap_or_else(|| previous.map_or(0, |(_, time)| time));
    op
}

/// Returns whether `text` mentions `"plimsoll"` and lacks the `process` field of an operation.
pub fn looks_like_header(text: &str) -> bool {
    #[derive(Deserialize)]
    struct Op {
        #[serde(rename = "process")]
        _process: IgnoredAny,
    }
    text.contains("\"plimsoll\"") && serde_json::from_str::<Op>(text).is_err()
}

/// Estimates the memory use of an operation, in bytes.
pub fn estimated_size(op: &Op) -> u64 {
    let payload = match &op.value {
        Value::None => 0,
        Value::Send(mops) => mops.iter().map(|mop| 48 + mop.key.len()).sum(),
        Value::Poll(None) => 0,
        Value::Poll(Some(records)) => records
            .iter()
            .map(|(key, list)| 96 + key.len() + 16 * list.len())
            .sum(),
        Value::Txn(_) => {
            // Micro-ops are kept twice: in their order, and by kind.
            let sends = op.value.sends().iter().map(|mop| 48 + mop.key.len());
            let polled = op.value.polled().into_iter().flatten();
            let records = polled.map(|(key, list)| 96 + key.len() + 16 * list.len());
            2 * (sends.sum::<usize>() + records.sum::<usize>())
        }
        Value::Other(value) => estimated_json_size(value),
    };
    let reads = op
        .reads
        .values()
        .map(|read| 184 + size_of_val(&read.batches[..]));
    let reads: usize = reads.sum();
    let attempts = 96 * op.attempts.as_ref().map_or(0, Vec::len);
    let extra: usize = op.extra.values().map(estimated_json_size).sum();
    (size_of::<Op>() + op.f.len() + payload + reads + attempts + extra) as u64
}

fn estimated_json_size(value: &serde_json::Value) -> usize {
    use serde_json::Value as Json;
    let inner: usize = match value {
        Json::String(text) => text.len(),
        Json::Array(list) => list.iter().map(estimated_json_size).sum(),
        Json::Object(map) => map
            .iter()
            .map(|(name, value)| 48 + name.len() + estimated_json_size(value))
            .sum(),
        _ => 0,
    };
    size_of::<Json>() + inner
}
