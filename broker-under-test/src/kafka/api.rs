//! The Kafka APIs and versions that the broker supports.

use super::apis::{
    api_versions, consumer_group_heartbeat, create_topics, delete_topics, describe_configs,
    describe_groups, describe_log_dirs, elect_leaders, fetch, find_coordinator, heartbeat,
    incremental_alter_configs, init_producer_id, join_group, leave_group, list_groups,
    list_offsets, metadata, offset_commit, offset_fetch, offset_for_leader_epoch, produce,
    sync_group,
};
use super::versions::Versions;

/// A supported Kafka API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Api {
    /// Key 0.
    Produce,
    /// Key 1.
    Fetch,
    /// Key 2.
    ListOffsets,
    /// Key 3.
    Metadata,
    /// Key 10.
    FindCoordinator,
    /// Key 18.
    ApiVersions,
    /// Key 19.
    CreateTopics,
    /// Key 22.
    InitProducerId,
    /// Key 23.
    OffsetForLeaderEpoch,
    /// Key 20.
    DeleteTopics,
    /// Key 32.
    DescribeConfigs,
    /// Key 35.
    DescribeLogDirs,
    /// Key 43.
    ElectLeaders,
    /// Key 44.
    IncrementalAlterConfigs,
    /// Key 8.
    OffsetCommit,
    /// Key 9.
    OffsetFetch,
    /// Key 11.
    JoinGroup,
    /// Key 12.
    Heartbeat,
    /// Key 13.
    LeaveGroup,
    /// Key 14.
    SyncGroup,
    /// Key 15.
    DescribeGroups,
    /// Key 16.
    ListGroups,
    /// Key 68. The broker always refuses it.
    ConsumerGroupHeartbeat,
}

/// The supported APIs, in the order of the ApiVersions response.
const SUPPORTED: [Api; 23] = [
    Api::Produce,
    Api::Fetch,
    Api::ListOffsets,
    Api::Metadata,
    Api::FindCoordinator,
    Api::ApiVersions,
    Api::CreateTopics,
    Api::DeleteTopics,
    Api::InitProducerId,
    Api::OffsetForLeaderEpoch,
    Api::DescribeConfigs,
    Api::DescribeLogDirs,
    Api::ElectLeaders,
    Api::IncrementalAlterConfigs,
    Api::OffsetCommit,
    Api::OffsetFetch,
    Api::JoinGroup,
    Api::Heartbeat,
    Api::LeaveGroup,
    Api::SyncGroup,
    Api::DescribeGroups,
    Api::ListGroups,
    Api::ConsumerGroupHeartbeat,
];

impl Api {
    /// Returns the API with this key, or `None` if it is not supported.
    #[must_use]
    pub fn from_key(key: i16) -> Option<Self> {
        SUPPORTED.into_iter().find(|api| api.versions().key == key)
    }

    /// Returns the key, minimum version and maximum version of every supported API.
    pub fn supported() -> impl Iterator<Item = (i16, i16, i16)> {
        let versions = SUPPORTED.into_iter().map(Self::versions);
        versions.map(|supported| (supported.key, supported.min, supported.max))
    }

    /// Returns whether `version` is supported.
    #[must_use]
    pub fn supports(self, version: i16) -> bool {
        let supported = self.versions();
        (supported.min..=supported.max).contains(&version)
    }

    /// Returns whether `version` uses compact lengths and tagged fields (KIP-482).
    #[must_use]
    pub fn is_flexible(self, version: i16) -> bool {
        version >= self.versions().flexible_from
    }

    fn versions(self) -> Versions {
        match self {
            Api::Produce => produce::VERSIONS,
            Api::Fetch => fetch::VERSIONS,
            Api::ListOffsets => list_offsets::VERSIONS,
            Api::Metadata => metadata::VERSIONS,
            Api::FindCoordinator => find_coordinator::VERSIONS,
            Api::ApiVersions => api_versions::VERSIONS,
            Api::CreateTopics => create_topics::VERSIONS,
            Api::DeleteTopics => delete_topics::VERSIONS,
            Api::InitProducerId => init_producer_id::VERSIONS,
            Api::OffsetForLeaderEpoch => offset_for_leader_epoch::VERSIONS,
            Api::DescribeConfigs => describe_configs::VERSIONS,
            Api::DescribeLogDirs => describe_log_dirs::VERSIONS,
            Api::ElectLeaders => elect_leaders::VERSIONS,
            Api::IncrementalAlterConfigs => incremental_alter_configs::VERSIONS,
            Api::OffsetCommit => offset_commit::VERSIONS,
            Api::OffsetFetch => offset_fetch::VERSIONS,
            Api::JoinGroup => join_group::VERSIONS,
            Api::Heartbeat => heartbeat::VERSIONS,
            Api::LeaveGroup => leave_group::VERSIONS,
            Api::SyncGroup => sync_group::VERSIONS,
            Api::DescribeGroups => describe_groups::VERSIONS,
            Api::ListGroups => list_groups::VERSIONS,
            Api::ConsumerGroupHeartbeat => consumer_group_heartbeat::VERSIONS,
        }
    }
}
