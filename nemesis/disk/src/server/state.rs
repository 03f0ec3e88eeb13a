//! The state that FUSE requests, control requests and writeback share under one lock.

use std::io;
use std::time::Duration;

use fuser::{INodeNo, WriteFlags};

use super::faults::{Faults, Origin, SLOW_REMOTE_OPEN};
use crate::DiskFault;
use crate::model::{Model, PROBE};

pub(super) struct DiskState {
    pub model: Model,
    pub faults: Faults,
    /// While this is false, opening a file makes the kernel drop its cached pages.
    pub keep_cache: bool,
}

impl DiskState {
    /// Opens a file. Also returns how long the response must wait.
    pub(crate) fn open(&mut self, ino: INodeNo) -> (Option<Duration>, io::Result<()>) {
        // The probe must get as far as its write.
        if !self.model.is_remote() || origin(ino) == Origin::Probe {
            return (None, self.model.open(ino.0));
        }
        let delay = self.faults.delay(Origin::Application, SLOW_REMOTE_OPEN);
        let checked = self.faults.check(Origin::Application, false);
        (delay, checked.and_then(|()| self.model.open(ino.0)))
    }

    pub(crate) fn write(
        &mut self,
        ino: INodeNo,
        offset: u64,
        data: &[u8],
        flags: WriteFlags,
    ) -> io::Result<()> {
        // The kernel would drop a mapped page whose writeback fails. The next sync fails instead.
        if !flags.contains(WriteFlags::FUSE_WRITE_CACHE) {
            let allocates = self.faults.is_active(DiskFault::Full)
                && self
                    .model
                    .write_allocates(ino.0, offset, offset + data.len() as u64)?;
            self.faults.check(origin(ino), allocates)?;
        }
        self.model.write(ino.0, offset, data)
    }
}

pub(super) fn origin(ino: INodeNo) -> Origin {
    if ino.0 == PROBE {
        Origin::Probe
    } else {
        Origin::Application
    }
}
