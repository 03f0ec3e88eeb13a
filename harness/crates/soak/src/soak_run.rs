//! What a soak keeps of one run: its summary, and its place in the search.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use plimsoll_checkers::history::member::RebalanceProtocol;
use plimsoll_console::text::{join, text_if};
use plimsoll_report::{ChangedTimers, Outcome, RunSummary};
use plimsoll_run::simulated::SimulatedRun;
use plimsoll_run::{InjectedFaults, Situation};
use serde::{Deserialize, Deserializer, Serialize};

use super::broker_log::LineKind;
use super::combination::RequestFaults;
use super::evidence::{Evidence, Known};
use super::losses::LossSummary;
use super::plan::Plan;
use super::signature::Signature;

const OVERLOAD: &str = "a leader was lost although no fault was injected, so the machine may be too busy for this cluster";

/// The place of a violation in a scenario, as indices of steps. `None` is unknown, or after the last.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViolationSteps {
    /// The step at the time of the violation, such as when a lost record was acknowledged.
    pub suspect: Option<usize>,
    /// The step at the last event that proves it. No later fault can have caused it.
    pub proven: Option<usize>,
}

/// One run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SoakRun {
    /// The number by which reports identify the run, starting at 1.
    pub nth: u64,
    /// The run's index in the run order, or the canary's round.
    pub run: u64,
    /// The configuration's name, or the canary's.
    pub configuration: String,
    pub seed: u64,
    /// What the run found. Its fields are reachable through `Deref`.
    #[serde(flatten)]
    pub summary: RunSummary,
    /// Whether it has violations, and each of its bugs is known.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_known: bool,
    /// Whether the run stalled in the way that a machine without enough CPU makes it stall.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspects_overload: bool,
    /// The kinds of fault or the options because of which the run is inconclusive, if they are known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub culprits: Vec<String>,
    /// Whether the run would have had no violation without `--strict`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fails_only_strict: bool,
    /// Present if a log lost records in a way that its settings permit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub permitted_loss: Option<LossSummary>,
    /// Whether each requested kind of random fault was injected.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub fault_kinds: BTreeMap<String, bool>,
    /// Which request faults of its scenario met a request.
    #[serde(default, skip_serializing_if = "RequestFaults::is_empty")]
    pub request_faults: RequestFaults,
    #[serde(default, skip_serializing_if = "ChangedTimers::is_empty")]
    pub changed_timers: ChangedTimers,
    pub wall_ms: u64,
    /// Peak resident set size of the run's largest process.
    pub run_rss_kib: u64,
    pub soak_rss_kib: u64,
    /// The size of the soak's directory after this run.
    pub disk_bytes: u64,
    /// The soak's total running time, including the time before any resume.
    pub at_ms: u64,
    pub started_utc: String,
    /// The run directory relative to the soak's, if it was kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dir: Option<String>,
    pub replay: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub workload: String,
    /// The rebalance protocol, if the workload is a group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rebalance: Option<RebalanceProtocol>,
    /// The name and version of the system. Empty if the run has no verdict.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub system: String,
    /// The name and version of the client library, if the run had one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub library: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub situations: BTreeSet<Situation>,
    /// The names of the run's violations or stalls, the most serious first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub signatures: Vec<Signature>,
    /// The name of the bug of the track record that a signature matches.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub recognized: BTreeMap<Signature, String>,
    /// The directories in `bugs` whose bug has a signature, although a new bug can have it too.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub candidates: BTreeMap<Signature, Vec<String>>,
    /// The signatures for which the client library was seen to be at fault.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub library_signatures: BTreeSet<Signature>,
    /// The signatures that do not fail the soak, each with the reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub known: BTreeMap<Signature, Known>,
    /// The signatures of bugs that an earlier soak has confirmed.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub confirmed_earlier: BTreeSet<Signature>,
    /// The faults that happened. Only a run with signatures is logged with them.
    #[serde(default, skip_serializing_if = "InjectedFaults::is_empty")]
    pub injected: InjectedFaults,
    /// Whether a run with signatures was simulated, so that its seed repeats it exactly.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_simulated: bool,
    /// Whether its findings had already had so many runs that this one is only counted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_repetition: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub evidence: Option<Evidence>,
    /// The kinds of line that the brokers of a healthy run logged. Only the new ones are stored.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub usual_lines: BTreeSet<LineKind>,
    /// Where in the scenario the first violation of each signature occurred.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub violation_steps: BTreeMap<Signature, ViolationSteps>,
    /// The time from the scenario's first action until the cluster had recovered from its last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scenario_ms: Option<u64>,
    /// Whether the run shared its broker with others.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_tiny: bool,
    /// The labels of a generated scenario's parts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub part_labels: Vec<String>,
    /// Its settings and kinds of fault.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<String>,
    /// The whole scenario, if it is new to the corpus or has the first run of a finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "readable_plan")]
    pub plan: Option<Plan>,
}

