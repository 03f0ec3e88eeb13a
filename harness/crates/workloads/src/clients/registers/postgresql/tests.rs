use bytes::BufMut;

use super::*;

const READY: &[u8] = b"Z\0\0\0\x05I";

fn row(columns: &[Option<&str>]) -> Vec<u8> {
    let mut body = Vec::new();
    body.put_u16(u16::try_from(columns.len()).expect("few"));
    for column in columns {
        body.put_i32(column.map_or(-1, |text| i32::try_from(text.len()).expect("short")));
        body.put_slice(column.unwrap_or_default().as_bytes());
    }
    message(b'D', &body)
}

fn message(kind: u8, body: &[u8]) -> Vec<u8> {
    let mut bytes = vec![kind];
    bytes.put_u32(u32::try_from(body.len() + 4).expect("short"));
    bytes.put_slice(body);
    bytes
}

fn error(severity: &str, code: &str) -> Vec<u8> {
    let text = format!("SFEHLER\0V{severity}\0C{code}\0Mno\0\0");
    message(b'E', text.as_bytes())
}

fn start(op: RegisterOp) -> Postgresql {
    let mut postgresql = Postgresql::new("log");
    let key = "k".to_owned();
    postgresql.encode(&RegisterRequest { key, op });
    postgresql
}

fn respond(op: RegisterOp, messages: &[&[u8]]) -> RegisterResponse {
    match start(op).decode(&mut BytesMut::from(&messages.concat()[..])) {
        Ok(Progress::Response(response)) => response,
        other => panic!("{other:?}"),
    }
}

fn write() -> RegisterOp {
    let (value, context) = ("\"it's\"".to_owned(), None);
    RegisterOp::Write { value, context }
}

fn cas() -> RegisterOp {
    let (from, to) = ("1".to_owned(), "2".to_owned());
    RegisterOp::Cas { from, to }
}

fn written(version: Option<u64>) -> RegisterResponse {
    let context = None;
    RegisterResponse::Written { version, context }
}

#[test]
fn encodes_a_simple_query_with_escaped_literals() {
    assert_eq!(query("SELECT 1"), b"Q\0\0\0\x0dSELECT 1\0");
    let (key, op) = ("k".to_owned(), write());
    let bytes = Postgresql::new("log").encode(&RegisterRequest { key, op });
    let text = String::from_utf8_lossy(&bytes);
    assert!(text.contains("VALUES ('log/k', '\"it''s\"', 1)"), "{text}");
}

#[test]
fn handshake_succeeds_unless_the_server_rejects_it() {
    let mut postgresql = Postgresql::new("log");
    let handshake = postgresql.handshake().expect("a handshake");
    assert!(
        handshake.starts_with(b"\0\0\0\x29\0\x03\0\0user\0plimsoll\0"),
        "{handshake:?}"
    );
    let accepted = [
        message(b'R', &[0; 4]),
        message(b'S', b"a\0b\0"),
        READY.to_vec(),
    ]
    .concat();
    assert_eq!(
        postgresql
            .decode(&mut BytesMut::from(&accepted[..]))
            .unwrap(),
        Progress::Ready
    );
    for refused in [message(b'R', &[0, 0, 0, 10]), error("FATAL", "57P03")] {
        postgresql.handshake();
        assert!(
            postgresql
                .decode(&mut BytesMut::from(&refused[..]))
                .is_err()
        );
    }
}

#[test]
fn write_and_cas_return_the_new_version() {
    let updated = row(&[Some("4")]);
    assert_eq!(respond(write(), &[&updated, READY]), written(Some(4)));
    assert_eq!(respond(cas(), &[&updated, READY]), written(Some(4)));
    assert_eq!(respond(cas(), &[READY]), RegisterResponse::Mismatch);
}

#[test]
fn standby_serves_only_local_reads() {
    let present = row(&[Some("t"), Some("17"), Some("4")]);
    let read = |values: &[&str], version| RegisterResponse::Read {
        values: values.iter().map(|value| (*value).to_owned()).collect(),
        version,
        context: None,
    };
    let local = RegisterOp::Read(ReadLevel::Local);
    assert_eq!(
        respond(local.clone(), &[&present, READY]),
        read(&["17"], Some(4))
    );
    let absent = row(&[Some("t"), None, None]);
    assert_eq!(respond(local, &[&absent, READY]), read(&[], None));
    assert_eq!(
        respond(RegisterOp::Read(ReadLevel::Newest), &[&present, READY]),
        not_leader()
    );
    assert_eq!(
        respond(write(), &[&error("ERROR", READ_ONLY), READY]),
        not_leader()
    );
}

#[test]
fn only_a_rolled_back_write_is_a_definite_failure() {
    for (severity, code, expected) in [
        ("ERROR", "42P01", true),
        ("ERROR", COMPLETION_UNKNOWN, false),
        ("FATAL", "57P01", false),
    ] {
        let response = respond(write(), &[&error(severity, code), READY]);
        let RegisterResponse::Error { is_definite, .. } = response else {
            panic!("{response:?}");
        };
        assert_eq!(is_definite, expected, "{severity} {code}");
    }
}

#[test]
fn create_waits_for_streaming_standbys() {
    let create = || RegisterOp::Create { replicas: 3 };
    let early = respond(create(), &[&row(&[Some("f"), Some("1")]), READY]);
    assert!(
        matches!(
            early,
            RegisterResponse::Error {
                is_definite: true,
                ..
            }
        ),
        "{early:?}"
    );
    assert_eq!(
        respond(create(), &[&row(&[Some("t"), Some("0")]), READY]),
        not_leader()
    );
    let mut postgresql = start(create());
    let all = [&row(&[Some("f"), Some("2")]), READY].concat();
    let progress = postgresql.decode(&mut BytesMut::from(&all[..]));
    assert_eq!(progress.unwrap(), Progress::Send(query(CREATE_TABLE)));
    let progress = postgresql.decode(&mut BytesMut::from(READY));
    assert_eq!(progress.unwrap(), Progress::Response(written(None)));
}

#[test]
fn server_in_recovery_is_not_the_leader() {
    for (in_recovery, is_leader) in [("f", true), ("t", false)] {
        let role = respond(
            RegisterOp::Role,
            &[&row(&[Some(in_recovery), Some("3")]), READY],
        );
        let epoch = Some(3);
        assert_eq!(role, RegisterResponse::Role { is_leader, epoch });
    }
}

#[test]
fn waits_for_partial_messages_and_rejects_malformed_ones() {
    let whole = [&row(&[Some("4")]), READY].concat();
    for end in 0..whole.len() {
        let progress = start(write()).decode(&mut BytesMut::from(&whole[..end]));
        assert_eq!(progress.unwrap(), Progress::Incomplete, "{end}");
    }
    for malformed in [
        b"HTTP/1.1".to_vec(),
        b"D\x7f\xff\xff\xff".to_vec(),
        b"D\xff\xff\xff\xff".to_vec(),
        message(b'D', b"\xff\xff"),
        message(b'E', b"Munterminated"),
        message(b'D', b"\0\x01"),
        message(b'D', b"\0\x01\0\0\0\x09"),
    ] {
        assert!(
            start(write())
                .decode(&mut BytesMut::from(&malformed[..]))
                .is_err()
        );
    }
}
