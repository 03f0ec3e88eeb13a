//! Each rule with requests that meet it. Those of a rule's neighbors are those that must not.

use plimsoll_checkers_core::cause::CauseKind::{self, *};
use plimsoll_checkers_core::cause::{Component, Step};
use plimsoll_checkers_core::history::pipeline::{
    Consuming, Diverted, Drain, InstanceLog, Malformed, Offsets, PartitionRead, Restart, SideRole,
};
use plimsoll_checkers_core::history::{Observation, SendMop, Value};
use plimsoll_checkers_core::verdict::Validity;
use serde_json::json;

use crate::test_run::TestRun;

/// The ids at the offsets 0 to 3.
const INPUTS: [i64; 4] = [1, 2, 3, 4];

fn run(expect: &str, script: &str) -> TestRun {
    let settings = json!({"expect": expect, "ordered": true, "dependencies": ["db:5432"]});
    let mut run = TestRun::new("app", settings);
    run.feed(&INPUTS).play("start").play(script);
    run
}

fn causes(run: &mut TestRun, outputs: &[i64]) -> Vec<CauseKind> {
    let verdict = run.finish(&INPUTS, outputs).check();
    verdict
        .input_causes
        .iter()
        .map(|cause| cause.kind)
        .collect()
}

#[test]
fn each_way_to_lose_an_input_has_its_cause() {
    // In each script, input 2 is lost, and the others are finished by what follows.
    for (script, expected) in [
        ("fetch 1 2; kill; start", Skipped),
        ("fetch 2; commit 2; kill; start", CommittedBeforeWork),
        ("fetch 2; commit 2; exit 1; start", CommittedAtShutdown),
        ("fetch 2; commit 2; exit 0; start", CommittedBeforeWork),
        (
            "fetch 2; commit 2; reset 2; kill; start",
            CommittedBeforeWork,
        ),
        (
            "fetch 2; reset 2; commit 2; kill; start",
            CommittedBeforeAck,
        ),
        ("fetch 2; reset 2; commit 2; reset 2", CommittedBeforeAck),
        (
            "fetch 2; reject 2; commit 2; kill; start",
            IgnoredDeliveryError,
        ),
        ("fetch 2; reset 2; reset 2; commit 2", IgnoredDeliveryError),
        ("fetch 2; kill; start; fetch 2; commit 2", SkippedRedelivery),
        ("fetch 2; reject 2; fetch 2; commit 2", SkippedRedelivery),
        ("fetch 2; commit 2", Dropped),
        ("fetch 2; fetch 2; commit 2", Dropped),
        ("fetch 2; join; commit 2", DroppedInRebalance),
        ("join; fetch 2; commit 2", DroppedInRebalance),
        ("join; fetch 1; fetch 2; commit 2", Dropped),
        ("fetch 2; cancel 1; join; commit 2", DroppedInRebalance),
        ("fetch 2; outage; commit 2", DroppedInDependencyFault),
        (
            "fetch 2; down; kill; start; fetch 2; commit 2; up",
            DroppedInDependencyFault,
        ),
        (
            "fetch 2; down; kill; start; fetch 2; up; commit 2",
            SkippedRedelivery,
        ),
        ("fetch 2; reset 1; commit 2", DroppedWhileOutputStalled),
        ("fetch 2; send-weak 2; commit 2", WeakAcks),
        ("fetch 2; send 2; commit 2", LostByCluster),
        (
            "fetch 2; idempotent-unanswered 2; idempotent 2; commit 2",
            LostByCluster,
        ),
        (
            "fetch 2; forward-rejected 2; commit 2",
            IgnoredDeliveryError,
        ),
        (
            "fetch 2; join; forward-rejected 2; commit 2",
            IgnoredDeliveryError,
        ),
        (
            "fetch 2; forward-reset 2; commit 2; kill; start",
            CommittedBeforeAck,
        ),
        ("fetch 2; commit 2; outage", DroppedInDependencyFault),
    ] {
        let mut run = run("at-least-once", "fetch 1; send 1; commit 1");
        run.play(script).play("fetch 3 4; send 3 4; commit 4");
        assert_eq!(causes(&mut run, &[1, 3, 4]), [expected], "{script}");
    }
}

