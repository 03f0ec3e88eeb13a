//! Which of several elections and faults a loss is attributed to.

use plimsoll_checkers::guarantees::Settings;
use plimsoll_checkers::{Anomaly, CauseKind, Permitted, Timeline, Validity};
use serde_json::json;

use super::{ALL, EVERY_NODE, Run, killed};
use CauseKind::{DiskLoss, LeaderChange, PowerLoss, UncleanElection};
use Validity::{Invalid, Unknown, Valid};

const SECOND_NS: u64 = 1_000_000_000;

impl Run {
    /// `node` reports that it leads with one record, which need not be that of n1.
    fn leads_with_a_record(self, at: u64, node: u8, epoch: u8, isr: &[u8]) -> Self {
        let state = json!({"leader_epoch": epoch, "leo": 1, "isr": isr});
        self.observe(at, node, state)
    }
}

#[test]
fn a_leader_that_came_and_went_unobserved_leaves_a_loss_undecided() {
    for (epoch, valid) in [(1, Invalid), (2, Unknown)] {
        Run::new(json!({"acks": 1}), ALL)
            .has_record(11, 0, ALL)
            .leads(15, 1, epoch, ALL)
            .assert(1, valid, CauseKind::Unknown);
    }
}

#[test]
fn a_loss_is_permitted_if_any_election_that_can_have_caused_it_is() {
    for (unclean_elections, valid, kind) in
        [(true, Valid, UncleanElection), (false, Invalid, PowerLoss)]
    {
        killed(json!({"unclean_elections": unclean_elections}), &[1])
            .leads_with_a_record(15, 2, 1, &[2, 3])
            .fault(20, "power", &["n2"])
            .leads(23, 2, 2, &[2])
            .assert(2, valid, kind);
    }
}

#[test]
fn acks_1_permits_a_power_loss_of_the_leader_only_before_the_record_is_replicated() {
    for (high_watermark, valid) in [(0, Valid), (1, Invalid)] {
        Run::new(json!({"acks": 1}), ALL)
            .has_record(11, high_watermark, ALL)
            .fault(12, "power", &["n1"])
            .leads(15, 1, 1, &[1])
            .assert(1, valid, PowerLoss);
    }
}

#[test]
fn a_record_does_not_return_with_a_former_leader_that_rejoins_as_a_follower() {
    killed(json!({}), ALL)
        .leads(15, 2, 1, &[2, 3])
        .leads_with_a_record(20, 3, 2, ALL)
        .fault(30, "power", EVERY_NODE)
        .leads(33, 3, 3, &[3])
        .assert(3, Invalid, LeaderChange);
}

#[test]
fn a_power_loss_permits_no_loss_of_a_record_that_was_already_replaced() {
    let run = killed(json!({}), ALL)
        .leads_with_a_record(15, 2, 1, &[2, 3])
        .send(16, "barrier", -1, (0, -1), 2)
        .fault(30, "power", EVERY_NODE)
        .leads_with_a_record(33, 2, 2, &[2]);
    let verdict = run.read_barrier(0).check(true);
    assert_eq!(verdict.valid(), Invalid, "{:?}", verdict.measures.causes);
    assert_eq!(verdict.measures.causes[0].kind, LeaderChange);
}

#[test]
fn a_record_whose_offset_returns_to_an_older_one_is_lost_at_that_election() {
    let poll = |kind, value| json!({"process": 2, "type": kind, "f": "poll", "value": [value]});
    for (unclean_elections, valid) in [(true, Valid), (false, Invalid)] {
        let settings = json!({"acks": 1, "unclean_elections": unclean_elections});
        let reads = json!({"log-0": {"from": 0, "log_start": 0, "final": true}});
        let mut final_read = poll("ok", json!(["poll", {"log-0": [[0, 1], [1, -1]]}]));
        final_read["reads"] = reads;
        let verdict = killed(settings, ALL)
            .leads(15, 2, 1, &[2, 3])
            .send(16, "send", -1, (0, 2), 2)
            .fault(20, "kill", &["n2", "n3"])
            .leads_with_a_record(25, 1, 2, &[1])
            .send(90, "barrier", -1, (1, -1), 1)
            .op(91, poll("invoke", json!(["poll"])))
            .op(91, final_read)
            .check(true);
        let found = (verdict.valid(), verdict.measures.causes[0].kind);
        assert_eq!(found, (valid, UncleanElection));
    }
}

#[test]
fn a_corruption_that_left_the_log_as_long_as_the_leaders_did_not_remove_a_later_record() {
    let follower = json!({"key": "log-0", "role": "follower", "leader": 1, "leader_epoch": 0, "isr": [1, 2], "leo": 0});
    let report = json!({"node": "n2", "took_ms": 1, "partitions": [follower]});
    for (corrupted_at, valid) in [(8, Invalid), (11, Valid)] {
        let verdict = Run::new(json!({}), &[1, 2])
            .leads(9, 1, 0, &[1, 2])
            .fault(corrupted_at, "bit-flip", &["n2"])
            .fault(11, "wipe", &["n1"])
            .nemesis(12, "observe", report.clone())
            .leads(17, 2, 1, &[2])
            .finish(2, 0);
        assert_eq!(verdict.valid(), valid, "{:?}", verdict.measures.causes);
    }
}

