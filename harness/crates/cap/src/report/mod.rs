//! Builds the documents of a CAP comparison.

mod bars;
mod chart;
mod format;
mod labels;
pub(crate) mod latency;
pub(crate) mod partitions;
pub(crate) mod terms;
#[cfg(test)]
mod tests;
