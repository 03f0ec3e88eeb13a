//! The rules for an input that has no output.
//!
//! They look at one process: the one that gave the input up, by committing past it or, in an
//! application without commits, by being the last to fetch it.

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::history::request_log::{Api, Reply};
use plimsoll_checkers_core::timeline::FaultWindow;

use super::context::{Context, Period};
use crate::Input;
use crate::requests::Request;

/// The last process that was responsible for an input.
struct Holder<'f> {
    process: usize,
    /// Its last fetch of the input.
    fetch: &'f Request,
    /// When it committed the input.
    commit_ns: Option<u64>,
    /// Its attempts to send an output.
    sends: Vec<&'f Request>,
}

impl Holder<'_> {
    /// Returns the time after which it was certainly done with the input.
    fn done_ns(&self) -> u64 {
        self.commit_ns.unwrap_or(self.fetch.ended_ns)
    }

    fn period(&self) -> Period {
        self.fetch.ended_ns..=self.done_ns()
    }
}

pub(super) fn diagnose(context: &Context<'_>, input: &Input<'_>) -> CauseKind {
    if context.facts.expected.consumed_from(input.id).is_some() {
        return CauseKind::DroppedFromSideTopic;
    }
    if let Some(diagnosis) = after_acknowledgment(context, input) {
        return diagnosis;
    }
    // The first stage of a pipeline is right to commit an input that it has handed on.
    if !context.facts.is_consumed() || context.requests.forwarded.contains(&input.id) {
        return without_fetch(context, input);
    }
    let holder = match holder(context, input) {
        Ok(holder) => holder,
        Err(diagnosis) => return diagnosis,
    };
    if is_skipped_redelivery(context, input, &holder) {
        return CauseKind::SkippedRedelivery;
    }
    match holder.sends.first().zip(holder.sends.last()) {
        Some((first, last)) => after_failed_send(context, &holder, first, last),
        None => without_send(context, input, &holder),
    }
}

/// Returns a diagnosis if the application had reason to believe that all outputs were stored.
fn after_acknowledgment(context: &Context<'_>, input: &Input<'_>) -> Option<CauseKind> {
    let acks = context.requests.trusted_acks(input.id);
    if acks.len() < context.facts.expected.count(input.id).max(1) as usize {
        return None;
    }
    let results = context.facts.output_log.results.values();
    let mut aborted = results.flat_map(|result| result.aborted.iter().chain(&result.open));
    if aborted.any(|(_, id)| *id == input.id) {
        // After a commit within the transaction, it is the redelivery that was lost.
        let commit = context.requests.commit_past(input)?;
        let is_plain = commit.api == Api::OffsetCommit;
        return is_plain.then_some(CauseKind::CommittedOutsideTransaction);
    }
    Some(if acks.iter().all(|ack| *ack >= 0) {
        CauseKind::WeakAcks
    } else {
        CauseKind::LostByCluster
    })
}

/// Diagnoses an input of which only the sends are visible, because it did not come straight from the input topic.
fn without_fetch(context: &Context<'_>, input: &Input<'_>) -> CauseKind {
    let settings = context.facts.header.app.as_ref();
    let description = settings
        .and_then(|app| app.input.as_ref())
        .filter(|_| !context.requests.forwarded.contains(&input.id));
    let is_request = description.is_some_and(|description| !description.is_stored_first);
    let is_stored = description.is_some_and(|description| description.is_stored_first);
    let sends = context.requests.sends(input.id);
    match sends.last() {
        // The sender of a request may have heard of the failure too late.
        Some(last) if is_request && last.ended_ns > input.op.time => CauseKind::AcceptedBeforeAck,
        Some(last) if is_given_up(context, last) => CauseKind::IgnoredDeliveryError,
        None if is_request && context.facts.info.output.is_some() => CauseKind::AcceptedBeforeAck,
        None if is_stored && is_passed_after_restart(context, input) => CauseKind::SkippedAtRestart,
        _ => CauseKind::Unknown,
    }
}

