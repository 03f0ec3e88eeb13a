//! Each anomaly has a history that shows it, next to similar ones that a correct group can produce.

use std::ops::Range;

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Recommendation};
use plimsoll_checkers_core::guarantees::{PermittedAnomaly, Scope};
use plimsoll_checkers_core::history::events::{InstanceStart, ScenarioIncomplete, Settled, Stall};
use plimsoll_checkers_core::history::member::{RebalanceProtocol, commit_value};
use plimsoll_checkers_core::history::pipeline::{
    CommittedOffsets, GroupMember, GroupState, Observation, PartitionRead,
};
use plimsoll_checkers_core::history::{Cleanup, Op, OpType, Process, Value};
use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
use serde_json::json;

use crate::test_run::TestRun;

const KEY: &str = "input-0";
const A: &str = "app-1";
const B: &str = "app-2";
const IDS: [i64; 9] = [1, 2, 3, 4, 5, 6, 7, 8, 9];

struct Run(TestRun);

/// Starts a run in which `A` owns the only partition and has processed three of its nine records.
fn start(commit: &str) -> Run {
    let settings = json!({
        "commit": commit, "rebalance": "eager", "static_membership": false,
        "max_poll_records": 3, "assignment_limit_ms": 5000,
    });
    let mut run = TestRun::new("group", settings);
    run.header.topics.remove("output-0");
    run.header.pipeline.as_mut().unwrap().output = None;
    run.header.guarantees.strict = false;
    run.feed(&IDS);
    Run(run)
        .op(A, "connect")
        .op(B, "connect")
        .assign(A, 1)
        .consume(A, 0..3)
}

impl Run {
    fn op(mut self, member: &str, f: &str) -> Self {
        self.0.ok(member, f, Value::None, Value::None);
        self
    }

    /// Makes the last operation indeterminate.
    fn timed_out(mut self) -> Self {
        self.0.ops.last_mut().unwrap().kind = OpType::Info;
        self
    }

    fn event(mut self, member: &str, f: &str, generation: Option<i32>) -> Self {
        let value = json!({"partitions": [KEY], "generation": generation});
        self.0.ok(member, f, Value::None, value.into());
        self
    }

    fn assign(self, member: &str, generation: i32) -> Self {
        self.event(member, "assigned", Some(generation))
    }

    fn hand_over(self) -> Self {
        self.event(A, "revoked", None).assign(B, 2)
    }

    fn poll(mut self, member: &str, offsets: Range<i64>) -> Self {
        let records = [(KEY.to_owned(), offsets.map(|at| (at, at + 1)).collect())];
        self.0.ok(
            member,
            "poll",
            Value::Poll(None),
            Value::Poll(Some(records.into_iter().collect())),
        );
        self
    }

    fn consume(self, member: &str, offsets: Range<i64>) -> Self {
        self.poll(member, offsets).op(member, "process")
    }

    fn commit(mut self, member: &str, offset: i64) -> Self {
        self.0.ok(
            member,
            "commit",
            commit_value([(KEY.to_owned(), offset)]),
            Value::None,
        );
        self
    }

    fn push(mut self, op: Op) -> Self {
        self.0.push(op);
        self
    }

    fn observe(self, node: &str, offset: i64) -> Self {
        let committed = CommittedOffsets {
            node: node.to_owned(),
            start_ns: self.0.ops.last().unwrap().time + 1,
            offsets: [(KEY.to_owned(), offset)].into(),
            ..Default::default()
        };
        self.push(committed.to_op())
    }

    fn fault(mut self, name: &str, target: &str) -> Self {
        self.0.fault(name, target);
        self
    }

    fn wait(self, seconds: u64) -> Self {
        let tick = || Op::new(Process::Nemesis, OpType::Info, "tick", Value::None);
        (0..10 * seconds).fold(self, |run, _| run.push(tick()))
    }

    /// Waits while the partition accepts records.
    fn feed(mut self, seconds: u64) -> Self {
        for _ in 0..5 * seconds {
            let id = self.0.input_end + 1;
            self.0.feed(&[id]);
        }
        self
    }

