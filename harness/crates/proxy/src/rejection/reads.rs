//! Replaces the results of a read with an error.

use bytes::Bytes;
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::list_offsets_response::ListOffsetsPartitionResponse;
use kafka_protocol::messages::offset_for_leader_epoch_response::EpochEndOffset;
use kafka_protocol::messages::{
    BrokerId, FetchRequest, FetchResponse, FindCoordinatorResponse, ListOffsetsRequest,
    ListOffsetsResponse, MetadataResponse, OffsetFetchRequest, OffsetFetchResponse,
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
};
use kafka_protocol::protocol::StrBytes;
use plimsoll_nemesis::faults::{Api, ErrorCode, RequestFault};

use crate::frame::edit;
use crate::request::Request;

/// The timestamp with which ListOffsets asks for the end of the log.
const LATEST: i64 = -1;
const NO_BROKER: BrokerId = BrokerId(-1);

/// Returns `response` with `error` for the partitions of `fault`, or `None` if that changes nothing or
/// no broker could respond so to the request in `frame`.
pub(crate) fn reject_read(
    request: &Request,
    frame: &Bytes,
    response: &Bytes,
    fault: &RequestFault,
    error: ErrorCode,
) -> Option<Bytes> {
    if !is_possible(request, frame, error)? {
        return None;
    }
    let (version, code) = (request.version, error as i16);
    // Runs `$fail` on each selected partition that succeeded, and returns whether there was one.
    macro_rules! fail {
        ($topics:expr, $index:ident, |$partition:ident| $fail:expr) => {{
            let mut has_failed = false;
            for $partition in $topics.flat_map(|topic| &mut topic.partitions) {
                if $partition.error_code == 0 && fault.selects_partition($partition.$index) {
                    $fail;
                    ($partition.error_code, has_failed) = (code, true);
                }
            }
            has_failed
        }};
    }
    match (request.fault_api()?, error) {
        (Api::Fetch, ErrorCode::FetchSessionIdNotFound | ErrorCode::InvalidFetchSessionEpoch) => {
            edit(response, version, |r: &mut FetchResponse| {
                *r = FetchResponse::default().with_error_code(code);
                true
            })
        }
        (Api::Fetch, _) => edit(response, version, |r: &mut FetchResponse| {
            fail!(r.responses.iter_mut(), partition_index, |partition| {
                *partition = PartitionData::default()
                    .with_partition_index(partition.partition_index)
                    .with_high_watermark(-1)
            })
        }),
        (Api::ListOffsets, _) => edit(response, version, |r: &mut ListOffsetsResponse| {
            fail!(r.topics.iter_mut(), partition_index, |partition| {
                *partition = ListOffsetsPartitionResponse::default()
                    .with_partition_index(partition.partition_index)
            })
        }),
        (Api::OffsetForLeaderEpoch, _) => {
            edit(response, version, |r: &mut OffsetForLeaderEpochResponse| {
                fail!(r.topics.iter_mut(), partition, |partition| *partition =
                    EpochEndOffset::default().with_partition(partition.partition))
            })
        }
        (Api::Metadata, ErrorCode::LeaderNotAvailable) => {
            edit(response, version, |r: &mut MetadataResponse| {
                fail!(r.topics.iter_mut(), partition_index, |partition| {
                    partition.leader_id = NO_BROKER
                })
            })
        }
        (Api::Metadata, _) => edit(response, version, |r| fail_topics(r, code)),
        // Version 1 has no error for the whole group.
        (Api::OffsetFetch, _) if error == ErrorCode::UnstableOffsetCommit || version < 2 => {
            edit(response, version, |r: &mut OffsetFetchResponse| {
                let grouped = r.groups.iter_mut().flat_map(|group| &mut group.topics);
                fail!(grouped, partition_index, |partition| {
                    (partition.committed_offset, partition.committed_leader_epoch) = (-1, -1)
                }) | fail!(r.topics.iter_mut(), partition_index, |partition| {
                    (partition.committed_offset, partition.committed_leader_epoch) = (-1, -1)
                })
            })
        }
        (Api::OffsetFetch, _) => edit(response, version, |r| fail_groups(r, code)),
        (Api::FindCoordinator, _) => edit(response, version, |r| fail_lookups(r, code)),
        _ => None,
    }
}