/// Returns whether the first process to send the output of a newer input was started again after `input`.
/// Inputs that were written at the same time have no known order.
fn is_passed_after_restart(context: &Context<'_>, input: &Input<'_>) -> bool {
    let (all, processes) = (&context.requests.all, &context.requests.processes);
    let is_newer = |id: &i64| {
        let other = context.facts.input(*id);
        other.is_some_and(|other| other.sent_ns > input.op.time)
    };
    let mut later = all[all.partition_point(|request| request.sent_ns < input.op.time)..].iter();
    let passing = later.find(|send| send.fields.values.iter().any(is_newer));
    passing.is_some_and(|send| {
        let start_ns = processes[send.process].start_ns;
        start_ns > input.sent_ns && processes.iter().any(|process| process.end_ns() <= start_ns)
    })
}

/// The error is the diagnosis of an input that no responsible process has fetched.
fn holder<'f>(context: &Context<'f>, input: &Input<'_>) -> Result<Holder<'f>, CauseKind> {
    let requests = context.requests;
    let (commit, fetches) = (requests.commit_past(input), requests.fetches(input.id));
    let fetch = match commit {
        Some(commit) => fetches
            .iter()
            .rfind(|fetch| fetch.process == commit.process && fetch.ended_ns <= commit.sent_ns),
        None => fetches.last(),
    };
    let Some(fetch) = fetch else {
        let is_skipped =
            commit.is_some() || requests.all.iter().any(|request| is_beyond(request, input));
        return Err(if is_skipped {
            CauseKind::Skipped
        } else {
            CauseKind::Unknown
        });
    };
    let mut sends = requests.sends(input.id);
    sends.retain(|send| send.process == fetch.process);
    Ok(Holder {
        process: fetch.process,
        fetch,
        commit_ns: commit.map(|commit| commit.sent_ns),
        sends,
    })
}

/// Returns whether `request` fetched only later offsets of the partition of `input`.
fn is_beyond(request: &Request, input: &Input<'_>) -> bool {
    let first = request.fetched_offsets().map(|offsets| offsets.start);
    request.is_about(input.partition) && first > input.offset
}

fn is_skipped_redelivery(context: &Context<'_>, input: &Input<'_>, holder: &Holder<'_>) -> bool {
    let (requests, again_ns) = (context.requests, holder.fetch.ended_ns);
    let has_died = |request: &&Request| requests.processes[request.process].end_ns() < again_ns;
    let was_interrupted = requests.fetches(input.id).iter().any(has_died)
        || holder.sends.iter().any(|send| send.ended_ns < again_ns);
    was_interrupted
        && holder.sends.iter().all(|send| send.sent_ns < again_ns)
        && !has_other_reason_to_lose(context, input, holder)
}

/// Returns whether the holder could have lost a redelivered input for a reason besides its being old.
fn has_other_reason_to_lose(context: &Context<'_>, input: &Input<'_>, holder: &Holder<'_>) -> bool {
    let (process, done_ns) = (holder.process, holder.done_ns());
    if context.first_loss_ns.contains_key(&process) {
        // It also lost inputs that were new.
        true
    } else if context.has_passed_over(holder.fetch, input.id) {
        false
    } else if context.has_lived_on(process, done_ns) {
        context.dependency_fault(done_ns..=done_ns).is_some()
    } else {
        // Its death cut the work short only if the application commits ahead of its work.
        !context.commits_after_sending
    }
}

fn after_failed_send(
    context: &Context<'_>,
    holder: &Holder<'_>,
    first: &Request,
    last: &Request,
) -> CauseKind {
    let commit_ns = holder.commit_ns.unwrap_or(u64::MAX);
    if commit_ns < first.sent_ns {
        CauseKind::CommittedBeforeWork
    } else if last.ended_ns <= commit_ns && is_given_up(context, last) {
        CauseKind::IgnoredDeliveryError
    } else {
        CauseKind::CommittedBeforeAck
    }
}

/// Returns whether the client library gave up after the attempt `last`, and so reported an error.
fn is_given_up(context: &Context<'_>, last: &Request) -> bool {
    match last.reply() {
        Reply::Ok => false,
        Reply::Error { is_retriable, .. } if !is_retriable => true,
        _ => context.has_lived_on(last.process, last.ended_ns),
    }
}

