//! Checks how an application deals with gaps in the offsets, aborted transactions and tombstones.
//!
//! Two things can go wrong that no other check sees: the application takes aborted records for inputs, or its
//! commits stop at a gap while it keeps working. Anything else is a loss, a stall or a crash loop like any other.
//!
//! The harness writes one kind of irregularity after another, and lets the application get past each. So one rule
//! finds every cause: a violation is due to the last kind that was written before it began.

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::{CauseKind, Component, LifeEvent, Step};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::pipeline::{
    ControlRuns, IrregularInput, Irregularity, RestingCommit,
};
use plimsoll_checkers_core::statistics::seconds;

use crate::affected::{Affected, InputViolation};
use crate::time::ms_to_ns;
use crate::{Facts, Input, Observed, PipelineVerdict};

/// A client can wait 10 s before it reconnects.
const PATIENCE_MIN_MS: u64 = 12_000;
/// Longer than the 30 s between two commits of Kafka Streams.
const PATIENCE_WITHOUT_CONTROL_RUNS_MS: u64 = 45_000;
/// How many of its slowest commits an application may leave out.
const PATIENCE_COMMITS: u64 = 3;

type Written<'h> = Observed<'h, IrregularInput>;

/// Returns how long the commits may stay at a gap while inputs follow it. Returns `None` for an application
/// that leaves inputs uncommitted anyway.
pub fn gap_patience_ms(control_runs: Option<&ControlRuns>) -> Option<u64> {
    let Some(control_runs) = control_runs else {
        return Some(PATIENCE_WITHOUT_CONTROL_RUNS_MS);
    };
    if control_runs.resting_commit == RestingCommit::Behind {
        return None;
    }
    let slowest_ms = control_runs.slowest_commit_ms?;
    Some(PATIENCE_MIN_MS.max(slowest_ms.saturating_mul(PATIENCE_COMMITS)))
}

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    if facts.irregular.is_empty() {
        return;
    }
    let kinds = BTreeSet::from_iter(facts.irregular.iter().map(|written| written.kind));
    verdict.counts.irregular_count = Some(kinds.len() as u64);
    if kinds.contains(&Irregularity::AbortedTransactions) {
        verdict.checked(
            Anomaly::AbortedInput,
            "the application was given, or wrote outputs for, the records of an aborted transaction",
        );
        if let Some(finding) = aborted_input(facts) {
            verdict.add_with(Affected::Aborted, finding);
        }
    }
    if let Some((input, finding)) = stop_at_gap(facts) {
        verdict.add_with(Affected::AfterGap(input.id), finding);
    }
}

fn of_kind<'f, 'h>(
    facts: &'f Facts<'h>,
    kind: Irregularity,
) -> impl Iterator<Item = &'f Written<'h>> {
    let all = facts.irregular.iter();
    all.filter(move |written| written.kind == kind)
}

/// Finds aborted records that have an output. If the outputs cannot show that, as when they have no ids, the
/// requests still show whether the broker was asked to hide those records.
fn aborted_input(facts: &Facts<'_>) -> Option<Finding> {
    let aborted = || of_kind(facts, Irregularity::AbortedTransactions);
    let ids = BTreeSet::from_iter(aborted().flat_map(|written| &written.ids));
    let processed = Vec::from_iter(ids.iter().filter(|id| facts.irregular_outputs.contains(id)));
    let (written, message) = if let Some(first) = processed.first() {
        let written = aborted().find(|written| written.ids.contains(first))?;
        let message = format!(
            "{} of {} records of an aborted transaction have an output, such as the one with id {first} in {}.",
            processed.len(),
            ids.len(),
            written.partition
        );
        (written, message)
    } else {
        let written = aborted().find(|written| is_fetched_uncommitted(facts, written))?;
        let message = format!(
            "The application fetched the records of an aborted transaction from offset {} of {} with read_uncommitted, so it cannot tell them from inputs.",
            written.offsets.start, written.partition
        );
        (written, message)
    };
    let finding = Finding::from_events(Anomaly::AbortedInput, message, [written.op]);
    Some(finding.with_key(written.partition.as_str()).caused_by(
        Component::Application,
        "The coordinator confirmed the abort, and its marker is in the partition.",
    ))
}

