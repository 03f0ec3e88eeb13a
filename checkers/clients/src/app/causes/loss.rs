//! The rules for an input that has no output.
//!
//! They look at one process: the one that gave the input up, by committing past it or, in an
//! application without commits, by being the last to fetch it.

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::history::request_log::{Api, Reply};
use plimsoll_checkers_core::timeline::{InstanceProcessId, SentRequest};

use super::context::Context;
use crate::Input;
use crate::time::Period;

/// The last process that was responsible for an input.
pub(super) struct Holder<'f> {
    pub process: InstanceProcessId,
    /// Its last fetch of the input.
    pub fetch: &'f SentRequest,
    /// When it committed the input.
    pub commit_ns: Option<u64>,
    /// Its attempts to send an output, or else to hand the input to another topic.
    pub sends: Vec<&'f SentRequest>,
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

pub(super) fn cause_of(context: &Context<'_>, input: &Input<'_>) -> CauseKind {
    if context.facts.expected.consumed_from(input.id).is_some() {
        return CauseKind::DroppedFromSideTopic;
    }
    if let Some(cause) = after_acknowledgment(context, input) {
        return cause;
    }
    // The first stage of a pipeline is right to commit an input that it has handed on.
    if !context.facts.is_consumed() || context.requests.forwarded.contains(&input.id) {
        return without_fetch(context, input);
    }
    if is_overshot(context, input) {
        return CauseKind::CommittedTooFar;
    }
    let Some(holder) = holder(context, input) else {
        return without_holder(context, input);
    };
    if is_skipped_redelivery(context, input, &holder) {
        return CauseKind::SkippedRedelivery;
    }
    if is_skipped_after_abort(context, &holder) {
        return CauseKind::SkippedAfterAbort;
    }
    match (holder.sends.first(), holder.sends.last()) {
        (Some(first), Some(last)) => after_failed_send(context, &holder, first, last),
        _ => without_send(context, input, &holder),
    }
}

/// Returns whether the application commits too far, and `input` is the newest that a commit passed.
fn is_overshot(context: &Context<'_>, input: &Input<'_>) -> bool {
    let (Some(commit), Some(offset)) = (context.requests.commit_past(input), input.offset) else {
        return false;
    };
    context.commits_too_far && commit.committed(input.partition) == offset.checked_add(1)
}

/// Returns a cause if the application had reason to believe that all outputs were stored.
fn after_acknowledgment(context: &Context<'_>, input: &Input<'_>) -> Option<CauseKind> {
    let acks = context.requests.trusted_acks(input.id);
    if acks.len() < context.facts.expected.count(input.id).max(1) as usize {
        return None;
    }
    let results = context.facts.output_log.results.values();
    let mut uncommitted = results.flat_map(|result| result.aborted.iter().chain(&result.open));
    if uncommitted.any(|(_, id)| *id == input.id) {
        // The output is in a transaction that was not committed. Offsets in that transaction were discarded
        // with it, so the input came again, and the other rules must explain that second attempt.
        let commit = context.requests.commit_past(input)?;
        let is_plain = commit.api == Api::OffsetCommit;
        return is_plain.then_some(CauseKind::CommittedOutsideTransaction);
    }
    Some(if context.requests.has_reused_sequence(input.id) {
        CauseKind::ReusedSequence
    } else if acks.iter().all(|ack| *ack >= 0) {
        CauseKind::WeakAcks
    } else {
        CauseKind::LostByCluster
    })
}

/// Returns the cause for an input of which only the sends are visible, because it did not come straight
/// from the input topic.
fn without_fetch(context: &Context<'_>, input: &Input<'_>) -> CauseKind {
    let description = if context.requests.forwarded.contains(&input.id) {
        None
    } else {
        context.facts.input_description()
    };
    let is_request = description.is_some_and(|description| !description.is_stored_first);
    let is_stored = description.is_some_and(|description| description.is_stored_first);
    match context.requests.sends(input.id).last() {
        // The input was a request to the application, which responded before its send had ended.
        Some(last) if is_request && last.ended_ns > input.op.time => CauseKind::AcceptedBeforeAck,
        Some(last) if is_given_up(context, last) => CauseKind::IgnoredDeliveryError,
        // The application responded to the request between two attempts to send, and died before the next
        // one.
        Some(last) if is_request && !matches!(last.reply(), Reply::Ok) => {
            CauseKind::AcceptedBeforeAck
        }
        None if is_request && context.facts.info.output.is_some() => CauseKind::AcceptedBeforeAck,
        None if is_stored && is_passed_after_restart(context, input) => CauseKind::SkippedAtRestart,
        _ => CauseKind::Unknown,
    }
}