fn without_send(context: &Context<'_>, input: &Input<'_>, holder: &Holder<'_>) -> CauseKind {
    let dependency_fault = context.dependency_fault(holder.period());
    if !context.has_outlived(holder.process, input.id, holder.done_ns()) {
        // An outage hides whether it was done with the input, unless a survivor did the same.
        let is_shared =
            |fault: &FaultWindow| has_dropping_survivor(context, fault.from_ns..=fault.end_ns());
        let shutdown_ns = context.requests.processes[holder.process].shutdown_ns;
        let was_stopping =
            shutdown_ns.is_some_and(|shutdown_ns| Some(shutdown_ns) <= holder.commit_ns);
        return match dependency_fault.is_some_and(is_shared) {
            true => CauseKind::DroppedInDependencyFault,
            false if was_stopping => CauseKind::CommittedAtShutdown,
            false => CauseKind::CommittedBeforeWork,
        };
    }
    if was_held_with_malformed(context, holder) {
        CauseKind::DroppedWithMalformedInput
    } else if dependency_fault.is_some() {
        CauseKind::DroppedInDependencyFault
    } else if let Some(diagnosis) = while_sends_failed(context, holder) {
        diagnosis
    } else if context.has_rebalance(holder.fetch, holder.done_ns()) {
        CauseKind::DroppedInRebalance
    } else if drops_inputs(context, holder) {
        CauseKind::Dropped
    } else {
        // It still held the input when the harness stopped it, as in a buffer that is never flushed.
        CauseKind::CommittedBeforeWork
    }
}

/// Returns whether the process went on to later inputs after losing this one, or an earlier one.
fn drops_inputs(context: &Context<'_>, holder: &Holder<'_>) -> bool {
    let first_ns = context.first_loss_ns.get(&holder.process);
    let since_ns = holder.fetch.ended_ns.min(*first_ns.unwrap_or(&u64::MAX));
    context.has_moved_on(holder.process, since_ns)
}

/// The batch of an application can span several fetches, so it is the commit that bounds it.
fn was_held_with_malformed(context: &Context<'_>, holder: &Holder<'_>) -> bool {
    let malformed = context.facts.expected.malformed.iter();
    malformed
        .filter_map(|id| context.facts.input(*id))
        .any(|input| {
            let is_own = |request: &&Request| {
                request.process == holder.process && request.ended_ns <= holder.done_ns()
            };
            let commit = context.requests.commit_past(input);
            context.requests.fetches(input.id).iter().any(is_own)
                && commit.is_none_or(|commit| commit.sent_ns >= holder.fetch.ended_ns)
        })
}

/// A record can fail without ever being sent: it expires in the producer's buffer, or the producer refuses
/// it after an error. That is the likely fate of an input if the process gave up on outputs that it did send.
fn while_sends_failed(context: &Context<'_>, holder: &Holder<'_>) -> Option<CauseKind> {
    let is_fault = |request: &&Request| {
        let mut faults = context.faults(holder.period());
        faults.any(|fault| fault.contains(request.ended_ns))
    };
    let all = context.failed_sends(holder.process, 0..=u64::MAX);
    let near = context.failed_sends(holder.process, holder.period());
    let failed = Vec::from_iter(near.chain(all.filter(is_fault)));
    let has_lost_input = |send: &Request| {
        let mut ids = send.fields.values.iter();
        ids.any(|id| context.lost.contains(id))
    };
    let earlier = context.failed_sends(holder.process, 0..=holder.done_ns());
    if earlier.chain(failed.iter().copied()).any(has_lost_input) {
        Some(CauseKind::IgnoredDeliveryError)
    } else {
        (!failed.is_empty()).then_some(CauseKind::DroppedWhileOutputStalled)
    }
}

/// Returns whether a process that lived on gave up a lost input in `period`.
fn has_dropping_survivor(context: &Context<'_>, period: Period) -> bool {
    let inputs = context.lost.iter().rev();
    let inputs = inputs.filter_map(|id| context.facts.input(*id));
    let mut holders = inputs.filter_map(|input| holder(context, input).ok());
    holders.any(|other| {
        period.contains(&other.done_ns()) && context.has_lived_on(other.process, other.done_ns())
    })
}
