//! Runs and cells for unit tests.

use plimsoll_checkers::{Stored, Totals, Validity};

use super::cells::Comparison;
use super::manifest::CompareManifest;
use super::run_verdict::RunVerdict;
use super::statistics::CellSummary;
use crate::shard::Shard;

/// Returns an unsharded manifest for the test options in `line`.
pub fn manifest(line: &str, runs: usize) -> CompareManifest {
    let flags = format!(" {line}");
    let settings = flags
        .split(" --")
        .skip(1)
        .map(|it| it.trim().replacen(' ', "=", 1).parse().expect(line));
    CompareManifest::new(settings.collect(), runs, Shard::WHOLE)
}

/// Returns a valid run with 1,000 acknowledged writes.
pub fn run(lost: u64, outage_ms: u64) -> RunVerdict {
    RunVerdict {
        totals: Totals {
            acked: Some(1000),
            lost_acked: Some(lost),
            duplicates: Some(0),
            loss_permitted: Some(false),
            unavailable_ms: Some(outage_ms),
            ..Totals::default()
        },
        ..RunVerdict::new(Validity::Valid, Stored::default())
    }
}

/// Returns a cell with clean or unclean elections. Each run is (lost writes, outage in ms).
pub fn cell(unclean: bool, runs: &[(u64, u64)]) -> CellSummary {
    let seeded = |(&(lost, outage_ms), seed)| RunVerdict {
        seed: Some(seed),
        ..run(lost, outage_ms)
    };
    cell_from_runs(
        unclean,
        &runs.iter().zip(0..).map(seeded).collect::<Vec<_>>(),
    )
}

pub fn cell_from_runs(unclean: bool, runs: &[RunVerdict]) -> CellSummary {
    let line = "--acks=all --min-insync=1 --time-limit=60 --unclean-elections=false --unclean-elections=true";
    let comparison = Comparison::new(&manifest(line, 1)).expect(line);
    let runs: Vec<&RunVerdict> = runs.iter().collect();
    CellSummary::new(
        &comparison.cells[usize::from(unclean)],
        &comparison.axes,
        &runs,
    )
}
