//! Decides which runs are worth making for a finding, and in which order.
//!
//! A few runs answer a maintainer's first questions: whether it recurs, whether it does on Apache Kafka
//! and the newest library, and whether it needs a fault. Shrinking takes many, so it comes last. A
//! candidate that misses is rejected, so shrinking works only on a scenario that usually hits.

use plimsoll_nemesis::schedule::script::Step;

use crate::shrink::{fault_group_alone, reduce_steps, without_faults};
use crate::soak::evidence::{Replay, Triage};

/// The runs that shrinking may spend on a scenario.
#[derive(Clone, Copy)]
pub struct Effort {
    /// The seeds that a candidate gets.
    attempts: u64,
    /// The most runs that measure a hit rate.
    runs: u64,
    /// Whether a seed repeats its run exactly, so that a rare hit is enough for shrinking.
    is_deterministic: bool,
}

impl Effort {
    pub const REAL: Self = Self {
        attempts: 1,
        runs: 3,
        is_deterministic: false,
    };
    pub const SIMULATED: Self = Self {
        attempts: 4,
        runs: 20,
        is_deterministic: true,
    };
}

/// Runs scenarios for as long as there is time.
pub trait CandidateRuns {
    /// Returns whether a run shows the finding, or `None` if it is inconclusive.
    fn hits(&self, steps: &[Step], seed: u64) -> anyhow::Result<Option<bool>>;
    /// Runs the scenario on other subjects, if a client library may be at fault.
    fn replay(&self, found: &Triage) -> anyhow::Result<Vec<Replay>>;
    /// Returns whether a run may still start.
    fn may_run(&self) -> bool;
    /// Reports that a scenario with fewer steps has hit.
    fn report(&self, steps: usize);
}

/// These methods keep what they achieved before an error.
impl Triage {
    /// Repeats the finding, replays it, and tries it without faults.
    pub fn examine(
        &mut self,
        suspect_step: Option<usize>,
        effort: Effort,
        runs: &impl CandidateRuns,
    ) -> anyhow::Result<()> {
        let mut attempts = effort.attempts + 1;
        if let Some(steps) = suspect_step.and_then(|step| fault_group_alone(&self.steps, step)) {
            self.try_candidate(&steps, effort, runs)?;
            attempts -= 1;
        }
        self.measure(attempts, runs, |triage| triage.hits > 0)?;
        self.replays = runs.replay(self)?;
        let faultless = without_faults(&self.steps);
        if !faultless.is_empty() && faultless.len() < self.steps.len() {
            let candidate = self.try_candidate(&faultless, effort, runs)?;
            if candidate.hits == 0 {
                self.misses_without_faults = candidate.runs;
            }
        }
        Ok(())
    }

    /// Measures the hit rate, and shrinks the scenario if most runs hit.
    pub fn shrink(&mut self, effort: Effort, runs: &impl CandidateRuns) -> anyhow::Result<()> {
        let is_reliable = |triage: &Self| effort.is_deterministic || 2 * triage.hits > effort.runs;
        self.measure(effort.runs.saturating_sub(self.runs), runs, is_reliable)?;
        if is_reliable(self) {
            reduce_steps(self.steps.clone(), &mut |steps| {
                Ok(self.try_candidate(steps, effort, runs)?.hits > 0)
            })?;
            self.measure(effort.runs.saturating_sub(self.runs), runs, |_| false)?;
        }
        Ok(())
    }

    /// Runs `steps`, adopts them if they hit, and returns their result.
    fn try_candidate(
        &mut self,
        steps: &[Step],
        effort: Effort,
        runs: &impl CandidateRuns,
    ) -> anyhow::Result<Self> {
        let mut candidate = Self {
            steps: steps.to_vec(),
            runs: 0,
            hits: 0,
            ..self.clone()
        };
        candidate.measure(effort.attempts, runs, |triage| triage.hits > 0)?;
        if candidate.hits > 0 {
            self.clone_from(&candidate);
            self.selection_runs = candidate.runs;
            runs.report(steps.len());
        }
        Ok(candidate)
    }

