//! Determines when restarted nodes serve requests again.
//!
//! A node serves from its first successful operation. Clients never complete an operation on some
//! nodes, such as standbys, so a node also serves once it responds to the monitor and operations on
//! it have stopped failing. The monitor alone is not enough: ZooKeeper responds before it has
//! joined a quorum.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::Op;
use plimsoll_checkers_core::history::events::NodeStart;

use crate::indexed::{Access, HistoryIndex, NEVER};

/// If no operation on a restarted node succeeds, the node counts as serving only if none has failed
/// for this long.
const QUIET_NS: u64 = 1_000_000_000;

/// One restart of a node. Times are in nanoseconds since the start of the run.
pub(super) struct Restart {
    node: String,
    at_ns: u64,
    monitor_up_ns: Option<u64>,
    first_success_ns: Option<u64>,
}

/// Returns all restarts, in order.
pub(super) fn restarts(indexed: &HistoryIndex<'_>) -> Vec<Restart> {
    let starts = indexed.history.observations::<NodeStart>();
    let restarts = starts.filter(|(_, start)| start.incarnation > 1);
    let restart = |(op, NodeStart { node, .. }): (&Op, NodeStart)| {
        let success = on_node(indexed, &node, op.time, u64::MAX).find(|entry| entry.is_served());
        Restart {
            at_ns: op.time,
            // The monitor records only changes, and can miss a quick restart.
            monitor_up_ns: indexed.timeline.nodes.responsive_from(&node, op.time),
            first_success_ns: success.map(|access| indexed.op(access.end).time),
            node,
        }
    };
    restarts.map(restart).collect()
}

/// Returns the time within a fault-free interval from which all restarted nodes serve, or else its
/// end.
pub(super) fn all_serving_ns(
    indexed: &HistoryIndex<'_>,
    restarts: &[Restart],
    (from_ns, to_ns): (u64, u64),
) -> u64 {
    let earlier = restarts.iter().filter(|restart| restart.at_ns < to_ns);
    let latest: BTreeMap<_, _> = earlier.map(|restart| (&restart.node, restart)).collect();
    let serving = latest
        .values()
        .map(|restart| restart.serving_ns(indexed, from_ns, to_ns));
    serving.fold(from_ns, u64::max).min(to_ns)
}

impl Restart {
    fn serving_ns(&self, indexed: &HistoryIndex<'_>, from_ns: u64, to_ns: u64) -> u64 {
        if let Some(success_ns) = self.first_success_ns.filter(|time| *time < to_ns) {
            return success_ns;
        }
        let failures =
            on_node(indexed, &self.node, from_ns, to_ns).map(|access| match access.end {
                NEVER => to_ns,
                end => indexed.op(end).time,
            });
        match (self.monitor_up_ns, failures.max()) {
            (Some(up_ns), None) => up_ns,
            (Some(up_ns), Some(failed_ns)) if to_ns.saturating_sub(failed_ns) >= QUIET_NS => {
                up_ns.max(failed_ns)
            }
            _ => to_ns,
        }
    }
}

/// Returns the operations on `node` that were invoked in the interval.
fn on_node<'r>(
    indexed: &'r HistoryIndex<'_>,
    node: &'r str,
    from_ns: u64,
    to_ns: u64,
) -> impl Iterator<Item = &'r Access> {
    let invoked_ns = |access: &Access| indexed.op(access.inv).time;
    let first = indexed
        .accesses
        .partition_point(|access| invoked_ns(access) < from_ns);
    indexed.accesses[first..]
        .iter()
        .take_while(move |access| invoked_ns(access) < to_ns)
        .filter(move |access| access.node != NEVER && indexed.nodes.name(access.node) == node)
}
