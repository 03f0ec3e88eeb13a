//! Follows the ACLs and the client quotas of the cluster, if the client may read them.

use std::collections::BTreeSet;

use plimsoll_checkers::history::events::{
    Acl, AclChange, ClusterChange, QuotaChange, WatchedChange,
};

use super::Round;
use super::changes::Changes;
use super::poll::{Listing, Poll};
use crate::messages::bulk::QuotaValues;

/// A list is read in every other round, and one round later for each this many entries. That keeps
/// its traffic at a few KB/s, however long it is.
const ENTRIES_PER_ROUND: usize = 200;
/// When to ask again after a refusal, which a broker writes to its log: about five minutes.
const RETRY_ROUNDS: usize = 85;

#[derive(Debug, Default)]
pub(super) struct Rules {
    acls: Followed<BTreeSet<Acl>>,
    quotas: Followed<QuotaValues>,
}

/// A list that is read now and then.
#[derive(Debug, Default)]
struct Followed<T> {
    /// The list when it was last read, and the round of that.
    known: Option<(T, Round)>,
    /// The number of the round after which to read it again.
    due_after: usize,
}

impl Rules {
    /// Returns whether to read the ACLs after the `last` round. The final check reads them once.
    pub fn are_acls_due(&self, last: Round, is_ending: bool) -> bool {
        let is_final_check = is_ending && !last.is_final && self.acls.known.is_some();
        last.number >= self.acls.due_after || is_final_check
    }

    /// Returns whether to read the quotas after the `last` round.
    pub fn are_quotas_due(&self, last: Round) -> bool {
        last.number >= self.quotas.due_after
    }

    /// Adds what `poll` has read. Returns what has changed, and adds that to `changes` too.
    pub fn observe(
        &mut self,
        poll: &Poll,
        round: Round,
        changes: &mut Changes,
    ) -> Vec<WatchedChange> {
        let mut found = Vec::new();
        if let Listing::Read(acls) = &poll.acls
            && let Some((earlier, since)) = self.acls.replace(acls, acls.len(), round)
        {
            for change in acl_changes(&earlier, acls) {
                changes.add(ClusterChange::Acl(change.clone()), since, round);
                found.push(WatchedChange::Acl(change));
            }
        }
        if let Listing::Read(quotas) = &poll.quotas
            && let Some((earlier, since)) = self.quotas.replace(quotas, quotas.len(), round)
        {
            for change in quota_changes(&earlier, quotas) {
                changes.add(ClusterChange::Quota(change.clone()), since, round);
                found.push(WatchedChange::Quota(change));
            }
        }
        self.acls.postpone_if_withheld(&poll.acls, round);
        self.quotas.postpone_if_withheld(&poll.quotas, round);
        found
    }
}

impl<T: Clone> Followed<T> {
    /// Stores `list`, which has this many `entries`. Returns the one before it, and its round.
    fn replace(&mut self, list: &T, entries: usize, round: Round) -> Option<(T, Round)> {
        self.due_after = round.number + 1 + entries / ENTRIES_PER_ROUND;
        self.known.replace((list.clone(), round))
    }

    fn postpone_if_withheld(&mut self, listing: &Listing<T>, round: Round) {
        if matches!(listing, Listing::Withheld) {
            // If an earlier request has succeeded, the broker may only have been restarting.
            let rounds = if self.known.is_some() {
                1
            } else {
                RETRY_ROUNDS
            };
            self.due_after = round.number + rounds;
        }
    }
}

fn acl_changes(before: &BTreeSet<Acl>, after: &BTreeSet<Acl>) -> Vec<AclChange> {
    let removed = before.difference(after).map(|acl| (acl, false));
    let added = after.difference(before).map(|acl| (acl, true));
    let change = |(acl, is_added): (&Acl, bool)| AclChange {
        acl: acl.clone(),
        is_added,
    };
    removed.chain(added).map(change).collect()
}

fn quota_changes(before: &QuotaValues, after: &QuotaValues) -> Vec<QuotaChange> {
    let quotas = BTreeSet::from_iter(before.keys().chain(after.keys()));
    let all = quotas.into_iter().map(|quota| QuotaChange {
        quota: quota.clone(),
        before: before.get(quota).copied(),
        after: after.get(quota).copied(),
    });
    all.filter(|change| change.before != change.after).collect()
}
