//! Storage and clock faults on real processes.

use std::fs;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::binary::{assert_exit_code, printed};
use crate::prerequisites::{require_java, require_programs, require_root};
use crate::sandbox::{Sandbox, lock_host_network, processes_mentioning};
use crate::wait::eventually;

fn report(sandbox: &Sandbox) -> String {
    fs::read_to_string(sandbox.results().join("latest/report.md")).unwrap()
}

fn run_steps(sandbox: &Sandbox, steps: &str, options: &str) -> (i32, Value) {
    fs::write(
        sandbox.path().join("steps.toml"),
        format!("title = 't'\nsteps = [{steps}]"),
    )
    .unwrap();
    sandbox.verdict(&format!(
        "--scenario steps.toml --set default-timers=false --rate 200 {options}"
    ))
}

/// Returns the steps that inject each fault on a leader and wait for the recovery.
fn each_on_a_leader(faults: &[&str]) -> String {
    let steps = faults.iter().map(|fault| {
        format!(
            "{{wait='acknowledged', count=20}}, {{wait='isr-full'}}, {{inject='{fault}', target='leader'}}, \
             {{sleep='500ms'}}, {{heal='all'}}, {{wait='serving', target='all'}},"
        )
    });
    steps.collect()
}

fn power_outage_loses_only_unsynced_records(sandbox: &Sandbox, system: &str) {
    // At this rate, the brokers checkpoint their high watermarks before the outage.
    let line = format!(
        "--scenario replicated-but-unsynced --rate 120 --set default-timers=false --system {system}"
    );
    let (code, verdict) = sandbox.verdict(&line);
    assert_eq!(code, 0, "{verdict:#}");
    assert!(verdict["lost_acked"].as_u64().unwrap() > 0, "{verdict:#}");
    let text = report(sandbox);
    for evidence in [
        "flush.messages=1",
        "n1, n2 and n3 lost power",
        "bytes lost",
        "through FUSE",
    ] {
        assert!(text.contains(evidence), "{evidence}: {text}");
    }
    let (code, verdict) = sandbox.verdict(&format!("{line} --flush batch"));
    assert_eq!(
        (code, &verdict["lost_acked"]),
        (0, &json!(0)),
        "{verdict:#}"
    );
}

#[test]
#[ignore = "requires FUSE"]
fn a_power_outage_loses_only_unsynced_records() {
    power_outage_loses_only_unsynced_records(&Sandbox::new(), "builtin");
}

#[test]
#[ignore = "requires Java, Maven, and /dev/fuse for all users"]
fn nightly_a_power_outage_loses_only_unsynced_records_on_kafka_and_without_root() {
    require_java();
    power_outage_loses_only_unsynced_records(&Sandbox::new(), "kafka");
    power_outage_loses_only_unsynced_records(&Sandbox::unprivileged(), "builtin");
}

#[test]
#[ignore = "requires FUSE"]
fn acknowledging_before_the_sync_is_a_violation() {
    let line = "--scenario replicated-but-unsynced --flush batch --bug ack-before-fsync";
    let (code, verdict) = Sandbox::new().verdict(line);
    assert_eq!(code, 1, "{verdict:#}");
    assert!(
        verdict["violations"]
            .as_array()
            .unwrap()
            .contains(&json!("lost-write"))
    );
}

#[test]
#[ignore = "requires FUSE"]
fn a_correct_broker_survives_each_machine_fault_on_one_node() {
    let faults = [
        "power",
        "wipe",
        "io-error",
        "disk-full",
        "slow-disk",
        "bit-flip",
        "clock-jump",
        "clock-drift",
    ];
    let sandbox = Sandbox::new();
    let (code, verdict) = run_steps(
        &sandbox,
        &each_on_a_leader(&faults),
        "--strict --flush batch",
    );
    assert_eq!(
        (code, &verdict["faults"]),
        (0, &json!(faults.len())),
        "{verdict:#}"
    );
    let text = report(&sandbox);
    for evidence in [
        "bytes erased",
        "EIO",
        "ENOSPC",
        "reads back inverted",
        "wall clock",
        "of the host's rate",
    ] {
        assert!(text.contains(evidence), "{evidence}: {text}");
    }
}

