//! What `--ordered` requires of several output partitions, and of a run with retries.

use plimsoll_checkers_core::cause::CauseKind::{self, PartitionerIgnoresKey, UnstablePartitioner};
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::error_code::NOT_LEADER_OR_FOLLOWER;
use plimsoll_checkers_core::history::pipeline::{
    ControlRuns, Observation, Output, OutputKeys, Outputs, OutputsPerInput, Shape,
};
use plimsoll_checkers_core::history::request_log::{Request, RequestLog, Response};
use plimsoll_checkers_core::history::{History, OpType};
use plimsoll_checkers_core::verdict::ModelVerdict;
use plimsoll_checkers_core::verdict::Validity::{Invalid, Unknown, Valid};
use serde_json::json;

use crate::learn_control_runs;
use crate::test_run::TestRun;
use crate::time::SECOND_NS;

/// The odd ones share a key, and so do the even ones.
const INPUTS: [i64; 6] = [1, 2, 3, 4, 5, 6];

/// Returns the key of the output of an input.
type Keying = fn(i64) -> Option<i64>;

const SAME_KEY: Keying = |id| Some(id % 2);
const NEW_KEY: Keying = Some;
const ONE_KEY: Keying = |_| Some(7);
const NO_KEY: Keying = |_| None;

fn run(script: &str) -> TestRun {
    let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": true}));
    run.feed(&INPUTS).play("start; fetch 1 6").play(script);
    run
}

/// Ends `run` with these ids in the output `partitions`.
fn finish(run: &mut TestRun, keying: Keying, partitions: [&[i64]; 2]) -> ModelVerdict {
    run.drain(true).read("input-0", &INPUTS);
    for (number, ids) in partitions.into_iter().enumerate() {
        let partition = format!("output-{number}");
        let keyed = ids
            .iter()
            .filter_map(|id| Some((*id, keying(*id)?.to_string())));
        let records = keyed.collect();
        run.read(&partition, ids)
            .push(OutputKeys { partition, records }.to_op());
    }
    run.check()
}

fn causes(verdict: &ModelVerdict) -> Vec<CauseKind> {
    let causes = verdict.input_causes.iter();
    causes.map(|cause| cause.kind).collect()
}

#[test]
fn outputs_must_share_a_partition_only_if_they_and_their_inputs_share_a_key() {
    let by_key: [&[i64]; 2] = [&[2, 4, 6], &[1, 3, 5]];
    let in_turn: [&[i64]; 2] = [&[1, 2, 5, 6], &[3, 4]];
    let in_one: [&[i64]; 2] = [&INPUTS, &[]];
    let in_both: [&[i64]; 2] = [&INPUTS, &[1, 2]];
    for (case, keying, partitions, is_split, is_spread) in [
        ("hashed", SAME_KEY, by_key, false, false),
        ("one partition", SAME_KEY, in_one, false, false),
        ("constant key", ONE_KEY, by_key, false, false),
        ("copied", SAME_KEY, in_both, false, true),
        ("new keys", NEW_KEY, in_turn, false, true),
        ("no keys", NO_KEY, in_turn, false, true),
        ("round robin", SAME_KEY, in_turn, true, false),
        ("new key and round robin", ONE_KEY, in_turn, true, false),
    ] {
        let verdict = finish(&mut run(""), keying, partitions);
        if is_split {
            assert_eq!(verdict.violations, [Anomaly::SplitKey], "{case}");
        } else {
            assert_eq!(verdict.valid(), Valid, "{case}");
        }
        let has_count = verdict.counts.spread_key_count.is_some();
        assert_eq!(has_count, is_spread, "{case}");
    }
}

#[test]
fn outputs_without_a_key_keep_their_order_in_each_partition_apart_from_a_replay() {
    let replayed: [&[i64]; 2] = [&[3, 1, 3, 2, 4], &[5, 6]];
    assert_eq!(finish(&mut run(""), NO_KEY, replayed).valid(), Valid);
    let swapped: [&[i64]; 2] = [&[3, 1, 2, 4], &[5, 6]];
    let verdict = finish(&mut run(""), NO_KEY, swapped);
    assert_eq!(verdict.violations, [Anomaly::ReorderedOutput]);
}

#[test]
fn a_replay_does_not_hide_the_order_of_outputs_whose_new_key_stays_the_same() {
    let verdict = finish(&mut run(""), NEW_KEY, [&[3, 1, 3, 2, 4], &[5, 6]]);
    assert_eq!(verdict.violations, [Anomaly::ReorderedOutput]);
}

