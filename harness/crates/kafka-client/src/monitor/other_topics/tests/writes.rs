//! Topics that stop getting records, and topics that only pause.

use plimsoll_checkers::Recommendation;
use plimsoll_checkers::history::events::{Acl, ResourceKind};

use super::cluster::{Log, Watch};
use super::{assert_no_alarm, assert_only_outage, assert_stopped, orders, steady, write};

fn denial(topic: &str, operation: &str) -> Acl {
    Acl {
        resource: ResourceKind::Topic,
        name: topic.to_owned(),
        is_prefix: false,
        principal: "User:shop".to_owned(),
        host: "*".to_owned(),
        operation: operation.to_owned(),
        allows: false,
    }
}

#[test]
fn writes_that_stop_are_announced_and_prevent_a_pass_until_they_resume() {
    let stopped = || {
        let mut watch = steady();
        watch.rounds(9);
        watch.assert_printed("orders had got no records since 24.5 s");
        watch
    };
    let (headline, _, fix) = assert_stopped(stopped());
    assert_eq!(headline, "Writes have stopped in orders.");
    assert_eq!(fix, Recommendation::CheckProducers);
    let mut watch = stopped();
    write(&mut watch, 1, true);
    watch.assert_printed("orders was getting records again");
    assert_no_alarm(watch);
}

#[test]
fn writes_that_stop_shortly_before_the_end_prevent_a_pass_if_they_never_paused() {
    let mut watch = steady();
    write(&mut watch, 20, true);
    watch.rounds(3);
    assert_stopped(watch);
}

#[test]
fn an_acl_is_the_likely_cause_only_if_it_can_deny_the_writes_and_came_just_before() {
    let stop = |acl: Acl, rounds_before: usize| {
        let mut watch = steady();
        watch.cluster.acls.insert(acl);
        write(&mut watch, rounds_before, true);
        watch.rounds(10);
        assert_stopped(watch)
    };
    let (_, cause, fix) = stop(denial("orders", "Write"), 0);
    let expected = "an ACL was added that denies User:shop Write on the topic orders";
    assert!(cause.contains(expected), "{cause}");
    assert_eq!(fix, Recommendation::RestoreAcls);
    for (acl, rounds_before) in [
        (denial("clicks", "Write"), 0),
        (denial("orders", "Read"), 0),
        (denial("orders", "Write"), 30),
    ] {
        assert_eq!(stop(acl, rounds_before).2, Recommendation::CheckProducers);
    }

    let mut watch = steady();
    watch.rounds(5);
    watch.cluster.acls.insert(denial("orders", "Write"));
    watch.rounds(5);
    assert_eq!(assert_stopped(watch).2, Recommendation::CheckProducers);
}

#[test]
fn a_change_of_settings_is_the_likely_cause_and_makes_a_short_history_enough() {
    let stop_early = |max_message_bytes| {
        let mut watch = Watch::start(orders(&[1, 2]));
        write(&mut watch, 2, true);
        watch.cluster.config().max_message_bytes = Some(max_message_bytes);
        watch.rounds(10);
        watch
    };
    let (_, cause, fix) = assert_stopped(stop_early(1024));
    assert!(
        cause.contains("max.message.bytes from 1000000 to 1024"),
        "{cause}"
    );
    assert_eq!(fix, Recommendation::RestoreTopicSettings);
    let followed = assert_no_alarm(stop_early(2_000_000));
    assert_eq!(followed.silent_topics.names, ["orders"]);
}

#[test]
fn a_tighter_limit_on_timestamps_is_a_likely_cause() {
    let mut cluster = orders(&[1, 2]);
    cluster.config().timestamp_before_max_ms = Some(i64::MAX);
    let mut watch = Watch::start(cluster);
    write(&mut watch, 4, true);
    watch.cluster.config().timestamp_before_max_ms = Some(0);
    watch.rounds(10);
    let (_, cause, fix) = assert_stopped(watch);
    assert!(cause.contains("message.timestamp.before.max.ms"), "{cause}");
    assert_eq!(fix, Recommendation::RestoreTopicSettings);
}

