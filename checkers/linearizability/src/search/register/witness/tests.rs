//! Tests that reductions preserve linearizability and produce small witnesses.

use super::super::{CheckResult, Meter, OTHER, check};
use super::*;

/// SplitMix64. The purity test keeps the `rand` crate out of every source file of the checkers.
struct Rng(u64);

impl Rng {
    fn below(&mut self, bound: u32) -> u32 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) % u64::from(bound)) as u32
    }
}

fn history(rng: &mut Rng, noise: u32) -> Vec<RegisterOp> {
    let mut state = 0;
    let values = 2 + rng.below(3);
    let mut next = |at: u32| {
        let value = rng.below(values);
        let observed = if rng.below(100) < noise { value } else { state };
        let (from, to) = match rng.below(8) {
            0 | 1 => (observed, NONE),
            2 => ((observed + 1) % values, OTHER),
            3..=5 => (NONE, value),
            _ => (observed, value),
        };
        state = if to >= OTHER { state } else { to };
        let moment = 4 * at + 20;
        let inv = moment - rng.below(12);
        let info = to < OTHER && rng.below(6) == 0;
        let ret = if info { NEVER } else { moment + rng.below(12) };
        RegisterOp { inv, ret, from, to }
    };
    (0..9).map(&mut next).collect()
}

fn explained(kept: &Witness) -> bool {
    let ops: Vec<RegisterOp> = kept.iter().map(|(op, _)| *op).collect();
    some_order_explains(&ops, 0, 0)
}

#[test]
fn reductions_preserve_linearizability() {
    let mut rng = Rng(7);
    let mut shrunk = 0;
    for _ in 0..4_000 {
        let ops = history(&mut rng, 10);
        let kept: Witness = ops.into_iter().zip(0..).collect();
        if !explained(&kept) {
            continue;
        }
        for at in 0..kept.len() {
            let run: Vec<usize> = (at..kept.len().min(at + 1 + rng.below(3) as usize)).collect();
            let rest = without(&kept, &run);
            shrunk += usize::from(rest.len() + run.len() == kept.len());
            assert!(explained(&rest), "{run:?} {kept:?}");
            let write = kept[at].0;
            if !write.is_read() && !write.is_info() {
                assert!(explained(&from_write(&kept, &write)), "{at} {kept:?}");
            }
        }
    }
    assert!(shrunk > 1_000, "{shrunk}");
}

#[test]
fn every_violation_has_a_verified_witness() {
    let mut rng = Rng(8);
    let mut sizes = [0; 10];
    for _ in 0..4_000 {
        let ops = history(&mut rng, 25);
        let mut meter = Meter::new(1 << 40, 1 << 40);
        if let CheckResult::Violation(found) =
            check(&ops, 0, &mut meter, &mut Meter::new(1 << 40, 1 << 40))
        {
            assert_eq!(
                found.verification,
                Verification::Confirmed,
                "{found:?} {ops:?}"
            );
            assert!(found.order.is_some(), "{found:?}");
            sizes[found.witness.len()] += 1;
        }
    }
    assert!(sizes[1..5].iter().sum::<u32>() > 500, "{sizes:?}");
}

#[test]
fn verification_tells_an_exhausted_budget_from_a_refuted_witness() {
    // Concurrent writes of 1 to `count`, which are too many for brute force, and then a read.
    let verify = |count: u32, value_read: u32| {
        let writes = (1..=count).map(|to| RegisterOp {
            inv: to,
            ret: count + to,
            from: NONE,
            to,
        });
        let read = RegisterOp {
            inv: 3 * count,
            ret: 4 * count,
            from: value_read,
            to: NONE,
        };
        let kept = writes.chain([read]).zip(0..).collect();
        Shrinker {
            initial: 0,
            kept,
            budget: 0,
            bytes: 1 << 30,
            steps: 0,
        }
        .verify()
    };
    assert_eq!(verify(10, 0), Verification::Confirmed);
    assert_eq!(verify(10, 5), Verification::Refuted);
    assert_eq!(verify(2_000, 0), Verification::OutOfBudget);
}
