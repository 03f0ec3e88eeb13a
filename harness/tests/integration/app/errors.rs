//! An application that cannot be tested gets a specific error, and is never valid or invalid.

use super::{SMALL, example, test_app, verdict};
use crate::binary::{assert_exit_code, stderr};
use crate::sandbox::Sandbox;

#[track_caller]
fn assert_error(sandbox: &Sandbox, app: &str, args: &[&str], code: i32, parts: &[&str]) {
    let output = test_app(sandbox, app, SMALL).args(args).output().unwrap();
    assert_exit_code(&output, code);
    let message = Vec::from_iter(stderr(&output).split_whitespace()).join(" ");
    for part in parts {
        assert!(message.contains(part), "expected {part:?} in: {message}");
    }
}

#[test]
fn an_application_that_exits_is_reported_with_its_log() {
    let app = "test {bootstrap} = $KAFKA_BOOTSTRAP_SERVERS && echo error $((6 * 7)); exit 1";
    assert_error(
        &Sandbox::new(),
        app,
        &[],
        3,
        &["does not start", "error 42"],
    );
}

#[test]
fn an_application_that_needs_what_the_broker_lacks_is_told_so() {
    let fetch_v3 = r"\0\0\0\x0a\0\x01\0\x03\0\0\0\x01\xff\xff";
    let app = format!(
        r#"bash -c 'exec 3<>/dev/tcp/$(echo $KAFKA_BOOTSTRAP_SERVERS | tr : /); printf "{fetch_v3}" >&3; cat <&3; exit 1'"#
    );
    let parts = ["(Fetch version 3)", "--system kafka:3"];
    assert_error(&Sandbox::new(), &app, &[], 64, &parts);
}

#[test]
fn port_9092_of_an_instance_leads_to_the_cluster_under_test() {
    // Only that cluster can report the old version of this request.
    let fetch_v3 = r"\0\0\0\x0a\0\x01\0\x03\0\0\0\x01\xff\xff";
    let app = format!(
        r#"bash -c 'exec 3<>/dev/tcp/localhost/9092; printf "{fetch_v3}" >&3; cat <&3; exit 1'"#
    );
    assert_error(&Sandbox::new(), &app, &[], 64, &["(Fetch version 3)"]);
}

#[test]
fn an_application_that_never_consumes_is_reported_with_its_log() {
    let (app, parts) = (
        "echo idle $((6 * 7)); sleep 600",
        ["did not consume", "idle 42"],
    );
    assert_error(
        &Sandbox::new(),
        app,
        &["--set", "settle-limit=4"],
        3,
        &parts,
    );
}

#[test]
fn an_application_gets_the_time_that_it_took_to_start_without_faults() {
    let sandbox = Sandbox::new();
    let control_runs = r#"{"inputs":100,"shape":{"each":1},"has_ids":true,"start_ms":5000}"#;
    std::fs::write(sandbox.path().join("control-runs.json"), control_runs).unwrap();
    // It is silent for longer than the idle limit of 25 s and the settle limit.
    let app = "sleep 27; echo started $((6 * 7)); sleep 600";
    let args = [
        "--set=settle-limit=20",
        "--set=control-runs=control-runs.json",
    ];
    assert_error(&sandbox, app, &args, 3, &["did not consume", "started 42"]);
}

#[test]
fn an_unusable_output_command_is_reported() {
    for (command, part) in [
        ("echo 1", "empty the sink"),
        ("yes '(7 rows)' | head -20", "no recognizable ids"),
        ("echo error $((6 * 7)) >&2; exit 1", "error 42"),
    ] {
        let args = ["--set", "settle-limit=6", "--output-command", command];
        assert_error(&Sandbox::new(), "sleep 600", &args, 3, &[part]);
    }
}

#[test]
fn conflicting_options_are_refused() {
    let sandbox = Sandbox::new();
    std::fs::write(sandbox.path().join("records"), "order").unwrap();
    for (line, part) in [
        ("--workload log --app x", "requires --workload app"),
        ("--workload app", "requires the command"),
        (
            "--workload app --app x --output o --output-command x",
            "one output",
        ),
        (
            "--workload app --app x --output-id key --output-command x",
            "no key",
        ),
        ("--app x --input http://example.com/", "http://localhost"),
        ("--app x --faults dependency", "--app-forward"),
        ("--app x --input-file records --output-command x", "{id}"),
        ("--app x --input-file absent", "cannot read --input-file"),
        ("--workload app --app x --ordered --set keys=0", "per key"),
    ] {
        let output = sandbox.run(&format!("test {line}"));
        assert_exit_code(&output, 64);
        assert!(stderr(&output).contains(part), "{}", stderr(&output));
    }
}

#[test]
#[ignore = "requires confluent-kafka"]
fn output_without_ids_is_reported() {
    let sandbox = Sandbox::new();
    let app = example(&sandbox, "consumer-app.py", "commit-last", "0");
    assert_error(
        &sandbox,
        &app,
        &["--output-id", "json:/id"],
        3,
        &["no recognizable ids"],
    );
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_a_slow_application_is_unknown() {
    let sandbox = Sandbox::new();
    let seconds = "600 if int(records[-1].value()) > 200 else 0";
    let app = example(&sandbox, "consumer-app.py", "commit-first", seconds);
    let options = format!(
        "{SMALL} --partitions 1 --faults none --time-limit 15 --set settle-limit=20 --set control-runs=none"
    );
    let found = verdict(&mut test_app(&sandbox, &app, &options), 2);
    assert!(found["lost_acked"].is_null());
    assert!(found["reason"].as_str().unwrap().contains("lag"), "{found}");
}
