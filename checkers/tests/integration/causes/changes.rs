//! What an operator can do to a cluster during a run, and the states that polling misses.

use plimsoll_checkers::{CauseKind, Component, Recommendation, Validity};
use serde_json::{Value, json};

use super::{ALL, Run, killed};
use CauseKind::{
    DiskLoss, LeaderChange, LogStartMoved, PowerLoss, TopicDeleted, TopicVanished, UncleanElection,
};
use Validity::{Invalid, Unknown, Valid};

impl Run {
    fn watched(self) -> Self {
        let extra = json!({"external": {}});
        Self { extra, ..self }
    }

    /// Records the states of the topic in turn. A null one means that no broker has it.
    fn topic(mut self, states: &[(u64, Value)]) -> Self {
        let mut before = &Value::Null;
        for (at, after) in states {
            let change =
                json!({"topic": "log", "before": before, "after": after, "within_ms": 1000});
            (self, before) = (self.nemesis(*at, "topic-change", change), after);
        }
        self
    }

    /// Records the values of one setting in turn.
    fn setting<T: Copy + Into<Value>>(self, name: &str, values: &[(u64, T)]) -> Self {
        let state = |&(at, value): &(u64, T)| {
            let value: Value = value.into();
            (at, json!({"id": "a", "config": {name: value}}))
        };
        self.topic(&Vec::from_iter(values.iter().map(state)))
    }

    fn recreated(self, at: u64) -> Self {
        self.topic(&[(1, id("a")), (at, Value::Null), (at + 2, id("b"))])
    }

    fn stops_responding(self, at: u64, node: &str) -> Self {
        self.nemesis(at, "observe", json!({"node": node, "up": false}))
    }
}

fn id(id: &str) -> Value {
    json!({"id": id})
}

#[test]
fn an_election_is_judged_by_the_setting_of_its_time() {
    let run = |values: &[(u64, bool)]| {
        Run::new(json!({"unclean_elections": values[0].1}), &[1])
            .watched()
            .setting("unclean_elections", values)
            .stops_responding(28, "n1")
            .leads(30, 2, 1, &[2])
    };
    let verdict = run(&[(1, false), (20, true), (40, false)]).assert(2, Valid, UncleanElection);
    assert_eq!(
        verdict.findings[0].cause.component,
        Component::Configuration
    );
    let evidence = &verdict.measures.causes[0].evidence;
    assert!(
        evidence.ends_with("changed to unclean.leader.election.enable=true at 20.0 s."),
        "{evidence}"
    );
    // The change was seen after the election, but can have preceded it.
    run(&[(1, false), (31, true)]).assert(2, Valid, UncleanElection);
    run(&[(1, false), (40, true)]).assert(2, Invalid, UncleanElection);
    run(&[(1, true), (20, false)]).assert(2, Invalid, UncleanElection);
    run(&[(1, false)]).assert(2, Invalid, UncleanElection);
}

#[test]
fn a_lower_minimum_isr_weakens_elr_from_then_on() {
    let run = |lowered_at| {
        Run::new(json!({"elr": true, "min_insync": 2}), &[1, 2])
            .setting("min_insync", &[(1, 2), (lowered_at, 1)])
            .fault(11, "partition", &["n2"])
            .has_record(12, 1, &[1])
            .fault(13, "power", &["n1"])
            .leads(16, 1, 1, &[1])
    };
    run(12).assert(1, Valid, PowerLoss);
    run(30).assert(1, Invalid, PowerLoss);
}

#[test]
fn a_record_is_synced_if_the_setting_said_so_when_it_was_acknowledged() {
    let run = |relaxed_at| {
        Run::new(json!({"flush": "batch"}), &[1])
            .setting("flush_messages", &[(1, 1), (relaxed_at, 1000)])
            .fault(30, "power", &["n1"])
            .leads(33, 1, 1, &[1])
    };
    run(5).assert(1, Valid, PowerLoss);
    run(20).assert(1, Invalid, CauseKind::Unknown);
}

