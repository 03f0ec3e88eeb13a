//! Counts the situations and the kinds of fault that a soak's conclusive runs have reached.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_run::Situation;

use super::record::Record;

#[derive(Clone, Debug, Default)]
pub struct Coverage {
    /// The number of runs that reached each situation.
    pub runs: BTreeMap<Situation, u64>,
    workloads: BTreeSet<String>,
    /// Whether any run injected each requested kind of random fault.
    fault_kinds: BTreeMap<String, bool>,
}

impl Coverage {
    /// An inconclusive run does not count: it could have hidden a bug in any of its situations.
    pub fn add(&mut self, record: &Record) {
        if record.status.is_conclusive() {
            self.workloads.insert(record.workload.clone());
            record.add_fault_kinds(&mut self.fault_kinds);
            for situation in record
                .situations
                .iter()
                .filter(|it| applies(**it, &record.workload))
            {
                *self.runs.entry(*situation).or_default() += 1;
            }
        }
    }

    /// Returns the requested kinds of fault that no run injected.
    pub fn missing_faults(&self) -> Vec<&str> {
        let missing = self
            .fault_kinds
            .iter()
            .filter(|(_, was_injected)| !**was_injected);
        missing.map(|(kind, _)| kind.as_str()).collect()
    }

    /// Returns the situations that were never reached: those that the workloads of the runs can reach,
    /// and those that need another workload.
    pub fn missing(&self) -> (Vec<Situation>, Vec<Situation>) {
        let missing = Situation::ALL
            .iter()
            .filter(|it| !self.runs.contains_key(it));
        missing.partition(|it| {
            applies(**it, "") || self.workloads.iter().any(|name| applies(**it, name))
        })
    }
}

fn applies(situation: Situation, workload: &str) -> bool {
    let mut workloads = situation.workloads().split(',');
    workloads.any(|it| it.is_empty() || it == workload)
}