#[test]
fn a_join_that_leaves_the_generation_unchanged_is_that_of_another_group() {
    for (generation, expected) in [(1, Dropped), (2, DroppedInRebalance)] {
        let mut run = run(
            "at-least-once",
            "fetch 1; send 1; commit-in 1 1; fetch 1; fetch-forwarded",
        );
        run.play(&format!("fetch 2; join; commit-in {generation} 2"));
        run.play("fetch 3 4; send 3 4; commit 4");
        assert_eq!(causes(&mut run, &[1, 3, 4]), [expected]);
    }
}

#[test]
fn a_rejected_dead_letter_is_in_the_evidence_with_its_topic() {
    let script = "fetch 1 4; send 1 3 4; forward-rejected 2; commit 4";
    let verdict = run("at-least-once", script)
        .finish(&INPUTS, &[1, 3, 4])
        .check();
    let cause = &verdict.input_causes[0];
    assert_eq!(Vec::from_iter(&cause.topics), ["stage"]);
    let events = &cause.life.as_ref().unwrap().events;
    let sent = Step::Sent(2, "stage-0".to_owned());
    assert!(events.iter().any(|event| event.step == sent), "{events:?}");
}

#[test]
fn an_acknowledged_output_with_a_reused_sequence_number_was_lost_by_the_library() {
    let script = "fetch 1 4; idempotent-unanswered 1; idempotent-reused 2; send 3 4; commit 4";
    let verdict = run("at-least-once", script)
        .finish(&INPUTS, &[1, 3, 4])
        .check();
    let cause = &verdict.findings[0].cause;
    assert_eq!(
        (cause.kind, cause.component),
        (ReusedSequence, Component::Client)
    );
}

#[test]
fn a_broker_failure_stalls_the_output_although_the_proxy_sees_no_failed_send() {
    let mut run = run("at-least-once", "fetch 1; send 1; commit 1; fetch 2");
    run.fault("kill", "n1");
    run.play("commit 2; fetch 3 4; send 3 4; commit 4");
    assert_eq!(causes(&mut run, &[1, 3, 4]), [DroppedWhileOutputStalled]);
}

#[test]
fn a_failed_send_was_noticed_only_if_its_batch_alone_got_no_commit() {
    let every_batch = "fetch 1; send 1; commit 1; fetch 2; send 2; commit 2";
    let timer = "fetch 1; send 1; fetch 2; send 2; commit 2";
    for (usual, after_failure, expected) in [
        (every_batch, "", SkippedAfterFailedSend),
        (every_batch, "commit 3", IgnoredDeliveryError),
        (every_batch, "commit-refused 3", IgnoredDeliveryError),
        (timer, "", IgnoredDeliveryError),
    ] {
        let mut run = run("at-least-once", usual);
        run.play("fetch 3; reject 3").play(after_failure);
        run.play("fetch 4; send 4; commit 4");
        let found = causes(&mut run, &[1, 2, 4]);
        assert_eq!(found, [expected], "{usual}, {after_failure}");
    }
}

#[test]
fn the_batch_that_brings_a_skipped_commit_may_be_of_another_partition() {
    let send = |offset| {
        let record = SendMop {
            key: "input-1".to_owned(),
            offset,
            value: 5,
        };
        Value::Send([record].into_iter().collect())
    };
    let mut run = run("at-least-once", "fetch 1 2 3; send 1 2 3; commit 3");
    run.play("fetch 4; reject 4")
        .ok("feeder", "send", send(None), send(Some(0)))
        .request_for("fetch", &[("input-1", 1)])
        .play("send 5")
        .request_for("commit", &[("input-0", 4), ("input-1", 1)])
        .read("input-1", &[5]);
    assert_eq!(causes(&mut run, &[1, 2, 3, 5]), [SkippedAfterFailedSend]);
}

#[test]
fn a_redelivery_is_not_blamed_if_new_inputs_were_dropped_with_it() {
    let script =
        "fetch 1 2; send 1; kill; start; fetch 2; fetch 3; join; commit 3; fetch 4; send 4";
    let found = causes(&mut run("at-least-once", script), &[1, 4]);
    assert!(found.contains(&DroppedInRebalance) && !found.contains(&SkippedRedelivery));
}