fn is_fetched_uncommitted(facts: &Facts<'_>, written: &IrregularInput) -> bool {
    facts.timeline.requests.iter().any(|request| {
        let offsets = request.fetched_offsets();
        !request.fields.is_read_committed
            && request.is_about(&written.partition)
            && offsets.is_some_and(|offsets| offsets.contains(&written.offsets.start))
    })
}

/// Finds a gap at which the committed offset stayed for too long. Returns the first input after it.
fn stop_at_gap<'f, 'h>(facts: &'f Facts<'h>) -> Option<(&'f Input<'h>, Finding)> {
    let patience_ns = ms_to_ns(gap_patience_ms(facts.control_runs())?);
    let mut gaps = facts.irregular.iter();
    gaps.find_map(|gap| {
        if gap.kind == Irregularity::Tombstones {
            return None;
        }
        let next = first_input_after(facts, gap)?;
        let due_ns = next.op.time.saturating_add(patience_ns);
        let commit = facts.commits.iter().find(|commit| commit.start_ns >= due_ns)?;
        let offset = *commit.offsets.get(&gap.partition)?;
        // An application that commits one short stops before the last input that precedes the gap.
        let is_at_gap = offset > 0 && (gap.offsets.start - 1..=gap.offsets.end).contains(&offset);
        if !is_at_gap || is_disturbed(facts, gap.sent_ns, commit.op.time) {
            return None;
        }
        let message = format!(
            "The committed offset did not get past {}. It was still {offset} at {}, although inputs had followed since {}.",
            describe(gap),
            seconds(commit.op.time),
            seconds(next.op.time)
        );
        let finding = Finding::from_events(Anomaly::MisplacedCommit, message, [gap.op, commit.op]);
        let evidence = "The commits had reached the gap, and no fault was active.";
        let finding = finding.with_key(gap.partition.as_str());
        Some((next, finding.caused_by(Component::Application, evidence)))
    })
}

/// Returns whether a fault or a tombstone can have held up the commits between two times.
fn is_disturbed(facts: &Facts<'_>, from_ns: u64, to_ns: u64) -> bool {
    let mut faults = facts.faults();
    faults.any(|fault| fault.from_ns <= to_ns && fault.end_ns() >= from_ns)
        || of_kind(facts, Irregularity::Tombstones)
            .any(|tombstone| (from_ns..=to_ns).contains(&tombstone.sent_ns))
}

/// Returns the acknowledged input that follows `written` in its partition.
pub(super) fn first_input_after<'f, 'h>(
    facts: &'f Facts<'h>,
    written: &IrregularInput,
) -> Option<&'f Input<'h>> {
    facts.inputs.iter().find(|input| {
        input.partition == written.partition && input.offset >= Some(written.offsets.end)
    })
}

/// Returns the last irregularity that was written by `time_ns`, if only that can explain what happened then.
fn last_before<'f, 'h>(facts: &'f Facts<'h>, time_ns: u64) -> Option<&'f Written<'h>> {
    if facts.faults().any(|fault| fault.from_ns <= time_ns) {
        return None;
    }
    let mut all = facts.irregular.iter();
    all.rfind(|written| written.sent_ns <= time_ns)
}

/// Says what was written where, as in `the tombstone at offset 7 of input-0`.
pub(super) fn describe(written: &IrregularInput) -> String {
    let (name, offset) = (written.kind.name_of_one(), written.offsets.start);
    format!("the {name} at offset {offset} of {}", written.partition)
}

/// Returns the irregularity at which the application began to exit, if it did so at one.
pub(super) fn start_of_crashes<'f, 'h>(facts: &'f Facts<'h>) -> Option<&'f Written<'h>> {
    let first_ns = facts.irregular.first()?.sent_ns;
    let mut crashes = facts.timeline.instances.crashes();
    let first = crashes.find(|crash| crash.at.time_ns >= first_ns)?;
    last_before(facts, first.at.time_ns)
}

