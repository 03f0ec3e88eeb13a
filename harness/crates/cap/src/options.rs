//! The parameters of a CAP comparison.

use plimsoll_spec::options::{Options, Overrides};

use super::rows::Scheme;

/// The rows to compare and how to run them. With no schemes or systems, a default set is used.
#[derive(Clone, Debug)]
pub struct CapOptions {
    /// Replication schemes of the built-in broker.
    pub schemes: Vec<Scheme>,
    /// Third-party key-value stores.
    pub systems: Vec<plimsoll_systems::SystemChoice>,
    /// If not empty, latency is measured at these round-trip times, without network partitions.
    pub rtt_ms: Vec<u64>,
    /// The number of parallel runs.
    pub jobs: usize,
    /// The test options that every run gets.
    pub shared: Overrides,
    /// The same with their defaults.
    pub test: Options,
}

impl CapOptions {
    /// Returns the seed of every run. It is fixed by default, so that the rows can be compared with the docs.
    pub(crate) fn seed(&self) -> u64 {
        self.test.seed.unwrap_or(1)
    }
}
