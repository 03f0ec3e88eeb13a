//! Tests the register algorithms against the oracle and each other.

use plimsoll_checkers::search::register::{
    Decision, Meter, NEVER, NONE, OTHER, RegisterOp, ZoneResult, decide, frontier, order,
    sequential as zones_sequential, unique,
};

use super::cases;
use super::oracle::{explains, first_violation, sequential};
use crate::rng::Rng;

fn compare(ops: &[RegisterOp], initial: u32) -> bool {
    let mut meter = Meter::new(1 << 40, 1 << 40);
    let decision = decide(ops, initial, &mut meter);
    let expected = first_violation(ops, initial);
    let got = match decision {
        Decision::Linearizable => None,
        Decision::Violation { op } => Some(ops[op as usize].ret),
        Decision::OutOfBudget => panic!("out of budget"),
    };
    assert_eq!(got, expected, "{ops:?} from {initial}");
    let found = order(ops, initial, &mut meter);
    assert_eq!(found.is_some(), expected.is_none(), "{ops:?}");
    if let Some(found) = found {
        explains(ops, initial, &found).unwrap_or_else(|wrong| panic!("{wrong}: {found:?} {ops:?}"));
    }
    expected.is_none()
}

/// Compares the polynomial algorithm with the search and verifies its linearization. Returns `None`
/// if it does not apply.
fn agree(ops: &[RegisterOp], initial: u32) -> Option<bool> {
    let decision = decide(ops, initial, &mut Meter::new(1 << 40, 1 << 40));
    let valid = match unique(ops, initial) {
        ZoneResult::Repeated => return None,
        ZoneResult::Linearizable(order) => {
            let wrong = explains(ops, initial, &order);
            wrong.unwrap_or_else(|wrong| panic!("{wrong}: {order:?} {ops:?}"));
            true
        }
        ZoneResult::Violation(_) => false,
    };
    assert_eq!(decision == Decision::Linearizable, valid, "{ops:?}");
    Some(valid)
}

#[test]
fn the_polynomial_algorithm_agrees_with_the_search_on_every_small_history() {
    // Op `n` can write only the value `n`, so values are unique. The initial value is 0.
    let mut counts = [0_u64; 2];
    let largest = if cases(1) >= 100 { 4 } else { 3 };
    for count in 1..=largest {
        let mut kinds: Vec<Vec<(u32, u32, bool)>> = Vec::new();
        for at in 0..count {
            let to = at + 1;
            let mut candidates = vec![(NONE, to, false), (NONE, to, true)];
            for from in 0..=count {
                candidates.push((from, NONE, false));
                candidates.push((from, to, false));
                candidates.push((from, to, true));
            }
            kinds.push(candidates);
        }
        let per = kinds[0].len();
        for layout in layouts(count as usize) {
            for number in 0..per.pow(count) {
                let mut rest = number;
                let mut ops = Vec::with_capacity(4);
                for (candidates, &(inv, ret)) in kinds.iter().zip(&layout) {
                    let (from, to, info) = candidates[rest % per];
                    rest /= per;
                    let ret = if info { NEVER } else { ret };
                    ops.push(RegisterOp { inv, ret, from, to });
                }
                if let Some(valid) = agree(&ops, 0) {
                    counts[usize::from(valid)] += 1;
                }
            }
        }
    }
    assert!(counts.iter().all(|count| *count > 1_000), "{counts:?}");
}

/// Generates a history with unique values. Half of the histories mostly follow a correct register.
fn random_unique(rng: &mut Rng) -> Vec<RegisterOp> {
    let count = 4 + rng.below(8);
    let mut ops: Vec<RegisterOp> = Vec::new();
    let (mut state, mut last) = (0, 0);
    let orderly = rng.below(2) == 0;
    for at in 0..count {
        let seen = if orderly && rng.below(10) > 0 {
            state
        } else {
            rng.below(last + 2)
        };
        let (from, to) = match rng.below(5) {
            0..=2 => (seen, NONE),
            3 => (NONE, last + 1),
            _ => (seen, last + 1),
        };
        if to != NONE {
            last = to;
            state = to;
        }
        let moment = 3 * at + 8;
        let inv = moment - rng.below(8);
        let info = to != NONE && rng.below(4) == 0;
        let ret = if info { NEVER } else { moment + rng.below(8) };
        ops.push(RegisterOp { inv, ret, from, to });
    }
    ops
}

#[test]
fn the_polynomial_algorithm_agrees_with_the_search_on_random_histories() {
    let mut rng = Rng::new(3);
    let mut counts = [0_u64; 2];
    for _ in 0..cases(10_000) {
        let ops = random_unique(&mut rng);
        let valid = agree(&ops, 0).expect("values written once");
        counts[usize::from(valid)] += 1;
    }
    assert!(
        counts
            .iter()
            .all(|count| count * 20 > counts[0] + counts[1]),
        "{counts:?}"
    );
}

#[test]
fn sequential_consistency_of_unique_values_agrees_with_the_oracle() {
    let mut rng = Rng::new(4);
    let mut counts = [0_u64; 2];
    for _ in 0..cases(5_000) {
        let mut ops = random_unique(&mut rng);
        ops.truncate(8);
        let process: Vec<u64> = ops.iter().map(|_| rng.below(3)).collect();
        let found = zones_sequential(&ops, &process, 0).expect("values written once");
        assert_eq!(
            found,
            sequential(&ops, &process, 0, 0),
            "{ops:?} {process:?}"
        );
        counts[usize::from(found)] += 1;
    }
    assert!(
        counts
            .iter()
            .all(|count| count * 20 > counts[0] + counts[1]),
        "{counts:?}"
    );
}

