//! Who led each partition when, and with which ISR.
//!
//! The nodes of a cluster can disagree, because a node learns of an election late or not at all.
//! [`PartitionLeaders`] has the one rule for whom to believe: the newest leader epoch counts, and
//! within an epoch only the leader can speak for the ISR.

use std::collections::BTreeMap;

use crate::history::events::ReplicaPoll;

/// The state of a partition, from the time at which a node reported it until the next one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Leadership {
    /// The time of the report, in nanoseconds since the start of the run.
    pub since_ns: u64,
    /// The leader epoch, or -1 for brokers before Kafka 2.1.
    pub epoch: i64,
    /// The leader's id. `None` if the partition is offline.
    pub leader_id: Option<i64>,
    /// The leader's name, if the report is its own.
    pub claimed_by: Option<String>,
    /// The ids of the in-sync replicas.
    pub isr: Vec<i64>,
    /// Whether it is the first state since the topic was created, so that it follows from no other.
    pub is_first_of_topic: bool,
}

/// What one node said about its own replica, from the time of its report until the next one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Role {
    /// The time of the report, in nanoseconds since the start of the run.
    pub since_ns: u64,
    /// The leader epoch that the node knew.
    pub epoch: i64,
    /// Whether it claimed to lead in that epoch.
    pub is_leader: bool,
}

/// What one report changed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Change {
    /// The report is from an epoch that had already ended, so it changed nothing.
    pub is_stale: bool,
    /// Another node leads than the last one that did.
    pub has_new_leader: bool,
    /// The leader reported a smaller ISR than the last leader's report had.
    pub has_smaller_isr: bool,
}

/// The leaders of one partition over time, and the roles of its replicas.
#[derive(Debug, Clone, Default)]
pub struct PartitionLeaders {
    states: Vec<Leadership>,
    /// The index in `states` of the first one since the topic was last created.
    first_of_topic: usize,
    roles: BTreeMap<String, Vec<Role>>,
    leader_by_epoch: BTreeMap<i64, i64>,
}

impl PartitionLeaders {
    /// Takes a report of `node`. Times must not decrease.
    pub fn observe(&mut self, node: &str, report: &ReplicaPoll, time_ns: u64) -> Change {
        self.record_role(node, report, time_ns);
        if let Some(leader) = report.leader_id {
            self.leader_by_epoch.insert(report.epoch, leader);
        }
        if self
            .current()
            .is_some_and(|current| report.epoch < current.epoch)
        {
            return Change {
                is_stale: true,
                ..Change::default()
            };
        }
        if !self.is_news(report) {
            return Change::default();
        }
        let change = self.compare(report);
        self.states.push(Leadership {
            since_ns: time_ns,
            epoch: report.epoch,
            leader_id: report.leader_id,
            claimed_by: report.is_leader().then(|| node.to_owned()),
            isr: report.isr.clone(),
            is_first_of_topic: self.current().is_none(),
        });
        change
    }

    /// Notes that the topic was deleted. The leader epochs of the next one with its name begin at 0.
    pub(super) fn end_topic(&mut self) {
        self.first_of_topic = self.states.len();
    }

    /// Returns every state, in order of time.
    pub fn states(&self) -> &[Leadership] {
        &self.states
    }

    /// Returns the newest state.
    pub fn current(&self) -> Option<&Leadership> {
        self.states_of_topic().last()
    }

    /// Returns the newest state that a leader reported itself.
    pub fn last_claim(&self) -> Option<&Leadership> {
        let mut states = self.states_of_topic().iter();
        states.rfind(|state| state.claimed_by.is_some())
    }

    /// Returns the states that had been reported by `time_ns`, in order.
    pub fn until(&self, time_ns: u64) -> &[Leadership] {
        &self.states[..self
            .states
            .partition_point(|state| state.since_ns <= time_ns)]
    }

    /// Returns the state at `time_ns`, as far as it had been reported.
    pub fn at(&self, time_ns: u64) -> Option<&Leadership> {
        self.until(time_ns).last()
    }

    /// Returns the newest state at `time_ns` in which the partition had a leader.
    pub fn last_led_at(&self, time_ns: u64) -> Option<&Leadership> {
        let mut states = self.until(time_ns).iter();
        states.rfind(|state| state.leader_id.is_some())
    }

    /// Returns the states that leaders reported themselves, in order, with the leader's name.
    pub fn claims(&self) -> impl Iterator<Item = (&str, &Leadership)> + Clone {
        let states = self.states.iter();
        states.filter_map(|state| Some((state.claimed_by.as_deref()?, state)))
    }

    /// Returns the first of the [claims](Self::claims) in each leader epoch.
    pub fn elections(&self) -> Vec<(&str, &Leadership)> {
        let mut elections = Vec::from_iter(self.claims());
        elections.dedup_by_key(|(_, state)| state.epoch);
        elections
    }

    /// Returns the names of the nodes that ever reported a replica.
    pub fn replicas(&self) -> impl Iterator<Item = &str> + Clone {
        self.roles.keys().map(String::as_str)
    }

