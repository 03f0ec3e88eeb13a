//! Converts an audit to a test suite with one case per incident.

use std::time::Duration;

use plimsoll_checkers::Coverage;
use plimsoll_console::text::{capitalize, join, sentence};
use plimsoll_report::Outcome;
use plimsoll_report::document::{Headline, TestCase, TestResult, TestSuite};

use super::findings::NO_FAULT;
use super::manifest::AuditManifest;
use super::result::{AuditResult, IncidentResult};

pub(crate) fn suite(
    manifest: &AuditManifest,
    result: &AuditResult,
    headline: &Headline,
) -> TestSuite {
    let options = manifest.overrides.iter();
    let cases = result
        .incidents
        .iter()
        .map(|incident| case(manifest, incident));
    let skipped = result.skipped.iter().map(|name| TestCase {
        class: "audit".to_owned(),
        name: (*name).to_owned(),
        result: TestResult {
            outcome: Outcome::NotApplicable,
            fails: false,
            message: "Skipped: left out with --skip or --incident".to_owned(),
        },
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
        result: TestResult::new(finding.outcome(), true, &finding.example.message),
        ..TestCase::default()
    }));
    if result.count(None) == result.incidents.len() as u64 {
        cases.push(TestCase {
            class: "audit".to_owned(),
            name: "an incident was tested".to_owned(),
            result: TestResult::new(Outcome::Inconclusive, true, "no incident applies"),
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
        output: headline.title(),
    }
}

fn test_result(manifest: &AuditManifest, incident: &IncidentResult) -> TestResult {
    let result = |outcome, fails, reason: String| TestResult {
        outcome,
        fails,
        message: join([capitalize(&incident.label()), reason], ": "),
    };
    let summary = &incident.summary;
    if incident.fails_audit {
        return result(summary.result, true, incident.reasons());
    }
    match manifest.coverage(summary) {
        Coverage::NotTested(reason) => result(Outcome::Inconclusive, true, reason.to_string()),
        // It failed as it did in the baseline.
        Coverage::Exercised if summary.is_invalid() && !incident.depends_on_input => {
            result(Outcome::KnownFindings, false, incident.reasons())
        }
        Coverage::Exercised => result(summary.result, false, incident.reasons()),
        Coverage::NotApplicable => result(Outcome::NotApplicable, false, incident.reasons()),
    }
}

fn case(manifest: &AuditManifest, incident: &IncidentResult) -> TestCase {
    let summary = &incident.summary;
    let mut lines = vec![sentence(&incident.label()), sentence(&incident.title)];
    lines.extend(
        summary
            .evidence
            .iter()
            .map(|path| format!("Evidence: {path}")),
    );
    if let Some(command) = &incident.replay
        && !incident.is_clean()
    {
        lines.push(format!("Repeat: {command}"));
    }
    TestCase {
        class: "audit".to_owned(),
        name: incident.name.clone(),
        duration: Some(Duration::from_millis(summary.wall_ms)),
        result: test_result(manifest, incident),
        failure_type: None,
        output: lines.join("\n"),
    }
}
