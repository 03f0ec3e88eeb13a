//! Each check of an application, with a history that violates it and one that does not.

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::history::pipeline::{
    CommittedOffsets, Consuming, ControlRuns, Diverted, Drain, GroupMember, GroupState,
    InstanceLog, Malformed, Observation, Offsets, Output, Outputs, OutputsPerInput, Restart, Shape,
    SideRole,
};
use plimsoll_checkers_core::history::{History, Op, OpType, Process, SendMop, Value};
use plimsoll_checkers_core::verdict::Validity::{self, Invalid, Unknown, Valid};
use serde_json::{Value as Json, json};

use super::*;
use crate::facts::SINK;
use crate::test_run::TestRun;

const INPUTS: [i64; 10] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];

/// The id and the value of each output. Its key is that of its input.
type Records = Vec<(Option<i64>, String)>;

fn each(output: impl Fn(i64) -> Option<String>) -> Records {
    INPUTS
        .iter()
        .filter_map(|id| Some((Some(*id), output(*id)?)))
        .collect()
}

fn copies() -> Records {
    each(|id| Some(id.to_string()))
}

fn run(expect: &str, control_runs: &ControlRuns, records: &Records) -> TestRun {
    let mut run = TestRun::new("app", json!({"expect": expect, "ordered": false}));
    let output = |(id, value): &(Option<i64>, String)| {
        Output::new(
            *id,
            Some((id.unwrap_or(0) % 2).to_string().as_bytes()),
            value.as_bytes(),
        )
    };
    run.push(
        ControlRuns {
            outputs: Vec::new(),
            ..control_runs.clone()
        }
        .to_op(),
    )
    .push(
        Outputs {
            is_control_run: true,
            topic: None,
            records: control_runs.outputs.clone(),
        }
        .to_op(),
    )
    .feed(&INPUTS)
    .finish(
        &INPUTS,
        &Vec::from_iter(records.iter().filter_map(|record| record.0)),
    )
    .push(
        Outputs {
            is_control_run: false,
            topic: None,
            records: records.iter().map(output).collect(),
        }
        .to_op(),
    );
    run
}

fn other_topic(ids: &[i64]) -> Op {
    Diverted {
        topic: "other".into(),
        ids: ids.into(),
        ..Default::default()
    }
    .to_op()
}

fn learn(first: &Records, second: &Records) -> ControlRuns {
    learn_with(first, second, &[])
}

/// In both runs, another topic has the inputs `elsewhere`.
fn learn_with(first: &Records, second: &Records, elsewhere: &[i64]) -> ControlRuns {
    let [first, second] = [first, second].map(|records| {
        let mut run = run("at-least-once", &ControlRuns::default(), records);
        run.push(other_topic(elsewhere));
        History::new(Some(run.header), run.ops).unwrap()
    });
    learn_control_runs(&first, Some(&second)).unwrap()
}

fn without(records: &Records, index: usize) -> Records {
    [&records[..index], &records[index + 1..]].concat()
}

#[track_caller]
fn assert_verdict(run: &TestRun, valid: Validity, violations: &[Anomaly]) {
    let verdict = run.check();
    assert_eq!(
        (verdict.valid(), &verdict.violations[..]),
        (valid, violations),
        "{:?}",
        verdict.reason()
    );
}

#[test]
fn an_input_that_a_control_run_has_not_committed_is_neither_lost_nor_filtered() {
    let lacks_last = without(&copies(), 9);
    let history = |records: &Records, committed: i64| {
        let mut run = run("at-least-once", &ControlRuns::default(), records);
        let offsets = |offset| Offsets::from([("input-0".to_owned(), offset)]);
        let drain = Drain {
            drained: true,
            committed: offsets(committed),
            end: offsets(10),
            ..Drain::default()
        };
        run.push(drain.to_op());
        History::new(Some(run.header), run.ops).unwrap()
    };
    for (other, committed, losses) in [
        (copies(), 9, 0),
        (lacks_last.clone(), 9, 0),
        (copies(), 10, 1),
    ] {
        let (first, second) = (history(&lacks_last, committed), history(&other, committed));
        let learned = learn_control_runs(&first, Some(&second)).unwrap();
        assert_eq!(learned.shape, Shape::Each(1));
        assert_eq!(learned.input_causes.len(), losses, "{committed}");
    }
}

