//! How a session refers to a node.

/// A node's position in [`SessionSettings::nodes`](super::SessionSettings::nodes).
pub type NodeIndex = usize;

/// The identity of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeInfo {
    /// The name in histories, such as `n1`.
    pub name: String,
    /// The numeric id, as in Kafka's `node.id`.
    pub id: i32,
    /// Whether the node stores data and serves clients.
    pub is_broker: bool,
    /// Whether the node is a member of the controller quorum.
    pub is_controller: bool,
    /// The node's rack, if it has one.
    pub rack: Option<String>,
    /// Whether the node starts only when a scenario adds it.
    pub is_spare: bool,
}
