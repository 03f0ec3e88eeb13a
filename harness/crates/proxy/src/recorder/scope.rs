//! Chooses the requests that a log has. Every run records the same entries, but not all of them.

use plimsoll_checkers::history::request_log::Api;

/// These change nothing, so they get entries only for the partitions in their responses.
pub(crate) const READS: [Api; 4] = [
    Api::Fetch,
    Api::ListOffsets,
    Api::OffsetFetch,
    Api::OffsetForLeaderEpoch,
];
/// Only the arrival of these is recorded, unless a log [has only their failures](Scope::has_only_failures).
pub(crate) const WITHOUT_RESPONSE: [Api; 4] = [
    Api::AlterConfigs,
    Api::ApiVersions,
    Api::FindCoordinator,
    Api::Other,
];

/// Whose requests a proxy records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The user's own clients, under `plimsoll up`. Each of their requests shows that a fault met a
    /// client, so none is left out.
    Fixture,
    /// The instances of an application.
    Application,
    /// A client library.
    Library {
        /// Whether the library also consumes. Otherwise reads are those of the harness, and are left out.
        has_consumers: bool,
    },
}

impl Scope {
    /// Returns whether the log has requests of `api`.
    pub(super) fn includes(self, api: Api) -> bool {
        if self.has_every_request() {
            return true;
        }
        let has_reads = self
            != Self::Library {
                has_consumers: false,
            };
        let is_routine = api == Api::DeleteTopics || WITHOUT_RESPONSE.contains(&api);
        self.has_only_failures(api) || (!is_routine && (has_reads || !READS.contains(&api)))
    }

    /// Returns whether a request that fails always gets an entry, so that a checker can count them.
    pub(super) fn has_every_failure(self) -> bool {
        matches!(self, Self::Library { .. })
    }

    /// Returns whether a request of `api` gets an entry only if it fails.
    pub(super) fn has_only_failures(self, api: Api) -> bool {
        self.has_every_failure() && matches!(api, Api::ApiVersions | Api::FindCoordinator)
    }

    /// Returns whether even a request that tells its client nothing new gets an entry.
    pub(super) fn has_every_request(self) -> bool {
        self == Self::Fixture
    }
}
