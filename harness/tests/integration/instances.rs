//! Faults on application instances, and their access to the host.

use std::io::Write;
use std::net::TcpListener;
use std::path::Path;
use std::process::Output;

use serde_json::Value;

use crate::binary::{assert_exit_code, plimsoll, plimsoll_command, printed, stdout_json};
use crate::fixtures::fixture_path;
use crate::prerequisites::require_python;

/// The application for [`EVERY_FAULT`], whose steps need instances that do not exit by themselves.
pub const STEADY_APP: &str = "apps/steady.py";

pub const EVERY_FAULT: &str = r#"
title = "every fault on an instance"
test = { time-limit = "300s" }
steps = [
  { inject = "pause", target = "app-1" },
  { inject = "partition", shape = "isolate-one", target = "app-2" },
  { sleep = "500ms" },
  { heal = "all" },
  { inject = "pause", target = "coordinator" },
  { heal = "all" },
  { inject = "kill", target = "app-1" },
  { inject = "kill", how = "term", target = "app-2" },
  { inject = "rescale" },
  { heal = "all" },
]
"#;

/// Checks a valid run of [`EVERY_FAULT`] that was started in `dir`.
pub fn assert_every_fault(dir: &Path, output: &Output) {
    assert_exit_code(output, 0);
    let run = dir.join(stdout_json(output)["run"].as_str().unwrap());
    let compressed = std::fs::read(run.join("history.jsonl.zst")).unwrap();
    let history = zstd::decode_all(compressed.as_slice()).unwrap();
    let values = |f: &str| -> Vec<Value> {
        let lines = serde_json::Deserializer::from_slice(&history).into_iter::<Value>();
        lines
            .map(Result::unwrap)
            .filter(|op| op["f"] == f)
            .map(|mut op| op["value"].take())
            .collect()
    };
    for (fault, target, blocked_links) in [
        ("pause", "app-1", 0),
        ("partition", "app-2", 6),
        ("kill", "app-1", 0),
        ("shutdown", "app-2", 0),
        ("rescale", "app-3", 0),
    ] {
        let installed = values(fault)
            .into_iter()
            .find(|event| event["phase"] == "installed")
            .expect(fault);
        assert_eq!(installed["targets"][0], target);
        assert_eq!(installed["cuts"].as_array().unwrap().len(), blocked_links);
    }
    for (instance, incarnation) in [("app-1", 2), ("app-2", 2), ("app-3", 1)] {
        assert!(
            values("instance-start")
                .iter()
                .any(|event| event["instance"] == instance && event["incarnation"] == incarnation)
        );
        assert!(
            values("instance-exit")
                .iter()
                .any(|event| event["instance"] == instance && event["expected"] == true)
        );
        assert!(run.join(format!("instances/{instance}.log")).exists());
    }
}

#[test]
#[ignore = "requires confluent-kafka"]
fn every_fault_reaches_instances_that_depend_on_a_host_port() {
    let python = require_python("confluent_kafka");
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("faults.toml"), EVERY_FAULT).unwrap();
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let addr = server.local_addr().unwrap();
    std::thread::spawn(move || {
        for mut client in server.incoming().flatten() {
            let _ = client.write_all(b"ready");
        }
    });
    let script = format!(
        "grep -q ready </dev/tcp/127.0.0.1/5432 && '{}' '{}'",
        python.display(),
        fixture_path(STEADY_APP).display()
    );
    std::fs::write(dir.path().join("app.sh"), script).unwrap();
    let line = format!(
        "test --workload app --scenario faults.toml --set default-timers=false --rate 50 --set control-runs=none --format json --app-forward 5432:{addr}"
    );
    let output = plimsoll_command(dir.path(), &line)
        .args(["--app", "bash app.sh"])
        .output()
        .unwrap();
    assert_every_fault(dir.path(), &output);
}

#[test]
fn options_that_cannot_work_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    for (options, code, message) in [
        ("--fault-target app", 64, "requires --workload app"),
        ("--faults rescale", 64, "requires --workload app"),
        ("--app-instances 3", 64, "requires --workload app"),
        ("--workload app --app-service web", 64, "Compose project"),
        (
            "--workload app --app x --app-forward 1 --set isolation=none",
            64,
            "requires the lab",
        ),
        (
            "--workload app --app x --app-forward 1",
            3,
            "start the service at localhost:1",
        ),
    ] {
        let output = plimsoll(dir.path(), &format!("test {options}"));
        assert_exit_code(&output, code);
        assert!(printed(&output).contains(message), "{}", printed(&output));
    }
}
