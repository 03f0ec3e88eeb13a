//! Tests that malformed requests are rejected.

use bytes::{Bytes, BytesMut};
use proptest::prelude::*;

use crate::kafka::api::Api;
use crate::kafka::body::WireError;
use crate::kafka::decode::{DecodeError, request};

#[test]
fn rejects_oversized_array_lengths_in_admin_requests() {
    for key in [20_i16, 32, 35, 43, 44] {
        let api = Api::from_key(key).unwrap();
        for version in (0..8).filter(|version| api.supports(*version)) {
            // An array length of two billion. In ElectLeaders it follows the election type byte.
            let huge_length: &[u8] = if api.is_flexible(version) {
                &[0xff, 0xff, 0xff, 0xff, 0x07]
            } else {
                &[0x7f, 0xff, 0xff, 0xff]
            };
            let has_type_byte = key == 43 && version > 0;
            for body in [
                huge_length.to_vec(),
                [&[0], huge_length].concat(),
                [huge_length, &[0; 64]].concat(),
            ] {
                if has_type_byte != (body[0] == 0) {
                    continue;
                }
                let mut bytes = BytesMut::new();
                bytes.extend_from_slice(&key.to_be_bytes());
                bytes.extend_from_slice(&version.to_be_bytes());
                bytes.extend_from_slice(&[0, 0, 0, 1, 0xff, 0xff]);
                if api.is_flexible(version) {
                    bytes.extend_from_slice(&[0]);
                }
                bytes.extend_from_slice(&body);
                let decoded = request(Bytes::from(bytes), &|_| None);
                let rejected = matches!(&decoded,
                    Err(DecodeError::Malformed { source: WireError::Invalid(reason), .. }) if reason.contains("exceeds the remaining frame size")
                );
                assert!(rejected, "{api:?} version {version} {body:?}: {decoded:?}");
            }
        }
    }
}

#[test]
fn rejects_metadata_request_for_two_billion_topics() {
    let bytes = [0, 3, 0, 1, 0, 0, 0, 1, 0xff, 0xff, 0x7f, 0xff, 0xff, 0xff];
    let error = request(Bytes::copy_from_slice(&bytes), &|_| None).unwrap_err();
    assert!(matches!(error, DecodeError::Malformed { .. }), "{error}");
}

/// Decodes a version 3 Produce request for these partitions, with null records.
fn produce_to(partitions: impl ExactSizeIterator<Item = i32>) -> Result<(), WireError> {
    let mut bytes = vec![0, 0, 0, 3, 0, 0, 0, 1, 0xff, 0xff];
    bytes.extend_from_slice(&[0xff, 0xff, 0, 1, 0, 0, 0, 9, 0, 0, 0, 1, 0, 1, b't']);
    let count = i32::try_from(partitions.len()).unwrap();
    bytes.extend_from_slice(&count.to_be_bytes());
    for partition in partitions {
        bytes.extend_from_slice(&partition.to_be_bytes());
        bytes.extend_from_slice(&[0xff; 4]);
    }
    match request(Bytes::from(bytes), &|_| None) {
        Err(DecodeError::Malformed { source, .. }) => Err(source),
        other => other.map(drop).map_err(|error| panic!("{error}")),
    }
}

#[test]
fn rejects_duplicate_partitions_and_too_many_partitions() {
    assert_eq!(produce_to(0..10_000), Ok(()));
    let too_many = WireError::TooMany("partitions", 10_000);
    assert_eq!(produce_to(0..10_001), Err(too_many));
    let twice = [7, 8, 7].into_iter();
    assert_eq!(produce_to(twice), Err(WireError::Duplicate("partition", 7)));
    let error = produce_to(0..5_000_000).unwrap_err().to_string();
    assert!(error.ends_with("at most 150000 fields"), "{error}");
}

proptest! {
    #[test]
    fn random_request_bodies_never_panic(
        key in proptest::sample::select(Api::supported().map(|(key, _, _)| key).collect::<Vec<_>>()),
        version in 0_i16..18,
        tail in proptest::collection::vec(any::<u8>(), 0..200),
    ) {
        let mut bytes = Vec::new();
        bytes.extend_from_slice(&key.to_be_bytes());
        bytes.extend_from_slice(&version.to_be_bytes());
        bytes.extend_from_slice(&[0, 0, 0, 1, 0xff, 0xff]);
        bytes.extend_from_slice(&tail);
        let _ = request(Bytes::from(bytes), &|_| None);
    }
}
