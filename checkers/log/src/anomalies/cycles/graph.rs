//! The dependency graph of operations, and its cycle search.
//!
//! An iterative version of Tarjan's algorithm finds the strongly connected components. A
//! breadth-first search within each component then finds the shortest cycle through a given edge.
//!
//! Source: Tarjan, "Depth-First Search and Linear Graph Algorithms" (1972).

use std::collections::{BTreeMap, VecDeque};

/// The kind of dependency between two operations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Edge {
    /// The operations wrote adjacent records of a partition.
    WriteWrite,
    /// The second operation read a record that the first wrote.
    WriteRead,
    /// The same process executed both operations.
    Process,
    /// The first operation completed before the second was invoked.
    Realtime,
}

/// A directed graph over `0..len`.
#[derive(Debug, Default)]
pub(super) struct Graph {
    edges: Vec<Vec<(u32, Edge)>>,
}

impl Graph {
    pub(super) fn new(len: usize) -> Self {
        Self {
            edges: vec![Vec::new(); len],
        }
    }

    /// Adds an edge, ignoring duplicates and self-loops.
    pub(super) fn add(&mut self, from: u32, to: u32, edge: Edge) {
        if from == to {
            return;
        }
        if let Some(edges) = self.edges.get_mut(from as usize)
            && !edges.contains(&(to, edge))
        {
            edges.push((to, edge));
        }
    }

    fn successors(&self, node: u32, kinds: &[Edge]) -> impl Iterator<Item = (u32, Edge)> {
        let edges = self.edges.get(node as usize).into_iter().flatten();
        edges.copied().filter(|(_, edge)| kinds.contains(edge))
    }

    /// Returns the shortest cycle of each strongly connected component that uses only edges in
    /// `kinds` and at least one `through` edge.
    ///
    /// A cycle lists its nodes in order, each with its outgoing edge.
    pub(super) fn cycles(&self, kinds: &[Edge], through: Edge) -> Vec<Vec<(u32, Edge)>> {
        let component = self.components(kinds);
        let mut shortest: BTreeMap<u32, Vec<(u32, Edge)>> = BTreeMap::new();
        for from in 0..self.edges.len() as u32 {
            for (to, edge) in self.successors(from, kinds) {
                let current = component[from as usize];
                if edge != through || current != component[to as usize] {
                    continue;
                }
                // No cycle is shorter than two edges, so skip the remaining searches.
                if shortest.get(&current).is_some_and(|known| known.len() == 2) {
                    continue;
                }
                if let Some(mut cycle) = self.path(to, from, kinds, &component) {
                    cycle.push((from, edge));
                    cycle.rotate_right(1);
                    let best = shortest.entry(current).or_insert_with(|| cycle.clone());
                    if cycle.len() < best.len() {
                        *best = cycle;
                    }
                }
            }
        }
        shortest.into_values().collect()
    }

    /// Returns a shortest path from `start` to `end` as nodes and their outgoing edges. The path
    /// excludes `end`.
    fn path(
        &self,
        start: u32,
        end: u32,
        kinds: &[Edge],
        component: &[u32],
    ) -> Option<Vec<(u32, Edge)>> {
        let mut parents: BTreeMap<u32, (u32, Edge)> = BTreeMap::new();
        let mut queue = VecDeque::from([start]);
        while let Some(node) = queue.pop_front() {
            if node == end {
                let mut path = Vec::new();
                let mut at = end;
                while at != start {
                    let &(before, edge) = parents.get(&at)?;
                    path.push((before, edge));
                    at = before;
                }
                path.reverse();
                return Some(path);
            }
            for (to, edge) in self.successors(node, kinds) {
                let inside = component[to as usize] == component[start as usize];
                if inside && to != start && !parents.contains_key(&to) {
                    parents.insert(to, (node, edge));
                    queue.push_back(to);
                }
            }
        }
        None
    }

    /// Returns the strongly connected component of each node.
    fn components(&self, kinds: &[Edge]) -> Vec<u32> {
        let mut search = Tarjan::new(self.edges.len());
        for node in 0..self.edges.len() as u32 {
            if search.order[node as usize] == UNVISITED {
                search.run(self, kinds, node);
            }
        }
        search.component
    }
}

const UNVISITED: u32 = u32::MAX;

struct Tarjan {
    order: Vec<u32>,
    low: Vec<u32>,
    component: Vec<u32>,
    open: Vec<u32>,
    next_order: u32,
    next_component: u32,
}

impl Tarjan {
    fn new(len: usize) -> Self {
        Self {
            order: vec![UNVISITED; len],
            low: vec![UNVISITED; len],
            component: vec![UNVISITED; len],
            open: Vec::new(),
            next_order: 0,
            next_component: 0,
        }
    }

    fn enter(&mut self, node: u32) {
        self.order[node as usize] = self.next_order;
        self.low[node as usize] = self.next_order;
        self.next_order += 1;
        self.open.push(node);
    }

    fn run(&mut self, graph: &Graph, kinds: &[Edge], root: u32) {
        self.enter(root);
        let mut stack = vec![(root, 0_usize)];
        while let Some((node, edge)) = stack.pop() {
            let edges = &graph.edges[node as usize];
            let Some(&(to, kind)) = edges.get(edge) else {
                self.leave(node, stack.last().map(|&(parent, _)| parent));
                continue;
            };
            stack.push((node, edge + 1));
            if !kinds.contains(&kind) {
                continue;
            }
            if self.order[to as usize] == UNVISITED {
                self.enter(to);
                stack.push((to, 0));
            } else if self.component[to as usize] == UNVISITED {
                let low = self.order[to as usize].min(self.low[node as usize]);
                self.low[node as usize] = low;
            }
        }
    }

    fn leave(&mut self, node: u32, parent: Option<u32>) {
        let low = self.low[node as usize];
        if low == self.order[node as usize] {
            while let Some(member) = self.open.pop() {
                self.component[member as usize] = self.next_component;
                if member == node {
                    break;
                }
            }
            self.next_component += 1;
        }
        if let Some(parent) = parent {
            self.low[parent as usize] = self.low[parent as usize].min(low);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_shortest_cycle_through_the_required_edge_kind() {
        let mut graph = Graph::new(5);
        for (from, to) in [(0, 1), (1, 2), (2, 3), (3, 0), (2, 0)] {
            graph.add(from, to, Edge::WriteWrite);
        }
        assert_eq!(
            graph.cycles(&[Edge::WriteWrite], Edge::WriteRead),
            Vec::<Vec<_>>::new()
        );
        let all = graph.cycles(&[Edge::WriteWrite], Edge::WriteWrite);
        assert_eq!(all.len(), 1);
        assert_eq!(all[0].len(), 3);
        graph.add(3, 4, Edge::WriteRead);
        assert!(
            graph
                .cycles(&[Edge::WriteWrite, Edge::WriteRead], Edge::WriteRead)
                .is_empty()
        );
    }
}
