//! `lost-update`: every replica's final value is outside the range that the adds can produce.
//!
//! Adds that were acknowledged before the final read must count. Concurrent and indeterminate adds
//! may count.

use std::collections::BTreeSet;

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::OpType;
use serde_json::Value as Json;

use super::table::Counter;
use crate::findings::{Description, FindingCollector, Subject};
use crate::indexed::{HistoryIndex, Round, json};

/// Returns how far the closest replica is below the expected range; negative if it is above.
pub(super) fn find(
    indexed: &HistoryIndex<'_>,
    counter: &Counter,
    findings: &mut FindingCollector,
) -> i64 {
    let Some(round) = indexed.replicas.last() else {
        return 0;
    };
    let (first, last) = round.span();
    let acknowledged = counter.acknowledged_before(first, None);
    let late = counter.adds.iter().filter(|add| add.ret >= first);
    let started = late.filter(|add| indexed.accesses[add.access as usize].inv < last);
    let (mut lower_bound, mut upper_bound) = (acknowledged, acknowledged);
    for add in started {
        if add.amount < 0 {
            lower_bound = lower_bound.saturating_add(add.amount);
        } else {
            upper_bound = upper_bound.saturating_add(add.amount);
        }
    }
    let distance = |final_values: &i64| {
        lower_bound
            .saturating_sub(*final_values)
            .max(final_values.saturating_sub(upper_bound))
            .max(0)
    };
    let Some(closest) = counter
        .final_values
        .iter()
        .min_by_key(|final_values| distance(final_values))
    else {
        return 0;
    };
    let amount = distance(closest);
    if amount == 0 {
        return 0;
    }
    let reports = round
        .reports
        .values()
        .map(|report| indexed.op(report.position));
    findings.add(Anomaly::LostUpdate, Subject::Store, verify(indexed, counter, lower_bound, upper_bound), || {
        let key = indexed.key_name(counter.key);
        let bounds = if lower_bound == upper_bound { format!("{lower_bound}") } else { format!("{lower_bound} to {upper_bound}") };
        Description {
            key: key.to_owned(),
            values: vec![*closest],
            ops: reports.clone().map(|op| op.index).collect(),
            time_ns: reports.map(|op| op.time).max().unwrap_or(0),
            message: format!("The adds to {key} sum to {bounds}, but the closest value on any replica is {closest}."),
        }
    });
    if *closest < lower_bound {
        amount
    } else {
        -amount
    }
}

/// Returns a lower bound on the number of lost adds. A counter shows only their sum.
pub(super) fn fewest_adds(counter: &Counter, shortfall: i64) -> u64 {
    let amounts = counter.adds.iter().map(|add| add.amount);
    let candidates = amounts.filter(|amount| *amount != 0 && amount.signum() == shortfall.signum());
    let largest = candidates.map(i64::unsigned_abs).max();
    largest.map_or(0, |largest| shortfall.unsigned_abs().div_ceil(largest))
}

/// Recomputes the bounds from the raw history, and verifies that every replica is outside them.
fn verify(
    indexed: &HistoryIndex<'_>,
    counter: &Counter,
    lower_bound: i64,
    upper_bound: i64,
) -> bool {
    let Some((first, last)) = indexed.replicas.last().map(Round::span) else {
        return false;
    };
    let adds = counter.adds.iter();
    let adds: BTreeSet<u32> = adds
        .map(|add| indexed.accesses[add.access as usize].inv)
        .collect();
    let (mut lowest, mut highest) = (0_i64, 0_i64);
    for &begin in adds.range(..last) {
        let end = indexed.history.partner(begin as usize);
        let completion = end
            .filter(|end| *end < first as usize)
            .map(|end| indexed.op(end as u32));
        let is_acknowledged = completion.is_some_and(|op| op.kind == OpType::Ok);
        let amount = json(indexed.op(begin)).and_then(Json::as_i64).unwrap_or(0);
        if is_acknowledged || amount < 0 {
            lowest = lowest.saturating_add(amount);
        }
        if is_acknowledged || amount > 0 {
            highest = highest.saturating_add(amount);
        }
    }
    (lowest, highest) == (lower_bound, upper_bound)
        && counter
            .final_values
            .iter()
            .all(|final_values| *final_values < lower_bound || *final_values > upper_bound)
}
