//! Plays both the client and the broker around a real proxy.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use kafka_protocol::messages::{
    EndTxnRequest, EndTxnResponse, OffsetCommitRequest, OffsetCommitResponse, ProduceRequest,
    ProduceResponse, RequestHeader, ResponseHeader,
};
use kafka_protocol::protocol::{Encodable, HeaderVersion, Request, StrBytes};
use plimsoll_checkers::history::error_code::{self, CONCURRENT_TRANSACTIONS};
use plimsoll_checkers::history::request_log::{Reply, Request as Entry, RequestLog};
use plimsoll_checkers::history::{History, Outcome};
use plimsoll_kafka_client::codec::encode_batch;
use plimsoll_kafka_client::messages::{RecordFormat, Sequence};
use plimsoll_nemesis::faults::{
    Api, ClusterView, ErrorCode, Fault, RequestAction, RequestFault, TargetRole, TargetSelector,
};
use plimsoll_nemesis::inject::{HealReport, Injection, Rejection, Targets};
use plimsoll_nemesis::schedule::PlannedFault;

use super::*;
use crate::request_log::Stage;

const VERSION: i16 = 3;
const LIBRARY: Scope = Scope::Library {
    has_consumers: false,
};

fn request<R: Request>(correlation: i32, body: &R) -> Bytes {
    let mut frame = BytesMut::new();
    let header = RequestHeader::default()
        .with_request_api_key(R::KEY)
        .with_request_api_version(VERSION)
        .with_correlation_id(correlation);
    header
        .encode(&mut frame, R::header_version(VERSION))
        .unwrap();
    body.encode(&mut frame, VERSION).unwrap();
    frame.freeze()
}

pub(super) fn response<R: Encodable + HeaderVersion>(
    correlation: i32,
    version: i16,
    body: &R,
) -> Bytes {
    let mut frame = BytesMut::new();
    let header = ResponseHeader::default().with_correlation_id(correlation);
    header
        .encode(&mut frame, R::header_version(version))
        .unwrap();
    body.encode(&mut frame, version).unwrap();
    frame.freeze()
}

fn produce(correlation: i32, acks: i16) -> Bytes {
    request(correlation, &ProduceRequest::default().with_acks(acks))
}

/// Returns a request for the partition of [`produced`].
fn produce_to_partition(correlation: i32) -> Bytes {
    let topic = TopicProduceData::default()
        .with_name(StrBytes::from_static_str("output").into())
        .with_partition_data(vec![PartitionProduceData::default()]);
    let body = ProduceRequest::default().with_acks(-1);
    request(correlation, &body.with_topic_data(vec![topic]))
}

/// Like [`produce_to_partition`], with one record.
fn produce_record(correlation: i32, value: i64, sequence: Option<Sequence>) -> Bytes {
    let batch = encode_batch(value, 0, sequence, RecordFormat::default());
    let topic = TopicProduceData::default()
        .with_name(StrBytes::from_static_str("output").into())
        .with_partition_data(vec![
            PartitionProduceData::default().with_records(Some(batch)),
        ]);
    let body = ProduceRequest::default().with_acks(-1);
    request(correlation, &body.with_topic_data(vec![topic]))
}

fn produced(correlation: i32, code: i16) -> Bytes {
    let partition = PartitionProduceResponse::default()
        .with_base_offset(42)
        .with_error_code(code);
    let topic = TopicProduceResponse::default()
        .with_name(StrBytes::from_static_str("output").into())
        .with_partition_responses(vec![partition]);
    response(
        correlation,
        VERSION,
        &ProduceResponse::default().with_responses(vec![topic]),
    )
}

/// Returns a commit of `offset` in `input-0`.
fn commit(correlation: i32, offset: i64) -> Bytes {
    let partition = OffsetCommitRequestPartition::default().with_committed_offset(offset);
    let topic = OffsetCommitRequestTopic::default()
        .with_name(StrBytes::from_static_str("input").into())
        .with_partitions(vec![partition]);
    request(
        correlation,
        &OffsetCommitRequest::default().with_topics(vec![topic]),
    )
}

fn committed(correlation: i32) -> Bytes {
    let topic = OffsetCommitResponseTopic::default()
        .with_name(StrBytes::from_static_str("input").into())
        .with_partitions(vec![OffsetCommitResponsePartition::default()]);
    let body = OffsetCommitResponse::default().with_topics(vec![topic]);
    response(correlation, VERSION, &body)
}

fn end_txn(correlation: i32, committed: bool) -> Bytes {
    request(
        correlation,
        &EndTxnRequest::default().with_committed(committed),
    )
}

fn ended(correlation: i32, code: i16) -> Bytes {
    response(
        correlation,
        VERSION,
        &EndTxnResponse::default().with_error_code(code),
    )
}

