//! Builds a timeline from one operation at a time.

use std::collections::BTreeSet;

use super::faults::{FaultTracker, FaultWindow, Faults};
use super::index::{Leaders, Timeline};
use super::members::Members;
use super::request_faults::backdate_request_faults;
use super::requests::Requests;
use super::terms::{MONITOR_LAG_NS, View};
use crate::history::events::{
    LogEnd, MemberChange, Membership, NodePoll, NodeStart, Phase, PhaseStart, ReplicaPoll,
    TopicChange, Unchecked, topic_of,
};
use crate::history::request_log::RequestLog;
use crate::history::{Header, History, Observation, Op, Process};

impl Timeline {
    /// Indexes `history`.
    pub fn new(history: &History) -> Self {
        let mut builder = TimelineBuilder::new();
        for op in history.ops() {
            builder.observe(op);
        }
        let timeline = &mut builder.timeline;
        timeline.members = Members::new(history);
        if builder.has_request_log {
            timeline.requests = Requests::new(history, &timeline.instances);
        }
        backdate_request_faults(&mut builder.faults.windows, &timeline.requests);
        builder.finish(history.header())
    }
}

/// A [`Timeline`] under construction. Its faults and leaders can be read at any time.
///
/// It reads only the events of the harness. [`Timeline::new`] adds the members and the requests, which no
/// check of a long run needs.
#[derive(Debug, Clone, Default)]
pub struct TimelineBuilder {
    timeline: Timeline,
    faults: FaultTracker,
    /// Whether to leave out everything that grows with the number of polls.
    is_bounded: bool,
    have_clients_stopped: bool,
    /// Whether any event has requests. If none has, the history need not be searched for them again.
    has_request_log: bool,
    /// The ids of the brokers that were seen to hold a replica.
    holders: BTreeSet<i64>,
}

impl TimelineBuilder {
    /// Returns a builder that keeps all that it reads.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns a builder that keeps only the faults, the leaders and the topics, so that its memory
    /// does not grow while the cluster is calm. Its timeline cannot explain a loss.
    pub fn bounded() -> Self {
        Self {
            is_bounded: true,
            ..Self::default()
        }
    }

    /// Returns the verified faults so far, ordered by start time.
    pub fn faults(&self) -> &[FaultWindow] {
        &self.faults.windows
    }

    /// Returns the leaders so far.
    pub fn leaders(&self) -> &Leaders {
        &self.timeline.leaders
    }

    /// Takes the next operation of the history, and returns whether it starts or ends a fault.
    pub fn observe(&mut self, op: &Op) -> bool {
        if op.process != Process::Nemesis {
            return false;
        }
        if let Some(poll) = NodePoll::from_op(op) {
            self.observe_poll(poll, op.time);
            return false;
        }
        self.observe_topics(op);
        if !self.is_bounded {
            self.timeline.instances.observe(op);
            self.timeline.group.observe(op);
        }
        self.has_request_log |= RequestLog::is(op);
        self.timeline.is_from_proxy |= LogEnd::is(op) || Unchecked::is(op);
        if let Some(start) = NodeStart::from_op(op) {
            self.end_terms_of(&start.node, op.time);
            if !self.is_bounded {
                self.timeline.nodes.observe_start(start.node, op.moment());
            }
        } else if let Some(phase) = PhaseStart::from_op(op) {
            self.have_clients_stopped |= phase.name == Phase::Heal;
        } else if let Some(member) = Membership::from_op(op) {
            self.observe_member(&member);
        } else if let Some(fault) = FaultWindow::from_op(op)
            && fault.description.stops_node()
        {
            for node in &fault.targets {
                self.end_terms_of(node, op.time);
            }
        }
        self.faults.observe(op)
    }

    /// Ends the observations of the history that has this `header`.
    pub fn finish(self, header: Option<&Header>) -> Timeline {
        let mut timeline = self.timeline;
        timeline.faults = Faults::new(self.faults.windows);
        timeline.is_shared = header.is_some_and(|header| header.external.is_some());
        let isr_lag_ms = header.and_then(|header| header.isr_report_lag_ms);
        timeline.isr_lag_ns = isr_lag_ms.unwrap_or(0).saturating_mul(1_000_000);
        for terms in timeline.terms.values_mut() {
            terms.finish();
        }
        timeline
    }

