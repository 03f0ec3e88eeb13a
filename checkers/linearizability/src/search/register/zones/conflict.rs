//! The ways in which a history with unique values can violate linearizability.

/// A set of ops that rules out every linearization.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Conflict {
    /// `read` saw a value that no op wrote.
    Unwritten {
        /// The observer.
        read: u32,
    },
    /// Two read-modify-writes replaced the same value.
    TwoSuccessors {
        /// The first op.
        first: u32,
        /// The second op.
        second: u32,
    },
    /// Read-modify-writes depend on each other in a cycle.
    Cycle {
        /// The ops. Each reads the value that the next one writes.
        ops: Vec<u32>,
    },
    /// The values order `early` before `late`, but `late` completed before `early` was invoked.
    Order {
        /// First by value.
        early: u32,
        /// First in time.
        late: u32,
    },
    /// Two blocks that each must precede the other.
    Zones {
        /// One block.
        first: Zone,
        /// The other block.
        other: Zone,
    },
    /// The initial value was observed after it had been overwritten.
    InitialReturned {
        /// The op that observed the initial value or a value derived from it.
        read: u32,
        /// An op in another block that completed earlier.
        before: u32,
    },
}

/// The two ops that bound the zone of a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Zone {
    /// The first op of the block to complete.
    pub first_to_end: u32,
    /// The last op of the block to be invoked.
    pub last_to_begin: u32,
}

impl Zone {
    fn reindexed(self, map_index: impl Fn(u32) -> u32) -> Self {
        Self {
            first_to_end: map_index(self.first_to_end),
            last_to_begin: map_index(self.last_to_begin),
        }
    }
}

impl Conflict {
    /// Returns the ops involved.
    pub fn ops(&self) -> Vec<u32> {
        match self {
            Conflict::Unwritten { read } => vec![*read],
            Conflict::TwoSuccessors { first, second } => vec![*first, *second],
            Conflict::Cycle { ops } => ops.clone(),
            Conflict::Order { early, late } => vec![*early, *late],
            Conflict::Zones { first, other } => vec![
                first.first_to_end,
                first.last_to_begin,
                other.first_to_end,
                other.last_to_begin,
            ],
            Conflict::InitialReturned { read, before } => vec![*read, *before],
        }
    }

    /// Returns a copy with every op index mapped through `map_index`.
    pub(in super::super) fn reindexed(&self, map_index: impl Fn(u32) -> u32) -> Self {
        match self {
            Conflict::Unwritten { read } => Conflict::Unwritten {
                read: map_index(*read),
            },
            Conflict::TwoSuccessors { first, second } => Conflict::TwoSuccessors {
                first: map_index(*first),
                second: map_index(*second),
            },
            Conflict::Cycle { ops } => Conflict::Cycle {
                ops: ops.iter().map(|&op| map_index(op)).collect(),
            },
            Conflict::Order { early, late } => Conflict::Order {
                early: map_index(*early),
                late: map_index(*late),
            },
            Conflict::Zones { first, other } => Conflict::Zones {
                first: first.reindexed(&map_index),
                other: other.reindexed(&map_index),
            },
            Conflict::InitialReturned { read, before } => Conflict::InitialReturned {
                read: map_index(*read),
                before: map_index(*before),
            },
        }
    }
}
