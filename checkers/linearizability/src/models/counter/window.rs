//! The events of a counter's history, and the ops that are pending at each event.

use std::collections::BTreeMap;

use super::parse::Counter;
use super::subsets::PendingAdds;
use crate::search::register::NEVER;

/// The maximum number of concurrent ops. Each uses one bit of a `u64`.
pub(super) const SLOTS: u32 = 64;

/// An invocation or a completion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Event {
    Add {
        at: u32,
        ends: bool,
    },
    Read {
        at: u32,
        ends: bool,
    },
    /// The invocation of an indeterminate add.
    Indeterminate {
        class: u32,
    },
}

/// The events in a prefix of the history.
#[derive(Debug)]
pub(super) struct Events {
    pub all: Vec<(u32, Event)>,
    /// The slot that each add and each read occupies while it is pending.
    pub add_slot: Vec<u32>,
    pub read_slot: Vec<u32>,
    pub slots: u32,
    /// The amount of each class of indeterminate adds.
    pub classes: Vec<i128>,
}

impl Events {
    /// Returns the event with this index in `all`.
    pub fn at(&self, index: usize) -> Event {
        let (_, event) = self.all[index];
        event
    }

    /// Collects the events up to `until`. Pending adds become indeterminate and pending reads are
    /// dropped.
    pub fn new(counter: &Counter, until: u32) -> Self {
        let mut all = Vec::new();
        let mut classes: BTreeMap<i64, u32> = BTreeMap::new();
        let adds = (0..).zip(&counter.adds);
        for (at, add) in adds.filter(|(_, add)| add.amount != 0 && add.inv <= until) {
            if add.ret == NEVER || add.ret > until {
                let next = classes.len() as u32;
                let class = *classes.entry(add.amount).or_insert(next);
                all.push((add.inv, Event::Indeterminate { class }));
                continue;
            }
            all.push((add.inv, Event::Add { at, ends: false }));
            all.push((add.ret, Event::Add { at, ends: true }));
        }
        let reads = (0..).zip(&counter.reads);
        for (at, read) in reads.filter(|(_, read)| read.ret <= until) {
            all.push((read.inv, Event::Read { at, ends: false }));
            all.push((read.ret, Event::Read { at, ends: true }));
        }
        all.sort_unstable_by_key(|(moment, _)| *moment);
        let mut by_class = vec![0; classes.len()];
        for (amount, class) in classes {
            by_class[class as usize] = i128::from(amount);
        }
        let mut events = Self {
            all,
            add_slot: vec![0; counter.adds.len()],
            read_slot: vec![0; counter.reads.len()],
            slots: 0,
            classes: by_class,
        };
        events.assign_slots();
        events
    }

    /// Assigns a slot to each op, reusing the slots of completed ops.
    fn assign_slots(&mut self) {
        let mut free = Vec::new();
        for (_, event) in &self.all {
            let (slot, ends) = match *event {
                Event::Add { at, ends } => (&mut self.add_slot[at as usize], ends),
                Event::Read { at, ends } => (&mut self.read_slot[at as usize], ends),
                Event::Indeterminate { .. } => continue,
            };
            if ends {
                free.push(*slot);
                continue;
            }
            *slot = free.pop().unwrap_or_else(|| {
                self.slots += 1;
                self.slots - 1
            });
        }
    }
}

/// The ops that are pending before an event. The window can move in both directions.
#[derive(Debug)]
pub(super) struct Window<'c> {
    counter: &'c Counter,
    pub events: &'c Events,
    pub next: usize,
    adds: Vec<u32>,
    pub reads: Vec<u32>,
    /// For each class, the amount and the number of adds invoked so far.
    pub classes: Vec<(i128, u32)>,
}

impl<'c> Window<'c> {
    pub fn new(counter: &'c Counter, events: &'c Events) -> Self {
        Self {
            counter,
            events,
            next: 0,
            adds: Vec::new(),
            reads: Vec::new(),
            classes: events.classes.iter().map(|amount| (*amount, 0)).collect(),
        }
    }

    /// Moves to just before event `to`.
    pub fn seek(&mut self, to: usize) {
        while self.next > to {
            self.next -= 1;
            self.pass(true);
        }
        while self.next < to {
            self.pass(false);
            self.next += 1;
        }
    }

    fn pass(&mut self, back: bool) {
        let (list, at, ends) = match self.events.at(self.next) {
            Event::Add { at, ends } => (&mut self.adds, at, ends),
            Event::Read { at, ends } => (&mut self.reads, at, ends),
            Event::Indeterminate { class } => {
                let (_, started) = &mut self.classes[class as usize];
                *started = if back { *started - 1 } else { *started + 1 };
                return;
            }
        };
        if ends == back {
            list.push(at)
        } else {
            list.retain(|other| *other != at)
        }
    }

    /// Returns the pending adds that are not in `taken`, grouped by amount in completion order.
    pub fn open(&self, taken: u64) -> Vec<PendingAdds> {
        let slot = |at: u32| self.events.add_slot[at as usize];
        let left = self.adds.iter().filter(|&&at| taken >> slot(at) & 1 == 0);
        let mut left: Vec<(u32, u32)> = left
            .map(|&at| (self.counter.adds[at as usize].ret, at))
            .collect();
        left.sort_unstable();
        let mut open: Vec<PendingAdds> = Vec::new();
        for (_, at) in left {
            let amount = i128::from(self.counter.adds[at as usize].amount);
            match open.iter_mut().find(|open| open.amount == amount) {
                Some(open) => open.slots.push(slot(at)),
                None => open.push(PendingAdds {
                    amount,
                    slots: vec![slot(at)],
                }),
            }
        }
        open
    }
}
