//! What the rules need to know about a run, beyond the requests for one input.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Practices;
use plimsoll_checkers_core::history::request_log::Api;
use plimsoll_checkers_core::history::{FaultEffect, Outcome};
use plimsoll_checkers_core::timeline::{FaultWindow, InstanceProcessId, SentRequest};

use super::skipped_commit;
use crate::affected::{Affected, InputViolation};
use crate::app::early_commits::EarlyCommits;
use crate::app::misplaced_commit;
use crate::input_requests::{InputRequests, fetched_ids};
use crate::time::{MILLISECOND_NS, Period};
use crate::{Facts, Input};

/// How long the harness may take to notice that a fault on a dependency has hit its first request.
const FIRST_HIT_NS: u64 = 250 * MILLISECOND_NS;

/// The latest time at which each process did something with each key, in nanoseconds.
#[derive(Default)]
struct NewestTimes(BTreeMap<InstanceProcessId, BTreeMap<i64, u64>>);

impl NewestTimes {
    fn add(&mut self, process: InstanceProcessId, key: i64, time_ns: u64) {
        let newest_ns = self.0.entry(process).or_default().entry(key).or_default();
        *newest_ns = time_ns.max(*newest_ns);
    }

    fn is_after(&self, process: InstanceProcessId, key: i64, time_ns: u64) -> bool {
        let newest_ns = self.0.get(&process).and_then(|by_key| by_key.get(&key));
        newest_ns.is_some_and(|newest_ns| *newest_ns > time_ns)
    }

    fn is_any_after(&self, process: InstanceProcessId, time_ns: u64) -> bool {
        let by_key = self.0.get(&process);
        by_key.is_some_and(|by_key| by_key.values().any(|newest_ns| *newest_ns > time_ns))
    }
}

pub(super) struct Context<'f> {
    pub facts: &'f Facts<'f>,
    pub requests: &'f InputRequests<'f>,
    /// What the application was seen to do in the whole run.
    pub practices: Practices,
    /// The ids of all lost inputs.
    pub lost: BTreeSet<i64>,
    /// By process, when it received the first lost input that was fetched only once.
    pub first_loss_ns: BTreeMap<InstanceProcessId, u64>,
    /// Whether inputs were lost, and the application was seen to commit beyond the end of a partition.
    pub commits_too_far: bool,
    /// Whether any input was fetched twice.
    pub has_redelivery: bool,
    /// Whether the application was seen to commit inputs after sending their outputs, and never before.
    pub commits_after_sending: bool,
    /// Whether its early commits [were out of order](EarlyCommits::are_out_of_order).
    pub commits_out_of_order: bool,
    /// Whether one process sent the outputs of a key to two partitions, with no fault in between.
    pub moves_keys_without_fault: bool,
    /// Whether it was seen to leave out the commit of a batch whose send had failed, and to go on.
    pub skips_commit_after_failure: bool,
    /// When a process first received the newest input that it finished.
    newest_finished: NewestTimes,
    /// When a process first sent its newest output. It is empty unless inputs were lost, and every commit
    /// came after the sends of its inputs.
    newest_sent: NewestTimes,
    /// By process, the sends that the cluster or a fault did not let succeed.
    failed_sends: BTreeMap<InstanceProcessId, Vec<&'f SentRequest>>,
    /// The first fetch from each partition.
    first_fetches: BTreeMap<&'f str, &'f SentRequest>,
}

impl<'f> Context<'f> {
    pub fn new(
        facts: &'f Facts<'f>,
        requests: &'f InputRequests<'f>,
        practices: Practices,
        early_commits: &EarlyCommits,
        violations: &[InputViolation],
    ) -> Self {
        let lost = lost_ids(violations);
        let first_loss_ns = first_losses_ns(requests, &lost);
        let is_redelivered = |input: &Input<'_>| requests.fetches(input.id).len() > 1;
        let sends_first = is_each_commit_after_a_send(facts, requests);
        let mut context = Self {
            facts,
            requests,
            practices,
            commits_too_far: !lost.is_empty() && misplaced_commit::goes_too_far(facts),
            has_redelivery: facts.inputs.iter().any(is_redelivered),
            commits_after_sending: first_loss_ns.is_empty() && sends_first,
            commits_out_of_order: early_commits.are_out_of_order(),
            moves_keys_without_fault: violations
                .iter()
                .any(|violation| is_move_without_fault(facts, requests, &violation.affected)),
            skips_commit_after_failure: skipped_commit::is_seen(facts, requests, &lost),
            lost,
            first_loss_ns,
            newest_finished: NewestTimes::default(),
            newest_sent: NewestTimes::default(),
            failed_sends: BTreeMap::new(),
            first_fetches: BTreeMap::new(),
        };
        for id in facts.output_log.ids() {
            context.add_finished(id);
            if sends_first && !context.lost.is_empty() {
                context.add_sent(id);
            }
        }
        for request in requests.all.iter() {
            context.add_request(request);
        }
        context
    }

