//! Builds the documents of a CAP comparison.

mod bars;
mod chart;
mod format;
mod labels;
pub(crate) mod latency;
pub(crate) mod partitions;
#[cfg(test)]
mod tests;