#[test]
fn an_application_that_asked_for_a_missing_feature_neither_passes_nor_fails() {
    use plimsoll_checkers_core::history::events::{FeatureKind, MissingFeature};

    let control_runs = learn(&copies(), &copies());
    let feature = MissingFeature {
        kind: FeatureKind::RemovedVersion,
        name: "Fetch version 3".to_owned(),
    };
    for (records, otherwise) in [(copies(), Valid), (without(&copies(), 4), Invalid)] {
        let mut run = run("at-least-once", &control_runs, &records);
        assert_eq!(run.check().valid(), otherwise);
        run.push(feature.to_op());
        assert_verdict(&run, Unknown, &[]);
        let verdict = run.check();
        let reason = verdict.reason().unwrap();
        assert!(reason.contains("(Fetch version 3)"), "{reason}");
        assert!(reason.contains("--system kafka:3"), "{reason}");
    }
}

#[test]
fn a_loss_is_found_in_every_shape_and_the_control_runs_themselves_pass() {
    let filtered = each(|id| (id % 3 > 0).then(|| id.to_string()));
    let doubled = [copies(), each(|id| Some(format!("{id} again")))].concat();
    let anonymous = Vec::from_iter(copies().into_iter().map(|(_, value)| (None, value)));
    for (records, shape) in [
        (copies(), Shape::Each(1)),
        (doubled, Shape::Each(2)),
        (filtered, Shape::Varying),
        (anonymous, Shape::Anonymous),
    ] {
        let control_runs = learn(&records, &records);
        assert_eq!(control_runs.shape, shape);
        assert_verdict(&run("exactly-once", &control_runs, &records), Valid, &[]);
        let verdict = run("at-least-once", &control_runs, &without(&records, 3)).check();
        assert_eq!(
            (verdict.valid(), verdict.totals.lost_acked),
            (Invalid, Some(1)),
            "{shape:?}"
        );
    }
}

#[test]
fn a_payload_is_compared_without_the_fields_that_vary() {
    let invoices = |at: u8, price: fn(i64) -> i64| {
        each(|id| Some(json!({"at": at, "price": price(id)}).to_string()))
    };
    let control_runs = learn(&invoices(1, |_| 5), &invoices(2, |_| 5));
    assert_eq!(Vec::from_iter(&control_runs.ignored), ["/at"]);
    assert_verdict(
        &run("at-least-once", &control_runs, &invoices(3, |_| 5)),
        Valid,
        &[],
    );
    let fallback = invoices(3, |id| if id == 4 { 0 } else { 5 });
    assert_verdict(
        &run("at-least-once", &control_runs, &fallback),
        Invalid,
        &[Anomaly::WrongOutput],
    );
}

#[test]
fn a_cached_count_is_compared_by_the_last_value_of_each_key() {
    let counts = |flushed: i64, error: i64| {
        each(|id| {
            (id == flushed || id > 8).then(|| json!({"count": (id + 1) / 2 + error}).to_string())
        })
    };
    let control_runs = learn(&counts(2, 0), &counts(5, 0));
    assert_eq!(control_runs.shape, Shape::Latest);
    assert_verdict(
        &run("exactly-once", &control_runs, &counts(7, 0)),
        Valid,
        &[],
    );
    assert_verdict(
        &run("exactly-once", &control_runs, &counts(7, 1)),
        Invalid,
        &[Anomaly::WrongOutput],
    );
    for (again, expected) in [
        ("", CauseKind::Unknown),
        ("fetch 1 10", CauseKind::Redelivered),
    ] {
        let mut run = run("exactly-once", &control_runs, &counts(7, 1));
        let verdict = run.play("start; fetch 1 10").play(again).check();
        assert_eq!(verdict.input_causes[0].kind, expected);
    }
    assert_verdict(
        &run("at-least-once", &control_runs, &counts(7, 1)),
        Valid,
        &[],
    );
    assert_verdict(
        &run("at-least-once", &control_runs, &counts(7, -1)),
        Invalid,
        &[Anomaly::WrongOutput],
    );
}

#[test]
fn an_update_that_only_a_later_input_replaced_is_not_tested() {
    let records = each(|id| (id > 8).then(|| id.to_string()));
    let control_runs = learn(&records, &records);
    for (script, valid) in [
        ("fetch 1 8; commit 8; fetch 9 10", Valid),
        ("fetch 1 8; kill; start; fetch 1 10", Valid),
        ("fetch 1 8; commit 8; kill; start; fetch 9 10", Unknown),
        ("fetch 1 8; reject 8; commit 8; fetch 9 10", Unknown),
    ] {
        let mut run = run("at-least-once", &control_runs, &records);
        run.play("start").play(script).play("send 9 10; commit 10");
        assert_eq!(run.check().valid(), valid, "{script}");
    }
}

