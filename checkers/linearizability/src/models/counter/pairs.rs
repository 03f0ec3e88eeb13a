//! Finds two reads that contradict each other in every order, in O(n log n).
//!
//! Between two reads, the counter changes by at least the increments that definitely lie between
//! them plus the decrements that may. Negating all values gives the upper bound.

use plimsoll_checkers_core::finding::Anomaly;

use super::CounterViolation;
use super::parse::{Add, Counter, Read};
use crate::search::register::NEVER;

/// Returns the first read up to `until` that contradicts an earlier read.
pub(super) fn contradiction(counter: &Counter, until: u32) -> Option<CounterViolation> {
    let low = too_low(counter, until).map(|(pair, lower_bound)| (pair, lower_bound, "at least"));
    let high = negate(counter)
        .and_then(|negated| too_low(&negated, until))
        .map(|(pair, lower_bound)| (pair, -lower_bound, "at most"));
    let first = low
        .into_iter()
        .chain(high)
        .min_by_key(|((_, later), ..)| later.ret)?;
    let ((earlier, later), limit, relation) = first;
    let original_value = |read: &Read| {
        let same = counter.reads.iter().find(|other| other.ret == read.ret);
        same.map_or(0, |read| read.value)
    };
    Some(CounterViolation {
        kind: Anomaly::NotLinearizable,
        ops: vec![earlier.ret, later.inv, later.ret],
        at: later.ret,
        message: format!(
            "A read returned {} after an earlier read returned {}; given the adds in between, it must be {relation} {limit}.",
            original_value(&later),
            original_value(&earlier)
        ),
    })
}

/// Returns `None` if an amount or a value is `i64::MIN`, which has no negation.
fn negate(counter: &Counter) -> Option<Counter> {
    let negate_add = |add: &Add| {
        let amount = add.amount.checked_neg()?;
        Some(Add { amount, ..*add })
    };
    let negate_read = |read: &Read| {
        let value = read.value.checked_neg()?;
        Some(Read { value, ..*read })
    };
    Some(Counter {
        initial: counter.initial,
        adds: counter.adds.iter().map(negate_add).collect::<Option<_>>()?,
        reads: counter
            .reads
            .iter()
            .map(negate_read)
            .collect::<Option<_>>()?,
    })
}

/// An earlier read, a later read, and the lower bound that the later read violates.
type TooLow = ((Read, Read), i128);

fn too_low(counter: &Counter, until: u32) -> Option<TooLow> {
    let part = |positive: bool, acknowledged: bool, at: fn(&Add) -> u32| {
        let adds = counter.adds.iter();
        let adds =
            adds.filter(|add| (add.amount > 0) == positive && (!acknowledged || add.ret != NEVER));
        PrefixSums::new(
            adds.map(|add| (at(add), i128::from(add.amount).abs()))
                .collect(),
        )
    };
    let (begin, end) = (|add: &Add| add.inv, |add: &Add| add.ret);
    let (risen, rising) = (part(true, true, end), part(true, true, begin));
    let (fallen, falling) = (part(false, true, end), part(false, false, begin));
    let mut by_end: Vec<&Read> = counter
        .reads
        .iter()
        .filter(|read| read.ret <= until)
        .collect();
    let mut by_begin = by_end.clone();
    by_end.sort_unstable_by_key(|read| read.ret);
    by_begin.sort_unstable_by_key(|read| read.inv);
    let mut earlier = by_end.into_iter().peekable();
    // The best lower bounds so far, excluding and including the increments since the earlier read.
    let mut floors: [Option<(i128, &Read)>; 2] = [None; 2];
    let mut found: Option<TooLow> = None;
    for later in by_begin {
        while let Some(read) = earlier.next_if(|read| read.ret < later.inv) {
            let floor = i128::from(read.value) + fallen.before(read.inv);
            let since = [floor, floor - rising.before(read.ret)];
            for (best, floor) in floors.iter_mut().zip(since) {
                if best.is_none_or(|(highest, _)| floor > highest) {
                    *best = Some((floor, read));
                }
            }
        }
        let changed = [0, risen.before(later.inv)];
        for (floor, changed) in floors.iter().zip(changed) {
            let Some((floor, read)) = *floor else {
                continue;
            };
            let lower_bound = floor + changed - falling.before(later.ret);
            let sooner = found
                .as_ref()
                .is_none_or(|((_, other), _)| later.ret < other.ret);
            if i128::from(later.value) < lower_bound && sooner {
                found = Some(((*read, *later), lower_bound));
            }
        }
    }
    found
}

/// Prefix sums by history position.
struct PrefixSums(Vec<(u32, i128)>);

impl PrefixSums {
    fn new(mut amounts: Vec<(u32, i128)>) -> Self {
        amounts.sort_unstable();
        let mut total = 0;
        for (_, amount) in &mut amounts {
            total += *amount;
            *amount = total;
        }
        Self(amounts)
    }

    fn before(&self, moment: u32) -> i128 {
        let at = self.0.partition_point(|(other, _)| *other < moment);
        self.0[..at].last().map_or(0, |&(_, sum)| sum)
    }
}
