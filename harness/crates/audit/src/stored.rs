//! The part of `audit.json` that a baseline reads.

use serde::Deserialize;

use super::summary::IncidentSummary;

pub(crate) const JSON_FILE: &str = "audit.json";

#[derive(Deserialize)]
pub(crate) struct StoredAudit {
    pub incidents: Vec<StoredIncident>,
}

#[derive(Deserialize)]
pub(crate) struct StoredIncident {
    pub name: String,
    #[serde(flatten)]
    pub summary: IncidentSummary,
}
