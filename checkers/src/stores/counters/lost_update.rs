//! `lost-update`: at the end every replica holds less, or more, than what was acknowledged and what may
//! have been added besides can come to.
//!
//! Only adds count that had ended when the replicas were asked; those without an answer may count or not.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::table::Counter;
use crate::history::OpType;
use crate::stores::found::{Found, Of, Said};
use crate::stores::recorded::{Recorded, Round, json};

/// Returns how far the closest replica is below the expected range; negative if it is above.
pub(super) fn find(recorded: &Recorded<'_>, counter: &Counter, found: &mut Found) -> i64 {
    let Some(round) = recorded.replicas.last() else {
        return 0;
    };
    let (first, last) = round.span();
    let sure = counter.least(first, None);
    let late = counter.adds.iter().filter(|add| add.ret >= first);
    let begun = late.filter(|add| recorded.accesses[add.access as usize].inv < last);
    let (mut least, mut most) = (sure, sure);
    for add in begun {
        match add.by < 0 {
            true => least = least.saturating_add(add.by),
            false => most = most.saturating_add(add.by),
        }
    }
    let off = |held: &i64| {
        least
            .saturating_sub(*held)
            .max(held.saturating_sub(most))
            .max(0)
    };
    let Some(closest) = counter.held.iter().min_by_key(|held| off(held)) else {
        return 0;
    };
    let by = off(closest);
    if by == 0 {
        return 0;
    }
    let reports = round
        .reports
        .values()
        .map(|report| recorded.op(report.position));
    found.add("lost-update", Of::Store, proves(recorded, counter, least, most), || {
        let key = recorded.key_name(counter.key);
        let bounds = match least == most {
            true => format!("{least}"),
            false => format!("{least} to {most}"),
        };
        Said {
            key: key.to_owned(),
            values: vec![*closest],
            ops: reports.clone().map(|op| op.index).collect(),
            time_ns: reports.map(|op| op.time).max().unwrap_or(0),
            sentence: format!("What was added to {key} comes to {bounds}, and no replica holds that: the closest has {closest}."),
        }
    });
    if *closest < least { by } else { -by }
}

/// Returns a lower bound on the number of lost adds. A counter shows only their sum.
pub(super) fn fewest_adds(counter: &Counter, shortfall: i64) -> u64 {
    let amounts = counter.adds.iter().map(|add| add.by);
    let candidates = amounts.filter(|by| *by != 0 && by.signum() == shortfall.signum());
    let largest = candidates.map(i64::unsigned_abs).max();
    largest.map_or(0, |largest| shortfall.unsigned_abs().div_ceil(largest))
}

/// Whether the bounds are right, by the recorded lines in their order, and all replicas beyond them.
fn proves(recorded: &Recorded<'_>, counter: &Counter, least: i64, most: i64) -> bool {
    let Some((first, last)) = recorded.replicas.last().map(Round::span) else {
        return false;
    };
    let adds = counter.adds.iter();
    let adds: BTreeSet<u32> = adds
        .map(|add| recorded.accesses[add.access as usize].inv)
        .collect();
    let mut sums = (0_i64, 0_i64);
    for &begin in adds.range(..last) {
        let end = recorded.history.partner(begin as usize);
        let answer = end
            .filter(|end| *end < first as usize)
            .map(|end| recorded.op(end as u32));
        let is_sure = answer.is_some_and(|op| op.kind == OpType::Ok);
        let by = json(recorded.op(begin)).and_then(Json::as_i64).unwrap_or(0);
        if is_sure || by < 0 {
            sums.0 = sums.0.saturating_add(by);
        }
        if is_sure || by > 0 {
            sums.1 = sums.1.saturating_add(by);
        }
    }
    sums == (least, most)
        && counter
            .held
            .iter()
            .all(|held| *held < least || *held > most)
}
