//! Finds elements that were dequeued out of order or skipped.

use plimsoll_checkers_core::finding::Anomaly;

use super::parse::{Element, Queue};
use super::{Counterexample, NEVER};

/// Finds pairs where `a` was enqueued before `b` but `b` was dequeued first, at most one per `b`.
pub(super) fn violations(queue: &Queue) -> Vec<Counterexample> {
    // Sweep over `b` by enqueue invocation, tracking every `a` whose enqueue has completed.
    let mut ended: Vec<&Element> = queue.elements.iter().filter(is_acked).collect();
    let taken = |element: &&Element| !queue.open_dequeues.is_empty() && element.dequeue().is_none();
    // `missing` handles elements that an indeterminate dequeue may have removed.
    ended.retain(|element| !taken(element));
    ended.sort_by_key(|element| element.enqueue().ret);
    let mut started: Vec<&Element> = queue
        .elements
        .iter()
        .filter(|element| element.dequeue().is_some())
        .collect();
    started.sort_by_key(|element| element.enqueue().inv);
    let mut ended = ended.into_iter().peekable();
    let mut last_out: Option<&Element> = None;
    let mut violations = Vec::new();
    for b in started {
        while let Some(a) = ended.next_if(|a| a.enqueue().ret < b.enqueue().inv) {
            if last_out.is_none_or(|last| begin_out(a) > begin_out(last)) {
                last_out = Some(a);
            }
        }
        if let (Some(a), Some(dequeue)) = (last_out, b.dequeue())
            && dequeue.ret < begin_out(a)
        {
            violations.push(wrong_order(a, b));
        }
    }
    violations
}

fn is_acked(element: &&Element) -> bool {
    element.enqueue().ret != NEVER
}

fn begin_out(element: &Element) -> u32 {
    element.dequeue().map_or(NEVER, |dequeue| dequeue.inv)
}

fn wrong_order(a: &Element, b: &Element) -> Counterexample {
    let (in_a, in_b) = (a.enqueue(), b.enqueue());
    let out_b = b.dequeue().map_or(NEVER, |dequeue| dequeue.ret);
    let message = match a.dequeue() {
        Some(_) => format!(
            "{} was enqueued before {}, but dequeued after it.",
            a.name, b.name
        ),
        None => format!(
            "{} was never dequeued, although {} was enqueued later and dequeued.",
            a.name, b.name
        ),
    };
    let kind = match a.dequeue() {
        Some(_) => Anomaly::RealtimeOrder,
        None => Anomaly::LostWrite,
    };
    let out_a = begin_out(a);
    Counterexample::new(kind, vec![in_a.ret, in_b.inv, out_b, out_a], message)
}

/// Finds elements that are out of order within a single drain.
pub(super) fn within_drains(queue: &Queue) -> Vec<Counterexample> {
    let mut violations = Vec::new();
    for (end, order) in &queue.drains {
        let mut first_in: Option<&Element> = None;
        for &index in order.iter().rev() {
            let element = &queue.elements[index];
            if let Some(later) =
                first_in.filter(|later| later.enqueue().ret < element.enqueue().inv)
            {
                let message = format!(
                    "{} was enqueued before {}, but a drain returned them in the opposite order.",
                    later.name, element.name
                );
                let ops = vec![later.enqueue().ret, element.enqueue().inv, *end];
                violations.push(Counterexample::new(Anomaly::RealtimeOrder, ops, message));
            }
            if first_in.is_none_or(|later| element.enqueue().ret < later.enqueue().ret) {
                first_in = Some(element);
            }
        }
    }
    violations
}

/// Reports a loss if there are too few indeterminate dequeues to account for the missing elements.
///
/// An element must be removed before the dequeue of any later element completes.
pub(super) fn missing(queue: &Queue) -> Vec<Counterexample> {
    if queue.open_dequeues.is_empty() {
        return Vec::new();
    }
    let mut deadlines: Vec<(Deadline, &Element)> = queue
        .elements
        .iter()
        .filter(|element| is_acked(element) && element.dequeue().is_none())
        .filter_map(|element| Some((deadline(queue, element)?, element)))
        .collect();
    deadlines.sort_by_key(|(deadline, _)| deadline.at);
    let mut open = queue.open_dequeues.clone();
    open.sort_unstable();
    for (count, (Deadline { at, .. }, element)) in deadlines.iter().enumerate() {
        let in_time = open.partition_point(|begin| begin <= at);
        if in_time <= count {
            let message = format!(
                "{} and {count} other elements must have been dequeued before op {at}, but only {in_time} indeterminate dequeues had begun by then.",
                element.name
            );
            let missing = deadlines[..=count].iter();
            let mut ops: Vec<u32> = missing
                .flat_map(|(deadline, missing)| {
                    [missing.enqueue().ret, deadline.since, deadline.at]
                })
                .collect();
            ops.extend(&open[..in_time]);
            return vec![Counterexample::new(Anomaly::LostWrite, ops, message)];
        }
    }
    Vec::new()
}

/// The position by which a missing element must have been removed.
struct Deadline {
    /// The completion of the dequeue of a later element.
    at: u32,
    /// The invocation of that element's enqueue.
    since: u32,
}

fn deadline(queue: &Queue, a: &Element) -> Option<Deadline> {
    let later = queue
        .elements
        .iter()
        .filter(|b| a.enqueue().ret < b.enqueue().inv);
    let each = later.filter_map(|b| {
        let (at, since) = (b.dequeue()?.ret, b.enqueue().inv);
        Some(Deadline { at, since })
    });
    each.min_by_key(|deadline| deadline.at)
}
