//! Reads a history from EDN.
//!
//! As with JSON lines, a torn last operation is dropped if it is on a single line. An unterminated
//! outer vector is an error, because any amount of it may be missing.

use super::HEADER_PREFIX;
use super::parse::{ParseError, parse_op};
use super::split::{OuterVector, SplitEvent, Splitter};
use crate::history::{History, HistoryError, HistoryReader};

/// An incremental parser for EDN histories.
#[derive(Debug)]
pub struct EdnReader {
    splitter: Splitter,
    reader: HistoryReader,
}

impl Default for EdnReader {
    fn default() -> Self {
        Self::new()
    }
}

impl EdnReader {
    /// Creates an empty reader.
    pub fn new() -> Self {
        Self {
            splitter: Splitter::new(),
            reader: HistoryReader::new(),
        }
    }

    /// Parses the next chunk of input. A form may span chunks.
    ///
    /// # Errors
    /// Returns an error if the input is malformed or exceeds a size or nesting limit.
    pub fn push_bytes(&mut self, mut bytes: &[u8]) -> Result<(), HistoryError> {
        loop {
            let line = self.splitter.line;
            let at_line = |reason| HistoryError::new(line, reason);
            let run = self.splitter.take_run(bytes).map_err(at_line)?;
            bytes = &bytes[run..];
            let Some((&byte, rest)) = bytes.split_first() else {
                return Ok(());
            };
            bytes = rest;
            match self.splitter.take(byte).map_err(at_line)? {
                SplitEvent::More => {}
                SplitEvent::Form => self.read_form()?,
                SplitEvent::Comment => self.read_comment(line)?,
                SplitEvent::End => self.expect_nothing()?,
            }
        }
    }

    /// Ends the input and returns the history.
    ///
    /// # Errors
    /// Returns an error if a form other than a torn last line is unterminated, or if the operations
    /// break the rules of [`History::new`].
    pub fn finish(mut self) -> Result<History, HistoryError> {
        if let OuterVector::Open { line, .. } = self.splitter.outer {
            let reason = "unterminated vector; the file is truncated, so restore it or close the vector after its last complete op";
            return Err(HistoryError::new(line, reason));
        }
        let is_open = self.splitter.is_open();
        if is_open && (!self.is_last_line() || self.reader.is_empty()) {
            let reason = "unterminated form";
            return Err(HistoryError::new(self.splitter.form_line, reason));
        }
        let mut torn = None;
        if let Err(error) = self.expect_nothing() {
            if !self.is_last_line() || self.reader.is_empty() {
                return Err(error);
            }
            torn = Some(error.line);
        }
        self.reader.end(torn)
    }

    /// Returns whether the buffered text could be a torn last line.
    fn is_last_line(&self) -> bool {
        let left = &self.splitter.form;
        self.splitter.outer == OuterVector::Absent && !left.contains(&b'\n')
    }

    /// Parses the buffered form. If it is only a prefix, such as metadata, waits for the next form.
    fn read_form(&mut self) -> Result<(), HistoryError> {
        let op = match parse_op(self.text()?) {
            Ok(op) => op,
            Err(error) if error.incomplete => return Ok(()),
            Err(error) => return Err(self.at(&error)),
        };
        if let Some((from, op)) = op {
            let line = self.line_at(from);
            if self.splitter.outer == OuterVector::Closed {
                let reason = "unexpected op after the end of the vector";
                return Err(HistoryError::new(line, reason));
            }
            self.splitter.begun = true;
            self.reader.take(line, op)?;
        }
        self.splitter.next_form();
        Ok(())
    }

    /// Requires that the buffer contains only whitespace and discarded forms.
    fn expect_nothing(&mut self) -> Result<(), HistoryError> {
        match parse_op(self.text()?) {
            Ok(None) => {
                self.splitter.next_form();
                Ok(())
            }
            // A well-formed operation would have been consumed at its closing bracket.
            Ok(Some((from, _))) => {
                let reason = "unexpected text around an op";
                Err(HistoryError::new(self.line_at(from), reason))
            }
            Err(error) => Err(self.at(&error)),
        }
    }

    /// Parses the header if this comment contains it and precedes all operations.
    fn read_comment(&mut self, line: u64) -> Result<(), HistoryError> {
        let comment = std::mem::take(&mut self.splitter.comment);
        if !self.reader.is_empty() || !comment.starts_with(HEADER_PREFIX.as_bytes()) {
            return Ok(());
        }
        let text = std::str::from_utf8(&comment[HEADER_PREFIX.len() - 1..]);
        let text = text.map_err(|error| HistoryError::new(line, format!("not UTF-8: {error}")))?;
        self.reader.take_header(line, text)
    }

    fn text(&self) -> Result<&str, HistoryError> {
        std::str::from_utf8(&self.splitter.form).map_err(|error| {
            let line = self.line_at(error.valid_up_to());
            HistoryError::new(line, format!("not UTF-8: {error}"))
        })
    }

    fn at(&self, error: &ParseError) -> HistoryError {
        HistoryError::new(self.line_at(error.at), error)
    }

    /// Returns the line number of a byte offset in the buffered form.
    fn line_at(&self, byte: usize) -> u64 {
        let before = self.splitter.form.iter().take(byte);
        let newlines = before.filter(|&&byte| byte == b'\n').count();
        self.splitter.form_line + newlines as u64
    }
}
