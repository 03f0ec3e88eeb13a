//! Describes an audit for the results index, from `audit-plan.json` and `audit.json`.

use std::path::Path;

use plimsoll_engine::exit::Exit;
use plimsoll_report::index::Entry;
use plimsoll_report::text::{join, text_if};
use plimsoll_spec::options::{Key, Setting};

use super::manifest::AuditManifest;
use super::stored::{JSON_FILE, StoredAudit};
use super::summary::Status;
use crate::driver::index_entry::{first_existing, outcome, settings, system_names};
use crate::driver::read_json;

impl StoredAudit {
    /// Names the failures, which a baseline can allow in a valid audit.
    fn summary(&self) -> String {
        let names = |status| {
            let incidents = self.incidents.iter();
            let matching = incidents.filter(|incident| incident.summary.status == status);
            Vec::from_iter(matching.map(|incident| incident.name.as_str()))
        };
        let survived = names(Status::Survived).len();
        let failed = names(Status::Failed);
        let all = self.incidents.len();
        let inapplicable = names(Status::NotApplicable).len();
        let untested = names(Status::Inconclusive).len();
        let parts = [
            format!("survived {survived} of {all}"),
            text_if(untested > 0, format!("{untested} not tested")),
            text_if(inapplicable > 0, format!("{inapplicable} not applicable")),
            text_if(!failed.is_empty(), format!("failed {}", failed.join(", "))),
            text_if(
                self.incidents
                    .iter()
                    .any(|incident| incident.regression.is_some()),
                "worse than its baseline".to_owned(),
            ),
        ];
        join(parts, "; ")
    }
}

pub(crate) fn index_entry(dir: &Path, manifest: AuditManifest) -> anyhow::Result<Entry> {
    let header = manifest.header;
    let overrides = manifest.overrides;
    let audit = read_json::<StoredAudit>(&dir.join(JSON_FILE))?;
    let exit = audit
        .as_ref()
        .map_or(Exit::Unknown, |audit| Exit::from_validity(audit.valid));
    Ok(Entry {
        link: first_existing(dir, &["audit.html", "audit-plan.json"]),
        outcome: outcome(exit, header.finished && audit.is_some()),
        system: system_names([overrides.get(Key::System).map(Setting::text)]),
        settings: settings(&overrides.with(Setting::Seed(manifest.seed))),
        summary: audit.map(|audit| audit.summary()).unwrap_or_default(),
        started: header.started_utc,
        ..Entry::default()
    })
}
