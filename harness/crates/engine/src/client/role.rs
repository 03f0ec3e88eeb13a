//! A node's role in its cluster, as the node reports it.

/// The role that a node reports for itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeRole {
    /// The leader in this term or epoch. Use 0 if the system has no such number.
    Leader(u64),
    /// A follower or candidate in this term or epoch.
    Follower(u64),
    /// The system is leaderless, or does not report roles.
    Unknown,
}
