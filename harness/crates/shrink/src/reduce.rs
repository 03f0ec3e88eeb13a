//! The reduction passes, which repeat until none of them makes progress.

use std::collections::BTreeSet;

use plimsoll_nemesis::faults::{Fault, GrudgeShape, TargetRole};
use plimsoll_nemesis::schedule::UNTIL_HEALED_MS;
use plimsoll_nemesis::schedule::script::{Span, Step};

use super::case::Case;
use super::oracle::Oracle;

/// The shortest time limit that lets the clients start.
const TIME_MS_MIN: u64 = 1_000;
/// The time to keep running after the last fault.
const TAIL_MS: u64 = 500;
/// The earliest start of a fault.
const FIRST_MS_MIN: u64 = 500;
const DURATIONS_MS: [u64; 4] = [200, 500, 1_000, 2_000];
const PAUSES_MS: [u64; 4] = [0, 100, 500, 1_000];
const RATES: [f64; 4] = [5.0, 10.0, 30.0, 100.0];
const CLIENTS: [u16; 4] = [2, 4, 8, 16];

/// Returns the smallest case found that still reproduces the anomaly.
pub fn reduce(oracle: &mut Oracle<'_>, case: Case) -> anyhow::Result<Case> {
    let mut reducer = Reducer {
        oracle,
        case,
        rejected: BTreeSet::new(),
    };
    // Shorter runs, smaller clusters and fewer clients make all later candidates cheaper.
    reducer.reduce_time()?;
    reducer.reduce_steps()?;
    reducer.reduce_settings()?;
    loop {
        let before = reducer.case.scenario("").to_toml();
        reducer.reduce_steps()?;
        reducer.reduce_settings()?;
        reducer.simplify_faults()?;
        reducer.reduce_pauses()?;
        reducer.reduce_time()?;
        let after = reducer.case.scenario("").to_toml();
        if before == after || reducer.oracle.should_stop() {
            return Ok(reducer.case);
        }
        say!("shrink: it still occurs with {}", reducer.case.describe());
    }
}

struct Reducer<'a, 'b> {
    oracle: &'a mut Oracle<'b>,
    case: Case,
    /// The scenarios that did not reproduce the anomaly. Different passes often arrive at the same one.
    rejected: BTreeSet<String>,
}

impl Reducer<'_, '_> {
    /// Adopts `candidate` if it reproduces the anomaly.
    fn try_candidate(&mut self, candidate: Case) -> anyhow::Result<bool> {
        let scenario = candidate.scenario("").to_toml();
        if self.oracle.should_stop() || self.rejected.contains(&scenario) {
            return Ok(false);
        }
        let seed_count = self.oracle.affordable_seeds();
        let Some(seed) = self.oracle.find_seed(&candidate, seed_count)? else {
            self.rejected.insert(scenario);
            return Ok(false);
        };
        self.case = Case { seed, ..candidate };
        Ok(true)
    }

    /// Applies each value to the case, and adopts the first result that reproduces the anomaly.
    fn try_values<T>(
        &mut self,
        values: impl IntoIterator<Item = T>,
        apply: impl Fn(Case, T) -> Case,
    ) -> anyhow::Result<()> {
        for value in values {
            if self.try_candidate(apply(self.case.clone(), value))? {
                break;
            }
        }
        Ok(())
    }

    fn reduce_steps(&mut self) -> anyhow::Result<()> {
        let steps = self.case.steps.clone();
        let mut try_steps = |steps: &[Step]| {
            let steps = steps.to_vec();
            self.try_candidate(Case {
                steps,
                ..self.case.clone()
            })
        };
        super::reduce_steps(steps, &mut try_steps).map(drop)
    }

    /// Shortens the time limit, unless the run ends with its last step.
    fn reduce_time(&mut self) -> anyhow::Result<()> {
        if !self.case.is_timed() {
            return Ok(());
        }
        let limit = self.case.options.time_limit.ms;
        let after_faults = self.case.ends_ms() + TAIL_MS;
        let shares = [limit / 8, limit / 4, limit / 2, after_faults, limit * 3 / 4];
        let shorter = shares.map(|ms| ms.div_ceil(100) * 100).into_iter();
        let shorter = shorter.filter(|ms| (TIME_MS_MIN..limit).contains(ms));
        self.try_values(shorter, Case::with_time_limit)
    }

