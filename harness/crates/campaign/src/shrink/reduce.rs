//! The reduction passes, which repeat until none of them makes progress.

use plimsoll_nemesis::faults::{Fault, GrudgeShape, TargetRole};
use plimsoll_nemesis::schedule::script::Step;

use super::case::Case;
use super::oracle::Oracle;

/// The shortest time limit that lets the clients start.
const TIME_MS_MIN: u64 = 1_000;
/// The time to keep running after the last fault.
const TAIL_MS: u64 = 500;
/// The earliest start of a fault.
const FIRST_MS_MIN: u64 = 500;
const DURATIONS_MS: [u64; 4] = [200, 500, 1_000, 2_000];
const GAPS_MS: [u64; 4] = [0, 100, 500, 1_000];
const RATES: [f64; 4] = [5.0, 10.0, 30.0, 100.0];
const CLIENTS: [u16; 4] = [2, 4, 8, 16];

/// Returns the smallest case found that still reproduces the anomaly.
pub fn reduce(oracle: &mut Oracle<'_>, case: Case) -> anyhow::Result<Case> {
    let mut reducer = Reducer { oracle, case };
    reducer.reduce_steps()?;
    reducer.reduce_time()?;
    // Smaller clusters and fewer clients make all later candidates cheaper.
    reducer.reduce_settings()?;
    loop {
        let before = reducer.case.scenario("").to_toml();
        reducer.reduce_faults()?;
        reducer.reduce_steps()?;
        reducer.reduce_settings()?;
        reducer.simplify_faults()?;
        reducer.reduce_gaps()?;
        reducer.reduce_time()?;
        let after = reducer.case.scenario("").to_toml();
        if before == after || reducer.oracle.should_stop() {
            return Ok(reducer.case);
        }
        say!("shrink: {}", reducer.case.describe());
    }
}

struct Reducer<'a, 'b> {
    oracle: &'a mut Oracle<'b>,
    case: Case,
}

impl Reducer<'_, '_> {
    /// Adopts `candidate` if it reproduces the anomaly.
    fn try_candidate(&mut self, candidate: Case) -> anyhow::Result<bool> {
        if self.oracle.should_stop() {
            return Ok(false);
        }
        let reproducing = self
            .oracle
            .find_seed(&candidate, self.oracle.affordable_seeds())?;
        if let Some(seed) = reproducing {
            self.case = Case { seed, ..candidate };
        }
        Ok(reproducing.is_some())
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

    /// Shortens the time limit. Steps end by themselves.
    fn reduce_time(&mut self) -> anyhow::Result<()> {
        if !self.case.steps.is_empty() {
            return Ok(());
        }
        let limit = self.case.options.time_limit.ms;
        let after_faults = self.case.ends_ms() + TAIL_MS;
        let shares = [limit / 8, limit / 4, limit / 2, after_faults, limit * 3 / 4];
        let shorter = shares.map(|ms| ms.div_ceil(100) * 100).into_iter();
        let shorter = shorter.filter(|ms| (TIME_MS_MIN..limit).contains(ms));
        self.try_values(shorter, Case::with_time_limit)
    }

    /// Removes faults in chunks of decreasing size (delta debugging; Zeller and Hildebrandt 2002).
    fn reduce_faults(&mut self) -> anyhow::Result<()> {
        let mut chunk = self.case.faults.len().div_ceil(2);
        while chunk > 0 {
            let mut index = 0;
            while index < self.case.faults.len() {
                let mut fewer = self.case.clone();
                let end = (index + chunk).min(fewer.faults.len());
                fewer.faults.drain(index..end);
                if !self.try_candidate(fewer)? {
                    index += chunk;
                }
            }
            chunk /= 2;
        }
        Ok(())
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
        for index in 0..self.case.faults.len() {
            let selector = self.case.faults[index].fault.selector().clone();
            if selector.trigger.is_some() {
                let mut untriggered = self.case.clone();
                untriggered.faults[index].fault.selector_mut().trigger = None;
                self.try_candidate(untriggered)?;
            }
            if selector.role == TargetRole::Random {
                self.name_target(index)?;
            }
            self.simplify_shape(index)?;
            let lasts_ms = self.case.faults[index].lasts_ms;
            let shorter = DURATIONS_MS.into_iter().chain([lasts_ms / 200 * 100]);
            let shorter = shorter.filter(|ms| (100..lasts_ms).contains(ms));
            self.try_values(shorter, |mut case, ms| {
                case.faults[index].lasts_ms = ms;
                case
            })?;
        }
        Ok(())
    }

    /// Replaces a random target with the leader or a named node.
    fn name_target(&mut self, index: usize) -> anyhow::Result<()> {
        let nodes = (1..=self.case.options.nodes).map(|n| TargetRole::Node(format!("n{n}")));
        let named = std::iter::once(TargetRole::Leader).chain(nodes);
        self.try_values(named, |mut case, target| {
            let selector = case.faults[index].fault.selector_mut();
            (selector.role, selector.salt) = (target, 0);
            case
        })
    }

    /// Replaces a complex network partition with the isolation of one node.
    fn simplify_shape(&mut self, index: usize) -> anyhow::Result<()> {
        let mut simple = self.case.clone();
        if let Fault::Partition(partition) = &mut simple.faults[index].fault
            && partition.shape != GrudgeShape::IsolateOne
        {
            partition.shape = GrudgeShape::IsolateOne;
            self.try_candidate(simple)?;
        }
        Ok(())
    }

    /// Shortens the idle time before each fault.
    fn reduce_gaps(&mut self) -> anyhow::Result<()> {
        for index in 0..self.case.faults.len() {
            let faults = &self.case.faults;
            let before = faults[..index].last().map_or(0, |before| before.at_ms);
            let gap = faults[index].at_ms - before;
            // A real cluster needs time to elect its first leaders.
            let min_ms = if index == 0 { FIRST_MS_MIN } else { 0 };
            let smaller = GAPS_MS.into_iter();
            let smaller = smaller.filter(|ms| (min_ms..gap).contains(ms));
            self.try_values(smaller, |mut earlier, ms| {
                let later = earlier.faults.iter_mut().skip(index);
                later.for_each(|planned| planned.at_ms -= gap - ms);
                earlier
            })?;
        }
        Ok(())
    }
}
