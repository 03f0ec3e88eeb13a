//! Decodes Kafka requests with `kafka-protocol`, and converts them to the core's messages.

use bytes::{Buf, Bytes, TryGetError};
use thiserror::Error;

use super::api::Api;
use super::apis::fetch::TopicNameLookup;
use super::apis::{
    create_topics, delete_topics, describe_configs, describe_groups, describe_log_dirs,
    elect_leaders, fetch, find_coordinator, heartbeat, incremental_alter_configs, init_producer_id,
    join_group, leave_group, list_groups, list_offsets, metadata, offset_commit, offset_fetch,
    offset_for_leader_epoch, produce, refused_admin, sync_group,
};
use super::body::{Body, WireError};
use super::unsupported::Unsupported;
use crate::core::messages::ClientRequest;

/// A decoded request. The server handles every variant except `Core` without involving the core.
#[derive(Clone, Debug, PartialEq)]
pub enum Decoded {
    /// A request for the broker core.
    Core(ClientRequest),
    /// An ApiVersions request.
    ApiVersions,
    /// A Fetch request that refers to a session. Sessions (KIP-227) are not supported.
    UnknownFetchSession,
    /// A request for a feature that requires Apache Kafka.
    Unsupported(Unsupported),
    /// A Produce request older than version 3, which introduced record batches.
    LegacyProduce,
}

/// The header of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// The requested API.
    pub api: Api,
    /// The API version.
    pub version: i16,
    /// The ID to echo in the response.
    pub correlation_id: i32,
}

/// The reason a request could not be decoded.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The API key is not supported.
    #[error("API key {0} is not supported")]
    UnknownApi(i16),
    /// The API version is not supported.
    #[error("version {version} of {api:?} is not supported")]
    UnknownVersion {
        /// The requested API.
        api: Api,
        /// The requested version.
        version: i16,
        /// The ID to echo in the response.
        correlation_id: i32,
    },
    /// The request is malformed.
    #[error("{api:?} version {version}: {source}")]
    Malformed {
        /// The requested API.
        api: Api,
        /// The requested version.
        version: i16,
        /// The underlying error.
        source: WireError,
    },
    /// The request header is truncated.
    #[error("the request header is truncated")]
    Header,
}

/// Decodes one request. `frame` excludes the length prefix.
///
/// # Errors
/// Fails if the request is malformed, or if its API or version is not supported.
pub fn request(
    frame: Bytes,
    name_of: TopicNameLookup<'_>,
) -> Result<(Header, Decoded), DecodeError> {
    let (key, version, correlation_id) = header_start(&frame).map_err(|_| DecodeError::Header)?;
    let api = Api::from_key(key).ok_or(DecodeError::UnknownApi(key))?;
    if !api.supports(version) {
        return Err(DecodeError::UnknownVersion {
            api,
            version,
            correlation_id,
        });
    }
    let header = Header {
        api,
        version,
        correlation_id,
    };
    let decoded = Body::new(&frame, api.header_version(version))
        .and_then(|mut body| decode_body(&mut body, api, name_of))
        .map_err(|source| DecodeError::Malformed {
            api,
            version,
            source,
        })?;
    Ok((header, decoded))
}

/// Returns the API key, the version and the correlation id, which every version of the header starts with.
fn header_start(mut frame: &[u8]) -> Result<(i16, i16, i32), TryGetError> {
    Ok((
        frame.try_get_i16()?,
        frame.try_get_i16()?,
        frame.try_get_i32()?,
    ))
}

fn decode_body(
    body: &mut Body,
    api: Api,
    name_of: TopicNameLookup<'_>,
) -> Result<Decoded, WireError> {
    let group = |request| ClientRequest::ConsumerGroup(Box::new(request));
    let refuse = |request| Ok(Decoded::Unsupported(request));
    let request = match api {
        // The body is ignored in every version.
        Api::ApiVersions => return Ok(Decoded::ApiVersions),
        Api::FindCoordinator => match find_coordinator::decode(body)? {
            (find_coordinator::GROUP, keys) => ClientRequest::FindCoordinator(keys),
            (_, keys) => return refuse(Unsupported::TransactionCoordinator(keys)),
        },
        Api::ConsumerGroupHeartbeat => return refuse(Unsupported::ConsumerProtocol),
        Api::DeleteRecords => {
            let partitions = refused_admin::decode_delete_records(body)?;
            return refuse(Unsupported::DeleteRecords(partitions));
        }
        Api::AlterConfigs => {
            let resources = refused_admin::decode_alter_configs(body)?;
            return refuse(Unsupported::AlterConfigs(resources));
        }
        Api::CreatePartitions => {
            let topics = refused_admin::decode_create_partitions(body)?;
            return refuse(Unsupported::CreatePartitions(topics));
        }
        Api::DeleteGroups => {
            let groups = refused_admin::decode_delete_groups(body)?;
            return refuse(Unsupported::DeleteGroups(groups));
        }
        Api::OffsetCommit => group(offset_commit::decode(body)?),
        Api::OffsetFetch => group(offset_fetch::decode(body)?),
        Api::JoinGroup => group(join_group::decode(body)?),
        Api::Heartbeat => group(heartbeat::decode(body)?),
        Api::LeaveGroup => group(leave_group::decode(body)?),
        Api::SyncGroup => group(sync_group::decode(body)?),
        Api::DescribeGroups => group(describe_groups::decode(body)?),
        Api::ListGroups => group(list_groups::decode(body)?),
        Api::Produce if body.version < 3 => return Ok(Decoded::LegacyProduce),
        Api::Produce => ClientRequest::Produce(produce::decode(body)?),
        Api::Fetch => match fetch::decode(body, name_of)? {
            Some(request) => ClientRequest::Fetch(request),
            None => return Ok(Decoded::UnknownFetchSession),
        },
        Api::ListOffsets => ClientRequest::ListOffsets(list_offsets::decode(body)?),
        Api::Metadata => ClientRequest::Metadata(metadata::decode(body)?),
        Api::CreateTopics => ClientRequest::CreateTopics(create_topics::decode(body)?),
        Api::InitProducerId => match init_producer_id::decode(body)? {
            Some(_) => return refuse(Unsupported::TransactionalProducer),
            None => ClientRequest::InitProducerId,
        },
        Api::OffsetForLeaderEpoch => {
            ClientRequest::OffsetForLeaderEpoch(offset_for_leader_epoch::decode(body)?)
        }
        Api::DeleteTopics => ClientRequest::DeleteTopics(delete_topics::decode(body)?),
        Api::DescribeConfigs => ClientRequest::DescribeConfigs(describe_configs::decode(body)?),
        Api::DescribeLogDirs => ClientRequest::DescribeLogDirs(describe_log_dirs::decode(body)?),
        Api::ElectLeaders => ClientRequest::ElectLeaders(elect_leaders::decode(body)?),
        Api::IncrementalAlterConfigs => {
            ClientRequest::AlterConfigs(incremental_alter_configs::decode(body)?)
        }
    };
    Ok(Decoded::Core(request))
}
