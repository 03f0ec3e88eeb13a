//! Finds what a run could not show about an application. An audit counts such a run as not tested.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::guarantees::Delivery;
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::pipeline::{FullBacklog, Shape};
use plimsoll_checkers_core::history::request_log::Api;
use plimsoll_checkers_core::timeline::{
    FAULT_MARGIN_NS, FaultWindow, InstanceProcessId, SentRequest,
};

use crate::input_requests::{InputRequests, fetched_ids};
use crate::time::Period;
use crate::{Facts, Input, PipelineVerdict};

pub(super) fn report(
    facts: &Facts<'_>,
    requests: Option<&InputRequests<'_>>,
    delivery: Delivery,
    verdict: &mut PipelineVerdict,
) {
    let forbids_loss = delivery.permits_loss().is_none();
    if let Some(requests) = requests {
        report_missed_work(facts, requests, verdict);
        if forbids_loss && facts.expected.shape() == Some(&Shape::Latest) {
            report_hidden_losses(facts, requests, verdict);
        }
    }
    if forbids_loss {
        report_acks(facts, verdict);
    }
}

/// Notes if instances were interrupted, but only ever while they had nothing to lose.
fn report_missed_work(
    facts: &Facts<'_>,
    requests: &InputRequests<'_>,
    verdict: &mut PipelineVerdict,
) {
    // A fault on a dependency is recorded only if it hit a request, which is work in flight.
    if !facts.is_consumed() || facts.faults().any(|fault| facts.hits_dependency(fault)) {
        return;
    }
    // A run with a full backlog kills the application only so that inputs can pile up. That kill is not meant
    // to meet unfinished work.
    if facts.history.observations::<FullBacklog>().next().is_some() {
        return;
    }
    let work = Work { facts, requests };
    let timings = Vec::from_iter(facts.faults().filter_map(|fault| work.timing(fault)));
    if timings.is_empty() || timings.contains(&Timing::Busy) || work.is_met_by_own_exit() {
        return;
    }
    verdict.counts.missed_count = Some(timings.len() as u64);
    if timings.contains(&Timing::AfterUnfencedOffsets) {
        verdict.add_not_tested(Reason::LatePause);
    } else {
        verdict.note("no crash, pause or rebalance met an unfinished input that needs an output");
    }
}

/// Where only the last output of a key counts, a later input hides the loss of an update. An update may have
/// been lost if it was committed before any output of it, or of a later input, had reached the topic.
fn report_hidden_losses(
    facts: &Facts<'_>,
    requests: &InputRequests<'_>,
    verdict: &mut PipelineVerdict,
) {
    // An application with a changelog or several stages may hold the update there.
    let control_runs = facts.control_runs();
    let is_plain = control_runs
        .is_some_and(|control_runs| control_runs.has_ids && !control_runs.writes_other_topics);
    if !is_plain || facts.info.keys.is_none() {
        return;
    }
    let delivered = BTreeSet::from_iter(facts.output_log.ids());
    // By key, the nearest later input that has an output.
    let mut successors = BTreeMap::new();
    let mut hidden = Vec::new();
    for input in facts.inputs.iter().rev() {
        let key = facts.key_of(input.id);
        if delivered.contains(&input.id) {
            successors.insert(key, input.id);
        } else if successors
            .get(&key)
            .is_some_and(|next| is_given_up(requests, input, *next))
        {
            hidden.push(input.id);
        }
    }
    if let Some(first) = hidden.last() {
        verdict.add_not_tested(Reason::ReplacedUpdates {
            inputs: hidden.len(),
            first: first.to_string(),
        });
    }
}

/// Returns whether a process committed `input` although the output of `next` did not include it.
fn is_given_up(requests: &InputRequests<'_>, input: &Input<'_>, next: i64) -> bool {
    let sends = requests.sends(next);
    let fetches = requests.fetches(input.id);
    let (Some(commit), Some(first)) = (requests.commit_past(input), sends.first()) else {
        return false;
    };
    let is_merged = requests.sends(input.id).is_empty()
        && sends
            .iter()
            .any(|send| fetches.iter().any(|fetch| fetch.process == send.process));
    commit.sent_ns < first.sent_ns && !is_merged
}

/// When a crash, pause or rebalance interrupted an instance.
#[derive(Clone, Copy, PartialEq)]
enum Timing {
    /// The instance held an unfinished input that needs an output.
    Busy,
    /// It had nothing to lose.
    Idle,
    /// It was frozen after it had sent offsets without a generation. A new owner waits for those offsets, so
    /// the run cannot show the duplicates that the missing generation allows.
    AfterUnfencedOffsets,
}

/// The inputs that the application had fetched and not yet finished, over time.
struct Work<'f> {
    facts: &'f Facts<'f>,
    requests: &'f InputRequests<'f>,
}

