//! Describes an audit for the results index, from `audit-plan.json` and `audit.json`.

use std::path::Path;

use plimsoll_engine::exit::Exit;
use plimsoll_report::index::Entry;
use plimsoll_report::text::{join, text_if};
use plimsoll_spec::options::{Key, Setting};

use super::gate::Status;
use super::manifest::AuditManifest;
use super::stored::{JSON_FILE, StoredAudit};
use crate::index::fields::{first_existing, outcome, read_json, settings, system_names};

impl StoredAudit {
    /// Names the failures, which a baseline can allow in a valid audit.
    fn summary(&self) -> String {
        let names = |status| {
            let incidents = self.incidents.iter();
            let matching = incidents.filter(|it| it.summary.status == status);
            Vec::from_iter(matching.map(|it| it.name.as_str()))
        };
        let (survived, failed) = (names(Status::Survived).len(), names(Status::Failed));
        let all = self.incidents.len();
        let inapplicable = names(Status::NotApplicable).len();
        let untested = names(Status::Inconclusive).len();
        let parts = [
            format!("survived {survived} of {all}"),
            text_if(untested > 0, format!("{untested} not tested")),
            text_if(inapplicable > 0, format!("{inapplicable} not applicable")),
            text_if(!failed.is_empty(), format!("failed {}", failed.join(", "))),
            text_if(
                self.incidents.iter().any(|it| it.regression.is_some()),
                "worse than its baseline".to_owned(),
            ),
        ];
        join(parts, "; ")
    }
}

pub fn index_entry(dir: &Path, manifest: AuditManifest) -> anyhow::Result<Entry> {
    let (header, overrides) = (manifest.header, manifest.overrides);
    let audit = read_json::<StoredAudit>(&dir.join(JSON_FILE))?;
    let exit = audit
        .as_ref()
        .map_or(Exit::Unknown, |it| Exit::from_validity(it.valid));
    Ok(Entry {
        link: first_existing(dir, &["audit.html", "audit-plan.json"]),
        outcome: outcome(exit, header.finished && audit.is_some()),
        system: system_names([overrides.get(Key::System).map(Setting::text)]),
        settings: settings(&overrides.with(Setting::Seed(manifest.seed))),
        summary: audit.map(|it| it.summary()).unwrap_or_default(),
        started: header.started_utc,
        ..Entry::default()
    })
}
