//! `multi-register`: atomic transactions over several registers.
//!
//! A `txn` is a list of `["read", register, value]` and `["write", register, value]` micro-ops,
//! also written `r` and `w`. Linearizability is local, so registers that share no transaction are
//! checked separately. Groups of two or more registers use the general search.
//!
//! Reads in indeterminate transactions are ignored, as are null reads of a register whose initial
//! value is not null.

mod parse;

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{History, HistoryError, Model};
use plimsoll_checkers_core::verdict::ModelVerdict;
use serde_json::Value as Json;

use self::parse::{Group, Mop, Txn};
use super::ModelOptions;
use super::subhistories::{
    Reducible, Subhistory, ValueSemantics, check_by_search, check_subhistories, shorten,
};
use crate::search::register::{CheckResult, Meter, NONE, RegisterOp, check as check_register};
use crate::search::sequential::{Sequential, Span};

pub(super) fn check(
    history: &History,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    let read = parse::read(history, options.initial.as_ref())?;
    let subhistories: Vec<Subhistory> = read.groups.iter().map(Group::subhistory).collect();
    let model = Model::MultiRegister;
    let mut verdict =
        check_subhistories(history, model, &subhistories, &read, read.outcomes, options);
    let names = read.names.len() as u64;
    verdict.counts.registers_count = Some(names);
    verdict.details.insert("initial", read.initial.clone());
    Ok(verdict)
}

impl Group {
    /// Returns whether the group can be checked as a single register.
    fn is_register(&self) -> bool {
        self.registers.len() == 1 && self.txns.iter().all(|txn| txn.is_consistent)
    }

    /// Encodes the group as register ops, or as placeholders if it needs the general search.
    fn subhistory(&self) -> Subhistory {
        let placeholder = |(at, txn): (u32, &Txn)| {
            let (reads, writes) = (!txn.read_set.is_empty(), !txn.write_set.is_empty());
            RegisterOp {
                inv: txn.span.inv,
                ret: txn.span.ret,
                from: if reads { 2 * at + 1 } else { NONE },
                to: if writes { 2 * at + 2 } else { NONE },
            }
        };
        let ops = if self.is_register() {
            self.txns.iter().map(Txn::to_register_op).collect()
        } else {
            (0..).zip(&self.txns).map(placeholder).collect()
        };
        Subhistory {
            key: Some(self.name.clone()),
            ops,
            invoked: self.txns.iter().map(|txn| txn.span.inv).collect(),
            initial: self.initial.first().copied().unwrap_or(0),
        }
    }
}

impl Txn {
    /// Converts a transaction on a single register to a register op.
    fn to_register_op(&self) -> RegisterOp {
        let value = |list: &[(u32, u32)]| list.first().map_or(NONE, |(_, value)| *value);
        RegisterOp {
            inv: self.span.inv,
            ret: self.span.ret,
            from: value(&self.read_set),
            to: value(&self.write_set),
        }
    }
}

impl ValueSemantics for parse::ParsedHistory {
    fn format_value(&self, _group: usize, value: u32) -> String {
        let json = self.values.get(value as usize);
        shorten(&json.map_or_else(|| "nothing".to_owned(), Json::to_string))
    }

    fn describe_op(&self, group: usize, _op: &RegisterOp, position: usize) -> String {
        let txns = &self.groups[group].txns;
        let at = txns.partition_point(|txn| (txn.span.inv as usize) < position);
        let mops = txns.get(at).map_or(&[][..], |txn| &txn.mops);
        let description = mops.iter().map(|mop| {
            let (verb, register, value) = match mop {
                Mop::Read(register, value) => ("read", register, value),
                Mop::Write(register, value) => ("write", register, value),
            };
            let name = &self.names[*register as usize];
            format!("{verb} {name} {}", self.format_value(group, *value))
        });
        let description: Vec<String> = description.collect();
        format!("txn [{}]", shorten(&description.join(", ")))
    }

    fn check(
        &self,
        at: usize,
        subhistory: &Subhistory,
        meter: &mut Meter,
        explain_meter: &mut Meter,
    ) -> CheckResult {
        let group = &self.groups[at];
        if group.is_register() {
            return check_register(&subhistory.ops, subhistory.initial, meter, explain_meter);
        }
        let spans: Vec<Span> = group.txns.iter().map(|txn| txn.span).collect();
        let object = Registers {
            txns: group.txns.iter().collect(),
            initial: &group.initial,
        };
        check_by_search(&object, &spans, meter, explain_meter)
    }

    fn rejection_reason(&self, at: usize, op: u32, order: Option<&[u32]>) -> Option<String> {
        let group = &self.groups[at];
        if group.is_register() {
            return None;
        }
        let txn = &group.txns[op as usize];
        let name = |slot: u32| &self.names[group.registers[slot as usize] as usize];
        if !txn.is_consistent {
            return Some("its reads of one register are internally inconsistent".to_owned());
        }
        let Some(order) = order else {
            return Some("no order of the preceding transactions explains it".to_owned());
        };
        let mut state = group.initial.clone();
        for &step in order {
            for &(slot, value) in &group.txns[step as usize].write_set {
                state[slot as usize] = value;
            }
        }
        let mut read_set = txn.read_set.iter();
        let wrong = read_set.find(|(slot, value)| state[*slot as usize] != *value);
        let description = wrong.map(|&(slot, value)| {
            let (expected, actual) = (self.format_value(at, value), self.format_value(at, state[slot as usize]));
            format!(
                "it read {expected} from {}, but the preceding transactions in the order shown produce {actual}, and no other order explains all of its reads",
                name(slot)
            )
        });
        Some(
            description
                .unwrap_or_else(|| "its writes conflict with pending transactions".to_owned()),
        )
    }
}

/// The sequential specification of a group of registers.
struct Registers<'a> {
    txns: Vec<&'a Txn>,
    /// Initial values, by index in the group.
    initial: &'a [u32],
}

impl Sequential for Registers<'_> {
    type State = Vec<u32>;

    fn initial(&self) -> Vec<Vec<u32>> {
        vec![self.initial.to_vec()]
    }

    fn step(&self, state: &Vec<u32>, op: usize) -> Option<Vec<u32>> {
        let txn = self.txns[op];
        let mut read_set = txn.read_set.iter();
        let fits = read_set.all(|&(slot, value)| state[slot as usize] == value);
        (fits && txn.is_consistent).then(|| {
            let mut after = state.clone();
            for &(slot, value) in &txn.write_set {
                after[slot as usize] = value;
            }
            after
        })
    }

    fn is_read_only(&self, op: usize) -> bool {
        self.txns[op].write_set.is_empty()
    }

    fn are_equivalent(&self, first: usize, other: usize) -> bool {
        let (first, other) = (self.txns[first], self.txns[other]);
        (&first.read_set, &first.write_set) == (&other.read_set, &other.write_set)
    }
}

impl Reducible for Registers<'_> {
    fn restrict_to(&self, ops: &[u32]) -> Self {
        let txns = ops.iter().map(|&op| self.txns[op as usize]);
        Self {
            txns: txns.collect(),
            initial: self.initial,
        }
    }

    fn may_observe(&self, observer: usize, writer: usize) -> bool {
        let write_set: &BTreeMap<u32, u32> = &self.txns[writer].write_set.iter().copied().collect();
        let mut read_set = self.txns[observer].read_set.iter();
        read_set.any(|(slot, value)| write_set.get(slot) == Some(value))
    }
}
