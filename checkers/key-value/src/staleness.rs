//! Measures the number and age of stale reads.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::indexed::{HistoryIndex, ReadLevel};

/// A read that missed an acknowledged write.
#[derive(Debug, Clone, Copy)]
pub(super) struct StaleRead {
    pub access: u32,
    /// Nanoseconds from that acknowledgment to the invocation of the read.
    pub age_ns: u64,
}

/// Staleness statistics for one read level.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Staleness {
    /// Successful reads.
    pub reads: u64,
    /// Reads that missed a write acknowledged before they began.
    pub stale: u64,
    /// `stale / reads`, from 0 to 1.
    pub share: f64,
    /// The age of the missed writes. `None` if no read was stale.
    pub age_ms: Option<Age>,
}

/// Percentiles of staleness, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Age {
    /// The median.
    pub p50: u64,
    /// The 99th percentile.
    pub p99: u64,
    /// The maximum.
    pub max: u64,
}

pub(super) fn measure(
    indexed: &HistoryIndex<'_>,
    stale: &[StaleRead],
) -> BTreeMap<ReadLevel, Staleness> {
    let mut all: BTreeMap<ReadLevel, (u64, Vec<u64>)> = BTreeMap::new();
    for access in indexed.accesses.iter().filter(|access| access.is_served()) {
        if let Some(level) = access.read {
            let (reads, _) = all.entry(level).or_default();
            *reads += 1;
        }
    }
    for entry in stale {
        if let Some(level) = indexed.accesses[entry.access as usize].read {
            let (_, ages_ms) = all.entry(level).or_default();
            ages_ms.push(entry.age_ns / 1_000_000);
        }
    }
    let summarize = |(reads, mut ages): (u64, Vec<u64>)| {
        ages.sort_unstable();
        Staleness {
            reads,
            stale: ages.len() as u64,
            share: super::share(ages.len() as u64, reads),
            age_ms: age(&ages),
        }
    };
    all.into_iter()
        .map(|(level, entry)| (level, summarize(entry)))
        .collect()
}

fn age(sorted: &[u64]) -> Option<Age> {
    let at = |q| plimsoll_checkers_core::statistics::quantile(sorted, q);
    Some(Age {
        p50: at(0.5)?,
        p99: at(0.99)?,
        max: at(1.0)?,
    })
}
