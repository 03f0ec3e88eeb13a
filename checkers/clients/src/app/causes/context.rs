//! What the rules need to know about a run, beyond the requests for one input.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use plimsoll_checkers_core::history::request_log::Api;
use plimsoll_checkers_core::history::{FaultEffect, Outcome, record_key};
use plimsoll_checkers_core::timeline::FaultWindow;

use crate::affected::{Affected, InputViolation};
use crate::requests::{Request, Requests, fetched_ids};
use crate::{Facts, Input};

/// A time in nanoseconds since the start of the run.
pub(super) type Period = RangeInclusive<u64>;

pub(super) struct Context<'f> {
    pub facts: &'f Facts<'f>,
    pub requests: &'f Requests,
    pub lost: BTreeSet<i64>,
    /// By process, when it received the first lost input that was fetched only once.
    pub first_loss_ns: BTreeMap<usize, u64>,
    /// Whether any input was fetched twice.
    pub has_redelivery: bool,
    /// Whether the application was seen to commit inputs after sending their outputs, and never before.
    pub commits_after_sending: bool,
    /// By process and then by key, when it first received the newest input that it finished.
    newest_finished_ns: BTreeMap<usize, BTreeMap<i64, u64>>,
    /// By process, the sends that the cluster or a fault did not let succeed.
    failed_sends: BTreeMap<usize, Vec<&'f Request>>,
    /// The first fetch from each partition.
    first_fetches: BTreeMap<&'f str, &'f Request>,
}

impl<'f> Context<'f> {
    pub fn new(
        facts: &'f Facts<'f>,
        requests: &'f Requests,
        violations: &[InputViolation],
    ) -> Self {
        let losses = violations
            .iter()
            .filter(|violation| matches!(violation.affected, Affected::Lost(_)));
        let mut context = Self {
            facts,
            requests,
            lost: losses
                .flat_map(|loss| loss.affected.ids())
                .copied()
                .collect(),
            first_loss_ns: BTreeMap::new(),
            has_redelivery: facts
                .inputs
                .iter()
                .any(|input| requests.fetches(input.id).len() > 1),
            commits_after_sending: false,
            newest_finished_ns: BTreeMap::new(),
            failed_sends: BTreeMap::new(),
            first_fetches: BTreeMap::new(),
        };
        for id in &context.lost {
            if let [only] = requests.fetches(*id)[..] {
                let first_ns = context
                    .first_loss_ns
                    .entry(only.process)
                    .or_insert(u64::MAX);
                *first_ns = only.ended_ns.min(*first_ns);
            }
        }
        context.commits_after_sending =
            context.first_loss_ns.is_empty() && is_each_commit_after_a_send(facts, requests);
        for id in facts.output_log.ids() {
            context.add_finished(id);
        }
        for request in &requests.all {
            if let Some(partition) = request.fetched() {
                context.first_fetches.entry(partition).or_insert(request);
            }
            let awaits_ack = request.api == Api::Produce && request.fields.acks != Some(0);
            if awaits_ack && context.has_failed(request) {
                let failed = context.failed_sends.entry(request.process);
                failed.or_default().push(request);
            }
        }
        context
    }

    /// A client that closes a connection by itself, as when it cancels its work, also gets no response.
    fn has_failed(&self, send: &Request) -> bool {
        let mut faults = self.faults(send.sent_ns..=send.ended_ns);
        let is_canceled = send.received.is_none()
            && send.outcome() == Outcome::Info
            && faults.all(|fault| fault.description.effect == FaultEffect::Other);
        !send.is_acknowledged() && !is_canceled
    }

    fn add_finished(&mut self, id: i64) {
        let fetches = self.requests.fetches(id);
        let Some(first) = fetches.first() else {
            return;
        };
        if fetches.iter().all(|fetch| fetch.process == first.process) {
            let key = self.key(id);
            let by_key = self.newest_finished_ns.entry(first.process).or_default();
            let newest_ns = by_key.entry(key).or_default();
            *newest_ns = first.ended_ns.max(*newest_ns);
        }
    }

    /// Returns whether `process` finished an input that it received after `time_ns`, or was still
    /// running at the end. Either way, it was not cut short in the work that it had at that time.
    pub fn has_lived_on(&self, process: usize, time_ns: u64) -> bool {
        self.requests.processes[process].exit.is_none() || self.has_moved_on(process, time_ns)
    }

    /// Returns whether `process` finished an input that it received after `time_ns`.
    pub fn has_moved_on(&self, process: usize, time_ns: u64) -> bool {
        let by_key = self.newest_finished_ns.get(&process);
        by_key.is_some_and(|times_ns| times_ns.values().any(|newest_ns| *newest_ns > time_ns))
    }

