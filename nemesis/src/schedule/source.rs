//! A common interface to random, fixed and scripted schedules.

use super::instances::{InstanceFault, InstanceSchedule};
use super::planned::PlannedFault;
use super::random::{RandomSchedule, ScheduleSettings};
use super::script::Script;
use crate::faults::RequestFault;

/// A sequence of faults, ordered by start time.
#[derive(Debug)]
pub struct Schedule {
    source: Source,
    min_acks: u64,
    waits_for_full_isr: bool,
    instances: Option<Box<InstanceSchedule>>,
}

#[derive(Debug)]
enum Source {
    Random(Box<RandomSchedule>),
    Fixed(std::collections::VecDeque<PlannedFault>),
    Scripted(Script),
}

impl Schedule {
    fn new(source: Source) -> Schedule {
        Schedule {
            source,
            instances: None,
            min_acks: 0,
            waits_for_full_isr: false,
        }
    }

    /// Creates a random schedule. The same seed and settings yield the same faults.
    pub fn random(seed: u64, settings: ScheduleSettings) -> Schedule {
        let random = RandomSchedule::new(seed, settings);
        Schedule::new(Source::Random(Box::new(random)))
    }

    /// Makes the first random fault of each kind outlast its timer.
    #[must_use]
    pub fn with_long_first_round(mut self) -> Schedule {
        if let Source::Random(random) = &mut self.source {
            random.long_faults = random.settings.kinds.len();
        }
        self
    }

    /// Makes the first random fault outlast its timer if no other fault reliably would.
    #[must_use]
    pub fn with_a_long_fault(mut self) -> Schedule {
        if let Source::Random(random) = &mut self.source {
            random.ensure_long_fault();
        }
        self
    }

    /// Makes every random fault last at least `ms` milliseconds, unless the schedule ends first.
    #[must_use]
    pub fn with_min_duration(mut self, ms: u64) -> Schedule {
        if let Source::Random(random) = &mut self.source {
            random.min_duration_ms = ms;
        }
        self
    }

    /// Delays each random fault until `count` writes have been acknowledged since the last one ended.
    #[must_use]
    pub fn with_min_acks(mut self, count: u64) -> Schedule {
        self.min_acks = count;
        self
    }

    /// Returns the count from [`Schedule::with_min_acks`], which is 0 by default.
    pub fn min_acks(&self) -> u64 {
        self.min_acks
    }

    /// Sets whether a random fault that destroys a replica waits until all replicas are in sync.
    #[must_use]
    pub fn with_wait_for_full_isr(mut self, waits: bool) -> Schedule {
        self.waits_for_full_isr = waits;
        self
    }

    /// Returns the value from [`Schedule::with_wait_for_full_isr`], which is `false` by default.
    pub fn waits_for_full_isr(&self) -> bool {
        self.waits_for_full_isr
    }

    /// Adds faults on client instances to a random schedule. They may overlap the faults on nodes.
    #[must_use]
    pub fn with_instances(mut self, instances: InstanceSchedule) -> Schedule {
        self.instances = Some(Box::new(instances));
        self
    }

    /// Returns the next of the faults that [`Schedule::with_instances`] added.
    pub fn next_instance_fault(&mut self) -> Option<InstanceFault> {
        self.instances.as_mut()?.next()
    }

    /// Restricts each random request fault to the APIs of the entry with the same action.
    #[must_use]
    pub fn with_request_apis(mut self, requests: &[RequestFault]) -> Schedule {
        if let Source::Random(random) = &mut self.source {
            random.requests = requests.to_vec();
        }
        if let Some(instances) = &mut self.instances {
            instances.random.requests = requests.to_vec();
        }
        self
    }

    /// Creates a schedule of faults at fixed times.
    pub fn fixed(mut planned: Vec<PlannedFault>) -> Schedule {
        planned.sort_by_key(|p| (p.at_ms, p.id));
        Schedule::new(Source::Fixed(planned.into()))
    }

    /// Creates a schedule from a script. The caller runs the steps, and [`Schedule::next_fault`]
    /// returns `None`.
    pub fn scripted(script: Script) -> Schedule {
        Schedule::new(Source::Scripted(script))
    }

    /// Returns the script, if the schedule has one.
    pub fn script(&self) -> Option<&Script> {
        match &self.source {
            Source::Scripted(script) => Some(script),
            Source::Random(_) | Source::Fixed(_) => None,
        }
    }

    /// Returns whether each fault must wait until the previous one is healed.
    pub fn is_sequential(&self) -> bool {
        matches!(&self.source, Source::Random(random) if !random.settings.triggered)
    }

    /// Returns the next fault, or `None` at the end of the schedule.
    pub fn next_fault(&mut self) -> Option<PlannedFault> {
        match &mut self.source {
            Source::Random(random) => {
                let mut planned = random.next_fault()?;
                // Faults on instances have the odd IDs.
                planned.id *= 1 + u64::from(self.instances.is_some());
                Some(planned)
            }
            Source::Fixed(planned) => planned.pop_front(),
            Source::Scripted(_) => None,
        }
    }
}
