//! Reads the log segments of stopped nodes, which the report uses to explain losses.

mod disk;
mod simulated;

pub use disk::{read, read_batches};
pub(crate) use simulated::read as read_simulated;
