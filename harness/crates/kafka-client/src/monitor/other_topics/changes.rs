//! Remembers what has changed in the cluster, and finds the likely cause of an event among that.
//!
//! A change is a likely cause if it can have that effect, and came just before it. One that names the
//! topic or group comes first, then a quota, and then one of a broker, which concerns every client. Among
//! equals, the latest wins.

use std::collections::VecDeque;

use plimsoll_checkers::history::events::{
    Activity, ClusterChange, OffsetChange, RecentChange, ResourceKind, Stoppage, Symptom,
    WatchedChange, WriteObstacle,
};

use super::Round;

/// The most changes that are kept.
const CHANGES_MAX: usize = 2000;
/// How long a client may take to give up after a change. It is the Java consumer's `default.api.timeout.ms`.
const REACTION_NS: u64 = 60_000_000_000;

#[derive(Debug, Default)]
pub(super) struct Changes {
    /// In the order in which they were seen.
    recent: VecDeque<RecentChange>,
}

impl Changes {
    /// Adds a change that `round` has shown, and that the `earlier` one did not.
    pub fn add(&mut self, change: ClusterChange, earlier: Round, round: Round) {
        if self.recent.len() == CHANGES_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back(RecentChange {
            after_ns: earlier.start_ns,
            seen_ns: round.end_ns,
            change,
        });
    }

    /// Returns whether `round` has shown any change.
    pub fn has_any_in(&self, round: Round) -> bool {
        let last = self.recent.back();
        last.is_some_and(|last| last.seen_ns == round.end_ns)
    }

    /// Returns the likely cause of a `stoppage` in `topic`, which was certain to have begun by `due_ns`.
    pub fn cause_of_stoppage(
        &self,
        topic: &str,
        stoppage: &Stoppage,
        due_ns: u64,
    ) -> Option<RecentChange> {
        let is_timely = |recent: &RecentChange| {
            recent.after_ns < due_ns && recent.seen_ns + REACTION_NS >= stoppage.since_ns
        };
        let activity = &stoppage.activity;
        match (activity, &stoppage.symptom) {
            // The cluster shows a new address only once the broker has started again.
            (Activity::Broker(id), Symptom::Unreachable(_)) => self.last_move(*id, stoppage.since_ns),
            (_, Symptom::NoMajority(voters)) => self.latest(|recent| {
                is_timely(recent)
                    && matches!(&recent.change, ClusterChange::BrokerStopped(id) if voters.contains(id))
            }),
            (_, Symptom::OpenTransaction { .. }) => None,
            (Activity::Writes | Activity::Group(_), _) => self
                .latest(|recent| is_timely(recent) && can_stop(&recent.change, activity, topic))
                .or_else(|| self.latest(|recent| is_timely(recent) && can_throttle(&recent.change, &stoppage.symptom)))
                .or_else(|| self.last_of_a_broker(is_timely)),
            _ => None,
        }
    }

    /// Returns the likely cause of any other event in `topic`.
    pub fn cause_of(&self, topic: &str, event: &WatchedChange) -> Option<RecentChange> {
        match event {
            WatchedChange::Outage(outage) => match outage.obstacle {
                WriteObstacle::SilentLeader(id) => self.last_move(id, outage.from_ns),
                WriteObstacle::SmallIsr { .. } => self.latest(|recent| {
                    let is_timely = recent.after_ns < outage.from_ns
                        && recent.seen_ns + REACTION_NS >= outage.from_ns;
                    is_timely && matches!(&recent.change, ClusterChange::Settings { topic: changed, before, after }
                        if changed == topic && after.min_insync > before.min_insync)
                }),
                WriteObstacle::NoLeader => None,
            },
            // Retention runs every few minutes, so the change can be much older than its effect.
            WatchedChange::Group {
                change: OffsetChange::Overtaken { .. },
                ..
            } => self.latest(|recent| {
                matches!(&recent.change, ClusterChange::Settings { topic: changed, before, after }
                    if changed == topic && (after.keeps_less_than(before) || after.compacts_unlike(before)))
            }),
            _ => None,
        }
    }

    /// Returns the last change of a broker that `is_timely`. A restart is named by its stop, because a
    /// stoppage can show so late that the broker has returned by then.
    fn last_of_a_broker(&self, is_timely: impl Fn(&RecentChange) -> bool) -> Option<RecentChange> {
        let last = self.latest(|recent| is_timely(recent) && is_of_broker(&recent.change))?;
        let ClusterChange::BrokerReturned(id) = last.change else {
            return Some(last);
        };
        let stop = ClusterChange::BrokerStopped(id);
        self.latest(|recent| is_timely(recent) && recent.change == stop)
            .or(Some(last))
    }

    /// Returns the last change of the address of a broker that has been silent since `since_ns`.
    fn last_move(&self, broker: i32, since_ns: u64) -> Option<RecentChange> {
        self.latest(|recent| {
            recent.seen_ns + REACTION_NS >= since_ns
                && matches!(recent.change, ClusterChange::BrokerMoved { id, .. } if id == broker)
        })
    }

    fn latest(&self, accepts: impl Fn(&RecentChange) -> bool) -> Option<RecentChange> {
        self.recent.iter().rfind(|recent| accepts(recent)).cloned()
    }
}

/// Returns whether `change` names a topic or a group.
pub(super) fn is_aimed(change: &ClusterChange) -> bool {
    !is_of_broker(change) && !matches!(change, ClusterChange::Quota(_))
}

/// Returns whether `change` is of a quota, and can slow clients down so that they show this `symptom`.
fn can_throttle(change: &ClusterChange, symptom: &Symptom) -> bool {
    let ClusterChange::Quota(change) = change else {
        return false;
    };
    match symptom {
        Symptom::NoRecords => change.tightens("producer_byte_rate"),
        Symptom::NoCommits(_) | Symptom::GrowingLag(_) => change.tightens("consumer_byte_rate"),
        _ => false,
    }
}

fn is_of_broker(change: &ClusterChange) -> bool {
    matches!(
        change,
        ClusterChange::BrokerStopped(_)
            | ClusterChange::BrokerReturned(_)
            | ClusterChange::BrokerMoved { .. }
    )
}

/// Returns whether `change` is aimed at `topic` or its clients, and can stop this `activity` in it.
fn can_stop(change: &ClusterChange, activity: &Activity, topic: &str) -> bool {
    match (change, activity) {
        (ClusterChange::Acl(change), Activity::Writes) => {
            // Nothing shows which transactional id writes to which topic.
            let takes_transactions = change.acl.resource == ResourceKind::TransactionalId
                && change.acl.allows != change.is_added;
            let is_covered = change.acl.covers(ResourceKind::Topic, topic) || takes_transactions;
            is_covered && change.can_deny("Write")
        }
        (ClusterChange::Acl(change), Activity::Group(group)) => {
            let is_covered = change.acl.covers(ResourceKind::Topic, topic)
                || change.acl.covers(ResourceKind::Group, group);
            is_covered && change.can_deny("Read")
        }
        (
            ClusterChange::Settings {
                topic: changed,
                before,
                after,
            },
            Activity::Writes,
        ) => changed == topic && after.accepts_less_than(before),
        (ClusterChange::TopicDeleted(deleted), _) => deleted == topic,
        _ => false,
    }
}
