//! Fetch: the records of one partition, or the high watermarks of several.
//!
//! Since Kafka 2.4, followers serve consumers that use version 11 (KIP-392). Older followers serve
//! only the debugging replica ID, up to their own high watermark.

use bytes::Bytes;
use kafka_protocol::messages::BrokerId;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchRequest, FetchTopic};
use kafka_protocol::protocol::StrBytes;

use super::{Versions, topic_name};
use crate::codec::batch::read_entries;
use crate::codec::reader::{Malformed, Reader};
use crate::codec::{DEBUGGING_REPLICA_ID, read_batches};
use crate::messages::records::LogSlice;
use crate::messages::{Fetch, Fetched, Response};

/// Version 4 introduced the v2 record batch format (Kafka 0.11).
pub(crate) const VERSIONS: Versions = (4, 11);

const CONSUMER: i32 = -1;
const FOLLOWERS_SERVE_CONSUMERS: i16 = 11;

/// Builds a request. Set `follower_fetch_rejected` if the node has rejected a consumer's
/// follower fetch, as Kafka 2.3 does despite supporting version 11.
pub(crate) fn request(
    read: &Fetch,
    topic: &str,
    version: i16,
    follower_fetch_rejected: bool,
) -> FetchRequest {
    let as_debugger =
        read.any_replica && (follower_fetch_rejected || version < FOLLOWERS_SERVE_CONSUMERS);
    let rack = match &read.rack {
        Some(rack) if version >= FOLLOWERS_SERVE_CONSUMERS => rack.clone(),
        _ => String::new(),
    };
    let partition = FetchPartition::default()
        .with_partition(read.partition)
        .with_current_leader_epoch(read.leader_epoch)
        .with_fetch_offset(read.offset)
        .with_log_start_offset(-1)
        .with_partition_max_bytes(read.max_bytes);
    let topic = FetchTopic::default()
        .with_topic(topic_name(topic))
        .with_partitions(vec![partition]);
    FetchRequest::default()
        .with_replica_id(BrokerId(if as_debugger {
            DEBUGGING_REPLICA_ID
        } else {
            CONSUMER
        }))
        .with_max_wait_ms(read.max_wait_ms)
        .with_min_bytes(1)
        .with_max_bytes(read.max_bytes)
        .with_rack_id(StrBytes::from_string(rack))
        .with_session_epoch(-1)
        .with_topics(vec![topic])
}

/// Builds a request that returns high watermarks and, at the log end offset, no records.
pub(crate) fn empty_request(from: &[(i32, i64)], topic: &str) -> FetchRequest {
    let partitions = from.iter().map(|(partition, offset)| {
        FetchPartition::default()
            .with_partition(*partition)
            .with_current_leader_epoch(-1)
            .with_fetch_offset(*offset)
            .with_log_start_offset(-1)
            .with_partition_max_bytes(1)
    });
    let topic = FetchTopic::default()
        .with_topic(topic_name(topic))
        .with_partitions(partitions.collect());
    FetchRequest::default()
        .with_replica_id(BrokerId(DEBUGGING_REPLICA_ID))
        .with_max_wait_ms(0)
        .with_min_bytes(0)
        .with_max_bytes(1)
        .with_session_epoch(-1)
        .with_topics(vec![topic])
}

/// Reads the fields before the topic array and returns the top-level error code.
fn head(reader: &mut Reader<'_>, version: i16) -> Result<i16, Malformed> {
    let _throttle_ms = reader.i32()?;
    if version < 7 {
        return Ok(0);
    }
    let code = reader.i16()?;
    let _session_id = reader.i32()?;
    Ok(code)
}

#[derive(Default)]
struct Partition<'a> {
    partition: i32,
    code: i16,
    high_watermark: i64,
    last_stable: i64,
    log_start: i64,
    preferred_replica: Option<i32>,
    records: &'a [u8],
}

fn partition<'a>(reader: &mut Reader<'a>, version: i16) -> Result<Partition<'a>, Malformed> {
    let partition = reader.i32()?;
    let code = reader.i16()?;
    let high_watermark = reader.i64()?;
    let last_stable = reader.i64()?;
    let log_start = if version >= 5 { reader.i64()? } else { -1 };
    for _ in 0..reader.count(16)? {
        let _aborted_transaction = reader.take(16)?;
    }
    let preferred_replica = if version >= FOLLOWERS_SERVE_CONSUMERS {
        Some(reader.i32()?).filter(|id| *id >= 0)
    } else {
        None
    };
    let records = reader.bytes()?;
    Ok(Partition {
        partition,
        code,
        high_watermark,
        last_stable,
        log_start,
        preferred_replica,
        records,
    })
}

/// Decodes the response to a single-partition fetch.
pub(crate) fn response(
    reader: &mut Reader<'_>,
    query: &Fetch,
    version: i16,
) -> Result<Response, Malformed> {
    let partition = only_partition(reader, version)?;
    let records = Bytes::copy_from_slice(partition.records);
    Ok(Response::Fetched {
        code: partition.code,
        fetched: Fetched {
            high_watermark: partition.high_watermark,
            log_start: partition.log_start,
            preferred_replica: partition.preferred_replica,
            ..read_batches(&records, query.offset)?
        },
    })
}

/// Decodes the response to a single-partition fetch, keeping record contents and markers.
pub(crate) fn log_response(
    reader: &mut Reader<'_>,
    query: &Fetch,
    version: i16,
) -> Result<Response, Malformed> {
    let partition = only_partition(reader, version)?;
    Ok(Response::Log(LogSlice {
        code: partition.code,
        high_watermark: partition.high_watermark,
        last_stable: partition.last_stable,
        ..read_entries(&Bytes::copy_from_slice(partition.records), query.offset)?
    }))
}

/// Returns the first partition, or an empty one with the top-level error code.
fn only_partition<'a>(reader: &mut Reader<'a>, version: i16) -> Result<Partition<'a>, Malformed> {
    let code = head(reader, version)?;
    if code != 0 {
        return Ok(Partition {
            code,
            ..Partition::default()
        });
    }
    let missing = "the Fetch response has no partition";
    reader.non_empty(6, missing)?;
    reader.string()?;
    reader.non_empty(30, missing)?;
    partition(reader, version)
}

pub(crate) fn high_watermarks(
    reader: &mut Reader<'_>,
    version: i16,
) -> Result<Response, Malformed> {
    head(reader, version)?;
    let mut offsets = Vec::new();
    for _ in 0..reader.count(6)? {
        reader.string()?;
        for _ in 0..reader.count(30)? {
            let partition = partition(reader, version)?;
            if partition.code == 0 {
                offsets.push((partition.partition, partition.high_watermark));
            }
        }
    }
    Ok(Response::Offsets(offsets))
}
