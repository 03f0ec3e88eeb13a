//! Coverage-guided search: schedules that reach new cluster states are saved and mutated.

use std::collections::{BTreeSet, VecDeque};

use plimsoll_nemesis::schedule::{MutationInputs, PlannedFault};

/// The maximum number of saved schedules. The oldest is evicted first.
const CORPUS_MAX: usize = 256;
/// The maximum number of tracked states, which bounds memory use.
const STATES_MAX: usize = 1_000_000;

/// The states covered so far and the schedules that reached them.
#[derive(Debug, Default)]
pub struct Guide {
    states: BTreeSet<u64>,
    corpus: VecDeque<Vec<PlannedFault>>,
}

impl Guide {
    /// Returns a mutated schedule for odd seeds, and `random` for even seeds or an empty corpus.
    pub fn next(&self, seed: u64, random: Vec<PlannedFault>, end_ms: u64) -> Vec<PlannedFault> {
        let count = self.corpus.len().max(1) as u64;
        let nth = |number: u64| self.corpus.get((number % count) as usize);
        let mixed = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let (Some(base), Some(other)) = (nth(mixed >> 8), nth(mixed >> 32)) else {
            return random;
        };
        if seed.is_multiple_of(2) {
            return random;
        }
        let parents = MutationInputs {
            base,
            other,
            fresh: &random,
        };
        parents.mutate(seed, end_ms)
    }

    /// Adds `schedule` to the corpus if it reached a new state.
    pub fn learn(&mut self, schedule: Vec<PlannedFault>, states: BTreeSet<u64>) {
        let known = self.states.len();
        if known < STATES_MAX {
            self.states.extend(states);
        }
        if self.states.len() > known {
            if self.corpus.len() == CORPUS_MAX {
                self.corpus.pop_front();
            }
            self.corpus.push_back(schedule);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_schedules_that_reach_something_new_are_kept() {
        let mut guide = Guide::default();
        guide.learn(Vec::new(), BTreeSet::from([1, 2]));
        guide.learn(Vec::new(), BTreeSet::from([2]));
        assert_eq!((guide.states.len(), guide.corpus.len()), (2, 1));
        (3..2_000).for_each(|state| guide.learn(Vec::new(), BTreeSet::from([state])));
        assert_eq!(guide.corpus.len(), CORPUS_MAX);
    }
}
