//! Shapes of network partitions.
//!
//! As in Jepsen, a *grudge* is the set of links that a partition blocks. Links are directed, so
//! one-way partitions need no special handling.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// A directed link, as the names of its source and destination nodes.
pub type NodePair = (String, String);
/// The directed links that a network fault affects.
pub type Grudge = BTreeSet<NodePair>;

/// The shape of a network partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GrudgeShape {
    /// Isolates one node.
    IsolateOne,
    /// Isolates a leader.
    IsolateLeader,
    /// Isolates each target from all other nodes.
    IsolateEach,
    /// Separates the targets from the other nodes. The targets still reach each other.
    IsolateGroup,
    /// Splits the nodes into two halves.
    Halves,
    /// Splits off a minority that contains the target.
    MajorityMinority,
    /// Lets every node reach a different majority.
    MajoritiesRing,
    /// Splits the other nodes into two sides that can both reach the target.
    Bridge,
    /// Drops packets from the target.
    OneWay,
    /// Drops packets to the target.
    OneWayDeaf,
}

impl GrudgeShape {
    /// The shapes that random schedules choose from.
    pub(crate) const ALL: [GrudgeShape; 7] = [
        GrudgeShape::IsolateOne,
        GrudgeShape::Halves,
        GrudgeShape::MajorityMinority,
        GrudgeShape::MajoritiesRing,
        GrudgeShape::Bridge,
        GrudgeShape::OneWay,
        GrudgeShape::OneWayDeaf,
    ];

    /// Returns the links of this shape. `order` lists all nodes, starting with the `target_count`
    /// targets.
    pub(crate) fn grudge(self, order: &[String], target_count: usize) -> Grudge {
        let target_count = target_count.clamp(1, order.len().max(1));
        match self {
            GrudgeShape::IsolateOne | GrudgeShape::IsolateLeader => split(order, 1),
            GrudgeShape::IsolateEach => isolate_each(order, target_count),
            GrudgeShape::IsolateGroup => split(order, target_count),
            GrudgeShape::Halves => split(order, order.len() / 2),
            GrudgeShape::MajorityMinority => split(order, order.len().saturating_sub(1) / 2),
            GrudgeShape::MajoritiesRing => majorities_ring(order),
            GrudgeShape::Bridge => bridge(order),
            GrudgeShape::OneWay => one_way(order, false),
            GrudgeShape::OneWayDeaf => one_way(order, true),
        }
    }
}

fn both_directions(a: &str, b: &str) -> [NodePair; 2] {
    [(a.to_owned(), b.to_owned()), (b.to_owned(), a.to_owned())]
}

/// Separates the first `side` nodes from the others.
fn split(order: &[String], side: usize) -> Grudge {
    let (left, right) = order.split_at(side.min(order.len()));
    left.iter()
        .flat_map(|a| right.iter().flat_map(move |b| both_directions(a, b)))
        .collect()
}

fn isolate_each(order: &[String], target_count: usize) -> Grudge {
    let alone = order.iter().take(target_count);
    alone
        .flat_map(|a| {
            order
                .iter()
                .filter(move |b| *b != a)
                .flat_map(move |b| both_directions(a, b))
        })
        .collect()
}

/// Arranges the nodes in a ring. Each keeps links to just enough neighbors to form a majority.
fn majorities_ring(order: &[String]) -> Grudge {
    let count = order.len();
    let majority = count / 2 + 1;
    let reach = (majority - 1).div_ceil(2);
    let mut links = Grudge::new();
    for (i, a) in order.iter().enumerate() {
        for (j, b) in order.iter().enumerate().skip(i + 1) {
            let apart = (j - i).min(count - (j - i));
            if apart > reach {
                links.extend(both_directions(a, b));
            }
        }
    }
    if links.is_empty() && count == 3 {
        // In a ring of three, all nodes are neighbors. Blocking one link leaves each a majority.
        links.extend(both_directions(&order[0], &order[1]));
    }
    links
}

/// Uses the first node as the bridge and splits the others in half.
fn bridge(order: &[String]) -> Grudge {
    let Some((_, others)) = order.split_first() else {
        return Grudge::new();
    };
    split(others, others.len() / 2)
}

fn one_way(order: &[String], inbound: bool) -> Grudge {
    let Some((first, others)) = order.split_first() else {
        return Grudge::new();
    };
    let link = |other: &String| {
        if inbound {
            (other.clone(), first.clone())
        } else {
            (first.clone(), other.clone())
        }
    };
    others.iter().map(link).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(count: usize) -> Vec<String> {
        (1..=count).map(|i| format!("n{i}")).collect()
    }

    fn reachable_count(node: &str, all: &[String], links: &Grudge) -> usize {
        let reaches = |from: &&String| !links.contains(&((*from).clone(), node.to_owned()));
        all.iter().filter(reaches).count()
    }

    #[test]
    fn isolation_blocks_both_directions() {
        let links = GrudgeShape::IsolateOne.grudge(&nodes(3), 1);
        assert_eq!(links.len(), 4);
        assert!(links.iter().all(|(a, b)| a == "n1" || b == "n1"));
    }

    #[test]
    fn minority_side_never_has_a_majority() {
        for count in 3..=9 {
            let all = nodes(count);
            let links = GrudgeShape::MajorityMinority.grudge(&all, 1);
            assert!(
                2 * reachable_count("n1", &all, &links) < count + 1,
                "{count} nodes: {links:?}"
            );
            assert!(!links.is_empty());
        }
    }

    #[test]
    fn ring_leaves_every_node_a_majority() {
        for count in 3..=9 {
            let all = nodes(count);
            let links = GrudgeShape::MajoritiesRing.grudge(&all, 1);
            assert!(!links.is_empty(), "{count} nodes");
            for node in &all {
                assert!(
                    reachable_count(node, &all, &links) > count / 2,
                    "{node} of {count}: {links:?}"
                );
            }
        }
    }

    #[test]
    fn bridge_reaches_both_separated_sides() {
        let all = nodes(5);
        let links = GrudgeShape::Bridge.grudge(&all, 1);
        assert_eq!(reachable_count("n1", &all, &links), 5);
        assert!(links.contains(&("n2".to_owned(), "n5".to_owned())));
    }

    #[test]
    fn one_way_partition_blocks_one_direction() {
        let links = GrudgeShape::OneWay.grudge(&nodes(3), 1);
        assert!(links.contains(&("n1".to_owned(), "n2".to_owned())));
        assert!(!links.contains(&("n2".to_owned(), "n1".to_owned())));
    }
}
