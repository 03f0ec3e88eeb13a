//! The summary as JSON, for other programs.

use serde_json::{Value, json};

use super::super::ledger::{CanaryTally, CellTally};
use super::super::record::RunStatus;
use super::super::series::Series;
use super::Summary;

impl Summary<'_> {
    pub fn json(&self) -> Value {
        let ledger = self.ledger;
        json!({
            "headline": self.headline(),
            "suite": self.manifest.suite,
            "seed": self.manifest.seed,
            "shard": self.manifest.header.shard,
            "incomplete_shards": self.manifest.header.incomplete_shards,
            "dir": self.dir.display().to_string(),
            "elapsed_ms": self.elapsed_ms,
            "runs": ledger.runs(),
            "valid": ledger.count(RunStatus::Valid) + ledger.count(RunStatus::PermittedLoss),
            "permitted_losses": ledger.count(RunStatus::PermittedLoss),
            "invalid": ledger.count(RunStatus::Invalid),
            "unknown": ledger.count(RunStatus::Unknown),
            "harness_failures": ledger.count(RunStatus::HarnessFailure),
            "interrupted": self.stopped,
            "missed_canary": ledger.missed_canary(),
            "cells": ledger.cells.iter().map(cell_json).collect::<Vec<_>>(),
            "canaries": ledger.canaries.iter().map(canary_json).collect::<Vec<_>>(),
            "violations": ledger.violations,
            "kept": self.kept,
            "thinned": self.thinned,
            "soak_rss_kib": series_json(&ledger.soak_rss_kib),
            "run_rss_kib": series_json(&ledger.run_rss_kib),
            "disk_bytes": series_json(&ledger.disk_bytes),
        })
    }
}

fn cell_json(cell: &CellTally) -> Value {
    json!({
        "name": cell.name,
        "runs": cell.runs,
        "valid": cell.count(RunStatus::Valid) + cell.count(RunStatus::PermittedLoss),
        "permitted_losses": cell.count(RunStatus::PermittedLoss),
        "invalid": cell.count(RunStatus::Invalid),
        "unknown": cell.count(RunStatus::Unknown),
        "harness_failures": cell.count(RunStatus::HarnessFailure),
        "attempted": cell.attempted,
        "acked": cell.acked,
        "lost_acked": cell.lost_acked,
        "lost_share": cell.lost_share(),
        "faults": cell.faults,
        "writes_unavailable_ms_max": cell.writes_unavailable_ms_max,
    })
}

fn canary_json(canary: &CanaryTally) -> Value {
    json!({
        "bug": canary.bug,
        "caught": canary.caught,
        "missed": canary.missed,
        "trials": canary.trials,
        "trials_max": canary.trials_max,
        "trials_allowed": canary.trials_allowed,
    })
}

fn series_json(series: &Series) -> Value {
    series.stats().map_or(Value::Null, |stats| {
        json!({ "first": stats.first, "median": stats.median, "last": stats.last, "max": stats.max })
    })
}
