//! Checks sequential consistency across all partitions.
//!
//! Sequential consistency is not compositional, so one graph covers every partition. Its edges are
//! each client's program order and each partition's order keys: `2o + 1` for an append at offset
//! `o`, and twice the high watermark for a read. A read without a high watermark only has to follow
//! the records that it returned. The history is sequentially consistent if the graph is acyclic.
//!
//! Source: Lamport, "How to Make a Multiprocessor Computer That Correctly Executes Multiprocess
//! Programs" (1979).

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::Process;
use plimsoll_checkers_core::precedence_graph::PrecedenceGraph;

use crate::anomalies::append_key;
use crate::facts::{Facts, Partition};

/// Returns whether some total order respects every client's order and explains every operation.
pub(super) fn holds(facts: &Facts<'_>) -> bool {
    let mut graph = PrecedenceGraph::new(facts.history.ops().len());
    for partition in &facts.partitions {
        order_partition(partition, &mut graph);
    }
    order_clients(facts, &mut graph);
    graph.has_order()
}

/// Orders a partition's operations by key. Reads with equal keys stay unordered. An auxiliary node
/// between adjacent keys keeps the number of edges linear.
fn order_partition(partition: &Partition<'_>, graph: &mut PrecedenceGraph) {
    let appends = partition.sends.iter();
    let mut keyed: Vec<(i128, u32)> = appends
        .filter_map(|send| {
            let (lowest, _) = partition.offset_range(send)?;
            Some((append_key(lowest), send.invoke))
        })
        .collect();
    let mut open_ended: Vec<(i128, u32)> = Vec::new();
    for read in partition
        .reads
        .iter()
        .filter(|read| read.ok && !read.is_final)
    {
        let hw = read.info.map(|info| info.hw).filter(|&hw| hw >= 0);
        let read_end = read
            .records
            .last()
            .map_or(0, |&(offset, _)| offset.saturating_add(1));
        // The high watermark may have been sampled before the records were read.
        let low = 2 * i128::from(hw.unwrap_or(0).max(read_end));
        match hw {
            Some(_) => keyed.push((low, read.invoke)),
            None => open_ended.push((low, read.invoke)),
        }
    }
    keyed.sort_unstable();
    open_ended.sort_unstable();
    let mut open_ended = open_ended.into_iter().peekable();
    let mut before = graph.add_auxiliary();
    for group in keyed.chunk_by(|(left, _), (right, _)| left == right) {
        let after = graph.add_auxiliary();
        graph.add(before, after);
        let (key, _) = group[0];
        while let Some((_, read)) = open_ended.next_if(|&(low, _)| low < key) {
            graph.add(before, read);
        }
        for &(_, op) in group {
            graph.add(before, op);
            graph.add(op, after);
        }
        before = after;
    }
    open_ended.for_each(|(_, read)| graph.add(before, read));
}

fn order_clients(facts: &Facts<'_>, graph: &mut PrecedenceGraph) {
    let mut invokes: Vec<u32> = Vec::new();
    for partition in &facts.partitions {
        let is_orderable =
            |send: &&crate::facts::records::Send| partition.offset_range(send).is_some();
        invokes.extend(
            partition
                .sends
                .iter()
                .filter(is_orderable)
                .map(|send| send.invoke),
        );
        let reads = partition
            .reads
            .iter()
            .filter(|read| read.ok && !read.is_final);
        invokes.extend(reads.map(|read| read.invoke));
    }
    invokes.sort_unstable();
    invokes.dedup();
    let mut last: BTreeMap<(Option<&str>, Process), u32> = BTreeMap::new();
    for invoke in invokes {
        let op = facts.op(invoke);
        let client = match op.client.as_deref() {
            Some(client) => (Some(client), Process::Nemesis),
            None => (None, op.process),
        };
        if let Some(before) = last.insert(client, invoke) {
            graph.add(before, invoke);
        }
    }
}
