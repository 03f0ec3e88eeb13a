//! A pipeline's intervals and timeouts, and the sizes of its entries in the history.

use std::time::Duration;

/// How long the sender of a record waits for a response.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// The interval of the polls that a fault may be waiting on, such as those of the group's state.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The interval of checks that send no request.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// The interval of the requests that a whole run is waiting on, at its start and its end.
pub(super) const QUICK_INTERVAL: Duration = Duration::from_millis(25);
/// The interval of all other polls, and the pause before a retry.
pub(super) const SLOW_INTERVAL: Duration = Duration::from_millis(250);
/// The pause between two batches of a partition's input in a steady run. Each batch costs a request, a fetch
/// and often a commit, and those limit how many such runs a machine carries.
pub(super) const STEADY_BATCH_INTERVAL: Duration = Duration::from_millis(100);
/// The interval at which a steady run polls end offsets. Code that needs current offsets polls them
/// again.
pub(super) const STEADY_ENDS_INTERVAL: Duration = Duration::from_secs(1);
/// The most that [`stall_backoff`] adds to a pause.
const STALL_BACKOFF_MAX: Duration = Duration::from_secs(1);
/// How long a subject must write nothing before it counts as being at rest.
pub(super) const QUIET: Duration = Duration::from_secs(2);
/// The most outputs in one entry, which keeps its line of the history far below the size limit.
pub(super) const OUTPUTS_PER_ENTRY: usize = 100;
/// The most ids in one entry of the history, which keeps its line far below the size limit.
pub(super) const IDS_PER_ENTRY: usize = 1_000;

/// Returns how much longer a steady run pauses between its requests if its group has committed nothing for
/// `stalled`. It notices the recovery at most a tenth later, and a stall of minutes costs little.
pub(super) fn stall_backoff(stalled: Duration) -> Duration {
    (stalled / 10).min(STALL_BACKOFF_MAX)
}

/// Waits until other tasks have made `holds` true.
pub(crate) async fn until(holds: impl Fn() -> bool) {
    while !holds() {
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}
