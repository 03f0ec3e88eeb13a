//! Finds what a run on an existing cluster could not test in its own topic.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::coverage::{NotTested, Reason};
use plimsoll_checkers_core::history::History;
use plimsoll_checkers_core::history::events::{
    Activity, MemberChange, Membership, ReplicaUnread, WatchEvent, WatchedChange,
};
use plimsoll_checkers_core::statistics::and_list;

use crate::measures::Measures;

/// Returns what a watch did not test. It is empty for any other run.
pub(crate) fn not_tested(history: &History, measures: &Measures) -> Vec<NotTested> {
    if history
        .header()
        .is_none_or(|header| header.external.is_none())
    {
        return Vec::new();
    }
    let unacknowledged = (measures.acked == 0 && measures.unacknowledged > 0)
        .then(|| Reason::WatchWithoutAcks.into());
    Vec::from_iter(unacknowledged.into_iter().chain(offline_replicas(history)))
}

/// Reports the replicas that were not read because their broker was offline. An unread replica on a
/// running broker does not count, because some clusters let only leaders serve reads.
fn offline_replicas(history: &History) -> Option<NotTested> {
    let members = history.observations::<Membership>();
    let may_stop = brokers_that_may_stop(history);
    let last: BTreeMap<_, _> = members
        .filter(|(_, membership)| !may_stop.contains(&membership.id))
        .map(|(_, membership)| (membership.node, membership.change))
        .collect();
    let is_offline = |node: &String| {
        matches!(
            last.get(node),
            Some(MemberChange::Left | MemberChange::Offline)
        )
    };
    let unread = history.observations::<ReplicaUnread>();
    let nodes = BTreeSet::from_iter(unread.map(|(_, replica)| replica.node).filter(is_offline));
    (!nodes.is_empty()).then(|| {
        let nodes = and_list(&Vec::from_iter(nodes));
        Reason::OfflineReplicas { nodes }.into()
    })
}

/// Returns the ids of the brokers that have stopped with the user's consent.
fn brokers_that_may_stop(history: &History) -> BTreeSet<i32> {
    let mut ids = BTreeSet::new();
    for (_, event) in history.observations::<WatchEvent>() {
        if let WatchedChange::Stopped(stoppage) = event.change
            && let Activity::Broker(id) = stoppage.activity
            && stoppage.is_expected
        {
            ids.insert(id);
        }
    }
    ids
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::history::{Header, Observation, Op};

    use super::*;
    use crate::{check, check_full};

    fn history(is_watch: bool, mut ops: Vec<Op>) -> History {
        let mut header = Header::new("kafka", 1);
        header.external = is_watch.then(|| serde_json::json!({}));
        for (op, index) in ops.iter_mut().zip(0..) {
            op.index = index;
        }
        History::new(Some(header), ops).unwrap()
    }

    #[test]
    fn only_a_watch_needs_acknowledgments() {
        for (is_watch, acked, expected) in [(true, 0, 1), (true, 5, 0), (false, 0, 0)] {
            let history = history(is_watch, Vec::new());
            let mut measures = check_full(&history).measures;
            (measures.acked, measures.unacknowledged) = (acked, 5 - acked);
            assert_eq!(not_tested(&history, &measures).len(), expected);
        }
    }

    #[test]
    fn an_unread_replica_is_not_tested_only_if_its_broker_stayed_offline() {
        use MemberChange::{Joined, Left};
        let member = |change: &MemberChange| Membership {
            node: "n2".to_owned(),
            id: 2,
            change: *change,
            address: None,
        };
        let unread = ReplicaUnread {
            key: "log-0".to_owned(),
            node: "n2".to_owned(),
            reason: String::new(),
        };
        for (changes, expected) in [(&[Left][..], 1), (&[Left, Joined], 0), (&[], 0)] {
            let ops = changes.iter().map(|change| member(change).to_op());
            let history = history(true, ops.chain([unread.to_op()]).collect());
            assert_eq!(check(&history).not_tested_by_watch.len(), expected);
        }
    }
}
