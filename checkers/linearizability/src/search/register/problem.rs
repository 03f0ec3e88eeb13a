//! The input to the register search. Values are interned, and each op is a transition between two
//! values.

/// No value: the `from` of a blind write or the `to` of a read.
pub const NONE: u32 = u32::MAX;

/// The `to` of a failed compare-and-set, which observed some value other than `from`.
pub const OTHER: u32 = u32::MAX - 1;

/// `ret` of an op that may take effect at any time, or never.
pub const NEVER: u32 = u32::MAX;

/// One op of a register. It precedes another iff its `ret` is smaller than the other's `inv`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RegisterOp {
    /// The position of the invocation.
    pub inv: u32,
    /// The position of the completion, or [`NEVER`].
    pub ret: u32,
    /// Value that the register must hold, or [`NONE`] for a blind write.
    pub from: u32,
    /// The value written: [`NONE`] for a read, [`OTHER`] for a failed compare-and-set.
    pub to: u32,
}

impl RegisterOp {
    /// Returns whether the op is indeterminate.
    pub fn is_info(&self) -> bool {
        self.ret == NEVER
    }

    /// Returns whether the op leaves the value unchanged.
    pub fn is_read(&self) -> bool {
        self.to == NONE || self.to == self.from || self.to == OTHER
    }

    /// Returns whether the op observed some value other than `from`.
    pub fn is_failed_cas(&self) -> bool {
        self.to == OTHER
    }

    /// Returns whether the op is legal when the register's value is `state`.
    #[inline]
    pub fn fits(&self, state: u32) -> bool {
        self.is_blind() || (self.from == state) != self.is_failed_cas()
    }

    /// Returns whether the op is an unconditional write.
    pub fn is_blind(&self) -> bool {
        self.from == NONE
    }
}

/// An op index, with a low bit that distinguishes completion from invocation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Event(u32);

impl Event {
    pub fn invoke(op: usize) -> Self {
        Self((op as u32) << 1)
    }

    pub fn ret(op: usize) -> Self {
        Self((op as u32) << 1 | 1)
    }

    #[inline]
    pub fn op(self) -> usize {
        (self.0 >> 1) as usize
    }

    #[inline]
    pub fn is_return(self) -> bool {
        self.0 & 1 == 1
    }
}

/// Indeterminate ops with equal arguments, which are interchangeable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct InfoClass {
    pub from: u32,
    pub to: u32,
    /// In invocation order.
    pub ops: Vec<u32>,
}

/// The preprocessed history that both searches use.
#[derive(Debug)]
pub(super) struct Problem<'o> {
    pub ops: &'o [RegisterOp],
    pub initial: u32,
    /// An exclusive upper bound on all values.
    pub values: usize,
    pub events: Vec<Event>,
    /// The slot of each completed op or the class of each indeterminate op; [`NONE`] if it is
    /// irrelevant.
    pub slot_or_class: Vec<u32>,
    pub slots: u32,
    pub classes: Vec<InfoClass>,
    /// Classes of info read-modify-writes by the value that they need.
    pub classes_from: Vec<Vec<u32>>,
    /// Classes of info writes.
    pub blind_classes: Vec<u32>,
}

impl<'o> Problem<'o> {
    /// Orders the events and gives each op its slot or class.
    pub fn new(ops: &'o [RegisterOp], initial: u32) -> Self {
        let highest = |value: u32| {
            if value >= OTHER {
                0
            } else {
                value as usize + 1
            }
        };
        let values = ops
            .iter()
            .map(|op| highest(op.from).max(highest(op.to)))
            .fold(highest(initial), usize::max);
        let mut problem = Self {
            ops,
            initial,
            values,
            events: events_in_order(ops),
            slot_or_class: vec![NONE; ops.len()],
            slots: 0,
            classes: Vec::new(),
            classes_from: Vec::new(),
            blind_classes: Vec::new(),
        };
        if ops.iter().any(RegisterOp::is_info) {
            problem.classify();
        }
        problem.assign_slots();
        problem
    }