struct Peer(TcpStream);

impl Peer {
    fn send(&self, frames: &[&Bytes]) {
        let framed = |frame: &&Bytes| [&(frame.len() as u32).to_be_bytes(), &frame[..]].concat();
        (&self.0)
            .write_all(&Vec::from_iter(frames.iter().flat_map(framed)))
            .unwrap();
    }

    /// Returns the next message, or `None` if the connection was closed.
    fn receive(&self) -> Option<Bytes> {
        self.0
            .set_read_timeout(Some(Duration::from_secs(30)))
            .unwrap();
        let mut length = [0; 4];
        let read = (&self.0).read_exact(&mut length);
        read.map_err(|error| assert_ne!(error.kind(), io::ErrorKind::WouldBlock))
            .ok()?;
        let mut frame = vec![0; u32::from_be_bytes(length) as usize];
        (&self.0).read_exact(&mut frame).unwrap();
        Some(frame.into())
    }

    fn has_input(&self) -> bool {
        self.0
            .set_read_timeout(Some(Duration::from_millis(50)))
            .unwrap();
        self.0.peek(&mut [0]).is_ok()
    }
}

struct Link {
    client: Peer,
    broker: Peer,
}

impl Link {
    fn forward(&self, request: &Bytes) {
        self.client.send(&[request]);
        assert_eq!(self.broker.receive().as_ref(), Some(request));
    }

    /// Returns what the client receives when the broker sends `response`.
    fn call(&self, request: &Bytes, response: &Bytes) -> Option<Bytes> {
        self.forward(request);
        self.broker.send(&[response]);
        self.client.receive()
    }

    fn assert_unaffected(&self, request: &Bytes, response: &Bytes) {
        assert_eq!(self.call(request, response).as_ref(), Some(response));
    }
}

