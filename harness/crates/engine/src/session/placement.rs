//! Assigns clients to network locations. A client that is pinned to a node shares its side of every
//! network partition and fetches metadata from it.

use plimsoll_checkers::choice::UnknownChoice;
use strum::{Display, EnumString, VariantNames};

use super::node::NodeInfo;

/// The position of clients in the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, VariantNames)]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum Placement {
    /// Clients reach every node, even during a network partition.
    Everywhere,
    /// Each client stays on one node's side of a network partition.
    Pinned,
    /// Some clients are pinned and the others reach every node.
    Mixed,
}

/// The network location of one client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    /// Reaches all nodes, even during a network partition.
    Everywhere,
    /// Pinned to the broker at this index.
    With(usize),
}

/// The kind of operations that a client performs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Writes records.
    Producer,
    /// Reads records.
    Consumer,
}

/// One client of the workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientPlan {
    /// The name in histories, such as `p1`.
    pub name: String,
    /// Whether the client produces or consumes.
    pub role: Role,
    /// The client's network location.
    pub side: Side,
}

/// Splits `count` clients evenly into producers and consumers, with at least one of each, and
/// assigns their network locations.
pub fn plan_clients(count: usize, placement: Placement, brokers: usize) -> Vec<ClientPlan> {
    let producers = count.div_ceil(2).max(1);
    let consumers = count.saturating_sub(producers).max(1);
    let with_role = |role: Role, letter: char, count: usize| {
        (0..count).map(move |i| ClientPlan {
            name: format!("{letter}{}", i + 1),
            role,
            side: assign_side(i, placement, brokers),
        })
    };
    with_role(Role::Producer, 'p', producers)
        .chain(with_role(Role::Consumer, 'c', consumers))
        .collect()
}

/// Moves the pinned clients so that every site gets one before any gets a second.
pub fn spread_over_sites(clients: &mut [ClientPlan], nodes: &[NodeInfo]) {
    let is_serving = |index: &usize| nodes[*index].is_broker && !nodes[*index].is_spare;
    let mut brokers = Vec::from_iter((0..nodes.len()).filter(is_serving));
    brokers.sort_by_key(|index| {
        let earlier = nodes[..*index].iter();
        earlier
            .filter(|node| node.rack == nodes[*index].rack)
            .count()
    });
    for client in clients {
        if let Side::With(node) = &mut client.side {
            *node = brokers.get(*node).copied().unwrap_or(*node);
        }
    }
}

fn assign_side(position: usize, placement: Placement, brokers: usize) -> Side {
    let pinned = |i: usize| Side::With(i % brokers.max(1));
    match placement {
        Placement::Everywhere => Side::Everywhere,
        Placement::Pinned => pinned(position),
        Placement::Mixed if position.is_multiple_of(2) => Side::Everywhere,
        Placement::Mixed => pinned(position / 2),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mixed_placement_has_pinned_and_unpinned_clients() {
        let clients = plan_clients(12, Placement::Mixed, 3);
        for role in [Role::Producer, Role::Consumer] {
            let sides: std::collections::BTreeSet<_> = clients
                .iter()
                .filter(|c| c.role == role)
                .map(|c| c.side)
                .collect();
            assert!(sides.contains(&Side::Everywhere), "{role:?}");
            assert!(
                sides.contains(&Side::With(0)) && sides.contains(&Side::With(2)),
                "{role:?}"
            );
        }
    }

    #[test]
    fn there_is_always_a_producer_and_a_consumer() {
        assert_eq!(plan_clients(1, Placement::Everywhere, 3).len(), 2);
    }

    #[test]
    fn a_few_clients_cover_every_site() {
        let nodes = ["east", "east", "west", "west"].map(|site| NodeInfo {
            is_broker: true,
            rack: Some(site.to_owned()),
            ..NodeInfo::default()
        });
        let mut clients = plan_clients(4, Placement::Pinned, nodes.len());
        spread_over_sites(&mut clients, &nodes);
        let sides = Vec::from_iter(clients.iter().map(|client| client.side));
        assert_eq!(sides, [0, 2, 0, 2].map(Side::With));
    }
}
