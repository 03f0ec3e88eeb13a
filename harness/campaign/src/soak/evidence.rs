//! What the run log stores about a finding.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::StoredVerdict;
use plimsoll_run::Finished;
use plimsoll_spec::options::Overrides;
use serde::{Deserialize, Serialize};

const SENTENCES_MAX: usize = 8;

/// What a finding's page needs from its first run, whose directory may be thinned later.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Evidence {
    pub system: String,
    pub settings: BTreeMap<String, String>,
    pub sentences: Vec<String>,
}

impl Evidence {
    pub fn new(run: &Finished, verdict: &StoredVerdict) -> Self {
        let mut anomalies = Vec::from_iter(&verdict.anomalies);
        anomalies.retain(|it| !it.permitted || verdict.violations.is_empty());
        // One example of each anomaly says more than several of the first.
        let mut seen = BTreeSet::new();
        anomalies.sort_by_cached_key(|it| !seen.insert(&it.kind));
        let sentences = anomalies
            .iter()
            .map(|it| format!("{}: {}", it.kind, it.message));
        let reason = verdict.reason.clone().into_iter();
        Self {
            system: run.system.clone(),
            settings: run.settings.clone(),
            sentences: reason.chain(sentences).take(SENTENCES_MAX).collect(),
        }
    }
}

/// The result of shrinking and repeating a finding.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Triage {
    pub signature: String,
    /// The smallest scenario that hit, in the form of its file.
    pub steps: Vec<toml::Table>,
    pub settings: Overrides,
    /// A seed with which it hit.
    pub seed: u64,
    pub original_steps: usize,
    /// Further runs of that scenario, and those that hit.
    pub trials: u64,
    pub hits: u64,
}

impl Triage {
    pub fn is_better_than(&self, other: &Self) -> bool {
        (self.hits == 0, self.steps.len()) < (other.hits == 0, other.steps.len())
    }
}
