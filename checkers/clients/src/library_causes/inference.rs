//! What the requests add to the cause of a violation.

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
    /// The requests show how the violation came about, but not which component is responsible.
    pub fn of(kind: CauseKind) -> Self {
        Self {
            kind: Some(kind),
            ..Self::default()
        }
    }

    /// The requests show that the client library is responsible.
    pub fn in_client(kind: CauseKind) -> Self {
        Self {
            component: Some(Component::Client),
            ..Self::of(kind)
        }
    }

    /// Sets the requests that took part, by their positions in the request log.
    pub fn citing(mut self, positions: impl IntoIterator<Item = usize>) -> Self {
        self.requests = positions.into_iter().collect();
        self
    }
}