#[test]
fn the_records_of_a_recreated_topic_were_deleted_with_it() {
    let run = || Run::new(json!({}), ALL).recreated(20).leads(23, 2, 0, ALL);
    let verdict = run().watched().assert(2, Unknown, TopicDeleted);
    let reason = verdict.reason().unwrap();
    assert!(
        reason.contains("log was deleted by 20.0 s, and created again by 22.0 s"),
        "{reason}"
    );
    run().assert(2, Unknown, TopicDeleted);
    // Nobody else administers a cluster that the harness started.
    run()
        .fault(19, "kill", &["n1"])
        .assert(2, Invalid, TopicVanished);
}

#[test]
fn a_deletion_permits_neither_an_earlier_nor_a_later_loss() {
    killed(json!({}), ALL)
        .watched()
        .leads(15, 2, 1, &[2, 3])
        .recreated(40)
        .assert(2, Invalid, LeaderChange);
    let verdict = Run::new(json!({}), ALL)
        .watched()
        .recreated(20)
        .leads(23, 2, 0, ALL)
        .send(30, "send", -1, (0, 2), 2)
        .leads(40, 3, 1, &[1, 3])
        .assert(3, Invalid, TopicDeleted);
    assert_eq!(verdict.measures.causes[1].kind, LeaderChange);
}

#[test]
fn a_topic_that_returns_with_its_id_was_not_deleted() {
    Run::new(json!({}), ALL)
        .watched()
        .topic(&[(1, id("a")), (12, Value::Null), (14, id("a"))])
        .leads(15, 2, 1, &[2, 3])
        .assert(2, Invalid, LeaderChange);
}

#[test]
fn without_ids_a_topic_that_returns_is_a_new_one() {
    Run::new(json!({}), ALL)
        .watched()
        .topic(&[(1, json!({})), (12, Value::Null), (14, json!({}))])
        .leads(15, 2, 0, ALL)
        .assert(2, Unknown, TopicDeleted);
}

#[test]
fn a_loss_just_after_a_clients_deletion_is_undecided_only_without_another_cause() {
    let run = || {
        Run::new(json!({}), ALL)
            .nemesis(20, "topic-deleted", json!({"topic": "log"}))
            .send(20, "send", -1, (0, 2), 1)
    };
    run().assert(1, Unknown, TopicDeleted);
    run()
        .leads(30, 2, 1, &[2, 3])
        .assert(2, Invalid, LeaderChange);
}

#[test]
fn only_the_records_before_a_clients_deletion_go_unchecked() {
    let verdict = Run::new(json!({}), ALL)
        .nemesis(19, "topic-deleted", json!({"topic": "log"}))
        .recreated(20)
        .leads(21, 2, 0, ALL)
        .send(21, "send", -1, (0, 2), 2)
        .leads(40, 3, 1, &[1, 3])
        .assert(3, Invalid, LeaderChange);
    let lost = verdict.measures.lost.iter().map(|record| record.value);
    assert_eq!((verdict.measures.acked, Vec::from_iter(lost)), (1, vec![2]));
}

#[test]
fn a_replica_that_returns_with_a_shorter_log_is_the_cause() {
    const RETURN: &str = "n1 stopped responding at 20.0 s, and returned at 30.0 s with a log of log-0 that ended at offset 0 instead of 1.";
    let only_replica = || Run::new(json!({"replication_factor": 1}), &[1]).has_record(11, 1, &[1]);
    let run = || {
        only_replica()
            .stops_responding(20, "n1")
            .leads(30, 1, 1, &[1])
    };
    // In a cluster that the harness started, nobody has touched the disk.
    for verdict in [
        run().watched().assert(1, Invalid, DiskLoss),
        run().assert(1, Invalid, CauseKind::Unknown),
    ] {
        let evidence = &verdict.measures.causes[0].evidence;
        assert!(evidence.contains(RETURN), "{evidence}");
    }
    let without_outage = only_replica().watched().leads(30, 1, 1, &[1]);
    without_outage.assert(1, Invalid, CauseKind::Unknown);
}

