//! `plimsoll soak` on real processes: retained runs, canaries, and resuming after a kill.

use std::path::Path;
use std::process::Stdio;

use nix::sys::signal::Signal;
use plimsoll_report::{Outcome, index};
use serde_json::Value;

use crate::binary::{printed, send_signal};
use crate::sandbox::{Sandbox, processes_mentioning};
use crate::wait::eventually;

const QUIET: &str =
    "[soak]\ntime-limit='1s'\nfaults='none'\npartitions=1\n[[soak.run]]\nname='quiet'\n";

fn lines(dir: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(dir.join("runs.jsonl")).unwrap_or_default();
    let complete = text.rfind('\n').map_or("", |end| &text[..end]);
    let parsed = complete
        .lines()
        .map(|line| serde_json::from_str(line).unwrap());
    parsed.collect()
}

fn seeds(lines: &[Value]) -> Vec<(u64, u64)> {
    let number = |line: &Value, name: &str| line[name].as_u64().unwrap();
    lines
        .iter()
        .map(|line| (number(line, "run"), number(line, "seed")))
        .collect()
}

fn read_file(dir: &Path, name: &str) -> String {
    std::fs::read_to_string(dir.join(name)).unwrap_or_else(|e| panic!("{name}: {e}"))
}

#[test]
fn a_soak_outlives_the_file_of_its_executable() {
    let sandbox = Sandbox::new();
    std::fs::write(sandbox.path().join("quiet.toml"), QUIET).unwrap();
    // The file is gone before the soak starts its run, the lab and the brokers.
    let script = r#"cp "$0" copy && exec 9<copy && rm copy && exec /proc/self/fd/9 "$@""#;
    let line = "soak --config quiet.toml --runs 1 --seed 5";
    let mut command = sandbox.wrapped_command(&["sh", "-c", script], line);
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", printed(&output));
}

#[test]
#[ignore = "slow: several runs in real time"]
fn killed_soak_resumes_its_plan_and_discards_passing_runs() {
    let sandbox = Sandbox::new();
    std::fs::write(sandbox.path().join("quiet.toml"), QUIET).unwrap();
    let mut soak = sandbox
        .command("soak --config quiet.toml --runs 4 --seed 5 --out killed")
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let dir = sandbox.path().join("killed/latest");
    eventually("a finished run and one in progress", || {
        lines(&dir).len() == 1 && processes_mentioning(&sandbox.path().join("killed")).len() > 2
    });
    soak.kill().unwrap();
    soak.wait().unwrap();
    eventually("all processes to exit", || {
        processes_mentioning(&sandbox.path().join("killed")).is_empty()
    });
    let before = lines(&dir).len();
    let resumed = sandbox.run("soak --resume killed/latest --format json");
    let message = printed(&resumed);
    assert_eq!(resumed.status.code(), Some(0), "{message}");
    assert!(
        message.contains(&format!("resuming after {before} run")),
        "{message}"
    );
    let summary: Value = serde_json::from_slice(&resumed.stdout).unwrap();
    assert_eq!(
        (&summary["runs"], &summary["valid"]),
        (&4.into(), &4.into()),
        "{message}"
    );

    let complete = sandbox.run("soak --config quiet.toml --runs 4 --seed 5 --out whole");
    assert_eq!(complete.status.code(), Some(0));
    assert_eq!(
        seeds(&lines(&dir)),
        seeds(&lines(&sandbox.path().join("whole/latest")))
    );
    let kept = std::fs::read_dir(dir.join("kept")).unwrap().count();
    let running = std::fs::read_dir(dir.join("running")).unwrap().count();
    assert_eq!((kept, running), (0, 0), "passing runs must not be kept");
    assert!(read_file(&dir, "summary.md").starts_with("## ✅ Passed: No new bug in 4 runs"));
    assert!(read_file(&dir, "junit.xml").contains("4 runs without a violation"));
}