/// Returns whether the first process to send the output of a newer input was started again after `input`.
/// Inputs that were written at the same time have no known order.
fn is_passed_after_restart(context: &Context<'_>, input: &Input<'_>) -> bool {
    let requests = context.requests;
    let is_newer = |id: &i64| {
        let other = context.facts.input(*id);
        other.is_some_and(|other| other.sent_ns > input.op.time)
    };
    let later = requests.all.sent_since(input.op.time);
    let Some(passing) = later
        .iter()
        .find(|send| send.fields.values.iter().any(is_newer))
    else {
        return false;
    };
    let start_ns = requests.sender(passing).start.time_ns;
    let is_restart = requests
        .instances
        .processes()
        .any(|process| process.end_ns() <= start_ns);
    is_restart && start_ns > input.sent_ns
}

/// Returns `None` if the process that gave `input` up has never fetched it.
pub(super) fn holder<'f>(context: &Context<'f>, input: &Input<'_>) -> Option<Holder<'f>> {
    let requests = context.requests;
    let commit = requests.commit_past(input);
    let mut fetches = requests.fetches(input.id).into_iter();
    let fetch = match commit {
        Some(commit) => fetches
            .rfind(|fetch| fetch.process == commit.process && fetch.ended_ns <= commit.sent_ns)?,
        None => fetches.next_back()?,
    };
    let mut sends = requests.sends(input.id);
    sends.extend(requests.failed_handovers(input.id));
    sends.retain(|send| send.process == fetch.process);
    Some(Holder {
        process: fetch.process,
        fetch,
        commit_ns: commit.map(|commit| commit.sent_ns),
        sends,
    })
}

/// Returns the cause for an input that no responsible process has fetched.
fn without_holder(context: &Context<'_>, input: &Input<'_>) -> CauseKind {
    let requests = context.requests;
    let is_committed = requests.commit_past(input).is_some();
    if is_committed || requests.all.iter().any(|request| is_beyond(request, input)) {
        CauseKind::Skipped
    } else {
        CauseKind::Unknown
    }
}

/// Returns whether `request` fetched only later offsets of the partition of `input`.
fn is_beyond(request: &SentRequest, input: &Input<'_>) -> bool {
    let first = request.fetched_offsets().map(|offsets| offsets.start);
    request.is_about(input.partition) && first > input.offset
}

/// Returns whether the holder fetched `input` again after an interrupted attempt, and then made no
/// attempt of its own. An application does that if it takes a redelivered input for a finished one.
fn is_skipped_redelivery(context: &Context<'_>, input: &Input<'_>, holder: &Holder<'_>) -> bool {
    let requests = context.requests;
    let refetched_ns = holder.fetch.ended_ns;
    let has_died = |request: &&SentRequest| requests.sender(request).end_ns() < refetched_ns;
    let was_interrupted = requests.fetches(input.id).iter().any(has_died)
        || holder.sends.iter().any(|send| send.ended_ns < refetched_ns);
    was_interrupted
        && holder.sends.iter().all(|send| send.sent_ns < refetched_ns)
        && !has_other_reason_to_lose(context, input, holder)
}

/// Returns whether the holder could have lost a redelivered input for a reason besides its being old.
fn has_other_reason_to_lose(context: &Context<'_>, input: &Input<'_>, holder: &Holder<'_>) -> bool {
    let process = holder.process;
    let done_ns = holder.done_ns();
    if context.first_loss_ns.contains_key(&process) {
        // The process also lost inputs that it got for the first time, so the redelivery is not the reason.
        true
    } else if context.has_passed_over(holder.fetch, input.id) {
        false
    } else if context.has_lived_on(process, done_ns) {
        context.dependency_fault(done_ns..=done_ns).is_some()
    } else {
        // The holder died. That can have lost the input only if the application commits ahead of its work.
        !context.commits_after_sending
    }
}

/// Returns whether the holder aborted a transaction after its last attempt, and later committed the input
/// without having fetched it again.
fn is_skipped_after_abort(context: &Context<'_>, holder: &Holder<'_>) -> bool {
    let Some(commit_ns) = holder.commit_ns else {
        return false;
    };
    let attempts_ns = holder.sends.iter().map(|send| send.sent_ns);
    let later = context
        .requests
        .all
        .sent_since(attempts_ns.fold(holder.fetch.ended_ns, u64::max));
    later
        .iter()
        .take_while(|request| request.sent_ns < commit_ns)
        .any(|request| request.process == holder.process && request.is_abort())
}

