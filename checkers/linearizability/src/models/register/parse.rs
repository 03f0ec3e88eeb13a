//! Parses a history into register ops by key.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{History, HistoryError, Model, Op, OpType, Value, key_of};
use serde_json::Value as Json;

use super::super::client_ops::{acknowledgment, invocations, require_known_ops};
use super::super::subhistories::{OutcomeCounts, Subhistory};
use crate::search::register::{NEVER, NONE, OTHER, RegisterOp};

static NULL: Json = Json::Null;

/// The parsed history.
pub(super) struct ParsedHistory<'h> {
    pub history: &'h History,
    pub subhistories: Vec<Subhistory>,
    /// The interned values of each subhistory.
    pub values: Vec<Interner<'h>>,
    pub outcomes: OutcomeCounts,
    by_key: BTreeMap<String, usize>,
    keyless: Option<usize>,
    /// Whether a failed cas observed a value other than the expected one.
    observes: bool,
}

/// Integers below this limit are interned through an array instead of a map.
const SMALL: usize = 32;

/// Assigns consecutive IDs to values.
#[derive(Debug)]
pub(super) struct Interner<'h> {
    values: Vec<&'h Json>,
    /// The IDs of small integers, followed by the ID of null.
    small: [u32; SMALL + 1],
    others: BTreeMap<String, u32>,
}

impl<'h> Interner<'h> {
    fn new() -> Self {
        Self {
            values: Vec::new(),
            small: [NONE; SMALL + 1],
            others: BTreeMap::new(),
        }
    }

    fn number(&mut self, value: &'h Json) -> u32 {
        let next = self.values.len() as u32;
        let small = match value {
            Json::Null => Some(SMALL),
            value => value.as_u64().map(|number| number as usize),
        };
        let known = match small.filter(|small| *small < SMALL || value.is_null()) {
            Some(small) => &mut self.small[small],
            None => self.others.entry(value.to_string()).or_insert(NONE),
        };
        if *known == NONE {
            *known = next;
            self.values.push(value);
        }
        *known
    }

    /// Returns the value with the given ID.
    pub fn get(&self, number: u32) -> Option<&'h Json> {
        self.values.get(number as usize).copied()
    }
}

/// Parses all client ops.
pub(super) fn read<'h>(
    history: &'h History,
    model: Model,
    initial: &'h Json,
    observes: bool,
) -> Result<ParsedHistory<'h>, HistoryError> {
    require_known_ops(history, model)?;
    let mut parsed = ParsedHistory {
        history,
        subhistories: Vec::new(),
        values: Vec::new(),
        outcomes: OutcomeCounts::default(),
        by_key: BTreeMap::new(),
        keyless: None,
        observes,
    };
    for (position, op) in invocations(history) {
        let ends = history.partner(position);
        parsed
            .add_op(initial, position, op, ends)
            .map_err(|(at, reason)| HistoryError::new(history.line_of(at), reason))?;
    }
    Ok(parsed)
}

type ParseError = (usize, String);

impl<'h> ParsedHistory<'h> {
    fn add_op(
        &mut self,
        initial: &'h Json,
        position: usize,
        op: &'h Op,
        ends: Option<usize>,
    ) -> Result<(), ParseError> {
        let end = ends.map(|at| &self.history.ops()[at]);
        let outcome = end.map_or(OpType::Info, |end| end.kind);
        match outcome {
            OpType::Fail => self.outcomes.fail += 1,
            OpType::Ok => self.outcomes.ok += 1,
            _ => self.outcomes.info += 1,
        }
        let at = self.subhistory(op, initial);
        let (from, to) = match op.f.as_str() {
            "read" => {
                let Some(at_end) = acknowledgment(self.history, position) else {
                    return Ok(());
                };
                let end = &self.history.ops()[at_end];
                let seen = json(&end.value).ok_or_else(|| (at_end, unreadable(end)))?;
                // A null read carries no information if the register was never null.
                if seen.is_null() && !initial.is_null() {
                    self.outcomes.unchecked_reads += 1;
                    return Ok(());
                }
                (Some(seen), None)
            }
            "write" => {
                let value = json(&op.value).ok_or_else(|| (position, unreadable(op)))?;
                (None, Some(value))
            }
            _ => match json(&op.value).and_then(Json::as_array).map(Vec::as_slice) {
                Some([from, to]) => (Some(from), Some(to)),
                _ => return Err((position, unreadable(op))),
            },
        };
        // A cas that failed with an error may not have performed the comparison.
        let compared = self.observes && op.f == "cas" && end.is_some_and(|end| end.error.is_none());
        if outcome == OpType::Fail && !compared {
            return Ok(());
        }
        let values = &mut self.values[at];
        let mut number = |value: Option<&'h Json>| value.map_or(NONE, |json| values.number(json));
        let op = RegisterOp {
            inv: position as u32,
            ret: match (outcome, ends) {
                (OpType::Ok | OpType::Fail, Some(end)) => end as u32,
                _ => NEVER,
            },
            from: number(from),
            to: match outcome {
                OpType::Fail => OTHER,
                _ => number(to),
            },
        };
        self.subhistories[at].ops.push(op);
        self.subhistories[at].invoked.push(position as u32);
        Ok(())
    }

    /// Returns the index of the subhistory for the op's key, creating it if necessary.
    fn subhistory(&mut self, op: &Op, initial: &'h Json) -> usize {
        let key = key_of(op);
        let known = match &key {
            None => self.keyless,
            Some(key) => self.by_key.get(key).copied(),
        };
        let next = self.subhistories.len();
        known.unwrap_or_else(|| {
            let mut values = Interner::new();
            // Preallocate for the common case of a single register.
            let capacity = match next {
                0 => self.history.ops().len() / 2,
                _ => 0,
            };
            let subhistory = Subhistory {
                initial: values.number(initial),
                key: key.clone(),
                ops: Vec::with_capacity(capacity),
                invoked: Vec::with_capacity(capacity),
            };
            self.subhistories.push(subhistory);
            self.values.push(values);
            match key {
                Some(key) => _ = self.by_key.insert(key, next),
                None => self.keyless = Some(next),
            }
            next
        })
    }
}

fn json(value: &Value) -> Option<&Json> {
    match value {
        Value::None => Some(&NULL),
        Value::Other(json) => Some(json),
        _ => None,
    }
}

fn unreadable(op: &Op) -> String {
    let shape = match op.f.as_str() {
        "cas" => "a list of two values, [from, to]",
        _ => "one value",
    };
    format!("the value of this \"{}\" must be {shape}", op.f)
}
