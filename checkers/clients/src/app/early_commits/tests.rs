//! Requests with and without early commits, and crashes that hit and miss them.

use plimsoll_checkers_core::cause::{CauseKind, Step};
use plimsoll_checkers_core::history::pipeline::{ControlRuns, Output, Outputs, Shape};
use plimsoll_checkers_core::history::{Observation, Op, OpType, Process};
use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
use serde_json::json;

use crate::SINK;
use crate::test_run::TestRun;

const INPUTS: [i64; 3] = [1, 2, 3];

fn run(expect: &str, script: &str) -> TestRun {
    let mut run = TestRun::new("app", json!({"expect": expect, "ordered": false}));
    run.feed(&INPUTS).play("start; fetch 1 3").play(script);
    run
}

#[test]
fn a_commit_is_early_if_it_passes_an_input_without_an_acknowledged_output() {
    for (script, expected) in [
        ("send 1 2 3; commit 3", 0),
        ("send 3; send 1; commit 1; send 2; commit 3", 0),
        ("send 1 2 3; commit 3; send 2", 0),
        ("send 1 3; forward 2; commit 3; fetch-forwarded; send 2", 0),
        ("send 1 3; commit 3; forward 2; fetch-forwarded; send 2", 1),
        ("send 1 2 3; commit 3; forward 2; fetch-forwarded", 0),
        ("commit 3; send 1 2 3", 1),
        ("commit 1; send 1; commit 2; send 2 3; commit 3", 2),
        ("send 1 3; commit 3; send 2; commit 2", 1),
        ("send 1 2; send-unanswered 3; commit 3; send 3", 1),
        ("send 1; send-unanswered 2; send 3; commit 3", 1),
        ("send 1; idempotent-unanswered 2; idempotent 3; commit 3", 0),
        ("send 1; idempotent 2; idempotent-unanswered 3; commit 3", 1),
        ("offsets 3; send 1 2 3; commit-txn", 0),
        ("send 1; offsets 3; commit-txn; send 2 3", 1),
        (
            "send 1; offsets 3; commit-expired-txn; send 1 2 3; offsets 3; commit-txn",
            0,
        ),
    ] {
        let verdict = run("at-least-once", script)
            .finish(&INPUTS, &INPUTS)
            .check();
        assert_eq!(
            verdict.counts.early_commit_count.unwrap_or(0),
            expected,
            "{script}"
        );
        assert_eq!(verdict.valid(), Validity::Valid, "{script}");
    }
}

#[test]
fn a_commit_need_not_wait_for_an_output_that_only_a_frozen_owner_sends() {
    // Inputs 1 and 3 have one key, so a cache may merge them into one output.
    let check = |run: &mut TestRun| {
        let control_runs = ControlRuns {
            shape: Shape::Latest,
            has_ids: true,
            ..ControlRuns::default()
        };
        run.push(control_runs.to_op());
        run.finish(&INPUTS, &INPUTS)
            .check()
            .counts
            .early_commit_count
            .unwrap_or(0)
    };
    let merged = "start; fetch 1 3; send 2 3; commit 3";

    let mut by_frozen_owner = run("at-least-once", "pause");
    by_frozen_owner.play_second(merged).play("send 1");
    assert_eq!(check(&mut by_frozen_owner), 0);

    let mut by_committer = run("at-least-once", "pause");
    by_committer.play_second(merged).play_second("send 1");
    assert_eq!(check(&mut by_committer), 1);

    for recovery in ["start; send 1", "start; fetch 1 3; send 1"] {
        let mut by_successor = run("at-least-once", "send 2 3; commit 3; kill");
        assert_eq!(check(by_successor.play(recovery)), 1, "{recovery}");
    }
}

#[test]
fn an_input_whose_output_is_still_missing_is_not_called_recovered() {
    for (outputs, is_recovered) in [(&INPUTS[..], true), (&[1], false)] {
        // With such control runs, a missing output is no violation.
        let control_runs = ControlRuns {
            shape: Shape::Each(1),
            has_ids: true,
            may_be_cached: true,
            ..ControlRuns::default()
        };
        let mut run = run("at-least-once", "send 1; commit 3; reset 2; kill; start");
        let verdict = run
            .push(control_runs.to_op())
            .finish(&INPUTS, outputs)
            .check();
        assert_eq!(verdict.counts.early_crash_count.unwrap_or(0), 1);
        let has_note = verdict.notes.iter().any(|note| note.contains("recovered"));
        assert_eq!(has_note, is_recovered, "{:?}", verdict.reason());
    }
}

#[test]
fn an_aimed_crash_passes_only_if_it_hit_an_early_commit_or_there_was_none() {
    for (before, after, crashes, is_tested) in [
        ("send 1; commit 1", "fetch 2 3; send 2 3", 0, true),
        ("send 1; commit 3; reset 2", "send 2 3", 1, true),
        (
            "forward 1 2 3; commit 3",
            "fetch-forwarded; send 1 2 3",
            1,
            true,
        ),
        ("commit 1; send 1", "fetch 2 3; send 2 3", 0, false),
        ("send 1 2; send-unanswered 3; commit 3", "", 0, false),
        (
            "send 1 3; commit 3; commit 1",
            "fetch 2 3; send 2",
            0,
            false,
        ),
    ] {
        let mut run = run("at-least-once", before);
        run.play("kill").fault("kill-client", "app-1");
        let verdict = run
            .play("start")
            .play(after)
            .finish(&INPUTS, &INPUTS)
            .check();
        assert_eq!(
            verdict.counts.early_crash_count.unwrap_or(0),
            crashes,
            "{before}"
        );
        assert_eq!(verdict.valid() == Validity::Valid, is_tested, "{before}");
        assert_eq!(
            verdict.counts.missed_count.unwrap_or(0) == 0,
            is_tested,
            "{before}"
        );
    }
}

