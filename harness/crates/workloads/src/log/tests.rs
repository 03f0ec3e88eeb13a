//! Runs the log workload against a fake cluster in virtual time.

use std::collections::BTreeMap;

use plimsoll_checkers::Anomaly;
use plimsoll_checkers::history::error_code::{OFFSET_OUT_OF_RANGE, OUT_OF_ORDER_SEQUENCE_NUMBER};
use plimsoll_checkers::history::events::{ScenarioIncomplete, Stall};
use plimsoll_checkers::history::{History, Observation, Op, OpType, Process, Value};
use plimsoll_engine::session::{
    Command, Driver, Event, FaultStep, NodeInfo, NodeReport, Placement, ReplicaReport, Session,
    plan_clients,
};
use plimsoll_kafka_client::messages::{
    Fetched, Metadata, NewTopic, PartitionMetadata, RecordFormat, Request,
};
use plimsoll_nemesis::faults::{Fault, Kill, KillMode, TargetRole, TargetSelector};
use plimsoll_nemesis::schedule::script::{Action, ClientsAction, Condition, Span, Wait, numbered};
use plimsoll_nemesis::schedule::{Script, StepSource};

use super::*;

const MS: u64 = 1_000_000;

/// An in-memory cluster with one leader for all partitions and configurable errors.
struct FakeCluster {
    logs: BTreeMap<i32, Vec<i64>>,
    /// `(n, code)`: every n-th Produce request gets this error code.
    refuse: Option<(u64, i16)>,
    /// The results of the first CreateTopics requests. Later ones succeed.
    create: Vec<Reply>,
    produced: u64,
    producer_id_requests: u64,
    settles: bool,
    /// Whether followers reject fetches.
    reads_only_leaders: bool,
    /// The number of Produce requests after which every log loses its second half.
    truncate_after: Option<u64>,
    /// If set, a fetch takes 50 ms and returns one record. This maps its offset to the next one.
    slow_reads: Option<fn(i64) -> i64>,
    sequences: Vec<(i64, i32)>,
    /// The broker that the leader names for a consumer with a rack.
    preferred_replica: Option<i32>,
    /// The error code with which followers respond to a consumer that the leader has sent there.
    follower_error: Option<i16>,
    /// How long the client library takes to close, in milliseconds. Sends take 1 ms.
    close_ms: u64,
    /// How long the response to a barrier takes, in milliseconds.
    barrier_ms: u64,
    /// The error code of every barrier.
    barrier_error: Option<i16>,
}

impl FakeCluster {
    fn healthy() -> FakeCluster {
        FakeCluster {
            logs: BTreeMap::new(),
            refuse: None,
            create: vec![],
            produced: 0,
            producer_id_requests: 0,
            settles: true,
            reads_only_leaders: false,
            truncate_after: None,
            slow_reads: None,
            sequences: vec![],
            preferred_replica: None,
            follower_error: None,
            close_ms: 5,
            barrier_ms: 1,
            barrier_error: None,
        }
    }

    fn respond_at(&mut self, node: NodeIndex, request: &Request) -> Reply {
        let Request::Fetch(read) = request else {
            return self.respond(request);
        };
        let fetched = Fetched {
            preferred_replica: if read.rack.is_some() {
                self.preferred_replica
            } else {
                None
            },
            ..Fetched::default()
        };
        match self.follower_error {
            Some(code) if node > 0 && !read.any_replica => Ok(Response::Fetched { code, fetched }),
            _ if fetched.preferred_replica.is_some() => Ok(Response::Fetched { code: 0, fetched }),
            _ => self.respond(request),
        }
    }

