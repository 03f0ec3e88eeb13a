//! A history with arbitrary field values produces a verdict or an error, never a panic.

use plimsoll_checkers::key_value::{StoreOptions, check_store};
use plimsoll_checkers::{Timeline, formats};
use serde_json::{Value as Json, json};

use super::cluster::{Cluster, Load, Mode, run};
use super::recorder::{Recorder, Request};
use crate::rng::Rng;
use crate::sample_size::cases;

/// Collects the JSON pointer of every nested value.
fn paths(value: &Json, path: &str, found: &mut Vec<String>) {
    found.push(path.to_owned());
    match value {
        Json::Array(list) => {
            for (at, item) in list.iter().enumerate() {
                paths(item, &format!("{path}/{at}"), found);
            }
        }
        Json::Object(fields) => {
            for (name, item) in fields {
                paths(item, &format!("{path}/{name}"), found);
            }
        }
        _ => {}
    }
}

fn corrupt(lines: &mut [Json], rng: &mut Rng) {
    let odd = [
        Json::Null,
        json!(-1),
        json!(0),
        json!(1),
        json!(i64::MAX),
        json!(i64::MIN),
        json!(u64::MAX),
        json!(1e300),
        json!(""),
        json!("n1"),
        json!("local"),
        json!([]),
        json!([1, 2]),
        json!(["[1,", "null", "1"]),
        json!({}),
        json!({"k0": ["1"]}),
    ];
    let line = rng.below(lines.len());
    let mut found = Vec::new();
    paths(&lines[line], "", &mut found);
    let path = &found[rng.below(found.len())];
    if let Some(place) = lines[line].pointer_mut(path).filter(|_| !path.is_empty()) {
        *place = odd[rng.below(odd.len())].clone();
    }
}

fn lines(recorder: &Recorder) -> Vec<Json> {
    let history = recorder.history();
    let header = serde_json::to_value(history.header()).unwrap();
    let ops = history
        .ops()
        .iter()
        .map(|op| serde_json::to_value(op).unwrap());
    [header].into_iter().chain(ops).collect()
}

fn registers(seed: u64) -> Vec<Json> {
    let mut recorder = Recorder::new("cas-register", "small", json!({"level": "linearizable"}));
    let load = Load {
        cas: true,
        local_reads: true,
        info_one_in: 10,
        steps: 150,
    };
    let mode = [Mode::Log, Mode::AsyncPrimary, Mode::Siblings][seed as usize % 3];
    run(
        &mut Cluster::new(mode),
        load,
        &mut recorder,
        &mut Rng::new(seed),
    );
    lines(&recorder)
}

fn adds(model: &str) -> Vec<Json> {
    let mut recorder = Recorder::new(model, "small", json!({"level": "linearizable"}));
    for at in 1..20_i64 {
        let request = |f| Request {
            client: format!("c{}", at % 5),
            f,
            key: "k0".to_owned(),
            node: "n1",
            level: None,
        };
        recorder.ok_op(at as u64, &request("add"), json!(at), json!(at));
        let observed = match model {
            "counter" => json!(at * (at + 1) / 2),
            _ => json!((1..=at).collect::<Vec<_>>()),
        };
        recorder.ok_op(at as u64, &request("read"), Json::Null, observed);
    }
    recorder.isolate_n1("installed");
    recorder.round(0, &[const { std::collections::BTreeMap::new() }; 3]);
    lines(&recorder)
}

#[test]
fn corrupted_fields_never_cause_a_panic() {
    let mut rng = Rng::new(5);
    let (mut checked, mut refused) = (0_u64, 0_u64);
    for case in 0..cases(500) {
        let mut lines = match case % 3 {
            0 => registers(case / 3 % 12),
            1 => adds("set-full"),
            _ => adds("counter"),
        };
        for _ in 0..=rng.below(3) {
            corrupt(&mut lines, &mut rng);
        }
        let text: Vec<String> = lines.iter().map(Json::to_string).collect();
        let Ok(history) = formats::read(text.join("\n").as_bytes()) else {
            continue;
        };
        match check_store(&history, &Timeline::new(&history), &StoreOptions::default()) {
            Ok(verdict) => {
                serde_json::to_string(&verdict).unwrap();
                checked += 1;
            }
            Err(error) => {
                assert!(!error.reason.is_empty());
                refused += 1;
            }
        }
    }
    assert!(
        checked > cases(84) && refused > cases(9),
        "{checked} {refused}"
    );
}
