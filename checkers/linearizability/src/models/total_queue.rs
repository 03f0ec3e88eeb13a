//! `total-queue`: every acknowledged element is dequeued, and only attempted elements are.
//!
//! This corresponds to `jepsen.checker/total-queue`. A drain counts as a series of dequeues, and
//! duplicates are not violations. An indeterminate dequeue may have removed one element and an
//! indeterminate drain any number. If that can explain the missing elements, the verdict is
//! unknown.

use std::collections::BTreeMap;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::{History, HistoryError, Model, OpType};
use plimsoll_checkers_core::verdict::ModelVerdict;

use super::client_ops::{
    Multiset, add, intersect, list, minus, name, ops, require_known_ops, size, to_json_array, value,
};

#[derive(Default)]
struct QueueSummary {
    attempts: Multiset,
    enqueued: Multiset,
    dequeued: Multiset,
    /// The position of each element's first acknowledged enqueue and first dequeue.
    acked_at: BTreeMap<String, usize>,
    taken_at: BTreeMap<String, usize>,
    /// The number of indeterminate ops that may have removed elements.
    open_dequeues: u64,
    open_drains: u64,
    last_dequeue: Option<usize>,
}

pub(super) fn check(history: &History) -> Result<ModelVerdict, HistoryError> {
    require_known_ops(history, Model::TotalQueue)?;
    let summary = summarize(history)?;
    let known: Multiset = summary
        .attempts
        .keys()
        .map(|name| (name.clone(), u64::MAX))
        .collect();
    let ok = intersect(&summary.dequeued, &summary.attempts);
    let unexpected = minus(&summary.dequeued, &known);
    let duplicated = minus(&minus(&summary.dequeued, &summary.attempts), &unexpected);
    let lost = minus(&summary.enqueued, &summary.dequeued);
    let recovered = minus(&ok, &summary.enqueued);
    let mut verdict = ModelVerdict::of(Model::TotalQueue);
    for name in unexpected.keys() {
        verdict.add(unexpected_element(history, &summary, name));
    }
    let taken = match summary.open_drains {
        0 => summary.open_dequeues,
        _ => u64::MAX,
    };
    if size(&lost) > taken {
        for name in lost.keys() {
            verdict.add(lost_element(history, &summary, name));
        }
    } else if !lost.is_empty() {
        verdict.add_not_tested(Reason::PossiblyDequeued {
            elements: size(&lost),
        });
    }
    verdict.counts.attempt_count = Some(size(&summary.attempts));
    verdict.counts.acknowledged_count = Some(size(&summary.enqueued));
    verdict.counts.ok_count = Some(size(&ok));
    verdict.counts.unexpected_count = Some(size(&unexpected));
    verdict.counts.duplicated_count = Some(size(&duplicated));
    verdict.counts.lost_count = Some(size(&lost));
    verdict.counts.recovered_count = Some(size(&recovered));
    for (name, set) in [
        ("unexpected", &unexpected),
        ("duplicated", &duplicated),
        ("lost", &lost),
        ("recovered", &recovered),
    ] {
        verdict.details.insert(name, to_json_array(set));
    }
    Ok(verdict)
}

fn summarize(history: &History) -> Result<QueueSummary, HistoryError> {
    let mut summary = QueueSummary::default();
    for (position, op) in ops(history) {
        match (op.f.as_str(), op.kind) {
            ("enqueue", OpType::Invoke) => add(&mut summary.attempts, &value(op)),
            ("enqueue", OpType::Ok) => {
                let element = value(op);
                summary.acked_at.entry(name(&element)).or_insert(position);
                add(&mut summary.enqueued, &element);
            }
            ("dequeue", OpType::Info) => summary.open_dequeues += 1,
            ("drain", OpType::Info) => summary.open_drains += 1,
            ("dequeue", OpType::Invoke) if history.partner(position).is_none() => {
                summary.open_dequeues += 1;
            }
            ("drain", OpType::Invoke) if history.partner(position).is_none() => {
                summary.open_drains += 1;
            }
            _ => {}
        }
        let taken = match (op.f.as_str(), op.kind) {
            // A null result means that the queue was empty.
            ("dequeue", OpType::Ok) if !value(op).is_null() => vec![value(op)],
            ("drain", OpType::Ok) => list(history, position)?,
            _ => continue,
        };
        summary.last_dequeue = Some(position);
        for element in taken {
            summary.taken_at.entry(name(&element)).or_insert(position);
            add(&mut summary.dequeued, &element);
        }
    }
    Ok(summary)
}

fn lost_element(history: &History, summary: &QueueSummary, name: &str) -> Finding {
    let at = [summary.acked_at.get(name).copied(), summary.last_dequeue];
    anomaly(
        history,
        Anomaly::LostWrite,
        at.into_iter().flatten(),
        format!("Element {name} was acknowledged, but never dequeued."),
    )
}

fn unexpected_element(history: &History, summary: &QueueSummary, name: &str) -> Finding {
    anomaly(
        history,
        Anomaly::PhantomRead,
        summary.taken_at.get(name).copied().into_iter(),
        format!("Element {name} was dequeued, but was never enqueued."),
    )
}

fn anomaly(
    history: &History,
    kind: Anomaly,
    at: impl Iterator<Item = usize>,
    message: String,
) -> Finding {
    let ops: Vec<&plimsoll_checkers_core::history::Op> =
        at.map(|position| &history.ops()[position]).collect();
    Finding {
        ops: ops.iter().map(|op| op.index).collect(),
        time_ns: ops.first().map_or(0, |op| op.time),
        message,
        ..Finding::of(kind)
    }
}
