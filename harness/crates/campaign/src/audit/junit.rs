//! Converts an audit to a test suite with one case per incident.

use std::time::Duration;

use plimsoll_checkers::Coverage;
use plimsoll_report::document::{TestCase, TestResult, TestSuite};

use super::findings::NO_FAULT;
use super::manifest::AuditManifest;
use super::result::{AuditResult, IncidentResult};
use super::summary::Status;

pub(crate) fn suite(manifest: &AuditManifest, result: &AuditResult) -> TestSuite {
    let options = manifest.overrides.iter();
    let cases = result
        .incidents
        .iter()
        .map(|incident| case(manifest, incident));
    let skipped = result.skipped.iter().map(|name| TestCase {
        class: "audit".to_owned(),
        name: (*name).to_owned(),
        result: TestResult::Skipped("left out with --skip or --incident".to_owned()),
        ..TestCase::default()
    });
    let mut cases = Vec::from_iter(cases.chain(skipped));
    let without_faults = result
        .findings
        .iter()
        .filter(|finding| finding.needs_no_fault());
    cases.extend(without_faults.take(1).map(|finding| TestCase {
        class: "audit".to_owned(),
        name: NO_FAULT.to_owned(),
        result: TestResult::Failed(finding.example.message.clone()),
        ..TestCase::default()
    }));
    if result.count(Status::NotApplicable) == result.incidents.len() as u64 {
        cases.push(TestCase {
            class: "audit".to_owned(),
            name: "an incident was tested".to_owned(),
            result: TestResult::Error("no incident applies".to_owned()),
            ..TestCase::default()
        });
    }
    TestSuite {
        name: "plimsoll audit".to_owned(),
        started_utc: Some(manifest.header.started_utc.clone()),
        duration: Some(Duration::from_millis(result.wall_ms)),
        properties: options
            .map(|setting| (setting.key().name().to_owned(), setting.text()))
            .collect(),
        cases,
        output: String::new(),
    }
}

fn test_result(manifest: &AuditManifest, incident: &IncidentResult) -> TestResult {
    let summary = &incident.summary;
    let reasons = summary.reasons();
    if incident.fails_audit {
        let regression = incident.regression.as_ref();
        return TestResult::Failed(
            regression.map_or(reasons, |regression| regression.message.clone()),
        );
    }
    match manifest.coverage(summary) {
        Coverage::Exercised if summary.status == Status::Survived => TestResult::Passed,
        Coverage::Exercised => TestResult::Skipped(format!("fails as in the baseline: {reasons}")),
        Coverage::NotTested(reason) => TestResult::Error(format!("not tested: {reason}")),
        Coverage::NotApplicable => TestResult::Skipped(format!("does not apply: {reasons}")),
    }
}

fn case(manifest: &AuditManifest, incident: &IncidentResult) -> TestCase {
    let summary = &incident.summary;

    let evidence = summary
        .evidence
        .as_ref()
        .map(|path| format!(" Evidence: {path}"));
    TestCase {
        class: "audit".to_owned(),
        name: incident.name.clone(),
        duration: Some(Duration::from_millis(summary.wall_ms)),
        result: test_result(manifest, incident),
        failure_type: None,
        output: format!("{}.{}", incident.title, evidence.unwrap_or_default()),
    }
}
