//! Fetch: the records of one partition from an offset, or, with no room for
//! any, the high watermarks of many.
//!
//! A consumer may read from followers since Kafka 2.4 (KIP-392), in version 11.
//! Before, only one that looks, with a replica id of its own, is answered by
//! any replica, up to that replica's high watermark.

use bytes::Bytes;
use kafka_protocol::messages::BrokerId;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchRequest, FetchTopic};

use super::{Versions, topic_name};
use crate::clients::kafka::reader::{Malformed, Reader};
use crate::clients::kafka::{LOOKING, read_batches};
use crate::clients::{Fetch, Fetched, HighWatermarks, Response};

/// From 4 on batches have the form of Kafka 0.11.
pub const VERSIONS: Versions = (4, 11);

const CONSUMER: i32 = -1;
const FOLLOWERS_SERVE_CONSUMERS: i16 = 11;

/// `refused` says that a follower has refused a consumer, as those of Kafka 2.3 do in version 11.
pub fn request(read: &Fetch, topic: &str, version: i16, refused: bool) -> FetchRequest {
    let looks = read.any_replica && (refused || version < FOLLOWERS_SERVE_CONSUMERS);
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
        .with_replica_id(BrokerId(if looks { LOOKING } else { CONSUMER }))
        .with_max_wait_ms(read.max_wait_ms)
        .with_min_bytes(1)
        .with_max_bytes(read.max_bytes)
        .with_session_epoch(-1)
        .with_topics(vec![topic])
}

/// A read at the end of the log brings no records, but the high watermark.
pub fn empty_request(asked: &HighWatermarks, topic: &str) -> FetchRequest {
    let partitions = asked.from.iter().map(|(partition, offset)| {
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
        .with_replica_id(BrokerId(LOOKING))
        .with_max_wait_ms(0)
        .with_min_bytes(0)
        .with_max_bytes(1)
        .with_session_epoch(-1)
        .with_topics(vec![topic])
}

/// What is told before the topics: an error of the whole request.
fn head(reader: &mut Reader<'_>, version: i16) -> Result<i16, Malformed> {
    reader.i32()?;
    if version < 7 {
        return Ok(0);
    }
    let code = reader.i16()?;
    reader.i32()?;
    Ok(code)
}

struct Partition<'a> {
    partition: i32,
    code: i16,
    high_watermark: i64,
    log_start: i64,
    records: &'a [u8],
}

fn partition<'a>(reader: &mut Reader<'a>, version: i16) -> Result<Partition<'a>, Malformed> {
    let partition = reader.i32()?;
    let code = reader.i16()?;
    let high_watermark = reader.i64()?;
    reader.i64()?;
    let log_start = if version >= 5 { reader.i64()? } else { -1 };
    for _ in 0..reader.count(16)? {
        reader.take(16)?;
    }
    if version >= 11 {
        reader.i32()?;
    }
    let records = reader.bytes()?;
    Ok(Partition {
        partition,
        code,
        high_watermark,
        log_start,
        records,
    })
}

/// One partition was asked about.
pub fn response(
    reader: &mut Reader<'_>,
    asked: &Fetch,
    version: i16,
) -> Result<Response, Malformed> {
    let code = head(reader, version)?;
    if code != 0 || reader.count(6)? == 0 {
        return without_partition(code);
    }
    reader.string()?;
    if reader.count(30)? == 0 {
        return without_partition(code);
    }
    let partition = partition(reader, version)?;
    let records = Bytes::copy_from_slice(partition.records);
    Ok(Response::Fetched {
        code: partition.code,
        fetched: Fetched {
            high_watermark: partition.high_watermark,
            log_start: partition.log_start,
            ..read_batches(&records, asked.offset)?
        },
    })
}

fn without_partition(code: i16) -> Result<Response, Malformed> {
    if code == 0 {
        return Err(Malformed("no partition in the answer to Fetch".to_owned()));
    }
    Ok(Response::Fetched {
        code,
        fetched: Fetched::default(),
    })
}

pub fn high_watermarks(reader: &mut Reader<'_>, version: i16) -> Result<Response, Malformed> {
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
