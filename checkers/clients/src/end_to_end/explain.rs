//! Describes and attributes a range of lost or duplicated inputs. This never changes a verdict.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::pipeline::InputDescription;
use plimsoll_checkers_core::statistics::seconds;

use super::Expectation;
use super::commits::{Commit, CommitHistory, Disruption};
use super::tally::{InputRange, Tally};
use crate::requests::Requests;
use crate::{Facts, input, offsets_were};

/// How long after a commit a disruption is still mentioned in the explanation of a loss.
const AFTER_COMMIT_NS: u64 = 10_000_000_000;

pub(super) struct Explainer<'f> {
    facts: &'f Facts<'f>,
    expectation: &'f Expectation,
    tally: &'f Tally<'f>,
    timeline: CommitHistory<'f>,
    /// With a request log, no fault is named for being near. The diagnosis shows what happened.
    requests: Option<&'f Requests>,
    /// Whether the broker may have lost outputs and commits.
    is_broker_suspect: bool,
    input: Option<InputDescription>,
}

impl<'f> Explainer<'f> {
    pub fn new(
        facts: &'f Facts<'f>,
        expectation: &'f Expectation,
        tally: &'f Tally<'f>,
        requests: Option<&'f Requests>,
    ) -> Self {
        let timeline = CommitHistory::new(facts);
        let configured = facts.header.guarantees.without_strict();
        let may_truncate = configured
            .permits(Anomaly::VanishedRead, Default::default())
            .is_some();
        Self {
            facts,
            expectation,
            input: facts.header.app.as_ref().and_then(|app| app.input.clone()),
            // Inputs that were lost because of acks=1 were never visible to the subject.
            is_broker_suspect: (tally.lost_by_broker > 0 && !input::settings_permit_loss(facts))
                || (may_truncate && timeline.has_broker_fault()),
            tally,
            timeline,
            requests,
        }
    }

