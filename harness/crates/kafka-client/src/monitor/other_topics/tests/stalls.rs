//! Groups that stop keeping up.

use plimsoll_checkers::history::events::Quota;
use plimsoll_checkers::{Recommendation, Validity};

use super::cluster::Watch;
use super::{assert_no_alarm, assert_stopped, assert_unconfirmed, orders, steady, write};

#[test]
fn a_group_that_stops_committing_may_be_stuck_until_it_commits_again() {
    let stalled = || {
        let mut watch = steady();
        write(&mut watch, 12, false);
        watch.assert_printed("group billing had committed nothing in orders-0 since 24.5 s");
        watch
    };
    assert_eq!(
        assert_unconfirmed(stalled()),
        "A group has stopped committing, and may be stuck, in orders (a lag of 120, group billing)."
    );
    let mut watch = stalled();
    write(&mut watch, 1, true);
    assert_no_alarm(watch);
}

#[test]
fn an_open_transaction_prevents_a_pass_unless_it_ends_or_the_group_may_stop() {
    let held_back = |may_stop| {
        let mut watch = Watch::start_with(orders(&[1, 2]), may_stop);
        watch.cluster.orders().open_transaction = Some(200);
        write(&mut watch, 12, false);
        watch
    };
    let watch = held_back(&[]);
    watch.assert_printed("A transaction has been open since offset 200");
    let (headline, _, fix) = assert_stopped(watch);
    assert_eq!(
        headline,
        "An open transaction keeps a group from reading orders (a lag of 220, group billing)."
    );
    assert_eq!(fix, Recommendation::AbortTransaction);
    assert_no_alarm(held_back(&["group:billing"]));
    let mut watch = held_back(&[]);
    watch.cluster.orders().open_transaction = None;
    write(&mut watch, 1, true);
    assert_no_alarm(watch);
}

#[test]
fn a_transaction_that_opens_shortly_before_the_end_is_named_as_the_cause() {
    let mut watch = steady();
    write(&mut watch, 30, true);
    watch.cluster.orders().open_transaction = Some(640);
    write(&mut watch, 5, false);
    assert_eq!(assert_stopped(watch).2, Recommendation::AbortTransaction);
}

#[test]
fn a_long_pause_of_a_group_does_not_hide_a_later_stall() {
    let mut watch = steady();
    write(&mut watch, 20, false);
    write(&mut watch, 30, true);
    write(&mut watch, 12, false);
    assert!(assert_unconfirmed(watch).contains("may be stuck"));
}

#[test]
fn a_job_that_joins_its_group_just_after_the_start_may_finish() {
    for wait in [0, 2] {
        let mut cluster = orders(&[1, 2]);
        cluster.group("billing").listed.is_empty = true;
        let mut watch = Watch::start(cluster);
        write(&mut watch, wait, false);
        set_empty(&mut watch, false);
        write(&mut watch, 20, true);
        set_empty(&mut watch, true);
        write(&mut watch, 20, false);
        assert_no_alarm(watch);
    }
}

#[test]
fn consumers_that_never_join_their_group_can_stop_too() {
    let mut cluster = orders(&[1, 2]);
    let listed = &mut cluster.group("billing").listed;
    (listed.is_empty, listed.was_joined) = (true, false);
    let mut watch = Watch::start(cluster);
    write(&mut watch, 8, true);
    write(&mut watch, 12, false);
    assert!(assert_unconfirmed(watch).contains("may be stuck"));
}

#[test]
fn members_that_were_waiting_for_records_must_stay_and_those_of_a_job_need_not() {
    let leave_after = |rounds| {
        let mut watch = Watch::start(orders(&[1, 2]));
        watch.cluster.commit("billing", 300);
        watch.rounds(rounds);
        set_empty(&mut watch, true);
        watch.rounds(12);
        watch
    };
    assert_eq!(
        assert_stopped(leave_after(8)).0,
        "A group has lost its consumers, and no longer reads orders (group billing)."
    );
    assert_no_alarm(leave_after(1));
    let mut restarted = leave_after(8);
    set_empty(&mut restarted, false);
    assert_no_alarm(restarted);
}