    fn respond(&mut self, request: &Request) -> Reply {
        self.producer_id_requests += u64::from(matches!(request, Request::InitProducerId));
        Ok(match request {
            Request::CreateTopic(_) if !self.create.is_empty() => return self.create.remove(0),
            Request::CreateTopic(_) => Response::TopicCreated {
                code: 0,
                message: String::new(),
            },
            Request::Metadata => {
                let partitions = (0..2).map(|partition| PartitionMetadata {
                    code: 0,
                    partition,
                    leader: 1,
                    leader_epoch: 1,
                    replicas: vec![1, 2, 3],
                    isr: vec![1, 2, 3],
                });
                Response::Metadata(Metadata {
                    partitions: partitions.collect(),
                    ..Metadata::default()
                })
            }
            Request::InitProducerId => Response::ProducerId {
                code: 0,
                producer_id: 9,
                producer_epoch: 0,
            },
            Request::Produce(send) => {
                if self.truncate_after == Some(self.produced) {
                    (self.logs.values_mut()).for_each(|log| log.truncate(log.len() / 2));
                }
                self.produced += 1;
                self.sequences
                    .extend(send.sequence.map(|s| (send.value, s.sequence)));
                if let Some((every, code)) = self.refuse
                    && self.produced.is_multiple_of(every)
                    && send.value > 0
                {
                    return Ok(Response::Produced { code, offset: -1 });
                }
                if let Some(code) = self.barrier_error
                    && send.value < 0
                {
                    return Ok(Response::Produced { code, offset: -1 });
                }
                let log = self.logs.entry(send.partition).or_default();
                log.push(send.value);
                Response::Produced {
                    code: 0,
                    offset: i64::try_from(log.len()).expect("small") - 1,
                }
            }
            Request::Fetch(read) if read.any_replica && self.reads_only_leaders => {
                let fetched = Fetched::default();
                Response::Fetched { code: 6, fetched }
            }
            Request::Fetch(read) if read.offset > self.log_end(read.partition) => {
                let (code, fetched) = (OFFSET_OUT_OF_RANGE, Fetched::default());
                Response::Fetched { code, fetched }
            }
            Request::ConsumerEnds(partitions, _) => {
                Response::Offsets(vec![(partitions[0], self.log_end(partitions[0]))])
            }
            Request::Fetch(read) => {
                let log = self.logs.entry(read.partition).or_default();
                let mut records: Vec<(i64, i64)> = (0..)
                    .zip(log.iter().copied())
                    .filter(|(o, _)| *o >= read.offset)
                    .collect();
                let end = i64::try_from(log.len()).expect("small");
                let (high_watermark, mut next_offset) = (end, end.max(read.offset));
                if !records.is_empty()
                    && let Some(next) = self.slow_reads
                {
                    records.truncate(1);
                    next_offset = next(read.offset);
                }
                let fetched = Fetched {
                    high_watermark,
                    log_start: 0,
                    records,
                    batches: Vec::new(),
                    next_offset,
                    is_replica_unknown: false,
                    preferred_replica: None,
                };
                Response::Fetched { code: 0, fetched }
            }
            other => panic!("unexpected request: {other:?}"),
        })
    }

    fn response_ms(&self, request: &Request) -> u64 {
        match request {
            Request::Fetch(_) if self.slow_reads.is_some() => 50,
            Request::Produce(send) if send.value < 0 => self.barrier_ms,
            _ => 1,
        }
    }

    fn log_end(&self, partition: i32) -> i64 {
        i64::try_from(self.logs.get(&partition).map_or(0, Vec::len)).expect("small")
    }

    fn report(&self, node: NodeIndex) -> NodeReport {
        let node_id = i32::try_from(node).expect("small") + 1;
        let role = if node_id == 1 { "leader" } else { "follower" };
        let isr = if self.settles { vec![1, 2, 3] } else { vec![1] };
        let partitions = (0..2).map(|partition| ReplicaReport {
            topic: "log".into(),
            partition,
            role: role.into(),
            leader: 1,
            leader_epoch: 1,
            isr: isr.clone(),
            replicas: vec![1, 2, 3],
            ..ReplicaReport::default()
        });
        NodeReport {
            node_id,
            controller_leader: Some(1),
            partitions: partitions.collect(),
            ..NodeReport::default()
        }
    }
}

fn config(retries: u32, idempotent: bool) -> LogConfig {
    LogConfig {
        topic: NewTopic {
            name: "log".into(),
            partitions: 2,
            replication_factor: 3,
            configs: Vec::new(),
            broker_racks: Vec::new(),
        },
        send: SendPolicy {
            format: RecordFormat::default(),
            mode: SendMode::Direct,
            acks: 1,
            retries,
            idempotent,
            request_timeout_ms: 1000,
        },
        topic_exists: false,
        behavior: ClientBehavior::EAGER,
        starts_settled: false,
        gets_first_id_alone: false,
        client_rack: None,
    }
}

