//! Decides what ended the outages of a run, and words the result.

use std::collections::BTreeMap;
use std::fmt;

use plimsoll_checkers::{
    Downtime, LogVerdict, MIN_OUTAGE_NS, PartitionOutages, SiteMeasures, Spans,
};
use serde::{Deserialize, Serialize};

use super::script::{Heal, MS, Script};
use plimsoll_console::numbers::{duration_ms, outage_ms, setting_ms};

/// The longest gap between two requests that is still likely to be chance.
const CHANCE_NS: u64 = 1000 * MS;
/// The fewest outages that count as recurring. Two are not enough, because one failover can cause
/// both.
const RECURRING_MIN: usize = 3;

/// The start and the end of an outage, in nanoseconds since the start of the run.
type Outage = (u64, u64);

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
    /// The fault is healed. Until then, outages keep coming back, so their total grows with the fault.
    #[serde(rename = "healed-on-and-off")]
    OnAndOff {
        /// The longest of them, in milliseconds.
        longest_ms: u64,
    },
    /// A site that was destroyed is replaced.
    Replaced,
    /// The fault is healed.
    Healed {
        /// The time from the start of the heal until clients were served, if that was measured.
        recovery_ms: Option<u64>,
    },
    /// The run ends, because the cluster does not recover.
    End {
        /// How long the outage had lasted by then, in milliseconds.
        ms: u64,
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
            Self::Open(Until::OnAndOff { longest_ms }) => Some(longest_ms),
            Self::Open(Until::Healed { recovery_ms }) => recovery_ms,
            Self::Open(Until::End { ms }) => Some(ms),
            _ => self.ms(),
        }
    }

    /// Returns what else is known about an open outage, as in "and then 13.0 s". It may be empty.
    pub fn remark(self) -> String {
        match self {
            Self::Open(Until::Refresh { limit_ms }) => {
                format!("for up to {} (metadata.max.age.ms)", setting_ms(limit_ms))
            }
            Self::Open(Until::OnAndOff { longest_ms }) => {
                format!(
                    "for up to {} at a time, until healed",
                    duration_ms(longest_ms as f64)
                )
            }
            Self::Open(Until::Healed {
                recovery_ms: Some(ms),
            }) if ms * MS >= MIN_OUTAGE_NS => format!("and then {}", duration_ms(ms as f64)),
            Self::Open(Until::End { ms }) => format!("after {}", duration_ms(ms as f64)),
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
            Self::Open(Until::OnAndOff { .. }) => f.write_str("on and off"),
            Self::Open(Until::End { .. }) => f.write_str("until the run ended"),
            Self::Open(Until::Replaced) => f.write_str("until replaced"),
            Self::Open(Until::Refresh { .. } | Until::Healed { .. }) => f.write_str("until healed"),
        }
    }
}

