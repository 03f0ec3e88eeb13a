//! Brokers and controllers that stop.

use plimsoll_checkers::Recommendation;

use super::cluster::Watch;
use super::{assert_no_alarm, assert_stopped, orders};
use crate::codec::Api;
use crate::messages::bulk::QuorumState;

#[test]
fn a_broker_that_stays_down_prevents_a_pass_unless_it_may_stop() {
    let stop = |may_stop| {
        let mut watch = Watch::start_with(orders(&[1, 2]), may_stop);
        watch.down.insert(3);
        watch.cluster.unlisted.insert(3);
        watch.rounds(10);
        watch.assert_printed("broker n3 had not responded since");
        watch
    };
    let (headline, _, fix) = assert_stopped(stop(&[]));
    assert_eq!(headline, "The watch can no longer reach broker n3.");
    assert_eq!(fix, Recommendation::RestartBroker);
    assert_no_alarm(stop(&["broker:3"]));
}

#[test]
fn nothing_is_said_about_the_controllers_once_no_broker_responds() {
    let mut cluster = orders(&[1, 2]);
    cluster.quorum = Some(QuorumState::Denied);
    let mut watch = Watch::start(cluster);
    watch.down.extend([1, 2, 3]);
    watch.rounds(2);
    let followed = watch.verdict().other_topics.clone().unwrap();
    assert_eq!((followed.has_quorum, followed.is_cut_off), (None, true));
}

#[test]
fn a_new_address_is_the_likely_cause_of_a_broker_that_cannot_be_reached() {
    // With the port of n1, that broker responds in its place.
    for (port, responds) in [(9999, false), (1, true)] {
        let mut watch = Watch::start(orders(&[1, 2]));
        watch.down.insert(3);
        watch.cluster.unlisted.insert(3);
        watch.rounds(30);
        watch.cluster.unlisted.clear();
        watch.cluster.ports.insert(3, port);
        watch.down.retain(|_| !responds);
        watch.rounds(1);
        let expected = format!("n3 changed its address from kafka:3 to kafka:{port}");
        watch.assert_printed(&expected);
        let (_, cause, fix) = assert_stopped(watch);
        assert!(cause.contains(&expected), "{cause}");
        assert_eq!(fix, Recommendation::CheckAdvertisedAddress);
    }
}

#[test]
fn a_broker_that_returns_at_a_new_address_raises_no_alarm() {
    let mut watch = Watch::start(orders(&[1, 2]));
    watch.down.insert(3);
    watch.rounds(6);
    watch.cluster.ports.insert(3, 9999);
    watch.down.clear();
    watch.rounds(12);
    assert_eq!(watch.lines, [""; 0]);
    assert_no_alarm(watch);
}

/// Returns a watch of a cluster with these controllers, the first of which leads.
fn with_controllers(ids: &[i32]) -> Watch {
    let mut cluster = orders(&[1, 2]);
    cluster.quorum = Some(QuorumState::Led {
        leader: ids[0],
        high_watermark: 100,
        log_ends: ids.iter().map(|id| (*id, 100)).collect(),
    });
    let mut watch = Watch::start(cluster);
    replicate(&mut watch, 2, ids);
    watch
}

/// Lets only the `running` controllers append metadata in each of some `rounds`.
fn replicate(watch: &mut Watch, rounds: usize, running: &[i32]) {
    for _ in 0..rounds {
        let Some(QuorumState::Led {
            leader,
            high_watermark,
            log_ends,
        }) = &mut watch.cluster.quorum
        else {
            panic!("no controller leads");
        };
        let end = log_ends[leader] + 7;
        log_ends.extend(running.iter().map(|id| (*id, end)));
        if 2 * running.len() > log_ends.len() {
            *high_watermark = end;
        }
        watch.rounds(1);
    }
}

#[test]
fn the_only_controller_prevents_a_pass_until_it_returns() {
    let stopped = || {
        let mut watch = with_controllers(&[4]);
        let running = watch.cluster.quorum.take();
        watch.rounds(10);
        watch.assert_printed("The brokers do not reach n4, the only controller.");
        (watch, running)
    };
    let (headline, _, fix) = assert_stopped(stopped().0);
    assert!(
        headline.starts_with("The controllers no longer have a majority"),
        "{headline}"
    );
    assert_eq!(fix, Recommendation::RestartControllers);
    let (mut watch, running) = stopped();
    watch.cluster.quorum = running;
    assert_eq!(assert_no_alarm(watch).has_quorum, Some(true));
}

