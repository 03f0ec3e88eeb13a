//! The schedule: which fault comes next, when, and for how long. Pure: a seed
//! and settings go in, faults come out, and the same seed gives the same ones.
//!
//! Durations are drawn at 0.3, 1.2 and 3 times the timer that the fault aims
//! at, so that both sides of each time-out are met.

mod aimed;
mod mutate;
pub mod script;

pub use mutate::Parents;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use serde::{Deserialize, Serialize};

use crate::faults::{
    Aim, AimAt, Fault, FaultKind, GrudgeShape, Impair, Impairment, Kill, KillHow, Partition, Pause,
    Plane,
};

/// The multiples of a timer at which durations are drawn.
pub const TIMER_MULTIPLES: [f64; 3] = [0.3, 1.2, 3.0];
/// The multiple at which a fault reliably outlasts its timer. Kafka checks replica lag only every half period.
const LONG_MULTIPLE: f64 = 2.0;
/// The length of a fault that is never healed.
pub const FOREVER_MS: u64 = u64::MAX;
/// The length of a fault that a later step heals. The value is exact in JSON and outlasts any run.
pub const UNTIL_HEALED_MS: u64 = 1 << 40;
/// The least time between the end of one fault and the start of the next, ms.
const GAP_MS_MIN: u64 = 300;

/// The timers that faults aim at.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timers {
    pub session_timeout_ms: u64,
    pub replica_lag_time_max_ms: u64,
}

impl Timers {
    /// How long a fault must last before the cluster reacts to it, in milliseconds.
    pub fn detection_ms(&self, kind: FaultKind, plane: Plane) -> u64 {
        match plane {
            Plane::Replication if kind.is_of_links() => self.replica_lag_time_max_ms,
            _ => self.session_timeout_ms,
        }
    }

    fn aimed_at(&self, fault: &Fault) -> u64 {
        let plane = match fault {
            Fault::Partition(Partition { plane, .. }) | Fault::Impair(Impair { plane, .. }) => {
                *plane
            }
            _ => Plane::All,
        };
        self.detection_ms(fault.kind(), plane)
    }
}

/// What a random schedule draws from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScheduleSettings {
    pub kinds: Vec<FaultKind>,
    /// Strengths that are set; a kind without one gets a usual one at each fault.
    #[serde(default)]
    pub impairments: Vec<Impairment>,
    /// Nodes that are killed at some time and never return.
    pub lost_nodes: u16,
    pub target: AimAt,
    pub plane: Plane,
    pub interval_ms: u64,
    /// Strike at moments in the life of partitions, also while another fault is on.
    #[serde(default)]
    pub aimed: bool,
    /// No fault starts at or after this time, and none lasts beyond it.
    pub end_ms: u64,
    pub timers: Timers,
}

/// One fault with its time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Planned {
    pub id: u64,
    pub at_ms: u64,
    pub lasts_ms: u64,
    pub fault: Fault,
}

impl Planned {
    pub fn ends_ms(&self) -> u64 {
        self.at_ms.saturating_add(self.lasts_ms)
    }

    /// Whether it is never healed.
    pub fn is_forever(&self) -> bool {
        self.lasts_ms == FOREVER_MS
    }
}

/// A source of faults in order of time.
#[derive(Debug)]
pub struct Schedule {
    source: Source,
}

#[derive(Debug)]
enum Source {
    Drawn(Box<Drawn>),
    Set(std::collections::VecDeque<Planned>),
    Scripted(script::Script),
}

#[derive(Debug)]
struct Drawn {
    seed: u64,
    /// How many of the next faults are long, whatever the seed says.
    long_faults: usize,
    min_duration_ms: u64,
    settings: ScheduleSettings,
    rng: ChaCha8Rng,
    /// The kinds that are still to come before any comes again.
    deck: Vec<FaultKind>,
    next_id: u64,
    free_from_ms: u64,
    last_start_ms: u64,
    /// The times at which nodes are lost, the last one first.
    losses: Vec<u64>,
    /// When aimed faults end that are still on.
    on_until_ms: Vec<u64>,
}

