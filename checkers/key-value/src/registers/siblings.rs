//! `siblings`: a read returns several concurrent values of a key.
//!
//! Dynamo-style stores keep siblings instead of discarding a write (DeCandia et al., 2007). A
//! register has only one value, so siblings rule out sequential consistency.

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::Anomaly;
use serde::{Deserialize, Serialize};

use super::table::{Register, Versions};
use super::verification;
use crate::findings::{Description, FindingCollector, Subject};
use crate::indexed::HistoryIndex;

/// Statistics on concurrent values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Siblings {
    /// Reads that returned siblings.
    pub reads: u64,
    /// Keys that had siblings.
    pub keys: u64,
    /// The largest number of values in one read.
    pub max_values: u64,
    /// The longest time between two reads of the same siblings, in milliseconds.
    pub longest_ms: u64,
    /// Keys that still had siblings on some replica at the end.
    pub keys_left: u64,
}

impl Siblings {
    pub(super) fn add_register(
        &mut self,
        indexed: &HistoryIndex<'_>,
        register: &Register,
        findings: &mut FindingCollector,
    ) {
        let mut spans: BTreeMap<&[u32], (u64, u64)> = BTreeMap::new();
        for read in &register.reads {
            let Versions::Siblings(versions) = &read.observed else {
                continue;
            };
            let op = indexed.op(read.ret);
            self.reads += 1;
            self.max_values = self.max_values.max(versions.len() as u64);
            let (first_ns, last_ns) = spans.entry(versions).or_insert((op.time, op.time));
            *first_ns = op.time.min(*first_ns);
            *last_ns = op.time.max(*last_ns);
            let names: Vec<_> = versions
                .iter()
                .map(|&version| register.name(version))
                .collect();
            let verified =
                names.len() > 1 && names.iter().all(|name| verification::observes(op, name));
            findings.add(
                Anomaly::Siblings,
                Subject::Reads(read.level),
                verified,
                || {
                    let key = indexed.key_name(register.key);
                    let listed: Vec<String> = names.iter().map(|name| name.to_string()).collect();
                    Description {
                        key: key.to_owned(),
                        values: names.iter().filter_map(|name| name.number()).collect(),
                        ops: vec![op.index],
                        time_ns: op.time,
                        message: format!(
                            "A read of {key} returned the siblings {}.",
                            listed.join(" and ")
                        ),
                    }
                },
            );
        }
        self.keys += u64::from(!spans.is_empty());
        let longest = spans
            .values()
            .map(|(first, last)| (last - first) / 1_000_000);
        self.longest_ms = self.longest_ms.max(longest.max().unwrap_or(0));
        let left = register
            .final_values
            .iter()
            .any(|final_values| final_values.all().len() > 1);
        self.keys_left += u64::from(left);
    }
}
