//! The results of the streaming checker.

use crate::attribution::Provenance;
use crate::causes::LossEvidence;
use crate::check_result::Findings;
use crate::consistency::Consistency;
use crate::exercised::FaultCoverage;
use crate::history::{Header, History, Op};
use crate::level::Level;
use crate::measures::Measures;

/// A possible anomaly, or another reason that the history needs a full check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suspicion {
    /// The suspected anomaly, or `None` if the streaming checker cannot handle this history.
    pub anomaly: Option<&'static str>,
    /// The partition key. Empty if the suspicion concerns the whole run.
    pub key: String,
    /// The index of the operation that raised the suspicion.
    pub op: u64,
    /// A human-readable description.
    pub sentence: String,
}

/// What a caller needs from the streaming checker in order to skip the full one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Accuracy {
    /// The verdict and the consistency level of the full checker.
    Exact,
    /// Only its verdict. A consistency level below linearizable is reported as unknown.
    VerdictOnly,
}

/// The result of streaming a complete history.
#[derive(Debug, Clone)]
pub struct StreamResult {
    /// The reasons for a full check. If empty, there are no anomalies and the final reads are
    /// complete.
    pub suspicions: Vec<Suspicion>,
    /// The measurements, which are reliable only if there are no suspicions.
    pub measures: Measures,
    /// The consistency level: linearizable if no read refuted that, and otherwise unknown.
    pub consistency: Consistency,
    /// The history's header.
    pub header: Option<Header>,
    /// The number of the last line if it was incomplete and dropped.
    pub torn_line: Option<u64>,
    /// The nemesis and monitor operations, for reports. `None` if they exceeded the memory limit or
    /// the result did not come from a [`StreamReader`](super::StreamReader).
    pub nemesis_ops: Option<Vec<Op>>,
}

impl StreamResult {
    /// Returns the findings, and a history of the retained nemesis operations for the report.
    ///
    /// `None` means that the caller must fall back to [`check_full`](crate::check_full).
    pub fn conclude(mut self, accuracy: Accuracy) -> Option<(Findings, History)> {
        let consistency = &self.consistency;
        let lacks_level = consistency.level == Level::Unknown && consistency.refutable_reads > 0;
        if lacks_level && accuracy == Accuracy::Exact {
            return None;
        }
        let ops = self.nemesis_ops.take().unwrap_or_default();
        let history = History::new(self.header.clone(), ops).ok()?;
        Some((self.findings().ok()?, history))
    }

    /// Converts the result to [`Findings`].
    ///
    /// # Errors
    /// Returns the suspicions if there are any. Use [`check_full`](crate::check_full) in that case.
    pub fn findings(self) -> Result<Findings, Vec<Suspicion>> {
        if !self.suspicions.is_empty() {
            return Err(self.suspicions);
        }
        let missed_goal = FaultCoverage::from_log(&self.measures).missed_goal(self.header.as_ref());
        Ok(Findings {
            findings: Vec::new(),
            provenance: Provenance::default(),
            loss_evidence: LossEvidence::default(),
            consistency: self.consistency,
            measures: self.measures,
            unknown_reasons: missed_goal.into_iter().collect(),
            harness_failure: None,
            stopped: None,
            seed: self.header.map(|header| header.seed),
        })
    }
}