#[test]
fn a_missing_total_is_unknown_if_the_runs_without_faults_were_too_slow_to_show_a_cache() {
    let counts = each(|id| Some(json!({"id": id, "count": (id + 1) / 2}).to_string()));
    let orders = each(|id| Some(json!({"id": id, "quantity": id % 3}).to_string()));
    for (records, first_id, valid, violations) in [
        (&counts, 5, Unknown, &[][..]),
        (&counts, 1, Invalid, &[Anomaly::LostInput]),
        (&orders, 5, Invalid, &[Anomaly::LostInput]),
    ] {
        let mut calm = run("exactly-once", &ControlRuns::default(), records);
        calm.ops[0] = Consuming { first_id }.to_op();
        let history = History::new(Some(calm.header), calm.ops).unwrap();
        let control_runs = learn_control_runs(&history, Some(&history)).unwrap();
        let run = |records: &Records| run("exactly-once", &control_runs, records);
        assert_verdict(&run(records), Valid, &[]);
        assert_verdict(&run(&without(records, 5)), valid, violations);
    }
}

#[test]
fn without_reliable_control_runs_a_missing_output_is_unknown() {
    let repeated = [copies(), copies()[9..].to_vec()].concat();
    let control_runs = learn(&copies(), &repeated);
    assert!(
        matches!(control_runs.shape, Shape::Unreliable(_)),
        "{control_runs:?}"
    );
    assert_verdict(&run("at-least-once", &control_runs, &copies()), Valid, &[]);
    assert_verdict(
        &run("at-least-once", &control_runs, &without(&copies(), 4)),
        Unknown,
        &[],
    );
}

#[test]
fn a_dead_letter_or_a_waiting_retry_is_not_lost_but_an_input_in_an_audit_log_is() {
    let control_runs = learn(&copies(), &copies());
    for (ids, is_waiting, valid, violations) in [
        (vec![4], false, Valid, &[][..]),
        (INPUTS.into(), true, Valid, &[]),
        (INPUTS.into(), false, Invalid, &[Anomaly::LostInput]),
    ] {
        let mut run = run("at-least-once", &control_runs, &without(&copies(), 3));
        run.push(
            Diverted {
                topic: "other".into(),
                ids,
                role: if is_waiting {
                    SideRole::Waiting
                } else {
                    SideRole::Unread
                },
                unrecognized: 0,
            }
            .to_op(),
        );
        assert_verdict(&run, valid, violations);
    }
}

#[test]
fn a_control_run_that_is_still_being_recorded_proves_nothing() {
    let run = run(
        "at-least-once",
        &ControlRuns::default(),
        &without(&copies(), 3),
    );
    assert_verdict(&run, Unknown, &[]);
}

#[test]
fn a_repeated_output_must_keep_its_idempotency_key() {
    let charges =
        |name: &str, nonce: i64| each(|id| Some(json!({"id": id, name: nonce + id}).to_string()));
    for (name, nonce, valid, violations) in [
        ("idempotency_key", 300, Valid, &[][..]),
        ("idempotency_key", 400, Invalid, &[Anomaly::WrongOutput]),
        ("sent_at", 400, Valid, &[]),
        ("idempotent_replays", 400, Valid, &[]),
    ] {
        let control_runs = learn(&charges(name, 100), &charges(name, 200));
        let repeated = [&charges(name, 300)[..], &charges(name, nonce)[..2]].concat();
        let run = run("at-least-once", &control_runs, &repeated);
        assert_verdict(&run, valid, violations);
        if valid == Invalid {
            assert_eq!(
                run.check().input_causes[0].kind,
                CauseKind::NewIdempotencyKey
            );
        }
    }
}

#[test]
fn a_topic_that_has_an_input_without_faults_too_does_not_hide_its_loss() {
    let anonymous = Vec::from_iter(copies().into_iter().map(|(_, value)| (None, value)));
    for (records, elsewhere) in [(copies(), &[4, 8][..]), (anonymous, &INPUTS)] {
        let control_runs = learn_with(&records, &records, elsewhere);
        let run = |records| {
            let mut run = run("at-least-once", &control_runs, records);
            run.push(other_topic(elsewhere));
            run
        };
        assert_verdict(&run(&records), Valid, &[]);
        assert_verdict(&run(&without(&records, 3)), Invalid, &[Anomaly::LostInput]);
    }
}

