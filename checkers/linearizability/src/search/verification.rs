//! The second opinion that every violation needs before it is reported.

use plimsoll_checkers_core::coverage::Reason;

/// The result of checking a witness again, with code that is separate from the search that found it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verification {
    /// The witness has no linearization.
    Confirmed,
    /// The budget ran out.
    OutOfBudget,
    /// The two checks disagree, so one of them has a bug.
    Refuted,
}

impl Verification {
    /// Returns the result of a check that has no budget.
    pub(crate) fn exact(is_violation: bool) -> Self {
        if is_violation {
            Self::Confirmed
        } else {
            Self::Refuted
        }
    }

    /// Returns why the violation cannot be reported, or `None` if it can.
    pub(crate) fn unknown_reason(self) -> Option<Reason> {
        match self {
            Self::Confirmed => None,
            Self::OutOfBudget => Some(Reason::ViolationTooLarge),
            Self::Refuted => Some(Reason::ViolationRefuted),
        }
    }
}
