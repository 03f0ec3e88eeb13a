//! Reads JSON objects that are wrapped in one array or span several lines.
//!
//! Each object is parsed like a line of the native format. An unterminated array is an error,
//! because any amount of it may be missing.

use crate::history::{History, HistoryError, HistoryReader, MAX_LINE_BYTES};

/// An incremental parser for histories in JSON that is not line-delimited.
#[derive(Debug)]
pub struct ObjectsReader {
    reader: HistoryReader,
    /// The buffered part of the current object.
    object: Vec<u8>,
    start_line: u64,
    depth: usize,
    in_string: bool,
    is_escaped: bool,
    /// The line of the next byte, from 1.
    line: u64,
    /// The line on which the outer array started, while it is open.
    array: Option<u64>,
}

impl Default for ObjectsReader {
    fn default() -> Self {
        Self::new()
    }
}

impl ObjectsReader {
    /// Creates an empty reader.
    pub fn new() -> Self {
        Self {
            reader: HistoryReader::new(),
            object: Vec::new(),
            start_line: 1,
            depth: 0,
            in_string: false,
            is_escaped: false,
            line: 1,
            array: None,
        }
    }

    /// Parses the next chunk of input. An object may span chunks.
    ///
    /// # Errors
    /// Returns an error if the input is malformed or exceeds a size limit.
    pub fn push_bytes(&mut self, bytes: &[u8]) -> Result<(), HistoryError> {
        for &byte in bytes {
            if self.depth == 0 {
                self.between(byte)?;
            } else {
                self.inside(byte)?;
            }
            self.line += u64::from(byte == b'\n');
        }
        Ok(())
    }

    /// Ends the input and returns the history, dropping a torn last object.
    ///
    /// # Errors
    /// Returns an error if the array or the only object is unterminated, or if the operations break
    /// the rules of [`History::new`].
    pub fn finish(self) -> Result<History, HistoryError> {
        if let Some(line) = self.array {
            let reason = "unterminated array; the file is truncated, so restore it or close the array after its last complete object";
            return Err(HistoryError::new(line, reason));
        }
        let is_torn = self.depth > 0;
        if is_torn && self.reader.is_empty() {
            return Err(HistoryError::new(self.start_line, "unterminated object"));
        }
        self.reader.end(is_torn.then_some(self.start_line))
    }

    /// Consumes a byte between objects, where only whitespace and array punctuation are allowed.
    fn between(&mut self, byte: u8) -> Result<(), HistoryError> {
        match byte {
            b'{' => {
                self.start_line = self.line;
                self.depth = 1;
                self.object.push(byte);
            }
            b'[' if self.array.is_none() && self.reader.is_empty() => self.array = Some(self.line),
            b']' if self.array.is_some() => self.array = None,
            b',' if self.array.is_some() => {}
            byte if byte.is_ascii_whitespace() => {}
            byte => {
                let reason = format!(
                    "unexpected \"{}\" between objects",
                    char::from(byte).escape_default()
                );
                return Err(HistoryError::new(self.line, reason));
            }
        }
        Ok(())
    }

    fn inside(&mut self, byte: u8) -> Result<(), HistoryError> {
        if self.object.len() >= MAX_LINE_BYTES {
            let reason = format!("the object is longer than {MAX_LINE_BYTES} bytes");
            return Err(HistoryError::new(self.start_line, reason));
        }
        self.object.push(byte);
        if std::mem::take(&mut self.is_escaped) {
            // Only a string has escapes, so the object goes on.
            return Ok(());
        }
        match byte {
            b'\\' if self.in_string => self.is_escaped = true,
            b'"' => self.in_string = !self.in_string,
            b'{' | b'[' if !self.in_string => self.depth += 1,
            b'}' | b']' if !self.in_string => self.depth -= 1,
            _ => {}
        }
        if self.depth > 0 {
            return Ok(());
        }
        let object = std::mem::take(&mut self.object);
        let read = self.reader.read_line(self.start_line, &object);
        self.object = object;
        self.object.clear();
        read
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<History, HistoryError> {
        let mut reader = ObjectsReader::new();
        text.as_bytes()
            .chunks(7)
            .try_for_each(|piece| reader.push_bytes(piece))?;
        reader.finish()
    }

    const INVOKE: &str =
        "{\n \"process\": 0,\n \"type\": \"invoke\", \"f\": \"write\", \"value\": [\"]}\\\"\"]}";
    const OK: &str = "{\"process\": 0, \"type\": \"ok\", \"f\": \"write\"}";

    #[test]
    fn reads_arrays_and_multiline_objects() {
        for text in [
            format!("[{INVOKE},\n{OK}]"),
            format!("\n[\n{INVOKE}\n,{OK}\n]\n"),
            format!("{INVOKE}\n{OK}\n"),
        ] {
            let history = read(&text).unwrap();
            assert_eq!(history.ops().len(), 2, "{text}");
            assert_eq!(history.line_of(1) - history.line_of(0), 3, "{text}");
        }
        assert!(read("[]").unwrap().ops().is_empty());
    }

    #[test]
    fn tolerates_a_torn_object_but_rejects_an_unterminated_array() {
        let torn = read(&format!("{INVOKE}\n{{\"proc")).unwrap();
        assert_eq!((torn.ops().len(), torn.torn_line()), (1, Some(4)));
        for (text, line) in [
            (format!("\n[{INVOKE}"), 2),
            ("{\"proc".to_owned(), 1),
            (format!("{INVOKE}\nx"), 4),
            (format!("[{OK}]"), 1),
            (format!("{INVOKE}\n{{\"process\":\n0}}"), 4),
        ] {
            assert_eq!(read(&text).expect_err(&text).line, line, "{text}");
        }
    }
}