    fn add_request(&mut self, request: &'f SentRequest) {
        if let Some(partition) = request.fetched() {
            self.first_fetches.entry(partition).or_insert(request);
        }
        let awaits_ack = request.api == Api::Produce && request.fields.acks != Some(0);
        if awaits_ack && self.has_failed(request) {
            self.failed_sends
                .entry(request.process)
                .or_default()
                .push(request);
        }
    }

    /// Returns whether the cluster or a fault kept `send` from succeeding. A missing response does not show
    /// that, because a client also closes its connections by itself, as when it cancels its work.
    fn has_failed(&self, send: &SentRequest) -> bool {
        let mut faults = self.faults(send.sent_ns..=send.ended_ns);
        let is_canceled = send.received.is_none()
            && send.outcome() == Outcome::Info
            && faults.all(|fault| fault.description.effect == FaultEffect::Other);
        !send.is_confirmed() && !is_canceled
    }

    /// Returns whether a broker was stopped in `period`. Sends can then fail unseen, because an attempt on
    /// a dead or refused connection never reaches the proxy.
    pub fn has_broker_failure(&self, period: Period) -> bool {
        let mut faults = self.faults(period);
        faults.any(|fault| fault.description.stops_node() && !self.facts.hits_instance(fault))
    }

    /// Notes that the input `id` has an output. It counts only if a single process ever fetched it.
    fn add_finished(&mut self, id: i64) {
        let fetches = self.requests.fetches(id);
        let Some(first) = fetches.first() else {
            return;
        };
        if fetches.iter().all(|fetch| fetch.process == first.process) {
            let key = self.key(id);
            self.newest_finished.add(first.process, key, first.ended_ns);
        }
    }

    fn add_sent(&mut self, id: i64) {
        if let Some(first) = self.requests.sends(id).first() {
            let key = self.key(id);
            self.newest_sent.add(first.process, key, first.sent_ns);
        }
    }

    /// Returns whether `process` finished an input that it received after `time_ns`, or was still
    /// running at the end. Either way, it was not cut short in the work that it had at that time.
    pub fn has_lived_on(&self, process: InstanceProcessId, time_ns: u64) -> bool {
        self.requests
            .instances
            .process(process)
            .interruption()
            .is_none()
            || self.has_moved_on(process, time_ns)
    }

    /// Returns whether `process` finished an input that it received after `time_ns`.
    pub fn has_moved_on(&self, process: InstanceProcessId, time_ns: u64) -> bool {
        self.newest_finished.is_any_after(process, time_ns)
    }

    /// Like [`Self::has_lived_on`], but only inputs with the same key as `id` count, because the workers
    /// of a process can differ in speed.
    pub fn has_lived_on_for_key(&self, process: InstanceProcessId, id: i64, time_ns: u64) -> bool {
        self.requests
            .instances
            .process(process)
            .interruption()
            .is_none()
            || self
                .newest_finished
                .is_after(process, self.key(id), time_ns)
    }

    /// Returns whether `process` went on with the key of `id` after it had committed that input at
    /// `commit_ns`. This shows it for a process with a backlog, which received its next inputs long before.
    /// It is false if the application ever commits ahead of a send.
    pub fn has_worked_past(&self, process: InstanceProcessId, id: i64, commit_ns: u64) -> bool {
        self.newest_sent.is_after(process, self.key(id), commit_ns)
    }

    /// Returns whether the process of `fetch` wrote an output for one of its inputs after `id`.
    pub fn has_passed_over(&self, fetch: &SentRequest, id: i64) -> bool {
        let later = fetched_ids(self.facts, fetch)
            .into_iter()
            .filter(|later_id| *later_id > id);
        let mut sends = later.flat_map(|later_id| self.requests.sends(later_id));
        sends.any(|send| send.process == fetch.process && send.is_confirmed())
    }

    /// Returns whether the last process that exited by itself had fetched no input.
    pub fn crashes_before_fetching(&self) -> bool {
        let mut processes = self.requests.instances.processes();
        let Some(last) = processes.rfind(|process| process.crash_ns().is_some()) else {
            return false;
        };
        let mut requests = self.requests.all.of_process(last.id);
        let has_fetched_input =
            requests.any(|request| !fetched_ids(self.facts, request).is_empty());
        self.facts.is_consumed() && !has_fetched_input
    }

    /// Returns the key of the input `id`. Without keys, all inputs share one.
    pub fn key(&self, id: i64) -> i64 {
        self.facts.key_of(id).unwrap_or(0)
    }

    /// Returns whether the partition of `input` had been read before the process of `request` last got it:
    /// by another process, or by that one before a fault made it join its group again. The runs without
    /// faults also have the joins of the startup, so those explain no difference from them.
    pub fn has_taken_over(&self, request: &SentRequest, input: &Input<'_>) -> bool {
        let Some(first) = self.first_fetches.get(input.partition) else {
            return false;
        };
        let has_rejoined = |fault: &FaultWindow| {
            let since = first.ended_ns.max(fault.from_ns)..=request.sent_ns;
            !since.is_empty()
                && self
                    .requests
                    .all
                    .first_join(request.process, &since)
                    .is_some()
        };
        first.process != request.process || self.facts.faults().next().is_some_and(has_rejoined)
    }

