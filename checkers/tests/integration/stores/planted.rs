//! Injects one anomaly into a long valid run on a separate key. The checker must report only that
//! key.

use std::collections::BTreeMap;

use plimsoll_checkers::history::{Op, OpType, Process, Value};
use plimsoll_checkers::key_value::StoreVerdict;
use plimsoll_checkers::{Anomaly, Validity};
use serde_json::{Value as Json, json};

use super::cluster::{Cluster, Load, Mode, run};
use super::recorder::{NODES, Recorder, Request};
use crate::rng::Rng;

/// An operation that overlaps no other on its key: (client, f, argument, result).
type Action = (&'static str, &'static str, Json, Json);

const LOAD: Load = Load {
    cas: true,
    local_reads: true,
    info_one_in: 25,
    steps: 500,
};

/// Inserts `actions` in order at random positions, and sets each replica's final value of the key.
fn plant(recorder: &mut Recorder, actions: &[Action], stored: [&[i64]; 3], rng: &mut Rng) {
    let is_replica = |op: &Op| op.f == "replica";
    let end = recorder.lines.iter().position(is_replica).unwrap();
    let mut positions: Vec<usize> = actions.iter().map(|_| rng.below(end + 1)).collect();
    positions.sort_unstable();
    let mut planted = Recorder::new("cas-register", "", json!({}));
    for (client, f, value, response) in actions {
        let (client, node) = client.split_once('@').unwrap_or((client, ""));
        let request = Request {
            client: client.to_owned(),
            f: f.split('-').next_back().unwrap(),
            key: "planted".to_owned(),
            node: NODES.into_iter().find(|name| *name == node).unwrap_or("n2"),
            level: match *f {
                "read" => Some("newest"),
                "local-read" => Some("local"),
                _ => None,
            },
        };
        let process = 1_000_000 + planted.lines.len() as u64;
        planted.op(process, OpType::Invoke, &request, value.clone());
        match response.as_str() {
            Some("fail") => _ = planted.op(process, OpType::Fail, &request, value.clone()),
            _ => _ = planted.op(process, OpType::Ok, &request, response.clone()),
        }
    }
    for (pair, place) in planted.lines.chunks(2).zip(positions).rev() {
        recorder.lines.splice(place..place, pair.to_vec());
    }
    for (at, op) in recorder.lines.iter_mut().enumerate() {
        op.index = at as u64;
        op.time = at as u64 * 1_000_000;
        if let (Process::Nemesis, Value::Other(value)) = (op.process, &mut op.value)
            && op.f == "replica"
        {
            let node = NODES
                .iter()
                .position(|node| value["node"] == *node)
                .unwrap();
            let texts: Vec<String> = stored[node].iter().map(i64::to_string).collect();
            if !texts.is_empty() {
                value["values"]["planted"] = json!(texts);
            }
        }
    }
}

fn run_checker(level: &str, actions: &[Action], stored: [&[i64]; 3], seed: u64) -> StoreVerdict {
    let guarantees = json!({"level": level, "keeps_acknowledged": true, "converges": true});
    let mut recorder = Recorder::new("cas-register", "small", guarantees);
    let mut rng = Rng::new(seed);
    run(&mut Cluster::new(Mode::Log), LOAD, &mut recorder, &mut rng);
    plant(&mut recorder, actions, stored, &mut rng);
    recorder.check()
}

/// Asserts that `anomaly` violates `level` and is reported only on the injected key.
fn assert_finds(anomaly: Anomaly, level: &str, actions: &[Action], stored: [&[i64]; 3]) {
    for seed in 0..25 {
        let verdict = run_checker(level, actions, stored, seed);
        assert_eq!(
            verdict.valid(),
            Validity::Invalid,
            "{anomaly}: {:?}",
            verdict.reason()
        );
        assert!(
            verdict.violations.contains(&anomaly),
            "{anomaly}: {:?}",
            verdict.violations
        );
        let violations = verdict.findings.iter().filter(|item| !item.is_permitted());
        for item in violations {
            assert_eq!(item.key, "planted", "{}", item.message);
            assert!(!item.ops.is_empty(), "{}", item.message);
        }
    }
}

fn write(client: &'static str, value: i64) -> Action {
    (client, "write", json!(value), json!(value))
}

fn read(client: &'static str, value: impl Into<Json>) -> Action {
    (client, "read", Json::Null, value.into())
}

fn local(client_at_node: &'static str, value: i64) -> Action {
    (client_at_node, "local-read", Json::Null, json!(value))
}

const A: i64 = 900_001;
const B: i64 = 900_002;
const C: i64 = 900_003;

#[test]
fn valid_injected_ops_produce_no_violation() {
    let actions = [
        write("p", A),
        read("q", A),
        write("q", B),
        local("p@n1", A),
        read("p", B),
    ];
    for seed in 0..25 {
        let verdict = run_checker("linearizable", &actions, [&[B]; 3], seed);
        assert_eq!(verdict.valid(), Validity::Valid, "{:?}", verdict.violations);
    }
}