#[test]
fn a_dead_letter_completes_a_partial_output_and_an_unreadable_one_is_inconclusive() {
    let doubled = [copies(), each(|id| Some(format!("{id} again")))].concat();
    let partial = || {
        run(
            "at-least-once",
            &learn(&doubled, &doubled),
            &without(&doubled, 3),
        )
    };
    assert_verdict(partial().push(other_topic(&[4])), Valid, &[]);
    let mut run = run(
        "at-least-once",
        &learn(&copies(), &copies()),
        &without(&copies(), 3),
    );
    run.push(
        Diverted {
            topic: "dlq".into(),
            unrecognized: 1,
            ..Default::default()
        }
        .to_op(),
    );
    assert_verdict(&run, Unknown, &[]);
}

#[test]
fn an_input_that_still_lacks_one_of_its_outputs_after_a_restart_is_lost_and_not_stalled() {
    let doubled = [copies(), each(|id| Some(format!("{id} again")))].concat();
    let control_runs = learn(&doubled, &doubled);
    for (records, is_lost) in [(without(&doubled, 3), true), (doubled.clone(), false)] {
        let restart = Restart {
            missing: vec![4],
            has_stopped: true,
        };
        let mut run = run("at-least-once", &control_runs, &records);
        let violations = run.push(restart.to_op()).check().violations.clone();
        assert_eq!(violations.contains(&Anomaly::LostInput), is_lost);
        assert_eq!(violations.contains(&Anomaly::StalledInput), !is_lost);
    }
}

#[test]
fn an_input_that_lacks_one_of_its_outputs_has_one_finding() {
    let doubled = [copies(), each(|id| Some(format!("{id} again")))].concat();
    let control_runs = learn(&doubled, &doubled);
    let mut records = without(&doubled, 13);
    let partial = run("at-least-once", &control_runs, &records);
    assert_verdict(&partial, Invalid, &[Anomaly::LostInput]);
    // A copy of the other output makes up the number.
    records.push(doubled[3].clone());
    let repeated = run("at-least-once", &control_runs, &records);
    assert_verdict(&repeated, Invalid, &[Anomaly::WrongOutput]);
}

#[test]
fn a_filter_must_not_fail_open() {
    let filtered = each(|id| (id % 3 > 0).then(|| id.to_string()));
    let run = run("at-least-once", &learn(&filtered, &filtered), &copies());
    assert_verdict(&run, Invalid, &[Anomaly::WrongOutput]);
}

#[test]
fn redelivery_permits_only_a_total_that_moved_on_in_its_own_direction() {
    for (step, error, is_valid) in [(1, 1, true), (-1, -1, true), (-1, 1, false), (0, 1, false)] {
        let levels = |error: i64| each(|id| Some(json!({"level": step * id + error}).to_string()));
        let verdict = run(
            "at-least-once",
            &learn(&levels(0), &levels(0)),
            &levels(error),
        )
        .check();
        assert_eq!(verdict.valid() == Valid, is_valid, "{step} {error}");
    }
}

#[test]
fn redelivery_does_not_permit_a_price_that_is_too_high() {
    let prices = |error: i64| each(|id| Some(json!({"cents": id % 3 + error}).to_string()));
    let run = run("at-least-once", &learn(&prices(0), &prices(0)), &prices(1));
    assert_verdict(&run, Invalid, &[Anomaly::WrongOutput]);
}

#[test]
fn a_stage_before_a_strict_filter_does_not_hide_the_loss_of_inputs_that_wait_in_it() {
    let alerts = each(|id| (id % 3 == 0).then(|| id.to_string()));
    let stage = |role| Diverted {
        topic: "enriched".into(),
        ids: INPUTS.into(),
        role,
        unrecognized: 0,
    };
    let mut calm = run("at-least-once", &ControlRuns::default(), &alerts);
    calm.push(stage(SideRole::Consumed).to_op());
    let calm = History::new(Some(calm.header), calm.ops).unwrap();
    let control_runs = learn_control_runs(&calm, Some(&calm)).unwrap();
    let mut run = run("at-least-once", &control_runs, &without(&alerts, 2));
    run.push(stage(SideRole::Waiting).to_op());
    assert_verdict(&run, Invalid, &[Anomaly::LostInput]);
}

#[test]
fn a_filter_may_follow_a_side_topic_whose_other_inputs_have_outputs() {
    for (ids, is_lost) in [(vec![3, 6, 9], false), (vec![9], true)] {
        let mut run = run(
            "at-least-once",
            &ControlRuns::default(),
            &without(&copies(), 8),
        );
        let lane = Diverted {
            topic: "lane".into(),
            ids,
            role: SideRole::Consumed,
            unrecognized: 0,
        };
        run.push(lane.to_op());
        let history = History::new(Some(run.header), run.ops).unwrap();
        let control_runs = learn_control_runs(&history, Some(&history)).unwrap();
        assert_eq!(!control_runs.input_causes.is_empty(), is_lost);
    }
}

