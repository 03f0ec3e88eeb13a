//! Collects the events that concern one input.

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::{Life, LifeEvent, Step};
use plimsoll_checkers_core::history::request_log::{Api, Reply};
use plimsoll_checkers_core::timeline::{InstanceProcessId, SentRequest};

use super::context::Context;
use super::membership;
use super::transaction::Transaction;
use crate::Input;
use crate::affected::Affected;
use crate::app::irregular;
use crate::app::log::Logs;
use crate::time::Period;

/// The number of exits that show a crash loop. The later ones are only counted.
const CRASHES_SHOWN: usize = 2;

/// Returns what happened to the input `id`, from its arrival until the last request that concerned it.
pub(super) fn of(
    context: &Context<'_>,
    logs: &Logs<'_>,
    id: i64,
    affected: &Affected,
) -> Option<Life> {
    let input = context.facts.input(id)?;
    let requests = context.requests;
    let mut fetches = requests.fetches(id);
    let mut sends = requests.sends(id);
    sends.extend(requests.failed_handovers(id));
    let commit = match affected {
        Affected::AfterGap(_) => {
            // It was processed and not committed. What a later restart did with it is another story.
            fetches.truncate(1);
            sends.truncate(1);
            None
        }
        Affected::CommitOneShort(_) => requests.commit_at(input),
        _ => requests.commit_past(input),
    };

    let mut life = LifeBuilder {
        context,
        events: vec![arrival(context, input, fetches.first().copied())],
    };
    life.events
        .extend(irregular::life_event(context.facts, input));
    life.add_fetches(&fetches);
    life.add_sends(id, &sends);
    if let Affected::Overtaken { by: other, .. } | Affected::Moved { after: other, .. } = affected {
        life.add_sends(*other, &requests.sends(*other));
    }
    let commits = commits(context, input, &sends, commit);
    for request in &commits {
        life.add_commit(input, request);
    }

    let mut involved: Vec<&SentRequest> = sends.into_iter().chain(fetches).chain(commits).collect();
    for part in context.facts.join().parts(id).filter(|part| *part != id) {
        life.add_part(part);
        involved.extend(requests.fetches(part));
    }
    let last = involved
        .iter()
        .copied()
        .max_by_key(|request| request.ended_ns);
    let mut end_ns = last.map_or(input.op.time, |last| life_end_ns(context, last));
    if let Affected::Livelock { attempt, .. } = affected {
        end_ns = end_ns.max(*attempt.end());
    }
    if let Affected::Stuck { calm, .. } = affected {
        end_ns = end_ns.max(*calm.start());
    }
    let is_stall = matches!(
        affected,
        Affected::Stalled(_) | Affected::Stuck { .. } | Affected::CrashLoop(_)
    );
    let start_ns = match context.faults(0..=input.sent_ns).last() {
        // A stall can begin before the first input that it holds up.
        Some(fault) if is_stall => fault.from_ns,
        _ => input.sent_ns,
    };
    let period = start_ns..=end_ns;
    life.add_processes(
        &involved.iter().map(|request| request.process).collect(),
        &period,
    );
    life.add_faults(&period);
    life.events.sort_by_key(|event| event.time_ns);
    if matches!(affected, Affected::CrashLoop(_)) {
        life.shorten_crash_loop();
    } else if matches!(affected, Affected::CommitTooFar(_)) {
        // The input was committed before it was even written. That proves the bug, so later events are left
        // out.
        life.events.retain(|event| event.time_ns <= input.sent_ns);
    }

    let instance = last.map(|last| requests.sender(last).instance.as_str());
    let log_end_ns = if is_stall { u64::MAX } else { end_ns };
    Some(Life {
        id,
        is_malformed: context.facts.expected.malformed.contains(&id),
        events: life.events,
        log: logs.excerpt(instance, start_ns..=log_end_ns),
    })
}

