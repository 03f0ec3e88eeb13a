//! Zero-copy encoding of Fetch responses.
//!
//! A response is a list of buffers that share the record bytes read from the log. Copying the
//! records would double the memory held for a slow consumer. The layout follows the Kafka protocol
//! guide.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};

use crate::core::ids::TopicId;
use crate::core::messages::fetch::FetchedPartition;
use crate::kafka::api::Api;
use crate::kafka::decode::Header;

/// Builds a response as a sequence of buffers.
struct ResponseWriter {
    finished: Vec<Bytes>,
    current: BytesMut,
    flexible: bool,
}

impl ResponseWriter {
    fn varint(&mut self, mut value: usize) {
        while value >= 0x80 {
            self.current.put_u8((value & 0x7f) as u8 | 0x80);
            value >>= 7;
        }
        self.current.put_u8(value as u8);
    }

    /// Writes the length of an array or byte string.
    fn length(&mut self, length: usize) {
        if self.flexible {
            self.varint(length + 1)
        } else {
            self.current
                .put_i32(i32::try_from(length).unwrap_or(i32::MAX))
        }
    }

    fn name(&mut self, name: &str) {
        if self.flexible {
            self.varint(name.len() + 1)
        } else {
            self.current
                .put_i16(i16::try_from(name.len()).unwrap_or(i16::MAX))
        }
        self.current.put_slice(name.as_bytes());
    }

    fn no_tags(&mut self) {
        if self.flexible {
            self.current.put_u8(0);
        }
    }

    fn records(&mut self, records: Bytes) {
        self.length(records.len());
        self.finished.push(self.current.split().freeze());
        self.finished.push(records);
    }

    fn partition(&mut self, version: i16, result: FetchedPartition) {
        self.current.put_i32(result.tp.partition);
        self.current.put_i16(result.error.0);
        self.current.put_i64(result.high_watermark);
        // Without transactions, the last stable offset equals the high watermark.
        self.current.put_i64(result.high_watermark);
        if version >= 5 {
            self.current.put_i64(result.log_start);
        }
        // `aborted_transactions` is null.
        if self.flexible {
            self.current.put_u8(0)
        } else {
            self.current.put_i32(-1)
        }
        if version >= 11 {
            // There is no preferred read replica (KIP-392).
            self.current.put_i32(-1);
        }
        self.records(result.records);
        self.no_tags();
    }
}

/// Encodes a successful Fetch response, including its length prefix.
#[must_use]
pub fn encode(header: &Header, results: Vec<FetchedPartition>) -> Vec<Bytes> {
    let version = header.version;
    let mut parts = ResponseWriter {
        finished: Vec::new(),
        current: BytesMut::new(),
        flexible: Api::Fetch.is_flexible(version),
    };
    parts.current.put_i32(header.correlation_id);
    parts.no_tags();
    // `throttle_time_ms`.
    parts.current.put_i32(0);
    if version >= 7 {
        // `error_code` and `session_id`.
        parts.current.put_i16(0);
        parts.current.put_i32(0);
    }
    let mut topics: BTreeMap<(Arc<str>, TopicId), Vec<FetchedPartition>> = BTreeMap::new();
    for result in results {
        let topic = (Arc::clone(&result.tp.topic), result.topic_id);
        topics.entry(topic).or_default().push(result);
    }
    parts.length(topics.len());
    for ((name, id), partitions) in topics {
        match version {
            13.. => parts.current.put_u128(id),
            _ => parts.name(&name),
        }
        parts.length(partitions.len());
        for partition in partitions {
            parts.partition(version, partition);
        }
        parts.no_tags();
    }
    parts.no_tags();
    with_length(parts)
}

fn with_length(mut parts: ResponseWriter) -> Vec<Bytes> {
    parts.finished.push(parts.current.freeze());
    let length: usize = parts.finished.iter().map(Bytes::len).sum();
    let length = i32::try_from(length).unwrap_or(i32::MAX);
    let mut all = vec![Bytes::copy_from_slice(&length.to_be_bytes())];
    all.extend(parts.finished);
    all
}

#[cfg(test)]
mod tests {
    use kafka_protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData};
    use kafka_protocol::messages::{FetchResponse, ResponseHeader};
    use kafka_protocol::protocol::{Encodable, HeaderVersion};
    use uuid::Uuid;

    use super::*;
    use crate::core::errors::ErrorCode;
    use crate::core::ids::TopicPartition;
    use crate::kafka::apis::by_topic::topic_name;

    fn fetched(topic: &str, partition: i32, records: Bytes) -> FetchedPartition {
        FetchedPartition {
            tp: TopicPartition::new(topic, partition),
            topic_id: 7 << 70,
            error: ErrorCode::NONE,
            high_watermark: 9,
            log_start: 3,
            records,
            diverging: None,
        }
    }

    /// Returns the crate's form of the partitions of one topic.
    fn topic(results: &[&FetchedPartition]) -> FetchableTopicResponse {
        let partitions = results.iter().map(|result| {
            PartitionData::default()
                .with_partition_index(result.tp.partition)
                .with_high_watermark(9)
                .with_last_stable_offset(9)
                .with_log_start_offset(3)
                .with_aborted_transactions(None)
                .with_records(Some(result.records.clone()))
        });
        FetchableTopicResponse::default()
            .with_topic(topic_name(&results[0].tp.topic))
            .with_topic_id(Uuid::from_u128(results[0].topic_id))
            .with_partitions(partitions.collect())
    }

    #[test]
    fn matches_the_kafka_protocol_crate_in_every_version() {
        let results = vec![
            fetched("b", 1, Bytes::from(vec![5; 300])),
            fetched("a", 0, Bytes::new()),
            fetched("b", 0, Bytes::from_static(b"some")),
        ];
        let topics = vec![topic(&[&results[1]]), topic(&[&results[0], &results[2]])];
        let body = FetchResponse::default().with_responses(topics);
        for version in (0..18).filter(|version| Api::Fetch.supports(*version)) {
            let header = Header {
                api: Api::Fetch,
                version,
                correlation_id: 11,
            };
            let mut expected = BytesMut::new();
            ResponseHeader::default()
                .with_correlation_id(11)
                .encode(&mut expected, FetchResponse::header_version(version))
                .and_then(|()| body.encode(&mut expected, version))
                .expect("encoded");
            let length = i32::try_from(expected.len()).expect("a small response");
            let whole = [&length.to_be_bytes()[..], &expected[..]].concat();
            let parts = encode(&header, results.clone()).concat();
            assert_eq!(parts, whole, "version {version}");
        }
    }
}