#[test]
fn write_is_lost_if_replicas_have_only_older_values() {
    assert_finds(
        Anomaly::LostWrite,
        "eventual",
        &[write("p", A), write("q", B)],
        [&[A]; 3],
    );
    assert_finds(Anomaly::LostWrite, "eventual", &[write("p", A)], [&[]; 3]);
    let cas: Action = ("q", "cas", json!([A, C]), json!([A, C]));
    assert_finds(
        Anomaly::LostWrite,
        "eventual",
        &[write("p", A), write("q", B), cas],
        [&[C]; 3],
    );
}

#[test]
fn phantom_and_aborted_reads_are_never_permitted() {
    assert_finds(
        Anomaly::PhantomRead,
        "none",
        &[write("p", A), read("q", B)],
        [&[A]; 3],
    );
    assert_finds(
        Anomaly::PhantomRead,
        "none",
        &[write("p", A)],
        [&[A], &[A, B], &[A, B]],
    );
    let failed: Action = ("p", "write", json!(B), json!("fail"));
    assert_finds(
        Anomaly::G1a,
        "none",
        &[write("p", A), failed, local("q@n3", B)],
        [&[A]; 3],
    );
}

#[test]
fn stale_read_violates_linearizability() {
    let actions = [write("p", A), write("q", B), read("r", A)];
    assert_finds(Anomaly::StaleRead, "linearizable", &actions, [&[B]; 3]);
    assert_finds(
        Anomaly::NotLinearizable,
        "linearizable",
        &actions,
        [&[B]; 3],
    );
    let verdict = run_checker("sequential", &actions, [&[B]; 3], 1);
    assert_eq!(verdict.valid(), Validity::Valid, "{:?}", verdict.violations);
    assert!(verdict.permitted.contains(&Anomaly::StaleRead));
}

#[test]
fn replicas_that_differ_at_the_end_are_found() {
    assert_finds(
        Anomaly::Diverged,
        "none",
        &[write("p", A), write("q", B)],
        [&[B], &[B], &[A]],
    );
}

#[test]
fn finds_read_your_writes_and_monotonic_reads_violations() {
    let own = [write("p", A), write("q", B), read("q", A)];
    assert_finds(Anomaly::ReadYourWrites, "sessions", &own, [&[B]; 3]);
    let back = [write("p", A), write("q", B), read("r", B), read("r", A)];
    assert_finds(Anomaly::MonotonicReads, "sessions", &back, [&[B]; 3]);
    let again = [write("p", A), read("r", A), read("r", Json::Null)];
    assert_finds(Anomaly::MonotonicReads, "sessions", &again, [&[A]; 3]);
}

#[test]
fn finds_a_sequential_consistency_violation() {
    let actions = [
        write("p", A),
        write("q", B),
        read("r", A),
        read("r", B),
        read("s", B),
        read("s", A),
    ];
    assert_finds(Anomaly::NotSequential, "sequential", &actions, [&[B]; 3]);
}

/// Without `newest` reads, the guarantee applies to local reads, which identify their node.
#[test]
fn reordered_writes_on_a_node_violate_the_write_guarantees() {
    let guarantees = json!({"level": "sessions"});
    let check = |actions: &[Action]| {
        let mut recorder = Recorder::new("cas-register", "small", guarantees.clone());
        recorder.round(0, &[BTreeMap::new(), BTreeMap::new(), BTreeMap::new()]);
        plant(&mut recorder, actions, [&[B]; 3], &mut Rng::new(1));
        recorder.check()
    };
    let same_client = [
        write("p", A),
        write("p", B),
        local("q@n3", B),
        local("r@n3", A),
    ];
    assert_eq!(check(&same_client).violations, [Anomaly::MonotonicWrites]);
    let after_reading = [
        write("p", A),
        local("q@n1", A),
        write("q", B),
        local("r@n3", B),
        local("s@n3", A),
    ];
    assert_eq!(
        check(&after_reading).violations,
        [Anomaly::WritesFollowReads]
    );
    let elsewhere = [
        write("p", A),
        write("p", B),
        local("q@n3", B),
        local("r@n1", A),
    ];
    assert_eq!(check(&elsewhere).valid(), Validity::Valid);
}

#[test]
fn last_write_wins_loses_writes_under_clock_skew() {
    let guarantees = json!({"level": "eventual", "keeps_acknowledged": true, "converges": true});
    let load = Load { cas: false, ..LOAD };
    let mut lost = 0;
    for seed in 0..40 {
        let mut recorder = Recorder::new("cas-register", "last-write-wins", guarantees.clone());
        let mut cluster = Cluster::new(Mode::LastWriteWins);
        cluster.clock_offsets = [0, 0, 1_000];
        run(&mut cluster, load, &mut recorder, &mut Rng::new(seed));
        lost += u64::from(recorder.check().violations.contains(&Anomaly::LostWrite));
    }
    assert!(lost > 30, "{lost}");
}
