//! Describes an audit for the results index, from `audit-plan.json` and `audit.json`.

use std::path::Path;

use plimsoll_checkers::Validity;
use plimsoll_engine::exit::Exit;
use plimsoll_report::index::Entry;
use plimsoll_report::text::{join, text_if};
use plimsoll_spec::options::{Key, Setting};
use serde::Deserialize;

use super::gate::Status;
use super::manifest::AuditManifest;
use super::output::JSON_FILE;
use crate::engine::Manifest;
use crate::index::{first_existing, outcome, read_json, settings, system_names};

#[derive(Deserialize)]
struct StoredAudit {
    valid: Validity,
    incidents: Vec<StoredIncident>,
}

#[derive(Deserialize)]
struct StoredIncident {
    name: String,
    status: Status,
    regression: Option<String>,
}

impl StoredAudit {
    /// Names the failures, which a baseline can allow in a valid audit.
    fn summary(&self) -> String {
        let names = |status| {
            let matching = self.incidents.iter().filter(|it| it.status == status);
            Vec::from_iter(matching.map(|it| it.name.as_str()))
        };
        let (survived, failed) = (names(Status::Survived).len(), names(Status::Failed));
        let (all, untested) = (
            self.incidents.len(),
            self.incidents.len() - survived - failed.len(),
        );
        let parts = [
            format!("survived {survived} of {all}"),
            text_if(untested > 0, format!("{untested} not tested")),
            text_if(!failed.is_empty(), format!("failed {}", failed.join(", "))),
            text_if(
                self.incidents.iter().any(|it| it.regression.is_some()),
                "worse than its baseline".to_owned(),
            ),
        ];
        join(parts, "; ")
    }
}

pub fn index_entry(dir: &Path) -> anyhow::Result<Option<Entry>> {
    if !AuditManifest::exists(dir) {
        return Ok(None);
    }
    let AuditManifest {
        header,
        overrides,
        seed,
        ..
    } = AuditManifest::read(dir)?;
    let audit = read_json::<StoredAudit>(&dir.join(JSON_FILE))?;
    let exit = audit
        .as_ref()
        .map_or(Exit::Unknown, |it| Exit::from_validity(it.valid));
    Ok(Some(Entry {
        link: first_existing(dir, &["audit.html", "audit-plan.json"]),
        outcome: outcome(exit, header.finished && audit.is_some()),
        system: system_names([overrides.get(Key::System).map(Setting::text)]),
        settings: settings(&overrides.with(Setting::Seed(seed))),
        summary: audit.map(|it| it.summary()).unwrap_or_default(),
        started: header.started_utc,
        ..Entry::default()
    }))
}
