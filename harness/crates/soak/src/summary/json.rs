//! The summary as JSON, for other programs.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{Summary, requests};
use crate::conclusion::Phase;

impl Summary<'_> {
    pub(crate) fn json(&self) -> Value {
        let ledger = self.ledger;
        let outcomes = self.ledger.total.outcomes;
        let profiles = self.manifest.unsupported_profiles.iter();
        let profiles = profiles.map(|(name, reason)| (name.as_str(), reason.as_str()));
        let mut summary = json!({
            "exit_code": self.exit().code(),
            "not_tested": Vec::from_iter(self.conclusion().not_tested.iter().map(ToString::to_string)),
            "profiles": self.manifest.profiles,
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
            "configurations": ledger.configurations,
            "canaries": ledger.canaries,
            "violations": ledger.violations,
            "findings": super::search::findings_json(ledger),
            "coverage": ledger.coverage.runs,
            "never_reached": ledger.coverage.missing().reachable,
            "ruled_out": BTreeMap::from_iter(ledger.search_state.refusals().chain(profiles)),
            "corpus": ledger.search_state.corpus_size(),
            "scenario_share": ledger.search_time().map(|time| time.in_scenarios_ms as f64 / time.total_ms as f64),
            "kept": self.kept,
            "thinned": self.thinned,
            "soak_rss_kib": ledger.soak_rss_kib.stats(),
            "run_rss_kib": ledger.run_rss_kib.stats(),
            "disk_bytes": ledger.disk_bytes.stats(),
        });
        // With more keys, one call of the macro would exceed the compiler's recursion limit.
        let headline = self.headline();
        for (key, value) in [
            ("result", json!(self.outcome())),
            ("headline", json!(headline.text)),
            ("explanation", json!(headline.explanation)),
            ("cause", json!(headline.cause)),
            ("fix", json!(headline.fix)),
            ("system", json!(headline.system)),
            ("cut_short", json!(ledger.cut_short)),
            ("results", json!(ledger.total.results)),
            ("workloads", json!(ledger.coverage.workloads)),
            (
                "rebalance_protocols",
                requests::protocols_json(&ledger.coverage),
            ),
            (
                "request_faults",
                requests::json(&ledger.coverage, self.elapsed_ms),
            ),
            ("since_last_soak", super::trend::json(&self.trend())),
        ] {
            summary[key] = value;
        }
        summary
    }
}
