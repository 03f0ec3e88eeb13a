//! Splits a byte stream into lines in bounded memory.
//!
//! Blank lines are skipped. The caller decides how to treat an unterminated last line.

use super::HistoryError;

/// The maximum length of a history line, in bytes.
pub const MAX_LINE_BYTES: usize = 8 << 20;

/// An incremental line splitter.
#[derive(Debug, Default)]
pub struct Lines {
    count: u64,
    rest: Vec<u8>,
}

impl Lines {
    /// Calls `line` with the number and content of each line that `bytes` completes.
    ///
    /// # Errors
    /// If a line is too long, or `line` returns an error.
    pub fn push_bytes(
        &mut self,
        mut bytes: &[u8],
        mut line: impl FnMut(u64, &[u8]) -> Result<(), HistoryError>,
    ) -> Result<(), HistoryError> {
        while let Some(end) = find_newline(bytes) {
            let (head, after) = (&bytes[..end], &bytes[end + 1..]);
            if self.rest.is_empty() {
                self.push_line(head, &mut line)?;
            } else {
                self.buffer(head)?;
                let whole = std::mem::take(&mut self.rest);
                self.push_line(&whole, &mut line)?;
            }
            bytes = after;
        }
        self.buffer(bytes)
    }

    /// Processes one complete line, with or without its newline.
    ///
    /// # Errors
    /// If the line is too long, or `line` returns an error.
    pub fn push_line(
        &mut self,
        bytes: &[u8],
        line: &mut impl FnMut(u64, &[u8]) -> Result<(), HistoryError>,
    ) -> Result<(), HistoryError> {
        self.count += 1;
        self.check_length(bytes.len())?;
        let bytes = bytes.trim_ascii();
        match bytes {
            [] => Ok(()),
            bytes => line(self.count, bytes),
        }
    }

    /// Removes and returns the bytes after the last newline.
    pub fn take_rest(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.rest)
    }

    fn buffer(&mut self, bytes: &[u8]) -> Result<(), HistoryError> {
        if self.rest.len() + bytes.len() > MAX_LINE_BYTES {
            self.count += 1;
            return self.check_length(self.rest.len() + bytes.len());
        }
        self.rest.extend_from_slice(bytes);
        Ok(())
    }

    fn check_length(&self, length: usize) -> Result<(), HistoryError> {
        if length <= MAX_LINE_BYTES {
            return Ok(());
        }
        Err(HistoryError::new(
            self.count,
            format!("the line is longer than the limit of {MAX_LINE_BYTES} bytes"),
        ))
    }
}

/// Returns the index of the first newline, scanning eight bytes at a time.
fn find_newline(bytes: &[u8]) -> Option<usize> {
    const ONES: u64 = 0x0101_0101_0101_0101;
    const HIGH: u64 = 0x8080_8080_8080_8080;
    let mut at = 0;
    let mut chunks = bytes.chunks_exact(8);
    for chunk in chunks.by_ref() {
        let word = chunk
            .iter()
            .rev()
            .fold(0_u64, |word, &byte| word << 8 | u64::from(byte));
        let differs = word ^ (ONES * u64::from(b'\n'));
        let zero = differs.wrapping_sub(ONES) & !differs & HIGH;
        if zero != 0 {
            return Some(at + zero.trailing_zeros() as usize / 8);
        }
        at += 8;
    }
    let tail = chunks.remainder().iter().position(|&byte| byte == b'\n');
    tail.map(|position| at + position)
}

#[cfg(test)]
mod tests {
    use super::find_newline;

    #[test]
    fn finds_the_first_newline_at_every_position() {
        for length in 0..40 {
            for at in 0..length {
                let mut bytes = vec![b'x'; length];
                bytes[at] = b'\n';
                bytes[length - 1] = b'\n';
                assert_eq!(find_newline(&bytes), Some(at));
            }
            assert_eq!(find_newline(&vec![0x8a; length]), None);
        }
    }
}
