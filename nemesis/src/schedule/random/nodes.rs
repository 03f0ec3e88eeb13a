//! Times the random faults on nodes by the clock.
//!
//! A fault lasts a multiple of the time after which the cluster reacts to it. That is the failover time, or
//! `replica.lag.time.max.ms` for a network fault on the replication plane, because that is when the ISR
//! shrinks. The multiple is random, with these exceptions, which the harness selects in the settings:
//!
//! - Only a few faults fit into a run on a slow system such as Kafka, so the first of each kind is long.
//! - If the faults target leaders, at least one is long, so that a failover is tested.
//! - On a third-party key-value store, every fault outlasts the time that the store needs to detect it.
//!
//! With storage faults on real nodes, each fault first waits for new acknowledgments, so that there is
//! something to lose. One that destroys a replica also waits until every ISR is full.

use rand::RngExt;

use super::sampler::Sampler;
use super::settings::{LongFaults, RandomSettings};
use crate::faults::{Fault, TargetRole, Trigger, TriggerEvent};
use crate::schedule::script::{Action, Condition, Span};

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

/// Generates the steps that inject faults on nodes.
pub(super) fn actions(seed: u64, settings: RandomSettings) -> impl Iterator<Item = Action> + Send {
    NodeFaults::new(seed, settings.clone()).flat_map(move |timed| timed.into_actions(&settings))
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct TimedFault {
    pub at_ms: u64,
    pub lasts_ms: u64,
    pub fault: Fault,
}

impl TimedFault {
    pub fn ends_ms(&self) -> u64 {
        self.at_ms + self.lasts_ms
    }

    fn into_actions(self, settings: &RandomSettings) -> Vec<Action> {
        let mut actions = vec![Action::At(self.at_ms)];
        if !settings.triggered {
            // Otherwise, a slow restart and the next kill would leave two brokers down.
            let writes = settings.min_acks;
            actions.push(Action::optional_wait(Condition::Recovered { writes }));
            // No system survives the loss of a replica while the others are still catching up.
            if settings.waits_for_full_isr && self.fault.kind().loses_records(true) {
                actions.push(Action::optional_wait(Condition::Replicated));
            }
        }
        actions.push(Action::Inject {
            fault: self.fault,
            name: None,
            lasts: Some(Span::Millis(self.lasts_ms)),
            is_optional: true,
        });
        actions
    }
}

/// Random faults in the order of their start times.
pub(super) struct NodeFaults {
    sampler: Sampler,
    /// The number of upcoming faults that must outlast their timeout.
    long_faults: usize,
    /// The start of the previous fault.
    last_start_ms: Option<u64>,
    /// The end times of the faults that may still be active.
    ends_ms: Vec<u64>,
}

impl NodeFaults {
    pub fn new(seed: u64, settings: RandomSettings) -> Self {
        let long_faults = match settings.long_faults {
            LongFaults::ByChance => 0,
            LongFaults::AtLeastOne => usize::from(!has_long_fault_by_chance(seed, &settings)),
            LongFaults::FirstRound => settings.kinds.len(),
        };
        Self {
            sampler: Sampler::new(seed, settings),
            long_faults,
            last_start_ms: None,
            ends_ms: Vec::new(),
        }
    }

    /// Returns a fault that starts after the previous one has ended.
    fn next_separate(&mut self) -> Option<TimedFault> {
        let Sampler { settings, rng, .. } = &mut self.sampler;
        let (interval_ms, end_ms) = (settings.interval_ms.max(1), settings.end_ms);
        let wait_ms = rng.random_range(interval_ms / 2..=interval_ms + interval_ms / 2);
        let gap_ms = GAP_MS_MIN + rng.random_range(0..=interval_ms / 2);
        let at_ms = match (self.last_start_ms, self.ends_ms.pop()) {
            (Some(start_ms), Some(ended_ms)) => (start_ms + wait_ms).max(ended_ms + gap_ms),
            // Even a short run gets a fault.
            _ => (wait_ms / 2).min(end_ms / 2),
        };
        if at_ms >= end_ms {
            return None;
        }
        let fault = self.sampler.fault();
        let mut multiple = self.sampler.choose(&TIMER_MULTIPLES);
        if self.long_faults > 0 {
            self.long_faults -= 1;
            multiple = LONG_MULTIPLE;
        }
        let settings = &self.sampler.settings;
        let lasts_ms = duration_ms(settings, &fault, multiple).max(settings.min_duration_ms);
        Some(TimedFault {
            at_ms,
            lasts_ms: lasts_ms.min(end_ms - at_ms),
            fault,
        })
    }

    /// Returns a fault that may wait for a trigger and overlap another fault. Many replication bugs
    /// need a second fault during the recovery from the first.
    fn next_triggered(&mut self) -> Option<TimedFault> {
        let Sampler { settings, rng, .. } = &mut self.sampler;
        let (interval_ms, end_ms) = (settings.interval_ms.max(1), settings.end_ms);
        let wait_ms = rng.random_range(interval_ms / 4..=interval_ms + interval_ms / 2);
        let mut at_ms = self.last_start_ms.unwrap_or(0) + wait_ms;
        self.ends_ms.retain(|ends_ms| *ends_ms > at_ms);
        if self.ends_ms.len() >= MAX_CONCURRENT_FAULTS {
            at_ms = self.ends_ms.iter().copied().min().unwrap_or(at_ms);
            self.ends_ms.retain(|ends_ms| *ends_ms > at_ms);
        }
        if at_ms >= end_ms {
            return None;
        }
        let mut fault = self.sampler.fault();
        let multiple = self.sampler.choose(&TIMER_MULTIPLES);
        let lasts_ms = duration_ms(&self.sampler.settings, &fault, multiple);
        self.aim(&mut fault);
        Some(TimedFault {
            at_ms,
            lasts_ms: lasts_ms.min(end_ms - at_ms),
            fault,
        })
    }

    /// Biases a random target toward leaders, and usually adds a trigger.
    fn aim(&mut self, fault: &mut Fault) {
        let selector = fault.selector_mut();
        if selector.role == TargetRole::Random && self.sampler.rng.random_ratio(1, 2) {
            selector.role = TargetRole::Leader;
        }
        if self.sampler.rng.random_ratio(TRIGGERED_PERCENT, 100) {
            selector.trigger = Some(Trigger {
                event: self.sampler.choose(&TriggerEvent::ALL),
                after_ms: self.sampler.choose(&AFTER_MS),
            });
        }
    }
}

impl Iterator for NodeFaults {
    type Item = TimedFault;

    fn next(&mut self) -> Option<TimedFault> {
        if self.sampler.settings.kinds.is_empty() {
            return None;
        }
        let timed = if self.sampler.settings.triggered {
            self.next_triggered()?
        } else {
            self.next_separate()?
        };
        self.last_start_ms = Some(timed.at_ms);
        self.ends_ms.push(timed.ends_ms());
        Some(timed)
    }
}

fn has_long_fault_by_chance(seed: u64, settings: &RandomSettings) -> bool {
    let by_chance = RandomSettings {
        long_faults: LongFaults::ByChance,
        ..settings.clone()
    };
    NodeFaults::new(seed, by_chance)
        .any(|timed| timed.lasts_ms >= duration_ms(settings, &timed.fault, LONG_MULTIPLE))
}

/// Returns a `multiple` of the time after which the cluster reacts to `fault`.
fn duration_ms(settings: &RandomSettings, fault: &Fault, multiple: f64) -> u64 {
    (settings.timers.detection_ms_for(fault) as f64 * multiple).round() as u64
}
