//! Assigns names and addresses to the lab's namespaces.

use std::net::Ipv4Addr;

/// The namespace of clients that are not pinned to a node.
pub const UNPINNED_NETNS: &str = "everywhere";

/// Returns the namespace name for clients that stay on `node`'s side of a partition.
pub fn pinned_netns(node: &str) -> String {
    format!("at-{node}")
}

/// The namespaces to create in a lab.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LabPlan {
    /// Node names, in address order.
    pub nodes: Vec<String>,
    /// The names of the client namespaces.
    pub clients: Vec<String>,
}

impl LabPlan {
    /// Plans namespaces for `nodes`, for the clients pinned to each node, and for unpinned clients.
    pub fn with_clients(nodes: Vec<String>) -> LabPlan {
        let mut clients = vec![UNPINNED_NETNS.to_owned()];
        clients.extend(nodes.iter().map(|node| pinned_netns(node)));
        LabPlan { nodes, clients }
    }

    pub(super) fn addresses(&self) -> impl Iterator<Item = (&str, Ipv4Addr)> {
        let subnet = |subnet: u8| (1u8..).map(move |host| Ipv4Addr::new(10, 77, subnet, host));
        let nodes = self.nodes.iter().map(String::as_str).zip(subnet(1));
        nodes.chain(self.clients.iter().map(String::as_str).zip(subnet(2)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_unique() {
        let plan = LabPlan::with_clients(vec!["n1".into(), "n2".into(), "n3".into()]);
        let addresses: std::collections::BTreeSet<_> = plan.addresses().map(|(_, a)| a).collect();
        assert_eq!(addresses.len(), 7);
    }
}
