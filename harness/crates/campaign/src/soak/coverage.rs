//! Counts the situations and the kinds of fault that a soak's conclusive runs have reached.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_run::Situation;

use super::record::Record;

/// The situations that a soak never reached.
pub(crate) struct Missing {
    /// Those that the workloads of its runs can reach.
    pub reachable: Vec<Situation>,
    pub in_other_workloads: Vec<Situation>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Coverage {
    /// The number of runs that reached each situation.
    pub runs: BTreeMap<Situation, u64>,
    workloads: BTreeSet<String>,
    /// Whether any run injected each requested kind of random fault.
    fault_kinds: BTreeMap<String, bool>,
}

impl Coverage {
    /// An inconclusive run does not count: it could have hidden a bug in any of its situations.
    pub(crate) fn add(&mut self, record: &Record) {
        if !record.status.is_conclusive() {
            return;
        }
        self.workloads.insert(record.workload.clone());
        record.add_fault_kinds(&mut self.fault_kinds);
        for situation in &record.situations {
            if applies(*situation, &record.workload) {
                *self.runs.entry(*situation).or_default() += 1;
            }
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
            applies(situation, "") || self.workloads.iter().any(|name| applies(situation, name))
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
