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
    /// The same, in a topic that the user declared to hold retries.
    Retry,
    /// A group has committed them, so they must have ended elsewhere.
    Consumed,
    /// The topic is in `dead-letter-topics`, so they are final even if a group consumes them.
    DeadLetter,
}
