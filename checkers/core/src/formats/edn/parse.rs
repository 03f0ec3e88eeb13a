//! A recursive descent parser from one EDN form to JSON.
//!
//! Collections, discards, tags and metadata all count toward the same depth limit.

use serde_json::{Map, Value as Json};
use thiserror::Error;

use super::MAX_DEPTH;
use super::atom::{self, AtomError, number, quote, special};
use crate::history::ParsedOp;

/// An EDN syntax error.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{reason}")]
pub(in crate::formats) struct ParseError {
    /// The byte offset of the error.
    pub at: usize,
    /// A description of the error.
    pub reason: String,
    /// Whether more input could complete the form.
    pub incomplete: bool,
}

/// Parses an operation and returns it with its byte offset, or `None` if `text` has no form to
/// keep.
pub(super) fn parse_op(text: &str) -> Result<Option<(usize, ParsedOp)>, ParseError> {
    let mut parser = Parser { text, at: 0 };
    parser.skip(0)?;
    let from = parser.at;
    if parser.peek().is_none() {
        return Ok(None);
    }
    let line = parser.op(0)?;
    parser.end()?;
    match line.complete() {
        Ok(line) => Ok(Some((from, line))),
        Err(reason) => {
            parser.at = from;
            Err(parser.error(format!("malformed op: {reason}")))
        }
    }
}

/// Parses the first value in `text`, and returns it with the remaining text.
pub(in crate::formats) fn parse_value(text: &str) -> Result<(Json, &str), ParseError> {
    let mut parser = Parser { text, at: 0 };
    let value = parser.form(0)?;
    Ok((value, text[parser.at..].trim()))
}

pub(super) struct Parser<'t> {
    pub text: &'t str,
    pub at: usize,
}

impl<'t> Parser<'t> {
    pub fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    pub fn error(&self, reason: impl Into<String>) -> ParseError {
        ParseError {
            at: self.at,
            reason: reason.into(),
            incomplete: false,
        }
    }

    pub fn unexpected_end(&self) -> ParseError {
        ParseError {
            at: self.at,
            reason: "unterminated form".to_owned(),
            incomplete: true,
        }
    }

    /// Requires that only whitespace, comments and discarded forms remain.
    fn end(&mut self) -> Result<(), ParseError> {
        self.skip(0)?;
        match self.peek() {
            None => Ok(()),
            Some(_) => Err(self.error("expected one form, found a second")),
        }
    }

    /// Skips whitespace, comments and discarded forms.
    pub(super) fn skip(&mut self, depth: usize) -> Result<(), ParseError> {
        loop {
            match self.peek() {
                Some(b' ' | b',' | b'\n' | b'\r' | b'\t' | 0x0b | 0x0c) => self.at += 1,
                Some(b';') => self.skip_line(),
                Some(b'#') if self.text.as_bytes().get(self.at + 1) == Some(&b'_') => {
                    self.at += 2;
                    self.form(depth + 1)?;
                }
                _ => return Ok(()),
            }
        }
    }

    fn skip_line(&mut self) {
        let rest = &self.text[self.at..];
        self.at += rest.find('\n').unwrap_or(rest.len());
    }

    pub(super) fn form(&mut self, depth: usize) -> Result<Json, ParseError> {
        if depth > MAX_DEPTH {
            return Err(self.error(format!("forms nest deeper than {MAX_DEPTH}")));
        }
        self.skip(depth)?;
        let Some(byte) = self.peek() else {
            return Err(self.unexpected_end());
        };
        match byte {
            b'(' => self.list(b')', depth),
            b'[' => self.list(b']', depth),
            b'{' => self.map(None, depth).map(Json::Object),
            b'"' => self.string().map(Json::String),
            b'\\' => self.character().map(Json::String),
            b'#' => self.dispatch(depth),
            b'^' => self.with_metadata(1, depth),
            b')' | b']' | b'}' => Err(self.error(format!("unmatched \"{}\"", char::from(byte)))),
            _ => self.atom(),
        }
    }

    fn list(&mut self, close: u8, depth: usize) -> Result<Json, ParseError> {
        self.at += 1;
        let mut list = Vec::new();
        loop {
            self.skip(depth)?;
            if self.peek() == Some(close) {
                self.at += 1;
                return Ok(Json::Array(list));
            }
            list.push(self.form(depth + 1)?);
        }
    }

