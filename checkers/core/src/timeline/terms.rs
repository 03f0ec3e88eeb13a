//! The terms of each partition: every leader epoch that any node reported, even a stale one.
//!
//! The search for the cause of a loss needs these, because a deposed leader can still acknowledge
//! records. The monitor polls a few times per second, so it sees a change late and can miss a brief
//! state. Each term therefore has bounds on when it began and ended.

use std::collections::BTreeMap;

use crate::history::events::ReplicaPoll;

/// The longest that a poll can take, including the timeouts of the requests before it.
pub(crate) const MONITOR_LAG_NS: u64 = 3_000_000_000;

/// The terms of one partition.
#[derive(Debug, Clone, Default)]
pub(crate) struct Terms {
    /// In order of leader epoch.
    pub all: Vec<Term>,
    /// The terms of deleted topics with this name, by the index of the operation that ended each.
    pub deleted: BTreeMap<u64, Vec<Term>>,

    /// The indices of the terms whose leaders have not been seen to step down.
    open: Vec<usize>,
    views: BTreeMap<String, View>,
}

/// One leader epoch. A leader that restarts within an epoch begins another term.
#[derive(Debug, Clone)]
pub(crate) struct Term {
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
    /// Whether the term was deduced from the next one, because no node reported it.
    pub is_deduced: bool,
}

#[derive(Debug, Clone)]
pub(crate) struct Isr {
    pub members: Vec<i64>,
    pub seen_ns: u64,
    /// The last time at which it is known to have been current.
    pub confirmed_ns: u64,
    /// Whether this ISR may be out of date, because it comes only from a leader that repeated its
    /// earlier report. An isolated leader keeps reporting an old ISR.
    pub may_be_stale: bool,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Sample {
    pub requested_ns: u64,
    pub time_ns: u64,
    pub log_end: i64,
    pub high_watermark: Option<i64>,
}

/// One node's report on one partition.
#[derive(Debug, Clone, Default)]
pub(super) struct View {
    pub requested_ns: u64,
    pub time_ns: u64,
    /// Its ISR is sorted.
    pub state: ReplicaPoll,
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

impl Terms {
    /// Archives the terms that were seen before `deleted_ns`. They belong to the topic whose
    /// deletion the operation `index` records.
    pub(super) fn archive(&mut self, index: u64, deleted_ns: u64) {
        let terms = self.all.iter().filter(|term| term.seen_ns < deleted_ns);
        self.deleted
            .insert(index, in_order(terms.cloned().collect()));
    }

    /// Ends the observations.
    pub(super) fn finish(&mut self) {
        self.all = in_order(std::mem::take(&mut self.all));
    }

    /// Discards the terms, because the leader epochs of a recreated topic begin at 0. Reports of
    /// epoch 0 are added again, because they may have arrived before the topic was known to be new.
    pub(super) fn start_over(&mut self) {
        self.all.clear();
        self.open.clear();
        let views = std::mem::take(&mut self.views).into_iter();
        for (node, view) in views.filter(|(_, view)| view.state.epoch == 0) {
            self.add(&node, None, view);
        }
    }

    pub(super) fn close(&mut self, time_ns: u64, is_over: impl Fn(&Term) -> bool) {
        self.open.retain(|index| {
            let term = &mut self.all[*index];
            if is_over(term) {
                term.closed_ns = time_ns;
            }
            term.closed_ns == u64::MAX
        });
    }

    pub(super) fn add(&mut self, node: &str, leader: Option<&str>, view: View) {
        // Without leader epochs, a follower's stale report cannot be recognized, so only the
        // leader's own reports are used.
        if view.state.epoch >= 0 || view.state.is_leader() {
            let known = self.all.iter().rposition(|term| term.is_reported_by(&view));
            let index = known.unwrap_or_else(|| self.begin_term(leader, &view));
            // A follower's view can lag, so its report updates a known term only if its ISR has
            // changed. That can be the only report of the change, if the leader has died since.
            let before = self.views.get(node);
            let is_news = before.is_some_and(|before| {
                before.state.epoch == view.state.epoch && before.state.isr != view.state.isr
            });
            if known.is_none() || view.state.is_leader() || is_news {
                self.all[index].add(&view, is_news);
            }
            let term = &mut self.all[index];
            let is_orphan = !view.state.is_leader() && view.requested_ns >= term.closed_ns;
            if is_orphan && let Some(sample) = view.sample() {
                term.orphans.entry(node.to_owned()).or_insert(sample);
            }
        }

        self.views.insert(node.to_owned(), view);
    }

    fn begin_term(&mut self, leader: Option<&str>, view: &View) -> usize {
        let earlier = leader.and_then(|leader| self.views.get(leader));
        let not_yet_ns = earlier.map_or(0, |earlier| earlier.requested_ns);
        if view.state.leader_id.is_some() {
            self.open.push(self.all.len());
        }
        self.all.push(Term {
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
        self.all.len() - 1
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
        if view.state.is_leader() {
            self.samples.extend(view.sample());
        }
    }

    /// Returns whether the leader began with a log that was too short to contain `offset`.
    pub fn began_before(&self, offset: Option<i64>) -> bool {
        (self.samples.first()).is_some_and(|first| Some(first.log_end) <= offset)
    }

    /// Returns the first sample that was requested after `time_ns`.
    pub fn sample_after(&self, time_ns: u64) -> Option<&Sample> {
        let samples = &self.samples;
        samples.get(samples.partition_point(|sample| sample.requested_ns <= time_ns))
    }
}
