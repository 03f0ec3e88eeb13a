//! Tests the general search, using a register as the object.

use plimsoll_checkers::search::register::{Meter, NONE, OTHER, RegisterOp};
use plimsoll_checkers::search::sequential::{
    SearchResult, Sequential, Span, search, search_depth_first,
};

use super::cases;
use super::oracle::{explains, first_violation};
use super::register::random;
use crate::rng::Rng;

struct Register(Vec<RegisterOp>);

impl Sequential for Register {
    type State = u32;

    fn initial(&self) -> Vec<u32> {
        vec![0]
    }

    fn step(&self, state: &u32, op: usize) -> Option<u32> {
        let op = &self.0[op];
        let legal = op.from == NONE || (op.from == *state) != (op.to == OTHER);
        legal.then_some(if op.to >= OTHER { *state } else { op.to })
    }

    fn is_read_only(&self, op: usize) -> bool {
        self.0[op].to >= OTHER
    }

    fn are_equivalent(&self, first: usize, other: usize) -> bool {
        let transition = |at: usize| (self.0[at].from, self.0[at].to);
        transition(first) == transition(other)
    }
}

#[test]
fn general_search_matches_the_oracle() {
    let mut rng = Rng::new(6);
    let mut counts = [0_u64; 2];
    for _ in 0..cases(5_000) {
        let register = Register(random(&mut rng));
        let span = |op: &RegisterOp| Span {
            inv: op.inv,
            ret: op.ret,
        };
        let spans: Vec<Span> = register.0.iter().map(span).collect();
        let expected = first_violation(&register.0, 0);
        for walk in [search, search_depth_first] {
            match walk(&register, &spans, &mut Meter::new(1 << 40, 1 << 40)) {
                SearchResult::OutOfBudget => panic!("out of budget"),
                SearchResult::Violation { op } => {
                    assert_eq!(Some(spans[op as usize].ret), expected, "{:?}", register.0);
                }
                SearchResult::Linearizable(order) => {
                    assert_eq!(expected, None, "{:?}", register.0);
                    if let Some(order) = order {
                        explains(&register.0, 0, &order).unwrap();
                    }
                }
            }
        }
        counts[usize::from(expected.is_none())] += 1;
    }
    assert!(
        counts
            .iter()
            .all(|count| count * 10 > counts[0] + counts[1]),
        "{counts:?}"
    );
}
