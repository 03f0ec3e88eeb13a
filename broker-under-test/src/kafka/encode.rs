//! Encoding of the core's responses with the `kafka-protocol` crate.

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::messages::FetchResponse;
use kafka_protocol::protocol::Encodable;
use thiserror::Error;

use super::api::Api;
use super::apis::{
    api_versions, consumer_group_heartbeat, create_topics, delete_topics, describe_configs,
    describe_groups, describe_log_dirs, elect_leaders, fetch_response, find_coordinator, heartbeat,
    incremental_alter_configs, init_producer_id, join_group, leave_group, list_groups,
    list_offsets, metadata, offset_commit, offset_fetch, offset_for_leader_epoch, produce,
    refused_admin, sync_group,
};
use super::decode::Header;
use super::unsupported::Unsupported;
use crate::core::errors::ErrorCode;
use crate::core::messages::ClientResponse;
use crate::core::messages::consumer_groups::GroupResponse;

/// A response could not be encoded. This indicates a bug in the broker.
#[derive(Debug, Error)]
#[error("cannot encode the response to {api:?} version {version}: {reason}")]
pub struct EncodeError {
    api: Api,
    version: i16,
    reason: String,
}

type Encoded = Result<Bytes, EncodeError>;

/// Encodes the response to the request with `header`, including the length prefix.
///
/// # Errors
/// Fails if the response cannot be represented in the request's API version.
pub fn response(header: &Header, response: ClientResponse) -> Encoded {
    let version = header.version;
    match response {
        ClientResponse::Produce(results) => frame(header, &produce::encode(results)),
        ClientResponse::Fetch(result) => Ok(fetch_response::encode(header, result.partitions)
            .concat()
            .into()),
        ClientResponse::ListOffsets(results) => {
            frame(header, &list_offsets::encode(version, results))
        }
        ClientResponse::Metadata(result) => frame(header, &metadata::encode(version, result)),
        ClientResponse::CreateTopics(results) => frame(header, &create_topics::encode(results)),
        ClientResponse::InitProducerId {
            error,
            producer_id,
            producer_epoch,
        } => frame(
            header,
            &init_producer_id::encode(error, producer_id, producer_epoch),
        ),
        ClientResponse::OffsetForLeaderEpoch(results) => {
            frame(header, &offset_for_leader_epoch::encode(results))
        }
        ClientResponse::DeleteTopics(results) => {
            frame(header, &delete_topics::encode(version, results))
        }
        ClientResponse::DescribeConfigs(results) => {
            frame(header, &describe_configs::encode(results))
        }
        ClientResponse::DescribeLogDirs(result) => {
            frame(header, &describe_log_dirs::encode(result))
        }
        ClientResponse::ElectLeaders(result) => {
            frame(header, &elect_leaders::encode(version, result))
        }
        ClientResponse::AlterConfigs(results) => {
            frame(header, &incremental_alter_configs::encode(results))
        }
        ClientResponse::FindCoordinator(keys, found) => {
            let message = "the controller quorum has no leader, or no broker is live";
            let found = found.ok_or((ErrorCode::COORDINATOR_NOT_AVAILABLE, message));
            frame(header, &find_coordinator::encode(version, keys, found))
        }
        ClientResponse::ConsumerGroup(response) => group_response(header, *response),
    }
}

fn group_response(header: &Header, response: GroupResponse) -> Encoded {
    match response {
        GroupResponse::Join(response) => frame(header, &join_group::encode(response)),
        GroupResponse::Sync(error, data) => frame(header, &sync_group::encode(error, data)),
        GroupResponse::Heartbeat(error) => frame(header, &heartbeat::encode(error)),
        GroupResponse::Leave(error, results) => {
            frame(header, &leave_group::encode(header.version, error, results))
        }
        GroupResponse::Commit(results) => frame(header, &offset_commit::encode(results)),
        GroupResponse::FetchOffsets(error, offsets) => {
            frame(header, &offset_fetch::encode(error, offsets))
        }
        GroupResponse::Describe(error, groups) => {
            frame(header, &describe_groups::encode(error, groups))
        }
        GroupResponse::List(error, groups) => frame(header, &list_groups::encode(error, groups)),
    }
}

/// Encodes a Fetch response with `FETCH_SESSION_ID_NOT_FOUND` (KIP-227).
///
/// # Errors
/// See [`response`].
pub fn unknown_fetch_session(header: &Header) -> Encoded {
    let rejected = ErrorCode::FETCH_SESSION_ID_NOT_FOUND;
    frame(
        header,
        &FetchResponse::default().with_error_code(rejected.0),
    )
}

/// Encodes the refusal of an unsupported request.
///
/// # Errors
/// See [`response`].
pub fn refusal(header: &Header, request: Unsupported) -> Encoded {
    let (error, message) = (request.error(), request.message());
    match request {
        Unsupported::TransactionCoordinator(keys) => frame(
            header,
            &find_coordinator::encode(header.version, keys, Err((error, message))),
        ),
        Unsupported::TransactionalProducer => {
            frame(header, &init_producer_id::encode(error, -1, -1))
        }
        Unsupported::ConsumerProtocol => {
            frame(header, &consumer_group_heartbeat::encode(error, message))
        }
        Unsupported::DeleteRecords(partitions) => frame(
            header,
            &refused_admin::encode_delete_records(partitions, error),
        ),
        Unsupported::AlterConfigs(resources) => frame(
            header,
            &refused_admin::encode_alter_configs(resources, error, message),
        ),
        Unsupported::CreatePartitions(topics) => frame(
            header,
            &refused_admin::encode_create_partitions(&topics, error, message),
        ),
        Unsupported::DeleteGroups(groups) => {
            frame(header, &refused_admin::encode_delete_groups(groups, error))
        }
    }
}

/// Encodes an ApiVersions response.
///
/// An unsupported request version gets a version 0 response with `UNSUPPORTED_VERSION`, so that the
/// client retries with a supported one (KIP-511).
///
/// # Errors
/// See [`response`].
pub fn api_versions(version: i16, correlation_id: i32) -> Encoded {
    let known = Api::ApiVersions.supports(version);
    let header = Header {
        api: Api::ApiVersions,
        version: if known { version } else { 0 },
        correlation_id,
    };
    let error = if known {
        ErrorCode::NONE
    } else {
        ErrorCode::UNSUPPORTED_VERSION
    };
    frame(&header, &api_versions::encode(error, Api::advertised()))
}

/// Encodes an empty response to a Produce request older than version 3.
#[must_use]
pub fn legacy_produce(header: &Header) -> Bytes {
    produce::encode_legacy(header.version, header.correlation_id)
}

fn frame(header: &Header, body: &impl Encodable) -> Encoded {
    let mut bytes = BytesMut::new();
    bytes.put_i32(0);
    bytes.put_i32(header.correlation_id);
    // The header of an ApiVersions response stays at version 0, so that any client can read it.
    if header.api.is_flexible(header.version) && header.api != Api::ApiVersions {
        bytes.put_u8(0);
    }
    let failed = |reason: String| EncodeError {
        api: header.api,
        version: header.version,
        reason,
    };
    body.encode(&mut bytes, header.version)
        .map_err(|error| failed(error.to_string()))?;
    let length = i32::try_from(bytes.len() - 4).map_err(|error| failed(error.to_string()))?;
    bytes[0..4].copy_from_slice(&length.to_be_bytes());
    Ok(bytes.freeze())
}
