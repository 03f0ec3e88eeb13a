//! DescribeLogDirs: partition sizes and offline log directories (KIP-113).

use std::collections::BTreeSet;

use kafka_protocol::messages::describe_log_dirs_request::{
    DescribableLogDirTopic, DescribeLogDirsRequest,
};

use super::{Versions, topic_name};
use crate::clients::kafka::reader::{Malformed, Reader};
use crate::clients::{LogDirs, Response};

pub const VERSIONS: Versions = (0, 1);
/// `kafka-protocol` cannot encode version 0, which has the same layout as version 1.
pub const ENCODER_VERSION: i16 = 1;
const PARTITION_BYTES: usize = 21;

pub fn request(partitions: &[i32], topic: &str) -> DescribeLogDirsRequest {
    let topic = DescribableLogDirTopic::default()
        .with_topic(topic_name(topic))
        .with_partitions(partitions.to_vec());
    DescribeLogDirsRequest::default().with_topics(Some(vec![topic]))
}

pub fn all_topics_request() -> DescribeLogDirsRequest {
    DescribeLogDirsRequest::default().with_topics(None)
}

/// Returns the names of the topics. A client that may not describe the cluster gets no directory.
pub fn topic_names(reader: &mut Reader<'_>) -> Result<Option<BTreeSet<String>>, Malformed> {
    let _throttle_ms = reader.i32()?;
    let (dirs, mut names) = (reader.count(8)?, BTreeSet::new());
    for _ in 0..dirs {
        let (_code, _path) = (reader.i16()?, reader.string()?);
        for _ in 0..reader.count(6)? {
            let (name, partitions) = (reader.string()?, reader.count(PARTITION_BYTES)?);
            reader.take(partitions * PARTITION_BYTES)?;
            if partitions > 0 {
                names.insert(name.to_owned());
            }
        }
    }
    Ok((dirs > 0).then_some(names))
}

/// Decodes the response, ignoring future replicas that are being moved between directories.
pub fn response(reader: &mut Reader<'_>) -> Result<Response, Malformed> {
    let _throttle_ms = reader.i32()?;
    let mut dirs = LogDirs::default();
    for _ in 0..reader.count(8)? {
        let code = reader.i16()?;
        let path = reader.string()?;
        if code != 0 {
            dirs.failed.push(path.to_owned());
        }
        for _ in 0..reader.count(6)? {
            reader.string()?;
            for _ in 0..reader.count(PARTITION_BYTES)? {
                let partition = reader.i32()?;
                let bytes = reader.i64()?;
                let _offset_lag = reader.i64()?;
                let is_future = reader.i8()? != 0;
                if !is_future && code == 0 {
                    dirs.bytes.push((partition, bytes));
                }
            }
        }
    }
    Ok(Response::LogDirs(dirs))
}
