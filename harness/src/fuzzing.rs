//! Entry points that let the `fuzzing` crate call the harness's parsers without any I/O.

use bytes::{BufMut, Bytes, BytesMut};
use std::sync::LazyLock;

use plimsoll_campaign::fuzzing::{parse_search_manifest, parse_soak_log, parse_suite};
use plimsoll_clusters::evidence::read_batches;
use plimsoll_clusters::parse_docker_inspect;
use plimsoll_engine::run_dir::parse_manifest;
use plimsoll_engine::session::NodeReport;
use plimsoll_report::evidence::DiskEvidence;
use plimsoll_spec::scenario::Scenario;
use plimsoll_systems::Description;
use plimsoll_workloads::clients::groups::{CoordinatorKey, GroupRequest};
use plimsoll_workloads::clients::kafka;
use plimsoll_workloads::clients::kafka::{Api, api_versions};
pub use plimsoll_workloads::clients::registers::StoreProtocol;
use plimsoll_workloads::clients::registers::{
    Progress, ReadLevel, RegisterOp, RegisterRequest, RegisterSettings, ReplicationStatus,
    protocol, protocol_for_roles,
};
use plimsoll_workloads::clients::{
    ConfigResource, Fetch, HighWatermarks, LogEnds, NewTopic, Produce, RecordFormat, Request,
    library,
};

/// The topic used in all requests.
pub const TOPIC: &str = "log";
/// An upper bound on the protocol steps of one input.
const TURNS_MAX: usize = 64;

/// A text format that [`parse_text`] can parse.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextKind {
    /// A system description.
    System,
    /// A scenario file.
    Scenario,
    /// A soak suite.
    Suite,
    /// One line of output from an `exec:` producer.
    ProducerLine,
    /// The run records in `soak.jsonl`.
    SoakRecords,
    /// The result file of `explore`.
    SearchRecord,
    /// The disk evidence in `disk.json`.
    Evidence,
    /// A run manifest without its final checksum line.
    Manifest,
    /// A node's state from its admin port.
    NodeReport,
    /// The output of `docker inspect`.
    Containers,
}

/// One of each request that the harness sends to a Kafka broker.
static KAFKA_REQUESTS: LazyLock<[Request; 17]> = LazyLock::new(|| {
    let partitions = vec![0];
    let ends = LogEnds { partitions };
    let from = vec![(0, 1)];
    let fetch = Fetch {
        partition: 0,
        offset: 0,
        leader_epoch: 0,
        any_replica: false,
        exact_replica: false,
        max_wait_ms: 0,
        max_bytes: 1,
    };
    [
        Request::Metadata,
        Request::LogEnds(ends.clone()),
        Request::HighWatermarks(HighWatermarks { from }),
        Request::DescribeQuorum,
        Request::LogDirs(ends),
        Request::CreateTopic(NewTopic {
            name: TOPIC.to_owned(),
            partitions: 1,
            replication_factor: 3,
            configs: Vec::new(),
        }),
        Request::InitProducerId,
        Request::Produce(Produce {
            format: RecordFormat::default(),
            partition: 0,
            value: 1,
            acks: 1,
            timeout_ms: 1,
            sequence: None,
        }),
        Request::Fetch(fetch.clone()),
        Request::DescribeConfigs(ConfigResource::Topic),
        Request::Features,
        Request::FetchLog(fetch),
        Request::Group(GroupRequest::List),
        Request::Group(GroupRequest::FindCoordinator(CoordinatorKey::Transaction(
            "t".to_owned(),
        ))),
        Request::Group(GroupRequest::Offsets {
            group: "g".to_owned(),
            partitions: vec![0],
            require_stable: true,
        }),
        Request::Group(GroupRequest::DescribeClassic("g".to_owned())),
        Request::Group(GroupRequest::DescribeConsumer("g".to_owned())),
    ]
});