impl Schedule {
    /// Faults drawn from a seed.
    pub fn drawn(seed: u64, settings: ScheduleSettings) -> Schedule {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        // Early enough for the rest to show that it goes on without them.
        let window = settings.end_ms / 5..=settings.end_ms / 5 * 3;
        let lost = 0..settings.lost_nodes;
        let mut losses: Vec<u64> = lost.map(|_| rng.random_range(window.clone())).collect();
        losses.sort_unstable_by(|a, b| b.cmp(a));
        let drawn = Drawn {
            losses,
            seed,
            long_faults: 0,
            min_duration_ms: 0,
            settings,
            rng,
            deck: Vec::new(),
            next_id: 1,
            free_from_ms: 0,
            last_start_ms: 0,
            on_until_ms: Vec::new(),
        };
        Schedule {
            source: Source::Drawn(Box::new(drawn)),
        }
    }

    /// Makes the first random fault of each kind outlast its timer.
    #[must_use]
    pub fn with_long_first_round(mut self) -> Schedule {
        if let Source::Drawn(drawn) = &mut self.source {
            drawn.long_faults = drawn.settings.kinds.len();
        }
        self
    }

    /// Makes the first random fault outlast its timer if no other fault reliably would.
    #[must_use]
    pub fn with_a_long_fault(mut self) -> Schedule {
        if let Source::Drawn(drawn) = &mut self.source {
            let (mut preview, timers) = (
                Schedule::drawn(drawn.seed, drawn.settings.clone()),
                drawn.settings.timers,
            );
            let is_long = |planned: Planned| {
                planned.lasts_ms >= scale(timers.aimed_at(&planned.fault), LONG_MULTIPLE)
            };
            let has_one = std::iter::from_fn(|| preview.next_fault()).any(is_long);
            drawn.long_faults = usize::from(!has_one);
        }
        self
    }

    /// Makes every random fault last at least `ms` milliseconds, unless the schedule ends first.
    #[must_use]
    pub fn with_min_duration(mut self, ms: u64) -> Schedule {
        if let Source::Drawn(drawn) = &mut self.source {
            drawn.min_duration_ms = ms;
        }
        self
    }

    /// Faults at set times, as a scenario gives them.
    pub fn set(mut planned: Vec<Planned>) -> Schedule {
        planned.sort_by_key(|p| (p.at_ms, p.id));
        Schedule {
            source: Source::Set(planned.into()),
        }
    }

    /// Faults whose times depend on the cluster. [`Schedule::next_fault`] returns none of them.
    pub fn scripted(script: script::Script) -> Schedule {
        Schedule {
            source: Source::Scripted(script),
        }
    }

    /// The steps of a scripted schedule.
    pub fn script(&self) -> Option<&script::Script> {
        match &self.source {
            Source::Scripted(script) => Some(script),
            Source::Drawn(_) | Source::Set(_) => None,
        }
    }

    /// Whether each fault begins only once the one before it is over.
    pub fn takes_turns(&self) -> bool {
        matches!(&self.source, Source::Drawn(drawn) if !drawn.settings.aimed)
    }

    /// The next fault, or none when the schedule is over.
    pub fn next_fault(&mut self) -> Option<Planned> {
        match &mut self.source {
            Source::Drawn(drawn) => drawn.next_fault(),
            Source::Set(planned) => planned.pop_front(),
            Source::Scripted(_) => None,
        }
    }
}