#[test]
#[ignore = "slow: several runs in real time"]
fn violation_fails_the_soak_and_keeps_the_run_directory() {
    let sandbox = Sandbox::new();
    let text = "[[soak.run]]\nname='lossy'\nscenario='truncation-then-leader-lost'\n\
                bug='truncate-to-hw'\n";
    std::fs::write(sandbox.path().join("lossy.toml"), text).unwrap();
    let output = sandbox.run("soak --config lossy.toml --runs 4 --seed 1 --stop-on-violation");
    let message = printed(&output);
    assert_eq!(output.status.code(), Some(1), "{message}");
    let dir = sandbox.results().join("latest");
    let line = lines(&dir).pop().unwrap();
    assert_eq!(line["valid"], false, "{message}");
    assert_eq!(line["result"], "loss-forbidden", "{message}");
    let kept = dir.join(line["dir"].as_str().unwrap());
    for name in [
        "verdict.json",
        "history.jsonl.zst",
        "report.html",
        "nodes/n1/broker.log",
    ] {
        assert!(kept.join(name).exists(), "{name}");
    }
    let junit = read_file(&dir, "junit.xml");
    assert!(
        junit.contains("<failure message=\"Loss, forbidden: lost-write: "),
        "{junit}"
    );
    assert!(junit.contains(line["replay"].as_str().unwrap()), "{junit}");
}

#[test]
fn missed_canary_fails_the_soak() {
    let sandbox = Sandbox::new();
    // The bug has no effect without faults.
    let text = format!(
        "{QUIET}[[soak.canary]]\nbug='ack-all-on-local-append'\nanomalies='lost-write'\nruns=2\n\
         time-limit='1s'\nfaults='none'\npartitions=1\n"
    );
    std::fs::write(sandbox.path().join("missed.toml"), text).unwrap();
    let output = sandbox.run("soak --config missed.toml --runs 1");
    let message = printed(&output);
    assert_eq!(output.status.code(), Some(4), "{message}");
    assert!(
        message.contains("CANARY MISSED") && message.contains("run 2 of 2: not caught"),
        "{message}"
    );
    let dir = sandbox.results().join("latest");
    assert!(read_file(&dir, "summary.md").contains("Canary missed"));
    assert!(read_file(&dir, "junit.xml").contains("<failure message=\"Canary missed"));
    let entries = index::entries(&read_file(&sandbox.results(), "index.html")).unwrap();
    assert_eq!(entries[0].outcome, Outcome::CanaryMissed);
}

#[test]
fn invalid_suite_is_a_usage_error_with_a_line_number() {
    let sandbox = Sandbox::new();
    std::fs::write(
        sandbox.path().join("bad.toml"),
        format!("{QUIET}wieght=2\n"),
    )
    .unwrap();
    let output = sandbox.run("soak --config bad.toml");
    let message = printed(&output);
    assert_eq!(output.status.code(), Some(64), "{message}");
    assert!(
        message.contains("bad.toml") && message.contains("line 7"),
        "{message}"
    );
}

#[test]
fn interrupted_soak_prints_a_summary() {
    let sandbox = Sandbox::new();
    std::fs::write(sandbox.path().join("quiet.toml"), QUIET).unwrap();
    let soak = sandbox
        .command("soak --config quiet.toml --time-budget 1h")
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let dir = sandbox.results().join("latest");
    eventually("a finished run", || !lines(&dir).is_empty());
    send_signal(&soak, Signal::SIGINT);
    let output = soak.wait_with_output().unwrap();
    let message = printed(&output);
    assert_eq!(output.status.code(), Some(2), "{message}");
    assert!(message.contains("INCOMPLETE: No new bug in"), "{message}");
    eventually("all processes to exit", || {
        processes_mentioning(&sandbox.results()).is_empty()
    });
}

#[test]
fn the_time_budget_stops_a_run_which_then_neither_passes_nor_fails() {
    let sandbox = Sandbox::new();
    let line =
        "soak --faults pause --time-limit 1h --rate 10 --jobs 1 --time-budget 2s --format json";
    let output = sandbox.command(line).output().unwrap();
    let message = printed(&output);
    assert_eq!(output.status.code(), Some(2), "{message}");
    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(summary["cut_short"], 1, "{message}");
    assert_eq!(summary["runs"], 0, "{message}");
    // Only a run with a final read has measured this.
    let runs = lines(&sandbox.results().join("latest"));
    assert_eq!(runs[0]["lost_acked"], 0, "{message}");
}
