//! Finds the situations that one partition goes through.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::{NodePoll, ReplicaPoll};
use plimsoll_checkers::timeline::{Leadership, PartitionLeaders};

use super::Situation;

#[derive(Default)]
struct Replica {
    id: Option<i64>,
    log_end: Option<i64>,
    /// The first offset on the node's own disk, if the topic has a remote tier.
    local_start: Option<i64>,
    /// The log end that came with `local_start`.
    last_end: Option<i64>,
    /// Whether it has been out of the ISR since it reported `last_end`.
    has_lagged: bool,
    /// The truncations since it last rejoined the ISR.
    truncations: u32,
}

#[derive(Default)]
pub(super) struct Replicas {
    leaders: PartitionLeaders,
    /// The previous leader, until it is in the ISR of the new one.
    deposed: Option<i64>,
    by_node: BTreeMap<String, Replica>,
}

impl Replicas {
    pub fn is_led_by(&self, nodes: &[String]) -> bool {
        let leader = self
            .leaders
            .last_claim()
            .and_then(|claim| claim.claimed_by.as_ref());
        leader.is_some_and(|leader| nodes.contains(leader))
    }

    pub fn has_one_in_sync(&self) -> bool {
        self.isr().is_some_and(|isr| isr.len() == 1)
    }

    /// Returns whether `nodes` include the leader and every ISR member, and the ISR has either a
    /// single member or fewer members than there are replicas.
    pub fn has_shrunk_to(&self, nodes: &[String]) -> bool {
        let ids = Vec::from_iter(nodes.iter().filter_map(|node| self.by_node.get(node)?.id));
        let mut isr = self.isr().into_iter().flatten();
        let has_shrunk = self.out_of_sync().next().is_some() && isr.all(|id| ids.contains(id));
        self.is_led_by(nodes) && (self.has_one_in_sync() || has_shrunk)
    }

    pub fn local_start(&self, node: &str) -> Option<i64> {
        self.by_node.get(node)?.local_start
    }

    pub fn count(&self) -> usize {
        self.by_node.len()
    }

    /// Iterates over the nodes whose replica is not in the ISR.
    pub fn out_of_sync(&self) -> impl Iterator<Item = &String> {
        let isr = self.isr();
        let is_out = move |id| isr.is_some_and(|isr| !isr.contains(&id));
        let replicas = self.by_node.iter();
        replicas.filter_map(move |(node, replica)| is_out(replica.id?).then_some(node))
    }

    /// Forgets the last log end of `node`, so that a log that a fault has shortened does not count
    /// as truncated.
    pub fn forget_log_end(&mut self, node: &str) {
        if let Some(replica) = self.by_node.get_mut(node) {
            replica.log_end = None;
        }
    }

    /// Takes one `report` of a `poll` at `time_ns`.
    pub fn observe(
        &mut self,
        poll: &NodePoll,
        report: &ReplicaPoll,
        time_ns: u64,
        reached: &mut BTreeSet<Situation>,
    ) {
        let replica = self.by_node.entry(poll.node.clone()).or_default();
        replica.id = poll.id;
        replica.observe_local_start(report, reached);
        if let Some(end) = report.log_end {
            let is_follower =
                !report.is_leader() && report.leader_id.is_some() && report.leader_id != poll.id;
            replica.observe_log_end(end, is_follower, reached);
        }
        let last = self.leaders.last_claim().cloned();
        let change = self.leaders.observe(&poll.node, report, time_ns);
        let Some(last) = last else {
            return;
        };
        let names_another_leader = report.leader_id != last.leader_id;
        if change.is_stale {
            if report.is_leader() && names_another_leader {
                reached.insert(Situation::StaleLeader);
            }
            return;
        }
        if names_another_leader {
            observe_successor(&last, report.leader_id, reached);
        }
        if report.is_leader() {
            self.observe_claim(&last, report, reached);
        }
    }

    /// Returns the ISR that a leader last reported.
    fn isr(&self) -> Option<&[i64]> {
        Some(&self.leaders.last_claim()?.isr)
    }

    /// Compares a leader's report with the `last` one of any leader.
    fn observe_claim(
        &mut self,
        last: &Leadership,
        next: &ReplicaPoll,
        reached: &mut BTreeSet<Situation>,
    ) {
        if last.isr.iter().any(|id| !next.isr.contains(id)) {
            reached.insert(Situation::IsrShrank);
        }
        if last.leader_id != next.leader_id {
            if self.deposed.is_some() {
                reached.insert(Situation::RepeatedFailover);
            }
            self.deposed = last.leader_id;
        }
        let has_joined = |id: i64| next.isr.contains(&id) && !last.isr.contains(&id);
        let has_stayed = |id: i64| next.isr.contains(&id) && last.isr.contains(&id);
        for replica in self.by_node.values_mut() {
            if replica.id.is_some_and(has_joined) {
                replica.truncations = 0;
            }
            replica.has_lagged |= replica.id.is_some_and(|id| !has_stayed(id));
        }
        self.deposed.take_if(|id| next.isr.contains(id));
    }
}

/// Adds the situations that a change of leadership reaches. `leader` is the successor of the leader
/// in `last`, or `None` if the partition is offline.
fn observe_successor(last: &Leadership, leader: Option<i64>, reached: &mut BTreeSet<Situation>) {
    if leader.is_none_or(|id| !last.isr.contains(&id)) {
        reached.insert(Situation::NoInSyncReplica);
    }
    if leader.is_some() {
        reached.insert(Situation::Failover);
        if last.isr.len() == 1 {
            reached.insert(Situation::LastReplicaLost);
        }
    }
}

impl Replica {
    /// A log that starts beyond its former end was not fetched, but started anew where the tier ends. That
    /// of a replica that has stayed in sync only looks so, after a long time between two polls.
    fn observe_local_start(&mut self, report: &ReplicaPoll, reached: &mut BTreeSet<Situation>) {
        let Some(start) = report.local_start else {
            return;
        };
        self.local_start = Some(start);
        if self.has_lagged && self.last_end.is_some_and(|end| end < start) {
            reached.insert(Situation::RebuiltFromTier);
        }
        if report.log_end.is_some() {
            (self.last_end, self.has_lagged) = (report.log_end, false);
        }
    }

    fn observe_log_end(&mut self, end: i64, is_follower: bool, reached: &mut BTreeSet<Situation>) {
        if self.log_end.replace(end) > Some(end) && is_follower {
            self.truncations += 1;
            reached.insert(Situation::Truncation);
            if self.truncations > 1 {
                reached.insert(Situation::RepeatedTruncation);
            }
        }
    }
}
