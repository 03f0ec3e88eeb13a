//! Applies the observed causes to the findings of a log.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::{CauseKind, LossCause, MissingRecord, OffsetState};
use plimsoll_checkers_core::finding::{Anomaly, Decision, Finding, Permitted, Property};
use plimsoll_checkers_core::guarantees::{FaultClasses, Guarantees, Scope, Settings};
use plimsoll_checkers_core::timeline::Timeline;

use super::missing_record;
use crate::facts::records::{NEVER, Send};
use crate::facts::{Facts, Partition};
use crate::measures::{LostRecord, Measures};

/// A send that took this long may have timed out and been retried without any fault.
const SLOW_SEND_NS: u64 = 1_000_000_000;
const UNREAD_LOG: &str = "The partition has no complete final read, so the earlier record may have been lost, and its offset used again.";

/// The observations that decide whether a failure explains each finding.
#[derive(Debug, Clone, Default)]
pub(crate) struct LossEvidence {
    pub(crate) timeline: Timeline,
    /// By the index of the finding. A `lost-write` has its own in [`Measures::lost`].
    subjects: BTreeMap<usize, Subject>,
}

/// What a failure must have affected in order to explain a finding.
#[derive(Debug, Clone)]
enum Subject {
    /// These copies of records. If the final log is unknown, one of them may have survived.
    Records {
        copies: Vec<MissingRecord>,
        has_survivor: bool,
    },
    /// Sends in this interval. The attempts of a client library are hidden.
    Sends {
        from_ns: u64,
        to_ns: u64,
        hides_attempts: bool,
    },
}

impl Subject {
    fn new(facts: &Facts<'_>, timeline: &Timeline, finding: &Finding) -> Option<Self> {
        let is_about_records = matches!(
            finding.anomaly,
            Anomaly::LostWrite | Anomaly::VanishedRead | Anomaly::InconsistentOffsets
        );
        if !is_about_records && let Some(subject) = Self::across_topics(facts, timeline, finding) {
            return Some(subject);
        }
        let index = facts
            .partitions
            .binary_search_by_key(&finding.key.as_str(), |partition| partition.key);
        let partition = &facts.partitions[index.ok()?];
        let rows = finding
            .values
            .iter()
            .filter_map(|value| partition.send_of(*value));
        let sends = rows.map(|row| &partition.sends[row]);
        match finding.anomaly {
            Anomaly::VanishedRead | Anomaly::InconsistentOffsets => {
                Some(Self::records(facts, partition, finding.offset, sends))
            }
            Anomaly::Duplicate | Anomaly::ProducerOrder => {
                let end_ns = |send: &Send| match send.completion {
                    NEVER => u64::MAX,
                    position => facts.op(position).time,
                };
                Some(Self::Sends {
                    from_ns: sends.clone().map(|send| facts.op(send.invoke).time).min()?,
                    to_ns: sends.clone().map(end_ns).max()?,
                    hides_attempts: sends.clone().all(|send| send.attempts == 0),
                })
            }
            _ => None,
        }
    }

    /// Returns a record of a deleted topic as the subject, if the operations of `finding` span the
    /// deletion of that topic.
    fn across_topics(facts: &Facts<'_>, timeline: &Timeline, finding: &Finding) -> Option<Self> {
        let (first_ns, last_ns) = finding.span_ns(facts.history)?.into_inner();
        let deletion = timeline.topics.deletion_after(&finding.key, first_ns)?;
        let missing = MissingRecord {
            offset: None,
            sent_ns: first_ns,
            stored_ns: first_ns,
            node: None,
            committed_ns: None,
            offset_state: OffsetState::Missing,
        };
        (deletion.from_ns <= last_ns).then(|| Self::Records {
            copies: vec![missing],
            has_survivor: false,
        })
    }

    fn records<'s>(
        facts: &Facts<'_>,
        partition: &Partition<'_>,
        offset: Option<i64>,
        sends: impl Iterator<Item = &'s Send>,
    ) -> Self {
        let rank = offset.and_then(|offset| partition.offsets.rank(offset));
        let survivor = match rank {
            Some(rank) if partition.has_final_log() => partition.known[rank],
            _ => None,
        };
        let lost = sends.filter(|send| Some(send.value) != survivor);
        let copies =
            Vec::from_iter(lost.map(|send| missing_record(facts, partition, send, offset)));
        Self::Records {
            has_survivor: survivor.is_none() && copies.len() > 1,
            copies,
        }
    }
}

