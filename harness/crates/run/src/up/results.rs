//! Answers a check, which covers all runs since the last reset, and all topics or some.
//!
//! The report of a run always covers every topic, because only that run has the cause of a loss. A check
//! of some topics applies the same checker to their part of the history, with their own guarantees.

use std::collections::BTreeSet;

use anyhow::bail;
use plimsoll_checkers::history::events::{Unchecked, topic_of};
use plimsoll_checkers::history::{Header, History, HistoryError, Observation, Op};
use plimsoll_checkers::{
    AnyVerdict, Checker, Conclusion, FaultRequests, LogChecker, LogVerdict, LostRecord, NotTested,
    Permitted, Reason, Timeline, Validity,
};
use plimsoll_console::Screen;
use plimsoll_report::{Effect, Outcome, RunMeta, RunReport};
use serde_json::{Value, json};

use super::protocol::{self, Ending};
use crate::context::Run;
use crate::guarantees::guarantees;
use crate::report_settings::{settings, settings_changed};

/// The topics of a check. It covers all of them if it names none.
#[derive(Clone, Default)]
pub struct Scope(pub BTreeSet<String>);

impl Scope {
    pub fn has_topic(&self, topic: &str) -> bool {
        self.0.is_empty() || self.0.contains(topic)
    }

    /// An empty `key` concerns every topic.
    pub fn has_partition(&self, key: &str) -> bool {
        key.is_empty() || self.has_topic(topic_of(key))
    }

    /// Returns `history` without the records of other topics, and with the settings of `run`.
    fn limit(&self, history: &History, run: Run<'_>) -> Result<History, HistoryError> {
        let is_kept = |op: &&Op| {
            let sent = op.value.sends().iter().map(|send| &send.key);
            let mut keys = sent.chain(op.reads.iter().map(|(key, _)| key));
            let unchecked = Unchecked::from_op(op).and_then(|unchecked| unchecked.key);
            keys.all(|key| self.has_partition(key))
                && unchecked.is_none_or(|key| self.has_partition(&key))
        };
        let ops = history.ops().iter().filter(is_kept).cloned().collect();
        let header = history.header().cloned().map(|header| Header {
            guarantees: guarantees(run),
            settings: settings(run),
            settings_changed: settings_changed(run),
            ..header
        });
        History::new(header, ops)
    }
}

/// What one run found that a later run cannot find again.
struct RunFindings {
    lost: Vec<LostRecord>,
    /// The number of missing records with `acks=0`, including those of earlier runs.
    missing: u64,
    /// The partitions with a violation.
    violated: BTreeSet<String>,
    outcome: Outcome,
    summary: String,
}

impl RunFindings {
    fn new(report: &RunReport<'_>) -> anyhow::Result<Self> {
        let verdict = log_verdict(report)?;
        let (lost, causes) = (&verdict.measures.lost, &verdict.measures.causes);
        let findings = verdict
            .findings
            .iter()
            .filter(|finding| finding.is_violation());
        // The findings list only the first lost records, so the partitions with a forbidden loss
        // are taken from the full list.
        let losses = lost
            .iter()
            .filter(|record| causes[record.cause].permitted == Permitted::No);
        let keys = findings.map(|finding| &finding.key);
        // The run's command starts the cluster, but does not repeat the caller's test.
        let summary = report.terminal_with_replay(Screen::PLAIN, None);
        Ok(Self {
            lost: lost.clone(),
            missing: verdict.measures.missing_unacknowledged,
            violated: keys
                .chain(losses.map(|record| &record.key))
                .cloned()
                .collect(),
            outcome: report.outcome(),
            summary: summary.trim_end().to_owned(),
        })
    }

    /// Adds the violations that only the stronger guarantees of some topics reveal.
    fn add_violations(&mut self, of_scope: Self) {
        if !of_scope.violated.is_subset(&self.violated) {
            self.violated.extend(of_scope.violated);
            self.outcome = of_scope.outcome;
            self.summary = of_scope.summary;
        }
    }

    fn lost_in<'a>(&'a self, scope: &'a Scope) -> impl Iterator<Item = &'a LostRecord> {
        self.lost
            .iter()
            .filter(|record| scope.has_partition(&record.key))
    }

