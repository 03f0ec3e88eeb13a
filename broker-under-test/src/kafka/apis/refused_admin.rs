//! DeleteRecords (key 21), AlterConfigs (33), CreatePartitions (37) and DeleteGroups (42).
//!
//! The broker refuses them. A client expects one error for each item of its request, so the items
//! are decoded.

use kafka_protocol::messages::alter_configs_response::AlterConfigsResourceResponse;
use kafka_protocol::messages::create_partitions_response::CreatePartitionsTopicResult;
use kafka_protocol::messages::delete_groups_response::DeletableGroupResult;
use kafka_protocol::messages::delete_records_response::{
    DeleteRecordsPartitionResult, DeleteRecordsTopicResult,
};
use kafka_protocol::messages::{
    AlterConfigsRequest, AlterConfigsResponse, CreatePartitionsRequest, CreatePartitionsResponse,
    DeleteGroupsRequest, DeleteGroupsResponse, DeleteRecordsRequest, DeleteRecordsResponse,
    GroupId,
};
use kafka_protocol::protocol::StrBytes;

use super::by_topic::{PartitionSet, by_topic, topic_name};
use crate::core::errors::ErrorCode;
use crate::core::ids::TopicPartition;
use crate::core::messages::configs::Resource;
use crate::kafka::body::{Body, WireError, text};

pub(in crate::kafka) fn decode_delete_records(
    body: &mut Body,
) -> Result<Vec<TopicPartition>, WireError> {
    let request: DeleteRecordsRequest = body.decode()?;
    let mut seen = PartitionSet::default();
    let mut partitions = Vec::new();
    for topic in request.topics {
        let name = topic.name.as_str().into();
        for partition in topic.partitions {
            let tp = seen.add(&name, partition.partition_index)?;
            partitions.push(tp);
        }
    }
    Ok(partitions)
}

pub(in crate::kafka) fn encode_delete_records(
    partitions: Vec<TopicPartition>,
    error: ErrorCode,
) -> DeleteRecordsResponse {
    let topics = by_topic(
        partitions,
        |tp| &tp.topic,
        |tp| {
            DeleteRecordsPartitionResult::default()
                .with_partition_index(tp.partition)
                .with_low_watermark(-1)
                .with_error_code(error.0)
        },
    );
    let topics = topics.into_iter().map(|(name, partitions)| {
        DeleteRecordsTopicResult::default()
            .with_name(topic_name(&name))
            .with_partitions(partitions)
    });
    DeleteRecordsResponse::default().with_topics(topics.collect())
}

pub(in crate::kafka) fn decode_alter_configs(body: &mut Body) -> Result<Vec<Resource>, WireError> {
    let request: AlterConfigsRequest = body.decode()?;
    let resources = request.resources.iter().map(|resource| Resource {
        kind: resource.resource_type,
        name: text(&resource.resource_name),
    });
    Ok(resources.collect())
}

pub(in crate::kafka) fn encode_alter_configs(
    resources: Vec<Resource>,
    error: ErrorCode,
    message: &'static str,
) -> AlterConfigsResponse {
    let responses = resources.into_iter().map(|resource| {
        AlterConfigsResourceResponse::default()
            .with_error_code(error.0)
            .with_error_message(Some(StrBytes::from_static_str(message)))
            .with_resource_type(resource.kind)
            .with_resource_name(StrBytes::from_string(resource.name))
    });
    AlterConfigsResponse::default().with_responses(responses.collect())
}

/// Returns the names of the topics.
pub(in crate::kafka) fn decode_create_partitions(
    body: &mut Body,
) -> Result<Vec<String>, WireError> {
    let request: CreatePartitionsRequest = body.decode()?;
    Ok(request
        .topics
        .iter()
        .map(|topic| text(&topic.name))
        .collect())
}

pub(in crate::kafka) fn encode_create_partitions(
    topics: &[String],
    error: ErrorCode,
    message: &'static str,
) -> CreatePartitionsResponse {
    let results = topics.iter().map(|name| {
        CreatePartitionsTopicResult::default()
            .with_name(topic_name(name))
            .with_error_code(error.0)
            .with_error_message(Some(StrBytes::from_static_str(message)))
    });
    CreatePartitionsResponse::default().with_results(results.collect())
}

pub(in crate::kafka) fn decode_delete_groups(body: &mut Body) -> Result<Vec<String>, WireError> {
    let request: DeleteGroupsRequest = body.decode()?;
    Ok(request.groups_names.iter().map(|id| text(id)).collect())
}

pub(in crate::kafka) fn encode_delete_groups(
    groups: Vec<String>,
    error: ErrorCode,
) -> DeleteGroupsResponse {
    let results = groups.into_iter().map(|group| {
        DeletableGroupResult::default()
            .with_group_id(GroupId(StrBytes::from_string(group)))
            .with_error_code(error.0)
    });
    DeleteGroupsResponse::default().with_results(results.collect())
}