#[test]
fn a_topic_that_is_written_now_and_then_raises_no_alarm() {
    // Each pair is a pause and a burst, in rounds.
    let patterns: [&[(usize, usize)]; 5] = [
        &[(0, 3), (100, 0)],
        &[(15, 10), (100, 0)],
        &[
            (12, 1),
            (12, 1),
            (12, 1),
            (12, 1),
            (12, 1),
            (12, 1),
            (24, 0),
        ],
        &[
            (1, 1),
            (3, 1),
            (0, 1),
            (2, 1),
            (4, 1),
            (1, 1),
            (12, 1),
            (5, 0),
        ],
        &[(3, 4), (20, 4), (20, 4), (30, 0)],
    ];
    for pattern in patterns {
        let watch = after(pattern);
        assert_eq!(watch.lines, [""; 0], "{pattern:?}");
        assert_no_alarm(watch);
    }
}

/// Returns a watch that has seen each pause and burst of `pattern`, in rounds.
fn after(pattern: &[(usize, usize)]) -> Watch {
    let mut watch = Watch::start(orders(&[1, 2]));
    for &(pause, burst) in pattern {
        watch.rounds(pause);
        write(&mut watch, burst, true);
    }
    watch
}

#[test]
fn a_long_pause_hides_no_later_stop_unless_it_is_a_habit() {
    assert_stopped(after(&[(0, 10), (20, 30), (12, 0)]));
    assert_stopped(after(&[(0, 60), (20, 2), (12, 0)]));
    assert_stopped(after(&[(0, 40), (10, 20), (10, 20), (10, 20), (12, 0)]));
    assert_stopped(after(&[(0, 10), (5, 30), (6, 0)]));
    assert_no_alarm(after(&[(0, 10), (20, 30), (5, 1)]));
    assert_no_alarm(after(&[(0, 6), (20, 6), (20, 0)]));
    assert_no_alarm(after(&[(0, 15), (12, 15), (12, 15), (12, 15), (12, 0)]));
}

#[test]
fn a_job_that_begins_during_the_watch_may_finish_unless_it_has_run_for_minutes() {
    for wait in [1, 2, 5] {
        let followed = assert_no_alarm(after(&[(wait, 25), (30, 0)]));
        assert_eq!(followed.silent_topics.names, ["orders"]);
        assert_stopped(after(&[(wait, 100), (10, 0)]));
    }
}

#[test]
fn a_slow_but_regular_topic_can_stop_too() {
    let mut watch = Watch::start(orders(&[1, 2]));
    for _ in 0..10 {
        watch.rounds(3);
        write(&mut watch, 1, true);
    }
    watch.rounds(35);
    assert_stopped(watch);
}

#[test]
fn an_outage_is_no_stop_unless_the_producers_do_not_survive_it() {
    let after_outage = || {
        let mut watch = steady();
        watch.cluster.orders().elect(-1, &[]);
        watch.cluster.orders().elr = vec![1, 2];
        watch.rounds(20);
        watch.cluster.orders().elect(1, &[1, 2]);
        watch
    };
    let mut survived = after_outage();
    write(&mut survived, 3, true);
    assert_only_outage(survived);
    let mut died = after_outage();
    died.rounds(10);
    assert!(
        assert_stopped(died)
            .0
            .contains("Writes have stopped in orders.")
    );
}

#[test]
fn deleting_a_topic_stops_its_writes_unless_they_go_on_in_a_new_one() {
    let mut deleted = steady();
    deleted.cluster.logs.clear();
    deleted.rounds(12);
    assert!(assert_stopped(deleted).1.contains("orders was deleted"));

    let mut recreated = steady();
    recreated
        .cluster
        .create("orders", "second", [Log::new(&[1, 2], 0)]);
    recreated.cluster.commit("billing", 0);
    write(&mut recreated, 12, true);
    assert_no_alarm(recreated);
}