    fn has_violation_in(&self, scope: &Scope) -> bool {
        self.violated.iter().any(|key| scope.has_partition(key))
    }

    /// Returns what a run with a violation or a loss in `scope` means for a later check.
    fn outcome_in(&self, scope: &Scope) -> Outcome {
        if self.has_violation_in(scope) {
            Outcome::Forbidden(self.outcome.effect().unwrap_or(Effect::Loss))
        } else {
            Outcome::Permitted(Effect::Loss)
        }
    }
}

pub fn log_verdict<'r>(report: &'r RunReport<'_>) -> anyhow::Result<&'r LogVerdict> {
    match report.verdict() {
        AnyVerdict::Log(verdict) => Ok(verdict),
        _ => bail!("the history was not checked as a log"),
    }
}

/// The findings and faults of the runs since the last reset.
#[derive(Default)]
pub struct Results {
    earlier: Vec<RunFindings>,
    faults: Vec<FaultRequests>,
    /// The partitions that clients have written to, even if they are deleted now.
    written: BTreeSet<String>,
}

impl Results {
    /// Returns whether one of the runs had a fault.
    pub fn has_faults(&self) -> bool {
        !self.faults.is_empty()
    }

    /// Adds the run of `report`, and returns the verdict and the response for `scope`, whose
    /// settings are those of `run`.
    pub fn add(
        &mut self,
        history: &History,
        report: &RunReport<'_>,
        (scope, ending): (&Scope, Ending),
        run: Run<'_>,
    ) -> anyhow::Result<(Validity, Value)> {
        let mut findings = RunFindings::new(report)?;
        let faults = FaultRequests::measure(history, report.timeline());
        let timeline = protocol::timeline(&faults, &|topic| scope.has_topic(topic));
        self.faults.extend(faults);
        let sends = history.ops().iter().flat_map(|op| op.value.sends());
        self.written.extend(sends.map(|send| send.key.clone()));
        let (valid, mut response) = if scope.0.is_empty() {
            self.answer(history, report, scope)?
        } else {
            let history = scope.limit(history, run)?;
            let verdict = LogChecker::default().check(&history, &Timeline::new(&history))?;
            let meta = RunMeta::from_history(&history, "");
            let report = RunReport::new(&history, verdict, meta);
            findings.add_violations(RunFindings::new(&report)?);
            self.answer(&history, &report, scope)?
        };
        let mut warnings = Vec::new();
        match (ending, self.unreported(&findings, scope, ending)) {
            (Ending::Reset { .. }, unchecked) => response["unchecked"] = unchecked.into(),
            (_, left_out) => warnings.extend(left_out),
        }
        // Warn about faults that tested nothing only after a check that passes, or at a reset if
        // there were faults since the last check. Any other check already reports a problem.
        let warns_of_idle_faults = match ending {
            Ending::Reset { .. } => !timeline.is_empty(),
            Ending::Check | Ending::Close => valid == Validity::Valid,
        };
        if warns_of_idle_faults && findings.lost.is_empty() {
            warnings.extend(self.idle_faults(scope));
        }
        if ending == Ending::Check && valid == Validity::Valid {
            warnings.extend(self.erased(scope));
        }
        response["warnings"] = warnings.into();
        response["timeline"] = timeline.into();
        response["partitions"] = json!(self.written);
        self.earlier.push(findings);
        Ok((valid, response))
    }

    /// Returns a warning if none of the faults tested a topic in `scope`.
    fn idle_faults(&self, scope: &Scope) -> Option<String> {
        FaultRequests::none_tested(&self.faults, &|topic| scope.has_topic(topic))
            .map(|sentence| format!("{sentence}."))
    }

    /// Warns if the deletion of a topic hid what a fault did to it.
    fn erased(&self, scope: &Scope) -> Option<String> {
        let mut faults = self.faults.iter();
        let erased = faults.find_map(|fault| fault.erased(&|topic| scope.has_topic(topic)))?;
        Some(format!("{erased}."))
    }