#[test]
fn a_process_that_soon_dies_has_skipped_a_redelivery_unless_it_may_commit_ahead_of_its_work() {
    let (ahead, behind) = ("commit 1; send 1", "send 1; commit 1");
    for (first, sent, expected) in [
        (ahead, "send 3", SkippedRedelivery),
        (ahead, "down; send 3", SkippedRedelivery),
        (ahead, "", CommittedBeforeWork),
        (behind, "", SkippedRedelivery),
        (behind, "down", SkippedRedelivery),
    ] {
        let mut run = run("at-least-once", "fetch 1 2");
        run.play(first).play("kill; start; fetch 2 3").play(sent);
        run.play("commit 2; kill; start; fetch 3 4; send 3 4");
        let found = causes(&mut run, &[1, 3, 4]);
        assert_eq!(found, [expected], "{first}, {sent}");
    }
}

#[test]
fn a_crash_cuts_an_input_short_unless_a_later_one_of_its_key_was_finished() {
    for (finished, rest, expected) in [(3, 4, CommittedBeforeWork), (4, 3, Dropped)] {
        let mut run = run("at-least-once", "fetch 1 2; send 1; commit 2");
        run.play(&format!(
            "fetch {finished}; send {finished}; kill; start; fetch {rest}; send {rest}"
        ));
        assert_eq!(causes(&mut run, &[1, 3, 4]), [expected]);
    }
}

#[test]
fn a_process_with_a_backlog_has_dropped_an_input_unless_it_commits_ahead_of_its_work() {
    let (ahead, behind) = ("commit 1; send 1", "send 1; commit 1");
    // Input 4 has the key of input 2, and came with the same fetch.
    for (first, then, expected) in [
        (behind, "down; commit 2; up", DroppedInDependencyFault),
        (behind, "commit 2", Dropped),
        (ahead, "down; commit 2; up", CommittedBeforeWork),
    ] {
        let mut run = run("at-least-once", "fetch 1 4");
        run.play(first).play(then).play("send 3 4; kill; start");
        assert_eq!(causes(&mut run, &[1, 3, 4]), [expected], "{first}, {then}");
    }
}

#[test]
fn the_last_input_is_in_a_buffer_unless_the_process_has_dropped_another() {
    for (sent, outputs, expected) in [
        ("send 2 3", &[1, 2, 3][..], CommittedBeforeWork),
        ("send 3", &[1, 3], Dropped),
    ] {
        let mut run = run("at-least-once", "fetch 1 2; send 1; fetch 3");
        run.play(sent).play("commit 3; fetch 4; commit 4");
        assert_eq!(causes(&mut run, outputs), [expected]);
    }
}

#[test]
fn a_probe_is_owed_an_output_once_the_application_has_tried_to_send_one() {
    for (attempt, expected) in [
        ("", &[][..]),
        ("fetch 1; reject 1", &[IgnoredDeliveryError]),
    ] {
        let mut run = run("at-least-once", attempt);
        run.ops[0] = Consuming { first_id: 2 }.to_op();
        run.play("fetch 2 4; send 2 3 4; commit 4");
        assert_eq!(causes(&mut run, &[2, 3, 4]), expected);
    }
}

#[test]
fn the_first_stage_is_not_blamed_for_an_input_that_it_handed_on() {
    let script = "fetch 1 4; forward 2; commit 4; fetch-forwarded; send 1 3 4";
    for (failure, expected) in [("", Unknown), ("reject 2", IgnoredDeliveryError)] {
        let mut run = run("at-least-once", script);
        assert_eq!(causes(run.play(failure), &[1, 3, 4]), [expected]);
    }
}

#[test]
fn a_commit_without_a_response_counts_unless_the_input_came_again() {
    for (again, expected) in [("", CommittedBeforeWork), ("fetch 2;", SkippedRedelivery)] {
        let script = "fetch 1 2; send 1; commit-unanswered 2; kill; start";
        let mut run = run("at-least-once", script);
        run.play(again)
            .play("fetch 3; send 3; commit 3; fetch 4; send 4");
        assert_eq!(causes(&mut run, &[1, 3, 4]), [expected]);
    }
}

#[test]
fn an_application_without_commits_gets_its_cause_from_its_fetches() {
    for (script, expected) in [
        ("fetch 2; reject 2", IgnoredDeliveryError),
        ("fetch 2; kill; start", CommittedBeforeWork),
        ("kill; start", Skipped),
    ] {
        let mut run = run("at-least-once", "fetch 1; send 1");
        run.play(script).play("fetch 3 4; send 3 4");
        assert_eq!(causes(&mut run, &[1, 3, 4]), [expected], "{script}");
    }
}

