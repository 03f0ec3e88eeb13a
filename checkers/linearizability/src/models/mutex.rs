//! `mutex`: a linearizable lock with `acquire` and `release`, optionally keyed by the `key` field.
//!
//! The lock is checked as a two-valued register: an acquire changes it from free to held, and a
//! release changes it back. As in Knossos, any process may release the lock.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{History, HistoryError, Model, OpType, key_of};
use plimsoll_checkers_core::verdict::ModelVerdict;

use super::ModelOptions;
use super::client_ops::{invocations, require_known_ops};
use super::subhistories::{OutcomeCounts, Subhistory, ValueSemantics, check_subhistories};
use crate::search::register::{NEVER, RegisterOp};

const FREE: u32 = 0;
const HELD: u32 = 1;

pub(super) fn check(
    history: &History,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    require_known_ops(history, Model::Mutex)?;
    let mut outcomes = OutcomeCounts::default();
    let mut subhistories: BTreeMap<Option<String>, Subhistory> = BTreeMap::new();
    for (position, op) in invocations(history) {
        let (from, to) = match op.f.as_str() {
            "acquire" => (FREE, HELD),
            _ => (HELD, FREE),
        };
        let end = history.partner(position);
        let outcome = end.map_or(OpType::Info, |end| history.ops()[end].kind);
        let ret = match (outcome, end) {
            (OpType::Ok, Some(end)) => {
                outcomes.ok += 1;
                end as u32
            }
            (OpType::Fail, _) => {
                outcomes.fail += 1;
                continue;
            }
            _ => {
                outcomes.info += 1;
                NEVER
            }
        };
        let key = key_of(op);
        let subhistory = subhistories
            .entry(key.clone())
            .or_insert_with(|| Subhistory {
                key,
                initial: FREE,
                ..Subhistory::default()
            });
        let inv = position as u32;
        subhistory.ops.push(RegisterOp { inv, ret, from, to });
        subhistory.invoked.push(inv);
    }
    let subhistories: Vec<Subhistory> = subhistories.into_values().collect();
    Ok(check_subhistories(
        history,
        Model::Mutex,
        &subhistories,
        &Lock,
        outcomes,
        options,
    ))
}

struct Lock;

impl ValueSemantics for Lock {
    fn format_value(&self, _cell: usize, value: u32) -> String {
        let name = if value == FREE {
            "a free lock"
        } else {
            "a held lock"
        };
        name.to_owned()
    }

    fn describe_op(&self, _cell: usize, op: &RegisterOp, _position: usize) -> String {
        let name = if op.from == FREE {
            "acquire"
        } else {
            "release"
        };
        name.to_owned()
    }
}
