//! The rules for an output that is repeated, out of order or wrong.

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::timeline::SentRequest;

use super::context::Context;
use super::transaction::Transaction;
use super::{loss, membership};
use crate::{Input, pairs};

pub(super) fn duplicate(context: &Context<'_>, input: &Input<'_>) -> CauseKind {
    let fetches = context.requests.fetches(input.id);
    let mut sends = context.requests.sends(input.id);
    sends.retain(|send| send.outcome() != Outcome::Fail);
    let is_fetched_between = |first: &SentRequest, next: &SentRequest| {
        let mut times_ns = fetches.iter().map(|fetch| fetch.ended_ns);
        times_ns.any(|time_ns| (first.sent_ns..next.sent_ns).contains(&time_ns))
    };
    let is_redelivered = if sends.is_empty() {
        fetches.len() > 1
    } else {
        pairs(&sends)
            .any(|(first, next)| first.process != next.process || is_fetched_between(first, next))
    };
    if is_redelivered {
        sends
            .iter()
            .find_map(|send| stale_transaction(context, &fetches, send))
            .unwrap_or(CauseKind::Redelivered)
    } else if pairs(&sends).any(|(first, _)| !first.is_acknowledged()) {
        // A confirmation by a later batch does not count, because it came only after the repetition.
        CauseKind::RetriedWithoutIdempotence
    } else if sends.is_empty() && was_held_in_dependency_fault(context, input) {
        CauseKind::RepeatedCall
    } else {
        CauseKind::Unknown
    }
}

/// Returns why the transaction of `send` could commit after its input had passed to another owner, if
/// its requests show that. `fetches` are those of the input.
fn stale_transaction(
    context: &Context<'_>,
    fetches: &[&SentRequest],
    send: &SentRequest,
) -> Option<CauseKind> {
    let transaction = Transaction::of(context, send)?;
    let commit = transaction.commit()?;
    let offsets = transaction.offsets.last()?;
    let mut own = fetches.iter().filter(|fetch| fetch.process == send.process);
    let fetch = own.rfind(|fetch| fetch.ended_ns <= send.sent_ns)?;
    if offsets.sent_generation().is_none() {
        return Some(CauseKind::UnfencedTransaction);
    }
    membership::has_new_generation(context, send.process, &(fetch.ended_ns..=commit.sent_ns))
        .then_some(CauseKind::TransactionAcrossRebalance)
}

/// Returns the cause of a total that is too high. A total includes all earlier inputs, so the redelivery of
/// any input can explain it.
pub(super) fn counted_twice(context: &Context<'_>) -> CauseKind {
    if context.has_redelivery {
        CauseKind::Redelivered
    } else {
        CauseKind::Unknown
    }
}

/// Returns why the output of `input` comes after that of the later input `by`.
pub(super) fn reordering(context: &Context<'_>, input: &Input<'_>, by: i64) -> CauseKind {
    let mut later_sends = context.requests.sends(by).into_iter();
    let Some(overtaking) = later_sends.find(|send| send.outcome() != Outcome::Fail) else {
        return CauseKind::Unknown;
    };
    let mut own_sends = context.requests.sends(input.id).into_iter();
    let Some(first) = own_sends.find(|send| send.process == overtaking.process) else {
        return CauseKind::Unknown;
    };
    // During a fault, most outputs have a failed send nearby, which would look like their cause. If the
    // application also reorders without faults, that is the better explanation.
    if reorders_without_faults(context) {
        return CauseKind::ProcessedOutOfOrder;
    }
    // The two outputs were first sent to different partitions, between which no producer keeps an order.
    if context.moves_keys_without_fault && first.produced() != overtaking.produced() {
        return CauseKind::PartitionerIgnoresKey;
    }
    let was_retried = first.sent_ns <= overtaking.sent_ns && first.outcome() != Outcome::Ok;
    // Of several outputs, the one that was overtaken need not be the first.
    let has_retried_another = context.facts.expected.count(input.id) > 1
        && own_sends.any(|send| send.process == first.process && send.outcome() != Outcome::Ok);
    // A client library can also hold back a batch that it never got to send.
    if was_retried
        || has_retried_another
        || has_failed_before(context, input, first)
        || follows_broker_failure(context, first)
    {
        CauseKind::OvertakenRetry
    } else {
        CauseKind::ProcessedOutOfOrder
    }
}

/// Returns whether the control runs processed the inputs of a key out of order.
fn reorders_without_faults(context: &Context<'_>) -> bool {
    context.facts.control_runs().is_some_and(|control_runs| {
        let mut causes = control_runs.input_causes.iter();
        causes.any(|cause| cause.kind == CauseKind::ProcessedOutOfOrder)
    })
}

/// Returns whether another send of the process failed while it held `input`, until `send`.
fn has_failed_before(context: &Context<'_>, input: &Input<'_>, send: &SentRequest) -> bool {
    let fetches = context.requests.fetches(input.id);
    let fetch = fetches.iter().rfind(|fetch| fetch.ended_ns <= send.sent_ns);
    fetch.is_some_and(|fetch| {
        let mut failed = context.failed_sends(send.process, fetch.ended_ns..=send.sent_ns);
        failed.next().is_some()
    })
}

/// Returns whether a broker has stopped since the process last had a send to that partition acknowledged.
fn follows_broker_failure(context: &Context<'_>, send: &SentRequest) -> bool {
    let mut all = context.requests.all.iter();
    let previous = all.rfind(|other| {
        other.process == send.process
            && other.produced() == send.produced()
            && other
                .confirmed_ns
                .is_some_and(|time_ns| time_ns < send.sent_ns)
    });
    previous.is_some_and(|previous| context.has_broker_failure(previous.ended_ns..=send.sent_ns))
}

/// Returns why an output is in another partition than the earlier ones of its key.
pub(super) fn split_key(context: &Context<'_>) -> CauseKind {
    if context.moves_keys_without_fault {
        CauseKind::PartitionerIgnoresKey
    } else {
        CauseKind::UnstablePartitioner
    }
}

pub(super) fn wrong(context: &Context<'_>, input: &Input<'_>) -> CauseKind {
    // A loss makes every later total of its key wrong.
    let mut earlier = context.lost.range(..input.id).rev();
    let lost = earlier.find(|id| context.key(**id) == context.key(input.id));
    if let Some(lost) = lost.and_then(|id| context.facts.input(*id)) {
        return loss::cause_of(context, lost);
    }
    // The sends show which processes computed the output. If it is not in a topic, the fetches do.
    let mut authors = context.requests.sends(input.id);
    if authors.is_empty() {
        authors = context.requests.fetches(input.id);
    }
    let has_taken_over = |request: &&SentRequest| context.has_taken_over(request, input);
    if was_held_in_dependency_fault(context, input) {
        CauseKind::WrongInDependencyFault
    } else if authors.iter().any(has_taken_over) {
        CauseKind::WrongAfterTakeover
    } else {
        CauseKind::Unknown
    }
}

fn was_held_in_dependency_fault(context: &Context<'_>, input: &Input<'_>) -> bool {
    let requests = context.requests;
    let fetches = requests.fetches(input.id);
    let sends = requests.sends(input.id);
    let from_ns = fetches
        .first()
        .map_or(input.sent_ns, |fetch| fetch.ended_ns);
    let end = sends.last().copied().or(requests.commit_past(input));
    let to_ns = end.map_or(from_ns, |request| request.sent_ns);
    context.dependency_fault(from_ns..=to_ns).is_some()
}
