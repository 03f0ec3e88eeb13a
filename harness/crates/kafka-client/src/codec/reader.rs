//! A bounds-checked reader for the untrusted Kafka responses that are decoded by hand.

/// An error that describes why a response cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("malformed response: {0}")]
pub struct Malformed(pub String);

impl Malformed {
    pub(super) fn truncated(expected: usize, remaining: usize) -> Self {
        Self(format!(
            "expected {expected} bytes, but only {remaining} remain"
        ))
    }
}

/// A cursor over a response. Reading past the end returns an error.
pub struct Reader<'a> {
    bytes: &'a [u8],
}

impl<'a> Reader<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> Self {
        Self { bytes }
    }

    /// Checks the correlation ID and returns a reader for the rest of the frame.
    ///
    /// # Errors
    /// If the frame is truncated or has another correlation ID.
    pub fn for_response(frame: &'a [u8], correlation: i32) -> Result<Reader<'a>, Malformed> {
        let mut reader = Reader { bytes: frame };
        let got = reader.i32()?;
        if got != correlation {
            return Err(Malformed(format!(
                "expected correlation ID {correlation}, got {got}"
            )));
        }
        Ok(reader)
    }

    pub(super) fn take(&mut self, count: usize) -> Result<&'a [u8], Malformed> {
        if count > self.bytes.len() {
            return Err(Malformed::truncated(count, self.bytes.len()));
        }
        let (head, tail) = self.bytes.split_at(count);
        self.bytes = tail;
        Ok(head)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Malformed> {
        let mut array = [0; N];
        array.copy_from_slice(self.take(N)?);
        Ok(array)
    }

    pub(super) fn i8(&mut self) -> Result<i8, Malformed> {
        Ok(i8::from_be_bytes(self.array()?))
    }

    pub(super) fn i16(&mut self) -> Result<i16, Malformed> {
        Ok(i16::from_be_bytes(self.array()?))
    }

    /// Reads a big-endian 32-bit integer.
    ///
    /// # Errors
    /// If fewer than 4 bytes remain.
    pub fn i32(&mut self) -> Result<i32, Malformed> {
        Ok(i32::from_be_bytes(self.array()?))
    }

    pub(super) fn i64(&mut self) -> Result<i64, Malformed> {
        Ok(i64::from_be_bytes(self.array()?))
    }

    /// Reads a non-compact string. Null is returned as empty.
    ///
    /// # Errors
    /// If the string is truncated or not UTF-8.
    pub fn string(&mut self) -> Result<&'a str, Malformed> {
        let length = self.i16()?;
        self.utf8(usize::try_from(length).unwrap_or(0))
    }

    /// Reads a compact string (KIP-482). Null is returned as empty.
    pub(super) fn compact_string(&mut self) -> Result<&'a str, Malformed> {
        let length = self.compact_count(1)?;
        self.utf8(length)
    }

    fn utf8(&mut self, length: usize) -> Result<&'a str, Malformed> {
        let bytes = self.take(length)?;
        std::str::from_utf8(bytes).map_err(|_| Malformed("a string is not UTF-8".to_owned()))
    }

    /// Reads length-prefixed bytes. Null is returned as empty.
    pub(super) fn bytes(&mut self) -> Result<&'a [u8], Malformed> {
        let length = self.i32()?;
        self.take(usize::try_from(length).unwrap_or(0))
    }

    /// Reads an array length and checks that the elements can fit in the remaining bytes.
    ///
    /// # Errors
    /// If the length is truncated or too large.
    pub fn count(&mut self, element_bytes_min: usize) -> Result<usize, Malformed> {
        let count = usize::try_from(self.i32()?).unwrap_or(0);
        self.check_count(count, element_bytes_min)
    }

    /// Reads the length of an array that must not be empty. `error` describes an empty one.
    pub(super) fn non_empty(
        &mut self,
        element_bytes_min: usize,
        error: &str,
    ) -> Result<(), Malformed> {
        match self.count(element_bytes_min)? {
            0 => Err(Malformed(error.to_owned())),
            _ => Ok(()),
        }
    }

    /// Reads and checks a compact array length, which is encoded as length + 1 (KIP-482).
    pub(super) fn compact_count(&mut self, element_bytes_min: usize) -> Result<usize, Malformed> {
        let count = usize::try_from(self.varint()?.saturating_sub(1)).unwrap_or(usize::MAX);
        self.check_count(count, element_bytes_min)
    }

    fn check_count(&self, count: usize, element_bytes_min: usize) -> Result<usize, Malformed> {
        let remaining = self.bytes.len();
        if count > remaining / element_bytes_min.max(1) {
            return Err(Malformed(format!(
                "{count} elements do not fit in {remaining} bytes"
            )));
        }
        Ok(count)
    }

    /// Skips all tagged fields (KIP-482).
    pub(super) fn tags(&mut self) -> Result<(), Malformed> {
        for _ in 0..self.varint()? {
            let _tag = self.varint()?;
            let length = usize::try_from(self.varint()?).unwrap_or(usize::MAX);
            self.take(length)?;
        }
        Ok(())
    }

    fn varint(&mut self) -> Result<u32, Malformed> {
        let mut value = 0u32;
        for shift in [0, 7, 14, 21, 28] {
            let [byte] = self.array()?;
            value |= u32::from(byte & 0x7f).wrapping_shl(shift);
            if byte & 0x80 == 0 {
                return Ok(value);
            }
        }
        Err(Malformed("varint is longer than 5 bytes".to_owned()))
    }

    /// Reads an array of 32-bit integers.
    pub(super) fn i32s(&mut self) -> Result<Vec<i32>, Malformed> {
        (0..self.count(4)?).map(|_| self.i32()).collect()
    }
}
