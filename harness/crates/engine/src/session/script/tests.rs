//! Tests of single steps, and of how the runner orders and ends them.

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::events::{ScenarioIncomplete, Stall};
use plimsoll_nemesis::faults::{
    Fault, Pause, RequestAction, RequestFault, TargetRole, TargetSelector,
};
use plimsoll_nemesis::schedule::script::{
    Action, ClientsAction, Condition, Span, Step, Wait, numbered,
};
use plimsoll_nemesis::schedule::{Script, StepSource};

use super::ScriptRunner;
use super::context::{Progress, StepContext, StepSettings};
use super::sequence::{CLOSE_MS_MAX, Sequence};
use super::timeouts::TIMEOUT_MARGIN_MS;
use crate::session::active_faults::{ActiveFaults, FaultContext, FaultState};
use crate::session::group::GroupReport;
use crate::session::messages::{Command, NodeReport, ReplicaReport};
use crate::session::{ClientStage, MS, NodeInfo, ObservedCluster, Side, Stats};

#[derive(Debug, PartialEq)]
enum State {
    Done,
    Waiting,
    Failed,
}

/// Runs single steps of one sequence.
#[derive(Default)]
struct Stepper {
    sequence: Sequence,
    settings: StepSettings,
    faults: ActiveFaults,
    /// What stalled in the last step that failed.
    stall: Option<Stall>,
}

impl Stepper {
    fn run(&mut self, action: &Action, cluster: &mut ObservedCluster, now_ns: u64) -> State {
        let step = Step {
            number: String::new(),
            action: action.clone(),
        };
        let mut context = StepContext {
            now_ns,
            acked: 0,
            settings: self.settings,
            cluster,
            faults: &mut self.faults,
            workload: None,
            out: &mut Vec::new(),
        };
        match self.sequence.run(&step, &mut context) {
            Ok(Progress::Done(_)) => State::Done,
            Ok(Progress::WaitsUntilNs(_)) => State::Waiting,
            Err(failure) => {
                self.stall = failure.stall.map(|stall| stall.kind);
                State::Failed
            }
        }
    }
}

/// Runs a whole script against a nemesis that never verifies a fault.
struct ScriptedRun {
    runner: ScriptRunner,
    faults: ActiveFaults,
    cluster: ObservedCluster,
}

impl ScriptedRun {
    fn new(actions: impl IntoIterator<Item = Action>) -> Self {
        let source = StepSource::Listed(numbered(actions).collect());
        Self {
            runner: ScriptRunner::new(Script::new(source)),
            faults: ActiveFaults::default(),
            cluster: ObservedCluster::new("t", 1, Vec::new()),
        }
    }

    /// Advances the script at `ms`, and returns the number of faults requested so far.
    fn advance(&mut self, ms: u64) -> u64 {
        let mut context = FaultContext {
            now_ns: ms * MS,
            timers: &mut Default::default(),
            cluster: &mut self.cluster,
            stats: &mut Stats::default(),
            workload: None,
        };
        self.runner
            .advance(&mut self.faults, &mut context, &mut Vec::new());
        self.faults.requested
    }
}

fn inject(fault: Fault, is_optional: bool) -> Action {
    Action::Inject {
        fault,
        name: None,
        lasts: None,
        is_optional,
    }
}

fn pause(is_optional: bool) -> Action {
    let selector = TargetSelector::default();
    inject(Fault::Pause(Pause { selector }), is_optional)
}

