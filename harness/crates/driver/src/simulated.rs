//! Simulates runs in memory, where they would otherwise spend most of their time on files.

use std::sync::atomic::AtomicBool;

use plimsoll_clusters::{Observer, ResolvedSystem, resolve};

use plimsoll_report::ChangedTimers;
use plimsoll_run::simulated::{SimulatedRun, Simulation};
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Overrides;

/// A validated test that can be simulated with any seed.
pub struct SimulatedTest {
    /// The run, apart from its seed.
    pub spec: RunSpec,
    /// The timers of the run that do not have their defaults.
    pub changed_timers: ChangedTimers,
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
    pub fn run(&self, seed: u64, interrupted: &AtomicBool) -> anyhow::Result<SimulatedRun> {
        self.simulation(seed)?
            .summarize(Observer::until(interrupted))
    }

    /// Prepares the run with this `seed`.
    ///
    /// # Errors
    /// If the spec cannot be simulated.
    pub fn simulation(&self, seed: u64) -> anyhow::Result<Simulation<'_>> {
        Simulation::new(&self.spec, &self.system, seed)
    }
}
