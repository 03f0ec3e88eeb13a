//! How often a pipeline looks at things, and how much it puts into one entry of the history.

use std::time::Duration;

/// The interval for what a fault may be waiting on, such as the group's state.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The interval for anything that costs more or matters less, and the pause before a retry.
pub(super) const SLOW_INTERVAL: Duration = Duration::from_millis(250);
/// How long a subject must write nothing before it counts as being at rest.
pub(super) const QUIET: Duration = Duration::from_secs(2);
/// These keep each line of the history far below its size limit.
pub(super) const ITEMS_PER_ENTRY: usize = 100;
pub(super) const IDS_PER_ENTRY: usize = 1_000;
