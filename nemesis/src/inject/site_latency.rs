//! Delays the links between sites. This is part of a cluster's layout and not a fault, so nothing
//! heals it. Probes measure each link before a run relies on it.

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::error::InjectError;
use super::probe::{ProbePath, Probes, VERIFY_TIMEOUT};
use super::topology::by_address;
use crate::faults::NodePair;
use crate::faults::impairment::ProbeLog;
use crate::lab::Netns;
use crate::switch::SwitchControl;

/// A single probe can be late for other reasons, such as ARP.
const ARRIVALS_MIN: usize = 10;

/// A permanent one-way delay between nodes, on all ports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteLatency {
    /// The delay of each link.
    pub delay: Duration,
    /// The names of the sender and the receiver of each link.
    pub links: Vec<NodePair>,
}

impl SiteLatency {
    /// Makes `switch` delay the links between these `namespaces`, and measures them.
    ///
    /// # Errors
    /// If a node has no namespace, the switch has failed, or a link does not show the delay.
    pub fn install<'a>(
        &self,
        switch: &SwitchControl,
        namespaces: impl Iterator<Item = &'a Netns>,
    ) -> Result<(), InjectError> {
        let failed = |error| InjectError::io("delaying the links between sites", error);
        let namespaces = by_address(namespaces);
        let mut paths = Vec::new();
        for (from, to) in &self.links {
            let from = address(&namespaces, from).map_err(failed)?;
            let to = address(&namespaces, to).map_err(failed)?;
            let mut rules = switch.rules().map_err(failed)?;
            rules.set_base_delay(from, to, self.delay);
            paths.push(ProbePath::between(from, to));
        }
        let mut probes = Probes::open(&namespaces, paths, 0)?;
        measure(&mut probes).map_err(failed)?;
        for ((from, to), (_, log)) in self.links.iter().zip(probes.paths()) {
            if let Some(problem) = self.problem(log) {
                let reason = format!("from {from} to {to}, {problem}");
                return Err(failed(io::Error::other(reason)));
            }
        }
        Ok(())
    }

    /// Says why the probes of one link do not show the delay, if they do not.
    fn problem(&self, log: &ProbeLog) -> Option<String> {
        match log.latencies().min() {
            None => Some("no packet arrived".to_owned()),
            Some(fastest) if fastest < self.delay => Some(format!(
                "a packet took {fastest:?} instead of {:?}",
                self.delay
            )),
            Some(_) => None,
        }
    }
}

fn address(namespaces: &BTreeMap<Ipv4Addr, Netns>, node: &str) -> io::Result<Ipv4Addr> {
    let netns = namespaces.values().find(|netns| netns.name() == node);
    let missing = || io::Error::other(format!("{node} has no network of its own"));
    netns.map(Netns::addr).ok_or_else(missing)
}

/// Probes every path until enough probes have arrived, or the time is up.
fn measure(probes: &mut Probes) -> io::Result<()> {
    let deadline = Instant::now() + VERIFY_TIMEOUT;
    let is_measured = |log: &ProbeLog| log.arrivals.len() >= ARRIVALS_MIN;
    while Instant::now() < deadline && !probes.paths().all(|(_, log)| is_measured(log)) {
        probes.run_round(|log| log.paced_probes(Instant::now()))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_is_verified_only_if_packets_arrive_and_none_is_early() {
        let (start, ms) = (Instant::now(), Duration::from_millis);
        let latency = SiteLatency {
            delay: ms(20),
            links: Vec::new(),
        };
        let mut log = ProbeLog {
            sent: vec![start; 2],
            ..ProbeLog::default()
        };
        assert!(latency.problem(&log).is_some());
        log.record_arrival(0, start + ms(21));
        assert_eq!(latency.problem(&log), None);
        log.record_arrival(1, start + ms(1));
        assert!(latency.problem(&log).is_some());
    }
}