impl Drawn {
    fn next_fault(&mut self) -> Option<Planned> {
        if self.settings.kinds.is_empty() {
            let at_ms = self.losses.pop()?;
            return Some(self.loss(at_ms));
        }
        if self.settings.aimed {
            return self.next_aimed();
        }
        let interval = self.settings.interval_ms.max(1);
        let wait = self
            .rng
            .random_range(interval / 2..=interval + interval / 2);
        let gap = GAP_MS_MIN + self.rng.random_range(0..=interval / 2);
        let first = self.next_id == 1;
        let at_ms = if first {
            // Even a short run gets a fault.
            (wait / 2).min(self.settings.end_ms / 2)
        } else {
            (self.last_start_ms + wait).max(self.free_from_ms + gap)
        };
        let fault = self.fault();
        let timer = self.settings.timers.aimed_at(&fault);
        let multiple = TIMER_MULTIPLES[self.rng.random_range(0..TIMER_MULTIPLES.len())];
        if let Some(lost_ms) = self.losses.pop_if(|lost_ms| *lost_ms <= at_ms) {
            return Some(self.loss(lost_ms.max(self.free_from_ms)));
        }
        if at_ms >= self.settings.end_ms {
            return None;
        }
        let multiple = if self.long_faults > 0 {
            LONG_MULTIPLE
        } else {
            multiple
        };
        self.long_faults = self.long_faults.saturating_sub(1);
        let lasts_ms = scale(timer, multiple)
            .max(self.min_duration_ms)
            .min(self.settings.end_ms - at_ms);
        let planned = Planned {
            id: self.next_id,
            at_ms,
            lasts_ms,
            fault,
        };
        self.next_id += 1;
        self.last_start_ms = at_ms;
        self.free_from_ms = planned.ends_ms();
        Some(planned)
    }

    fn loss(&mut self, at_ms: u64) -> Planned {
        let aim = Aim::new(self.settings.target.clone(), self.rng.random());
        let how = KillHow::Kill;
        let planned = Planned {
            id: self.next_id,
            at_ms,
            lasts_ms: FOREVER_MS,
            fault: Fault::Kill(Kill { aim, how }),
        };
        self.next_id += 1;
        self.last_start_ms = at_ms;
        self.free_from_ms = at_ms;
        planned
    }

    fn fault(&mut self) -> Fault {
        let kind = self.kind();
        let aim = Aim::new(self.settings.target.clone(), self.rng.random());
        if kind.is_simulated() {
            return Fault::of_machine(kind, aim);
        }
        match kind {
            FaultKind::Kill => Fault::Kill(Kill {
                aim,
                how: KillHow::Kill,
            }),
            FaultKind::Pause => Fault::Pause(Pause { aim }),
            FaultKind::Partition => {
                let shape = self.shape();
                Fault::Partition(Partition {
                    shape,
                    aim,
                    plane: self.settings.plane,
                })
            }
            _ => {
                let shape = self.shape();
                Fault::Impair(Impair {
                    shape,
                    aim,
                    plane: self.settings.plane,
                    impairment: self.impairment(kind),
                })
            }
        }
    }

    /// Kinds are dealt like cards: each comes once before any comes again.
    fn kind(&mut self) -> FaultKind {
        if self.deck.is_empty() {
            self.deck.clone_from(&self.settings.kinds);
        }
        let chosen = self.rng.random_range(0..self.deck.len());
        self.deck.swap_remove(chosen)
    }

    /// The strength that was asked for, or one of the usual ones.
    fn impairment(&mut self, kind: FaultKind) -> Impairment {
        let asked = &self.settings.impairments;
        let asked = asked.iter().find(|asked| asked.kind() == kind);
        let usual = Impairment::usual(kind);
        let chosen = usual[self.rng.random_range(0..usual.len())];
        asked.copied().unwrap_or(chosen)
    }

    /// A target of one role is isolated or cut one way; others get any shape.
    fn shape(&mut self) -> GrudgeShape {
        let shapes: &[GrudgeShape] = match self.settings.target {
            AimAt::Leader => &[
                GrudgeShape::IsolateLeader,
                GrudgeShape::IsolateLeader,
                GrudgeShape::OneWay,
            ],
            AimAt::Controller | AimAt::Node(_) | AimAt::Follower(_) => {
                &[GrudgeShape::IsolateOne, GrudgeShape::OneWay]
            }
            AimAt::Followers => &[GrudgeShape::IsolateEach],
            AimAt::Random | AimAt::All => &GrudgeShape::ALL,
        };
        shapes[self.rng.random_range(0..shapes.len())]
    }
}