    #[track_caller]
    fn expect(mut self, violations: &[Anomaly], permitted: &[Anomaly]) -> ModelVerdict {
        let ids = Vec::from_iter(1..=self.0.input_end);
        let verdict = self.0.drain(true).read(KEY, &ids).check();
        assert_eq!(
            (&verdict.violations[..], &verdict.permitted[..]),
            (violations, permitted),
            "{:#?}",
            verdict.findings
        );
        verdict
    }
}

/// Returns the violations of a run whose records, except for the last one, expire before the final read.
fn after_retention(run: Run) -> Vec<Anomaly> {
    after_deletion(run.wait(5), Some(5000)).violations
}

/// Checks a run whose log has only its last record left.
fn after_deletion(mut run: Run, retention_ms: Option<u64>) -> ModelVerdict {
    run.0.header.topics.get_mut(KEY).unwrap().cleanup = Some(Cleanup {
        retention_ms,
        ..Cleanup::default()
    });
    let end = run.0.drain(true).read(KEY, &IDS).ops.len();
    let rest = [(KEY.to_owned(), vec![(8, 9)])].into_iter().collect();
    run.0.ops[end - 2].value = Value::Poll(Some(rest));
    let read = PartitionRead {
        key: KEY.to_owned(),
        log_start: 8,
        ..PartitionRead::default()
    };
    run.0.push(read.to_op()).check()
}

#[test]
fn consumed_records_are_lost_if_they_are_deleted_before_they_expire() {
    let run = || start("after").consume(A, 3..9);
    assert!(after_retention(run()).is_empty());
    let verdict = after_deletion(run(), Some(5000));
    assert_eq!(verdict.violations, [Anomaly::LostWrite]);
}

#[test]
fn no_record_expires_if_retention_is_unlimited() {
    let run = start("after").consume(A, 3..9).wait(5);
    assert_eq!(after_deletion(run, None).violations, [Anomaly::LostWrite]);
}

#[test]
fn a_group_may_skip_only_the_records_that_retention_can_have_deleted() {
    let jump = |seconds| after_retention(start("after").wait(seconds).consume(A, 8..9));
    assert!(jump(5).is_empty());
    assert_eq!(jump(0), [Anomaly::PositionReset, Anomaly::SkippedRecord]);
    let resume = |seconds| {
        let run = start("after").wait(seconds).hand_over();
        after_retention(run.consume(B, 8..9))
    };
    assert!(resume(5).is_empty());
    assert_eq!(resume(0), [Anomaly::SkippedRecord]);
}

#[test]
fn a_record_at_an_expired_offset_must_be_the_acknowledged_one() {
    for (id, violations) in [(4, &[][..]), (5, &[Anomaly::VanishedRead])] {
        let mut run = start("after").poll(A, 3..4);
        let records = [(KEY.to_owned(), vec![(3, id)])].into_iter().collect();
        run.0.ops.last_mut().unwrap().value = Value::Poll(Some(records));
        assert_eq!(after_retention(run), violations);
    }
}

#[test]
fn an_old_offset_may_expire_only_while_the_group_is_empty() {
    let expired = |seconds| {
        let mut run = start("after").commit(A, 3).observe("n1", 3).wait(seconds);
        run.0.header.topics.get_mut(KEY).unwrap().cleanup = Some(Cleanup {
            offsets_retention_ms: Some(10_000),
            ..Cleanup::default()
        });
        run.observe("n1", -1).observe("n1", -1).observe("n1", -1)
    };
    let run = expired(10).commit(A, 3).observe("n1", 3);
    run.expect(&[Anomaly::LostCommit], &[]);
    let anomalies = [Anomaly::LostCommit, Anomaly::Redelivery];
    let resume = |run: Run| {
        let run = run.observe("n1", -1).hand_over().consume(B, 0..9);
        run.commit(B, 9).observe("n1", 9)
    };
    resume(expired(10)).expect(&[], &anomalies);
    resume(expired(1)).expect(&anomalies, &[]);
    let later_loss = resume(expired(10)).observe("n1", 5);
    later_loss.expect(&[Anomaly::LostCommit], &anomalies);
    let describe = |ids: &[&str]| {
        let member = |id: &&str| GroupMember {
            id: (*id).to_owned(),
            ..GroupMember::default()
        };
        let state = GroupState {
            members: ids.iter().map(member).collect(),
            ..GroupState::default()
        };
        state.to_op()
    };
    let with_members = |ids: &[&str]| expired(10).push(describe(&[A])).push(describe(ids));
    resume(with_members(&[B])).expect(&[], &anomalies);
    resume(with_members(&[A, B])).expect(&anomalies, &[]);
}

