//! Says which inputs a violation concerns, so that they can be followed through the request log.

use plimsoll_checkers_core::finding::Anomaly;

use crate::time::Period;

/// What is wrong with some inputs, which are given by their ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Affected {
    /// They have no output.
    Lost(Vec<i64>),
    /// This many were lost, or an unknown number if it is 0. No output names its input.
    LostWithoutIds { count: u64, is_sum: bool },
    /// They have too many outputs.
    Duplicated(Vec<i64>),
    /// The output of the input `id` comes after that of the later input `by`.
    Overtaken { id: i64, by: i64 },
    /// The output of the input `id` is in another partition than that of the earlier input `after`.
    Moved { id: i64, after: i64 },
    /// Their outputs differ from those of the control runs.
    Wrong(Vec<i64>),
    /// Their outputs have a total that is too far ahead.
    CountedTwice(Vec<i64>),
    /// Their outputs were repeated with another idempotency key.
    NewIdempotencyKey(Vec<i64>),
    /// They waited for an application that made no progress.
    Stalled(Vec<i64>),
    /// The partition stood still at the input `id` for the period `calm`, in which nothing disturbed it.
    /// `owner` is the instance that had it, if that is known.
    Stuck {
        id: i64,
        calm: Period,
        owner: Option<String>,
    },
    /// The application exits at this input.
    CrashLoop(i64),
    /// The application keeps starting over at the input `id`. It last worked on it in `attempt`.
    Livelock { id: i64, attempt: Period },
    /// The committed offset stays at this input, which has been processed.
    CommitOneShort(i64),
    /// They were committed before they were written.
    CommitTooFar(Vec<i64>),
    /// The commits stopped at the gap in the offsets that precedes this input.
    AfterGap(i64),
    /// The violation is about the records of an aborted transaction, which are not inputs.
    Aborted,
    /// The inputs are unknown, because the outputs have no ids.
    Anonymous,
    /// The violation is not about particular inputs.
    Other,
}

impl Affected {
    pub fn ids(&self) -> &[i64] {
        match self {
            Self::Lost(ids)
            | Self::Duplicated(ids)
            | Self::Wrong(ids)
            | Self::CountedTwice(ids)
            | Self::NewIdempotencyKey(ids)
            | Self::Stalled(ids)
            | Self::CommitTooFar(ids) => ids,
            Self::Overtaken { id, .. }
            | Self::Moved { id, .. }
            | Self::Stuck { id, .. }
            | Self::CrashLoop(id)
            | Self::AfterGap(id)
            | Self::CommitOneShort(id)
            | Self::Livelock { id, .. } => std::slice::from_ref(id),
            Self::LostWithoutIds { .. } | Self::Aborted | Self::Anonymous | Self::Other => &[],
        }
    }
}

/// A violation whose cause has not been looked for yet.
#[derive(Clone, Debug)]
pub(super) struct InputViolation {
    pub anomaly: Anomaly,
    pub message: String,
    pub affected: Affected,
    /// Its index among the verdict's findings, unless it is only counted.
    pub listed_at: Option<usize>,
}
