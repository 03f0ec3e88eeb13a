//! Generates faults from a seed.
//!
//! The order of calls to the random number generator must not change, or stored seeds would no
//! longer reproduce their runs.

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use super::planned::PlannedFault;
use super::timers::Timers;
use crate::faults::{
    Fault, FaultKind, GrudgeShape, Impairment, ImpairmentFault, Partition, Plane, RequestFault,
    TargetRole, TargetSelector, Trigger, TriggerEvent,
};

/// Fault durations as multiples of a timeout, chosen to fall on both sides of it.
const TIMER_MULTIPLES: [f64; 3] = [0.3, 1.2, 3.0];
/// The multiple at which a fault reliably outlasts its timer. Kafka checks replica lag only every half period.
const LONG_MULTIPLE: f64 = 2.0;
/// The minimum time between the end of one fault and the start of the next.
const GAP_MS_MIN: u64 = 300;

/// More concurrent faults would leave too little of the cluster running to expose bugs.
pub(super) const MAX_CONCURRENT_FAULTS: usize = 2;
/// The percentage of faults that wait for a trigger.
const TRIGGERED_PERCENT: u32 = 75;
/// Delays after a trigger event. The cluster's reaction is mostly complete after the longest.
const AFTER_MS: [u64; 5] = [0, 0, 1, 4, 20];

/// The parameters of a random schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScheduleSettings {
    /// The kinds to choose from.
    pub kinds: Vec<FaultKind>,
    /// Fixed strengths. Other impairments use a random preset for each fault.
    pub impairments: Vec<Impairment>,
    /// The role that faults target.
    pub target: TargetRole,
    /// The traffic that network faults affect.
    pub plane: Plane,
    /// The mean time between fault starts, in milliseconds.
    pub interval_ms: u64,
    /// Whether faults may wait for a [`Trigger`] and overlap.
    pub triggered: bool,
    /// The end of the schedule in milliseconds.
    pub end_ms: u64,
    /// The timeouts from which fault durations are derived.
    pub timers: Timers,
}

#[derive(Debug)]
pub(super) struct RandomSchedule {
    seed: u64,
    /// The number of upcoming faults that must outlast their timeout.
    pub long_faults: usize,
    pub min_duration_ms: u64,
    /// The request faults whose APIs the user selected.
    pub requests: Vec<RequestFault>,
    pub settings: ScheduleSettings,
    pub rng: ChaCha8Rng,
    /// The kinds not yet used in the current round.
    unused_kinds: Vec<FaultKind>,
    next_id: u64,
    free_from_ms: u64,
    last_start_ms: u64,
    /// The end times of the active faults in a triggered schedule.
    active_until_ms: Vec<u64>,
}

impl RandomSchedule {
    pub fn new(seed: u64, settings: ScheduleSettings) -> Self {
        RandomSchedule {
            seed,
            long_faults: 0,
            min_duration_ms: 0,
            requests: Vec::new(),
            settings,
            rng: ChaCha8Rng::seed_from_u64(seed),
            unused_kinds: Vec::new(),
            next_id: 1,
            free_from_ms: 0,
            last_start_ms: 0,
            active_until_ms: Vec::new(),
        }
    }

    /// Lengthens the first fault if no fault would reliably outlast its timeout.
    pub fn ensure_long_fault(&mut self) {
        let (mut preview, timers) = (
            Self::new(self.seed, self.settings.clone()),
            self.settings.timers,
        );
        let is_long = |planned: PlannedFault| {
            planned.lasts_ms >= scale(timers.detection_ms_for(&planned.fault), LONG_MULTIPLE)
        };
        let has_one = std::iter::from_fn(|| preview.next_fault()).any(is_long);
        self.long_faults = usize::from(!has_one);
    }

