//! Tests the reports of log runs.

use plimsoll_checkers::guarantees::Guarantees;
use plimsoll_checkers::history::events::{FeatureKind, MissingFeature};
use plimsoll_checkers::history::{ExpectedLoss, Header, Observation, Op, ScenarioSummary, Setup};
use plimsoll_checkers::{LostRecord, check, evaluate};
use serde_json::json;

use super::script::Script;
use super::*;
use crate::scenario;

const VALID: &str = "lost-write-valid";
const INVALID: &str = "lost-write-invalid";
const PERMITTED: &str = "lost-write-permitted-with-acks-1";

fn run_report<'h>(history: &'h History, system: &str) -> RunReport<'h> {
    let meta = RunMeta {
        run: Some("results/x".to_owned()),
        replay: Some("plimsoll test --seed 7".to_owned()),
        header: Header {
            setup: Some(Setup {
                is_built_in_broker: system.starts_with("built-in"),
                ..Setup::default()
            }),
            settings: vec![
                ("acks".into(), "1".into()),
                ("flush".into(), "never".into()),
            ],
            settings_changed: vec!["acks".to_owned()],
            ..Header::new(system, 7)
        },
        ..RunMeta::default()
    };
    RunReport::new(history, log_verdict(history).into(), meta)
}

#[test]
fn headlines() {
    let names = [
        VALID,
        INVALID,
        PERMITTED,
        "lost-write-strict-counts-a-permitted-loss",
        "lost-write-without-header-is-checked-strictly",
        "lost-write-unknown-without-final-reads",
        "g1a-invalid",
    ];
    let lines = names.map(|name| {
        let text = log_report(&golden(name)).terminal(Screen::PLAIN);
        text.lines().next().unwrap().to_owned()
    });
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn a_violation_mentions_a_feature_that_the_broker_lacked() {
    let plain = golden(INVALID);
    let feature = MissingFeature {
        kind: FeatureKind::Api,
        name: "CreatePartitions".to_owned(),
    };
    let mut ops = plain.ops().to_vec();
    let (index, time) = ops.last().map(|op| (op.index + 1, op.time)).unwrap();
    ops.push(Op {
        index,
        time,
        ..feature.to_op()
    });
    let lacking = History::new(plain.header().cloned(), ops).unwrap();
    let recommendation = "(the CreatePartitions API); use --system kafka.";
    assert_contains(
        &unwrapped(&log_report(&lacking)),
        &["LOSS, FORBIDDEN", recommendation],
    );
    assert!(!unwrapped(&log_report(&plain)).contains("broker lacks"));
}

#[test]
fn a_failed_restart_is_an_outage_only_after_damage_to_that_nodes_files() {
    let unfinished = json!({"reason": "stopped at step 9"});
    for (fault, node, is_unfinished, expected) in [
        ("bit-flip", "n1", false, "OUTAGE, PERMITTED"),
        ("bit-flip", "n1", true, "INCONCLUSIVE"),
        ("bit-flip", "n2", false, "INCONCLUSIVE"),
        ("io-error", "n1", false, "INCONCLUSIVE"),
    ] {
        let exit = json!({"node": "n1", "next": "gave-up", "cause": "corrupt log"});
        let mut script =
            Script::two_acks()
                .fault(fault, node, 1000, 1500)
                .nemesis(2000, "node-exit", exit);
        if is_unfinished {
            script = script.nemesis(2000, "scenario-incomplete", unfinished.clone());
        }
        let text = unwrapped(&log_report(&script.final_log(&[1, 2]).history()));
        assert_contains(&text, &[expected, "n1 did not restart", "corrupt log"]);
    }
}

#[test]
fn a_disk_that_stays_offline_is_a_permitted_outage_only_after_damage() {
    for (fault, expected) in [
        ("bit-flip", "OUTAGE, PERMITTED"),
        ("io-error", "INCONCLUSIVE"),
    ] {
        let offline = json!({"node": "n1", "dir": "/data/disk-2"});
        let script =
            Script::two_acks()
                .fault(fault, "n1", 1000, 1500)
                .nemesis(2000, "dir-offline", offline);
        let text = unwrapped(&log_report(&script.final_log(&[1, 2]).history()));
        assert_contains(
            &text,
            &[expected, "n1 took a log directory offline", "/data/disk-2"],
        );
    }
}

#[test]
fn a_permitted_outage_is_not_given_as_the_reason_for_an_unfinished_scenario() {
    let exit = json!({"node": "n1", "next": "gave-up", "cause": "corrupt log"});
    let script = Script::two_acks()
        .fault("bit-flip", "n1", 1000, 1500)
        .nemesis(
            2000,
            "scenario-incomplete",
            json!({"reason": "step 8 timed out"}),
        )
        .nemesis(2500, "node-exit", exit);
    let text = unwrapped(&log_report(&script.final_log(&[1, 2]).history()));
    assert_contains(
        &text,
        &["INCONCLUSIVE", "n1 did not restart", "step 8 timed out"],
    );
}

#[test]
fn a_node_that_took_a_disk_offline_and_then_stayed_down_did_not_restart() {
    let offline = json!({"node": "n1", "dir": "/data/disk-2"});
    let exit = json!({"node": "n1", "next": "gave-up", "cause": "corrupt log"});
    let script = Script::two_acks()
        .fault("bit-flip", "n1", 1000, 1500)
        .nemesis(2000, "dir-offline", offline)
        .nemesis(2500, "node-exit", exit);
    let headline = log_report(&script.final_log(&[1, 2]).history()).headline();
    assert_contains(&headline, &["n1 did not restart, which costs availability"]);
}

#[test]
fn a_failed_restart_claims_no_loss_only_after_a_final_read() {
    let headline = |script: Script| {
        let exit = json!({"node": "n1", "next": "gave-up", "cause": "corrupt log"});
        unwrapped(&log_report(
            &script.nemesis(2000, "node-exit", exit).history(),
        ))
    };
    let records = json!([["poll", {"log-0": [[0, 1], [1, 2]]}]]);
    let polled = Script::two_acks()
        .op(
            950,
            json!({"process": 9, "type": "invoke", "f": "poll", "value": [["poll"]]}),
        )
        .op(
            960,
            json!({"process": 9, "type": "ok", "f": "poll", "value": records}),
        );
    assert_contains(
        &headline(polled),
        &["did not restart", "Loss was not measured"],
    );
    let read = Script::two_acks().final_log(&[1, 2]);
    assert_contains(&headline(read), &["did not restart", "No loss was found"]);
}

#[test]
fn every_format_has_the_recommendation_of_a_finding_even_without_a_run() {
    for name in [PERMITTED, "lost-write-strict-counts-a-permitted-loss"] {
        let history = golden(name);
        let mut report = log_report(&history);
        let terminal = unwrapped(&report);
        let files = files(&mut report);
        for (text, fix) in [
            (&terminal, "Fix: Set acks=all."),
            (&files["report.md"], "**Fix:** Set acks=all."),
            (&files["report.html"], "<dt>Fix</dt><dd>Set acks=all."),
            (&files["junit.xml"], "Fix: Set acks=all."),
        ] {
            assert_contains(text, &[fix]);
            assert_eq!(text.matches("Set acks=all").count(), 1, "{text}");
        }
    }
    assert!(!unwrapped(&log_report(&golden(VALID))).contains("Fix:"));
}

#[test]
fn the_next_step_has_the_whole_fix() {
    let mut script = Script::leader_killed().fail_over();
    script.header["guarantees"]["settings"]["replication_factor"] = json!(3);
    assert_contains(
        &unwrapped(&run_report(&script.history(), "Kafka")),
        &["run again with --acks all --min-insync 2 to confirm"],
    );
}

#[test]
fn permitted_loss() {
    let history = Script::leader_killed().fail_over().history();
    let report = run_report(&history, "Kafka");
    insta::assert_snapshot!("loss_terminal", report.terminal(Screen::PLAIN));
    insta::assert_snapshot!("loss_markdown", report.markdown());
}

#[test]
fn terminal_report_fits_the_screen_and_uses_color_only_on_request() {
    for name in [PERMITTED, "vanished-read-invalid-for-an-unacked-record"] {
        let history = golden(name);
        let render = |columns, color| log_report(&history).terminal(Screen { columns, color });
        for columns in [40, 60, 80, 120] {
            for line in render(columns, false).lines() {
                assert!(
                    line.chars().count() <= columns && !line.contains('\x1b'),
                    "{line}"
                );
            }
        }
        assert!(render(80, true).starts_with("\x1b["));
    }
}

#[test]
fn the_consequence_of_a_violation_is_neither_a_violation_nor_permitted() {
    let history = golden("a-loss-is-a-violation-but-its-reused-offset-is-not");
    for text in readable_formats(&log_report(&history)) {
        assert_contains(
            &text,
            &[
                "Violation: lost-write (1)",
                "Consequence: inconsistent-offsets (1)",
            ],
        );
        assert!(!text.contains("Permitted"), "{text}");
    }
}

#[test]
fn outages_are_listed_by_side_only_if_there_were_any_under_network_faults() {
    let formats = |fault, locations: &[&str], outage_ms| {
        let history = Script::two_acks().fault(fault, "n1", 100, 200).history();
        let mut verdict = log_verdict(&history);
        for &location in locations {
            let sides = &mut verdict.measures.unavailable.by_location;
            sides.entry(location.into()).or_default().writes.worst_ms = outage_ms;
        }
        readable_formats(&report(&history, verdict))
    };
    let all = ["everywhere", "n1", "n2"];
    for (fault, outage_ms) in [("partition", 0), ("kill", 5000)] {
        assert!(
            !formats(fault, &all, outage_ms)
                .concat()
                .contains("never partitioned")
        );
    }
    for text in formats("partition", &all, 5000) {
        assert_contains(
            &text,
            &[
                "all clients together",
                "never partitioned",
                "on the side of n1",
                "5.0 s",
            ],
        );
    }
    assert_contains(&formats("partition", &all[..2], 5000)[0], &["elsewhere"]);
}

#[test]
fn write_outage_is_not_measurable_with_acks_0() {
    let script = Script::new().send(10, "invoke", 1, 0).send(11, "ok", 1, 0);
    let formats = readable_formats(&log_report(&script.final_log(&[1]).history()));
    for text in &formats {
        assert_contains(text, &["not measurable"]);
    }
    assert_contains(&formats[2], &["Sends/s: 1 sent with acks=0 in total"]);
}

#[test]
fn scenario_precedes_the_metrics() {
    let mut script = Script::two_acks().final_log(&[1, 2]);
    script.header["scenario"] =
        json!({"title": "Idle", "expect": "No loss.", "expect_loss": "none"});
    for text in readable_formats(&log_report(&script.history())) {
        let parts = [
            "Scenario: Idle.",
            "Expected: No loss.",
            "As expected",
            "of attempted",
        ];
        assert!(
            parts.map(|part| text.find(part).unwrap()).is_sorted(),
            "{text}"
        );
    }
}

#[test]
fn scenario_result_is_compared_with_the_expectation() {
    for (loss, name, faults, expected) in [
        (
            ExpectedLoss::None,
            VALID,
            0,
            "As expected: nothing was lost.",
        ),
        (
            ExpectedLoss::Some,
            VALID,
            0,
            "Not as expected: nothing was lost.",
        ),
        (ExpectedLoss::Some, PERMITTED, 0, "As expected"),
        (ExpectedLoss::None, PERMITTED, 0, "Not as expected"),
        (
            ExpectedLoss::None,
            VALID,
            2,
            "2 of 2 faults could not be injected",
        ),
    ] {
        let scenario = ScenarioSummary {
            expect_loss: Some(loss),
            faults,
            ..ScenarioSummary::default()
        };
        assert_contains(
            &scenario::result(&scenario, &log_verdict(&golden(name)))
                .unwrap()
                .text,
            &[expected],
        );
    }
}

#[test]
fn next_step_depends_on_the_verdict_and_the_system() {
    let text = |name, system| unwrapped(&run_report(&golden(name), system));
    assert!(!text(VALID, "built-in broker 1").contains("Next:"));
    assert_contains(
        &text(INVALID, "built-in broker 1"),
        &["`plimsoll shrink results/x`"],
    );
    assert_contains(&text(INVALID, "Kafka"), &["results/x --real`"]);
}

#[test]
fn every_golden_history_gives_a_self_contained_page() {
    let mut pages = 0;
    for entry in std::fs::read_dir(GOLDEN).unwrap() {
        let file = entry.unwrap().file_name().into_string().unwrap();
        let Some(name) = file.strip_suffix(".jsonl") else {
            continue;
        };
        let page = log_report(&golden(name)).html();
        for forbidden in [
            "http://", "https://", "src=", "@import", "url(", "NaN", "inf%", "<th>",
        ] {
            assert!(!page.contains(forbidden), "{name}: {forbidden}");
        }
        pages += 1;
    }
    assert!(pages > 50, "{pages}");
}

#[test]
fn page_size_is_bounded_for_large_losses() {
    let history = golden(INVALID);
    let mut verdict = log_verdict(&history);
    let template = verdict.measures.lost[0].clone();
    let record = |value| LostRecord {
        offset: Some(value),
        value,
        ..template.clone()
    };
    verdict.measures.lost = (0..7_000).map(record).collect();
    let page = report(&history, verdict).html();
    assert_contains(
        &page,
        &[
            "7,000 records in 1 contiguous range.",
            "Not shown: 2,000 more records",
        ],
    );
    assert!(page.len() < 1_500_000, "{} bytes", page.len());
}

#[test]
fn files_are_relocatable_and_link_only_to_existing_files() {
    let history = golden(PERMITTED);
    let mut report = run_report(&history, "");
    let files = files(&mut report);
    assert!(files.values().all(|text| !text.contains("results/x")));
    assert_contains(
        &files["verdict.json"],
        &[r#""run": ".""#, "plimsoll test --seed 7"],
    );
    assert_contains(&report.json(), &[r#""run": "results/x""#]);
    assert_contains(&unwrapped(&report), &["/report.html"]);
    assert_contains(
        &files["report.html"],
        &[
            r#"href="lost.csv""#,
            r##"href="#lost-1""##,
            r#"id="lost-1""#,
        ],
    );
    assert!(!files["report.html"].contains("nodes/"));
}

#[test]
fn page_collapses_default_settings() {
    let page = run_report(&golden(VALID), "").html();
    let (visible, collapsed) = page.split_once("All 2 settings").unwrap();
    assert!(visible.contains("<dt>acks</dt>") && !visible.contains("<dt>flush</dt>"));
    assert!(collapsed.contains("<dt>flush</dt>"));
}

#[test]
fn legend_lists_only_the_symbols_in_use() {
    let entries = |script: Script| {
        let page = log_report(&script.history()).html();
        ["acked, later lost", "node stopped", "node paused"].map(|entry| page.contains(entry))
    };
    assert_eq!(
        entries(Script::leader_killed().fail_over()),
        [true, true, false]
    );
    assert_eq!(entries(Script::two_acks().final_log(&[1, 2])), [false; 3]);
}

#[test]
fn junit_has_failures_for_violations_and_errors_for_unknown_verdicts() {
    for (name, expected) in [
        (PERMITTED, [0, 0]),
        (INVALID, [1, 0]),
        ("lost-write-unknown-without-final-reads", [0, 1]),
    ] {
        let xml = &files(&mut log_report(&golden(name)))["junit.xml"];
        assert_eq!(
            ["<failure ", "<error "].map(|tag| xml.matches(tag).count()),
            expected,
            "{xml}"
        );
    }
}

#[test]
fn failed_start_shows_a_long_error_in_full_below_the_headline_and_no_metrics() {
    let history = History::new(None, Vec::new()).unwrap();
    let mut findings = check(&history);
    let options = "-Dx=y ".repeat(200);
    let cause = format!("java {options}: no memory");
    findings.harness_failure = Some(format!("starting the nodes: {cause}"));
    let verdict = evaluate(findings, &Guarantees::unspecified());
    let mut meta = RunMeta {
        start_failure: Some(cause.clone()),
        ..RunMeta::default()
    };
    meta.header.setup.get_or_insert_default().bug = Some("ignores-deposition".to_owned());
    let formats = readable_formats(&RunReport::new(&history, verdict.into(), meta));
    let (headline, _) = formats[0].split_once("The error in full").unwrap();
    assert_contains(
        headline,
        &[
            "HARNESS FAILED: The cluster did not start. Cause: The error is long",
            "--bug ignores-deposition",
        ],
    );
    assert!(headline.len() < 600);
    for text in &formats {
        assert_contains(text, &[cause.as_str()]);
    }
    assert!(!formats.concat().to_lowercase().contains("duplicated"));
}

#[test]
fn a_final_read_that_fails_shows_its_error() {
    let barrier = |kind, record| json!({"process": 90, "type": kind, "f": "barrier", "value": [["send", "log-0", record]]});
    let reads = json!({"log-0": {"from": 0, "final": true}});
    let poll = |kind| json!({"process": 91, "type": kind, "f": "poll", "value": [["poll"]], "reads": reads});
    let mut failure = poll("fail");
    failure["error"] = json!("CRC32C mismatch");
    let script = Script::two_acks()
        .nemesis(8000, "phase", json!({"name": "final-read"}))
        .op(9000, barrier("invoke", json!(-1)))
        .op(9001, barrier("ok", json!([2, -1])))
        .op(9002, poll("invoke"))
        .op(9003, failure);
    let text = unwrapped(&log_report(&script.history()));
    assert_contains(&text, &["last error of a final read: CRC32C mismatch"]);
}