/// Returns the figure of `outages` whose total is `ms`. A workload that has only the total has no `outages`.
pub(super) fn of_total(ms: u64, outages: &PartitionOutages, script: &Script<'_>) -> DowntimeFigure {
    if script.is_random {
        DowntimeFigure::Staged { ms }
    } else if outages.0.is_empty() {
        DowntimeFigure::Measured { ms }
    } else {
        worst_partition(&outages.0, None, script)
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
    // Use the recovery time that the report on sites shows, so that the two figures agree.
    match sites.resumed_after_destruction_ms() {
        Some(ms) => DowntimeFigure::Measured { ms },
        None => until_end(outages, script)
            .unwrap_or_else(|| worst_partition(&outages.outages_ns, None, script)),
    }
}

/// Returns the figure of an outage that was still going on when the run gave up on the cluster.
fn until_end(outages: &Downtime, script: &Script<'_>) -> Option<DowntimeFigure> {
    let ms = outages.unended_ms.filter(|_| script.has_given_up())?;
    Some(DowntimeFigure::Open(Until::End { ms }))
}

pub(super) fn of_reads(verdict: &LogVerdict, script: &Script<'_>) -> DowntimeFigure {
    let metadata_age_ms = script.consumer_metadata_age_ms();
    let outages = &verdict.measures.unavailable.reads;
    if let Some(figure) = until_end(outages, script) {
        return figure;
    }
    let mut worst = worst_partition(&outages.outages_ns, metadata_age_ms, script);
    let Some(limit_ms) = metadata_age_ms else {
        return worst;
    };
    for key in outages.by_partition.keys() {
        let heals = script.heals.iter();
        for heal in heals.filter(|heal| script.had_misleading_leader(key, heal)) {
            // If the fault is shorter than the refresh interval, it is chance whether consumers
            // refresh their metadata during it. The downtime is then reported as open instead of
            // measured.
            let figure = if limit_ms > heal.time_ns.saturating_sub(heal.fault.from_ns) / MS {
                DowntimeFigure::Open(Until::Refresh { limit_ms })
            } else {
                let ms = lost_span_ms(verdict, key, heal);
                DowntimeFigure::Measured { ms }
            };
            worst = worst.max(figure);
        }
    }
    worst
}

/// Returns for how long partition `key` acknowledged records under the fault of `heal`, and then lost them.
/// Its consumers got nothing in that time, but a poll that misses only lost records counts as served.
fn lost_span_ms(verdict: &LogVerdict, key: &str, heal: &Heal<'_>) -> u64 {
    let lost = (verdict.measures.lost.iter()).filter(|record| record.key == key);
    let acks_ns = lost.map(|record| record.acked_ns);
    let last_ns = acks_ns.filter(|ns| heal.fault.contains(*ns)).max();
    last_ns.map_or(0, |ns| (ns - heal.fault.from_ns) / MS)
}

/// Returns whether a staged lag caused an outage.
pub(super) fn waits_for_lag(outages: &Downtime, script: &Script<'_>) -> bool {
    let mut all = outages.outages_ns.values().flatten();
    all.any(|outage| staged_ns(*outage, script) >= MIN_OUTAGE_NS)
}

/// Returns the downtime figure of the worst of `partitions`. `metadata_age_ms` is the clients'
/// metadata refresh interval, which bounds an outage in which a deposed leader keeps responding
/// without an error.
fn worst_partition(
    partitions: &BTreeMap<String, Spans>,
    metadata_age_ms: Option<u64>,
    script: &Script<'_>,
) -> DowntimeFigure {
    let mut worst = DowntimeFigure::Measured { ms: 0 };
    for (key, outages) in partitions {
        let own_ns =
            |&(from, to): &Outage| (to - from).saturating_sub(staged_ns((from, to), script));
        let ms = outages.iter().map(own_ns).sum::<u64>() / MS;
        worst = worst.max(DowntimeFigure::Measured { ms });
        for heal in &script.heals {
            let ended = outages.iter().find(|outage| {
                has_ended(heal, **outage)
                    && !script.had_failed_over(key, heal, outage.1 + CHANCE_NS)
            });
            let limit_ms = metadata_age_ms.filter(|_| script.stale_role(key, heal).is_some());
            let until = match (ended, limit_ms, longest_recurring_ms(outages, heal)) {
                (Some(_), Some(limit_ms), _) => Until::Refresh { limit_ms },
                (_, _, Some(longest_ms)) => Until::OnAndOff { longest_ms },
                (Some(&(_, to_ns)), None, None) => Until::Healed {
                    recovery_ms: Some(recovery_ns(to_ns, heal, script) / MS),
                },
                (None, _, None) => continue,
            };
            worst = worst.max(DowntimeFigure::Open(until));
        }
    }
    worst
}

/// Returns the time from the last heal that an outage outlasted, which is `heal` or a later one, to its end.
fn recovery_ns(to_ns: u64, heal: &Heal<'_>, script: &Script<'_>) -> u64 {
    let heals_ns = script.heals.iter().map(|heal| heal.time_ns);
    let heals_ns = heals_ns.chain(script.lags.iter().filter_map(|lag| lag.heal_ns));
    to_ns
        - heals_ns
            .filter(|ns| *ns < to_ns)
            .fold(heal.time_ns, u64::max)
}

/// Returns whether `heal` ended the outage: its fault caused the outage, and the outage was still
/// going on at the heal. Clients with few requests have brief outages by chance, so an outage that
/// begins just before the heal of a long fault does not count.
fn has_ended(heal: &Heal<'_>, (from_ns, to_ns): Outage) -> bool {
    let is_certain =
        from_ns < heal.fault.installed_ns + CHANCE_NS || from_ns + CHANCE_NS < heal.time_ns;
    // The outage must end strictly after the heal. If a step waits for the outage to end, the heal
    // can have the same time as that end.
    is_certain && from_ns < heal.time_ns && heal.time_ns < to_ns
}

/// Returns the longest of the sorted `outages` during the fault of `heal`, if they kept recurring
/// until the heal. Returns `None` if one outage lasted for half of the fault or more.
fn longest_recurring_ms(outages: &[Outage], heal: &Heal<'_>) -> Option<u64> {
    let fault_ns = heal.fault.from_ns..heal.time_ns;
    let within = Vec::from_iter(outages.iter().filter(|(from, _)| fault_ns.contains(from)));
    if within.len() < RECURRING_MIN {
        return None;
    }
    let longest_ns = within.iter().map(|(from, to)| to - from).max()?;
    let periods_ns = within.windows(2).map(|pair| pair[1].0 - pair[0].0);
    let is_due = heal.time_ns.saturating_sub(within.last()?.1) <= periods_ns.max()?;
    (is_due && 2 * longest_ns < fault_ns.end - fault_ns.start).then_some(longest_ns / MS)
}

/// Returns how much of an outage falls within staged lags, in nanoseconds.
fn staged_ns((from_ns, to_ns): Outage, script: &Script<'_>) -> u64 {
    let overlaps_ns = script.lags.iter().map(|lag| {
        let (start_ns, end_ns) = (*lag.span_ns.start(), *lag.span_ns.end());
        to_ns.min(end_ns).saturating_sub(from_ns.max(start_ns))
    });
    overlaps_ns.sum()
}
