//! The part of `audit.json` that baselines and the results index read.

use plimsoll_checkers::Validity;
use serde::Deserialize;

use super::summary::Summary;

pub(crate) const JSON_FILE: &str = "audit.json";

#[derive(Deserialize)]
pub(crate) struct StoredAudit {
    pub incidents: Vec<StoredIncident>,
    pub valid: Validity,
}

#[derive(Deserialize)]
pub(crate) struct StoredIncident {
    pub name: String,
    #[serde(flatten)]
    pub summary: Summary,
    pub regression: Option<String>,
}