    /// Groups indeterminate ops into classes, dropping those whose value is never observed.
    fn classify(&mut self) {
        let kept = useful_infos(self.ops, self.values);
        self.classes_from = vec![Vec::new(); self.values];
        let mut order: Vec<u32> = (0..self.ops.len() as u32).collect();
        order.retain(|&at| kept[at as usize]);
        order.sort_unstable_by_key(|&at| {
            let op = &self.ops[at as usize];
            (op.from, op.to, op.inv, at)
        });
        for at in order {
            let op = &self.ops[at as usize];
            let last = self.classes.last_mut();
            match last.filter(|class| (class.from, class.to) == (op.from, op.to)) {
                Some(class) => class.ops.push(at),
                None => self.open_class(op.from, op.to, at),
            }
            self.slot_or_class[at as usize] = self.classes.len() as u32 - 1;
        }
        let slot_or_class = &self.slot_or_class;
        let ops = self.ops;
        self.events.retain(|event| {
            let at = event.op();
            !ops[at].is_info() || slot_or_class[at] != NONE
        });
    }

    fn open_class(&mut self, from: u32, to: u32, first: u32) {
        let class = self.classes.len() as u32;
        match from {
            NONE => self.blind_classes.push(class),
            _ => self.classes_from[from as usize].push(class),
        }
        let ops = vec![first];
        self.classes.push(InfoClass { from, to, ops });
    }

    /// Assigns a slot to each op that completes, reusing freed slots.
    fn assign_slots(&mut self) {
        let mut free: Vec<u32> = Vec::new();
        for event in &self.events {
            let at = event.op();
            if self.ops[at].is_info() {
                continue;
            }
            if event.is_return() {
                free.push(self.slot_or_class[at]);
                continue;
            }
            self.slot_or_class[at] = free.pop().unwrap_or_else(|| {
                self.slots += 1;
                self.slots - 1
            });
        }
    }
}

/// Sorts the events. On a tie invocations come first, because the ops count as concurrent.
fn events_in_order(ops: &[RegisterOp]) -> Vec<Event> {
    if let Some(events) = bucket_sort(ops) {
        return events;
    }
    let mut keyed: Vec<(u64, u32)> = Vec::with_capacity(ops.len() * 2);
    for (at, op) in ops.iter().enumerate() {
        keyed.push((u64::from(op.inv) << 1, Event::invoke(at).0));
        if !op.is_info() {
            keyed.push((u64::from(op.ret) << 1 | 1, Event::ret(at).0));
        }
    }
    keyed.sort_unstable();
    keyed.into_iter().map(|(_, event)| Event(event)).collect()
}

/// Orders the events in linear time. Returns `None` unless their positions are dense and distinct.
fn bucket_sort(ops: &[RegisterOp]) -> Option<Vec<Event>> {
    const NOTHING: u32 = u32::MAX;
    let capacity = ops.len() * 4 + 16;
    let mut slots = vec![NOTHING; capacity];
    for (at, op) in ops.iter().enumerate() {
        let begin = slots.get_mut(op.inv as usize)?;
        if std::mem::replace(begin, Event::invoke(at).0) != NOTHING {
            return None;
        }
        if !op.is_info() {
            let end = slots.get_mut(op.ret as usize)?;
            if std::mem::replace(end, Event::ret(at).0) != NOTHING {
                return None;
            }
        }
    }
    let mut events = Vec::with_capacity(ops.len() * 2);
    events.extend(
        slots
            .into_iter()
            .filter(|event| *event != NOTHING)
            .map(Event),
    );
    Some(events)
}

/// Marks the indeterminate ops that a completed op may depend on, directly or transitively.
fn useful_infos(ops: &[RegisterOp], values: usize) -> Vec<bool> {
    let mut needed = vec![false; values];
    let ended = ops.iter().filter(|op| !op.is_info() && !op.is_blind());
    for op in ended.clone().filter(|op| !op.is_failed_cas()) {
        needed[op.from as usize] = true;
    }
    // A failed cas may have observed any value but one, so two different ones cover all values.
    let mut not_seen = ended.filter(|op| op.is_failed_cas()).map(|op| op.from);
    if let Some(first) = not_seen.next() {
        let all = not_seen.any(|other| other != first);
        for (value, needed) in (0..).zip(&mut needed) {
            *needed |= all || value != first;
        }
    }
    let mut kept = vec![false; ops.len()];
    loop {
        let mut grew = false;
        for (at, op) in ops.iter().enumerate() {
            if !op.is_info() || op.is_read() || kept[at] || !needed[op.to as usize] {
                continue;
            }
            kept[at] = true;
            if !op.is_blind() && !needed[op.from as usize] {
                needed[op.from as usize] = true;
                grew = true;
            }
        }
        if !grew {
            return kept;
        }
    }
}
