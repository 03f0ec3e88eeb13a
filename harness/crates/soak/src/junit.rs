//! Converts a soak's results to JUnit test suites: one per configuration, and one each for the findings,
//! the canaries and the soak as a whole.
//!
//! A configuration's runs without a violation share one test case. A confirmed violation, a missed canary
//! and a harness failure fail the soak. A single inconclusive run does not.

use std::time::Duration;

use plimsoll_console::numbers::counted;
use plimsoll_console::text::join;
use plimsoll_report::Outcome;
use plimsoll_report::document::{Headline, Status, TestCase, TestResult, TestSuite};

use super::findings::{FindingGroup, Standing};
use super::ledger::{CanaryTally, ConfigurationTally, Ledger};
use super::soak_run::SoakRun;

/// Returns the content of `junit.xml`. A soak that `is_inconclusive` as a whole gets an error.
pub(crate) fn render(
    ledger: &Ledger,
    headline: &Headline,
    is_inconclusive: bool,
) -> std::io::Result<String> {
    let errors = Vec::from_iter(is_inconclusive.then(|| error_case(headline)));
    let mut suites = vec![TestSuite {
        output: join([&headline.title(), &headline.cause, &headline.fix], "\n"),
        ..suite("soak", errors)
    }];
    let findings = Vec::from_iter(ledger.findings.by_severity().into_iter().map(finding_case));
    if !findings.is_empty() {
        suites.push(suite("findings", findings));
    }
    let configurations = ledger.started();
    suites.extend(configurations.map(|configuration| configuration_suite(configuration, ledger)));
    if !ledger.canaries.is_empty() {
        suites.push(suite(
            "canaries",
            ledger.canaries.iter().filter_map(canary_case).collect(),
        ));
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

fn error_case(headline: &Headline) -> TestCase {
    TestCase {
        class: "soak".into(),
        name: "the soak is complete and conclusive".into(),
        result: TestResult {
            outcome: Outcome::Inconclusive,
            fails: true,
            message: join([&headline.title(), &headline.cause], " "),
        },
        ..TestCase::default()
    }
}

fn finding_case(finding: &FindingGroup) -> TestCase {
    let is_confirmed = finding.standing() == Standing::Confirmed;
    let result = TestResult::new(finding.outcome(), is_confirmed, &finding.title());
    let output = [
        result.message.clone(),
        finding.name.clone(),
        finding.standing_note(),
        finding.sentence(),
        format!("Cause: {}", finding.cause()),
        format!("Fix: {}", finding.fix()),
        format!("Page: {}", finding.file("html")),
    ];
    TestCase {
        class: finding.name.clone(),
        name: finding.title(),
        result,
        output: join(output, "\n"),
        ..TestCase::default()
    }
}

fn configuration_suite(configuration: &ConfigurationTally, ledger: &Ledger) -> TestSuite {
    let valid = configuration.outcomes.valid;
    let counts = configuration.results.iter();
    let counts = counts
        .filter(|(result, _)| matches!(result.status(), Status::Valid | Status::Permitted))
        .map(|(result, runs)| format!("{}: {}", result.label(), counted(*runs, "run")));
    let passed = (valid > 0).then(|| TestCase {
        class: configuration.name.clone(),
        name: format!("{} without a violation", counted(valid, "run")),
        duration: Some(Duration::from_millis(configuration.passed_wall_ms)),
        output: join(counts, "\n"),
        ..TestCase::default()
    });
    let records = ledger.violations.iter().chain(&ledger.inconclusive);
    let others = records
        .filter(|record| record.configuration == configuration.name)
        .map(|record| run_case(record, ledger));
    let mut properties = vec![("runs".to_owned(), configuration.outcomes.runs.to_string())];
    for (result, runs) in &configuration.results {
        properties.push((result.name(), runs.to_string()));
    }
    TestSuite {
        name: configuration.name.clone(),
        duration: Some(Duration::from_millis(configuration.wall_ms)),
        properties,
        cases: passed.into_iter().chain(others).collect(),
        ..TestSuite::default()
    }
}

fn run_case(record: &SoakRun, ledger: &Ledger) -> TestCase {
    let findings = ledger.findings.of(record);
    let is_confirmed = findings.is_empty()
        || findings
            .iter()
            .any(|finding| finding.standing() == Standing::Confirmed);
    let fails = record.has_new_violation() && is_confirmed || record.is_harness_failure();
    let dir = record.dir.as_deref().unwrap_or("not retained");
    let reason = join([record.result.label(), record.full_reason()], ": ");
    TestCase {
        class: record.configuration.clone(),
        name: format!("run {}, seed {}", record.nth, record.seed),
        duration: Some(Duration::from_millis(record.wall_ms)),
        result: TestResult::new(record.result, fails, record.main_reason()),
        failure_type: None,
        output: format!("{reason}\nRepeat: {}\nFiles: {dir}", record.replay),
    }
}

fn canary_case(canary: &CanaryTally) -> Option<TestCase> {
    let bug = &canary.bug;
    let (name, result) = match (canary.caught, canary.missed) {
        (0, 0) => return None,
        (caught, 0) => (
            format!("{bug} caught {}", counted(caught, "time")),
            TestResult::default(),
        ),
        (_, missed) => {
            let times = counted(missed, "time");
            let runs = counted(canary.runs_allowed.into(), "run");
            let reason = format!("{bug} was not caught within {runs}, {times}");
            let result = TestResult::new(Outcome::CanaryMissed, true, &reason);
            (bug.clone(), result)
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
    use super::super::record::{CanaryRun, Record};
    use super::super::soak_run::tests::{ended, passed};
    use super::super::suite::Suite;
    use super::*;
    use crate::soak_run::tests::Ending;
    use plimsoll_driver::Shard;

    #[test]
    fn maps_each_ending_to_its_junit_element() {
        let text = "[[soak.run]]\nname='a <1>'\n[[soak.canary]]\nbug='ignores-deposition'\nanomalies='two-leaders'\n";
        let mut ledger = Ledger::new(&Suite::parse("mine", text).expect("valid"), Shard::WHOLE);
        let endings = [
            Ending::Valid,
            Ending::PermittedLoss,
            Ending::Invalid,
            Ending::Unknown,
            Ending::HarnessFailure,
        ];
        for (ending, run) in endings.into_iter().zip(0..) {
            ledger.add_run(&SoakRun {
                summary: ending.because("x < \"y\" \u{1b}[31m & z"),
                ..ended(ending, run, "a <1>")
            });
        }
        let canary = Some(CanaryRun {
            bug: "ignores-deposition".to_owned(),
            round: 0,
            number: 1,
            runs_max: 1,
            caught: false,
        });
        ledger.add(&Record::of_run(passed(0, "canary"), canary));
        let headline = Headline::new(Outcome::CanaryMissed, "A bug was not caught.");
        let xml = render(&ledger, &headline, false).unwrap();
        for part in [
            "<testsuites name=\"plimsoll soak\" tests=\"5\"",
            "failures=\"2\" errors=\"1\"",
            "skipped=\"1\"",
            "<system-out>Canary missed: A bug was not caught.",
            "name=\"2 runs without a violation\"",
            "Loss, permitted: 1 run\nPassed: 1 run",
            "<failure message=\"Loss, forbidden: x &lt; &quot;y&quot; \\u{1b}[31m &amp; z\">",
            "<error message=\"Harness failed: ",
            "<skipped message=\"Inconclusive: ",
            "plimsoll test --seed 102",
            "Canary missed: ignores-deposition was not caught within 3 runs, 1 time",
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
