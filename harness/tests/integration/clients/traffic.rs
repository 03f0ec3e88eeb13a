//! User-defined traffic: record formats, client settings, retention and compaction.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use plimsoll_broker::record::batch::batches;
use plimsoll_broker::record::compression::{Codec, DecompressedBatch};
use serde_json::Value;

use super::{confluent_client, run, setting};
use crate::binary::{assert_exit_code, plimsoll, printed, stdout_json};
use crate::prerequisites::require_java;

const SHORT: &str =
    "--set isolation=none --faults none --partitions 1 --rate 100 --time-limit 1 --seed 1";
const RETENTION: &str = "--topic-config retention.ms=2000,segment.ms=500";
const COMPACTION: &str = "--topic-config cleanup.policy=compact,segment.ms=500";

fn files(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    paths
        .flat_map(|path| {
            if path.is_dir() {
                files(&path)
            } else {
                vec![path]
            }
        })
        .collect()
}

fn simulate(options: &str) -> Value {
    let dir = tempfile::tempdir().unwrap();
    let line = format!("--simulate --partitions 2 --time-limit 20 --seed 1 {options}");
    stdout_json(&run(dir.path(), "raw", &line))
}

/// Inspects the broker's segment files, so that a client cannot merely claim the format.
fn stores_the_requested_format(client: &str, compression: &str, codec: Codec) {
    let dir = tempfile::tempdir().unwrap();
    // A valid run removes the usual data directory.
    let system = include_str!("../../../../systems/builtin.toml").replace("{data}", "{dir}/kept");
    fs::write(dir.path().join("kept.toml"), system).unwrap();
    let line = format!(
        "{SHORT} --system kept.toml --set record-size=1k --set keys=3 --client-config compression.type={compression}"
    );
    let output = run(dir.path(), client, &line);
    assert_exit_code(&output, 0);
    let mut stored = 0;
    for path in files(&dir.path().join("results/latest/nodes/n1")) {
        if !path.ends_with("log-0/00000000000000000000.log") {
            continue;
        }
        for (header, batch) in batches(&fs::read(path).unwrap().into()).map(Result::unwrap) {
            for record in DecompressedBatch::new(&header, &batch).unwrap().iter() {
                let is_keyed = matches!(&record.key.unwrap()[..], b"key-0" | b"key-1" | b"key-2");
                let is_sized = record.value.unwrap().len() == 1024;
                stored += u64::from(is_keyed && is_sized && header.codec() == Some(codec));
            }
        }
    }
    assert!(
        stored >= stdout_json(&output)["acked"].as_u64().unwrap(),
        "{client}: {stored}"
    );
}

#[test]
fn raw_client_sends_keys_sizes_and_compression() {
    stores_the_requested_format("raw", "zstd", Codec::Zstd);
}

#[test]
#[ignore = "nightly: requires Java and Maven"]
fn nightly_java_client_sends_keys_sizes_and_compression() {
    require_java();
    stores_the_requested_format("java", "lz4", Codec::Lz4);
}

#[test]
#[ignore = "requires the Python package confluent-kafka"]
fn exec_client_sends_keys_sizes_and_compression() {
    stores_the_requested_format(
        &confluent_client("scripts/confluent_producer.py"),
        "gzip",
        Codec::Gzip,
    );
}

#[test]
#[ignore = "requires the Python package confluent-kafka"]
fn producer_without_key_or_size_support_is_rejected() {
    for option in ["keys", "record-size"] {
        let dir = tempfile::tempdir().unwrap();
        let output = run(
            dir.path(),
            &confluent_client("real-world/producer.py"),
            &format!("{SHORT} --set {option}=50"),
        );
        assert_eq!(output.status.code(), Some(3));
        assert!(
            printed(&output).contains(&format!("does not support `{option}`")),
            "{}",
            printed(&output)
        );
    }
}

