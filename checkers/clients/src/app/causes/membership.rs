//! What a process did to stay in its group, and the rules for one that kept dropping out or stopped fetching.

use plimsoll_checkers_core::cause::{CauseKind, Step};
use plimsoll_checkers_core::timeline::{InstanceProcessId, SentRequest};

use super::context::Context;
use crate::Input;
use crate::app::stall::is_about_timeout;
use crate::time::Period;

/// Returns which timeout ended the `attempt` to finish the batch of `input`.
pub(super) fn livelock(context: &Context<'_>, input: &Input<'_>, attempt: &Period) -> CauseKind {
    let (start_ns, end_ns) = (*attempt.start(), *attempt.end());
    let fetches = context.requests.fetches(input.id);
    let Some(fetch) = fetches.iter().rfind(|fetch| fetch.sent_ns <= end_ns) else {
        return CauseKind::Unknown;
    };
    let own = requests_until(context, fetch.process, end_ns);
    let mut joins = own.iter().rev();
    let (Some(join), Some(last)) = (
        joins.find(|request| request.fields.rebalance_timeout_ms.is_some()),
        own.last(),
    ) else {
        return CauseKind::Unknown;
    };
    let has_passed = |timeout_ms: Option<u32>, from_ns: u64, to_ns: u64| {
        timeout_ms.is_some_and(|ms| is_about_timeout(to_ns.saturating_sub(from_ns), ms))
    };
    if has_passed(join.fields.rebalance_timeout_ms, start_ns, last.sent_ns) {
        CauseKind::PollIntervalExceeded
    } else if has_passed(join.fields.session_timeout_ms, last.sent_ns, end_ns) {
        CauseKind::MissedHeartbeats
    } else {
        CauseKind::Unknown
    }
}

/// Returns whether the `owner` of the partition of input `id` had been fetching, went through a rebalance, and
/// then did not fetch that partition until the end of `calm`.
pub(super) fn stalls_after_rebalance(
    context: &Context<'_>,
    id: i64,
    calm: &Period,
    owner: &str,
) -> bool {
    let end_ns = *calm.end();
    let Some(input) = context.facts.input(id) else {
        return false;
    };
    let instances = context.requests.instances;
    let Some(process) = instances.latest(owner, end_ns.saturating_sub(1)) else {
        return false;
    };
    let process = process.id;
    let mut entered = generations(context, process).into_iter();
    let Some((rebalanced_ns, _)) = entered.rfind(|(time_ns, _)| *time_ns <= end_ns) else {
        return false;
    };
    let earlier = context.requests.all.sent_before(rebalanced_ns);
    let later = context.requests.all.sent_since(rebalanced_ns);
    let had_fetched = earlier
        .iter()
        .any(|request| request.process == process && request.fetched().is_some());
    let has_resumed = later
        .iter()
        .take_while(|request| request.sent_ns <= end_ns)
        .any(|request| request.process == process && request.fetched() == Some(input.partition));
    had_fetched && !has_resumed
}

/// Returns the requests about its membership that `process` had made by `time_ns`. One that failed does
/// not count, because it may only have told the process that it had dropped out.
fn requests_until<'f>(
    context: &Context<'f>,
    process: InstanceProcessId,
    time_ns: u64,
) -> Vec<&'f SentRequest> {
    let earlier = context.requests.all.sent_before(time_ns);
    let is_own = |request: &&SentRequest| {
        request.process == process && request.api.is_membership() && request.is_accepted()
    };
    earlier.iter().filter(is_own).collect()
}

/// Returns whether `process` entered another generation of its group in `period`.
pub(super) fn has_new_generation(
    context: &Context<'_>,
    process: InstanceProcessId,
    period: &Period,
) -> bool {
    let entered = generations(context, process);
    entered.iter().any(|(time_ns, _)| period.contains(time_ns))
}

/// Returns when `process` entered each generation.
fn generations(context: &Context<'_>, process: InstanceProcessId) -> Vec<(u64, i32)> {
    let own = context.requests.all.of_process(process);
    let mut entered: Vec<(u64, i32)> = own
        .filter_map(|request| Some((request.ended_ns, request.received_generation()?)))
        .collect();
    // Every heartbeat of a KIP-848 member gets its epoch.
    entered.dedup_by_key(|(_, generation)| *generation);
    entered
}

/// Returns the changes to the membership of `process` in `period`, with their times.
pub(super) fn steps(
    context: &Context<'_>,
    process: InstanceProcessId,
    period: &Period,
) -> Vec<(u64, Step)> {
    let mut steps = Vec::new();
    if let Some(join) = context.requests.all.first_join(process, period) {
        steps.push((join.sent_ns, Step::Joined));
    }
    for (time_ns, generation) in generations(context, process) {
        if period.contains(&time_ns) {
            steps.push((time_ns, Step::EnteredGeneration(generation)));
        }
    }
    for time_ns in dropouts_ns(context, process) {
        if !period.contains(&time_ns) {
            continue;
        }
        match requests_until(context, process, time_ns).last() {
            Some(last) if last.is_leave() => steps.push((last.sent_ns, Step::Left)),
            Some(last) => steps.extend([
                (last.ended_ns, Step::LastHeartbeat),
                (time_ns, Step::DroppedOut),
            ]),
            None => {}
        }
    }
    steps
}

/// Returns when the coordinator stopped listing a member of `process` while that was running.
fn dropouts_ns(context: &Context<'_>, process: InstanceProcessId) -> Vec<u64> {
    let process = context.requests.instances.process(process);
    let mut times_ns = Vec::new();
    for departure in context.facts.timeline.group.departures() {
        let is_own = departure.member.instance.as_ref() == Some(&process.instance);
        let is_running = process.start.time_ns <= departure.before.at.time_ns
            && departure.at.time_ns < process.end_ns();
        if is_own && is_running {
            times_ns.push(departure.at.time_ns);
        }
    }
    // Several members of one process can drop out at once.
    times_ns.dedup();
    times_ns
}
