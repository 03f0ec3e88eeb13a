//! Decides which runs are worth making for a finding, and in which order.
//!
//! A few runs answer a maintainer's first questions: whether it recurs, whether it does on Apache Kafka
//! and the newest library, and whether it needs a fault. Shrinking takes many, so it comes last. A
//! candidate that misses is rejected, so a scenario that seldom hits needs many runs of each, which only
//! tiny and simulated runs can afford. A scenario that needs a cluster is therefore shrunk only if it
//! recurs reliably. Shrinking removes steps, and from a tiny scenario also the varied settings that do
//! not matter.

use plimsoll_nemesis::schedule::script::Step;
use plimsoll_spec::options::{Key, Overrides, Setting};

use crate::evidence::{Hit, Replay, Triage};
use plimsoll_shrink::{fault_group_alone, reduce_steps, without_faults, without_idle_steps};

/// The settings that select what is tested, and that make a run tiny.
const FIXED_SETTINGS: [Key; 7] = [
    Key::System,
    Key::Client,
    Key::Workload,
    Key::Nodes,
    Key::ReplicationFactor,
    Key::Isolation,
    Key::TimeLimit,
];
/// A tiny candidate gets enough runs to expect this many hits at the hit rate so far, minus one
/// run.
const EXPECTED_HITS: u64 = 3;
const TINY_ATTEMPTS_MAX: u64 = 12;

/// What a run costs, which decides how many a finding gets.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Effort {
    Cluster,
    Tiny,
    Simulated,
}

impl Effort {
    /// Returns the runs in which a finding has to recur.
    fn repeats(self) -> u64 {
        match self {
            Self::Cluster => 2,
            Self::Tiny => 10,
            Self::Simulated => 5,
        }
    }

    /// Returns the most runs that measure a hit rate.
    fn sample_size(self) -> u64 {
        match self {
            Self::Cluster => 3,
            Self::Tiny => 5,
            Self::Simulated => 20,
        }
    }

    /// Returns how many runs a smaller candidate gets to hit, given the hit rate so far in
    /// `triage`.
    fn attempts(self, triage: &Triage) -> u64 {
        match self {
            Self::Cluster => 1,
            Self::Tiny => {
                let runs = (EXPECTED_HITS * triage.runs).div_ceil(triage.hits.max(1));
                runs.saturating_sub(1).clamp(1, TINY_ATTEMPTS_MAX)
            }
            Self::Simulated => 4,
        }
    }
}

/// What one run of a candidate showed.
pub enum Attempt {
    Hit(Hit),
    Miss,
    Inconclusive,
}