#[test]
fn a_loss_had_one_replica_only_if_the_leader_was_alone_in_the_isr() {
    for (isr, wiped, had_one_replica) in [(&[1][..], &["n1"][..], true), (ALL, EVERY_NODE, false)] {
        let verdict = Run::new(json!({}), ALL)
            .has_record(11, 1, ALL)
            .has_record(12, 1, isr)
            .fault(20, "wipe", wiped)
            .leads(23, 1, 1, &[1])
            .assert(1, Valid, DiskLoss);
        assert_eq!(verdict.measures.causes[0].had_one_replica, had_one_replica);
    }
}

#[test]
fn a_broker_without_any_partition_could_have_held_a_second_copy() {
    for (wiped, had_one_replica) in [(&["n1"][..], true), (&["n1", "n2"], false)] {
        let verdict = Run::new(json!({"replication_factor": 1}), &[1])
            .nemesis(2, "observe", json!({"node": "n2", "up": true}))
            .has_record(11, 1, &[1])
            .fault(20, "wipe", wiped)
            .leads(23, 1, 1, &[1])
            .assert(1, Valid, DiskLoss);
        assert_eq!(verdict.measures.causes[0].had_one_replica, had_one_replica);
    }
}

#[test]
fn a_dedicated_controller_could_not_have_held_a_second_copy() {
    let verdict = Run::new(json!({"replication_factor": 1}), &[1])
        .nemesis(2, "observe", json!({"node": "c1", "id": 2, "up": true}))
        .has_record(11, 1, &[1])
        .fault(20, "wipe", &["n1"])
        .leads(23, 1, 1, &[1])
        .assert(1, Valid, DiskLoss);
    assert!(!verdict.measures.causes[0].had_one_replica);
}

#[test]
fn a_power_loss_of_the_last_in_sync_replica_does_not_permit_an_unclean_election() {
    let run = || Run::new(json!({}), &[1]).fault(12, "power", &["n1"]);
    run()
        .leads(15, 2, 1, &[2])
        .assert(2, Invalid, UncleanElection);
    // In the missed epoch, n1 may have returned without the record and let n2 catch up.
    run().leads(15, 2, 2, &[2]).assert(2, Valid, PowerLoss);
}

#[test]
fn without_a_final_read_one_of_two_records_with_the_same_offset_may_have_survived() {
    for (high_watermark, is_violation) in [(0, false), (1, true)] {
        let verdict = killed(json!({"acks": 1}), ALL)
            .has_record(11, high_watermark, ALL)
            .leads(15, 2, 1, &[2, 3])
            .send(16, "send", 1, (0, 2), 2)
            .check(false);
        assert_eq!(verdict.anomaly_counts[&Anomaly::InconsistentOffsets], 1);
        let found = verdict.violations.contains(&Anomaly::InconsistentOffsets);
        assert_eq!(found, is_violation, "{:?}", verdict.findings);
    }
}

#[test]
fn an_election_explains_nothing_that_was_lost_long_before_or_after_it() {
    let deposed = json!({"key": "log-0", "role": "follower", "leader": 2, "leader_epoch": 1, "isr": [2], "leo": 0});
    let report = json!({"node": "n1", "took_ms": 1, "partitions": [deposed]});
    let run = Run::new(json!({"unclean_elections": true}), &[1])
        .has_record(40, 1, &[1])
        .leads(45, 2, 1, &[2])
        .nemesis(46, "observe", report);
    let settings: Settings = serde_json::from_value(run.settings.clone()).unwrap();
    let (history, _) = run.history(false);
    let timeline = Timeline::new(&history);
    for (from, to, has_election) in [(2, 5, false), (42, 46, true), (80, 85, false)] {
        let (from_ns, to_ns) = (from * SECOND_NS, to * SECOND_NS);
        assert_eq!(
            timeline.has_failover(from_ns, to_ns),
            has_election,
            "{from} s"
        );
        let cause = timeline.explain_any(&settings, from_ns, to_ns, true);
        assert_eq!(cause.permitted == Permitted::Yes, has_election, "{cause:?}");
    }
}

#[test]
fn a_record_is_lost_without_a_final_read_only_if_its_whole_topic_is_gone() {
    for (is_whole_topic, valid, lost) in [(true, Invalid, true), (false, Unknown, false)] {
        let gone = json!({"topic": "log", "keys": ["log-0"], "is_whole_topic": is_whole_topic});
        let verdict = killed(json!({}), ALL)
            .nemesis(20, "topic-gone", gone)
            .check(false);
        assert_eq!(verdict.valid(), valid, "{:?}", verdict.reason());
        assert_eq!(verdict.violations.contains(&Anomaly::LostWrite), lost);
    }
}

#[test]
fn a_write_to_the_restarted_leader_shows_its_election_before_the_monitor_does() {
    let reads = json!({"log-0": {"from": 0, "log_start": 0, "final": true}});
    let poll = |kind, value| json!({"process": 1, "type": kind, "f": "poll", "value": [value], "reads": reads});
    let verdict = Run::new(json!({"replication_factor": 1}), &[1])
        .has_record(11, 1, &[1])
        .fault(12, "wipe", &["n1"])
        .nemesis(13, "observe", json!({"node": "n1", "up": false}))
        .send(20, "send", -1, (0, 2), 1)
        .leads_with_a_record(30, 1, 1, &[1])
        .send(90, "barrier", -1, (1, -1), 1)
        .op(91, poll("invoke", json!(["poll"])))
        .op(
            91,
            poll("ok", json!(["poll", {"log-0": [[0, 2], [1, -1]]}])),
        )
        .check(true);
    let causes = &verdict.measures.causes;
    assert_eq!(
        (verdict.valid(), causes[0].kind),
        (Valid, DiskLoss),
        "{causes:?}"
    );
}
