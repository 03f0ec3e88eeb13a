//! Decides what ended the loss of a run, and words the result.

use std::collections::BTreeMap;
use std::fmt;

use plimsoll_checkers::history::ChangedTimer;
use plimsoll_checkers::{
    CauseKind, FaultEffect, LogVerdict, LossCause, LostRecord, Permitted, missing_send_times,
};
use serde::{Deserialize, Serialize};

use super::script::{Heal, MS, Script};
use plimsoll_console::numbers::count;

const SECOND: u64 = 1_000 * MS;
/// Records arrive at random. A pause of this many mean gaps happens by chance once in 20,000 times.
const PAUSE_GAPS: u64 = 10;
/// The fewest lost records from which a rate of loss is computed.
const OPEN_RECORDS_MIN: usize = 3;

/// How many records were lost. The variants are ordered from the least to the most severe.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum LossFigure {
    /// The system ended the loss, or there was none.
    Measured {
        /// The number of records.
        records: u64,
        /// The length of the time in which they were acknowledged, if that is known.
        ms: Option<u64>,
    },
    /// The steps before the failure decided how many records there were to lose.
    Staged {
        /// The records that such a failure loses.
        exposure: Exposure,
    },
    /// Records were being lost until the harness healed the fault.
    Open {
        /// The rate of the loss, which is that of the writes to the affected partitions.
        records_per_s: u64,
        /// The producer's setting that ends the loss in production, if one does.
        limit: Option<ChangedTimer>,
    },
}

/// The records that a failure loses. The variants are ordered from the fewest to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Exposure {
    /// Those that the schedule of the faults happened to expose.
    Schedule,
    /// Those that the followers have not copied yet, although they are in sync.
    Unreplicated,
    /// Those that were written while the followers were behind.
    WhileLagging,
    /// Those that have not been written to disk yet.
    Unsynced,
    /// All that a partition had.
    Stored,
}

impl Exposure {
    /// Says which records were lost, after a sentence that has counted them. It may be empty.
    pub(crate) fn clause(self) -> &'static str {
        match self {
            Self::Schedule => "",
            Self::Unreplicated => "all that the followers had not copied yet",
            Self::WhileLagging => "all that were written while the followers lagged",
            Self::Unsynced => "all that were not yet on disk",
            Self::Stored => "all that the affected partitions had stored",
        }
    }
}

/// Formats the figure for a table, as in "12", "all not yet on disk" or "160/s until healed".
impl fmt::Display for LossFigure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Measured { records, .. } => f.write_str(&count(*records)),
            Self::Staged { exposure } => f.write_str(match exposure {
                Exposure::Schedule => "some",
                Exposure::Unreplicated => "all not yet copied",
                Exposure::WhileLagging => "all while followers lag",
                Exposure::Unsynced => "all not yet on disk",
                Exposure::Stored => "all that was stored",
            }),
            Self::Open { records_per_s, .. } => {
                write!(f, "{}/s until healed", count(*records_per_s))
            }
        }
    }
}

/// Returns the figure of a workload that only counts its lost writes. Nothing shows what ended that loss.
pub(super) fn of_count(records: u64, ms: Option<u64>, script: &Script<'_>) -> LossFigure {
    if records > 0 && !script.timeline.faults.is_empty() {
        let exposure = Exposure::Schedule;
        return LossFigure::Staged { exposure };
    }
    LossFigure::Measured { records, ms }
}

pub(super) fn of_log(verdict: &LogVerdict, script: &Script<'_>) -> LossFigure {
    let measures = &verdict.measures;
    let records = measures.lost_acked + measures.missing_unacknowledged;
    if script.is_random && records > 0 {
        let exposure = Exposure::Schedule;
        return LossFigure::Staged { exposure };
    }
    let has_missing = measures.missing_unacknowledged > 0;
    let missing = has_missing.then(|| missing_send_times(script.history, script.timeline));
    let missing = missing.unwrap_or_default();
    if let Some(open) = open_loss(verdict, &missing, script) {
        return open;
    }
    let of_lost = measures.lost.iter().filter_map(|record| {
        let cause = &measures.causes[record.cause];
        // An exposure describes only a loss with a predictable extent, which a bug does not have.
        // Besides a permitted loss, two forbidden ones are not bugs: the loss of a container's
        // data, and a loss with a known cause under `--strict`.
        let has_rule = cause.permitted == Permitted::Yes
            || cause.kind == CauseKind::DiskLoss && !cause.faults.is_empty()
            || verdict.guarantees.strict && !cause.kind.is_unknown();
        has_rule.then(|| exposure(record, cause, script))?
    });
    let of_missing = missing.iter().flat_map(|(key, sent_ns)| {
        (sent_ns.iter()).filter_map(|time_ns| lag_exposure(key, *time_ns, script))
    });
    let exposures = of_lost.chain(of_missing);
    match exposures.max() {
        Some(exposure) if !script.timeline.faults.is_empty() => LossFigure::Staged { exposure },
        _ => LossFigure::Measured {
            records,
            ms: span_ms(verdict),
        },
    }
}

