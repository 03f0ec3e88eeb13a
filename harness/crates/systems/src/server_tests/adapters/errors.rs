//! An adapter tells its own errors from those of its library. These tests need no broker.

use std::io::Write;
use std::process::{Command, Stdio};

use plimsoll_workloads::clients::library::adapter_failure;
use serde_json::{Value, json};

use crate::client_library::{AdapterProgram, ClientChoice};
use crate::kafka_version::DEFAULT_VERSION;

/// It needs a consumer, which the adapters of these tests lack.
const COMMITTED: &str = r#"{"id":1,"op":"committed","partitions":[]}"#;
const FAILURE: i32 = 70;

/// Sends one request to a producer without a transactional id. Returns the exit code and the last line.
fn run(client: &str, request: &str) -> (Option<i32>, String) {
    let choice = ClientChoice::parse(client).unwrap();
    let program = AdapterProgram::find(&choice, None, DEFAULT_VERSION);
    let command = program.unwrap().unwrap().command;
    let mut child = Command::new(&command[0])
        .args(&command[1..])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let hello = json!({"topic": "t", "config": {"bootstrap.servers": "127.0.0.1:1"}});
    writeln!(child.stdin.take().unwrap(), "{hello}\n{request}").unwrap();
    let output = child.wait_with_output().unwrap();
    let stdout = String::from_utf8(output.stdout).unwrap();
    let last = stdout.lines().last().unwrap_or_default();
    (output.status.code(), last.to_owned())
}

fn assert_fails(client: &str, request: &str, frame: &str) {
    let (code, line) = run(client, request);
    assert_eq!(code, Some(FAILURE), "{client} {request}: {line}");
    let failure = adapter_failure(&line).expect(&line);
    assert!(failure.contains(frame), "{client}: {failure}");
}

fn assert_responds_with_error(client: &str, request: &str) {
    let (code, line) = run(client, request);
    assert_eq!(code, Some(0), "{client}: {line}");
    let response: Value = serde_json::from_str(&line).unwrap();
    assert!(response["error"].is_string(), "{client}: {line}");
}

#[test]
#[ignore = "requires Java and Maven"]
fn the_java_adapter_tells_its_errors_from_the_librarys() {
    assert_fails("java", "{]", "Adapter.serve");
    let commit = r#"{"id":1,"op":"commit","offsets":[]}"#;
    assert_fails("java", commit, "NullPointerException");
    assert_responds_with_error("java", r#"{"id":1,"op":"begin_transaction"}"#);
}

#[test]
#[ignore = "requires pip"]
fn the_python_adapter_tells_its_errors_from_the_librarys() {
    assert_fails("confluent-kafka", "{]", "in read_requests");
    assert_fails("confluent-kafka", r#"{"op":"pause"}"#, "AttributeError");
    assert_responds_with_error("confluent-kafka", r#"{"id":1,"op":"begin_transaction"}"#);
}

#[test]
#[ignore = "requires npm"]
fn the_kafkajs_adapter_reports_its_own_errors() {
    assert_fails("kafkajs", "{]", "SyntaxError");
    assert_fails("kafkajs", COMMITTED, "TypeError");
}

#[test]
#[ignore = "requires npm"]
fn a_failure_to_connect_is_not_fatal_for_kafkajs() {
    let (_, line) = run("kafkajs", r#"{"id":1,"op":"init_transactions"}"#);
    let response: Value = serde_json::from_str(&line).unwrap();
    assert_eq!(response["kind"], "other", "{line}");
}

#[test]
#[ignore = "nightly: requires Go"]
fn nightly_the_go_adapters_tell_their_errors_from_the_librarys() {
    assert_fails("franz-go", "{]", "main.readRequests");
    assert_responds_with_error("franz-go", r#"{"id":1,"op":"begin_transaction"}"#);
    assert_fails("sarama", COMMITTED, "main.(*member).committed");
    assert_responds_with_error("sarama", r#"{"id":1,"op":"init_transactions"}"#);
}
