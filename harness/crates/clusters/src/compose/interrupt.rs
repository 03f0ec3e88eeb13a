//! Ctrl-C during startup. Its default action would return to the shell before teardown.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use plimsoll_engine::exit::Interrupted;
use plimsoll_engine::signals::ShutdownSignals;
use tokio::runtime::Handle;

/// Records SIGINT, SIGTERM and SIGHUP. The default value never fires.
#[derive(Clone, Default)]
pub struct Interrupt(Arc<AtomicBool>);

impl Interrupt {
    /// Installs the signal handlers on `runtime`.
    ///
    /// # Errors
    /// If a handler cannot be registered.
    pub fn listen(runtime: &Handle) -> io::Result<Interrupt> {
        let _context = runtime.enter();
        let mut signals = ShutdownSignals::new()?;
        let interrupt = Interrupt::default();
        let received = Arc::clone(&interrupt.0);
        runtime.spawn(async move {
            signals.first().await;
            received.store(true, Ordering::Relaxed);
        });
        Ok(interrupt)
    }

    /// Checks for a signal without blocking.
    ///
    /// # Errors
    /// If a signal has been received.
    pub fn check(&self) -> Result<(), Interrupted> {
        if self.0.load(Ordering::Relaxed) {
            Err(Interrupted)
        } else {
            Ok(())
        }
    }
}
