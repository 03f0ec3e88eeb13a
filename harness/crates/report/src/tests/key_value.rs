//! Tests the reports of a key-value store during a network partition.

use plimsoll_checkers::key_value::{StoreOptions, check_store};
use serde_json::{Value, json};

use super::script::Script;
use super::*;

/// Two clients write and read one key every 100 ms. During a partition, the client at n1 gets
/// errors for its writes and stale values for its reads. The last write has the value 60.
pub(super) fn script(is_durable: bool, final_value: &str) -> Script {
    let fault = |phase| {
        json!({"id": 1, "phase": phase, "targets": ["n1"],
            "cuts": [["n1", "n2"], ["n2", "n1"], ["n1", "n3"], ["n3", "n1"]]})
    };
    let mut script = Script::new()
        .nemesis(0, "phase", json!({"name": "faults"}))
        .nemesis(1000, "partition", fault("installed"))
        .nemesis(2000, "partition", fault("healed"));
    script.header = json!({"plimsoll": 1, "model": "cas-register", "system": "built-in broker",
        "setup": {"is_built_in_broker": true},

        "clients": {"c1": {"location": "n1"}, "c2": {"location": "n2"}}, "nodes": ["n1", "n2", "n3"],
        "store": {"mode": "raft", "guarantees": {"level": "none", "keeps_acknowledged": is_durable}}});
    for (tick, client) in (0..30).flat_map(|tick| [(tick, 1), (tick, 2)]) {
        let (at, value) = (tick * 100 + client * 10, tick * 2 + client);
        let is_isolated = client == 1 && (10..20).contains(&tick);
        let (outcome, read) = if is_isolated {
            ("fail", 20)
        } else {
            ("ok", value)
        };
        let op = |kind, f, value: Option<u64>| {
            json!({"process": client, "client": format!("c{client}"), "type": kind, "f": f,
                "key": "k7", "value": value, "level": (f == "read").then_some("local")})
        };
        script = script
            .op(at + 1, op("invoke", "write", Some(value)))
            .op(at + 4, op(outcome, "write", Some(value)))
            .op(at + 5, op("invoke", "read", None))
            .op(at + 7, op("ok", "read", Some(read)));
    }
    for node in ["n1", "n2", "n3"] {
        let replica = json!({"node": node, "round": 0, "values": {"k7": [final_value]}});
        script = script.nemesis(3500, "replica", replica);
    }
    script
}

fn store_report(history: &History, strict: bool) -> RunReport<'_> {
    let options = StoreOptions {
        strict,
        ..StoreOptions::default()
    };
    report(
        history,
        check_store(history, &Timeline::new(history), &options).unwrap(),
    )
}

#[test]
fn partition_terminal() {
    let history = script(true, "60").history();
    insta::assert_snapshot!(store_report(&history, false).terminal(Screen::PLAIN));
}

#[test]
fn availability_is_claimed_only_if_the_partition_could_refute_it() {
    let parts = [
        "100.0 % of reads on the minority side",
        " 0.0 % of writes on the minority side",
        "Not tested",
        "n/a",
    ];
    for (timer, ms, expected) in [
        ("deadline_ms", 500, [true, true, false, false]),
        ("failure_detection_ms", 500, [false, true, true, false]),
        ("deadline_ms", 1500, [false, false, true, true]),
    ] {
        let mut script = script(true, "60");
        script.header["store"][timer] = json!(ms);
        let text = unwrapped(&store_report(&script.history(), false));
        assert_eq!(parts.map(|part| text.contains(part)), expected, "{text}");
    }
}

#[test]
fn guarantees_determine_the_status_and_component_of_a_loss() {
    for (is_durable, strict, headline, component) in [
        (
            true,
            false,
            "acknowledged writes were lost. Mode raft with local reads violated its guarantees.",
            "broker",
        ),
        (false, false, "LOSS, PERMITTED", "configuration"),
        (
            false,
            true,
            "failed --strict because of its configuration",
            "configuration",
        ),
    ] {
        let history = script(is_durable, "20").history();
        let [text, _, page] = readable_formats(&store_report(&history, strict));
        assert_contains(
            &text,
            &[
                headline,
                "30 of 50 acknowledged writes were lost, including 29",
            ],
        );
        assert_eq!(text.contains("Violation: 30"), is_durable || strict);
        assert_contains(
            &page,
            &["write of 60 to k7", &format!("Component: {component}.")],
        );
    }
}

#[test]
fn writes_every_format() {
    let files = files(&mut store_report(&script(true, "60").history(), false));
    let json: Value = serde_json::from_str(&files["verdict.json"]).unwrap();
    assert_eq!(json["run"], ".");
    assert_eq!(json["windows"][1]["sides"][1]["writes"]["yield"], 0.0);
    assert_contains(
        &files["report.html"],
        &[
            "Majority writes/s",
            "Minority reads/s: 21 ok, 9 stale in total",
            "partition n1 (1.0 s)",
        ],
    );
    assert!(!files["report.html"].contains("http"));
    assert_contains(&files["report.md"], &["### Did not hold"]);
    assert_contains(&files["junit.xml"], &["no lost-write"]);
    assert_contains(&files["findings.csv"], &["\nstale-read,k7,"]);
}

#[test]
fn mode_name_is_escaped() {
    let mut script = script(true, "60");
    script.header["store"]["mode"] = json!("<img src=x>\u{1b}[2J");
    let history = script.history();
    let report = store_report(&history, false);
    assert!(!report.html().contains("<img"));
    assert!(!(unwrapped(&report) + &report.json()).contains('\u{1b}'));
}
