//! `kv`: linearizable string values with `get`, `put` and `append`, keyed by the `key` field.
//!
//! A get returns the whole string, and a missing key is empty. If no string written to a key is a
//! prefix of another, gets reveal the order of writes. An observed append is then a
//! read-modify-write and an unobserved append is a blind write. This reduces the key to a register
//! with unique values, which is checked in polynomial time. Other keys use the general search.

mod choices;
mod encoder;
mod fragments;
mod parse;
mod registers;
mod strings;

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::history::{History, HistoryError, Model};
use plimsoll_checkers_core::verdict::ModelVerdict;
use serde_json::Value as Json;

use super::ModelOptions;
use super::subhistories::{Subhistory, ValueSemantics, check_subhistories, shorten};
use crate::search::register::{
    CheckResult, Meter, RegisterOp, ZoneResult, explain_prefixes, unique,
};
use fragments::Fragments;
use parse::{Entry, Kind};
use registers::interpretations;

pub(super) fn check(
    history: &History,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    let read = parse::read(history)?;
    let initial = match &options.initial {
        None | Some(Json::Null) => "",
        Some(Json::String(text)) => text,
        Some(other) => {
            let reason = format!("a key's initial value must be a string, not {other}");
            return Err(HistoryError::new(1, reason));
        }
    };
    let read_keys = read.keys.into_iter();
    let keys: Vec<Key<'_>> = read_keys.map(|key| Key::new(key, initial)).collect();
    let subhistories: Vec<Subhistory> = keys.iter().map(Key::subhistory).collect();
    let verdict = check_subhistories(
        history,
        Model::Kv,
        &subhistories,
        &Keys {
            keys: &keys,
            initial,
        },
        read.outcomes,
        options,
    );
    Ok(verdict)
}

/// One key's ops.
struct Key<'h> {
    name: Option<String>,
    entries: Vec<Entry<'h>>,
    /// `None` if the strings do not reveal the order of writes.
    fragments: Option<Fragments<'h>>,
    ops: Vec<RegisterOp>,
    /// Whether `ops` is an exact encoding rather than a list of placeholders.
    is_register: bool,
}

impl<'h> Key<'h> {
    fn new(read: parse::Key<'h>, initial: &str) -> Self {
        let fragments = Fragments::new(&read.entries);
        let interpretations = fragments
            .as_ref()
            .and_then(|fragments| interpretations(fragments, &read.entries, u32::MAX));
        let ops = interpretations.and_then(|mut all| all.interpretations.pop());
        let is_register = ops.is_some() && initial.is_empty();
        let ops = match ops {
            Some(ops) if is_register => ops,
            _ => strings::placeholders(&read.entries),
        };
        Self {
            name: read.name,
            entries: read.entries,
            fragments,
            ops,
            is_register,
        }
    }

    fn subhistory(&self) -> Subhistory {
        Subhistory {
            key: self.name.clone(),
            ops: self.ops.clone(),
            invoked: self.entries.iter().map(|entry| entry.invoked).collect(),
            initial: fragments::EMPTY,
        }
    }
}

struct Keys<'k, 'h> {
    keys: &'k [Key<'h>],
    initial: &'k str,
}

impl ValueSemantics for Keys<'_, '_> {
    fn format_value(&self, subhistory: usize, value: u32) -> String {
        if value == fragments::EMPTY {
            return quote(self.initial);
        }
        let key = &self.keys[subhistory];
        let holds = |(op, _): &(&RegisterOp, &Entry<'_>)| {
            (op.from == value && op.is_read()) || op.to == value
        };
        let source_entry = key.ops.iter().zip(&key.entries).find(holds);
        match source_entry {
            Some((_, entry)) if entry.kind != Kind::Append => quote(entry.text),
            Some((_, entry)) => format!("a string that ends with {}", quote(entry.text)),
            None => "another string".to_owned(),
        }
    }

    fn unwritten(&self, subhistory: usize, read: u32, value: &str) -> (CauseKind, String) {
        let entries = &self.keys[subhistory].entries;
        let text = entries.get(read as usize).map_or("", |entry| entry.text);
        if !is_made_of(text, self.initial, entries) {
            return (CauseKind::PhantomRead, format!("{value} was never written"));
        }
        let reason = format!(
            "no order of the puts and appends produces {value} and also explains the other gets"
        );
        (CauseKind::NoOrder, reason)
    }

    fn describe_op(&self, subhistory: usize, _op: &RegisterOp, position: usize) -> String {
        let entries = &self.keys[subhistory].entries;
        let at = entries.partition_point(|entry| (entry.invoked as usize) < position);
        let Some(entry) = entries.get(at) else {
            return "op".to_owned();
        };
        let name = match entry.kind {
            Kind::Get => "get of",
            Kind::Put => "put of",
            Kind::Append => "append of",
        };
        format!("{name} {}", quote(entry.text))
    }

    fn check(
        &self,
        at: usize,
        subhistory: &Subhistory,
        meter: &mut Meter,
        explain_meter: &mut Meter,
    ) -> CheckResult {
        let key = &self.keys[at];
        let (Some(fragments), true) = (&key.fragments, key.is_register) else {
            return strings::check(&key.entries, self.initial, meter, explain_meter);
        };
        if matches!(
            unique(&subhistory.ops, subhistory.initial),
            ZoneResult::Linearizable(_)
        ) {
            return CheckResult::Linearizable;
        }
        let ends = key.entries.iter().map(|entry| entry.ret);
        let ends = ends.filter(|end| *end != u32::MAX).collect();
        let found = explain_prefixes(ends, fragments::EMPTY, |moment| {
            let found = interpretations(fragments, &key.entries, moment)?;
            Some((found.interpretations, found.indices))
        });
        found.map_or(CheckResult::OutOfBudget, |mut found| {
            // Include the get, because it may be the only evidence for the order of the appends.
            found.witness.push(found.op);
            found.witness.sort_unstable();
            found.witness.dedup();
            CheckResult::Violation(found)
        })
    }
}

fn quote(text: &str) -> String {
    shorten(&format!("\"{text}\""))
}

/// Returns whether `text` is a concatenation of written strings.
fn is_made_of(text: &str, initial: &str, entries: &[Entry<'_>]) -> bool {
    let pieces = entries.iter().filter(|entry| entry.kind != Kind::Get);
    let mut pieces: Vec<&str> = pieces.map(|entry| entry.text).collect();
    pieces.sort_unstable();
    pieces.dedup();
    let bytes = text.as_bytes();
    let mut reached = vec![false; bytes.len() + 1];
    reached[0] = true;
    if bytes.starts_with(initial.as_bytes()) {
        reached[initial.len()] = true;
    }
    for at in 0..bytes.len() {
        if !reached[at] {
            continue;
        }
        let fits = pieces
            .iter()
            .filter(|piece| bytes[at..].starts_with(piece.as_bytes()));
        for piece in fits {
            reached[at + piece.len()] = true;
        }
    }
    reached[bytes.len()]
}