/// Returns the requests that committed `input` or tried to, and those that ended the transactions of its
/// `sends`. `commit` is the one that moved the group past it.
fn commits<'f>(
    context: &Context<'f>,
    input: &Input<'_>,
    sends: &[&'f SentRequest],
    commit: Option<&'f SentRequest>,
) -> Vec<&'f SentRequest> {
    let mut commits = Vec::from_iter(commit);
    let mut in_transactions = Vec::from_iter(commit);
    in_transactions.retain(|commit| commit.api == Api::TxnOffsetCommit);
    for series in sends.chunk_by(|a, b| a.process == b.process) {
        in_transactions.extend(first_and_last(series));
    }
    for request in in_transactions {
        if let Some(transaction) = Transaction::of(context, request) {
            let mut offsets = transaction.offsets.into_iter();
            commits.extend(offsets.rfind(|offsets| offsets.is_about(input.partition)));
            commits.extend(transaction.end);
        }
    }
    let until_ns = commit.map_or(u64::MAX, |commit| commit.sent_ns);
    let earlier = context.requests.all.sent_before(until_ns);
    let refused = Vec::from_iter(earlier.iter().filter(|request| {
        request.committed(input.partition) > input.offset
            && matches!(request.reply(), Reply::Error { .. })
    }));
    commits.extend(first_and_last(&refused));
    commits.sort_by_key(|request| request.sent_ns);
    commits.dedup_by_key(|request| request.id);
    commits
}

/// A life ends with its `last` request, or with the exit of that request's process if it was cut short.
fn life_end_ns(context: &Context<'_>, last: &SentRequest) -> u64 {
    if context.has_lived_on(last.process, last.ended_ns) {
        last.ended_ns
    } else {
        last.ended_ns.max(context.requests.sender(last).end_ns())
    }
}

fn arrival(
    context: &Context<'_>,
    input: &Input<'_>,
    first_fetch: Option<&SentRequest>,
) -> LifeEvent {
    let (time_ns, step) = match input.offset {
        Some(offset) if context.facts.is_consumed() => (
            input.sent_ns,
            Step::Written(input.partition.to_owned(), offset),
        ),
        _ => (input.op.time, Step::Accepted),
    };
    LifeEvent {
        // On a busy machine, a send is recorded later than it happened.
        time_ns: first_fetch.map_or(time_ns, |fetch| fetch.ended_ns.min(time_ns)),
        instance: None,
        step,
    }
}

struct LifeBuilder<'f> {
    context: &'f Context<'f>,
    events: Vec<LifeEvent>,
}

