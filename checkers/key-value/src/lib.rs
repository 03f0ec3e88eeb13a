//! Checks a replicated key-value store of registers, sets or counters against its guarantees.
//!
//! Stores guarantee different things. A stale read is a bug in a linearizable store, and normal in an eventually
//! consistent one. This crate therefore first finds every anomaly and measures which consistency level the reads
//! had. Only then does it compare the findings with the guarantees in the history's header.
//!
//! # An example
//! A network partition separates n3 from n1 and n2. No value is written twice, so each read identifies its write.
//!
//! ```text
//! 1.0 s  client A, on n1  write x = 1  ok
//! 2.0 s  the network partition begins
//! 3.0 s  client A, on n1  write x = 2  ok
//! 4.0 s  client B, on n3  read x       ok, 1
//! 5.0 s  the network partition is healed
//!
//! final contents:  x = 2 on every node
//! ```
//!
//! [`check_store`] takes these steps:
//!
//! 1. `indexed` parses the history into accesses, final replica contents and faults.
//! 2. `registers` finds a `stale-read`, because the write of 2 was acknowledged before the read of 1 began. That
//!    also rules out linearizability. `sets` and `counters` do the same job for the other data types. Each
//!    finding is verified against the raw history before it is reported.
//! 3. `diverged` compares the replicas after the last fault. They agree, so the store has converged.
//! 4. `windows` measures availability on each [`Side`] of the network partition. Here n3 kept responding, at the
//!    price of the stale read. A store that refused the read would have been consistent but unavailable.
//! 5. `verdict` asks `guarantees` about each finding. The stale read is permitted if the store guarantees only
//!    eventual consistency. It is a violation if the store guarantees that such reads are linearizable.
//!
//! A guarantee covers one [`ReadLevel`], so a store can have linearizable reads of the newest value, and still
//! serve stale local reads. The [`StoreVerdict`] has a [`ReadConsistency`] for each level.
//!
//! Read [`check_store`] first, and then `registers/stale_read.rs`.

mod anomalies;
mod counters;
mod data_loss;
mod diverged;
mod findings;
mod guarantees;
mod indexed;
mod levels;
mod registers;
mod sessions;
mod sets;
mod staleness;

mod not_tested;
mod totals;
mod value;
mod verdict;
mod windows;

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::Anomaly;

pub use diverged::Convergence;
pub use indexed::ReadLevel;
pub use levels::{GuaranteeCounts, ReadConsistency};
pub use registers::Siblings;
pub use staleness::{Age, Staleness};
pub use verdict::{StoreDetail, StoreVerdict};
pub use windows::{Evidence, Lane, Series, ServiceStats, Side, SideStats, StoreWindow, WindowKind};

use plimsoll_checkers_core::guarantees::Store;
use plimsoll_checkers_core::history::{History, HistoryError, Model};
use plimsoll_checkers_core::timeline::Timeline;

use findings::FindingCollector;
use indexed::HistoryIndex;
use staleness::StaleRead;

/// The default response deadline, in milliseconds. A slower response counts as unavailability.
pub const DEADLINE_MS: u64 = 1_000;

/// The maximum length of a value in a message, in characters.
const MAX_VALUE_CHARS: usize = 60;

/// Options for [`check_store`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct StoreOptions {
    /// The response deadline in milliseconds. Defaults to the header's value, or [`DEADLINE_MS`].
    pub deadline_ms: Option<u64>,
    /// Whether every lost write is a violation, regardless of the store's guarantees.
    pub strict: bool,
}

/// The results of the register, set or counter checks.
#[derive(Debug, Default)]
struct Analysis {
    findings: FindingCollector,
    levels: BTreeMap<ReadLevel, ReadConsistency>,
    stale: Vec<StaleRead>,
    siblings: Siblings,
    /// The number of lost acknowledged writes. For counters, the total amount of the discrepancy.
    lost: u64,
    /// For counters, the fewest lost adds that explain `lost`.
    lost_adds: Option<u64>,
}

impl Analysis {
    /// Records a `stale-read` finding and, if it is `verified`, the age of what the read returned.
    fn add_stale_read(
        &mut self,
        access: u32,
        level: ReadLevel,
        age_ns: u64,
        verified: bool,
        describe: impl FnOnce() -> findings::Description,
    ) {
        if verified {
            self.stale.push(StaleRead { access, age_ns });
        }
        let subject = findings::Subject::Reads(level);
        self.findings
            .add(Anomaly::StaleRead, subject, verified, describe);
    }
}

/// Returns whether the header describes a key-value store, even in a malformed way.
pub fn is_store(history: &History) -> bool {
    !matches!(recorded_store(history), Ok(None))
}

fn recorded_store(history: &History) -> Result<Option<Store>, HistoryError> {
    let Some(header) = history.header() else {
        return Ok(None);
    };
    header.validate_field("store")?;
    Ok(header.store.clone())
}

/// Checks the history of a key-value store against the guarantees in its header.
///
/// # Errors
/// Returns an error if the header or an op is malformed, or if a register value or set element is
/// written twice.
pub fn check_store(
    history: &History,
    timeline: &Timeline,
    options: &StoreOptions,
) -> Result<StoreVerdict, HistoryError> {
    let mut store = recorded_store(history)?.unwrap_or_default();
    let configured = store.clone();
    if options.strict || store.strict {
        store.guarantees.keeps_acknowledged = true;
        store.vulnerable_to.clear();
    }
    let deadline_ms = options
        .deadline_ms
        .or(store.deadline_ms)
        .unwrap_or(DEADLINE_MS);
    let indexed = HistoryIndex::new(history, timeline)?;
    let mut analysis = match indexed.model {
        Model::SetFull => sets::analyze(&indexed)?,
        Model::Counter => counters::analyze(&indexed)?,
        _ => registers::analyze(&indexed)?,
    };
    let mut not_tested = Vec::new();
    let convergence = diverged::find(&indexed, &mut analysis.findings, &mut not_tested);
    let staleness = staleness::measure(&indexed, &analysis.stale);
    let conclusive_ms = deadline_ms.saturating_add(store.failure_detection_ms.unwrap_or(0));
    let thresholds = windows::Thresholds {
        deadline_ms,
        conclusive_ms,
    };
    let (windows, series) = windows::measure(&indexed, &analysis.stale, thresholds);
    let measured = verdict::Measurements {
        convergence,
        staleness,
        deadline_ms,
        conclusive_ms,
        windows,
        series,
    };
    Ok(verdict::check(
        &indexed,
        store,
        &configured,
        analysis,
        measured,
        not_tested,
    ))
}

/// Truncates a long value for a message.
fn truncate(text: &str) -> String {
    match text.char_indices().nth(MAX_VALUE_CHARS) {
        None => text.to_owned(),
        Some((end, _)) => format!("{}\u{2026}", &text[..end]),
    }
}

/// Returns `part / whole` rounded to four decimal places, or 0 if `whole` is 0.
fn share(part: u64, whole: u64) -> f64 {
    match whole {
        0 => 0.0,
        _ => (part as f64 / whole as f64 * 10_000.0).round() / 10_000.0,
    }
}
