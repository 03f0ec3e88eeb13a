//! A finding together with the decision on it.

use serde::Serialize;

use crate::attribution::Attribution;
use crate::causes::{Permission, Ruling};
use crate::finding::Finding;

/// A finding that has been compared with the guarantees and attributed to a component.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct EvaluatedFinding {
    /// The underlying finding.
    #[serde(flatten)]
    pub finding: Finding,
    /// The anomaly's name, under the key that all models share.
    #[serde(rename = "type")]
    pub kind: &'static str,
    /// The sentence, under the key that all models share.
    pub message: String,
    /// Whether the settings permit it.
    pub permitted: bool,
    /// The reason that the finding is permitted, if it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub permitted_because: Option<String>,
    /// Why the observations can neither permit nor forbid it, if that is so. The verdict is then unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undecided_because: Option<String>,
    /// The responsible component, with the evidence.
    #[serde(flatten)]
    pub attribution: Attribution,
}

impl EvaluatedFinding {
    /// Wraps `finding`, which is permitted if `permitted_because` gives a reason.
    pub(crate) fn new(
        permitted_because: Option<String>,
        attribution: Attribution,
        finding: Finding,
    ) -> Self {
        Self {
            permitted: permitted_because.is_some(),
            permitted_because,
            undecided_because: None,
            attribution,
            kind: finding.anomaly,
            message: finding.sentence.clone(),
            finding,
        }
    }

    pub(crate) fn ruled(ruling: Ruling, attribution: Attribution, finding: Finding) -> Self {
        match ruling.permission {
            Permission::Permitted => Self::new(Some(ruling.reason), attribution, finding),
            Permission::Undecided => Self {
                undecided_because: Some(ruling.reason),
                ..Self::new(None, attribution, finding)
            },
            Permission::Forbidden => Self::new(None, attribution, finding),
        }
    }

    /// Returns whether the finding is permitted, undecided or forbidden.
    pub fn permission(&self) -> Permission {
        match self.undecided_because {
            Some(_) => Permission::Undecided,
            None => Permission::granted_if(self.permitted),
        }
    }
}
