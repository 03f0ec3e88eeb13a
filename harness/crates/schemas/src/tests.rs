//! The expected bytes are those that fastavro and Google's protobuf write.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;

use serde_json::{Value as Json, json};
use url::Url;

use crate::{LookupError, Registry, first_avro_number, schema_id};

const READING: &[u8] = b"\0\0\0\0\x01\x22\x02\x06m-1\x04\x04\xd2";
/// The second message of its file, which has the index 1.
const CHARGE: &[u8] = b"\0\0\0\0\x02\x02\x02\x08\x11\x12\x05\x0a\x03EUR\x1a\x02\x08\x3c";

/// Serves the `documents` at their paths until the tests end.
fn serve(documents: Json) -> Url {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
            let document = &documents[head[0].split(' ').nth(1).unwrap()];
            let status = if document.is_null() { 404 } else { 200 };
            write!(stream, "HTTP/1.0 {status} X\r\n\r\n{document}").unwrap();
        }
    });
    url.parse().unwrap()
}

fn registry() -> Url {
    let meter =
        json!({"type": "record", "name": "Meter", "fields": [{"name": "name", "type": "string"}]});
    let price = json!({"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2});
    let reading = json!({"type": "record", "name": "Reading", "fields": [
        {"name": "id", "type": "long"},
        {"name": "meter", "type": ["null", "Meter"], "default": null},
        {"name": "price", "type": price},
    ]});
    let event = json!({"type": "record", "name": "Event", "fields": [
        {"name": "id", "type": {"type": "string", "logicalType": "uuid"}},
        {"name": "kwh", "type": "double"},
        {"name": "note", "type": ["null", "string"], "default": null},
    ]});
    let charge = r#"syntax = "proto3"; import "money.proto"; import "google/protobuf/timestamp.proto";
        message Refund { message Line { string sku = 1; } }
        message Charge { int64 reading_id = 1; Money price = 2; google.protobuf.Timestamp at = 3; }"#;
    let money = r#"syntax = "proto3"; message Money { string currency = 1; int64 cents = 2; }"#;
    let reference = |name, subject| json!([{"name": name, "subject": subject, "version": 1}]);
    serve(json!({
        "/schemas/ids/1": {"schema": reading.to_string(), "references": reference("Meter", "meter")},
        "/subjects/meter/versions/1": {"schema": meter.to_string()},
        "/schemas/ids/2": {"schemaType": "PROTOBUF", "schema": charge, "references": reference("money.proto", "a/money")},
        "/subjects/a%2Fmoney/versions/1": {"schemaType": "PROTOBUF", "schema": money},
        "/schemas/ids/3": {"schemaType": "JSON", "schema": "{}"},
        "/subjects/events-value/versions/latest": {"id": 4, "schema": event.to_string()},
    }))
}

#[test]
fn reads_avro_with_a_reference_and_changes_only_one_field() {
    let schema = Registry::at(registry()).schema(1).unwrap();
    let expected = json!({"id": 17, "meter": {"name": "m-1"}, "price": [4, 210]});
    assert_eq!(schema.decode(READING).unwrap(), expected);
    let changed = schema.replace(READING, "/id", 18.into()).unwrap();
    assert_eq!(changed, b"\0\0\0\0\x01\x24\x02\x06m-1\x04\x04\xd2");
    let changed = schema.replace(READING, "/meter/name", "m-2".into());
    assert_eq!(changed.unwrap(), b"\0\0\0\0\x01\x22\x02\x06m-2\x04\x04\xd2");
    assert_eq!(first_avro_number(READING), Some(17));
}

#[test]
fn writes_avro_with_the_newest_schema_of_a_subject_and_its_defaults() {
    let schema = Registry::at(registry()).latest("events-value").unwrap();
    let id = "0e0fa2b1-706c-496d-8000-000000000017";
    let record = schema.encode(json!({"id": id, "kwh": 2}), None).unwrap();
    let expected = [b"\0\0\0\0\x04\x48", id.as_bytes(), b"\0\0\0\0\0\0\0\x40\0"];
    assert_eq!(record, expected.concat());
    assert_eq!(schema.decode(&record).unwrap()["id"], id);
    let error = schema.encode(json!({"id": id}), None).unwrap_err();
    assert!(format!("{error:#}").contains("kwh"), "{error:#}");
}

#[test]
fn reads_and_writes_any_message_of_a_protobuf_schema() {
    let schema = Registry::at(registry()).schema(2).unwrap();
    let price = json!({"currency": "EUR", "cents": 0});
    let charge = json!({"reading_id": 17, "price": price, "at": "1970-01-01T00:01:00Z"});
    assert_eq!(schema.decode(CHARGE).unwrap(), charge);
    assert_eq!(schema.encode(charge, Some("Charge")).unwrap(), CHARGE);
    assert_eq!(schema.encode(json!({}), None).unwrap(), b"\0\0\0\0\x02\0");
    let line = schema.decode(b"\0\0\0\0\x02\x04\0\0\x0a\x01a").unwrap();
    assert_eq!(line, json!({"sku": "a"}));
    let changed = schema.replace(CHARGE, "/reading_id", 18.into()).unwrap();
    assert_eq!(schema.decode(&changed).unwrap()["reading_id"], 18);
}

#[test]
fn json_gets_only_the_header() {
    let schema = Registry::at(registry()).schema(3).unwrap();
    let record = schema.encode(json!({"id": 1}), None).unwrap();
    let changed = schema.replace(&record, "/id", 2.into()).unwrap();
    assert_eq!(changed, b"\0\0\0\0\x03{\"id\":2}");
}

#[test]
fn a_record_of_another_schema_is_an_error() {
    let schema = Registry::at(registry()).schema(1).unwrap();
    for record in [&READING[..8], &[READING, b"\0"].concat(), b"17"] {
        assert!(schema.decode(record).is_err(), "{record:?}");
    }
    assert_eq!(schema_id(&5_u64.to_be_bytes()), None);
}

#[test]
fn finds_the_registry_among_other_servers() {
    let (webhook, url) = (serve(json!({"/schemas/ids/1": "ok"})), registry());
    let registry = Registry::among(vec![webhook, url.clone()]);
    assert!(matches!(registry.schema(9), Err(LookupError::Unknown(_))));
    assert_eq!(registry.url(), None);
    assert!(registry.schema(1).is_ok());
    assert_eq!(registry.url(), Some(url));
}

#[test]
fn a_known_registry_that_fails_is_not_taken_for_a_missing_schema() {
    let registry = Registry::at(serve(json!({"/schemas/ids/1": "oops"})));
    assert!(matches!(
        registry.schema(1),
        Err(LookupError::Unavailable(_))
    ));
    assert!(matches!(registry.schema(2), Err(LookupError::Unknown(_))));
}
