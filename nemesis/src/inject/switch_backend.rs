//! Adapts the user-space switch as a partition and impairment backend.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use super::backend::{ImpairmentBackend, PartitionBackend};
use super::error::InjectError;
use super::netns_map::NetnsMap;
use crate::faults::Impairment;
use crate::lab::Netns;
use crate::links::{DropCounts, Link, Links};
use crate::switch::{LinkReport, SwitchControl};

impl PartitionBackend for SwitchControl {
    /// Ignores the namespaces, because all traffic passes through the switch.
    fn apply(
        &mut self,
        links: &Links,
        _namespaces: &BTreeMap<Ipv4Addr, Netns>,
    ) -> Result<(), InjectError> {
        let blocked = self.rules().map(|mut rules| rules.block(links));
        blocked.map_err(|e| InjectError::io("blocking links", e))
    }

    fn read_back(&self) -> Result<DropCounts, InjectError> {
        let counts = self.rules().map(|rules| rules.drop_counts().clone());
        counts.map_err(|e| InjectError::io("reading drop counters", e))
    }
}

impl ImpairmentBackend for SwitchControl {
    fn impair(
        &mut self,
        id: u64,
        links: &Links,
        impairment: Impairment,
        seed: u64,
        _namespaces: &NetnsMap,
    ) -> Result<(), InjectError> {
        self.rules()
            .map(|mut rules| rules.impair(id, links, impairment, seed))
            .map_err(|e| InjectError::io("impairing links", e))
    }

    fn restore(&mut self, id: u64, _namespaces: &NetnsMap) -> Result<Vec<LinkReport>, InjectError> {
        let reports = self.rules().map(|mut rules| rules.restore(id));
        reports.map_err(|e| InjectError::io("restoring links", e))
    }

    fn is_blocked(&self, link: &Link) -> bool {
        self.rules().is_ok_and(|rules| {
            let counts = rules.drop_counts();
            counts.requests.contains_key(link) || counts.replies.contains_key(link)
        })
    }
}
