//! Decides what ended the outages of a run, and words the result.

use std::fmt;

use plimsoll_checkers::{Downtime, MIN_OUTAGE_NS, SiteMeasures};
use serde::{Deserialize, Serialize};

use super::loss::LossFigure;
use super::script::{Heal, MS, Script};
use crate::numbers::{duration_ms, outage_ms, setting_ms};

/// The longest gap between two requests that is still likely to be chance.
const CHANCE_MS: u64 = 1000;

/// For how long clients were not served. The variants are ordered from the least to the most severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum DowntimeFigure {
    /// The system ended every outage while its fault was in force.
    Measured {
        /// Their total, in milliseconds.
        ms: u64,
    },
    /// The faults were random. The total can be compared only with that of a run with the same faults.
    Staged {
        /// The total, in milliseconds.
        ms: u64,
    },
    /// An outage lasted until the harness ended it.
    Open(Until),
}

/// What an open outage lasts until. The variants are ordered from the least to the most severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "until", rename_all = "kebab-case")]
pub enum Until {
    /// Clients are moved from a mirror's primary to its backup. The harness does that at once, and an
    /// operator does not.
    Failover,
    /// The fault is healed, or consumers refresh their metadata and leave a leader that was replaced.
    Refresh {
        /// Their `metadata.max.age.ms`.
        limit_ms: u64,
    },
    /// A site that was destroyed is replaced.
    Replaced,
    /// The fault is healed.
    Healed {
        /// The time from the start of the heal until clients were served, if that was measured.
        recovery_ms: Option<u64>,
    },
}

impl DowntimeFigure {
    /// An open outage of which nothing else is known.
    pub const UNTIL_HEALED: Self = Self::Open(Until::Healed { recovery_ms: None });

    /// Returns whether an outage lasted until the harness ended it.
    pub fn is_open(self) -> bool {
        matches!(self, Self::Open(_))
    }

    /// Returns the downtime in milliseconds, unless it is open.
    pub fn ms(self) -> Option<u64> {
        match self {
            Self::Measured { ms } | Self::Staged { ms } => Some(ms),
            Self::Open(_) => None,
        }
    }

    /// Returns the longest downtime that the system is known to cause by itself, in milliseconds.
    pub fn own_ms(self) -> Option<u64> {
        match self {
            Self::Open(Until::Refresh { limit_ms }) => Some(limit_ms),
            Self::Open(Until::Healed { recovery_ms }) => recovery_ms,
            _ => self.ms(),
        }
    }

    /// Returns what else is known about an open outage, as in "and then 13.0 s". It may be empty.
    pub fn remark(self) -> String {
        match self {
            Self::Open(Until::Refresh { limit_ms }) => {
                format!("for up to {} (metadata.max.age.ms)", setting_ms(limit_ms))
            }
            Self::Open(Until::Healed {
                recovery_ms: Some(ms),
            }) if ms * MS >= MIN_OUTAGE_NS => format!("and then {}", duration_ms(ms as f64)),
            _ => String::new(),
        }
    }
}

/// Formats the figure for a table, as in "9.5 s", "none" or "until healed".
impl fmt::Display for DowntimeFigure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Measured { ms } | Self::Staged { ms } => f.write_str(&outage_ms(*ms)),
            Self::Open(Until::Failover) => f.write_str("until failover"),
            Self::Open(Until::Replaced) => f.write_str("until replaced"),
            Self::Open(Until::Refresh { .. } | Until::Healed { .. }) => f.write_str("until healed"),
        }
    }
}

impl Script<'_> {
    /// Returns the figure of a workload that measures only the total of its outages.
    pub(super) fn total_downtime(&self, ms: u64) -> DowntimeFigure {
        if self.is_random {
            DowntimeFigure::Staged { ms }
        } else {
            DowntimeFigure::Measured { ms }
        }
    }
}

pub(super) fn of_writes(
    outages: &Downtime,
    sites: &SiteMeasures,
    script: &Script<'_>,
) -> DowntimeFigure {
    if sites.down_until_replaced_ms().is_some() {
        return DowntimeFigure::Open(Until::Replaced);
    }
    // The reports on sites give this recovery time, and the two must not differ.
    match sites.resumed_after_destruction_ms() {
        Some(ms) => DowntimeFigure::Measured { ms },
        None => worst_partition(outages, None, script),
    }
}

pub(super) fn of_reads(
    outages: &Downtime,
    loss: Option<&LossFigure>,
    script: &Script<'_>,
) -> DowntimeFigure {
    let metadata_age_ms = script.consumer_metadata_age_ms();
    // A poll that misses only lost records counts as served, although the consumer gets nothing.
    if let (Some(LossFigure::Open { limit: Some(_), .. }), Some(limit_ms)) = (loss, metadata_age_ms)
    {
        return DowntimeFigure::Open(Until::Refresh { limit_ms });
    }
    worst_partition(outages, metadata_age_ms, script)
}

/// Returns whether a staged lag caused an outage.
pub(super) fn waits_for_lag(outages: &Downtime, script: &Script<'_>) -> bool {
    let mut all = outages.outages_ms.values().flatten();
    all.any(|outage| staged_ms(*outage, script) * MS >= MIN_OUTAGE_NS)
}

/// `metadata_age_ms` bounds the outage of clients that a replaced leader answers without an error.
fn worst_partition(
    outages: &Downtime,
    metadata_age_ms: Option<u64>,
    script: &Script<'_>,
) -> DowntimeFigure {
    let mut worst = DowntimeFigure::Measured { ms: 0 };
    for (key, outages_ms) in &outages.outages_ms {
        let mut total_ms = 0;
        for &(from_ms, to_ms) in outages_ms {
            total_ms += (to_ms - from_ms).saturating_sub(staged_ms((from_ms, to_ms), script));
            let heals = script
                .heals
                .iter()
                .filter(|heal| has_ended(heal, from_ms, to_ms));
            let Some(heal) = heals.max_by_key(|heal| heal.time_ns) else {
                continue;
            };
            let until = match metadata_age_ms {
                Some(limit_ms) if script.had_misleading_leader(key, heal) => {
                    Until::Refresh { limit_ms }
                }
                _ => Until::Healed {
                    recovery_ms: Some(to_ms - heal.time_ns / MS),
                },
            };
            worst = worst.max(DowntimeFigure::Open(until));
        }
        worst = worst.max(DowntimeFigure::Measured { ms: total_ms });
    }
    worst
}

/// Returns whether the outage from `from_ms` to `to_ms` is that of the fault of `heal`, and lasted until then.
/// Clients with few requests have brief outages by chance, so one that only just precedes the heal of a long
/// fault does not count.
fn has_ended(heal: &Heal<'_>, from_ms: u64, to_ms: u64) -> bool {
    let (fault_ms, heal_ms) = (heal.fault.installed_ns / MS, heal.time_ns / MS);
    let is_certain = from_ms < fault_ms + CHANCE_MS || from_ms + CHANCE_MS < heal_ms;
    // A step that waits for the end of an outage lets the heal follow at that very moment.
    is_certain && from_ms < heal_ms && heal_ms < to_ms
}

/// Returns how much of an outage falls within staged lags, in milliseconds.
fn staged_ms((from_ms, to_ms): (u64, u64), script: &Script<'_>) -> u64 {
    let overlaps_ms = script.lags.iter().map(|lag| {
        let (start_ms, end_ms) = (lag.span_ns.start() / MS, lag.span_ns.end() / MS);
        to_ms.min(end_ms).saturating_sub(from_ms.max(start_ms))
    });
    overlaps_ms.sum()
}