#[test]
fn a_node_that_refuses_to_start_is_a_finding_and_not_a_harness_failure() {
    // Without this line, a wipe also erases the file that lets this node start.
    let description = include_str!("../../../systems/builtin.toml").replace("\"hard-state\", ", "");
    let sandbox = Sandbox::new();
    fs::write(sandbox.path().join("fragile.toml"), description).unwrap();
    let (code, verdict) = run_steps(
        &sandbox,
        &each_on_a_leader(&["wipe"]),
        "--system fragile.toml --strict",
    );
    assert_eq!(code, 2, "{verdict:#}");
    assert_eq!(verdict["anomaly_counts"], json!({ "failed-restart": 1 }));
    assert_eq!(
        verdict["lost_acked"], 0,
        "the other replicas are still read"
    );
    assert!(
        verdict["reason"].as_str().unwrap().contains("hard-state"),
        "{verdict:#}"
    );
}

#[test]
fn a_wipe_of_one_rack_loses_nothing_and_a_wipe_of_all_nodes_does() {
    for (target, expected) in [("rack:r2", 0), ("all", 1)] {
        let steps = format!(
            "{{wait='acknowledged', count=50}}, {{wait='isr-full'}}, {{inject='wipe', target='{target}'}}, {{heal='all'}}"
        );
        let (code, verdict) = run_steps(&Sandbox::new(), &steps, "--set sites=3 --strict");
        assert_eq!(code, expected, "{verdict:#}");
    }
}

#[test]
fn damage_to_a_class_of_file_that_the_system_lacks_is_refused() {
    let sandbox = Sandbox::new();
    let scenario = "title = 't'\nsteps = [{inject='bit-flip', file='index'}]";
    fs::write(sandbox.path().join("steps.toml"), scenario).unwrap();
    let output = sandbox.run("scenario steps.toml");
    assert_exit_code(&output, 64);
    let text = printed(&output);
    assert!(text.contains("a file of the class index"), "{text}");
}

#[test]
#[ignore = "requires etcd and PostgreSQL"]
fn a_fault_that_would_have_no_effect_is_refused() {
    require_programs(&["etcd"]);
    for (line, reason) in [
        ("etcd --faults clock-jump", "no effect"),
        ("postgresql --faults power", "data directory"),
    ] {
        let output = Sandbox::new().run(&format!("test --workload register --system {line}"));
        assert_exit_code(&output, 64);
        assert!(printed(&output).contains(reason), "{}", printed(&output));
    }
}

#[test]
#[ignore = "requires root and FUSE"]
fn sigkill_leaves_no_mount_and_no_process() {
    require_root();
    let _lock = lock_host_network();
    for environment in ["namespaces", "none"] {
        let sandbox = Sandbox::new();
        let out = sandbox.results();
        let line = format!(
            "test --faults slow-disk --time-limit 300 --set isolation={environment} --out {}",
            out.display()
        );
        let mut run = sandbox
            .command(&line)
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let history = || fs::read_to_string(out.join("latest/history.jsonl")).unwrap_or_default();
        eventually("a slow disk", || history().contains("installed"));
        // A file system's server works in its backing directory.
        let servers = || {
            let processes = fs::read_dir("/proc").unwrap().flatten();
            let directories =
                processes.filter_map(|process| fs::read_link(process.path().join("cwd")).ok());
            directories.filter(|dir| dir.starts_with(&out)).count()
        };
        assert!(servers() >= 3);
        run.kill().unwrap();
        run.wait().unwrap();
        eventually("all processes to exit", || {
            servers() == 0 && processes_mentioning(&out).is_empty()
        });
        assert!(
            !fs::read_to_string("/proc/self/mounts")
                .unwrap()
                .contains(out.to_str().unwrap())
        );
    }
}
