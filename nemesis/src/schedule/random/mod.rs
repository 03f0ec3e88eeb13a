//! Generates the steps of a scenario from a seed.
//!
//! The order of calls to the random number generator must not change, or stored seeds would no
//! longer reproduce their runs.

mod instances;
mod nodes;
mod sampler;
mod scenario;
mod settings;
#[cfg(test)]
mod tests;

pub use scenario::{GeneratedSteps, RandomScenario};
pub use settings::{LongFaults, RandomSettings};
