//! The rules for inputs that an application holds before they have an output: in a join or in a window.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::request_log::Reply;
use plimsoll_checkers_core::timeline::{InstanceProcessId, SentRequest};

use super::InputCause;
use super::context::Context;
use super::loss::{self, Holder};
use crate::Input;

/// Returns whether the application reads a topic besides its input. That can be a changelog, from which it
/// restores the inputs that it held, so an early commit need not lose them.
fn may_restore_state(context: &Context<'_>) -> bool {
    let requests = context.requests.all.iter();
    requests
        .filter_map(|request| request.fetched())
        .any(|partition| !context.facts.info.is_input(partition))
}

/// Returns why the join of which `input` is the first part has no output.
pub(super) fn in_join(context: &Context<'_>, input: &Input<'_>) -> CauseKind {
    let requests = context.requests;
    if !requests.trusted_acks(input.id).is_empty() {
        return loss::cause_of(context, input);
    }
    let ids = context.facts.join().parts(input.id);
    let parts = Vec::from_iter(ids.filter_map(|id| context.facts.input(id)));
    if were_parts_separated(context, &parts) && !may_restore_state(context) {
        return CauseKind::CommittedBeforeJoin;
    }
    // A join can be computed only when its last part has been fetched, so that part explains the loss. A part
    // that was never fetched counts as the last.
    let last = parts.into_iter().max_by_key(|part| {
        let fetches = requests.fetches(part.id);
        fetches.last().map_or(u64::MAX, |fetch| fetch.ended_ns)
    });
    match last {
        Some(last) => loss::cause_of(context, last),
        None => loss::cause_of(context, input),
    }
}

/// Returns whether one part was committed, and another then went to a process that sent nothing: to
/// another process, or to the same one after a rebalance.
fn were_parts_separated(context: &Context<'_>, parts: &[&Input<'_>]) -> bool {
    let holders = parts.iter().filter_map(|part| loss::holder(context, part));
    let mut committed =
        Vec::from_iter(holders.filter_map(|holder| Some((holder.commit_ns?, holder))));
    committed.sort_by_key(|(commit_ns, _)| *commit_ns);
    let [(commit_ns, first), .., (_, last)] = committed.as_slice() else {
        return false;
    };
    let between = *commit_ns..=last.fetch.ended_ns;
    let has_rejoined = !between.is_empty()
        && context
            .requests
            .all
            .first_join(last.process, &between)
            .is_some();
    (first.process != last.process || has_rejoined) && last.sends.is_empty()
}

/// Returns why inputs were lost although no output names its input. `is_sum` says that the outputs are
/// aggregates. An output follows the fetch of its input, so it is enough to know when any was sent.
pub(super) fn without_ids(context: &Context<'_>, is_sum: bool) -> Option<InputCause> {
    if may_restore_state(context) {
        return None;
    }
    let sends = OutputSends::new(context);
    let unsent_kind = if is_sum {
        CauseKind::CommittedBeforeFlush
    } else {
        CauseKind::CommittedBeforeWork
    };
    let mut has_unsent = false;
    let mut has_unacknowledged = false;
    for input in &context.facts.inputs {
        let Some(Holder {
            fetch,
            commit_ns: Some(commit_ns),
            ..
        }) = loss::holder(context, input)
        else {
            continue;
        };
        let later = sends.after(fetch);
        let before_commit = &later[..later.partition_point(|send| send.sent_ns < commit_ns)];
        if !before_commit.is_empty() {
            let is_done = |send: &&SentRequest| {
                send.fields.acks == Some(0)
                    || send
                        .confirmed_ns
                        .is_some_and(|time_ns| time_ns <= commit_ns)
            };
            has_unacknowledged |= !before_commit.iter().any(is_done);
        } else if !is_sum && has_outlived_dependency_fault(context, fetch, commit_ns) {
            return Some(InputCause {
                id: Some(input.id),
                kind: CauseKind::DroppedInDependencyFault,
            });
        } else if later.iter().all(|send| send.outcome() == Outcome::Fail) {
            // This input is certainly among the lost ones, so its life can be the evidence.
            return Some(InputCause {
                id: Some(input.id),
                kind: unsent_kind,
            });
        } else {
            has_unsent = true;
        }
    }
    let kind = if has_unsent {
        unsent_kind
    } else if sends.all().any(|send| is_ignored_rejection(context, send)) {
        CauseKind::IgnoredDeliveryError
    } else if has_unacknowledged {
        CauseKind::CommittedBeforeAck
    } else {
        return None;
    };
    Some(InputCause { id: None, kind })
}

/// Returns whether a dependency failed between `fetch` and `commit_ns`, and the process outlived that fault,
/// so that no crash explains the loss.
fn has_outlived_dependency_fault(
    context: &Context<'_>,
    fetch: &SentRequest,
    commit_ns: u64,
) -> bool {
    let fault = context.dependency_fault(fetch.ended_ns..=commit_ns);
    fault.is_some_and(|fault| context.requests.sender(fetch).end_ns() > fault.end_ns())
}

/// Returns whether `send` got an error that no library retries, and its process then committed without
/// writing to that partition again.
fn is_ignored_rejection(context: &Context<'_>, send: &SentRequest) -> bool {
    let Reply::Error {
        is_retriable: false,
        ..
    } = send.reply()
    else {
        return false;
    };
    let is_commit = |request: &SentRequest| request.commit().is_some();
    let later = context.requests.all.sent_since(send.ended_ns);
    later
        .iter()
        .filter(|request| request.process == send.process && request.id != send.id)
        .find(|request| is_commit(request) || request.produced() == send.produced())
        .is_some_and(is_commit)
}

/// The attempts to write to the output topic, by process and in the order in which they were sent.
struct OutputSends<'f>(BTreeMap<InstanceProcessId, Vec<&'f SentRequest>>);

impl<'f> OutputSends<'f> {
    fn new(context: &Context<'f>) -> Self {
        let mut by_process: BTreeMap<InstanceProcessId, Vec<&'f SentRequest>> = BTreeMap::new();
        for request in context.requests.all.iter() {
            if context.facts.output_acks(request).is_some() {
                by_process.entry(request.process).or_default().push(request);
            }
        }
        Self(by_process)
    }

    fn all(&self) -> impl Iterator<Item = &'f SentRequest> {
        self.0.values().flatten().copied()
    }

    /// Returns those that the process of `fetch` made after it had received the records.
    fn after(&self, fetch: &SentRequest) -> &[&'f SentRequest] {
        let sends = self.0.get(&fetch.process).map_or(&[][..], Vec::as_slice);
        &sends[sends.partition_point(|send| send.sent_ns < fetch.ended_ns)..]
    }
}
