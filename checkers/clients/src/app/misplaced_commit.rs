//! `misplaced-commit`: the committed offset is not that of the next input to process.
//!
//! An application that commits too little repeats an input at each restart, and one that commits too much
//! skips one. Neither needs a fault to show.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::pipeline::RestingCommit;

use crate::affected::Affected;
use crate::events::at;
use crate::{Facts, PipelineVerdict};

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    if facts.commits.is_empty() || !facts.is_consumed() {
        return;
    }
    verdict.checked(
        Anomaly::MisplacedCommit,
        "the committed offset stayed one short of the end of a partition, or went beyond it",
    );
    if let Some((affected, finding)) = too_far(facts).or_else(|| one_short(facts)) {
        verdict.add_with(affected, finding);
    }
}

/// Returns whether the application was seen to commit beyond the end of a partition.
pub(super) fn goes_too_far(facts: &Facts<'_>) -> bool {
    facts.is_consumed() && too_far(facts).is_some()
}

/// A lag of 1 proves nothing by itself, so this relies on the drain, which has sent further inputs to
/// rule out an application that only commits rarely.
fn one_short(facts: &Facts<'_>) -> Option<(Affected, Finding)> {
    let drain = facts.drain.as_ref()?;
    if drain.resting_commit != Some(RestingCommit::OneShort) {
        return None;
    }
    // An application that holds its newest input until the next one comes is right not to commit it.
    let delivered = BTreeSet::from_iter(facts.output_log.ids());
    let is_held = |id: i64| {
        facts.expected.may_have_ids() && facts.expected.count(id) > 0 && !delivered.contains(&id)
    };
    let mut partitions = facts.input_log.partitions.iter();
    let (partition, last) = partitions.find_map(|(partition, records)| {
        let last = records.last()?;
        let committed = *drain.committed.get(*partition)?;
        (committed <= last.offset && !is_held(last.id)).then_some((*partition, last))
    })?;
    let message = format!(
        "The application processed {partition} up to its last input at offset {}, and never committed more than {}. The lag therefore stays at 1, and each restart or rebalance repeats that input. Nothing is lost by this.",
        last.offset, last.offset
    );
    let evidence = "The commits followed further inputs, and stopped one short of those too.";
    let finding = Finding::from_events(Anomaly::MisplacedCommit, message, [drain.op])
        .with_key(partition)
        .caused_by(Component::Application, evidence);
    Some((Affected::CommitOneShort(last.id), finding))
}

/// Finds the first commit that passed more records than its partition can have had at the time.
fn too_far(facts: &Facts<'_>) -> Option<(Affected, Finding)> {
    let bounds = end_bounds(facts);
    for commit in &facts.commits {
        for (partition, &offset) in &commit.offsets {
            let Some(bound) = bounds.get(partition.as_str()) else {
                continue;
            };
            let end = bound.at(commit.op.time);
            if offset <= end {
                continue;
            }
            let message = format!(
                "The committed offset of {partition} was {offset} at {}, although the partition ended at offset {end}. A restart at such a moment skips an input, or finds its offset out of range.",
                at(commit.op)
            );
            let evidence = "No record had been sent that this commit could have followed.";
            let finding = Finding::from_events(Anomaly::MisplacedCommit, message, [commit.op])
                .with_key(partition.as_str())
                .caused_by(Component::Application, evidence);
            let passed = facts.input_log.records_from(partition, offset - 1).first();
            let ids = Vec::from_iter(passed.map(|record| record.id));
            return Some((Affected::CommitTooFar(ids), finding));
        }
    }
    None
}

/// An upper bound on the end offset of a partition. It counts sends, so it also holds if a broker
/// truncates the log.
struct EndBound {
    /// When each input was sent, in ascending order.
    sent_ns: Vec<u64>,
    /// The offsets that hold something else, such as transaction markers, aborted records and copies.
    other_offsets: i64,
}

impl EndBound {
    fn at(&self, time_ns: u64) -> i64 {
        let sent = self.sent_ns.partition_point(|sent_ns| *sent_ns <= time_ns);
        self.other_offsets.saturating_add_unsigned(sent as u64)
    }
}

