//! Builds pipeline histories for unit tests. Events are 100 ms apart.

use plimsoll_checkers_core::coverage::{add_run_coverage, discard_findings_if_harness_failed};
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::guarantees::{PermittedAnomaly, Scope};
use plimsoll_checkers_core::history::error_code::{INVALID_TXN_STATE, TOPIC_AUTHORIZATION_FAILED};
use plimsoll_checkers_core::history::pipeline::{
    CommittedOffsets, Consuming, Drain, FEEDER, FINAL_READER, Observation, Offsets, PartitionRead,
};
use plimsoll_checkers_core::history::request_log::{Api, Fields, Request, RequestLog, Response};
use plimsoll_checkers_core::history::{Header, History, Op, OpType, Process, SendMop, Value};
use plimsoll_checkers_core::timeline::Timeline;
use plimsoll_checkers_core::verdict::ModelVerdict;
use serde_json::{Value as Json, json};

const STEP_NS: u64 = 100_000_000;

/// A run with the partitions `input-0` and `output-0`, two keys and two instances.
pub(super) struct TestRun {
    pub header: Header,
    pub ops: Vec<Op>,
    pub input_end: i64,
    /// The instance that takes the next steps of a script.
    instance: &'static str,
}

impl TestRun {
    /// Starts a run in which id 0 is a probe.
    pub fn new(workload: &str, settings: Json) -> Self {
        let header = json!({
            "plimsoll": 1, "model": "pipeline", workload: settings,
            "pipeline": {"workload": workload, "input": "input", "output": "output", "keys": 2},
            "topics": {"input-0": {}, "output-0": {}}, "instances": ["app-1", "app-2"],
        });
        let mut run = Self {
            header: serde_json::from_value(header).unwrap(),
            ops: Vec::new(),
            input_end: 0,
            instance: "app-1",
        };
        run.push(Consuming { first_id: 1 }.to_op());
        run
    }

    pub fn push(&mut self, mut op: Op) -> &mut Self {
        op.index = self.ops.len() as u64;
        op.time = op.index * STEP_NS;
        self.ops.push(op);
        self
    }

    /// Records a successful operation.
    pub fn ok(&mut self, client: &str, f: &str, input: Value, output: Value) -> &mut Self {
        let process = Process::Client(self.ops.len() as u64);
        for (kind, value) in [(OpType::Invoke, input), (OpType::Ok, output)] {
            let client = Some(client.to_owned());
            self.push(Op {
                client,
                ..Op::new(process, kind, f, value)
            });
        }
        self
    }

    /// Appends `ids` to the input in one send.
    pub fn feed(&mut self, ids: &[i64]) -> &mut Self {
        let [input, output] = [false, true].map(|is_acked| {
            let records = ids
                .iter()
                .zip(self.input_end..)
                .map(|(&value, offset)| SendMop {
                    key: "input-0".to_owned(),
                    offset: is_acked.then_some(offset),
                    value,
                });
            Value::Send(records.collect())
        });
        self.input_end += ids.len() as i64;
        self.ok(FEEDER, "send", input, output)
    }

    pub fn commit(&mut self, offset: i64) -> &mut Self {
        let offsets = Offsets::from([("input-0".to_owned(), offset)]);
        self.push(
            CommittedOffsets {
                offsets,
                ..Default::default()
            }
            .to_op(),
        )
    }

    pub fn fault(&mut self, name: &str, target: &str) -> &mut Self {
        let id = self.ops.len();
        for phase in ["installed", "healed"] {
            let value = json!({"id": id, "phase": phase, "targets": [target]});
            self.push(Op::new(Process::Nemesis, OpType::Info, name, value.into()));
        }
        self
    }

    /// Records a fault that returns `error` to `client` for the partition with this number, and its heal.
    pub fn reject(&mut self, client: Option<&str>, error: &str, partition: i32) -> &mut Self {
        let id = self.ops.len();
        let rejection = json!({"client": client, "error": error, "partitions": [partition]});
        for value in [
            json!({"id": id, "phase": "installed", "targets": ["app-1"]}),
            json!({"id": id, "phase": "healed", "targets": ["app-1"], "rejections": [rejection]}),
        ] {
            self.push(Op::new(
                Process::Nemesis,
                OpType::Info,
                "reject-request",
                value.into(),
            ));
        }
        self
    }

    /// Records that the input has this leader epoch.
    pub fn epoch(&mut self, epoch: i64) -> &mut Self {
        let replica = json!({"key": "input-0", "role": "leader", "leader": 1, "leader_epoch": epoch, "isr": [1]});
        let poll = json!({"node": "n1", "partitions": [replica]}).into();
        self.push(Op::new(Process::Nemesis, OpType::Info, "observe", poll))
    }

