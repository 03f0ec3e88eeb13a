use bytes::BufMut;

use super::*;

/// Encodes a response frame.
fn response(zxid: i64, error: i32, rest: &[u8]) -> BytesMut {
    let mut frame = BytesMut::new();
    frame.put_i32(i32::try_from(16 + rest.len()).expect("short"));
    frame.put_i32(1);
    frame.put_i64(zxid);
    frame.put_i32(error);
    frame.extend_from_slice(rest);
    frame
}

/// Encodes a `getData` body: the data, czxid, mzxid, ctime, mtime, version and unused fields.
fn data(text: &str, mzxid: i64, version: i32) -> Vec<u8> {
    let mut bytes = Vec::new();
    bytes.put_i32(i32::try_from(text.len()).expect("short"));
    bytes.extend_from_slice(text.as_bytes());
    for number in [1, mzxid, 0, 0] {
        bytes.put_i64(number);
    }
    bytes.put_i32(version);
    bytes.extend_from_slice(&[0; 32]);
    bytes
}

fn start(op: RegisterOp) -> (Zookeeper, Vec<u8>) {
    let mut zookeeper = Zookeeper::new("log");
    let key = "k".to_owned();
    let bytes = zookeeper.encode(&RegisterRequest { key, op });
    (zookeeper, bytes)
}

fn respond(zookeeper: &mut Zookeeper, mut bytes: BytesMut) -> Progress {
    let progress = zookeeper.decode(&mut bytes).expect("a valid response");
    assert!(bytes.is_empty());
    progress
}

fn write() -> RegisterOp {
    let (value, context) = ("17".to_owned(), None);
    RegisterOp::Write { value, context }
}

fn cas() -> RegisterOp {
    let (from, to) = ("17".to_owned(), "18".to_owned());
    RegisterOp::Cas { from, to }
}

#[test]
fn write_encodes_an_unconditional_set_data() {
    let golden = b"\0\0\0\x1c\0\0\0\x01\0\0\0\x05\0\0\0\x06/log/k\0\0\0\x0217\xff\xff\xff\xff";
    assert_eq!(start(write()).1, golden);
}

#[test]
fn handshake_fails_without_a_session_id() {
    let mut zookeeper = Zookeeper::new("log");
    let handshake = zookeeper.handshake().expect("a handshake");
    assert_eq!((handshake.len(), &handshake[..4]), (49, &[0, 0, 0, 45][..]));
    let session = |number: i64| {
        let mut frame = BytesMut::new();
        frame.put_i32(37);
        frame.put_i64(5000);
        frame.put_i64(number);
        frame.extend_from_slice(&[0; 21]);
        frame
    };
    assert_eq!(respond(&mut zookeeper, session(7)), Progress::Ready);
    zookeeper.handshake();
    assert!(zookeeper.decode(&mut session(0)).is_err());
}

#[test]
fn write_creates_a_missing_key_and_retries_after_a_race() {
    let mut zookeeper = start(write()).0;
    let create = respond(&mut zookeeper, response(5, NO_NODE, b""));
    assert!(
        matches!(&create, Progress::Send(bytes) if bytes[11] == 1),
        "{create:?}"
    );
    let again = respond(&mut zookeeper, response(6, NODE_EXISTS, b""));
    assert!(
        matches!(&again, Progress::Send(bytes) if bytes[11] == 5),
        "{again:?}"
    );
    assert_eq!(
        respond(&mut zookeeper, response(7, 0, b"")),
        written(Some(7))
    );
}

#[test]
fn cas_is_conditional_on_the_version_it_read() {
    let mut zookeeper = start(cas()).0;
    assert!(matches!(
        respond(&mut zookeeper, response(5, 0, b"")),
        Progress::Send(_)
    ));
    let Progress::Send(set) = respond(&mut zookeeper, response(5, 0, &data("17", 4, 3))) else {
        panic!("a matching value must trigger setData");
    };
    assert!(set.ends_with(b"18\0\0\0\x03"), "{set:?}");
    let mismatch = Progress::Response(RegisterResponse::Mismatch);
    assert_eq!(
        respond(&mut zookeeper, response(6, BAD_VERSION, b"")),
        mismatch
    );
    let mut zookeeper = start(cas()).0;
    respond(&mut zookeeper, response(5, 0, b""));
    assert_eq!(
        respond(&mut zookeeper, response(5, 0, &data("16", 4, 3))),
        mismatch
    );
}

#[test]
fn read_returns_value_and_mzxid() {
    let read = |values: &[&str], version| {
        Progress::Response(RegisterResponse::Read {
            values: values.iter().map(|value| (*value).to_owned()).collect(),
            version,
            context: None,
        })
    };
    let mut zookeeper = start(RegisterOp::Read(ReadLevel::Local)).0;
    let found = respond(&mut zookeeper, response(9, 0, &data("17", 4, 3)));
    assert_eq!(found, read(&["17"], Some(4)));
    let mut zookeeper = start(RegisterOp::Read(ReadLevel::Local)).0;
    assert_eq!(
        respond(&mut zookeeper, response(9, NO_NODE, b"")),
        read(&[], None)
    );
}

#[test]
fn unknown_error_is_indefinite_only_for_writes() {
    for (op, expected) in [
        (write(), false),
        (RegisterOp::Read(ReadLevel::Newest), true),
    ] {
        let progress = respond(&mut start(op).0, response(9, -999, b""));
        let Progress::Response(RegisterResponse::Error { is_definite, .. }) = progress else {
            panic!("{progress:?}");
        };
        assert_eq!(is_definite, expected);
    }
}

#[test]
fn waits_for_partial_frames_and_rejects_malformed_ones() {
    let whole = response(9, 0, &data("17", 4, 3));
    for end in 0..whole.len() {
        let mut zookeeper = start(RegisterOp::Read(ReadLevel::Local)).0;
        let progress = zookeeper.decode(&mut BytesMut::from(&whole[..end]));
        assert_eq!(progress.unwrap(), Progress::Incomplete, "{end}");
    }
    for malformed in [
        &b"HTTP/1.1 400"[..],
        b"\0\0\0\x02\0\0",
        b"\0\0\0\x11\0\0\0\x01\0\0\0\0\0\0\0\0\0\0\0\0\0",
    ] {
        let mut zookeeper = start(RegisterOp::Read(ReadLevel::Local)).0;
        assert!(
            zookeeper.decode(&mut BytesMut::from(malformed)).is_err(),
            "{malformed:?}"
        );
    }
}

#[test]
fn parses_role_and_epoch_from_srvr() {
    let parse = |text: &str| SrvrCommand.decode(&mut BytesMut::from(text)).unwrap();
    let role = |is_leader, epoch| Progress::Response(RegisterResponse::Role { is_leader, epoch });
    let leader = "Zookeeper version: 3.9.3\nZxid: 0x200000005\nMode: leader\nNode count: 5\n";
    assert_eq!(parse(leader), role(true, Some(2)));
    assert_eq!(
        parse(&leader.replace("leader", "follower")),
        role(false, Some(2))
    );
    assert_eq!(parse(&leader[..40]), Progress::Incomplete);
    let lost = "This ZooKeeper instance is not currently serving requests\n";
    assert_eq!(parse(lost), role(false, None));
}
