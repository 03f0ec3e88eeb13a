//! Parses an operation's map directly, avoiding an intermediate JSON object for speed.

use serde_json::Value as Json;

use super::MAX_DEPTH;
use super::atom::quote;
use super::parse::{ParseError, Parser, key_text};
use crate::history::{OpType, ParsedOp, Process, ProcessId, Value};

/// Returns the bit that detects a duplicate of a standard field, or 0 for other fields.
fn field_bit(name: &str) -> u32 {
    match name {
        "type" => 1,
        "f" => 2,
        "value" => 4,
        "process" => 8,
        "time" => 16,
        "index" => 32,
        "error" => 64,
        "node" => 128,
        "client" => 256,
        "acks" => 512,
        "attempts" => 1024,
        _ => 0,
    }
}

impl<'t> Parser<'t> {
    /// Parses an operation, skipping any tags and metadata before its map.
    pub(super) fn op(&mut self, depth: usize) -> Result<ParsedOp, ParseError> {
        if depth > MAX_DEPTH {
            return Err(self.error(format!("forms nest deeper than {MAX_DEPTH}")));
        }
        self.skip(depth)?;
        let after = |offset: usize| self.text.as_bytes().get(self.at + offset).copied();
        match (self.peek(), after(1)) {
            (None, _) => Err(self.unexpected_end()),
            (Some(b'{'), _) => self.fields(),
            (Some(b'^'), _) => self.op_with_metadata(1, depth),
            (Some(b'#'), Some(b'^')) => self.op_with_metadata(2, depth),
            (Some(b'#'), Some(b':')) => self.qualified(depth),
            (Some(b'#'), Some(byte)) if byte.is_ascii_alphabetic() => {
                self.at += 1;
                self.token();
                self.op(depth + 1)
            }
            _ => {
                let from = self.at;
                // Prefer a syntax error, which is more specific.
                self.form(depth)?;
                self.at = from;
                Err(self.error("an op must be a map"))
            }
        }
    }

    fn op_with_metadata(
        &mut self,
        prefix_len: usize,
        depth: usize,
    ) -> Result<ParsedOp, ParseError> {
        self.at += prefix_len;
        self.form(depth + 1)?;
        self.op(depth + 1)
    }

    /// Parses a namespaced map (`#:name{...}`) with the general parser.
    fn qualified(&mut self, depth: usize) -> Result<ParsedOp, ParseError> {
        let from = self.at;
        let Json::Object(fields) = self.form(depth)? else {
            self.at = from;
            return Err(self.error("an op must be a map"));
        };
        let mut line = ParsedOp::new();
        for (name, value) in fields {
            line.set(&name, value).map_err(|error| ParseError {
                at: from,
                reason: error.to_string(),
                incomplete: false,
            })?;
        }
        Ok(line)
    }

    fn fields(&mut self) -> Result<ParsedOp, ParseError> {
        self.at += 1;
        let mut line = ParsedOp::new();
        let mut seen_fields = 0_u32;
        loop {
            self.skip(0)?;
            if self.peek() == Some(b'}') {
                self.at += 1;
                return Ok(line);
            }
            let at = self.at;
            let name = self.name()?;
            self.skip(0)?;
            if self.peek() == Some(b'}') {
                return Err(self.error(format!("the key {} has no value", quote(&name))));
            }
            let bit = field_bit(&name);
            if seen_fields & bit != 0 || (bit == 0 && line.has_extra(&name)) {
                self.at = at;
                return Err(self.error(format!("duplicate map key {}", quote(&name))));
            }
            seen_fields |= bit;
            self.field(&name, &mut line)?;
        }
    }

    /// Parses a map key, without allocating if it is a keyword.
    fn name(&mut self) -> Result<std::borrow::Cow<'t, str>, ParseError> {
        if self.peek() == Some(b':') {
            let from = self.at;
            let token = self.token();
            if token.len() > 1 && token != "::" {
                return Ok(token[1..].into());
            }
            self.at = from;
        }
        Ok(key_text(self.form(1)?).into())
    }

    /// Parses an unsigned decimal integer. Leaves the cursor unchanged for any other token.
    fn plain_number(&mut self) -> Option<u64> {
        let from = self.at;
        if !self.peek()?.is_ascii_digit() {
            return None;
        }
        let token = self.token();
        let is_plain = token.bytes().all(|byte| byte.is_ascii_digit());
        let number = if is_plain && (token.len() == 1 || !token.starts_with('0')) {
            token.parse().ok()
        } else {
            None
        };
        if number.is_none() {
            self.at = from;
        }
        number
    }

    fn field(&mut self, name: &str, line: &mut ParsedOp) -> Result<(), ParseError> {
        let at = self.at;
        if self.peek() == Some(b':') && matches!(name, "type" | "f" | "process") {
            let word = &self.token()[1..];
            match (name, OpType::from_name(word)) {
                ("type", Some(kind)) => {
                    line.set_kind(kind);
                    return Ok(());
                }
                ("f", _) if !word.is_empty() && word != ":" => {
                    word.clone_into(&mut line.op.f);
                    return Ok(());
                }
                _ => self.at = at,
            }
        }
        if let Some(number) = self.plain_number() {
            match name {
                "process" => line.set_process(ProcessId::Known(Process::Client(number))),
                "time" => line.time = Some(number),
                "index" => line.index = Some(number),
                "value" => line.op.value = Value::Other(number.into()),
                _ => self.at = at,
            }
            if self.at != at {
                return Ok(());
            }
        }
        let value = self.form(1)?;
        line.set(name, value).map_err(|reason| ParseError {
            at,
            reason: format!("malformed op: {reason}"),
            incomplete: false,
        })
    }
}
