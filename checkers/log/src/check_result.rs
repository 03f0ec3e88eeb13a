//! The result that the streaming and the full log checker share.

use plimsoll_checkers_core::coverage::NotTested;
use plimsoll_checkers_core::finding::Finding;

use crate::causes::{ComponentEvidence, LossEvidence};
use crate::consistency::Consistency;
use crate::measures::Measures;
use crate::stream::Excerpts;
use crate::watch::other_topics::OtherTopics;

/// The anomalies and measurements of a log history, before [`evaluate`](crate::evaluate) compares
/// them with the guarantees.
#[derive(Debug, Clone)]
pub struct Findings {
    /// The verified anomalies.
    pub findings: Vec<Finding>,
    /// The operations on the missing records of a streamed history. There can be too many findings to
    /// hold, so `evaluate` derives them and the list of lost records from these.
    pub(crate) excerpts: Excerpts,
    /// The findings in the topics that a watch only follows.
    pub(crate) other_topics: Option<OtherTopics>,
    /// Whether the producer also wrote to topics that were deleted and created again.
    pub(crate) has_changing_topics: bool,
    /// What a watch could not test in its own topic.
    pub(crate) not_tested_by_watch: Vec<NotTested>,
    /// The evidence for naming the component of each finding.
    pub(crate) component_evidence: ComponentEvidence,
    /// The evidence for deciding whether a failure permits them.
    pub(crate) loss_evidence: LossEvidence,
    /// The strongest level that was not refuted.
    pub consistency: Consistency,
    /// Counts, availability and latency.
    pub measures: Measures,
    /// What the run did not test. Any entry prevents a pass.
    pub not_tested: Vec<NotTested>,
    /// The cause of a harness failure. No finding of such a run counts as a violation.
    pub harness_failure: Option<String>,
    /// A description of the early stop, if the run was interrupted. The recorded part is checked as
    /// usual.
    pub stopped: Option<String>,
    /// The seed of the run, if the history has a header.
    pub seed: Option<u64>,
}
