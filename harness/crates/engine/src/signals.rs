//! Handles the signals that request a graceful shutdown.

use std::future::pending;
use std::io;

use plimsoll_nemesis::lab::sighup_enabled;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Listens for SIGINT, SIGTERM and SIGHUP. SIGHUP stays ignored under `nohup`.
pub struct ShutdownSignals {
    interrupt: Signal,
    terminate: Signal,
    hangup: Option<Signal>,
}

impl ShutdownSignals {
    /// Installs the signal handlers.
    ///
    /// # Errors
    /// If a handler cannot be registered.
    ///
    /// # Panics
    /// If called outside a Tokio runtime.
    pub fn new() -> io::Result<Self> {
        let hangup = sighup_enabled().then(|| signal(SignalKind::hangup()));
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hangup: hangup.transpose()?,
        })
    }

    /// Waits for any of the signals.
    pub async fn first(&mut self) {
        let hangup = async {
            match &mut self.hangup {
                Some(hangup) => hangup.recv().await,
                None => pending().await,
            }
        };
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            _ = hangup => {}
        }
    }

    /// Waits for a repeated shutdown request. SIGHUP does not count, because the shell and the
    /// kernel can each send one for the same hangup.
    pub async fn again(&mut self) {
        tokio::select! { _ = self.interrupt.recv() => {}, _ = self.terminate.recv() => {} }
    }
}
