//! Applications with several outputs, with sums and with joins: a faulty one and a correct one of each.

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::pipeline::{
    ControlRuns, Diverted, Join, Observation, Output, Outputs, Resent, Shape, SideRole,
};
use plimsoll_checkers_core::history::{History, OpType};
use plimsoll_checkers_core::verdict::ModelVerdict;
use plimsoll_checkers_core::verdict::Validity::{Invalid, Unknown, Valid};
use serde_json::{Value as Json, json};

use super::{describe_control_runs, learn_control_runs};
use crate::test_run::TestRun;

const INPUTS: i64 = 60;
/// The other topic. It is the one that the step `forward` of a script writes to.
const OTHER: &str = "stage";

fn inputs_without(left_out: &[i64]) -> Vec<i64> {
    (1..=INPUTS).filter(|id| !left_out.contains(id)).collect()
}

fn output(id: Option<i64>, key: &str, value: &Json) -> Output {
    Output::new(id, Some(key.as_bytes()), value.to_string().as_bytes())
}

/// Returns an output for each input, apart from the `lost` ones.
fn copies_without(lost: &[i64]) -> Vec<Output> {
    let ids = inputs_without(lost).into_iter();
    ids.map(|id| output(Some(id), "shop", &json!({"order": id})))
        .collect()
}

fn ids(outputs: &[Output]) -> Vec<i64> {
    outputs.iter().filter_map(|output| output.id).collect()
}

fn record(run: &mut TestRun, topic: Option<&str>, is_control_run: bool, outputs: &[Output]) {
    let entry = Outputs {
        is_control_run,
        topic: topic.map(str::to_owned),
        records: outputs.to_vec(),
    };
    run.push(entry.to_op());
}

/// Returns a run in which the inputs were sent, apart from the `unsent` ones.
fn start(expect: &str, control_runs: &ControlRuns, unsent: &[i64]) -> TestRun {
    let mut run = TestRun::new("app", json!({"expect": expect, "ordered": false}));
    run.push(control_runs.to_op());
    record(&mut run, None, true, &control_runs.outputs);
    for (topic, other) in &control_runs.other_outputs {
        record(&mut run, Some(topic), true, &other.outputs);
    }
    run.feed(&inputs_without(unsent));
    run
}

fn finish(mut run: TestRun, unstored: &[i64], outputs: &[Output]) -> TestRun {
    run.finish(&inputs_without(unstored), &ids(outputs));
    record(&mut run, None, false, outputs);
    run
}

fn run(control_runs: &ControlRuns, script: &str, outputs: &[Output]) -> TestRun {
    let mut run = start("at-least-once", control_runs, &[]);
    run.play(script);
    finish(run, &[], outputs)
}

fn with_other_topic(mut run: TestRun, role: SideRole, outputs: &[Output]) -> TestRun {
    let ids = ids(outputs);
    run.read(&format!("{OTHER}-0"), &ids);
    record(&mut run, Some(OTHER), false, outputs);
    let diverted = Diverted {
        topic: OTHER.to_owned(),
        unrecognized: (outputs.len() - ids.len()) as u64,
        ids,
        role,
    };
    run.push(diverted.to_op());
    run
}

fn learn(runs: [TestRun; 2]) -> ControlRuns {
    let [first, second] = runs.map(|run| History::new(Some(run.header), run.ops).unwrap());
    learn_control_runs(&first, Some(&second)).unwrap()
}

fn learn_outputs(outputs: [Vec<Output>; 2]) -> ControlRuns {
    learn(outputs.map(|outputs| run(&ControlRuns::default(), "", &outputs)))
}

fn learn_other_topic(main: &[Output], role: SideRole, others: [Vec<Output>; 2]) -> ControlRuns {
    let calm = || run(&ControlRuns::default(), "", main);
    learn(others.map(|other| with_other_topic(calm(), role, &other)))
}