#[test]
fn a_stored_input_was_skipped_at_a_restart_only_if_no_process_had_passed_it() {
    for (before, after, expected) in [
        ("send 1", "kill; start; send 3 4", SkippedAtRestart),
        ("send 1; kill; start", "send 3 4", SkippedAtRestart),
        ("send 1", "send 3; kill; start; send 4", Unknown),
        ("send 1", "send 3 4", Unknown),
    ] {
        let input = json!({"unit": "row", "acceptance": "", "is_stored_first": true});
        let settings = json!({"expect": "at-least-once", "ordered": false, "input": input});
        let mut run = TestRun::new("app", settings);
        run.play("start").feed(&[1, 2]).play(before);
        run.feed(&[3, 4]).play(after);
        assert_eq!(causes(&mut run, &[1, 3, 4]), [expected], "{after}");
    }
}

#[test]
fn a_request_was_accepted_too_early_unless_its_send_had_failed_for_good() {
    for (before, after, expected) in [
        ("", "kill; start", AcceptedBeforeAck),
        ("", "reset 2; kill; start", AcceptedBeforeAck),
        ("reset 2", "kill; start", AcceptedBeforeAck),
        ("reject 2", "kill; start", IgnoredDeliveryError),
        ("reset 2", "", IgnoredDeliveryError),
    ] {
        let input = json!({"unit": "request", "acceptance": ""});
        let settings = json!({"expect": "at-least-once", "ordered": false, "input": input});
        let mut run = TestRun::new("app", settings);
        run.play("start; send 1").feed(&[1]);
        run.play(before).feed(&[2]).play(after);
        run.play("send 3 4").feed(&[3, 4]);
        let found = causes(&mut run, &[1, 3, 4]);
        assert_eq!(found, [expected], "{before}, then {after}");
    }
}

#[test]
fn an_input_that_failed_unsent_has_the_cause_of_one_that_was_sent() {
    for failure in ["fetch 2 3; reset 2", "fetch 2; reject 2; fetch 3"] {
        let mut run = run("at-least-once", "fetch 1; send 1");
        run.play(failure)
            .play("commit 3; fetch 4; send 4; commit 4");
        assert_eq!(causes(&mut run, &[1, 4]), [IgnoredDeliveryError]);
        assert_eq!(run.check().input_causes[0].inputs, 2, "{failure}");
    }
}

#[test]
fn a_malformed_input_and_a_side_topic_are_named() {
    let script = "fetch 1 2; fetch 3; send 1; commit 3; fetch 4; send 4; commit 4";
    let mut malformed = run("at-least-once", script);
    malformed.push(Malformed { id: 2 }.to_op());
    assert_eq!(causes(&mut malformed, &[1, 4]), [DroppedWithMalformedInput]);
    for (role, expected) in [
        (SideRole::Consumed, &[DroppedFromSideTopic][..]),
        (SideRole::Waiting, &[]),
        (SideRole::Unread, &[]),
        (SideRole::DeadLetter, &[]),
    ] {
        let diverted = Diverted {
            topic: "shop-dlt".to_owned(),
            ids: vec![2],
            role,
            unrecognized: 0,
        };
        let mut run = run("at-least-once", script);
        run.push(diverted.to_op());
        assert_eq!(causes(&mut run, &[1, 3, 4]), expected, "{role:?}");
    }
}

#[test]
fn duplicates_and_reordering_have_their_causes() {
    for (script, outputs, expected) in [
        (
            "send 1 2 3 4; kill; start; fetch 4; send 4",
            &[1, 2, 3, 4, 4][..],
            Redelivered,
        ),
        (
            "send 1 2 3; send-unanswered 4; send 4",
            &[1, 2, 3, 4, 4],
            RetriedWithoutIdempotence,
        ),
        ("send 1 2 3 4; send 4", &[1, 2, 3, 4, 4], Unknown),
        ("outage; commit 4", &[1, 2, 3, 4, 4], RepeatedCall),
        ("reset 1; send 2 3 4; send 1", &[2, 3, 4, 1], OvertakenRetry),
        (
            "send 1; failover; send 3 4 2",
            &[1, 3, 4, 2],
            OvertakenRetry,
        ),
        (
            "send 1; failover; send 3; send 4 2",
            &[1, 3, 4, 2],
            ProcessedOutOfOrder,
        ),
        ("send 2 3 4; send 1", &[2, 3, 4, 1], ProcessedOutOfOrder),
    ] {
        let mut run = run("exactly-once", "fetch 1 2 3 4");
        assert_eq!(causes(run.play(script), outputs), [expected], "{script}");
    }
}

