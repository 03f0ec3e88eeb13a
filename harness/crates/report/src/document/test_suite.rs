//! Results in the form that CI servers display.

use std::time::Duration;

use plimsoll_console::text::join;

use crate::outcome::Outcome;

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

/// The result of a test case. A command states these facts, and [the renderer](crate::render::junit)
/// decides what a CI server is told.
#[derive(Debug)]
pub struct TestResult {
    /// What the case found.
    pub outcome: Outcome,
    /// Whether that keeps the command from passing. A known finding, for example, does not.
    pub fails: bool,
    /// One line that begins with the words of the outcome.
    pub message: String,
}

impl TestResult {
    /// Returns the result with a message such as `Loss, forbidden: 3 found`.
    pub fn new(outcome: Outcome, fails: bool, reason: &str) -> Self {
        Self {
            outcome,
            fails,
            message: join([outcome.label().as_str(), reason], ": "),
        }
    }
}

impl Default for TestResult {
    fn default() -> Self {
        Self::new(Outcome::Passed, false, "")
    }
}