#[test]
fn a_group_that_is_deleted_as_soon_as_its_members_have_left_has_stopped() {
    let delete = |may_stop| {
        let mut watch = Watch::start_with(orders(&[1, 2]), may_stop);
        write(&mut watch, 4, true);
        watch.cluster.groups.clear();
        write(&mut watch, 12, false);
        watch
    };
    assert_eq!(
        assert_stopped(delete(&[])).2,
        Recommendation::RestartConsumers
    );
    assert_eq!(
        delete(&["group:billing"]).verdict().valid(),
        Validity::Valid
    );
}

#[test]
fn a_group_whose_offsets_stay_out_of_sight_prevents_a_pass() {
    let hidden = || {
        let mut watch = steady();
        watch.cluster.group("billing").is_unstable = true;
        write(&mut watch, 12, false);
        watch
    };
    let (_, cause, _) = assert_stopped(hidden());
    assert!(cause.contains("no longer report its offsets"), "{cause}");
    let mut watch = hidden();
    watch.cluster.group("billing").is_unstable = false;
    write(&mut watch, 1, true);
    assert_no_alarm(watch);
}

#[test]
fn a_transaction_that_is_no_longer_than_an_earlier_one_is_no_stall() {
    let mut watch = Watch::start(orders(&[1, 2]));
    watch.cluster.orders().open_transaction = Some(200);
    write(&mut watch, 12, false);
    watch.cluster.orders().open_transaction = Some(430);
    write(&mut watch, 1, true);
    write(&mut watch, 12, false);
    assert_no_alarm(watch);
}

#[test]
fn a_few_offsets_at_the_end_of_a_quiet_log_are_no_stall() {
    let leave = |offsets: i64| {
        let mut watch = Watch::start_with(orders(&[1, 2]), &["topic:orders"]);
        write(&mut watch, 4, true);
        watch.cluster.orders().end += offsets;
        watch.rounds(12);
        watch
    };
    assert_no_alarm(leave(3));
    assert!(assert_unconfirmed(leave(500)).contains("may be stuck"));
}

#[test]
fn a_group_that_may_commit_rarely_is_only_named() {
    let mut watch = Watch::start(orders(&[1, 2]));
    write(&mut watch, 12, false);
    assert_eq!(assert_no_alarm(watch).silent_groups.names, ["billing"]);
}

#[test]
fn a_group_that_hangs_before_its_second_commit_counts_unless_it_was_far_behind_already() {
    let hang = |end| {
        let mut cluster = orders(&[1, 2]);
        cluster.orders().end = end;
        let mut watch = Watch::start(cluster);
        write(&mut watch, 25, false);
        watch
    };
    assert!(assert_unconfirmed(hang(220)).contains("may be stuck"));
    assert_eq!(
        assert_no_alarm(hang(90_000)).silent_groups.names,
        ["billing"]
    );
}

/// Writes `written` records in each round, while `billing` commits `read` more.
fn read_at(watch: &mut Watch, rounds: usize, written: i64, read: i64) {
    for _ in 0..rounds {
        watch.cluster.orders().end += written;
        let offset = watch.cluster.group("billing").offsets["orders"][&0];
        watch.cluster.commit("billing", offset + read);
        watch.rounds(1);
    }
}

#[test]
fn a_group_that_crawls_after_a_restart_is_behind_although_its_lag_has_not_doubled() {
    let restart = |read| {
        let mut watch = steady();
        write(&mut watch, 20, false);
        read_at(&mut watch, 12, 10, read);
        watch
    };
    assert!(assert_stopped(restart(1)).0.contains("no longer keeps up"));
    assert_no_alarm(restart(15));
}

#[test]
fn a_group_with_a_steady_delay_is_behind_if_it_slows_down_and_not_if_the_traffic_grows() {
    let delayed = || {
        let mut watch = Watch::start(orders(&[1, 2]));
        read_at(&mut watch, 10, 25, 25);
        watch
    };
    let mut slowed = delayed();
    read_at(&mut slowed, 25, 25, 1);
    assert!(assert_stopped(slowed).0.contains("no longer keeps up"));
    let mut busier = delayed();
    read_at(&mut busier, 4, 250, 25);
    read_at(&mut busier, 25, 250, 250);
    assert_no_alarm(busier);
}

