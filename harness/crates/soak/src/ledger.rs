//! The running totals of a soak, in bounded memory. They can be rebuilt from `runs.jsonl` alone.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use plimsoll_checkers::Validity;
use plimsoll_console::numbers::sum_measured;
use plimsoll_report::{ChangedTimers, Outcome};
use serde::{Deserialize, Serialize};

use super::batch::unbatch;
use super::coverage::Coverage;
use super::findings::{FindingGroup, FindingGroups, Standing};
use super::generate::SearchState;
use super::losses::LossTally;
use super::record::{CanaryRun, Record, TriageRecord};
use super::series::Series;
use super::soak_run::SoakRun;
use super::suite::Suite;
use plimsoll_driver::{RunNumbers, Shard};

/// The number of recent violations, and of inconclusive runs, that are kept for the summary.
const RECENT_MAX: usize = 200;

/// The number of runs by their validity.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Outcomes {
    pub runs: u64,
    /// Includes the runs with permitted losses.
    pub valid: u64,
    pub permitted_losses: u64,
    pub invalid: u64,
    /// The runs whose violations are all known.
    pub known: u64,
    pub unknown: u64,
    pub harness_failures: u64,
}

impl Outcomes {
    fn add(&mut self, record: &SoakRun) {
        self.runs += 1;
        self.permitted_losses += u64::from(record.has_permitted_loss());
        match record.valid {
            Some(Validity::Valid) => self.valid += 1,
            Some(Validity::Invalid) if record.is_known => self.known += 1,
            Some(Validity::Invalid) => self.invalid += 1,
            Some(Validity::Unknown) => self.unknown += 1,
            None => self.harness_failures += 1,
        }
    }

    pub(crate) fn conclusive(&self) -> u64 {
        self.valid
            .saturating_add(self.invalid)
            .saturating_add(self.known)
    }

    /// Returns whether there were runs and none produced a verdict.
    pub(crate) fn only_failures(&self) -> bool {
        self.runs > 0 && self.harness_failures == self.runs
    }

    /// Returns whether there were runs and none was conclusive.
    pub(crate) fn are_inconclusive(&self) -> bool {
        self.runs > 0 && self.conclusive() == 0
    }
}

/// The runs of a configuration, or of all configurations. It is serialized into `summary.json`.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct ConfigurationTally {
    pub name: String,
    #[serde(flatten)]
    pub outcomes: Outcomes,
    /// The number of runs with each result.
    pub results: BTreeMap<Outcome, u64>,
    attempted: Option<u64>,
    pub acked: Option<u64>,
    pub lost_acked: Option<u64>,
    /// The share of acknowledged writes that were lost, over the runs that measured loss.
    lost_share: Option<f64>,
    pub faults: Option<u64>,
    pub writes_unavailable_ms_max: Option<u64>,
    pub changed_timers: ChangedTimers,
    /// Acknowledged writes of the runs that measured loss.
    #[serde(skip)]
    pub acked_verified: u64,
    #[serde(skip)]
    pub wall_ms: u64,
    /// Wall-clock time of the runs that passed.
    #[serde(skip)]
    pub passed_wall_ms: u64,
}

impl ConfigurationTally {
    fn new(name: &str) -> ConfigurationTally {
        ConfigurationTally {
            name: name.to_owned(),
            ..ConfigurationTally::default()
        }
    }

    fn add(&mut self, record: &SoakRun) {
        self.outcomes.add(record);
        *self.results.entry(record.result).or_default() += 1;
        self.attempted = sum_measured([self.attempted, record.totals.attempted]);
        self.acked = sum_measured([self.acked, record.totals.acked]);
        self.lost_acked = sum_measured([self.lost_acked, record.totals.lost_acked]);
        self.faults = sum_measured([self.faults, record.totals.faults]);
        self.writes_unavailable_ms_max = self
            .writes_unavailable_ms_max
            .max(record.totals.unavailable_ms);
        self.changed_timers = ChangedTimers::union([&self.changed_timers, &record.changed_timers]);
        if let (Some(acked), Some(_)) = (record.totals.acked, record.totals.lost_acked) {
            self.acked_verified += acked;
        }
        if let Some(lost) = self.lost_acked
            && self.acked_verified > 0
        {
            self.lost_share = Some(lost as f64 / self.acked_verified as f64);
        }
        self.wall_ms += record.wall_ms;
        if record.is_valid() {
            self.passed_wall_ms += record.wall_ms;
        }
    }
}

