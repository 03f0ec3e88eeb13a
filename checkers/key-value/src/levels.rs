//! Derives the strongest consistency level that the reads satisfied.

use std::collections::BTreeMap;

use plimsoll_checkers_core::verdict::{Level, Validity};
use serde::Serialize;

/// The results for one session guarantee, over all clients.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct GuaranteeCounts {
    /// Operations that could have violated it.
    pub tested: u64,
    /// Operations that violated it.
    pub broken: u64,
}

impl GuaranteeCounts {
    /// Returns whether the guarantee was tested and never violated.
    pub fn held(&self) -> bool {
        self.tested > 0 && self.broken == 0
    }
}

/// The consistency observed for one [`ReadLevel`](super::ReadLevel).
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ReadConsistency {
    /// The strongest level that held.
    pub level: Level,
    /// Reads that could have refuted it.
    pub refutable_reads: u64,
    /// Whether these reads and all writes are linearizable.
    pub linearizable: Validity,
    /// Whether these reads and all writes are sequentially consistent.
    pub sequential: Validity,
    /// The results for each session guarantee, by name.
    pub session_guarantees: BTreeMap<&'static str, GuaranteeCounts>,
}

/// Properties of the stored data that limit the consistency level.
#[derive(Debug, Clone, Copy)]
pub(super) struct DataState {
    /// Whether data was lost, duplicated or fabricated.
    pub is_corrupt: bool,
    /// Whether the replicas converged, if known.
    pub agreed: Option<bool>,
}

impl ReadConsistency {
    /// Returns a result in which every level is still unknown.
    pub fn new(refutable_reads: u64) -> Self {
        Self {
            level: Level::Unknown,
            refutable_reads,
            linearizable: Validity::Unknown,
            sequential: Validity::Unknown,
            session_guarantees: BTreeMap::new(),
        }
    }

    pub(super) fn update_level(&mut self, data_state: DataState) {
        self.level = self.strongest(data_state);
    }

    fn strongest(&self, data_state: DataState) -> Level {
        if self.refutable_reads == 0 {
            return Level::Unknown;
        }
        if !data_state.is_corrupt {
            let orders = [
                (self.linearizable, Level::Linearizable),
                (self.sequential, Level::Sequential),
            ];
            let held = orders
                .into_iter()
                .find(|(held, _)| *held == Validity::Valid);
            if let Some((_, level)) = held {
                return level;
            }
            let guarantees = self.session_guarantees.iter();
            let held = guarantees
                .filter(|(_, counts)| counts.held())
                .map(|(name, _)| *name);
            let held: Vec<&'static str> = held.collect();
            if !held.is_empty() {
                return Level::Sessions(held);
            }
        }
        match data_state.agreed {
            Some(true) => Level::Eventual,
            Some(false) => Level::None,
            None => Level::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn reports_the_strongest_level_that_was_tested_and_held() {
        let intact = DataState {
            is_corrupt: false,
            agreed: Some(true),
        };
        let broken = DataState {
            is_corrupt: true,
            ..intact
        };
        let mut consistency = ReadConsistency::new(5);
        let level = |consistency: &mut ReadConsistency, data_state| {
            consistency.update_level(data_state);
            consistency.level.clone()
        };
        assert_eq!(level(&mut consistency, intact), Level::Eventual);
        let guarantee = |tested, broken| GuaranteeCounts { tested, broken };
        consistency.session_guarantees = BTreeMap::from([
            ("monotonic-reads", guarantee(9, 0)),
            ("monotonic-writes", guarantee(0, 0)),
            ("read-your-writes", guarantee(9, 1)),
        ]);
        let sessions = Level::Sessions(vec!["monotonic-reads"]);
        assert_eq!(level(&mut consistency, intact), sessions);
        consistency.sequential = Validity::Valid;
        assert_eq!(level(&mut consistency, intact), Level::Sequential);
        assert_eq!(level(&mut consistency, broken), Level::Eventual);
        assert_eq!(level(&mut ReadConsistency::new(0), intact), Level::Unknown);
    }
}
