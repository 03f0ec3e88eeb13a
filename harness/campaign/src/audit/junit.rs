//! Converts an audit to a test suite with one case per incident.

use std::time::Duration;

use plimsoll_report::document::{TestCase, TestResult, TestSuite};

use super::gate::Status;
use super::manifest::AuditManifest;
use super::result::{AuditResult, IncidentResult};

pub fn suite(manifest: &AuditManifest, result: &AuditResult) -> TestSuite {
    let options = manifest.overrides.iter();
    TestSuite {
        name: "plimsoll audit".to_owned(),
        started_utc: Some(manifest.header.started_utc.clone()),
        duration: Some(Duration::from_millis(result.wall_ms)),
        properties: options
            .map(|it| (it.key().name().to_owned(), it.text()))
            .collect(),
        cases: result
            .incidents
            .iter()
            .map(|it| case(manifest, it))
            .collect(),
        output: String::new(),
    }
}

fn case(manifest: &AuditManifest, incident: &IncidentResult) -> TestCase {
    let summary = &incident.summary;
    let explanation = summary.explanation();
    let not_tested = format!("not tested: {explanation}");
    let result = match summary.status {
        _ if incident.fails_audit => {
            let regression = incident.regression.as_ref();
            TestResult::Failed(regression.map_or(explanation, |it| it.message.clone()))
        }
        Status::Survived => TestResult::Passed,
        Status::Failed => TestResult::Skipped(format!("fails as in the baseline: {explanation}")),
        Status::NotApplicable if !manifest.are_required => TestResult::Skipped(not_tested),
        Status::NotApplicable | Status::Inconclusive => TestResult::Error(not_tested),
    };
    let evidence = summary
        .evidence
        .as_ref()
        .map(|path| format!(" Evidence: {path}"));
    TestCase {
        class: "audit".to_owned(),
        name: incident.name.clone(),
        duration: Some(Duration::from_millis(summary.wall_ms)),
        result,
        failure_type: None,
        output: format!("{}.{}", incident.title, evidence.unwrap_or_default()),
    }
}
