//! Each client that gives up needlessly is next to similar ones that have a reason.

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding, Recommendation};
use plimsoll_checkers_core::guarantees::Guarantees;
use plimsoll_checkers_core::history::error_code::*;
use plimsoll_checkers_core::history::events::ProducerFailed;
use plimsoll_checkers_core::history::member::{CLOSE, CONNECT, DISCONNECT, Disconnected};
use plimsoll_checkers_core::history::request_log::{Api, Request, RequestLog, Response};
use plimsoll_checkers_core::history::{
    ClientLimits, History, Observation, Op, OpType, Process, SendMop, Value,
};
use plimsoll_checkers_core::timeline::Timeline;
use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
use serde_json::json;

use super::check_producers;
use crate::test_run::TestRun;

const CLIENT: &str = "app-1";
const KEY: &str = "log-0";
const LIMITS: ClientLimits = ClientLimits {
    retries: 6,
    request_timeout_ms: 1500,
    timeout_ms: 10_000,
};

/// A history and its request log. Events are 100 ms apart, and a request follows the latest one.
struct Run {
    run: TestRun,
    log: RequestLog,
}

/// Starts a run of the log workload in which record 1 is being sent.
fn sending() -> Run {
    let header = json!({"plimsoll": 1, "clients": {CLIENT: {"producer": CLIENT}}});
    let mut run = member();
    run.run.header = serde_json::from_value(header).unwrap();
    run.run.ops.clear();
    run.log.requests.clear();
    run.limited(LIMITS).send(1, OpType::Invoke)
}

/// Starts a run in which a member has connected.
fn member() -> Run {
    let mut run = TestRun::new("txn", json!({"timeout_ms": 6000}));
    let connected = json!({"incarnation": 1});
    run.ok(CLIENT, CONNECT, Value::None, connected.into());
    let log = RequestLog::default();
    Run { run, log }.limited(LIMITS).real(Api::Metadata, 0)
}

fn response(code: i16) -> Option<Response> {
    Some(Response {
        error: (code != 0).then_some(code),
        ..Response::default()
    })
}

impl Run {
    fn limited(mut self, limits: ClientLimits) -> Self {
        self.run.header.client_limits = Some(limits);
        self
    }

    fn send(mut self, value: u8, kind: OpType) -> Self {
        let send = SendMop {
            key: KEY.to_owned(),
            offset: None,
            value: value.into(),
        };
        let process = Process::Client(value.into());
        self.run.push(Op {
            client: Some(CLIENT.to_owned()),
            error: matches!(kind, OpType::Info | OpType::Fail).then(|| "broken".to_owned()),
            ..Op::new(process, kind, "send", Value::Send(vec![send]))
        });
        self
    }

    fn wait(mut self, seconds: u64) -> Self {
        for _ in 0..seconds * 10 {
            let tick = Op::new(Process::Nemesis, OpType::Info, "tick", Value::None);
            self.run.push(tick);
        }
        self
    }

    fn fault(mut self, name: &str) -> Self {
        self.run.fault(name, "n1");
        self
    }

    /// Records a request to which the broker responded with `code`.
    fn real(mut self, api: Api, code: i16) -> Self {
        let id = self.log.requests.len() as u64;
        let time_ns = self.run.ops.last().unwrap().time + id;
        self.log.requests.push(Request {
            id,
            sent_ns: time_ns,
            ended_ns: time_ns,
            client: CLIENT.to_owned(),
            api,
            partition: matches!(api, Api::Produce | Api::Metadata).then(|| KEY.to_owned()),
            is_forwarded: true,
            response: response(code),
            received: response(code),
            ..Request::default()
        });
        self
    }

    /// Records `count` requests whose responses a fault replaced with `code`.
    fn injected(self, api: Api, code: i16, count: usize) -> Self {
        (0..count).fold(self, |run, _| {
            run.real(api, 0)
                .edit(|request| request.received = response(code))
        })
    }

    fn not_leader(self, count: usize) -> Self {
        self.injected(Api::Produce, NOT_LEADER_OR_FOLLOWER, count)
    }

    fn edit(mut self, change: impl FnOnce(&mut Request)) -> Self {
        change(self.log.requests.last_mut().unwrap());
        self
    }

    fn sequence(self, sequence: i32) -> Self {
        self.edit(|request| request.fields.sequence = Some(sequence))
    }

