//! `queue`: a linearizable FIFO queue.
//!
//! With distinct values, it is enough to look for a few patterns (Bouajjani, Emmi, Enea and Hamza,
//! "On Reducing Linearizability to State Reachability", ICALP 2015). An indeterminate enqueue
//! counts only if its value was dequeued. An indeterminate dequeue may have removed a missing
//! element. A dequeue that returns null found the queue empty.
//!
//! Histories with repeated values, or with both indeterminate and empty dequeues, require a search.

mod empties;
mod order;
mod parse;
mod search;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::{History, HistoryError, Model};
use plimsoll_checkers_core::verdict::{Level, ModelVerdict, Validity};

use self::parse::Queue;
use super::ModelOptions;
use super::client_ops::require_known_ops;
use super::counterexample::Counterexample;
use crate::search::register::NEVER;
use crate::search::sequential::Span;

pub(super) fn check(
    history: &History,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    require_known_ops(history, Model::Queue)?;
    let queue = parse::read(history)?;
    let mut verdict = ModelVerdict::of(Model::Queue);
    verdict.counts = queue.counts();
    verdict.refutable_reads = queue.dequeues() as u64;
    for violation in unwritten_values(&queue) {
        verdict.add(violation.into_finding(history));
    }
    if verdict.findings.is_empty() {
        check_order(history, &queue, options, &mut verdict);
    }
    verdict.level = match verdict.valid() {
        Validity::Valid if verdict.refutable_reads > 0 => Level::Linearizable,
        _ => Level::Unknown,
    };
    Ok(verdict)
}

fn check_order(
    history: &History,
    queue: &Queue,
    options: &ModelOptions,
    verdict: &mut ModelVerdict,
) {
    let both = !queue.open_dequeues.is_empty() && !queue.empties.is_empty();
    if both && !queue.repeats {
        // Violations among acknowledged ops can be found without a search.
        for violation in order::violations(queue) {
            verdict.add(violation.into_finding(history));
        }
        if !verdict.findings.is_empty() {
            return;
        }
    }
    if both || queue.repeats {
        match search::some_order_fits(queue, options.budget) {
            search::SearchOutcome::Linearizable => {}
            search::SearchOutcome::None { at } => {
                let message = "The history up to this op has no linearization.";
                let violation =
                    Counterexample::new(Anomaly::NotLinearizable, vec![at], message.to_owned());
                verdict.add(violation.into_finding(history));
            }
            search::SearchOutcome::OutOfBudget { steps } => {
                verdict.add_not_tested(Reason::OutOfBudget { steps })
            }
        }
        return;
    }
    let mut violations = order::violations(queue);
    violations.extend(order::within_drains(queue));
    violations.extend(order::missing(queue));
    violations.extend(empties::covered(queue));
    for violation in violations {
        verdict.add(violation.into_finding(history));
    }
}

/// Finds values that were dequeued without being enqueued, or dequeued too often.
fn unwritten_values(queue: &Queue) -> Vec<Counterexample> {
    let mut violations = Vec::new();
    for element in &queue.elements {
        let Some(Span { ret, .. }) = element.dequeue() else {
            continue;
        };
        let name = &element.name;
        if element.enqueues.is_empty() {
            let (kind, how) = match element.failed {
                NEVER => (Anomaly::PhantomRead, "but was never enqueued"),
                _ => (Anomaly::G1a, "but its enqueue failed"),
            };
            let message = format!("Element {name} was dequeued, {how}.");
            violations.push(Counterexample::new(
                kind,
                vec![element.failed, ret],
                message,
            ));
        } else if !queue.repeats && ret < element.enqueues[0].inv {
            let message = format!("Element {name} was dequeued before its enqueue began.");
            let ops = vec![ret, element.enqueues[0].inv];
            violations.push(Counterexample::new(Anomaly::PhantomRead, ops, message));
        }
        if element.dequeues.len() > element.enqueues.len().max(1) {
            let message = format!("Element {name} was dequeued more often than it was enqueued.");
            let taken = element.dequeues.iter().map(|dequeue| dequeue.ret).collect();
            violations.push(Counterexample::new(Anomaly::Duplicate, taken, message));
        }
    }
    violations
}
