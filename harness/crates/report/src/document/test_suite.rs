//! Results in the form that CI servers display.

use std::time::Duration;

/// A group of test cases.
#[derive(Debug, Default)]
pub struct TestSuite {
    /// The name of the suite.
    pub name: String,
    /// The start time, in RFC 3339 format.
    pub started_utc: Option<String>,
    /// The total running time.
    pub duration: Option<Duration>,
    /// Names and values, such as settings.
    pub properties: Vec<(String, String)>,
    /// The test cases.
    pub cases: Vec<TestCase>,
    /// A summary of the result.
    pub output: String,
}

/// One check or run.
#[derive(Debug, Default)]
pub struct TestCase {
    /// The group under which CI servers list the case.
    pub class: String,
    /// The name of the case.
    pub name: String,
    /// The running time.
    pub duration: Option<Duration>,
    /// The result.
    pub result: TestResult,
    /// The type of a failure, such as the name of an anomaly.
    pub failure_type: Option<String>,
    /// Details of the result.
    pub output: String,
}

/// The result of a test case. Each string is a one-line reason.
#[derive(Debug, Default)]
pub enum TestResult {
    /// The check passed.
    #[default]
    Passed,
    /// The check found a violation.
    Failed(String),
    /// The check could not be completed.
    Error(String),
    /// The case counts as neither passed nor failed.
    Skipped(String),
}
