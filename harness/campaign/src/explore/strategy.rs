//! Search strategies and the test options that they imply.

use plimsoll_engine::choice_enum;
use plimsoll_engine::duration::Duration;
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::options::{Key, Overrides, Setting};

choice_enum! {
    /// A method of generating fault schedules.
    Strategy {
        /// Sequential faults at random times, as in `plimsoll test`.
        Uniform = "uniform",
        /// Faults that are triggered by cluster events and may overlap.
        Triggered = "triggered",
        /// Like `Triggered`, but also mutates schedules that reached new cluster states.
        Guided = "guided",
        /// Every schedule of up to three kills and network partitions at fixed times.
        Systematic = "systematic",
    }
}

impl Strategy {
    /// Checks the user's options and adds this strategy's defaults.
    pub(super) fn apply(self, overrides: &Overrides) -> Result<Overrides, UsageError> {
        if let Some(key) = overrides.first_of(self.conflicts()) {
            return Err(UsageError(format!(
                "--search {self} generates its own fault schedules; remove {key}"
            )));
        }
        let mut combined = overrides.clone();
        // The defaults would take precedence over a scenario's options.
        if !overrides.contains(Key::Scenario) {
            let unset = self
                .defaults()
                .into_iter()
                .filter(|it| !overrides.contains(it.key()));
            unset.for_each(|it| combined.set(it));
        }
        Ok(combined.with(Setting::Simulate(true)))
    }

    /// Returns defaults that keep each run short and cheap.
    fn defaults(self) -> Vec<Setting> {
        let (concurrency, partitions, ms) = match self {
            Strategy::Systematic => (6, 1, 8_000),
            _ => (8, 2, 15_000),
        };
        let mut defaults = vec![
            Setting::Rate(50.0),
            Setting::Concurrency(concurrency),
            Setting::Partitions(partitions),
            Setting::TimeLimit(Duration { ms }),
        ];
        if self != Strategy::Systematic {
            defaults.push(Setting::FaultInterval(Duration { ms: 2_000 }));
        }
        if matches!(self, Strategy::Triggered | Strategy::Guided) {
            defaults.push(Setting::TriggeredFaults(true));
        }
        defaults
    }

    /// Returns the options that this strategy would ignore.
    fn conflicts(self) -> &'static [Key] {
        match self {
            Strategy::Uniform | Strategy::Triggered => &[],
            Strategy::Guided => &[Key::Scenario],
            Strategy::Systematic => &[
                Key::Scenario,
                Key::Faults,
                Key::FaultInterval,
                Key::FaultTarget,
                Key::FaultPlane,
                Key::LostNodes,
                Key::TriggeredFaults,
            ],
        }
    }
}
