//! Writes the finding for a range of lost or duplicated inputs, and names the responsible component.

use plimsoll_checkers_core::cause::{Cause, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::statistics::seconds;

use super::Expectation;
use super::commits::{Commit, CommitHistory, Disruption};
use super::tally::{InputRange, Tally};
use crate::input_requests::InputRequests;
use crate::time::SECOND_NS;
use crate::{Facts, Input, input, offsets_were};

/// How long after a commit a disruption is still mentioned in the message about a loss.
const AFTER_COMMIT_NS: u64 = 10 * SECOND_NS;

const ACKNOWLEDGED: &str = "The output was sent and not rejected, so the cluster may have lost it.";
const REUSED_SEQUENCE: &str = "The client library sent the output with the sequence number of an earlier batch, so the broker acknowledged it without appending it.";
const NEAR_BROKER_FAULT: &str = "A broker fault was near, so the output may have been written and then lost. Check the producer's acks and error handling.";
const MOVED_PAST: &str = "The records are in the input topic, and the consumer moved past them.";
const UNFLUSHED: &str = "No later input of the partition has an output, even after a wait and SIGTERM. The application stopped writing, or does not flush its buffer on shutdown.";
const UNFLUSHED_OR_CUT_OFF: &str = "No later input of the partition has an output, even after a wait and SIGTERM. The application stopped writing or does not flush its buffer on shutdown, or only part of the sink was read, as by an --output-command with a row limit.";

pub(super) struct FindingWriter<'f> {
    facts: &'f Facts<'f>,
    expectation: &'f Expectation,
    tally: &'f Tally<'f>,
    commits: CommitHistory<'f>,
    requests: Option<&'f InputRequests<'f>>,
    /// Whether the broker may have lost outputs and commits.
    is_broker_suspect: bool,
}

impl<'f> FindingWriter<'f> {
    pub fn new(
        facts: &'f Facts<'f>,
        expectation: &'f Expectation,
        tally: &'f Tally<'f>,
        requests: Option<&'f InputRequests<'f>>,
    ) -> Self {
        let commits = CommitHistory::new(facts);
        let configured = facts.header.guarantees.without_strict();
        let may_truncate = configured
            .permits(Anomaly::VanishedRead, Scope::Any)
            .is_some();
        Self {
            facts,
            expectation,

            // A broker that lost inputs may have lost outputs too. An input that was lost under acks=1 does
            // not suggest that, because it was never committed.
            is_broker_suspect: (tally.lost_by_broker > 0 && !input::settings_permit_loss(facts))
                || (may_truncate && commits.has_broker_fault()),
            tally,
            commits,
            requests,
        }
    }