/// Waits for consumers that reach partition `n` after `reached_s[n]` seconds. Returns the second at
/// which the step ended, and whether it counts as a failure to recover.
fn wait_for_consumers(reached_s: [u64; 3], timeout: Option<Span>) -> (u64, bool) {
    let wait = Action::Wait(Wait {
        timeout,
        ..Wait::new(Condition::Consumed)
    });
    let mut stepper = Stepper::default();
    let mut cluster = ObservedCluster::new("t", 3, Vec::new());
    cluster.delivered(0, 1, 0);
    let has_ended = |second: &u64| {
        let now_ns = second * 1_000 * MS;
        for (partition, _) in (0..).zip(reached_s).filter(|(_, at)| at <= second) {
            cluster.delivered(partition, *second as i64 + 1, now_ns);
        }
        let progress = stepper.run(&wait, &mut cluster, now_ns);
        progress != State::Waiting
    };
    let second = (0..1_000).find(has_ended).unwrap();
    (second, stepper.stall.is_some())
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
    let wait = Action::Wait(Wait::new(Condition::Consumed));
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
    let mut stepper = Stepper::default();
    let mut cluster = ObservedCluster::new("t", 2, vec![NodeInfo::default()]);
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
        let progress = stepper.run(&wait, &mut cluster, now_ns);
        progress != State::Waiting
    };
    let second = (0..1_000).find(has_ended).unwrap();
    (second, stepper.stall.is_some())
}

#[test]
fn the_backlog_of_one_partition_may_delay_the_others_until_it_is_committed() {
    assert_eq!(wait_for_slow_group(210), (210, false));
    assert_eq!(wait_for_slow_group(i64::MAX), (260, true));
}

#[test]
fn a_stall_is_one_of_consumers_only_if_every_partition_accepted_writes() {
    let wait = Action::Wait(Wait::new(Condition::Consumed));
    for (written, expected) in [(2, Stall::Consumers), (1, Stall::Cluster)] {
        let mut stepper = Stepper::default();
        let mut cluster = ObservedCluster::new("t", 2, Vec::new());
        cluster.delivered(0, 1, 0);
        for partition in 0..written {
            cluster.acknowledged(partition, MS);
        }
        for (now_ns, has_failed) in [(0, false), (TIMEOUT_MARGIN_MS * MS, true)] {
            let progress = stepper.run(&wait, &mut cluster, now_ns);
            assert_eq!(progress == State::Failed, has_failed);
        }
        assert_eq!(stepper.stall, Some(expected));
    }
}

#[test]
fn a_flush_stops_the_workload_until_its_sends_end_or_it_times_out() {
    let flush = Action::Wait(Wait::new(Condition::Flushed));
    for (left, is_unrecovered) in [(0, false), (1, true)] {
        let mut stepper = Stepper::default();
        let mut cluster = ObservedCluster::new("t", 1, Vec::new());
        for (now_ns, open_sends, is_idle) in [(0, 2, true), (TIMEOUT_MARGIN_MS * MS, left, false)] {
            cluster.open_sends = open_sends;
            stepper.run(&flush, &mut cluster, now_ns);
            assert_eq!(stepper.sequence.stops_sends(), is_idle);
        }
        assert_eq!(stepper.stall.is_some(), is_unrecovered);
    }
}

#[test]
fn an_assignment_outlasts_failed_polls_but_not_a_lasting_outage() {
    let leader = TargetSelector::new(TargetRole::Leader, 0);
    let assign = Action::Assign([("A".to_owned(), leader)].into());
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
        let mut stepper = Stepper::default();
        let mut cluster = ObservedCluster::new("t", 1, vec![node.clone()]);
        let end_ns = TIMEOUT_MARGIN_MS * MS;
        for (now_ns, poll) in [(0, None), (end_ns / 2, None), (end_ns, next_poll)] {
            cluster.observe(0, poll, now_ns);
            let progress = stepper.run(&assign, &mut cluster, now_ns);
            let is_waiting = progress == State::Waiting;
            assert_eq!(is_waiting, now_ns < end_ns);
        }
        assert_eq!(
            stepper.sequence.names.assigned.get("A").map(String::as_str),
            expected
        );
    }
}

#[test]
fn progress_does_not_extend_an_explicit_timeout() {
    let timeout = Some(Span::Millis(20_000));
    assert_eq!(wait_for_consumers([10, 15, 25], timeout), (20, false));
}

#[test]
fn only_an_open_script_delays_a_heal_for_the_first_hit() {
    let fault = RequestFault::once(RequestAction::DropResponse, TargetSelector::default());
    let inject = inject(Fault::Request(fault.into()), false);
    for (is_open, expected) in [(true, State::Waiting), (false, State::Done)] {
        let mut cluster = ObservedCluster::new("t", 1, Vec::new());
        let mut stepper = Stepper::default();
        stepper.settings.is_open = is_open;
        stepper.run(&inject, &mut cluster, 0);
        stepper.faults.by_id.get_mut(&1).unwrap().state = FaultState::Armed;
        assert_eq!(stepper.run(&Action::Heal(None), &mut cluster, 0), expected);
    }
}

