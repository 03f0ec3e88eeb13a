//! Tests the comparison of output with input on constructed histories.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::pipeline::{
    Consuming, GroupMember, GroupState, InputDescription, Malformed, Observation, PartitionRead,
};
use plimsoll_checkers_core::history::{Op, OpType, Process, Value};
use plimsoll_checkers_core::verdict::Validity::{Invalid, Unknown, Valid};
use serde_json::json;

use crate::SINK;
use crate::test_run::TestRun;

const IDS: &[i64] = &[0, 1, 2, 3, 4];

fn run(expect: &str) -> TestRun {
    let mut run = TestRun::new("app", json!({"expect": expect, "ordered": false}));
    run.feed(IDS);
    run
}

fn run_with_fault_goal() -> TestRun {
    let mut run = run("at-least-once");
    let goal =
        json!({"requires": "instance-fault", "detection_ms": 1, "suggested_time_limit_ms": 1});
    run.header.fault_goal = serde_json::from_value(goal).unwrap();
    run
}

#[test]
fn each_guarantee_permits_only_its_own_anomaly() {
    let outputs = [
        (IDS, 0, 0),
        (&[0, 1, 4], 2, 0),
        (&[0, 1, 2, 2, 2, 3, 4], 0, 1),
    ];
    for (expect, results) in [
        ("at-least-once", [Valid, Invalid, Valid]),
        ("at-most-once", [Valid, Valid, Invalid]),
        ("exactly-once", [Valid, Invalid, Invalid]),
    ] {
        for ((output, lost, duplicates), valid) in outputs.into_iter().zip(results) {
            let verdict = run(expect).finish(IDS, output).check();
            assert_eq!(verdict.valid(), valid, "{expect} {output:?}");
            assert_eq!(verdict.totals.acked, Some(5));
            assert_eq!(verdict.totals.lost_acked, Some(lost));
            assert_eq!(verdict.totals.duplicates, Some(duplicates));
        }
    }
}

#[test]
fn explains_a_loss_with_the_commit_and_the_crash_of_the_owner() {
    let members = vec![GroupMember {
        instance: Some("app-1".to_owned()),
        partitions: vec!["input-0".to_owned()],
        ..Default::default()
    }];
    let mut run = run("at-least-once");
    run.push(
        GroupState {
            members,
            ..Default::default()
        }
        .to_op(),
    );
    run.commit(3)
        .commit(4)
        .fault("kill", "app-2")
        .fault("kill", "app-1");
    let verdict = run.commit(5).finish(IDS, &[0, 1, 4]).check();
    let finding = &verdict.findings[0];
    assert_eq!(
        finding.message,
        "Offsets 2 to 3 of input-0 were committed by 0.5 s; instance app-1 was killed at 0.8 s; no output exists for them (first id 2)."
    );
    assert_eq!(finding.cause.component, Component::Application);
}

#[test]
fn the_broker_is_the_cause_of_lost_and_duplicated_input_records() {
    for (log, anomaly, lost) in [
        (&IDS[..4], Anomaly::LostWrite, 1),
        (&[0, 1, 2, 3, 4, 4], Anomaly::Duplicate, 0),
    ] {
        let verdict = run("exactly-once").finish(log, log).check();
        assert_eq!(verdict.violations, [anomaly]);
        assert_eq!(verdict.findings[0].cause.component, Component::Broker);
        assert_eq!(verdict.totals.lost_acked, Some(lost));
        assert_eq!(verdict.totals.duplicates, Some(1 - lost));
    }
}

#[test]
fn does_not_blame_the_application_if_the_broker_may_have_lost_the_output() {
    for verdict in [
        run("at-least-once").finish(&IDS[..4], &[1, 3]).check(),
        run("at-least-once")
            .commit(5)
            .fault("kill", "n1")
            .finish(IDS, &[1])
            .check(),
    ] {
        let loss = verdict
            .findings
            .iter()
            .find(|finding| finding.anomaly == Anomaly::LostInput);
        assert_eq!(loss.unwrap().cause.component, Component::Unknown);
    }
}