#[expect(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "timers are milliseconds far below 2^52 and multiples are positive"
)]
fn scale(timer_ms: u64, multiple: f64) -> u64 {
    (timer_ms as f64 * multiple).round() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) fn settings() -> ScheduleSettings {
        ScheduleSettings {
            kinds: FaultKind::ALL.to_vec(),
            impairments: Vec::new(),
            lost_nodes: 0,
            target: AimAt::Random,
            plane: Plane::All,
            interval_ms: 5000,
            aimed: false,
            end_ms: 30_000,
            timers: Timers {
                session_timeout_ms: 1500,
                replica_lag_time_max_ms: 2000,
            },
        }
    }

    pub(super) fn all(seed: u64, settings: ScheduleSettings) -> Vec<Planned> {
        let mut schedule = Schedule::drawn(seed, settings);
        std::iter::from_fn(|| schedule.next_fault()).collect()
    }

    #[test]
    fn the_same_seed_gives_the_same_faults() {
        assert_eq!(all(7, settings()), all(7, settings()));
        assert_ne!(all(7, settings()), all(8, settings()));
    }

    #[test]
    fn half_a_minute_holds_a_handful_of_faults_and_ends_healed() {
        for seed in 0..200 {
            let faults = all(seed, settings());
            assert!(
                (3..=10).contains(&faults.len()),
                "seed {seed}: {} faults",
                faults.len()
            );
            assert!(faults.iter().all(|f| f.ends_ms() <= 30_000));
            assert!(faults.windows(2).all(|w| w[0].ends_ms() < w[1].at_ms));
        }
    }

    #[test]
    fn durations_fall_on_both_sides_of_the_timer_aimed_at() {
        let mut replication = settings();
        replication.kinds = vec![FaultKind::Partition];
        replication.plane = Plane::Replication;
        let durations: std::collections::BTreeSet<u64> = (0..20)
            .flat_map(|seed| all(seed, replication.clone()))
            .map(|f| f.lasts_ms)
            .collect();
        for expected in [600, 2400, 6000] {
            assert!(durations.contains(&expected), "{durations:?}");
        }
    }

    #[test]
    fn every_kind_comes_once_before_any_comes_again() {
        let many = ScheduleSettings {
            end_ms: 300_000,
            ..settings()
        };
        let kinds: Vec<_> = all(5, many).iter().map(|p| p.fault.kind()).collect();
        assert!(kinds.len() >= 2 * FaultKind::ALL.len());
        for round in kinds.chunks_exact(FaultKind::ALL.len()) {
            let distinct: std::collections::BTreeSet<_> = round.iter().collect();
            assert_eq!(distinct.len(), FaultKind::ALL.len(), "{round:?}");
        }
    }

    #[test]
    fn long_faults_outlast_the_session_timeout_on_every_seed() {
        let durations = |mut schedule: Schedule| {
            std::iter::from_fn(move || Some(schedule.next_fault()?.lasts_ms))
        };
        for seed in 0..200 {
            let schedule = || Schedule::drawn(seed, settings());
            assert!(durations(schedule().with_a_long_fault()).any(|ms| ms >= 3000));
            assert!(
                durations(schedule().with_long_first_round())
                    .take(3)
                    .eq([3000; 3])
            );
        }
    }

    #[test]
    fn no_kinds_means_no_faults() {
        let none = ScheduleSettings {
            kinds: Vec::new(),
            ..settings()
        };
        assert!(all(1, none).is_empty());
    }

    #[test]
    fn faults_survive_the_way_through_json() {
        for planned in all(3, settings()) {
            let text = serde_json::to_string(&planned).expect("faults are plain data");
            assert_eq!(
                serde_json::from_str::<Planned>(&text).expect("it was just written"),
                planned
            );
        }
    }

    #[test]
    fn lost_nodes_are_killed_once_each_and_forever_with_other_faults_or_without() {
        for kinds in [vec![], FaultKind::ALL.to_vec()] {
            let settings = ScheduleSettings {
                kinds: kinds.clone(),
                lost_nodes: 2,
                ..settings()
            };
            let faults = all(3, settings);
            let forever: Vec<_> = faults.iter().filter(|p| p.is_forever()).collect();
            assert_eq!(forever.len(), 2, "{kinds:?}");
            assert!(forever.iter().all(|p| p.fault.kind() == FaultKind::Kill));
            assert!(faults.is_sorted_by_key(|p| p.at_ms));
            assert_eq!(faults.len() > 2, !kinds.is_empty());
        }
    }
}