    /// Runs the scenario up to `count` times, each with a new seed, until `is_done` holds.
    fn measure(
        &mut self,
        count: u64,
        runs: &impl CandidateRuns,
        is_done: impl Fn(&Self) -> bool,
    ) -> anyhow::Result<()> {
        let first_seed = self.seed.wrapping_add(self.runs);
        for seed in (0..count).map(|offset| first_seed.wrapping_add(offset)) {
            if is_done(self) || !runs.may_run() {
                break;
            }
            let hit = runs.hits(&self.steps, seed)?;
            self.runs += u64::from(hit.is_some());
            if hit == Some(true) {
                self.hits += 1;
                self.seed = seed;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use plimsoll_spec::scenario::Scenario;

    use super::*;
    use crate::soak::evidence::HitRate;

    /// Decides the result of a run from the numbers of its steps and from its seed.
    type Bug = fn(&[&str], u64) -> Option<bool>;

    /// A system with a bug, and a log of its runs.
    struct Subject {
        bug: Bug,
        runs_max: usize,
        log: RefCell<Vec<String>>,
    }

    impl CandidateRuns for Subject {
        fn hits(&self, steps: &[Step], seed: u64) -> anyhow::Result<Option<bool>> {
            let numbers = Vec::from_iter(steps.iter().map(|step| step.number.as_str()));
            self.log.borrow_mut().push(numbers.concat());
            Ok((self.bug)(&numbers, seed))
        }
        fn replay(&self, _: &Triage) -> anyhow::Result<Vec<Replay>> {
            self.log.borrow_mut().push("replay".to_owned());
            Ok(Vec::new())
        }
        fn may_run(&self) -> bool {
            self.log.borrow().len() < self.runs_max
        }
        fn report(&self, _: usize) {}
    }

    /// Triages three fault groups of two steps, of which the last is suspected.
    fn triage(runs_max: usize, bug: Bug) -> (Triage, Vec<String>) {
        let groups =
            ["kill", "pause", "power"].map(|fault| format!("{{inject='{fault}'}}, {{heal='all'}}"));
        let text = format!("title = 't'\nsteps = [{}]", groups.join(","));
        let mut found = Triage {
            steps: Scenario::parse("t", &text).unwrap().steps,
            ..Triage::default()
        };
        let log = RefCell::default();
        let subject = Subject { bug, runs_max, log };
        found.examine(Some(5), Effort::REAL, &subject).unwrap();
        if found.hits > 0 {
            found.shrink(Effort::REAL, &subject).unwrap();
        }
        (found, subject.log.into_inner())
    }

    #[test]
    fn the_suspect_fault_group_is_replayed_and_tried_without_faults_before_it_is_shrunk() {
        let (found, log) = triage(99, |steps, _| Some(steps.contains(&"5")));
        assert_eq!(log[..4], ["56", "replay", "6", "56"]);
        assert_eq!((found.steps.len(), found.hits, found.runs), (1, 3, 3));
        assert_eq!(found.misses_without_faults, 1);
    }

    #[test]
    fn another_fault_group_is_found_if_the_suspect_is_innocent() {
        let (found, log) = triage(99, |steps, _| Some(steps.contains(&"1")));
        assert_eq!(log[..3], ["56", "123456", "replay"]);
        assert_eq!((found.steps.len(), found.hits), (1, 3));
    }

    #[test]
    fn a_finding_that_does_not_recur_is_still_replayed() {
        let (found, log) = triage(99, |_, _| Some(false));
        assert_eq!(log, ["56", "123456", "replay", "246"]);
        assert_eq!((found.steps.len(), found.hits, found.runs), (6, 0, 1));
    }

    #[test]
    fn a_scenario_that_rarely_hits_is_not_shrunk() {
        let (found, log) = triage(99, |steps, seed| Some(steps.contains(&"5") && seed == 0));
        assert_eq!(log, ["56", "replay", "6", "56", "56"]);
        assert_eq!((found.hits, found.runs, found.seed), (1, 3, 0));
    }

    #[test]
    fn the_hit_rate_leaves_out_the_run_that_selected_the_steps() {
        let (once, _) = triage(99, |steps, seed| Some(steps.contains(&"5") && seed == 0));
        assert_eq!(once.hit_rate(), HitRate { hits: 0, runs: 2 });
        let (always, _) = triage(99, |steps, _| Some(steps.contains(&"5")));
        assert_eq!(always.hit_rate(), HitRate { hits: 2, runs: 2 });
        let (unshrunk, _) = triage(99, |steps, _| Some(steps.len() == 6));
        assert_eq!(unshrunk.hit_rate(), HitRate { hits: 3, runs: 3 });
    }

    #[test]
    fn a_scenario_loses_its_faults_if_it_hits_without_them() {
        let (found, _) = triage(3, |_, _| Some(true));
        assert_eq!(found.steps[0].number, "6");
        assert_eq!(found.misses_without_faults, 0);
    }

    #[test]
    fn an_inconclusive_run_without_faults_is_no_miss() {
        let (found, _) = triage(99, |steps, _| steps.contains(&"5").then_some(true));
        assert_eq!(found.misses_without_faults, 0);
    }

    #[test]
    fn the_hit_rate_is_not_measured_after_the_deadline() {
        let (found, log) = triage(3, |steps, _| Some(steps.contains(&"5")));
        assert_eq!((log.len(), found.runs), (3, 1));
    }
}
