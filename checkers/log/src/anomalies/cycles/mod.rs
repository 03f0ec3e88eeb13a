//! `G0` (write cycle) and `G1c` (circular information flow).
//!
//! `G0` is a cycle of write-write dependencies. `G1c` also contains a write-read dependency. The
//! `-process` and `-realtime` variants include an edge of process order or real-time order.
//!
//! Kafka transactions do not isolate writes from each other, so any cycle with a write-write edge
//! is expected. The search runs only if some operation writes to several partitions, or both writes
//! and reads.
//!
//! Sources: Adya, Liskov and O'Neil, "Generalized Isolation Level Definitions" (ICDE 2000);
//! Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations"
//! (2020).

mod graph;

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::{OpType, Outcome, Process};

use self::graph::{Edge, Graph};
use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::NEVER;
use crate::facts::{Facts, Partition};

macro_rules! check {
    ($name:expr, $definition:literal, $kinds:expr, $through:expr) => {
        AnomalyCheck {
            anomaly: $name,
            definition: $definition,
            find: Detector::Run(|facts, sink| find($name, facts, $kinds, $through, sink)),
        }
    };
}

pub(super) const G0: AnomalyCheck = check!(
    Anomaly::G0,
    "the operations form a cycle of write-write dependencies",
    &[Edge::WriteWrite],
    Edge::WriteWrite
);
pub(super) const G0_PROCESS: AnomalyCheck = check!(
    Anomaly::G0Process,
    "the operations form a cycle of write-write dependencies and process order",
    &[Edge::WriteWrite, Edge::Process],
    Edge::Process
);
pub(super) const G0_REALTIME: AnomalyCheck = check!(
    Anomaly::G0Realtime,
    "the operations form a cycle of write-write dependencies and real-time order",
    &[Edge::WriteWrite, Edge::Realtime],
    Edge::Realtime
);
pub(super) const G1C: AnomalyCheck = check!(
    Anomaly::G1c,
    "the operations form a cycle of write-write and write-read dependencies",
    &[Edge::WriteWrite, Edge::WriteRead],
    Edge::WriteRead
);
pub(super) const G1C_PROCESS: AnomalyCheck = check!(
    Anomaly::G1cProcess,
    "the operations form a cycle of write-write and write-read dependencies and process order",
    &[Edge::WriteWrite, Edge::WriteRead, Edge::Process],
    Edge::Process
);
pub(super) const G1C_REALTIME: AnomalyCheck = check!(
    Anomaly::G1cRealtime,
    "the operations form a cycle of write-write and write-read dependencies and real-time order",
    &[Edge::WriteWrite, Edge::WriteRead, Edge::Realtime],
    Edge::Realtime
);

fn find(
    anomaly: Anomaly,
    facts: &Facts<'_>,
    kinds: &[Edge],
    through: Edge,
    sink: &mut FindingSink,
) {
    if !facts.may_cycle {
        return;
    }
    let nodes = Nodes::new(facts);
    let graph = nodes.graph(facts, kinds);
    let requires_read = kinds.contains(&Edge::WriteRead);
    for cycle in graph.cycles(kinds, through) {
        let has = |edge: Edge| cycle.iter().any(|&(_, kind)| kind == edge);
        // A cycle without a write-read edge is reported as G0.
        if requires_read && !has(Edge::WriteRead) {
            continue;
        }
        let expected = has(Edge::WriteWrite);
        report(anomaly, facts, &nodes, &cycle, expected, sink);
    }
}

/// The operations that definitely took effect, identified by the position of their completion.
struct Nodes {
    ends: Vec<u32>,
    by_completion: BTreeMap<u32, u32>,
}

impl Nodes {
    fn new(facts: &Facts<'_>) -> Self {
        let mut ends: Vec<u32> = Vec::new();
        for partition in &facts.partitions {
            let sends = partition.sends.iter().filter(|send| is_committed(send));
            ends.extend(sends.map(|send| send.completion));
            let reads = partition
                .reads
                .iter()
                .filter(|read| read.ok && !read.is_final);
            ends.extend(reads.map(|read| read.completion));
        }
        ends.sort_unstable();
        ends.dedup();
        let by_completion = ends.iter().enumerate();
        Self {
            by_completion: by_completion
                .map(|(node, &end)| (end, node as u32))
                .collect(),
            ends,
        }
    }

    fn node(&self, end: u32) -> Option<u32> {
        self.by_completion.get(&end).copied()
    }

    fn graph(&self, facts: &Facts<'_>, kinds: &[Edge]) -> Graph {
        let mut graph = Graph::new(self.ends.len());
        for partition in &facts.partitions {
            self.order_writes(partition, &mut graph);
            if kinds.contains(&Edge::WriteRead) {
                self.order_reads(partition, &mut graph);
            }
        }
        if kinds.contains(&Edge::Process) {
            self.order_processes(facts, &mut graph);
        }
        if kinds.contains(&Edge::Realtime) {
            self.order_realtime(facts, &mut graph);
        }
        graph
    }

    fn writer(&self, partition: &Partition<'_>, value: i64) -> Option<u32> {
        let send = &partition.sends[partition.send_of(value)?];
        is_committed(send)
            .then(|| self.node(send.completion))
            .flatten()
    }

