//! Checks operations against a model of your own: a stack.

use plimsoll_linearizability::search::register::Meter;
use plimsoll_linearizability::search::sequential::{Sequential, Span, search};

/// An operation with its result.
#[derive(Clone, Copy, PartialEq)]
enum Operation {
    Push(u32),
    Pop(u32),
}

/// The operations of one history. The search refers to them by index.
struct Stack(Vec<Operation>);

impl Sequential for Stack {
    type State = Vec<u32>;

    fn initial(&self) -> Vec<Self::State> {
        vec![Vec::new()]
    }

    fn step(&self, state: &Self::State, op: usize) -> Option<Self::State> {
        let mut next = state.clone();
        match self.0[op] {
            Operation::Push(value) => next.push(value),
            Operation::Pop(value) => {
                if next.pop() != Some(value) {
                    return None;
                }
            }
        }
        Some(next)
    }

    fn is_read_only(&self, _op: usize) -> bool {
        false
    }

    fn are_equivalent(&self, first: usize, other: usize) -> bool {
        self.0[first] == self.0[other]
    }
}

fn main() {
    let stack = Stack(vec![
        Operation::Push(1),
        Operation::Push(2),
        Operation::Pop(1),
    ]);
    let span = |inv, ret| Span { inv, ret };
    let histories = [
        ("concurrent pushes", [span(0, 2), span(1, 3), span(4, 5)]),
        ("sequential pushes", [span(0, 1), span(2, 3), span(4, 5)]),
    ];
    for (name, spans) in histories {
        let mut meter = Meter::new(1_000_000, 1 << 30);
        println!("{name}: {:?}", search(&stack, &spans, &mut meter));
    }
}
