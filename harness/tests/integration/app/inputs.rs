//! Inputs like those of a real topic, and records in the form that a service needs.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use super::{edited_example, verdict};
use crate::fixtures::{fixture_path, repository_path};
use crate::prerequisites::{require_java, require_programs, require_python};
use crate::sandbox::Sandbox;

const READING: &str = r#"{"reading_id":{id},"meter":"m-1","kwh":2}"#;

/// A schema registry, which ends when this is dropped.
struct Registry {
    process: Child,
    port: String,
}

impl Registry {
    fn start() -> Self {
        let mut process = Command::new(require_python("json"))
            .arg(fixture_path("apps/registry/server.py"))
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let port = lines.next().unwrap().unwrap();
        Self { process, port }
    }

    fn options(&self) -> String {
        let port = &self.port;
        format!("--app-forward {port} --set schema-registry=http://localhost:{port}")
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

fn causes(audit: &Value) -> Vec<&str> {
    let findings = audit["findings"].as_array().into_iter().flatten();
    let mut kinds = Vec::from_iter(findings.filter_map(|bug| bug["example"]["kind"].as_str()));
    kinds.sort_unstable();
    kinds
}

/// Audits both variants of a service whose records have this `form`, and is never told where an output has its id.
/// Only ids can show the cause of the loss. Returns what the control runs showed.
fn audit_meters(sandbox: &Sandbox, form: &str, options: &str) -> String {
    let (python, script) = (require_python("fastavro"), fixture_path("apps/meters.py"));
    let line = format!(
        "audit --nodes 1 --replication-factor 1 --input readings --output charges --incident post-commit-crash --format json {options}"
    );
    let mut learned = String::new();
    for (variant, expected) in [("early", &["committed-before-work"][..]), ("late", &[])] {
        let app = format!("{python:?} -B {script:?} {form} {variant}");
        let code = i32::from(!expected.is_empty());
        let audit = verdict(sandbox.command(&line).args(["--app", &app]), code);
        assert_eq!(causes(&audit), expected, "{audit}");
        learned = audit["control_runs"].to_string();
        assert!(learned.contains("each input has one output"), "{learned}");
        assert!(learned.contains("/rated_at"), "{learned}");
    }
    learned
}

#[test]
#[ignore = "nightly: requires confluent-kafka and fastavro"]
fn nightly_an_id_can_be_a_uuid() {
    let options = r#"--record-template {"event_id":"{uuid}","kwh":2}"#;
    audit_meters(&Sandbox::new(), "uuid", options);
}

#[test]
#[ignore = "nightly: requires confluent-kafka and fastavro"]
fn nightly_dumped_events_get_ids_in_place_of_their_uuids() {
    let sandbox = Sandbox::new();
    let event = |n| format!(r#"{{"event_id":"0b0e{n:04}-58cc-4372-a567-0e02b2c3d479","kwh":{n}}}"#);
    let events = Vec::from_iter((1..20).map(event)).join("\n");
    std::fs::write(sandbox.path().join("events"), events).unwrap();
    let learned = audit_meters(&sandbox, "uuid", "--input-file events");
    assert!(learned.contains("in the field /event_id"), "{learned}");
}

#[test]
#[ignore = "nightly: requires confluent-kafka and fastavro"]
fn nightly_dumped_ids_keep_their_length_so_that_rounding_them_is_noticed() {
    let sandbox = Sandbox::new();
    let event = |n| format!(r#"{{"reading_id":18439201172543119{n},"kwh":{n}}}"#);
    let events = Vec::from_iter((10..30).map(event)).join("\n");
    std::fs::write(sandbox.path().join("events"), events).unwrap();
    audit_meters(&sandbox, "number", "--input-file events");

    let (python, script) = (require_python("fastavro"), fixture_path("apps/meters.py"));
    let line = "audit --input readings --output charges --input-file events --app";
    let app = format!("{python:?} -B {script:?} float late");
    let output = sandbox.command(line).arg(app).output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(64), "{error}");
    assert!(error.contains("1843920117254311910"), "{error}");
}

#[test]
#[ignore = "nightly: requires confluent-kafka and fastavro"]
fn nightly_dumped_avro_records_need_only_the_port_of_their_registry() {
    let (sandbox, registry) = (Sandbox::new(), Registry::start());
    let dump = Command::new(require_python("fastavro"))
        .arg(fixture_path("apps/meters.py"))
        .args(["dump", "readings"])
        .current_dir(sandbox.path())
        .status();
    assert!(dump.unwrap().success());
    let options = format!("--input-file readings --app-forward {}", registry.port);
    let learned = audit_meters(&sandbox, "avro", &options);
    assert!(learned.contains("json:/reading_id"), "{learned}");
}

#[test]
#[ignore = "nightly: requires confluent-kafka, fastavro, Java and Maven"]
fn nightly_a_template_is_written_as_avro_with_the_schema_of_its_topic() {
    require_java();
    let registry = Registry::start();
    let options = format!(
        "--system kafka --record-template {READING} {}",
        registry.options()
    );
    audit_meters(&Sandbox::new(), "avro", &options);
}

#[test]
#[ignore = "nightly: requires confluent-kafka, fastavro and grpcio-tools"]
fn nightly_a_template_is_written_as_the_protobuf_message_that_is_named() {
    require_python("grpc_tools");
    let registry = Registry::start();
    let options = format!(
        "--record-template {READING} --set input-subjects=meters#Reading {}",
        registry.options()
    );
    audit_meters(&Sandbox::new(), "protobuf", &options);
}

#[test]
#[ignore = "nightly: requires Go, Java and Maven"]
fn nightly_a_ledger_fails_at_each_irregularity_that_its_input_can_have() {
    require_java();
    require_programs(&["go"]);
    let sandbox = Sandbox::new();
    let source = repository_path("benchmarks/applications/services/ledger/main.go");
    std::fs::copy(source, sandbox.path().join("main.go")).unwrap();
    let script =
        "go mod init ledger && go get github.com/IBM/sarama@v1.62.0 && go mod tidy && go build";
    let mut build = Command::new("sh");
    let build = build.args(["-c", script]).current_dir(sandbox.path());
    assert!(build.status().unwrap().success());

    let all = [
        "failed-at-tombstone",
        "processed-aborted-input",
        "stopped-at-offset-gap",
    ];
    for (variant, declared, expected) in [
        ("naive", "", &all[..]),
        ("naive", "--set input-has=tombstones", &all[..1]),
        ("correct", "", &[]),
    ] {
        let line = format!(
            r#"audit --input transfers --output bookings --record-template {{"transfer":{{id}},"cents":120}} --output-id json:/transfer --incident irregular-input --format json {declared}"#
        );
        let mut command = sandbox.command(&line);
        command.args(["--app", &format!("./ledger {variant}")]);
        let audit = verdict(&mut command, i32::from(!expected.is_empty()));
        assert_eq!(causes(&audit), expected, "{audit}");
    }
}

#[test]
#[ignore = "nightly: requires confluent-kafka, Java and Maven"]
fn nightly_a_slow_filter_has_inputs_left_for_each_irregularity() {
    require_java();
    let sandbox = Sandbox::new();
    let every_record = "for record in records:";
    let slow_filter = r#"for record in records:
        time.sleep(0.06)
        if not record.value() or int(record.value()) % 3 == 0:
            continue"#;
    let app = edited_example(&sandbox, every_record, slow_filter);
    let line = "audit --incident irregular-input --format json";
    let audit = verdict(sandbox.command(line).args(["--app", &app]), 0);
    assert_eq!(audit["incidents"][0]["valid"], true, "{audit}");
}
