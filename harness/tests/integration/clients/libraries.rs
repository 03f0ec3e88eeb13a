//! Libraries by name and version: their errors and their default settings.

use std::io::Write;
use std::process::{Command, Stdio};

use plimsoll_checkers::history::events::TopicRead;
use plimsoll_engine::journal::read_history;

use super::{LOCAL, run, setting};
use crate::binary::{PLIMSOLL, assert_exit_code, printed, stdout_json};
use crate::fixtures::fixture_path;

#[test]
fn a_missing_toolchain_is_named_and_leaves_no_cache_entry() {
    for (client, toolchain) in [
        ("confluent-kafka", "requires Python 3"),
        ("franz-go:1.20.6", "franz-go 1.20.6 requires Go"),
        ("sarama", "requires Go"),
        ("kafkajs", "requires Node.js"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let output = Command::new(PLIMSOLL)
            .args(["test", "--client", client])
            .envs([("PATH", dir.path()), ("PLIMSOLL_CACHE", dir.path())])
            .current_dir(&dir)
            .output()
            .unwrap();
        assert_exit_code(&output, 3);
        assert!(printed(&output).contains(toolchain), "{}", printed(&output));
        assert_eq!(dir.path().read_dir().unwrap().count(), 0);
    }
}

fn assert_refused(client: &str, line: &str, code: i32, hint: &str) {
    let dir = tempfile::tempdir().unwrap();
    let output = run(dir.path(), client, line);
    assert_exit_code(&output, code);
    assert!(printed(&output).contains(hint), "{}", printed(&output));
    assert!(!dir.path().join("results").exists());
}

#[test]
fn settings_that_do_not_apply_are_refused() {
    for (client, line, hint) in [
        ("java", "max.poll.records=5", "only the library's producer"),
        ("java", "cancel.after.ms=5", "does not recognize"),
        ("sarama", "delivery.timeout.ms=5000", "does not recognize"),
        (
            "kafkajs",
            "default.api.timeout.ms=5 --workload group",
            "does not recognize",
        ),
    ] {
        assert_refused(client, &format!("--client-config {line}"), 64, hint);
    }
}

#[test]
#[ignore = "requires npm"]
fn what_a_library_lacks_is_refused_before_the_cluster_starts() {
    assert_refused("kafkajs:2.2.99", "", 3, "check that the version exists");
    assert_refused(
        "kafkajs",
        "--client-config compression.type=zstd",
        64,
        "use compression.type=gzip",
    );
    assert_refused(
        "kafkajs",
        "--workload group --set commit=async",
        64,
        "asynchronous commits",
    );
}

#[test]
#[ignore = "requires Node.js"]
fn the_kafkajs_adapter_refuses_a_commit_that_crossed_a_rejoin() {
    let output = Command::new("node")
        .arg(fixture_path("scripts/kafkajs_rejoin.js"))
        .arg(fixture_path("../../adapters/kafkajs/adapter.js"))
        .output();
    assert_exit_code(&output.unwrap(), 0);
}

#[test]
#[ignore = "requires Node.js"]
fn the_kafkajs_adapter_does_not_take_a_bug_of_the_library_for_its_own() {
    let mut child = Command::new("node")
        .arg(fixture_path("scripts/kafkajs_bug.js"))
        .arg(fixture_path("../../adapters/kafkajs/adapter.js"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = child.stdin.take().unwrap();
    for line in [
        r#"{"topic":"t","config":{"bootstrap.servers":"unused:1"}}"#,
        r#"{"id":1,"op":"begin_transaction"}"#,
        r#"{"id":2,"partition":0,"value":1}"#,
    ] {
        writeln!(stdin, "{line}").unwrap();
    }
    let output = child.wait_with_output().unwrap();
    assert_exit_code(&output, 1);
    assert!(printed(&output).contains("TypeError"), "{output:?}");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(stdout.contains(r#"{"id":1,"error":"#), "{stdout}");
    assert!(!stdout.contains("adapter_error"), "{stdout}");
}

#[test]
#[ignore = "nightly: requires Java, Maven, pip, npm and Go"]
fn nightly_guarantees_follow_the_defaults_of_the_library() {
    for (client, line, acks, idempotent, retries) in [
        ("java", "", "all", true, i32::MAX),
        ("java", "--acks 1", "1", false, i32::MAX),
        ("confluent-kafka", "--retries 0", "all", false, 1),
        ("franz-go", "", "all", true, i32::MAX),
        ("franz-go", "--acks 0", "0", false, i32::MAX),
        ("sarama", "", "1", false, 3),
        ("sarama", "--idempotent", "all", true, 3),
        ("kafkajs", "", "all", false, 5),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let output = run(dir.path(), client, &format!("{LOCAL} --rate 50 {line}"));
        assert_exit_code(&output, 0);
        let settings = &stdout_json(&output)["guarantees"]["settings"];
        assert_eq!(setting(dir.path(), "acks"), acks, "{client} {line}");
        assert_eq!(settings["idempotent"], idempotent, "{client} {line}");
        assert_eq!(settings["retries"], retries, "{client} {line}");
    }
}

/// Without a purge, the library never writes to the new topic. A second one can lose records there.
#[test]
#[ignore = "nightly: requires Java and Go"]
fn nightly_franz_go_follows_a_recreated_topic() {
    let dir = tempfile::tempdir().unwrap();
    let line = "--system kafka --nodes 1 --replication-factor 1 --set churn=topics \
                --faults none --rate 50 --time-limit 40 --seed 1";
    assert_exit_code(&run(dir.path(), "franz-go", line), 0);
    let history = read_history(&dir.path().join("results/latest/history.jsonl.zst")).unwrap();
    let mut reads = history.observations::<TopicRead>();
    assert!(reads.any(|(_, read)| read.is_recreated && !read.records.is_empty()));
}