fn new_session(config: LogConfig) -> Session<LogWorkload> {
    session_with(config, |workload| workload)
}

fn session_with(config: LogConfig, adapt: fn(LogWorkload) -> LogWorkload) -> Session<LogWorkload> {
    let leader = TargetSelector::new(TargetRole::Leader, 0);
    let kill = Fault::Kill(Kill {
        selector: leader,
        mode: KillMode::Kill,
    });
    let inject = Action::Inject {
        fault: kill,
        name: None,
        lasts: Some(Span::Millis(300)),
        is_optional: false,
    };
    let steps = numbered([Action::At(400), inject]).collect();
    let settings = settings();
    Session::new(
        adapt(LogWorkload::new(config, &settings)),
        settings,
        Script::new(StepSource::Listed(steps)),
    )
}

fn settings() -> SessionSettings {
    SessionSettings {
        seed: 1,
        topic: "log".into(),
        partitions: 2,
        nodes: (1..=3)
            .map(|id| NodeInfo {
                name: format!("n{id}"),
                id,
                is_broker: true,
                ..NodeInfo::default()
            })
            .collect(),
        clients: plan_clients(8, Placement::Mixed, 3),
        rate: 500.0,
        time_limit_ms: 2000,
        setup_limit_ms: 20_000,
        settle_limit_ms: 4000,
    }
}

/// Runs a session to completion and returns its history.
fn run(config: LogConfig, fake: &mut FakeCluster) -> Vec<Op> {
    let mut ops = Vec::new();
    drive(&mut new_session(config), fake, &mut ops);
    ops
}

fn drive(session: &mut dyn Driver, fake: &mut FakeCluster, ops: &mut Vec<Op>) {
    let finished = drive_until(60_000 * MS, session, fake, ops);
    assert!(finished, "the run does not end");
}

/// Runs a session until `end_ns` and returns whether it finished.
fn drive_until(
    end_ns: u64,
    session: &mut dyn Driver,
    fake: &mut FakeCluster,
    ops: &mut Vec<Op>,
) -> bool {
    let mut queue: BTreeMap<(u64, usize), Event> = BTreeMap::new();
    let mut sequence = 0;
    let mut put = |queue: &mut BTreeMap<(u64, usize), Event>, at: u64, event: Event| {
        sequence += 1;
        queue.insert((at, sequence), event);
    };
    put(&mut queue, 0, Event::Timer);
    for node in 0..3 {
        put(&mut queue, 50 * MS, Event::Node { node, report: None });
    }
    let mut out = Vec::new();
    while let Some(((now, _), event)) = queue.pop_first() {
        if now >= end_ns {
            return false;
        }
        let event = match event {
            Event::Node { node, .. } => {
                put(
                    &mut queue,
                    now + 100 * MS,
                    Event::Node { node, report: None },
                );
                Event::Node {
                    node,
                    report: Some(fake.report(node)),
                }
            }
            other => other,
        };
        session.step(now, event, &mut out);
        for command in out.drain(..) {
            match command {
                Command::Send {
                    client, request, ..
                } if request.is::<ClientsAction>() => {
                    let is_close = request.downcast_ref() == Some(&ClientsAction::Close);
                    let at = now + if is_close { fake.close_ms * MS } else { MS };
                    put(&mut queue, at, Event::reply(client, Ok(Response::Written)));
                }
                Command::Send {
                    client,
                    node,
                    request,
                    ..
                } => {
                    let request: &Request = request.downcast_ref().unwrap();
                    let at = now + fake.response_ms(request) * MS;
                    let result = fake.respond_at(node, request);
                    put(&mut queue, at, Event::reply(client, result));
                }
                Command::Inject { planned, view } => {
                    let Fault::Kill(kill) = &planned.fault else {
                        panic!("only kills")
                    };
                    let targets = kill.selector.resolve(&view).expect("a leader is known");
                    let step = FaultStep::Installed(plimsoll_nemesis::inject::VerifiedFault {
                        targets,
                        ..Default::default()
                    });
                    put(
                        &mut queue,
                        now + MS,
                        Event::Fault {
                            id: planned.id,
                            step,
                        },
                    );
                }
                Command::Heal { id } => {
                    let step = FaultStep::Healed {
                        report: Default::default(),
                        started: vec![("n1".to_owned(), 2)],
                    };
                    put(&mut queue, now + MS, Event::Fault { id, step });
                }
                Command::Record(mut op) => {
                    op.index = u64::try_from(ops.len()).expect("small");
                    op.time = now;
                    ops.push(*op);
                }
                Command::WakeAt(at) => put(&mut queue, at.max(now), Event::Timer),
                Command::Fail { reason, .. } => panic!("{reason}"),
                Command::StartInstances => panic!("a log has no instances"),
                Command::Finished => return true,
            }
        }
    }
    panic!("the session stalled with no pending events");
}

