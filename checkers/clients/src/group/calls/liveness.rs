//! Finds members and partitions that make no progress.
//!
//! Time alone proves nothing on a busy machine. It counts only while no fault is active and the partition
//! acknowledges records, and a stall also takes many polls that had room for them.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::member::RebalanceProtocol;
use plimsoll_checkers_core::history::{Op, OpType};

use super::member::{Interest, Member};
use super::shared::Shared;
use crate::events::{at, cause_in_call, member};
use crate::group::unowned_partition;

const IDLE_POLLS_MIN: usize = 20;

/// Reports the partitions that the member of `poll` has been waiting for too long.
pub(super) fn stalls<'a>(
    shared: &Shared<'a>,
    members: &mut BTreeMap<&'a str, Member<'a>>,
    poll: &Op,
) -> Vec<Finding> {
    let name = member(poll);
    let partitions = shared.sends.partitions();
    let due = Vec::from_iter(partitions.filter(|key| is_due(members, name, key)));
    let is_unwanted_by_a_subscriber = |key: &&str| {
        let mut subscribers = members
            .values()
            .filter(|other| matches!(other.interest, Interest::Topics { .. }));
        subscribers.any(|subscriber| !subscriber.wants(key))
    };
    let mixed: Vec<&str> = due
        .iter()
        .copied()
        .filter(is_unwanted_by_a_subscriber)
        .collect();
    let Some(waiter) = members.get_mut(name) else {
        return Vec::new();
    };
    waiter.waiting.retain(|key, _| due.contains(&key.as_str()));
    let mut findings = Vec::new();
    for key in due {
        let since_ns = *waiter.waiting.entry(key.to_owned()).or_insert(poll.time);
        let calm_ns = shared.calm_since(since_ns, poll);
        let polls = waiter.idle_polls.iter().rev();
        let polls = polls.take_while(|ns| **ns >= calm_ns).count();
        if let Some(seconds) = shared.overdue_seconds(key, since_ns, poll)
            && polls >= IDLE_POLLS_MIN
        {
            waiter.waiting.remove(key);
            let is_mixed = mixed.contains(&key);
            findings.push(stall(shared, waiter, key, is_mixed, seconds, poll));
        }
    }
    findings
}

/// Ends every wait for an owner of the partitions that `name` holds, even of members that are not polling.
pub(super) fn note_owner(members: &mut BTreeMap<&str, Member<'_>>, name: &str) {
    let Some(owner) = members.get(name) else {
        return;
    };
    let keys = owner.owned.keys().filter(|key| consumes(owner, key));
    for key in Vec::from_iter(keys.cloned()) {
        for waiter in members.values_mut() {
            if !waiter.owned.contains_key(&key) {
                waiter.waiting.remove(&key);
            }
        }
    }
}

/// Returns whether `member` owns `key` through its subscription.
fn consumes(member: &Member<'_>, key: &str) -> bool {
    member.interest != Interest::Partitions && member.wants(key) && member.owned.contains_key(key)
}

/// Returns whether `key` must deliver records to the member `name`, unless its group assigns it to another.
fn is_due(members: &BTreeMap<&str, Member<'_>>, name: &str, key: &str) -> bool {
    let Some(waiter) = members.get(name).filter(|member| member.wants(key)) else {
        return false;
    };
    if waiter.owned.contains_key(key) {
        !waiter.paused.contains_key(key)
    } else {
        !members.values().any(|member| consumes(member, key))
    }
}

/// Describes a wait for the partition `key`. `is_mixed` says that some subscriber does not want that
/// partition.
fn stall(
    shared: &Shared<'_>,
    waiter: &Member<'_>,
    key: &str,
    is_mixed: bool,
    seconds: u64,
    poll: &Op,
) -> Finding {
    let (anomaly, problem, proof, mut cause_kind) = match waiter.owned.get(key) {
        Some(position) => {
            let problem = format!("received nothing from {key} {}", position.since());
            (
                Anomaly::StuckPartition,
                problem,
                position.op,
                Some(position.cause),
            )
        }
        None => {
            let problem = format!(
                "subscribed to the topic of {key} at {}, but no subscriber was assigned that partition",
                at(waiter.interest_call)
            );
            let cause_kind = unowned_cause(shared, waiter, key, is_mixed, poll);
            (
                Anomaly::UnownedPartition,
                problem,
                waiter.interest_call,
                cause_kind,
            )
        }
    };
    let is_due_to_group = matches!(
        cause_kind,
        Some(CauseKind::MixedSubscriptions | CauseKind::StaleMember | CauseKind::ReloadedMember)
    );
    let mut recreation = "";
    if shared.was_deleted(key) && !is_due_to_group {
        cause_kind = Some(CauseKind::AfterRecreation);
        recreation = ", whose topic had been recreated,";
    }
    let message = format!(
        "{} {problem}, although it kept polling until {} and the partition{recreation} accepted records for {seconds} s without a fault.",
        member(poll),
        at(poll)
    );
    let evidence = "The instance's log may show why its library did not fetch the records.";
    Finding::from_events(anomaly, message, [proof, poll])
        .with_key(key)
        .caused_by(Component::Unknown, evidence)
        .through(cause_kind)
}

/// Returns why no member consumes `key`, although `waiter` subscribed to it.
fn unowned_cause(
    shared: &Shared<'_>,
    waiter: &Member<'_>,
    key: &str,
    is_mixed: bool,
    poll: &Op,
) -> Option<CauseKind> {
    let described = unowned_partition::cause_kind(shared.facts, key, poll);
    // The subscriptions matter only if the coordinator gave the partition to nobody.
    let is_assigned = matches!(
        described,
        Some(CauseKind::StaleMember | CauseKind::ReloadedMember | CauseKind::UnclaimedAssignment)
    );
    if is_assigned {
        return described;
    }
    // With KIP-848 no member assigns partitions, so none has to watch the topics of others.
    let do_members_assign = shared.settings.rebalance != RebalanceProtocol::Consumer;
    // A rebalance that does not end is another bug than an assignment that omits a partition.
    if is_mixed && do_members_assign && described != Some(CauseKind::UnstableGroup) {
        return Some(CauseKind::MixedSubscriptions);
    }
    if matches!(
        waiter.interest,
        Interest::Topics {
            is_pattern: true,
            ..
        }
    ) {
        return Some(CauseKind::PatternSubscription);
    }
    described
}

/// Reports the call that `caller` has been blocked in for too long by `now`.
pub(super) fn blocked_call(shared: &Shared<'_>, caller: &Member<'_>, now: &Op) -> Option<Finding> {
    let call = caller.last;
    if call.kind != OpType::Invoke {
        return None;
    }
    let mut partitions = shared.sends.partitions();
    let seconds = partitions.find_map(|key| shared.overdue_seconds(key, call.time, now))?;
    let message = format!(
        "{} began a {} at {} that had not returned after {seconds} s without a fault.",
        member(call),
        call.f,
        at(call)
    );
    let evidence =
        "The brokers acknowledged records in that time, and the library's timeouts are shorter.";
    let finding = Finding::from_events(Anomaly::BlockedCall, message, [call, now])
        .caused_by(Component::Client, evidence);
    Some(finding.through(cause_in_call(call)))
}