/// Returns the cause of a `violation` that is due to an irregularity. `id` is one of its inputs.
pub(super) fn cause(
    facts: &Facts<'_>,
    violation: &InputViolation,
    id: Option<i64>,
) -> Option<CauseKind> {
    let kind = match violation.affected {
        // These name their causes themselves.
        Affected::Aborted
        | Affected::AfterGap(_)
        | Affected::CommitOneShort(_)
        | Affected::CommitTooFar(_) => return None,
        // These are the broker's doing.
        _ if matches!(violation.anomaly, Anomaly::LostWrite | Anomaly::Duplicate) => return None,
        _ if needs_no_irregularity(facts, violation.anomaly) => return None,
        Affected::CrashLoop(_) => start_of_crashes(facts)?.kind,
        _ if may_be_surplus(violation.anomaly) && aborted_input(facts).is_some() => {
            return Some(CauseKind::ProcessedAbortedInput);
        }
        _ => {
            let input = id.and_then(|id| facts.input(id));
            last_before(facts, input.map_or(u64::MAX, |input| input.op.time))?.kind
        }
    };
    Some(match kind {
        Irregularity::Tombstones => CauseKind::FailedAtTombstone,
        // To a consumer that skips its records, an aborted transaction is a wider gap.
        Irregularity::OffsetGaps | Irregularity::AbortedTransactions => {
            CauseKind::StoppedAtOffsetGap
        }
    })
}

/// Returns whether the control runs had `anomaly` too.
fn needs_no_irregularity(facts: &Facts<'_>, anomaly: Anomaly) -> bool {
    let mut causes = facts.control_runs().into_iter();
    causes.any(|runs| (runs.input_causes.iter()).any(|cause| cause.anomaly == anomaly))
}

/// Returns whether the outputs of aborted records can show as `anomaly`, as they do in a total.
fn may_be_surplus(anomaly: Anomaly) -> bool {
    matches!(
        anomaly,
        Anomaly::WrongOutput | Anomaly::DuplicateOutput | Anomaly::BrokenInvariant
    )
}

