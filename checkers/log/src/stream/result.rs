//! The results of the streaming checker.

use plimsoll_checkers_core::coverage::{failed_fault_kinds, stopped};
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::{Header, History, Op};
use plimsoll_checkers_core::timeline::Timeline;
use plimsoll_checkers_core::verdict::Level;

use super::Excerpts;
use crate::causes::{ComponentEvidence, LossEvidence, lacks_volume};
use crate::check_result::Findings;
use crate::consistency::Consistency;
use crate::measures::{Measures, fault_coverage};
use crate::watch::other_topics::OtherTopics;
use crate::watch::own_topic;

/// A possible anomaly, or another reason that the history needs a full check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suspicion {
    /// The suspected anomaly, or `None` if the streaming checker cannot handle this history.
    pub anomaly: Option<Anomaly>,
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
    /// The reasons for a full check. If empty, the final reads are complete, and there are no
    /// anomalies apart from the losses that [`check_lines`](super::check_lines) set aside.
    pub suspicions: Vec<Suspicion>,
    /// The measurements, which are reliable only if there are no suspicions.
    pub measures: Measures,
    /// The consistency level: linearizable if no read refuted that, and otherwise unknown.
    pub consistency: Consistency,
    /// The history's header.
    pub header: Option<Header>,
    /// The number of the last line if it was incomplete and dropped.
    pub torn_line: Option<u64>,
    /// The nemesis operations. Only a [`StreamReader`](super::StreamReader) keeps all of them.
    pub(super) nemesis_ops: Vec<Op>,
    /// Whether they include the monitor's observations, which are dropped if they are too large.
    pub has_observations: bool,
    /// What is known about the missing records, if there are any.
    pub(super) missing: Option<Box<(Excerpts, Timeline)>>,
}

impl StreamResult {
    /// Returns the findings, and a history of the retained nemesis operations for the report.
    ///
    /// `None` means that the caller must fall back to [`check_full`](crate::check_full).
    pub fn conclude(self, accuracy: Accuracy) -> Option<(Findings, History)> {
        let consistency = &self.consistency;
        let lacks_level = consistency.level == Level::Unknown && consistency.refutable_reads > 0;
        if !self.suspicions.is_empty() || (lacks_level && accuracy == Accuracy::Exact) {
            return None;
        }
        let history = History::new(self.header.clone(), self.nemesis_ops).ok()?;
        let mut excerpts = Excerpts::default();
        let mut loss_evidence = LossEvidence::default();
        if let Some(missing) = self.missing {
            (excerpts, loss_evidence.timeline) = *missing;
            excerpts.header.clone_from(&self.header);
            excerpts.lacks_volume = lacks_volume(&loss_evidence.timeline.faults);
        }
        // A loss shows that the faults had an effect.
        let missed_goal = if self.measures.lost_acked == 0 {
            fault_coverage(&self.measures).missed_goal(self.header.as_ref())
        } else {
            None
        };
        let findings = Findings {
            findings: Vec::new(),
            excerpts,
            other_topics: OtherTopics::check(&history),
            has_changing_topics: false,
            not_tested_by_watch: own_topic::not_tested(&history, &self.measures),
            component_evidence: ComponentEvidence::default(),
            loss_evidence,
            consistency: self.consistency,
            measures: self.measures,
            not_tested: Vec::from_iter(failed_fault_kinds(&history).or(missed_goal)),
            harness_failure: None,
            stopped: stopped(&history),
            seed: self.header.map(|header| header.seed),
        };
        Some((findings, history))
    }
}
