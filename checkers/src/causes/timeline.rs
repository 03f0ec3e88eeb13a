//! The leaders and ISRs of each partition, as the monitor observed them.
//!
//! The monitor polls a few times per second, so it sees a change late and can miss a brief state.

use std::collections::{BTreeMap, BTreeSet};

use super::faults::Faults;
use super::restarts::Restarts;
use crate::facts::faults::FaultWindow;
use crate::facts::topics::Topics;
use crate::history::events::{
    LogEnd, NodePoll, NodeStart, ReplicaPoll, TopicChange, Unchecked, topic_of,
};
use crate::history::{History, Observation, Op};

/// The longest that a poll can take, including the timeouts of the requests before it.
pub(super) const MONITOR_LAG_NS: u64 = 3_000_000_000;

/// The faults of a run, and the states that its partitions went through.
#[derive(Debug, Clone, Default)]
pub(crate) struct Timeline {
    pub(super) faults: Faults,
    pub(super) partitions: BTreeMap<String, Partition>,
    pub(super) topics: Topics,
    pub(super) restarts: Restarts,
    /// Node names by id. Older histories reveal only the ids of leaders.
    names: BTreeMap<i64, String>,
    /// Whether others can also use and administer the cluster.
    pub(super) is_shared: bool,
    /// Whether the clients are the user's own, which may delete topics.
    pub(super) is_from_proxy: bool,
    /// How much longer than other metadata a reported ISR can be out of date.
    pub(super) isr_lag_ns: u64,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Partition {
    /// In order of leader epoch.
    pub terms: Vec<Term>,
    /// The terms of deleted topics with this name, by the index of the operation that ended each.
    pub deleted_terms: BTreeMap<u64, Vec<Term>>,
    pub replicas: BTreeSet<String>,
    /// The indices of the terms whose leaders have not been seen to step down.
    open: Vec<usize>,
    views: BTreeMap<String, View>,
}

/// One leader epoch. A leader that restarts within an epoch begins another term.
#[derive(Debug, Clone)]
pub(super) struct Term {
    /// -1 for brokers before Kafka 2.1.
    pub epoch: i64,
    pub leader: Option<i64>,
    /// The earliest time at which it can have begun.
    pub from_ns: u64,
    /// When any node first reported it.
    pub seen_ns: u64,
    /// When the leader stopped, or first reported that it no longer led.
    pub closed_ns: u64,
    /// Each ISR in turn. Never empty.
    pub isrs: Vec<Isr>,
    /// The leader's own reports of its log.
    pub samples: Vec<Sample>,
    /// The first report of each follower after the leader had stopped, by node name.
    pub orphans: BTreeMap<String, Sample>,
    /// Whether no node reported it, and it follows from the next term.
    pub is_deduced: bool,
}

#[derive(Debug, Clone)]
pub(super) struct Isr {
    pub members: Vec<i64>,
    pub seen_ns: u64,
    /// The last time at which it is known to have been current.
    pub confirmed_ns: u64,
    /// Whether only the leader's unchanged report brought it back. An isolated leader is out of date.
    pub may_be_stale: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Sample {
    pub requested_ns: u64,
    pub time_ns: u64,
    pub log_end: i64,
    pub high_watermark: Option<i64>,
}

/// One node's report on one partition.
#[derive(Debug, Clone, Default)]
struct View {
    requested_ns: u64,
    time_ns: u64,
    /// Its ISR is sorted.
    state: ReplicaPoll,
}

impl View {
    fn sample(&self) -> Option<Sample> {
        Some(Sample {
            requested_ns: self.requested_ns,
            time_ns: self.time_ns,
            log_end: self.state.log_end?,
            high_watermark: self.state.high_watermark,
        })
    }
}

impl Timeline {
    pub(crate) fn new(history: &History) -> Self {
        let mut timeline = Self::default();
        history.ops().iter().for_each(|op| timeline.observe(op));
        timeline.finish(history)
    }

    /// Ends the observations, and adds the faults in `history`.
    pub(crate) fn finish(mut self, history: &History) -> Self {
        self.faults = Faults::new(FaultWindow::from_ops(history.ops().iter()));
        self.is_shared = (history.header()).is_some_and(|it| it.external.is_some());
        self.is_from_proxy = (history.ops().iter()).any(|op| LogEnd::is(op) || Unchecked::is(op));
        let lag_ms = history.header().and_then(|it| it.isr_report_lag_ms);
        self.isr_lag_ns = lag_ms.unwrap_or(0).saturating_mul(1_000_000);
        for partition in self.partitions.values_mut() {
            partition.terms = in_order(std::mem::take(&mut partition.terms));
        }
        self
    }