#[test]
fn writes_from_a_side_count_only_if_that_side_reaches_every_partition() {
    let wait = Action::Wait(Wait::new(Condition::SideWrites(TargetRole::Node(
        "n1".to_owned(),
    ))));
    let nodes = ["n1", "n2", "n3"].map(|name| NodeInfo {
        name: name.to_owned(),
        is_broker: true,
        ..NodeInfo::default()
    });
    for (writers, holds) in [([0, 0], true), ([1, 2], true), ([0, 1], false)] {
        let mut cluster = ObservedCluster::new("t", 2, nodes.to_vec());
        for (partition, node) in (0..).zip(writers) {
            cluster.acknowledged_to(Side::With(node), partition, MS);
        }
        let progress = Stepper::default().run(&wait, &mut cluster, 0);
        assert_eq!(progress == State::Done, holds);
    }
}

#[test]
fn an_acknowledgment_counts_only_if_the_target_leads_and_the_send_is_new() {
    let nodes = [("n1", 1), ("n2", 2)].map(|(name, id)| NodeInfo {
        name: name.to_owned(),
        id,
        is_broker: true,
        ..NodeInfo::default()
    });
    let report = NodeReport {
        node_id: 1,
        partitions: vec![ReplicaReport {
            topic: "t".into(),
            leader: 1,
            ..ReplicaReport::default()
        }],
        ..NodeReport::default()
    };
    for (target, sent_ms, holds) in [("n1", 6, true), ("n1", 4, false), ("n2", 6, false)] {
        let condition = Condition::AcknowledgedBy(TargetRole::Node(target.to_owned()));
        let wait = Action::Wait(Wait::new(condition));
        let mut cluster = ObservedCluster::new("t", 1, nodes.to_vec());
        cluster.observe(0, Some(report.clone()), 0);
        cluster.acknowledged_send(0, sent_ms * MS);
        let progress = Stepper::default().run(&wait, &mut cluster, 5 * MS);
        assert_eq!(progress == State::Done, holds, "{target} {sent_ms}");
    }
}

#[test]
fn a_fault_keeps_its_time_without_leaders_and_while_another_is_unverified() {
    let sleep = Action::Sleep(Span::Millis(0));
    let mut run = ScriptedRun::new([
        Action::At(100),
        pause(false),
        Action::At(200),
        pause(false),
        sleep,
        pause(false),
    ]);
    assert_eq!(
        [99, 100, 199, 200, 900].map(|ms| run.advance(ms)),
        [0, 1, 1, 2, 2]
    );
}

#[test]
fn steps_beside_others_wait_for_and_heal_only_their_own_faults() {
    let sleep = Action::Sleep(Span::Millis(100));
    let beside = numbered([sleep, Action::Heal(None), pause(false)]).collect();
    let mut run = ScriptedRun::new([Action::At(0), Action::Meanwhile(beside), pause(false)]);
    assert_eq!(run.advance(0), 1);
    run.faults.by_id.get_mut(&1).unwrap().state = FaultState::Installed;
    assert_eq!(run.advance(100), 2);
    assert_eq!(run.faults.by_id[&1].state, FaultState::Installed);

    let beside = numbered([Action::Sleep(Span::Millis(100)), pause(false)]).collect();
    let mut run = ScriptedRun::new([Action::At(0), Action::Meanwhile(beside), pause(false)]);
    assert_eq!([0, 100].map(|ms| run.advance(ms)), [1, 2]);
}

#[test]
fn a_wait_in_one_sequence_does_not_resume_the_sends_that_another_has_stopped() {
    let beside = numbered([Action::Wait(Wait::new(Condition::Writes))]).collect();
    let idle = Action::Idle(Span::Millis(100));
    let mut run = ScriptedRun::new([Action::At(0), Action::Meanwhile(beside), idle]);
    for (ms, is_idle) in [(0, true), (50, true), (100, false)] {
        run.advance(ms);
        assert_eq!(run.cluster.is_idle, is_idle, "at {ms} ms");
    }
}

