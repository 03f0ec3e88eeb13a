//! Parses a history into transactions, grouped by the registers that they share.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{History, HistoryError, Model, OpType};
use serde_json::{Value as Json, json};

use super::super::client_ops::{acknowledgment, ops, require_known_ops, value};
use super::super::subhistories::OutcomeCounts;
use crate::search::register::NEVER;
use crate::search::sequential::Span;

/// A read or write of an interned register and value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mop {
    Read(u32, u32),
    Write(u32, u32),
}

/// One transaction that may have happened.
#[derive(Debug, Clone)]
pub(super) struct Txn {
    pub span: Span,
    pub mops: Vec<Mop>,
    /// External reads, as (index in the group, value).
    pub read_set: Vec<(u32, u32)>,
    /// Final writes, in the same form.
    pub write_set: Vec<(u32, u32)>,
    /// Whether its reads agree with each other and with its own writes.
    pub is_consistent: bool,
}

/// Registers that are connected by transactions, and those transactions.
#[derive(Debug, Default)]
pub(super) struct Group {
    pub name: String,
    pub registers: Vec<u32>,
    pub txns: Vec<Txn>,
    /// Initial values, in the order of `registers`.
    pub initial: Vec<u32>,
}

/// The parsed history.
pub(super) struct ParsedHistory {
    pub groups: Vec<Group>,
    pub names: Vec<String>,
    pub values: Vec<Json>,
    pub initial: Json,
    pub outcomes: OutcomeCounts,
}

/// Assigns consecutive IDs to names.
#[derive(Default)]
struct Interner {
    by_name: BTreeMap<String, u32>,
}

impl Interner {
    fn intern(&mut self, name: String) -> u32 {
        let next = self.by_name.len() as u32;
        *self.by_name.entry(name).or_insert(next)
    }
}

/// Parses all client transactions.
///
/// `initial` is one value for all registers, or an object with a value for each. The default is
/// null if any read returned null, and 0 otherwise.
pub(super) fn read(
    history: &History,
    initial: Option<&Json>,
) -> Result<ParsedHistory, HistoryError> {
    require_known_ops(history, Model::MultiRegister)?;
    let initial = initial.cloned().unwrap_or_else(|| {
        if has_null_read(history) {
            Json::Null
        } else {
            json!(0)
        }
    });
    let mut reader = Reader {
        registers: Interner::default(),
        numbers: Interner::default(),
        initial: &initial,
        outcomes: OutcomeCounts::default(),
    };
    let mut txns = Vec::new();
    for (position, op) in ops(history) {
        if op.kind == OpType::Invoke {
            txns.extend(reader.txn(history, position)?);
        }
    }
    let mut names = vec![String::new(); reader.registers.by_name.len()];
    for (name, &number) in &reader.registers.by_name {
        names[number as usize].clone_from(name);
    }
    let first = |name: &String| match &initial {
        Json::Object(each) => each.get(name).cloned().unwrap_or(Json::Null),
        all => all.clone(),
    };
    let first: Vec<u32> = names
        .iter()
        .map(|name| reader.numbers.intern(first(name).to_string()))
        .collect();
    let mut values = vec![Json::Null; reader.numbers.by_name.len()];
    for (text, &number) in &reader.numbers.by_name {
        values[number as usize] = serde_json::from_str(text).unwrap_or(Json::Null);
    }
    Ok(ParsedHistory {
        groups: grouped(txns, &names, &first),
        outcomes: reader.outcomes,
        names,
        values,
        initial,
    })
}

fn has_null_read(history: &History) -> bool {
    let acknowledged = ops(history).filter(|(_, op)| op.kind == OpType::Ok);
    acknowledged.map(|(_, op)| value(op)).any(|value| {
        let mops = value.as_array().map_or(&[][..], Vec::as_slice);
        let is_null = |mop: &Json| is_read(&mop[0]) && mop[2].is_null();
        mops.iter().any(is_null)
    })
}

fn is_read(name: &Json) -> bool {
    name == "read" || name == "r"
}

struct Reader<'i> {
    registers: Interner,
    numbers: Interner,
    initial: &'i Json,
    outcomes: OutcomeCounts,
}

