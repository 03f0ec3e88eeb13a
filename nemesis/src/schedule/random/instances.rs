//! Times the random faults on client instances by the state of their group.
//!
//! The session timeout of an unmodified application is unknown, and an instance that waits for a
//! rebalance has nothing to lose. The clock therefore cannot time these faults.
//!
//! Each fault waits until the instances have worked undisturbed for a while. Every second SIGKILL comes
//! right after a commit. In every second round, a pause or a partition lasts until the group has removed
//! the instance. An added instance stays until it has joined, and the other faults last a random time of up
//! to 7 seconds.

use rand::RngExt;
use rand::seq::SliceRandom;

use super::sampler::Sampler;
use super::settings::RandomSettings;
use crate::faults::{Fault, FaultKind, KillMode};
use crate::schedule::script::{Action, Condition, Span};

/// The name of a fault that lasts until the group has rebalanced.
const HELD_FAULT: &str = "instance";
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

/// Generates the steps that inject faults on instances, one fault at a time.
pub(super) fn actions(seed: u64, settings: RandomSettings) -> impl Iterator<Item = Action> + Send {
    let mut faults = InstanceFaults {
        sampler: Sampler::new(seed, settings),
        round: Vec::new(),
        rounds: 0,
        crashes: 0,
        elapsed_ms: 0,
    };
    std::iter::from_fn(move || faults.next_actions()).flatten()
}

struct InstanceFaults {
    sampler: Sampler,
    /// The remaining faults of the round, last first.
    round: Vec<Fault>,
    rounds: u64,
    crashes: u64,
    /// When the previous fault would end if rebalances took no time.
    elapsed_ms: u64,
}

impl InstanceFaults {
    /// Returns the steps of the next fault, unless it cannot start in time.
    fn next_actions(&mut self) -> Option<Vec<Action>> {
        if self.round.is_empty() {
            self.plan_round();
        }
        let fault = self.round.pop()?;
        let Sampler { rng, settings, .. } = &mut self.sampler;
        let gap_ms = rng.random_range(settings.interval_ms / 20..=settings.interval_ms / 5);
        self.elapsed_ms += gap_ms;
        if self.elapsed_ms >= settings.end_ms {
            return None;
        }
        let mut actions = vec![Action::optional_wait(Condition::Working {
            for_ms: gap_ms,
            awaits_commit: self.follows_commit(&fault),
        })];
        if self.awaits_rebalance(&fault) {
            self.elapsed_ms += LONG_MS;
            actions.extend(hold_until_takeover(fault));
        } else {
            let lasts_ms = self.sampler.choose(&DURATIONS_MS);
            self.elapsed_ms += lasts_ms;
            actions.push(Action::Inject {
                fault,
                name: None,
                lasts: Some(Span::Millis(lasts_ms)),
                is_optional: true,
            });
        }
        Some(actions)
    }

    /// Committed records that are still in memory are at risk only briefly, so every other crash
    /// follows a commit. The rest come at a random time, when there is more uncommitted output to
    /// duplicate.
    fn follows_commit(&mut self, fault: &Fault) -> bool {
        let is_crash = matches!(fault, Fault::Kill(kill) if kill.mode == KillMode::Kill);
        self.crashes += u64::from(is_crash);
        is_crash && self.crashes % 2 == 1
    }

    /// An added instance always stays until it has joined. In every other round, a silenced one stays
    /// silent until it has been evicted.
    fn awaits_rebalance(&self, fault: &Fault) -> bool {
        let is_silence = matches!(fault, Fault::Pause(_) | Fault::Partition(_));
        fault.kind() == FaultKind::Rescale || (is_silence && self.rounds % 2 == 1)
    }

    /// Plans every kind in random order, after two crashes. These usually hit different instances
    /// and share one rebalance, so they fit into a short run.
    fn plan_round(&mut self) {
        let mut crashes = Vec::new();
        for kind in self.sampler.settings.kinds.clone() {
            if kind != FaultKind::Kill {
                self.round.push(self.sampler.fault_of(kind));
                continue;
            }
            for mode in KILLS {
                if let Fault::Kill(mut kill) = self.sampler.fault_of(kind) {
                    kill.mode = mode;
                    self.round.push(Fault::Kill(kill));
                }
            }
            crashes = self.round.split_off(self.round.len() - 2);
        }
        self.round.shuffle(&mut self.sampler.rng);
        self.round.extend(crashes);
        self.rounds += 1;
    }
}

/// Returns steps that keep `fault` active beyond a session timeout that the harness does not know.
fn hold_until_takeover(fault: Fault) -> [Action; 3] {
    [
        Action::Inject {
            fault,
            name: Some(HELD_FAULT.to_owned()),
            lasts: None,
            is_optional: true,
        },
        Action::optional_wait(Condition::Takeover {
            at_least_ms: LONG_MS,
        }),
        Action::Heal(Some(HELD_FAULT.to_owned())),
    ]
}
