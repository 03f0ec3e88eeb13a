//! DeleteRecords: raises the log start offset of a single partition (KIP-107).

use kafka_protocol::messages::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};

use super::{Versions, topic_name};
use crate::clients::Response;
use crate::clients::kafka::reader::{Malformed, Reader};

pub const VERSIONS: Versions = (0, 1);

pub fn request(topic: &str, partition: i32, offset: i64) -> DeleteRecordsRequest {
    let partition = DeleteRecordsPartition::default()
        .with_partition_index(partition)
        .with_offset(offset);
    let topic = DeleteRecordsTopic::default()
        .with_name(topic_name(topic))
        .with_partitions(vec![partition]);
    DeleteRecordsRequest::default()
        .with_topics(vec![topic])
        .with_timeout_ms(4000)
}

pub fn response(reader: &mut Reader<'_>) -> Result<Response, Malformed> {
    let missing = "the DeleteRecords response has no partition";
    let _throttle_ms = reader.i32()?;
    reader.non_empty(6, missing)?;
    reader.string()?;
    reader.non_empty(14, missing)?;
    let (_partition, log_start) = (reader.i32()?, reader.i64()?);
    Ok(Response::RecordsDeleted {
        code: reader.i16()?,
        log_start,
    })
}
