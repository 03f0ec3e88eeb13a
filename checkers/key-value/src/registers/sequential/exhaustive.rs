//! Verifies a sequential consistency violation by trying every order of its witness.
//!
//! Removing unobserved ops and treating a cas as a blind write both preserve consistency. A
//! violation in the witness is therefore a violation in the full history.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_linearizability::search::register::NONE;

use super::blocks::ClientOp;

/// The witness size beyond which the predecessors of cas operations are no longer added.
const MAX_EXPANDED_OPS: usize = 24;
/// The largest witness that is verified. The search counts each client's ops in a `u8`.
const MAX_OPS: usize = 200;
/// The maximum number of states to explore.
const MAX_STATES: usize = 200_000;
/// The interned value that a register has before its first write.
const INITIAL: u32 = 0;

/// Returns the witness and the writes that it observed, in invocation order.
pub(super) fn with_writers(steps: &[ClientOp], witness: Vec<u32>) -> Vec<u32> {
    let mut subhistories: BTreeSet<u32> = BTreeSet::new();
    subhistories.extend(witness.iter().map(|&at| steps[at as usize].subhistory));
    let writes = (0..).zip(steps);
    let writes =
        writes.filter(|(_, step)| subhistories.contains(&step.subhistory) && !step.op.is_read());
    let writers: BTreeMap<(u32, u32), u32> = writes
        .map(|(at, step)| ((step.subhistory, step.op.to), at))
        .collect();
    let mut all: BTreeSet<u32> = witness.iter().copied().collect();
    let mut open = witness;
    while let Some(at) = open.pop() {
        let step = &steps[at as usize];
        let writer = writers.get(&(step.subhistory, step.op.from));
        // A read always needs its write, whereas a cas can be treated as a blind write.
        let needs_writer = all.len() < MAX_EXPANDED_OPS || step.op.is_read();
        if needs_writer
            && let Some(&writer) = writer
            && all.insert(writer)
        {
            open.push(writer);
        }
    }
    let mut all: Vec<u32> = all.into_iter().collect();
    all.sort_by_key(|&at| steps[at as usize].invoked);
    all
}

/// The state of the exhaustive search.
struct Search {
    /// Each client's ops in order. An indeterminate op forms a separate sequence, flagged as
    /// optional.
    sequences: Vec<(bool, Vec<CompactOp>)>,
    seen: BTreeSet<(Vec<u8>, Vec<u32>)>,
}

#[derive(Clone, Copy)]
struct CompactOp {
    subhistory: usize,
    from: u32,
    to: u32,
}

/// Returns whether the ops are not sequentially consistent. Returns false if a limit is exceeded.
pub(super) fn refutes(steps: &[ClientOp], ops: &[u32]) -> bool {
    if ops.len() > MAX_OPS {
        return false;
    }
    let mut subhistories: Vec<u32> = ops
        .iter()
        .map(|&at| steps[at as usize].subhistory)
        .collect();
    subhistories.sort_unstable();
    subhistories.dedup();
    let written = ops.iter().map(|&at| &steps[at as usize]);
    let written: BTreeSet<(u32, u32)> = written
        .filter(|step| !step.op.is_read())
        .map(|step| (step.subhistory, step.op.to))
        .collect();
    let mut search = Search {
        sequences: Vec::new(),
        seen: BTreeSet::new(),
    };
    let mut by_client: BTreeMap<u32, Vec<CompactOp>> = BTreeMap::new();
    for step in ops.iter().map(|&at| &steps[at as usize]) {
        let is_known =
            step.op.from == INITIAL || written.contains(&(step.subhistory, step.op.from));
        let compact = CompactOp {
            subhistory: subhistories.binary_search(&step.subhistory).unwrap_or(0),
            from: if is_known || step.op.is_read() {
                step.op.from
            } else {
                NONE
            },
            to: step.op.to,
        };
        if step.op.is_info() || step.client == NONE {
            search.sequences.push((step.op.is_info(), vec![compact]))
        } else {
            by_client.entry(step.client).or_default().push(compact)
        }
    }
    search
        .sequences
        .extend(by_client.into_values().map(|sequence| (false, sequence)));
    let begin = vec![0; search.sequences.len()];
    search.explains(begin, vec![INITIAL; subhistories.len()]) == Some(false)
}

impl Search {
    /// Returns whether a legal order exists, or `None` if there are too many states.
    fn explains(&mut self, begin: Vec<u8>, values: Vec<u32>) -> Option<bool> {
        let mut open = vec![(begin, values)];
        while let Some((done, values)) = open.pop() {
            let mut sequences = self.sequences.iter().zip(&done);
            if sequences.all(|((is_optional, sequence), done)| {
                *is_optional || usize::from(*done) == sequence.len()
            }) {
                return Some(true);
            }
            for (at, (_, sequence)) in self.sequences.iter().enumerate() {
                let Some(op) = sequence.get(usize::from(done[at])) else {
                    continue;
                };
                if op.from != NONE && op.from != values[op.subhistory] {
                    continue;
                }
                let mut done = done.clone();
                let mut values = values.clone();
                done[at] += 1;
                if op.to != NONE {
                    values[op.subhistory] = op.to;
                }
                if self.seen.insert((done.clone(), values.clone())) {
                    open.push((done, values));
                }
            }
            if self.seen.len() > MAX_STATES {
                return None;
            }
        }
        Some(false)
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_linearizability::search::register::RegisterOp;

    use super::*;

    /// Returns whether it is a violation if client 0 writes 1, and `reader` then reads `value`.
    fn refutes_read(reader: u32, value: u32) -> bool {
        let step = |client, invoked, from, to| ClientOp {
            subhistory: 0,
            client,
            invoked,
            op: RegisterOp {
                inv: invoked,
                ret: invoked + 1,
                from,
                to,
            },
        };
        refutes(
            &[step(0, 0, NONE, 1), step(reader, 2, value, NONE)],
            &[0, 1],
        )
    }

    #[test]
    fn a_client_must_read_its_own_write() {
        assert!(refutes_read(0, INITIAL));
        assert!(!refutes_read(0, 1));
    }

    #[test]
    fn another_client_may_read_a_stale_value() {
        assert!(!refutes_read(1, INITIAL));
    }
}
