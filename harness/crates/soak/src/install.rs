//! Downloads and compiles what a run needs before it starts.
//!
//! A run would do that by itself, but in silence, within the soak's time, and once in each parallel job.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use plimsoll_clusters::{ResolvedSystem, resolve};
use plimsoll_spec::options::Overrides;

/// Installs each system and client library once.
#[derive(Default)]
pub(crate) struct Installer {
    seen: BTreeSet<String>,
}

impl Installer {
    /// Fills the cache for a run with `options`, and returns how long that took. An error is left to that
    /// run, which reports it.
    pub(crate) fn install(&mut self, options: &Overrides) -> Duration {
        let start = Instant::now();
        let Ok(spec) = resolve(options) else {
            return Duration::ZERO;
        };
        // A scenario file can choose these too.
        let system = &spec.options().system;
        let client = &spec.options().client;
        if !self.seen.insert(format!("{system} {client}")) {
            return Duration::ZERO;
        }
        drop(ResolvedSystem::find(spec.options(), None));
        start.elapsed()
    }
}

#[cfg(test)]
#[test]
fn a_subject_is_installed_once_however_it_is_chosen() {
    let mut installer = Installer::default();
    for options in ["", "system=builtin", "workload=register"] {
        installer.install(&options.parse().unwrap());
    }
    assert_eq!(installer.seen.len(), 1);
    assert!(installer.install(&Overrides::default()).is_zero());
}