#[test]
fn missing_output_is_unknown_without_proof_of_loss() {
    let with_result = |edit: fn(&mut PartitionRead)| {
        let key = "output-0".to_owned();
        let mut result = PartitionRead {
            key,
            ..Default::default()
        };
        edit(&mut result);
        run("at-least-once")
            .finish(IDS, &[3, 4])
            .push(result.to_op())
            .check()
    };
    for (verdict, reason) in [
        (
            run("exactly-once")
                .drain(false)
                .read("input-0", IDS)
                .read("output-0", &[1])
                .check(),
            "not fully processed",
        ),
        (
            run("exactly-once").drain(true).read("input-0", IDS).check(),
            "did not finish",
        ),
        (
            run("at-most-once").finish(IDS, &[]).check(),
            "nothing was compared",
        ),
        (
            run("at-least-once").finish(IDS, &[77]).check(),
            "wrong field",
        ),
        (
            run("exactly-once").finish(IDS, &[1; 5]).check(),
            "wrong field",
        ),
        (with_result(|read| read.log_start = 3), "retention"),
        (with_result(|read| read.unrecognized = 2), "--output-id"),
        (
            with_result(|read| read.error = Some("timeout".to_owned())),
            "timeout",
        ),
    ] {
        assert_eq!(
            (verdict.valid(), verdict.totals.lost_acked),
            (Unknown, None),
            "{reason}"
        );
        assert!(verdict.reason().unwrap().contains(reason), "{reason}");
    }
}

#[test]
fn a_skipped_probe_is_not_a_loss() {
    let verdict = run("exactly-once").finish(IDS, &IDS[1..]).check();
    assert_eq!(verdict.valid(), Valid);
    assert!(verdict.summary.as_ref().unwrap().contains("0 of 4 inputs"));
}

#[test]
fn the_inputs_that_need_no_output_have_a_figure() {
    let verdict = run("at-least-once")
        .push(Malformed { id: 2 }.to_op())
        .finish(IDS, &[0, 1, 3, 4])
        .check();
    let mut metrics = verdict.metrics.iter();
    let exempt = metrics.find(|metric| metric.label == "inputs that need no output");
    assert_eq!(exempt.unwrap().value, Some(1));
}

#[test]
fn a_probe_after_the_first_output_of_its_partition_can_be_lost() {
    let mut run = run("at-least-once");
    run.ops[0].value = Consuming { first_id: 4 }.to_op().value;
    let verdict = run.finish(IDS, &[1, 3, 4]).check();
    assert_eq!(verdict.violations, [Anomaly::LostInput]);
    assert_eq!(verdict.totals.lost_acked, Some(1));
}

#[test]
fn does_not_blame_the_application_if_the_sink_may_be_cut_off() {
    for (lines, component) in [
        ([0, 1, 2], Component::Unknown),
        ([0, 1, 4], Component::Application),
    ] {
        let mut run = run("at-least-once");
        run.header.topics.remove("output-0");
        run.header.pipeline.as_mut().unwrap().output = None;
        let verdict = run
            .drain(true)
            .read("input-0", IDS)
            .read(SINK, &lines)
            .check();
        assert_eq!(verdict.findings[0].cause.component, component);
    }
}

#[test]
fn a_lost_input_is_named_as_the_header_describes_it() {
    let datagram = json!({"unit": "datagram", "acceptance": "It sent a receipt."});
    for (input, start) in [
        (datagram, "Datagram 3 was accepted"),
        (json!(InputDescription::http()), "Request 3 was accepted"),
        (json!(null), "Offset 3 of input-0"),
    ] {
        let settings = json!({"expect": "at-least-once", "ordered": false, "input": input});
        let mut run = TestRun::new("app", settings);
        run.feed(IDS);
        let verdict = run.finish(IDS, &[0, 1, 2, 4]).check();
        let message = &verdict.findings[0].message;
        assert!(message.starts_with(start), "{message}");
    }
}

#[test]
fn an_indeterminate_input_needs_an_output_only_if_it_was_stored() {
    for (input, valid) in [(IDS, Valid), (&[0, 1, 2, 3, 4, 5], Invalid)] {
        let mut run = run("exactly-once");
        run.feed(&[5]).ops.last_mut().unwrap().kind = OpType::Info;
        let verdict = run.finish(input, IDS).check();
        assert_eq!(
            (verdict.valid(), verdict.totals.lost_acked),
            (valid, Some(0))
        );
    }
}

#[test]
fn reports_an_id_that_was_never_sent() {
    let verdict = run("at-least-once").finish(IDS, &[1, 2, 3, 4, 9]).check();
    assert_eq!(verdict.violations, [Anomaly::UnexpectedOutput]);
}

#[test]
fn order_applies_to_the_first_outputs_of_one_key() {
    let violations = |output: &[i64]| {
        let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": true}));
        run.feed(IDS).finish(IDS, output).check().violations
    };
    assert!(violations(&[2, 4, 1, 3, 1, 2]).is_empty());
    assert_eq!(violations(&[3, 1, 2, 4]), [Anomaly::ReorderedOutput]);
}

