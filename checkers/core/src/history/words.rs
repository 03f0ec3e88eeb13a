//! Packs short strings ("words") into record values.
//!
//! The checkers store record values as integers, but third-party histories also use strings. A
//! string of up to seven bytes is encoded in a reserved range near `i64::MIN`, so no dictionary is
//! needed.

/// The longest word, in bytes.
pub const MAX_WORD_BYTES: usize = 7;

/// The top byte of an encoded word is this tag plus the word's length.
const TAG: u8 = 0x80;

/// Encodes `word`, or returns `None` if it is empty or longer than [`MAX_WORD_BYTES`].
pub fn encode(word: &str) -> Option<i64> {
    let bytes = word.as_bytes();
    if bytes.is_empty() || bytes.len() > MAX_WORD_BYTES {
        return None;
    }
    let mut packed = [0_u8; 8];
    packed[0] = TAG | bytes.len() as u8;
    packed[1..=bytes.len()].copy_from_slice(bytes);
    Some(i64::from_be_bytes(packed))
}

/// Decodes `value`, or returns `None` if it is not an encoded word.
pub fn decode(value: i64) -> Option<String> {
    if !is_word(value) {
        return None;
    }
    let packed = value.to_be_bytes();
    let length = usize::from(packed[0] & !TAG);
    let word = std::str::from_utf8(packed.get(1..=length)?).ok()?;
    Some(word.to_owned())
}

/// Returns whether `value` is in the range reserved for words.
#[inline]
pub fn is_word(value: i64) -> bool {
    let top = value.to_be_bytes()[0];
    (TAG + 1..=TAG + MAX_WORD_BYTES as u8).contains(&top)
}

/// Formats a record value as its word or number.
pub fn display(value: i64) -> String {
    decode(value).unwrap_or_else(|| value.to_string())
}

/// A record value that serializes as its word or number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RecordValue(pub i64);

impl serde::Serialize for RecordValue {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match decode(self.0) {
            Some(word) => serializer.serialize_str(&word),
            None => serializer.serialize_i64(self.0),
        }
    }
}

/// Reads a number or a word.
impl<'de> serde::Deserialize<'de> for RecordValue {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(RecordValueVisitor)
    }
}

/// Reads a number or a word.
pub(crate) struct RecordValueVisitor;

impl serde::de::Visitor<'_> for RecordValueVisitor {
    type Value = RecordValue;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a 64-bit integer or a string of at most seven bytes")
    }

    fn visit_i64<E: serde::de::Error>(self, value: i64) -> Result<RecordValue, E> {
        if is_word(value) {
            Err(E::custom(
                "the integer is in the range reserved for strings",
            ))
        } else {
            Ok(RecordValue(value))
        }
    }

    fn visit_u64<E: serde::de::Error>(self, value: u64) -> Result<RecordValue, E> {
        i64::try_from(value).map(RecordValue).map_err(E::custom)
    }

    fn visit_str<E: serde::de::Error>(self, word: &str) -> Result<RecordValue, E> {
        let value = encode(word);
        value
            .map(RecordValue)
            .ok_or_else(|| E::invalid_length(word.len(), &self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_round_trip_and_numbers_do_not_decode() {
        for word in ["a", "abcdefg", "é", "0"] {
            assert_eq!(decode(encode(word).unwrap()).as_deref(), Some(word));
        }
        for number in [i64::MIN, -1, 0, 17, i64::MAX] {
            assert_eq!(decode(number), None);
        }
        assert_eq!(encode(""), None);
        assert_eq!(encode("abcdefgh"), None);
    }
}
