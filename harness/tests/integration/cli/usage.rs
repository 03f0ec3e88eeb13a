//! Help output and usage errors.

use assert_cmd::Command;

use crate::binary::{PLIMSOLL, stderr};

fn plimsoll(line: &str) -> Command {
    let mut command = Command::new(PLIMSOLL);
    command.args(line.split_whitespace());
    command
}

fn assert_usage_error(line: &str, hint: &str) {
    let output = plimsoll(line).output().unwrap();
    let text = stderr(&output);
    assert_eq!(output.status.code(), Some(64), "{line}: {text}");
    assert!(text.contains(hint), "{line}: {text}");
    assert!(output.stdout.is_empty(), "{line}");
}

#[test]
fn help_and_version_succeed() {
    for line in [
        "--help",
        "--version",
        "test --help",
        "compare --help",
        "scenario --help",
        "check --help",
        "convert --help",
        "doctor --help",
        "broker --help",
    ] {
        plimsoll(line).assert().code(0);
    }
}

#[test]
fn closed_stderr_does_not_affect_the_result() {
    let dir = tempfile::tempdir().unwrap();
    let mut child = std::process::Command::new(PLIMSOLL)
        .args(["compare", "--time-budget", "0", "--out", "c"])
        .current_dir(dir.path())
        .stderr(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    drop(child.stderr.take());
    let status = child.wait().unwrap();
    // A comparison without runs is inconclusive.
    assert_eq!(status.code(), Some(2));
    assert!(dir.path().join("c/compare.html").exists());
}

#[test]
fn usage_errors_include_a_hint() {
    assert_usage_error("", "Usage");
    assert_usage_error("test --no-such-option", "--no-such-option");
    assert_usage_error(
        "test --replication-factor 4",
        "larger than available brokers: 3",
    );
    assert_usage_error("test --nodes 0", "--nodes");
    assert_usage_error("test --min-insync 5", "--replication-factor 3");
    assert_usage_error("test --acks 2", "all");
    assert_usage_error("test --faults quake", "kill, pause, partition");
    assert_usage_error("test --time-limit soon", "30s");
    assert_usage_error(
        "test --set isolation=none --faults partition",
        "`isolation` to namespaces",
    );
    assert_usage_error("test --system postgres", "builtin");
    assert_usage_error("test --scenario nowhere.toml", "rolling-restart");
    assert_usage_error("test --bug no-such-bug", "ack-all-on-local-append");
    assert_usage_error("scenario nowhere", "rolling-restart");
    assert_usage_error("compare --acks 1 --acks 7", "acks");
    assert_usage_error("compare --runs many", "--runs");
    assert_usage_error("compare --nope 1", "unexpected argument '--nope'");
    assert_usage_error(
        "compare --incident long-pause --faults kill",
        "--incident cannot be used with --faults",
    );
    assert_usage_error("check x --model toaster", "cas-register");
    assert_usage_error("convert x y.edn --from yaml", "etcd");
}

#[test]
fn usage_errors_show_the_subcommand_usage() {
    for (line, usage) in [
        ("test --nodes 2", "plimsoll test [OPTIONS]"),
        ("compare --nodes 2", "plimsoll compare [OPTIONS]"),
        ("compare --min-insync 5", "plimsoll compare [OPTIONS]"),
        ("soak --config nowhere.toml", "plimsoll soak [OPTIONS]"),
        ("soak --resume nowhere", "plimsoll soak [OPTIONS]"),
        ("scenario nowhere", "plimsoll scenario [OPTIONS] [NAME]"),
    ] {
        assert_usage_error(line, &format!("Usage: {usage}"));
    }
}

#[test]
fn compare_help_lists_campaign_and_test_options() {
    let output = plimsoll("compare --help").output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(text.contains("--runs") && text.contains("--acks"), "{text}");
}
