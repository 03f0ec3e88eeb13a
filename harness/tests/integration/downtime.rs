//! Downtime belongs to the cluster, not to the way in which plimsoll's clients sample it.

use serde_json::Value;

use crate::binary::stdout_json;
use crate::sandbox::Sandbox;

/// Returns the write and read downtime of an audit of one incident, in milliseconds, after checking
/// that the verdict of its run has the same.
fn downtime_ms(options: &str) -> [u64; 2] {
    let sandbox = Sandbox::new();
    let output = sandbox.run(&format!(
        "audit --simulate --seed 1 --no-reruns --format json --out audit {options}"
    ));
    let incident = &stdout_json(&output)["incidents"][0];
    let report = incident["evidence"].as_str().unwrap();
    let verdict = sandbox.path().join("audit/latest").join(report);
    let verdict = std::fs::read(verdict.with_file_name("verdict.json")).unwrap();
    let verdict: Value = serde_json::from_slice(&verdict).unwrap();
    ["write_downtime", "read_downtime"].map(|key| {
        assert_eq!(incident[key], verdict["figures"][key], "{key}");
        incident[key]["ms"].as_u64().expect(key)
    })
}

#[test]
fn a_rolling_restart_is_brief_with_many_partitions() {
    let downtime = downtime_ms("--incident rolling-restart --partitions 40 --rate 100");
    assert!(downtime.iter().all(|ms| *ms < 2000), "{downtime:?}");
}

#[test]
#[ignore = "nightly: simulates 200 partitions"]
fn nightly_downtime_does_not_depend_on_the_number_of_partitions() {
    for incident in ["rolling-restart", "broker-crash"] {
        let [few, many] = [4, 200]
            .map(|count| downtime_ms(&format!("--incident {incident} --partitions {count}")));
        for (few, many) in few.into_iter().zip(many) {
            assert!(few.abs_diff(many) < 1000, "{incident}: {few} and {many}");
        }
    }
}

#[test]
fn an_audit_and_its_run_agree_on_a_forced_election() {
    let options = "--incident forced-election --min-insync 1 --partitions 2 --rate 100";
    let [writes, reads] = downtime_ms(options);
    assert!((1..writes + 500).contains(&reads), "{reads} and {writes}");
}
