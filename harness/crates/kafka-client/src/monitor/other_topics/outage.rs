//! Finds the periods in which a partition could not take writes.
//!
//! The metadata shows a missing leader and a small ISR. It does not show a leader that has stopped
//! while no controller replaces it, so a leader that does not respond counts too, unless an ordinary
//! failover can still be on its way.

use std::collections::BTreeSet;

use plimsoll_checkers::history::events::{
    Leadership, TopicConfig, WatchedChange, WriteObstacle, WriteOutage,
};

use super::{FAILOVER_NS, Round};

/// Whether a partition takes writes.
#[derive(Debug, Default)]
pub(super) struct Availability {
    outage: Option<WriteOutage>,
    /// Whether the start of `outage` has been recorded.
    is_recorded: bool,
}

impl Availability {
    /// Adds the newest `state`, given the brokers that have responded in this round. Returns the start
    /// or the end of an outage.
    pub fn observe(
        &mut self,
        state: &Leadership,
        config: &TopicConfig,
        responding: &BTreeSet<i32>,
        round: Round,
    ) -> Option<WatchedChange> {
        let Some(obstacle) = obstacle(state, config, responding) else {
            return self.end(true);
        };
        // A round ends only once the requests to a leader that hangs have timed out.
        let is_silent = matches!(obstacle, WriteObstacle::SilentLeader(_));
        let from_ns = if is_silent {
            round.start_ns
        } else {
            round.end_ns
        };
        let outage = self.outage.get_or_insert(WriteOutage {
            from_ns,
            until_ns: from_ns,
            is_over: false,
            is_unresolved: false,
            replicas: state.replicas.len(),
            obstacle,
        });
        outage.until_ns = outage.until_ns.max(round.start_ns);
        // An obstacle from the metadata is more specific than a leader that does not respond, so it
        // replaces that.
        if matches!(outage.obstacle, WriteObstacle::SilentLeader(_)) {
            outage.obstacle = obstacle;
        }
        let is_certain = match outage.obstacle {
            WriteObstacle::NoLeader | WriteObstacle::SmallIsr { .. } => true,
            WriteObstacle::SilentLeader(_) => {
                let can_fail_over = state.isr.iter().any(|id| responding.contains(id));
                // A single poll can also fail because its connection was closed.
                let patience_ns = if can_fail_over { FAILOVER_NS } else { 0 };
                outage.until_ns - outage.from_ns > patience_ns
            }
        };
        if self.is_recorded || !is_certain {
            return None;
        }
        self.is_recorded = true;
        Some(WatchedChange::Outage(*outage))
    }

    /// Returns whether the last round found an obstacle to writes, however brief.
    pub fn is_blocked(&self) -> bool {
        self.outage.is_some()
    }

    /// Returns the outage so far, because the partition will not be polled again.
    pub fn interrupt(&mut self) -> Option<WatchedChange> {
        self.end(false)
    }

    fn end(&mut self, is_over: bool) -> Option<WatchedChange> {
        let outage = self.outage.take()?;
        let was_recorded = std::mem::take(&mut self.is_recorded);
        was_recorded.then_some(WatchedChange::Outage(WriteOutage { is_over, ..outage }))
    }
}

fn obstacle(
    state: &Leadership,
    config: &TopicConfig,
    responding: &BTreeSet<i32>,
) -> Option<WriteObstacle> {
    let Some(leader) = state.leader else {
        return Some(WriteObstacle::NoLeader);
    };
    if !responding.contains(&leader) {
        return Some(WriteObstacle::SilentLeader(leader));
    }
    let (in_sync, minimum) = (state.isr.len(), usize::from(config.min_insync?));
    // Since 3.7, Kafka caps the minimum at the replication factor.
    let is_too_small = in_sync < minimum.min(state.replicas.len());
    is_too_small.then_some(WriteObstacle::SmallIsr { in_sync, minimum })
}
