//! Groups that return after their offsets have expired.

use plimsoll_checkers::{Anomaly, Recommendation};

use super::cluster::Watch;
use super::{assert_no_alarm, assert_stopped, headline, orders, write};

/// Returns a watch in which `billing` has stopped at offset 340 and lost it, and the log ends at 540.
fn expired() -> Watch {
    let mut cluster = orders(&[1, 2]);
    cluster.group("billing").has_leader_epochs = true;
    let mut watch = Watch::start(cluster);
    write(&mut watch, 4, true);
    watch.cluster.group("billing").listed.is_empty = true;
    write(&mut watch, 15, false);
    watch.cluster.groups.clear();
    write(&mut watch, 5, false);
    watch.assert_printed("group billing no longer had its offset 340");
    watch
}

fn return_at(offset: i64, has_leader_epoch: bool) -> Watch {
    let mut watch = expired();
    watch.cluster.commit("billing", offset);
    watch.cluster.group("billing").has_leader_epochs = has_leader_epoch;
    write(&mut watch, 1, false);
    write(&mut watch, 2, true);
    watch
}

#[test]
fn a_group_that_never_returns_has_stopped() {
    let (headline, _, fix) = assert_stopped(expired());
    assert!(
        headline.ends_with(
            "A group lost its committed offsets in orders (170 records unread, group billing)."
        ),
        "{headline}"
    );
    assert_eq!(fix, Recommendation::RestartConsumers);
}

#[test]
fn a_first_commit_at_the_end_without_a_record_turns_the_warning_into_a_loss() {
    let verdict = return_at(540, false).verdict();
    assert_eq!(verdict.permitted, [Anomaly::ForwardReset]);
    assert_eq!(
        headline(&verdict),
        "A group was moved past unread records of orders (200 records, group billing)."
    );
}

#[test]
fn a_first_commit_after_a_new_record_has_skipped_the_backlog_or_repeated_the_log() {
    let (headline, _, fix) = assert_stopped(return_at(545, true));
    let expected = "skipped records of orders (at least 200 records, group billing), unless";
    assert!(headline.contains(expected), "{headline}");
    assert!(
        !headline.contains("lost its committed offsets"),
        "{headline}"
    );
    assert_eq!(fix, Recommendation::KeepGroupOffsets);
}

#[test]
fn a_first_commit_before_the_end_has_repeated_records_and_lost_none() {
    assert_eq!(
        headline(&return_at(400, true).verdict()),
        "A group was moved back, and will repeat records of orders (340 records, group billing)."
    );
}

#[test]
fn restoring_the_offset_takes_the_warning_back() {
    let watch = return_at(340, false);
    watch.assert_printed("group billing had its offset of orders-0 again");
    assert_no_alarm(watch);
}
