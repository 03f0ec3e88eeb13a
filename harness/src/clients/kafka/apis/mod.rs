//! The APIs that the harness speaks, one a file: the versions that it knows,
//! the request as it is encoded, the response as it is read. Versions end
//! before each message became "flexible", and begin where Kafka 0.11 did.

pub mod api_versions;
mod create_topics;
mod describe_configs;
mod describe_log_dirs;
mod describe_quorum;
mod features;
mod fetch;
mod init_producer_id;
mod list_offsets;
mod metadata;
mod produce;

use bytes::BytesMut;
use kafka_protocol::messages::{ApiKey, TopicName};
use kafka_protocol::protocol::{Encodable, StrBytes};

use super::encode::Asking;
use super::reader::{Malformed, Reader};
use crate::clients::{Request, Response};

/// The lowest and the highest version of an API, both of which are spoken.
pub type Versions = (i16, i16);

/// An API that the harness speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Api {
    Metadata,
    CreateTopics,
    Produce,
    Fetch,
    ListOffsets,
    InitProducerId,
    DescribeQuorum,
    DescribeLogDirs,
    DescribeConfigs,
    #[expect(clippy::enum_variant_names, reason = "Kafka's name")]
    ApiVersions,
}

/// What an API is to a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// Without it there is no run.
    Always,
    /// Without it there is no run with this option.
    With(&'static str),
    /// Without it the report lacks this.
    Report(&'static str),
}

impl Api {
    pub const ALL: [Api; 10] = [
        Api::Metadata,
        Api::CreateTopics,
        Api::Produce,
        Api::Fetch,
        Api::ListOffsets,
        Api::InitProducerId,
        Api::DescribeQuorum,
        Api::DescribeLogDirs,
        Api::DescribeConfigs,
        Api::ApiVersions,
    ];

    pub fn of(request: &Request) -> Api {
        match request {
            Request::Metadata => Api::Metadata,
            Request::CreateTopic(_) => Api::CreateTopics,
            Request::InitProducerId => Api::InitProducerId,
            Request::Produce(_) => Api::Produce,
            Request::Fetch(_) | Request::HighWatermarks(_) => Api::Fetch,
            Request::LogEnds(_) | Request::LogStart(_) => Api::ListOffsets,
            Request::DescribeQuorum => Api::DescribeQuorum,
            Request::LogDirs(_) => Api::DescribeLogDirs,
            Request::DescribeConfigs(_) => Api::DescribeConfigs,
            Request::Features => Api::ApiVersions,
        }
    }

    pub fn key(self) -> ApiKey {
        match self {
            Api::Metadata => ApiKey::Metadata,
            Api::CreateTopics => ApiKey::CreateTopics,
            Api::Produce => ApiKey::Produce,
            Api::Fetch => ApiKey::Fetch,
            Api::ListOffsets => ApiKey::ListOffsets,
            Api::InitProducerId => ApiKey::InitProducerId,
            Api::DescribeQuorum => ApiKey::DescribeQuorum,
            Api::DescribeLogDirs => ApiKey::DescribeLogDirs,
            Api::DescribeConfigs => ApiKey::DescribeConfigs,
            Api::ApiVersions => ApiKey::ApiVersions,
        }
    }

    /// The versions that the harness speaks.
    pub fn spoken(self) -> Versions {
        match self {
            Api::Metadata => metadata::VERSIONS,
            Api::CreateTopics => create_topics::VERSIONS,
            Api::Produce => produce::VERSIONS,
            Api::Fetch => fetch::VERSIONS,
            Api::ListOffsets => list_offsets::VERSIONS,
            Api::InitProducerId => init_producer_id::VERSIONS,
            Api::DescribeQuorum => describe_quorum::VERSIONS,
            Api::DescribeLogDirs => describe_log_dirs::VERSIONS,
            Api::DescribeConfigs => describe_configs::VERSIONS,
            Api::ApiVersions => features::VERSIONS,
        }
    }

    /// What an older version does not tell.
    pub fn lacks_in(self, version: i16) -> Option<&'static str> {
        (self == Api::Metadata && version < metadata::WITH_LEADER_EPOCHS)
            .then_some("leader epochs, which Metadata has from 7 on")
    }

    pub fn need(self) -> Need {
        match self {
            Api::Metadata | Api::CreateTopics | Api::Produce | Api::Fetch => Need::Always,
            Api::ListOffsets => Need::Report("log ends and high watermarks of each replica"),
            Api::InitProducerId => Need::With("--idempotent"),
            Api::DescribeQuorum => Need::Report("the controllers' leader"),
            Api::DescribeLogDirs => Need::Report("sizes on disk and failed log directories"),
            Api::DescribeConfigs => Need::Report("the effective configuration"),
            Api::ApiVersions => Need::Report("feature levels"),
        }
    }
}

/// The body of a request about one topic.
pub(super) fn encode(
    request: &Request,
    asking: Asking<'_>,
    out: &mut BytesMut,
    version: i16,
) -> Result<(), anyhow::Error> {
    let (topic, timestamp_ms) = (asking.topic, asking.timestamp_ms);
    match request {
        Request::Metadata => metadata::request(topic, version).encode(out, version),
        Request::CreateTopic(new) => create_topics::request(new).encode(out, version),
        Request::InitProducerId => init_producer_id::request().encode(out, version),
        Request::Produce(send) => produce::request(send, topic, timestamp_ms)?.encode(out, version),
        Request::Fetch(read) => {
            fetch::request(read, topic, version, asking.refused).encode(out, version)
        }
        Request::HighWatermarks(asked) => fetch::empty_request(asked, topic).encode(out, version),
        Request::LogEnds(asked) => {
            list_offsets::request(&asked.partitions, topic, list_offsets::LATEST)
                .encode(out, version)
        }
        Request::LogStart(partition) => {
            list_offsets::request(&[*partition], topic, list_offsets::EARLIEST).encode(out, version)
        }
        Request::DescribeQuorum => describe_quorum::request().encode(out, version),
        Request::DescribeConfigs(resource) => {
            describe_configs::request(*resource, topic).encode(out, version)
        }
        Request::Features => features::request().encode(out, version),
        Request::LogDirs(asked) => {
            describe_log_dirs::request(asked, topic).encode(out, describe_log_dirs::FORM)
        }
    }
}

/// The body of the response to it.
pub(super) fn decode(
    request: &Request,
    topic: &str,
    version: i16,
    reader: &mut Reader<'_>,
) -> Result<Response, Malformed> {
    match request {
        Request::Metadata => metadata::response(reader, topic, version),
        Request::CreateTopic(_) => create_topics::response(reader),
        Request::InitProducerId => init_producer_id::response(reader),
        Request::Produce(_) => produce::response(reader),
        Request::Fetch(asked) => fetch::response(reader, asked, version),
        Request::HighWatermarks(_) => fetch::high_watermarks(reader, version),
        Request::LogEnds(_) | Request::LogStart(_) => list_offsets::response(reader, version),
        Request::DescribeQuorum => describe_quorum::response(reader),
        Request::LogDirs(_) => describe_log_dirs::response(reader),
        Request::DescribeConfigs(_) => describe_configs::response(reader, version),
        Request::Features => features::response(reader),
    }
}

fn topic_name(topic: &str) -> TopicName {
    TopicName(StrBytes::from_string(topic.to_owned()))
}