    fn log_findings(mut self) -> Vec<Finding> {
        self.run.push(self.log.to_op());
        let history = History::new(Some(self.run.header), self.run.ops).unwrap();
        let findings = plimsoll_checkers_log::check(&history);
        let mut verdict = plimsoll_checkers_log::evaluate(findings, &Guarantees::unspecified());
        check_producers(&history, &Timeline::new(&history), &mut verdict);
        let is_invalid = verdict.valid() == Validity::Invalid;
        assert_eq!(is_invalid, !verdict.findings.is_empty());
        verdict.findings
    }

    /// Fails the send of record 1, and returns the cause if that is a finding.
    fn fail(self) -> Option<CauseKind> {
        let findings = self.send(1, OpType::Info).log_findings();
        findings.first().map(|finding| finding.cause.kind)
    }

    fn disconnect(self, is_fatal: bool) -> Self {
        self.disconnect_after("broken", is_fatal)
    }

    fn disconnect_after(mut self, error: &str, is_fatal: bool) -> Self {
        let error = error.to_owned();
        let value = json!(Disconnected { error, is_fatal });
        self.run.ok(CLIENT, DISCONNECT, Value::None, value.into());
        self
    }

    fn close(mut self, kind: OpType) -> Self {
        self.run.push(Op {
            client: Some(CLIENT.to_owned()),
            ..Op::new(Process::Client(99), kind, CLOSE, Value::None)
        });
        self
    }

    fn fail_close(self) -> ModelVerdict {
        self.close(OpType::Info).disconnect(false).verdict()
    }

    fn verdict(mut self) -> ModelVerdict {
        self.run.push(self.log.to_op()).check()
    }

    /// Ends the member with a fatal error. Returns the cause of the finding, or else the note.
    fn die(self) -> Result<CauseKind, String> {
        let verdict = self.disconnect(true).verdict();
        let mut findings = verdict.findings.iter();
        let finding = findings.find(|finding| finding.anomaly == Anomaly::NeedlessFatalError);
        finding
            .map(|finding| finding.cause.kind)
            .ok_or_else(|| verdict.notes.join("\n"))
    }

    #[track_caller]
    fn assert_justified(self, reason: &str) {
        let note = self.die().unwrap_err();
        assert!(note.contains(reason), "{note}");
    }
}

#[test]
fn a_send_that_fails_while_its_producer_closes_has_one_cause_after_any_error() {
    let closing = || {
        let mut run = sending();
        let close = Op::new(Process::Client(9), OpType::Invoke, CLOSE, Value::None);
        run.run.push(close);
        run
    };
    let rejected = closing().not_leader(1);
    let disconnected = closing()
        .not_leader(1)
        .edit(|request| request.received = None);
    assert_eq!(rejected.fail(), Some(CauseKind::DuringClose));
    assert_eq!(disconnected.fail(), Some(CauseKind::DuringClose));
}

#[test]
fn a_send_that_fails_after_a_retriable_error_is_a_violation_of_the_client() {
    let run = sending().fault("reject-request").not_leader(2);
    let findings = run.send(1, OpType::Info).log_findings();
    let [finding] = &findings[..] else {
        panic!("{findings:?}");
    };
    assert_eq!(finding.anomaly, Anomaly::NeedlessFailure);
    assert_eq!(finding.cause.component, Component::Client);
    assert_eq!(finding.cause.kind, CauseKind::AfterProduceError);
    assert_eq!(finding.request, Some(1));
    assert_eq!(json!(finding)["request"], 1);
    assert_eq!(finding.details["error"], "NOT_LEADER_OR_FOLLOWER");
    assert_eq!(
        finding.recommendation,
        Some(Recommendation::ReportMissingRetry)
    );
    let retried = sending().not_leader(2).real(Api::Produce, 0);
    assert_eq!(retried.send(1, OpType::Ok).log_findings(), []);
}

#[test]
fn a_lost_connection_is_retriable_unless_no_response_is_expected() {
    let lost = || sending().not_leader(1).edit(|lost| lost.received = None);
    assert_eq!(lost().fail(), Some(CauseKind::AfterDisconnect));
    assert_eq!(lost().edit(|lost| lost.fields.acks = Some(0)).fail(), None);
}

#[test]
fn a_send_may_fail_after_an_error_that_is_not_retriable_for_its_api() {
    for (api, code) in [
        (Api::Produce, TOPIC_AUTHORIZATION_FAILED),
        (Api::Produce, CORRUPT_MESSAGE),
        (Api::Produce, OUT_OF_ORDER_SEQUENCE_NUMBER),
        (Api::Metadata, UNKNOWN_TOPIC_OR_PARTITION),
    ] {
        let run = sending().not_leader(1).sequence(0).injected(api, code, 1);
        assert_eq!(run.sequence(1).fail(), None, "{code}");
    }
}

