//! Prefixes of a register history.

use super::problem::{NEVER, RegisterOp};

/// Returns the ops invoked up to and including `moment`, and their indices in `ops`. Pending writes
/// become indeterminate and pending reads are dropped.
pub(super) fn prefix(ops: &[RegisterOp], moment: u32) -> (Vec<RegisterOp>, Vec<u32>) {
    let (mut truncated, mut indices) =
        (Vec::with_capacity(ops.len()), Vec::with_capacity(ops.len()));
    for (at, op) in (0..).zip(ops).filter(|(_, op)| op.inv <= moment) {
        let ret = if op.ret <= moment { op.ret } else { NEVER };
        let op = RegisterOp { ret, ..*op };
        if !op.is_info() || !op.is_read() {
            truncated.push(op);
            indices.push(at);
        }
    }
    (truncated, indices)
}
