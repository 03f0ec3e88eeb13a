//! The Kafka APIs and versions that the broker supports.

use std::ops::RangeInclusive;

use kafka_protocol::messages::ApiKey;

/// A supported Kafka API. Its value is its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are those of the protocol guide")]
pub enum Api {
    Produce = 0,
    Fetch = 1,
    ListOffsets = 2,
    Metadata = 3,
    OffsetCommit = 8,
    OffsetFetch = 9,
    FindCoordinator = 10,
    JoinGroup = 11,
    Heartbeat = 12,
    LeaveGroup = 13,
    SyncGroup = 14,
    DescribeGroups = 15,
    ListGroups = 16,
    ApiVersions = 18,
    CreateTopics = 19,
    DeleteTopics = 20,
    InitProducerId = 22,
    OffsetForLeaderEpoch = 23,
    DescribeConfigs = 32,
    DescribeLogDirs = 35,
    ElectLeaders = 43,
    IncrementalAlterConfigs = 44,
    // The broker always refuses the others.
    DeleteRecords = 21,
    AlterConfigs = 33,
    CreatePartitions = 37,
    DeleteGroups = 42,
    ConsumerGroupHeartbeat = 68,
}

/// The supported APIs and their versions, in the order of the ApiVersions response.
const SUPPORTED: &[(Api, RangeInclusive<i16>)] = &[
    // Version 0 is advertised although only versions 3 and later work. Otherwise librdkafka assumes
    // that the broker predates Kafka 0.10.
    (Api::Produce, 0..=12),
    (Api::Fetch, 4..=17),
    (Api::ListOffsets, 1..=10),
    (Api::Metadata, 0..=13),
    (Api::FindCoordinator, 0..=6),
    (Api::ApiVersions, 0..=4),
    (Api::CreateTopics, 2..=7),
    (Api::DeleteTopics, 1..=6),
    (Api::InitProducerId, 0..=5),
    (Api::OffsetForLeaderEpoch, 2..=4),
    (Api::DescribeConfigs, 1..=4),
    (Api::DescribeLogDirs, 1..=4),
    (Api::ElectLeaders, 0..=2),
    (Api::IncrementalAlterConfigs, 0..=1),
    (Api::OffsetCommit, 2..=9),
    (Api::OffsetFetch, 1..=7),
    (Api::JoinGroup, 0..=8),
    (Api::Heartbeat, 0..=4),
    (Api::LeaveGroup, 0..=5),
    (Api::SyncGroup, 0..=5),
    (Api::DescribeGroups, 0..=5),
    (Api::ListGroups, 0..=4),
    (Api::DeleteRecords, 0..=2),
    (Api::AlterConfigs, 0..=2),
    (Api::CreatePartitions, 0..=3),
    (Api::DeleteGroups, 0..=2),
    (Api::ConsumerGroupHeartbeat, 0..=1),
];

/// Rarer APIs that are advertised although a request for one only closes its connection.
///
/// A client never sends a request that is not advertised, so the broker could not report that it
/// was needed. APIs for which clients have a fallback, such as DescribeCluster, must not be here.
const ADVERTISED_ONLY: [ApiKey; 15] = [
    ApiKey::DescribeAcls,
    ApiKey::CreateAcls,
    ApiKey::DeleteAcls,
    ApiKey::AlterReplicaLogDirs,
    ApiKey::AlterPartitionReassignments,
    ApiKey::OffsetDelete,
    ApiKey::DescribeClientQuotas,
    ApiKey::AlterClientQuotas,
    ApiKey::DescribeUserScramCredentials,
    ApiKey::AlterUserScramCredentials,
    ApiKey::UpdateFeatures,
    ApiKey::DescribeProducers,
    ApiKey::ListTransactions,
    ApiKey::ListConfigResources,
    ApiKey::ShareGroupHeartbeat,
];

impl Api {
    /// Returns the API with this key, or `None` if it is not supported.
    #[must_use]
    pub fn from_key(key: i16) -> Option<Self> {
        let mut apis = SUPPORTED.iter().map(|(api, _)| *api);
        apis.find(|api| *api as i16 == key)
    }

    /// Returns the key, minimum version and maximum version of every supported API.
    pub fn supported() -> impl Iterator<Item = (i16, i16, i16)> {
        let apis = SUPPORTED.iter();
        apis.map(|(api, versions)| (*api as i16, *versions.start(), *versions.end()))
    }

    /// Like [`Self::supported`], but for every API of the ApiVersions response.
    pub fn advertised() -> impl Iterator<Item = (i16, i16, i16)> {
        let others = ADVERTISED_ONLY.into_iter().map(|key| {
            let versions = key.valid_versions();
            (key as i16, versions.min, versions.max)
        });
        Self::supported().chain(others)
    }

    /// Returns whether `version` is supported.
    #[must_use]
    pub fn supports(self, version: i16) -> bool {
        let mut apis = SUPPORTED.iter();
        apis.any(|(api, versions)| *api == self && versions.contains(&version))
    }

    /// Returns whether `version` uses compact lengths and tagged fields (KIP-482).
    #[must_use]
    pub fn is_flexible(self, version: i16) -> bool {
        self.header_version(version) == 2
    }

    /// Returns the version of a request's header.
    #[must_use]
    pub fn header_version(self, version: i16) -> i16 {
        ApiKey::try_from(self as i16).map_or(1, |key| key.request_header_version(version))
    }
}