    /// Joins the ranges that one commit covers. A crash in the middle of a batch leaves many.
    pub fn join_by_commit<'r>(&self, ranges: &[InputRange<'r>]) -> Vec<InputRange<'r>> {
        let commit =
            |range: &InputRange<'_>| self.commits.commit(range).map(|commit| commit.op.index);
        let mut joined = Vec::new();
        for next in ranges {
            next.append_to(&mut joined, |last| {
                commit(last).is_some() && commit(last) == commit(next)
            });
        }
        joined
    }

    pub fn loss(&self, range: &InputRange<'_>) -> Finding {
        let commit = self.commits.commit(range);
        let time_ns = commit.map_or(range.last.op.time, |commit| commit.op.time);
        let disruption = self
            .nearby_disruptions(range, time_ns.saturating_add(AFTER_COMMIT_NS))
            .into_iter()
            .min_by_key(|disruption| {
                (
                    !disruption.ends_instance,
                    disruption.from_ns.abs_diff(time_ns),
                )
            });
        let event = match commit {
            None if self.facts.is_consumed() => format!("written by {}", seconds(time_ns)),
            None => format!("accepted by {}", seconds(time_ns)),
            // Commits are polled, so one can be observed after the crash that followed it.
            Some(commit) if disruption.is_some_and(|disruption| disruption.from_ns < time_ns) => {
                let after_ns = commit.after_ns.max(range.last.sent_ns);
                format!(
                    "committed between {} and {}",
                    seconds(after_ns),
                    seconds(time_ns)
                )
            }
            // Earlier commits can have covered a part of the range.
            Some(_) if range.count > 1 => format!("committed by {}", seconds(time_ns)),
            Some(_) => format!("committed at {}", seconds(time_ns)),
        };
        // The application's own logs have ids rather than offsets.
        let label = if range.count == 1 { "id" } else { "first id" };
        let message = format!(
            "{} {event}; {}no output exists for {} ({label} {}).",
            self.subject(range),
            mention(disruption),
            pronoun(range),
            range.first.id
        );
        finding(Anomaly::LostInput, message, range, commit)
            .with_cause(self.loss_cause(range, disruption))
            .permitted_if(self.expectation.delivery.permits_loss())
    }

    fn loss_cause(&self, range: &InputRange<'_>, disruption: Option<&Disruption<'_>>) -> Cause {
        let id = range.first.id;
        let has_output_topic = self.facts.info.output.is_some();
        let outputs = self.facts.expected.count(id) as usize;
        if self
            .requests
            .is_some_and(|requests| requests.has_reused_sequence(id))
        {
            Component::Client.because(REUSED_SEQUENCE)
        } else if self
            .requests
            .is_some_and(|requests| requests.trusted_acks(id).len() >= outputs)
        {
            Component::Unknown.because(ACKNOWLEDGED)
        } else if has_output_topic && disruption.is_some_and(|disruption| !disruption.is_instance) {
            Component::Unknown.because(NEAR_BROKER_FAULT)
        } else if let Some(input) = self.facts.input_description() {
            self.cause_in_subject(range, &input.acceptance)
        } else if !self.is_last_of_application(range) {
            self.cause_in_subject(range, MOVED_PAST)
        } else if has_output_topic {
            self.cause_in_subject(range, UNFLUSHED)
        } else {
            Component::Unknown.because(UNFLUSHED_OR_CUT_OFF)
        }
    }

    pub fn duplicate(&self, range: &InputRange<'_>) -> Finding {
        let commit = self.commits.commit(range);
        let time_ns = commit.map_or(range.last.op.time, |commit| commit.op.time);
        let disruption = self
            .nearby_disruptions(range, time_ns)
            .into_iter()
            .max_by_key(|disruption| {
                (
                    disruption.ends_instance,
                    disruption.is_instance,
                    disruption.from_ns,
                )
            });
        let result = match commit {
            Some(_) => format!(
                "the group committed {} at {}",
                pronoun(range),
                seconds(time_ns)
            ),
            None => "no commit was observed".to_owned(),
        };
        let message = format!(
            "{} output {} times; {}{result}.",
            self.subject(range),
            range.outputs,
            mention(disruption)
        );
        let evidence = "The output has more copies than the input topic.";
        finding(Anomaly::DuplicateOutput, message, range, commit)
            .with_cause(self.cause_in_subject(range, evidence))
            .permitted_if(self.expectation.delivery.permits_duplicates())
    }

    /// Returns the disruptions that a message may mention only for being near in time. With a request log
    /// there are none, because it shows what really happened.
    fn nearby_disruptions(&self, range: &InputRange<'_>, until_ns: u64) -> Vec<&Disruption<'f>> {
        if self.requests.is_some() {
            return Vec::new();
        }
        self.commits.disruptions(range, until_ns).collect()
    }

    /// Returns the start of a sentence about `range`, with its verb.
    fn subject(&self, range: &InputRange<'_>) -> String {
        let InputRange {
            first_offset,
            last_offset,
            count,
            ..
        } = *range;
        let Input { id, partition, .. } = *range.first;
        let has_holes = count <= last_offset.abs_diff(first_offset);
        match self.facts.input_description() {
            Some(input) if count == 1 => {
                let (initial, rest) = input.unit.split_at_checked(1).unwrap_or(("", &input.unit));
                format!("{}{rest} {id} was", initial.to_uppercase())
            }
            Some(input) => format!(
                "{count} {}s with ids from {id} to {} were",
                input.unit, range.last.id
            ),
            None if first_offset < 0 => format!("Input {id} of {partition} was"),
            None if has_holes => {
                format!(
                    "{count} records between offsets {first_offset} and {last_offset} of {partition} were"
                )
            }
            None => offsets_were(partition, first_offset, last_offset),
        }
    }

    /// Returns whether no later input of an application's partition has an output. The drain shuts down such
    /// an application, to make it flush its buffers.
    fn is_last_of_application(&self, range: &InputRange<'_>) -> bool {
        let last = self.tally.last_delivered.get(range.first.partition);
        self.expectation.subject == Component::Application && last < Some(&range.first_offset)
    }

    /// Describes a rollback of the committed offset that may have made a consumer repeat or skip
    /// `range`.
    fn rollback(&self, range: &InputRange<'_>) -> Option<String> {
        let rollback = self.commits.rollbacks.iter().find(|rollback| {
            rollback.partition == range.first.partition
                && rollback.to <= range.last_offset
                && rollback.time_ns.saturating_add(AFTER_COMMIT_NS) >= range.first.sent_ns
        })?;
        let change = if rollback.to < 0 {
            "disappeared".to_owned()
        } else {
            format!("fell to {}", rollback.to)
        };
        Some(format!(
            "Committed offset {} of {} {change} at {}, so the coordinator may have lost it.",
            rollback.from,
            rollback.partition,
            seconds(rollback.time_ns)
        ))
    }

    /// Holds the subject responsible with `evidence`, unless the brokers may have caused the same.
    fn cause_in_subject(&self, range: &InputRange<'_>, evidence: &str) -> Cause {
        if let Some(evidence) = self.rollback(range) {
            Component::Unknown.because(evidence)
        } else if self.is_broker_suspect {
            Component::Unknown.because("The broker lost committed records or is configured to allow that, so it may also have lost outputs or offsets.")
        } else {
            self.expectation.subject.because(evidence)
        }
    }
}

fn finding(
    anomaly: Anomaly,
    message: String,
    range: &InputRange<'_>,
    commit: Option<&Commit<'_>>,
) -> Finding {
    let sends = [range.first.op, range.last.op].into_iter();
    let events = sends.chain(commit.map(|commit| commit.op));
    Finding::from_events(anomaly, message, events)
        .with_key(range.first.partition)
        .with_value(range.first.id)
        .with_count(range.count)
        .with_detail("first_offset", range.first_offset)
        .with_detail("last_offset", range.last_offset)
        .with_detail("first_id", range.first.id)
        .with_detail("last_id", range.last.id)
}

/// Returns a clause such as `instance app-1 was killed at 4.2 s; `, or nothing.
fn mention(disruption: Option<&Disruption<'_>>) -> String {
    match disruption {
        Some(disruption) => format!("{} at {}; ", disruption.text, seconds(disruption.from_ns)),
        None => String::new(),
    }
}

fn pronoun(range: &InputRange<'_>) -> &'static str {
    if range.first_offset == range.last_offset {
        "it"
    } else {
        "them"
    }
}