fn run_with_two_outputs() -> TestRun {
    let mut run = run("");
    run.header.app.as_mut().unwrap().outputs_per_input = Some(OutputsPerInput::Each(2));
    run
}

#[test]
fn each_of_several_outputs_is_compared_with_the_same_one_of_other_inputs() {
    for (odd, valid) in [
        (&[1, 1, 3, 3, 5, 5][..], Valid),
        (&[1, 3, 5, 1, 3, 5], Valid),
        (&[1, 3, 3, 5, 1, 3, 5], Valid),
        (&[1, 3, 5, 5, 3, 1], Invalid),
    ] {
        let partitions: [&[i64]; 2] = [&[2, 2, 4, 4, 6, 6], odd];
        let verdict = finish(&mut run_with_two_outputs(), SAME_KEY, partitions);
        assert_eq!(verdict.valid(), valid, "{odd:?}");
    }
}

#[test]
fn an_input_with_outputs_in_two_partitions_is_compared_only_with_outputs_of_the_same_key() {
    let partitions: [&[i64]; 2] = [&[3, 1, 2, 2, 4, 4], &[1, 3, 5, 5, 6, 6]];
    for (keying, valid) in [(NEW_KEY, Valid), (SAME_KEY, Invalid)] {
        let verdict = finish(&mut run_with_two_outputs(), keying, partitions);
        let is_reordered = verdict.violations.contains(&Anomaly::ReorderedOutput);
        assert_eq!((verdict.valid(), is_reordered), (valid, valid == Invalid));
    }
}

#[test]
fn a_key_that_moves_only_with_a_fault_has_another_cause_than_one_that_is_ignored() {
    for (script, expected) in [
        ("send 1 2; send 3 4; send 5 6", PartitionerIgnoresKey),
        (
            "send 1 2; send 3; failover; send 4 5 6",
            PartitionerIgnoresKey,
        ),
        ("send 1 2; failover; send 3 4 5 6", UnstablePartitioner),
        ("send 1 2; crash; start; send 3 4 5 6", UnstablePartitioner),
    ] {
        let verdict = finish(&mut run(script), SAME_KEY, [&[1, 2], &[3, 4, 5, 6]]);
        assert_eq!(causes(&verdict), [expected], "{script}");
    }
}

#[test]
fn a_replay_in_a_new_partition_does_not_hide_that_the_key_has_moved() {
    let verdict = finish(&mut run(""), SAME_KEY, [&[1, 2, 3, 4, 6], &[3, 5]]);
    assert_eq!(verdict.violations, [Anomaly::SplitKey]);
}

#[test]
fn the_control_runs_report_a_split_key_only_if_order_is_required() {
    for (ordered, expected) in [(true, Some(Anomaly::SplitKey)), (false, None)] {
        let mut run = run("send 1 2 3 4 5 6");
        run.header.app.as_mut().unwrap().ordered = ordered;
        let records = INPUTS.map(|id| Output::new(Some(id), None, id.to_string().as_bytes()));
        let outputs = Outputs {
            records: records.into(),
            ..Outputs::default()
        };
        run.push(ControlRuns::default().to_op())
            .push(outputs.to_op());
        finish(&mut run, SAME_KEY, [&[1, 2, 5, 6], &[3, 4]]);
        let history = History::new(Some(run.header), run.ops).unwrap();
        let learned = learn_control_runs(&history, Some(&history)).unwrap();
        assert_eq!(
            learned.input_causes.first().map(|cause| cause.anomaly),
            expected
        );
    }
}

/// Returns a write of the outputs `ids` that was in flight from one second of the run to another.
fn applied(ids: &[i64], from_s: u64, to_s: u64) -> Request {
    let mut request = Request {
        id: from_s,
        client: "app-1".to_owned(),
        sent_ns: from_s * SECOND_NS,
        ended_ns: to_s * SECOND_NS,
        partition: Some("output-0".to_owned()),
        is_forwarded: true,
        response: Some(Response::default()),
        received: Some(Response::default()),
        ..Request::default()
    };
    request.fields.acks = Some(-1);
    request.fields.values = ids.into();
    request
}

fn rejected(ids: &[i64], from_s: u64, to_s: u64) -> Request {
    let error = Response {
        error: Some(NOT_LEADER_OR_FOLLOWER),
        ..Response::default()
    };
    Request {
        is_forwarded: false,
        response: None,
        received: Some(error),
        ..applied(ids, from_s, to_s)
    }
}

fn check_sends(requests: &[Request], outputs: &[i64]) -> ModelVerdict {
    let log = RequestLog {
        requests: requests.into(),
        has_gaps: false,
    };
    run("").push(log.to_op()).finish(&INPUTS, outputs).check()
}