/// One canary's rounds.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct CanaryTally {
    pub bug: String,
    pub caught: u64,
    pub missed: u64,
    /// Runs that produced a verdict, over all rounds.
    pub runs: u64,
    /// The most runs that any round needed to catch the bug.
    pub runs_to_catch_max: u64,
    pub runs_allowed: u32,
}

/// The numbers of runs in an unfinished canary round.
#[derive(Clone, Copy, Debug, Default)]
struct Round {
    with_verdict: u32,
    attempts: u32,
}

/// The time of a soak's jobs, and the part of it inside the scenarios of the search.
#[derive(Clone, Copy)]
pub(crate) struct SearchTime {
    pub in_scenarios_ms: u64,
    pub total_ms: u64,
}

/// The results so far, and the runs and canary rounds in progress.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ledger {
    pub configurations: Vec<ConfigurationTally>,
    /// The sum of `configurations`.
    pub total: ConfigurationTally,
    /// The outcomes of the runs that are not tiny.
    pub long_runs: Outcomes,
    pub canaries: Vec<CanaryTally>,
    pub violations: VecDeque<SoakRun>,
    pub violations_count: u64,
    /// How many of `violations_count` would have had no violation without `--strict`.
    pub strict_violations_count: u64,
    /// The losses of the runs without a violation.
    pub permitted_losses: LossTally,
    /// The most severe result among the runs with a violation that has no signature, and so no finding.
    worst_unnamed_violation: Option<Outcome>,
    /// Recent runs that were inconclusive, or in which the harness failed.
    pub inconclusive: VecDeque<SoakRun>,
    /// The runs that the machine may have been too busy for.
    pub overloaded_runs: u64,
    /// The names and versions of the systems that the runs tested.
    pub systems: BTreeSet<String>,
    /// The names and versions of the client libraries that the runs tested.
    pub libraries: BTreeSet<String>,
    pub soak_rss_kib: Series,
    pub run_rss_kib: Series,
    pub disk_bytes: Series,
    pub at_ms: u64,
    pub coverage: Coverage,
    pub findings: FindingGroups,
    pub search_state: SearchState,
    /// The generated scenarios that the system could not run.
    pub refused: u64,
    /// The reason for the last of them in each profile.
    pub refusals: BTreeMap<String, String>,
    /// The runs that the time budget ended early. They are in no other count.
    pub cut_short: u64,
    /// The time spent on shrinking and repeating findings, apart from those of tiny runs.
    pub triage_ms: u64,
    /// The time that the runs spent inside scenarios, if any measured it.
    scenario_ms: Option<u64>,
    /// The time of all jobs, including triage and refused runs.
    jobs_ms: u64,
    /// The records that got a run number. Canary runs and refused runs do, and a triage does not.
    pub numbered: u64,
    runs: RunNumbers,
    rounds: RunNumbers,
    /// The canary rounds that have had a run and need another.
    open: BTreeMap<u64, Round>,
}

impl Ledger {
    /// Creates an empty ledger that hands out only the runs and rounds of `shard`.
    pub(crate) fn new(suite: &Suite, shard: Shard) -> Ledger {
        let configurations = suite
            .configurations
            .iter()
            .map(|configuration| ConfigurationTally::new(&configuration.name));
        let canaries = suite.canaries.iter().map(|canary| CanaryTally {
            bug: canary.bug.clone(),
            runs_allowed: canary.runs,
            ..CanaryTally::default()
        });
        Ledger {
            configurations: configurations.collect(),
            total: ConfigurationTally::new("all"),
            canaries: canaries.collect(),
            runs: RunNumbers::new(shard),
            rounds: RunNumbers::new(shard),
            ..Ledger::default()
        }
    }

