//! The readers of what others wrote, without the sockets, processes and files that it comes from. Only
//! `fuzzing/` uses them from here.

use std::path::Path;
use std::sync::LazyLock;

use bytes::{BufMut, Bytes, BytesMut};

use crate::clients::kafka::{self, Api, api_versions};
pub use crate::clients::registers::Speaks;
use crate::clients::registers::{
    ReadLevel, RegisterOp, RegisterRequest, RegisterSettings, Standing, Turn, protocol,
    protocol_for_roles,
};
use crate::clients::{
    ConfigResource, Fetch, HighWatermarks, LogEnds, NewTopic, Produce, RecordFormat, Request,
    library::said as producer_said,
};
use crate::evidence::{DiskEvidence, read_batches};
use crate::explore::Record;
use crate::scenario::Scenario;
use crate::session::NodeReport;
use crate::soak::{Suite, parse_records};
use crate::store::parse_manifest;
use crate::systems::{Description, inspected};

/// The topic that all requests are about.
pub const TOPIC: &str = "log";
/// More requests than any operation takes.
const TURNS_MAX: usize = 64;

/// Texts that a person or a run of plimsoll wrote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Written {
    /// How a system is started.
    System,
    /// Faults at set times.
    Scenario,
    /// What a soak runs.
    Suite,
    /// One line of a producer's process.
    ProducerLine,
    /// The runs of a soak.
    SoakRecords,
    /// What a search has left.
    SearchRecord,
    /// What was on the nodes' disks.
    Evidence,
    /// What a run's folder held, all but the last line, which is its checksum.
    Manifest,
    /// What an admin port says of a node.
    NodeReport,
    /// What Docker says of containers.
    Containers,
}

/// Every request that a Kafka broker is asked.
static KAFKA_REQUESTS: LazyLock<[Request; 11]> = LazyLock::new(|| {
    let partitions = vec![0];
    let ends = LogEnds { partitions };
    let from = vec![(0, 1)];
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
        Request::Fetch(Fetch {
            partition: 0,
            offset: 0,
            leader_epoch: 0,
            any_replica: false,
            max_wait_ms: 0,
            max_bytes: 1,
        }),
        Request::DescribeConfigs(ConfigResource::Topic),
        Request::Features,
    ]
});

/// The answers that [`kafka_answer`] can read: the two bytes that choose one, its API's key and its version.
pub fn kafka_answers() -> Vec<([u8; 2], i16, i16)> {
    let requests = (0..).zip(KAFKA_REQUESTS.iter());
    let versions = requests.flat_map(|(nth, request)| {
        let api = Api::of(request);
        let (least, most) = api.spoken();
        let of = move |(offset, version)| ([nth, offset], api.key() as i16, version);
        (0..).zip(least..=most).map(of)
    });
    versions.collect()
}

/// Reads a broker's answer, without its length and correlation id, behind two bytes that choose the
/// request and the version.
pub fn kafka_answer(said: &[u8]) {
    let [nth, offset, body @ ..] = said else {
        return;
    };
    let request = &KAFKA_REQUESTS[usize::from(*nth) % KAFKA_REQUESTS.len()];
    let (least, most) = Api::of(request).spoken();
    let version = (least + i16::from(*offset)).min(most);
    let correlation = 7_i32;
    let frame = [&correlation.to_be_bytes(), body].concat();
    let _read = kafka::decode(request, version, TOPIC, correlation, &frame);
    let _offer = api_versions::decode(correlation, &frame);
}

/// Has a store of registers answer one operation after another with what `said` holds, from the
/// greeting on. The first byte of each operation's answers chooses it.
pub fn store_answers(speaks: Speaks, said: &[u8]) {
    let settings = RegisterSettings {
        wait_for_replicas: 1,
        ..RegisterSettings::of(TOPIC)
    };
    let Some((first, said)) = said.split_first() else {
        return;
    };
    let mut protocol = match first % 16 {
        15 => protocol_for_roles(speaks, &settings),
        _ => protocol(speaks, &settings),
    };
    let mut received = BytesMut::from(said);
    if protocol.greet().is_none() {
        protocol.ask(&operation(*first));
    }
    for _ in 0..TURNS_MAX {
        match protocol.hear(&mut received) {
            Ok(Turn::Send(_)) => {}
            Ok(Turn::Ready | Turn::Answer(_)) => {
                let next = received.first().map_or(*first, |next| next ^ first);
                protocol.ask(&operation(next));
            }
            Ok(Turn::More) | Err(_) => break,
        }
    }
    if speaks == Speaks::Postgresql {
        let _standing = Standing::answer(&mut BytesMut::from(said));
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

/// Reads the segment of a stopped node.
pub fn segment(bytes: &[u8]) {
    let _read = read_batches(&Bytes::copy_from_slice(bytes), &mut Vec::new());
}

/// Reads a text.
pub fn written(what: Written, text: &[u8]) {
    let utf8 = || std::str::from_utf8(text).ok();
    match what {
        Written::System => drop(utf8().map(|text| Description::parse("system", text))),
        Written::Scenario => drop(utf8().map(|text| Scenario::parse("scenario", text))),
        Written::Suite => drop(utf8().map(|text| Suite::parse("suite", text))),
        Written::ProducerLine => drop(utf8().map(|line| producer_said(line, true))),
        Written::SoakRecords => drop(parse_records(text, Path::new("soak.jsonl"))),
        Written::SearchRecord => drop(serde_json::from_slice::<Record>(text)),
        Written::Evidence => drop(serde_json::from_slice::<DiskEvidence>(text)),
        Written::Manifest => {
            let mut sealed = text.to_vec();
            sealed.put_slice(format!("{{\"crc32c\":{}}}\n", crc32c::crc32c(text)).as_bytes());
            drop(parse_manifest(&sealed));
        }
        Written::NodeReport => drop(serde_json::from_slice::<NodeReport>(text)),
        Written::Containers => drop(inspected(text)),
    }
}