impl Deref for SoakRun {
    type Target = RunSummary;

    fn deref(&self) -> &RunSummary {
        &self.summary
    }
}

impl SoakRun {
    /// Returns the record of a run that was simulated in memory.
    pub(crate) fn from_simulation(run: SimulatedRun) -> Self {
        let guarantees = run.guarantees.as_ref();
        Self {
            summary: run.summary,
            permitted_loss: guarantees
                .and_then(|guarantees| LossSummary::new(&run.causes, guarantees)),
            system: run.system,
            situations: run.situations,
            fault_kinds: run.fault_kinds,
            injected: run.injected,
            ..Self::default()
        }
    }

    /// Notes that the time budget has ended the run early. A violation or a stall that it saw still counts.
    pub(crate) fn cut_short(&mut self) {
        let has_stalled = self.is_inconclusive() && !self.signatures.is_empty();
        if self.is_invalid() || has_stalled {
            return;
        }
        if self.has_verdict() {
            self.summary.reason = None;
        }
        self.summary.valid = None;
        self.summary.result = Outcome::Incomplete;
        self.summary.not_tested = None;
        self.signatures.clear();
        self.evidence = None;
    }

    /// Returns whether the time budget ended the run before it had found anything. A resumed soak repeats it.
    pub(crate) fn is_cut_short(&self) -> bool {
        !self.has_verdict() && self.result == Outcome::Incomplete
    }

    /// Returns whether the system or the client cannot run this generated scenario. Another takes its place.
    pub(crate) fn is_refused(&self) -> bool {
        !self.is_applicable()
    }

    /// Returns whether the run has a violation that is not known.
    pub(crate) fn has_new_violation(&self) -> bool {
        self.is_invalid() && !self.is_known
    }

    /// Returns the main violation, or else why the run is not conclusive. It is empty if the run passed.
    pub(crate) fn problem(&self) -> &str {
        let finding = self.finding.as_deref().filter(|_| self.is_invalid());
        finding.or(self.reason.as_deref()).unwrap_or_default()
    }

    /// Returns all that is known about why the run did not pass.
    pub(crate) fn full_reason(&self) -> String {
        let others = self.violations.values().sum::<u64>().saturating_sub(1);
        let others = text_if(others > 0, format!("(and {others} more)"));
        let overload = text_if(self.suspects_overload, OVERLOAD);
        join([join([self.problem(), &others], " "), overload], "; ")
    }

    /// Returns only the first reason why the run is not conclusive.
    pub(crate) fn main_reason(&self) -> &str {
        match &self.not_tested {
            Some(untested) => &untested.missing,
            None => first_line(self.problem()),
        }
    }

    /// Adds the run's kinds of fault to those of other runs.
    pub(crate) fn add_fault_kinds(&self, kinds: &mut BTreeMap<String, bool>) {
        for (kind, was_injected) in &self.fault_kinds {
            *kinds.entry(kind.clone()).or_default() |= was_injected;
        }
    }
}

/// Returns an error without the excerpts of logs that may follow its first line.
pub(crate) fn first_line(error: &str) -> &str {
    let first = error.lines().next().unwrap_or_default();
    first.trim_end_matches(':')
}

/// A run still counts if its scenario has a fault that only another program knows.
fn readable_plan<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Plan>, D::Error> {
    serde_json::Value::deserialize(deserializer).map(|json| Plan::deserialize(json).ok())
}

#[cfg(test)]
pub(super) mod tests {
    use plimsoll_checkers::{Anomaly, Reason, Totals, Validity};
    use plimsoll_report::Effect;

    use super::*;
    use crate::signature::tests::sig;

