//! Tests of administrative requests against a combined broker and controller.

use std::collections::BTreeSet;

use super::*;
use crate::core::bugs::Bugs;
use crate::core::config::{GROUP_LOG_BYTES, Timers, TopicDefaults};
use crate::core::io::LogId;
use crate::core::messages::ClientResponse;
use crate::core::messages::client::{CreateTopicsRequest, NewTopic, ProduceRequest};
use crate::core::messages::configs::{
    AlterConfigsRequest, ConfigChange, ConfigSource, DescribeConfigsRequest, Resource, TOPIC,
};
use crate::core::messages::delete_topics::{DeleteTopicsRequest, TopicToDelete};
use crate::core::messages::elect_leaders::{ElectLeadersRequest, Election};
use crate::core::messages::fetch::{FetchPartition, FetchRequest};
use crate::core::messages::peer::Registration;
use crate::core::metadata::Mode;
use crate::record::batch::BatchBuilder;

/// A node with a fake disk and a record of its responses.
struct Fixture {
    node: Node,
    now_ms: u64,
    next_conn: ConnId,
    responses: BTreeMap<ConnId, ClientResponse>,
    /// Whether partition appends stall.
    disk_stalled: bool,
    created: Vec<(TopicPartition, TopicId)>,
    removed: BTreeSet<TopicPartition>,
}

fn log() -> TopicPartition {
    TopicPartition::new("log", 0)
}

fn config(controllers: &[(NodeId, &str)]) -> NodeConfig {
    let addr = |(id, addr): &(NodeId, &str)| (*id, Addr::from(*addr));
    NodeConfig {
        node_id: 1,
        controllers: controllers.iter().map(addr).collect(),
        is_broker: true,
        client_addr: "127.0.0.1:9092".into(),
        replication_addr: "127.0.0.1:9093".into(),
        incarnation: 1,
        seed: 1,
        timers: Timers::default(),
        replica_lag_max_messages: None,
        topic_defaults: TopicDefaults::default(),
        group_log_bytes: GROUP_LOG_BYTES,
        register_bytes: 32 << 20,
        elr: false,
        bugs: Bugs::default(),
    }
}

impl Fixture {
    fn new() -> Self {
        let mut fixture = Self {
            node: Node::new(
                config(&[(1, "me")]),
                RecoveredState::default(),
                Now::default(),
            ),
            now_ms: 0,
            next_conn: 1_000_000,
            responses: BTreeMap::new(),
            disk_stalled: false,
            created: Vec::new(),
            removed: BTreeSet::new(),
        };
        fixture.run_until("the broker is up", |fixture| {
            fixture.node.image.live_brokers().count() == 1
        });
        let create = NewTopic {
            name: "log".to_owned(),
            partitions: 1,
            replication_factor: 1,
            assignments: Vec::new(),
            configs: vec![("flush.messages".to_owned(), Some("7".to_owned()))],
        };
        fixture.create(create);
        fixture
    }

    fn create(&mut self, topic: NewTopic) {
        assert_eq!(self.try_create(topic, false), ErrorCode::NONE);
    }

    fn try_create(&mut self, topic: NewTopic, validate_only: bool) -> ErrorCode {
        let request = CreateTopicsRequest {
            topics: vec![topic],
            validate_only,
            timeout_ms: 5_000,
        };
        let ClientResponse::CreateTopics(results) =
            self.round_trip(ClientRequest::CreateTopics(request))
        else {
            panic!("unexpected response type");
        };
        results[0].error
    }

    fn step(&mut self, input: Input) {
        let now = Now {
            mono_ms: self.now_ms,
            wall_ms: 0,
        };
        let mut out = Vec::new();
        self.node.step(now, input, &mut out);
        out.into_iter().for_each(|output| self.execute(output));
    }

    /// Executes an output. Calls loop back to the node, with the call ID as the connection ID.
    fn execute(&mut self, output: Output) {
        match output {
            Output::Call { call, body, .. } => self.step(Input::Request {
                conn: call,
                id: 0,
                body: Request::Peer(body),
            }),
            Output::Reply { conn, body, .. } => match body {
                Some(Response::Peer(response)) => self.step(Input::Reply {
                    call: conn,
                    result: Ok(response),
                }),
                Some(Response::Client(response)) => {
                    self.responses.insert(conn, response);
                }
                _ => {}
            },
            Output::Io { id, op } => {
                if let Some(done) = self.disk(op) {
                    self.step(Input::Io { id, done });
                }
            }
            _ => {}
        }
    }

