//! Groups that stop reading, and topics that stop getting records.

use plimsoll_checkers::{Anomaly, Validity};

use super::cluster::Watch;
use super::{assert_no_alarm, assert_unconfirmed, headline, orders};

/// Writes 10 records in each round, which `billing` commits if it `reads`.
fn write(watch: &mut Watch, rounds: usize, reads: bool) {
    for _ in 0..rounds {
        let log = watch.cluster.orders();
        log.end += 10;
        let end = log.end;
        if reads {
            watch.cluster.commit("billing", end);
        }
        watch.rounds(1);
    }
}

/// Returns a watch in which `billing` has kept up with a steady producer, up to offset 340.
fn steady() -> Watch {
    let mut watch = Watch::start(orders(&[1, 2]));
    write(&mut watch, 4, true);
    watch
}

#[test]
fn a_group_that_stops_committing_may_be_stuck_until_it_commits_again() {
    let stalled = || {
        let mut watch = steady();
        write(&mut watch, 12, false);
        watch.assert_printed("group billing had committed nothing in orders-0 for at least 28.0 s");
        watch
    };
    assert_eq!(
        assert_unconfirmed(stalled()),
        "A group has stopped committing, and may be stuck, in orders (120 records waiting, group billing)."
    );
    let mut watch = stalled();
    write(&mut watch, 1, true);
    assert_no_alarm(watch);
}

#[test]
fn an_open_transaction_explains_a_stall() {
    let mut watch = Watch::start(orders(&[1, 2]));
    watch.cluster.orders().open_transaction = Some(200);
    write(&mut watch, 12, false);
    watch.assert_printed("A transaction has been open since offset 200");
    let verdict = watch.verdict();
    assert_eq!(verdict.valid(), Validity::Valid, "{:?}", verdict.findings);
    assert_eq!(verdict.permitted, [Anomaly::StalledGroup]);
    assert_eq!(
        headline(&verdict),
        "An open transaction keeps a group from reading orders (220 records waiting, group billing)."
    );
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
        let mut watch = steady();
        watch.cluster.orders().end += offsets;
        watch.rounds(12);
        watch
    };
    assert_no_alarm(leave(3));
    assert!(assert_unconfirmed(leave(500)).contains("may be stuck"));
}

#[test]
fn a_group_that_is_stopped_or_may_commit_rarely_is_only_named() {
    let mut stopped = steady();
    stopped.cluster.group("billing").listed.is_empty = true;
    for mut watch in [stopped, Watch::start(orders(&[1, 2]))] {
        write(&mut watch, 12, false);
        assert_eq!(assert_no_alarm(watch).silent_groups.names, ["billing"]);
    }
}

#[test]
fn writes_that_end_are_a_finding_only_if_the_topic_was_restricted_just_then() {
    let restrict = |later_rounds| {
        let mut watch = steady();
        watch.cluster.config().max_message_bytes = Some(1024);
        write(&mut watch, later_rounds, true);
        watch.rounds(10);
        watch.assert_printed("max.message.bytes from 1000000 to 1024, so it refuses larger");
        watch
    };
    assert_eq!(
        assert_unconfirmed(restrict(0)),
        "A change of settings may have stopped the writes to orders."
    );
    assert_eq!(assert_no_alarm(restrict(5)).silent_topics.names, ["orders"]);
}