/// Returns the irregularity that came last before `input`, as an event in the life of that input.
pub(super) fn life_event(facts: &Facts<'_>, input: &Input<'_>) -> Option<LifeEvent> {
    let last = last_before(facts, input.op.time)?;
    let own = of_kind(facts, last.kind).find(|written| written.partition == input.partition);
    let written = own.unwrap_or(last);
    Some(LifeEvent {
        time_ns: written.sent_ns,
        instance: None,
        step: Step::Irregular(
            written.kind,
            written.partition.clone(),
            written.offsets.start,
        ),
    })
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::history::pipeline::{CommittedOffsets, Observation, Offsets};
    use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
    use serde_json::json;

    use super::*;
    use crate::test_run::TestRun;

    const EXTRA_ID: i64 = 900;
    /// The ids are one more than their offsets, and the irregularity has offset 2.
    const STORED: [i64; 5] = [1, 2, EXTRA_ID, 4, 5];
    const INPUTS: [i64; 4] = [1, 2, 4, 5];

    /// Starts a run that has committed two inputs, and has then been sent an irregularity and two more.
    fn run(kind: Irregularity) -> TestRun {
        let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": false}));
        run.feed(&[1, 2])
            .play("start; fetch 1 2; send 1 2; commit 2");
        write(run.commit(2), kind).feed(&[4, 5]);
        run
    }

    fn write(run: &mut TestRun, kind: Irregularity) -> &mut TestRun {
        let written = IrregularInput {
            kind,
            partition: "input-0".to_owned(),
            sent_ns: run.ops[run.ops.len() - 1].time + 1,
            offsets: run.input_end..run.input_end + 1,
            ids: vec![EXTRA_ID],
            key: None,
        };
        run.input_end += 1;
        run.push(written.to_op())
    }

    /// Records that the committed offset is `offset` after a minute.
    fn commit_much_later(run: &mut TestRun, offset: i64) {
        for _ in 0..600 {
            let committed = CommittedOffsets {
                start_ns: run.ops[run.ops.len() - 1].time,
                offsets: Offsets::from([("input-0".to_owned(), offset)]),
                ..CommittedOffsets::default()
            };
            run.push(committed.to_op());
        }
    }

    fn causes(verdict: &ModelVerdict) -> Vec<CauseKind> {
        Vec::from_iter(verdict.input_causes.iter().map(|cause| cause.kind))
    }

    #[test]
    fn an_application_that_gets_past_each_kind_passes() {
        for kind in Irregularity::ALL {
            let mut run = run(*kind);
            commit_much_later(run.play("fetch 4 5; send 4 5; commit 5"), 5);
            let verdict = run.finish(&STORED, &INPUTS).check();
            assert_eq!(verdict.valid(), Validity::Valid, "{kind}");
            assert_eq!(verdict.counts.irregular_count, Some(1));
        }
    }

    #[test]
    fn an_aborted_record_may_have_no_output_although_a_tombstone_may() {
        for (kind, expected) in [
            (
                Irregularity::AbortedTransactions,
                &[CauseKind::ProcessedAbortedInput][..],
            ),
            (Irregularity::Tombstones, &[]),
        ] {
            let mut run = run(kind);
            run.play("fetch 4 5; send 900 4 5; commit 5");
            assert_eq!(causes(&run.finish(&STORED, &STORED).check()), expected);
        }
    }

    #[test]
    fn aborted_records_without_an_output_show_in_the_isolation_level() {
        for (fetch, expected) in [
            ("fetch", &[Anomaly::AbortedInput][..]),
            ("fetch-committed", &[]),
        ] {
            let mut run = run(Irregularity::AbortedTransactions);
            run.play(&format!("{fetch} 3 5; send 4 5; commit 5"));
            assert_eq!(run.finish(&STORED, &INPUTS).check().violations, expected);
        }
    }

    #[test]
    fn commits_that_stay_at_a_gap_are_a_finding_only_after_a_long_wait() {
        for (waits, expected) in [(true, &[CauseKind::StoppedAtOffsetGap][..]), (false, &[])] {
            let mut run = run(Irregularity::OffsetGaps);
            run.play("fetch 4 5; send 4 5").commit(2);
            if waits {
                commit_much_later(&mut run, 2);
            }
            assert_eq!(causes(&run.finish(&STORED, &INPUTS).check()), expected);
        }
    }

    #[test]
    fn a_crash_loop_is_due_to_what_was_written_before_its_first_exit() {
        const CRASH: &str = "fetch 4 5; crash; start";
        for (before_tombstone, expected, place) in [
            (
                CRASH,
                CauseKind::StoppedAtOffsetGap,
                "transaction marker at offset 2",
            ),
            ("", CauseKind::FailedAtTombstone, "tombstone at offset 5"),
        ] {
            let mut run = run(Irregularity::OffsetGaps);
            write(run.play(before_tombstone), Irregularity::Tombstones).feed(&[7]);
            run.play(&[CRASH; 3].join(";")).drain(false);
            let verdict = run
                .read("input-0", &[1, 2, EXTRA_ID, 4, 5, EXTRA_ID, 7])
                .read("output-0", &[1, 2])
                .check();
            assert_eq!(causes(&verdict), [expected]);
            assert!(
                verdict.input_causes[0].message.contains(place),
                "{verdict:?}"
            );
        }
    }

    #[test]
    fn a_loss_is_due_to_a_tombstone_only_if_it_follows_it() {
        for (script, outputs, is_due) in [
            ("fetch 4 5; send 5; commit 5", [1, 2, 5], true),
            ("fetch 4 5; send 4 5; commit 5", [1, 4, 5], false),
        ] {
            let mut run = run(Irregularity::Tombstones);
            let verdict = run.play(script).finish(&STORED, &outputs).check();
            assert_eq!(verdict.violations, [Anomaly::LostInput]);
            assert_eq!(causes(&verdict) == [CauseKind::FailedAtTombstone], is_due);
        }
    }
}