#[test]
fn a_job_that_was_running_at_the_start_may_pause_as_it_has_before() {
    let pause = |rounds| {
        let mut watch = Watch::start(orders(&[1, 2]));
        for _ in 0..4 {
            write(&mut watch, 2, true);
            set_empty(&mut watch, true);
            write(&mut watch, 5, false);
            set_empty(&mut watch, false);
        }
        write(&mut watch, 2, true);
        set_empty(&mut watch, true);
        write(&mut watch, rounds, false);
        watch
    };
    assert_no_alarm(pause(5));
    assert_eq!(
        assert_stopped(pause(15)).2,
        Recommendation::RestartConsumers
    );
}

#[test]
fn the_suggested_exclusion_cannot_run_a_command() {
    let mut cluster = orders(&[1, 2]);
    cluster.commit("a;reboot", 300);
    let mut watch = Watch::start(cluster);
    watch.rounds(8);
    watch.cluster.group("a;reboot").listed.is_empty = true;
    watch.rounds(12);
    let (_, cause, _) = assert_stopped(watch);
    assert!(cause.contains("--may-stop 'group:a;reboot'"), "{cause}");
}

fn set_empty(watch: &mut Watch, is_empty: bool) {
    watch.cluster.group("billing").listed.is_empty = is_empty;
}

#[test]
fn a_consumer_that_exits_in_a_restart_is_announced_and_prevents_a_pass() {
    let mut watch = steady();
    watch.down.insert(3);
    set_empty(&mut watch, true);
    write(&mut watch, 2, false);
    watch.down.clear();
    write(&mut watch, 10, false);
    watch.assert_printed("group billing had committed nothing in orders-0 since");
    let (headline, cause, fix) = assert_stopped(watch);
    assert_eq!(
        headline,
        "A group has lost its consumers, and no longer reads orders (a lag of 120, group billing)."
    );
    assert!(cause.contains("n3 stopped responding"), "{cause}");
    assert!(cause.contains("--may-stop group:billing"), "{cause}");
    assert_eq!(fix, Recommendation::RestartConsumers);
}

#[test]
fn a_broker_that_returns_is_the_cause_only_after_a_long_outage() {
    for (down_rounds, expected) in [(2, "n3 stopped responding"), (20, "n3 returned")] {
        let mut watch = steady();
        watch.down.insert(3);
        write(&mut watch, down_rounds, true);
        watch.down.clear();
        set_empty(&mut watch, true);
        write(&mut watch, 12, false);
        let (_, cause, _) = assert_stopped(watch);
        assert!(cause.contains(expected), "{cause}");
    }
}

#[test]
fn a_consumer_that_exits_shortly_before_the_end_prevents_a_pass() {
    let mut watch = steady();
    set_empty(&mut watch, true);
    write(&mut watch, 4, false);
    assert_eq!(watch.lines, [""; 0]);
    assert_eq!(assert_stopped(watch).2, Recommendation::RestartConsumers);
}

#[test]
fn a_group_that_is_restarted_passes_and_is_announced_only_if_that_takes_long() {
    for (rounds, lines) in [(6, 0), (20, 2)] {
        let mut watch = steady();
        set_empty(&mut watch, true);
        write(&mut watch, rounds, false);
        set_empty(&mut watch, false);
        write(&mut watch, 3, true);
        assert_eq!(watch.lines.len(), lines, "{:?}", watch.lines);
        assert_no_alarm(watch);
    }
}

#[test]
fn a_group_that_a_job_joins_now_and_then_raises_no_alarm() {
    let mut cluster = orders(&[1, 2]);
    cluster.group("billing").listed.is_empty = true;
    let mut watch = Watch::start(cluster);
    for _ in 0..3 {
        write(&mut watch, 15, false);
        set_empty(&mut watch, false);
        write(&mut watch, 3, true);
        set_empty(&mut watch, true);
    }
    write(&mut watch, 25, false);
    assert_eq!(watch.lines, [""; 0]);
    assert_no_alarm(watch);
}