fn causes(verdict: &ModelVerdict) -> Vec<CauseKind> {
    let causes = verdict.input_causes.iter();
    causes.map(|cause| cause.kind).collect()
}

#[test]
fn a_loss_in_another_topic_is_found_and_names_that_topic() {
    let all = copies_without(&[]);
    let control_runs = learn_other_topic(&all, SideRole::Unread, [all.clone(), all.clone()]);
    assert!(!control_runs.limits_inputs() && !control_runs.has_stages());
    let check = |lost: &[i64]| {
        let script = "start; fetch 1 60; send 60; forward 59; commit 60; kill";
        let run = run(&control_runs, script, &all);
        with_other_topic(run, SideRole::Unread, &copies_without(lost)).check()
    };
    assert_eq!(check(&[]).valid(), Valid);
    let verdict = check(&[60]);
    assert_eq!(
        (verdict.valid(), verdict.totals.lost_acked),
        (Invalid, Some(1))
    );
    assert_eq!(causes(&verdict), [CauseKind::CommittedBeforeWork]);
    assert!(verdict.input_causes[0].topics.contains(OTHER));
    assert!(verdict.findings[0].message.contains("topic stage"));
    let summary = verdict.summary.clone().unwrap();
    assert!(
        summary.starts_with("Output topic stage: 1 of 60 inputs lost"),
        "{summary}"
    );
}

#[test]
fn another_topic_without_ids_is_compared_by_its_contents() {
    let all = copies_without(&[]);
    let anonymous = |lost: &[i64]| {
        let mut outputs = copies_without(lost);
        for output in &mut outputs {
            output.id = None;
        }
        outputs
    };
    let control_runs = learn_other_topic(&all, SideRole::Unread, [anonymous(&[]), anonymous(&[])]);
    assert!(control_runs.needs_all_inputs());
    for (lost, valid) in [(&[][..], Valid), (&[7], Invalid)] {
        let run = run(&control_runs, "", &all);
        let run = with_other_topic(run, SideRole::Unread, &anonymous(lost));
        assert_eq!(run.check().valid(), valid);
    }
}

#[test]
fn heartbeats_and_metrics_pass_and_are_named_as_not_tested() {
    let all = copies_without(&[]);
    let records = |values: &[i64]| {
        let record = |value: &i64| output(None, "app", &json!({"processed": value}));
        Vec::from_iter(values.iter().map(record))
    };
    for others in [
        [records(&[1, 2, 3]), records(&[1, 2, 3])],
        [records(&[1, 2, 3]), records(&[1, 2])],
        [records(&[11, 49]), records(&[20, 40])],
        [records(&[11, 60]), records(&[20, 60])],
    ] {
        let control_runs = learn_other_topic(&all, SideRole::Unread, others);
        let description = describe_control_runs(&control_runs);
        assert!(
            description.contains("writes to stage is not tested"),
            "{description}"
        );
        let run = run(&control_runs, "", &all);
        let run = with_other_topic(run, SideRole::Unread, &records(&[1]));
        assert_eq!(run.check().valid(), Valid);
    }
}

#[test]
fn a_topic_that_is_read_again_or_holds_dead_letters_is_no_output() {
    let all = copies_without(&[]);
    let stage = learn_other_topic(&all, SideRole::Consumed, [all.clone(), all.clone()]);
    assert!(stage.other_outputs.is_empty() && stage.intermediate_topics.contains(OTHER));
    let dead = all[59..].to_vec();
    let dead_letters = learn_other_topic(&all[..59], SideRole::Unread, [dead.clone(), dead]);
    assert!(dead_letters.other_outputs.is_empty() && dead_letters.untested_topics.is_empty());
}

#[test]
fn a_topic_that_turns_out_to_hold_state_is_not_tested() {
    let all = copies_without(&[]);
    let control_runs = learn_other_topic(&all, SideRole::Unread, [all.clone(), all.clone()]);
    let run = run(&control_runs, "", &all);
    let verdict = with_other_topic(run, SideRole::Waiting, &copies_without(&[7])).check();
    assert_eq!(verdict.valid(), Valid);
    assert!(
        verdict
            .notes
            .iter()
            .any(|note| note.contains("stage was not tested"))
    );
}

