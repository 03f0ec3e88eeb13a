//! Assigns clients to the sides of a network partition.
//!
//! Nodes are grouped into connected components over the links that are open in both directions. A
//! component with more than half of the nodes is the majority. All others are minorities.

use std::collections::BTreeSet;

use plimsoll_checkers_core::choice::UnknownChoice;
use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use super::StoreWindow;
use crate::indexed::{Fault, HistoryIndex};

/// The position of a client relative to a network partition.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum Side {
    /// Connected to more than half of the nodes.
    Majority,
    /// Connected to at most half of the nodes.
    Minority,
    /// Not affected by the partition.
    Everywhere,
}

impl Side {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The location of clients that partitions do not affect.
const EVERYWHERE: &str = "everywhere";

/// Returns the location of each client, by ID. The default is [`EVERYWHERE`].
pub(super) fn locations(indexed: &HistoryIndex<'_>) -> Vec<String> {
    let header = indexed.history.header();
    let location = |client: &str| {
        let location = header.and_then(|header| header.location_of(client));
        location.unwrap_or(EVERYWHERE).to_owned()
    };
    indexed.clients.iter().map(location).collect()
}

/// Returns the partition that defines a window's sides: its own, the previous one, or the next one.
pub(super) fn nearest_partition<'r>(
    indexed: &'r HistoryIndex<'_>,
    window: &StoreWindow,
) -> Option<&'r Fault> {
    let blocked_links = || indexed.faults.iter().filter(|fault| fault.is_partition());
    let own = blocked_links().find(|fault| Some(&fault.window) == window.fault.as_ref());
    let before = blocked_links().rfind(|fault| fault.window.from_ns < window.from_ns);
    own.or(before).or_else(|| blocked_links().next())
}

/// The majority component and the set of all nodes. Both are empty if there is no partition.
#[derive(Default)]
pub(super) struct Sides {
    majority: BTreeSet<String>,
    nodes: BTreeSet<String>,
}

impl Sides {
    pub fn new(indexed: &HistoryIndex<'_>, network_partition: Option<&Fault>) -> Self {
        let Some(network_partition) = network_partition else {
            return Self::default();
        };
        let nodes = indexed
            .history
            .header()
            .into_iter()
            .flat_map(|header| &header.nodes);
        let nodes = BTreeSet::from_iter(nodes.cloned());
        let components = components(&nodes, &network_partition.window.injection.cuts);
        let majority = components
            .into_iter()
            .find(|part| 2 * part.len() > nodes.len());
        Self {
            majority: majority.unwrap_or_default(),
            nodes,
        }
    }

    pub fn side_of(&self, location: &str) -> Side {
        if !self.nodes.contains(location) {
            Side::Everywhere
        } else if self.majority.contains(location) {
            Side::Majority
        } else {
            Side::Minority
        }
    }
}

fn components(
    nodes: &BTreeSet<String>,
    blocked_links: &[(String, String)],
) -> Vec<BTreeSet<String>> {
    let is_blocked = |node: &String, other: &String| {
        let between = |(from, to): &(String, String)| {
            (from == node && to == other) || (from == other && to == node)
        };
        blocked_links.iter().any(between)
    };
    let mut left = nodes.clone();
    let mut components = Vec::new();
    while let Some(first) = left.pop_first() {
        let mut part = BTreeSet::from([first.clone()]);
        let mut open = vec![first];
        while let Some(node) = open.pop() {
            let reached: Vec<String> = left
                .iter()
                .filter(|other| !is_blocked(&node, other))
                .cloned()
                .collect();
            for other in reached {
                left.remove(&other);
                part.insert(other.clone());
                open.push(other);
            }
        }
        components.push(part);
    }
    components
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sizes(count: usize, blocked_links: &[(usize, usize)]) -> Vec<usize> {
        let node = |at: usize| format!("n{at}");
        let nodes = (1..=count).map(node).collect();
        let blocked_links: Vec<_> = blocked_links
            .iter()
            .map(|(from, to)| (node(*from), node(*to)))
            .collect();
        components(&nodes, &blocked_links)
            .iter()
            .map(BTreeSet::len)
            .collect()
    }

    #[test]
    fn one_way_block_separates_nodes_unless_a_third_node_connects_them() {
        assert_eq!(sizes(3, &[]), [3]);
        assert_eq!(sizes(3, &[(1, 2), (1, 3)]), [1, 2]);
        assert_eq!(sizes(3, &[(1, 2)]), [3]);
        assert_eq!(sizes(4, &[(1, 3), (1, 4), (2, 3), (4, 2)]), [2, 2]);
    }
}