    fn order_writes(&self, partition: &Partition<'_>, graph: &mut Graph) {
        let mut before = None;
        for &value in partition.known.iter().flatten() {
            let writer = self.writer(partition, value);
            if let (Some(before), Some(writer)) = (before, writer) {
                graph.add(before, writer, Edge::WriteWrite);
            }
            before = writer.or(before);
        }
    }

    fn order_reads(&self, partition: &Partition<'_>, graph: &mut Graph) {
        for read in partition
            .reads
            .iter()
            .filter(|read| read.ok && !read.is_final)
        {
            let Some(reader) = self.node(read.completion) else {
                continue;
            };
            for &(_, value) in read.records {
                if let Some(writer) = self.writer(partition, value) {
                    graph.add(writer, reader, Edge::WriteRead);
                }
            }
        }
    }

    fn order_processes(&self, facts: &Facts<'_>, graph: &mut Graph) {
        let mut last: BTreeMap<Process, u32> = BTreeMap::new();
        for (node, &end) in self.ends.iter().enumerate() {
            if let Some(before) = last.insert(facts.op(end).process, node as u32) {
                graph.add(before, node as u32, Edge::Process);
            }
        }
    }

    /// Adds the transitive reduction of real-time order. A completed operation leaves the frontier
    /// once an operation that was invoked after it completes.
    fn order_realtime(&self, facts: &Facts<'_>, graph: &mut Graph) {
        let mut frontier: Vec<u32> = Vec::new();
        let mut before: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
        for (position, op) in facts.history.ops().iter().enumerate() {
            let Some(partner) = facts.history.partner(position) else {
                continue;
            };
            if op.kind == OpType::Invoke {
                if let Some(node) = self.node(partner as u32) {
                    frontier
                        .iter()
                        .for_each(|&completed| graph.add(completed, node, Edge::Realtime));
                    before.insert(node, frontier.clone());
                }
            } else if op.kind == OpType::Ok
                && let Some(node) = self.node(position as u32)
            {
                let implied = before.remove(&node).unwrap_or_default();
                frontier.retain(|completed| !implied.contains(completed));
                frontier.push(node);
            }
        }
    }
}

fn is_committed(send: &crate::facts::records::Send) -> bool {
    let done = send.outcome == Outcome::Ok || send.known_committed || send.first_read != NEVER;
    done && send.completion != NEVER && send.outcome != Outcome::Fail && !send.barrier
}

fn report(
    anomaly: Anomaly,
    facts: &Facts<'_>,
    nodes: &Nodes,
    cycle: &[(u32, Edge)],
    expected: bool,
    sink: &mut FindingSink,
) {
    let ends: Vec<u32> = cycle
        .iter()
        .map(|&(node, _)| nodes.ends[node as usize])
        .collect();
    let mut proved = true;
    let mut keys = Vec::new();
    let mut steps = Vec::new();
    for (at, &(_, edge)) in cycle.iter().enumerate() {
        let (from, to) = (ends[at], ends[(at + 1) % ends.len()]);
        let key = key_between(facts, from, to, edge);
        proved &= edge == Edge::Process || edge == Edge::Realtime || key.is_some();
        steps.push(step_text(facts, from, to, edge, key));
        keys.extend(key);
    }
    let ops = ends.iter().map(|&end| facts.index(end)).collect();
    sink.add(
        proved,
        Finding {
            key: keys.first().copied().unwrap_or_default().to_owned(),
            ops,
            time_ns: ends
                .iter()
                .map(|&end| facts.op(end).time)
                .max()
                .unwrap_or(0),
            message: format!("A cycle of {} ops: {}.", ends.len(), steps.join("; ")),
            scope: if expected {
                Scope::Expected
            } else {
                Scope::Any
            },
            ..Finding::of(anomaly)
        },
    );
}

/// Returns a partition in which the recorded operations confirm the edge.
fn key_between<'h>(facts: &Facts<'h>, from: u32, to: u32, edge: Edge) -> Option<&'h str> {
    let (source, other) = (facts.op(from), facts.op(to));
    let mut sends = source.value.sends().iter();
    let send = sends.find(|send| match edge {
        Edge::WriteWrite => {
            let mut later = other.value.sends().iter();
            later.any(|other| other.key == send.key && may_follow(send.offset, other.offset))
        }
        Edge::WriteRead => witness::reads_value(other, &send.key, send.value),
        Edge::Process | Edge::Realtime => false,
    })?;
    Some(&send.key)
}

/// Returns whether the acknowledged offsets allow this order. A missing offset allows any order.
fn may_follow(before: Option<i64>, after: Option<i64>) -> bool {
    match (before, after) {
        (Some(before), Some(after)) => before < after,
        _ => true,
    }
}

fn step_text(facts: &Facts<'_>, from: u32, to: u32, edge: Edge, key: Option<&str>) -> String {
    let (from, to) = (facts.index(from), facts.index(to));
    let key = key.unwrap_or("a partition");
    match edge {
        Edge::WriteWrite => format!("op {from} wrote to {key} before op {to}"),
        Edge::WriteRead => format!("op {to} read what op {from} wrote to {key}"),
        Edge::Process => format!("the same process executed op {from} before op {to}"),
        Edge::Realtime => format!("op {from} completed before op {to} began"),
    }
}
