//! Logs the uneventful runs of a simulated search together. One line each would take gigabytes a night.

use std::collections::BTreeMap;

use plimsoll_report::Outcome;

use super::losses::LossSummary;
use super::record::{BatchRecord, Record};
use super::soak_run::SoakRun;

/// What the runs of one line have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct LineKey {
    configuration: String,
    result: Outcome,
    lost_acknowledged: bool,
    loss: Option<LossSummary>,
}

/// The lines that are not in the log yet.
#[derive(Default)]
pub(crate) struct Batches {
    lines: BTreeMap<LineKey, BatchRecord>,
}

impl Batches {
    /// Adds `record` to the line of its configuration and result. Returns `false` if it needs a line of its own.
    pub(crate) fn add(&mut self, record: &SoakRun) -> bool {
        let has_details =
            record.plan.is_some() || record.dir.is_some() || !record.signatures.is_empty();
        let lost = record.totals.lost_acked.or(record.missing_unacknowledged);
        if has_details || !record.is_valid() || lost.is_none() {
            return false;
        }
        let key = LineKey {
            configuration: record.configuration.clone(),
            result: record.result,
            lost_acknowledged: record.has_permitted_loss(),
            loss: record.permitted_loss.clone(),
        };
        let BatchRecord { sum, mut batch } = self.lines.remove(&key).unwrap_or_default();
        batch.runs.push(record.run);
        for situation in &record.situations {
            *batch.situations.entry(*situation).or_default() += 1;
        }
        let mut fault_kinds = sum.fault_kinds;
        record.add_fault_kinds(&mut fault_kinds);
        let sum = SoakRun {
            fault_kinds,
            summary: record.combine(&[&sum.summary, record]),
            wall_ms: sum.wall_ms + record.wall_ms,

            ..record.clone()
        };
        self.lines.insert(key, BatchRecord { sum, batch });
        true
    }

    pub(crate) fn take(&mut self) -> Vec<Record> {
        let lines = std::mem::take(&mut self.lines).into_values();
        lines.map(|line| Record::Batch(Box::new(line))).collect()
    }
}

/// Returns one record for each run of a line. Together they have the totals and counts of those runs.
pub(crate) fn unbatch(record: &BatchRecord) -> Vec<SoakRun> {
    let (mut line, batch) = (record.sum.clone(), &record.batch);
    let mut empty = SoakRun {
        summary: line.combine(&[]),
        wall_ms: 0,
        ..line.clone()
    };
    // Each run of such a line lost at least one record.
    if line.has_permitted_loss() {
        let others = batch.runs.len().saturating_sub(1) as u64;
        let lost = &mut line.summary.totals.lost_acked;
        *lost = lost.map(|sum| sum.saturating_sub(others));
        empty.summary.totals.lost_acked = Some(1);
    }
    let mut records = Vec::new();
    for (index, run) in batch.runs.iter().enumerate() {
        // The first record has the rest of the sums.
        let mut record = if index == 0 {
            line.clone()
        } else {
            empty.clone()
        };
        record.run = *run;
        let reached = batch.situations.iter().filter(|(_, count)| index < **count);
        record.situations = reached.map(|(situation, _)| *situation).collect();
        records.push(record);
    }
    records
}
