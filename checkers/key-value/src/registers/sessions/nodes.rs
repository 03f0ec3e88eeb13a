//! Tracks the latest write of each client that each node has returned to a local read.

use std::collections::BTreeMap;

use super::super::table::{Read, Register, Versions};
use crate::indexed::{NEVER, ReadLevel};

/// A local read that observed a write.
#[derive(Debug, Clone, Copy)]
pub(super) struct Observation {
    /// The completion of the read.
    at: u32,
    /// The invocation of the write.
    pub started: u32,
    pub version: u32,
    pub read: u32,
}

#[derive(Default)]
pub(super) struct NodeObservations<'a> {
    /// Observations of successively later writes, by node and writing client.
    newest: BTreeMap<(u32, u32), Vec<Observation>>,
    /// The last read of each version on each node. Earlier reads cannot reveal additional
    /// violations.
    pub last: BTreeMap<(u32, u32), &'a Read>,
}

impl<'a> NodeObservations<'a> {
    pub fn new(register: &'a Register) -> Self {
        let mut observed = Self::default();
        let local = register.reads.iter();
        let local = local.filter(|read| read.level == ReadLevel::Local && read.node != NEVER);
        let mut reads: Vec<(u32, &Read)> = Vec::new();
        for read in local {
            if let Versions::One(version) = read.observed {
                observed.last.insert((read.node, version), read);
                reads.push((version, read));
            }
        }
        reads.sort_by_key(|(_, read)| read.ret);
        for (version, read) in reads {
            let Some(write) = register.write_of(version) else {
                continue;
            };
            let newest = observed
                .newest
                .entry((read.node, write.client))
                .or_default();
            if newest.last().is_none_or(|last| last.started < write.inv) {
                newest.push(Observation {
                    at: read.ret,
                    started: write.inv,
                    version,
                    read: read.access,
                });
            }
        }
        observed
    }

    /// Returns the latest write of `client` that `node` returned before `moment`.
    pub fn newest(&self, node: u32, client: u32, moment: u32) -> Option<&Observation> {
        let observations = self.newest.get(&(node, client))?;
        let before = observations.partition_point(|observation| observation.at < moment);
        observations.get(before.checked_sub(1)?)
    }
}
