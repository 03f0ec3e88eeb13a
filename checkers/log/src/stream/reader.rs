//! Feeds the streaming checker from JSON lines.
//!
//! Lines in the exact layout that the harness writes are scanned in place. All others use the
//! general JSON parser, with the same result.

use plimsoll_checkers_core::history::events::NodePoll;
use plimsoll_checkers_core::history::{
    HistoryError, Lines, Observation, Op, OpError, Process, estimated_size, looks_like_header,
    read_header, read_op,
};

use super::scan::{self, ScannedLine};
use super::survey::{Places, Survey};
use super::{EventKind, LogStream, Pass, StreamResult, at_line};

/// The memory limit for retained nemesis operations, which suffices for a run of about an hour.
const MAX_NEMESIS_BYTES: u64 = 128 << 20;

/// An incremental parser that checks JSON lines without storing the history.
#[derive(Default)]
pub struct StreamReader {
    lines: Lines,
    feed: Feed,
}

#[derive(Default)]
struct Feed {
    stream: Option<LogStream>,
    records: Vec<(i64, i64)>,
    nemesis_ops: NemesisOps,
    /// The initial state of the stream.
    start: (Pass, Places),
}

/// The nemesis and monitor operations. The latter are all discarded at the memory limit.
#[derive(Default)]
struct NemesisOps {
    ops: Vec<Op>,
    bytes: u64,
    is_full: bool,
}

impl NemesisOps {
    fn push(&mut self, op: Op) {
        if self.is_full && NodePoll::is(&op) {
            return;
        }
        self.bytes += estimated_size(&op);
        self.ops.push(op);
        if !self.is_full && self.bytes > MAX_NEMESIS_BYTES {
            self.is_full = true;
            self.ops.retain(|op| !NodePoll::is(op));
        }
    }
}

/// Checks a history without storing it, even if records were lost. Returns `None` if it needs the full
/// checker.
///
/// `read` must push the history into the reader from the start, until it ends or the reader
/// [is stuck](StreamReader::is_stuck), and return `None` on an error. It is called up to three times.
pub fn check_lines(mut read: impl FnMut(&mut StreamReader) -> Option<()>) -> Option<StreamResult> {
    let mut run = |pass, places| {
        let mut reader = StreamReader::new();
        reader.feed.start = (pass, places);
        read(&mut reader).map(|()| reader)
    };
    let finish =
        |reader: StreamReader| Some(reader.finish()).filter(|result| result.suspicions.is_empty());
    if let Some(result) = finish(run(Pass::Plain, Places::default())?) {
        return Some(result);
    }
    let places = run(Pass::Survey(Survey::default()), Places::default())?.into_places()?;
    finish(run(Pass::Excerpt(Box::default()), places)?)
}

impl StreamReader {
    /// Creates an empty reader.
    pub fn new() -> Self {
        Self::default()
    }

    /// Parses and checks the next chunk of input. A line may span chunks.
    ///
    /// # Errors
    /// Returns an error if a line is malformed or too long, or if [`LogStream::push`] rejects it.
    pub fn push_bytes(&mut self, bytes: &[u8]) -> Result<(), HistoryError> {
        let feed = &mut self.feed;
        self.lines
            .push_bytes(bytes, |number, line| feed.line(number, line))
    }

    /// Returns the checker, once the first line has been read.
    pub fn stream(&self) -> Option<&LogStream> {
        self.feed.stream.as_ref()
    }

    /// Returns whether further input is pointless, because this pass cannot succeed.
    pub fn is_stuck(&self) -> bool {
        self.stream().is_some_and(LogStream::is_stuck)
    }

    /// Ends the input and returns the result, dropping a torn last line.
    pub fn finish(mut self) -> StreamResult {
        let torn_line = self.flush();
        let stream = self.feed.stream.unwrap_or_else(|| LogStream::new(None));
        StreamResult {
            torn_line,
            nemesis_ops: self.feed.nemesis_ops.ops,
            has_observations: !self.feed.nemesis_ops.is_full,
            ..stream.finish()
        }
    }

