//! Parses a history into the enqueues and dequeues of each element.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{History, HistoryError, OpType};
use plimsoll_checkers_core::verdict::Counts;
use serde_json::Value as Json;

use super::NEVER;
use crate::models::client_ops::{acknowledgment, invocations, list, value};
use crate::search::sequential::Span;

/// The ops on one value.
#[derive(Debug, Default)]
pub(super) struct Element {
    pub name: String,
    /// Enqueues that may have taken effect, in invocation order.
    pub enqueues: Vec<Span>,
    /// Successful dequeues.
    pub dequeues: Vec<Span>,
    /// The completion of a failed enqueue, or [`NEVER`].
    pub failed: u32,
}

impl Element {
    /// Returns the span of the first enqueue.
    pub(super) fn enqueue(&self) -> Span {
        self.enqueues.first().copied().unwrap_or(Span {
            inv: NEVER,
            ret: NEVER,
        })
    }

    /// Returns the span of the first dequeue.
    pub(super) fn dequeue(&self) -> Option<Span> {
        self.dequeues.first().copied()
    }
}

/// All ops of a queue.
#[derive(Debug, Default)]
pub(super) struct Queue {
    pub elements: Vec<Element>,
    /// Dequeues that found nothing.
    pub empties: Vec<Span>,
    /// The invocations of indeterminate dequeues.
    pub open_dequeues: Vec<u32>,
    /// The completion of each drain, and the elements that it returned in order.
    pub drains: Vec<(u32, Vec<usize>)>,
    /// Some value was enqueued more than once.
    pub repeats: bool,
    attempts: u64,
    acknowledged: u64,
}

impl Queue {
    pub(super) fn counts(&self) -> Counts {
        Counts {
            attempt_count: Some(self.attempts),
            acknowledged_count: Some(self.acknowledged),
            ok_count: Some(self.dequeues() as u64),
            info_count: Some(self.open_dequeues.len() as u64),
            ..Counts::default()
        }
    }

    pub(super) fn dequeues(&self) -> usize {
        let taken = self.elements.iter().map(|element| element.dequeues.len());
        taken.sum::<usize>() + self.empties.len()
    }
}

pub(super) fn read(history: &History) -> Result<Queue, HistoryError> {
    let mut queue = Queue::default();
    let mut by_name: BTreeMap<String, usize> = BTreeMap::new();
    for (position, op) in invocations(history) {
        let end = history.partner(position);
        let kind = end.map_or(OpType::Info, |end| history.ops()[end].kind);
        let response = acknowledgment(history, position).map_or(NEVER, |end| end as u32);
        let span = Span {
            inv: position as u32,
            ret: response,
        };
        match (op.f.as_str(), kind) {
            ("enqueue", _) => {
                let element = queue.element(&mut by_name, &value(op));
                match kind {
                    OpType::Fail => element.failed = end.map_or(NEVER, |end| end as u32),
                    _ => element.enqueues.push(span),
                }
                queue.attempts += 1;
                queue.acknowledged += u64::from(kind == OpType::Ok);
            }
            (_, OpType::Fail) => {}
            ("drain", OpType::Info) => {
                return Err(HistoryError::new(
                    history.line_of(position),
                    "an indeterminate drain may have removed any element; use the total-queue model",
                ));
            }
            (_, OpType::Info) => queue.open_dequeues.push(position as u32),
            ("drain", _) => {
                let mut order = Vec::new();
                for taken in list(history, response as usize)? {
                    queue.element(&mut by_name, &taken).dequeues.push(span);
                    order.extend(by_name.get(&taken.to_string()));
                }
                queue.drains.push((response, order));
            }
            _ => match value(&history.ops()[response as usize]) {
                Json::Null => queue.empties.push(span),
                taken => queue.element(&mut by_name, &taken).dequeues.push(span),
            },
        }
    }
    queue.repeats = queue
        .elements
        .iter()
        .any(|element| element.enqueues.len() > 1);
    queue.drop_unobserved();
    Ok(queue)
}

impl Queue {
    fn element(&mut self, by_name: &mut BTreeMap<String, usize>, value: &Json) -> &mut Element {
        let name = value.to_string();
        let next = self.elements.len();
        let at = *by_name.entry(name.clone()).or_insert(next);
        if at == next {
            self.elements.push(Element {
                name,
                failed: NEVER,
                ..Element::default()
            });
        }
        &mut self.elements[at]
    }

    /// Drops indeterminate enqueues whose value was never dequeued, because they may not have
    /// happened.
    fn drop_unobserved(&mut self) {
        if self.repeats {
            return;
        }
        for element in &mut self.elements {
            if element.dequeues.is_empty() {
                element.enqueues.retain(|enqueue| enqueue.ret != NEVER);
            }
        }
    }
}
