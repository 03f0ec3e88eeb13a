//! The value of `record-size`.

use std::fmt;

use super::error::ValueError;
use super::parse;

const VARIED: &str = "up-to-";

/// The size of each record's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordSize {
    /// The size in bytes, or its limit.
    pub bytes: u32,
    /// Whether records differ in size, and also in their keys and headers.
    pub is_varied: bool,
}

impl RecordSize {
    /// Parses a value such as `500`, `16KiB` or `up-to-16KiB`.
    pub(super) fn parse(text: &str) -> Result<Self, ValueError> {
        let limit = text.strip_prefix(VARIED);
        Ok(Self {
            bytes: parse::record_size(limit.unwrap_or(text))?,
            is_varied: limit.is_some(),
        })
    }
}

impl fmt::Display for RecordSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = if self.is_varied { VARIED } else { "" };
        write!(f, "{prefix}{}", self.bytes)
    }
}
