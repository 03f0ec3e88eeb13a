//! The result of executing a session.

use crate::journal::Recorder;
use crate::session::Driver;

/// A failure of the harness. It is not a finding about the system under test.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct HarnessError(pub String);

/// The final state of a run, before its history is checked.
pub struct RunOutcome {
    /// The finished session.
    pub session: Box<dyn Driver>,
    /// The journal, which the caller must close.
    pub recorder: Recorder,
    /// Whether a signal, a violation or the stop time ended the run early.
    pub stopped: bool,
    /// Whether a second signal aborted the run before healing and the final read completed.
    pub aborted: bool,
    /// The violation that stopped the run, if any.
    pub violation: Option<String>,
    /// The harness failure that ended the run, if any. The journal is still well-formed.
    pub failure: Option<HarnessError>,
}

impl RunOutcome {
    /// Returns whether the run went through all its phases.
    pub fn is_complete(&self) -> bool {
        self.failure.is_none() && !self.aborted
    }
}
