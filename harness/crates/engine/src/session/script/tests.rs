use super::*;
use crate::session::group::GroupReport;
use crate::session::messages::{NodeReport, ReplicaReport};
use crate::session::{Cluster, NodeInfo, Side, Stats};

/// Waits for consumers that reach partition `n` after `reached_s[n]` seconds. Returns the second at
/// which the step ended, and whether it counts as a failure to recover.
fn wait_for_consumers(reached_s: [u64; 3], timeout: Option<Span>) -> (u64, bool) {
    let wait = Wait {
        condition: Condition::Consumed,
        partition: None,
        timeout,
        is_optional: false,
    };
    let mut runner = ScriptRunner::default();
    let mut cluster = Cluster::new("t", 3, Vec::new());
    cluster.delivered(0, 1, 0);
    let has_ended = |second: &u64| {
        let now_ns = second * 1_000 * MS;
        for (partition, _) in (0..).zip(reached_s).filter(|(_, at)| at <= second) {
            cluster.delivered(partition, *second as i64 + 1, now_ns);
        }
        let context = FaultContext {
            now_ns,
            timers: &mut Default::default(),
            cluster: &mut cluster,
            stats: &mut Stats::default(),
        };
        let progress = runner.wait(&wait, &ActiveFaults::default(), &context);
        !matches!(progress, Ok(Progress::CheckAgainInMs(_)))
    };
    let second = (0..1_000).find(has_ended).unwrap();
    (second, runner.stall.is_some())
}

#[test]
fn consumers_that_work_through_a_backlog_have_recovered() {
    assert_eq!(wait_for_consumers([90, 50, 130], None), (130, false));
}

#[test]
fn a_stuck_partition_times_out_although_the_others_keep_advancing() {
    assert_eq!(wait_for_consumers([1, 5, u64::MAX], None), (65, true));
    assert_eq!(wait_for_consumers([u64::MAX; 3], None), (60, true));
}

/// Waits for a group that commits five records of `t-0` each second, of which 1,000 are a backlog.
/// It reaches `t-1` after `reached_s` seconds. Returns the same as [`wait_for_consumers`].
fn wait_for_slow_group(reached_s: i64) -> (i64, bool) {
    let wait = Wait {
        condition: Condition::Consumed,
        partition: None,
        timeout: None,
        is_optional: false,
    };
    let replica = |partition| ReplicaReport {
        topic: "t".into(),
        partition,
        hw: 1_000,
        ..ReplicaReport::default()
    };
    let report = NodeReport {
        partitions: vec![replica(0), replica(1)],
        ..NodeReport::default()
    };
    let mut runner = ScriptRunner::default();
    let mut cluster = Cluster::new("t", 2, vec![NodeInfo::default()]);
    cluster.observe(0, Some(report), 0);
    cluster.observe(0, None, 0);
    let has_ended = |second: &i64| {
        let now_ns = second.unsigned_abs() * 1_000 * MS;
        let committed = [
            ("t-0".to_owned(), 5 * second),
            ("t-1".to_owned(), i64::from(*second >= reached_s)),
        ];
        let group = GroupReport {
            coordinator: Some(1),
            committed: committed.into(),
            ..GroupReport::default()
        };
        cluster.observe_group(group, now_ns);
        let context = FaultContext {
            now_ns,
            timers: &mut Default::default(),
            cluster: &mut cluster,
            stats: &mut Stats::default(),
        };
        let progress = runner.wait(&wait, &ActiveFaults::default(), &context);
        !matches!(progress, Ok(Progress::CheckAgainInMs(_)))
    };
    let second = (0..1_000).find(has_ended).unwrap();
    (second, runner.stall.is_some())
}

#[test]
fn the_backlog_of_one_partition_excuses_the_others_until_it_is_committed() {
    assert_eq!(wait_for_slow_group(210), (210, false));
    assert_eq!(wait_for_slow_group(i64::MAX), (260, true));
}

#[test]
fn a_stall_is_one_of_consumers_only_if_every_partition_accepted_writes() {
    let wait = Wait {
        condition: Condition::Consumed,
        partition: None,
        timeout: None,
        is_optional: false,
    };
    for (written, expected) in [(2, Stall::Consumers), (1, Stall::Cluster)] {
        let mut runner = ScriptRunner::default();
        let mut cluster = Cluster::new("t", 2, Vec::new());
        cluster.delivered(0, 1, 0);
        cluster.last_ack_ns.extend((0..written).map(|it| (it, MS)));
        for (now_ns, has_failed) in [(0, false), (TIMEOUT_MARGIN_MS * MS, true)] {
            let context = FaultContext {
                now_ns,
                timers: &mut Default::default(),
                cluster: &mut cluster,
                stats: &mut Stats::default(),
            };
            let progress = runner.wait(&wait, &ActiveFaults::default(), &context);
            assert_eq!(progress.is_err(), has_failed);
        }
        assert_eq!(runner.stall, Some(expected));
    }
}

