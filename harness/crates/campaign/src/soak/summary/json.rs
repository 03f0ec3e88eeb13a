//! The summary as JSON, for other programs.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{Phase, Summary};

impl Summary<'_> {
    pub fn json(&self) -> Value {
        let (ledger, outcomes) = (self.ledger, self.ledger.total.outcomes);
        let themes = self.manifest.unsupported_themes.iter();
        let themes = themes.map(|it| {
            (
                it.as_str(),
                "the system, the client or the options rule out this theme",
            )
        });
        json!({
            "headline": self.headline(),
            "gaps": Vec::from_iter(self.conclusion().gaps.iter().map(ToString::to_string)),
            "themes": self.manifest.themes,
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
            "known": outcomes.known,
            "unknown": outcomes.unknown,
            "harness_failures": outcomes.harness_failures,
            "interrupted": self.phase == Phase::Interrupted,
            "missed_canary": ledger.missed_canary(),
            "cells": ledger.cells,
            "canaries": ledger.canaries,
            "violations": ledger.violations,
            "findings": super::search::findings_json(ledger),
            "coverage": ledger.coverage.runs,
            "never_reached": ledger.coverage.missing().0,
            "not_tested": BTreeMap::from_iter(ledger.experience.refusals().chain(themes)),
            "corpus": ledger.experience.corpus_size(),
            "scenario_share": ledger.search_ms().map(|(inside_ms, total_ms)| inside_ms as f64 / total_ms as f64),
            "kept": self.kept,
            "thinned": self.thinned,
            "soak_rss_kib": ledger.soak_rss_kib.stats(),
            "run_rss_kib": ledger.run_rss_kib.stats(),
            "disk_bytes": ledger.disk_bytes.stats(),
        })
    }
}
