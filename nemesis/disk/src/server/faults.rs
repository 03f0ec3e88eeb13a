//! The active faults and their effect on each kind of request.

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use nix::errno::Errno;

use crate::DiskFault;

pub(super) const SLOW_WRITE: Duration = Duration::from_millis(10);
pub(super) const SLOW_SYNC: Duration = Duration::from_millis(100);
/// Longer than Kafka's `remote.fetch.max.wait.ms`, so that the first read of a segment times out.
pub(super) const SLOW_REMOTE_OPEN: Duration = Duration::from_millis(600);

/// Who sent a request. Probes do not count as affected requests.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Application,
    Probe,
}

#[derive(Default)]
struct Injections {
    hits: u64,
    /// The value of `hits` when each active injection started, oldest first.
    active: VecDeque<u64>,
}

#[derive(Default)]
pub(super) struct Faults([Injections; 3]);

impl Faults {
    pub fn inject(&mut self, fault: DiskFault) {
        let injections = &mut self.0[fault as usize];
        injections.active.push_back(injections.hits);
    }

    /// Takes back the newest injection.
    pub fn cancel(&mut self, fault: DiskFault) {
        self.0[fault as usize].active.pop_back();
    }

    /// Ends the oldest injection and returns the number of requests that it affected.
    pub fn heal(&mut self, fault: DiskFault) -> u64 {
        let injections = &mut self.0[fault as usize];
        injections
            .active
            .pop_front()
            .map_or(0, |start| injections.hits - start)
    }

    pub fn is_active(&self, fault: DiskFault) -> bool {
        !self.0[fault as usize].active.is_empty()
    }

    /// Returns the injected error, if any, for a request that changes the disk.
    pub fn check(&mut self, origin: Origin, allocates: bool) -> io::Result<()> {
        if self.hit(DiskFault::IoError, origin) {
            Err(Errno::EIO.into())
        } else if allocates && self.hit(DiskFault::Full, origin) {
            Err(Errno::ENOSPC.into())
        } else {
            Ok(())
        }
    }

    /// Returns `latency` if the disk is slow.
    pub fn delay(&mut self, origin: Origin, latency: Duration) -> Option<Duration> {
        self.hit(DiskFault::Slow, origin).then_some(latency)
    }

    fn hit(&mut self, fault: DiskFault, origin: Origin) -> bool {
        let active = self.is_active(fault);
        self.0[fault as usize].hits += u64::from(active && origin == Origin::Application);
        active
    }
}
