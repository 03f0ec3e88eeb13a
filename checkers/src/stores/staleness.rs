//! How many reads were stale, and how old what they missed was.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::recorded::{ReadLevel, Recorded};

/// A read that missed something newer.
#[derive(Debug, Clone, Copy)]
pub(super) struct Stale {
    pub access: u32,
    /// For how long the newer value had been acknowledged when the read began.
    pub age_ns: u64,
}

/// The reads of one level.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Staleness {
    /// Reads that were answered.
    pub reads: u64,
    /// Those that did not show what had been acknowledged before they began.
    pub stale: u64,
    /// `stale` of `reads`.
    pub share: f64,
    /// For how long the newer value had been acknowledged, where some were stale.
    pub age_ms: Option<Age>,
}

/// In milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Age {
    /// The median.
    pub p50: u64,
    /// One in a hundred was older.
    pub p99: u64,
    /// The oldest.
    pub max: u64,
}

pub(super) fn measure(recorded: &Recorded<'_>, stale: &[Stale]) -> BTreeMap<ReadLevel, Staleness> {
    let mut all: BTreeMap<ReadLevel, (u64, Vec<u64>)> = BTreeMap::new();
    for access in recorded
        .accesses
        .iter()
        .filter(|access| access.is_answered())
    {
        if let Some(level) = access.read {
            all.entry(level).or_default().0 += 1;
        }
    }
    for one in stale {
        if let Some(level) = recorded.accesses[one.access as usize].read {
            all.entry(level).or_default().1.push(one.age_ns / 1_000_000);
        }
    }
    let of = |(reads, mut ages): (u64, Vec<u64>)| {
        ages.sort_unstable();
        Staleness {
            reads,
            stale: ages.len() as u64,
            share: super::share(ages.len() as u64, reads),
            age_ms: age(&ages),
        }
    };
    all.into_iter()
        .map(|(level, one)| (level, of(one)))
        .collect()
}

fn age(sorted: &[u64]) -> Option<Age> {
    let at = |percent| super::quantile(sorted, percent);
    Some(Age {
        p50: at(50)?,
        p99: at(99)?,
        max: at(100)?,
    })
}
