//! Counts the situations, the workloads and the faults that a soak's conclusive runs have reached.

use std::collections::BTreeMap;

use plimsoll_checkers::history::member::RebalanceProtocol;
use plimsoll_run::Situation;
use serde::Serialize;

use super::combination::{ApiFault, ClientPhase, Combination};
use super::soak_run::SoakRun;

/// The situations that a soak never reached.
pub(crate) struct Missing {
    /// Those that the workloads of its runs can reach.
    pub reachable: Vec<Situation>,
    pub in_other_workloads: Vec<Situation>,
}

/// How far a soak got with one fault of one API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Reach {
    NotTried,
    /// It was armed, but hit no request.
    Missed,
    Met,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Coverage {
    /// The number of runs that reached each situation.
    pub runs: BTreeMap<Situation, u64>,
    /// The number of runs of each workload.
    pub workloads: BTreeMap<String, u64>,
    /// The number of runs of a group with each rebalance protocol, by its name.
    protocols: BTreeMap<String, u64>,
    /// The number of request faults that met a request.
    pub request_faults_met: u64,
    /// How often each combination that was tried met a request.
    hits: BTreeMap<Combination, u64>,
    /// Whether any run injected each requested kind of random fault.
    fault_kinds: BTreeMap<String, bool>,
}

impl Coverage {
    /// An inconclusive run does not count: it could have hidden a bug in any of its situations.
    pub(crate) fn add(&mut self, record: &SoakRun) {
        if !record.is_conclusive() {
            return;
        }
        *self.workloads.entry(record.workload.clone()).or_default() += 1;
        if let Some(protocol) = record.rebalance {
            *self.protocols.entry(protocol.to_string()).or_default() += 1;
        }
        self.request_faults_met += record.request_faults.met_count;
        for combination in &record.request_faults.missed {
            self.hits.entry(*combination).or_default();
        }
        for combination in &record.request_faults.met {
            *self.hits.entry(*combination).or_default() += 1;
        }
        record.add_fault_kinds(&mut self.fault_kinds);
        for situation in &record.situations {
            if applies(*situation, &record.workload) {
                *self.runs.entry(*situation).or_default() += 1;
            }
        }
    }

    pub(crate) fn protocol_runs(&self, protocol: RebalanceProtocol) -> u64 {
        let runs = self.protocols.get(&protocol.to_string());
        runs.copied().unwrap_or(0)
    }

    pub(crate) fn has_request_faults(&self) -> bool {
        self.request_faults_met > 0 || !self.hits.is_empty()
    }

    /// Returns how often `combination` met a request, or `None` if it was not tried.
    pub(crate) fn hits(&self, combination: Combination) -> Option<u64> {
        self.hits.get(&combination).copied()
    }

    /// Returns how far `fault` got in its best phase.
    pub(crate) fn reach(&self, fault: ApiFault) -> Reach {
        let hits = ClientPhase::ALL.map(|phase| self.hits(Combination { fault, phase }));
        match hits.into_iter().flatten().max() {
            None => Reach::NotTried,
            Some(0) => Reach::Missed,
            Some(_) => Reach::Met,
        }
    }

    /// Returns the requested kinds of fault that no run injected.
    pub(crate) fn missing_faults(&self) -> Vec<&str> {
        let missing = self
            .fault_kinds
            .iter()
            .filter(|(_, was_injected)| !**was_injected);
        missing.map(|(kind, _)| kind.as_str()).collect()
    }

    pub(crate) fn missing(&self) -> Missing {
        let is_reachable = |situation: Situation| {
            applies(situation, "") || self.workloads.keys().any(|name| applies(situation, name))
        };
        let (reachable, in_other_workloads) = Situation::ALL
            .iter()
            .filter(|situation| !self.runs.contains_key(situation))
            .partition(|situation| is_reachable(**situation));
        Missing {
            reachable,
            in_other_workloads,
        }
    }
}

fn applies(situation: Situation, workload: &str) -> bool {
    let mut workloads = situation.workloads().split(',');
    workloads.any(|name| name.is_empty() || name == workload)
}
