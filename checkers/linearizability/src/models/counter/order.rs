//! Depth-first search for a linearization of a counter.
//!
//! Adds commute, so an add needs to take effect only when it completes or just before a read that
//! requires it. When a read completes, some subset of the pending adds must make up its value. The
//! search backtracks over all choices and memoizes failed states. It is exact, and takes linear
//! time if every first choice is right.

use std::collections::BTreeSet;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::Anomaly;

use super::CounterViolation;
use super::parse::Counter;
use super::subsets::{Subset, SubsetSearch};
use super::window::{Event, Events, SLOTS, Window};
use crate::search::Verification;
use crate::search::register::{Meter, NEVER, UNUSED, Usages};
use crate::search::sequential::{Sequential, Span, search};

/// The result of the search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SearchOutcome {
    /// A linearization exists.
    Linearizable,
    /// The prefix that ends at position `end` has no linearization.
    None { end: u32 },
    /// The budget ran out.
    OutOfBudget,
}

/// The step limit for verifying a witness.
const VERIFICATION_STEPS: u64 = 20_000_000;

/// Checks the history up to position `until`, and locates the earliest violation.
pub(super) fn find(counter: &Counter, until: u32, steps: &mut u64, bytes: u64) -> SearchOutcome {
    let end = match walk(counter, until, steps, bytes) {
        SearchOutcome::None { end } => end,
        other => return other,
    };
    // The search can reject a read before it completes, so bisect for the shortest invalid prefix.
    let ends = counter.adds.iter().map(|add| add.ret);
    let ends = ends.chain(counter.reads.iter().map(|read| read.ret));
    let mut ends: Vec<u32> = ends.filter(|other| *other <= end).collect();
    ends.sort_unstable();
    let fits = |&end: &u32| !matches!(walk(counter, end, steps, bytes), SearchOutcome::None { .. });
    let first = ends.partition_point(fits);
    SearchOutcome::None {
        end: ends.get(first).copied().unwrap_or(end),
    }
}

/// Returns a small set of reads up to `end` that has no linearization.
///
/// # Errors
/// The reason for an unknown verdict, if a second search does not confirm the violation.
pub(super) fn witness(
    counter: &Counter,
    end: u32,
    steps: &mut u64,
    bytes: u64,
) -> Result<CounterViolation, Reason> {
    let reads = counter.reads.iter().filter(|read| read.ret <= end);
    let mut kept = Counter {
        initial: counter.initial,
        adds: counter.adds.clone(),
        reads: reads.copied().collect(),
    };
    let mut size = kept.reads.len().next_power_of_two();
    while size > 0 {
        let mut at = 0;
        while at < kept.reads.len() {
            let run = at..kept.reads.len().min(at + size);
            let rest: Vec<_> = kept.reads.splice(run, []).collect();
            // Removing reads cannot turn a valid history into an invalid one.
            if !matches!(walk(&kept, end, steps, bytes), SearchOutcome::None { .. }) {
                kept.reads.splice(at..at, rest);
                at += size;
            }
        }
        size /= 2;
    }
    let values: Vec<String> = kept
        .reads
        .iter()
        .map(|read| read.value.to_string())
        .collect();
    let ops = kept.reads.iter().map(|read| read.ret);
    if let Some(reason) = verify(&kept, end).unknown_reason() {
        return Err(reason);
    }
    Ok(CounterViolation {
        kind: Anomaly::NotLinearizable,
        ops: ops.collect(),
        at: end,
        message: format!(
            "No linearization of the adds explains why {} returned {}.",
            if values.len() == 1 {
                "a read"
            } else {
                "these reads"
            },
            values.join(", ")
        ),
    })
}

/// Cross-checks a witness with the general search.
fn verify(counter: &Counter, until: u32) -> Verification {
    let sums = CounterSpec::new(counter, until);
    let mut meter = Meter::new(VERIFICATION_STEPS, 1 << 28);
    search(&sums, &sums.spans, &mut meter).verification()
}

/// The amount that an op added, or the sum that it read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Action {
    Add(i128),
    Read(i128),
}

struct CounterSpec {
    spans: Vec<Span>,
    /// The action of the op with each span.
    actions: Vec<Action>,
    initial: i128,
}