#[test]
fn a_group_that_came_and_went_during_the_watch_raises_no_alarm() {
    let mut cluster = orders(&[1, 2]);
    cluster.groups.clear();
    let mut watch = Watch::start(cluster);
    write(&mut watch, 10, true);
    set_empty(&mut watch, true);
    write(&mut watch, 20, false);
    assert_no_alarm(watch);
}

#[test]
fn an_abandoned_group_costs_no_request_for_open_transactions() {
    let mut cluster = orders(&[2]);
    cluster.group("billing").listed.is_empty = true;
    let mut watch = Watch::start(cluster);
    write(&mut watch, 20, false);
    assert_eq!(watch.requests[20..], watch.requests[2..4]);
}

#[test]
fn only_a_group_that_is_named_may_stop() {
    let exit = |may_stop| {
        let mut watch = Watch::start_with(orders(&[1, 2]), &[may_stop]);
        write(&mut watch, 4, true);
        set_empty(&mut watch, true);
        write(&mut watch, 12, false);
        watch
    };
    for name in ["group:billing", "group:bill*"] {
        let watch = exit(name);
        watch.assert_printed("which --may-stop allows");
        assert_no_alarm(watch);
    }
    for name in ["group:bill", "topic:billing"] {
        assert_stopped(exit(name));
    }
}

#[test]
fn a_lag_that_keeps_growing_is_a_stop_and_one_that_shrinks_is_not() {
    let read = |burst: i64, read_per_round: i64| {
        let mut watch = steady();
        watch.cluster.orders().end += burst;
        for round in 1..=30 {
            watch
                .cluster
                .commit("billing", 340 + round * read_per_round);
            write(&mut watch, 1, false);
        }
        watch
    };
    let (headline, ..) = assert_stopped(read(0, 2));
    assert!(
        headline.starts_with("A group no longer keeps up with orders"),
        "{headline}"
    );
    let catching_up = read(5000, 20);
    assert_eq!(catching_up.lines, [""; 0]);
    assert_no_alarm(catching_up);
}

#[test]
fn a_quota_is_the_likely_cause_of_a_lag_only_if_it_has_just_been_tightened_for_readers() {
    let lag_after = |name: &str, value: u64| {
        let quota = Quota {
            clients: "client-id billing".to_owned(),
            name: name.to_owned(),
        };
        let mut cluster = orders(&[1, 2]);
        cluster.quotas.insert(quota.clone(), 5000);
        let mut watch = Watch::start(cluster);
        write(&mut watch, 4, true);
        watch.cluster.quotas.insert(quota, value);
        for round in 1..=20 {
            watch.cluster.commit("billing", 340 + round);
            write(&mut watch, 1, false);
        }
        assert_stopped(watch)
    };
    let (_, cause, fix) = lag_after("consumer_byte_rate", 1024);
    let expected = "consumer_byte_rate of client-id billing was changed from 5000 to 1024";
    assert!(cause.contains(expected), "{cause}");
    assert_eq!(fix, Recommendation::RaiseQuota);
    for (name, value) in [("consumer_byte_rate", 9000), ("producer_byte_rate", 1024)] {
        assert_eq!(lag_after(name, value).2, Recommendation::CheckConsumers);
    }
}

#[test]
fn the_backlog_of_a_group_is_a_lower_bound_after_a_wipe_below_its_offset() {
    let mut watch = steady();
    watch.cluster.orders().elect_with_log_end(1, &[1, 2], 0);
    watch.rounds(2);
    write(&mut watch, 50, false);
    let verdict = watch.verdict();
    let fix = verdict.findings[0].recommendation;
    assert_eq!(fix, Some(Recommendation::KeepBrokerDisks));
    let headline = super::headline(&verdict);
    let expected = "(a lag of at least 160, group billing)";
    assert!(headline.contains(expected), "{headline}");
}