#[test]
fn a_duplicate_of_a_transactional_application_gets_the_fix_that_it_still_lacks() {
    let again = "fetch 4; send 4; offsets 4 2; commit-txn";
    for (first, second, expected, fix) in [
        (
            "send 1 2 3 4; commit-txn; kill; start",
            "fetch 4; send 4; commit-txn; commit 4",
            Redelivered,
            "Send the offsets to the transaction",
        ),
        (
            "send 1 2 3 4; offsets 4; commit-txn; join 2",
            "fetch 4; send 4; offsets 4; commit-txn",
            UnfencedTransaction,
            "group metadata",
        ),
        (
            "send 1 2 3 4; join 2; offsets 3 2; commit-txn",
            again,
            TransactionAcrossRebalance,
            "revoked partitions",
        ),
        (
            "send 1 2 3 4; offsets 3 1; commit-txn; join 2",
            again,
            Redelivered,
            "the offset after its last input",
        ),
    ] {
        let mut run = run("exactly-once", "join 1; fetch 1 4");
        run.play(first).play(second);
        assert_eq!(causes(&mut run, &[1, 2, 3, 4, 4]), [expected], "{first}");
        let text = run.check().findings[0].recommendation.unwrap().to_string();
        assert!(text.contains(fix), "{text}");
    }
}

#[test]
fn the_life_of_an_input_has_its_transactions_and_the_generations_of_the_group() {
    let script = "join 1; fetch 1 4; send 1 2 3 4; join 2; offsets 4; commit-txn; fetch 4; send 4; offsets 4 2; commit-txn";
    let mut run = run("exactly-once", script);
    let verdict = run.finish(&INPUTS, &[1, 2, 3, 4, 4]).check();
    let events = &verdict.input_causes[0].life.as_ref().unwrap().events;
    let mut steps = Vec::from_iter(events.iter().map(|event| event.step.clone()));
    steps.retain(|step| !matches!(step, Step::Sent(..) | Step::Replied(_) | Step::Fetched(..)));
    let expected = [
        Step::EnteredGeneration(1),
        Step::EnteredGeneration(2),
        Step::AddedOffset(4, None),
        Step::CommittedTransaction,
        Step::AddedOffset(4, Some(2)),
        Step::CommittedTransaction,
    ];
    assert!(steps.ends_with(&expected), "{steps:?}");
}

#[test]
fn an_input_is_lost_to_an_abort_unless_it_was_tried_again() {
    for (after_abort, expected) in [("", SkippedAfterAbort), ("reject 2", IgnoredDeliveryError)] {
        let mut run = run("at-least-once", "fetch 1 2; send 1; reject 2; abort-txn");
        run.play(after_abort)
            .play("fetch 3 4; send 3 4; offsets 4 1; commit-txn");
        assert_eq!(causes(&mut run, &[1, 3, 4]), [expected]);
    }
}

#[test]
fn a_setting_is_recommended_only_if_the_requests_do_not_show_it() {
    let (lost, repeated) = (&[1, 3, 4][..], &[1, 2, 3, 4, 4][..]);
    let skip = "fetch 1; send 1; fetch 3 4; send 3 4; commit 4";
    let retry = "fetch 1 4; send 1 2 3; send-unanswered 4; send 4";
    let own_retry = "fetch 1 4; idempotent 1 2 3; idempotent-unanswered 4; idempotent 4";
    for (lookup, script, outputs, setting, is_recommended) in [
        ("lookup -1", skip, lost, "auto.offset.reset", true),
        ("lookup -2", skip, lost, "auto.offset.reset", false),
        ("", retry, repeated, "enable.idempotence", true),
        ("", own_retry, repeated, "enable.idempotence", false),
    ] {
        let mut run = run("exactly-once", lookup);
        let verdict = run.play(script).finish(&INPUTS, outputs).check();
        let text = verdict.input_causes[0].recommendation().unwrap();
        assert_eq!(text.contains(setting), is_recommended, "{text}");
    }
}

