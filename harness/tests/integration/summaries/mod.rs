//! For every workload, campaign summaries must agree with the `verdict.json` files of their runs.

mod incomplete;

use std::path::Path;

use serde_json::Value;

use crate::binary::{plimsoll, printed};

const WORKLOADS: [&str; 4] = ["log", "register", "set", "counter"];

/// Isolates the leader with its clients. An asynchronous primary then loses writes; Raft does not.
const SCENARIO: &str = "title = 'Isolated leader'
steps = [
  { at = '1s' },
  { inject = 'partition', target = 'leader', shape = 'isolate-leader', lasts = '3s' },
]
[test]
simulate = true
client-placement = 'pinned'
partitions = 1
concurrency = 6
rate = 60
time-limit = '4s'
";

fn directory() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("partition.toml"), SCENARIO).unwrap();
    dir
}

/// Runs a command, checks its exit code and returns its JSON output.
#[track_caller]
fn run(dir: &Path, line: &str, code: i32) -> Value {
    let output = plimsoll(dir, &format!("{line} --format json"));
    assert_eq!(
        output.status.code(),
        Some(code),
        "{line}: {}",
        printed(&output)
    );
    serde_json::from_slice(&output.stdout).unwrap()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

#[track_caller]
fn assert_sums(summary: &Value, verdicts: &[Value], names: &[&str]) {
    assert_eq!(summary["runs"], verdicts.len());
    for name in names {
        let each = verdicts
            .iter()
            .filter_map(|verdict| verdict.get(name).expect(name).as_u64());
        let sum = Value::from(each.reduce(|sum, count| sum + count));
        assert_eq!(summary.get(name), Some(&sum), "{name}: {summary:#}");
    }
}

fn entry_verdicts(comparison: &Path, entry: &Value) -> Vec<Value> {
    let read = |dir: &Value| {
        let json = std::fs::read(comparison.join(text(dir)).join("verdict.json"));
        serde_json::from_slice(&json.unwrap()).unwrap()
    };
    list(&entry["run_dirs"]).iter().map(read).collect()
}

/// Runs a command in two shards and returns the merged summary.
fn merged(dir: &Path, line: &str, code: i32) -> Value {
    let shards = tempfile::tempdir().unwrap();
    let out = shards.path().display();
    for shard in 1..=2 {
        run(
            dir,
            &format!("{line} --shard {shard}/2 --out {out}/{shard}"),
            code,
        );
    }
    run(dir, &format!("merge {out}/1 {out}/2"), code)
}

#[test]
fn compare_soak_merge_and_check_report_the_losses_of_their_runs() {
    for workload in WORKLOADS {
        let dir = directory();
        let dir = dir.path();
        let options = format!(
            "--scenario partition.toml --workload {workload} --runs 2 --seed 1 --mode primary-async"
        );
        let compared = run(dir, &format!("compare {options} --mode raft --out c"), 0);
        let (lossy, safe) = (&compared["results"][0], &compared["results"][1]);
        let names = ["acked", "lost_acked", "duplicates"];
        for entry in [lossy, safe] {
            assert_sums(entry, &entry_verdicts(&dir.join("c/latest"), entry), &names);
            assert!(entry["latency_ms"]["p99"].is_number(), "{entry:#}");
            assert_eq!(
                entry["duplicates"].is_null(),
                matches!(workload, "register" | "counter")
            );
        }
        assert!(lossy["lost_acked"].as_u64() > Some(0), "{lossy:#}");
        assert_eq!(safe["lost_acked"], 0);
        assert!(safe["unavailable_ms"].as_u64() > Some(0), "{safe:#}");
        let kind = if workload == "log" {
            "open"
        } else {
            "measured"
        };
        assert_eq!(safe["write_downtime"]["kind"], kind, "{safe:#}");
        let headline = compared["headline"].as_str().unwrap();
        assert!(headline.starts_with("1 of 2 configurations lost records"));

        let verdicts = entry_verdicts(&dir.join("c/latest"), lossy);
        assert_sums(
            &merged(dir, &format!("compare {options}"), 0)["results"][0],
            &verdicts,
            &names,
        );
        let search = format!("soak --simulate {options}");
        for summary in [run(dir, &search, 0), merged(dir, &search, 0)] {
            assert_sums(&summary["configurations"][0], &verdicts, &names[..2]);
        }

        let dirs = [lossy, safe]
            .into_iter()
            .flat_map(|entry| list(&entry["run_dirs"]));
        let dirs: Vec<&str> = dirs.map(text).collect();
        let checked = printed(&plimsoll(
            &dir.join("c/latest"),
            &format!("check {}", dirs.join(" ")),
        ));
        // The most severe result is first, so the others can only be permitted or passed.
        let expected = format!("4 histories: {} loss, permitted;", lossy["runs_with_loss"]);
        assert!(checked.contains(&expected), "{checked}");
    }
}

#[test]
fn soak_reports_the_losses_of_its_runs() {
    for workload in WORKLOADS {
        let dir = directory();
        let dir = dir.path();
        let suite = format!(
            "[[soak.run]]\nname='lossy'\nscenario='partition.toml'\nmode='primary-async'\nworkload='{workload}'\n"
        );
        std::fs::write(dir.join("suite.toml"), suite).unwrap();
        let soak = "soak --config suite.toml --runs 2 --seed 1";
        let summary = run(dir, &format!("{soak} --out s"), 0);
        let records = std::fs::read_to_string(dir.join("s/latest/runs.jsonl")).unwrap();
        let replay = |line: &str| {
            let record: Value = serde_json::from_str(line).unwrap();
            run(
                dir,
                text(&record["replay"]).trim_start_matches("plimsoll "),
                0,
            )
        };
        let verdicts: Vec<Value> = records.lines().map(replay).collect();
        for summary in [summary, merged(dir, soak, 0)] {
            assert_sums(
                &summary["configurations"][0],
                &verdicts,
                &["attempted", "acked", "lost_acked", "faults"],
            );
            assert!(
                summary["permitted_losses"].as_u64() > Some(0),
                "{workload}: {summary:#}"
            );
        }
    }
}

#[test]
fn shrink_says_that_its_time_ran_out() {
    let dir = directory();
    let line = "test --scenario partition.toml --mode primary-async --strict --seed 1";
    run(dir.path(), line, 1);
    let line = "shrink results/latest --time-budget 1ms --out small";
    let shrunk = printed(&plimsoll(dir.path(), line));
    assert!(shrunk.contains("the time ran out"), "{shrunk}");
}

#[test]
fn shrunk_scenario_reproduces_the_violation() {
    for workload in WORKLOADS {
        let dir = directory();
        let dir = dir.path();
        let line = format!(
            "test --scenario partition.toml --workload {workload} --mode primary-async --strict --seed 1"
        );
        run(dir, &line, 1);
        let shrunk = printed(&plimsoll(
            dir,
            "shrink results/latest --time-budget 200ms --out small",
        ));
        assert!(
            shrunk.contains("LOSS, FORBIDDEN: ")
                && shrunk.contains("\nThe smallest scenario found with ")
                && !shrunk.contains("plimsoll shrink"),
            "{shrunk}"
        );
        let files = std::fs::read_dir(dir.join("small")).unwrap();
        let mut files = files.flatten().map(|entry| entry.path());
        let file = files.find(|path| {
            path.extension()
                .is_some_and(|extension| extension == "toml")
        });
        let again = run(
            dir,
            &format!("test --scenario {}", file.unwrap().display()),
            1,
        );
        assert!(again["lost_acked"].as_u64() > Some(0), "{workload}");
        assert_eq!(
            again["findings"],
            run(dir, "check small/latest", 1)["findings"]
        );
    }
}

#[test]
fn cap_does_not_call_lossy_writes_cp() {
    let dir = directory();
    let table = run(
        dir.path(),
        "cap --simulate --seed 1 --mode primary-async/local --mode raft/local",
        0,
    );
    let (lossy, safe) = (&table["rows"][0], &table["rows"][1]);
    for (row, has_loss) in [(lossy, true), (safe, false)] {
        assert_eq!(row["choice"], "AP for reads");
        assert_eq!(
            text(&row["description"]).contains("It lost at least"),
            has_loss
        );
    }
    let line = "test --scenario results/latest/cuts.toml --simulate --seed 1 --mode primary-async --set reads=local --out again";
    let verdict = run(dir.path(), line, 0);
    assert!(verdict["lost_acked"].as_u64() > Some(0));
    assert_eq!(lossy["figures"]["run"]["lost_acked"], verdict["lost_acked"]);
}

#[test]
fn cap_says_which_requests_a_lopsided_quorum_serves() {
    let dir = directory();
    let line = "cap --simulate --seed 1 --mode quorum:W=3,R=1 --mode quorum:W=1,R=3";
    let table = run(dir.path(), line, 0);
    for (index, served, refused) in [(0, "reads", "writes"), (1, "writes", "reads")] {
        let row = &table["rows"][index];
        assert_eq!(row["choice"], format!("AP for {served}"));
        let rest = format!("The rest of the cluster served {served} throughout, and no {refused}.");
        assert!(text(&row["description"]).contains(&rest), "{row:#}");
    }
    assert!(text(&table["headline"]).starts_with("2 schemes had anomalies."));
}

#[test]
fn cap_does_not_call_overlapping_quorums_cp() {
    let dir = directory();
    let line = "cap --simulate --seed 1 --mode quorum:W=2,R=2 --mode quorum:W=1,R=1";
    let table = run(dir.path(), line, 0);
    assert_eq!(table["rows"][0]["choice"], "fresh reads");
    assert_eq!(table["rows"][1]["choice"], "AP");
    let report = std::fs::read_to_string(dir.path().join("results/latest/cap.md")).unwrap();
    for row in [
        "R=2 | no stale reads, monotonic-reads",
        "R=1 | monotonic-reads",
    ] {
        assert!(report.contains(row), "{report}");
    }
}