#[test]
fn a_batch_behind_a_failed_one_is_retriable() {
    let refused = |sequence| {
        let run = sending().not_leader(1).sequence(5);
        let run = run.real(Api::Produce, OUT_OF_ORDER_SEQUENCE_NUMBER);
        run.sequence(sequence).fail()
    };
    assert_eq!(refused(6), Some(CauseKind::AfterProduceError));
    assert_eq!(refused(5), None);
}

#[test]
fn a_send_may_fail_when_its_retries_are_used_up() {
    assert!(sending().not_leader(5).fail().is_some());
    assert_eq!(sending().not_leader(6).fail(), None);
    // An attempt can have timed out in the client.
    assert_eq!(sending().not_leader(5).wait(2).fail(), None);
    for (api, code) in [
        (Api::Metadata, LEADER_NOT_AVAILABLE),
        (Api::Produce, UNKNOWN_TOPIC_OR_PARTITION),
    ] {
        assert!(sending().injected(api, code, 3).fail().is_some());
        assert_eq!(sending().injected(api, code, 4).fail(), None);
    }
}

#[test]
fn failures_count_until_the_producer_is_idle() {
    let fail_next = |run: Run| run.not_leader(1).send(2, OpType::Info).log_findings().len();
    let run = || sending().not_leader(5);
    let idle = run().send(1, OpType::Ok).send(2, OpType::Invoke);
    let busy = run().send(2, OpType::Invoke).send(1, OpType::Ok);
    assert_eq!((fail_next(idle), fail_next(busy)), (1, 0));
}

#[test]
fn a_send_may_fail_when_an_older_one_times_out() {
    let fail_next = |seconds| {
        let limits = ClientLimits {
            retries: u32::MAX,
            ..LIMITS
        };
        let run = sending().limited(limits).wait(seconds);
        let run = run.send(2, OpType::Invoke).not_leader(1);
        run.send(2, OpType::Info).log_findings().len()
    };
    assert_eq!((fail_next(8), fail_next(10)), (1, 0));
}

#[test]
fn failures_after_a_justified_one_are_no_findings() {
    let run = sending().not_leader(6).send(1, OpType::Info);
    let run = run.send(2, OpType::Invoke).not_leader(1);
    assert_eq!(run.send(2, OpType::Info).log_findings(), []);
}

#[test]
fn a_send_that_the_library_refused_or_the_harness_abandoned_is_no_finding() {
    let run = || sending().not_leader(1);
    assert_eq!(run().send(1, OpType::Fail).log_findings(), []);
    let mut abandoned = run().send(1, OpType::Info);
    abandoned.run.ops.last_mut().unwrap().mark_abandoned();
    assert_eq!(abandoned.log_findings(), []);
}

#[test]
fn a_failed_send_is_no_finding_without_complete_evidence() {
    let run = || sending().not_leader(1);
    assert_eq!(run().fault("pause").fail(), None);
    assert_eq!(sending().real(Api::Produce, 0).fail(), None);
    let (mut with_gaps, mut without_limits) = (run(), run());
    with_gaps.log.has_gaps = true;
    without_limits.run.header.client_limits = None;
    assert_eq!((with_gaps.fail(), without_limits.fail()), (None, None));
}

#[test]
fn an_error_in_the_metadata_of_a_broker_justifies_failures_until_it_is_corrected() {
    let fail_next = |run: Run| {
        let run = run
            .send(1, OpType::Ok)
            .send(2, OpType::Invoke)
            .not_leader(1);
        run.send(2, OpType::Info).log_findings().len()
    };
    let leaderless = || sending().real(Api::Metadata, LEADER_NOT_AVAILABLE);
    assert_eq!(fail_next(leaderless()), 0);
    assert_eq!(fail_next(leaderless().real(Api::Metadata, 0)), 1);
}

#[test]
fn the_fatal_error_of_a_producer_replaces_its_failed_sends() {
    let anomalies = |code| {
        let mut run = sending()
            .injected(Api::Produce, code, 1)
            .send(1, OpType::Info);
        let (instance, error) = (CLIENT.to_owned(), "broken".to_owned());
        run.run.push(ProducerFailed { instance, error }.to_op());
        Vec::from_iter(run.log_findings().iter().map(|finding| finding.anomaly))
    };
    assert_eq!(anomalies(REQUEST_TIMED_OUT), [Anomaly::NeedlessFatalError]);
    assert_eq!(anomalies(INVALID_PRODUCER_EPOCH), []);
}