    /// Like [`Self::has_lived_on`], for the key of the input `id`. The workers of a process can differ in speed.
    pub fn has_outlived(&self, process: usize, id: i64, time_ns: u64) -> bool {
        let by_key = self.newest_finished_ns.get(&process);
        self.requests.processes[process].exit.is_none()
            || by_key.and_then(|times_ns| times_ns.get(&self.key(id))) > Some(&time_ns)
    }

    /// Returns whether the process of `fetch` wrote an output for one of its inputs after `id`.
    pub fn has_passed_over(&self, fetch: &Request, id: i64) -> bool {
        let later = fetched_ids(self.facts, fetch)
            .into_iter()
            .filter(|later_id| *later_id > id);
        let mut sends = later.flat_map(|later_id| self.requests.sends(later_id));
        sends.any(|send| send.process == fetch.process && send.is_acknowledged())
    }

    /// Returns the key of the input `id`. Without keys, all inputs share one.
    pub fn key(&self, id: i64) -> i64 {
        self.facts.info.keys.map_or(0, |keys| record_key(id, keys))
    }

    /// Returns whether the partition of `input` had been read before the process of `request` last got it:
    /// by another process, or by that one before a fault made it join its group again. The runs without
    /// faults also have the joins of the startup, so those explain no difference from them.
    pub fn has_taken_over(&self, request: &Request, input: &Input<'_>) -> bool {
        let Some(first) = self.first_fetches.get(input.partition) else {
            return false;
        };
        let has_rejoined = |fault: &FaultWindow| {
            let since = first.ended_ns.max(fault.from_ns)..=request.sent_ns;
            !since.is_empty() && self.join(request.process, &since).is_some()
        };
        first.process != request.process
            || self.facts.timeline.faults.first().is_some_and(has_rejoined)
    }

    /// Iterates over the sends of `process` that failed in `period`.
    pub fn failed_sends(&self, process: usize, period: Period) -> impl Iterator<Item = &Request> {
        let failed = self.failed_sends.get(&process).into_iter().flatten();
        failed
            .copied()
            .filter(move |request| overlap(&(request.sent_ns..=request.ended_ns), &period))
    }

    /// Iterates over the faults that were active in `period`.
    pub fn faults(&self, period: Period) -> impl Iterator<Item = &FaultWindow> {
        let faults = self.facts.timeline.faults.iter();
        faults.filter(move |fault| overlap(&(fault.from_ns..=fault.end_ns()), &period))
    }

    /// Returns a fault on a dependency that was active in `period`.
    pub fn dependency_fault(&self, period: Period) -> Option<&FaultWindow> {
        self.faults(period)
            .find(|fault| self.facts.hits_dependency(fault))
    }

    /// Returns the first request of `process` to join its group that was open in `period`.
    pub fn join(&self, process: usize, period: &Period) -> Option<&Request> {
        self.requests.all.iter().find(|request| {
            request.process == process
                && request.api == Api::JoinGroup
                && overlap(&(request.sent_ns..=request.ended_ns), period)
        })
    }

    /// Returns whether the group changed while a process held the records of `fetch`, until `done_ns`.
    ///
    /// The first fetch of a partition after a rebalance counts too: it can return before the application
    /// has resumed. Members of a KIP-848 group send no JoinGroup.
    pub fn has_rebalance(&self, fetch: &Request, done_ns: u64) -> bool {
        let all = &self.requests.all;
        let mut earlier =
            all[..all.partition_point(|request| request.sent_ns < fetch.sent_ns)].iter();
        let previous = earlier.rfind(|request| {
            request.process == fetch.process && request.fetched() == fetch.fetched()
        });
        let start_ns = self.requests.processes[fetch.process].start_ns;
        let period = previous.map_or(start_ns, |request| request.ended_ns)..=done_ns;
        let mut changes = self.facts.group_states.iter();
        changes.any(|change| period.contains(&change.op.time))
            || self.join(fetch.process, &period).is_some()
    }
}

/// Considers the inputs that have both. Returns false if there are none.
fn is_each_commit_after_a_send(facts: &Facts<'_>, requests: &Requests) -> bool {
    let is_after = |input: &Input<'_>| {
        Some(requests.sends(input.id).first()?.sent_ns < requests.commit_past(input)?.sent_ns)
    };
    let mut orders = facts.inputs.iter().filter_map(is_after).peekable();
    orders.peek().is_some() && orders.all(|is_ordered| is_ordered)
}

fn overlap(a: &Period, b: &Period) -> bool {
    a.start() <= b.end() && b.start() <= a.end()
}
