//! The replication schemes that a topic can use.
//!
//! | Mode | Leader elected by | A write must reach | Failover candidates |
//! |---|---|---|---|
//! | `isr` | the controller | all in-sync replicas (`acks=all`) | in-sync replicas |
//! | `primary-sync` | the controller | all replicas | in-sync replicas |
//! | `primary-async` | the controller | the primary | all live replicas |
//! | `raft` | the replicas | a majority | replicas with an up-to-date log |
//! | `quorum` | no leader | `quorum.writes` replicas | no failover |

use std::collections::BTreeMap;

/// A replication scheme.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Kafka's in-sync replica protocol.
    #[default]
    Isr,
    /// Synchronous primary-backup replication.
    PrimarySync,
    /// Asynchronous primary-backup replication.
    PrimaryAsync,
    /// One Raft group per partition.
    Raft,
    /// Dynamo-style leaderless replication with read and write quorums.
    Quorum,
}

impl Mode {
    /// The valid values of `replication.mode`, in variant order.
    pub const NAMES: [&'static str; 5] = ["isr", "primary-sync", "primary-async", "raft", "quorum"];

    const ALL: [Mode; 5] = [
        Mode::Isr,
        Mode::PrimarySync,
        Mode::PrimaryAsync,
        Mode::Raft,
        Mode::Quorum,
    ];

    /// Returns the value of `replication.mode` that selects this mode.
    #[must_use]
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }

    /// Returns `true` if the controller elects the partition leader.
    #[must_use]
    pub(crate) fn has_controller_elected_leader(self) -> bool {
        !matches!(self, Mode::Raft | Mode::Quorum)
    }

    /// Returns `true` for the primary-backup modes, in which writes require a lease.
    #[must_use]
    pub(crate) fn has_primary(self) -> bool {
        matches!(self, Mode::PrimarySync | Mode::PrimaryAsync)
    }
}

/// The conflict resolution strategy for concurrent writes in `quorum` mode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ConflictResolution {
    /// Keep concurrent writes as siblings until a later write supersedes them.
    #[default]
    VectorClock,
    /// Keep the write with the largest timestamp.
    LastWriteWins,
}

/// The replication settings of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replication {
    /// The scheme.
    pub mode: Mode,
    /// W: the number of replicas that must acknowledge a write.
    pub writes: usize,
    /// R: the number of replicas that must respond to a read.
    pub reads: usize,
    /// Whether hints count toward W.
    pub sloppy: bool,
    /// The conflict resolution strategy.
    pub versions: ConflictResolution,
    /// Whether a Raft leader serves reads under a lease instead of contacting a majority.
    pub reads_by_lease: bool,
}

/// The default for W and R.
const MAJORITY_OF_THREE: usize = 2;

impl Default for Replication {
    fn default() -> Self {
        Self::from_overrides(&BTreeMap::new())
    }
}

impl Replication {
    /// Builds the settings from validated topic overrides and the built-in defaults.
    #[must_use]
    pub(crate) fn from_overrides(overrides: &BTreeMap<String, String>) -> Self {
        let get = |name: &str| overrides.get(name).map(|value| value.trim());
        let count = |name: &str| get(name).and_then(|count| count.parse().ok());
        let is_true =
            |name: &str| get(name).is_some_and(|candidate| candidate.eq_ignore_ascii_case("true"));
        let mode = get("replication.mode");
        let mode = Mode::ALL
            .into_iter()
            .find(|candidate| mode == Some(candidate.name()));
        Self {
            mode: mode.unwrap_or_default(),
            writes: count("quorum.writes").unwrap_or(MAJORITY_OF_THREE),
            reads: count("quorum.reads").unwrap_or(MAJORITY_OF_THREE),
            sloppy: is_true("quorum.sloppy"),
            versions: match get("quorum.versions") {
                Some("last-write-wins") => ConflictResolution::LastWriteWins,
                _ => ConflictResolution::VectorClock,
            },
            reads_by_lease: get("raft.reads") == Some("lease"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn modes_parse_by_name_and_default_to_isr() {
        for (mode, name) in Mode::ALL.into_iter().zip(Mode::NAMES) {
            let overrides = [("replication.mode".to_owned(), name.to_owned())].into();
            assert_eq!(
                (Replication::from_overrides(&overrides).mode, mode.name()),
                (mode, name)
            );
        }
        assert_eq!(Replication::default().mode, Mode::Isr);
    }
}
