//! Collects verified findings. All are counted, and a limited number are stored.

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::indexed::ReadLevel;

/// The maximum number of stored findings per anomaly and subject.
const MAX_STORED: u64 = 1_000;

/// The part of the system that a finding concerns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    /// The stored data, regardless of how it is read.
    Store,
    /// Reads of one level.
    Reads(ReadLevel),
}

/// The findings of one run.
#[derive(Debug, Default)]
pub(super) struct FindingCollector {
    pub stored: Vec<(Subject, Finding)>,
    pub counts: BTreeMap<(Anomaly, Subject), u64>,
    /// The number of findings that failed verification, by anomaly. Any entry indicates a checker
    /// bug.
    pub unverified: BTreeMap<Anomaly, u64>,
    /// For each lost write in `stored`, by index, when a later write that survived was acknowledged.
    pub overtaken_ns: BTreeMap<usize, u64>,
}

/// The message and evidence of a finding.
pub(super) struct Description {
    pub key: String,
    pub values: Vec<i64>,
    /// Indices of the ops that prove it.
    pub ops: Vec<u64>,
    pub time_ns: u64,
    pub message: String,
}

impl FindingCollector {
    /// Records a finding. `describe` is called only if the finding is stored.
    pub fn add(
        &mut self,
        anomaly: Anomaly,
        subject: Subject,
        verified: bool,
        describe: impl FnOnce() -> Description,
    ) {
        if !verified {
            *self.unverified.entry(anomaly).or_insert(0) += 1;
            return;
        }
        let count = self.counts.entry((anomaly, subject)).or_insert(0);
        *count += 1;
        if *count > MAX_STORED {
            return;
        }
        let description = describe();
        let mut ops = description.ops;
        ops.sort_unstable();
        ops.dedup();
        let finding = Finding {
            key: description.key,
            values: description.values,
            ops,
            time_ns: description.time_ns,
            message: description.message,
            ..Finding::of(anomaly)
        };
        self.stored.push((subject, finding));
    }

    /// Records a lost write. `overtaken_ns` is when a later write that survived was acknowledged.
    pub fn add_loss(
        &mut self,
        anomaly: Anomaly,
        verified: bool,
        overtaken_ns: impl FnOnce() -> Option<u64>,
        describe: impl FnOnce() -> Description,
    ) {
        let index = self.stored.len();
        self.add(anomaly, Subject::Store, verified, describe);
        if self.stored.len() > index {
            self.overtaken_ns
                .extend(overtaken_ns().map(|ns| (index, ns)));
        }
    }

    /// Returns the total number of findings of the anomalies that `is_selected` accepts.
    pub fn count(&self, is_selected: impl Fn(Anomaly) -> bool) -> u64 {
        let counts = self.counts.iter();
        let counts = counts.filter(|((anomaly, _), _)| is_selected(*anomaly));
        counts.map(|(_, count)| count).sum()
    }
}
