//! Presents a verdict as a test suite with one case per anomaly.
//!
//! A violation fails the run. So does the lack of a conclusion, which has a case of its own.

use std::time::Duration;

use plimsoll_checkers::AnomalySummary;

use super::context::Context;
use super::findings::{are_consequences, component_lines};
use crate::document::{Headline, TestCase, TestResult, TestSuite};
use crate::outcome::{Effect, Outcome};
use plimsoll_console::text::{join, sentence};

const MAX_MESSAGES: usize = 10;

pub(super) fn build(context: &Context<'_>, headline: &Headline) -> TestSuite {
    let Context { verdict, meta, .. } = context;
    let mut cases = Vec::from_iter(context.anomalies.iter().map(|kind| case(context, kind)));
    cases.push(conclusive_case(context));
    let mut properties = vec![("result".to_owned(), context.outcome.name())];
    let repeat = verdict.replay().map(str::to_owned);
    properties.extend(repeat.map(|command| ("repeat".to_owned(), command)));
    properties.extend(meta.header.settings.iter().cloned());
    let mut lines = vec![headline.title(), headline.explanation.clone()];
    for answer in headline.answers() {
        lines.push(format!("{}: {}", answer.name, answer.value.text));
    }
    TestSuite {
        name: "plimsoll".to_owned(),
        started_utc: meta.header.started_utc.clone(),
        duration: meta.time_limit_ms.map(Duration::from_millis),
        properties,
        cases,
        output: join(lines, "\n"),
    }
}

fn conclusive_case(context: &Context<'_>) -> TestCase {
    let verdict = context.verdict;
    let reason = match context.outcome {
        Outcome::HarnessFailed => verdict.harness_failure(),
        Outcome::Incomplete => verdict.stopped(),
        Outcome::Inconclusive => verdict.reason(),
        _ => None,
    };
    let result = reason.map(|reason| TestResult::new(context.outcome, true, &sentence(reason)));
    TestCase {
        class: "plimsoll.verdict".to_owned(),
        name: "the run is conclusive".to_owned(),
        result: result.unwrap_or_default(),
        ..TestCase::default()
    }
}

fn case(context: &Context<'_>, kind: &AnomalySummary) -> TestCase {
    let mut case = TestCase {
        class: "plimsoll.anomalies".to_owned(),
        name: format!("no {}", kind.anomaly),
        ..TestCase::default()
    };
    if kind.found == 0 {
        return case;
    }
    let mut findings = context.findings_of(kind.anomaly);
    findings.retain(|found| kind.violations == 0 || !found.is_permitted());
    let effect = Effect::of(kind.anomaly);
    let (outcome, summary) = if kind.violations > 0 {
        let summary = format!("{} found", kind.violations);
        let summary = join([summary.as_str(), &kind.definition], ": ");
        (Outcome::Forbidden(effect), summary)
    } else if context.outcome == Outcome::HarnessFailed {
        (context.outcome, format!("{} found", kind.found))
    } else if are_consequences(&findings) {
        let summary = format!("{} found as a consequence of the loss", kind.found);
        (context.outcome, summary)
    } else if context.verdict.permitted().contains(&kind.anomaly) {
        (Outcome::Permitted(effect), format!("{} found", kind.found))
    } else {
        (Outcome::Inconclusive, format!("{} found", kind.found))
    };
    case.result = TestResult::new(outcome, kind.violations > 0, &summary);
    let mut lines = vec![case.result.message.clone()];
    lines.extend(component_lines(&findings));
    if kind.violations > 0 {
        case.failure_type = Some(kind.anomaly.to_string());
        findings.truncate(MAX_MESSAGES);
        lines.extend(findings.iter().map(|found| found.message.clone()));
    }
    case.output = lines.join("\n");
    case
}