    /// Adds a line of the log.
    pub(crate) fn add(&mut self, record: &Record) {
        match record {
            Record::Run(run) => self.add_run(run),
            Record::Canary(line) => self.add_any_run(&line.run, Some(&line.canary)),
            Record::Batch(line) => unbatch(line).iter().for_each(|run| self.add_run(run)),
            Record::Triage(line) => self.add_triage(line),
        }
    }

    /// Adds a run that is not a canary.
    pub(crate) fn add_run(&mut self, run: &SoakRun) {
        self.add_any_run(run, None);
    }

    pub(crate) fn add_triage(&mut self, line: &TriageRecord) {
        self.add_time(line.wall_ms, line.at_ms);
        if !line.triage.is_tiny {
            self.triage_ms += line.wall_ms;
        }
        self.findings.add_triage(line);
    }

    fn add_time(&mut self, wall_ms: u64, at_ms: u64) {
        self.jobs_ms += wall_ms;
        self.at_ms = self.at_ms.max(at_ms);
    }

    fn add_any_run(&mut self, record: &SoakRun, canary: Option<&CanaryRun>) {
        self.add_time(record.wall_ms, record.at_ms);
        self.numbered += 1;
        self.search_state.learn(record);
        if record.is_refused() {
            self.refused += 1;
            self.refusals
                .insert(record.configuration.clone(), record.problem().to_owned());
            self.runs.release(record.run);
            return;
        }
        if record.is_cut_short() {
            self.cut_short += 1;
            return match canary {
                Some(_) => self.rounds.release(record.run),
                None => self.runs.release(record.run),
            };
        }
        self.soak_rss_kib.add(record.soak_rss_kib);
        // A run that was simulated in memory has no process to measure.
        if record.run_rss_kib > 0 {
            self.run_rss_kib.add(record.run_rss_kib);
        }
        self.disk_bytes.add(record.disk_bytes);
        match canary {
            Some(canary_run) => self.add_canary_run(record, canary_run),
            None => self.add_completed_run(record),
        }
    }

    /// Returns the most severe result among the violations that fail the soak.
    pub(crate) fn worst_violation(&self) -> Option<Outcome> {
        let confirmed = self.findings.with_standing(Standing::Confirmed);
        confirmed
            .map(FindingGroup::outcome)
            .chain(self.worst_unnamed_violation)
            .min()
    }

    /// Returns whether a violation fails the soak.
    pub(crate) fn has_failed(&self) -> bool {
        self.worst_violation().is_some()
    }

    /// Returns how the time of all jobs was spent, if any run measured its scenario.
    pub(crate) fn search_time(&self) -> Option<SearchTime> {
        Some(SearchTime {
            in_scenarios_ms: self.scenario_ms?,
            total_ms: self.jobs_ms.max(1),
        })
    }

    fn add_completed_run(&mut self, record: &SoakRun) {
        self.runs.complete(record.run);
        self.coverage.add(record);
        self.findings.add_run(record);
        if let Some(ms) = record.scenario_ms {
            *self.scenario_ms.get_or_insert(0) += ms;
        }
        self.add_to_configuration(record);
        self.overloaded_runs += u64::from(record.suspects_overload);
        if !record.system.is_empty() {
            self.systems.insert(record.system.clone());
        }
        self.libraries.extend(record.library.clone());
        if record.has_new_violation() {
            self.add_violation(record);
        } else if !record.is_conclusive() {
            push_recent(&mut self.inconclusive, record);
        } else if record.has_permitted_loss()
            && let Some(loss) = &record.permitted_loss
        {
            self.permitted_losses.add(loss);
        }
    }

    fn add_violation(&mut self, record: &SoakRun) {
        self.violations_count += 1;
        self.strict_violations_count += u64::from(record.fails_only_strict);
        if record.signatures.is_empty() {
            let worst = self.worst_unnamed_violation.get_or_insert(record.result);
            *worst = record.result.min(*worst);
        }
        if !record.is_repetition {
            push_recent(&mut self.violations, record);
        }
    }

