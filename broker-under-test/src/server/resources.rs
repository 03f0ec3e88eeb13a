//! The response of `GET /resources`, which lets tests and operators detect leaks.

use serde::Serialize;

use super::limits::Usage;

/// A snapshot of the process's resource usage.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Resources {
    /// Usage of the connection and memory budgets.
    #[serde(flatten)]
    pub usage: Usage,
    /// Number of open file descriptors, or `None` if `/proc` is unavailable.
    pub descriptors: Option<usize>,
}

impl Resources {
    /// Takes a snapshot.
    pub(crate) fn now(usage: Usage) -> Self {
        // Exclude the descriptor used to list the directory.
        let descriptors = std::fs::read_dir("/proc/self/fd")
            .ok()
            .map(|entries| entries.count().saturating_sub(1));
        Self { usage, descriptors }
    }
}