#[test]
fn the_fatal_error_of_a_member_is_a_finding_or_a_note() {
    let moved = |count| member().injected(Api::EndTxn, NOT_COORDINATOR, count);
    assert_eq!(moved(1).die(), Ok(CauseKind::AfterEndTxnError));
    assert_eq!(member().die(), Ok(CauseKind::UnjustifiedFatalError));
    moved(4).assert_justified("used up its retries");
    moved(1)
        .wait(10)
        .assert_justified("timeouts may have expired");
    moved(1).fault("kill").assert_justified("fault (kill)");
    let fenced = moved(1).real(Api::EndTxn, PRODUCER_FENCED);
    fenced.assert_justified("EndTxn had returned PRODUCER_FENCED");
    let expired = moved(1).real(Api::Heartbeat, UNKNOWN_MEMBER_ID);
    expired.assert_justified("Heartbeat had returned UNKNOWN_MEMBER_ID");
}

#[test]
fn the_cause_is_the_error_that_the_client_names_or_else_the_last_one() {
    let offset_commit = CauseKind::AfterTxnOffsetCommitError;
    for (error, expected) in [
        ("partition 0: UNKNOWN_TOPIC_OR_PARTITION", offset_commit),
        ("UnknownTopicOrPartitionException", offset_commit),
        ("Broker: Unknown topic or partition", offset_commit),
        ("broken", CauseKind::AfterReadError),
    ] {
        let run = member()
            .injected(Api::TxnOffsetCommit, UNKNOWN_TOPIC_OR_PARTITION, 1)
            .wait(1)
            .injected(Api::Fetch, NOT_LEADER_OR_FOLLOWER, 1);
        let verdict = run.disconnect_after(error, true).verdict();
        assert_eq!(verdict.findings[0].cause.kind, expected, "{error}");
    }
}

#[test]
fn a_fetch_that_the_client_abandons_as_it_gives_up_is_not_the_cause() {
    let run = member()
        .real(Api::InitProducerId, CONCURRENT_TRANSACTIONS)
        .wait(1)
        .real(Api::Fetch, 0)
        .edit(|fetch| (fetch.response, fetch.received) = (None, None));
    assert_eq!(run.die(), Ok(CauseKind::AfterInitProducerIdError));
}

#[test]
fn the_broker_is_at_fault_only_if_the_batch_that_it_rejects_continues_the_log() {
    let batch = |run: Run, code, sequence| {
        let run = run.real(Api::Produce, code).sequence(sequence);
        run.edit(|request| request.fields.values = vec![1, 2])
    };
    let hold = |request: &mut Request| {
        (request.response, request.received) = (None, None);
        request.released_ns = Some(request.sent_ns);
    };
    for (sequence, expected) in [
        (2, CauseKind::RejectedSequence),
        (1, CauseKind::AfterProduceError),
        (3, CauseKind::AfterProduceError),
    ] {
        let held = batch(member(), 0, 0).edit(hold);
        let retried = batch(held, 0, 0);
        let rejected = batch(retried, OUT_OF_ORDER_SEQUENCE_NUMBER, sequence);
        assert_eq!(rejected.die(), Ok(expected), "{sequence}");
    }
}

#[test]
fn the_broker_is_at_fault_only_if_a_late_copy_has_reached_it() {
    let batch = |run: Run, code, sequence| {
        let run = run.real(Api::Produce, code).sequence(sequence);
        run.edit(|request| request.fields.values = vec![1, 2])
    };
    let lose = |request: &mut Request| (request.response, request.received) = (None, None);
    let retried = batch(batch(member(), 0, 0).edit(lose), 0, 0);
    let rejected = batch(retried, OUT_OF_ORDER_SEQUENCE_NUMBER, 2);
    assert_eq!(rejected.die(), Ok(CauseKind::AfterProduceError));
}

/// Starts a run in which a member has lost its coordinator, and has begun to close.
fn closing() -> Run {
    member()
        .injected(Api::OffsetCommit, NOT_COORDINATOR, 1)
        .close(OpType::Invoke)
}

#[test]
fn a_close_that_times_out_without_waiting_for_a_broker_is_a_violation_of_the_client() {
    let run = closing().wait(2).real(Api::Metadata, 0).real(Api::Fetch, 0);
    let verdict = run.fail_close();
    assert_eq!(verdict.violations, [Anomaly::NeedlessFailure]);
    let cause = &verdict.findings[0].cause;
    assert_eq!(
        (cause.component, cause.kind),
        (Component::Client, CauseKind::InClose)
    );
}