    fn add_to_configuration(&mut self, record: &SoakRun) {
        let is_own = |tally: &ConfigurationTally| tally.name == record.configuration;
        let is_generated = !record.part_labels.is_empty();
        if is_generated && !self.configurations.iter().any(is_own) {
            // The configurations of generated runs are their profiles, which replace the suite's placeholder.
            self.configurations.retain(|tally| tally.outcomes.runs > 0);
            self.configurations
                .push(ConfigurationTally::new(&record.configuration));
        }
        if let Some(tally) = self.configurations.iter_mut().find(|tally| is_own(tally)) {
            tally.add(record);
            self.total.add(record);
            if !record.is_tiny {
                self.long_runs.add(record);
            }
        }
    }

    /// Iterates over the configurations that have had a run.
    pub(crate) fn started(&self) -> impl Iterator<Item = &ConfigurationTally> {
        self.configurations
            .iter()
            .filter(|tally| tally.outcomes.runs > 0)
    }

    fn add_canary_run(&mut self, record: &SoakRun, canary_run: &CanaryRun) {
        // An unfinished round becomes available again for its next run.
        self.rounds.release(canary_run.round);
        let round = self.open.entry(canary_run.round).or_default();
        round.attempts += 1;
        round.with_verdict += u32::from(record.has_verdict());
        let Round {
            with_verdict,
            attempts,
        } = *round;
        let Some(tally) = self
            .canaries
            .iter_mut()
            .find(|tally| tally.bug == canary_run.bug)
        else {
            return;
        };
        tally.runs += u64::from(record.has_verdict());
        // Harness failures do not use up runs, but they must not prolong the round forever.
        let is_exhausted = with_verdict >= canary_run.runs_max
            || attempts >= canary_run.runs_max.saturating_mul(2);
        if canary_run.caught {
            tally.caught += 1;
            tally.runs_to_catch_max = tally.runs_to_catch_max.max(u64::from(with_verdict));
        } else if is_exhausted {
            tally.missed += 1;
        } else {
            return;
        }
        self.open.remove(&canary_run.round);
        self.rounds.complete(canary_run.round);
    }

    /// Claims the first run that is neither completed nor in progress.
    pub(crate) fn take_run(&mut self) -> u64 {
        self.runs.claim()
    }

    /// Claims the first available canary round for one run, if its index is less than `due`.
    pub(crate) fn take_round(&mut self, due: u64) -> Option<u64> {
        (self.rounds.first_free() < due).then(|| self.rounds.claim())
    }

    pub(crate) fn runs_made(&self, round: u64) -> u32 {
        self.open.get(&round).map_or(0, |round| round.attempts)
    }

    /// Returns the run that [`Self::take_run`] would claim.
    pub(crate) fn next_run(&self) -> u64 {
        self.runs.first_free()
    }

    /// Returns those of `profiles` that have had no run.
    pub(crate) fn without_runs<'t>(&self, profiles: &'t [String]) -> Vec<&'t str> {
        let has_no_run = |profile: &&str| {
            self.configurations
                .iter()
                .all(|tally| tally.name != *profile)
        };
        profiles
            .iter()
            .map(String::as_str)
            .filter(has_no_run)
            .collect()
    }

    /// Returns whether any canary round ended without detecting its bug.
    pub(crate) fn missed_canary(&self) -> bool {
        self.canaries.iter().any(|canary| canary.missed > 0)
    }
}

fn push_recent(latest: &mut VecDeque<SoakRun>, record: &SoakRun) {
    if latest.len() == RECENT_MAX {
        latest.pop_front();
    }
    latest.push_back(SoakRun {
        plan: None,
        evidence: None,
        ..record.clone()
    });
}

#[cfg(test)]
mod tests {
    use super::super::soak_run::tests::passed;
    use super::*;
    use crate::soak_run::tests::Ending;

