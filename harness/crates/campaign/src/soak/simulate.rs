//! Simulates a soak's runs in memory, where they would otherwise spend most of their time on files.

use std::sync::atomic::AtomicBool;

use plimsoll_clusters::{Observer, ResolvedSystem, resolve};
use plimsoll_engine::duration::Duration;
use plimsoll_report::ChangedTimers;
use plimsoll_run::simulated::{RunSummary, Simulation};
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Key, Overrides, Setting};

/// Returns `given` with the defaults of a simulated search: short and light runs, whose random faults
/// overlap and follow cluster events. A scenario keeps its own options.
pub fn with_search_defaults(given: &Overrides) -> Overrides {
    let defaults = [
        Setting::Rate(50.0),
        Setting::Concurrency(8),
        Setting::Partitions(2),
        Setting::TimeLimit(Duration { ms: 15_000 }),
        Setting::FaultInterval(Duration { ms: 2_000 }),
        Setting::TriggeredFaults(true),
    ];
    let applies = |it: &Setting| !given.contains(Key::Scenario) && !given.contains(it.key());
    let with_defaults = defaults
        .into_iter()
        .filter(applies)
        .fold(given.clone(), Overrides::with);
    with_defaults.with(Setting::Simulate(true))
}

/// A validated test that can be simulated with any seed.
pub struct SimulatedTest {
    pub(super) spec: RunSpec,
    pub(super) changed_timers: ChangedTimers,
    system: ResolvedSystem,
}

impl SimulatedTest {
    /// Resolves the options of the test.
    ///
    /// # Errors
    /// If they are invalid, or cannot be simulated.
    pub fn new(overrides: &Overrides) -> anyhow::Result<Self> {
        let spec = resolve(overrides)?;
        let system = ResolvedSystem::find(spec.options(), None)?;
        let changed_timers = Simulation::new(&spec, &system, 0)?.changed_timers();
        Ok(Self {
            spec,
            changed_timers,
            system,
        })
    }

    /// Simulates and checks one run.
    ///
    /// # Errors
    /// If the simulation cannot be set up.
    pub fn run(&self, seed: u64, interrupted: &AtomicBool) -> anyhow::Result<RunSummary> {
        Simulation::new(&self.spec, &self.system, seed)?.summarize(Observer::until(interrupted))
    }
}