#[test]
fn a_long_search_that_missed_is_not_tested_and_not_repeated() {
    let control_runs = ControlRuns {
        shape: Shape::Each(1),
        has_ids: true,
        early_commits: 1,
        ..ControlRuns::default()
    };
    let mut run = run("at-least-once", "send 1; commit 1; kill");
    run.push(control_runs.to_op()).fault("kill-client", "app-1");
    run.play("start; fetch 2 3; send 2 3");
    let verdict = run.finish(&INPUTS, &INPUTS).check();
    let mut not_tested = verdict.not_tested.iter();
    assert!(not_tested.any(|entry| entry.missing.contains("no crash hit")));
    assert_eq!(verdict.counts.missed_count.unwrap_or(0), 0);
}

#[test]
fn the_life_of_an_input_says_if_the_proxy_discarded_its_output() {
    for (send, is_discarded) in [("reset 2", true), ("cancel 2", false)] {
        let mut run = run("at-least-once", "send 1 3; commit 3");
        run.play(send).play("kill; start");
        let verdict = run.finish(&INPUTS, &[1, 3]).check();
        let mut events = verdict.input_causes[0].life.as_ref().unwrap().events.iter();
        assert_eq!(
            events.any(|event| event.step == Step::Discarded),
            is_discarded
        );
    }
}

#[test]
fn an_application_that_may_lose_inputs_may_commit_early() {
    let mut run = run("at-most-once", "commit 1; send 1; kill");
    run.fault("kill-client", "app-1")
        .play("start; fetch 2 3; commit 3; send 2 3");
    let verdict = run.finish(&INPUTS, &INPUTS).check();
    assert_eq!(verdict.counts.early_commit_count.unwrap_or(0), 0);
    assert_eq!(verdict.valid(), Validity::Valid);
}

#[test]
fn without_ids_a_commit_is_early_if_nothing_was_sent_and_no_input_is_filtered_out() {
    for (outputs, script, expected) in [
        (3, "commit 3; send", 1),
        (3, "send; commit 3", 0),
        (2, "commit 3; send", 0),
    ] {
        let control_runs = ControlRuns {
            inputs: 3,
            shape: Shape::Anonymous,
            ..ControlRuns::default()
        };
        let outputs = Outputs {
            is_control_run: true,
            topic: None,
            records: vec![Output::default(); outputs],
        };
        let mut run = run("at-least-once", script);
        run.push(control_runs.to_op()).push(outputs.to_op());
        let verdict = run.finish(&INPUTS, &[]).check();
        assert_eq!(
            verdict.counts.early_commit_count.unwrap_or(0),
            expected,
            "{script}"
        );
    }
}

fn check_sink(run: &mut TestRun, rows: &[i64]) -> ModelVerdict {
    run.header.pipeline.as_mut().unwrap().output = None;
    run.drain(true)
        .read("input-0", &INPUTS)
        .read(SINK, rows)
        .check()
}

fn kinds(verdict: &ModelVerdict) -> Vec<CauseKind> {
    let causes = verdict.input_causes.iter();
    causes.map(|cause| cause.kind).collect()
}

#[test]
fn a_commit_that_waited_only_for_its_newest_input_is_out_of_order() {
    for (script, expected) in [
        ("send 1 3; commit 3", CauseKind::CommittedOutOfOrder),
        (
            "send 1 3; reset 2; commit 3",
            CauseKind::CommittedOutOfOrder,
        ),
        (
            "commit 1; send 1 3; commit 3",
            CauseKind::CommittedBeforeWork,
        ),
        (
            "send 1 3; reject 2; commit 3",
            CauseKind::IgnoredDeliveryError,
        ),
    ] {
        let mut run = run("at-least-once", script);
        let verdict = run.play("kill; start").finish(&INPUTS, &[1, 3]).check();
        assert_eq!(kinds(&verdict), [expected], "{script}");
    }
}

#[test]
fn a_sink_shows_no_early_commits_but_its_rows_show_their_order() {
    for (rows, expected) in [
        (&[1, 3][..], CauseKind::CommittedOutOfOrder),
        (&[1], CauseKind::CommittedBeforeWork),
    ] {
        let mut run = run("at-least-once", "commit 3; kill; start");
        let verdict = check_sink(&mut run, rows);
        assert_eq!(kinds(&verdict), [expected]);
        assert_eq!(verdict.counts.early_commit_count.unwrap_or(0), 0);
    }
}

#[test]
fn a_worker_whose_call_hangs_until_the_crash_has_not_dropped_its_input() {
    for (fault, expected) in [
        ("dependency-hangs", CauseKind::CommittedOutOfOrder),
        ("dependency-refuses", CauseKind::DroppedInDependencyFault),
    ] {
        let settings =
            json!({"expect": "at-least-once", "ordered": false, "dependencies": ["db:5432"]});
        let installed = json!({"id": 0, "phase": "installed", "targets": ["app-1"], "impaired": [["app-1", "db:5432"]]});
        let mut run = TestRun::new("app", settings);
        run.feed(&INPUTS).play("start; fetch 1 2");
        run.push(Op::new(
            Process::Nemesis,
            OpType::Info,
            fault,
            installed.into(),
        ));
        run.play("commit 2; fetch 3; commit 3; kill; start");
        assert_eq!(kinds(&check_sink(&mut run, &[2, 3])), [expected]);
    }
}