#[test]
fn a_permitted_duplicate_has_no_cause() {
    let script = "fetch 1 2 3 4; send 1 2 3 4; kill; start; fetch 4; send 4";
    assert_eq!(
        causes(&mut run("at-least-once", script), &[1, 2, 3, 4, 4]),
        []
    );
}

#[test]
fn there_is_no_cause_without_a_complete_request_log() {
    for script in [
        "",
        "send 1 3 4",
        "fetch 1 2 3 4; unreadable; send 1 3 4; commit 4",
    ] {
        let found = causes(&mut run("at-least-once", script), &[1, 3, 4]);
        assert_eq!(found, [UnknownWithoutRequestLog], "{script}");
    }
}

#[test]
fn outputs_that_a_restart_brings_were_stalled_and_not_lost() {
    for (has_stopped, outputs, valid, expected) in [
        (true, &INPUTS[..], Validity::Invalid, &[Stalled][..]),
        (false, &INPUTS, Validity::Unknown, &[]),
        (true, &[1, 2, 3], Validity::Invalid, &[CommittedBeforeWork]),
    ] {
        let mut run = run(
            "at-least-once",
            "fetch 1 2 3; send 1 2 3; fetch 4; commit 4",
        );
        let missing = vec![4];
        run.push(
            Restart {
                missing,
                has_stopped,
            }
            .to_op(),
        );
        assert_eq!(causes(&mut run, outputs), expected);
        assert_eq!(run.check().valid(), valid);
    }
}

#[test]
fn a_life_ends_with_the_exit_that_cut_it_short_and_quotes_errors_first() {
    let mut run = run("at-least-once", "fetch 1 2; send 1; commit 2");
    let log = InstanceLog {
        instance: "app-1".to_owned(),
        errors: vec!["send failed".to_owned()],
        lines: vec!["working".to_owned()],
        ..InstanceLog::default()
    };
    run.push(log.to_op())
        .play("kill; start; fetch 3 4; send 3 4; commit 4");
    let life = run.finish(&INPUTS, &[1, 3, 4]).check().input_causes[0]
        .life
        .clone()
        .unwrap();
    let steps = Vec::from_iter(life.events.into_iter().map(|event| event.step));
    assert_eq!(steps[0], Step::Written("input-0".to_owned(), 1));
    assert_eq!(
        steps[steps.len() - 3..],
        [Step::Fetched(0, 2), Step::Committed(2), Step::Killed]
    );
    assert_eq!(life.log.unwrap().lines, ["send failed", "working"]);
}

#[test]
fn a_fault_that_is_recorded_after_its_first_hit_precedes_the_error() {
    let mut run = run("at-least-once", "fetch 1 2; send 1; reject 2");
    run.fault("reject-request", "app-1")
        .play("commit 2; fetch 3 4; send 3 4; commit 4");
    let verdict = run.finish(&INPUTS, &[1, 3, 4]).check();
    let events = &verdict.input_causes[0].life.as_ref().unwrap().events;
    let position = |is_wanted: fn(&Step) -> bool| {
        let mut events = events.iter();
        events.position(|event| is_wanted(&event.step)).unwrap()
    };
    let fault = position(|step| matches!(step, Step::Fault(_)));
    let error = position(|step| matches!(step, Step::Replied(_)));
    assert!(fault < error, "{events:?}");
}

#[test]
fn the_life_of_a_crash_loop_counts_its_later_exits_and_marks_a_malformed_input() {
    let mut run = run("at-least-once", "");
    run.push(Malformed { id: 2 }.to_op()).commit(1).commit(1);
    for _ in 0..5 {
        run.play("fetch 2 4; crash; start");
    }
    let drain = Drain {
        committed: Offsets::from([("input-0".to_owned(), 1)]),
        ..Drain::default()
    };
    run.commit(1).push(drain.to_op());
    let verdict = run.read("input-0", &INPUTS).read("output-0", &[1]).check();
    let cause = &verdict.input_causes[0];
    let place = "kept exiting at offset 1 of input-0, which is a malformed input.";
    assert!(cause.message.contains(place), "{}", cause.message);
    let life = cause.life.as_ref().unwrap();
    assert!(life.is_malformed);
    let steps = Vec::from_iter(life.events.iter().map(|event| event.step.clone()));
    let exit = Step::Exited("exit status: 1".to_owned());
    assert_eq!(steps[steps.len() - 2..], [exit, Step::ExitedAgain(3)]);
    assert_eq!(verdict.counts.exit_count, Some(5));
}

