//! Responses from key-value stores. The first byte of an input selects the operation.

use bytes::BytesMut;
use plimsoll_workloads::clients::registers::{
    HttpApi, Progress, Protocol, ReadLevel, RegisterOp, RegisterRequest, RegisterSettings,
    ReplicationStatus, StoreCodec, StoreProtocol, protocol, protocol_for_roles,
};

use crate::{HeapLimit, Target};

macro_rules! store {
    ($target:ident, $name:literal, $store:ident, $seeds:expr) => {
        /// A connection to this store.
        pub const $target: Target = Target {
            name: $name,
            seeds: || for_each_operation($seeds),
            read: |input| decode_store_responses(StoreProtocol::$store, input),
            heap: HeapLimit::DEFAULT,
        };
    };
}

store!(
    BUILTIN,
    "builtin-responses",
    Builtin,
    &[
        &http(200, r#"{"values":["1","2"],"version":3,"context":"n1:2"}"#),
        &http(200, r#"{"leads":true,"epoch":7}"#),
        &http(503, r#"{"error":"no leader","certain":true}"#),
    ]
);
store!(
    ETCD,
    "etcd-responses",
    Etcd,
    &[
        &http(
            200,
            r#"{"header":{"revision":"7"},"kvs":[{"value":"MQ==","mod_revision":"5"}]}"#
        ),
        &http(
            200,
            r#"{"header":{"member_id":"1"},"leader":"1","raftTerm":"3","succeeded":true}"#
        ),
        &http(503, r#"{"error":"etcdserver: no leader","code":14}"#),
    ]
);
store!(
    REDIS,
    "redis-responses",
    Redis,
    &[
        b"+OK\r\n:2\r\n",
        b"$2\r\n17\r\n",
        b"*3\r\n$6\r\nmaster\r\n:14\r\n*1\r\n*3\r\n$1\r\na\r\n$1\r\n1\r\n$-1\r\n",
        b"-READONLY no\r\n-ERR no\r\n",
    ]
);
store!(
    ZOOKEEPER,
    "zookeeper-responses",
    Zookeeper,
    &[
        &[SESSION, &jute(0, b""), &jute(0, DATA), &jute(0, b"")].concat(),
        &[SESSION, &jute(-101, b""), &jute(-110, b""), &jute(0, b"")].concat(),
        b"Zxid: 0x500000001\nMode: leader\nNode count: 5\n",
    ]
);
store!(
    CASSANDRA,
    "cassandra-responses",
    Cassandra,
    &[
        &[cql(2, b""), cql(8, b"\0\0\0\x01"), cql(8, ROW)].concat(),
        &[cql(2, b""), cql(0, b"\0\0\x10\0\0\x02no")].concat(),
    ]
);
store!(
    POSTGRESQL,
    "postgresql-responses",
    Postgresql,
    &[
        &[
            &pg(b'R', &[0; 4]),
            READY,
            &pg(b'D', b"\0\x03\0\0\0\x01f\0\0\0\x011\xff\xff\xff\xff"),
            READY
        ]
        .concat(),
        &[READY, &pg(b'E', b"VERROR\0C25006\0Mno\0\0"), READY].concat(),
    ]
);

const SESSION: &[u8] = b"\0\0\0\x25\0\0\0\0\0\0\x13\x88\0\0\0\0\0\0\0\x07\
    \0\0\0\x10\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0";
/// A znode's data, four 64-bit stat fields and its version.
const DATA: &[u8] =
    b"\0\0\0\x011\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x03";
/// A CQL result with one row and one column.
const ROW: &[u8] = b"\0\0\0\x02\0\0\0\x05\0\0\0\x01\0\0\0\x01\0\0\0\x01\x01";
const READY: &[u8] = b"Z\0\0\0\x05I";

/// An upper bound on the protocol steps of one input.
const TURNS_MAX: usize = 64;

/// Decodes a key-value store's responses to a series of operations, starting with the handshake.
/// The input also selects the operations.
fn decode_store_responses(speaks: StoreProtocol, input: &[u8]) {
    let settings = RegisterSettings {
        wait_for_replicas: 1,
        ..RegisterSettings::new("log")
    };
    let Some((first, input)) = input.split_first() else {
        return;
    };
    let codec = match first % 16 {
        15 => protocol_for_roles(speaks, &settings),
        _ => protocol(speaks, &settings),
    };
    match codec {
        StoreCodec::Tcp(mut protocol) => decode_stream(&mut *protocol, *first, input),
        StoreCodec::Http(mut api) => decode_http_response(&mut *api, *first, input),
    }
    if speaks == StoreProtocol::Postgresql {
        let _standing = ReplicationStatus::decode(&mut BytesMut::from(input));
    }
}

fn decode_stream(protocol: &mut dyn Protocol, first: u8, input: &[u8]) {
    let mut received = BytesMut::from(input);
    if protocol.handshake().is_none() {
        protocol.encode(&operation(first));
    }
    for _ in 0..TURNS_MAX {
        match protocol.decode(&mut received) {
            Ok(Progress::Send(_)) => {}
            Ok(Progress::Ready | Progress::Response(_)) => {
                let next = received.first().map_or(first, |next| next ^ first);
                protocol.encode(&operation(next));
            }
            Ok(Progress::Incomplete) | Err(_) => break,
        }
    }
}

/// Decodes an input in the form that [`http`] returns.
fn decode_http_response(api: &mut dyn HttpApi, first: u8, input: &[u8]) {
    if let Some((status, body)) = input.split_first_chunk() {
        let _request = api.encode(&operation(first));
        let _response = api.decode(u16::from_be_bytes(*status), body);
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

/// Pairs each response with each operation selector.
fn for_each_operation(responses: &[&[u8]]) -> Vec<Vec<u8>> {
    let operations = (0..6).chain([15]);
    operations
        .flat_map(|operation| {
            responses
                .iter()
                .map(move |response| [&[operation], *response].concat())
        })
        .collect()
}

/// Returns the status and the body of an HTTP response. Its framing is left to hyper.
fn http(status: u16, body: &str) -> Vec<u8> {
    [&status.to_be_bytes(), body.as_bytes()].concat()
}

fn length(bytes: usize) -> [u8; 4] {
    u32::try_from(bytes).unwrap_or(0).to_be_bytes()
}

/// Returns a ZooKeeper reply: xid, zxid, error code and body.
fn jute(error: i32, rest: &[u8]) -> Vec<u8> {
    let head = [&length(16 + rest.len())[..], &[0; 12], &error.to_be_bytes()].concat();
    [&head, rest].concat()
}

/// Returns a CQL v4 response frame.
fn cql(opcode: u8, body: &[u8]) -> Vec<u8> {
    [&[0x84, 0, 0, 0, opcode], &length(body.len())[..], body].concat()
}

/// Returns a PostgreSQL backend message.
fn pg(kind: u8, body: &[u8]) -> Vec<u8> {
    [&[kind], &length(4 + body.len())[..], body].concat()
}
