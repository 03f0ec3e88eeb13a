//! Checks each read against the bounds of `jepsen.checker/counter`, extended to negative adds.
//!
//! The lower bound counts acknowledged increments and invoked decrements. The upper bound counts
//! invoked increments and acknowledged decrements. A read must lie between the minimum lower bound
//! and the maximum upper bound that held while it was in flight.

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::History;
use plimsoll_checkers_core::verdict::ModelVerdict;
use serde_json::{Value as Json, json};

use super::CounterViolation;
use super::parse::Counter;
use crate::search::register::NEVER;

pub(super) fn check(history: &History, counter: &Counter, verdict: &mut ModelVerdict) {
    let mut changes: Vec<(u32, i128, i128)> = Vec::with_capacity(2 * counter.adds.len());
    for add in &counter.adds {
        let amount = i128::from(add.amount);
        changes.push((add.inv, amount.min(0), amount.max(0)));
        if add.ret != NEVER {
            changes.push((add.ret, amount.max(0), amount.min(0)));
        }
    }
    changes.sort_unstable();
    let mut by_end: Vec<usize> = (0..counter.reads.len()).collect();
    by_end.sort_unstable_by_key(|&at| counter.reads[at].ret);
    let mut changes = changes.into_iter().peekable();
    let first = i128::from(counter.initial);
    let (mut lower, mut upper) = (first, first);
    let (mut lowest, mut highest) = (SuffixMinimum::default(), SuffixMinimum::default());
    lowest.push(0, first);
    highest.push(0, -first);
    let mut reads = Vec::new();
    let mut errors = Vec::new();
    for at in by_end {
        let read = &counter.reads[at];
        while let Some((moment, less, more)) = changes.next_if(|&(moment, ..)| moment < read.ret) {
            (lower, upper) = (lower + less, upper + more);
            lowest.push(moment, lower);
            highest.push(moment, -upper);
        }
        let value = i128::from(read.value);
        let (lower_bound, upper_bound) = (lowest.since(read.inv), -highest.since(read.inv));
        let entry = json!([number(lower_bound), number(value), number(upper_bound)]);
        if value < lower_bound || value > upper_bound {
            errors.push(entry.clone());
            let violation = CounterViolation {
                kind: Anomaly::CounterOutOfBounds,
                ops: vec![read.inv, read.ret],
                at: read.ret,
                message: format!(
                    "A read returned {value}, but the counter must have been between {lower_bound} and {upper_bound}."
                ),
            };
            let mut anomaly = violation.into_finding(history);
            let bounds = json!([number(lower_bound), number(upper_bound)]);
            anomaly.details.insert("bounds".to_owned(), bounds);
            verdict.add(anomaly);
        }
        reads.push(entry);
    }
    verdict.counts.read_count = Some(reads.len() as u64);
    verdict.counts.error_count = Some(errors.len() as u64);
    verdict.details.insert("reads", Json::Array(reads));
    verdict.details.insert("errors", Json::Array(errors));
}

/// Answers queries for the minimum value from a given position onward.
#[derive(Debug, Default)]
struct SuffixMinimum {
    /// A monotonic stack: each value is less than all later ones.
    rising: Vec<(u32, i128)>,
    /// Every value, with the position at which it took effect.
    all: Vec<(u32, i128)>,
}

impl SuffixMinimum {
    fn push(&mut self, moment: u32, value: i128) {
        while self.rising.last().is_some_and(|(_, last)| *last >= value) {
            self.rising.pop();
        }
        self.rising.push((moment, value));
        self.all.push((moment, value));
    }

    fn since(&self, moment: u32) -> i128 {
        let held = self.all.partition_point(|(at, _)| *at <= moment);
        let (_, held) = self.all[held.saturating_sub(1)];
        let from = self.rising.partition_point(|(at, _)| *at <= moment);
        let later = self.rising.get(from).map(|(_, value)| *value);
        later.map_or(held, |later| later.min(held))
    }
}

/// Converts to a JSON number, or to a string if the value does not fit in 64 bits.
fn number(value: i128) -> Json {
    i64::try_from(value).map_or_else(|_| Json::from(value.to_string()), Json::from)
}
