//! Starts searches and test runs from the option strings of the bug catalog.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use plimsoll_checkers::StoredVerdict;
use plimsoll_driver::{Pool, SimulatedTest, default_jobs, interrupt_flag, run_child};
use plimsoll_soak::with_search_defaults;
use plimsoll_spec::options::{Overrides, Setting};

/// The output directory and interrupt flag that all runs share.
pub struct Runner {
    out: PathBuf,
    pub interrupted: Arc<AtomicBool>,
}

impl Runner {
    /// Installs the signal handlers. Real runs are stored in `out`.
    pub fn new(out: &Path) -> anyhow::Result<Self> {
        Ok(Self {
            out: out.to_owned(),
            interrupted: interrupt_flag("zoo")?,
        })
    }

    pub fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    /// Returns a job pool sized for simulated or real runs.
    pub fn pool(&self, simulated: bool) -> Pool<'_> {
        Pool::new(default_jobs(simulated), &self.interrupted)
    }

    /// Runs `plimsoll test` on real processes. Fails if the run produces no verdict.
    pub fn run_real(&self, options: &str, seed: u64) -> anyhow::Result<StoredVerdict> {
        let overrides = parse_options(options)?.with(Setting::Seed(seed));
        run_child(&overrides, &self.out, &self.interrupted).verdict
    }
}

/// Prepares a search from the options of `plimsoll soak --simulate`.
pub fn prepare_search(options: &str) -> anyhow::Result<SimulatedTest> {
    SimulatedTest::new(&with_search_defaults(&parse_options(options)?))
}

/// Parses the flags of a command in the zoo's tables. No value contains a space.
fn parse_options(options: &str) -> anyhow::Result<Overrides> {
    let flags = format!(" {options}").replace(" --set ", " --");
    let settings = flags
        .split(" --")
        .map(str::trim)
        .filter(|flag| !flag.is_empty());
    settings
        .map(|flag| {
            flag.replacen(' ', "=", 1)
                .parse()
                .map_err(anyhow::Error::msg)
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use plimsoll_broker::core::bugs::Bug;

    use super::*;

    #[test]
    fn the_options_of_every_bug_are_valid() {
        for bug in Bug::ALL.map(Bug::info) {
            prepare_search(&bug.search().unwrap_or_default()).expect(bug.name);
            parse_options(bug.test_options.unwrap_or_default()).expect(bug.name);
        }
    }
}
