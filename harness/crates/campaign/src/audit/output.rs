//! Writes and prints the reports of an audit.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use plimsoll_checkers::history::pipeline::Reference;
use plimsoll_report::escape::printable_json;
use plimsoll_report::render;
use plimsoll_spec::options::Format;
use serde_json::json;

use super::manifest::AuditDir;
use super::report::{OVERRIDE_FILE, PROPERTIES_FILE, Report, publish_document};
use super::result::AuditResult;
use super::stored::JSON_FILE;
use super::{junit, subject};
use crate::engine::print_json;

/// Writes the report files and prints the summary.
pub fn publish(
    dir: &AuditDir,
    result: &AuditResult,
    reference: Option<&Reference>,
    format: Format,
) -> anyhow::Result<()> {
    let manifest = &dir.manifest;
    let options = &manifest.overrides.options();
    let report = Report {
        manifest,
        result,
        reference,
        options,
        names_kafka_settings: subject::speaks_kafka(options),
        dir: dir.path(),
    };
    let mut json = serde_json::to_value(result)?;
    json["plimsoll"] = json!(manifest.header.version);
    json["started_utc"] = json!(manifest.header.started_utc);
    json["system"] = json!(result.setup.as_ref().map(|it| &it.system));
    json["settings"] = json!(result.setup.as_ref().map(|it| &it.facts));
    json["site_map"] = json!(result.setup.as_ref().map(|it| &it.site_map));
    json["notes"] = json!(manifest.notes);
    json["replay"] = json!(report.replay());
    let json = format!("{json:#}");
    dir.write(JSON_FILE, &(printable_json(&json) + "\n"))?;
    for (name, text) in [
        (OVERRIDE_FILE, report.compose_override()),
        (PROPERTIES_FILE, report.properties()),
    ] {
        text.map(|text| dir.write(name, &text)).transpose()?;
    }
    link_evidence(dir, result);
    dir.write(
        "junit.xml",
        &render::junit("plimsoll", &[junit::suite(manifest, result)])?,
    )?;
    publish_document(dir, |medium| report.document(medium))?;
    print_json(format, &json)
}

/// Links each incident's name to its decisive run, because a terminal table has no room for paths.
fn link_evidence(dir: &AuditDir, result: &AuditResult) {
    for incident in &result.incidents {
        let link = dir.path().join(&incident.name);
        let report = incident.summary.evidence.as_deref();
        if let Some(run_dir) = report.and_then(|path| Path::new(path).parent()) {
            // The other reports have the real paths, so a file system without links loses nothing.
            let _ = fs::read_link(&link).and_then(|_| fs::remove_file(&link));
            let _ = symlink(run_dir, &link);
        }
    }
}