    fn disk(&mut self, op: Op) -> Option<IoResult> {
        match op {
            Op::Append {
                log: LogId::Partition(_),
                ..
            } if self.disk_stalled => return None,
            Op::Create { log, topic_id } => self.created.push((log, topic_id)),
            Op::Delete { log } => {
                self.removed.insert(log);
            }
            _ => {}
        }
        Some(IoResult::Synced)
    }

    fn run_until(&mut self, what: &str, done: impl Fn(&Self) -> bool) {
        for _ in 0..1_000 {
            if done(self) {
                return;
            }
            self.now_ms += 10;
            self.step(Input::Tick);
        }
        panic!("timed out after 10 s waiting until {what}");
    }

    fn send(&mut self, request: ClientRequest) -> ConnId {
        self.next_conn += 1;
        self.step(Input::Request {
            conn: self.next_conn,
            id: 1,
            body: Request::Client(request),
        });
        self.next_conn
    }

    fn round_trip(&mut self, request: ClientRequest) -> ClientResponse {
        let conn = self.send(request);
        self.run_until("a response arrives", |fixture| {
            fixture.responses.contains_key(&conn)
        });
        self.responses.remove(&conn).unwrap()
    }

    fn delete(&mut self, topic: TopicToDelete) -> ErrorCode {
        let errors = self.delete_all(vec![topic]);
        assert_eq!(errors.len(), 1);
        errors[0]
    }

    fn delete_all(&mut self, topics: Vec<TopicToDelete>) -> Vec<ErrorCode> {
        let request = DeleteTopicsRequest {
            topics,
            timeout_ms: 5_000,
        };
        match self.round_trip(ClientRequest::DeleteTopics(request)) {
            ClientResponse::DeleteTopics(results) => {
                results.iter().map(|result| result.error).collect()
            }
            other => panic!("{other:?}"),
        }
    }

    fn alter(&mut self, name: &str, operation: i8, value: Option<&str>, dry: bool) -> ErrorCode {
        let change = ConfigChange {
            name: name.to_owned(),
            operation,
            value: value.map(str::to_owned),
        };
        let request = AlterConfigsRequest {
            resources: vec![(topic(), vec![change])],
            validate_only: dry,
        };
        match self.round_trip(ClientRequest::AlterConfigs(request)) {
            ClientResponse::AlterConfigs(results) => results[0].error,
            other => panic!("{other:?}"),
        }
    }

    fn described(&mut self, name: &str) -> (String, ConfigSource) {
        let request = DescribeConfigsRequest {
            resources: vec![(topic(), Some(vec![name.to_owned()]))],
            include_synonyms: true,
            include_documentation: false,
        };
        match self.round_trip(ClientRequest::DescribeConfigs(request)) {
            ClientResponse::DescribeConfigs(results) => {
                let config = &results[0].configs[0];
                (config.value.clone(), config.source)
            }
            other => panic!("{other:?}"),
        }
    }

    fn elect(
        &mut self,
        election: Election,
        partitions: Option<Vec<TopicPartition>>,
    ) -> Vec<ErrorCode> {
        let request = ElectLeadersRequest {
            election,
            partitions,
            timeout_ms: 5_000,
        };
        match self.round_trip(ClientRequest::ElectLeaders(request)) {
            ClientResponse::ElectLeaders(response) => {
                let invalid = matches!(election, Election::Unknown(_));
                assert_eq!(response.error == ErrorCode::INVALID_REQUEST, invalid);
                response.results.iter().map(|result| result.error).collect()
            }
            other => panic!("{other:?}"),
        }
    }
}

fn topic() -> Resource {
    Resource {
        kind: TOPIC,
        name: "log".to_owned(),
    }
}

fn by_name() -> TopicToDelete {
    TopicToDelete {
        name: Some("log".to_owned()),
        id: 0,
    }
}

fn by_id(id: u128) -> TopicToDelete {
    TopicToDelete { name: None, id }
}