impl LifeBuilder<'_> {
    fn add(&mut self, time_ns: u64, process: InstanceProcessId, step: Step) {
        let instance = Some(
            self.context
                .requests
                .instances
                .process(process)
                .instance
                .clone(),
        );
        self.events.push(LifeEvent {
            time_ns,
            instance,
            step,
        });
    }

    /// Adds how the input `id` arrived, which is to be joined with this one.
    fn add_part(&mut self, id: i64) {
        let context = self.context;
        if let Some(part) = context.facts.input(id)
            && let Some(offset) = part.offset
        {
            let step = Step::PartWritten(part.partition.to_owned(), offset);
            self.add_without_instance(part.sent_ns, step);
        }
        for fetch in first_and_last(&context.requests.fetches(id)) {
            self.add(fetch.ended_ns, fetch.process, Step::FetchedPart);
        }
    }

    /// A consumer that seeks back fetches an input many times, so only the first and last are shown.
    fn add_fetches(&mut self, fetches: &[&SentRequest]) {
        for series in fetches.chunk_by(|a, b| a.process == b.process) {
            for fetch in first_and_last(series) {
                if let Some(offsets) = fetch.fetched_offsets() {
                    let step = Step::Fetched(offsets.start, offsets.end);
                    self.add(fetch.ended_ns, fetch.process, step);
                }
            }
        }
    }

    fn add_sends(&mut self, id: i64, sends: &[&SentRequest]) {
        for series in sends.chunk_by(|a, b| a.process == b.process) {
            if let [_, second, .., _] = series {
                let omitted = series.len() as u64 - 2;
                self.add(second.sent_ns, second.process, Step::Retried(omitted));
            }
            for send in first_and_last(series) {
                if let Some(partition) = &send.partition {
                    self.add(
                        send.sent_ns,
                        send.process,
                        Step::Sent(id, partition.clone()),
                    );
                    self.add(send.ended_ns, send.process, reply_step(send));
                }
            }
        }
    }

    /// Adds a request that commits an offset or ends a transaction, and any error that it got.
    fn add_commit(&mut self, input: &Input<'_>, request: &SentRequest) {
        let reply = request.reply();
        let is_refused = matches!(reply, Reply::Error { .. });
        let step = match request.committed(input.partition) {
            Some(offset) if request.api == Api::TxnOffsetCommit => {
                Step::AddedOffset(offset, request.sent_generation())
            }
            Some(offset) if is_refused => Step::TriedToCommit(offset),
            Some(offset) => Step::Committed(offset),
            None if request.fields.is_commit == Some(true) => Step::CommittedTransaction,
            None => Step::AbortedTransaction,
        };
        self.add(request.sent_ns, request.process, step);
        if is_refused {
            self.add(request.ended_ns, request.process, Step::Replied(reply));
        }
    }

    fn add_processes(&mut self, ids: &BTreeSet<InstanceProcessId>, period: &Period) {
        let context = self.context;
        for &id in ids {
            let process = context.requests.instances.process(id);
            if period.contains(&process.start.time_ns) {
                self.add(process.start.time_ns, id, Step::Started);
            }
            for (time_ns, step) in membership::steps(context, id, period) {
                self.add(time_ns, id, step);
            }
            if let Some(shutdown_ns) = process.shutdown_ns()
                && period.contains(&shutdown_ns)
            {
                self.add(shutdown_ns, id, Step::Terminated);
            }
            if let Some(exit) = process.interruption()
                && period.contains(&exit.at.time_ns)
            {
                let step = if exit.expected && exit.is_killed() {
                    Step::Killed
                } else {
                    Step::Exited(exit.status.clone())
                };
                self.add(exit.at.time_ns, id, step);
            }
        }
    }

    fn add_faults(&mut self, period: &Period) {
        let context = self.context;
        // The exit of an instance already tells of a fault that stopped it.
        let faults = context.faults(period.clone()).filter(|fault| {
            !(fault.description.stops_node() && context.facts.hits_instance(fault))
        });
        for fault in faults {
            let label = match &fault.targets[..] {
                [target] => format!("{} ({target})", fault.description.label),
                _ => fault.description.label.clone(),
            };
            self.add_without_instance(fault.from_ns, Step::Fault(label.clone()));
            if let Some(healed_ns) = fault.to_ns
                && period.contains(&healed_ns)
            {
                self.add_without_instance(healed_ns, Step::Healed(label));
            }
        }
    }

    /// Replaces all that follows the first exits with the number of the others. The events must be sorted.
    fn shorten_crash_loop(&mut self) {
        let mut exits = Vec::new();
        for (index, event) in self.events.iter().enumerate() {
            if matches!(event.step, Step::Exited(_)) {
                exits.push(index);
            }
        }
        let Some((shown, omitted)) = exits.split_at_checked(CRASHES_SHOWN) else {
            return;
        };
        if let (Some(&last_shown), Some(&last)) = (shown.last(), omitted.last()) {
            let last_ns = self.events[last].time_ns;
            self.events.truncate(last_shown + 1);
            self.add_without_instance(last_ns, Step::ExitedAgain(omitted.len() as u64));
        }
    }

    fn add_without_instance(&mut self, time_ns: u64, step: Step) {
        self.events.push(LifeEvent {
            time_ns,
            instance: None,
            step,
        });
    }
}

/// Returns how `send` ended. A request that the proxy rejected has its error instead.
fn reply_step(send: &SentRequest) -> Step {
    match send.reply() {
        Reply::Missing if !send.is_forwarded => Step::Discarded,
        reply => Step::Replied(reply),
    }
}

/// Returns the first and the last of `requests`.
fn first_and_last<'r>(requests: &[&'r SentRequest]) -> Vec<&'r SentRequest> {
    match requests {
        [first, .., last] => vec![first, last],
        few => few.to_vec(),
    }
}
