//! Estimates the memory needed to process a request, excluding its records.
//!
//! The encoded size is a poor estimate, because a few bytes can request thousands of results.

use super::topic_names::TopicNames;
use crate::core::coordinator::STATE_BYTES_MAX;
use crate::core::ids::TopicPartition;
use crate::core::messages::ClientRequest;
use crate::core::messages::consumer_groups::GroupRequest;

/// Memory per partition or topic, across the request, the core and the response.
const RESULT_BYTES: usize = 512;
/// Memory for all configuration entries of one resource, with documentation.
const SETTINGS_BYTES: usize = 16 << 10;

/// Returns the estimated memory cost of `request` in bytes.
pub(crate) fn estimate(request: &ClientRequest, topics: &TopicNames) -> usize {
    let results = match request {
        ClientRequest::Produce(request) => request.partitions.len(),
        ClientRequest::Fetch(request) => request.partitions.len(),
        ClientRequest::ListOffsets(requested) => requested.len(),
        ClientRequest::OffsetForLeaderEpoch(requested) => requested.len(),
        ClientRequest::Metadata(request) => {
            let requested = request.topics.as_deref();
            requested.map_or(0, <[_]>::len) + topics.partitions(requested)
        }
        ClientRequest::CreateTopics(request) => request
            .topics
            .iter()
            .map(|topic| 1 + topic.assignments.len() + topic.configs.len())
            .sum(),
        ClientRequest::DeleteTopics(request) => request.topics.len(),
        ClientRequest::DescribeConfigs(request) => {
            return request.resources.len() * SETTINGS_BYTES;
        }
        ClientRequest::AlterConfigs(request) => request
            .resources
            .iter()
            .map(|(_, changes)| 1 + changes.len())
            .sum(),
        ClientRequest::DescribeLogDirs(_) => topics.partitions(None),
        ClientRequest::ElectLeaders(request) => match &request.partitions {
            Some(partitions) => partitions.len(),
            None => topics.partitions(None),
        },
        ClientRequest::FindCoordinator(groups) => groups.len(),
        ClientRequest::ConsumerGroup(request) => return estimate_group_request(request),
        ClientRequest::InitProducerId => 0,
    };
    results * RESULT_BYTES
}

fn estimate_group_request(request: &GroupRequest) -> usize {
    // A response can hold all members or all offsets, both as values and encoded.
    let state = 2 * STATE_BYTES_MAX;
    // Forwarding repeats the topic name for each partition.
    let partition = |tp: &TopicPartition| RESULT_BYTES + tp.topic.len();
    match request {
        GroupRequest::Join(join) => join.member.bytes(),
        GroupRequest::Sync(_, assignments) => assignments
            .iter()
            .map(|(id, data)| RESULT_BYTES + id.len() + data.len())
            .sum(),
        GroupRequest::Heartbeat(_) => 0,
        GroupRequest::Leave(_, members) => members.len() * RESULT_BYTES,
        GroupRequest::Commit(_, offsets) => offsets
            .iter()
            .map(|(tp, offset)| partition(tp) + offset.metadata.len())
            .sum(),
        GroupRequest::FetchOffsets(_, partitions) => {
            state + partitions.iter().flatten().map(partition).sum::<usize>()
        }
        GroupRequest::Describe(names) | GroupRequest::List(names) => {
            state + names.len() * RESULT_BYTES
        }
    }
}
