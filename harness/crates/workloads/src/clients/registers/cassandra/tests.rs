use bytes::BufMut;

use super::*;

const APPLIED: &[u8] = b"\0\0\0\x02\0\0\0\x05\0\0\0\x01\0\0\0\x01\0\0\0\x01\x01";
const NOT_APPLIED: &[u8] = b"\0\0\0\x02\0\0\0\x05\0\0\0\x02\0\0\0\x01\0\0\0\x01\0\0\0\0\x012";
const DONE: &[u8] = b"\0\0\0\x01";

fn response(opcode: u8, body: &[u8]) -> BytesMut {
    let mut frame = BytesMut::from(&b"\x84\0\0\0"[..]);
    frame.put_u8(opcode);
    frame.put_u32(u32::try_from(body.len()).expect("short"));
    frame.extend_from_slice(body);
    frame
}

fn error(code: u32) -> BytesMut {
    let mut body = code.to_be_bytes().to_vec();
    body.extend_from_slice(b"\0\x02no");
    response(0, &body)
}

fn start(writes: Consistency, op: RegisterOp) -> (Cassandra, Vec<u8>) {
    let settings = RegisterSettings {
        writes,
        ..RegisterSettings::new("log")
    };
    let mut cassandra = Cassandra::new(&settings);
    let key = "k".to_owned();
    let bytes = cassandra.encode(&RegisterRequest { key, op });
    (cassandra, bytes)
}

fn respond(cassandra: &mut Cassandra, mut bytes: BytesMut) -> Progress {
    let progress = cassandra.decode(&mut bytes).expect("a valid response");
    assert!(bytes.is_empty());
    progress
}

fn write() -> RegisterOp {
    let (value, context) = ("1".to_owned(), None);
    RegisterOp::Write { value, context }
}

fn cas() -> RegisterOp {
    let (from, to) = ("1".to_owned(), "2".to_owned());
    RegisterOp::Cas { from, to }
}

#[test]
fn encodes_values_and_consistency_level() {
    let bytes = start(Consistency::All, write()).1;
    assert_eq!(&bytes[..9], b"\x04\0\0\0\x07\0\0\0\x4e");
    let end = b" = ?\0\x05\x13\0\x02\0\0\0\x011\0\0\0\x05log/k\0\x08";
    assert!(bytes.ends_with(end), "{bytes:?}");
}

#[test]
fn create_waits_for_the_table_on_every_replica() {
    let (mut cassandra, _) = start(Consistency::Quorum, RegisterOp::Create { replicas: 3 });
    assert!(matches!(
        respond(&mut cassandra, response(8, DONE)),
        Progress::Send(_)
    ));
    assert!(matches!(
        respond(&mut cassandra, response(8, DONE)),
        Progress::Send(_)
    ));
    let no_rows = b"\0\0\0\x02\0\0\0\x05\0\0\0\x01\0\0\0\0";
    assert_eq!(respond(&mut cassandra, response(8, no_rows)), written());
}

#[test]
fn reads_present_and_missing_keys() {
    let read = |values: &[&str]| {
        Progress::Response(RegisterResponse::Read {
            values: values.iter().map(|value| (*value).to_owned()).collect(),
            version: None,
            context: None,
        })
    };
    for (body, expected) in [
        (
            &b"\0\0\0\x02\0\0\0\x05\0\0\0\x01\0\0\0\x01\0\0\0\x0217"[..],
            read(&["17"]),
        ),
        (b"\0\0\0\x02\0\0\0\x05\0\0\0\x01\0\0\0\0", read(&[])),
    ] {
        let mut cassandra = start(Consistency::One, RegisterOp::Read(ReadLevel::Newest)).0;
        assert_eq!(respond(&mut cassandra, response(8, body)), expected);
    }
}

#[test]
fn cas_reports_whether_it_was_applied() {
    let mut cassandra = start(Consistency::Quorum, cas()).0;
    assert_eq!(respond(&mut cassandra, response(8, APPLIED)), written());
    let mut cassandra = start(Consistency::Quorum, cas()).0;
    let mismatch = Progress::Response(RegisterResponse::Mismatch);
    assert_eq!(respond(&mut cassandra, response(8, NOT_APPLIED)), mismatch);
}

#[test]
fn serial_write_alternates_update_and_insert_until_applied() {
    let mut cassandra = start(Consistency::Serial, write()).0;
    let absent = b"\0\0\0\x02\0\0\0\x05\0\0\0\x01\0\0\0\x01\0\0\0\x01\0";
    let insert = respond(&mut cassandra, response(8, absent));
    assert!(matches!(&insert, Progress::Send(bytes) if bytes[13..].starts_with(b"INSERT")));
    let update = respond(&mut cassandra, response(8, NOT_APPLIED));
    assert!(matches!(&update, Progress::Send(bytes) if bytes[13..].starts_with(b"UPDATE")));
    assert_eq!(respond(&mut cassandra, response(8, APPLIED)), written());
}

#[test]
fn unavailable_is_definite_for_a_plain_write_but_not_for_cas() {
    let write_timeout = 0x1100;
    for (op, code, expected) in [
        (write(), UNAVAILABLE, true),
        (cas(), UNAVAILABLE, false),
        (write(), write_timeout, false),
        (RegisterOp::Read(ReadLevel::Newest), 0x1200, true),
    ] {
        let progress = respond(&mut start(Consistency::Quorum, op).0, error(code));
        let Progress::Response(RegisterResponse::Error { is_definite, .. }) = progress else {
            panic!("{progress:?}");
        };
        assert_eq!(is_definite, expected, "{code:x}");
    }
}

#[test]
fn reports_no_leader_and_completes_the_handshake() {
    let mut cassandra = start(Consistency::Quorum, RegisterOp::Role).0;
    let (is_leader, epoch) = (false, None);
    let role = Progress::Response(RegisterResponse::Role { is_leader, epoch });
    assert_eq!(respond(&mut cassandra, response(6, b"\0\0")), role);
    assert_eq!(cassandra.handshake().map(|bytes| bytes.len()), Some(31));
    assert_eq!(respond(&mut cassandra, response(2, b"")), Progress::Ready);
}

#[test]
fn waits_for_partial_frames_and_rejects_malformed_ones() {
    let whole = response(8, APPLIED);
    for end in 0..whole.len() {
        let progress = start(Consistency::Quorum, cas())
            .0
            .decode(&mut BytesMut::from(&whole[..end]));
        assert_eq!(progress.unwrap(), Progress::Incomplete, "{end}");
    }
    let mut malformed = vec![
        BytesMut::from(&b"HTTP"[..]),
        response(8, b"\0"),
        response(99, b""),
    ];
    malformed.push(response(8, &APPLIED[..18]));
    for mut bytes in malformed {
        assert!(
            start(Consistency::Quorum, cas())
                .0
                .decode(&mut bytes)
                .is_err()
        );
    }
}
