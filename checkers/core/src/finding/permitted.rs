//! Whether the settings permit a finding.

use serde::{Deserialize, Serialize};

/// Whether a finding is permitted. The variants are ordered from best to worst.
///
/// In JSON it is `true`, `null` or `false`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "Option<bool>", into = "Option<bool>")]
pub enum Permitted {
    /// The settings permit it, and any failure that it depends on was observed.
    Yes,
    /// A failure that permits it may have gone unobserved, so the verdict is unknown.
    Undecided,
    /// It is a violation.
    #[default]
    No,
}

impl From<bool> for Permitted {
    fn from(is_permitted: bool) -> Self {
        if is_permitted { Self::Yes } else { Self::No }
    }
}

impl From<Option<bool>> for Permitted {
    fn from(is_permitted: Option<bool>) -> Self {
        is_permitted.map_or(Self::Undecided, Self::from)
    }
}

impl From<Permitted> for Option<bool> {
    fn from(permitted: Permitted) -> Self {
        match permitted {
            Permitted::Yes => Some(true),
            Permitted::Undecided => None,
            Permitted::No => Some(false),
        }
    }
}

/// Whether a finding is permitted, and why.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision {
    /// The answer.
    pub permitted: Permitted,
    /// Why it is permitted or undecided. A violation needs no reason.
    pub reason: String,
}

impl Decision {
    /// Returns a decision with this `reason`.
    pub fn new(permitted: Permitted, reason: impl Into<String>) -> Self {
        Self {
            permitted,
            reason: reason.into(),
        }
    }
}
