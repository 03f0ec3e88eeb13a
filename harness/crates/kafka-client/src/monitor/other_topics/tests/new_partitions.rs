//! Partitions that get records before a group is assigned them.

use plimsoll_checkers::{Anomaly, Validity};

use super::cluster::{Log, Watch};
use super::{assert_no_alarm, assert_unconfirmed, headline, orders};

const MAY_HAVE_SKIPPED: &str = "A group may have skipped the start of new partitions of orders \
    (at least 175 records, group billing). Check its consumers' auto.offset.reset";

/// Returns a watch that has seen `billing` read and commit, with or without a leader epoch.
fn reading(has_leader_epochs: bool) -> Watch {
    let mut watch = Watch::start(orders(&[1, 2]));
    watch.cluster.group("billing").has_leader_epochs = has_leader_epochs;
    watch.cluster.commit("billing", 300);
    watch.rounds(2);
    watch
}

fn add_partition(watch: &mut Watch, records: i64) {
    let logs = watch.cluster.logs.get_mut("orders").unwrap();
    logs.insert(1, Log::new(&[1, 2], records));
    watch.rounds(3);
}

/// Assigns the new partition to `billing`, and commits `offset` there.
fn start_at(watch: &mut Watch, offset: i64) {
    let logs = watch.cluster.logs.get_mut("orders").unwrap();
    let log = logs.get_mut(&1).unwrap();
    log.end = log.end.max(offset);
    let group = watch.cluster.group("billing");
    group.listed.is_empty = false;
    group.assignment.push("orders-1".to_owned());
    watch.rounds(2);
    let offsets = &mut watch.cluster.group("billing").offsets;
    offsets.get_mut("orders").unwrap().insert(1, offset);
    watch.rounds(1);
}

#[test]
fn records_that_reach_a_new_partition_before_its_group_may_be_skipped() {
    for (has_leader_epochs, offset) in [(true, 200), (false, 200), (false, 175)] {
        let mut watch = reading(has_leader_epochs);
        add_partition(&mut watch, 175);
        watch.assert_printed("orders had changed partitions from 1 to 2");
        watch.assert_printed("auto.offset.reset=latest");
        start_at(&mut watch, offset);
        let text = assert_unconfirmed(watch);
        assert!(text.starts_with(MAY_HAVE_SKIPPED), "{text}");
    }
}

#[test]
fn a_later_count_of_those_records_replaces_the_first() {
    let mut watch = reading(false);
    add_partition(&mut watch, 20);
    let logs = watch.cluster.logs.get_mut("orders").unwrap();
    logs.get_mut(&1).unwrap().end = 175;
    let text = assert_unconfirmed(watch);
    assert!(text.starts_with(MAY_HAVE_SKIPPED), "{text}");
}

#[test]
fn a_first_commit_without_the_usual_leader_epoch_shows_the_skip() {
    let mut watch = reading(true);
    watch.cluster.group("billing").without_epoch = Some(1);
    add_partition(&mut watch, 175);
    start_at(&mut watch, 180);
    let verdict = watch.verdict();
    assert_eq!(verdict.valid(), Validity::Valid, "{:?}", verdict.findings);
    assert_eq!(verdict.permitted, [Anomaly::ForwardReset]);
    assert_eq!(
        headline(&verdict),
        "A group was moved past unread records of orders (180 records, group billing)."
    );
}

#[test]
fn a_group_that_gets_a_new_partition_in_time_or_starts_at_its_beginning_skips_nothing() {
    for (has_leader_epochs, records, offset) in
        [(false, 0, 200), (false, 175, 50), (true, 175, 175)]
    {
        let mut watch = reading(has_leader_epochs);
        add_partition(&mut watch, records);
        start_at(&mut watch, offset);
        if records > 0 {
            watch.assert_printed("at its beginning, so it skips nothing");
        }
        assert_no_alarm(watch);
    }
}

#[test]
fn a_stopped_group_is_late_for_a_new_partition_only_if_it_returns() {
    let stopped = || {
        let mut watch = reading(false);
        watch.cluster.group("billing").listed.is_empty = true;
        add_partition(&mut watch, 175);
        watch
    };
    assert_no_alarm(stopped());
    let mut watch = stopped();
    start_at(&mut watch, 200);
    let text = assert_unconfirmed(watch);
    assert!(text.starts_with(MAY_HAVE_SKIPPED), "{text}");
}