fn after_failed_send(
    context: &Context<'_>,
    holder: &Holder<'_>,
    first: &SentRequest,
    last: &SentRequest,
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
fn is_given_up(context: &Context<'_>, last: &SentRequest) -> bool {
    match last.reply() {
        Reply::Ok => false,
        Reply::Error {
            is_retriable: false,
            ..
        } => true,
        Reply::Error { .. } | Reply::Missing => context.has_lived_on(last.process, last.ended_ns),
    }
}

fn without_send(context: &Context<'_>, input: &Input<'_>, holder: &Holder<'_>) -> CauseKind {
    let (process, done_ns) = (holder.process, holder.done_ns());
    let has_worked_past = context.has_worked_past(process, input.id, done_ns);
    if !has_worked_past && !context.has_lived_on_for_key(process, input.id, done_ns) {
        return when_cut_short(context, holder);
    }
    if was_held_with_malformed(context, holder) {
        CauseKind::DroppedWithMalformedInput
    } else if context.dependency_fault(holder.period()).is_some() {
        CauseKind::DroppedInDependencyFault
    } else if let Some(cause) = while_sends_failed(context, holder) {
        cause
    } else if context.has_rebalance(holder.fetch, done_ns) {
        CauseKind::DroppedInRebalance
    } else if !has_worked_past && !drops_inputs(context, holder) {
        // It still held the input when the harness stopped it, as in a buffer that is never flushed.
        CauseKind::CommittedBeforeWork
    } else if context.facts.info.output.is_some() && context.has_broker_failure(holder.period()) {
        CauseKind::DroppedWhileOutputStalled
    } else {
        CauseKind::Dropped
    }
}

/// Returns the cause for an input whose holder exited before it finished any later one.
fn when_cut_short(context: &Context<'_>, holder: &Holder<'_>) -> CauseKind {
    // While a dependency is down, no process finishes anything, so this one may have dropped the input before
    // it died. That is likely if a process that survived dropped an input during the same fault.
    if let Some(fault) = context.dependency_fault(holder.period())
        && has_dropping_survivor(context, fault.from_ns..=fault.end_ns())
    {
        return CauseKind::DroppedInDependencyFault;
    }
    let shutdown_ns = context
        .requests
        .instances
        .process(holder.process)
        .shutdown_ns();
    match (shutdown_ns, holder.commit_ns) {
        (Some(shutdown_ns), Some(commit_ns)) if shutdown_ns <= commit_ns => {
            CauseKind::CommittedAtShutdown
        }
        _ => CauseKind::CommittedBeforeWork,
    }
}

/// Returns whether the process went on to later inputs after losing this one, or an earlier one.
fn drops_inputs(context: &Context<'_>, holder: &Holder<'_>) -> bool {
    let first_ns = context.first_loss_ns.get(&holder.process);
    let since_ns = first_ns.map_or(holder.fetch.ended_ns, |ns| holder.fetch.ended_ns.min(*ns));
    context.has_moved_on(holder.process, since_ns)
}

/// Returns whether the holder had an uncommitted malformed input at the same time. The batch of an
/// application can span several fetches, so it is the commit that bounds it.
fn was_held_with_malformed(context: &Context<'_>, holder: &Holder<'_>) -> bool {
    let malformed = context.facts.expected.malformed.iter();
    malformed
        .filter_map(|id| context.facts.input(*id))
        .any(|input| {
            let is_own = |request: &&SentRequest| {
                request.process == holder.process && request.ended_ns <= holder.done_ns()
            };
            let commit = context.requests.commit_past(input);
            context.requests.fetches(input.id).iter().any(is_own)
                && commit.is_none_or(|commit| commit.sent_ns >= holder.fetch.ended_ns)
        })
}

/// A record can fail without ever being sent: it expires in the producer's buffer, or the producer refuses
/// it after an error. That is likely to have happened to an input if the process gave up on outputs that it did send.
fn while_sends_failed(context: &Context<'_>, holder: &Holder<'_>) -> Option<CauseKind> {
    let is_in_same_fault = |request: &&SentRequest| {
        let mut faults = context.faults(holder.period());
        faults.any(|fault| fault.contains(request.ended_ns))
    };
    let all = context.failed_sends(holder.process, 0..=u64::MAX);
    let near = context.failed_sends(holder.process, holder.period());
    let failed = Vec::from_iter(near.chain(all.filter(is_in_same_fault)));
    let has_lost_input = |send: &SentRequest| {
        let mut ids = send.fields.values.iter();
        ids.any(|id| context.lost.contains(id))
    };
    let earlier = context.failed_sends(holder.process, 0..=holder.done_ns());
    if earlier.chain(failed.iter().copied()).any(has_lost_input) {
        Some(CauseKind::IgnoredDeliveryError)
    } else if failed.is_empty() {
        None
    } else {
        Some(CauseKind::DroppedWhileOutputStalled)
    }
}

/// Returns whether a process that lived on gave up a lost input in `period`.
fn has_dropping_survivor(context: &Context<'_>, period: Period) -> bool {
    let inputs = context.lost.iter().rev();
    let inputs = inputs.filter_map(|id| context.facts.input(*id));
    let mut holders = inputs.filter_map(|input| Some((input.id, holder(context, input)?)));
    holders.any(|(id, other)| {
        let done_ns = other.done_ns();
        period.contains(&done_ns)
            && (context.has_lived_on(other.process, done_ns)
                || context.has_worked_past(other.process, id, done_ns))
    })
}
