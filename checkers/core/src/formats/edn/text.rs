//! Parses EDN strings and characters.

use super::atom::delimits;
use super::parse::{ParseError, Parser};

impl Parser<'_> {
    /// Parses a string. The cursor must be at its opening quote.
    pub(super) fn string(&mut self) -> Result<String, ParseError> {
        self.at += 1;
        let mut text = String::new();
        loop {
            let rest = &self.text[self.at..];
            let Some(end) = rest.find(['"', '\\']) else {
                return Err(self.unexpected_end());
            };
            text.push_str(&rest[..end]);
            self.at += end + 1;
            if rest.as_bytes()[end] == b'"' {
                return Ok(text);
            }
            text.push(self.escape()?);
        }
    }

    /// Returns the text of a regular expression literal without unescaping it.
    pub(super) fn pattern(&mut self) -> Result<String, ParseError> {
        self.at += 1;
        let from = self.at;
        let mut escaped = false;
        let end = self.text[from..].find(|c| {
            let ends = c == '"' && !escaped;
            escaped = c == '\\' && !escaped;
            ends
        });
        let end = end.ok_or_else(|| self.unexpected_end())?;
        self.at = from + end + 1;
        Ok(self.text[from..from + end].to_owned())
    }

    /// Parses the escape sequence after a backslash.
    fn escape(&mut self) -> Result<char, ParseError> {
        let Some(byte) = self.peek() else {
            return Err(self.unexpected_end());
        };
        let plain = match byte {
            b'n' => '\n',
            b't' => '\t',
            b'r' => '\r',
            b'b' => '\u{8}',
            b'f' => '\u{c}',
            b'"' | b'\\' => char::from(byte),
            b'u' => return self.unicode(),
            _ => return Err(self.error("unknown escape sequence in a string")),
        };
        self.at += 1;
        Ok(plain)
    }

    /// Parses `uXXXX`, or two such escapes that form a surrogate pair.
    fn unicode(&mut self) -> Result<char, ParseError> {
        let high = self.hex4()?;
        let code = match high {
            0xd800..0xdc00 if self.text[self.at..].starts_with("\\u") => {
                self.at += 1;
                match self.hex4()? {
                    low @ 0xdc00..0xe000 => 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00),
                    _ => high,
                }
            }
            _ => high,
        };
        char::from_u32(code).ok_or_else(|| self.error("unpaired UTF-16 surrogate"))
    }

    fn hex4(&mut self) -> Result<u32, ParseError> {
        let digits = self.text.get(self.at + 1..self.at + 5);
        let digits = digits.filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()));
        let code = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok());
        let code = code.ok_or_else(|| self.error("\\u needs four hexadecimal digits"))?;
        self.at += 5;
        Ok(code)
    }

    /// Parses a character literal. The cursor must be at its backslash.
    pub(super) fn character(&mut self) -> Result<String, ParseError> {
        let rest = &self.text[self.at + 1..];
        let Some(first) = rest.chars().next() else {
            return Err(self.unexpected_end());
        };
        let after = &rest[first.len_utf8()..];
        let more = after.find(delimits).unwrap_or(after.len());
        let name = &rest[..first.len_utf8() + more];
        let read = match name {
            "newline" => Some('\n'),
            "space" => Some(' '),
            "tab" => Some('\t'),
            "return" => Some('\r'),
            "backspace" => Some('\u{8}'),
            "formfeed" => Some('\u{c}'),
            _ => match name.strip_prefix('u') {
                Some(hex) if hex.len() == 4 => {
                    u32::from_str_radix(hex, 16).ok().and_then(char::from_u32)
                }
                _ => (more == 0).then_some(first),
            },
        };
        match read {
            Some(c) => {
                self.at += 1 + name.len();
                Ok(c.to_string())
            }
            None => Err(self.error("unknown character literal")),
        }
    }
}