    pub(super) fn name(&self, id: i64) -> String {
        let known = self.names.get(&id).cloned();
        known.unwrap_or_else(|| format!("n{id}"))
    }

    /// Processes one operation.
    pub(crate) fn observe(&mut self, op: &Op) {
        let renewed = self.topics.observe(op);
        if let Some(change) = TopicChange::from_op(op).filter(TopicChange::ends_topic) {
            self.archive_terms(&change.topic, op.index);
        }
        if let Some(topic) = renewed {
            self.partitions_of(&topic).for_each(Partition::start_over);
        } else if let Some(poll) = NodePoll::from_op(op) {
            self.restarts.observe(&poll, op.time);
            self.observe_node(poll, op.time);
        } else if let Some(start) = NodeStart::from_op(op) {
            self.mark_down(&start.node, op.time);
        } else if let Some(fault) =
            FaultWindow::from_op(op).filter(|it| it.description.stops_node())
        {
            for node in &fault.targets {
                self.mark_down(node, op.time);
            }
        }
    }

    fn partitions_of(&mut self, topic: &str) -> impl Iterator<Item = &mut Partition> {
        let all = self.partitions.iter_mut();
        all.filter_map(move |(key, partition)| (topic_of(key) == topic).then_some(partition))
    }

    /// Keeps the terms that certainly belong to the topic that the operation `index` ends.
    fn archive_terms(&mut self, topic: &str, index: u64) {
        for (key, partition) in &mut self.partitions {
            let deletion = self.topics.deletions(key).last();
            if let Some(deletion) = deletion.filter(|it| it.op == index && topic_of(key) == topic) {
                let terms = partition.terms.iter();
                let terms = terms.filter(|it| it.seen_ns < deletion.from_ns).cloned();
                (partition.deleted_terms).insert(index, in_order(terms.collect()));
            }
        }
    }

    fn observe_node(&mut self, poll: NodePoll, time_ns: u64) {
        let node = poll.node.as_str();
        let took_ns = poll
            .took_ms
            .map_or(MONITOR_LAG_NS, |ms| ms.saturating_mul(1_000_000));
        let requested_ns = time_ns.saturating_sub(took_ns);
        for mut state in poll.partitions {
            state.isr.sort_unstable();
            if let Some(id) = poll.id.or(state.leader_id.filter(|_| state.is_leader())) {
                self.names.entry(id).or_insert_with(|| node.to_owned());
            }
            let leader = state.leader_id.map(|id| self.name(id));
            let id = self.id(node);
            let partition = self.partitions.entry(state.key.clone()).or_default();
            partition.close(time_ns, |term| {
                let has_moved_on = term.epoch < state.epoch || !state.is_leader();
                term.leader == id && term.epoch <= state.epoch && has_moved_on
            });
            let view = View {
                requested_ns,
                time_ns,
                state,
            };
            partition.add(node, leader.as_deref(), view);
        }
    }

    fn id(&self, node: &str) -> Option<i64> {
        let known = self.names.iter().find(|(_, name)| *name == node);
        (known.map(|(id, _)| *id)).or_else(|| node.strip_prefix('n')?.parse().ok())
    }

    fn mark_down(&mut self, node: &str, time_ns: u64) {
        let id = self.id(node);
        for partition in self.partitions.values_mut() {
            partition.close(time_ns, |term| term.leader == id);
        }
    }
}

/// Sorts the observed terms, and adds those that follow from them.
fn in_order(mut terms: Vec<Term>) -> Vec<Term> {
    let order = |term: &Term| (term.epoch, term.seen_ns);
    terms.sort_by_key(order);
    let pairs = terms.windows(2);
    let deduced = Vec::from_iter(pairs.filter_map(|pair| Term::between(&pair[0], &pair[1])));
    terms.extend(deduced);
    terms.sort_by_key(order);
    terms
}

impl Partition {
    /// Forgets the terms, because the epochs of a new topic begin at 0. Nodes may have reported the
    /// first of them before the topic was known to be new.
    fn start_over(&mut self) {
        self.terms.clear();
        self.open.clear();
        let views = std::mem::take(&mut self.views).into_iter();
        for (node, view) in views.filter(|(_, view)| view.state.epoch == 0) {
            self.add(&node, None, view);
        }
    }

    fn close(&mut self, time_ns: u64, is_over: impl Fn(&Term) -> bool) {
        self.open.retain(|index| {
            let term = &mut self.terms[*index];
            if is_over(term) {
                term.closed_ns = time_ns;
            }
            term.closed_ns == u64::MAX
        });
    }

