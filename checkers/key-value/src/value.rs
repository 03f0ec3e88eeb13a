//! A comparable, printable form of the values that clients read and write.

use std::fmt;

use serde_json::Value as Json;

/// A register value or set element.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum StoredValue {
    Absent,
    Number(i64),
    Text(String),
}

impl StoredValue {
    pub fn from_json(value: &Json) -> Self {
        match value {
            Json::Null => StoredValue::Absent,
            value => match value.as_i64() {
                Some(number) => StoredValue::Number(number),
                None => StoredValue::Text(value.to_string()),
            },
        }
    }

    /// Returns whether `text`, as reported by a replica, is this value.
    pub fn is_text(&self, text: &str) -> bool {
        match self {
            StoredValue::Text(name) => name == text,
            name => name.to_string() == text,
        }
    }

    /// Returns the value if it is an integer.
    pub fn number(&self) -> Option<i64> {
        match self {
            StoredValue::Number(number) => Some(*number),
            _ => None,
        }
    }
}

impl fmt::Display for StoredValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StoredValue::Absent => f.write_str("nothing"),
            StoredValue::Number(number) => write!(f, "{number}"),
            StoredValue::Text(text) => f.write_str(&super::truncate(text)),
        }
    }
}