    /// The ways in which the runs of a test can end.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum Ending {
        Valid,
        PermittedLoss,
        Invalid,
        Known,
        Unknown,
        Refused,
        CutShort,
        HarnessFailure,
    }

    impl Ending {
        /// The summary of a run that ended in this way.
        pub(crate) fn summary(self) -> RunSummary {
            let (result, valid) = match self {
                Self::Valid => (Outcome::Passed, Some(Validity::Valid)),
                Self::PermittedLoss => (Outcome::Permitted(Effect::Loss), Some(Validity::Valid)),
                Self::Invalid | Self::Known => {
                    (Outcome::Forbidden(Effect::Loss), Some(Validity::Invalid))
                }
                Self::Unknown => (Outcome::Inconclusive, Some(Validity::Unknown)),
                Self::HarnessFailure => (Outcome::HarnessFailed, None),
                Self::CutShort => (Outcome::Incomplete, None),
                Self::Refused => (Outcome::NotApplicable, None),
            };
            let totals = Totals {
                attempted: Some(1000),
                acked: Some(900),
                lost_acked: Some(u64::from(self == Self::PermittedLoss)),
                faults: Some(2),
                unavailable_ms: Some(1200),
                ..Totals::default()
            };
            RunSummary {
                result,
                valid,
                totals,
                ..RunSummary::default()
            }
        }

        /// The same, after `edit` has changed its totals.
        pub(crate) fn with(self, edit: impl FnOnce(&mut Totals)) -> RunSummary {
            let mut summary = self.summary();
            edit(&mut summary.totals);
            summary
        }

        /// The same, with the violation or the reason that [`SoakRun::problem`] returns.
        pub(crate) fn because(self, problem: &str) -> RunSummary {
            let mut summary = self.summary();
            if summary.is_invalid() {
                summary.finding = Some(problem.to_owned());
            } else {
                summary.reason = Some(problem.to_owned());
            }
            summary
        }
    }

    /// A run that passed.
    pub(crate) fn passed(run: u64, configuration: &str) -> SoakRun {
        SoakRun {
            nth: run + 1,
            run,
            configuration: configuration.to_owned(),
            seed: 100 + run,
            summary: Ending::Valid.summary(),
            wall_ms: 10_000,
            run_rss_kib: 50_000,
            soak_rss_kib: 9_000,
            disk_bytes: 4096,
            at_ms: 10_000 * (run + 1),
            started_utc: "2026-01-01T00:00:00Z".to_owned(),
            replay: format!("plimsoll test --seed {}", 100 + run),
            ..SoakRun::default()
        }
    }

    /// A run with this `ending`.
    pub(crate) fn ended(ending: Ending, run: u64, configuration: &str) -> SoakRun {
        SoakRun {
            summary: ending.summary(),
            is_known: ending == Ending::Known,
            ..passed(run, configuration)
        }
    }

    #[test]
    fn a_run_that_is_cut_short_keeps_its_finding_and_never_passes() {
        use Ending::{CutShort, HarnessFailure, Invalid, PermittedLoss, Unknown, Valid};

        for (ending, signature, expected) in [
            (Valid, None, CutShort),
            (
                PermittedLoss,
                Some("permitted-loss-one-node.log.power-loss"),
                CutShort,
            ),
            (Unknown, None, CutShort),
            (HarnessFailure, None, CutShort),
            (Unknown, Some("failed-restart.log.unclassified"), Unknown),
            (Invalid, Some("lost-write.log.unclassified"), Invalid),
        ] {
            let mut record = ended(ending, 0, "a");
            record.signatures.extend(signature.map(sig));
            record.cut_short();
            let RunSummary { result, valid, .. } = expected.summary();
            assert_eq!((record.result, record.valid), (result, valid), "{ending:?}");
            assert_eq!(record.is_cut_short(), expected == CutShort);
            assert_eq!(record.signatures.is_empty(), expected == CutShort);
        }
    }

    #[test]
    fn a_violation_is_described_with_the_number_of_the_others() {
        let mut record = passed(0, "a");
        record.summary = Ending::Invalid.because("lost-write: value 5 is gone");
        record.summary.violations = [(Anomaly::LostWrite, 2)].into();
        assert_eq!(
            record.full_reason(),
            "lost-write: value 5 is gone (and 1 more)"
        );
    }

    #[test]
    fn the_main_reason_is_the_first_thing_that_was_not_tested() {
        let mut record = passed(0, "a");
        record.summary = Ending::Unknown.because("not settled; no final read");
        record.summary.not_tested = Some(Reason::quoted("not settled").into());
        assert_eq!(record.full_reason(), "not settled; no final read");
        assert_eq!(record.main_reason(), "not settled");
    }
}