#[test]
fn clean_handover_is_valid_and_measured() {
    let run = start("after")
        .commit(A, 3)
        .event(A, "revoked", None)
        .wait(2)
        .assign(B, 2);
    let verdict = run
        .consume(B, 3..9)
        .commit(B, 9)
        .observe("n1", 9)
        .expect(&[], &[]);
    assert_eq!(verdict.valid(), Validity::Valid, "{:?}", verdict.reason());
    assert_eq!(
        (verdict.totals.lost_acked, verdict.totals.duplicates),
        (Some(0), Some(0))
    );
    let pause = verdict
        .metrics
        .iter()
        .find(|metric| metric.label == "max rebalance pause");
    assert_eq!(pause.unwrap().value, Some(2200));
}

#[test]
fn record_is_skipped_only_once_the_group_commits_past_it() {
    let run = || start("after").hand_over().consume(B, 5..9);
    run().observe("n1", 3).expect(&[], &[]);
    let verdict = run()
        .observe("n1", 9)
        .expect(&[Anomaly::SkippedRecord], &[]);
    assert_eq!(verdict.totals.lost_acked, Some(2));
}

#[test]
fn committing_first_permits_skipping_only_records_that_were_received() {
    let finish = |run: Run| run.hand_over().consume(B, 5..9).observe("n1", 9);
    finish(start("before").poll(A, 3..5)).expect(&[], &[Anomaly::SkippedRecord]);
    finish(start("before")).expect(&[Anomaly::SkippedRecord], &[]);
}

#[test]
fn strict_does_not_blame_the_library_for_what_the_commit_mode_permits() {
    let committed_first = start("before").poll(A, 3..5).hand_over().consume(B, 5..9);
    let killed = start("auto").op(A, "poll").timed_out().op(A, "disconnect");
    for mut run in [committed_first, killed.assign(B, 2).consume(B, 6..9)] {
        run.0.header.guarantees.strict = true;
        let verdict = run.observe("n1", 9).expect(&[Anomaly::SkippedRecord], &[]);
        let skip = &verdict.findings[0];
        assert_eq!(skip.cause.component, Component::Configuration);
        assert_eq!(
            skip.recommendation,
            Some(Recommendation::CommitAfterProcessing)
        );
    }
}

#[test]
fn auto_commit_may_cover_one_poll_whose_response_was_lost() {
    let run = |commit, from| {
        let killed = start(commit).op(A, "poll").timed_out().op(A, "disconnect");
        killed.assign(B, 2).consume(B, from..9).observe("n1", 9)
    };
    run("auto", 6).expect(&[], &[Anomaly::SkippedRecord]);
    run("auto", 7).expect(&[Anomaly::SkippedRecord], &[]);
    run("after", 6).expect(&[Anomaly::SkippedRecord], &[]);
}

#[test]
fn redelivery_is_a_violation_only_after_an_acknowledged_commit() {
    let finish = |run: Run| run.hand_over().consume(B, 0..9);
    let ignored = finish(start("after").commit(A, 3)).expect(&[Anomaly::Redelivery], &[]);
    assert_eq!(ignored.findings[0].cause.kind, CauseKind::IgnoredCommit);
    let verdict =
        finish(start("after").commit(A, 3).timed_out()).expect(&[], &[Anomaly::Redelivery]);
    assert_eq!(verdict.totals.duplicates, Some(3));
}

#[test]
fn paused_member_may_report_an_assignment_that_it_has_already_lost() {
    let finish = |run: Run| run.hand_over().consume(B, 0..3);
    finish(start("after").fault("pause", B).commit(A, 3)).expect(&[], &[Anomaly::Redelivery]);
    finish(start("after").commit(A, 3).fault("pause", B)).expect(&[Anomaly::Redelivery], &[]);
    finish(start("after").fault("pause", A).commit(A, 3)).expect(&[Anomaly::Redelivery], &[]);
}