impl CounterSpec {
    fn new(counter: &Counter, until: u32) -> Self {
        let adds = counter.adds.iter().filter(|add| add.inv <= until);
        let adds = adds.map(|add| {
            let ret = if add.ret <= until { add.ret } else { NEVER };
            (Span { inv: add.inv, ret }, Action::Add(add.amount.into()))
        });
        let reads = counter.reads.iter().filter(|read| read.ret <= until);
        let reads = reads.map(|read| {
            let (inv, ret) = (read.inv, read.ret);
            (Span { inv, ret }, Action::Read(read.value.into()))
        });
        let (spans, actions) = adds.chain(reads).unzip();
        Self {
            spans,
            actions,
            initial: counter.initial.into(),
        }
    }
}

impl Sequential for CounterSpec {
    type State = i128;

    fn initial(&self) -> Vec<i128> {
        vec![self.initial]
    }

    fn step(&self, state: &i128, op: usize) -> Option<i128> {
        match self.actions[op] {
            Action::Add(amount) => Some(state + amount),
            Action::Read(sum) => (sum == *state).then_some(*state),
        }
    }

    fn is_read_only(&self, op: usize) -> bool {
        matches!(self.actions[op], Action::Read(_))
    }

    fn are_equivalent(&self, first: usize, other: usize) -> bool {
        self.actions[first] == self.actions[other]
    }
}

/// A search state, just before `event`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Node {
    event: u32,
    sum: i128,
    /// The slots of pending ops that have been linearized.
    done: u64,
    /// The indeterminate adds that took effect, as an index into [`Usages`].
    used: u32,
}

impl Node {
    fn take(self, taken: Subset, sum: i128) -> Self {
        Self {
            sum,
            done: self.done | taken.slots,
            used: taken.used,
            ..self
        }
    }
}

struct Search<'c> {
    counter: &'c Counter,
    window: Window<'c>,
    usages: Usages,
    /// Whether any add is negative, and whether any is positive.
    has_decrements: bool,
    has_increments: bool,
    failed: BTreeSet<Node>,
    /// States to expand, each with a flag that is set once its first choice was tried.
    stack: Vec<(Node, bool)>,
    steps_left: u64,
}

/// Runs one search. The position of a violation is an upper bound, which [`find`] refines.
fn walk(counter: &Counter, until: u32, steps: &mut u64, bytes: u64) -> SearchOutcome {
    let events = Events::new(counter, until);
    if events.slots > SLOTS {
        return SearchOutcome::OutOfBudget;
    }
    let first = Node {
        event: 0,
        sum: counter.initial.into(),
        done: 0,
        used: UNUSED,
    };
    let mut search = Search {
        counter,
        window: Window::new(counter, &events),
        usages: Usages::new(events.classes.len()),
        has_decrements: counter.adds.iter().any(|add| add.amount < 0),
        has_increments: counter.adds.iter().any(|add| add.amount > 0),
        failed: BTreeSet::new(),
        stack: vec![(first, false)],
        steps_left: *steps,
    };
    let response = search.run(bytes);
    *steps = search.steps_left;
    response
}

