//! What became of the inputs that an application wrote to a topic besides its output.

use serde::{Deserialize, Serialize};

/// The state of some records in a side topic. It follows from who reads them, not from the topic's name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SideRole {
    /// Nobody reads the topic, so they ended there.
    #[default]
    Unread,
    /// The topic has a reader, which has not committed them.
    Waiting,
    /// The user declared the topic to hold retries, and its reader has not committed them.
    Retry,
    /// A group has committed them, so they must have ended elsewhere.
    Consumed,
    /// The topic is in `dead-letter-topics`, so they are final even if a group consumes them.
    DeadLetter,
}

impl SideRole {
    /// Returns whether the records are meant to be read again, so that they are not a result.
    pub fn has_reader(self) -> bool {
        matches!(self, Self::Waiting | Self::Retry | Self::Consumed)
    }
}

/// Returns whether `name` is an internal topic of Kafka Streams, which holds state or records in transit.
pub fn is_streams_topic(name: &str) -> bool {
    name.ends_with("-changelog") || name.ends_with("-repartition")
}