#[test]
fn controllers_that_stay_behind_are_named_and_a_leader_without_followers_is_no_majority() {
    let keep = |running: &[i32]| {
        let mut watch = with_controllers(&[4, 5, 6]);
        replicate(&mut watch, 12, running);
        watch
    };
    assert_no_alarm(keep(&[4, 5, 6]));
    assert_eq!(
        assert_stopped(keep(&[4, 5])).0,
        "The controllers still have a majority, but have lost controller n6."
    );
    let (headline, ..) = assert_stopped(keep(&[4]));
    assert!(
        headline.starts_with("The controllers no longer have a majority"),
        "{headline}"
    );
}

#[test]
fn a_refusal_shows_that_a_controller_runs_and_silence_from_the_start_shows_nothing() {
    let mut cluster = orders(&[1, 2]);
    cluster.quorum = Some(QuorumState::Denied);
    let mut watch = Watch::start(cluster);
    watch.cluster.quorum = None;
    assert_eq!(assert_stopped(watch).2, Recommendation::RestartControllers);

    let mut watch = Watch::start(orders(&[1, 2]));
    watch.rounds(20);
    assert_eq!(assert_no_alarm(watch).has_quorum, None);
}

/// Returns a watch in which n3 has restarted, and has not rejoined the ISR for 35 s.
fn behind_after_restart(may_stop: &[&str]) -> Watch {
    let mut watch = Watch::start_with(orders(&[1, 2, 3]), may_stop);
    watch.down.insert(3);
    watch.step(|log| log.metadata.isr = vec![1, 2]);
    watch.down.clear();
    watch.rounds(11);
    watch
}

#[test]
fn replicas_that_were_in_sync_must_be_in_sync_at_the_end() {
    let watch = behind_after_restart(&[]);
    watch.assert_printed("The broker n3 is running, but its replicas of orders have left the ISR.");
    let (headline, _, fix) = assert_stopped(watch);
    assert_eq!(headline, "Replicas are no longer in sync on broker n3.");
    assert_eq!(fix, Recommendation::RestoreReplicas);

    let mut caught_up = behind_after_restart(&[]);
    caught_up.cluster.orders().metadata.isr.push(3);
    assert_no_alarm(caught_up);
    assert_no_alarm(behind_after_restart(&["broker:3"]));
}

#[test]
fn a_failed_disk_or_a_throttle_explains_replicas_that_stay_behind() {
    let mut watch = behind_after_restart(&[]);
    watch.cluster.offline_dirs.insert(3, "/data/b".to_owned());
    let (_, cause, fix) = assert_stopped(watch);
    assert!(cause.contains("It has taken /data/b offline."), "{cause}");
    assert_eq!(fix, Recommendation::RepairLogDir);

    let mut watch = behind_after_restart(&[]);
    watch.cluster.config().is_throttled = true;
    assert_eq!(
        assert_stopped(watch).2,
        Recommendation::RemoveReplicationThrottle
    );
}

#[test]
fn the_replicas_that_a_reassignment_adds_and_removes_need_not_be_in_sync() {
    let mut watch = Watch::start(orders(&[1, 2]));
    watch.step(|log| log.metadata.replicas.push(3));
    watch.rounds(12);
    watch.step(|log| (log.metadata.replicas, log.metadata.isr) = (vec![1, 3], vec![1, 3]));
    watch.rounds(12);
    assert_eq!(watch.lines, [""; 0]);
    assert_no_alarm(watch);
}

#[test]
fn a_broker_that_hangs_up_on_optional_requests_is_asked_rarely_and_still_shows_its_controllers() {
    let mut cluster = orders(&[1, 2]);
    cluster.quorum = Some(QuorumState::Denied);
    cluster.broken = vec![Api::DescribeAcls, Api::DescribeClientQuotas];
    let mut watch = Watch::start(cluster);
    watch.rounds(6);
    assert_eq!(watch.cluster_requests[3..], [0; 5]);
    assert_eq!(assert_no_alarm(watch).has_quorum, Some(true));
}
