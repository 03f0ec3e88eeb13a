//! The records in which MirrorMaker 2 publishes the translated offsets of groups (KIP-382).

use super::reader::{Malformed, Reader};
use crate::messages::records::Record;

/// The only version of the value so far.
const VERSION: i16 = 0;

/// Where a group continues in one partition of the target cluster.
#[derive(Debug, PartialEq, Eq)]
pub struct Checkpoint<'a> {
    /// The group's id.
    pub group: &'a str,
    /// The topic's name in the target cluster.
    pub topic: &'a str,
    /// The partition index.
    pub partition: i32,
    /// The offset in the target cluster.
    pub offset: i64,
}

impl<'a> Checkpoint<'a> {
    /// Returns whether `topic` is named like `primary.checkpoints.internal`, with any separator.
    pub fn is_topic(topic: &str) -> bool {
        topic.contains("checkpoints") && topic.ends_with("internal")
    }

    /// Decodes a record of such a topic.
    ///
    /// # Errors
    /// If it is truncated or has an unknown version.
    pub fn decode(record: &'a Record) -> Result<Self, Malformed> {
        let mut key = Reader::new(record.key.as_deref().unwrap_or_default());
        let mut value = Reader::new(record.value.as_deref().unwrap_or_default());
        if value.i16()? != VERSION {
            return Err(Malformed("unknown version of a checkpoint".to_owned()));
        }
        let _source_offset = value.i64()?;
        Ok(Self {
            group: key.string()?,
            topic: key.string()?,
            partition: key.i32()?,
            offset: value.i64()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checkpoint_has_the_offset_in_the_target_cluster() {
        let offsets = [900_i64, 42].map(i64::to_be_bytes).concat();
        let record = Record {
            key: Some(b"\0\x01g\0\x03a.t\0\0\0\x02".to_vec()),
            value: Some([vec![0, 0], offsets, vec![0, 0]].concat()),
            headers: Vec::new(),
        };
        let expected = Checkpoint {
            group: "g",
            topic: "a.t",
            partition: 2,
            offset: 42,
        };
        assert_eq!(Checkpoint::decode(&record), Ok(expected));
        assert!(Checkpoint::decode(&Record::default()).is_err());
    }
}
