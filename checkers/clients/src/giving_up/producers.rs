//! `needless-failure` and `needless-fatal-error` of the producers of the `log` workload.
//!
//! Only the first failed send of a run is examined. A library may fail the records behind one that it has
//! given up on, so a later failure proves nothing.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::events::{ProducerFailed, Stopped};
use plimsoll_checkers_core::history::member::CLOSE;
use plimsoll_checkers_core::history::{History, Observation, Op, OpType, Process};
use plimsoll_checkers_core::statistics::with_separators;
use plimsoll_checkers_core::timeline::Timeline;
use plimsoll_checkers_log::LogVerdict;

use super::justification::{Episode, Retried, examine};
use super::report;
use crate::events::{at, is_library_send};

const FAILED_SEND: &str =
    "a send failed, although every error was retriable and within the client's limits";
const FATAL_ERROR: &str = "a producer raised a fatal error, although every error was retriable and within the client's limits";

/// The first send on which a library gave up.
struct FirstFailure<'h> {
    completion: &'h Op,
    /// When the oldest send began that was still open.
    oldest_ns: u64,
    /// When the producers last had no open send.
    idle_ns: u64,
}

/// Adds a finding to `verdict` if a library failed a send, or raised a fatal error, without a reason.
pub fn check(history: &History, timeline: &Timeline, verdict: &mut LogVerdict) {
    let has_limits = history
        .header()
        .is_some_and(|header| header.client_limits.is_some());
    if !has_limits || verdict.harness_failure.is_some() {
        return;
    }
    let first = first_failure(history, timeline);
    if let Some(finding) = fatal_error(history, timeline, first.as_ref()) {
        report(verdict, finding, FATAL_ERROR);
    } else if let Some(finding) = first.and_then(|first| failed_send(history, timeline, &first)) {
        report(verdict, finding, FAILED_SEND);
    } else {
        return;
    }
    verdict.findings.sort_by_key(Finding::rank);
}

/// Iterates over the events of the library's sends, until the harness may begin to end them itself.
fn sends<'h>(history: &'h History, timeline: &Timeline) -> impl Iterator<Item = &'h Op> {
    let first_exit = timeline.instances.exits().next().map(|exit| exit.at);
    let is_end =
        move |op: &Op| Some(op.moment()) == first_exit || ProducerFailed::is(op) || Stopped::is(op);
    let ops = history.ops().iter().take_while(move |op| !is_end(op));
    ops.filter(|op| is_library_send(history, op))
}

/// Returns whether `op` completes a send that the library gave up on. A send with the result `fail` does not
/// count. The library refused to queue it, for example because its queue was full, and leaves the retry to
/// the application.
fn is_given_up(op: &Op) -> bool {
    op.kind == OpType::Info && op.error.is_some() && !op.is_abandoned()
}

fn first_failure<'h>(history: &'h History, timeline: &Timeline) -> Option<FirstFailure<'h>> {
    let mut open_ns = BTreeMap::<Process, u64>::new();
    let mut idle_ns = 0;
    for op in sends(history, timeline) {
        if op.kind == OpType::Invoke {
            if open_ns.is_empty() {
                idle_ns = op.time;
            }
            open_ns.insert(op.process, op.time);
        } else if is_given_up(op) {
            return Some(FirstFailure {
                completion: op,
                oldest_ns: open_ns.into_values().min()?,
                idle_ns,
            });
        } else {
            open_ns.remove(&op.process);
        }
    }
    None
}

/// Returns the period from the sends that were open at the `first` failure until the `error` of `end`.
fn episode<'a>(first: Option<&FirstFailure<'_>>, end: &Op, error: &'a str) -> Episode<'a> {
    Episode {
        client: None,
        created_ns: 0,
        waiting_ns: first.map_or(0, |first| first.oldest_ns),
        end_ns: end.time,
        // A library can count the failure of an earlier batch against the retries of a later record, so all
        // failures count since no send was open.
        retried: Retried::Since(first.map_or(0, |first| first.idle_ns)),
        error,
    }
}

fn fatal_error(
    history: &History,
    timeline: &Timeline,
    first: Option<&FirstFailure<'_>>,
) -> Option<Finding> {
    let (op, ProducerFailed { instance, error }) = history.observations().next()?;
    let proof = examine(history, timeline, &episode(first, op, &error)).ok()?;
    let message = format!(
        "Producer instance \"{instance}\" raised a fatal error at {}: {}.",
        at(op),
        error.trim_end_matches('.')
    );
    Some(proof.explain(Finding::from_events(
        Anomaly::NeedlessFatalError,
        message,
        [op],
    )))
}

fn failed_send(
    history: &History,
    timeline: &Timeline,
    first: &FirstFailure<'_>,
) -> Option<Finding> {
    let op = first.completion;
    let error = op.error.as_deref()?;
    let proof = examine(history, timeline, &episode(Some(first), op, error)).ok()?;
    // Without a failed request, the library may have objected to the record itself.
    proof.trigger?;
    let send = op.value.sends().first()?;
    let failed_count = sends(history, timeline)
        .filter(|op| is_given_up(op))
        .count() as u64;
    let mut message = format!(
        "The send of record {} to {} failed at {}: {}.",
        send.value,
        send.key,
        at(op),
        error.trim_end_matches('.'),
    );
    if failed_count > 1 {
        let count = with_separators(failed_count);
        message.push_str(&format!(" It was the first of {count} sends that failed."));
    }
    let finding = Finding::from_events(Anomaly::NeedlessFailure, message, [op]);
    let finding = proof.explain(finding.with_key(&send.key).with_value(send.value));
    // A library that stops retrying when it closes does so after any error, which is one bug.
    if has_begun_to_close(history, op) {
        return Some(finding.through(CauseKind::DuringClose));
    }
    Some(finding)
}

/// Returns whether the producers were told to close before `failure`.
fn has_begun_to_close(history: &History, failure: &Op) -> bool {
    let ops = history.ops().iter();
    ops.take_while(|op| op.index < failure.index)
        .any(|op| op.f == CLOSE)
}
