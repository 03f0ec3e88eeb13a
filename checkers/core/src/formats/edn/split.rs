//! Splits a byte stream into top-level EDN forms without parsing them.
//!
//! The splitter tracks only brackets, strings, characters and comments. It strips one vector or
//! list that wraps all operations, and buffers a single form of at most [`MAX_LINE_BYTES`].

use thiserror::Error;

use super::MAX_DEPTH;
use crate::history::MAX_LINE_BYTES;

/// The lexical state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum LexerState {
    #[default]
    Plain,
    String,
    StringEscape,
    Character,
    Comment,
}

/// The state of the optional vector that wraps all operations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum OuterVector {
    /// There is no outer vector.
    #[default]
    Absent,
    /// The vector was opened on `line`, and ends with the byte `close`.
    Open { line: u64, close: u8 },
    /// The vector has ended.
    Closed,
}

/// The result of consuming one byte.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum SplitEvent {
    /// More input is needed.
    More,
    /// The brackets in `form` are balanced.
    Form,
    /// The outer vector ended.
    End,
    /// A top-level comment ended. Its text is in `comment`.
    Comment,
}

/// The reason that the input cannot be split into forms.
#[derive(Debug, Error)]
pub(super) enum SplitError {
    #[error("an op, comment or line is longer than the limit of {MAX_LINE_BYTES} bytes")]
    TooLong,
    #[error("forms nest deeper than {MAX_DEPTH}")]
    TooDeep,
    #[error("unmatched \"{0}\"")]
    Unmatched(char),
}

/// An incremental splitter that buffers the current form.
#[derive(Debug)]
pub(super) struct Splitter {
    state: LexerState,
    depth: usize,
    pub outer: OuterVector,
    pub form: Vec<u8>,
    pub form_line: u64,
    pub comment: Vec<u8>,
    /// The line of the next byte, from 1.
    pub line: u64,
    /// The number of whitespace and comment bytes since the last form or line ended.
    idle: usize,
    /// Whether an operation or the outer vector has started.
    pub begun: bool,
}

impl Splitter {
    pub fn new() -> Self {
        Self {
            state: LexerState::Plain,
            depth: 0,
            outer: OuterVector::Absent,
            form: Vec::new(),
            form_line: 1,
            comment: Vec::new(),
            line: 1,
            idle: 0,
            begun: false,
        }
    }

    /// Consumes the leading bytes that cannot change the state, and returns their number.
    pub fn take_run(&mut self, bytes: &[u8]) -> Result<usize, SplitError> {
        let run = match self.state {
            LexerState::String => bytes.iter().position(|byte| b"\"\\\n".contains(byte)),
            LexerState::Plain if !self.form.is_empty() => {
                let has_structure = |&byte: &u8| STRUCTURE[usize::from(byte)];
                bytes.iter().position(has_structure)
            }
            _ => return Ok(0),
        };
        let run = run.unwrap_or(bytes.len());
        self.form.extend_from_slice(&bytes[..run]);
        self.check_length().map(|()| run)
    }

    /// Consumes one byte. An error refers to the current line.
    pub fn take(&mut self, byte: u8) -> Result<SplitEvent, SplitError> {
        self.check_length()?;
        let split = match self.state {
            LexerState::String => self.inside(byte, string_state(byte)),
            LexerState::StringEscape => self.inside(byte, LexerState::String),
            LexerState::Character => self.inside(byte, LexerState::Plain),
            LexerState::Comment => self.comment(byte),
            LexerState::Plain => self.plain(byte),
        };
        if byte == b'\n' {
            self.line += 1;
            self.idle = 0;
        }
        split
    }

    /// Discards the buffered form.
    pub fn next_form(&mut self) {
        self.form.clear();
        self.idle = 0;
    }

    /// Returns whether a bracket, string or character is unterminated.
    pub fn is_open(&self) -> bool {
        self.depth > 0 || !matches!(self.state, LexerState::Plain | LexerState::Comment)
    }