/// Runs scenarios for as long as there is time.
pub trait CandidateRuns {
    fn effort(&self) -> Effort;
    /// Runs the steps and settings of `candidate` once.
    fn run(&self, candidate: &Triage, seed: u64) -> anyhow::Result<Attempt>;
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
        runs: &impl CandidateRuns,
    ) -> anyhow::Result<()> {
        let effort = runs.effort();
        let mut repeats = effort.repeats();
        if effort != Effort::Tiny
            && let Some(steps) = suspect_step.and_then(|step| fault_group_alone(&self.steps, step))
        {
            self.try_candidate(self.with_steps(&steps), effort.attempts(self), runs)?;
            repeats -= 1;
        }
        self.measure(repeats, runs, |triage| triage.hits > 0)?;
        self.replays = runs.replay(self)?;
        self.try_without_faults(runs)
    }

    /// The idle steps stay at first, because a finding may need the time that they take.
    fn try_without_faults(&mut self, runs: &impl CandidateRuns) -> anyhow::Result<()> {
        let attempts = runs.effort().attempts(self);
        let faultless = without_faults(&self.steps);
        if !faultless.is_empty() && faultless.len() < self.steps.len() {
            let candidate = self.try_candidate(self.with_steps(&faultless), attempts, runs)?;
            if candidate.hits == 0 {
                self.misses_without_faults = candidate.runs;
            }
        }
        let busy = without_idle_steps(&faultless);
        if self.steps == faultless && !busy.is_empty() && busy.len() < faultless.len() {
            self.try_candidate(self.with_steps(&busy), attempts, runs)?;
        }
        Ok(())
    }

    /// Measures the hit rate, and shrinks the scenario unless that would take too many runs.
    pub fn shrink(&mut self, runs: &impl CandidateRuns) -> anyhow::Result<()> {
        let effort = runs.effort();
        let sample_size = effort.sample_size();
        let is_reliable =
            |triage: &Self| effort == Effort::Simulated || 2 * triage.hits > sample_size;
        self.measure(sample_size.saturating_sub(self.runs), runs, is_reliable)?;
        if effort == Effort::Cluster && !is_reliable(self) {
            return Ok(());
        }
        let attempts = effort.attempts(self);
        reduce_steps(self.steps.clone(), &mut |steps| {
            // A scenario without steps is a test with random faults.
            Ok(!steps.is_empty()
                && self
                    .try_candidate(self.with_steps(steps), attempts, runs)?
                    .hits
                    > 0)
        })?;
        self.is_minimal = runs.may_run();
        if effort == Effort::Tiny {
            self.drop_settings(attempts, runs)?;
        }
        self.measure(sample_size.saturating_sub(self.runs), runs, |_| false)
    }

    /// Returns each varied setting to its default if the finding does not need it.
    fn drop_settings(&mut self, attempts: u64, runs: &impl CandidateRuns) -> anyhow::Result<()> {
        for dropped in self.settings.clone().without(&FIXED_SETTINGS).parts() {
            let mut settings = Overrides::default();
            for part in self
                .settings
                .parts()
                .into_iter()
                .filter(|part| *part != dropped)
            {
                settings = settings.merged(&Overrides::default().with(part.parse::<Setting>()?));
            }
            self.try_candidate(
                Self {
                    settings,
                    ..self.clone()
                },
                attempts,
                runs,
            )?;
        }
        Ok(())
    }

    fn with_steps(&self, steps: &[Step]) -> Self {
        Self {
            steps: steps.to_vec(),
            ..self.clone()
        }
    }

    /// Runs `candidate` until it hits, adopts it if it does, and returns its result.
    fn try_candidate(
        &mut self,
        mut candidate: Self,
        attempts: u64,
        runs: &impl CandidateRuns,
    ) -> anyhow::Result<Self> {
        (candidate.runs, candidate.hits, candidate.hit) = (0, 0, None);
        candidate.measure(attempts, runs, |triage| triage.hits > 0)?;
        if candidate.hits > 0 {
            self.clone_from(&candidate);
            self.selection_runs = candidate.runs;
            runs.report(self.steps.len());
        }
        Ok(candidate)
    }

    /// Runs the scenario up to `count` times, until `is_done` holds.
    ///
    /// A tiny run keeps its seed, which chooses the calls of its clients. Any other gets a new one.
    fn measure(
        &mut self,
        count: u64,
        runs: &impl CandidateRuns,
        is_done: impl Fn(&Self) -> bool,
    ) -> anyhow::Result<()> {
        let (first_seed, earlier_runs) = (self.seed, self.runs);
        for index in 0..count {
            if is_done(self) || !runs.may_run() {
                break;
            }
            let seed = match runs.effort() {
                Effort::Tiny => first_seed,
                _ => first_seed.wrapping_add(earlier_runs + index),
            };
            match runs.run(self, seed)? {
                Attempt::Hit(hit) => self.add_hit(hit, seed),
                Attempt::Miss => self.runs += 1,
                Attempt::Inconclusive => {}
            }
        }
        Ok(())
    }

    fn add_hit(&mut self, hit: Hit, seed: u64) {
        self.runs += 1;
        self.hits += 1;
        let classes = |hit: &Hit| hit.faults.classes.len();
        if self
            .hit
            .as_ref()
            .is_none_or(|earlier| classes(&hit) <= classes(earlier))
        {
            self.hit = Some(hit);
            self.seed = seed;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use plimsoll_spec::scenario::Scenario;

    use super::*;
    use crate::evidence::HitRate;

    /// Decides the result of a run from the numbers of its steps, its settings and its seed.
    type Bug = fn(&[&str], u64) -> Option<bool>;

    /// A system with a bug, and a log of its runs.
    struct Subject {
        effort: Effort,
        bug: Bug,
        runs_max: usize,
        log: RefCell<Vec<String>>,
    }

    impl CandidateRuns for Subject {
        fn effort(&self) -> Effort {
            self.effort
        }
        fn run(&self, candidate: &Triage, seed: u64) -> anyhow::Result<Attempt> {
            let mut words = Vec::from_iter(candidate.steps.iter().map(|step| step.number.as_str()));
            self.log.borrow_mut().push(words.concat());
            let settings = candidate.settings.parts();
            words.extend(settings.iter().map(String::as_str));
            // A real run does not depend on its seed alone.
            let chance = match self.effort {
                Effort::Tiny => self.log.borrow().len() as u64,
                _ => seed,
            };
            Ok(match (self.bug)(&words, chance) {
                Some(true) => Attempt::Hit(Hit::default()),
                Some(false) => Attempt::Miss,
                None => Attempt::Inconclusive,
            })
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

    fn triage(runs_max: usize, bug: Bug) -> (Triage, Vec<String>) {
        triage_with(Effort::Cluster, "", runs_max, bug)
    }

    /// Triages three fault groups of two steps, of which the last is suspected.
    fn triage_with(
        effort: Effort,
        settings: &str,
        runs_max: usize,
        bug: Bug,
    ) -> (Triage, Vec<String>) {
        let groups =
            ["kill", "pause", "power"].map(|fault| format!("{{inject='{fault}'}}, {{heal='all'}}"));
        let text = format!("title = 't'\nsteps = [{}]", groups.join(","));
        let mut found = Triage {
            steps: Scenario::parse("t", &text).unwrap().steps,
            settings: settings.parse().unwrap(),
            ..Triage::default()
        };
        let log = RefCell::default();
        let subject = Subject {
            effort,
            bug,
            runs_max,
            log,
        };
        found.examine(Some(5), &subject).unwrap();
        if found.hits > 0 {
            found.shrink(&subject).unwrap();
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
    fn a_tiny_scenario_that_seldom_hits_loses_the_steps_and_settings_that_it_does_not_need() {
        let settings = "isolation=none rate=9 client-config=linger.ms=5,batch.size=9";
        let (found, _) = triage_with(Effort::Tiny, settings, 999, |words, chance| {
            let is_triggered =
                words.contains(&"3") && words.contains(&"client-config=batch.size=9");
            Some(is_triggered && chance % 4 == 0)
        });
        assert!(found.is_minimal);
        assert_eq!(found.steps.len(), 1);
        assert_eq!(
            found.settings.parts(),
            ["isolation=none", "client-config=batch.size=9"]
        );
    }

    #[test]
    fn a_scenario_is_not_minimal_if_time_ran_out_while_it_was_shrunk() {
        let bug: Bug = |steps, _| Some(steps.contains(&"5"));
        assert!(triage(99, bug).0.is_minimal);
        assert!(!triage(5, bug).0.is_minimal);
    }

    #[test]
    fn the_hit_rate_is_not_measured_after_the_deadline() {
        let (found, log) = triage(3, |steps, _| Some(steps.contains(&"5")));
        assert_eq!((log.len(), found.runs), (3, 1));
    }
}
