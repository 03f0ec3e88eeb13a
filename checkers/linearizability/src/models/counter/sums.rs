//! Checks that each read, taken alone, returned a reachable sum.
//!
//! Completed adds always count. Any subset of the pending and indeterminate adds may count. The
//! subset sums of indeterminate adds are stored in a list while they are few, and then in a bitset
//! until the memory limit is reached.

use plimsoll_checkers_core::finding::Anomaly;

use super::CounterViolation;
use super::parse::Counter;
use super::window::{Event, Events};

/// The maximum number of subset sums of pending adds. Beyond it, a read is left unchecked.
const MAX_PENDING_SUMS: usize = 1 << 14;
/// The number of sums at which the list becomes a bitset.
const MAX_LIST_LEN: usize = 1 << 12;

/// The result of checking reads individually.
#[derive(Default)]
pub(super) struct ReadCheck {
    pub violations: Vec<CounterViolation>,
    /// Reads that were skipped because the budget ran out.
    pub unchecked: u64,
}

/// Finds the reads up to `until` that returned an unreachable sum.
pub(super) fn unreachable(counter: &Counter, until: u32, steps: &mut u64, bytes: u64) -> ReadCheck {
    let events = Events::new(counter, until);
    let mut checked = ReadCheck::default();
    let mut base = i128::from(counter.initial);
    let mut open: Vec<i128> = Vec::new();
    let mut waiting: Vec<u32> = Vec::new();
    let mut indeterminate = ReachableSums::Listed(vec![0]);
    for &(moment, event) in &events.all {
        let ends = matches!(
            event,
            Event::Add { ends: true, .. } | Event::Read { ends: true, .. }
        );
        if ends && !waiting.is_empty() {
            // The pending set only grows between completions, so it is enough to check here.
            let sums = sums_of(&open, steps);
            let known = match indeterminate {
                ReachableSums::Unknown => None,
                _ => sums.as_ref(),
            };
            waiting.retain(|&at| {
                let remainder = i128::from(counter.reads[at as usize].value) - base;
                let Some(sums) = known.filter(|sums| *steps > sums.len() as u64) else {
                    checked.unchecked += 1;
                    return false;
                };
                *steps -= sums.len() as u64;
                !sums.iter().any(|sum| indeterminate.has(remainder - sum))
            });
        }
        match event {
            Event::Indeterminate { class } => {
                indeterminate.add(events.classes[class as usize], steps, bytes);
            }
            Event::Add { at, ends } => {
                let amount = i128::from(counter.adds[at as usize].amount);
                if ends {
                    base += amount;
                    let position = open.iter().position(|other| *other == amount);
                    position.map(|position| open.swap_remove(position));
                } else {
                    open.push(amount)
                }
            }
            Event::Read { at, ends: false } => waiting.push(at),
            Event::Read { at, ends: true } => {
                if let Some(position) = waiting.iter().position(|other| *other == at) {
                    waiting.swap_remove(position);
                    checked
                        .violations
                        .push(unreachable_read(counter, at as usize, moment));
                }
            }
        }
    }
    checked
}

fn unreachable_read(counter: &Counter, at: usize, until: u32) -> CounterViolation {
    let read = counter.reads[at];
    let may_count = counter
        .adds
        .iter()
        .filter(|add| add.inv < until && add.ret >= read.inv);
    let ops = may_count.map(|add| add.inv).chain([read.ret]);
    let certain = counter.adds.iter().filter(|add| add.ret < read.inv);
    let certain: i128 = certain.map(|add| i128::from(add.amount)).sum();
    CounterViolation {
        kind: Anomaly::CounterUnreachable,
        ops: ops.collect(),
        at: read.ret,
        message: format!(
            "A read returned {}, which no subset of the pending or indeterminate adds can reach from the acknowledged total of {}.",
            read.value,
            certain + i128::from(counter.initial)
        ),
    }
}

