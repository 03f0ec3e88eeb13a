//! Runs the key-value workloads against an in-memory store.

use std::collections::BTreeMap;

use plimsoll_checkers::guarantees::{self, GuaranteedLevel, StoreGuarantees};
use plimsoll_checkers::history::{History, Op};
use plimsoll_engine::session::{ClientPlan, Command, Driver, Event, NodeInfo, Role, Session, Side};
use plimsoll_nemesis::schedule::Script;

use super::*;
use crate::DataType;
use crate::clients::registers::{RegisterOp, RegisterRequest, RegisterResponse};

struct Store {
    cells: BTreeMap<String, String>,
    lines: Vec<Op>,
    /// The response to every n-th write is lost.
    loses_every: usize,
    writes: usize,
}

impl Store {
    fn respond(&mut self, request: RegisterRequest) -> Reply {
        let current = self.cells.get(&request.key).cloned();
        let (version, context) = (None, None);
        let value = match request.op {
            RegisterOp::Read(_) => {
                let values = current.into_iter().collect();
                return Ok(RegisterResponse::Read {
                    values,
                    version,
                    context,
                });
            }
            RegisterOp::Cas { from, .. } if current.as_ref() != Some(&from) => {
                return Ok(RegisterResponse::Mismatch);
            }
            RegisterOp::Create { .. } | RegisterOp::Role => {
                return Ok(RegisterResponse::Written { version, context });
            }
            RegisterOp::Cas { to: value, .. } | RegisterOp::Write { value, .. } => value,
        };
        self.cells.insert(request.key, value);
        self.writes += 1;
        if self.writes.is_multiple_of(self.loses_every) {
            Err(ClientError::Indeterminate("timed out".to_owned()))
        } else {
            Ok(RegisterResponse::Written { version, context })
        }
    }
}

fn new_session(kind: DataType) -> Session<KeyValueWorkload> {
    let node = |id: i32| NodeInfo {
        name: format!("n{id}"),
        id,
        is_broker: true,
        ..NodeInfo::default()
    };
    let client = |at: usize| ClientPlan {
        name: format!("c{at}"),
        role: Role::Producer,
        side: Side::With(at % 3),
    };
    let settings = SessionSettings {
        seed: 3,
        topic: "registers".into(),
        partitions: 1,
        nodes: (1..=3).map(node).collect(),
        clients: (0..6).map(client).collect(),
        rate: 1_000.0,
        time_limit_ms: 2_000,
        setup_limit_ms: 5_000,
        settle_limit_ms: 5_000,
    };
    let config = KeyValueConfig {
        replicas: 3,
        workload: GeneratorSettings {
            kind,
            has_cas: true,
            rate: settings.rate,
            ops_per_key: 20,
        },
        reads: ReadLevel::Newest,
        request_timeout_ms: 1_000,
        store: guarantees::Store {
            guarantees: StoreGuarantees {
                level: GuaranteedLevel::Linearizable,
                fresh_reads: true,
                keeps_acknowledged: true,
                converges: true,
            },
            failure_detection_ms: Some(0),
            ..guarantees::Store::default()
        },
    };
    Session::new(
        KeyValueWorkload::new(config, &settings),
        settings,
        Script::without_faults(),
    )
}

fn run(kind: DataType, loses_every: usize) -> Vec<Op> {
    let mut session = new_session(kind);
    let mut store = Store {
        cells: BTreeMap::new(),
        lines: Vec::new(),
        loses_every,
        writes: 0,
    };
    let (mut now_ns, mut events) = (0, vec![Event::Timer]);
    loop {
        let mut commands = Vec::new();
        for event in std::mem::take(&mut events) {
            session.step(now_ns, event, &mut commands);
        }
        for command in commands {
            match command {
                Command::Send {
                    client, request, ..
                } => {
                    let result = store.respond(*request.downcast().unwrap());
                    events.push(Event::reply(client, result));
                }
                Command::Record(mut op) => {
                    (op.index, op.time) = (store.lines.len() as u64, now_ns);
                    store.lines.push(*op);
                }
                Command::Finished => return store.lines,
                Command::WakeAt(_) => {}
                other => panic!("{other:?}"),
            }
        }
        now_ns += MS / 4;
        assert!(now_ns < 60_000 * MS, "the run did not finish");
        events.push(Event::Timer);
    }
}

fn count(lines: &[Op], f: &str, kind: &str) -> usize {
    let is_match = |op: &&Op| op.f == f && format!("{:?}", op.kind).eq_ignore_ascii_case(kind);
    lines.iter().filter(is_match).count()
}

#[test]
fn register_run_records_a_valid_history_and_final_read() {
    let lines = run(DataType::Register, 10);
    assert!(count(&lines, "write", "ok") > 200 && count(&lines, "cas", "ok") > 20);
    assert!(
        count(&lines, "write", "info") > 10,
        "lost responses must be recorded as info"
    );
    assert_eq!(count(&lines, "replica", "info"), 3);
    let history = History::new(None, lines).expect("each op is well formed");
    assert!(history.ops().len() > 1_000);
}

#[test]
fn final_read_contains_every_added_element() {
    let lines = run(DataType::Set, usize::MAX);
    let added = count(&lines, "add", "ok");
    let last = lines
        .iter()
        .rfind(|op| op.f == "replica")
        .expect("a replica");
    let plimsoll_checkers::history::Value::Other(value) = &last.value else {
        panic!("{last:?}");
    };
    let sets = value["values"].as_object().expect("by key").values();
    let held = sets.map(|set| {
        let text = set[0].as_str().expect("a string");
        serde_json::from_str::<Vec<i64>>(text)
            .expect("a list")
            .len()
    });
    assert_eq!(held.sum::<usize>(), added);
}
