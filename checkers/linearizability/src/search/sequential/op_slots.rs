//! Sorts the events and assigns a slot to each pending op. Indeterminate ops never free their
//! slots.

use super::super::register::NEVER;
use super::Span;

/// The events of a history and the slot of each op.
#[derive(Debug)]
pub(super) struct OpSlots {
    /// The op of each event, and whether the event is its completion.
    pub events: Vec<(u32, bool)>,
    pub slot: Vec<u32>,
    pub slots: u32,
}

impl OpSlots {
    pub fn new(spans: &[Span]) -> Self {
        let mut keyed: Vec<(u32, bool, u32)> = Vec::with_capacity(spans.len() * 2);
        for (at, span) in (0..).zip(spans) {
            keyed.push((span.inv, false, at));
            if span.ret != NEVER {
                keyed.push((span.ret, true, at));
            }
        }
        keyed.sort_unstable();
        let events: Vec<(u32, bool)> = keyed.iter().map(|&(_, ends, op)| (op, ends)).collect();
        let mut op_slots = Self {
            events,
            slot: vec![0; spans.len()],
            slots: 0,
        };
        let mut free = Vec::new();
        for &(op, ends) in &op_slots.events {
            if ends {
                free.push(op_slots.slot[op as usize]);
                continue;
            }
            op_slots.slot[op as usize] = free.pop().unwrap_or_else(|| {
                op_slots.slots += 1;
                op_slots.slots - 1
            });
        }
        op_slots
    }
}
