//! Replaces each string of a history with hostile text in turn, and checks every output format.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::*;
use plimsoll_console::escape::printable;

/// Contains a formula, markup, a link, delimiters, terminal escapes and a right-to-left override.
const HOSTILE: &str =
    "=1+1</script><img src=x>[x](javascript:y)|\"'\r```\u{1b}[2J\u{7}\u{9b}31m\u{202e}";

/// Adds the header fields and nemesis operations that a real run records.
fn enrich(lines: &mut Vec<Value>) {
    let header = &mut lines[0];
    header["system"] = json!("a system");
    header["clients"] = json!({"c1": {"role": "producer", "location": "a place"}});
    header["nodes"] = json!(["n1", "n2", "n3"]);
    header["settings"] = json!([["a setting", "its value"]]);
    header["environment"] = json!([["a machine", "its kernel"]]);
    header["scenario"] =
        json!({"name": "a scenario", "title": "a title", "expect": "an expectation"});
    header["replay"] = json!("plimsoll test --seed 1");
    header["started_utc"] = json!("2026-01-01T00:00:00Z");
    header["fault_kinds"] = json!(["kill"]);
    let nemesis = |f: &str, value: Value| json!({"process": "nemesis", "type": "info", "f": f, "value": value});
    let fault = |phase: &str, id: u64| {
        json!({"id": id, "phase": phase, "targets": ["n1"], "detail": "a detail", "plane": "client",
            "cuts": [["n1", "n2"]], "impaired": [["n1", "n3"]], "proof": "a proof", "reason": "a reason"})
    };
    let observed = json!({"node": "n1", "up": true, "took_ms": 5, "failed_dirs": ["a directory"],
        "controller": 1, "partitions": [{"key": "log-0", "role": "leader", "leader": 1, "leader_epoch": 3,
        "leo": 2, "hw": 2, "isr": [1, 2], "bytes": 10}]});
    let before = [
        nemesis("phase", json!({"name": "setup"})),
        nemesis("observe", observed),
        nemesis("partition", fault("installed", 1)),
        nemesis("kill", fault("skipped", 2)),
    ];
    let after = [
        nemesis("partition", fault("healed", 1)),
        nemesis(
            "settled",
            json!({"settled": false, "unsettled": ["a partition"], "two_leaders": []}),
        ),
    ];
    lines.splice(1..1, before);
    lines.extend(after);
    for (position, op) in lines.iter_mut().skip(1).enumerate() {
        op["index"] = json!(position);
        op["time"] = json!(1_000_000 * (position + 1));
        if op["type"] == "fail" || op["type"] == "info" {
            op["error"] = json!("an error");
        }
    }
}

fn strings(value: &Value, found: &mut BTreeSet<String>) {
    match value {
        Value::String(text) => drop(found.insert(text.clone())),
        Value::Array(list) => list.iter().for_each(|item| strings(item, found)),
        Value::Object(fields) => {
            for (name, value) in fields {
                found.insert(name.clone());
                strings(value, found);
            }
        }
        _ => {}
    }
}

/// Replaces every string and object key that equals `old`.
fn replaced(value: &Value, old: &str, new: &str) -> Value {
    let word = |text: &String| {
        if text == old {
            new.to_owned()
        } else {
            text.clone()
        }
    };
    match value {
        Value::String(text) => Value::String(word(text)),
        Value::Array(list) => list.iter().map(|item| replaced(item, old, new)).collect(),
        Value::Object(fields) => {
            let fields = fields.iter();
            fields
                .map(|(name, value)| (word(name), replaced(value, old, new)))
                .collect()
        }
        other => other.clone(),
    }
}

/// Returns each output by name, or the error if the history is no longer valid.
fn outputs(lines: &[Value]) -> Vec<(String, String)> {
    let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    let history: History = match formats::read(text.as_bytes()) {
        Ok(history) => history,
        Err(error) => return vec![("error".to_owned(), printable(&error.to_string()))],
    };
    let mut report = log_report(&history);
    let mut outputs = Vec::from_iter(files(&mut report));
    assert_eq!(outputs.len(), 6);
    outputs.push(("terminal".to_owned(), report.terminal(Screen::PLAIN)));
    outputs
}

/// Removes the only code block, and asserts that it does not end early.
fn without_block(text: &str) -> String {
    let (before, block) = text
        .split_once("```sh\n")
        .expect("the command that repeats the run");
    let (_, after) = block.split_once("\n```\n").expect("the block's end");
    assert!(!after.contains("```"), "a block was ended early: {text}");
    format!("{before}{after}")
}

fn assert_harmless(name: &str, text: &str, field: &str) {
    let raw = |letter: &char| letter.is_control() && !matches!(letter, '\n' | '\t');
    assert_eq!(
        text.chars().find(raw),
        None,
        "{name} with a hostile {field:?}"
    );
    assert!(
        !text.contains('\u{202e}'),
        "{name} with a hostile {field:?} changes direction"
    );
    let text = if name.ends_with(".md") {
        without_block(text)
    } else {
        text.to_owned()
    };
    let markup = [".html", ".md", ".xml"]
        .iter()
        .any(|end| name.ends_with(end));
    assert!(
        !markup || !text.contains("<img"),
        "{name} with a hostile {field:?} contains markup"
    );
    let link = name.ends_with(".md") && text.contains("[x](");
    assert!(
        !link,
        "{name} with a hostile {field:?} contains a link: {text}"
    );
    let formula =
        |line: &str| line.starts_with('=') || line.contains(",=") || line.contains(",\"=");
    let formula = name.ends_with(".csv") && text.lines().any(formula);
    assert!(
        !formula,
        "{name} with a hostile {field:?} contains a formula: {text}"
    );
}

#[test]
fn every_string_is_escaped_in_every_format() {
    let mut read = 0;
    for name in [
        "lost-write-permitted-with-acks-1",
        "vanished-read-invalid-for-an-unacked-record",
        "divergent-replicas-invalid",
    ] {
        let text = golden_text(name);
        let lines = text.lines().map(serde_json::from_str::<Value>);
        let mut lines: Vec<Value> = lines.collect::<Result<_, _>>().expect("JSON");
        enrich(&mut lines);
        let baseline = outputs(&lines);
        assert!(baseline.len() > 1, "{baseline:?}");
        let mut fields = BTreeSet::new();
        lines.iter().for_each(|line| strings(line, &mut fields));
        for field in fields {
            // A partition key must still end with its number.
            let hostile = format!("{HOSTILE}{field}");
            let lines: Vec<Value> = lines
                .iter()
                .map(|line| replaced(line, &field, &hostile))
                .collect();
            let outputs = outputs(&lines);
            read += usize::from(outputs.len() > 1);
            for (name, text) in outputs {
                assert_harmless(&name, &text, &field);
            }
        }
    }
    assert!(read > 100, "too few histories were valid: {read}");
}