    /// Iterates over the sends of `process` that failed in `period`.
    pub fn failed_sends(
        &self,
        process: InstanceProcessId,
        period: Period,
    ) -> impl Iterator<Item = &SentRequest> {
        let failed = self.failed_sends.get(&process).into_iter().flatten();
        failed
            .copied()
            .filter(move |request| request.overlaps(&period))
    }

    /// Iterates over the faults that were active in `period`.
    pub fn faults(&self, period: Period) -> impl Iterator<Item = &FaultWindow> {
        self.facts
            .timeline
            .faults
            .during(*period.start(), *period.end())
    }

    /// Returns a fault on a dependency that was active in `period`.
    pub fn dependency_fault(&self, period: Period) -> Option<&FaultWindow> {
        // A fault is recorded only after it has hit a request, so its first effect can come before that.
        let end_ns = period.end().saturating_add(FIRST_HIT_NS);
        self.faults(*period.start()..=end_ns)
            .find(|fault| self.facts.hits_dependency(fault))
    }

    /// Returns whether the group changed while a process held the records of `fetch`, until `done_ns`.
    ///
    /// The first fetch of a partition after a rebalance counts too: it can return before the application
    /// has resumed. Members of a KIP-848 group send no JoinGroup.
    pub fn has_rebalance(&self, fetch: &SentRequest, done_ns: u64) -> bool {
        let earlier = self.requests.all.sent_before(fetch.sent_ns);
        let previous = earlier.iter().rfind(|request| {
            request.process == fetch.process && request.fetched() == fetch.fetched()
        });
        let start_ns = self.requests.sender(fetch).start.time_ns;
        let period = previous.map_or(start_ns, |request| request.ended_ns)..=done_ns;
        let has_joined = self
            .requests
            .all
            .first_join(fetch.process, &period)
            .is_some();
        self.facts.timeline.group.has_changed_in(&period)
            || (has_joined && !self.is_join_of_other_group(fetch.process, &period))
    }

    /// Returns whether `process` also consumes other topics, and committed its inputs with one generation
    /// before and after `period`. The request log does not name the group of a JoinGroup request.
    fn is_join_of_other_group(&self, process: InstanceProcessId, period: &Period) -> bool {
        let all = self.requests.all;
        let is_input = |partition: &str| self.facts.info.is_input(partition);
        let generation = |request: &SentRequest| {
            let (partition, _) = request.commit()?;
            if request.process != process || !is_input(partition) {
                return None;
            }
            request.sent_generation()
        };
        let before = all
            .sent_before(*period.start())
            .iter()
            .rev()
            .find_map(generation);
        let after = all.sent_since(*period.end()).iter().find_map(generation);
        let mut fetched = all
            .of_process(process)
            .filter_map(|request| request.fetched());
        before.is_some() && before == after && fetched.any(|partition| !is_input(partition))
    }
}

fn lost_ids(violations: &[InputViolation]) -> BTreeSet<i64> {
    let mut lost = BTreeSet::new();
    for violation in violations {
        if let Affected::Lost(ids) = &violation.affected {
            lost.extend(ids);
        }
    }
    lost
}

fn is_move_without_fault(
    facts: &Facts<'_>,
    requests: &InputRequests<'_>,
    affected: &Affected,
) -> bool {
    let Affected::Moved { id, after } = *affected else {
        return false;
    };
    let [earlier, later] = [after, id].map(|id| {
        let mut sends = requests.sends(id).into_iter();
        sends.find(|send| send.outcome() != Outcome::Fail)
    });
    let (Some(earlier), Some(later)) = (earlier, later) else {
        return false;
    };
    // Writes to different partitions can leave in either order.
    let from_ns = earlier.sent_ns.min(later.sent_ns);
    let to_ns = earlier.sent_ns.max(later.sent_ns);
    let mut faults = facts.timeline.faults.during(from_ns, to_ns);
    earlier.process == later.process && faults.next().is_none()
}

/// Computes [`Context::first_loss_ns`].
fn first_losses_ns(
    requests: &InputRequests<'_>,
    lost: &BTreeSet<i64>,
) -> BTreeMap<InstanceProcessId, u64> {
    let mut by_process = BTreeMap::new();
    for id in lost {
        if let [fetch] = requests.fetches(*id)[..] {
            let first_ns = by_process.entry(fetch.process).or_insert(u64::MAX);
            *first_ns = fetch.ended_ns.min(*first_ns);
        }
    }
    by_process
}

/// Considers only the inputs that were both sent and committed, and returns false if there are none.
fn is_each_commit_after_a_send(facts: &Facts<'_>, requests: &InputRequests<'_>) -> bool {
    let mut has_example = false;
    for input in &facts.inputs {
        if let Some(send) = requests.sends(input.id).first()
            && let Some(commit) = requests.commit_past(input)
        {
            if commit.sent_ns <= send.sent_ns {
                return false;
            }
            has_example = true;
        }
    }
    has_example
}
