//! Decides from all runs of an audit whether an application's early commits were tested.
//!
//! An early commit passes an input whose output has not been acknowledged. Any incident can have some, and
//! one crash at such a moment shows whether the application recovers from it.

use plimsoll_checkers::Reason;
use serde::Serialize;

use super::run_key::AuditRecord;

/// The early commits in the runs of an audit.
#[derive(Debug, Default, Serialize)]
pub(crate) struct EarlyCommits {
    /// The number of early commits.
    pub count: u64,
    /// The incidents that had early commits.
    pub incidents: Vec<String>,
    /// The incidents in which an instance crashed between an early commit and the output of the
    /// committed input.
    pub crashed_in: Vec<String>,
}

impl EarlyCommits {
    /// Sums up the early commits in `records`. Returns `None` if there were none.
    pub(super) fn of(records: &[&AuditRecord]) -> Option<Self> {
        let mut all = Self::default();
        for record in records {
            let Some(run) = record.finished() else {
                continue;
            };
            if let Some(count) = run.pipeline.early_commit_count {
                all.count += count;
                all.incidents.push(record.key.incident.clone());
            }
            if run.pipeline.early_crash_count.is_some() {
                all.crashed_in.push(record.key.incident.clone());
            }
        }
        // The runs of an incident follow each other.
        all.incidents.dedup();
        all.crashed_in.dedup();
        (all.count > 0).then_some(all)
    }

    /// Says why `incident` cannot pass: it had early commits, but no run of the audit crashed an
    /// instance between an early commit and its output.
    pub(super) fn not_tested(&self, incident: &str) -> Option<Reason> {
        let is_affected = self.incidents.iter().any(|name| name == incident);
        (is_affected && self.crashed_in.is_empty()).then_some(Reason::EarlyCommitsWithoutCrash)
    }
}