    fn check_length(&self) -> Result<(), SplitError> {
        let longest = self.form.len().max(self.idle).max(self.comment.len());
        if longest >= MAX_LINE_BYTES {
            Err(SplitError::TooLong)
        } else {
            Ok(())
        }
    }

    fn inside(&mut self, byte: u8, next: LexerState) -> Result<SplitEvent, SplitError> {
        self.form.push(byte);
        self.state = next;
        Ok(SplitEvent::More)
    }

    /// Consumes a byte of a comment. Inside a form, only the newline is kept, to preserve line
    /// numbers.
    fn comment(&mut self, byte: u8) -> Result<SplitEvent, SplitError> {
        if byte != b'\n' {
            self.idle += 1;
            if self.form.is_empty() {
                self.comment.push(byte);
            }
            return Ok(SplitEvent::More);
        }
        self.state = LexerState::Plain;
        if self.form.is_empty() {
            return Ok(SplitEvent::Comment);
        }
        self.form.push(byte);
        Ok(SplitEvent::More)
    }

    fn plain(&mut self, byte: u8) -> Result<SplitEvent, SplitError> {
        match byte {
            b';' => {
                self.state = LexerState::Comment;
                self.comment.clear();
                Ok(SplitEvent::More)
            }
            b'(' | b'[' | b'{' => self.open(byte),
            b')' | b']' | b'}' => self.close(byte),
            b',' | b' ' | b'\t' | b'\n' | b'\r' | 0x0b | 0x0c => {
                if self.form.is_empty() {
                    self.idle += 1;
                } else {
                    self.form.push(byte)
                }
                Ok(SplitEvent::More)
            }
            _ => {
                self.begin();
                self.inside(
                    byte,
                    match byte {
                        b'"' => LexerState::String,
                        b'\\' => LexerState::Character,
                        _ => LexerState::Plain,
                    },
                )
            }
        }
    }

    fn begin(&mut self) {
        if self.form.is_empty() {
            self.form_line = self.line;
        }
    }

    fn open(&mut self, byte: u8) -> Result<SplitEvent, SplitError> {
        if byte != b'{' && self.depth == 0 && !self.begun && self.is_prefix() {
            let close = if byte == b'[' { b']' } else { b')' };
            self.outer = OuterVector::Open {
                line: self.line,
                close,
            };
            self.begun = true;
            self.next_form();
            return Ok(SplitEvent::More);
        }
        self.begin();
        self.form.push(byte);
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            Err(SplitError::TooDeep)
        } else {
            Ok(SplitEvent::More)
        }
    }

    /// Returns whether the buffer is empty or a single tag, which may precede the outer vector.
    fn is_prefix(&self) -> bool {
        let before = self.form.trim_ascii();
        match before {
            [] => true,
            [b'#', first, rest @ ..] => {
                first.is_ascii_alphabetic() && !rest.iter().any(u8::is_ascii_whitespace)
            }
            _ => false,
        }
    }

    fn close(&mut self, byte: u8) -> Result<SplitEvent, SplitError> {
        if self.depth > 0 {
            self.form.push(byte);
            self.depth -= 1;
            return Ok(if self.depth == 0 {
                SplitEvent::Form
            } else {
                SplitEvent::More
            });
        }
        match self.outer {
            OuterVector::Open { close, .. } if close == byte => {
                self.outer = OuterVector::Closed;
                Ok(SplitEvent::End)
            }
            _ => Err(SplitError::Unmatched(char::from(byte))),
        }
    }
}

/// The bytes that the splitter must inspect outside strings.
const STRUCTURE: [bool; 256] = {
    let mut table = [false; 256];
    let bytes = b"()[]{}\"\\;\n";
    let mut at = 0;
    while at < bytes.len() {
        table[bytes[at] as usize] = true;
        at += 1;
    }
    table
};

fn string_state(byte: u8) -> LexerState {
    match byte {
        b'"' => LexerState::Plain,
        b'\\' => LexerState::StringEscape,
        _ => LexerState::String,
    }
}