fn sends(ops: &[Op], kind: OpType) -> usize {
    ops.iter()
        .filter(|op| op.f == "send" && op.kind == kind)
        .count()
}

#[test]
fn healthy_run_records_a_valid_history_and_final_read() {
    let ops = run(config(0, false), &mut FakeCluster::healthy());
    assert!(sends(&ops, OpType::Ok) > 300, "{}", sends(&ops, OpType::Ok));
    assert_eq!(sends(&ops, OpType::Invoke), sends(&ops, OpType::Ok));
    let finals = ops
        .iter()
        .filter(|op| op.kind == OpType::Ok && op.reads.values().any(|read| read.is_final))
        .count();
    assert!(
        finals >= 6,
        "each replica of each partition is read: {finals}"
    );
    let barriers = ops
        .iter()
        .filter(|op| op.f == "barrier" && op.kind == OpType::Ok)
        .count();
    assert_eq!(barriers, 2);
    History::new(None, ops).expect("the journal validates");
}

/// Returns how many final reads of a slow cluster reach their barrier, and when the run ends.
fn read_slowly(next_offset: fn(i64) -> i64) -> (usize, u64) {
    let mut fake = FakeCluster {
        slow_reads: Some(next_offset),
        ..FakeCluster::healthy()
    };
    let ops = run(config(0, false), &mut fake);
    let polls = ops.iter().filter_map(|op| op.value.polled());
    let records = polls.flat_map(|poll| poll.values().flatten());
    let barriers = records.filter(|(_, value)| *value < 0).count();
    (barriers, ops.last().unwrap().time)
}

#[test]
fn a_final_read_outlasts_the_settle_limit_only_while_it_advances() {
    let limits_ns = (settings().time_limit_ms + settings().settle_limit_ms) * MS;
    let (barriers, end_ns) = read_slowly(|offset| offset + 1);
    assert_eq!(barriers, 6);
    assert!(end_ns > limits_ns);
    let (barriers, end_ns) = read_slowly(|offset| (offset + 1) % 10);
    assert_eq!(barriers, 0);
    assert!(end_ns < 2 * limits_ns);
}

#[test]
fn consumers_resume_after_a_truncation_and_the_loss_is_still_found() {
    let mut fake = FakeCluster {
        truncate_after: Some(400),
        ..FakeCluster::healthy()
    };
    let history = History::new(None, run(config(0, false), &mut fake)).unwrap();
    let findings = plimsoll_checkers::check_full(&history);
    for poll in history.operations().filter(|operation| !operation.is_ok()) {
        assert!(poll.invocation.reads.values().all(|read| read.any_replica));
    }
    assert_eq!(findings.measures.unavailable.reads.worst_ms, 0);
    assert!((200..=201).contains(&findings.measures.lost_acked));
    let has = |name| {
        findings
            .findings
            .iter()
            .any(|finding| finding.anomaly == name)
    };
    assert!(has(Anomaly::LostWrite) && has(Anomaly::VanishedRead));
}