/// Returns whether the request's version and fields allow for `error`, unless it cannot be decoded.
fn is_possible(request: &Request, frame: &Bytes, error: ErrorCode) -> Option<bool> {
    macro_rules! all_partitions {
        ($type:ty, |$partition:ident| $holds:expr) => {{
            let topics = request.body::<$type>(frame)?.topics;
            let mut partitions = topics
                .iter()
                .flat_map(|partition| &partition.partitions)
                .peekable();
            partitions.peek().is_some() && partitions.all(|$partition| $holds)
        }};
    }
    Some(match (request.fault_api()?, error) {
        (Api::Fetch, ErrorCode::KafkaStorageError) => request.version >= 6,
        (Api::Fetch, ErrorCode::UnknownTopicId) => request.version >= 13,
        (Api::Fetch, ErrorCode::FetchSessionIdNotFound | ErrorCode::InvalidFetchSessionEpoch) => {
            request.body::<FetchRequest>(frame)?.session_epoch > 0
        }
        (Api::Fetch, ErrorCode::UnknownLeaderEpoch | ErrorCode::FencedLeaderEpoch) => {
            all_partitions!(FetchRequest, |partition| partition.current_leader_epoch
                >= 0)
        }
        (Api::ListOffsets, ErrorCode::UnknownLeaderEpoch | ErrorCode::FencedLeaderEpoch) => {
            all_partitions!(ListOffsetsRequest, |partition| partition
                .current_leader_epoch
                >= 0)
        }
        (
            Api::OffsetForLeaderEpoch,
            ErrorCode::UnknownLeaderEpoch | ErrorCode::FencedLeaderEpoch,
        ) => {
            all_partitions!(OffsetForLeaderEpochRequest, |partition| partition
                .current_leader_epoch
                >= 0)
        }
        // A new leader returns this error until its high watermark has caught up (KIP-207).
        (Api::ListOffsets, ErrorCode::OffsetNotAvailable) => {
            request.version >= 5
                && all_partitions!(ListOffsetsRequest, |partition| partition.timestamp
                    >= LATEST)
        }
        (Api::OffsetFetch, ErrorCode::UnstableOffsetCommit) => {
            request.body::<OffsetFetchRequest>(frame)?.require_stable
        }
        // Only a member of a KIP-848 group sends its epoch.
        (Api::OffsetFetch, ErrorCode::StaleMemberEpoch) => {
            let groups = request.body::<OffsetFetchRequest>(frame)?.groups;
            request.version >= 9 && groups.iter().all(|group| group.member_epoch >= 0)
        }
        _ => true,
    })
}

fn fail_topics(response: &mut MetadataResponse, code: i16) -> bool {
    // A topic without a name was requested by its id, and has other errors.
    for topic in response
        .topics
        .iter_mut()
        .filter(|topic| topic.name.is_some())
    {
        (topic.error_code, topic.topic_id) = (code, Default::default());
        topic.partitions.clear();
    }
    response.topics.iter().any(|topic| topic.error_code == code)
}

/// From version 8 on, a response has one entry per group (KIP-709).
fn fail_groups(response: &mut OffsetFetchResponse, code: i16) -> bool {
    if response.groups.is_empty() {
        response.error_code = code;
        response.topics.clear();
    }
    for group in &mut response.groups {
        group.error_code = code;
        group.topics.clear();
    }
    true
}

/// From version 4 on, a response has one entry per key (KIP-699).
fn fail_lookups(response: &mut FindCoordinatorResponse, code: i16) -> bool {
    if response.coordinators.is_empty() {
        response.error_code = code;
        response.node_id = NO_BROKER;
        response.host = StrBytes::default();
        response.port = -1;
    }
    for coordinator in &mut response.coordinators {
        coordinator.error_code = code;
        coordinator.node_id = NO_BROKER;
        coordinator.host = StrBytes::default();
        coordinator.port = -1;
    }
    true
}
