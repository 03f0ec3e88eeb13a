//! Tells a commit that waits for nothing from one that waits only for its own input, as in a worker pool.
//!
//! The second application already commits after its work, so it needs another fix.

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::history::FaultAction;
use plimsoll_checkers_core::timeline::SentRequest;

use super::context::Context;
use crate::Input;

/// Returns the cause of the loss of `input`, which the other rules take to be `kind`.
pub(super) fn refine(context: &Context<'_>, input: &Input<'_>, kind: CauseKind) -> CauseKind {
    let Some(commit) = context.requests.commit_past(input) else {
        return kind;
    };
    // Outputs that overtake a retry or a dead letter need no second worker.
    if !context.requests.failed_handovers(input.id).is_empty() {
        return kind;
    }
    let kind = match kind {
        CauseKind::CommittedBeforeWork | CauseKind::CommittedBeforeAck => kind,
        // The process died while its call to the dependency was hanging. Its other workers had finished later
        // inputs, but that does not show that it had given up on this one.
        CauseKind::DroppedInDependencyFault if has_died_in_hang(context, commit) => {
            CauseKind::CommittedBeforeWork
        }
        _ => return kind,
    };
    let is_out_of_order = if context.facts.info.output.is_some() {
        context.commits_out_of_order
    } else {
        has_finished_newest(context, input, commit)
    };
    if is_out_of_order {
        CauseKind::CommittedOutOfOrder
    } else {
        kind
    }
}

/// Returns whether the process of `commit` exited while a dependency left its requests unanswered.
fn has_died_in_hang(context: &Context<'_>, commit: &SentRequest) -> bool {
    let Some(exit) = context.requests.sender(commit).interruption() else {
        return false;
    };
    let mut faults = context.faults(exit.at.time_ns..=exit.at.time_ns);
    faults.any(|fault| {
        fault.description.does(FaultAction::HangDependency) && fault.from_ns <= commit.ended_ns
    })
}

/// Returns whether the sink has the newest input that `commit` covers in the partition of `input`, and no
/// other process can have written it. The request log does not show the writes to a sink.
fn has_finished_newest(context: &Context<'_>, input: &Input<'_>, commit: &SentRequest) -> bool {
    let Some(end) = commit.committed(input.partition) else {
        return false;
    };
    let input_log = &context.facts.input_log;
    let Some(newest) = input_log.records_from(input.partition, end - 1).first() else {
        return false;
    };
    let fetches = context.requests.fetches(newest.id);
    !context.lost.contains(&newest.id)
        && fetches.iter().all(|fetch| fetch.process == commit.process)
}
