//! Decoding of Kafka requests, following the Kafka protocol guide.
//!
//! The decoders are hand-written because `kafka-protocol` sizes allocations by untrusted counts.

use bytes::Bytes;
use thiserror::Error;

use super::api::Api;
use super::apis::fetch::TopicNameLookup;
use super::apis::{
    create_topics, delete_topics, describe_configs, describe_groups, describe_log_dirs,
    elect_leaders, fetch, find_coordinator, heartbeat, incremental_alter_configs, init_producer_id,
    join_group, leave_group, list_groups, list_offsets, metadata, offset_commit, offset_fetch,
    offset_for_leader_epoch, produce, refused_admin, sync_group,
};
use super::reader::{Reader, WireError};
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
    #[error("invalid request header: {0}")]
    Header(WireError),
}

/// Decodes one request. `frame` excludes the length prefix.
///
/// # Errors
/// Fails if the request is malformed, or if its API or version is not supported.
pub fn request(
    frame: Bytes,
    name_of: TopicNameLookup<'_>,
) -> Result<(Header, Decoded), DecodeError> {
    let mut reader = Reader::new(frame, false);
    let (key, version, correlation_id) = header_start(&mut reader).map_err(DecodeError::Header)?;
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
    let body = decode_body(&mut reader, api, version, name_of).map_err(|source| {
        DecodeError::Malformed {
            api,
            version,
            source,
        }
    })?;
    Ok((header, body))
}

fn header_start(reader: &mut Reader) -> Result<(i16, i16, i32), WireError> {
    let key = reader.i16("api_key")?;
    let version = reader.i16("api_version")?;
    Ok((key, version, reader.i32("correlation_id")?))
}

fn decode_body(
    reader: &mut Reader,
    api: Api,
    version: i16,
    name_of: TopicNameLookup<'_>,
) -> Result<Decoded, WireError> {
    // The client ID is never a compact string, even in a flexible header (KIP-482).
    let client_id = reader.nullable_string("client_id")?.unwrap_or_default();
    reader.set_flexible(api.is_flexible(version));
    reader.tags()?;
    let group = |request| ClientRequest::ConsumerGroup(Box::new(request));
    let refuse = |request| Ok(Decoded::Unsupported(request));
    let request = match api {
        // The body is ignored in every version.
        Api::ApiVersions => return Ok(Decoded::ApiVersions),
        Api::FindCoordinator => match find_coordinator::decode(reader, version)? {
            (find_coordinator::GROUP, keys) => ClientRequest::FindCoordinator(keys),
            (_, keys) => return refuse(Unsupported::TransactionCoordinator(keys)),
        },
        Api::ConsumerGroupHeartbeat => return refuse(Unsupported::ConsumerProtocol),
        Api::DeleteRecords => {
            let partitions = refused_admin::decode_delete_records(reader)?;
            return refuse(Unsupported::DeleteRecords(partitions));
        }
        Api::AlterConfigs => {
            let resources = refused_admin::decode_alter_configs(reader)?;
            return refuse(Unsupported::AlterConfigs(resources));
        }
        Api::CreatePartitions => {
            let topics = refused_admin::decode_create_partitions(reader)?;
            return refuse(Unsupported::CreatePartitions(topics));
        }
        Api::DeleteGroups => {
            let groups = refused_admin::decode_delete_groups(reader)?;
            return refuse(Unsupported::DeleteGroups(groups));
        }
        Api::OffsetCommit => group(offset_commit::decode(reader, version)?),
        Api::OffsetFetch => group(offset_fetch::decode(reader)?),
        Api::JoinGroup => group(join_group::decode(reader, version, client_id)?),
        Api::Heartbeat => group(heartbeat::decode(reader, version)?),
        Api::LeaveGroup => group(leave_group::decode(reader, version)?),
        Api::SyncGroup => group(sync_group::decode(reader, version)?),
        Api::DescribeGroups => group(describe_groups::decode(reader)?),
        Api::ListGroups => group(list_groups::decode(reader, version)?),
        Api::Produce if version < 3 => return Ok(Decoded::LegacyProduce),
        Api::Produce => ClientRequest::Produce(produce::decode(reader)?),
        Api::Fetch => match fetch::decode(reader, version, name_of)? {
            Some(request) => ClientRequest::Fetch(request),
            None => return Ok(Decoded::UnknownFetchSession),
        },
        Api::ListOffsets => ClientRequest::ListOffsets(list_offsets::decode(reader, version)?),
        Api::Metadata => ClientRequest::Metadata(metadata::decode(reader, version)?),
        Api::CreateTopics => ClientRequest::CreateTopics(create_topics::decode(reader)?),
        Api::InitProducerId => match init_producer_id::decode(reader)? {
            Some(_) => return refuse(Unsupported::TransactionalProducer),
            None => ClientRequest::InitProducerId,
        },
        Api::OffsetForLeaderEpoch => {
            ClientRequest::OffsetForLeaderEpoch(offset_for_leader_epoch::decode(reader, version)?)
        }
        Api::DeleteTopics => ClientRequest::DeleteTopics(delete_topics::decode(reader, version)?),
        Api::DescribeConfigs => {
            ClientRequest::DescribeConfigs(describe_configs::decode(reader, version)?)
        }
        Api::DescribeLogDirs => ClientRequest::DescribeLogDirs(describe_log_dirs::decode(reader)?),
        Api::ElectLeaders => ClientRequest::ElectLeaders(elect_leaders::decode(reader, version)?),
        Api::IncrementalAlterConfigs => {
            ClientRequest::AlterConfigs(incremental_alter_configs::decode(reader)?)
        }
    };
    Ok(Decoded::Core(request))
}
