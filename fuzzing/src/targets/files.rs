//! Configuration files, result files and subprocess output.

use std::path::Path;
use std::str::from_utf8;

use plimsoll_clusters::parse_docker_inspect;
use plimsoll_engine::disk_evidence::DiskEvidence;
use plimsoll_engine::run_dir::parse_manifest;
use plimsoll_engine::session::NodeReport;
use plimsoll_soak::fuzzing::{parse_corpus, parse_soak_log, parse_suite};
use plimsoll_spec::scenario::Scenario;
use plimsoll_systems::Description;
use plimsoll_workloads::clients::library::parse_line;

use crate::{HeapLimit, Target};

/// TOML needs a higher limit, because the parser keeps a source span for each value.
const TOML: HeapLimit = HeapLimit {
    fixed: 1 << 20,
    per_byte: 1 << 10,
};

/// A system description.
pub const SYSTEM: Target = Target {
    name: "systems",
    seeds: || files("systems"),
    read: |input| drop(from_utf8(input).map(|text| Description::parse("system", text))),
    heap: TOML,
};

/// A scenario file.
pub const SCENARIO: Target = Target {
    name: "scenarios",
    seeds: || files("harness/scenarios"),
    read: |input| drop(from_utf8(input).map(|text| Scenario::parse("scenario", text))),
    heap: TOML,
};

/// A config file with a suite.
pub const SUITE: Target = Target {
    name: "suites",
    seeds: || {
        let suite = r#"
[soak]
title = "t"
time-limit = "20s"
canary-every = 50
[[soak.run]]
name = "a"
weight = 3
acks = [1, "all"]
faults = [["kill"], ["kill", "pause"]]
topic-config = { segment.ms = 500 }
[[soak.canary]]
bug = "ack-all-on-local-append"
anomalies = "lost-write"
runs = 3
"#;
        vec![suite.as_bytes().to_vec()]
    },
    read: parse_suite,
    // Lists expand to as many as 2,000 configurations, and each can hold several copies of the input.
    heap: HeapLimit {
        per_byte: 8 << 10,
        ..TOML
    },
};

/// A result file of a run or campaign. The first byte selects the file type.
pub const RESULT_FILES: Target = Target {
    name: "result-files",
    seeds: || {
        let texts = [
            r#"{"nth":1,"run":1,"configuration":"a","seed":7,"result":"passed","valid":true,"attempted":1,"acked":1,"lost_acked":0,"faults":1,"unavailable_ms":0,"wall_ms":1,"run_rss_kib":1,"soak_rss_kib":1,"disk_bytes":1,"at_ms":1,"started_utc":"","replay":""}"#,
            r#"{"":[{"situations":["failover"],"plan":{"profile":"power","settings":["rate=100"],"parts":[{"label":"a","needs":[],"steps":[{"sleep":1}]}]}}]}"#,
            r#"{"nodes":{"n1":{"partitions":{"log-0":[[0,17,3]]},"n2":{"unreadable":["x"]}}}}"#,
            r#"{"file":"nodes/n1/broker.log","bytes":10,"crc32c":[7]}"#,
        ];
        with_selectors(&texts)
    },
    read: |input| parse_selected(&FILES, input),
    heap: HeapLimit::DEFAULT,
};

const FILES: [fn(&[u8]); 4] = [
    parse_soak_log,
    parse_corpus,
    |text| drop(serde_json::from_slice::<DiskEvidence>(text)),
    parse_sealed_manifest,
];

/// Adds the checksum line that ends a run manifest, so that the input reaches the parser.
fn parse_sealed_manifest(text: &[u8]) {
    let seal = format!("{{\"crc32c\":{}}}\n", crc32c::crc32c(text));
    drop(parse_manifest(&[text, seal.as_bytes()].concat()));
}

/// Output of an `exec:` producer, an admin port or Docker. The first byte selects the source.
pub const PROCESSES: Target = Target {
    name: "processes",
    seeds: || {
        let texts = [
            r#"{"id":7,"error":"NOT_ENOUGH_REPLICAS","code":19,"certain":false}"#,
            r#"{"node_id":1,"controller_leader":2,"partitions":[]}"#,
            r#"[{"Id":"a","Name":"/n1","State":{"Running":true,"Pid":7,"Status":"running"},"NetworkSettings":{"Networks":{"x":{"IPAddress":"10.0.0.2"}}},"Config":{"Labels":{"plimsoll.node-id":"1"}}}]"#,
        ];
        [
            with_selectors(&texts),
            with_selectors(&[r#"{"id":7,"ok":{"offset":42}}"#]),
        ]
        .concat()
    },
    read: |input| parse_selected(&OUTPUTS, input),
    heap: HeapLimit::DEFAULT,
};

const OUTPUTS: [fn(&[u8]); 3] = [
    |text| drop(from_utf8(text).map(|line| parse_line(line, true))),
    |text| drop(serde_json::from_slice::<NodeReport>(text)),
    |text| drop(parse_docker_inspect(text)),
];

fn parse_selected(parsers: &[fn(&[u8])], input: &[u8]) {
    if let Some((selector, text)) = input.split_first() {
        parsers[usize::from(*selector) % parsers.len()](text);
    }
}

fn with_selectors(texts: &[&str]) -> Vec<Vec<u8>> {
    let texts = (0..).zip(texts);
    texts
        .map(|(selector, text)| [&[selector], text.as_bytes(), b"\n"].concat())
        .collect()
}

/// Returns the files in a repository directory, without their comments.
fn files(dir: &str) -> Vec<Vec<u8>> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(dir);
    let entries = std::fs::read_dir(dir).expect("the directory is part of the repository");
    let mut paths: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    paths.sort();
    let texts = paths.iter().flat_map(std::fs::read_to_string);
    let without_comments = texts.map(|text| {
        let lines = text.lines().filter(|line| !line.starts_with('#'));
        lines.flat_map(|line| [line, "\n"]).collect::<String>()
    });
    without_comments.map(String::into_bytes).collect()
}