#[test]
fn a_write_that_is_applied_while_an_earlier_one_is_rejected_overtakes_its_retry() {
    let sends = [
        rejected(&[1], 1, 3),
        applied(&[2, 3], 2, 3),
        applied(&[1, 4, 5, 6], 4, 5),
    ];
    let verdict = check_sends(&sends, &[2, 3, 1, 4, 5, 6]);
    assert_eq!(verdict.valid(), Invalid);
    assert_eq!(causes(&verdict), [CauseKind::OvertakenRetry]);
    assert!(verdict.counts.missed_count.is_none());
}

#[test]
fn a_retry_is_not_blamed_for_outputs_that_were_first_sent_to_different_partitions() {
    let elsewhere = |request| Request {
        partition: Some("output-1".to_owned()),
        ..request
    };
    let log = RequestLog {
        requests: vec![
            elsewhere(rejected(&[1], 1, 3)),
            applied(&[2, 3], 2, 3),
            applied(&[1, 4, 6], 4, 5),
            elsewhere(applied(&[5], 6, 7)),
        ],
        has_gaps: false,
    };
    let partitions: [&[i64]; 2] = [&[2, 3, 1, 4, 6], &[5]];
    let verdict = finish(run("").push(log.to_op()), SAME_KEY, partitions);
    assert!(verdict.violations.contains(&Anomaly::ReorderedOutput));
    assert_eq!(causes(&verdict), [PartitionerIgnoresKey; 2]);
}

#[test]
fn a_retry_is_not_blamed_for_an_order_that_is_wrong_even_without_faults() {
    let outputs = [3, 1, 2, 4, 5, 6];
    let calm = check_sends(&[applied(&outputs, 1, 2)], &outputs);
    assert_eq!(causes(&calm), [CauseKind::ProcessedOutOfOrder]);
    let control_runs = ControlRuns {
        shape: Shape::Each(1),
        input_causes: calm.input_causes.clone(),
        ..ControlRuns::default()
    };
    let mut run = run("reset 3 1; send 3 1 2 4 5 6");
    run.push(control_runs.to_op()).finish(&INPUTS, &outputs);
    assert_eq!(causes(&run.check()), [CauseKind::ProcessedOutOfOrder]);
}

#[test]
fn two_writes_of_a_key_in_flight_prevent_a_pass_unless_the_producer_is_idempotent() {
    for (second, producer, valid) in [
        (3, None, Unknown),
        (3, Some((1, 0)), Valid),
        (2, None, Valid),
    ] {
        let mut sends = [
            rejected(&[1], 1, 3),
            rejected(&[second], 2, 3),
            applied(&INPUTS, 4, 5),
        ];
        for send in &mut sends {
            send.fields.producer = producer;
        }
        let verdict = check_sends(&sends, &INPUTS);
        assert_eq!(verdict.valid(), valid, "{second} {producer:?}");
        assert_eq!(verdict.counts.missed_count.is_some(), valid == Unknown);
    }
}

#[test]
fn a_rejection_counts_only_if_a_later_input_of_its_key_was_waiting() {
    for (ids, is_missed) in [
        (&[1, 2][..], false),
        (&[1, 2, 4, 6], false),
        (&INPUTS, true),
    ] {
        let sends = [rejected(ids, 1, 2), applied(&INPUTS, 3, 4)];
        let verdict = check_sends(&sends, &INPUTS);
        assert_eq!(verdict.valid(), Valid);
        assert_eq!(verdict.counts.missed_count.is_some(), is_missed);
    }
}

#[test]
fn a_rejected_replay_cannot_be_overtaken() {
    let sends = [
        applied(&INPUTS, 1, 2),
        rejected(&[1, 2], 3, 4),
        applied(&[1, 2], 5, 6),
    ];
    let verdict = check_sends(&sends, &[1, 2, 3, 4, 5, 6, 1, 2]);
    assert!(verdict.counts.missed_count.is_some());
}

#[test]
fn an_input_that_was_never_stored_cannot_overtake_a_retry() {
    let log = RequestLog {
        requests: [rejected(&INPUTS, 3, 4), applied(&INPUTS, 5, 6)].into(),
        has_gaps: false,
    };
    let mut run = run("");
    run.feed(&[7]).ops.last_mut().unwrap().kind = OpType::Fail;
    let verdict = run.push(log.to_op()).finish(&INPUTS, &INPUTS).check();
    assert!(verdict.counts.missed_count.is_some());
}