    fn suite() -> Suite {
        let text = "[[soak.run]]\nname='a'\n[[soak.canary]]\nbug='ignores-deposition'\nanomalies='two-leaders'\n\
                    runs=2\n";
        Suite::parse("mine", text).expect("valid input")
    }

    fn canary_run(round: u64, number: u32, caught: bool, ending: Ending) -> Record {
        let canary = CanaryRun {
            bug: "ignores-deposition".to_owned(),
            round,
            number,
            runs_max: 2,
            caught,
        };
        let run = SoakRun {
            summary: ending.summary(),
            ..passed(round, "canary")
        };
        Record::of_run(run, Some(canary))
    }

    #[test]
    fn a_resumed_soak_repeats_its_unfinished_runs_first() {
        let mut ledger = Ledger::new(&suite(), Shard::WHOLE);
        for run in [0, 1, 3] {
            ledger.add_run(&passed(run, "a"));
        }
        assert_eq!(
            [ledger.take_run(), ledger.take_run(), ledger.take_run()],
            [2, 4, 5]
        );
        ledger.add_run(&passed(2, "a"));
        assert_eq!(ledger.take_run(), 6);
        assert_eq!(ledger.total.outcomes.runs, 4);
    }

    #[test]
    fn shards_divide_all_runs_and_rounds() {
        let mut runs = Vec::new();
        for number in 1..=3 {
            let mut ledger = Ledger::new(&suite(), Shard { number, count: 3 });
            ledger.add_run(&passed(number - 1, "a"));
            assert_eq!(ledger.next_run(), number + 2);
            runs.extend([number - 1, ledger.take_run(), ledger.take_run()]);
            let rounds = [ledger.take_round(3), ledger.take_round(3)];
            assert_eq!(rounds, [Some(number - 1), None]);
        }
        runs.sort_unstable();
        assert_eq!(runs, (0..9).collect::<Vec<u64>>());
    }

    #[test]
    fn a_canary_is_missed_when_its_runs_are_used_up() {
        let mut ledger = Ledger::new(&suite(), Shard::WHOLE);
        assert_eq!(ledger.take_round(1), Some(0));
        assert_eq!(ledger.take_round(1), None);
        ledger.add(&canary_run(0, 1, false, Ending::Valid));
        assert!(!ledger.missed_canary() && ledger.take_round(1) == Some(0));
        ledger.add(&canary_run(0, 2, true, Ending::Invalid));
        assert!(!ledger.missed_canary() && ledger.take_round(1).is_none());
        assert_eq!(
            (
                ledger.canaries[0].caught,
                ledger.canaries[0].runs_to_catch_max
            ),
            (1, 2)
        );
        ledger.add(&canary_run(1, 1, false, Ending::Valid));
        ledger.add(&canary_run(1, 2, false, Ending::Valid));
        assert!(ledger.missed_canary());
        assert_eq!(
            (ledger.total.outcomes.runs, ledger.violations_count),
            (0, 0)
        );
    }

    #[test]
    fn harness_failures_extend_a_round_up_to_a_limit() {
        let mut ledger = Ledger::new(&suite(), Shard::WHOLE);
        for nth in 1..=3 {
            ledger.add(&canary_run(0, nth, false, Ending::HarnessFailure));
            assert!(!ledger.missed_canary());
        }
        ledger.add(&canary_run(0, 4, false, Ending::HarnessFailure));
        assert!(ledger.missed_canary());
        assert_eq!(ledger.canaries[0].runs, 0);
    }

    #[test]
    fn counts_all_violations_but_keeps_only_recent_ones() {
        let mut ledger = Ledger::new(&suite(), Shard::WHOLE);
        for run in 0..1000 {
            let ending = Ending::Invalid;
            ledger.add_run(&SoakRun {
                summary: ending.summary(),
                ..passed(run, "a")
            });
        }
        assert_eq!(ledger.violations.len(), RECENT_MAX);
        assert_eq!(ledger.violations_count, 1000);
        assert_eq!(ledger.violations.back().map(|record| record.run), Some(999));
        assert_eq!(
            ledger.violations.back().map(|record| record.nth),
            Some(1000)
        );
    }
}