#[test]
fn auto_commit_must_precede_an_undisturbed_eager_revocation() {
    let finish = |run: Run| run.hand_over().consume(B, 1..9);
    finish(start("auto")).expect(&[Anomaly::Redelivery], &[]);
    finish(start("auto").fault("kill", "n1")).expect(&[], &[Anomaly::Redelivery]);
    finish(start("auto").event(A, "lost", None)).expect(&[], &[Anomaly::Redelivery]);
    let mut cooperative = start("auto");
    cooperative.0.header.group.as_mut().unwrap().rebalance = RebalanceProtocol::Cooperative;
    finish(cooperative).expect(&[], &[Anomaly::Redelivery]);
}

#[test]
fn evicted_member_cannot_commit_at_its_revocation() {
    let revoke_after_listing = |instance: Option<&str>| {
        let member = GroupMember {
            instance: instance.map(str::to_owned),
            ..Default::default()
        };
        let group = GroupState {
            members: vec![member],
            ..Default::default()
        };
        let run = start("auto").push(group.to_op());
        run.hand_over().consume(B, 1..9)
    };
    revoke_after_listing(Some(B)).expect(&[], &[Anomaly::Redelivery]);
    revoke_after_listing(Some(A)).expect(&[Anomaly::Redelivery], &[]);
    revoke_after_listing(None).expect(&[Anomaly::Redelivery], &[]);
}

#[test]
fn member_that_leaves_while_it_closes_was_not_evicted() {
    let empty = || GroupState::default().to_op();
    let finish = |run: Run| run.hand_over().consume(B, 1..9);
    finish(start("auto").op(A, "close").push(empty())).expect(&[Anomaly::Redelivery], &[]);
    finish(start("auto").push(empty()).op(A, "close")).expect(&[], &[Anomaly::Redelivery]);
    finish(start("auto").op(B, "close").push(empty())).expect(&[], &[Anomaly::Redelivery]);
}

#[test]
fn position_must_not_jump_within_an_assignment() {
    start("after")
        .consume(A, 2..4)
        .expect(&[Anomaly::PositionReset], &[]);
    start("after")
        .consume(A, 4..5)
        .expect(&[Anomaly::PositionReset], &[]);
    start("after")
        .event(A, "revoked", None)
        .assign(A, 2)
        .consume(A, 0..4)
        .expect(&[], &[Anomaly::Redelivery]);
}

#[test]
fn zombie_may_fetch_but_not_commit() {
    let run = || {
        start("after")
            .commit(A, 3)
            .assign(B, 2)
            .consume(B, 3..9)
            .commit(B, 9)
            .consume(A, 3..5)
            .commit(A, 5)
    };
    run().timed_out().expect(&[], &[]);
    run()
        .observe("n1", 5)
        .expect(&[Anomaly::CommitRegression], &[]);
}

#[test]
fn commit_is_lost_unless_an_earlier_one_may_have_arrived_late() {
    let finish = |run: Run| run.consume(A, 3..6).commit(A, 6).observe("n1", 3);
    finish(start("after").commit(A, 3)).expect(&[Anomaly::LostCommit], &[]);
    finish(start("after").commit(A, 3).timed_out()).expect(&[], &[Anomaly::CommitRegression]);
    let held = finish(start("after").fault("hold-request", B).commit(A, 3));
    held.observe("n1", 6)
        .expect(&[], &[Anomaly::CommitRegression]);
}

#[test]
fn deposed_coordinator_may_report_old_offsets() {
    let run = |fault| {
        start("after")
            .fault(fault, "n1")
            .commit(A, 3)
            .observe("n1", -1)
    };
    run("partition").wait(3).observe("n1", 3).expect(&[], &[]);
    run("shutdown").observe("n2", 3).expect(&[], &[]);
    run("kill").expect(&[Anomaly::LostCommit], &[]);
    // A node that accepts the next commit right away was not deposed.
    run("partition")
        .observe("n1", 3)
        .expect(&[Anomaly::LostCommit], &[]);
}