    /// Kills a broker, under settings that then permit the loss of committed records.
    pub fn permit_broker_loss(&mut self) -> &mut Self {
        self.header.guarantees.strict = false;
        self.header.guarantees.permitted.push(PermittedAnomaly {
            anomaly: Anomaly::VanishedRead.to_owned(),
            scope: Scope::Any,
            reason: "unclean election".to_owned(),
        });
        self.fault("kill", "n1")
    }

    /// Records the steps of `app-1` in `script`, such as `fetch 1 2; send 1; commit 1; kill`. The numbers
    /// are ids, which are one more than their offsets.
    pub fn play(&mut self, script: &str) -> &mut Self {
        for step in script.split(';').filter(|step| !step.trim().is_empty()) {
            let mut words = step.split_whitespace();
            let verb = words.next().unwrap();
            self.step(verb, words.map(|word| word.parse().unwrap()).collect());
        }
        self
    }

    /// Like [`Self::play`], for `app-2`. It can start and send requests.
    pub fn play_second(&mut self, script: &str) -> &mut Self {
        self.instance = "app-2";
        self.play(script);
        self.instance = "app-1";
        self
    }

    /// Records one request for several partitions. Each has the number that `verb` takes in a script.
    pub fn request_for(&mut self, verb: &str, partitions: &[(&str, i64)]) -> &mut Self {
        let entries = partitions.iter().map(|&(partition, number)| Request {
            partition: Some(partition.to_owned()),
            ..request(verb, vec![number])
        });
        self.log(entries.collect())
    }

    /// Records that the instance sends a request with these entries now.
    fn log(&mut self, mut requests: Vec<Request>) -> &mut Self {
        let id = self.ops.len() as u64;
        for entry in &mut requests {
            entry.id = id;
            entry.client = self.instance.to_owned();
            entry.sent_ns = id * STEP_NS;
            entry.ended_ns = entry.sent_ns + 1;
        }
        let has_gaps = requests.iter().any(|entry| entry.is_unreadable);
        self.push(RequestLog { has_gaps, requests }.to_op())
    }

    fn step(&mut self, verb: &str, ids: Vec<i64>) {
        let event =
            |name: &str, value: Json| Op::new(Process::Nemesis, OpType::Info, name, value.into());
        match verb {
            "start" => {
                _ = self.push(event(
                    "instance-start",
                    json!({"instance": self.instance, "incarnation": 1}),
                ))
            }
            "kill" => {
                let exit = json!({"instance": "app-1", "status": "signal: 9", "signal": 9, "expected": true});
                self.push(event("instance-exit", exit))
                    .fault("kill", "app-1");
            }
            "crash" => {
                let exit = json!({"instance": "app-1", "status": "exit status: 1", "code": 1, "expected": false});
                self.push(event("instance-exit", exit));
            }
            // The number says how many steps ago it got SIGTERM.
            "exit" => {
                let shutdown_ms = ids[0].unsigned_abs() * STEP_NS / 1_000_000;
                let exit =
                    json!({"instance": "app-1", "expected": true, "shutdown_ms": shutdown_ms});
                self.push(event("instance-exit", exit));
            }
            "pause" => _ = self.fault("pause", "app-1"),
            "failover" => _ = self.fault("kill", "n1"),
            "outage" => _ = self.play("down; up"),
            "down" | "up" => {
                let phase = if verb == "down" {
                    "installed"
                } else {
                    "healed"
                };
                let value = json!({"id": 0, "phase": phase, "targets": ["app-1"], "impaired": [["app-1", "db:5432"]]});
                self.push(event("dependency-refuses", value));
            }
            _ => _ = self.log(vec![request(verb, ids)]),
        }
    }

    pub fn drain(&mut self, drained: bool) -> &mut Self {
        let end = Offsets::from([("input-0".to_owned(), self.input_end)]);
        self.push(
            Drain {
                drained,
                end,
                ..Default::default()
            }
            .to_op(),
        )
    }

    /// Records a final read that returns `ids` from offset 0.
    pub fn read(&mut self, partition: &str, ids: &[i64]) -> &mut Self {
        let (key, hw) = (partition.to_owned(), ids.len() as i64);
        let records = [(key.clone(), (0..).zip(ids.iter().copied()).collect())];
        self.ok(
            FINAL_READER,
            "poll",
            Value::Poll(None),
            Value::Poll(Some(records.into_iter().collect())),
        );
        self.push(
            PartitionRead {
                key,
                hw,
                lso: hw,
                ..Default::default()
            }
            .to_op(),
        )
    }

    /// Records a successful drain and both final reads.
    pub fn finish(&mut self, input: &[i64], output: &[i64]) -> &mut Self {
        self.drain(true)
            .read("input-0", input)
            .read("output-0", output)
    }

    pub fn check(&self) -> ModelVerdict {
        let history = History::new(Some(self.header.clone()), self.ops.clone()).unwrap();
        let timeline = Timeline::new(&history);
        let mut verdict = crate::check(&history, &timeline).unwrap();
        discard_findings_if_harness_failed(&mut verdict, &history);
        add_run_coverage(&mut verdict, &history, &timeline);
        verdict
    }
}

