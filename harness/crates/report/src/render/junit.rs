//! Renders test suites as JUnit XML.

use std::io;

use quick_junit::{NonSuccessKind, Report, TestCaseStatus};

use crate::document::{TestCase, TestResult, TestSuite};
use crate::outcome::{Outcome, Status};
use plimsoll_console::escape::printable;

/// Renders `suites` as a report called `name`.
///
/// Every command's cases follow one rule:
///
/// | The case | It fails the command | It does not |
/// |---|---|---|
/// | Passed, or found what the settings permit | failure | passed |
/// | Found anything else | failure | skipped |
/// | Has no conclusion | error | skipped |
///
/// # Errors
/// Returns any error from the XML writer.
pub fn junit(name: &str, suites: &[TestSuite]) -> io::Result<String> {
    let mut report = Report::new(printable(name));
    report.add_test_suites(suites.iter().map(convert_suite));
    report.to_string().map_err(io::Error::other)
}

fn convert_suite(suite: &TestSuite) -> quick_junit::TestSuite {
    let mut xml = quick_junit::TestSuite::new(printable(&suite.name));
    xml.timestamp = suite.started_utc.as_ref().and_then(|at| at.parse().ok());
    xml.time = suite.duration;
    for (name, value) in &suite.properties {
        xml.add_property((printable(name), printable(value)));
    }
    xml.add_test_cases(suite.cases.iter().map(convert_case));
    xml.system_out = (!suite.output.is_empty()).then(|| printable(&suite.output).into());
    xml
}

fn status(result: &TestResult) -> TestCaseStatus {
    if !result.fails {
        return match result.outcome {
            Outcome::Passed | Outcome::Permitted(_) => TestCaseStatus::success(),
            _ => TestCaseStatus::skipped(),
        };
    }
    TestCaseStatus::non_success(match result.outcome.status() {
        Status::Unknown => NonSuccessKind::Error,
        Status::Valid | Status::Permitted | Status::Invalid => NonSuccessKind::Failure,
    })
}

fn convert_case(case: &TestCase) -> quick_junit::TestCase {
    let mut xml = quick_junit::TestCase::new(printable(&case.name), status(&case.result));
    xml.set_classname(printable(&case.class));
    xml.time = case.duration;
    if let Some(failure_type) = &case.failure_type {
        xml.status.set_type(printable(failure_type));
    }
    if !matches!(xml.status, TestCaseStatus::Success { .. }) {
        xml.status.set_message(printable(&case.result.message));
        xml.status.set_description(printable(&case.output));
    } else if !case.output.is_empty() {
        xml.set_system_out(printable(&case.output));
    }
    xml
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::Effect;

    #[test]
    fn the_element_follows_from_the_outcome_and_whether_it_fails_the_command() {
        let permitted = Outcome::Permitted(Effect::Loss);
        let forbidden = Outcome::Forbidden(Effect::Loss);
        for (outcome, fails, expected) in [
            (Outcome::Passed, false, None),
            (permitted, false, None),
            (permitted, true, Some("failure")),
            (forbidden, true, Some("failure")),
            (forbidden, false, Some("skipped")),
            (Outcome::KnownFindings, false, Some("skipped")),
            (Outcome::Inconclusive, true, Some("error")),
            (Outcome::Inconclusive, false, Some("skipped")),
            (Outcome::HarnessFailed, true, Some("error")),
        ] {
            let suite = TestSuite {
                cases: vec![TestCase {
                    result: TestResult::new(outcome, fails, "why"),
                    ..TestCase::default()
                }],
                ..TestSuite::default()
            };
            let xml = junit("plimsoll", &[suite]).unwrap();
            let has = |name: &&str| {
                xml.contains(&format!("<{name} message=\"{}: why\"", outcome.label()))
            };
            let element = ["failure", "error", "skipped"].into_iter().find(has);
            assert_eq!(element, expected, "{xml}");
        }
    }
}
