//! Checks that the broker stored each input once. The subject has no part in these anomalies.

use plimsoll_checkers_core::cause::{Component, MissingRecord, OffsetState};
use plimsoll_checkers_core::finding::{Anomaly, Finding, Permitted};
use plimsoll_checkers_core::guarantees::{Scope, Settings};
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::statistics::seconds;

use super::{Facts, Input, PipelineVerdict, offsets_were};

const EVIDENCE: &str = "The harness wrote and read the input topic itself, without retries.";

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    verdict.checked(
        Anomaly::LostWrite,
        "an acknowledged record is missing from its topic",
    );
    verdict.checked(
        Anomaly::Duplicate,
        "a record that was sent once is stored more than once",
    );
    let mut lost = Vec::new();
    for (input, copies) in facts.inputs.iter().zip(facts.copies_in(&facts.input_log)) {
        match copies {
            0 if must_be_stored(facts, input) => lost.push(input),
            0 | 1 => {}
            _ => verdict.add(duplicate(input, copies)),
        }
    }
    // Lost offsets are reused, so ranges follow the order of the sends.
    lost.sort_by_key(|input| input.partition);
    let is_next = |a: &&Input<'_>, b: &&Input<'_>| {
        a.partition == b.partition && a.offset.and_then(|at| at.checked_add(1)) == b.offset
    };
    for range in lost.chunk_by(is_next) {
        report_loss(facts, range[0], range[range.len() - 1], verdict);
    }
}

/// Returns whether `input` was acknowledged at an offset that the final read covered.
pub(super) fn must_be_stored(facts: &Facts<'_>, input: &Input<'_>) -> bool {
    let read = facts.input_log.results.get(input.partition);
    input.outcome == Outcome::Ok
        && !is_compacted(facts, input.partition)
        && read.is_some_and(|read| read.error.is_none() && input.offset >= Some(read.log_start))
}

pub(super) fn is_compacted(facts: &Facts<'_>, partition: &str) -> bool {
    let topic = facts.header.topics.get(partition);
    topic
        .and_then(|topic| topic.cleanup?.compacted_keys)
        .is_some()
}

/// Returns whether the settings permit losing an acknowledged input, regardless of `--strict`.
pub(super) fn settings_permit_loss(facts: &Facts<'_>) -> bool {
    let configured = facts.header.guarantees.without_strict();
    configured.permits(Anomaly::LostWrite, Scope::Any).is_some()
}

fn report_loss(
    facts: &Facts<'_>,
    first: &Input<'_>,
    last: &Input<'_>,
    verdict: &mut PipelineVerdict,
) {
    let [from, to] = [first, last].map(|input| input.offset.unwrap_or_default());
    let message = format!(
        "{} acknowledged by {} and then lost by the broker.",
        offsets_were(first.partition, from, to),
        seconds(last.op.time)
    );
    let guarantees = &facts.header.guarantees;
    let settings = guarantees
        .settings
        .clone()
        .unwrap_or_else(Settings::assumed);
    // The oldest record of a range had the most time to be replicated.
    let cause = facts
        .timeline
        .explain(&settings, first.partition, &missing(facts, first));
    let component = match cause.permitted {
        Permitted::Yes if settings_permit_loss(facts) => Component::Configuration,
        Permitted::Undecided if settings_permit_loss(facts) => Component::Unknown,
        _ => Component::Broker,
    };
    let mut finding = Finding::from_events(Anomaly::LostWrite, message, [first.op, last.op])
        .with_key(first.partition)
        .caused_by(component, format!("{EVIDENCE} {}", cause.evidence))
        .through(cause.kind);
    if guarantees.permits(Anomaly::LostWrite, Scope::Any).is_some() {
        finding.decide(cause.decision());
    }
    verdict.add(finding);
}

fn missing(facts: &Facts<'_>, input: &Input<'_>) -> MissingRecord {
    let log = facts.input_log.partitions.get(input.partition);
    let stored = log
        .and_then(|log| log.get(log.partition_point(|record| Some(record.offset) < input.offset)));
    let other = stored
        .and_then(|stored| facts.input(stored.id))
        .filter(|other| other.outcome == Outcome::Ok);
    MissingRecord {
        offset: input.offset,
        sent_ns: input.sent_ns,
        stored_ns: input.op.time,
        node: input.op.node.clone(),
        committed_ns: (input.op.acks != Some(1)).then_some(input.op.time),
        offset_state: other.map_or(OffsetState::Missing, |other| OffsetState::Replaced {
            time_ns: other.op.time,
            node: other.op.node.clone(),
        }),
    }
}

fn duplicate(input: &Input<'_>, copies: u32) -> Finding {
    let Input { id, partition, .. } = *input;
    let message = format!("Input {id} was sent to {partition} once and is stored {copies} times.");
    Finding::from_events(Anomaly::Duplicate, message, [input.op])
        .with_key(partition)
        .caused_by(Component::Broker, EVIDENCE)
}