#[test]
fn duplicate_or_ambiguous_deletion_is_rejected() {
    let mut fixture = Fixture::new();
    let id = fixture.created[0].1;
    let invalid = ErrorCode::INVALID_REQUEST;
    let named = |id| TopicToDelete { id, ..by_name() };
    assert_eq!(fixture.delete(named(id)), invalid);
    assert_eq!(fixture.delete(named(id + 1)), invalid);
    assert_eq!(fixture.delete(by_id(0)), invalid);
    assert_eq!(fixture.delete_all(vec![by_name(), by_name()]), [invalid]);
    assert_eq!(fixture.delete_all(vec![by_id(id), by_id(id)]), [invalid]);
    let both = vec![by_name(), by_id(id)];
    assert_eq!(fixture.delete_all(both), [invalid, invalid]);
    assert!(fixture.removed.is_empty() && !fixture.node.replicas.is_empty());
    assert_eq!(fixture.delete(by_name()), ErrorCode::NONE);
}

#[test]
fn deleting_topic_fails_pending_produces_and_fetches() {
    let mut fixture = Fixture::new();
    fixture.disk_stalled = true;
    let producer = fixture.send(ClientRequest::Produce(ProduceRequest {
        acks: -1,
        timeout_ms: 60_000,
        partitions: vec![(log(), BatchBuilder::plain(0).build(&[b"value"]))],
    }));
    let consumer = fixture.send(ClientRequest::Fetch(FetchRequest {
        follower: None,
        any_replica: true,
        min_bytes: 1,
        max_wait_ms: 60_000,
        max_bytes: 1_000,
        partitions: vec![FetchPartition {
            tp: log(),
            topic_id: 0,
            current_leader_epoch: -1,
            fetch_offset: 0,
            last_fetched_epoch: -1,
            max_bytes: 1_000,
            high_watermark: -1,
            log_start: -1,
        }],
    }));
    assert!(fixture.responses.is_empty());
    assert_eq!(fixture.delete(by_name()), ErrorCode::NONE);
    let removed = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    match fixture.responses.get(&producer) {
        Some(ClientResponse::Produce(results)) => assert_eq!(results[0].error, removed),
        other => panic!("{other:?}"),
    }
    match fixture.responses.get(&consumer) {
        Some(ClientResponse::Fetch(response)) => assert_eq!(response.partitions[0].error, removed),
        other => panic!("{other:?}"),
    }
    assert!(fixture.node.replicas.is_empty() && fixture.removed.contains(&log()));
}

#[test]
fn fetch_without_partitions_ignores_min_bytes() {
    let mut fixture = Fixture::new();
    let response = fixture.round_trip(ClientRequest::Fetch(FetchRequest {
        follower: None,
        any_replica: true,
        min_bytes: 44,
        max_wait_ms: 60_000,
        max_bytes: 1_000,
        partitions: Vec::new(),
    }));
    assert!(matches!(response, ClientResponse::Fetch(response) if response.partitions.is_empty()));
}

#[test]
fn peer_advertising_local_address_is_not_contacted() {
    let mut fixture = Fixture::new();
    for (node, addr) in [(2, "127.0.0.1:9093"), (3, "127.0.0.3:9093")] {
        let body = Request::Peer(PeerRequest::Register(Registration {
            node,
            incarnation: 1,
            client_addr: "nowhere".into(),
            replication_addr: addr.into(),
            clean_epoch: None,
            has_no_logs: false,
            damaged: Vec::new(),
            accepted: Vec::new(),
        }));
        let conn = fixture.next_conn + 1;
        fixture.next_conn = conn;
        fixture.step(Input::Request { conn, id: 1, body });
    }
    fixture.run_until("all brokers register", |fixture| {
        fixture.node.image.brokers.len() == 3
    });
    assert_eq!(fixture.node.replication_addr(2), None);
    assert_eq!(
        fixture.node.replication_addr(3).as_deref(),
        Some("127.0.0.3:9093")
    );
}

#[test]
fn recreated_topic_gets_new_id_and_log() {
    let mut fixture = Fixture::new();
    let first = fixture.created[0].1;
    assert_eq!(fixture.delete(by_id(first)), ErrorCode::NONE);
    assert_eq!(fixture.delete(by_id(first)), ErrorCode::UNKNOWN_TOPIC_ID);
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    assert_eq!(fixture.delete(by_name()), unknown);
    fixture.create(NewTopic {
        name: "log".to_owned(),
        partitions: 1,
        replication_factor: 1,
        assignments: Vec::new(),
        configs: Vec::new(),
    });
    assert_eq!(fixture.created.len(), 2);
    assert_ne!(fixture.created[1].1, first);
    assert_eq!(
        fixture.node.replicas[&log()].topic_id(),
        fixture.created[1].1
    );
}

