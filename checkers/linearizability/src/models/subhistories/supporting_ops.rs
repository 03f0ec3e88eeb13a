//! Finds the writes that explain a stale read when the witness is a single op.
//!
//! A witness omits every write that the violating op cannot have observed. That is sound, but a
//! reader also needs to see the last write of the stale value and the write that replaced it.

use crate::search::register::{NEVER, NONE, RegisterOp};

/// The writes that show that a value had been overwritten.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct SupportingOps {
    /// The last write of the value to complete. `None` for the initial value.
    pub last_write: Option<u32>,
    /// A write that ran entirely between `last_write` and the violating op.
    pub overwrite: u32,
}

/// Returns the supporting ops for `violating`, if a single overwrite explains the violation.
pub(super) fn find(ops: &[RegisterOp], initial: u32, violating: u32) -> Option<SupportingOps> {
    let op = ops[violating as usize];
    if op.from == NONE || op.is_failed_cas() {
        return None;
    }
    let writes =
        |other: &&RegisterOp| !other.is_read() && other.to == op.from && other.inv < op.ret;
    let value_writes: Vec<&RegisterOp> = ops
        .iter()
        .enumerate()
        .filter(|(index, _)| *index != violating as usize)
        .map(|(_, other)| other)
        .filter(writes)
        .collect();
    // The op may have observed a write that was still pending.
    if value_writes
        .iter()
        .any(|write| write.ret == NEVER || write.ret >= op.inv)
    {
        return None;
    }
    let last = value_writes.iter().max_by_key(|write| write.ret);
    let since = match last {
        Some(write) => write.ret,
        None if op.from == initial => 0,
        None => return None,
    };
    let overwrites = |other: &&(usize, &RegisterOp)| {
        let (_, other) = other;
        let after = last.is_none() || other.inv > since;
        !other.is_read() && other.to != op.from && other.ret < op.inv && after
    };
    let (overwrite, _) = ops.iter().enumerate().rfind(|entry| overwrites(&entry))?;
    let position = |wanted: &RegisterOp| {
        let same = ops.iter().position(|entry| std::ptr::eq(entry, wanted));
        same.map(|at| at as u32)
    };
    Some(SupportingOps {
        last_write: last.and_then(|write| position(write)),
        overwrite: overwrite as u32,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn op(inv: u32, ret: u32, from: u32, to: u32) -> RegisterOp {
        RegisterOp { inv, ret, from, to }
    }

    #[test]
    fn the_last_write_and_what_overwrote_it_are_the_grounds() {
        let ops = [
            op(0, 1, NONE, 2),
            op(2, 3, NONE, 7),
            op(4, 5, NONE, 2),
            op(6, 7, NONE, 9),
            op(8, 9, 2, NONE),
        ];
        let supporting_ops = find(&ops, 0, 4);
        let expected = SupportingOps {
            last_write: Some(2),
            overwrite: 3,
        };
        assert_eq!(supporting_ops, Some(expected));
    }

    #[test]
    fn a_write_that_was_still_open_leaves_no_grounds() {
        let ops = [op(0, 6, NONE, 2), op(2, 3, NONE, 7), op(4, 5, 2, NONE)];
        assert_eq!(find(&ops, 0, 2), None);
        let info = [op(0, NEVER, NONE, 2), op(2, 3, NONE, 7), op(4, 5, 2, NONE)];
        assert_eq!(find(&info, 0, 2), None);
    }

    #[test]
    fn the_first_value_is_overwritten_too() {
        let ops = [op(0, 1, NONE, 2), op(2, 3, 0, NONE)];
        let expected = SupportingOps {
            last_write: None,
            overwrite: 0,
        };
        assert_eq!(find(&ops, 0, 1), Some(expected));
    }
}
