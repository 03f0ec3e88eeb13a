//! The events of a violation, and what the requests add to its cause.

use plimsoll_checkers_core::cause::{CauseKind, Component};

/// What a request log shows about a violation.
#[derive(Debug, Default)]
pub(super) struct Inference {
    /// The responsible component, if the requests single one out.
    pub component: Option<Component>,
    pub kind: Option<CauseKind>,
    /// What the requests show beyond the cause. It replaces the evidence from the history.
    pub evidence: Option<&'static str>,
    /// The positions of the requests that took part.
    pub requests: Vec<usize>,
}

impl Inference {
    pub fn new(
        conclusion: Option<(Option<Component>, CauseKind)>,
        requests: impl IntoIterator<Item = usize>,
    ) -> Self {
        Self {
            component: conclusion.and_then(|conclusion| conclusion.0),
            kind: conclusion.map(|conclusion| conclusion.1),
            evidence: None,
            requests: requests.into_iter().collect(),
        }
    }
}