/// Returns all subset sums of `adds`, or `None` if there are too many.
fn sums_of(adds: &[i128], steps: &mut u64) -> Option<Vec<i128>> {
    let mut sums = vec![0];
    for amount in adds {
        let more: Vec<i128> = sums.iter().map(|sum| sum + amount).collect();
        sums.extend(more);
        sums.sort_unstable();
        sums.dedup();
        *steps = steps.saturating_sub(sums.len() as u64);
        if sums.len() > MAX_PENDING_SUMS || *steps == 0 {
            return None;
        }
    }
    Some(sums)
}

/// The subset sums of the indeterminate adds.
enum ReachableSums {
    Listed(Vec<i128>),
    /// Bit `n` stands for `low + n`.
    Bits {
        low: i128,
        words: Vec<u64>,
    },
    /// The set exceeded the budget.
    Unknown,
}

impl ReachableSums {
    fn has(&self, sum: i128) -> bool {
        match self {
            ReachableSums::Listed(sums) => sums.binary_search(&sum).is_ok(),
            ReachableSums::Bits { low, words } => {
                let at = usize::try_from(sum - low).ok();
                let word = at.and_then(|at| Some((words.get(at / 64)?, at % 64)));
                word.is_some_and(|(word, bit)| word >> bit & 1 == 1)
            }
            ReachableSums::Unknown => true,
        }
    }

    fn add(&mut self, amount: i128, steps: &mut u64, bytes: u64) {
        let cost = match self {
            ReachableSums::Listed(sums) => {
                let more: Vec<i128> = sums.iter().map(|sum| sum + amount).collect();
                sums.extend(more);
                sums.sort_unstable();
                sums.dedup();
                let cost = sums.len();
                if cost > MAX_LIST_LEN {
                    *self = Self::as_bits(sums, bytes);
                }
                cost
            }
            ReachableSums::Bits { low, words } => {
                let span = words.len() as u64 * 64 + amount.unsigned_abs().min(1 << 60) as u64;
                if span / 8 > bytes / 4 {
                    *self = ReachableSums::Unknown;
                    return;
                }
                grow(low, words, amount);
                words.len()
            }
            ReachableSums::Unknown => return,
        };
        *steps = steps.saturating_sub(cost as u64);
        if *steps == 0 {
            *self = ReachableSums::Unknown;
        }
    }

    fn as_bits(sums: &[i128], bytes: u64) -> Self {
        let (low, high) = (sums[0], sums[sums.len() - 1]);
        let span = u64::try_from(high - low).unwrap_or(u64::MAX);
        if span / 8 > bytes / 4 {
            return ReachableSums::Unknown;
        }
        let mut words = vec![0; span as usize / 64 + 1];
        for sum in sums {
            let at = (sum - low) as usize;
            words[at / 64] |= 1 << (at % 64);
        }
        ReachableSums::Bits { low, words }
    }
}

/// Replaces the set with the union of itself and a copy shifted by `amount`.
fn grow(low: &mut i128, words: &mut Vec<u64>, amount: i128) {
    let by_bits = amount.unsigned_abs() as usize;
    let (whole, part) = (by_bits / 64, by_bits % 64);
    let before = words.clone();
    words.resize(before.len() + whole + 1, 0);
    let moved = |at: usize| -> u64 {
        let word = |at: Option<usize>| at.and_then(|at| before.get(at)).copied().unwrap_or(0);
        let low = word(at.checked_sub(whole)) << part;
        let carried = match part {
            0 => 0,
            part => word(at.checked_sub(whole + 1)) >> (64 - part),
        };
        low | carried
    };
    if amount >= 0 {
        for (at, word) in words.iter_mut().enumerate() {
            *word |= moved(at);
        }
        return;
    }
    // A negative shift lowers the base, so the existing bits move up.
    *low += amount;
    for (at, word) in words.iter_mut().enumerate() {
        *word = moved(at) | before.get(at).copied().unwrap_or(0);
    }
}
