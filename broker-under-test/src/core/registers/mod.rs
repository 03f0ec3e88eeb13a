//! The deterministic key-value state machine, built by applying log records in order.
//!
//! Any record with a UTF-8 key is a write. A null or non-UTF-8 value deletes the key. A
//! compare-and-set record contains the expected and new values and is evaluated when it is applied,
//! so all replicas reach the same result.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::record::batch::{NewRecord, Record};

/// The separator between the values of a compare-and-set. Values must not contain it.
const NUL: char = '\0';
/// The prefix of a compare-and-set. A single NUL would collide with other formats.
const CONDITIONAL: &str = "\0compare-and-set\0";

/// The current value of a register.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cell {
    /// The value.
    pub value: String,
    /// Offset of the record that wrote it.
    pub offset: i64,
}

/// The result of applying a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ApplyResult {
    /// The key was written or deleted.
    Written,
    /// A compare-and-set failed. Contains the current value.
    Mismatch(Option<String>),
    /// The record has no UTF-8 key.
    Ignored,
}

/// The key-value state at one log offset.
#[derive(Clone, Debug, Default)]
pub struct Registers {
    cells: BTreeMap<String, Cell>,
    bytes: usize,
}

/// The estimated memory overhead per register.
const CELL_BYTES: usize = 128;

impl Registers {
    /// Returns the register for `key`, if it is set.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&Cell> {
        self.cells.get(key)
    }

    /// Returns the estimated memory use in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Applies the next record.
    pub fn apply(&mut self, record: &Record) -> ApplyResult {
        let Some(key) = text(record.key.as_ref()) else {
            return ApplyResult::Ignored;
        };
        let Some(value) = text(record.value.as_ref()) else {
            if let Some(removed) = self.cells.remove(key) {
                self.bytes -= key.len() + removed.value.len() + CELL_BYTES;
            }
            return ApplyResult::Written;
        };
        let value = match conditional(value) {
            None => value,
            Some((from, to)) => {
                let current = self.cells.get(key).map(|cell| cell.value.as_str());
                if current != Some(from) {
                    return ApplyResult::Mismatch(current.map(str::to_owned));
                }
                to
            }
        };
        let cell = Cell {
            value: value.to_owned(),
            offset: record.offset,
        };
        self.bytes += cell.value.len();
        match self.cells.get_mut(key) {
            Some(known) => self.bytes -= std::mem::replace(known, cell).value.len(),
            None => {
                self.bytes += key.len() + CELL_BYTES;
                self.cells.insert(key.to_owned(), cell);
            }
        }
        ApplyResult::Written
    }
}

fn conditional(value: &str) -> Option<(&str, &str)> {
    value.strip_prefix(CONDITIONAL)?.split_once(NUL)
}

/// Returns `true` for a compare-and-set, whose result depends on earlier records of its key.
#[must_use]
pub(crate) fn is_conditional(record: &Record) -> bool {
    let value = record.value.as_ref();
    value.is_some_and(|value| value.starts_with(CONDITIONAL.as_bytes()))
}

fn text(field: Option<&Bytes>) -> Option<&str> {
    std::str::from_utf8(field?).ok()
}

/// Builds a record that writes `value`.
#[must_use]
pub fn write(key: &str, value: &str) -> NewRecord {
    (Some(key.into()), Some(value.into()))
}

/// Builds a record that writes `to` if the current value is `from`.
#[must_use]
pub(crate) fn compare_and_set(key: &str, from: &str, to: &str) -> NewRecord {
    let both = format!("{CONDITIONAL}{from}{NUL}{to}");
    (Some(key.into()), Some(both.into()))
}

/// Returns `true` if the string is valid as a key or value.
#[must_use]
pub fn is_valid(word: &str) -> bool {
    !word.contains(NUL)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(offset: i64, (key, value): NewRecord) -> Record {
        Record {
            offset,
            key: key.map(Bytes::from),
            value: value.map(Bytes::from),
        }
    }

    #[test]
    fn compare_and_set_requires_expected_value() {
        let mut registers = Registers::default();
        let mut apply = |offset, new| registers.apply(&record(offset, new));
        assert_eq!(
            apply(0, compare_and_set("k", "1", "2")),
            ApplyResult::Mismatch(None)
        );
        assert_eq!(apply(1, write("k", "1")), ApplyResult::Written);
        assert_eq!(
            apply(2, compare_and_set("k", "1", "2")),
            ApplyResult::Written
        );
        let other = ApplyResult::Mismatch(Some("2".to_owned()));
        assert_eq!(apply(3, compare_and_set("k", "1", "3")), other);
        let (value, offset) = ("2".to_owned(), 2);
        assert_eq!(registers.get("k"), Some(&Cell { value, offset }));
    }

    #[test]
    fn null_or_binary_value_deletes_key() {
        let mut registers = Registers::default();
        for value in [None, Some(vec![0xff])] {
            registers.apply(&record(0, write("k", "1")));
            registers.apply(&record(1, write("k", "22")));
            assert_eq!(registers.bytes(), 3 + CELL_BYTES);
            registers.apply(&record(2, (Some(b"k".to_vec()), value)));
            assert_eq!((registers.get("k"), registers.bytes()), (None, 0));
        }
    }

    #[test]
    fn null_or_binary_key_is_ignored() {
        let mut registers = Registers::default();
        let plain = record(0, (None, Some(b"v".to_vec())));
        let binary = record(1, (Some(vec![0xff]), Some(b"v".to_vec())));
        assert_eq!(registers.apply(&plain), ApplyResult::Ignored);
        assert_eq!(registers.apply(&binary), ApplyResult::Ignored);
    }
}
