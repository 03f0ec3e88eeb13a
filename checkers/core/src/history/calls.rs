//! The calls that members make with `churn=calls`, besides polls and commits.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use super::pipeline::Offsets;
use crate::choice::UnknownChoice;

/// The name of the call that reads the committed offsets.
pub const COMMITTED: &str = "committed";

/// Stands for the log start offset in a call, as in ListOffsets.
pub const BEGINNING: i64 = -2;
/// Stands for the end of the log.
pub const END: i64 = -1;
/// The `client` of the sends that write the extra topics.
pub const EXTRA_FEEDER: &str = "extra-feeder";

/// The value of a call's invocation. Its `f` is the same as `op`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "op", rename_all = "lowercase")]
pub enum ConsumerCall {
    /// Replaces the subscription or the manual assignment.
    Subscribe {
        /// The topics, which need not exist.
        topics: Vec<String>,
        /// If set, the library gets this regular expression, which matches exactly those topics.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pattern: Option<String>,
    },
    /// Ends the subscription or the manual assignment.
    Unsubscribe,
    /// Consumes exactly these partitions, outside the group.
    Assign {
        /// Where each partition starts, unless the previous call already assigned it.
        offsets: Offsets,
    },
    /// Stops the delivery of records.
    Pause {
        /// Assigned partitions, which may be paused already.
        partitions: Vec<String>,
    },
    /// Continues the delivery of records.
    Resume {
        /// Assigned partitions, which need not be paused.
        partitions: Vec<String>,
    },
    /// Moves positions.
    Seek {
        /// An offset, [`BEGINNING`] or [`END`] for some assigned partitions.
        offsets: Offsets,
    },
    /// Asks for the offsets of the next records. The completion has those that the library knows.
    Position {
        /// Assigned partitions.
        partitions: Vec<String>,
    },
    /// Asks for the committed offsets. The completion has those that exist.
    Committed {
        /// Any partitions.
        partitions: Vec<String>,
    },
}

impl ConsumerCall {
    /// The names of the calls that make a member join, leave or rebalance its group.
    pub const MEMBERSHIP: [&str; 3] = ["subscribe", "unsubscribe", "assign"];
    /// The names of the other calls.
    pub const LOCAL: [&str; 5] = ["pause", "resume", "seek", "position", COMMITTED];

    /// Returns the name of the operation.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Subscribe { .. } => "subscribe",
            Self::Unsubscribe => "unsubscribe",
            Self::Assign { .. } => "assign",
            Self::Pause { .. } => "pause",
            Self::Resume { .. } => "resume",
            Self::Seek { .. } => "seek",
            Self::Position { .. } => "position",
            Self::Committed { .. } => COMMITTED,
        }
    }
}

/// A call or a behavior that an adapter declares in its handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "snake_case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum Ability {
    /// Pausing and resuming partitions.
    Pause,
    /// A seek discards prefetched records, and accepts [`BEGINNING`] and [`END`].
    FullSeek,
    /// A seek also takes effect before the partition's first record has arrived.
    EarlySeek,
    /// An offset that is out of range always leads to `auto.offset.reset`, not to the nearer end.
    StrictReset,
    /// Manual assignment.
    Assign,
    /// Changing and ending the subscription, and subscribing to a topic that does not exist.
    Resubscribe,
    /// Subscribing with a regular expression.
    Pattern,
    /// A call that returns many records.
    BatchPoll,
    /// Committing without blocking.
    AsyncCommit,
    /// Asking for positions.
    Position,
    /// A topic that was deleted and created again is consumed without any call.
    RecreatedTopics,
}

impl Ability {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns whether an adapter that `supports` these features has this one.
    pub fn is_in(self, supports: &[String]) -> bool {
        supports.iter().any(|supported| supported == self.name())
    }
}

/// The `calls` field of the group's settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallSettings {
    /// Whether `auto.offset.reset` is `latest` instead of `earliest`.
    pub resets_to_end: bool,
}

/// The harness is about to create an extra topic, add partitions to it, or delete it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicResize {
    /// The topic.
    pub topic: String,
    /// The number of partitions afterward, which is 0 for a deletion.
    pub partitions: i32,
}

/// The members have finished their programs, and the input stops.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProgramsEnded {
    /// The partitions and members that the harness waited for in vain.
    pub pending: Vec<String>,
}

super::observation::observations! {
    TopicResize = "topic-resize",
    ProgramsEnded = "programs-ended",
}
