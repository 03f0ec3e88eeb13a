//! Collects the findings of the checks.

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};

/// Collects findings. One that fails verification indicates a checker bug and makes the verdict
/// unknown.
#[derive(Debug, Default)]
pub(crate) struct FindingSink {
    pub findings: Vec<Finding>,
    pub unproved: Vec<Anomaly>,
}

impl FindingSink {
    /// Adds `finding` if it is `proved`, and otherwise records the failed verification.
    pub(crate) fn add(&mut self, proved: bool, finding: Finding) {
        if proved {
            self.findings.push(finding);
        } else {
            self.unproved.push(finding.anomaly);
        }
    }

    /// Says that some findings failed verification, if any did.
    pub(crate) fn unverified(&self) -> Option<Reason> {
        if self.unproved.is_empty() {
            return None;
        }
        let mut names = Vec::from_iter(self.unproved.iter().map(|anomaly| anomaly.name()));
        names.sort_unstable();
        names.dedup();
        Some(Reason::UnverifiedLogFindings {
            findings: self.unproved.len(),
            anomalies: names.join(", "),
        })
    }
}
