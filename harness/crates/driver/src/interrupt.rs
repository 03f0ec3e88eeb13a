//! Signal handling for campaigns.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use plimsoll_engine::runner::real::stop::stop_then_abort;

/// Returns a flag that the first SIGINT, SIGTERM or SIGHUP sets, so that `command` can cancel its
/// runs and report partial results. A second signal exits the process.
///
/// # Errors
/// If the signal handlers or their thread cannot be set up.
pub fn interrupt_flag(command: &'static str) -> anyhow::Result<Arc<AtomicBool>> {
    let flag = Arc::new(AtomicBool::new(false));
    let interrupted = Arc::clone(&flag);
    stop_then_abort(move || {
        interrupted.store(true, Ordering::Relaxed);
        say!("{command}: stopping; canceling the runs in progress");
    })?;
    Ok(flag)
}