/// Returns the bounds of the input partitions that were read to their end.
fn end_bounds<'f>(facts: &'f Facts<'_>) -> BTreeMap<&'f str, EndBound> {
    let mut bounds = BTreeMap::new();
    for (partition, read) in &facts.input_log.results {
        if read.error.is_none() {
            let bound = EndBound {
                sent_ns: Vec::new(),
                other_offsets: read.hw,
            };
            bounds.insert(partition.as_str(), bound);
        }
    }
    for (input, copies) in facts.inputs.iter().zip(facts.stored_copies()) {
        if let Some(bound) = bounds.get_mut(input.partition) {
            bound.sent_ns.push(input.sent_ns);
            if copies > 0 && bound.other_offsets > 0 {
                bound.other_offsets -= 1;
            }
        }
    }
    for bound in bounds.values_mut() {
        bound.sent_ns.sort_unstable();
    }
    bounds
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::cause::{CauseKind, Step};
    use plimsoll_checkers_core::history::History;
    use plimsoll_checkers_core::history::pipeline::{Drain, Observation, Offsets, PartitionRead};
    use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
    use serde_json::json;

    use super::*;
    use crate::learn_control_runs;
    use crate::test_run::TestRun;

    /// The ids at the offsets 0 to 3.
    const INPUTS: [i64; 4] = [1, 2, 3, 4];

    fn run() -> TestRun {
        let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": false}));
        run.play("start");
        run
    }

    /// Returns a run that processed all inputs, and whose commits came to rest at `offset`.
    fn resting_at(offset: i64, resting_commit: RestingCommit) -> TestRun {
        let offsets = |offset| Offsets::from([("input-0".to_owned(), offset)]);
        let drain = Drain {
            drained: true,
            committed: offsets(offset),
            end: offsets(4),
            resting_commit: Some(resting_commit),
            ..Drain::default()
        };
        let mut run = run();
        run.feed(&INPUTS).play("fetch 1 4; send 1 2 3 4").commit(1);
        run.play(&format!("commit {offset}")).commit(offset);
        run.push(drain.to_op()).read("input-0", &INPUTS);
        run
    }

    fn causes(verdict: &ModelVerdict) -> Vec<CauseKind> {
        Vec::from_iter(verdict.input_causes.iter().map(|cause| cause.kind))
    }

    #[test]
    fn a_commit_that_stays_one_short_is_a_finding_and_loses_nothing() {
        let verdict = resting_at(3, RestingCommit::OneShort)
            .read("output-0", &INPUTS)
            .check();
        assert_eq!(verdict.violations, [Anomaly::MisplacedCommit]);
        assert_eq!(causes(&verdict), [CauseKind::CommittedOneShort]);
        assert_eq!(verdict.totals.lost_acked, Some(0));
        let life = verdict.input_causes[0].life.as_ref().unwrap();
        assert_eq!(life.events[0].step, Step::Written("input-0".to_owned(), 3));
        assert_eq!(life.events.last().unwrap().step, Step::Committed(3));
    }

    #[test]
    fn a_commit_may_stop_before_an_input_that_has_no_output_yet() {
        let verdict = resting_at(3, RestingCommit::OneShort)
            .read("output-0", &INPUTS[..3])
            .check();
        assert!(verdict.violations.is_empty(), "{:?}", verdict.violations);
        assert_eq!(verdict.valid(), Validity::Unknown);
    }

    #[test]
    fn a_lag_of_one_is_no_finding_if_the_commit_is_only_rare_or_went_backward() {
        for resting_commit in [RestingCommit::Behind, RestingCommit::AtEnd] {
            let mut run = resting_at(3, resting_commit);
            let verdict = run.read("output-0", &INPUTS).check();
            assert_eq!(verdict.valid(), Validity::Valid, "{resting_commit:?}");
        }
    }

    #[test]
    fn an_application_commits_its_offsets_even_if_they_rest_below_the_end() {
        for resting_commit in [RestingCommit::OneShort, RestingCommit::Behind] {
            let mut run = resting_at(3, resting_commit);
            run.read("output-0", &INPUTS);
            let history = History::new(Some(run.header), run.ops).unwrap();
            let learned = learn_control_runs(&history, None).unwrap();
            assert_eq!(learned.resting_commit, resting_commit);
            assert_eq!(learned.commit_interval_ms, Some(200));
        }
    }

    #[test]
    fn an_input_without_an_output_is_lost_only_if_it_is_committed() {
        for (outputs, valid) in [
            ([1, 3, 4], Validity::Invalid),
            ([1, 2, 4], Validity::Unknown),
        ] {
            let mut run = resting_at(2, RestingCommit::Behind);
            assert_eq!(run.read("output-0", &outputs).check().valid(), valid);
        }
    }

    #[test]
    fn a_commit_of_an_input_that_has_not_been_sent_is_too_far() {
        for (offset, expected) in [(2, &[][..]), (3, &[CauseKind::CommittedTooFar])] {
            let mut run = run();
            run.feed(&[1, 2]).commit(offset).feed(&[3, 4]).commit(4);
            assert_eq!(causes(&run.finish(&INPUTS, &INPUTS).check()), expected);
        }
    }

    #[test]
    fn a_commit_may_pass_transaction_markers_and_aborted_records() {
        for (offset, valid) in [(6, Validity::Valid), (7, Validity::Invalid)] {
            let read = PartitionRead {
                key: "input-0".to_owned(),
                hw: 6,
                lso: 6,
                ..PartitionRead::default()
            };
            let mut run = run();
            run.feed(&INPUTS).commit(offset).finish(&INPUTS, &INPUTS);
            assert_eq!(run.push(read.to_op()).check().valid(), valid);
        }
    }

    #[test]
    fn a_commit_of_inputs_that_the_broker_then_lost_is_not_too_far() {
        let mut run = run();
        run.feed(&INPUTS).commit(4).finish(&INPUTS[..2], &INPUTS);
        assert_eq!(run.check().violations, [Anomaly::LostWrite]);
    }

    #[test]
    fn the_input_that_a_restart_then_skips_has_the_same_cause() {
        let mut run = run();
        run.feed(&[1]).play("fetch 1; send 1; commit 2").commit(2);
        run.feed(&[2, 3, 4])
            .play("kill; start; fetch 3 4; send 3 4; commit 5");
        let verdict = run.finish(&INPUTS, &[1, 3, 4]).check();
        assert_eq!(verdict.totals.lost_acked, Some(1));
        assert_eq!(causes(&verdict), [CauseKind::CommittedTooFar; 2]);
    }
}