    fn reduce_settings(&mut self) -> anyhow::Result<()> {
        let options = self.case.options.clone();
        let fewer = [1, 2].into_iter().filter(|n| *n < options.partitions);
        self.try_values(fewer, Case::with_partitions)?;
        let fewer = [2, 3].into_iter().filter(|n| *n < options.nodes);
        self.try_values(fewer, Case::with_nodes)?;
        let fewer = CLIENTS.into_iter().filter(|n| *n < options.concurrency);
        self.try_values(fewer, |mut case, count| {
            case.options.concurrency = count;
            case
        })?;
        let slower = RATES.into_iter().filter(|rate| *rate < options.rate);
        self.try_values(slower, |mut case, rate| {
            case.options.rate = rate;
            case
        })
    }

    fn simplify_faults(&mut self) -> anyhow::Result<()> {
        for index in 0..self.case.fault_count() {
            let selector = self.case.injections()[index].fault.selector().clone();
            if selector.trigger.is_some() {
                let mut untriggered = self.case.clone();
                untriggered.injections()[index].fault.selector_mut().trigger = None;
                self.try_candidate(untriggered)?;
            }
            if selector.role == TargetRole::Random {
                self.name_target(index)?;
            }
            self.simplify_shape(index)?;
            self.shorten_fault(index)?;
        }
        Ok(())
    }

    fn shorten_fault(&mut self, index: usize) -> anyhow::Result<()> {
        let Some(Span::Millis(lasts_ms)) = *self.case.injections()[index].lasts else {
            return Ok(());
        };
        let shorter = DURATIONS_MS.into_iter().chain([lasts_ms / 200 * 100]);
        let shorter = shorter.filter(|ms| (100..lasts_ms.min(UNTIL_HEALED_MS)).contains(ms));
        self.try_values(shorter, |mut case, ms| {
            *case.injections()[index].lasts = Some(Span::Millis(ms));
            case
        })
    }

    /// Replaces a random target with the leader or a named node.
    fn name_target(&mut self, index: usize) -> anyhow::Result<()> {
        let nodes = (1..=self.case.options.nodes).map(|n| TargetRole::Node(format!("n{n}")));
        let named = std::iter::once(TargetRole::Leader).chain(nodes);
        self.try_values(named, |mut case, target| {
            let selector = case.injections().swap_remove(index).fault.selector_mut();
            selector.role = target;
            selector.salt = 0;
            case
        })
    }

    /// Replaces a complex network partition with the isolation of one node.
    fn simplify_shape(&mut self, index: usize) -> anyhow::Result<()> {
        let mut simple = self.case.clone();
        if let Fault::Partition(partition) = simple.injections().swap_remove(index).fault
            && partition.shape != GrudgeShape::IsolateOne
        {
            partition.shape = GrudgeShape::IsolateOne;
            self.try_candidate(simple)?;
        }
        Ok(())
    }

    /// Shortens the idle time before each fault.
    fn reduce_pauses(&mut self) -> anyhow::Result<()> {
        for index in 0..self.case.times_ms().len() {
            let times_ms = self.case.times_ms();
            let before_ms = times_ms[..index].last().map_or(0, |ms| **ms);
            let pause_ms = times_ms[index].saturating_sub(before_ms);
            // A real cluster needs time to elect its first leaders.
            let min_ms = if before_ms == 0 { FIRST_MS_MIN } else { 0 };
            let smaller = PAUSES_MS
                .into_iter()
                .filter(|ms| (min_ms..pause_ms).contains(ms));
            self.try_values(smaller, |mut earlier, ms| {
                for at_ms in earlier.times_ms().into_iter().skip(index) {
                    *at_ms = at_ms.saturating_sub(pause_ms - ms);
                }
                earlier
            })?;
        }
        Ok(())
    }
}