#[test]
fn outputs_without_ids_that_needed_a_restart_do_not_pass() {
    let records = Vec::from_iter(copies().into_iter().map(|(_, value)| (None, value)));
    for (has_stopped, valid, violations) in [
        (false, Unknown, &[][..]),
        (true, Invalid, &[Anomaly::StalledInput]),
    ] {
        let mut run = run("at-least-once", &learn(&records, &records), &records);
        let missing = Vec::new();
        run.push(
            Restart {
                missing,
                has_stopped,
            }
            .to_op(),
        );
        assert_verdict(&run, valid, violations);
    }
}

#[test]
fn a_total_without_ids_may_skip_a_value_but_not_fall_short() {
    let totals =
        |values: &[i64]| Vec::from_iter(values.iter().map(|value| (None, value.to_string())));
    let control_runs = learn(&totals(&INPUTS), &totals(&INPUTS));
    let run = |values| run("at-least-once", &control_runs, &totals(values));
    assert_verdict(&run(&[1, 2, 4, 5, 6, 7, 8, 9, 10, 11]), Valid, &[]);
    assert_verdict(&run(&INPUTS[..9]), Invalid, &[Anomaly::LostInput]);
}

#[test]
fn a_field_that_varies_must_not_become_null() {
    let receipts =
        |payment: Json| each(|id| Some(json!({"id": id, "payment": payment}).to_string()));
    let control_runs = learn(&receipts(json!("a")), &receipts(json!("b")));
    assert_verdict(
        &run("at-least-once", &control_runs, &receipts(json!("c"))),
        Valid,
        &[],
    );
    assert_verdict(
        &run("at-least-once", &control_runs, &receipts(Json::Null)),
        Invalid,
        &[Anomaly::WrongOutput],
    );
}

#[test]
fn only_the_malformed_input_may_be_skipped() {
    let control_runs = learn(&copies(), &copies());
    for (id, valid, violations) in [(4, Valid, &[][..]), (3, Invalid, &[Anomaly::LostInput])] {
        let mut run = run("at-least-once", &control_runs, &without(&copies(), 3));
        assert_verdict(run.push(Malformed { id }.to_op()), valid, violations);
    }
}

#[test]
fn a_failed_invariant_is_a_violation() {
    for (holds, valid, violations) in [
        (true, Valid, &[][..]),
        (false, Invalid, &[Anomaly::BrokenInvariant]),
    ] {
        let mut run = run("at-least-once", &learn(&copies(), &copies()), &copies());
        assert_verdict(
            run.push(
                Invariant {
                    holds,
                    output: String::new(),
                }
                .to_op(),
            ),
            valid,
            violations,
        );
    }
}

/// For `seconds`, `input-0` stays at offset 1 of 3, and `input-1` at `other` of 1.
fn standstill(seconds: usize, other: i64) -> TestRun {
    let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": false}));
    let send = |offset| {
        Value::Send(
            [SendMop {
                key: "input-1".into(),
                offset,
                value: 4,
            }]
            .into_iter()
            .collect(),
        )
    };
    run.feed(&[1, 2, 3])
        .ok("feeder", "send", send(None), send(Some(0)));
    let offsets = Offsets::from([("input-0".into(), 1), ("input-1".into(), other)]);
    for _ in 0..10 * seconds {
        run.push(
            CommittedOffsets {
                offsets: offsets.clone(),
                ..Default::default()
            }
            .to_op(),
        );
    }
    run
}

#[test]
fn a_partition_is_stuck_only_if_it_stands_still_for_long_while_another_drains() {
    for (seconds, other, valid, violations) in [
        (40, 1, Invalid, &[Anomaly::StuckPartition][..]),
        (20, 1, Valid, &[]),
        (40, 0, Valid, &[]),
    ] {
        let mut run = standstill(seconds, other);
        // A later crash ends the stall, and must not hide it.
        run.fault("kill", "app-1").finish(&[1, 2, 3], &[1, 2, 3, 4]);
        assert_verdict(run.read("input-1", &[4]), valid, violations);
    }
}

