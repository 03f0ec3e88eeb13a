//! Watches a cluster without injecting faults.

use std::process::Command;

use nix::sys::signal::Signal;

use super::cluster::{Cluster, SPARE};
use super::run::changes;
use crate::binary::{assert_exit_code, printed};
use crate::prerequisites::require_java;

#[test]
fn follows_brokers_that_join_move_and_leave() {
    let cluster = Cluster::start();
    let mut run = cluster.spawn("out", "");
    run.wait_for_acks(10);
    cluster.start_at(SPARE, 4);
    cluster.node(42, "TERM");
    run.wait_for_lines(1, &[r#""left""#, "n42"]);
    run.wait_for_isr(3, 2);
    cluster.start_at(42, 5);
    run.wait_for_isr(3, 3);
    cluster.node(0, "TERM");
    run.wait_for_lines(1, &[r#""left""#, "n0"]);
    run.wait_for_acks(10);
    run.signal(Signal::SIGINT);

    let verdict = run.finish(2);
    let (changes, output) = (changes(&verdict), run.printed());
    for change in [
        "n7 joined",
        "n42 left",
        "n42 left-isr",
        "n42 moved",
        "n42 joined-isr",
        "n0 left",
    ] {
        assert!(changes.contains(&change.to_owned()), "{change}: {output}");
    }
    assert_eq!(verdict["stopped"], serde_json::Value::Null);
    let output = Vec::from_iter(output.split_whitespace()).join(" ");
    assert!(output.contains("can no longer reach broker n0"), "{output}");
    assert!(
        output.contains("3 replicas on n0 (the broker is offline)"),
        "{output}"
    );
    cluster.wait_for_topics(&[]);
}

#[test]
fn an_uneventful_watch_is_inconclusive_and_no_other_topic_is_touched() {
    let cluster = Cluster::start();
    let output = cluster
        .test("--time-limit 500ms --set topic=orders --keep-topic")
        .output()
        .unwrap();
    assert_exit_code(&output, 2);
    assert!(
        printed(&output).contains("The probe topic lost no broker"),
        "{}",
        printed(&output)
    );

    let output = cluster.test("--set topic=orders").output().unwrap();
    assert_exit_code(&output, 64);
    assert!(printed(&output).contains("already has a topic orders"));
    // This is found only after the topic has been created.
    let output = cluster.test("--client exec:false").output().unwrap();
    assert_exit_code(&output, 3);
    assert!(
        printed(&output).contains("deleted the topic plimsoll-"),
        "{}",
        printed(&output)
    );
    cluster.wait_for_topics(&["orders"]);
}

#[test]
fn a_watch_takes_no_test_options_from_the_top_level_of_the_config_file() {
    let cluster = Cluster::start();
    let config = "topic = 'orders'\nrate = 5000\n[watch]\nfaults = 'none'\ntime-limit = '500ms'\n";
    std::fs::write(cluster.path().join("plimsoll.toml"), config).unwrap();
    let output = cluster.test("").output().unwrap();
    assert_exit_code(&output, 0);
    let text = printed(&output);
    assert!(
        text.contains("`watch` ignores these options of that file: topic, rate"),
        "{text}"
    );
    cluster.wait_for_topics(&[]);

    // The file that a watch leaves still repeats it.
    let output = cluster
        .command("watch --config results/latest/plimsoll.toml")
        .output()
        .unwrap();
    assert_exit_code(&output, 0);
    assert!(
        !printed(&output).contains("ignores"),
        "{}",
        printed(&output)
    );
}

#[test]
fn a_watch_prints_its_result_although_the_disk_has_filled_up() {
    let cluster = Cluster::start();
    let watch = cluster.test("--faults none --rate 500 --time-limit 5s --out small");
    let fill = "mkdir small && mount -t tmpfs -o size=64k none small && exec \"$@\"";
    let output = Command::new("unshare")
        .args(["--map-root-user", "--mount", "sh", "-c", fill, "sh"])
        .arg(watch.get_program())
        .args(watch.get_args())
        .current_dir(cluster.path())
        .output()
        .unwrap();
    assert_exit_code(&output, 0);
    let text = printed(&output);
    for part in ["keeping it in memory", "its files are incomplete", "PASSED"] {
        assert!(text.contains(part), "{part}: {text}");
    }
    cluster.wait_for_topics(&[]);
}

#[test]
fn a_truncation_of_another_topic_is_recorded_at_once_and_can_stop_the_watch() {
    let cluster = Cluster::start();
    // The built-in controller elects a wiped replica only uncleanly.
    let orders =
        "--set topic=orders --keep-topic --replication-factor 1 --min-insync 1 --unclean-elections";
    let mut writer = cluster.spawn("orders", orders);
    writer.wait_for_acks(20);
    writer.signal(Signal::SIGINT);
    writer.finish(2);
    let options = "--rate 10 --time-limit 30s --stop-on-violation";
    let mut stopping = cluster.spawn("stopping", options);
    let killed = cluster.spawn("killed", "--rate 10");
    stopping.wait_for_acks(1);
    killed.wait_for_acks(1);

    cluster.node(42, "TERM");
    std::fs::remove_dir_all(cluster.path().join("42.data")).unwrap();
    cluster.node(42, "start");
    let verdict = stopping.finish(1);
    let stopped = verdict["stopped"].to_string();
    assert!(stopped.contains("violation: log-truncation"), "{stopped}");

    killed.wait_for_lines(1, &["short-log"]);
    killed.wait_for("the warning", || killed.printed().contains("truncated"));
    let check = format!("check {}", killed.dir().display());
    drop(killed);
    let output = cluster.command(&check).output().unwrap();
    assert_exit_code(&output, 1);
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_the_java_client_survives_a_restart_and_retention_is_not_loss() {
    require_java();
    let cluster = Cluster::start();
    let options = "--client java --topic-config retention.ms=2000,segment.ms=1000";
    let mut run = cluster.spawn("out", options);
    run.wait_for_acks(100);
    cluster.node(42, "KILL");
    run.wait_for_isr(3, 2);
    cluster.node(42, "start");
    run.wait_for_isr(3, 3);
    run.wait_for("retention", || {
        let journal = run.journal();
        let mut starts = journal.split(r#""log_start":"#).skip(1);
        starts.any(|rest| !rest.starts_with(['0', '-']))
    });
    run.signal(Signal::SIGTERM);
    let verdict = run.finish(0);
    assert!(
        verdict["removed"]["by_retention"].as_u64() > Some(0),
        "{verdict}"
    );
}