#[test]
fn a_flush_stops_the_workload_until_its_sends_end_or_it_times_out() {
    let action = Action::Wait(Wait {
        condition: Condition::Flushed,
        partition: None,
        timeout: None,
        is_optional: false,
    });
    let number = String::new();
    let step = Step { number, action };
    for (left, is_unrecovered) in [(0, false), (1, true)] {
        let mut runner = ScriptRunner::default();
        let mut cluster = Cluster::new("t", 1, Vec::new());
        for (now_ns, open_sends, is_idle) in [(0, 2, true), (TIMEOUT_MARGIN_MS * MS, left, false)] {
            cluster.open_sends = open_sends;
            let mut context = FaultContext {
                now_ns,
                timers: &mut Default::default(),
                cluster: &mut cluster,
                stats: &mut Stats::default(),
            };
            let mut faults = ActiveFaults::default();
            let _ = runner.run(&step, &mut faults, &mut context, &mut Vec::new());
            assert_eq!(cluster.is_idle, is_idle);
        }
        assert_eq!(runner.stall.is_some(), is_unrecovered);
    }
}

#[test]
fn an_assignment_outlasts_failed_polls_but_not_a_lasting_outage() {
    let leader = TargetSelector::new(TargetRole::Leader, 0);
    let step = Step {
        number: String::new(),
        action: Action::Assign([("A".to_owned(), leader)].into()),
    };
    let node = NodeInfo {
        name: "n1".to_owned(),
        id: 1,
        is_broker: true,
        ..NodeInfo::default()
    };
    let report = NodeReport {
        node_id: 1,
        partitions: vec![ReplicaReport {
            topic: "t".into(),
            leader: 1,
            ..ReplicaReport::default()
        }],
        ..NodeReport::default()
    };
    for (next_poll, expected) in [(Some(report), Some("n1")), (None, None)] {
        let mut runner = ScriptRunner::default();
        let mut cluster = Cluster::new("t", 1, vec![node.clone()]);
        let end_ns = TIMEOUT_MARGIN_MS * MS;
        for (now_ns, poll) in [(0, None), (end_ns / 2, None), (end_ns, next_poll)] {
            cluster.observe(0, poll, now_ns);
            let mut context = FaultContext {
                now_ns,
                timers: &mut Default::default(),
                cluster: &mut cluster,
                stats: &mut Stats::default(),
            };
            let mut faults = ActiveFaults::default();
            let progress = runner.run(&step, &mut faults, &mut context, &mut Vec::new());
            let is_waiting = matches!(progress, Ok(Progress::CheckAgainInMs(_)));
            assert_eq!(is_waiting, now_ns < end_ns);
        }
        assert_eq!(runner.roles.get("A").map(String::as_str), expected);
    }
}

#[test]
fn progress_does_not_extend_an_explicit_timeout() {
    let timeout = Some(Span::Millis(20_000));
    assert_eq!(wait_for_consumers([10, 15, 25], timeout), (20, false));
}

#[test]
fn only_an_open_script_delays_a_heal_for_the_first_hit() {
    use plimsoll_nemesis::faults::{RequestAction, RequestFault};

    use crate::session::active_faults::{ActiveFault, FaultState};

    let fault = RequestFault::once(RequestAction::DropResponse, TargetSelector::default());
    let armed = ActiveFault {
        planned: PlannedFault {
            id: 1,
            at_ms: 0,
            lasts_ms: UNTIL_HEALED_MS,
            fault: Fault::Request(fault.into()),
        },
        state: FaultState::Armed,
        targets: Vec::new(),
        effective_ns: None,
        working: Vec::new(),
    };
    let mut faults = ActiveFaults::default();
    faults.by_id.insert(1, armed);
    let context = FaultContext {
        now_ns: 0,
        timers: &mut Default::default(),
        cluster: &mut Cluster::new("t", 1, Vec::new()),
        stats: &mut Stats::default(),
    };
    for is_open in [true, false] {
        let mut runner = ScriptRunner {
            caller: is_open.then(Caller::default),
            injected: [(1, (None, "1".to_owned()))].into(),
            ..ScriptRunner::default()
        };
        assert_eq!(runner.awaits_hit(None, &faults, &context), is_open);
    }
}

#[test]
fn writes_from_a_side_count_only_if_that_side_reaches_every_partition() {
    let wait = Wait {
        condition: Condition::SideWrites(TargetRole::Node("n1".to_owned())),
        partition: None,
        timeout: None,
        is_optional: false,
    };
    let nodes = ["n1", "n2", "n3"].map(|name| NodeInfo {
        name: name.to_owned(),
        is_broker: true,
        ..NodeInfo::default()
    });
    for (writers, holds) in [([0, 0], true), ([1, 2], true), ([0, 1], false)] {
        let mut cluster = Cluster::new("t", 2, nodes.to_vec());
        for (partition, node) in (0..).zip(writers) {
            cluster.acknowledged_to(Side::With(node), partition, MS);
        }
        let context = FaultContext {
            now_ns: 0,
            timers: &mut Default::default(),
            cluster: &mut cluster,
            stats: &mut Stats::default(),
        };
        let progress = ScriptRunner::default().wait(&wait, &ActiveFaults::default(), &context);
        assert_eq!(matches!(progress, Ok(Progress::Done(_))), holds);
    }
}
