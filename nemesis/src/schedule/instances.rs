//! Generates faults for client instances from a seed.
//!
//! The session timeout of an unmodified application is unknown, and an instance that waits for a
//! rebalance has nothing to lose. These faults are therefore timed relative to the group's state.

use rand::RngExt;
use rand::seq::SliceRandom;

use super::planned::PlannedFault;
use super::random::{RandomSchedule, ScheduleSettings};
use crate::faults::{Fault, FaultKind, KillMode};

/// Exceeds the shortest session timeout that Kafka accepts by default, which is 6 s.
const LONG_MS: u64 = 7_000;
const DURATIONS_MS: [u64; 4] = [500, 1_000, 3_000, LONG_MS];
/// A `kill` stands for these faults in each round. A crash must hit a short window to lose a
/// record, so it needs more attempts than the other faults.
const KILLS: [KillMode; 4] = [
    KillMode::Term,
    KillMode::Kill,
    KillMode::Kill,
    KillMode::Kill,
];

/// A fault on a client instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InstanceFault {
    /// The fault. Its start time assumes that rebalances take no time.
    pub planned: PlannedFault,
    /// How long the instances work undisturbed before the fault, in milliseconds.
    pub gap_ms: u64,
    /// Whether the fault is extended until the instance has left or joined the group.
    pub awaits_rebalance: bool,
    /// Whether the fault waits for the next offset commit after the gap, and hits the committer.
    pub follows_commit: bool,
}

/// A sequence of faults on client instances, one at a time. Their IDs are odd.
#[derive(Debug)]
pub struct InstanceSchedule {
    pub(super) random: RandomSchedule,
    /// The remaining faults of the round, last first.
    round: Vec<Fault>,
    rounds: u64,
    crashes: u64,
    next_id: u64,
    free_from_ms: u64,
}

impl InstanceSchedule {
    /// Creates a schedule. The same seed and settings yield the same faults.
    pub fn new(seed: u64, settings: ScheduleSettings) -> Self {
        Self {
            random: RandomSchedule::new(seed, settings),
            round: Vec::new(),
            rounds: 0,
            crashes: 0,
            next_id: 1,
            free_from_ms: 0,
        }
    }

    /// Plans every kind in random order, after two crashes. These usually hit different instances
    /// and share one rebalance, so they fit into a short run.
    fn plan_round(&mut self) {
        let mut crashes = Vec::new();
        for kind in self.random.settings.kinds.clone() {
            if kind != FaultKind::Kill {
                self.round.push(self.random.fault_of(kind));
                continue;
            }
            for mode in KILLS {
                if let Fault::Kill(mut kill) = self.random.fault_of(kind) {
                    kill.mode = mode;
                    self.round.push(Fault::Kill(kill));
                }
            }
            crashes = self.round.split_off(self.round.len() - 2);
        }
        self.round.shuffle(&mut self.random.rng);
        self.round.extend(crashes);
        self.rounds += 1;
    }
}

impl Iterator for InstanceSchedule {
    type Item = InstanceFault;

    fn next(&mut self) -> Option<InstanceFault> {
        if self.round.is_empty() {
            self.plan_round();
        }
        let fault = self.round.pop()?;
        let RandomSchedule { rng, settings, .. } = &mut self.random;
        let gap_ms = rng.random_range(settings.interval_ms / 20..=settings.interval_ms / 5);
        let is_silence = matches!(fault, Fault::Pause(_) | Fault::Partition(_));
        let awaits_rebalance =
            fault.kind() == FaultKind::Rescale || is_silence && self.rounds % 2 == 1;
        let lasts_ms = match awaits_rebalance {
            true => LONG_MS,
            false => DURATIONS_MS[rng.random_range(0..DURATIONS_MS.len())],
        };
        // Committed records that are still in memory are at risk only briefly. The other crashes
        // come at a random time, when there is more uncommitted output to duplicate.
        let is_crash = matches!(&fault, Fault::Kill(kill) if kill.mode == KillMode::Kill);
        self.crashes += u64::from(is_crash);
        let follows_commit = is_crash && self.crashes % 2 == 1;
        let planned = PlannedFault {
            id: self.next_id,
            at_ms: self.free_from_ms + gap_ms,
            lasts_ms,
            fault,
        };
        self.next_id += 2;
        self.free_from_ms = planned.ends_ms();
        (planned.at_ms < settings.end_ms).then_some(InstanceFault {
            planned,
            gap_ms,
            awaits_rebalance,
            follows_commit,
        })
    }
}
