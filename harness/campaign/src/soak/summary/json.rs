//! The summary as JSON, for other programs.

use serde_json::{Value, json};

use super::{Summary, headline};

impl Summary<'_> {
    pub fn json(&self) -> Value {
        let (ledger, outcomes) = (self.ledger, self.ledger.total.outcomes);
        json!({
            "headline": headline(ledger, self.manifest),
            "suite": self.manifest.suite,
            "seed": self.manifest.seed,
            "shard": self.manifest.header.shard,
            "incomplete_shards": self.manifest.header.incomplete_shards,
            "dir": self.dir.display().to_string(),
            "elapsed_ms": self.elapsed_ms,
            "runs": outcomes.runs,
            "valid": outcomes.valid,
            "permitted_losses": outcomes.permitted_losses,
            "invalid": outcomes.invalid,
            "unknown": outcomes.unknown,
            "harness_failures": outcomes.harness_failures,
            "interrupted": self.stopped,
            "missed_canary": ledger.missed_canary(),
            "cells": ledger.cells,
            "canaries": ledger.canaries,
            "violations": ledger.violations,
            "kept": self.kept,
            "thinned": self.thinned,
            "soak_rss_kib": ledger.soak_rss_kib.stats(),
            "run_rss_kib": ledger.run_rss_kib.stats(),
            "disk_bytes": ledger.disk_bytes.stats(),
        })
    }
}