/// Runs consumers with a rack, which must cause no finding and fail no poll.
fn read_with_rack(preferred_replica: Option<i32>, follower_error: Option<i16>) -> FollowerReads {
    let mut fake = FakeCluster {
        preferred_replica,
        follower_error,
        ..FakeCluster::healthy()
    };
    let config = LogConfig {
        client_rack: Some("west".to_owned()),
        ..config(0, false)
    };
    let history = History::new(None, run(config, &mut fake)).unwrap();
    assert!(history.operations().all(|operation| operation.is_ok()));
    assert!(plimsoll_checkers::check_full(&history).findings.is_empty());
    let counted = history
        .ops()
        .iter()
        .find_map(FollowerReads::from_op)
        .unwrap();
    assert!(counted.reads > 50, "{counted:?}");
    counted
}

#[test]
fn a_consumer_with_a_rack_reads_from_the_follower_that_the_leader_names() {
    let counted = read_with_rack(Some(3), None);
    assert_eq!(counted.from_followers, counted.reads);
}

#[test]
fn the_leader_serves_a_consumer_whose_follower_is_missing_or_behind() {
    const OFFSET_NOT_AVAILABLE: i16 = 78;
    for (preferred_replica, follower_error) in [
        (None, None),
        (Some(1), None),
        (Some(9), None),
        (Some(3), Some(OFFSET_OUT_OF_RANGE)),
        (Some(3), Some(OFFSET_NOT_AVAILABLE)),
    ] {
        let counted = read_with_rack(preferred_replica, follower_error);
        assert_eq!(counted.from_followers, 0);
    }
}

fn not_created(code: i16) -> Reply {
    let message = String::new();
    Ok(Response::TopicCreated { code, message })
}

/// Returns the error that aborts setup, if any, given these CreateTopics results.
fn setup_error(create: Vec<Reply>) -> Option<String> {
    let mut fake = FakeCluster {
        create,
        ..FakeCluster::healthy()
    };
    let (mut session, mut out) = (new_session(config(0, false)), Vec::new());
    session.step(0, Event::Timer, &mut out);
    for round in 1..50 {
        let commands = std::mem::take(&mut out);
        for command in commands {
            match command {
                Command::Fail { reason, .. } => return Some(reason),
                Command::Send {
                    client, request, ..
                } => {
                    let result = fake.respond(request.downcast_ref().unwrap());
                    session.step(round * MS, Event::reply(client, result), &mut out);
                }
                _ => {}
            }
        }
        session.step(round * 20 * MS, Event::Timer, &mut out);
    }
    None
}

#[test]
fn existing_topic_is_an_error_unless_an_earlier_attempt_may_have_created_it() {
    let reason =
        setup_error(vec![not_created(38), not_created(36)]).expect("the topic already existed");
    assert!(reason.contains("already has a topic log"), "{reason}");
    let lost = Err(ClientError::Indeterminate("timed out".to_owned()));
    assert_eq!(setup_error(vec![lost, not_created(36)]), None);
    assert_eq!(setup_error(vec![not_created(7), not_created(36)]), None);
    let unsent = Err(ClientError::Failed("refused".to_owned()));
    assert!(setup_error(vec![unsent, not_created(36)]).is_some());
}

#[test]
fn faults_and_starts_are_recorded_and_healed() {
    let ops = run(config(0, false), &mut FakeCluster::healthy());
    let kills: Vec<String> = ops
        .iter()
        .filter(|op| op.process == Process::Nemesis && op.f == "kill")
        .map(|op| match &op.value {
            Value::Other(value) => value["phase"].as_str().unwrap_or_default().to_owned(),
            other => panic!("{other:?}"),
        })
        .collect();
    assert_eq!(kills, ["installed", "healed"]);
    assert_eq!(ops.iter().filter(|op| op.f == "start").count(), 4);
}

