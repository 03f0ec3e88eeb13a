//! Parses EDN keywords, symbols and numbers.
//!
//! A number that JSON cannot represent exactly is kept as text, so that distinct values stay
//! distinct.

use serde_json::{Number, Value as Json};
use thiserror::Error;

/// The number of decimal digits that always survive a round trip through `f64`.
const EXACT_DIGITS: usize = 15;

/// A token that is not a keyword, a symbol or a number.
#[derive(Debug, PartialEq, Eq, Error)]
pub(super) enum AtomError {
    #[error("unexpected character")]
    Empty,
    #[error("expected a keyword name after the colon")]
    EmptyKeyword,
    #[error("\"{0}\" is code, not data")]
    Code(String),
    #[error("{} is not a number", quote(.0))]
    NotANumber(String),
    #[error("{} is not a ratio", quote(.0))]
    NotARatio(String),
    #[error("{} has a leading zero", quote(.0))]
    LeadingZero(String),
}

/// Returns whether `c` ends a token.
pub(super) fn delimits(c: char) -> bool {
    c.is_whitespace()
        || matches!(
            c,
            ',' | '(' | ')' | '[' | ']' | '{' | '}' | '"' | ';' | '\\' | '^' | '@' | '`'
        )
}

/// A lookup table for [`delimits`]. Non-ASCII bytes are also set, and must be decoded as
/// characters.
pub(super) const DELIMITS: [bool; 256] = {
    let mut table = [false; 256];
    let ends = b"\t\n\x0b\x0c\r ,()[]{}\";\\^@`";
    let mut at = 0;
    while at < ends.len() {
        table[ends[at] as usize] = true;
        at += 1;
    }
    let mut at = 128;
    while at < 256 {
        table[at] = true;
        at += 1;
    }
    table
};

pub(super) fn special(name: &str) -> bool {
    matches!(name, "Inf" | "-Inf" | "NaN")
}

/// Returns `:name` or `:namespace/name` without the leading colon.
pub(super) fn keyword(token: &str) -> Result<&str, AtomError> {
    match &token[1..] {
        "" | ":" => Err(AtomError::EmptyKeyword),
        name => Ok(name),
    }
}

pub(super) fn symbol(token: &str) -> Result<Json, AtomError> {
    match token {
        "nil" => Ok(Json::Null),
        "true" => Ok(Json::Bool(true)),
        "false" => Ok(Json::Bool(false)),
        "'" | "~" => Err(AtomError::Code(token.to_owned())),
        name => Ok(Json::from(name)),
    }
}

/// Parses an integer, float, ratio or exact decimal.
pub(super) fn number(token: &str) -> Result<Json, AtomError> {
    let unsigned = token.trim_start_matches(['+', '-']);
    if token.len() > unsigned.len() + 1 {
        return Err(AtomError::NotANumber(token.to_owned()));
    }
    if let Some(hex) = unsigned.strip_prefix("0x") {
        return hexadecimal(token, hex);
    }
    if let Some((numerator, denominator)) = unsigned.split_once('/') {
        return if all_digits(numerator) && all_digits(denominator) {
            Ok(Json::from(token))
        } else {
            Err(AtomError::NotARatio(token.to_owned()))
        };
    }
    let whole = unsigned.strip_suffix('N').unwrap_or(unsigned);
    if all_digits(whole) {
        return integer(token, whole);
    }
    decimal(token, unsigned)
}

fn integer(token: &str, digits: &str) -> Result<Json, AtomError> {
    if digits.len() > 1 && digits.starts_with('0') {
        return Err(AtomError::LeadingZero(token.to_owned()));
    }
    let signed = token.trim_end_matches('N').trim_start_matches('+');
    if let Ok(number) = signed.parse::<i64>() {
        return Ok(Json::from(number));
    }
    match signed.parse::<u64>() {
        Ok(number) => Ok(Json::from(number)),
        Err(_) => Ok(Json::from(signed)),
    }
}

fn hexadecimal(token: &str, hex: &str) -> Result<Json, AtomError> {
    if hex.is_empty() || !hex.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Err(AtomError::NotANumber(token.to_owned()));
    }
    match u64::from_str_radix(hex, 16) {
        Ok(number) if !token.starts_with('-') => Ok(Json::from(number)),
        _ => Ok(Json::from(token)),
    }
}

fn decimal(token: &str, unsigned: &str) -> Result<Json, AtomError> {
    let (text, exact) = match token.strip_suffix('M') {
        Some(text) => (text, true),
        None => (token, false),
    };
    let is_float_byte = |byte: u8| byte.is_ascii_digit() || b".eE+-".contains(&byte);
    let float = if unsigned.trim_end_matches('M').bytes().all(is_float_byte) {
        text.parse::<f64>().ok()
    } else {
        None
    };
    let Some(float) = float else {
        return Err(AtomError::NotANumber(token.to_owned()));
    };
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    match Number::from_f64(float) {
        Some(number) if !exact || digits <= EXACT_DIGITS => Ok(Json::Number(number)),
        _ => Ok(Json::from(token)),
    }
}

fn all_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Quotes a token for an error message, truncating it if it is long.
pub(super) fn quote(token: &str) -> String {
    match token.char_indices().nth(40) {
        Some((end, _)) => format!("\"{}...\"", &token[..end]),
        None => format!("\"{token}\""),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn numbers_keep_their_value_or_their_text() {
        for (token, expected) in [
            ("0", json!(0)),
            ("+7", json!(7)),
            ("-7", json!(-7)),
            ("1N", json!(1)),
            ("0x1f", json!(31)),
            ("9223372036854775808", json!(9_223_372_036_854_775_808_u64)),
            ("18446744073709551616", json!("18446744073709551616")),
            ("-9223372036854775809N", json!("-9223372036854775809")),
            ("1.5", json!(1.5)),
            ("-1e3", json!(-1000.0)),
            ("1.5M", json!(1.5)),
            ("0.12345678901234567M", json!("0.12345678901234567M")),
            ("1e400", json!("1e400")),
            ("1/3", json!("1/3")),
        ] {
            assert_eq!(number(token), Ok(expected), "{token}");
        }
    }

    #[test]
    fn delimiter_table_matches_the_predicate() {
        for byte in 0..128_u8 {
            assert_eq!(
                DELIMITS[usize::from(byte)],
                delimits(char::from(byte)),
                "{byte}"
            );
        }
    }

    #[test]
    fn rejects_malformed_numbers() {
        for token in [
            "12abc", "1/", "017", "1.2.3", "0x", "1e", "--1", "+-1", "1NN",
        ] {
            assert!(number(token).is_err(), "{token}");
        }
    }
}
