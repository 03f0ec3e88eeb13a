//! Builds the documents of a CAP comparison.

mod bars;
mod chart;
mod format;
mod labels;
pub mod latency;
pub mod partitions;
#[cfg(test)]
mod tests;
