//! Tests of what the cluster concludes from polls, and what it records of them.

use plimsoll_checkers::history::Value;

use super::ObservedCluster;
use super::recording::OFFSET_INTERVAL_NS;
use crate::session::{NodeInfo, NodeReport, ReplicaReport};

fn nodes() -> Vec<NodeInfo> {
    (1..=3)
        .map(|id| NodeInfo {
            name: format!("n{id}"),
            id,
            is_broker: true,
            ..NodeInfo::default()
        })
        .collect()
}

fn report(node_id: i32, leader: i32, leader_epoch: i32, isr: &[i32]) -> NodeReport {
    let role = if node_id == leader {
        "leader"
    } else {
        "follower"
    };
    let replica = ReplicaReport {
        topic: "log".into(),
        role: role.into(),
        leader,
        leader_epoch,
        isr: isr.into(),
        replicas: vec![1, 2, 3],
        ..ReplicaReport::default()
    };
    NodeReport {
        node_id,
        controller_leader: Some(3),
        partitions: vec![replica],
        ..NodeReport::default()
    }
}

fn cluster(reports: [NodeReport; 3]) -> ObservedCluster {
    let mut cluster = ObservedCluster::new("log", 1, nodes());
    for (index, report) in reports.into_iter().enumerate() {
        cluster.observe(index, Some(report), 1);
    }
    cluster
}

#[test]
fn a_cluster_that_agrees_has_settled() {
    let full = [1, 2, 3];
    let cluster = cluster([1, 2, 3].map(|id| report(id, 2, 4, &full)));
    assert_eq!(cluster.agreement()[&0].leader, 2);
    assert!(cluster.older_leaders().is_empty());
}

#[test]
fn stale_leader_is_reported_and_prevents_agreement() {
    let full = [1, 2, 3];
    let reports = [
        report(1, 1, 3, &full),
        report(2, 2, 4, &full),
        report(3, 2, 4, &full),
    ];
    let cluster = cluster(reports);
    assert!(cluster.agreement().is_empty());
    assert_eq!(cluster.older_leaders()[0].node, "n1");
    assert_eq!(
        cluster.view().partitions["log-0"].leader.as_deref(),
        Some("n2")
    );
}

#[test]
fn a_partition_outlives_its_brokers_but_not_its_deletion() {
    let without = |id| report(id, 1, 0, &[1, 2, 3]);
    let mut cluster = cluster([1, 2, 3].map(without));
    cluster.track_all_topics();
    for (index, mut report) in [1, 2].map(without).into_iter().enumerate() {
        report.partitions.push(ReplicaReport {
            topic: "orders".into(),
            ..ReplicaReport::default()
        });
        cluster.observe(index, Some(report), 2);
        cluster.observe(index, None, 3);
    }
    let has_orders =
        |cluster: &ObservedCluster| cluster.partitions().any(|(_, key)| key == "orders-0");
    cluster.observe(2, Some(without(3)), 4);
    assert!(has_orders(&cluster));
    cluster.observe(0, Some(without(1)), 5);
    assert!(!has_orders(&cluster));
}

#[test]
fn a_short_isr_is_not_settled() {
    assert!(
        cluster([1, 2, 3].map(|id| report(id, 2, 4, &[2, 3])))
            .agreement()
            .is_empty()
    );
}

#[test]
fn state_changes_are_recorded_immediately_and_offsets_periodically() {
    let mut cluster = ObservedCluster::new("log", 2, nodes());
    let mut moved = report(1, 2, 4, &[1, 2, 3]);
    let still = ReplicaReport {
        partition: 1,
        ..moved.partitions[0].clone()
    };
    moved.partitions.push(still);
    assert!(cluster.observe(0, Some(moved.clone()), 1).is_some());
    moved.partitions[0].leo = 99;
    assert!(cluster.observe(0, Some(moved.clone()), 2).is_none());
    let later = OFFSET_INTERVAL_NS + 1;
    let line = cluster
        .observe(0, Some(moved.clone()), later)
        .expect("moved");
    let Value::Other(fields) = &line.value else {
        panic!("{line:?}")
    };
    // Only the partition whose offsets changed is recorded.
    assert_eq!(fields["partitions"].as_array().map(Vec::len), Some(1));
    assert_eq!(fields["partitions"][0]["leo"], 99);
    assert!(cluster.observe(0, Some(moved), 2 * later).is_none());
    assert!(cluster.observe(0, None, 2 * later + 1).is_some());
}