    fn add(&mut self, node: &str, leader: Option<&str>, view: View) {
        // Without epochs, a stale report can be told only from the leader's own.
        if view.state.epoch >= 0 || view.state.is_leader() {
            let known = self
                .terms
                .iter()
                .rposition(|term| term.is_reported_by(&view));
            let index = known.unwrap_or_else(|| self.begin_term(leader, &view));
            // A follower can lag, so only a change in its view is news. The leader may be dead by then.
            let before = self.views.get(node);
            let is_news = before.is_some_and(|it| {
                it.state.epoch == view.state.epoch && it.state.isr != view.state.isr
            });
            if known.is_none() || view.state.is_leader() || is_news {
                self.terms[index].add(&view, is_news);
            }
            let term = &mut self.terms[index];
            if let Some(sample) = view
                .sample()
                .filter(|_| !view.state.is_leader() && view.requested_ns >= term.closed_ns)
            {
                term.orphans.entry(node.to_owned()).or_insert(sample);
            }
        }
        self.replicas.insert(node.to_owned());
        self.views.insert(node.to_owned(), view);
    }

    fn begin_term(&mut self, leader: Option<&str>, view: &View) -> usize {
        let earlier = leader.and_then(|leader| self.views.get(leader));
        let not_yet_ns = earlier.map_or(0, |earlier| earlier.requested_ns);
        self.open
            .extend(view.state.leader_id.map(|_| self.terms.len()));
        self.terms.push(Term {
            epoch: view.state.epoch,
            leader: view.state.leader_id,
            from_ns: not_yet_ns.max(view.requested_ns.saturating_sub(MONITOR_LAG_NS)),
            seen_ns: view.time_ns,
            closed_ns: u64::MAX,
            isrs: Vec::new(),
            samples: Vec::new(),
            orphans: BTreeMap::new(),
            is_deduced: false,
        });
        self.terms.len() - 1
    }
}

impl Term {
    /// Deduces a term that was skipped. A partition without a leader keeps its last leader in the ISR,
    /// so a new sole member was elected in between.
    fn between(before: &Self, after: &Self) -> Option<Self> {
        let isr = after.isrs.first()?;
        let [winner] = isr.members[..] else {
            return None;
        };
        let is_new = !before.isrs.last()?.members.contains(&winner);
        (after.leader.is_none() && after.follows_gap(before) && is_new).then(|| Self {
            epoch: after.epoch - 1,
            leader: Some(winner),
            from_ns: after.from_ns,
            seen_ns: after.seen_ns,
            closed_ns: after.seen_ns,
            isrs: vec![isr.clone()],
            samples: Vec::new(),
            orphans: BTreeMap::new(),
            is_deduced: true,
        })
    }

    /// Returns whether a leader epoch lies between `before` and this term.
    pub fn follows_gap(&self, before: &Self) -> bool {
        self.epoch.saturating_sub(before.epoch) > 1
    }

    fn is_reported_by(&self, view: &View) -> bool {
        let last_end = self.samples.last().map(|sample| sample.log_end);
        let has_shrunk = view.state.log_end.is_some() && view.state.log_end < last_end;
        let has_restarted =
            view.state.is_leader() && (view.requested_ns > self.closed_ns || has_shrunk);
        (self.epoch, self.leader) == (view.state.epoch, view.state.leader_id) && !has_restarted
    }

    fn add(&mut self, view: &View, is_news: bool) {
        let may_be_stale = !is_news && !self.samples.is_empty();
        match self
            .isrs
            .last_mut()
            .filter(|isr| isr.members == view.state.isr)
        {
            Some(isr) => {
                isr.may_be_stale &= !is_news;
                if view.state.is_leader() {
                    isr.confirmed_ns = view.requested_ns;
                }
            }
            None => self.isrs.push(Isr {
                members: view.state.isr.clone(),
                seen_ns: view.time_ns,
                confirmed_ns: view.requested_ns,
                may_be_stale,
            }),
        }
        self.samples
            .extend(view.sample().filter(|_| view.state.is_leader()));
    }

    /// Returns whether the leader began with a log that was too short to contain `offset`.
    pub fn began_before(&self, offset: Option<i64>) -> bool {
        (self.samples.first()).is_some_and(|first| Some(first.log_end) <= offset)
    }

    /// Returns the first sample that was requested after `time_ns`.
    pub fn sample_after(&self, time_ns: u64) -> Option<&Sample> {
        let samples = &self.samples;
        samples.get(samples.partition_point(|it| it.requested_ns <= time_ns))
    }
}