fn request(verb: &str, ids: Vec<i64>) -> Request {
    let (first, last) = (
        ids.first().copied().unwrap_or(0),
        ids.last().copied().unwrap_or(0),
    );
    let forwarded = |api, usual: &str| Request {
        api,
        partition: Some(
            if verb.contains("forward") {
                "stage-0"
            } else {
                usual
            }
            .to_owned(),
        ),
        is_forwarded: true,
        ..Request::default()
    };
    let send = |acks| Request {
        fields: Fields {
            acks: Some(acks),
            values: ids.clone(),
            ..Fields::default()
        },
        ..forwarded(Api::Produce, "output-0")
    };
    let discarded = Request {
        is_forwarded: false,
        ..send(-1)
    };
    let mut commit = forwarded(Api::OffsetCommit, "input-0");
    commit.fields.offset = Some(last);
    // The second number is the generation of the group.
    let mut offsets = forwarded(Api::TxnOffsetCommit, "input-0");
    offsets.fields.offset = Some(first);
    offsets.fields.generation = Some(ids.get(1).map_or(-1, |number| *number as i32));
    let mut end = forwarded(Api::EndTxn, "input-0");
    end.fields.is_commit = Some(verb != "abort-txn");
    let mut join = forwarded(Api::JoinGroup, "input-0");
    join.fields.session_timeout_ms = Some(1_500);
    join.fields.rebalance_timeout_ms = Some(2_000);
    let mut joined = Response::default();
    joined.fields.generation = ids.first().map(|number| *number as i32);
    let mut lookup = forwarded(Api::ListOffsets, "input-0");
    lookup.fields.timestamp = Some(first);
    let mut idempotent = send(-1);
    idempotent.fields.producer = Some((1, 0));
    idempotent.fields.sequence = Some(first as i32);
    let ok = Response::default();
    let mut records = Response::default();
    (records.fields.offset, records.fields.end_offset) = (Some(first - 1), Some(last));
    let rejection = Response {
        error: Some(TOPIC_AUTHORIZATION_FAILED),
        ..Response::default()
    };
    let too_late = Response {
        error: Some(INVALID_TXN_STATE),
        ..Response::default()
    };
    let unreadable = Request {
        is_unreadable: true,
        ..send(-1)
    };
    // The broker's response, and the one that the application received.
    let (request, response, received) = match verb {
        "fetch" | "fetch-forwarded" => (
            forwarded(Api::Fetch, "input-0"),
            Some(&records),
            Some(&records),
        ),
        "fetch-committed" => {
            let mut fetch = forwarded(Api::Fetch, "input-0");
            fetch.fields.is_read_committed = true;
            (fetch, Some(&records), Some(&records))
        }
        "send" | "forward" => (send(-1), Some(&ok), Some(&ok)),
        "send-weak" => (send(1), Some(&ok), Some(&ok)),
        "send-unanswered" => (send(-1), Some(&ok), None),
        "reset" | "forward-reset" => (discarded, None, None),
        "cancel" => (send(-1), None, None),
        "reject" | "forward-rejected" => (discarded, None, Some(&rejection)),
        "commit" => (commit, Some(&ok), Some(&ok)),
        // The first number is the generation of the group.
        "commit-in" => {
            commit.fields.generation = Some(first as i32);
            (commit, Some(&ok), Some(&ok))
        }
        "commit-unanswered" => (commit, None, None),
        "commit-withheld" => (commit, Some(&ok), None),
        "commit-refused" => (commit, Some(&rejection), Some(&rejection)),
        "offsets" => (offsets, Some(&ok), Some(&ok)),
        "commit-txn" | "abort-txn" => (end, Some(&ok), Some(&ok)),
        "commit-expired-txn" => (end, Some(&too_late), Some(&too_late)),
        "idempotent" => (idempotent, Some(&ok), Some(&ok)),
        // It has the sequence number of the input before it.
        "idempotent-reused" => {
            idempotent.fields.sequence = Some(first as i32 - 1);
            (idempotent, Some(&ok), Some(&ok))
        }
        "idempotent-unanswered" => (idempotent, Some(&ok), None),
        "lookup" => (lookup, Some(&ok), Some(&ok)),
        "join" => (join, Some(&joined), Some(&joined)),
        "heartbeat" => (forwarded(Api::Heartbeat, "input-0"), Some(&ok), Some(&ok)),
        "leave" => (forwarded(Api::LeaveGroup, "input-0"), Some(&ok), Some(&ok)),
        "unreadable" => (unreadable, None, None),
        _ => panic!("unknown step {verb}"),
    };
    Request {
        response: response.cloned(),
        received: received.cloned(),
        ..request
    }
}
