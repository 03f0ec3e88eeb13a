//! One record, apart from the batch that carries it.

/// The contents of a record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Record {
    /// The key, or `None` if it is null.
    pub key: Option<Vec<u8>>,
    /// The value, or `None` for a tombstone.
    pub value: Option<Vec<u8>>,
    /// The headers in order (KIP-82). A null value is empty.
    pub headers: Vec<(String, Vec<u8>)>,
}