impl LossEvidence {
    pub(crate) fn collect(facts: &Facts<'_>, findings: &[Finding]) -> Self {
        if findings.is_empty() {
            return Self::default();
        }
        let mut evidence = Self {
            timeline: facts.timeline.clone(),
            ..Self::default()
        };
        evidence.set_subjects(facts, findings);
        evidence
    }

    /// Replaces the findings that the evidence refers to.
    pub(crate) fn set_subjects(&mut self, facts: &Facts<'_>, findings: &[Finding]) {
        let timeline = &self.timeline;
        let subject = |(index, finding)| Some((index, Subject::new(facts, timeline, finding)?));
        self.subjects = findings.iter().enumerate().filter_map(subject).collect();
    }

    /// Returns the rules for these guarantees.
    pub(crate) fn under<'e>(&'e self, guarantees: &Guarantees) -> Rules<'e> {
        let settings = guarantees
            .settings
            .clone()
            .unwrap_or_else(Settings::assumed);
        let resolve = |settings: &Settings, classes| {
            guarantees
                .settings
                .as_ref()
                .map(|_| Guarantees::resolve(settings, classes, false))
        };
        Rules {
            evidence: self,
            derived: resolve(&settings, guarantees.classes),
            unconditional: resolve(&settings.durable(), Default::default()),
            settings,
        }
    }
}

/// Decides the findings of one run.
pub(crate) struct Rules<'e> {
    evidence: &'e LossEvidence,
    settings: Settings,
    /// The guarantees that follow from the settings. An anomaly that only the header's guarantees
    /// permit was permitted by hand, and needs no observed cause.
    derived: Option<Guarantees>,
    /// What would be permitted even if no record could be lost.
    unconditional: Option<Guarantees>,
}

