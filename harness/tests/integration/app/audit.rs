//! `plimsoll audit --app`.

use std::process::Command;

use super::{edited_example, example, verdict};
use crate::binary::{PLIMSOLL, assert_exit_code, printed};
use crate::fixtures::fixture_path;
use crate::prerequisites::{require_java, require_python};
use crate::sandbox::Sandbox;

#[test]
#[ignore = "requires confluent-kafka"]
fn finds_a_commit_ahead_of_the_work_and_passes_the_fix() {
    let sandbox = Sandbox::new();
    // The first audit records the control runs, and the second reuses them. In the other order, they
    // would have early commits, which the fix could not pass without a crash at one.
    for (mode, options, code) in [
        ("commit-last", "--out first", 0),
        (
            "commit-first",
            "--set control-runs=first/latest/control-runs/control-runs.json",
            1,
        ),
    ] {
        let line = format!(
            "audit --nodes 1 --replication-factor 1 --incident post-commit-crash --format json {options}"
        );
        let app = example(&sandbox, "consumer-app.py", mode, "0.05");
        let audit = verdict(sandbox.command(&line).args(["--app", &app]), code);
        assert_eq!(audit["incidents"][0]["valid"], code == 0, "{audit}");
        let cause = &audit["findings"][0]["example"]["kind"];
        assert_eq!(cause == "committed-before-work", code == 1, "{audit}");
        assert!(
            audit["control_runs"]
                .as_str()
                .unwrap()
                .contains("each input has one output"),
            "{audit}"
        );
    }
}

