//! Generates programs. A run uses a random subset of the steps, and each program a subset of those, so that
//! the same few calls often follow each other (Groce et al., "Swarm Testing").
//!
//! The arguments of a step depend on the member's partitions, so they are chosen when it runs.

use plimsoll_checkers::history::calls::Ability;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;

/// The probability that a run has an optional step.
const RUN_SHARE: f64 = 0.8;
/// The probability that a program has a step of its run.
const PROGRAM_SHARE: f64 = 0.5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Poll,
    /// Makes no call for a moment, in which the library prefetches.
    Sleep,
    /// Polls and commits for a few seconds, and sometimes for longer than `max.poll.interval.ms`.
    Linger,
    BatchPoll,
    Pause,
    Resume,
    Seek,
    SeekToEnds,
    SeekOutOfRange,
    Position,
    Commit,
    OverlappingCommits,
    Committed,
    Subscribe,
    SubscribePattern,
    Unsubscribe,
    Assign,
    /// Closes the client. The next process starts a new program.
    Close,
}

/// Steps that are enabled together.
#[derive(Clone, Copy)]
struct Family {
    /// Each step with its weight.
    steps: &'static [(Step, u32)],
    /// What the adapter needs for them.
    needs: &'static [Ability],
}

const fn family(steps: &'static [(Step, u32)], needs: &'static [Ability]) -> Family {
    Family { steps, needs }
}

const ALWAYS: [(Step, u32); 3] = [(Step::Poll, 32), (Step::Sleep, 8), (Step::Linger, 1)];
const FAMILIES: [Family; 14] = [
    family(&[(Step::BatchPoll, 20)], &[Ability::BatchPoll]),
    family(&[(Step::Pause, 24), (Step::Resume, 24)], &[Ability::Pause]),
    family(&[(Step::Seek, 20)], &[Ability::FullSeek]),
    family(&[(Step::SeekToEnds, 8)], &[Ability::FullSeek]),
    family(&[(Step::SeekOutOfRange, 3)], &[Ability::FullSeek]),
    family(&[(Step::Position, 12)], &[Ability::Position]),
    family(&[(Step::Commit, 10)], &[]),
    family(&[(Step::OverlappingCommits, 8)], &[Ability::AsyncCommit]),
    family(&[(Step::Committed, 6)], &[]),
    family(&[(Step::Subscribe, 6)], &[Ability::Resubscribe]),
    family(
        &[(Step::SubscribePattern, 4)],
        &[Ability::Resubscribe, Ability::Pattern],
    ),
    family(&[(Step::Unsubscribe, 3)], &[Ability::Resubscribe]),
    family(
        &[(Step::Assign, 3)],
        &[Ability::Resubscribe, Ability::Assign],
    ),
    family(&[(Step::Close, 1)], &[]),
];

impl Step {
    /// Returns whether the step causes a rebalance.
    fn changes_membership(self) -> bool {
        use Step::{Assign, Close, Subscribe, SubscribePattern, Unsubscribe};
        [Subscribe, SubscribePattern, Unsubscribe, Assign, Close].contains(&self)
    }
}

/// The optional steps of a run.
#[derive(Clone)]
pub(super) struct Swarm {
    families: Vec<Family>,
}

impl Swarm {
    pub fn new(rng: &mut ChaCha8Rng) -> Self {
        let mut families = FAMILIES.to_vec();
        families.retain(|_| rng.random_bool(RUN_SHARE));
        Self { families }
    }

    /// Leaves out the steps that an adapter with these features lacks.
    pub fn limited_to(mut self, supports: &[String]) -> Self {
        self.families
            .retain(|family| family.needs.iter().all(|ability| ability.is_in(supports)));
        self
    }

    pub fn has(&self, step: Step) -> bool {
        self.families
            .iter()
            .flat_map(|family| family.steps)
            .any(|(known, _)| *known == step)
    }

    pub fn program(&self, may_rebalance: bool, rng: &mut ChaCha8Rng) -> Vec<Step> {
        let length = rng.random_range(3..30);
        self.steps(
            length,
            |step| may_rebalance || !step.changes_membership(),
            rng,
        )
    }

    /// Returns a few steps for the moment after a rebalance. They do not cause another one.
    pub fn reaction(&self, rng: &mut ChaCha8Rng) -> Vec<Step> {
        let length = rng.random_range(1..6);
        let is_quick = |step: Step| !step.changes_membership() && step != Step::Linger;
        self.steps(length, is_quick, rng)
    }

    fn steps(&self, length: usize, keep: impl Fn(Step) -> bool, rng: &mut ChaCha8Rng) -> Vec<Step> {
        let mut steps = Vec::new();
        for family in &self.families {
            if rng.random_bool(PROGRAM_SHARE) {
                steps.extend_from_slice(family.steps);
            }
        }
        steps.extend(ALWAYS);
        steps.retain(|(step, _)| keep(*step));
        let draw = |_| {
            let (step, _) = steps.choose_weighted(rng, |(_, weight)| *weight).ok()?;
            Some(*step)
        };
        (0..length).filter_map(draw).collect()
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use strum::VariantNames;

    use super::*;

    /// Returns the steps of many programs of one run.
    fn steps(seed: u64, supports: &[&str]) -> Vec<Step> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let supports = Vec::from_iter(supports.iter().map(|name| (*name).to_owned()));
        let swarm = Swarm::new(&mut rng).limited_to(&supports);
        (0..50)
            .flat_map(|_| swarm.program(true, &mut rng))
            .collect()
    }

    #[test]
    fn every_optional_step_is_in_some_runs_and_not_in_others() {
        let runs = Vec::from_iter((0..40).map(|seed| steps(seed, Ability::VARIANTS)));
        for (step, _) in FAMILIES.iter().flat_map(|family| family.steps) {
            let count = runs.iter().filter(|run| run.contains(step)).count();
            assert!((1..runs.len()).contains(&count), "{step:?}: {count}");
        }
    }

    #[test]
    fn programs_leave_out_what_the_adapter_lacks() {
        let steps = Vec::from_iter((0..10).flat_map(|seed| steps(seed, &["pause", "pattern"])));
        assert!(steps.contains(&Step::Pause));
        assert!(!steps.contains(&Step::Seek) && !steps.contains(&Step::SubscribePattern));
    }
}