/// Returns every (from, to, is indeterminate) combination over `values` values.
fn kinds(values: u32) -> Vec<(u32, u32, bool)> {
    let mut kinds = Vec::new();
    for a in 0..values {
        kinds.push((a, NONE, false));
        kinds.push((a, OTHER, false));
        kinds.push((NONE, a, false));
        kinds.push((NONE, a, true));
        for b in 0..values {
            kinds.push((a, b, false));
            kinds.push((a, b, true));
        }
    }
    kinds
}

/// Returns every interleaving of `count` intervals.
fn layouts(count: usize) -> Vec<Vec<(u32, u32)>> {
    fn place(at: u32, partial: &mut Vec<(u32, u32)>, count: usize, all: &mut Vec<Vec<(u32, u32)>>) {
        if at as usize == 2 * count {
            all.push(partial.clone());
            return;
        }
        for open in 0..partial.len() {
            if partial[open].1 == NEVER {
                partial[open].1 = at;
                place(at + 1, partial, count, all);
                partial[open].1 = NEVER;
            }
        }
        if partial.len() < count {
            partial.push((at, NEVER));
            place(at + 1, partial, count, all);
            partial.pop();
        }
    }
    let mut all = Vec::new();
    place(0, &mut Vec::new(), count, &mut all);
    all
}

#[test]
fn all_histories_of_up_to_three_ops_match_the_oracle() {
    let kinds = kinds(2);
    let mut valid = 0_u64;
    let mut all = 0_u64;
    for count in 1..=3 {
        for layout in layouts(count) {
            for number in 0..kinds.len().pow(count as u32) {
                let mut rest = number;
                let mut op = |&(inv, ret): &(u32, u32)| {
                    let (from, to, info) = kinds[rest % kinds.len()];
                    rest /= kinds.len();
                    let ret = if info { NEVER } else { ret };
                    RegisterOp { inv, ret, from, to }
                };
                let ops: Vec<RegisterOp> = layout.iter().map(&mut op).collect();
                all += 1;
                valid += u64::from(compare(&ops, 0));
            }
        }
    }
    assert!(valid > 1000 && all - valid > 1000, "{valid} of {all}");
}

/// Generates up to 60 ops on three values that mostly follow a correct register.
fn long(rng: &mut Rng) -> Vec<RegisterOp> {
    let mut ops = Vec::new();
    let mut state = 0;
    let (count, overlap) = (10 + rng.below(50), 1 + rng.below(12));
    for at in 0..count {
        let value = rng.below(3);
        let seen = if rng.below(12) == 0 { value } else { state };
        let (from, to) = match rng.below(7) {
            0 | 1 => (seen, NONE),
            2 => ((seen + 1) % 3, OTHER),
            3 | 4 => (NONE, value),
            _ => (seen, value),
        };
        state = if to >= OTHER { state } else { to };
        let moment = 10 * at + 100;
        let inv = moment - rng.below(10 * overlap.min(10));
        let info = to < OTHER && rng.below(20) == 0;
        let ret = if info {
            NEVER
        } else {
            moment + rng.below(10 * overlap)
        };
        ops.push(RegisterOp { inv, ret, from, to });
    }
    ops
}

#[test]
fn beam_search_matches_exhaustive_search() {
    let mut rng = Rng::new(2);
    let cases = cases(1_000);
    let mut valid = 0;
    for _ in 0..cases {
        let ops = long(&mut rng);
        let check = |beam_width: usize| {
            let mut meter = Meter::new(1 << 40, 1 << 40);
            meter.beam_width = beam_width;
            frontier(&ops, 0, &mut meter)
        };
        let exhaustive = check(1 << 40);
        for beam_width in [1, 2, 5] {
            assert_eq!(check(beam_width), exhaustive, "{beam_width} {ops:?}");
        }
        let raced = decide(&ops, 0, &mut Meter::new(1 << 40, 1 << 40));
        assert_eq!(raced, exhaustive, "{ops:?}");
        valid += u64::from(exhaustive == Decision::Linearizable);
    }
    assert!(
        valid * 10 > cases && valid * 10 < 9 * cases,
        "{valid} of {cases}"
    );
}

pub fn random(rng: &mut Rng) -> Vec<RegisterOp> {
    let count = 3 + rng.below(6);
    let values = 2 + rng.below(3);
    let span = 4 + rng.below(3 * count);
    let longest = 1 + rng.below(8);
    let infos = rng.below(4);
    let mut ops = Vec::new();
    for _ in 0..count {
        let inv = rng.below(span);
        let (a, b) = (rng.below(values), rng.below(values));
        let (from, to) = match rng.below(10) {
            0..=2 => (a, NONE),
            3 => (a, OTHER),
            4..=6 => (NONE, a),
            _ => (a, b),
        };
        let info = to < OTHER && rng.below(10) < 2 * infos;
        let ret = if info {
            NEVER
        } else {
            inv + rng.below(longest)
        };
        ops.push(RegisterOp { inv, ret, from, to });
    }
    ops
}

#[test]
fn random_histories_match_the_oracle() {
    let mut rng = Rng::new(1);
    let cases = cases(10_000);
    let mut valid = 0;
    for _ in 0..cases {
        valid += u64::from(compare(&random(&mut rng), 0));
    }
    assert!(
        valid * 10 > cases && valid * 10 < 9 * cases,
        "{valid} of {cases}"
    );
}
