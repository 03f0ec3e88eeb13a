//! Maps clients to the producer instances that send their records.
//!
//! Many clients share one instance of a client library. The header names it in each client's
//! `producer` field, and records reach it in the order of their `invoke` lines. A recorder that
//! restarts a producer must use new client and producer names: order does not span instances.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::Header;

/// Bounds the cache, because process numbers come from the file.
const CACHED_PROCESSES: usize = 1 << 20;

/// The producer instances of a run, numbered from 0.
#[derive(Debug, Default)]
pub(crate) struct ProducerInstances {
    by_client: BTreeMap<String, u16>,
    /// A process belongs to one client, which saves a lookup by name for each record.
    by_process: Vec<Option<u16>>,
}

impl ProducerInstances {
    pub(crate) fn new(header: Option<&Header>) -> Self {
        let mut numbers = BTreeMap::new();
        let mut instances = Self::default();
        let Some(header) = header else {
            return instances;
        };
        for client in header.clients.keys() {
            if let Some(name) = header.producer_of(client)
                && let Ok(next) = u16::try_from(numbers.len())
            {
                let number = *numbers.entry(name).or_insert(next);
                instances.by_client.insert(client.clone(), number);
            }
        }
        instances
    }

    /// Returns whether the history records producer instances, which the order check requires.
    pub(crate) fn are_recorded(&self) -> bool {
        !self.by_client.is_empty()
    }

    /// Returns the instance that sends for `client`, which is acting as `process`.
    #[inline]
    pub(crate) fn lookup(&mut self, process: u64, client: Option<&str>) -> Option<u16> {
        let process = usize::try_from(process).unwrap_or(usize::MAX);
        if let Some(&Some(instance)) = self.by_process.get(process) {
            return Some(instance);
        }
        let instance = *self.by_client.get(client?)?;
        if process < CACHED_PROCESSES {
            self.by_process
                .resize(self.by_process.len().max(process + 1), None);
            self.by_process[process] = Some(instance);
        }
        Some(instance)
    }
}