#[test]
fn a_timed_script_lasts_until_it_is_stopped_and_may_leave_only_optional_faults() {
    let mut run = ScriptedRun::new([Action::At(0)]);
    run.advance(100);
    assert!(!run.runner.is_finished());
    for is_optional in [true, false] {
        let mut run = ScriptedRun::new([Action::At(200), pause(is_optional)]);
        run.advance(100);
        let mut out = Vec::new();
        run.runner.stop(false, &mut out);
        let is_incomplete = matches!(&out[..], [Command::Record(op)] if ScenarioIncomplete::is(op));
        assert_eq!(is_incomplete, !is_optional);
        assert_eq!(run.advance(300), 0);
    }
}

#[test]
fn a_script_that_has_lost_a_node_may_leave_its_waits_but_no_required_fault() {
    for (has_lost_node, is_optional, expected) in [
        (true, true, false),
        (true, false, true),
        (false, true, true),
    ] {
        let wait = Action::Wait(Wait::new(Condition::Writes));
        let mut run = ScriptedRun::new([wait, pause(is_optional)]);
        let mut out = Vec::new();
        run.runner.stop(has_lost_node, &mut out);
        let is_incomplete = matches!(&out[..], [Command::Record(op)] if ScenarioIncomplete::is(op));
        assert_eq!(is_incomplete, expected);
    }
}

#[test]
fn only_the_next_fault_on_the_application_hits_the_committer() {
    let mut names = Sequence::default().names;
    names.committer = Some("app-2".to_owned());
    for expected in [TargetRole::Node("app-2".to_owned()), TargetRole::App] {
        let mut selector = TargetSelector::new(TargetRole::App, 0);
        names.aim(&mut selector);
        assert_eq!(selector.role, expected);
    }
}

#[test]
fn the_steps_that_control_the_clients_wait_for_the_workload() {
    let mut cluster = ObservedCluster::new("t", 1, Vec::new());
    cluster.control.stage = ClientStage::Absent;
    let mut stepper = Stepper::default();
    for action in [ClientsAction::Start, ClientsAction::Close] {
        let step = Action::Clients(action);
        assert_eq!(stepper.run(&step, &mut cluster, 0), State::Waiting);
        cluster.control.complete(action);
        assert_eq!(stepper.run(&step, &mut cluster, 0), State::Done);
    }
    let burst = Action::Burst(50);
    for _ in 0..2 {
        assert_eq!(stepper.run(&burst, &mut cluster, 0), State::Waiting);
    }
    cluster.control.burst_taken = 50;
    assert_eq!(stepper.run(&burst, &mut cluster, 0), State::Done);
}

#[test]
fn a_close_that_a_fault_holds_up_does_not_end_the_scenario() {
    let mut cluster = ObservedCluster::new("t", 1, Vec::new());
    let (mut stepper, close) = (Stepper::default(), Action::Clients(ClientsAction::Close));
    let states = [0, CLOSE_MS_MAX].map(|ms| stepper.run(&close, &mut cluster, ms * MS));
    assert_eq!(states, [State::Waiting, State::Done]);
    assert_eq!(cluster.control.stage, ClientStage::Closing);
}

#[test]
fn the_time_of_a_stall_counts_against_later_limits_for_the_same_thing() {
    let mut run = ScriptedRun::new([Action::Wait(Wait::new(Condition::IsrFull))]);
    let limits = |run: &ScriptedRun, kind| {
        [90_000, 61_000, 4_000].map(|limit_ms| run.cluster.remaining_limit_ms(&[kind], limit_ms))
    };
    run.advance(5_000);
    assert_eq!(limits(&run, Stall::Cluster), [90_000, 61_000, 4_000]);
    run.advance(5_000 + TIMEOUT_MARGIN_MS);
    assert_eq!(limits(&run, Stall::Cluster), [30_000, 15_000, 4_000]);
    assert_eq!(limits(&run, Stall::Consumers), [90_000, 61_000, 4_000]);
}