    /// Describes the new `findings` that the caller has not asked about: any at a reset, and at a check
    /// the violations in other topics.
    fn unreported(&self, findings: &RunFindings, scope: &Scope, ending: Ending) -> Option<String> {
        let is_new = |key: &&String| self.earlier.iter().all(|run| !run.violated.contains(*key));
        let mut violated = findings.violated.iter().filter(is_new);
        let problem = if let Ending::Reset { .. } = ending {
            let known_missing = self.earlier.last().map_or(0, |run| run.missing);
            let has_loss = !findings.lost.is_empty() || findings.missing > known_missing;
            if !has_loss && violated.next().is_none() {
                return None;
            }
            "no check covered this result; end the test with one".to_owned()
        } else {
            let key = violated.find(|key| !scope.has_partition(key))?;
            format!("the check leaves out {key}, which has a violation")
        };
        Some(format!("{problem}:\n{}", findings.summary))
    }

    fn answer(
        &self,
        history: &History,
        report: &RunReport<'_>,
        scope: &Scope,
    ) -> anyhow::Result<(Validity, Value)> {
        let (verdict, current) = (log_verdict(report)?, RunFindings::new(report)?);
        let earlier = Vec::from_iter(
            (self.earlier.iter())
                .filter(|run| run.has_violation_in(scope) || run.lost_in(scope).next().is_some()),
        );
        let has_violation = verdict.valid() == Validity::Invalid
            || earlier.iter().any(|run| run.has_violation_in(scope));
        let mut lost = Vec::from_iter(earlier.iter().flat_map(|run| run.lost_in(scope)));
        let mut not_tested = unwritten_topics(history, scope, &lost);
        match verdict.reason() {
            Some(reason) if not_tested.is_empty() => not_tested.push(Reason::quoted(reason).into()),
            Some(_) => {}
            None => not_tested.extend(FaultRequests::not_tested(&self.faults, &|topic| {
                scope.has_topic(topic)
            })),
        }
        let conclusion = Conclusion::of_run(has_violation, not_tested);
        let outcomes = earlier.iter().map(|run| run.outcome_in(scope));
        let outcome = Outcome::conclude(conclusion.valid, true, outcomes.chain([current.outcome]));

        let reason = conclusion.reason();
        let label = |run: &&RunFindings| format!("From an earlier check:\n{}", run.summary);
        let mut summary = Vec::from_iter(earlier.iter().map(label));
        // If the result comes from an earlier run or from another reason, the summary of this run
        // would contradict it. It is then shown only if this run has a loss or a violation.
        let stands_alone = reason.as_deref() == verdict.reason() && earlier.is_empty();
        let has_loss = !current.lost.is_empty() || current.missing > 0;
        if stands_alone || has_loss || verdict.valid() == Validity::Invalid {
            summary.push(current.summary.clone());
        }
        if !stands_alone {
            let label = Outcome::Inconclusive.to_string().to_uppercase();
            summary.splice(..0, reason.map(|reason| format!("{label}: {reason}.")));
        }
        let acknowledged = verdict.measures.acked + lost.len() as u64;
        lost.extend(&current.lost);
        let response = json!({
            "result": outcome,
            "verdict": protocol::verdict_name(conclusion.valid),
            "acknowledged": acknowledged,
            "duplicated": verdict.totals.duplicates,
            "lost": Vec::from_iter(lost.into_iter().filter_map(protocol::lost_record)),
            "missing": verdict.measures.missing_unacknowledged,
            "summary": summary.join("\n\n"),
        });
        Ok((conclusion.valid, response))
    }
}

/// Reports each topic that a check names as not tested, if it has no record in `history` or among those
/// that were `lost` in earlier runs.
fn unwritten_topics(history: &History, scope: &Scope, lost: &[&LostRecord]) -> Vec<NotTested> {
    let sends = history.ops().iter().flat_map(|op| op.value.sends());
    let keys = sends
        .map(|send| &send.key)
        .chain(lost.iter().map(|record| &record.key));
    let written = BTreeSet::from_iter(keys.map(|key| topic_of(key)));
    let unwritten = scope
        .0
        .iter()
        .filter(|topic| !written.contains(topic.as_str()));
    let not_tested = |name: &String| Reason::UnwrittenTopic { name: name.clone() }.into();
    unwritten.map(not_tested).collect()
}
