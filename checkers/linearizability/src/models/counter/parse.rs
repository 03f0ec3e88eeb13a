//! Parses a history into adds and reads.

use plimsoll_checkers_core::history::{History, HistoryError, OpType};

use crate::models::client_ops::{acknowledgment, integer, invocations};
use crate::search::register::NEVER;

/// An add that did not fail.
#[derive(Debug, Clone, Copy)]
pub(super) struct Add {
    pub inv: u32,
    /// [`NEVER`] if the add is indeterminate.
    pub ret: u32,
    pub amount: i64,
}

/// A successful read.
#[derive(Debug, Clone, Copy)]
pub(super) struct Read {
    pub inv: u32,
    pub ret: u32,
    pub value: i64,
}

/// The relevant ops of a counter, in invocation order.
#[derive(Debug, Default)]
pub(super) struct Counter {
    pub initial: i64,
    pub adds: Vec<Add>,
    pub reads: Vec<Read>,
}

pub(super) fn read(history: &History, initial: i64) -> Result<Counter, HistoryError> {
    let mut counter = Counter {
        initial,
        ..Counter::default()
    };
    for (position, op) in invocations(history) {
        let end = history.partner(position);
        let kind = end.map_or(OpType::Info, |end| history.ops()[end].kind);
        let response = acknowledgment(history, position);
        let (inv, ret) = (position as u32, response.map_or(NEVER, |end| end as u32));
        match (op.f.as_str(), kind) {
            (_, OpType::Fail) => {}
            ("add", _) => {
                let amount = integer(history, position)?;
                counter.adds.push(Add { inv, ret, amount });
            }
            (_, OpType::Ok) => {
                let value = integer(history, ret as usize)?;
                counter.reads.push(Read { inv, ret, value });
            }
            _ => {}
        }
    }
    Ok(counter)
}