#[test]
fn a_backlog_that_reached_a_database_is_not_stuck_although_it_is_never_committed() {
    let stuck = &[Anomaly::StuckPartition][..];
    for (script, valid, violations) in [("", Valid, &[][..]), ("kill; start", Invalid, stuck)] {
        let mut run = standstill(40, 1);
        run.header.pipeline.as_mut().unwrap().output = None;
        let control_runs = ControlRuns {
            has_ids: true,
            shape: Shape::Each(1),
            commit_interval_ms: Some(200),
            ..ControlRuns::default()
        };
        run.push(control_runs.to_op()).play(script).drain(true);
        run.read("input-0", &[1, 2, 3]).read("input-1", &[4]);
        assert_verdict(run.read(SINK, &[1, 2, 3, 4]), valid, violations);
    }
}

#[test]
fn a_stall_that_never_ends_is_not_said_to_end_with_the_next_fault() {
    let mut run = standstill(40, 1);
    run.fault("kill", "app-1").finish(&[1, 2, 3], &[1, 2, 3, 4]);
    let message = &run.read("input-1", &[4]).check().findings[0].message;
    assert!(message.contains("until the end of the run"), "{message}");
}

#[test]
fn a_partition_is_not_stuck_while_its_owner_works_off_the_backlog_of_another() {
    for (busy_seconds, valid, violations) in [
        (5, Invalid, &[Anomaly::StuckPartition][..]),
        (35, Valid, &[]),
    ] {
        let mut run = standstill(busy_seconds, 0);
        let commit = CommittedOffsets {
            offsets: Offsets::from([("input-0".into(), 1), ("input-1".into(), 1)]),
            ..Default::default()
        };
        for _ in 0..10 * (40 - busy_seconds) {
            run.push(commit.to_op());
        }
        run.fault("kill", "app-1").finish(&[1, 2, 3], &[1, 2, 3, 4]);
        assert_verdict(run.read("input-1", &[4]), valid, violations);
    }
}

#[test]
fn a_rebalance_is_blamed_for_a_stall_only_if_the_fetches_ended_with_it() {
    for (script, expected) in [
        (
            "join 1; fetch 1 3; join 2",
            CauseKind::StalledAfterRebalance,
        ),
        ("join 1; fetch 1; join 2; fetch 2 3", CauseKind::Stalled),
        ("fetch 1 3; kill; start; join 2", CauseKind::Stalled),
    ] {
        let member = GroupMember {
            id: "member".into(),
            instance: Some("app-1".into()),
            partitions: vec!["input-0".into()],
        };
        let stable = GroupState {
            state: "Stable".into(),
            members: vec![member],
            ..Default::default()
        };
        let mut run = standstill(1, 1);
        let commit = run.ops.last().unwrap().clone();
        run.play("start").play(script).push(stable.to_op());
        for _ in 0..400 {
            run.push(commit.clone());
        }
        run.finish(&[1, 2, 3], &[1, 2, 3, 4]).read("input-1", &[4]);
        assert_eq!(run.check().input_causes[0].kind, expected, "{script}");
    }
}

#[test]
fn a_partition_that_moves_on_without_a_fault_was_only_slow() {
    for (is_killed, offset, valid, violations) in [
        (false, 3, Valid, &[][..]),
        (false, 0, Invalid, &[Anomaly::StuckPartition]),
        (true, 3, Invalid, &[Anomaly::StuckPartition]),
    ] {
        let mut run = standstill(40, 1);
        if is_killed {
            run.fault("kill", "app-1");
        }
        let commit = CommittedOffsets {
            offsets: Offsets::from([("input-0".into(), offset), ("input-1".into(), 1)]),
            ..Default::default()
        };
        run.push(commit.to_op()).finish(&[1, 2, 3], &[1, 2, 3, 4]);
        assert_verdict(run.read("input-1", &[4]), valid, violations);
        let has_note = run
            .check()
            .notes
            .iter()
            .any(|note| note.contains("resumed"));
        assert_eq!(has_note, valid == Valid);
    }
}

#[test]
fn a_rebalance_explains_a_stall_but_the_expiry_of_the_last_member_does_not() {
    for (state, valid, violations) in [
        ("Stable", Valid, &[][..]),
        ("Empty", Invalid, &[Anomaly::StuckPartition]),
    ] {
        let mut run = standstill(20, 1);
        let commit = run.ops.last().unwrap().clone();
        run.push(
            GroupState {
                state: state.into(),
                ..Default::default()
            }
            .to_op(),
        );
        for _ in 0..200 {
            run.push(commit.clone());
        }
        run.finish(&[1, 2, 3], &[1, 2, 3, 4]);
        assert_verdict(run.read("input-1", &[4]), valid, violations);
    }
}

