//! Orders topics by how much they survive. A run tests one topic, so it takes the weakest.

use serde::{Deserialize, Serialize};

/// The settings that decide what a topic survives, including those that it inherits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Durability {
    pub replicas: u16,
    pub min_insync: u16,
    pub unclean_elections: bool,
    pub syncs_batches: bool,
}

impl Durability {
    /// Returns a key that is lower for a topic that fails in a more ordinary incident.
    pub(crate) fn rank(self) -> impl Ord {
        let acknowledging = self.min_insync.min(self.replicas);
        // Without a spare replica, the crash of any one replica stops the writes.
        let spare = self.replicas - acknowledging;
        (
            self.replicas > 1,
            spare > 0,
            acknowledging > 1,
            !self.unclean_elections,
            self.syncs_batches,
            spare,
        )
    }
}

#[cfg(test)]
#[test]
fn a_topic_that_any_crash_stops_is_weaker_than_one_that_needs_two_failures() {
    let topic = |replicas, min_insync, unclean_elections, syncs_batches| Durability {
        replicas,
        min_insync,
        unclean_elections,
        syncs_batches,
    };
    let weakest_first = [
        topic(1, 1, false, true),
        topic(3, 3, false, false),
        topic(3, 1, false, false),
        topic(3, 2, true, false),
        topic(4, 2, false, false),
        topic(3, 2, false, true),
    ];
    assert!(weakest_first.is_sorted_by(|weaker, other| weaker.rank() < other.rank()));
}