    /// Joins the ranges that one commit covers. A crash in the middle of a batch leaves many.
    pub fn by_commit<'r>(&self, ranges: &[InputRange<'r>]) -> Vec<InputRange<'r>> {
        let commit =
            |range: &InputRange<'_>| self.timeline.commit(range).map(|commit| commit.op.index);
        let mut joined = Vec::new();
        for next in ranges {
            next.append_to(&mut joined, |last| {
                commit(last).is_some() && commit(last) == commit(next)
            });
        }
        joined
    }

    pub fn loss(&self, range: &InputRange<'_>) -> Finding {
        let commit = self.timeline.commit(range);
        let time_ns = commit.map_or(range.last.op.time, |commit| commit.op.time);
        let nearby = self
            .timeline
            .disruptions(range, time_ns.saturating_add(AFTER_COMMIT_NS));
        let nearby = nearby.filter(|_| self.requests.is_none());
        let cause = nearby.min_by_key(|disruption| {
            (
                !disruption.ends_instance,
                disruption.from_ns.abs_diff(time_ns),
            )
        });
        let event = match commit {
            None if self.input.is_some() => format!("accepted by {}", seconds(time_ns)),
            None => format!("written by {}", seconds(time_ns)),
            // Commits are polled, so one can be observed after the crash that followed it.
            Some(commit) if cause.is_some_and(|cause| cause.from_ns < time_ns) => {
                let after_ns = commit.after_ns.max(range.last.sent_ns);
                format!(
                    "committed between {} and {}",
                    seconds(after_ns),
                    seconds(time_ns)
                )
            }
            Some(_) => format!("committed at {}", seconds(time_ns)),
        };
        // The application's own logs have ids rather than offsets.
        let label = if range.count == 1 { "id" } else { "first id" };
        let (them, id) = (pronoun(range), range.first.id);
        let result = format!("no output exists for {them} ({label} {id})");
        let finding = self.finding(Anomaly::LostInput, range, [event, result], commit, cause);
        let may_be_lost_output =
            self.facts.info.output.is_some() && cause.is_some_and(|cause| !cause.is_instance);
        let outputs = self.facts.expected.count(id);
        let was_acknowledged = self
            .requests
            .is_some_and(|requests| requests.trusted_acks(id).len() >= outputs as usize);
        let finding = if was_acknowledged {
            finding.caused_by(
                Component::Unknown,
                "The output was sent and not rejected, so the cluster may have lost it.",
            )
        } else if may_be_lost_output {
            finding.caused_by(Component::Unknown, "A broker fault was near, so the output may have been written and then lost. Check the producer's acks and error handling.")
        } else if let Some(input) = &self.input {
            self.attribute(finding, range, &input.acceptance)
        } else if !self.is_last_of_application(range) {
            self.attribute(
                finding,
                range,
                "The records are in the input topic, and the consumer moved past them.",
            )
        } else if self.facts.info.output.is_some() {
            self.attribute(finding, range, "No later input of the partition has an output, even after a wait and SIGTERM. The application stopped writing, or does not flush its buffer on shutdown.")
        } else {
            // A query with a row limit looks the same.
            finding.caused_by(Component::Unknown, "No later input of the partition has an output, even after a wait and SIGTERM. The application stopped writing or does not flush its buffer on shutdown, or only part of the sink was read, as by an --output-command with a row limit.")
        };
        finding.permitted_if(self.expectation.delivery.permits_loss())
    }

    pub fn duplicate(&self, range: &InputRange<'_>) -> Finding {
        let commit = self.timeline.commit(range);
        let time_ns = commit.map_or(range.last.op.time, |commit| commit.op.time);
        let nearby = self.timeline.disruptions(range, time_ns);
        let nearby = nearby.filter(|_| self.requests.is_none());
        let cause = nearby.max_by_key(|disruption| {
            (
                disruption.ends_instance,
                disruption.is_instance,
                disruption.from_ns,
            )
        });
        let event = format!("output {} times", range.outputs);
        let result = match commit {
            Some(_) => format!(
                "the group committed {} at {}",
                pronoun(range),
                seconds(time_ns)
            ),
            None => "no commit was observed".to_owned(),
        };
        let finding = self.finding(
            Anomaly::DuplicateOutput,
            range,
            [event, result],
            commit,
            cause,
        );
        self.attribute(
            finding,
            range,
            "The output has more copies than the input topic.",
        )
        .permitted_if(self.expectation.delivery.permits_duplicates())
    }

    /// Returns the start of a sentence about `range`, with its verb.
    fn name(&self, range: &InputRange<'_>) -> String {
        let (partition, id) = (range.first.partition, range.first.id);
        match (&self.input, range.first_offset) {
            (Some(input), _) if range.count == 1 => {
                let (initial, rest) = input.unit.split_at_checked(1).unwrap_or(("", &input.unit));
                format!("{}{rest} {id} was", initial.to_uppercase())
            }
            (Some(input), _) => format!(
                "{} {}s with ids from {id} to {} were",
                range.count, input.unit, range.last.id
            ),
            (None, ..0) => format!("Input {id} of {partition} was"),
            (None, first) if range.count <= range.last_offset.abs_diff(first) => format!(
                "{} records at offsets {first} to {} of {partition} were",
                range.count, range.last_offset
            ),
            (None, first) => offsets_were(partition, first, range.last_offset),
        }
    }

    fn finding(
        &self,
        kind: Anomaly,
        range: &InputRange<'_>,
        [event, result]: [String; 2],
        commit: Option<&Commit<'_>>,
        cause: Option<&Disruption<'_>>,
    ) -> Finding {
        let partition = range.first.partition;
        let subject = self.name(range);
        let cause = cause.map(|cause| format!("{} at {}; ", cause.text, seconds(cause.from_ns)));
        let message = format!("{subject} {event}; {}{result}.", cause.unwrap_or_default());
        let sends = [range.first.op, range.last.op].into_iter();
        let events = sends.chain(commit.map(|commit| commit.op));
        let mut finding = Finding::from_events(kind, message, events).with_key(partition);
        finding.values = vec![range.first.id];
        finding
            .with_detail("count", range.count)
            .with_detail("first_offset", range.first_offset)
            .with_detail("last_offset", range.last_offset)
            .with_detail("first_id", range.first.id)
            .with_detail("last_id", range.last.id)
    }

    /// The drain shuts down an application whose last inputs have no output.
    fn is_last_of_application(&self, range: &InputRange<'_>) -> bool {
        let last = self.tally.last_delivered.get(range.first.partition);
        self.expectation.subject == Component::Application && last < Some(&range.first_offset)
    }

    /// Describes a rollback of the committed offset that may have made a consumer repeat or skip
    /// `range`.
    fn rollback(&self, range: &InputRange<'_>) -> Option<String> {
        let rollback = self.timeline.rollbacks.iter().find(|rollback| {
            rollback.partition == range.first.partition
                && rollback.to <= range.last_offset
                && rollback.time_ns.saturating_add(AFTER_COMMIT_NS) >= range.first.sent_ns
        })?;
        let change = match rollback.to {
            ..0 => "disappeared".to_owned(),
            to => format!("fell to {to}"),
        };
        Some(format!(
            "Committed offset {} of {} {change} at {}, so the coordinator may have lost it.",
            rollback.from,
            rollback.partition,
            seconds(rollback.time_ns)
        ))
    }

    fn attribute(&self, finding: Finding, range: &InputRange<'_>, evidence: &str) -> Finding {
        if let Some(evidence) = self.rollback(range) {
            return finding.caused_by(Component::Unknown, evidence);
        }
        if self.is_broker_suspect {
            let evidence = "The broker lost committed records or is configured to allow that, so it may also have lost outputs or offsets.";
            return finding.caused_by(Component::Unknown, evidence);
        }
        finding.caused_by(self.expectation.subject, evidence)
    }
}

fn pronoun(range: &InputRange<'_>) -> &'static str {
    if range.first_offset == range.last_offset {
        "it"
    } else {
        "them"
    }
}
