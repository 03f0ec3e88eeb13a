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
/// How long a subject must write nothing before it counts as being at rest.
pub(super) const QUIET: Duration = Duration::from_secs(2);
/// The most outputs in one entry, which keeps its line of the history far below the size limit.
pub(super) const OUTPUTS_PER_ENTRY: usize = 100;
/// The same for bare ids.
pub(super) const IDS_PER_ENTRY: usize = 1_000;

/// Waits until other tasks have made `holds` true.
pub(crate) async fn until(holds: impl Fn() -> bool) {
    while !holds() {
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}
