//! Tests the reports of built-in models and custom checkers.

use plimsoll_checkers::history::Header;
use plimsoll_checkers::models::{Model, ModelVerdict};
use plimsoll_checkers::{
    Anomaly, CheckError, Component, Finding, KeyValueChecker, ModelChecker, check_all,
};
use serde_json::json;

use super::script::Script;
use super::*;

/// Reports the given number of operations as violations.
struct Overdrafts(usize);

impl Checker for Overdrafts {
    fn check(&self, history: &History, _: &Timeline) -> Result<AnyVerdict, CheckError> {
        let finding = |op| {
            Finding::new(
                Anomaly::Custom("overdraft"),
                "The balance is negative.",
                &[op],
            )
        };
        let findings = history.operations().take(self.0).map(finding);
        Ok(AnyVerdict::from_findings(
            "bank",
            history.operations().count(),
            findings,
        ))
    }
}

fn bank_history() -> History {
    let mut script = Script::new().fault("kill", "n1", 350, 550);
    script.header = json!(Header::custom("bank", 7));
    for process in 1..=8 {
        let f = ["transfer", "balance"][process as usize % 2];
        let outcome = match process {
            4 => "info",
            5 => "fail",
            _ => "ok",
        };
        let op = |kind| json!({"process": process, "type": kind, "f": f, "value": {"amount": -5}});
        script = script
            .op(process * 100, op("invoke"))
            .op(process * 101, op(outcome));
    }
    script.history()
}

fn bank_report(history: &History, findings: usize) -> RunReport<'_> {
    report(
        history,
        check_all(&[Box::new(Overdrafts(findings))], history).unwrap(),
    )
}

#[test]
fn custom_workload() {
    let history = bank_history();
    let mut report = bank_report(&history, 1);
    insta::assert_snapshot!("custom_terminal", report.terminal(Screen::PLAIN));
    let files = files(&mut report);
    insta::assert_snapshot!("custom_junit", files["junit.xml"]);
    assert_contains(
        &files["report.html"],
        &[
            "Operations/s: 6 ok, 1 failed, 1 indeterminate",
            "n1 down, ",
            "id=\"finding-1\"",
        ],
    );
    assert_contains(&files["findings.csv"], &["\noverdraft,,0.101,false,"]);
    assert_contains(
        &files["verdict.json"],
        &[r#""valid": false"#, r#""examined_count": 8"#],
    );
    assert_contains(
        &unwrapped(&bank_report(&history, 0)),
        &["PASSED: The bank checker found no violation. Tested with 1 fault"],
    );
    assert_contains(
        &unwrapped(&bank_report(&history, 7)),
        &["overdraft (7)", "Not shown: 2 more findings"],
    );
}

#[test]
fn merged_findings_appear_in_the_headline_and_every_format() {
    let log = || -> Box<dyn Checker> { Box::new(LogChecker::default()) };
    for (history, built_in) in [
        (golden("lost-write-valid"), log()),
        (golden("lost-write-invalid"), log()),
        (golden("lost-write-permitted-with-acks-1"), log()),
        (
            key_value::script(true, "60").history(),
            Box::new(KeyValueChecker::default()),
        ),
    ] {
        let verdict = check_all(&[built_in, Box::new(Overdrafts(1))], &history).unwrap();
        let mut files = files(&mut report(&history, verdict));
        assert_contains(
            files["report.md"].lines().next().unwrap(),
            &[", forbidden: ", "overdraft (1)"],
        );
        // A summary counts the findings, and quotes only the first.
        let summary = files.remove(crate::RunSummary::FILE).unwrap();
        assert_contains(&summary, &[r#""overdraft": 1"#]);
        for text in files.values() {
            assert_contains(text, &["The balance is negative."]);
        }
    }
}

#[test]
fn dequeue_is_shown_with_its_result() {
    let history = golden("queue/invalid-elements-out-of-order");
    let verdict = ModelChecker::new(Model::Queue)
        .check(&history, &Timeline::new(&history))
        .unwrap();
    assert_contains(
        &unwrapped(&report(&history, verdict)),
        &["│ ok │ dequeue │ 1 │", "enqueues attempted"],
    );
}

#[test]
fn the_headline_of_a_model_says_in_words_what_happened() {
    let history = golden("register/invalid-read-of-a-value-never-written");
    let verdict = ModelChecker::new(Model::Register)
        .check(&history, &Timeline::new(&history))
        .unwrap();
    assert_eq!(
        report(&history, verdict).headline(),
        "A single copy of the data could not have given the responses that the clients got."
    );
}

#[test]
fn a_summary_is_the_headline_only_if_it_counts_the_main_anomaly() {
    const SUMMARY: &str = "The group skipped 2 records.";
    let history = bank_history();
    let opening = |anomalies: &[Anomaly]| {
        let mut verdict = ModelVerdict::named(Model::Pipeline, "group");
        verdict.checked(Anomaly::TwoOwners, "two members owned a partition");
        for &anomaly in anomalies {
            verdict.add(Finding::of(anomaly).caused_by(Component::Client, "It is so."));
        }
        verdict.summary = Some(SUMMARY.to_owned());
        unwrapped(&report(&history, verdict))
    };
    let blame = "The client is responsible.";
    assert_contains(
        &opening(&[Anomaly::TwoOwners]),
        &[&format!(
            "ANOMALY, FORBIDDEN: Two members owned a partition. {blame} {SUMMARY}"
        )],
    );
    assert_contains(
        &opening(&[Anomaly::TwoOwners, Anomaly::SkippedRecord]),
        &[
            &format!("LOSS, FORBIDDEN: {SUMMARY} {blame}"),
            "has 1 more kind of violation.",
        ],
    );
}

#[test]
fn the_scenario_of_an_application_tests_something_without_a_fault() {
    let mut script = Script::two_acks().final_log(&[1, 2]);
    script.header["scenario"] = json!({"title": "One input is unreadable"});
    let history = script.history();
    for (workload, has_caveat) in [("app", false), ("group", true)] {
        let mut verdict = ModelVerdict::named(Model::Pipeline, workload);
        verdict.tests_application = workload == "app";
        verdict.totals.faults = Some(0);
        let text = unwrapped(&report(&history, verdict));
        assert_eq!(text.contains("No fault was recorded"), has_caveat, "{text}");
    }
}

#[test]
fn unknown_verdict_states_its_reason() {
    let verdict = AnyVerdict::unknown("bank", "the budget ran out");
    let screen = Screen {
        columns: 80,
        color: true,
    };
    let text = report(&bank_history(), verdict).terminal(screen);
    assert!(
        text.starts_with("\x1b[1;33mINCONCLUSIVE\x1b[0m: "),
        "{text}"
    );
    assert_contains(text.split("\n\n").next().unwrap(), &["the budget ran out"]);
}