#[test]
fn an_instance_can_be_stuck_only_once_it_has_joined() {
    let join = |id: &str| {
        let member = GroupMember {
            id: id.into(),
            instance: Some("app-1".into()),
            partitions: vec!["input-0".into()],
        };
        GroupState {
            state: "Stable".into(),
            members: vec![member],
            ..Default::default()
        }
        .to_op()
    };
    for (starting, joins_at, valid, violations) in [
        ("app-1", Some(0), Invalid, &[Anomaly::StuckPartition][..]),
        ("app-1", Some(790), Valid, &[]),
        ("app-1", None, Valid, &[]),
        ("app-2", None, Invalid, &[Anomaly::StuckPartition]),
    ] {
        let mut run = standstill(1, 1);
        let commit = run.ops.last().unwrap().clone();
        let start = json!({"instance": starting, "incarnation": 2});
        run.push(join("old")).push(Op::new(
            Process::Nemesis,
            OpType::Info,
            "instance-start",
            start.into(),
        ));
        for step in 0..800 {
            run.push(if joins_at == Some(step) {
                join("new")
            } else {
                commit.clone()
            });
        }
        run.finish(&[1, 2, 3], &[1, 2, 3, 4]);
        assert_verdict(run.read("input-1", &[4]), valid, violations);
    }
}

#[test]
fn repeated_exits_at_one_offset_are_a_crash_loop() {
    for (exits, valid, violations) in [(3, Invalid, &[Anomaly::CrashLoop][..]), (1, Unknown, &[])] {
        let mut run = standstill(1, 1);
        let exit =
            json!({"instance": "app-1", "status": "exit status: 1", "code": 1, "expected": false});
        for _ in 0..exits {
            run.push(Op::new(
                Process::Nemesis,
                OpType::Info,
                "instance-exit",
                exit.clone().into(),
            ));
        }
        let committed = Offsets::from([("input-0".into(), 1)]);
        run.push(
            InstanceLog {
                instance: "app-1".into(),
                errors: vec!["ValueError".into()],
                ..Default::default()
            }
            .to_op(),
        )
        .push(
            Drain {
                committed,
                ..Default::default()
            }
            .to_op(),
        );
        assert_verdict(&run, valid, violations);
        let names_it = |finding: &Finding| {
            finding.message.contains("offset 1 of input-0")
                && finding.message.contains("ValueError")
        };
        assert!(run.check().findings.iter().all(names_it));
    }
}

#[test]
fn a_crash_misses_if_a_filter_drops_every_input_that_was_at_stake() {
    let sparse = each(|id| (id == 5).then(|| id.to_string()));
    let control_runs = learn(&sparse, &sparse);
    for (script, is_missed) in [
        ("fetch 1 10; commit 2; commit-withheld 4", true),
        ("fetch 1 10; commit 4; commit-withheld 5", false),
        ("fetch 1 10; send 5; commit 5", true),
        ("fetch 1 10; commit 4", false),
    ] {
        let mut run = run("at-least-once", &control_runs, &sparse);
        run.play("start").play(script).play("kill");
        let has_count = run.check().counts.missed_count.is_some();
        assert_eq!(has_count, is_missed, "{script}");
    }
}

#[test]
fn inputs_that_only_one_run_without_faults_lost_are_a_finding_and_keep_the_check_on() {
    let control_runs = learn(&without(&copies(), 2), &without(&copies(), 6));
    assert_eq!(
        (&control_runs.shape, control_runs.input_causes.len()),
        (&Shape::Each(1), 2)
    );
    assert!(control_runs.ignored.is_empty() && learn(&copies(), &copies()).input_causes.is_empty());
    assert_verdict(&run("at-least-once", &control_runs, &copies()), Valid, &[]);
    let lossy = run("at-least-once", &control_runs, &without(&copies(), 2));
    assert_verdict(&lossy, Invalid, &[Anomaly::LostInput]);
}

#[test]
fn a_declared_number_of_outputs_turns_a_filter_into_a_loss() {
    for (declared, losses) in [(None, 0), (Some(OutputsPerInput::Each(1)), 2)] {
        let mut run = run(
            "at-least-once",
            &ControlRuns::default(),
            &without(&copies(), 2),
        );
        run.header.app.as_mut().unwrap().outputs_per_input = declared;
        let history = History::new(Some(run.header), run.ops).unwrap();
        let control_runs = learn_control_runs(&history, Some(&history)).unwrap();
        assert_eq!(control_runs.input_causes.len(), losses);
    }
}

