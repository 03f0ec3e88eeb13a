//! Renders test suites as JUnit XML.

use std::io;

use quick_junit::{NonSuccessKind, Report, TestCaseStatus};

use crate::document::{TestCase, TestResult, TestSuite};
use plimsoll_console::escape::printable;

/// Renders `suites` as a report called `name`.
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

fn convert_case(case: &TestCase) -> quick_junit::TestCase {
    let unsuccessful = TestCaseStatus::non_success;
    let (status, reason) = match &case.result {
        TestResult::Passed => (TestCaseStatus::success(), None),
        TestResult::Failed(reason) => (unsuccessful(NonSuccessKind::Failure), Some(reason)),
        TestResult::Error(reason) => (unsuccessful(NonSuccessKind::Error), Some(reason)),
        TestResult::Skipped(reason) => (TestCaseStatus::skipped(), Some(reason)),
    };
    let mut xml = quick_junit::TestCase::new(printable(&case.name), status);
    xml.set_classname(printable(&case.class));
    xml.time = case.duration;
    if let Some(failure_type) = &case.failure_type {
        xml.status.set_type(printable(failure_type));
    }
    if let Some(reason) = reason {
        xml.status.set_message(printable(reason));
        xml.status.set_description(printable(&case.output));
    } else if !case.output.is_empty() {
        xml.set_system_out(printable(&case.output));
    }
    xml
}
