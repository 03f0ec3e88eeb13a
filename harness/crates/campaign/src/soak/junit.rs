//! Converts a soak's results to JUnit test suites: one per configuration, and one for the canaries.
//!
//! A configuration's valid runs share one test case. A violation or missed canary is a failure, an UNKNOWN
//! run is skipped, and a harness failure is an error.

use std::time::Duration;

use plimsoll_report::document::{TestCase, TestResult, TestSuite};
use plimsoll_report::numbers::counted;

use super::ledger::{CanaryTally, ConfigurationTally, Ledger};
use super::record::{Record, RunStatus};

/// Returns the content of `junit.xml`. `error` says why the soak as a whole is inconclusive.
pub(crate) fn render(ledger: &Ledger, error: Option<String>) -> std::io::Result<String> {
    let mut suites: Vec<_> = ledger
        .started()
        .map(|configuration| configuration_suite(configuration, ledger))
        .collect();
    let findings = ledger.findings.iter();
    let accepted = findings
        .filter(|finding| finding.first.status != RunStatus::Invalid)
        .map(|finding| TestCase {
            class: finding.kind().into(),
            name: finding.signature.clone(),
            result: TestResult::Skipped(finding.sentence()),
            ..TestCase::default()
        });
    let accepted = Vec::from_iter(accepted);
    if !accepted.is_empty() {
        suites.push(suite("findings that do not fail the soak", accepted));
    }
    if !ledger.canaries.is_empty() {
        suites.push(suite(
            "canaries",
            ledger.canaries.iter().filter_map(canary_case).collect(),
        ));
    }
    if let Some(error) = error {
        suites.push(suite("soak", vec![error_case(error)]));
    }
    plimsoll_report::render::junit("plimsoll soak", &suites)
}

fn suite(name: &str, cases: Vec<TestCase>) -> TestSuite {
    TestSuite {
        name: name.into(),
        cases,
        ..TestSuite::default()
    }
}

fn error_case(error: String) -> TestCase {
    TestCase {
        class: "soak".into(),
        name: "the soak is complete and conclusive".into(),
        result: TestResult::Error(error),
        ..TestCase::default()
    }
}

fn configuration_suite(configuration: &ConfigurationTally, ledger: &Ledger) -> TestSuite {
    let valid = configuration.outcomes.valid;
    let permitted = configuration.outcomes.permitted_losses;
    let passed = (valid > 0).then(|| TestCase {
        class: configuration.name.clone(),
        name: format!(
            "{}, {permitted} with permitted losses",
            counted(valid, "valid run")
        ),
        duration: Some(Duration::from_millis(configuration.passed_wall_ms)),
        ..TestCase::default()
    });
    let records = ledger.violations.iter().chain(&ledger.inconclusive);
    let others = records
        .filter(|record| record.configuration == configuration.name)
        .map(run_case);
    TestSuite {
        name: configuration.name.clone(),
        duration: Some(Duration::from_millis(configuration.wall_ms)),
        properties: vec![
            ("runs".into(), configuration.outcomes.runs.to_string()),
            ("invalid".into(), configuration.outcomes.invalid.to_string()),
        ],
        cases: passed.into_iter().chain(others).collect(),
        ..TestSuite::default()
    }
}

fn run_case(record: &Record) -> TestCase {
    let result = match record.status {
        RunStatus::Invalid => TestResult::Failed,
        RunStatus::HarnessFailure => TestResult::Error,
        _ => TestResult::Skipped,
    };
    let dir = record.dir.as_deref().unwrap_or("not retained");
    TestCase {
        class: record.configuration.clone(),
        name: format!("run {}, seed {}", record.nth, record.seed),
        duration: Some(Duration::from_millis(record.wall_ms)),
        result: result(record.finding.clone()),
        failure_type: None,
        output: format!("{}\n{}\ndirectory: {dir}", record.finding, record.replay),
    }
}

fn canary_case(canary: &CanaryTally) -> Option<TestCase> {
    let bug = &canary.bug;
    let (name, result) = match (canary.caught, canary.missed) {
        (0, 0) => return None,
        (caught, 0) => (
            format!("{bug} caught {}", counted(caught, "time")),
            TestResult::Passed,
        ),
        (_, missed) => {
            let times = counted(missed, "time");
            let runs = counted(canary.runs_allowed.into(), "run");
            let reason = format!("canary missed {times}: {bug} was not caught within {runs}");
            (bug.clone(), TestResult::Failed(reason))
        }
    };
    Some(TestCase {
        class: "canaries".into(),
        name,
        result,
        ..TestCase::default()
    })
}

#[cfg(test)]
mod tests {
    use super::super::record::CanaryRun;
    use super::super::record::tests::passed;
    use super::super::suite::Suite;
    use super::*;
    use crate::driver::Shard;

    #[test]
    fn maps_each_status_to_its_junit_element() {
        let text = "[[soak.run]]\nname='a <1>'\n[[soak.canary]]\nbug='ignores-deposition'\nanomalies='two-leaders'\n";
        let mut ledger = Ledger::new(&Suite::parse("mine", text).expect("valid"), Shard::WHOLE);
        let statuses = [
            RunStatus::Valid,
            RunStatus::PermittedLoss,
            RunStatus::Invalid,
            RunStatus::Unknown,
            RunStatus::HarnessFailure,
        ];
        for (status, run) in statuses.into_iter().zip(0..) {
            let finding = "x < \"y\" \u{1b}[31m & z".to_owned();
            ledger.add(&Record {
                status,
                finding,
                ..passed(run, "a <1>")
            });
        }
        let canary = Some(CanaryRun {
            bug: "ignores-deposition".to_owned(),
            round: 0,
            number: 1,
            runs_max: 1,
            caught: false,
        });
        ledger.add(&Record {
            canary,
            ..passed(0, "canary")
        });
        let xml = render(&ledger, None).unwrap();
        for part in [
            "<testsuites name=\"plimsoll soak\" tests=\"5\"",
            "failures=\"2\" errors=\"1\"",
            "skipped=\"1\"",
            "name=\"2 valid runs, 1 with permitted losses\"",
            "<failure message=\"x &lt; &quot;y&quot; \\u{1b}[31m &amp; z\">",
            "<error message=",
            "<skipped message=",
            "plimsoll test --seed 102",
            "canary missed 1 time",
            // Runs are numbered from 1. The valid runs took 20 s of the total of 50 s.
            "name=\"run 3, seed 102\"",
            "time=\"20.000\"",
            "classname=\"a &lt;1&gt;\"",
        ] {
            assert!(xml.contains(part), "{part}: {xml}");
        }
        assert!(!xml.contains('\u{1b}'));
    }
}