#[test]
fn secrets_are_redacted_even_if_the_producer_logs_them() {
    let dir = tempfile::tempdir().unwrap();
    let properties = "linger.ms=5\nssl.key.password=hunter2\nauth.token=hunter2\n";
    fs::write(dir.path().join("p.properties"), properties).unwrap();
    fs::write(dir.path().join("echo.sh"), "head -n 1 >&2").unwrap();
    let line = format!("{SHORT} --client-config p.properties --set allow-unknown-config=true");
    let output = run(dir.path(), "exec:sh echo.sh", &line);
    assert!(
        printed(&output).contains("[hidden]"),
        "{}",
        printed(&output)
    );
    assert_eq!(
        setting(dir.path(), "client config"),
        "auth.token=[hidden], linger.ms=5 (ignored: ssl.key.password)"
    );
    assert_nowhere("hunter2", dir.path(), output);
}

#[test]
fn even_a_short_secret_is_redacted_from_the_log_of_a_member() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("p.properties"), "auth.token=pw\n").unwrap();
    fs::write(dir.path().join("echo.sh"), "head -n 1 >&2").unwrap();
    let line = format!(
        "{SHORT} --workload group --client-config p.properties --set allow-unknown-config=true"
    );
    let output = run(dir.path(), "exec:sh echo.sh", &line);
    let stored = files(&dir.path().join("results"));
    let log = stored.iter().find(|path| path.ends_with("app-1.log"));
    let log = log.unwrap_or_else(|| panic!("{}", printed(&output)));
    let log = fs::read_to_string(log).unwrap();
    assert!(log.contains(r#""auth.token":"[hidden]""#), "{log}");
    assert_nowhere(r#""pw""#, dir.path(), output);
}

#[test]
fn secrets_are_redacted_from_the_errors_of_sends() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("p.properties"), "auth.token=hunter2\n").unwrap();
    let refuse_every_record = r#"
        read hello
        echo '{"ready":"refusing"}'
        sed -u -E 's/.*"id":([0-9]+).*/{"id":\1,"error":"wrong token hunter2"}/'
    "#;
    fs::write(dir.path().join("refuse.sh"), refuse_every_record).unwrap();
    let line = format!("{SHORT} --client-config p.properties --set allow-unknown-config=true");
    let output = run(dir.path(), "exec:sh refuse.sh", &line);
    let history = fs::read(dir.path().join("results/latest/history.jsonl.zst")).unwrap();
    let history = String::from_utf8(zstd::decode_all(&history[..]).unwrap()).unwrap();
    assert!(history.contains("wrong token [hidden]"), "{history}");
    assert_nowhere("hunter2", dir.path(), output);
}

/// Asserts that neither the output of a run nor any of its files has `secret`.
pub fn assert_nowhere(secret: &str, dir: &Path, output: Output) {
    let stored = files(&dir.join("results"))
        .into_iter()
        .map(|path| fs::read(path).unwrap());
    for bytes in stored.chain([output.stdout, output.stderr]) {
        let bytes = zstd::decode_all(&bytes[..]).unwrap_or(bytes);
        assert!(!String::from_utf8_lossy(&bytes).contains(secret));
    }
}

#[test]
fn client_settings_determine_the_guarantees() {
    let verdict = simulate(
        "--rate 10 --faults none --client-config request.required.acks=1,retries=2,max.in.flight=1",
    );
    let settings = &verdict["guarantees"]["settings"];
    assert_eq!(settings["acks"], 1);
    assert_eq!(settings["retries"], 2);
    assert_eq!(settings["max_in_flight"], 1);
}