/// Returns the counts of two shops, one for each window.
fn windows(north: &[i64], south: &[i64]) -> Vec<Output> {
    let mut outputs = Vec::new();
    for (shop, counts) in [("north", north), ("south", south)] {
        let record = |count: &i64| output(None, shop, &json!({"shop": shop, "orders": count}));
        outputs.extend(counts.iter().map(record));
    }
    outputs
}

fn learn_windows() -> ControlRuns {
    learn_outputs([windows(&[1, 29], &[5, 25]), windows(&[10, 8, 12], &[30])])
}

#[test]
fn duplicates_may_raise_a_sum_but_never_hide_a_lower_one() {
    let control_runs = learn_windows();
    for (expect, north, south, valid, lost) in [
        ("exactly-once", 15, 30, Valid, 0),
        ("at-least-once", 19, 30, Valid, 0),
        ("exactly-once", 19, 30, Invalid, 0),
        ("at-least-once", 12, 30, Invalid, 3),
        ("at-least-once", 12, 40, Invalid, 3),
        ("at-most-once", 12, 30, Valid, 3),
    ] {
        let outputs = windows(&[15, north], &[south]);
        let verdict = finish(start(expect, &control_runs, &[]), &[], &outputs).check();
        assert_eq!(
            (verdict.valid(), verdict.totals.lost_acked),
            (valid, Some(lost)),
            "{expect} {north} {south}"
        );
    }
}

#[test]
fn an_old_window_that_is_written_again_loses_nothing_although_it_has_an_older_id() {
    // Each window has its count and its newest id.
    let windows = |north: &[(i64, i64)]| {
        let mut outputs = vec![output(None, "south", &json!({"orders": 30, "last": 60}))];
        for (count, last) in north {
            outputs.push(output(
                None,
                "north",
                &json!({"orders": count, "last": last}),
            ));
        }
        outputs
    };
    let control_runs = learn_outputs([
        windows(&[(1, 1), (29, 59)]),
        windows(&[(10, 19), (8, 35), (12, 59)]),
    ]);
    for (count, valid) in [(30, Valid), (20, Invalid)] {
        let outputs = windows(&[(count, 59), (4, 7)]);
        assert_eq!(run(&control_runs, "", &outputs).check().valid(), valid);
    }
}

#[test]
fn an_input_that_was_not_stored_is_not_missed_in_a_count() {
    let control_runs = learn_windows();
    for (north, valid) in [(29, Valid), (28, Invalid)] {
        let run = start("at-least-once", &control_runs, &[60]);
        let run = finish(run, &[60], &windows(&[north], &[30]));
        assert_eq!(run.check().valid(), valid);
    }
}

#[test]
fn a_low_sum_has_its_cause_in_the_order_of_sends_and_commits() {
    let control_runs = learn_windows();
    for (script, expected) in [
        ("commit 60; kill", CauseKind::CommittedBeforeFlush),
        ("reset; commit 60; kill", CauseKind::CommittedBeforeAck),
        ("send; reject; commit 60", CauseKind::IgnoredDeliveryError),
        ("send; commit 60; kill", CauseKind::UnknownWithoutIds),
    ] {
        let script = format!("start; fetch 1 57; send; commit 57; fetch 58 60; {script}");
        let verdict = run(&control_runs, &script, &windows(&[27], &[30])).check();
        assert_eq!(causes(&verdict), [expected], "{script}");
        assert_eq!(verdict.input_causes[0].inputs, 3);
    }
}