#[test]
fn config_override_applies_and_is_described_until_deleted() {
    let mut fixture = Fixture::new();
    let name = "min.insync.replicas";
    assert_eq!(
        fixture.described(name),
        ("1".to_owned(), ConfigSource::Default)
    );
    assert_eq!(fixture.alter(name, 0, Some("2"), true), ErrorCode::NONE);
    assert_eq!(
        fixture.described(name),
        ("1".to_owned(), ConfigSource::Default)
    );
    assert_eq!(fixture.alter(name, 0, Some("2"), false), ErrorCode::NONE);
    assert_eq!(
        fixture.described(name),
        ("2".to_owned(), ConfigSource::Topic)
    );
    assert_eq!(
        fixture.node.image.topics["log"].config.min_insync_replicas,
        2
    );
    assert_eq!(fixture.alter(name, 1, None, false), ErrorCode::NONE);
    assert_eq!(
        fixture.described(name),
        ("1".to_owned(), ConfigSource::Default)
    );
    let kept = ("7".to_owned(), ConfigSource::Topic);
    assert_eq!(fixture.described("flush.messages"), kept);
}

#[test]
fn invalid_config_names_and_operations_are_rejected() {
    let mut fixture = Fixture::new();
    let invalid = ErrorCode::INVALID_CONFIG;
    assert_eq!(
        fixture.alter("min.insync.replica", 0, Some("2"), false),
        invalid
    );
    assert_eq!(
        fixture.alter("min.insync.replicas", 0, Some("0"), false),
        invalid
    );
    assert_eq!(
        fixture.alter("min.insync.replicas", 2, Some("2"), false),
        invalid
    );
    let request = ErrorCode::INVALID_REQUEST;
    assert_eq!(
        fixture.alter("min.insync.replicas", 0, None, false),
        request
    );
    assert_eq!(
        fixture.alter("min.insync.replicas", 9, Some("2"), false),
        request
    );
    assert_eq!(
        fixture.alter("cleanup.policy", 2, Some("compact"), false),
        ErrorCode::NONE
    );
    let both = ("delete,compact".to_owned(), ConfigSource::Topic);
    assert_eq!(fixture.described("cleanup.policy"), both);
    assert_eq!(
        fixture.alter("cleanup.policy", 3, Some("delete"), false),
        ErrorCode::NONE
    );
    assert_eq!(fixture.described("cleanup.policy").0, "compact");
}

#[test]
fn unneeded_election_is_reported_only_for_explicit_partitions() {
    let mut fixture = Fixture::new();
    let not_needed = ErrorCode::ELECTION_NOT_NEEDED;
    for election in [Election::Preferred, Election::Unclean] {
        assert_eq!(fixture.elect(election, Some(vec![log()])), [not_needed]);
        assert_eq!(fixture.elect(election, None), []);
        let twice = Some(vec![log(), log()]);
        assert_eq!(fixture.elect(election, twice), [not_needed]);
    }
    let no_such_kind = fixture.elect(Election::Unknown(9), Some(vec![log()]));
    assert_eq!(no_such_kind, [ErrorCode::INVALID_REQUEST]);
    let nowhere = TopicPartition::new("nowhere", 0);
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    assert_eq!(
        fixture.elect(Election::Preferred, Some(vec![nowhere])),
        [unknown]
    );
}

#[test]
fn node_without_quorum_is_not_ready_and_logs_peer_status() {
    let others = config(&[(1, "me"), (2, "two:9094"), (3, "three:9094")]);
    let mut node = Node::new(others, RecoveredState::default(), Now::default());
    let (mut warnings, mut out) = (Vec::new(), Vec::new());
    for mono_ms in (0..12_000).step_by(10) {
        let now = Now {
            mono_ms,
            wall_ms: 0,
        };
        node.step(now, Input::Tick, &mut out);
        for output in std::mem::take(&mut out) {
            match output {
                // Node 2 refuses connections, and node 3 times out.
                Output::Call { to, call, .. } => {
                    let result = Err(match &*to {
                        "two:9094" => CallError::Disconnected,
                        _ => CallError::TimedOut,
                    });
                    node.step(now, Input::Reply { call, result }, &mut out);
                }
                Output::Event(Event::Warning(what)) => warnings.push(what),
                _ => {}
            }
        }
    }
    assert_eq!(warnings.len(), 2, "{warnings:?}");
    assert!(
        warnings[0].contains("node 2 at two:9094: connection failed"),
        "{}",
        warnings[0]
    );
    assert!(
        warnings[0].contains("node 3 at three:9094: request timed out"),
        "{}",
        warnings[0]
    );
    assert!(!node.is_ready_for_clients());
    assert!(Fixture::new().node.is_ready_for_clients());
}

