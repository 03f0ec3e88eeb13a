//! Applies the general search to keys whose strings do not reveal the order of writes.

use super::super::subhistories::{Reducible, check_by_search};
use super::parse::{Entry, Kind};
use crate::search::register::{CheckResult, Meter, NONE, RegisterOp};
use crate::search::sequential::{Sequential, Span};

/// The sequential specification of one key.
struct Strings<'a, 'h> {
    entries: Vec<&'a Entry<'h>>,
    initial: &'a str,
}

impl Sequential for Strings<'_, '_> {
    type State = String;

    fn initial(&self) -> Vec<String> {
        vec![self.initial.to_owned()]
    }

    fn step(&self, state: &String, op: usize) -> Option<String> {
        let entry = self.entries[op];
        match entry.kind {
            Kind::Get => (entry.text == state).then(|| state.clone()),
            Kind::Put => Some(entry.text.to_owned()),
            Kind::Append => Some(format!("{state}{}", entry.text)),
        }
    }

    fn is_read_only(&self, op: usize) -> bool {
        self.entries[op].kind == Kind::Get
    }

    fn are_equivalent(&self, first: usize, other: usize) -> bool {
        let (first, other) = (self.entries[first], self.entries[other]);
        (first.kind, first.text) == (other.kind, other.text)
    }
}

impl Reducible for Strings<'_, '_> {
    fn restrict_to(&self, ops: &[u32]) -> Self {
        let entries = ops.iter().map(|&op| self.entries[op as usize]);
        Self {
            entries: entries.collect(),
            initial: self.initial,
        }
    }

    /// Assumes that any op may have observed any write.
    fn may_observe(&self, _seer: usize, _writer: usize) -> bool {
        true
    }
}

/// Returns placeholder register ops, each with a distinct value.
pub(super) fn placeholders(entries: &[Entry<'_>]) -> Vec<RegisterOp> {
    let op = |(value, entry): (u32, &Entry<'_>)| {
        let is_get = entry.kind == Kind::Get;
        let (inv, ret) = (entry.invoked, entry.ret);
        let (from, to) = if is_get { (value, NONE) } else { (NONE, value) };
        RegisterOp { inv, ret, from, to }
    };
    (1..).zip(entries).map(op).collect()
}

/// Checks one key and explains any violation.
pub(super) fn check(
    entries: &[Entry<'_>],
    initial: &str,
    meter: &mut Meter,
    explain_meter: &mut Meter,
) -> CheckResult {
    let key = Strings {
        entries: entries.iter().collect(),
        initial,
    };
    let span = |entry: &Entry<'_>| Span {
        inv: entry.invoked,
        ret: entry.ret,
    };
    let spans: Vec<Span> = entries.iter().map(span).collect();
    check_by_search(&key, &spans, meter, explain_meter)
}
