//! Collects the events that concern one input.

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::{Life, LifeEvent, Step};

use super::context::{Context, Period};
use crate::Input;
use crate::affected::Affected;
use crate::app::log::Logs;
use crate::requests::Request;

pub(super) fn of(
    context: &Context<'_>,
    logs: &Logs<'_>,
    id: i64,
    affected: &Affected,
) -> Option<Life> {
    let (input, requests) = (context.facts.input(id)?, context.requests);
    let (fetches, mut sends) = (requests.fetches(id), requests.sends(id));
    let commit = requests.commit_past(input);
    let mut story = Story {
        context,
        events: vec![arrival(context, input, fetches.first().copied())],
    };
    story.add_fetches(&fetches);
    story.add_sends(id, &sends);
    if let Affected::Overtaken { by, .. } = affected {
        story.add_sends(*by, &requests.sends(*by));
    }
    if let Some((commit, offset)) =
        commit.and_then(|commit| Some((commit, commit.committed(input.partition)?)))
    {
        story.add(commit.sent_ns, commit.process, Step::Committed(offset));
    }
    sends.extend(fetches.into_iter().chain(commit));
    let last = sends.iter().max_by_key(|send| send.ended_ns);
    let mut end_ns = last.map_or(input.op.time, |send| send.ended_ns);
    // The exit of a process that was cut short is the end of the story.
    if let Some(last) = last.filter(|send| !context.has_lived_on(send.process, send.ended_ns)) {
        end_ns = end_ns.max(requests.processes[last.process].end_ns());
    }
    let is_stall = matches!(affected, Affected::Stalled(_) | Affected::CrashLoop(_));
    // A stall can begin before the first input that it holds up.
    let cause = context
        .faults(0..=input.sent_ns)
        .last()
        .filter(|_| is_stall);
    let start_ns = cause.map_or(input.sent_ns, |cause| cause.from_ns);
    let period = start_ns..=end_ns;
    story.add_processes(&sends.iter().map(|send| send.process).collect(), &period);
    story.add_faults(&period);
    story.events.sort_by_key(|event| event.time_ns);
    let instance = last.map(|send| requests.processes[send.process].instance.as_str());
    let log_end_ns = if is_stall { u64::MAX } else { end_ns };
    Some(Life {
        id,
        events: story.events,
        log: logs.excerpt(instance, start_ns..=log_end_ns),
    })
}

fn arrival(context: &Context<'_>, input: &Input<'_>, first_fetch: Option<&Request>) -> LifeEvent {
    let (time_ns, step) = match input.offset.filter(|_| context.facts.is_consumed()) {
        Some(offset) => (
            input.sent_ns,
            Step::Written(input.partition.to_owned(), offset),
        ),
        None => (input.op.time, Step::Accepted),
    };
    LifeEvent {
        // On a busy machine, a send is recorded later than it happened.
        time_ns: first_fetch.map_or(time_ns, |fetch| fetch.ended_ns.min(time_ns)),
        instance: None,
        step,
    }
}

struct Story<'f> {
    context: &'f Context<'f>,
    events: Vec<LifeEvent>,
}

impl Story<'_> {
    fn add(&mut self, time_ns: u64, process: usize, step: Step) {
        let instance = Some(self.context.requests.processes[process].instance.clone());
        self.events.push(LifeEvent {
            time_ns,
            instance,
            step,
        });
    }

    /// A consumer that seeks back fetches an input many times, so only the first and last are shown.
    fn add_fetches(&mut self, fetches: &[&Request]) {
        for run in fetches.chunk_by(|a, b| a.process == b.process) {
            for fetch in ends(run) {
                if let Some(offsets) = fetch.fetched_offsets() {
                    let step = Step::Fetched(offsets.start, offsets.end);
                    self.add(fetch.ended_ns, fetch.process, step);
                }
            }
        }
    }

    fn add_sends(&mut self, id: i64, sends: &[&Request]) {
        for run in sends.chunk_by(|a, b| a.process == b.process) {
            if let [_, second, .., _] = run {
                let omitted = run.len() as u64 - 2;
                self.add(second.sent_ns, second.process, Step::Retried(omitted));
            }
            for send in ends(run) {
                if let Some(partition) = &send.partition {
                    self.add(
                        send.sent_ns,
                        send.process,
                        Step::Sent(id, partition.clone()),
                    );
                    self.add(send.ended_ns, send.process, Step::Replied(send.reply()));
                }
            }
        }
    }

    fn add_processes(&mut self, indices: &BTreeSet<usize>, period: &Period) {
        let context = self.context;
        for &index in indices {
            let process = &context.requests.processes[index];
            if period.contains(&process.start_ns) {
                self.add(process.start_ns, index, Step::Started);
            }
            if let Some(join) = context.join(index, period) {
                self.add(join.sent_ns, index, Step::Joined);
            }
            if let Some(time_ns) = process
                .shutdown_ns
                .filter(|time_ns| period.contains(time_ns))
            {
                self.add(time_ns, index, Step::Terminated);
            }
            if let Some((time_ns, status)) =
                process.exit.clone().filter(|exit| period.contains(&exit.0))
            {
                self.add(time_ns, index, Step::Exited(status));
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
            let end = fault.to_ns.filter(|to_ns| period.contains(to_ns));
            let end = end.map(|time_ns| (time_ns, Step::Healed(label.clone())));
            for (time_ns, step) in [(fault.from_ns, Step::Fault(label))].into_iter().chain(end) {
                self.events.push(LifeEvent {
                    time_ns,
                    instance: None,
                    step,
                });
            }
        }
    }
}

/// Returns the first and the last of `requests`.
fn ends<'r>(requests: &[&'r Request]) -> Vec<&'r Request> {
    match requests {
        [first, .., last] => vec![first, last],
        few => few.to_vec(),
    }
}