#[test]
fn the_life_of_a_stalled_input_begins_with_the_last_fault_before_it() {
    let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": false}));
    run.play("start; outage").feed(&INPUTS);
    let restart = Restart {
        missing: INPUTS.into(),
        has_stopped: true,
    };
    run.push(restart.to_op())
        .play("fetch 1 4; send 1 2 3 4; commit 4");
    let verdict = run.finish(&INPUTS, &INPUTS).check();
    let events = &verdict.input_causes[0].life.as_ref().unwrap().events;
    assert!(matches!(events[0].step, Step::Fault(_)), "{events:?}");
}

#[test]
fn a_crash_counts_only_if_it_met_unfinished_work() {
    for (script, is_missed) in [
        ("fetch 1 2; send 1 2; commit 2", true),
        ("fetch 1 2; send 1 2", false),
        ("fetch 1 2; send 1; commit 2", false),
        ("fetch 1 2; send 1 2; commit-withheld 2", false),
        (
            "fetch 1 2; send 1 2; commit 2; fetch 3; commit-withheld 2",
            true,
        ),
    ] {
        let mut run = run("at-least-once", script);
        let verdict = run.play("kill").finish(&INPUTS, &INPUTS).check();
        assert_eq!(verdict.counts.missed_count.is_some(), is_missed, "{script}");
    }
}

#[test]
fn a_pause_does_not_count_if_pending_offsets_hid_that_they_were_unfenced() {
    // The second number of `offsets` is the generation.
    for (script, is_missed) in [
        ("offsets 2; pause; commit-txn", true),
        ("pause; offsets 2; commit-txn", false),
        ("offsets 2; commit-txn; pause", false),
        ("offsets 2 1; pause; commit-txn", false),
        ("offsets 2; pause; commit-expired-txn", false),
    ] {
        let mut run = run("exactly-once", "fetch 1 2 3 4; send 1 2");
        let verdict = run.play(script).finish(&INPUTS, &INPUTS).check();
        assert_eq!(verdict.counts.missed_count.is_some(), is_missed, "{script}");
    }
}

#[test]
fn a_pause_that_came_too_late_is_not_blamed_on_an_idle_application() {
    let mut run = run("exactly-once", "fetch 1 2 3 4; send 1 2");
    run.play("offsets 2; pause; commit-txn");
    let verdict = run.finish(&INPUTS, &INPUTS).check();
    let reason = verdict.reason().unwrap();
    assert!(reason.contains("no generation to fence it"), "{reason}");
    assert_eq!(verdict.valid(), Validity::Unknown);
    let notes = format!("{:?}", verdict.notes);
    assert!(!notes.contains("unfinished input"), "{notes}");
}

#[test]
fn weak_acks_matter_only_for_outputs_that_must_not_be_lost() {
    for (expect, script, acks) in [
        ("at-least-once", "fetch 1; send-weak 1", Some(1)),
        ("at-least-once", "unreadable; send-weak 1", Some(1)),
        ("at-least-once", "fetch 1; send 1", None),
        ("at-most-once", "fetch 1; send-weak 1", None),
    ] {
        let verdict = run(expect, script).finish(&INPUTS, &INPUTS).check();
        assert_eq!(verdict.output_acks, acks);
    }
}

#[test]
fn a_plain_commit_outlasts_the_abort_of_its_outputs() {
    let mut run = run("at-least-once", "fetch 1 2 3; send 1 2 3; commit 3");
    run.play("fetch 4; send 4; commit 4; abort-txn")
        .finish(&INPUTS, &[1, 2, 3]);
    let mut read = PartitionRead::from_op(&run.ops.pop().unwrap()).unwrap();
    read.aborted = vec![(3, 4)];
    let verdict = run.push(read.to_op()).check();
    assert_eq!(verdict.input_causes[0].kind, CommittedOutsideTransaction);
}