    fn observe_topics(&mut self, op: &Op) {
        let renewed = self.timeline.topics.observe(op);
        if let Some(change) = TopicChange::from_op(op).filter(TopicChange::ends_topic) {
            self.end_topic(&change.topic, op.index);
        }
        for (key, terms) in &mut self.timeline.terms {
            if renewed.as_deref() == Some(topic_of(key)) {
                terms.start_over();
            }
        }
    }

    /// Records that the operation `index` ended `topic`. Archives the terms that certainly belong
    /// to that topic, so that they are not confused with those of a new topic with the same name.
    fn end_topic(&mut self, topic: &str, index: u64) {
        let timeline = &mut self.timeline;
        for (key, leaders) in &mut timeline.leaders.partitions {
            if topic_of(key) != topic {
                continue;
            }
            leaders.end_topic();
            if let Some(deletion) = timeline.topics.deletions(key).last()
                && deletion.op == index
                && let Some(terms) = timeline.terms.get_mut(key)
            {
                terms.archive(index, deletion.from_ns);
            }
        }
    }

    fn observe_member(&mut self, member: &Membership) {
        if member.change == MemberChange::Left && self.holders.contains(&member.id.into()) {
            self.count_under_load(1);
        }
    }

    fn observe_poll(&mut self, poll: NodePoll, time_ns: u64) {
        let took_ns = poll
            .took_ms
            .map_or(MONITOR_LAG_NS, |ms| ms.saturating_mul(1_000_000));
        let requested_ns = time_ns.saturating_sub(took_ns);
        if !self.is_bounded {
            self.timeline.nodes.observe(&poll, requested_ns, time_ns);
        }
        for mut state in poll.partitions {
            let own_id = if state.is_leader() {
                state.leader_id
            } else {
                None
            };
            if let Some(id) = poll.id.or(own_id) {
                self.timeline.nodes.learn_name(id, &poll.node);
            }
            state.isr.sort_unstable();
            self.update_leaders(&poll.node, &state, time_ns);
            if !self.is_bounded {
                let view = View {
                    requested_ns,
                    time_ns,
                    state,
                };
                self.update_terms(&poll.node, view);
            }
        }
    }

    fn update_leaders(&mut self, node: &str, state: &ReplicaPoll, time_ns: u64) {
        self.holders
            .extend(state.isr.iter().chain(&state.leader_id));
        let leaders = &mut self.timeline.leaders;
        let partition = leaders.partitions.entry(state.key.clone()).or_default();
        let change = partition.observe(node, state, time_ns);
        leaders.changes += u64::from(change.has_new_leader);
        leaders.isr_shrinks += u64::from(change.has_smaller_isr);
        self.count_under_load(u64::from(change.has_new_leader) + u64::from(change.has_smaller_isr));
    }

    fn count_under_load(&mut self, changes: u64) {
        if !self.have_clients_stopped {
            self.timeline.leaders.changes_under_load += changes;
        }
    }

    fn update_terms(&mut self, node: &str, view: View) {
        let nodes = &self.timeline.nodes;
        let state = &view.state;
        let leader = state.leader_id.map(|id| nodes.name(id));
        let id = nodes.id(node);
        let terms = self.timeline.terms.entry(state.key.clone()).or_default();
        terms.close(view.time_ns, |term| {
            let has_moved_on = term.epoch < state.epoch || !state.is_leader();
            term.leader == id && term.epoch <= state.epoch && has_moved_on
        });
        terms.add(node, leader.as_deref(), view);
    }

    fn end_terms_of(&mut self, node: &str, time_ns: u64) {
        let id = self.timeline.nodes.id(node);
        for terms in self.timeline.terms.values_mut() {
            terms.close(time_ns, |term| term.leader == id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_departure_of_a_replica_before_the_clients_stop_counts_as_under_load() {
        let left = |id| {
            let member = Membership {
                node: format!("n{id}"),
                id,
                change: MemberChange::Left,
                address: None,
            };
            member.to_op()
        };
        let mut builder = TimelineBuilder::bounded();
        let replica = ReplicaPoll {
            isr: vec![1],
            ..ReplicaPoll::default()
        };
        builder.update_leaders("n1", &replica, 0);
        let heal = PhaseStart { name: Phase::Heal }.to_op();
        for (op, expected) in [(left(2), 0), (left(1), 1), (heal, 1), (left(1), 1)] {
            builder.observe(&op);
            assert_eq!(builder.leaders().changes_under_load, expected);
        }
    }
}
