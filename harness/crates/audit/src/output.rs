//! Writes and prints the reports of an audit.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use plimsoll_checkers::history::pipeline::ControlRuns;
use plimsoll_console::text::text_if;
use plimsoll_report::render;
use plimsoll_spec::options::Format;
use serde_json::json;

use super::manifest::AuditDir;
use super::report::{INCIDENTS_DIR, OVERRIDE_FILE, PROPERTIES_FILE, Report};
use super::result::AuditResult;
use super::{junit, setup};

/// Writes the report files and prints the summary.
pub(crate) fn publish(
    dir: &AuditDir,
    result: &AuditResult,
    control_runs: Option<&ControlRuns>,
    format: Format,
) -> anyhow::Result<()> {
    let manifest = &dir.manifest;
    let options = &manifest.overrides.options();
    let report = Report {
        manifest,
        result,
        control_runs,
        options,
        names_kafka_settings: setup::speaks_kafka(options),
        dir: dir.path(),
    };
    let headline = report.headline();
    let mut json = serde_json::to_value(result)?;
    json["result"] = json!(result.outcome());
    json["headline"] = json!(headline.text);
    json["plimsoll"] = json!(manifest.header.version);
    json["started_utc"] = json!(manifest.header.started_utc);
    json["system"] = json!(result.setup.as_ref().map(|run| run.tested_system.name()));
    json["settings"] = json!(result.setup.as_ref().map(|run| &run.facts));
    json["site_map"] = json!(result.setup.as_ref().map(|run| &run.site_map));
    json["notes"] = json!(manifest.notes);
    json["replay"] = json!(manifest.replay());

    // The user appends these properties to their own file, which may not end with a newline.
    let line_end = text_if(manifest.settings_file.is_some(), "\n");
    for (name, text) in [
        (OVERRIDE_FILE, report.compose_override()),
        (
            PROPERTIES_FILE,
            report.properties().map(|text| line_end + &text),
        ),
    ] {
        text.map(|text| dir.write(name, &text)).transpose()?;
    }
    for patch in report.patches() {
        dir.write(&patch.file, &patch.text)?;
    }
    link_evidence(dir, result);
    dir.write(
        "junit.xml",
        &render::junit("plimsoll", &[junit::suite(manifest, result, &headline)])?,
    )?;
    plimsoll_driver::publish(
        dir.path(),
        "audit",
        &|medium| report.document(medium),
        report.brief(),
        &json,
        format,
    )
}

/// Links each incident's name to its decisive run, because a terminal table has no room for paths.
/// The links are as deep as the runs, so that the relative links of a run's page work from both.
fn link_evidence(dir: &AuditDir, result: &AuditResult) {
    let links = dir.path().join(INCIDENTS_DIR);
    // The other reports have the real paths, so a file system without links loses nothing.
    let _ = fs::create_dir(&links);
    for incident in &result.incidents {
        let link = links.join(&incident.name);
        let report = incident.summary.evidence.as_deref();
        if let Some(run_dir) = report.and_then(|path| Path::new(path).parent()) {
            let _ = fs::read_link(&link).and_then(|_| fs::remove_file(&link));
            let _ = symlink(Path::new("..").join(run_dir), &link);
        }
    }
}
