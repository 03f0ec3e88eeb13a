//! Tests of reading our own and third-party headers.

use serde_json::json;

use super::*;

fn parse(mut fields: Value) -> Header {
    fields["plimsoll"] = json!(1);
    Header::parse(&fields.to_string()).unwrap()
}

#[test]
fn a_third_party_field_with_one_of_our_names_is_preserved() {
    let header = parse(json!({"nodes": 3, "model": "bank", "instances": ["a"]}));
    assert_eq!((header.nodes.len(), header.model), (0, None));
    assert_eq!(header.instances, ["a"]);
    let written = serde_json::to_string(&header).unwrap();
    assert_eq!(Header::parse(&written).unwrap().extra["nodes"], 3);
    let error = header.validate_field("model").unwrap_err().to_string();
    assert!(
        error.contains("`bank`") && error.contains("cas-register"),
        "{error}"
    );
    assert!(header.validate_field("store").is_ok());
}

#[test]
fn a_header_needs_a_version_and_well_formed_guarantees() {
    assert!(Header::parse(r#"{"system": "plimsoll"}"#).is_err());
    assert!(Header::parse(r#"{"plimsoll": 1, "guarantees": 3}"#).is_err());
}

#[test]
fn a_malformed_client_is_an_error_instead_of_disabling_the_checks_of_all() {
    let mut fields = json!({"plimsoll": 1, "clients": {"c1": {"producer": "p1"}}});
    assert_eq!(parse(fields.clone()).producer_of("c1"), Some("p1"));
    fields["clients"]["c2"] = json!({"producer": 2});
    let error = Header::parse(&fields.to_string()).unwrap_err().to_string();
    assert!(error.contains("field `clients`: invalid type"), "{error}");
}
