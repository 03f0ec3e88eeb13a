//! Logs the uneventful runs of a simulated search together. One line each would take gigabytes a night.

use std::collections::BTreeMap;

use plimsoll_report::Outcome;
use plimsoll_report::numbers::sum_measured;

use super::losses::LossSummary;
use super::record::{Record, RunStatus};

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
    lines: BTreeMap<LineKey, Record>,
}

impl Batches {
    /// Adds `record` to the line of its configuration and result. Returns `false` if it needs a line of its own.
    pub(crate) fn add(&mut self, record: &Record) -> bool {
        let has_details =
            record.plan.is_some() || record.dir.is_some() || !record.signatures.is_empty();
        if has_details || !record.status.is_valid() || record.lost_acked.is_none() {
            return false;
        }
        let key = LineKey {
            configuration: record.configuration.clone(),
            result: record.outcome(),
            lost_acknowledged: record.status == RunStatus::PermittedLoss,
            loss: record.loss.clone(),
        };
        let sum = self.lines.remove(&key).unwrap_or_default();
        let mut batch = sum.batch.unwrap_or_default();
        batch.runs.push(record.run);
        for situation in &record.situations {
            *batch.situations.entry(*situation).or_default() += 1;
        }
        let mut fault_kinds = sum.fault_kinds;
        record.add_fault_kinds(&mut fault_kinds);
        let line = Record {
            fault_kinds,
            attempted: sum_measured([sum.attempted, record.attempted]),
            acked: sum_measured([sum.acked, record.acked]),
            lost_acked: sum_measured([sum.lost_acked, record.lost_acked]),
            faults: sum_measured([sum.faults, record.faults]),
            writes_unavailable_ms: sum.writes_unavailable_ms.max(record.writes_unavailable_ms),
            wall_ms: sum.wall_ms + record.wall_ms,
            batch: Some(batch),
            ..record.clone()
        };
        self.lines.insert(key, line);
        true
    }

    pub(crate) fn take(&mut self) -> Vec<Record> {
        std::mem::take(&mut self.lines).into_values().collect()
    }
}

/// Returns one record for each run of a line. Together they have the totals and counts of those runs.
pub(crate) fn unbatch(mut line: Record) -> Vec<Record> {
    let Some(batch) = line.batch.take() else {
        return vec![line];
    };
    let empty = Record {
        attempted: None,
        acked: None,
        lost_acked: None,
        faults: None,
        wall_ms: 0,
        ..line.clone()
    };
    let mut records = Vec::new();
    for (index, run) in batch.runs.iter().enumerate() {
        // The first record has the sums of all.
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
