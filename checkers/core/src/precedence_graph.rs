//! A precedence graph with topological sorting and cycle search.
//!
//! Among the nodes that are ready, the sort picks the lowest rank, so callers can choose between
//! valid orders.
//!
//! Source: Kahn, "Topological Sorting of Large Networks" (1962).

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};

/// The maximum number of start nodes for the cycle search.
const MAX_CYCLE_SEARCHES: usize = 16;

/// A directed graph whose nodes are numbered from 0.
pub struct PrecedenceGraph {
    edges: Vec<(u32, u32)>,
    ranks: Vec<u32>,
    is_sorted: bool,
}

impl PrecedenceGraph {
    /// Creates a graph with `nodes` nodes of rank 0.
    pub fn new(nodes: usize) -> Self {
        Self {
            edges: Vec::new(),
            ranks: vec![0; nodes],
            is_sorted: true,
        }
    }

    /// Adds a node that represents no operation, and returns it.
    pub fn add_auxiliary(&mut self) -> u32 {
        self.add_ranked(0)
    }

    /// Adds a node that sorts after ready nodes of lower rank, and returns it.
    pub fn add_ranked(&mut self, rank: u32) -> u32 {
        self.ranks.push(rank);
        self.ranks.len() as u32 - 1
    }

    /// Adds an edge, ignoring self-loops.
    pub fn add(&mut self, before: u32, after: u32) {
        if before != after {
            self.edges.push((before, after));
            self.is_sorted = false;
        }
    }

    /// Returns whether the graph is acyclic.
    pub fn has_order(mut self) -> bool {
        self.order().is_some()
    }

    /// Returns a topological order, or `None` if the graph has a cycle.
    pub fn order(&mut self) -> Option<Vec<u32>> {
        let (order, _) = self.sort();
        (order.len() == self.ranks.len()).then_some(order)
    }

    /// Returns the nodes that can be sorted, in order, and the remaining in-degree of every node.
    fn sort(&mut self) -> (Vec<u32>, Vec<u32>) {
        self.sort_edges();
        let mut in_degree = vec![0_u32; self.ranks.len()];
        for &(_, after) in &self.edges {
            in_degree[after as usize] += 1;
        }
        let ready = (0..).zip(&self.ranks);
        let ready = ready.filter(|(node, _): &(u32, _)| in_degree[*node as usize] == 0);
        let mut ready: BinaryHeap<_> = ready.map(|(node, rank)| Reverse((*rank, node))).collect();
        let mut order = Vec::with_capacity(self.ranks.len());
        while let Some(Reverse((_, node))) = ready.pop() {
            order.push(node);
            for &(_, after) in self.after(node) {
                in_degree[after as usize] -= 1;
                if in_degree[after as usize] == 0 {
                    ready.push(Reverse((self.ranks[after as usize], after)));
                }
            }
        }
        (order, in_degree)
    }

    fn sort_edges(&mut self) {
        if !self.is_sorted {
            self.edges.sort_unstable();
            self.edges.dedup();
            self.is_sorted = true;
        }
    }

    fn after(&self, node: u32) -> &[(u32, u32)] {
        let from = self.edges.partition_point(|&(source, _)| source < node);
        let rest = &self.edges[from..];
        &rest[..rest.partition_point(|&(source, _)| source == node)]
    }

    /// Returns the nodes of a short cycle in order, or an empty list if the graph is acyclic.
    pub fn cycle(&mut self) -> Vec<u32> {
        let (_, mut in_degree) = self.sort();
        self.prune_sinks(&mut in_degree);
        let remaining = (0..in_degree.len() as u32).filter(|&node| in_degree[node as usize] > 0);
        let remaining: Vec<u32> = remaining.collect();
        let stride = remaining.len().div_ceil(MAX_CYCLE_SEARCHES).max(1);
        let cycles = remaining.iter().step_by(stride);
        let cycles = cycles.filter_map(|&node| self.cycle_through(node, &in_degree));
        cycles.min_by_key(Vec::len).unwrap_or_default()
    }

    /// Excludes nodes that are reachable from a cycle but do not lead to one.
    fn prune_sinks(&self, in_degree: &mut [u32]) {
        let mut before: Vec<(u32, u32)> = self.edges.iter().map(|&(a, b)| (b, a)).collect();
        before.retain(|&(after, before)| {
            in_degree[after as usize] > 0 && in_degree[before as usize] > 0
        });
        before.sort_unstable();
        let mut out_degree = vec![0_u32; in_degree.len()];
        before
            .iter()
            .for_each(|&(_, from)| out_degree[from as usize] += 1);
        let sinks = 0..in_degree.len() as u32;
        let mut sinks: Vec<u32> = sinks
            .filter(|&node| in_degree[node as usize] > 0 && out_degree[node as usize] == 0)
            .collect();
        while let Some(node) = sinks.pop() {
            in_degree[node as usize] = 0;
            let from = before.partition_point(|&(target, _)| target < node);
            for &(_, from) in before[from..]
                .iter()
                .take_while(|(target, _)| *target == node)
            {
                out_degree[from as usize] -= 1;
                if out_degree[from as usize] == 0 {
                    sinks.push(from);
                }
            }
        }
    }

    fn cycle_through(&self, start: u32, in_degree: &[u32]) -> Option<Vec<u32>> {
        let mut parents: BTreeMap<u32, u32> = BTreeMap::new();
        let mut queue = VecDeque::from([start]);
        while let Some(node) = queue.pop_front() {
            for &(_, after) in self.after(node) {
                if after == start {
                    let mut cycle = vec![node];
                    while let Some(&before) = cycle.last().and_then(|last| parents.get(last)) {
                        cycle.push(before);
                    }
                    cycle.reverse();
                    return Some(cycle);
                }
                if in_degree[after as usize] > 0 && !parents.contains_key(&after) {
                    parents.insert(after, node);
                    queue.push_back(after);
                }
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sorts_by_rank_and_finds_cycles() {
        let mut graph = PrecedenceGraph::new(3);
        let first = graph.add_ranked(7);
        let second = graph.add_ranked(5);
        graph.add(0, first);
        graph.add(1, 2);
        assert_eq!(graph.order(), Some(vec![0, 1, 2, second, first]));
        assert!(graph.cycle().is_empty());
        for (before, after) in [(first, 1), (2, second), (second, first)] {
            graph.add(before, after);
        }
        assert_eq!(graph.order(), None);
        let mut cycle = graph.cycle();
        cycle.sort_unstable();
        assert_eq!(cycle, [1, 2, first, second]);
    }
}