#[test]
fn abandoned_run_completes_open_sends_as_indeterminate() {
    let interrupt_at = |at_ms: u64| {
        let mut session = new_session(config(0, false));
        let mut ops = Vec::new();
        assert!(!drive_until(
            at_ms * MS,
            &mut session,
            &mut FakeCluster::healthy(),
            &mut ops
        ));
        let open = sends(&ops, OpType::Invoke) - sends(&ops, OpType::Ok);
        (open > 0).then_some((session, ops, open, at_ms * MS))
    };
    let (mut session, mut ops, open, now_ns) = (1500..1600)
        .find_map(interrupt_at)
        .expect("a send is open at some time");
    let mut out = Vec::new();
    session.abandon(now_ns, "no socket", &mut out);
    ops.extend(out.into_iter().filter_map(|command| match command {
        Command::Record(op) => Some(*op),
        _ => None,
    }));
    let last = ops.last().expect("ops");
    assert_eq!(last.f, "harness-failed");
    assert!(format!("{:?}", last.value).contains("no socket"));
    assert_eq!(sends(&ops, OpType::Info), open);
    let polls = |kind| {
        let has_kind = |op: &&Op| op.f == "poll" && op.kind == kind;
        ops.iter().filter(has_kind).count()
    };
    let result = polls(OpType::Ok) + polls(OpType::Fail);
    assert_eq!(polls(OpType::Invoke), result);
}

#[test]
fn process_is_retired_after_an_indeterminate_operation() {
    let mut fake = FakeCluster {
        refuse: Some((5, 7)),
        ..FakeCluster::healthy()
    };
    let ops = run(config(0, false), &mut fake);
    assert!(sends(&ops, OpType::Info) > 20);
    for (position, op) in ops
        .iter()
        .enumerate()
        .filter(|(_, op)| op.kind == OpType::Info)
    {
        if op.process != Process::Nemesis {
            assert!(
                ops[position + 1..]
                    .iter()
                    .all(|later| later.process != op.process)
            );
        }
    }
}

#[test]
fn retries_are_attempts_of_one_op_under_one_sequence_number() {
    let mut fake = FakeCluster {
        refuse: Some((4, 19)),
        ..FakeCluster::healthy()
    };
    let ops = run(config(3, true), &mut fake);
    let retried = ops
        .iter()
        .filter_map(|op| op.attempts.as_ref())
        .filter(|a| a.len() > 1)
        .count();
    assert!(retried > 20, "{retried} ops were sent more than once");
    let mut by_value: BTreeMap<i64, Vec<i32>> = BTreeMap::new();
    for (value, sequence) in fake.sequences {
        by_value.entry(value).or_default().push(sequence);
    }
    assert!(
        by_value
            .values()
            .all(|all| all.iter().all(|sequence| *sequence == all[0]))
    );
}

#[test]
fn a_producer_starts_a_new_sequence_after_one_was_out_of_order() {
    let mut fake = FakeCluster {
        refuse: Some((4, OUT_OF_ORDER_SEQUENCE_NUMBER)),
        ..FakeCluster::healthy()
    };
    run(config(0, true), &mut fake);
    // Every fourth record is refused, and the next one of its producer has the first sequence number.
    let firsts = fake.sequences.iter().filter(|(_, sequence)| *sequence == 0);
    let (firsts, all) = (firsts.count(), fake.sequences.len());
    assert!(all > 60 && 5 * firsts > all, "{firsts} of {all}");
}

#[test]
fn library_receives_each_record_once_and_attempts_are_unknown() {
    let mut fake = FakeCluster {
        refuse: Some((4, 19)),
        ..FakeCluster::healthy()
    };
    let mut config = config(3, true);
    config.send.mode = SendMode::Library { may_resend: true };
    let ops = run(config, &mut fake);
    assert!(sends(&ops, OpType::Ok) > 100);
    assert!(sends(&ops, OpType::Fail) > 20);
    assert!(
        fake.sequences.is_empty(),
        "the library assigns sequence numbers"
    );
    let handed_over = u64::try_from(sends(&ops, OpType::Invoke)).expect("small");
    let barriers = 2;
    assert_eq!(fake.produced, handed_over + barriers);
    let mut ends = ops
        .iter()
        .filter(|op| op.f == "send" && op.kind != OpType::Invoke);
    assert!(ends.all(|op| op.attempts == Some(Vec::new())));
}

#[test]
fn a_cluster_that_does_not_settle_is_reported_at_the_limit() {
    let mut fake = FakeCluster {
        settles: false,
        ..FakeCluster::healthy()
    };
    let ops = run(config(0, false), &mut fake);
    let settled = ops
        .iter()
        .find(|op| op.f == "settled")
        .expect("the settle result is always recorded");
    let Value::Other(value) = &settled.value else {
        panic!("{settled:?}")
    };
    assert_eq!(value["settled"], false);
    assert_eq!(value["unsettled"].as_array().map(Vec::len), Some(2));
}

