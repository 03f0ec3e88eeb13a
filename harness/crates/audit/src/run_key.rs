//! Identifies one run of one incident.

use serde::{Deserialize, Serialize};

use super::change::Change;
use plimsoll_driver::record::RunRecord;

/// The identity of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunKey {
    pub incident: String,
    /// The changes to the user's configuration.
    pub changes: Vec<Change>,
    /// Counts from 0. Runs with the same number have the same seed.
    pub number: usize,
}

/// One line of an audit's run log.
pub(crate) type AuditRecord = RunRecord<RunKey>;