#[test]
fn a_disk_loss_under_a_watch_is_forbidden_and_is_not_put_down_to_the_broker() {
    let only_replica = (Component::Configuration, Some(Recommendation::AddReplicas));
    for (replicas, expected) in [(1, only_replica), (3, (Component::Unknown, None))] {
        let verdict = Run::new(json!({"replication_factor": replicas}), &[1])
            .watched()
            .has_record(11, 1, &[1])
            .stops_responding(20, "n1")
            .leads(30, 1, 1, &[1])
            .assert(1, Invalid, DiskLoss);
        let finding = &verdict.findings[0];
        assert_eq!((finding.cause.component, finding.recommendation), expected);
    }
}

#[test]
fn a_disk_loss_under_a_watch_is_undecided_for_a_record_that_was_not_committed() {
    Run::new(json!({"acks": 1}), ALL)
        .watched()
        .has_record(11, 0, ALL)
        .stops_responding(20, "n1")
        .leads(30, 1, 1, ALL)
        .assert(1, Unknown, DiskLoss);
}

#[test]
fn any_retention_limit_counts_that_was_in_force_while_the_record_was_stored() {
    let outcome = |values: &[(u64, i64)]| {
        let run = Run::new(json!({}), ALL).watched();
        let verdict = run.setting("retention_ms", values).finish(1, 1);
        let cause = verdict.measures.causes.first().map(|cause| cause.kind);
        (verdict.measures.removed.by_retention, cause)
    };
    assert_eq!(outcome(&[(1, -1), (20, 1000)]), (1, None));
    assert_eq!(outcome(&[(1, -1), (20, 1000), (30, -1)]), (1, None));
    assert_eq!(
        outcome(&[(1, -1), (3, 1000), (5, -1)]),
        (0, Some(LogStartMoved))
    );
    assert_eq!(outcome(&[(1, -1), (20, 600_000)]), (0, Some(LogStartMoved)));
}

#[test]
fn an_isr_that_changed_in_a_skipped_epoch_shows_an_unclean_election() {
    let run = |is_unclean| {
        let leaderless = json!({"key": "log-0", "role": "follower", "leader": -1, "leader_epoch": 2, "isr": [2]});
        killed(json!({"unclean_elections": is_unclean}), &[1])
            .nemesis(
                15,
                "observe",
                json!({"node": "n1", "took_ms": 1, "partitions": [leaderless]}),
            )
            .leads(20, 2, 3, &[2])
    };
    run(true).assert(2, Valid, UncleanElection);
    run(false).assert(2, Invalid, UncleanElection);
}

#[test]
fn a_skipped_epoch_is_undecided_only_if_its_leader_could_have_lost_records() {
    let run = |settings| killed(settings, ALL).leads(30, 2, 2, &[2, 3]);
    run(json!({"unclean_elections": true})).assert(2, Unknown, CauseKind::Unknown);
    run(json!({}))
        .fault(20, "wipe", &["n3"])
        .assert(2, Unknown, CauseKind::Unknown);
    run(json!({})).assert(2, Invalid, LeaderChange);
}

#[test]
fn a_leader_that_acknowledged_and_crashed_between_two_polls_is_undecided() {
    let run = || {
        let mut run = Run::new(json!({"acks": 1}), ALL);
        // The monitor last saw n2 lead, and sees n1 only after its acknowledgment at 10 s.
        run.ops.remove(0);
        run.leads(1, 2, 0, ALL).leads(13, 1, 3, &[1])
    };
    run()
        .fault(10, "power", &["n1"])
        .assert(1, Unknown, CauseKind::Unknown);
    run()
        .fault(10, "power", &["n3"])
        .assert(1, Invalid, CauseKind::Unknown);
}

#[test]
fn a_wiped_log_that_outgrew_its_last_polled_end_is_a_disk_loss_only_for_the_last_replica() {
    let run = |isr: &[u8]| {
        let regrown = json!({"leader_epoch": 1, "leo": 1, "isr": isr});
        Run::new(json!({}), isr)
            .watched()
            .stops_responding(20, "n1")
            .observe(30, 1, regrown)
    };
    run(&[1]).assert(1, Invalid, DiskLoss);
    run(ALL).assert(1, Invalid, CauseKind::Unknown);
}
