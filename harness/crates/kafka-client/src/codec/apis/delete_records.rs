//! DeleteRecords: raises the log start offset of a single partition (KIP-107).

use kafka_protocol::messages::DeleteRecordsResponse;
use kafka_protocol::messages::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};

use super::{Versions, first, topic_name};
use crate::codec::reader::Malformed;
use crate::messages::Response;

pub(crate) const VERSIONS: Versions = (0, 1);

pub(crate) fn request(topic: &str, partition: i32, offset: i64) -> DeleteRecordsRequest {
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

pub(crate) fn response(response: DeleteRecordsResponse) -> Result<Response, Malformed> {
    let missing = "the DeleteRecords response has no partition";
    let partition = first(first(response.topics, missing)?.partitions, missing)?;
    Ok(Response::RecordsDeleted {
        code: partition.error_code,
        log_start: partition.low_watermark,
    })
}