impl Search<'_> {
    fn run(&mut self, bytes: u64) -> SearchOutcome {
        let mut furthest = 0;
        while let Some((node, was_tried)) = self.stack.pop() {
            if self.steps_left == 0 || self.bytes() > bytes {
                return SearchOutcome::OutOfBudget;
            }
            self.steps_left -= 1;
            if was_tried {
                self.failed.insert(node);
                self.push_all(node);
                continue;
            }
            let Some(node) = self.advance(node) else {
                return SearchOutcome::Linearizable;
            };
            furthest = furthest.max(node.event);
            if self.failed.contains(&node) {
                continue;
            }
            self.stack.push((node, true));
            let first = self.first_choice(node);
            self.stack.extend(first.map(|next| (next, false)));
        }
        if self.steps_left == 0 {
            // Some choices were not explored.
            return SearchOutcome::OutOfBudget;
        }
        // A read that was rejected early completes at a later position.
        let left = &self.window.events.all[furthest as usize..];
        let end = left.iter().rev().find_map(|(moment, event)| {
            matches!(event, Event::Read { ends: true, .. }).then_some(*moment)
        });
        SearchOutcome::None {
            end: end.or(left.first().map(|(moment, _)| *moment)).unwrap_or(0),
        }
    }

    fn bytes(&self) -> u64 {
        let nodes = self.stack.capacity() + 2 * self.failed.len();
        (nodes * size_of::<(Node, bool)>()) as u64 + self.usages.bytes()
    }

    /// Skips the events that involve no choice. Returns `None` at the end of the history.
    fn advance(&mut self, mut node: Node) -> Option<Node> {
        let events = self.window.events;
        loop {
            let (_, event) = events.all.get(node.event as usize)?;
            match *event {
                Event::Add { at, ends: true } if !has(node.done, events.add_slot[at as usize]) => {
                    return Some(node);
                }
                Event::Read { at, ends: true }
                    if !has(node.done, events.read_slot[at as usize]) =>
                {
                    return Some(node);
                }
                Event::Add { at, ends: true } => node.done &= !bit(events.add_slot[at as usize]),
                Event::Read { at, ends: true } => node.done &= !bit(events.read_slot[at as usize]),
                Event::Read { at, ends: false } => {
                    if i128::from(self.counter.reads[at as usize].value) == node.sum {
                        node.done |= bit(events.read_slot[at as usize]);
                    }
                }
                Event::Add { ends: false, .. } | Event::Indeterminate { .. } => {}
            }
            node.event += 1;
        }
    }

    /// Linearizes the pending reads of the current sum. Returns `None` if a pending read has become
    /// impossible.
    fn settled(&self, mut node: Node) -> Option<Node> {
        for &at in &self.window.reads {
            let slot = self.window.events.read_slot[at as usize];
            let value = i128::from(self.counter.reads[at as usize].value);
            if has(node.done, slot) {
                continue;
            }
            if value == node.sum {
                node.done |= bit(slot);
            } else if (value < node.sum && !self.has_decrements)
                || (value > node.sum && !self.has_increments)
            {
                return None;
            }
        }
        Some(node)
    }

    /// Returns the most promising successor of `node`.
    fn first_choice(&mut self, node: Node) -> Option<Node> {
        self.window.seek(node.event as usize);
        match self.window.events.at(node.event as usize) {
            Event::Add { at, .. } => self.with_add(node, at),
            Event::Read { at, .. } => {
                let mut first = None;
                self.explain(node, at, &mut |next| {
                    first = Some(next);
                    false
                });
                first
            }
            Event::Indeterminate { .. } => None,
        }
    }

    /// Pushes every successor of `node`, the least promising first.
    fn push_all(&mut self, node: Node) {
        self.window.seek(node.event as usize);
        if let Event::Add { at, .. } = self.window.events.at(node.event as usize) {
            let next = self.with_add(node, at);
            self.stack.extend(next.map(|next| (next, false)));
        }
        let reads = self.window.reads.clone();
        let mut found = Vec::new();
        for at in reads {
            let is_open = !has(node.done, self.window.events.read_slot[at as usize]);
            if is_open {
                self.explain(node, at, &mut |next| {
                    found.push((next, false));
                    true
                });
            }
        }
        self.stack.extend(found.into_iter().rev());
    }

    fn with_add(&self, node: Node, at: u32) -> Option<Node> {
        let slots = bit(self.window.events.add_slot[at as usize]);
        let used = node.used;
        let sum = node.sum + i128::from(self.counter.adds[at as usize].amount);
        self.settled(node.take(Subset { slots, used }, sum))
    }

    /// Calls `found` for each subset of pending adds that explains the read at `at`.
    fn explain(&mut self, node: Node, at: u32, found: &mut dyn FnMut(Node) -> bool) {
        let sum = i128::from(self.counter.reads[at as usize].value);
        let open = self.window.open(node.done);
        let mut usages = std::mem::replace(&mut self.usages, Usages::new(0));
        let classes = &self.window.classes;
        let mut search = SubsetSearch::new(&open, classes, node.used, &mut usages, self.steps_left);
        let from = Subset {
            slots: 0,
            used: node.used,
        };
        search.each(
            sum - node.sum,
            from,
            &mut |taken| match self.settled(node.take(taken, sum)) {
                Some(next) => found(next),
                None => true,
            },
        );
        let steps = search.steps;
        self.usages = usages;
        self.steps_left = self.steps_left.saturating_sub(steps);
    }
}

fn bit(slot: u32) -> u64 {
    1 << slot
}

fn has(done: u64, slot: u32) -> bool {
    done >> slot & 1 == 1
}