#[test]
fn node_without_controller_refuses_a_producer_id() {
    let mut fixture = Fixture::new();
    let error = |fixture: &mut Fixture| match fixture.round_trip(ClientRequest::InitProducerId) {
        ClientResponse::InitProducerId { error, .. } => error,
        other => panic!("unexpected response {other:?}"),
    };
    assert_eq!(error(&mut fixture), ErrorCode::NONE);
    let isolated = config(&[(1, "me"), (2, "two:9094"), (3, "three:9094")]);
    fixture.node = Node::new(isolated, RecoveredState::default(), Now::default());
    assert_eq!(error(&mut fixture), ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
}

#[test]
fn checkpoint_above_the_recovered_log_is_replaced_at_once() {
    for (high_watermark, is_replaced) in [(5, false), (6, true)] {
        let mut node = Fixture::new().node;
        let topic_id = node.replicas[&log()].topic_id();
        let recovered = RecoveredLog {
            topic_id,
            end: 5,
            high_watermark,
            ..RecoveredLog::default()
        };
        node.recovered.insert(log(), recovered);
        let mut out = Vec::new();
        node.recovered_or_new(&log(), topic_id, Mode::Isr, &mut out);
        node.step(node.now, Input::Disconnected { conn: 0 }, &mut out);
        let key = MetaKey::HighWatermarks;
        let saves = |output: &Output| matches!(output, Output::Io { op: Op::SaveMeta { key: saved, .. }, .. } if *saved == key);
        assert_eq!(out.iter().any(saves), is_replaced);
    }
}

fn new_topic(name: &str) -> NewTopic {
    NewTopic {
        name: name.to_owned(),
        partitions: 1,
        replication_factor: 1,
        assignments: Vec::new(),
        configs: Vec::new(),
    }
}

#[test]
fn a_topic_needs_a_name_that_is_safe_as_a_directory() {
    let mut fixture = Fixture::new();
    for name in ["", ".", "..", "../x", "a/b", &"x".repeat(250)] {
        let error = fixture.try_create(new_topic(name), false);
        assert_eq!(error, ErrorCode::INVALID_TOPIC_EXCEPTION, "{name:?}");
    }
    fixture.create(new_topic(&"x".repeat(249)));
}

#[test]
fn a_topic_needs_a_number_of_partitions_that_the_cluster_has_room_for() {
    let mut fixture = Fixture::new();
    // The cluster has one partition already.
    for (partitions, expected) in [
        (0, ErrorCode::INVALID_PARTITIONS),
        (10_000, ErrorCode::INVALID_PARTITIONS),
        (9_999, ErrorCode::NONE),
    ] {
        let topic = NewTopic {
            partitions,
            ..new_topic("other")
        };
        assert_eq!(fixture.try_create(topic, true), expected, "{partitions}");
    }
    let topics = &fixture.node.image.topics;
    assert!(!topics.contains_key("other"), "it was only validated");
}

#[test]
fn a_manual_assignment_needs_distinct_registered_brokers_for_each_partition() {
    let mut fixture = Fixture::new();
    let assigned = |assignments| NewTopic {
        assignments,
        ..new_topic("other")
    };
    for assignments in [
        vec![(1, vec![1])],
        vec![(0, vec![1]), (0, vec![1])],
        vec![(0, vec![])],
        vec![(0, vec![1, 1])],
        vec![(0, vec![1, 7])],
    ] {
        let error = fixture.try_create(assigned(assignments.clone()), false);
        assert_eq!(
            error,
            ErrorCode::INVALID_REPLICA_ASSIGNMENT,
            "{assignments:?}"
        );
    }
    fixture.create(assigned(vec![(1, vec![1]), (0, vec![1])]));
}