#[test]
fn a_last_fetch_excuses_a_close_only_if_it_may_have_waited_for_it() {
    let unanswered_fetch = |run: Run| {
        let lose = |request: &mut Request| (request.response, request.received) = (None, None);
        run.real(Api::Fetch, 0).edit(lose)
    };
    let after_the_timeout = unanswered_fetch(closing().wait(2));
    assert_eq!(
        after_the_timeout.fail_close().violations,
        [Anomaly::NeedlessFailure]
    );
    let before_the_timeout = unanswered_fetch(closing().wait(1)).wait(2);
    assert_eq!(before_the_timeout.fail_close().violations, []);
    let awaited = unanswered_fetch(closing().wait(2))
        .edit(|request| request.ended_ns += 1_000_000_000)
        .wait(1);
    assert_eq!(awaited.fail_close().violations, []);
}

#[test]
fn a_close_may_fail_at_once_or_after_it_has_waited_for_a_broker() {
    let not_found = |run: Run| run.injected(Api::FindCoordinator, COORDINATOR_NOT_AVAILABLE, 1);
    let slow_leave = closing()
        .real(Api::LeaveGroup, 0)
        .edit(|request| request.ended_ns += 1_900_000_000);
    let no_leader = closing()
        .wait(2)
        .injected(Api::Metadata, LEADER_NOT_AVAILABLE, 1);
    for (case, run) in [
        ("at once", member().wait(2).close(OpType::Invoke)),
        ("retries", not_found(not_found(closing()).wait(2))),
        ("slow response", slow_leave.wait(2)),
        ("failed metadata", no_leader),
        ("earlier error", not_found(closing()).wait(2)),
        ("late lookup", closing().fault("delay-response").wait(2)),
        ("paused broker", closing().fault("pause").wait(2)),
    ] {
        assert_eq!(run.fail_close().violations, [], "{case}");
    }
}

#[test]
fn a_slow_close_that_succeeds_is_no_finding() {
    let mut run = closing().wait(2).close(OpType::Ok);
    run.run.ok(CLIENT, DISCONNECT, Value::None, Value::None);
    assert_eq!(run.verdict().violations, []);
}

#[test]
fn an_error_that_leaves_a_member_usable_is_only_a_note() {
    let run = member().injected(Api::EndTxn, NOT_COORDINATOR, 1);
    let verdict = run.disconnect(false).verdict();
    assert_eq!(verdict.violations, []);
    assert!(
        verdict.notes.join("").contains("app-1 was restarted"),
        "{verdict:?}"
    );
}

#[test]
fn errors_that_a_member_has_overcome_justify_nothing() {
    let run = member()
        .real(Api::JoinGroup, MEMBER_ID_REQUIRED)
        .real(Api::JoinGroup, 0)
        .injected(Api::AddOffsetsToTxn, CONCURRENT_TRANSACTIONS, 9)
        .real(Api::AddOffsetsToTxn, 0)
        .injected(Api::FindCoordinator, COORDINATOR_NOT_AVAILABLE, 9);
    let mut run = run.wait(1);
    let records = [("input-0".to_owned(), vec![(0, 1)])].into_iter().collect();
    let polled = Value::Poll(Some(records));
    run.run.ok(CLIENT, "poll", Value::Poll(None), polled);
    let run = run.injected(Api::EndTxn, NOT_COORDINATOR, 1);
    assert_eq!(run.die(), Ok(CauseKind::AfterEndTxnError));
}

#[test]
fn a_member_is_justified_only_by_requests_that_may_be_its_own() {
    let fenced = || member().real(Api::EndTxn, PRODUCER_FENCED);
    let other = fenced().edit(|request| request.client = "app-2".to_owned());
    assert!(other.die().is_ok());
    let mut unnamed = fenced();
    for request in &mut unnamed.log.requests {
        request.client = "local".to_owned();
    }
    unnamed.assert_justified("PRODUCER_FENCED");
    let mut restarted = fenced().disconnect(true);
    let connected = json!({"incarnation": 2}).into();
    restarted.run.ok(CLIENT, CONNECT, Value::None, connected);
    assert!(restarted.real(Api::Metadata, 0).die().is_ok());
}

#[test]
fn a_member_that_exits_by_itself_is_a_finding_in_every_workload() {
    for (expected, violations) in [(false, &[Anomaly::ClientCrash][..]), (true, &[])] {
        let mut run = member();
        let exit = json!({"instance": CLIENT, "incarnation": 1, "code": 2, "expected": expected});
        let exit = Op::new(Process::Nemesis, OpType::Info, "instance-exit", exit.into());
        run.run.push(exit);
        assert_eq!(run.verdict().violations, violations);
    }
}