#[test]
#[ignore = "requires Java, Maven and confluent-kafka"]
fn job_on_kafka_an_audit_fails_an_application_only_if_it_commits_before_its_work() {
    require_java();
    let sandbox = Sandbox::new();
    let line = "audit --system kafka --nodes 1 --replication-factor 1 --incident post-commit-crash \
                --set control-runs=none --format json";
    let app = example(&sandbox, "consumer-app.py", "commit-first", "0.05");
    let audit = verdict(sandbox.command(line).args(["--app", &app]), 1);
    let cause = &audit["findings"][0]["example"]["kind"];
    assert_eq!(cause, "committed-before-work", "{audit}");

    let fixed = example(&sandbox, "consumer-app.py", "commit-last", "0.05");
    let audit = verdict(sandbox.command(line).args(["--app", &fixed]), 0);
    assert_eq!(audit["incidents"][0]["valid"], true, "{audit}");
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_aims_a_crash_at_an_early_commit_which_only_a_journal_makes_safe() {
    let (python, script) = (
        require_python("confluent_kafka"),
        fixture_path("apps/workers.py"),
    );
    for (mode, code) in [("memory", 1), ("journal", 0)] {
        let line = "audit --nodes 1 --replication-factor 1 --incident post-commit-crash --set control-runs=none --format json";
        let app = format!("{python:?} {script:?} {mode}");
        let audit = verdict(Sandbox::new().command(line).args(["--app", &app]), code);
        assert_eq!(
            audit["early_commits"]["crashed_in"][0], "post-commit-crash",
            "{audit}"
        );
        let cause = &audit["findings"][0]["example"]["kind"];
        assert_eq!(cause == "committed-out-of-order", code == 1, "{audit}");
    }
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_a_batch_that_outlasts_the_poll_interval_is_a_livelock() {
    let script = fixture_path("../../benchmarks/applications/services/python/slow_batch.py");
    let python = require_python("confluent_kafka");
    let line = "audit --nodes 1 --replication-factor 1 --incident full-backlog --set control-runs=none --format json";
    for (variant, code) in [("buggy", 1), ("correct", 0)] {
        let app = format!("{python:?} -B {script:?} {variant}");
        let audit = verdict(Sandbox::new().command(line).args(["--app", &app]), code);
        let cause = &audit["findings"][0]["example"]["kind"];
        assert_eq!(cause == "poll-interval-exceeded", code == 1, "{audit}");
    }
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_a_pause_that_outlasts_a_rebalance_is_a_stall() {
    let script = fixture_path("../../benchmarks/applications/services/python/backpressure.py");
    let python = require_python("confluent_kafka");
    let line = "audit --nodes 1 --replication-factor 1 --incident rebalance --format json";
    for (variant, code) in [("buggy", 1), ("correct", 0)] {
        let app = format!("{python:?} -B {script:?} {variant}");
        let audit = verdict(Sandbox::new().command(line).args(["--app", &app]), code);
        let cause = &audit["findings"][0]["example"]["kind"];
        assert_eq!(cause == "stalled-after-rebalance", code == 1, "{audit}");
    }
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_a_service_must_go_on_while_a_broker_is_down() {
    let line = "audit --incident failover --set control-runs=none";
    for (in_sync, code) in [(3, 1), (2, 0)] {
        let health_check = format!(
            r#"while any(len(it.isrs) < {in_sync} for it in producer.list_topics("input").topics["input"].partitions.values()): time.sleep(0.1)
    producer.flush()"#
        );
        let sandbox = Sandbox::new();
        let app = edited_example(&sandbox, "producer.flush()", &health_check);
        let output = sandbox
            .command(line)
            .args(["--app", &app])
            .output()
            .unwrap();
        assert_exit_code(&output, code);
        for text in ["until healed", "The input had leaders", "Find in the"] {
            assert_eq!(printed(&output).contains(text), code == 1, "{text}");
        }
    }
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_a_service_must_go_on_with_the_partitions_of_a_crashed_broker() {
    let python = require_python("confluent_kafka");
    let script = fixture_path("apps/follows_no_new_leader.py");
    let output = Sandbox::new()
        .command("audit --incident failover --set control-runs=none")
        .args(["--app", &format!("{python:?} -B {script:?}")])
        .output()
        .unwrap();
    assert_exit_code(&output, 1);
    assert!(printed(&output).contains("until healed"));
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_a_service_may_exit_when_a_send_fails_but_must_start_again() {
    let python = require_python("confluent_kafka");
    let script = fixture_path("../../benchmarks/applications/services/python/fail_fast.py");
    let line = "audit --nodes 1 --replication-factor 1 --incident stalled-output --set control-runs=none --format json";
    for (variant, cause) in [("correct", None), ("buggy", Some("crash-at-startup"))] {
        let app = format!("STATE=state {python:?} -B {script:?} {variant}");
        let code = i32::from(cause.is_some());
        let audit = verdict(Sandbox::new().command(line).args(["--app", &app]), code);
        let found = audit["findings"][0]["example"]["kind"].as_str();
        assert_eq!(found, cause, "{audit}");
    }
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_an_ordered_audit_finds_an_overtaken_retry_and_a_split_key() {
    let python = require_python("confluent_kafka");
    let services = fixture_path("../../benchmarks/applications/services/python");
    let line = "audit --nodes 1 --replication-factor 1 --ordered --incident retried-output --set control-runs=none --format json";
    for (service, variant, cause) in [
        ("pipelined.py", "buggy", Some("overtaken-retry")),
        ("pipelined.py", "correct", None),
        ("partitioner.py", "buggy", Some("partitioner-ignores-key")),
    ] {
        let app = format!("{python:?} -B {:?} {variant}", services.join(service));
        let code = i32::from(cause.is_some());
        let audit = verdict(Sandbox::new().command(line).args(["--app", &app]), code);
        let found = audit["findings"][0]["example"]["kind"].as_str();
        assert_eq!(found, cause, "{audit}");
    }
}

#[test]
fn a_sink_must_be_emptied_between_the_runs() {
    let output = Sandbox::new().run("audit --app x --output-command x");
    assert_exit_code(&output, 64);
    assert!(
        printed(&output).contains("--setup-command"),
        "{}",
        printed(&output)
    );
}

/// Audits the services of the benchmark whose names match `only`, with these further `options`. Fails
/// unless each gets its correct result, and returns the table of results.
#[track_caller]
fn benchmark(only: &str, options: &[&str]) -> String {
    let sandbox = Sandbox::new();
    let output = Command::new(fixture_path("../../benchmarks/applications/run.py"))
        .args([
            PLIMSOLL, "--seeds", "1", "--jobs", "3", "--only", only, "--",
        ])
        .args(options)
        // Otherwise the results are appended to a file of the repository.
        .env("PLIMSOLL_BENCH_DATA", sandbox.path())
        .current_dir(sandbox.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", printed(&output));
    printed(&output)
}

#[test]
#[ignore = "nightly: requires Python and the package registries"]
fn nightly_a_sample_of_the_benchmarks_services_gets_its_correct_results() {
    benchmark("^(delivery_errors|offset_reset|poison|join) ", &[]);
}

#[test]
#[ignore = "nightly: requires Go and the package registries"]
fn nightly_an_error_status_of_a_dependency_must_not_skip_an_input() {
    benchmark("^relay ", &["--incident", "dependency-errors"]);
}

#[test]
#[ignore = "nightly: requires Python and the package registries"]
fn nightly_a_start_without_the_registry_must_not_skip_an_input() {
    benchmark(
        "^cached_schema ",
        &[
            "--incident",
            "dependency-down,dependency-errors,dependency-hangs,dependency-drops",
        ],
    );
}

#[test]
#[ignore = "nightly: requires Python and the package registries"]
fn nightly_a_partition_that_is_paused_for_a_retry_must_move_on_after_a_rebalance() {
    benchmark("^paused_retry ", &["--incident", "dependency-rebalance"]);
}

#[test]
#[ignore = "nightly: requires Python and the package registries"]
fn nightly_a_commit_must_wait_for_retries_and_dead_letters() {
    benchmark(
        "^billing ",
        &["--incident", "rejected-output,post-commit-crash"],
    );
}

#[test]
#[ignore = "nightly: requires confluent-kafka"]
fn nightly_a_topic_that_only_the_first_inputs_lead_to_does_not_hold_up_the_rejection_of_an_output()
{
    let line = "audit --nodes 1 --replication-factor 1 --incident rejected-output --format json";
    let send =
        r#"producer.produce("output", record.value(), record.key(), on_delivery=crash_on_error)"#;
    let announce = r#"
        if int(record.value()) <= 100:
            producer.produce("new-keys", record.value(), record.key(), on_delivery=crash_on_error)"#;
    for (handler, code) in [("crash_on_error", 0), ("None", 1)] {
        let sandbox = Sandbox::new();
        let sends = send.replace("crash_on_error", handler) + announce;
        let app = edited_example(&sandbox, send, &sends);
        let audit = verdict(sandbox.command(line).args(["--app", &app]), code);
        let incident = &audit["incidents"][0];
        assert_eq!(incident["valid"], code == 0, "{audit}");
    }
}

#[test]
#[ignore = "nightly: requires Python and the package registries"]
fn nightly_celery_loses_prefetched_tasks_in_a_crash() {
    let table = benchmark("^celery ", &["--incident", "post-commit-crash"]);
    assert!(table.contains("failed post-commit-crash"), "{table}");
}

#[test]
#[ignore = "nightly: requires confluent-kafka"]
fn nightly_an_audit_without_comparable_outputs_runs_no_incident() {
    let sandbox = Sandbox::new();
    let script = fixture_path("apps/opaque.py");
    let app = format!(
        "{:?} {script:?} scramble",
        require_python("confluent_kafka")
    );
    let line = "audit --nodes 1 --replication-factor 1 --format json";
    let audit = verdict(sandbox.command(line).args(["--app", &app]), 2);
    let incidents = audit["incidents"].as_array().unwrap();
    assert!(
        incidents.iter().all(|incident| incident["runs"] == 0),
        "{audit}"
    );
    let reason = incidents[0]["reason"].as_str().unwrap();
    assert!(reason.contains("--output-id"), "{reason}");
}

#[test]
#[ignore = "nightly: requires confluent-kafka"]
fn nightly_an_audit_stops_if_every_input_is_rejected() {
    let script = fixture_path("apps/opaque.py");
    let app = format!(
        "{:?} {script:?} validate",
        require_python("confluent_kafka")
    );
    let sandbox = Sandbox::new();
    let mut audit = sandbox.command("audit --nodes 1 --replication-factor 1");
    let output = audit.args(["--app", &app]).output().unwrap();
    assert_exit_code(&output, 3);
    let message = Vec::from_iter(printed(&output).split_whitespace()).join(" ");
    for part in [
        "seems to reject every input",
        "--record-template",
        "not a UUID",
    ] {
        assert!(message.contains(part), "{message}");
    }
}

#[test]
#[ignore = "requires confluent-kafka"]
fn finds_a_request_that_was_accepted_before_its_write() {
    let script = fixture_path("../../benchmarks/applications/services/python/http_producer.py");
    let app = format!(
        "{:?} -B {script:?} buggy",
        require_python("confluent_kafka")
    );
    let line = "audit --nodes 1 --replication-factor 1 --input http://localhost:8080/orders --incident rejected-output --set control-runs=none --format json";
    let audit = verdict(Sandbox::new().command(line).args(["--app", &app]), 1);
    let failures = audit["incidents"][0]["failures"].to_string();
    assert!(failures.contains("lost-input: Request"), "{audit}");
}
