//! What became of the inputs that an application wrote to a topic besides its output.

use serde::{Deserialize, Deserializer, Serialize};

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

/// Reads a role, or the flag for waiting records that older histories have instead.
pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<SideRole, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Stored {
        IsWaiting(bool),
        Role(SideRole),
    }
    Ok(match Stored::deserialize(deserializer)? {
        Stored::IsWaiting(true) => SideRole::Waiting,
        Stored::IsWaiting(false) => SideRole::Unread,
        Stored::Role(role) => role,
    })
}