#[test]
fn reordered_commits_need_the_confirmation_of_the_coordinator() {
    let run = || {
        let mut run = start("async").commit(A, 3);
        let ack = run.0.ops.pop().unwrap();
        run.consume(A, 3..6).commit(A, 6).observe("n1", 6).push(ack)
    };
    run().observe("n1", 6).expect(&[], &[]);
    run()
        .observe("n1", 3)
        .expect(&[Anomaly::CommitRegression], &[]);
}

#[test]
fn automatic_commit_may_go_back_only_to_a_position_that_was_reached_again() {
    start("auto")
        .observe("n1", 3)
        .observe("n1", 2)
        .expect(&[Anomaly::CommitRegression], &[]);
    let raced = start("auto")
        .op(A, "disconnect")
        .assign(B, 2)
        .observe("n1", 3);
    raced
        .consume(B, 0..2)
        .observe("n1", 2)
        .expect(&[], &[Anomaly::Redelivery]);
}

#[test]
fn owners_may_overlap_only_across_generations() {
    start("after")
        .assign(B, 1)
        .expect(&[Anomaly::TwoOwners], &[]);
    start("after").assign(B, 2).expect(&[], &[]);
    start("after")
        .op(A, "disconnect")
        .op(A, "connect")
        .assign(A, 1)
        .expect(&[], &[]);
}

#[test]
fn a_cooperative_handover_takes_two_generations() {
    let revoke_late = |protocol, generation| {
        let mut run = start("after");
        run.0.header.group.as_mut().unwrap().rebalance = protocol;
        run.assign(B, 3).event(A, "revoked", Some(generation))
    };
    revoke_late(RebalanceProtocol::Cooperative, 3).expect(&[Anomaly::TwoOwners], &[]);
    revoke_late(RebalanceProtocol::Cooperative, 2).expect(&[], &[]);
    revoke_late(RebalanceProtocol::Consumer, 3).expect(&[], &[]);
}

#[test]
fn auto_commit_may_cover_a_poll_only_once_its_member_polls_again_or_closes() {
    let run = |offset| start("auto").poll(A, 3..6).observe("n1", offset);
    let finish = |run: Run| run.op(A, "process").consume(A, 6..9);
    finish(run(6)).expect(&[Anomaly::PrematureCommit], &[]);
    finish(run(3)).observe("n1", 6).expect(&[], &[]);
    let closed = run(6).op(A, "process").op(A, "poll").timed_out();
    closed.expect(&[], &[]);
    let zombie = start("auto").poll(A, 3..6).assign(B, 2).consume(B, 3..6);
    finish(zombie.poll(B, 0..0).observe("n1", 6)).expect(&[], &[Anomaly::Redelivery]);
}

#[test]
fn auto_commit_must_not_cover_records_beyond_the_poll_either() {
    let finish = |run: Run| run.op(A, "process").consume(A, 5..9);
    let run = || start("auto").poll(A, 3..5);
    finish(run().observe("n1", 6)).expect(&[Anomaly::PrematureCommit], &[]);
    // The next owner may have closed during a poll that the history does not show yet.
    finish(run().assign(B, 2).observe("n1", 6)).expect(&[], &[]);
    let closed = start("auto").op(A, "poll").timed_out().op(A, "disconnect");
    let resumed = closed.assign(B, 2).consume(B, 3..4).poll(B, 4..5);
    let late = resumed.observe("n1", 6).op(B, "process");
    late.consume(B, 5..9).expect(&[], &[]);
}

#[test]
fn a_partition_must_deliver_while_only_another_has_no_leader() {
    let during = |partition, play: fn(Run) -> Run| {
        let mut run = start("after");
        run.0.reject(None, "LEADER_NOT_AVAILABLE", partition);
        let heal = run.0.ops.pop().unwrap();
        play(run.feed(6)).poll(A, 0..0).push(heal)
    };
    during(1, |run| run).expect(&[Anomaly::StuckPartition], &[]);
    during(0, |run| run).expect(&[], &[]);
    during(1, |run| run.consume(A, 3..4)).expect(&[], &[]);
    during(1, |run| run.fault("kill", "n1")).expect(&[], &[]);
    during(1, |run| run.op(B, "connect")).expect(&[], &[]);
}

