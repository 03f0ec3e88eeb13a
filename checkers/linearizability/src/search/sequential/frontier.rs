//! Breadth-first search with just-in-time linearization (Lowe, 2017).

use std::collections::BTreeSet;

use super::super::register::{Mask, NEVER};
use super::op_slots::OpSlots;
use super::states::{ILLEGAL, States};
use super::{SearchResult, Sequential, Span};

/// An object state and the pending ops that have been linearized.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Config<const W: usize> {
    state: u32,
    done: [u64; W],
}

/// The reachable configurations that no other configuration dominates.
pub(super) struct Frontier<'s, const W: usize> {
    op_slots: &'s OpSlots,
    spans: &'s [Span],
    next: usize,
    /// Pending ops, in invocation order.
    open: Vec<u32>,
    infos: Mask<W>,
    configs: Vec<Config<W>>,
    queue: Vec<Config<W>>,
    visited: BTreeSet<Config<W>>,
    passed: Vec<Config<W>>,
    is_mid_event: bool,
    pub steps: u64,
}

impl<'s, const W: usize> Frontier<'s, W> {
    pub fn new<M: Sequential>(
        op_slots: &'s OpSlots,
        spans: &'s [Span],
        states: &States<'_, M>,
    ) -> Self {
        let done = [0; W];
        let initial = states.initial.iter();
        Self {
            op_slots,
            spans,
            next: 0,
            open: Vec::new(),
            infos: Mask::EMPTY,
            configs: initial.map(|&state| Config { state, done }).collect(),
            queue: Vec::new(),
            visited: BTreeSet::new(),
            passed: Vec::new(),
            is_mid_event: false,
            steps: 0,
        }
    }

    /// Runs the search. Returns `None` if the total step count reaches `limit` first.
    pub fn run<M: Sequential>(
        &mut self,
        states: &mut States<'_, M>,
        limit: u64,
    ) -> Option<SearchResult> {
        while let Some(&(op, ends)) = self.op_slots.events.get(self.next) {
            if !ends {
                self.open.push(op);
                if self.spans[op as usize].ret == NEVER {
                    self.infos = self.infos.or(Mask::single(self.op_slots.slot[op as usize]));
                }
                self.next += 1;
                continue;
            }
            if !self.is_mid_event {
                self.is_mid_event = true;
                self.visited = self.configs.iter().copied().collect();
                self.queue = std::mem::take(&mut self.configs);
            }
            while let Some(config) = self.queue.pop() {
                self.expand(states, config, op);
                if self.steps >= limit {
                    return None;
                }
            }
            self.leave(op);
            if self.configs.is_empty() {
                return Some(SearchResult::Violation { op });
            }
            self.next += 1;
        }
        Some(SearchResult::Linearizable(None))
    }

    fn expand<M: Sequential>(
        &mut self,
        states: &mut States<'_, M>,
        mut config: Config<W>,
        target: u32,
    ) {
        let done = |config: &Config<W>, slot: u32| Mask(config.done).has(slot);
        self.steps += 1;
        // Linearize read-only ops as soon as they are legal.
        for &op in &self.open {
            let slot = self.op_slots.slot[op as usize];
            if !done(&config, slot)
                && states.model.is_read_only(op as usize)
                && states.step(config.state, op) != ILLEGAL
            {
                config.done = Mask(config.done).or(Mask::single(slot)).0;
            }
        }
        if done(&config, self.op_slots.slot[target as usize]) {
            self.passed.push(config);
            return;
        }
        for (at, &op) in self.open.iter().enumerate() {
            let slot = self.op_slots.slot[op as usize];
            if done(&config, slot) || states.model.is_read_only(op as usize) {
                continue;
            }
            let is_info = self.spans[op as usize].ret == NEVER;
            let earlier = self.open[..at].iter();
            let has_twin = is_info
                && earlier
                    .filter(|&&twin| self.spans[twin as usize].ret == NEVER)
                    .any(|&twin| {
                        let unused = !done(&config, self.op_slots.slot[twin as usize]);
                        unused && states.model.are_equivalent(twin as usize, op as usize)
                    });
            if has_twin {
                continue;
            }
            self.steps += 1;
            let state = states.step(config.state, op);
            if state == ILLEGAL || (is_info && state == config.state) {
                continue;
            }
            let done = Mask(config.done).or(Mask::single(slot)).0;
            let next = Config { state, done };
            if self.visited.insert(next) {
                self.queue.push(next);
            }
        }
    }

    /// Frees the slot of a completed op, and drops configurations that used more indeterminate ops
    /// than necessary.
    fn leave(&mut self, op: u32) {
        let bit = Mask::single(self.op_slots.slot[op as usize]);
        self.open.retain(|&other| other != op);
        self.is_mid_event = false;
        for config in &mut self.passed {
            config.done = Mask(config.done).without(bit).0;
        }
        let infos = self.infos;
        let key = |config: &Config<W>| {
            let used = Mask(config.done).and(infos);
            let certain = Mask(config.done).without(infos).0;
            (config.state, certain, used.len(), used.0)
        };
        self.passed.sort_unstable_by_key(key);
        self.passed.dedup();
        for config in self.passed.drain(..) {
            let (state, certain, _, used) = key(&config);
            let mut group = self.configs.iter().rev().take_while(|other| {
                let (other_state, other_certain, ..) = key(other);
                (other_state, other_certain) == (state, certain)
            });
            let dominated = group.any(|other| {
                let (.., other_used) = key(other);
                Mask(other_used).without(Mask(used)).is_empty()
            });
            if !dominated {
                self.configs.push(config);
            }
        }
    }

    /// Returns the approximate memory in use, in bytes.
    pub fn bytes(&self) -> u64 {
        let configs = self.configs.len() + self.queue.len() + self.passed.len();
        ((configs + 2 * self.visited.len()) * size_of::<Config<W>>()) as u64
    }
}