    /// Ends a survey.
    fn into_places(mut self) -> Option<Places> {
        self.flush();
        match self.feed.stream.filter(|stream| !stream.is_stuck())?.pass {
            Pass::Survey(survey) => survey.finish(),
            _ => None,
        }
    }

    /// Processes a last line without a newline. Returns its number if it is torn.
    fn flush(&mut self) -> Option<u64> {
        let rest = self.lines.take_rest();
        let feed = &mut self.feed;
        let mut line = |number, line: &[u8]| feed.line(number, line);
        let last = self.lines.push_line(&rest, &mut line);
        last.err().map(|error| error.line)
    }
}

impl Feed {
    fn line(&mut self, number: u64, line: &[u8]) -> Result<(), HistoryError> {
        if let Some(stream) = self
            .stream
            .as_mut()
            .filter(|stream| stream.header.is_some())
            && let Some(scanned) = scan::line(line, &mut self.records)
        {
            return feed(stream, &scanned, &self.records).map_err(at_line(number));
        }
        self.parse_slow(number, line)
    }

    #[cold]
    fn parse_slow(&mut self, number: u64, line: &[u8]) -> Result<(), HistoryError> {
        let text = std::str::from_utf8(line)
            .map_err(|error| HistoryError::new(number, format!("not UTF-8: {error}")))?;
        if self.stream.is_none() && looks_like_header(text) {
            let stream = self
                .stream
                .insert(LogStream::new(Some(read_header(number, text)?)));
            let (pass, places) = std::mem::take(&mut self.start);
            stream.values.places = places;
            stream.set_pass(pass);
            return Ok(());
        }
        let stream = self.stream.get_or_insert_with(|| LogStream::new(None));
        if stream.header.is_none() {
            // A third-party history follows different rules and always needs a full check.
            return Ok(());
        }
        match read_op(number, text, stream.last())? {
            Some(op) => {
                stream.push(&op).map_err(at_line(number))?;
                if op.process == Process::Nemesis && !matches!(stream.pass, Pass::Survey(_)) {
                    self.nemesis_ops.push(op);
                }
                Ok(())
            }
            None => {
                stream.require_full_check("named processes");
                Ok(())
            }
        }
    }
}

#[inline]
fn feed(
    stream: &mut LogStream,
    scanned: &ScannedLine<'_>,
    records: &[(i64, i64)],
) -> Result<(), OpError> {
    stream.advance(scanned.index, scanned.event.time)?;
    let mut event = scanned.event;
    if let Some(key) = scanned.key {
        event.partition = stream.partition(key);
    }
    event.location = stream.location(scanned.client);
    if event.kind == EventKind::SendInvoked {
        event.producer = stream
            .producers
            .lookup(event.process.into(), scanned.client);
    }
    let read = (scanned.response.as_ref()).map(|response| (response, records));
    stream.collect((scanned.index, &event, scanned.node), read);
    match &scanned.response {
        Some(response) => stream.step_read(&event, scanned.index, response, records),
        None => stream.step(&event, scanned.index),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn retained_count(lines: usize, bytes: usize) -> Option<usize> {
        let mut reader = StreamReader::new();
        let guarantees =
            serde_json::to_string(&plimsoll_checkers_core::guarantees::Guarantees::unspecified())
                .unwrap();
        let header = format!("{{\"plimsoll\":1,\"guarantees\":{guarantees}}}\n");
        reader.push_bytes(header.as_bytes()).unwrap();
        let text = "x".repeat(bytes);
        let line = format!(
            "{{\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"observe\",\"value\":{{\"x\":\"{text}\"}}}}\n"
        );
        for _ in 0..lines {
            reader.push_bytes(line.as_bytes()).unwrap();
        }
        let result = reader.finish();
        result.has_observations.then_some(result.nemesis_ops.len())
    }

    #[test]
    fn nemesis_ops_are_limited_by_size_and_not_by_count() {
        assert_eq!(retained_count(20_000, 10), Some(20_000));
        assert_eq!(retained_count(40, 4 << 20), None);
    }
}
