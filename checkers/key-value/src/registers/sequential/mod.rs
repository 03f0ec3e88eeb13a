//! `not-sequential`: the writes and the reads of one level are not sequentially consistent
//! (Lamport, 1979).
//!
//! Sequential consistency is not local, so all keys are checked together. A version, its reads and
//! the cas that replaced it form a block, which no other write to the key can interrupt. A
//! precedence graph records client order, the order within blocks, and each client's moves between
//! blocks. A cycle proves a violation.
//!
//! Without a cycle, the blocks of each key are ordered by first observation. If the graph stays
//! acyclic, the history is consistent. Otherwise the result is unknown, because another block order
//! might work.

mod blocks;
mod exhaustive;

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::precedence_graph::PrecedenceGraph;
use plimsoll_checkers_core::verdict::Validity;
use plimsoll_linearizability::models::Subhistory;
use plimsoll_linearizability::search::register::NONE;

use crate::findings::{Description, FindingCollector, Subject};
use crate::indexed::{HistoryIndex, ReadLevel};
use blocks::{Blocks, ClientOp};

pub(super) fn check(
    indexed: &HistoryIndex<'_>,
    subhistories: &[Subhistory],
    level: ReadLevel,
    findings: &mut FindingCollector,
) -> Validity {
    let steps = steps(indexed, subhistories);
    let mut graph = PrecedenceGraph::new(steps.len());
    let blocks = match Blocks::new(subhistories, &steps, &mut graph) {
        Ok(blocks) => blocks,
        Err(witness) => return refute(indexed, subhistories, &steps, witness, level, findings),
    };
    let switches = blocks::add_client_order(&steps, &blocks, &mut graph);
    let Some(order) = graph.order() else {
        let cycle = graph.cycle();
        let witness = blocks::witness(&cycle, steps.len(), &switches);
        return refute(indexed, subhistories, &steps, witness, level, findings);
    };
    blocks.order_blocks(&order, &mut graph);
    match graph.order() {
        Some(_) => Validity::Valid,
        None => Validity::Unknown,
    }
}

/// Returns all ops, grouped by key.
fn steps(indexed: &HistoryIndex<'_>, subhistories: &[Subhistory]) -> Vec<ClientOp> {
    let accesses = &indexed.accesses;
    let client_at = |inv: u32| {
        let at = accesses.binary_search_by_key(&inv, |access| access.inv);
        at.map_or(NONE, |at| accesses[at].client)
    };
    let key_steps = |(subhistory, ops): (u32, &Subhistory)| {
        let ops = ops.ops.iter().zip(&ops.invoked);
        let steps = ops.map(move |(op, &invoked)| ClientOp {
            subhistory,
            client: client_at(invoked),
            invoked,
            op: *op,
        });
        steps.collect::<Vec<_>>()
    };
    (0..).zip(subhistories).flat_map(key_steps).collect()
}

/// Reports a violation if the exhaustive search confirms the witness.
fn refute(
    indexed: &HistoryIndex<'_>,
    subhistories: &[Subhistory],
    steps: &[ClientOp],
    witness: Vec<u32>,
    level: ReadLevel,
    findings: &mut FindingCollector,
) -> Validity {
    let witness = exhaustive::with_writers(steps, witness);
    if !exhaustive::refutes(steps, &witness) {
        return Validity::Unknown;
    }
    findings.add(Anomaly::NotSequential, Subject::Reads(level), true, || {
        let reported = witness.iter().map(|&at| {
            let invoked = steps[at as usize].invoked;
            let end = indexed.history.partner(invoked as usize);
            indexed.op(end.map_or(invoked, |end| end as u32))
        });
        let mut keys: Vec<&str> = witness
            .iter()
            .filter_map(|&at| {
                subhistories[steps[at as usize].subhistory as usize]
                    .key
                    .as_deref()
            })
            .collect();
        keys.sort_unstable();
        keys.dedup();
        Description {
            key: keys.join(", "),
            values: Vec::new(),
            ops: reported.clone().map(|op| op.index).collect(),
            time_ns: reported.map(|op| op.time).max().unwrap_or(0),
            message: format!(
                "These {} operations on {} have no sequentially consistent order.",
                witness.len(),
                keys.join(" and ")
            ),
        }
    });
    Validity::Invalid
}