/// Returns the selector bytes, API key and version of each response that [`decode_kafka_response`]
/// supports.
pub fn kafka_response_kinds() -> Vec<([u8; 2], i16, i16)> {
    let requests = (0..).zip(KAFKA_REQUESTS.iter());
    let versions = requests.flat_map(|(index, request)| {
        let api = Api::for_request(request);
        let (min, max) = api.supported_versions();
        let describe = move |(offset, version)| ([index, offset], api.key() as i16, version);
        (0..).zip(min..=max).map(describe)
    });
    versions.collect()
}

/// Decodes a Kafka response without its length and correlation ID. The first two bytes of `input`
/// select the request and the version.
pub fn decode_kafka_response(input: &[u8]) {
    let [index, offset, body @ ..] = input else {
        return;
    };
    let request = &KAFKA_REQUESTS[usize::from(*index) % KAFKA_REQUESTS.len()];
    let (min, max) = Api::for_request(request).supported_versions();
    let version = (min + i16::from(*offset)).min(max);
    let correlation = 7_i32;
    let frame = [&correlation.to_be_bytes(), body].concat();
    let _read = kafka::decode(request, version, TOPIC, correlation, &frame);
    let _offer = api_versions::decode(correlation, &frame);
}

/// Decodes a key-value store's responses to a series of operations, starting with the handshake.
/// The input also selects the operations.
pub fn decode_store_responses(speaks: StoreProtocol, input: &[u8]) {
    let settings = RegisterSettings {
        wait_for_replicas: 1,
        ..RegisterSettings::new(TOPIC)
    };
    let Some((first, input)) = input.split_first() else {
        return;
    };
    let mut protocol = match first % 16 {
        15 => protocol_for_roles(speaks, &settings),
        _ => protocol(speaks, &settings),
    };
    let mut received = BytesMut::from(input);
    if protocol.handshake().is_none() {
        protocol.encode(&operation(*first));
    }
    for _ in 0..TURNS_MAX {
        match protocol.decode(&mut received) {
            Ok(Progress::Send(_)) => {}
            Ok(Progress::Ready | Progress::Response(_)) => {
                let next = received.first().map_or(*first, |next| next ^ first);
                protocol.encode(&operation(next));
            }
            Ok(Progress::Incomplete) | Err(_) => break,
        }
    }
    if speaks == StoreProtocol::Postgresql {
        let _standing = ReplicationStatus::decode(&mut BytesMut::from(input));
    }
}

fn operation(number: u8) -> RegisterRequest {
    let (one, two) = ("1".to_owned(), "2".to_owned());
    let op = match number % 6 {
        0 => RegisterOp::Read(ReadLevel::Newest),
        1 => RegisterOp::Read(ReadLevel::Local),
        2 => RegisterOp::Write {
            value: one,
            context: None,
        },
        3 => RegisterOp::Cas { from: one, to: two },
        4 => RegisterOp::Create { replicas: 3 },
        _ => RegisterOp::Role,
    };
    let key = "k".to_owned();
    RegisterRequest { key, op }
}

/// Decodes a log segment.
pub fn segment(bytes: &[u8]) {
    let _read = read_batches(&Bytes::copy_from_slice(bytes), &mut Vec::new());
}

/// Parses `text` and discards the result.
pub fn parse_text(kind: TextKind, text: &[u8]) {
    let utf8 = || std::str::from_utf8(text).ok();
    match kind {
        TextKind::System => drop(utf8().map(|text| Description::parse("system", text))),
        TextKind::Scenario => drop(utf8().map(|text| Scenario::parse("scenario", text))),
        TextKind::Suite => parse_suite(text),
        TextKind::ProducerLine => drop(utf8().map(|line| library::parse_line(line, true))),
        TextKind::SoakRecords => parse_soak_log(text),
        TextKind::SearchRecord => parse_search_manifest(text),
        TextKind::Evidence => drop(serde_json::from_slice::<DiskEvidence>(text)),
        TextKind::Manifest => {
            let mut sealed = text.to_vec();
            sealed.put_slice(format!("{{\"crc32c\":{}}}\n", crc32c::crc32c(text)).as_bytes());
            drop(parse_manifest(&sealed));
        }
        TextKind::NodeReport => drop(serde_json::from_slice::<NodeReport>(text)),
        TextKind::Containers => drop(parse_docker_inspect(text)),
    }
}
