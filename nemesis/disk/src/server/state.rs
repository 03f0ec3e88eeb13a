//! The state that FUSE requests, control requests and writeback share under one lock.

use std::io;

use fuser::{INodeNo, WriteFlags};

use super::faults::{Faults, Origin};
use crate::DiskFault;
use crate::model::{Model, PROBE};

pub(super) struct DiskState {
    pub model: Model,
    pub faults: Faults,
    /// While this is false, opening a file makes the kernel drop its cached pages.
    pub keep_cache: bool,
}

impl DiskState {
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