#[test]
fn a_partition_that_lost_its_own_leader_without_a_fault_is_not_blocked() {
    let mut run = start("after");
    run.0.reject(None, "LEADER_NOT_AVAILABLE", 1);
    let heal = run.0.ops.pop().unwrap();
    let run = run.feed(1).wait(6).feed(1);
    run.poll(A, 0..0).push(heal).expect(&[], &[]);
}

#[test]
fn a_stall_beside_a_leaderless_partition_cites_the_end_of_its_assignment() {
    let mut run = start("after");
    run.0.reject(None, "LEADER_NOT_AVAILABLE", 1);
    let heal = run.0.ops.pop().unwrap();
    let run = run.event(A, "revoked", None).feed(6);
    let run = run.poll(A, 0..0).push(heal);
    let verdict = run.expect(&[Anomaly::StuckPartition], &[]);
    assert_eq!(verdict.findings[0].ops.len(), 2);
}

#[test]
fn stable_group_must_not_list_a_partition_twice() {
    let describe = |state: &str| {
        let members = [A, B].map(|id| GroupMember {
            id: id.to_owned(),
            partitions: vec![KEY.to_owned()],
            ..Default::default()
        });
        GroupState {
            state: state.to_owned(),
            members: members.into(),
            ..Default::default()
        }
        .to_op()
    };
    start("after")
        .push(describe("Stable"))
        .expect(&[Anomaly::TwoOwners], &[]);
    start("after")
        .push(describe("Reconciling"))
        .expect(&[], &[]);
}

#[test]
fn partition_is_unowned_only_if_a_member_polls_long_after_the_last_fault() {
    let run = || start("after").op(A, "disconnect").wait(6);
    run()
        .poll(B, 0..0)
        .expect(&[Anomaly::UnownedPartition], &[]);
    run().fault("kill", "n1").poll(B, 0..0).expect(&[], &[]);
    run().expect(&[], &[]);
}

#[test]
fn truncation_is_reported_instead_of_its_consequences() {
    start("after")
        .consume(A, 3..11)
        .consume(A, 0..9)
        .expect(&[Anomaly::VanishedRead], &[]);
}

#[test]
fn an_empty_log_was_truncated_unless_it_has_expired_or_was_not_read() {
    for (case, end, error, has_vanished) in [
        ("truncated", 0, None, true),
        ("expired", 9, None, false),
        ("not read", 0, Some("it has no leader"), false),
    ] {
        let read = PartitionRead {
            key: KEY.to_owned(),
            log_start: end,
            hw: end,
            lso: end,
            error: error.map(str::to_owned),
            ..PartitionRead::default()
        };
        let verdict = start("after").0.drain(true).push(read.to_op()).check();
        let is_reported = verdict.violations.contains(&Anomaly::VanishedRead);
        assert_eq!(is_reported, has_vanished, "{case}");
    }
}

#[test]
fn partition_is_stuck_only_if_its_owner_polls_in_vain() {
    start("after")
        .wait(6)
        .poll(A, 0..0)
        .expect(&[Anomaly::StuckPartition], &[]);
    start("after").wait(6).consume(A, 3..4).expect(&[], &[]);
    start("after").wait(6).poll(B, 0..0).expect(&[], &[]);
    start("after")
        .consume(A, 3..9)
        .wait(6)
        .poll(A, 0..0)
        .expect(&[], &[]);
}

#[test]
fn members_get_time_after_the_recovery_unless_their_broker_was_steady() {
    for (was_steady, expected) in [(true, &[Anomaly::StuckPartition][..]), (false, &[])] {
        let recovery = Settled {
            was_steady,
            ..Settled::new(true)
        };
        let run = start("after").wait(6).push(recovery.to_op());
        run.poll(A, 0..0).expect(expected, &[]);
    }
}