#[test]
fn a_later_output_for_the_same_window_replaces_an_earlier_one() {
    let updates = |counts: &[(u8, i64)]| {
        let mut outputs = Vec::new();
        for shop in ["north", "south"] {
            for (minute, count) in counts {
                let value = json!({"start": format!("10:{minute:02}"), "orders": count});
                outputs.push(output(None, shop, &value));
            }
        }
        outputs
    };
    let control_runs = learn_outputs([
        updates(&[(1, 1), (1, 10), (2, 20)]),
        updates(&[(7, 5), (8, 7), (8, 25)]),
    ]);
    for (last, valid) in [(18, Valid), (17, Invalid)] {
        let outputs = updates(&[(9, 4), (9, 12), (10, 9), (10, last)]);
        let run = start("exactly-once", &control_runs, &[]);
        assert_eq!(finish(run, &[], &outputs).check().valid(), valid);
    }
}

#[test]
fn an_aggregate_of_which_nothing_can_be_compared_does_not_pass() {
    let first = windows(&[3, 4], &[5, 6]);
    for second in [windows(&[1, 2], &[7, 9]), windows(&[1, 2, 8], &[7])] {
        let control_runs = learn_outputs([first.clone(), second]);
        assert!(
            matches!(control_runs.shape, Shape::Unreliable(_)),
            "{control_runs:?}"
        );
        assert_eq!(run(&control_runs, "", &first).check().valid(), Unknown);
    }
}

/// Returns the outputs of a join of two topics, apart from the `lost` ones.
fn joined_without(lost: &[i64]) -> Vec<Output> {
    let mut outputs = copies_without(lost);
    outputs.retain(|output| output.id.is_some_and(|id| id % 2 == 1));
    outputs
}

fn learn_join() -> ControlRuns {
    let draft = ControlRuns {
        join: Join { further_topics: 1 },
        ..ControlRuns::default()
    };
    learn([(); 2].map(|()| run(&draft, "", &joined_without(&[]))))
}

#[test]
fn a_join_needs_one_output_unless_a_part_was_not_stored() {
    let control_runs = learn_join();
    assert_eq!(control_runs.shape, Shape::Each(1));
    assert_eq!(
        run(&control_runs, "", &joined_without(&[])).check().valid(),
        Valid
    );
    let lossy = run(&control_runs, "", &joined_without(&[59])).check();
    assert_eq!((lossy.valid(), lossy.totals.lost_acked), (Invalid, Some(1)));
    let run = start("at-least-once", &control_runs, &[]);
    let broken = finish(run, &[60], &joined_without(&[59])).check();
    // The broker is at fault, and the application is not.
    assert_eq!(broken.violations, [Anomaly::LostWrite]);
}

#[test]
fn a_join_whose_part_was_sent_again_may_have_an_output_and_needs_none() {
    let control_runs = learn_join();
    for lost in [&[][..], &[59]] {
        let mut run = start("exactly-once", &control_runs, &[59, 60]);
        run.feed(&[59, 60]);
        let [.., invocation, completion] = run.ops.as_mut_slice() else {
            unreachable!();
        };
        completion.kind = OpType::Fail;
        completion.value = invocation.value.clone();
        run.push(Resent { ids: vec![59, 60] }.to_op());
        let verdict = finish(run, &[], &joined_without(lost)).check();
        assert_eq!(verdict.valid(), Valid, "{lost:?}");
    }
}

#[test]
fn a_part_that_was_committed_while_it_waited_is_named_as_the_cause() {
    let control_runs = learn_join();
    for (script, expected) in [
        (
            "kill; start; fetch 60; commit 60",
            CauseKind::CommittedBeforeJoin,
        ),
        ("join; fetch 60; commit 60", CauseKind::CommittedBeforeJoin),
        (
            "fetch 60; reject 59; commit 60",
            CauseKind::IgnoredDeliveryError,
        ),
        ("kill; start; commit 60", CauseKind::Skipped),
    ] {
        let script = format!("start; fetch 1 59; commit 59; {script}");
        let verdict = run(&control_runs, &script, &joined_without(&[59])).check();
        assert_eq!(causes(&verdict), [expected], "{script}");
    }
}
