//! Enumerates the schedules for a systematic search: every combination of up to three faults, where
//! a fault kills or isolates one node at one of a few fixed times.

use plimsoll_nemesis::faults::{
    Fault, GrudgeShape, Kill, KillMode, Partition, Plane, TargetRole, TargetSelector,
};
use plimsoll_nemesis::schedule::PlannedFault;
use plimsoll_spec::options::Options;

/// The maximum number of faults in a schedule.
pub const FAULTS_MAX: usize = 3;
/// The number of start times, which are `STEP_MS` apart.
const STEPS: u64 = 5;
const STEP_MS: u64 = 1_000;

/// The candidate faults, whose combinations are addressed by index.
#[derive(Clone, Debug)]
pub struct Grid {
    faults: Vec<PlannedFault>,
}

impl Grid {
    /// Creates faults that outlast the broker session timeout, so that the cluster detects them.
    pub fn new(options: &Options) -> Grid {
        let lasts_ms = options.session_timeout.ms * 6 / 5;
        let mut faults = Vec::new();
        for step in 1..=STEPS {
            for node in 1..=options.nodes {
                let selector = TargetSelector::new(TargetRole::Node(format!("n{node}")), 0);
                let isolate = Fault::Partition(Partition {
                    shape: GrudgeShape::IsolateOne,
                    selector: selector.clone(),
                    plane: Plane::All,
                });
                for fault in [
                    Fault::Kill(Kill {
                        selector,
                        mode: KillMode::Kill,
                    }),
                    isolate,
                ] {
                    faults.push(PlannedFault {
                        id: 0,
                        at_ms: step * STEP_MS,
                        lasts_ms,
                        fault,
                    });
                }
            }
        }
        Grid { faults }
    }

    /// Returns the number of schedules.
    pub fn len(&self) -> u64 {
        let faults = self.faults.len() as u64;
        (0..=FAULTS_MAX as u64)
            .map(|size| choose(faults, size))
            .sum()
    }

    /// Returns the schedule at index `nth`. Shorter schedules come first.
    pub fn nth(&self, mut nth: u64) -> Option<Vec<PlannedFault>> {
        let faults = self.faults.len() as u64;
        for size in 0..=FAULTS_MAX as u64 {
            let count = choose(faults, size);
            if nth < count {
                return Some(self.combination(nth, size));
            }
            nth -= count;
        }
        None
    }

    /// Returns the `nth` combination of `size` faults in lexicographic order.
    fn combination(&self, mut nth: u64, size: u64) -> Vec<PlannedFault> {
        let mut chosen = Vec::new();
        let (mut needed, mut remaining) = (size, self.faults.len() as u64);
        for fault in &self.faults {
            if needed == 0 {
                break;
            }
            remaining -= 1;
            // Choices that begin with this fault come first.
            let including = choose(remaining, needed - 1);
            if nth < including {
                let id = chosen.len() as u64 + 1;
                chosen.push(PlannedFault {
                    id,
                    ..fault.clone()
                });
                needed -= 1;
            } else {
                nth -= including;
            }
        }
        chosen
    }
}

/// Returns the binomial coefficient.
fn choose(from: u64, size: u64) -> u64 {
    if size > from {
        return 0;
    }
    (0..size).fold(1, |ways, taken| ways * (from - taken) / (taken + 1))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn enumerates_every_schedule_once() {
        let grid = Grid::new(&Options::default());
        assert_eq!(grid.len(), 1 + 30 + 435 + 4_060);
        let all: BTreeSet<String> = (0..grid.len())
            .filter_map(|nth| Some(format!("{:?}", grid.nth(nth)?)))
            .collect();
        assert_eq!(all.len() as u64, grid.len());
        assert!(grid.nth(grid.len()).is_none());
        assert!(grid.nth(0).is_some_and(|none| none.is_empty()));
    }
}