#[test]
fn a_wait_for_a_member_that_hangs_before_its_first_poll_is_not_valid() {
    let restart = InstanceStart {
        instance: B.to_owned(),
        incarnation: 2,
    };
    let end = ScenarioIncomplete {
        reason: "step 2 timed out".to_owned(),
        stall: Some(Stall::Consumers),
    };
    let run = start("after").commit(A, 3).push(restart.to_op());
    let run = run.op(B, "connect").wait(6).push(end.to_op());
    // The run stays unknown although the group catches up afterwards.
    let run = run.consume(A, 3..9).commit(A, 9).observe("n1", 9);
    let verdict = run.expect(&[], &[]);
    assert_eq!(verdict.valid(), Validity::Unknown);
    let reason = verdict.reason().unwrap();
    assert!(reason.contains(&end.reason), "{reason}");
}

#[test]
fn a_fenced_owner_may_wait_until_a_newer_epoch_is_observed() {
    const FENCED: &str = "FENCED_LEADER_EPOCH";
    for (error, partition, epoch, expected) in [
        (FENCED, 0, 3, Validity::Unknown),
        (FENCED, 0, 4, Validity::Invalid),
        (FENCED, 1, 3, Validity::Invalid),
        ("UNKNOWN_LEADER_EPOCH", 0, 3, Validity::Invalid),
    ] {
        let mut run = start("after");
        run.0
            .epoch(3)
            .reject(Some(A), error, partition)
            .epoch(epoch);
        let mut run = run.wait(6).poll(A, 0..0).0;
        let verdict = run.drain(false).read(KEY, &IDS).check();
        assert_eq!(verdict.valid(), expected, "{error} {partition} {epoch}");
        let is_undecided = expected == Validity::Unknown;
        let reason = verdict.reason().unwrap_or_default();
        assert_eq!(reason.contains(FENCED), is_undecided, "{reason}");
        let is_counted = verdict.counts.fenced_count.is_some();
        assert_eq!(is_counted, is_undecided);
    }
}

#[test]
fn only_a_member_that_may_have_been_fenced_may_wait() {
    for (client, expected) in [
        (Some(A), Validity::Unknown),
        (None, Validity::Unknown),
        (Some(B), Validity::Invalid),
    ] {
        let mut run = start("after");
        run.0.epoch(3).reject(client, "FENCED_LEADER_EPOCH", 0);
        let mut run = run.wait(6).poll(A, 0..0).0;
        let verdict = run.drain(false).read(KEY, &IDS).check();
        assert_eq!(verdict.valid(), expected, "{client:?}");
    }
}

#[test]
fn committing_first_forbids_a_zombie_to_process_records_again() {
    let run = || {
        start("before")
            .poll(A, 3..9)
            .assign(B, 2)
            .poll(B, 3..6)
            .commit(B, 6)
            .op(B, "process")
            .commit(A, 9)
    };
    run().timed_out().expect(&[], &[Anomaly::Redelivery]);
    run()
        .op(A, "process")
        .expect(&[Anomaly::Redelivery], &[Anomaly::Redelivery]);
}

#[test]
fn unsafe_settings_permit_a_lost_commit_only_after_a_broker_fault() {
    let run = |target| {
        let mut run = start("after").commit(A, 3).fault("kill", target);
        run.0.header.guarantees.permitted.push(PermittedAnomaly {
            anomaly: Anomaly::VanishedRead.to_owned(),
            scope: Scope::Any,
            reason: "unclean election".to_owned(),
        });
        run.observe("n1", 0)
    };
    run("n1").expect(&[], &[Anomaly::LostCommit]);
    run(B).expect(&[Anomaly::LostCommit], &[]);
}

#[test]
fn a_failed_drain_names_a_member_that_is_blocked_in_its_library() {
    for (seconds, is_named) in [(1, false), (40, true)] {
        let mut run = start("after").commit(A, 3);
        run.0.ops.pop();
        let verdict = run.wait(seconds).0.drain(false).read(KEY, &IDS).check();
        assert_eq!(verdict.counts.blocked_count.is_some(), is_named);
        let reason = verdict.reason().unwrap();
        assert_eq!(
            reason.contains("app-1 had been waiting"),
            is_named,
            "{reason}"
        );
    }
}
