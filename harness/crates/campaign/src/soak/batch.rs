//! Logs the uneventful runs of a simulated search together. One line each would take gigabytes a night.

use std::collections::BTreeMap;

use plimsoll_report::numbers::sum_measured;

use super::record::{Record, RunStatus};

/// The lines that are not in the log yet, by cell.
#[derive(Default)]
pub struct Batches(BTreeMap<String, Record>);

impl Batches {
    /// Adds `record` to its cell's line. Returns `false` if it needs a line of its own.
    pub fn add(&mut self, record: &Record) -> bool {
        let has_details =
            record.plan.is_some() || record.dir.is_some() || !record.signatures.is_empty();
        if has_details || !record.status.is_valid() || record.lost_acked.is_none() {
            return false;
        }
        let sum = self.0.remove(&record.cell).unwrap_or_default();
        let mut batch = sum.batch.unwrap_or_default();
        batch.runs.push(record.run);
        batch.permitted_losses += usize::from(record.status == RunStatus::PermittedLoss);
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
        self.0.insert(record.cell.clone(), line);
        true
    }

    pub fn take(&mut self) -> Vec<Record> {
        std::mem::take(&mut self.0).into_values().collect()
    }
}

/// Returns one record for each run of a line. Together they have the totals and counts of those runs.
pub fn unbatch(mut line: Record) -> Vec<Record> {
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
    let record = |(index, run): (usize, &u64)| Record {
        run: *run,
        status: match index < batch.permitted_losses {
            true => RunStatus::PermittedLoss,
            false => RunStatus::Valid,
        },
        situations: batch
            .situations
            .iter()
            .filter(|(_, count)| index < **count)
            .map(|(it, _)| *it)
            .collect(),
        ..if index == 0 { &line } else { &empty }.clone()
    };
    batch.runs.iter().enumerate().map(record).collect()
}
