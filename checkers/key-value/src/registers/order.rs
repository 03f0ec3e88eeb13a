//! The partial order of a key's versions that the history proves.
//!
//! One version precedes another if it was installed before the other's write began, or if the
//! other's cas replaced it. An indeterminate write can be visible on one node long before it is
//! ordered, so each check chooses which reads count as evidence of installation.

use super::table::{NONE, Register};
use crate::indexed::{NEVER, ReadLevel};

/// The operations that prove that a version was installed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Evidence {
    /// Only acknowledgments.
    Acks,
    /// Acknowledgments and `newest` reads.
    Newest,
    /// Acknowledgments and all reads.
    All,
}

impl Evidence {
    /// Returns the evidence that is valid for checking reads at `level`.
    pub fn for_level(level: ReadLevel) -> Self {
        match level {
            ReadLevel::Newest => Evidence::Newest,
            ReadLevel::Local => Evidence::All,
        }
    }

    fn counts(self, level: ReadLevel) -> bool {
        self == Evidence::All || (self == Evidence::Newest && level == ReadLevel::Newest)
    }
}

/// Timestamps by version. A timestamp is a history position plus one, so 0 precedes every op.
pub(super) struct Order {
    installed_at: Vec<u32>,
    /// The access that proves each installation.
    observed_by: Vec<u32>,
    started: Vec<u32>,
    replaced: Vec<u32>,
}

impl Order {
    pub fn new(register: &Register, evidence: Evidence) -> Self {
        let versions = register.names.len();
        let mut order = Self {
            installed_at: vec![NEVER; versions],
            observed_by: vec![NONE; versions],
            started: vec![0; versions],
            replaced: vec![NONE; versions],
        };
        for write in &register.writes {
            order.started[write.to as usize] = write.inv + 1;
            order.replaced[write.to as usize] = write.from;
            if write.ret != NEVER {
                order.observe(write.to, write.ret, write.access);
                if write.from != NONE {
                    order.observe(write.from, write.ret, write.access);
                }
            }
        }
        for read in register
            .reads
            .iter()
            .filter(|read| evidence.counts(read.level))
        {
            for &version in read.observed.all() {
                order.observe(version, read.ret, read.access);
            }
        }
        order.installed_at[0] = 0;
        order
    }

    fn observe(&mut self, version: u32, at: u32, access: u32) {
        let known = &mut self.installed_at[version as usize];
        if at + 1 < *known {
            *known = at + 1;
            self.observed_by[version as usize] = access;
        }
    }

    /// Returns the time by which `version` was definitely installed.
    pub fn installed_at(&self, version: u32) -> u32 {
        self.installed_at[version as usize]
    }

    /// Returns the access that proves the installation. The initial version has none.
    pub fn observed_by(&self, version: u32) -> Option<u32> {
        Some(self.observed_by[version as usize]).filter(|access| *access != NONE && version != 0)
    }

    /// Returns the time at which the write of `version` was invoked.
    pub fn started(&self, version: u32) -> u32 {
        self.started[version as usize]
    }

    /// Returns the version that `version` replaced, if a cas wrote it.
    pub fn replaced(&self, version: u32) -> Option<u32> {
        Some(self.replaced[version as usize]).filter(|from| *from != NONE)
    }

    /// Returns whether `first` definitely precedes `other`.
    pub fn is_before(&self, first: u32, other: u32) -> bool {
        first != other
            && (self.installed_at(first) < self.started(other)
                || self.replaced(other) == Some(first))
    }
}
