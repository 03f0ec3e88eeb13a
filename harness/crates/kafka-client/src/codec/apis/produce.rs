//! Produce: one batch to one partition.

use std::io;

use bytes::Bytes;
use kafka_protocol::messages::produce_request::{
    PartitionProduceData, ProduceRequest, TopicProduceData,
};
use plimsoll_broker::record::batch::{BatchBuilder, HEADER_BYTES};
use plimsoll_broker::record::compression::{Codec, compressed_batch};

use super::{Versions, topic_name};
use crate::codec::encode_batch;
use crate::codec::reader::{Malformed, Reader};
use crate::messages::records::ProduceBatch;
use crate::messages::{Compression, Produce, Response};

/// Version 3 introduced the v2 record batch format (Kafka 0.11).
pub(crate) const VERSIONS: Versions = (3, 8);

pub(crate) fn request(
    send: &Produce,
    topic: &str,
    timestamp_ms: i64,
) -> io::Result<ProduceRequest> {
    let batch = encode_batch(send.value, timestamp_ms, send.sequence, send.format);
    let batch = compress(batch, 1, send.format.compression)?;
    Ok(with_batch(topic, send.partition, batch)
        .with_acks(send.acks)
        .with_timeout_ms(send.timeout_ms))
}

pub(crate) fn batch_request(
    send: &ProduceBatch,
    topic: &str,
    timestamp_ms: i64,
) -> io::Result<ProduceRequest> {
    let records = send.records.iter();
    let count = i32::try_from(records.len()).map_err(io::Error::other)?;
    let fields = records.map(|record| {
        (
            record.key.as_deref(),
            record.value.as_deref(),
            &record.headers[..],
        )
    });
    let batch = BatchBuilder::plain(timestamp_ms).build_records(fields);
    let batch = compress(batch, count, send.compression)?;
    Ok(with_batch(topic, send.partition, batch)
        .with_acks(-1)
        .with_timeout_ms(send.timeout_ms))
}

pub(super) fn with_batch(topic: &str, partition: i32, batch: Bytes) -> ProduceRequest {
    let data = PartitionProduceData::default()
        .with_index(partition)
        .with_records(Some(batch));
    let topic = TopicProduceData::default()
        .with_name(topic_name(topic))
        .with_partition_data(vec![data]);
    ProduceRequest::default()
        .with_transactional_id(None)
        .with_topic_data(vec![topic])
}

fn compress(batch: Bytes, count: i32, compression: Compression) -> io::Result<Bytes> {
    let codec = match compression {
        Compression::None => return Ok(batch),
        Compression::Gzip => Codec::Gzip,
        Compression::Snappy => Codec::Snappy,
        Compression::Lz4 => Codec::Lz4,
        Compression::Zstd => Codec::Zstd,
    };
    compressed_batch(&batch, &batch[HEADER_BYTES..], count, codec)
}

/// Decodes the response up to the base offset. This prefix is the same in all supported versions.
pub(crate) fn response(reader: &mut Reader<'_>) -> Result<Response, Malformed> {
    reader.non_empty(6, "the Produce response has no topic")?;
    reader.string()?;
    reader.non_empty(22, "the Produce response has no partition")?;
    reader.i32()?;
    let code = reader.i16()?;
    Ok(Response::Produced {
        code,
        offset: reader.i64()?,
    })
}