#[test]
fn a_harness_failure_discards_the_findings() {
    let failure = Op::new(
        Process::Nemesis,
        OpType::Info,
        "harness-failed",
        Default::default(),
    );
    let verdict = run("at-least-once")
        .finish(IDS, &[1, 1])
        .push(failure)
        .check();
    assert_eq!(verdict.valid(), Unknown);
    assert!(verdict.checked_anomalies.is_empty() && verdict.permitted.is_empty());
}

#[test]
fn a_partly_written_batch_of_a_stopped_instance_is_one_finding() {
    let exit = json!({"instance": "app-2", "expected": true});
    let exit = Op::new(Process::Nemesis, OpType::Info, "instance-exit", exit.into());
    let verdict = run("at-least-once")
        .commit(5)
        .push(exit)
        .finish(IDS, &[2])
        .check();
    assert_eq!(
        verdict.findings[0].message,
        "3 records between offsets 1 and 4 of input-0 were committed by 0.3 s; instance app-2 was stopped at 0.4 s; no output exists for them (first id 1)."
    );
}

#[test]
fn a_valid_run_reports_only_the_exits_that_no_fault_caused() {
    for (expected, reported) in [(true, None), (false, Some(1))] {
        let exit = json!({"instance": "app-2", "expected": expected, "status": "exit status: 1", "code": 1});
        let exit = Op::new(Process::Nemesis, OpType::Info, "instance-exit", exit.into());
        let verdict = run("at-least-once")
            .commit(5)
            .push(exit)
            .finish(IDS, IDS)
            .check();
        let metric = verdict
            .metrics
            .iter()
            .find(|metric| metric.label == "unexpected exits");
        assert_eq!(
            (verdict.valid(), metric.and_then(|metric| metric.value)),
            (Valid, reported)
        );
    }
}

#[test]
fn a_run_whose_faults_missed_the_instances_is_unknown() {
    for (target, valid) in [("n1", Unknown), ("app-1", Valid)] {
        let mut run = run_with_fault_goal();
        let verdict = run.fault("kill", target).finish(IDS, IDS).check();
        assert_eq!(verdict.valid(), valid);
    }
}

#[test]
fn a_valid_run_with_few_faults_on_instances_has_a_caveat() {
    for (faults, has_caveat) in [(1, true), (4, false)] {
        let mut run = run_with_fault_goal();
        (0..faults).for_each(|_| _ = run.fault("kill", "app-1"));
        let verdict = run.finish(IDS, IDS).check();
        let caveat = verdict
            .notes
            .iter()
            .find(|note| note.contains("weak evidence"));
        assert_eq!((verdict.valid(), caveat.is_some()), (Valid, has_caveat));
    }
}

#[test]
fn an_exit_just_before_its_kill_is_recorded_belongs_to_the_kill() {
    let exit = json!({"instance": "app-1", "expected": true});
    let exit = Op::new(Process::Nemesis, OpType::Info, "instance-exit", exit.into());
    let mut run = run("at-least-once");
    run.commit(5).push(exit).fault("kill", "app-1");
    let message = &run.finish(IDS, &[0, 1, 4]).check().findings[0].message;
    assert!(message.contains("app-1 was killed at 0.5 s"), "{message}");
}

#[test]
fn does_not_blame_the_application_if_its_committed_offset_disappeared() {
    for (later, component) in [(-1, Component::Unknown), (5, Component::Application)] {
        let mut run = run("at-most-once");
        run.commit(3).commit(later).commit(5);
        let verdict = run.finish(IDS, &[0, 1, 2, 1, 2, 3, 4]).check();
        assert_eq!(verdict.violations, [Anomaly::DuplicateOutput]);
        assert_eq!(verdict.findings[0].cause.component, component);
    }
}

#[test]
fn order_is_unknown_if_all_ids_are_in_one_output() {
    let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": true}));
    run.feed(IDS).finish(IDS, &[4, 3, 2, 1]);
    let summary = run.check().summary.clone().unwrap();
    let end = "0 duplicated, 2 reordered, under an at-least-once guarantee.";
    assert!(summary.ends_with(end), "{summary}");
    let read = run.ops.iter_mut().rfind(|op| op.value.polled().is_some());
    let records = [("output-0".to_owned(), vec![(0, 4), (0, 3), (0, 2), (0, 1)])];
    read.unwrap().value = Value::Poll(Some(records.into_iter().collect()));
    assert!(
        run.check()
            .reason()
            .unwrap()
            .contains("order was not tested")
    );
    assert!(!run.check().summary.clone().unwrap().contains("reordered"));
}
