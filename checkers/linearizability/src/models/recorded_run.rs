//! Rules for the sets and queues of a run that plimsoll recorded. A third-party history keeps Jepsen's.

use std::collections::BTreeSet;

use plimsoll_checkers_core::coverage::{Reason, unfinished};
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::events::PhaseStart;
use plimsoll_checkers_core::history::{History, Model, Observation, Outcome, key_of};
use plimsoll_checkers_core::verdict::{Level, ModelVerdict, Validity};

/// Withdraws the losses of a run whose final read did not finish, because the missing elements may
/// still be stored. A third-party history has no phases, and keeps Jepsen's rule.
pub fn require_final_read(verdict: &mut ModelVerdict, history: &History) {
    let is_recorded = history.ops().iter().any(PhaseStart::is);
    let is_undrained = verdict.model == Model::TotalQueue && !was_drained(history);
    let reason = unfinished(history).or(is_undrained.then_some(Reason::QueueNotDrained));
    if is_recorded && let Some(reason) = reason {
        verdict.withdraw(
            Anomaly::LostWrite,
            Reason::PossiblyStillStored {
                reason: Box::new(reason),
            },
        );
        verdict.counts.lost_count = None;
        verdict.details.remove("lost");
        verdict.summarize();
    }
}

/// Returns whether a drain, or a dequeue that found nothing, began after the last enqueue.
fn was_drained(history: &History) -> bool {
    let ends = history
        .operations()
        .filter_map(|op| match (op.f(), op.outcome()) {
            ("enqueue", Outcome::Ok) => Some(false),
            ("drain", Outcome::Ok) => Some(true),
            ("dequeue", Outcome::Ok) => op.output().is_null().then_some(true),
            ("dequeue", Outcome::Fail) => op.completion?.error.is_none().then_some(true),
            _ => None,
        });
    ends.last() == Some(true)
}

/// Makes the verdict on a set unknown if a repeated add could have restored a lost element.
///
/// Retrying an add that was not acknowledged is allowed.
pub fn require_unique_elements(verdict: &mut ModelVerdict, history: &History) {
    if !matches!(verdict.model, Model::Set | Model::SetFull) || verdict.valid() != Validity::Valid {
        return;
    }
    let mut acked = BTreeSet::new();
    for add in history.operations().filter(|op| op.f() == "add") {
        let element = (key_of(add.invocation), add.input().to_string());
        if add.outcome() != Outcome::Fail && acked.contains(&element) {
            verdict.level = Level::Unknown;
            return verdict.add_not_tested(Reason::RepeatedElement {
                element: add.input().to_string(),
            });
        }
        if add.is_ok() {
            acked.insert(element);
        }
    }
}
