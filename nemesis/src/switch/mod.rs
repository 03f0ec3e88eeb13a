//! A user-space Ethernet switch that blocks and impairs links. It uses one packet socket per port
//! and needs no netem, nftables or external program.
//!
//! One thread forwards frames, and rule changes take effect immediately. If that thread fails,
//! later rule changes fail too, so that the outage is not attributed to the system under test.

mod effects;
mod forwarding;
mod frame;
mod port;
mod queue;
mod rules;
mod segments;
mod shared;

pub(crate) use port::Port;
pub use rules::{LinkReport, PacketCounts};

pub(crate) use frame::mac_for;

use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard};
use std::thread::JoinHandle;

use nix::sys::eventfd::{EfdFlags, EventFd};

use self::forwarding::Forwarder;
use self::rules::Rules;
use self::shared::SharedState;

/// A switch that forwards until it is dropped.
#[derive(Debug)]
pub(crate) struct Switch {
    shared: Arc<SharedState>,
    stop: Arc<EventFd>,
    thread: Option<JoinHandle<()>>,
}

impl Switch {
    /// Starts forwarding between devices in the calling thread's network namespace.
    pub(crate) fn start(ports: &[Port]) -> io::Result<Switch> {
        let shared = Arc::new(SharedState::default());
        let flags = EfdFlags::EFD_CLOEXEC | EfdFlags::EFD_NONBLOCK;
        let stop = Arc::new(EventFd::from_flags(flags)?);
        let forwarder = Forwarder::new(ports, Arc::clone(&shared), Arc::clone(&stop))?;
        let thread_state = Arc::clone(&shared);
        let thread = std::thread::Builder::new()
            .name("switch".to_owned())
            .spawn(move || {
                if let Err(error) = forwarder.run() {
                    thread_state.failure.get_or_init(|| error.to_string());
                }
            })?;
        Ok(Switch {
            shared,
            stop,
            thread: Some(thread),
        })
    }

    pub fn control(&self) -> SwitchControl {
        SwitchControl(Arc::clone(&self.shared))
    }
}

impl Drop for Switch {
    fn drop(&mut self) {
        // The thread may already have exited.
        let _ = self.stop.write(1);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// A handle for changing the rules of a switch and checking its health.
#[derive(Clone, Debug)]
pub struct SwitchControl(Arc<SharedState>);

impl SwitchControl {
    /// Locks the rules, unless the switch has failed.
    pub(crate) fn rules(&self) -> io::Result<MutexGuard<'_, Rules>> {
        self.check_health().map(|()| self.0.rules())
    }

    /// Returns the number of packets lost because the switch could not keep up.
    pub fn lost(&self) -> u64 {
        self.0.lost.load(Ordering::Relaxed)
    }

    /// Checks that the switch is still forwarding.
    ///
    /// # Errors
    /// Returns the error that stopped the forwarding thread.
    pub fn check_health(&self) -> io::Result<()> {
        match self.0.failure.get() {
            None => Ok(()),
            Some(reason) => Err(io::Error::other(format!(
                "the lab's switch failed: {reason}"
            ))),
        }
    }
}