#[test]
fn an_input_that_both_lossy_runs_lack_may_have_an_output() {
    let lossy = without(&copies(), 2);
    let control_runs = learn(&lossy, &without(&lossy, 4));
    assert!(!control_runs.input_causes.is_empty());
    assert_verdict(&run("at-least-once", &control_runs, &copies()), Valid, &[]);
}

#[test]
fn a_cache_that_merges_few_outputs_loses_none_if_it_is_declared() {
    let learn = |declared| {
        let [first, second] = [3, 4].map(|merged| {
            let records = without(&copies(), merged);
            let mut run = run("at-least-once", &ControlRuns::default(), &records);
            run.header.app.as_mut().unwrap().outputs_per_input = declared;
            History::new(Some(run.header), run.ops).unwrap()
        });
        learn_control_runs(&first, Some(&second)).unwrap()
    };
    assert!(!learn(None).input_causes.is_empty());
    let control_runs = learn(Some(OutputsPerInput::Latest));
    assert_eq!(
        (&control_runs.shape, control_runs.input_causes.len()),
        (&Shape::Latest, 0)
    );
    let run = |index| run("at-least-once", &control_runs, &without(&copies(), index));
    assert_verdict(&run(5), Valid, &[]);
    assert_verdict(&run(9), Invalid, &[Anomaly::WrongOutput]);
}

#[test]
fn an_output_without_an_id_that_is_wrong_is_neither_lost_nor_duplicated() {
    let records =
        |price: &str| Vec::from_iter(INPUTS.map(|id| (None, format!("order{id} {price}"))));
    let control_runs = learn(&records("ten"), &records("ten"));
    let run = run("at-least-once", &control_runs, &records("none"));
    assert_verdict(&run, Invalid, &[Anomaly::WrongOutput]);
    let totals = run.check().totals;
    assert_eq!((totals.lost_acked, totals.duplicates), (Some(0), Some(0)));
}

#[test]
fn a_wrong_output_is_blamed_on_a_takeover_only_if_it_came_after_one() {
    let priced =
        |wrong: i64| each(|id| Some(format!("{id} {}", if id == wrong { "none" } else { "ten" })));
    let control_runs = learn(&priced(0), &priced(0));
    for (between, wrong, expected) in [
        ("kill; start", 7, CauseKind::WrongAfterTakeover),
        ("kill; start", 2, CauseKind::Unknown),
        ("down", 7, CauseKind::WrongInDependencyFault),
        ("failover; join", 7, CauseKind::WrongAfterTakeover),
        ("failover; join", 2, CauseKind::Unknown),
        ("join; failover", 7, CauseKind::Unknown),
        ("join", 7, CauseKind::Unknown),
        ("", 7, CauseKind::Unknown),
    ] {
        let mut run = run("at-least-once", &control_runs, &priced(wrong));
        run.header.app.as_mut().unwrap().dependencies = vec!["db:5432".to_owned()];
        run.play("start; join; fetch 1 5; send 2; commit 5");
        run.play(between).play("fetch 6 10; send 7");
        assert_eq!(run.check().input_causes[0].kind, expected);
    }
}

#[test]
fn a_few_outputs_that_depend_on_timing_are_no_loss_without_faults() {
    let summaries = |last: i64| each(|id| (id == 3 || id == last).then(|| id.to_string()));
    let control_runs = learn(&summaries(5), &summaries(7));
    assert!(
        matches!(control_runs.shape, Shape::Unreliable(_)),
        "{control_runs:?}"
    );
    assert!(control_runs.input_causes.is_empty());
}

#[test]
fn an_input_that_waits_in_an_earlier_stage_is_lost_unless_that_holds_retries() {
    let control_runs = learn_with(&copies(), &copies(), &INPUTS);
    for (role, valid) in [(SideRole::Waiting, Invalid), (SideRole::Retry, Valid)] {
        let stage = Diverted {
            topic: "other".into(),
            ids: INPUTS.into(),
            role,
            unrecognized: 0,
        };
        let mut run = run("at-least-once", &control_runs, &without(&copies(), 4));
        assert_eq!(run.push(stage.to_op()).check().valid(), valid, "{role:?}");
    }
}

#[test]
fn the_outputs_of_inputs_that_preceded_the_start_may_differ() {
    let phases = |first_id| each(|id| Some(format!("{id} snapshot={}", id < first_id)));
    let control_runs = learn(&phases(1), &phases(1));
    for (first_id, valid) in [(4, Valid), (3, Invalid)] {
        let mut run = run("at-least-once", &control_runs, &phases(4));
        run.ops[0] = Consuming { first_id }.to_op();
        assert_eq!(run.check().valid(), valid);
    }
}