#[test]
fn same_seed_and_responses_give_the_same_history() {
    let lines = || {
        let mut bytes = Vec::new();
        let mut fake = FakeCluster {
            refuse: Some((7, 7)),
            ..FakeCluster::healthy()
        };
        for op in run(config(2, true), &mut fake) {
            op.write_json_line(&mut bytes);
        }
        bytes
    };
    assert!(lines() == lines(), "two runs with one seed differ");
}

/// The simulator depends on this property.
#[test]
fn workloads_use_no_io_or_nondeterminism() {
    const FORBIDDEN: [&str; 10] = [
        "tokio",
        "std::fs",
        "std::net",
        "std::thread",
        "std::process",
        "Instant",
        "SystemTime",
        "HashMap",
        "HashSet",
        "thread_rng",
    ];
    let sources = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    for dir in [
        "../../engine/src/session",
        "../../engine/src/session/script",
        "log",
        "key_value",
        "clients",
        "../../kafka-client/src/codec",
        "../../kafka-client/src/codec/apis",
        "../../kafka-client/src/messages",
    ] {
        for entry in std::fs::read_dir(sources.join(dir))
            .expect("sources")
            .flatten()
        {
            let path = entry.path();
            if path.is_dir() || path.ends_with("tests.rs") {
                continue;
            }
            let text = std::fs::read_to_string(&path).expect("a source");
            for word in FORBIDDEN {
                assert!(!text.contains(word), "{} mentions {word}", path.display());
            }
        }
    }
}

#[test]
fn an_existing_cluster_is_read_from_its_leaders_if_followers_cannot_be() {
    for (settles, reason) in [
        (true, "NOT_LEADER_OR_FOLLOWER"),
        (false, "it is out of sync"),
    ] {
        let mut fake = FakeCluster {
            settles,
            reads_only_leaders: true,
            ..FakeCluster::healthy()
        };
        let mut session = session_with(config(0, false), |workload| {
            workload.on_external_cluster(false)
        });
        let mut ops = Vec::new();
        drive(&mut session, &mut fake, &mut ops);
        let unread = ops.iter().filter(|op| op.f == "replica-unread");
        let reasons = Vec::from_iter(unread.map(|op| op.value.to_json()["reason"].clone()));
        assert_eq!(reasons, [reason; 4]);
        let finals = ops
            .iter()
            .filter(|op| op.kind == OpType::Ok && op.reads.iter().any(|(_, read)| read.is_final));
        let nodes = Vec::from_iter(finals.filter_map(|op| op.node.as_deref()));
        assert_eq!(nodes, ["n1"; 2]);
    }
}

#[test]
fn an_existing_cluster_gets_time_for_slow_barriers_but_not_for_refused_ones() {
    const TOPIC_AUTHORIZATION_FAILED: i16 = 29;
    let run = |mut fake: FakeCluster| {
        let mut session = session_with(config(0, false), |workload| {
            workload.on_external_cluster(false)
        });
        let mut ops = Vec::new();
        drive(&mut session, &mut fake, &mut ops);
        ops
    };
    let settle_limit_ms = settings().settle_limit_ms;
    let slow = run(FakeCluster {
        barrier_ms: 3 * settle_limit_ms,
        ..FakeCluster::healthy()
    });
    let mut reads = slow.iter().flat_map(|op| &op.reads);
    assert!(reads.any(|(_, read)| read.is_final));

    let refused = run(FakeCluster {
        barrier_error: Some(TOPIC_AUTHORIZATION_FAILED),
        ..FakeCluster::healthy()
    });
    let first_barrier = refused.iter().find(|op| op.f == "barrier").unwrap();
    let waited_ms = (refused.last().unwrap().time - first_barrier.time) / MS;
    assert!(waited_ms < 2 * settle_limit_ms, "{waited_ms}");
}