impl Work<'_> {
    /// Returns when `fault` came, or `None` if it interrupts no instance.
    fn timing(&self, fault: &FaultWindow) -> Option<Timing> {
        if !self.is_met_by(fault)? {
            return Some(Timing::Idle);
        }
        let frozen = self
            .target(fault)
            .filter(|_| fault.description.freezes_node());
        if frozen.is_some_and(|process| self.has_pending_unfenced_offsets(process, fault.from_ns)) {
            Some(Timing::AfterUnfencedOffsets)
        } else {
            Some(Timing::Busy)
        }
    }

    /// Returns the process that `fault` hit.
    fn target(&self, fault: &FaultWindow) -> Option<InstanceProcessId> {
        let targets = fault.targets.iter();
        let processes =
            targets.filter_map(|name| self.requests.instances.latest(name, fault.from_ns));
        processes.map(|process| process.id).max()
    }

    /// Returns whether `fault` interrupted unfinished work, or `None` if it interrupts no instance.
    fn is_met_by(&self, fault: &FaultWindow) -> Option<bool> {
        if self.facts.adds_instance(fault) {
            return Some(self.is_in_flight(None, self.rebalance(fault)));
        }
        let target = self.target(fault)?;
        if fault.description.freezes_node() {
            Some(self.is_in_flight(Some(target), fault.from_ns..=fault.end_ns()))
        } else if !fault.description.stops_node() {
            None
        } else if let Some(withheld) = self.withheld_commit(target) {
            let mut commits = self
                .inputs()
                .filter_map(|input| self.requests.commit_past(input));
            Some(commits.any(|commit| commit.id == withheld.id))
        } else {
            let exit_ns = self.requests.instances.process(target).end_ns();
            Some(self.is_in_flight(Some(target), fault.from_ns.min(exit_ns)..=exit_ns))
        }
    }

    /// Returns whether a process exited by itself with unfinished work, while a fault made its requests
    /// fail. That is the crash which a later kill was meant to cause, and the kill then finds an idle process.
    fn is_met_by_own_exit(&self) -> bool {
        let faults = self.facts.faults();
        let failures = Vec::from_iter(faults.filter(|fault| self.is_met_by(fault).is_none()));
        let mut processes = self.requests.instances.processes();
        processes.any(|process| {
            let Some(exit_ns) = process.crash_ns() else {
                return false;
            };
            // A fault is recorded only after it has hit a request, so the exit can come first.
            let is_in_fault = failures.iter().any(|fault| {
                (fault.from_ns.saturating_sub(FAULT_MARGIN_NS)..=fault.end_ns()).contains(&exit_ns)
            });
            is_in_fault && self.is_in_flight(Some(process.id), exit_ns..=exit_ns)
        })
    }

    /// Returns whether `process` had sent offsets without a generation by `time_ns`, in a transaction that it
    /// committed later. A new owner waits for pending offsets (KIP-447), so it cannot repeat that work, and a
    /// freeze at this time hides that nothing fences the old owner.
    fn has_pending_unfenced_offsets(&self, process: InstanceProcessId, time_ns: u64) -> bool {
        let earlier = self.requests.all.sent_before(time_ns);
        let last_offsets = earlier
            .iter()
            .rfind(|request| request.process == process && request.api == Api::TxnOffsetCommit);
        last_offsets
            .filter(|offsets| offsets.outcome() != Outcome::Fail)
            .filter(|offsets| offsets.sent_generation().is_none())
            .and_then(|offsets| self.requests.all.transaction_end(offsets))
            .is_some_and(|end| end.sent_ns > time_ns && !end.is_abort())
    }

    /// Returns the time from the start of `fault` until the group had taken in the new instance.
    fn rebalance(&self, fault: &FaultWindow) -> Period {
        let states = self.facts.timeline.group.states();
        let mut changes = states.skip_while(|state| state.at.time_ns < fault.from_ns);
        let from_ns = changes
            .next()
            .map_or(fault.from_ns, |change| change.at.time_ns);
        let stable = changes.find(|change| change.state == "Stable");
        from_ns..=stable.map_or(fault.end_ns(), |state| state.at.time_ns)
    }

    /// Returns the commit that a crash was aimed at. Only the inputs in it were at stake.
    fn withheld_commit(&self, process: InstanceProcessId) -> Option<&SentRequest> {
        let mut own = self.requests.all.of_process(process);
        own.rfind(|request| request.api == Api::OffsetCommit)
            .filter(|commit| commit.outcome() == Outcome::Ok && commit.received.is_none())
    }

    /// Iterates over the inputs that need an output.
    fn inputs(&self) -> impl Iterator<Item = &Input<'_>> {
        let inputs = self.facts.inputs.iter();
        inputs.filter(|input| self.facts.expected.count(input.id) > 0)
    }

    /// Returns whether `process`, or else any, held an unfinished input at some time in `period`.
    fn is_in_flight(&self, process: Option<InstanceProcessId>, period: Period) -> bool {
        let fetches = self.requests.all.iter().rev().filter(|request| {
            process.is_none_or(|process| request.process == process)
                && request.ended_ns <= *period.end()
        });
        let ids = fetches.flat_map(|fetch| fetched_ids(self.facts, fetch));
        let mut inputs = ids.filter_map(|id| self.facts.input(id));
        inputs.any(|input| {
            self.facts.expected.count(input.id) > 0 && !self.is_done(input, *period.start())
        })
    }

    /// Returns whether `input` was committed, and its output acknowledged, before `time_ns`. Without commits,
    /// the application's own record of its progress is invisible.
    fn is_done(&self, input: &Input<'_>, time_ns: u64) -> bool {
        let is_before = |request: &SentRequest| request.confirmed_ns.is_some_and(|ns| ns < time_ns);
        let is_committed = self.requests.commit_past(input).is_some_and(is_before);
        let has_visible_output =
            self.facts.info.output.is_some() && self.facts.expected.may_have_ids();
        let is_sent = self.requests.sends(input.id).into_iter().any(is_before);
        is_committed && (is_sent || !has_visible_output)
    }
}

/// Notes weak `acks`. Even an incomplete request log shows them.
pub(super) fn report_acks(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    let requests = facts.timeline.requests.iter();
    let all_acks = requests.filter_map(|request| facts.output_acks(request));
    if let Some(acks) = all_acks.filter_map(|acks| u16::try_from(acks).ok()).min() {
        verdict.output_acks = Some(acks);
        verdict.note(format!(
            "the application produces with acks={acks}, so a leader that fails can lose its outputs"
        ));
    }
}
