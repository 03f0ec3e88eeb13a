//! Signal handling for campaigns.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use plimsoll_engine::signals::ShutdownSignals;

/// Returns a flag that the first SIGINT, SIGTERM or SIGHUP sets, so that `command` can cancel its
/// runs and report partial results. A second signal exits the process.
///
/// # Errors
/// If the signal handlers or their thread cannot be set up.
pub fn interrupt_flag(command: &'static str) -> anyhow::Result<Arc<AtomicBool>> {
    let flag = Arc::new(AtomicBool::new(false));
    let interrupted = Arc::clone(&flag);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let mut signals = {
        let _inside = runtime.enter();
        ShutdownSignals::new()?
    };
    std::thread::Builder::new()
        .name("signals".to_owned())
        .spawn(move || {
            runtime.block_on(async {
                signals.first().await;
                interrupted.store(true, Ordering::Relaxed);
                say!("{command}: stopping; canceling the runs in progress");
                signals.again().await;
                std::process::exit(130)
            });
        })?;
    Ok(flag)
}
