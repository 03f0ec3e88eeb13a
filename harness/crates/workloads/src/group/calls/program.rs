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

/// Steps that are enabled together, their weights, and what the adapter needs for them.
type Family = (&'static [(Step, u32)], &'static [Ability]);

const ALWAYS: [(Step, u32); 3] = [(Step::Poll, 32), (Step::Sleep, 8), (Step::Linger, 1)];
const FAMILIES: [Family; 14] = [
    (&[(Step::BatchPoll, 20)], &[Ability::BatchPoll]),
    (&[(Step::Pause, 24), (Step::Resume, 24)], &[Ability::Pause]),
    (&[(Step::Seek, 20)], &[Ability::FullSeek]),
    (&[(Step::SeekToEnds, 8)], &[Ability::FullSeek]),
    (&[(Step::SeekOutOfRange, 3)], &[Ability::FullSeek]),
    (&[(Step::Position, 12)], &[Ability::Position]),
    (&[(Step::Commit, 10)], &[]),
    (&[(Step::OverlappingCommits, 8)], &[Ability::AsyncCommit]),
    (&[(Step::Committed, 6)], &[]),
    (&[(Step::Subscribe, 6)], &[Ability::Resubscribe]),
    (
        &[(Step::SubscribePattern, 4)],
        &[Ability::Resubscribe, Ability::Pattern],
    ),
    (&[(Step::Unsubscribe, 3)], &[Ability::Resubscribe]),
    (
        &[(Step::Assign, 3)],
        &[Ability::Resubscribe, Ability::Assign],
    ),
    (&[(Step::Close, 1)], &[]),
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
pub(super) struct Swarm(Vec<Family>);

impl Swarm {
    pub fn new(rng: &mut ChaCha8Rng) -> Self {
        let families = FAMILIES.into_iter();
        Self(families.filter(|_| rng.random_bool(RUN_SHARE)).collect())
    }

    /// Leaves out the steps that an adapter with these features lacks.
    pub fn limited_to(mut self, supports: &[String]) -> Self {
        (self.0).retain(|(_, needs)| needs.iter().all(|ability| ability.is_in(supports)));
        self
    }

    pub fn has(&self, step: Step) -> bool {
        self.0
            .iter()
            .flat_map(|family| family.0)
            .any(|weighted| weighted.0 == step)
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
        let families = self.0.iter().filter(|_| rng.random_bool(PROGRAM_SHARE));
        let steps = families.flat_map(|family| family.0).chain(&ALWAYS);
        let steps = Vec::from_iter(steps.filter(|weighted| keep(weighted.0)));
        let draw = |_| {
            steps
                .choose_weighted(rng, |weighted| weighted.1)
                .ok()
                .map(|weighted| weighted.0)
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
        for (step, _) in FAMILIES.iter().flat_map(|family| family.0) {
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