    /// Parses a map, qualifying plain keyword keys with `namespace`.
    pub(super) fn map(
        &mut self,
        namespace: Option<&str>,
        depth: usize,
    ) -> Result<Map<String, Json>, ParseError> {
        self.at += 1;
        let mut map = Map::new();
        loop {
            self.skip(depth)?;
            if self.peek() == Some(b'}') {
                self.at += 1;
                return Ok(map);
            }
            let at = self.at;
            let qualifies = self.peek() == Some(b':');
            let mut key = key_text(self.form(depth + 1)?);
            if let Some(namespace) = namespace
                && qualifies
                && !key.contains('/')
            {
                key = format!("{namespace}/{key}");
            }
            self.skip(depth)?;
            if self.peek() == Some(b'}') {
                return Err(self.error(format!("the key {} has no value", quote(&key))));
            }
            let value = self.form(depth + 1)?;
            if map.contains_key(&key) {
                self.at = at;
                return Err(self.error(format!("duplicate map key {}", quote(&key))));
            }
            map.insert(key, value);
        }
    }

    /// Parses a form that starts with the dispatch character `#`.
    fn dispatch(&mut self, depth: usize) -> Result<Json, ParseError> {
        match self.text.as_bytes().get(self.at + 1) {
            None => Err(self.unexpected_end()),
            Some(b'{') => {
                self.at += 1;
                self.list(b'}', depth)
            }
            Some(b'"') => {
                self.at += 1;
                self.pattern().map(Json::String)
            }
            Some(b'^') => self.with_metadata(2, depth),
            Some(b'#') => {
                let from = self.at;
                self.at += 2;
                let name = self.token();
                if special(name) {
                    Ok(Json::from(&self.text[from..self.at]))
                } else {
                    Err(self.error("expected Inf, -Inf or NaN after ##"))
                }
            }
            Some(b':') => self.namespaced_map(depth),
            Some(byte) if byte.is_ascii_alphabetic() => {
                self.at += 1;
                self.token();
                self.form(depth + 1)
            }
            Some(_) => Err(self.error("this use of # is code, not data")),
        }
    }

    pub(super) fn namespaced_map(&mut self, depth: usize) -> Result<Json, ParseError> {
        self.at += 2;
        let namespace = self.token().trim_start_matches(':');
        self.skip(depth)?;
        match self.peek() {
            Some(b'{') => self.map(Some(namespace), depth).map(Json::Object),
            Some(_) => Err(self.error("expected a map after the namespace")),
            None => Err(self.unexpected_end()),
        }
    }

    pub(super) fn with_metadata(
        &mut self,
        prefix_len: usize,
        depth: usize,
    ) -> Result<Json, ParseError> {
        self.at += prefix_len;
        self.form(depth + 1)?;
        self.form(depth + 1)
    }

    fn atom(&mut self) -> Result<Json, ParseError> {
        let from = self.at;
        let token = self.token();
        let read = match token.as_bytes() {
            [] => Err(AtomError::Empty),
            [b':', ..] => atom::keyword(token).map(Json::from),
            [b'0'..=b'9', ..] | [b'+' | b'-', b'0'..=b'9', ..] => number(token),
            _ => atom::symbol(token),
        };
        read.map_err(|error| ParseError {
            at: from,
            reason: error.to_string(),
            incomplete: false,
        })
    }

    /// Consumes and returns the text up to the next delimiter.
    pub(super) fn token(&mut self) -> &'t str {
        let text: &'t str = self.text;
        let rest = &text[self.at..];
        let ends = |&byte: &u8| atom::DELIMITS[usize::from(byte)];
        let end = match rest.as_bytes().iter().position(ends) {
            // A non-ASCII character can also be whitespace.
            Some(end) if !rest.as_bytes()[end].is_ascii() => rest.find(atom::delimits),
            end => end,
        };
        let token = &rest[..end.unwrap_or(rest.len())];
        self.at += token.len();
        token
    }
}

pub(super) fn key_text(key: Json) -> String {
    match key {
        Json::String(text) => text,
        Json::Null => "nil".to_owned(),
        other => other.to_string(),
    }
}
