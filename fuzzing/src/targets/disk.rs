//! Files in a broker's data directory.

use bytes::{Bytes, BytesMut};
use plimsoll_broker::core::messages::peer::Entry;
use plimsoll_broker::core::metadata::Record;
use plimsoll_broker::core::raft::log::{decode_frame, encode_frame};
use plimsoll_clusters::evidence::read_batches;

use super::batches;
use crate::{HeapLimit, Target};

/// An entry in the controller quorum's log.
pub const QUORUM_LOG: Target = Target {
    name: "quorum-log",
    seeds: || {
        let record = Record::SetFenced {
            node: 2,
            broker_epoch: 5,
            fenced: true,
            stopping: false,
        };
        vec![postcard::to_stdvec(&record).unwrap_or_default()]
    },
    read: |input| {
        let _torn = decode_frame(input);
        let entry = Entry {
            term: 3,
            data: Bytes::copy_from_slice(input),
        };
        let mut frame = BytesMut::new();
        encode_frame(7, &entry, &mut frame);
        let size = frame.len();
        assert_eq!(decode_frame(&frame), Some((7, entry, size)));
        let _record = postcard::from_bytes::<Record>(input);
    },
    heap: HeapLimit::DEFAULT,
};

/// A log segment, as the harness reads it from a stopped node.
pub const SEGMENT: Target = Target {
    name: "segments",
    seeds: batches::segments,
    read: |input| {
        drop(read_batches(
            &Bytes::copy_from_slice(&batches::fix_checksums(input)),
            &mut Vec::new(),
        ))
    },
    heap: batches::DECOMPRESSION_LIMIT,
};