impl Reader<'_> {
    fn txn(&mut self, history: &History, at: usize) -> Result<Option<Txn>, HistoryError> {
        let end = history.partner(at);
        let kind = end.map_or(OpType::Info, |end| history.ops()[end].kind);
        match kind {
            OpType::Ok => self.outcomes.ok += 1,
            OpType::Fail => self.outcomes.fail += 1,
            _ => self.outcomes.info += 1,
        }
        let acknowledged = acknowledgment(history, at);
        let source = acknowledged.unwrap_or(at);
        let mops = self
            .mops(&value(&history.ops()[source]), acknowledged.is_some())
            .map_err(|part| HistoryError::new(history.line_of(source), malformed(part)))?;
        let is_relevant = kind != OpType::Fail && !mops.is_empty();
        Ok(is_relevant.then(|| Txn {
            span: Span {
                inv: at as u32,
                ret: acknowledged.map_or(NEVER, |end| end as u32),
            },
            mops,
            read_set: Vec::new(),
            write_set: Vec::new(),
            is_consistent: true,
        }))
    }

    /// Parses the micro-ops, omitting reads that constrain nothing. The error is the malformed part.
    fn mops<'v>(&mut self, value: &'v Json, acknowledged: bool) -> Result<Vec<Mop>, &'v Json> {
        let list = value.as_array().ok_or(value)?;
        let mut mops = Vec::with_capacity(list.len());
        for mop in list {
            let Some([name, register, value]) = mop.as_array().map(Vec::as_slice) else {
                return Err(mop);
            };
            let register_name = match register {
                Json::String(name) => name.clone(),
                other => other.to_string(),
            };
            let is_read = is_read(name);
            if !is_read && name != "write" && name != "w" {
                return Err(mop);
            }
            let first = match self.initial {
                Json::Object(each) => each.get(&register_name).unwrap_or(&Json::Null),
                all => all,
            };
            let register = self.registers.intern(register_name);
            // A null read carries no information if the register was never null.
            if is_read && (!acknowledged || (value.is_null() && !first.is_null())) {
                self.outcomes.unchecked_reads += u64::from(acknowledged);
                continue;
            }
            let value = self.numbers.intern(value.to_string());
            mops.push(if is_read {
                Mop::Read(register, value)
            } else {
                Mop::Write(register, value)
            });
        }
        Ok(mops)
    }
}

fn malformed(json: &Json) -> String {
    format!(
        "cannot parse {json}: a transaction must be a list of [\"read\", register, value] and [\"write\", register, value]"
    )
}

/// Groups the registers that share a transaction, using union-find.
fn grouped(txns: Vec<Txn>, names: &[String], first: &[u32]) -> Vec<Group> {
    let mut root: Vec<u32> = (0..names.len() as u32).collect();
    fn find(root: &mut [u32], mut at: u32) -> u32 {
        while root[at as usize] != at {
            root[at as usize] = root[root[at as usize] as usize];
            at = root[at as usize];
        }
        at
    }
    for txn in &txns {
        let mut last = None;
        for mop in &txn.mops {
            let (Mop::Read(register, _) | Mop::Write(register, _)) = *mop;
            let here = find(&mut root, register);
            if let Some(last) = last.replace(here) {
                root[here as usize] = find(&mut root, last);
            }
        }
    }
    let mut groups: BTreeMap<u32, Group> = BTreeMap::new();
    let mut slot = vec![0; names.len()];
    for register in 0..names.len() as u32 {
        let group = groups.entry(find(&mut root, register)).or_default();
        slot[register as usize] = group.registers.len() as u32;
        group.registers.push(register);
        group.initial.push(first[register as usize]);
    }
    for mut txn in txns {
        let (Mop::Read(register, _) | Mop::Write(register, _)) = txn.mops[0];
        txn.summarize(&slot);
        if let Some(group) = groups.get_mut(&find(&mut root, register)) {
            group.txns.push(txn);
        }
    }
    let mut groups: Vec<Group> = groups.into_values().collect();
    groups.retain(|group| !group.txns.is_empty());
    for group in &mut groups {
        let mut each: Vec<&str> = group
            .registers
            .iter()
            .map(|&at| &*names[at as usize])
            .collect();
        each.sort_unstable();
        group.name = each.join(", ");
    }
    groups
}

impl Txn {
    /// Computes the external reads and final writes from the micro-ops.
    fn summarize(&mut self, slot: &[u32]) {
        let mut seen: BTreeMap<u32, u32> = BTreeMap::new();
        let mut left: BTreeMap<u32, u32> = BTreeMap::new();
        for mop in &self.mops {
            match *mop {
                Mop::Write(register, value) => {
                    left.insert(slot[register as usize], value);
                }
                Mop::Read(register, value) => {
                    let at = slot[register as usize];
                    let held = match left.get(&at) {
                        Some(&written) => written,
                        None => *seen.entry(at).or_insert(value),
                    };
                    self.is_consistent &= held == value;
                }
            }
        }
        self.read_set = seen.into_iter().collect();
        self.write_set = left.into_iter().collect();
    }
}