#[test]
fn invalid_client_settings_are_usage_errors() {
    let dir = tempfile::tempdir().unwrap();
    for (client, options, hint) in [
        ("raw", "acks=1 --acks all", "conflicts with --acks"),
        (
            "raw",
            "enable.idempotence=false --idempotent",
            "conflicts with --idempotent",
        ),
        (
            "raw",
            "compression.codec=zip",
            "compression.type must be none, gzip",
        ),
        (
            "raw",
            "enable.idempotence=true,acks=1",
            "requires --acks all",
        ),
        ("raw", "linger.ms=5", "--client java"),
        ("raw", "missing.properties", "cannot read"),
        ("java", "lingr.ms=5", "did you mean linger.ms?"),
        (
            "java",
            "batch.num.messages=5",
            "--set allow-unknown-config=true",
        ),
        ("java", "sasl.password=x", ".properties file"),
        ("java", "max.in.flight=6 --idempotent", "5 or less"),
        (
            "java",
            "request.timeout.ms=9,delivery.timeout.ms=8",
            "at least",
        ),
    ] {
        let output = run(dir.path(), client, &format!("--client-config {options}"));
        assert_eq!(output.status.code(), Some(64), "{options}");
        assert!(printed(&output).contains(hint), "{}", printed(&output));
    }
}

#[test]
fn consumers_that_fall_behind_retention_cause_no_read_outage() {
    let verdict = simulate(&format!("{RETENTION} --faults none --rate 2"));
    assert_eq!(verdict["valid"], true, "{verdict:#}");
    assert!(verdict["unverified"].as_u64().unwrap() > 0, "{verdict:#}");
    assert_eq!(verdict["unavailable"]["reads"]["worst_ms"], 0);
}

#[test]
fn cleanup_is_not_loss_and_does_not_hide_a_broker_bug() {
    for (topic, cause) in [(RETENTION, "by_retention"), (COMPACTION, "by_compaction")] {
        let options = format!(
            "{topic} --rate 100 --faults partition --fault-target leader --fault-interval 3"
        );
        let correct = simulate(&options);
        assert_eq!(correct["valid"], true, "{correct:#}");
        assert!(
            correct["removed"][cause].as_u64().unwrap() > 0,
            "{correct:#}"
        );
        let faulty = simulate(&format!("{options} --bug ack-all-on-local-append"));
        assert_eq!(faulty["valid"], false, "{topic}");
        assert!(faulty["lost_acked"].as_u64().unwrap() > 0, "{topic}");
    }
}

#[test]
#[ignore = "nightly: requires Java and Maven"]
fn nightly_kafka_applies_retention_and_compaction_from_broker_settings() {
    require_java();
    // Separate runs: the cleaner merges old segments with new ones, which keeps them from expiring.
    for (config, cause, message) in [
        (
            "log.retention.ms=4000",
            "by_retention",
            "due to log retention time",
        ),
        (
            "log.cleanup.policy=compact",
            "by_compaction",
            "cleaned log log-0",
        ),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let line = format!(
            "--system kafka --faults none --rate 100 --partitions 1 --time-limit 20 \
             --broker-config log.roll.ms=2000,{config}"
        );
        let verdict = stdout_json(&run(dir.path(), "raw", &line));
        assert_eq!(verdict["valid"], true, "{verdict:#}");
        assert!(verdict["removed"][cause].as_u64().unwrap() > 0, "{cause}");
        let logs = ["n1", "n2", "n3"].map(|node| {
            fs::read_to_string(
                dir.path()
                    .join(format!("results/latest/nodes/{node}/broker.log")),
            )
            .unwrap()
        });
        assert!(logs.concat().contains(message), "{message}");
    }
}

#[test]
fn summaries_show_unverified_records() {
    let dir = tempfile::tempdir().unwrap();
    let suite = "[[soak.run]]\nname = 'r'\nsimulate = true\nfaults = 'none'\nrate = 2\n\
        topic-config = 'retention.ms=2000,segment.ms=500'";
    fs::write(dir.path().join("s.toml"), suite).unwrap();
    let compare =
        format!("compare --simulate --faults none --rate 2 {RETENTION} --set keys=0 --set keys=5");
    for line in ["soak --config s.toml", &compare] {
        let output = plimsoll(dir.path(), &format!("{line} --runs 1 --seed 1"));
        let text = printed(&output) + &String::from_utf8_lossy(&output.stdout);
        assert!(text.contains("unverified"), "{text}");
    }
}