impl Rules<'_> {
    /// Finds the cause of each lost record, and counts the losses of each fault.
    pub fn explain_losses(&self, measures: &mut Measures) {
        let mut indices = BTreeMap::new();
        let mut by_fault = BTreeMap::new();
        for record in &mut measures.lost {
            let cause =
                self.evidence
                    .timeline
                    .explain(&self.settings, &record.key, &record.missing);
            for id in &cause.faults {
                *by_fault.entry(*id).or_insert(0) += 1;
            }
            record.cause = *indices.entry(cause).or_insert_with_key(|cause| {
                measures.causes.push(cause.clone());
                measures.causes.len() - 1
            });
        }
        for fault in &mut measures.fault_windows {
            fault.lost = by_fault.get(&fault.window.id).copied().unwrap_or(0);
        }
    }

    /// Returns the observed cause of the finding at `index`, if it is one that needs a failure.
    pub fn cause(&self, index: usize, finding: &Finding, measures: &Measures) -> Option<LossCause> {
        if finding.anomaly == Anomaly::LostWrite {
            let lost = &measures.lost;
            let position = |record: &LostRecord| (record.acked_ns, Some(record.op));
            let wanted = (finding.time_ns, finding.ops.first().copied());
            let mut same_op =
                lost[lost.partition_point(|record| position(record) < wanted)..].iter();
            let record = same_op
                .find(|record| record.key == finding.key && finding.values == [record.value])?;
            return measures.causes.get(record.cause).cloned();
        }
        let timeline = &self.evidence.timeline;
        let settings = &self.settings;
        match *self.evidence.subjects.get(&index)? {
            Subject::Records {
                ref copies,
                has_survivor,
            } => {
                let each = copies
                    .iter()
                    .map(|copy| timeline.explain(settings, &finding.key, copy));
                let mut causes = Vec::from_iter(each);
                causes.sort_by_key(|cause| cause.permitted);
                causes.into_iter().rev().nth(has_survivor.into())
            }
            Subject::Sends {
                from_ns,
                to_ns,
                hides_attempts,
            } => {
                if !permits(self.unconditional.as_ref(), finding) {
                    let is_committed = finding.scope != Scope::Unconfirmed;
                    Some(timeline.explain_any(settings, from_ns, to_ns, is_committed))
                } else if finding.anomaly == Anomaly::Duplicate && hides_attempts {
                    self.unexplained_retry(from_ns, to_ns)
                } else {
                    None
                }
            }
        }
    }

    /// Returns an undecided cause if nothing gave a client library a reason to retry.
    fn unexplained_retry(&self, from_ns: u64, to_ns: u64) -> Option<LossCause> {
        let timeline = &self.evidence.timeline;
        let had_reason = to_ns.saturating_sub(from_ns) >= SLOW_SEND_NS
            || timeline.faults.around(from_ns, to_ns).next().is_some()
            || timeline.has_failover(from_ns, to_ns);
        let evidence = "The client library does not report retries, and no fault, failover or delay suggests one.";
        (!had_reason).then(|| CauseKind::Unknown.because(Permitted::Undecided, evidence.to_owned()))
    }

    /// Returns an undecided cause if a Raft majority may have lost data, so that logs need not match.
    fn possible_log_mismatch(&self, finding: &Finding) -> Option<LossCause> {
        if !finding.anomaly.has(Property::FollowsDivergence) {
            return None;
        }
        self.evidence
            .timeline
            .possible_raft_inconsistency(&self.settings, finding.time_ns)
    }

    /// Returns whether the topic was reconfigured so that it can permit what the header does not.
    fn is_permitted_by_change(&self, guarantees: &Guarantees, finding: &Finding) -> bool {
        let topics = &self.evidence.timeline.topics;
        let weakest = topics.weakest(&self.settings, &finding.key, (0, u64::MAX));
        if weakest == self.settings
            || self.derived.is_none()
            || permits(self.derived.as_ref(), finding)
        {
            return false;
        }
        let classes = FaultClasses {
            disk: guarantees.classes.disk || weakest.flush != self.settings.flush,
            ..guarantees.classes
        };
        permits(
            Some(&Guarantees::resolve(&weakest, classes, false)),
            finding,
        )
    }

    /// Decides a finding with this `cause`.
    ///
    /// A loss that the settings make possible is permitted only if its cause is one that they allow. A loss
    /// that the user has permitted by hand needs no cause. Without `--strict`, the cause also decides a loss
    /// that an operator may have brought about, such as by deleting records or changing settings.
    pub fn decide(
        &self,
        guarantees: &Guarantees,
        finding: &Finding,
        cause: Option<&LossCause>,
    ) -> Decision {
        // The consequence of a loss needs no cause, because the loss itself is decided separately.
        let cause = if finding.scope == Scope::Lost {
            None
        } else {
            cause
        };
        if let Some(cause) = cause
            && self.depends_on_cause(guarantees, finding, cause)
        {
            return cause.decision();
        }
        if let Some(reason) = guarantees.permits(finding.anomaly, finding.scope) {
            return Decision::new(Permitted::Yes, reason);
        }
        if may_follow_from_permitted_loss(guarantees, finding) {
            return Decision::new(Permitted::Undecided, UNREAD_LOG);
        }
        if !guarantees.strict
            && let Some(mismatch) = self.possible_log_mismatch(finding)
        {
            return mismatch.decision();
        }
        Decision::new(Permitted::No, "")
    }

    /// Returns whether `finding` is permitted exactly if its observed `cause` permits it.
    fn depends_on_cause(
        &self,
        guarantees: &Guarantees,
        finding: &Finding,
        cause: &LossCause,
    ) -> bool {
        if !guarantees.strict && cause.may_be_administrative() {
            return true;
        }
        if permits(Some(guarantees), finding) {
            return permits(self.derived.as_ref(), finding);
        }
        !guarantees.strict && self.is_permitted_by_change(guarantees, finding)
    }
}

/// Returns whether `finding` compares the offsets of two records, of which the first may have been lost as
/// the settings permit. Only a final read tells that from a reordering.
fn may_follow_from_permitted_loss(guarantees: &Guarantees, finding: &Finding) -> bool {
    finding.scope == Scope::Unconfirmed
        && finding.anomaly.has(Property::FollowsDivergence)
        && guarantees.permits(Anomaly::LostWrite, Scope::Any).is_some()
}

fn permits(guarantees: Option<&Guarantees>, finding: &Finding) -> bool {
    guarantees
        .is_some_and(|guarantees| guarantees.permits(finding.anomaly, finding.scope).is_some())
}