/// Returns the length of the period in which the lost records were acknowledged. Returns `None` if
/// one of them waited at least that long for its acknowledgment. A leader that resumes after a
/// pause acknowledges all waiting requests at once, so the period would not show when they were
/// written.
fn span_ms(verdict: &LogVerdict) -> Option<u64> {
    let lost = verdict.measures.lost.iter();
    let waits_ns = lost.map(|record| record.acked_ns.saturating_sub(record.missing.sent_ns));
    // The span is rounded up too.
    let longest_wait_ms = waits_ns.max().map(|ns| ns / MS + 1);
    let span_ms = verdict.totals.lost_ms;
    let has_acks = verdict.measures.unacknowledged == 0;
    span_ms.filter(|ms| has_acks && Some(*ms) > longest_wait_ms)
}

/// Returns the figure of the partitions that were still losing records when a fault was healed. `missing` has
/// the times at which each partition was sent records with acks=0 that it lacks.
fn open_loss(
    verdict: &LogVerdict,
    missing: &[(String, Vec<u64>)],
    script: &Script<'_>,
) -> Option<LossFigure> {
    let mut acks_ns: BTreeMap<(&str, usize), Vec<u64>> = BTreeMap::new();
    for record in &verdict.measures.lost {
        let loss = (record.key.as_str(), record.cause);
        acks_ns.entry(loss).or_default().push(record.acked_ns);
    }
    let mut rates: BTreeMap<&str, f64> = BTreeMap::new();
    let mut is_bounded = true;
    for heal in &script.heals {
        let causes = &verdict.measures.causes;
        let of_lost = (acks_ns.iter())
            .filter(|((_, cause), _)| causes[*cause].faults.contains(&heal.fault.id))
            .filter_map(|((key, _), times_ns)| Some((*key, rate_until(heal, times_ns)?)));
        let of_missing = (missing.iter())
            .filter_map(|(key, sent_ns)| Some((key.as_str(), missing_rate(heal, sent_ns)?)));
        for (key, rate) in of_lost.chain(of_missing) {
            rates.insert(key, rate);
            is_bounded &= script.had_misleading_leader(key, heal);
        }
    }
    if rates.is_empty() {
        return None;
    }
    let header = script.header.filter(|_| is_bounded);
    Some(LossFigure::Open {
        records_per_s: (rates.values().sum::<f64>().round() as u64).max(1),
        limit: header.and_then(|header| header.producer_metadata_age.clone()),
    })
}

/// Returns the rate of the sorted acknowledgments in records per second, if they went on until `heal`.
fn rate_until(heal: &Heal<'_>, acks_ns: &[u64]) -> Option<f64> {
    // A node that a fault has stopped acknowledges nothing.
    if !matches!(
        heal.fault.description.effect,
        FaultEffect::Partition | FaultEffect::Impair
    ) {
        return None;
    }
    let before = &acks_ns[..acks_ns.partition_point(|ns| *ns <= heal.time_ns)];
    if before.len() < OPEN_RECORDS_MIN {
        return None;
    }
    let (first_ns, last_ns) = (before.first()?, before.last()?);
    let gap_ns = ((last_ns - first_ns) / (before.len() as u64 - 1)).max(1);
    let has_paused = heal.time_ns - last_ns > PAUSE_GAPS * gap_ns;
    (!has_paused).then(|| SECOND as f64 / gap_ns as f64)
}

/// Returns the rate at which records sent with `acks=0` went missing, in records per second, if
/// that continued until `heal`. `sent_ns` must be sorted. These sends do not wait for a response,
/// so they can go missing in bursts, and even while their node is down.
fn missing_rate(heal: &Heal<'_>, sent_ns: &[u64]) -> Option<f64> {
    let fault_ns = heal.fault.from_ns..heal.time_ns;
    let during = Vec::from_iter(sent_ns.iter().filter(|ns| fault_ns.contains(ns)));
    if during.len() < OPEN_RECORDS_MIN {
        return None;
    }
    let (first_ns, last_ns) = (*during.first()?, *during.last()?);
    let mean_gap_ns = (last_ns - first_ns) / (during.len() as u64 - 1);
    let longest_gap_ns = during.windows(2).map(|pair| pair[1] - pair[0]).max()?;
    let is_due = heal.time_ns - last_ns <= longest_gap_ns + PAUSE_GAPS * mean_gap_ns;
    let length_ns = fault_ns.end - fault_ns.start;
    is_due.then(|| (during.len() as u64 * SECOND) as f64 / length_ns as f64)
}

/// Returns which kind of records the failure that lost `record` puts at risk, if the scenario's
/// steps determined how many such records there were.
fn exposure(record: &LostRecord, cause: &LossCause, script: &Script<'_>) -> Option<Exposure> {
    if let Some(exposure) = lag_exposure(&record.key, record.acked_ns, script) {
        return Some(exposure);
    }
    match cause.kind {
        CauseKind::LeaderChange => None,
        CauseKind::UncleanElection => Some(Exposure::WhileLagging),
        CauseKind::PowerLoss => Some(Exposure::Unsynced),
        _ => (record.offset == Some(0)).then_some(Exposure::Stored),
    }
}

/// Returns the exposure of a write to partition `key` at `time_ns`, if a step had blocked replication then.
fn lag_exposure(key: &str, time_ns: u64, script: &Script<'_>) -> Option<Exposure> {
    let lag = script.lag_at(time_ns)?;
    let partition = script.timeline.leaders.partitions.get(key);
    let size = |time_ns: &u64| Some(partition?.at(*time_ns)?.isr.len());
    let has_shrunk_isr = size(lag.span_ns.end()) < size(lag.span_ns.start());
    Some(if has_shrunk_isr {
        Exposure::WhileLagging
    } else {
        Exposure::Unreplicated
    })
}