    pub fn next_fault(&mut self) -> Option<PlannedFault> {
        if self.settings.kinds.is_empty() {
            return None;
        }
        if self.settings.triggered {
            return self.next_triggered();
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
        let timer = self.settings.timers.detection_ms_for(&fault);
        let multiple = TIMER_MULTIPLES[self.rng.random_range(0..TIMER_MULTIPLES.len())];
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
        let planned = self.plan(at_ms, lasts_ms, fault);
        self.free_from_ms = planned.ends_ms();
        Some(planned)
    }

    /// Returns a fault that may wait for a trigger and overlap another fault. Many replication bugs
    /// need a second fault during the recovery from the first.
    fn next_triggered(&mut self) -> Option<PlannedFault> {
        let interval = self.settings.interval_ms.max(1);
        let wait = self
            .rng
            .random_range(interval / 4..=interval + interval / 2);
        let mut at_ms = self.last_start_ms + wait;
        self.active_until_ms.retain(|until_ms| *until_ms > at_ms);
        if self.active_until_ms.len() >= MAX_CONCURRENT_FAULTS {
            at_ms = self.active_until_ms.iter().copied().min().unwrap_or(at_ms);
            self.active_until_ms.retain(|until_ms| *until_ms > at_ms);
        }
        if at_ms >= self.settings.end_ms {
            return None;
        }
        let mut fault = self.fault();
        let timer = self.settings.timers.detection_ms_for(&fault);
        let multiple = TIMER_MULTIPLES[self.rng.random_range(0..TIMER_MULTIPLES.len())];
        let selector = fault.selector_mut();
        // Bias random targets toward leaders.
        if selector.role == TargetRole::Random && self.rng.random_ratio(1, 2) {
            selector.role = TargetRole::Leader;
        }
        if self.rng.random_ratio(TRIGGERED_PERCENT, 100) {
            selector.trigger = Some(Trigger {
                event: TriggerEvent::ALL[self.rng.random_range(0..TriggerEvent::ALL.len())],
                after_ms: AFTER_MS[self.rng.random_range(0..AFTER_MS.len())],
            });
        }
        let planned = self.plan(
            at_ms,
            scale(timer, multiple).min(self.settings.end_ms - at_ms),
            fault,
        );
        self.active_until_ms.push(planned.ends_ms());
        Some(planned)
    }

    fn plan(&mut self, at_ms: u64, lasts_ms: u64, fault: Fault) -> PlannedFault {
        let id = self.next_id;
        self.next_id += 1;
        self.last_start_ms = at_ms;
        PlannedFault {
            id,
            at_ms,
            lasts_ms,
            fault,
        }
    }

    fn fault(&mut self) -> Fault {
        let kind = self.kind();
        self.fault_of(kind)
    }

    /// Chooses the parameters of a fault.
    pub fn fault_of(&mut self, kind: FaultKind) -> Fault {
        let selector = TargetSelector::new(self.settings.target.clone(), self.rng.random());
        if let Some(mut fault) = Fault::on_nodes(kind, selector.clone()) {
            if let Fault::Request(fault) = &mut fault
                && let Some(given) = self.requests.iter().find(|it| it.action == fault.action)
            {
                fault.apis.clone_from(&given.apis);
            }
            return fault;
        }
        let (shape, plane) = (self.shape(), self.settings.plane);
        if kind == FaultKind::Partition {
            return Fault::Partition(Partition {
                shape,
                selector,
                plane,
            });
        }
        Fault::Impair(ImpairmentFault {
            shape,
            selector,
            plane,
            impairment: self.impairment(kind),
        })
    }

    /// Samples without replacement, so that every kind occurs before any repeats.
    fn kind(&mut self) -> FaultKind {
        if self.unused_kinds.is_empty() {
            self.unused_kinds.clone_from(&self.settings.kinds);
        }
        let chosen = self.rng.random_range(0..self.unused_kinds.len());
        self.unused_kinds.swap_remove(chosen)
    }

    /// Returns the configured strength, or else a random preset.
    fn impairment(&mut self, kind: FaultKind) -> Impairment {
        let configured = &self.settings.impairments;
        let configured = configured
            .iter()
            .find(|configured| configured.kind() == kind);
        let presets = Impairment::presets(kind);
        let chosen = presets[self.rng.random_range(0..presets.len())];
        configured.copied().unwrap_or(chosen)
    }

    /// Chooses a shape. With a specific target role, only shapes that single out the target apply.
    fn shape(&mut self) -> GrudgeShape {
        let shapes: &[GrudgeShape] = match self.settings.target {
            TargetRole::Leader => &[
                GrudgeShape::IsolateLeader,
                GrudgeShape::IsolateLeader,
                GrudgeShape::OneWay,
            ],
            TargetRole::Controller
            | TargetRole::Coordinator
            | TargetRole::App
            | TargetRole::Node(_)
            | TargetRole::Follower(_) => &[GrudgeShape::IsolateOne, GrudgeShape::OneWay],
            TargetRole::Rack | TargetRole::NamedRack(_) => &[GrudgeShape::IsolateGroup],
            TargetRole::Followers => &[GrudgeShape::IsolateEach],
            TargetRole::Random | TargetRole::Broker | TargetRole::All => &GrudgeShape::ALL,
        };
        shapes[self.rng.random_range(0..shapes.len())]
    }
}

fn scale(timer_ms: u64, multiple: f64) -> u64 {
    (timer_ms as f64 * multiple).round() as u64
}