    /// Returns whether `node` ever reported a replica.
    pub fn has_replica_on(&self, node: &str) -> bool {
        self.roles.contains_key(node)
    }

    /// Returns what `node` had last said about its replica by `time_ns`, even if that was out of date.
    pub fn role_at(&self, node: &str, time_ns: u64) -> Option<Role> {
        let roles = self.roles.get(node)?;
        let reported = roles.partition_point(|role| role.since_ns <= time_ns);
        roles[..reported].last().copied()
    }

    /// Returns whether a node other than `node_id` was observed as leader in `epoch`.
    pub fn is_follower(&self, epoch: i64, node_id: i64) -> bool {
        let leader = self.leader_by_epoch.get(&epoch);
        leader.is_some_and(|leader| *leader != node_id)
    }

    /// Returns whether `node_id` was observed as leader in `epoch`, or no leader was ever observed.
    pub fn may_lead(&self, epoch: i64, node_id: i64) -> bool {
        !self.has_had_leader() || self.leader_by_epoch.get(&epoch) == Some(&node_id)
    }

    pub(super) fn has_had_leader(&self) -> bool {
        !self.leader_by_epoch.is_empty()
    }

    fn states_of_topic(&self) -> &[Leadership] {
        &self.states[self.first_of_topic..]
    }

    /// Returns whether a report that is not stale changes the state.
    fn is_news(&self, report: &ReplicaPoll) -> bool {
        let Some(current) = self.current() else {
            return true;
        };
        // Without leader epochs, or during a Raft election, the leader changes within one epoch.
        let names_another_leader =
            report.leader_id.is_some() && report.leader_id != current.leader_id;
        let is_new_claim = current.claimed_by.is_none() || report.isr != current.isr;
        report.epoch > current.epoch || names_another_leader || (report.is_leader() && is_new_claim)
    }

    fn compare(&self, report: &ReplicaPoll) -> Change {
        let mut newest_first = self.states_of_topic().iter().rev();
        let last_leader = newest_first.find_map(|state| state.leader_id);
        let is_smaller = |claim: &Leadership| report.isr.len() < claim.isr.len();
        Change {
            is_stale: false,
            has_new_leader: last_leader
                .zip(report.leader_id)
                .is_some_and(|(old, new)| old != new),
            has_smaller_isr: report.is_leader() && self.last_claim().is_some_and(is_smaller),
        }
    }

    fn record_role(&mut self, node: &str, report: &ReplicaPoll, time_ns: u64) {
        let role = Role {
            since_ns: time_ns,
            epoch: report.epoch,
            is_leader: report.is_leader(),
        };
        let last = self.roles.get(node).and_then(|roles| roles.last());
        if last.is_none_or(|last| (last.epoch, last.is_leader) != (role.epoch, role.is_leader)) {
            self.roles.entry(node.to_owned()).or_default().push(role);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lets node `id` report at `time_ns` that `leader` leads in `epoch`.
    fn report(
        leaders: &mut PartitionLeaders,
        time_ns: u64,
        id: i64,
        epoch: i64,
        leader: i64,
        isr: &[i64],
    ) -> Change {
        let poll = ReplicaPoll {
            role: if id == leader { "leader" } else { "follower" }.to_owned(),
            leader_id: Some(leader),
            epoch,
            isr: isr.to_vec(),
            ..ReplicaPoll::default()
        };
        leaders.observe(&format!("n{id}"), &poll, time_ns)
    }

    #[test]
    fn a_deposed_leader_keeps_its_claim_but_does_not_lead() {
        let mut leaders = PartitionLeaders::default();
        report(&mut leaders, 1, 1, 0, 1, &[1, 2, 3]);
        assert!(report(&mut leaders, 2, 3, 1, 2, &[2, 3]).has_new_leader);
        assert!(report(&mut leaders, 3, 1, 0, 1, &[1, 2, 3]).is_stale);
        assert_eq!(leaders.at(1).unwrap().leader_id, Some(1));
        assert_eq!(leaders.at(3).unwrap().leader_id, Some(2));
        assert!(leaders.role_at("n1", 3).unwrap().is_leader);
    }

    #[test]
    fn only_the_leader_speaks_for_the_isr() {
        let mut leaders = PartitionLeaders::default();
        report(&mut leaders, 1, 1, 0, 1, &[1, 2, 3]);
        assert_eq!(report(&mut leaders, 2, 2, 0, 1, &[1]), Change::default());
        assert!(report(&mut leaders, 3, 1, 0, 1, &[1, 2]).has_smaller_isr);
        assert_eq!(leaders.current().unwrap().isr, [1, 2]);
    }

    #[test]
    fn the_epochs_of_a_recreated_topic_start_over() {
        let mut leaders = PartitionLeaders::default();
        report(&mut leaders, 1, 1, 5, 1, &[1, 2]);
        leaders.end_topic();
        assert_eq!(report(&mut leaders, 2, 2, 0, 2, &[2]), Change::default());
        assert_eq!(leaders.at(2).unwrap().leader_id, Some(2));
    }
}