fn wait_for<T>(mut poll: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(30);
    loop {
        if let Some(found) = poll() {
            return found;
        }
        assert!(Instant::now() < deadline, "timed out");
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// Returns the entries of the next request that ends.
fn next_ended(events: &mut RequestEvents) -> Vec<Entry> {
    let event = wait_for(|| {
        events
            .try_recv()
            .ok()
            .filter(|event| event.stage == Stage::Ended)
    });
    event.parts.into_iter().map(|part| part.request).collect()
}

/// Returns the log as a checker reads it from a history.
fn read(requests: LatestRequests) -> RequestLog {
    let mut ops = Vec::from_iter(requests.finish());
    for (op, index) in ops.iter_mut().zip(0..) {
        op.index = index;
    }
    let history = History::new(None, ops).unwrap();
    RequestLog::read(history.ops()).unwrap()
}

/// A proxy with one armed fault.
struct Fixture {
    broker: TcpListener,
    proxy: Proxy,
    planned: PlannedFault,
}

impl Fixture {
    fn new(action: RequestAction, configure: impl FnOnce(&mut RequestFault)) -> Self {
        let fixture = Self::unarmed(action, configure);
        fixture.arm();
        fixture
    }

    fn unarmed(action: RequestAction, configure: impl FnOnce(&mut RequestFault)) -> Self {
        let broker = socket::listen((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let proxy =
            Proxy::start(&Layout::new(1, 0), broker.local_addr().unwrap().port(), &[]).unwrap();
        let mut fault = RequestFault::once(action, TargetSelector::default());
        configure(&mut fault);
        let planned = PlannedFault {
            id: 1,
            at_ms: 0,
            lasts_ms: 0,
            fault: Fault::Request(fault.into()),
        };
        Self {
            broker,
            proxy,
            planned,
        }
    }

    fn arm(&self) {
        let view = ClusterView {
            brokers: self.proxy.layout().names(),
            ..ClusterView::default()
        };
        self.proxy
            .nemesis()
            .start(&self.planned, &view, &mut Targets::new())
            .unwrap();
    }

    fn record(&self, scope: Scope) -> LatestRequests {
        self.proxy.record(scope);
        self.proxy.keep_latest_requests(Instant::now()).unwrap()
    }

    fn addr(&self) -> SocketAddr {
        self.proxy.layout().nodes[0].socket(self.proxy.port())
    }

    fn connect(&self) -> Link {
        self.connect_as("")
    }

    /// The proxy also probes the broker, so a request of an unknown API marks the client's connection.
    fn connect_as(&self, client_id: &str) -> Link {
        let client = Peer(TcpStream::connect(self.addr()).unwrap());
        let header = [0, 250, 0, 0, 127, 0, 0, 0, 0, client_id.len() as u8];
        client.send(&[&[&header, client_id.as_bytes()].concat().into()]);
        let mut accepted = Vec::new();
        let index = wait_for(|| {
            accepted.extend(self.broker.accept().map(|accepted| Peer(accepted.0)));
            accepted
                .iter()
                .position(|peer| peer.has_input() && peer.receive().is_some())
        });
        let broker = accepted.swap_remove(index);
        Link { client, broker }
    }

    fn await_hit(&self) {
        let mut nemesis = self.proxy.nemesis();
        while nemesis.is_pending(self.planned.id, &mut Targets::new()) {
            std::thread::yield_now();
        }
    }

    fn is_installed(&self) -> bool {
        let injection = self.proxy.nemesis().inject(
            &self.planned,
            &ClusterView::default(),
            &mut Targets::new(),
        );
        matches!(injection.unwrap(), Injection::Installed(_))
    }

    fn heal_report(&self) -> HealReport {
        self.proxy.nemesis().heal(1, &mut Targets::new()).unwrap()
    }

    fn heal(&self) -> String {
        self.heal_report().requests.join("\n")
    }
}

#[test]
fn connections_are_refused_while_the_broker_is_down() {
    use std::os::fd::AsRawFd;

    use nix::sys::socket::{Backlog, Shutdown, listen, shutdown};

    let fixture = Fixture::new(RequestAction::ErrorResponse, |_| {});
    let connect = || TcpStream::connect(fixture.addr()).map_err(|error| error.kind());
    shutdown(fixture.broker.as_raw_fd(), Shutdown::Read).unwrap();
    wait_for(|| {
        connect()
            .err()
            .filter(|kind| *kind == io::ErrorKind::ConnectionRefused)
    });
    listen(&fixture.broker, Backlog::MAXCONN).unwrap();
    wait_for(|| connect().ok());
    let link = fixture.connect();
    link.forward(&produce(1, -1));
    assert_eq!(fixture.proxy.ports.failure(), None);
}

#[test]
fn a_port_that_cannot_be_reopened_is_a_failure() {
    use std::os::fd::AsRawFd;

    use nix::sys::socket::{Backlog, Shutdown, listen, shutdown};

    let fixture = Fixture::new(RequestAction::ErrorResponse, |_| {});
    shutdown(fixture.broker.as_raw_fd(), Shutdown::Read).unwrap();
    let _rival = wait_for(|| TcpListener::bind(fixture.addr()).ok());
    listen(&fixture.broker, Backlog::MAXCONN).unwrap();
    wait_for(|| fixture.proxy.ports.failure());
}

#[test]
fn unknown_apis_and_versions_pass_unchanged_and_the_fault_is_skipped() {
    let fixture = Fixture::new(RequestAction::ErrorResponse, |_| {});
    let link = fixture.connect();
    for api in [0, 3, 26, 250] {
        let large = [&[0, api, 0, 99, 0, 0, 0, 1], &[7; 50_000][..]].concat();
        link.assert_unaffected(&large.into(), &Bytes::from_static(b"\0\0\0\x01\0opaque"));
    }
    assert!(!fixture.is_installed());
    link.assert_unaffected(&produce(2, -1), &produced(2, 0));
}

#[test]
fn the_log_tells_what_the_broker_did_from_what_the_client_was_told() {
    for (action, outcome, is_told) in [
        (RequestAction::ErrorResponse, Outcome::Ok, true),
        (RequestAction::DropResponse, Outcome::Ok, false),
        (RequestAction::RejectRequest, Outcome::Fail, true),
        (RequestAction::ResetConnection, Outcome::Fail, false),
    ] {
        let fixture = Fixture::new(action, |_| {});
        fixture.proxy.record(Scope::Application);
        let mut events = fixture.proxy.request_events();
        let link = fixture.connect();
        link.client.send(&[&produce_to_partition(1)]);
        if link.broker.receive().is_some() {
            link.broker.send(&[&produced(1, 0)]);
        }
        let seen = next_ended(&mut events).remove(0);
        assert_eq!(
            (seen.produced(), seen.fields.acks),
            (Some("output-0"), Some(-1))
        );
        assert_eq!(seen.outcome(), outcome, "{action:?}");
        assert_eq!(
            matches!(seen.reply(), Reply::Error { .. }),
            is_told,
            "{seen:?}"
        );
        assert_ne!(seen.reply(), Reply::Ok);
    }
}

/// Returns a kill that holds back outputs, and a function that waits for its next query.
fn aimed_kill(
    spares_commits: Duration,
) -> (Fixture, impl FnMut() -> oneshot::Sender<Vec<Position>>) {
    let fixture = Fixture::new(RequestAction::KillClient, |fault| {
        fault.timeout_ms = 600_000
    });
    fixture.proxy.record(Scope::Application);
    let mut queries = fixture.proxy.aim_crashes(AimTimes {
        checks_outputs: Duration::MAX,
        spares_commits,
    });
    (fixture, move || wait_for(|| queries.try_recv().ok()).reply)
}

fn input_at(offset: i64) -> Vec<Position> {
    let partition = "input-0".to_owned();
    vec![Position { partition, offset }]
}

#[test]
fn an_aimed_kill_discards_the_first_output_that_a_commit_has_overtaken() {
    let (fixture, mut next_query) = aimed_kill(Duration::MAX);
    let (producer, consumer) = (fixture.connect(), fixture.connect());
    consumer.assert_unaffected(&commit(1, 7), &committed(1));
    let timely = produce_record(1, 8, None);
    producer.client.send(&[&timely]);
    next_query().send(input_at(7)).unwrap();
    assert_eq!(producer.broker.receive(), Some(timely));

    producer.client.send(&[&produce_record(2, 9, None)]);
    let reply = next_query();
    consumer.assert_unaffected(&commit(2, 9), &committed(2));
    reply.send(input_at(8)).unwrap();
    fixture.await_hit();
    assert!(fixture.heal().contains("offset 8 of input-0"));
    assert_eq!(producer.broker.receive(), None);
}

#[test]
fn an_output_that_was_held_back_does_not_outlive_a_kill_after_a_commit() {
    let (fixture, mut next_query) = aimed_kill(Duration::ZERO);
    let (producer, consumer) = (fixture.connect(), fixture.connect());
    producer.client.send(&[&produce_record(1, 8, None)]);
    let reply = next_query();
    consumer.forward(&commit(1, 7));
    consumer.broker.send(&[&committed(1)]);
    fixture.await_hit();
    assert!(fixture.heal().contains("withheld"));
    reply.send(Vec::new()).unwrap();
    assert_eq!(producer.broker.receive(), None);
}

#[test]
fn a_leader_that_steps_down_may_have_appended_the_records() {
    for scope in [Scope::Fixture, Scope::Application, LIBRARY] {
        let fixture = Fixture::unarmed(RequestAction::ErrorResponse, |_| {});
        fixture.proxy.record(scope);
        let (mut events, link) = (fixture.proxy.request_events(), fixture.connect());
        for (code, outcome) in [
            (error_code::NOT_LEADER_OR_FOLLOWER, Outcome::Info),
            (error_code::NOT_ENOUGH_REPLICAS, Outcome::Fail),
        ] {
            link.assert_unaffected(&produce_record(1, 33, None), &produced(1, code));
            assert_eq!(next_ended(&mut events)[0].outcome(), outcome, "{scope:?}");
        }
    }
}

#[test]
fn the_error_table_agrees_with_the_decoder_the_faults_and_the_broker() {
    for code in -1..=200 {
        let name = error_code::name(code);
        let own = plimsoll_broker::core::errors::ErrorCode(code);
        assert!(own.is_none() || own.name() == "UNKNOWN" || own.name() == name);
        match kafka_protocol::ResponseError::try_from_code(code) {
            None | Some(kafka_protocol::ResponseError::Unknown(_)) => {}
            Some(error) => {
                assert_eq!(name.replace('_', ""), error.to_string().to_uppercase());
                assert_eq!(
                    error_code::is_retriable(code),
                    error.is_retriable(),
                    "{name}"
                );
            }
        }
    }
    for api in Api::ALL {
        let errors = api.errors();
        for error in [errors.after_applying, errors.recoverable, errors.fatal].concat() {
            assert_eq!(error_code::name(error as i16), error.to_string());
        }
        for code in errors.after_applying.iter().map(|error| *error as i16) {
            let outcome = match api {
                Api::Produce => error_code::produce_outcome(code, -1),
                _ => error_code::coordinator_outcome(code),
            };
            assert_eq!(outcome, Outcome::Info, "{api} {code}");
        }
    }
}

#[test]
fn only_the_rejected_partition_of_a_write_is_known_to_have_failed() {
    let fixture = Fixture::new(RequestAction::RejectRequest, |fault| {
        fault.error = Some(ErrorCode::NotLeaderOrFollower);
        fault.partitions = vec![1];
    });
    fixture.proxy.record(Scope::Application);
    let (mut events, link) = (fixture.proxy.request_events(), fixture.connect());
    let partitions = [0, 1].map(|index| PartitionProduceData::default().with_index(index));
    let topic = TopicProduceData::default()
        .with_name(StrBytes::from_static_str("output").into())
        .with_partition_data(partitions.into());
    let body = ProduceRequest::default().with_acks(-1);
    link.client
        .send(&[&request(1, &body.with_topic_data(vec![topic]))]);
    link.broker.receive().unwrap();
    link.broker.send(&[&produced(1, 0)]);
    let parts = next_ended(&mut events);
    let outcomes = parts
        .iter()
        .map(|part| (part.outcome(), part.is_acknowledged()));
    assert_eq!(
        Vec::from_iter(outcomes),
        [(Outcome::Ok, true), (Outcome::Fail, false)]
    );
}

#[test]
fn an_incremental_fetch_has_the_offset_of_the_last_full_one() {
    use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
    use kafka_protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData};
    use kafka_protocol::messages::{FetchRequest, FetchResponse, TopicName};

    const SESSIONS: i16 = 7;
    let name = TopicName(StrBytes::from_static_str("input"));
    let fetch = |topics| {
        let header = super::request::Request::parse(&[0, 0, 0, 0, 0, 0, 0, 1]).unwrap();
        let body = FetchRequest::default().with_topics(topics);
        header.substitute(SESSIONS, &body).unwrap()
    };
    let fetched = |topics| {
        response(
            1,
            SESSIONS,
            &FetchResponse::default().with_responses(topics),
        )
    };
    let asked = FetchTopic::default()
        .with_topic(name.clone())
        .with_partitions(vec![FetchPartition::default().with_fetch_offset(1)]);
    let batch = plimsoll_broker::record::batch::BatchBuilder::plain(0).build(&[b"1", b"2"]);
    let returned = FetchableTopicResponse::default()
        .with_topic(name)
        .with_partitions(vec![PartitionData::default().with_records(Some(batch))]);
    // Only a fixture's log has a fetch that returns nothing.
    for (scope, empty_entries) in [(Scope::Application, 0), (Scope::Fixture, 1)] {
        let fixture = Fixture::unarmed(RequestAction::ErrorResponse, |_| {});
        fixture.proxy.record(scope);
        let (mut events, link) = (fixture.proxy.request_events(), fixture.connect());
        link.assert_unaffected(&fetch(vec![asked.clone()]), &fetched(Vec::new()));
        assert_eq!(next_ended(&mut events).len(), empty_entries);
        link.assert_unaffected(&fetch(Vec::new()), &fetched(vec![returned.clone()]));
        assert_eq!(next_ended(&mut events)[0].fetched_offsets(), Some(1..2));
    }
}

#[test]
fn a_malformed_write_ends_its_connection_and_leaves_no_gap() {
    let fixture = Fixture::unarmed(RequestAction::ErrorResponse, |_| {});
    let log = fixture.record(LIBRARY);
    let (link, other) = (fixture.connect(), fixture.connect());
    // The request ends with the number of its topics.
    let mut malformed = produce(1, -1).to_vec();
    *malformed.last_chunk_mut().unwrap() = i32::MAX.to_be_bytes();
    link.client.send(&[&malformed.into()]);
    assert_eq!((link.client.receive(), link.broker.receive()), (None, None));
    other.assert_unaffected(&produce_record(2, 33, None), &produced(2, 0));
    let log = read(log);
    assert!(log.requests.len() == 1 && !log.has_gaps, "{log:?}");
}

#[test]
fn a_request_that_cannot_be_decoded_is_forwarded_and_leaves_a_gap() {
    let fixture = Fixture::unarmed(RequestAction::ErrorResponse, |_| {});
    let log = fixture.record(LIBRARY);
    let produce_v99 = Bytes::from_static(b"\0\0\0\x63\0\0\0\x01opaque");
    fixture.connect().forward(&produce_v99);
    let log = read(log);
    assert!(log.requests[0].is_unreadable && log.has_gaps, "{log:?}");
}

#[test]
fn the_log_has_the_sequence_number_and_both_responses() {
    let fixture = Fixture::new(RequestAction::ErrorResponse, |_| {});
    let log = fixture.record(LIBRARY);
    let sequence = Sequence {
        producer_id: 7,
        producer_epoch: 1,
        sequence: 5,
    };
    let sent = produce_record(1, 33, Some(sequence));
    fixture.connect().call(&sent, &produced(1, 0));
    let log = read(log);
    let (seen, fields) = (&log.requests[0], &log.requests[0].fields);
    assert_eq!(
        (fields.producer, fields.sequence, &fields.values[..]),
        (Some((7, 1)), Some(5), &[33][..])
    );
    let [response, received] =
        [&seen.response, &seen.received].map(|response| response.clone().unwrap());
    assert_eq!((response.error, response.fields.offset), (None, Some(42)));
    assert_eq!(received.error, Some(error_code::REQUEST_TIMED_OUT));
    assert!(!log.has_gaps);
}

#[test]
fn the_log_of_a_library_has_a_lookup_only_if_it_fails() {
    use kafka_protocol::messages::{FindCoordinatorRequest, FindCoordinatorResponse};

    let fixture = Fixture::unarmed(RequestAction::ResetConnection, |fault| {
        fault.apis = vec![Api::FindCoordinator];
    });
    fixture.proxy.record(LIBRARY);
    let (mut events, link) = (fixture.proxy.request_events(), fixture.connect());
    let lookup = request(1, &FindCoordinatorRequest::default());
    let mut replies = Vec::new();
    for code in [0, error_code::COORDINATOR_NOT_AVAILABLE] {
        let body = FindCoordinatorResponse::default().with_error_code(code);
        link.call(&lookup, &response(1, VERSION, &body));
        replies.extend(next_ended(&mut events).iter().map(Entry::reply));
    }
    fixture.arm();
    link.client.send(&[&lookup]);
    replies.extend(next_ended(&mut events).iter().map(Entry::reply));
    assert!(
        matches!(replies[..], [Reply::Error { .. }, Reply::Missing]),
        "{replies:?}"
    );
}

#[test]
fn the_log_of_a_library_has_every_error_that_a_fault_puts_into_metadata() {
    use kafka_protocol::messages::metadata_response::{
        MetadataResponsePartition, MetadataResponseTopic,
    };
    use kafka_protocol::messages::{MetadataRequest, MetadataResponse};

    let fixture = Fixture::new(RequestAction::RejectRequest, |fault| {
        (fault.apis, fault.count) = (vec![Api::Metadata], None);
    });
    let log = fixture.record(LIBRARY);
    let topic = MetadataResponseTopic::default()
        .with_name(Some(StrBytes::from_static_str("log").into()))
        .with_partitions(vec![MetadataResponsePartition::default()]);
    let body = MetadataResponse::default().with_topics(vec![topic]);
    let (link, lookup) = (fixture.connect(), request(1, &MetadataRequest::default()));
    for _ in 0..3 {
        link.call(&lookup, &response(1, VERSION, &body));
    }
    let log = read(log);
    let rejected = log.requests.iter().filter(|entry| !entry.is_acknowledged());
    assert_eq!(rejected.count(), 3, "{log:?}");
}

#[test]
fn the_log_has_only_the_metadata_that_is_new_to_the_client() {
    use kafka_protocol::messages::metadata_response::{
        MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
    };
    use kafka_protocol::messages::{BrokerId, MetadataRequest, MetadataResponse};

    let described = |code: i16| {
        let partition = MetadataResponsePartition::default().with_leader_id(BrokerId(1));
        let topic = MetadataResponseTopic::default()
            .with_name(Some(StrBytes::from_static_str("log").into()))
            .with_error_code(code)
            .with_partitions(Vec::from_iter((code == 0).then_some(partition)));
        let broker = MetadataResponseBroker::default().with_node_id(BrokerId(1));
        let body = MetadataResponse::default().with_brokers(vec![broker]);
        response(1, VERSION, &body.with_topics(vec![topic]))
    };
    let fixture = Fixture::unarmed(RequestAction::StaleMetadata, |_| {});
    let log = fixture.record(LIBRARY);
    let (link, lookup) = (fixture.connect(), request(1, &MetadataRequest::default()));
    for code in [0, 0, 3, 3, 0] {
        link.call(&lookup, &described(code));
    }
    let log = read(log);
    let changes = log.requests.iter().filter_map(|request| {
        let leader = request.received.as_ref()?.fields.leader.as_deref();
        Some((request.partition.as_deref()?, leader))
    });
    let led = ("log-0", Some("n1"));
    assert_eq!(Vec::from_iter(changes), [led, ("log", None), led]);
    assert!(log.requests[0].partition.is_none() && !log.has_gaps);
}

#[test]
fn an_error_replaces_only_a_successful_response_with_acks_all() {
    let fixture = Fixture::new(RequestAction::ErrorResponse, |_| {});
    let link = fixture.connect();
    link.assert_unaffected(&produce(1, 1), &produced(1, 0));
    link.assert_unaffected(&produce(2, -1), &produced(2, 19));
    link.forward(&produce(3, 0));
    assert_eq!(
        link.call(&produce(4, -1), &produced(4, 0)),
        Some(produced(4, 7))
    );
    link.assert_unaffected(&produce(5, -1), &produced(5, 0));
    assert!(fixture.is_installed());
    assert_eq!(
        fixture.heal(),
        "Produce v3 #4 from local to n1: the broker accepted it (partition 0, offset 42); \
         the response was replaced with REQUEST_TIMED_OUT"
    );
}

#[test]
fn no_response_overtakes_a_dropped_one() {
    let fixture = Fixture::new(RequestAction::DropResponse, |fault| {
        fault.delay_ms = Some(50)
    });
    let link = fixture.connect();
    link.forward(&produce(1, 1));
    link.forward(&produce(2, 1));
    link.broker.send(&[&produced(1, 0), &produced(2, 0)]);
    assert_eq!(link.client.receive(), None);
}

#[test]
fn a_delayed_response_arrives_unchanged_at_the_heal_even_if_it_is_an_error() {
    let fixture = Fixture::new(RequestAction::DelayResponse, |_| {});
    let link = fixture.connect();
    link.forward(&end_txn(1, true));
    link.broker.send(&[&ended(1, CONCURRENT_TRANSACTIONS)]);
    fixture.await_hit();
    assert!(fixture.is_installed() && !link.client.has_input());
    fixture.heal();
    assert_eq!(
        link.client.receive(),
        Some(ended(1, CONCURRENT_TRANSACTIONS))
    );
    link.assert_unaffected(&end_txn(2, true), &ended(2, 0));
}

#[test]
fn a_rejected_write_never_reaches_the_broker_and_its_response_keeps_its_place() {
    let fixture = Fixture::new(RequestAction::RejectRequest, |_| {});
    let link = fixture.connect();
    let topic = TopicProduceData::default().with_partition_data(vec![Default::default()]);
    link.forward(&end_txn(1, true));
    link.client.send(&[&request(
        2,
        &ProduceRequest::default()
            .with_acks(-1)
            .with_topic_data(vec![topic]),
    )]);
    assert_eq!(
        link.broker.receive().unwrap(),
        &b"\0\x12\0\0\0\0\0\x02\0\0"[..]
    );
    link.broker
        .send(&[&ended(1, 0), &Bytes::from_static(b"\0\0\0\x02versions")]);
    let denied = PartitionProduceResponse::default()
        .with_base_offset(-1)
        .with_error_code(29);
    let denied = TopicProduceResponse::default().with_partition_responses(vec![denied]);
    let denied = response(
        2,
        VERSION,
        &ProduceResponse::default().with_responses(vec![denied]),
    );
    assert_eq!(
        [link.client.receive(), link.client.receive()],
        [Some(ended(1, 0)), Some(denied)]
    );
    link.assert_unaffected(&produce(3, -1), &produced(3, 0));
    assert!(fixture.is_installed());
    let rejection = Rejection {
        client: None,
        error: ErrorCode::TopicAuthorizationFailed,
        partitions: Vec::new(),
    };
    assert_eq!(fixture.heal_report().rejections, [rejection]);
}

#[test]
fn a_retry_is_rejected_only_with_an_error_that_leaves_its_first_attempt_open() {
    for (error, value, is_rejected) in [
        (ErrorCode::MessageTooLarge, 33, false),
        (ErrorCode::MessageTooLarge, 34, true),
        (ErrorCode::NotLeaderOrFollower, 33, true),
    ] {
        let fixture = Fixture::unarmed(RequestAction::RejectRequest, |fault| {
            fault.error = Some(error)
        });
        fixture.proxy.record(LIBRARY);
        let link = fixture.connect();
        link.forward(&produce_record(1, 33, None));
        fixture.arm();
        let second = produce_record(2, value, None);
        link.client.send(&[&second]);
        let is_replaced = link.broker.receive().unwrap() != second;
        assert_eq!(is_replaced, is_rejected, "{error} {value}");
    }
}

#[test]
fn a_black_hole_discards_requests_until_the_heal_resets_the_connection() {
    let fixture = Fixture::unarmed(RequestAction::BlackHole, |_| {});
    let link = fixture.connect();
    fixture.arm();
    link.client.send(&[&produce(1, -1)]);
    fixture.await_hit();
    assert!(!link.client.has_input() && !link.broker.has_input());
    assert!(fixture.heal().ends_with("got no response"));
    assert_eq!((link.client.receive(), link.broker.receive()), (None, None));
    fixture
        .connect()
        .assert_unaffected(&produce(2, -1), &produced(2, 0));
}

#[test]
fn stale_metadata_names_the_previous_leader_once_there_is_one() {
    use kafka_protocol::messages::metadata_response::{
        MetadataResponsePartition, MetadataResponseTopic,
    };
    use kafka_protocol::messages::{MetadataRequest, MetadataResponse};

    let led_by = |leader: i32| {
        let partition = MetadataResponsePartition::default().with_leader_id(leader.into());
        let topic = MetadataResponseTopic::default().with_partitions(vec![partition]);
        response(
            1,
            VERSION,
            &MetadataResponse::default().with_topics(vec![topic]),
        )
    };
    let fixture = Fixture::new(RequestAction::StaleMetadata, |_| {});
    let (link, lookup) = (fixture.connect(), request(1, &MetadataRequest::default()));
    link.assert_unaffected(&lookup, &led_by(1));
    assert_eq!(link.call(&lookup, &led_by(2)), Some(led_by(1)));
    link.assert_unaffected(&lookup, &led_by(2));
}

#[test]
fn a_reset_discards_the_request() {
    let fixture = Fixture::new(RequestAction::ResetConnection, |_| {});
    let link = fixture.connect();
    link.client.send(&[&produce(1, 1)]);
    assert_eq!((link.client.receive(), link.broker.receive()), (None, None));
}

#[test]
fn a_held_abort_arrives_inside_the_next_transaction() {
    let fixture = Fixture::new(RequestAction::HoldRequest, |fault| {
        (fault.committed, fault.count) = (Some(false), None);
        fault.release_after = Some(vec![Api::EndTxn, Api::Produce]);
    });
    let (first, second) = (fixture.connect(), fixture.connect());
    first.assert_unaffected(&end_txn(1, true), &ended(1, 0));
    first.client.send(&[&end_txn(2, false), &produce(3, -1)]);
    assert_eq!(first.client.receive(), None);

    second.assert_unaffected(&end_txn(4, false), &ended(4, CONCURRENT_TRANSACTIONS));
    second.assert_unaffected(&produce(5, -1), &produced(5, 0));
    second.assert_unaffected(&end_txn(6, false), &ended(6, 0));
    second.forward(&produce(7, -1));
    assert!(!first.broker.has_input());

    second.broker.send(&[&produced(7, 0)]);
    assert_eq!(first.broker.receive(), Some(end_txn(2, false)));
    assert!(!second.client.has_input());
    first.broker.send(&[&ended(2, 0)]);
    assert_eq!(second.client.receive(), Some(produced(7, 0)));
    assert_eq!(first.broker.receive(), None);
    assert_eq!(fixture.heal_report().applied_late, 1);
}

#[test]
fn the_log_says_when_a_held_request_was_released() {
    let fixture = Fixture::new(RequestAction::HoldRequest, |_| {});
    let log = fixture.record(LIBRARY);
    let before_release = fixture.record(LIBRARY);
    let (link, sent) = (fixture.connect(), produce_record(1, 33, None));
    link.client.send(&[&sent]);
    assert_eq!(link.client.receive(), None);
    assert_eq!(read(before_release).requests[0].released_ns, None);
    let broker = std::thread::spawn(move || {
        assert_eq!(link.broker.receive(), Some(sent));
        link.broker.send(&[&produced(1, 0)]);
    });
    fixture.heal_report();
    broker.join().unwrap();
    let held = read(log).requests.remove(0);
    assert!(held.released_ns > Some(held.sent_ns));
}

#[test]
fn healing_releases_a_request_that_was_never_retried() {
    let fixture = Fixture::new(RequestAction::HoldRequest, |_| {});
    let link = fixture.connect();
    link.client.send(&[&produce(1, -1)]);
    assert_eq!(link.client.receive(), None);
    let broker = std::thread::spawn(move || {
        assert_eq!(link.broker.receive(), Some(produce(1, -1)));
        link.broker.send(&[&produced(1, 0)]);
    });
    let report = fixture.heal_report();
    assert_eq!(report.applied_late, 0);
    let evidence = report.requests.join("\n");
    assert!(
        evidence.contains("by the heal") && evidence.ends_with("offset 42)"),
        "{evidence}"
    );
    broker.join().unwrap();
}

#[test]
fn without_the_lab_a_client_id_identifies_an_instance() {
    let fixture = Fixture::unarmed(RequestAction::DropResponse, |fault| {
        fault.apis = vec![Api::Produce];
        fault.selector.role = TargetRole::Node("app-2".to_owned());
    });
    let view = ClusterView {
        instances: vec!["app-1".to_owned(), "app-2".to_owned()],
        ..ClusterView::default()
    };
    let mut nemesis = fixture.proxy.nemesis();
    nemesis
        .start(&fixture.planned, &view, &mut Targets::new())
        .unwrap();
    fixture.proxy.record(LIBRARY);
    let mut events = fixture.proxy.request_events();
    for (client_id, name, is_hit) in [
        ("app-1", "app-1", false),
        ("app-2x", "local", false),
        ("app-2", "app-2", true),
    ] {
        let link = fixture.connect_as(client_id);
        let response = link.call(&produce_to_partition(1), &produced(1, 0));
        assert_eq!(response.is_none(), is_hit, "{client_id}");
        assert_eq!(next_ended(&mut events)[0].client, name);
    }
}
