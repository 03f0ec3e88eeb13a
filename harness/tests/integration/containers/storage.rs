//! Storage faults and `recreate` on compose clusters.

use std::fs;

use serde_json::json;

use super::UNMODIFIED;
use super::fixture::{Fixture, run_valid, wait_until};
use crate::binary::{assert_exit_code, plimsoll_command, printed, stdout_json};

/// Node 23 keeps its data on an anonymous volume, which does not survive `recreate`.
const STORAGE_FAULTS: &str = r#"
title = "storage faults"
steps = [
  { wait = "acknowledged", count = 50 },
  { inject = "io-error", target = "n21" },
  { sleep = "2s" },
  { heal = "all" },
  { wait = "isr-full" },
  { inject = "recreate", target = "n22" },
  { heal = "all" },
  { wait = "isr-full" },
  { wait = "acknowledged", count = 50 },
  { inject = "power", target = "n23" },
  { heal = "all" },
]
"#;

fn host_mounts() -> usize {
    fs::read_to_string("/proc/self/mounts")
        .unwrap()
        .matches("fuse.plimsoll")
        .count()
}

#[test]
#[ignore = "requires Docker and FUSE"]
fn storage_faults_act_on_a_copy_and_leave_nothing_behind() {
    let fixture = Fixture::built_in(UNMODIFIED);
    fixture.write("data/quorum.log", "precious");
    fixture.write("faults.toml", STORAGE_FAULTS);
    let before = (fixture.inventory(), host_mounts());
    let verdict =
        run_valid(&mut fixture.test("--scenario faults.toml --set default-timers=false --strict"));
    assert_eq!(verdict["faults"], 3, "{verdict:#}");
    let report = fs::read_to_string(fixture.path("results/latest/report.md")).unwrap();
    for evidence in [
        "failed with EIO",
        "n22 kept its data on a volume",
        "unsynced bytes",
    ] {
        assert!(report.contains(evidence), "{report}");
    }
    assert_eq!((fixture.inventory(), host_mounts()), before);
    assert_eq!(
        fs::read_to_string(fixture.path("data/quorum.log")).unwrap(),
        "precious"
    );
}

/// Passes every call on to Docker, except that it refuses a shared mount as a rootless engine can.
const DOCKER_WITHOUT_SHARED_MOUNTS: &str = r#"#!/bin/sh
case "$*" in *bind-propagation=rshared*)
  echo "docker: Error response from daemon: path /a is mounted on / but it is not a shared mount." >&2
  exit 125
esac
PATH=${PATH#*:} exec docker "$@"
"#;

#[test]
#[ignore = "requires Docker"]
fn an_engine_without_shared_mounts_leaves_a_storage_incident_not_tested() {
    let fixture = Fixture::built_in(UNMODIFIED);
    fixture.write("bin/docker", DOCKER_WITHOUT_SHARED_MOUNTS);
    let path = fixture.shell(r#"chmod +x bin/docker; printf %s "$PWD/bin:$PATH""#);
    let before = fixture.inventory();
    let line = "audit . --incident power-loss --format json";
    let mut command = plimsoll_command(&fixture.path(""), line);
    let output = command.env("PATH", path).output().unwrap();
    assert_exit_code(&output, 2);
    let incident = &stdout_json(&output)["incidents"][0];
    assert_eq!(incident["result"], "inconclusive", "{incident:#}");
    assert!(
        incident["reason"]
            .to_string()
            .contains("not a shared mount")
    );
    assert_eq!(fixture.inventory(), before);
}

#[test]
#[ignore = "requires Docker and FUSE"]
fn nightly_sigkill_leaves_no_mount_and_storage_faults_in_place_are_refused() {
    let fixture = Fixture::built_in(UNMODIFIED);
    let before = (fixture.inventory(), host_mounts());
    let has_history = "find results -name history.jsonl 2>/dev/null || true";
    let mut run = fixture.start_until("--faults slow-disk --time-limit 300", has_history);
    run.kill().unwrap();
    run.wait().unwrap();
    wait_until("the cleanup", || {
        (fixture.inventory(), host_mounts()) == before
    });

    fixture.shell("compose up -d");
    for fault in ["power", "wipe", "recreate"] {
        let output = fixture
            .test(&format!("--set in-place=true --faults {fault}"))
            .output()
            .unwrap();
        assert_exit_code(&output, 64);
        assert!(printed(&output).contains("running project"));
    }
}

#[test]
#[ignore = "requires Docker, Java and Maven"]
fn nightly_controllers_without_a_volume_lose_every_topic() {
    let fixture = Fixture::kafka("separate-controllers.yml");
    let output = fixture
        .test("--scenario recreate-cluster")
        .output()
        .unwrap();
    assert_exit_code(&output, 1);
    let verdict = stdout_json(&output);
    assert_eq!(verdict["lost_acked"], verdict["acked"], "{verdict:#}");
    assert_eq!(verdict["figures"]["loss"]["exposure"], "stored");
    assert_eq!(
        verdict["findings"][0]["cause"]["component"],
        json!("configuration")
    );

    let mut file = fs::read_to_string(fixture.path("compose.yml")).unwrap();
    for name in ["quorum-0", "quorum-1", "quorum-2"] {
        let service = format!("\n  {name}:\n");
        file = file.replacen(
            &service,
            &format!("{service}    volumes: [\"{name}:/var/lib/kafka/data\"]\n"),
            1,
        );
        file += &service;
    }
    let role = "      KAFKA_PROCESS_ROLES: controller\n";
    file = file.replace(
        role,
        &format!("{role}      KAFKA_LOG_DIRS: /var/lib/kafka/data\n"),
    );
    fixture.write("compose.yml", &file);
    run_valid(&mut fixture.test("--scenario recreate-cluster"));
}