#[test]
fn a_scenario_records_that_writes_did_not_resume_without_any_fault() {
    const NOT_ENOUGH_REPLICAS: i16 = 19;
    for (refuse, expected) in [(Some((1, NOT_ENOUGH_REPLICAS)), true), (None, false)] {
        let action = Action::Wait(Wait {
            condition: Condition::Writes,
            partition: None,
            timeout: None,
            is_optional: false,
        });
        let script = Script::new(StepSource::Listed(numbered([action]).collect()));
        let settings = SessionSettings {
            rate: 10.0,
            time_limit_ms: 100_000,
            ..settings()
        };
        let workload = LogWorkload::new(config(0, false), &settings);
        let mut session = Session::new(workload, settings, script);
        let (mut fake, mut ops) = (
            FakeCluster {
                refuse,
                ..FakeCluster::healthy()
            },
            Vec::new(),
        );
        assert!(drive_until(200_000 * MS, &mut session, &mut fake, &mut ops));
        let is_unrecovered = |op: &Op| op.value.to_json()["stall"].is_string();
        assert_eq!(ops.iter().any(is_unrecovered), expected);
    }
}

/// Starts a library after 100 ms, gives it a burst of 300 records, and closes it at once.
fn run_controlled_library(close_ms: u64) -> Vec<Op> {
    let steps = numbered([
        Action::Sleep(Span::Millis(100)),
        Action::Clients(ClientsAction::Start),
        Action::Burst(300),
        Action::Clients(ClientsAction::Close),
    ]);
    let mut config = config(0, false);
    config.send.mode = SendMode::Library { may_resend: false };
    let settings = SessionSettings {
        time_limit_ms: 30_000,
        ..settings()
    };
    let workload = LogWorkload::new(config, &settings);
    let script = Script::new(StepSource::Listed(steps.collect()));
    let mut fake = FakeCluster {
        close_ms,
        ..FakeCluster::healthy()
    };
    let mut ops = Vec::new();
    drive(
        &mut Session::new(workload, settings, script),
        &mut fake,
        &mut ops,
    );
    ops
}

fn stall(ops: &[Op]) -> Option<Stall> {
    ops.iter().find_map(ScenarioIncomplete::from_op)?.stall
}

#[test]
fn a_library_sends_only_between_its_start_and_its_close_and_gets_a_burst_at_once() {
    let ops = run_controlled_library(5);
    let first = ops.iter().find(|op| op.f == "send").unwrap();
    assert!(first.time >= 100 * MS);
    let close = ops.iter().position(|op| op.f == "close").unwrap();
    let (before, after) = ops.split_at(close);
    assert!(sends(before, OpType::Invoke) >= sends(before, OpType::Ok) + 300);
    assert_eq!(sends(after, OpType::Invoke), 0);
    assert_eq!(sends(&ops, OpType::Ok), sends(&ops, OpType::Invoke));
    assert_eq!(stall(&ops), None);
    History::new(None, ops).expect("the journal validates");
}

#[test]
fn a_close_that_leaves_sends_open_or_never_returns_is_a_stall_of_the_producer() {
    for (close_ms, result) in [(0, OpType::Ok), (3_600_000, OpType::Info)] {
        let ops = run_controlled_library(close_ms);
        let close = ops.iter().rfind(|op| op.f == "close").unwrap();
        assert_eq!((close.kind, stall(&ops)), (result, Some(Stall::Producer)));
        assert!(ops.iter().any(|op| op.f == "barrier"));
        History::new(None, ops).expect("the journal validates");
    }
}

#[test]
fn one_producer_can_get_its_id_before_the_others_ask() {
    for (gets_first_id_alone, at_once) in [(false, 4), (true, 1)] {
        let requests_until = |ms: u64| {
            let config = LogConfig {
                gets_first_id_alone,
                ..config(3, true)
            };
            let (mut session, mut fake) = (new_session(config), FakeCluster::healthy());
            drive_until(ms * MS, &mut session, &mut fake, &mut Vec::new());
            fake.producer_id_requests
        };
        let first = (0..1000).map(requests_until).find(|count| *count > 0);
        assert_eq!(first, Some(at_once));
        assert_eq!(requests_until(1500), 4);
    }
}
