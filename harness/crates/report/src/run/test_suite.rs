//! Presents a verdict as a test suite with one case per anomaly.
//!
//! A violation is a failure, and an unknown verdict is an error. A permitted anomaly passes with a
//! note.

use std::time::Duration;

use plimsoll_checkers::{AnomalySummary, Validity};

use super::context::Context;
use super::findings::component_lines;
use crate::document::{Headline, TestCase, TestResult, TestSuite};
use crate::text::join;

const MAX_MESSAGES: usize = 10;

pub(super) fn build(context: &Context<'_>, headline: &Headline) -> TestSuite {
    let Context { verdict, meta, .. } = context;
    let mut cases = Vec::from_iter(context.anomalies.iter().map(|kind| case(context, kind)));
    cases.push(TestCase {
        class: "plimsoll.verdict".to_owned(),
        name: "the run is conclusive".to_owned(),
        result: match verdict.valid() {
            Validity::Unknown => TestResult::Error(verdict.reason().unwrap_or("").to_owned()),
            Validity::Valid | Validity::Invalid => TestResult::Passed,
        },
        ..TestCase::default()
    });
    let replay = verdict.replay().map(|line| ("replay".into(), line.into()));
    TestSuite {
        name: "plimsoll".to_owned(),
        started_utc: meta.header.started_utc.clone(),
        duration: meta.time_limit_ms.map(Duration::from_millis),
        properties: replay
            .into_iter()
            .chain(meta.header.settings.clone())
            .collect(),
        cases,
        output: headline.text.clone(),
    }
}

fn case(context: &Context<'_>, kind: &AnomalySummary) -> TestCase {
    let mut case = TestCase {
        class: "plimsoll.anomalies".to_owned(),
        name: format!("no {}", kind.anomaly),
        ..TestCase::default()
    };
    let mut findings = context.findings_of(kind.anomaly);
    findings.retain(|found| kind.violations == 0 || !found.is_permitted());
    let mut lines = component_lines(&findings);
    if kind.violations > 0 {
        let summary = format!("{} found", kind.violations);
        case.result = TestResult::Failed(join([summary.as_str(), &kind.definition], ": "));
        case.failure_type = Some(kind.anomaly.to_string());
        findings.truncate(MAX_MESSAGES);
        lines.extend(findings.iter().map(|found| found.message.clone()));
    } else if context.verdict.permitted().contains(&kind.anomaly) {
        lines.insert(0, format!("{} found and permitted.", kind.found));
    }
    case.output = lines.join("\n");
    case
}
