//! Tests what is inferred from constructed requests. Each has a correct client and a faulty one.

use plimsoll_checkers_core::cause::Component::{Broker, Client, Unknown};
use plimsoll_checkers_core::history::calls::{COMMITTED, CallSettings};
use plimsoll_checkers_core::history::events::{
    InstanceExit, InstanceStart, ProducerFailed, ScenarioIncomplete, Stall, StepDone, StepOutcome,
    TopicRead,
};
use plimsoll_checkers_core::history::member::{
    COMMIT, CONNECT, CommitMode, GroupSettings, RebalanceProtocol, commit_value,
};
use plimsoll_checkers_core::history::pipeline::{CommittedOffsets, GroupMember, GroupState};
use plimsoll_checkers_core::history::request_log::{Api, Fields, Request, RequestLog, Response};
use plimsoll_checkers_core::history::txn::{EMPTY_TXN, TXN, mark_planned_abort};
use plimsoll_checkers_core::history::{Observation, Op, OpType, Process, SendMop, Value};
use serde_json::json;

use super::*;

const KEY: &str = "log-0";
const CLIENT: &str = "app-1";
const TIMED_OUT: i16 = 7;
const UNKNOWN_MEMBER_ID: i16 = 25;
const OUT_OF_ORDER: i16 = 45;
const UNKNOWN_LEADER_EPOCH: i16 = 75;
/// How long a member must stall.
const LIMIT_MS: u64 = 1;

/// A history and its request log. Events are 10 ns apart.
#[derive(Default)]
struct Run {
    ops: Vec<Op>,
    request_log: RequestLog,
    now_ns: u64,
}

impl Run {
    fn event(&mut self, kind: OpType, f: &str, value: Value) {
        self.now_ns += 10;
        self.ops.push(Op {
            index: self.ops.len() as u64,
            time: self.now_ns,
            client: Some(CLIENT.to_owned()),
            ..Op::new(Process::Client(0), kind, f, value)
        });
    }

    fn observe(&mut self, observation: &impl Observation) -> &mut Self {
        self.now_ns += 10;
        self.ops.push(Op {
            index: self.ops.len() as u64,
            time: self.now_ns,
            ..observation.to_op()
        });
        self
    }

    /// Ends the scenario with a wait that timed out.
    fn time_out(&mut self, stall: Stall) -> &mut Self {
        self.observe(&ScenarioIncomplete {
            reason: String::new(),
            stall: Some(stall),
        })
    }

    /// Records a send or a transaction of one record.
    fn report(&mut self, f: &str, value: i64, kind: OpType, offset: Option<i64>) -> &mut Self {
        let key = KEY.to_owned();
        self.event(kind, f, Value::Send(vec![SendMop { key, offset, value }]));
        self
    }

    fn acked(&mut self, value: i64, offset: i64) -> &mut Self {
        self.report("send", value, OpType::Invoke, None).report(
            "send",
            value,
            OpType::Ok,
            Some(offset),
        )
    }

    fn read(&mut self, records: &[(i64, i64)]) -> &mut Self {
        let records = [(KEY.to_owned(), records.to_vec())].into_iter().collect();
        self.event(OpType::Invoke, "poll", Value::Poll(None));
        self.event(OpType::Ok, "poll", Value::Poll(Some(records)));
        self
    }

    /// `code` is the error in the response, if there was one. The base offset is always 0.
    fn request(&mut self, api: Api, fields: Fields, code: Option<i16>) -> &mut Self {
        self.now_ns += 10;
        let response = code.map(|code| Response {
            time_ns: self.now_ns + 1,
            error: (code != 0).then_some(code),
            fields: Fields {
                offset: Some(0),
                ..Fields::default()
            },
        });
        self.request_log.requests.push(Request {
            sent_ns: self.now_ns,
            client: CLIENT.to_owned(),
            node: "n1".to_owned(),
            api,
            partition: Some(KEY.to_owned()),
            fields,
            is_forwarded: true,
            received: response.clone(),
            response,
            ..Request::default()
        });
        self
    }

    /// Records a Metadata response that describes the partition.
    fn tell(&mut self, topic_id: &str, leader: &str, leader_epoch: i32) -> &mut Self {
        self.request(Api::Metadata, Fields::default(), Some(0));
        let request = self.request_log.requests.last_mut().unwrap();
        request.received.as_mut().unwrap().fields = Fields {
            topic_id: Some(topic_id.to_owned()),
            leader: Some(leader.to_owned()),
            leader_epoch: Some(leader_epoch),
            ..Fields::default()
        };
        self
    }

    fn produce(&mut self, value: i64, sequence: i32, code: Option<i16>) -> &mut Self {
        let fields = Fields {
            producer: Some((7, 0)),
            sequence: Some(sequence),
            values: vec![value],
            ..Fields::default()
        };
        self.request(Api::Produce, fields, code)
    }

    fn fetch(&mut self, offset: i64, end_offset: i64) -> &mut Self {
        self.request(Api::Fetch, Fields::default(), Some(0));
        let request = self.request_log.requests.last_mut().unwrap();
        request.fields.offset = Some(offset);
        request.received.as_mut().unwrap().fields.end_offset = Some(end_offset);
        self
    }

    fn end_txn(&mut self, is_commit: bool, code: Option<i16>) -> &mut Self {
        let fields = Fields {
            is_commit: Some(is_commit),
            ..Fields::default()
        };
        self.request(Api::EndTxn, fields, code)
    }

    fn commit(&mut self, offset: i64, generation: i32) -> &mut Self {
        let fields = Fields {
            offset: Some(offset),
            generation: Some(generation),
            ..Fields::default()
        };
        self.request(Api::OffsetCommit, fields, Some(0)).read(&[])
    }

    fn history(&self) -> History {
        let group = GroupSettings {
            commit: CommitMode::Auto,
            rebalance: RebalanceProtocol::Consumer,
            static_membership: false,
            max_poll_records: 1,
            assignment_limit_ms: LIMIT_MS,
            calls: None,
        };
        let header =
            json!({"plimsoll": 1, "clients": {CLIENT: {"producer": CLIENT}}, "group": group});
        let header = serde_json::from_value(header).unwrap();
        History::new(Some(header), self.ops.clone()).unwrap()
    }

    /// Indexes the history together with its request log.
    fn timeline(&self) -> Timeline {
        let history = self.history();
        let log = Op {
            index: self.ops.len() as u64,
            time: self.now_ns,
            ..self.request_log.to_op()
        };
        let ops = [history.ops(), &[log]].concat();
        Timeline::new(&History::new(history.header().cloned(), ops).unwrap())
    }

    /// Makes `violation` cite every event.
    fn cite(&self, violation: Finding) -> Finding {
        let ops = self.ops.iter().map(|op| op.index).collect();
        Finding { ops, ..violation }
    }

    fn cause(&self, anomaly: Anomaly, values: &[i64]) -> (Component, Option<CauseKind>) {
        let (history, found) = (self.history(), self.cite(violation(anomaly, values, None)));
        let cause = Analysis::new(&history, &self.timeline()).cause_of(&found);
        (cause.component, cause.kind.known())
    }
}

fn violation(anomaly: Anomaly, values: &[i64], kind: Option<CauseKind>) -> Finding {
    Finding {
        key: KEY.to_owned(),
        values: values.to_vec(),
        cause: Unknown.because("").through(kind),
        ..Finding::of(anomaly)
    }
}

/// Record 1 is stored although its request timed out, and record 2 is acknowledged but missing.
fn loss() -> Run {
    let mut run = Run::default();
    run.produce(1, 0, Some(TIMED_OUT))
        .acked(2, 0)
        .read(&[(0, 1)]);
    run
}

#[test]
fn a_loss_is_due_to_the_broker_only_if_it_acknowledged_a_new_sequence_number() {
    let cause_of_loss = |run: &Run| run.cause(Anomaly::LostWrite, &[2]);
    assert_eq!(cause_of_loss(loss().produce(2, 1, Some(0))), (Broker, None));
    for (run, cause_kind) in [
        (&*loss().produce(2, 0, Some(0)), CauseKind::ReusedSequence),
        (
            &*loss().produce(2, 1, Some(TIMED_OUT)),
            CauseKind::NeverAcknowledged,
        ),
        (&loss(), CauseKind::NeverSent),
    ] {
        assert_eq!(cause_of_loss(run), (Client, Some(cause_kind)));
    }
}

#[test]
fn a_loss_behind_an_accepted_first_batch_is_explained_as_an_implicit_acknowledgment() {
    for (earlier_code, is_implicit) in [(TIMED_OUT, true), (0, false)] {
        let mut run = Run::default();
        run.produce(1, 0, Some(earlier_code))
            .produce(2, 1, Some(TIMED_OUT))
            .produce(3, 2, Some(0))
            .acked(2, 0);
        let history = run.history();
        let found = run.cite(violation(Anomaly::LostWrite, &[2], None));
        let cause = Analysis::new(&history, &run.timeline()).cause_of(&found);
        assert_eq!(
            (cause.component, cause.kind),
            (Client, CauseKind::NeverAcknowledged)
        );
        assert_eq!(cause.evidence.contains("KAFKA-15591"), is_implicit);
    }
}

#[test]
fn a_new_epoch_is_due_to_the_client_if_a_failed_batch_explains_every_sequence_error() {
    let kind = CauseKind::NewEpochWithoutFailure;
    for (retry_code, next_code, component) in [
        (TIMED_OUT, OUT_OF_ORDER, Client),
        (0, OUT_OF_ORDER, Unknown),
        (OUT_OF_ORDER, OUT_OF_ORDER, Unknown),
        (TIMED_OUT, 0, Unknown),
    ] {
        let mut run = Run::default();
        run.produce(1, 0, None)
            .produce(1, 0, Some(retry_code))
            .produce(2, 1, Some(next_code));
        let history = run.history();
        let found = violation(Anomaly::Duplicate, &[1], Some(kind));
        let cause = Analysis::new(&history, &run.timeline()).cause_of(&found);
        assert_eq!((cause.component, cause.kind), (component, kind));
    }
}

#[test]
fn a_loss_in_a_changed_topic_is_due_to_the_client_without_an_acknowledgment() {
    for (value, code, expected) in [
        (1, 0, (Client, Some(CauseKind::NeverSent))),
        (2, TIMED_OUT, (Client, Some(CauseKind::NeverAcknowledged))),
        (2, 0, (Unknown, None)),
    ] {
        let mut run = Run::default();
        run.produce(value, 0, Some(code));
        assert_eq!(run.cause(Anomaly::ChangedTopicLoss, &[2]), expected);
    }
}

#[test]
fn a_sequence_number_was_reused_in_a_changed_topic_only_if_that_topic_has_the_other_record() {
    for (records, expected) in [
        (vec![(0, 1)], (Client, Some(CauseKind::ReusedSequence))),
        (Vec::new(), (Unknown, None)),
    ] {
        let mut run = Run::default();
        run.produce(1, 0, Some(0)).produce(2, 0, Some(0));
        run.observe(&TopicRead {
            records,
            ..TopicRead::default()
        });
        assert_eq!(run.cause(Anomaly::ChangedTopicLoss, &[2]), expected);
    }
}

#[test]
fn a_client_did_not_reuse_a_sequence_number_if_the_broker_reused_its_producer_id() {
    let mut run = loss();
    run.produce(2, 0, Some(0));
    for expected in [(Client, Some(CauseKind::ReusedSequence)), (Unknown, None)] {
        run.request(Api::InitProducerId, Fields::default(), Some(0));
        let init = run.request_log.requests.last_mut().unwrap();
        init.received.as_mut().unwrap().fields.producer = Some((7, 0));
        assert_eq!(run.cause(Anomaly::LostWrite, &[2]), expected);
    }
}

#[test]
fn a_request_log_with_gaps_or_without_the_producer_proves_nothing() {
    let mut run = loss();
    run.request_log.has_gaps = true;
    assert_eq!(run.cause(Anomaly::LostWrite, &[2]), (Unknown, None));
    run.request_log = RequestLog::default();
    assert_eq!(run.cause(Anomaly::LostWrite, &[2]), (Unknown, None));
}

#[test]
fn a_record_of_the_harness_was_not_withheld_by_the_client() {
    let mut run = loss();
    run.ops.iter_mut().for_each(|op| op.client = None);
    assert_eq!(run.cause(Anomaly::LostWrite, &[2]), (Unknown, None));
}

#[test]
fn an_offset_is_misreported_only_if_the_response_had_another() {
    for (offset, expected) in [
        (0, (Unknown, None)),
        (5, (Client, Some(CauseKind::MisreportedOffset))),
    ] {
        let mut run = Run::default();
        run.produce(1, 0, Some(0)).acked(1, offset);
        assert_eq!(run.cause(Anomaly::Duplicate, &[1]), expected);
    }
}

#[test]
fn a_reordering_is_due_to_the_client_only_if_it_sent_the_later_record_first() {
    for (requests, cause_kind) in [
        (&[(1, None), (2, Some(0))][..], None),
        (
            &[(2, Some(0)), (1, Some(0))],
            Some(CauseKind::SentOutOfOrder),
        ),
        (
            &[(1, Some(6)), (2, Some(0)), (1, Some(0))],
            Some(CauseKind::SentOutOfOrder),
        ),
    ] {
        let mut run = Run::default();
        for &(value, code) in requests {
            run.produce(value, value as i32, code);
        }
        let component = cause_kind.map_or(Unknown, |_| Client);
        assert_eq!(
            run.cause(Anomaly::ProducerOrder, &[1, 2]),
            (component, cause_kind)
        );
    }
}

#[test]
fn only_an_unanswered_end_with_the_other_outcome_can_tear_the_next_transaction() {
    for (is_commit, code, cause_kind) in [
        (false, None, CauseKind::LateEndTxn),
        (true, None, CauseKind::WrongMarker),
        (false, Some(0), CauseKind::WrongMarker),
    ] {
        let mut run = Run::default();
        run.report(TXN, 1, OpType::Invoke, None)
            .report(TXN, 1, OpType::Fail, None);
        run.end_txn(is_commit, code).end_txn(is_commit, Some(0));
        run.report(TXN, 2, OpType::Invoke, None)
            .produce(2, 0, Some(0));
        run.end_txn(true, Some(0))
            .report(TXN, 2, OpType::Ok, Some(0));
        assert_eq!(
            run.cause(Anomaly::TornTransaction, &[2]).1,
            Some(cause_kind)
        );
    }
}

#[test]
fn a_late_commit_explains_a_missing_record_only_if_the_producer_gave_up_before_its_append() {
    const REFUSED: Option<i16> = Some(48);
    for (earlier_end, write, is_commit, is_late) in [
        (None, REFUSED, false, true),
        (Some(0), REFUSED, false, false),
        (None, Some(0), false, false),
        (None, REFUSED, true, false),
    ] {
        let mut run = Run::default();
        run.report(TXN, 1, OpType::Invoke, None);
        run.end_txn(true, earlier_end).end_txn(true, Some(0));
        run.report(TXN, 1, OpType::Ok, Some(0));
        run.report(TXN, 2, OpType::Invoke, None)
            .produce(2, 0, write);
        run.end_txn(is_commit, REFUSED);
        run.report(TXN, 2, OpType::Fail, None);
        let torn = violation(
            Anomaly::TornTransaction,
            &[2],
            Some(CauseKind::MissingFromLog),
        );
        let history = run.history();
        let found = Analysis::new(&history, &run.timeline()).cause_of(&run.cite(torn));
        assert_eq!(found.kind.known() == Some(CauseKind::LateEndTxn), is_late);
        assert_eq!(found.evidence.contains("never asked to commit"), is_late);
    }
}

#[test]
fn brokers_tore_a_transaction_if_they_acknowledged_its_abort_after_its_last_write() {
    for (is_commit, end, writes_again, is_broker) in [
        (false, Some(0), false, true),
        (false, None, false, false),
        (false, Some(0), true, false),
        (true, Some(0), false, false),
    ] {
        let mut run = Run::default();
        run.report(TXN, 1, OpType::Invoke, None).produce(1, 0, None);
        run.end_txn(is_commit, end);
        if writes_again {
            run.produce(2, 1, Some(0));
        }
        run.report(TXN, 1, OpType::Fail, None);
        let torn = violation(
            Anomaly::TornTransaction,
            &[1],
            Some(CauseKind::MissingFromLog),
        );
        let history = run.history();
        let found = Analysis::new(&history, &run.timeline()).cause_of(&run.cite(torn));
        assert_eq!(found.component == Broker, is_broker);
        assert_eq!(found.kind == CauseKind::WrongMarker, is_broker);
    }
}

#[test]
fn an_unanswered_write_of_another_record_can_have_joined_the_next_transaction() {
    for state in [CauseKind::MissingFromLog, CauseKind::AbortedInLog] {
        let mut run = Run::default();
        run.report(TXN, 1, OpType::Invoke, None).produce(2, 0, None);
        run.end_txn(false, Some(0));
        run.report(TXN, 1, OpType::Fail, None);
        let torn = violation(Anomaly::TornTransaction, &[1], Some(state));
        let history = run.history();
        let found = Analysis::new(&history, &run.timeline()).cause_of(&run.cite(torn));
        assert_eq!(found.kind, CauseKind::WriteAfterEnd);
    }
}

#[test]
fn a_late_end_outlasts_only_transactions_without_records() {
    for (between, cause_kind) in [(EMPTY_TXN, Some(CauseKind::LateEndTxn)), (TXN, None)] {
        let mut run = Run::default();
        run.report(TXN, 1, OpType::Invoke, None);
        run.end_txn(true, None).end_txn(true, Some(0));
        run.report(TXN, 1, OpType::Ok, Some(0));
        run.report(between, 3, OpType::Invoke, None);
        run.end_txn(true, Some(0));
        run.report(between, 3, OpType::Ok, Some(1));
        run.report(TXN, 2, OpType::Invoke, None)
            .produce(2, 0, Some(0));
        run.end_txn(true, Some(0))
            .report(TXN, 2, OpType::Ok, Some(2));
        assert_eq!(run.cause(Anomaly::PrecommittedRead, &[2]).1, cause_kind);
    }
}

#[test]
fn only_an_unanswered_write_can_follow_the_end_of_its_transaction() {
    for (code, cause_kind) in [
        (None, CauseKind::WriteAfterEnd),
        (Some(0), CauseKind::WrongMarker),
    ] {
        let mut run = Run::default();
        run.report(TXN, 1, OpType::Invoke, None).produce(1, 0, code);
        run.report(TXN, 1, OpType::Fail, None)
            .end_txn(false, Some(0));
        assert_eq!(
            run.cause(Anomaly::HangingTransaction, &[1]).1,
            Some(cause_kind)
        );
    }
}

#[test]
fn a_rollback_is_due_to_the_client_only_if_it_sent_the_lower_offset() {
    let stale = (Client, Some(CauseKind::StaleCommit));
    for ((offset, generation), expected) in [
        ((4, 1), stale),
        ((4, 0), (Unknown, None)),
        ((9, 1), (Unknown, None)),
    ] {
        let mut run = Run::default();
        run.commit(8, 1).commit(offset, generation);
        assert_eq!(run.cause(Anomaly::CommitRegression, &[]), expected);
    }
}

#[test]
fn the_late_retry_of_a_commit_is_the_cause_of_a_rollback_and_of_a_rewind() {
    const COORDINATOR_LOAD_IN_PROGRESS: i16 = 14;
    for (first_code, is_retry) in [(COORDINATOR_LOAD_IN_PROGRESS, true), (0, false)] {
        let first = Fields {
            offset: Some(4),
            generation: Some(1),
            ..Fields::default()
        };
        let mut run = Run::default();
        run.request(Api::OffsetCommit, first, Some(first_code));
        run.commit(8, 1).commit(4, 1).read(&[(4, 5)]);
        let history = run.history();
        let timeline = run.timeline();
        let analysis = Analysis::new(&history, &timeline);
        for (anomaly, kind) in [
            (Anomaly::CommitRegression, None),
            (Anomaly::PositionRewind, Some(CauseKind::AfterAssignment)),
        ] {
            let cause = analysis.cause_of(&run.cite(violation(anomaly, &[], kind)));
            assert_eq!(cause.kind == CauseKind::ReorderedCommits, is_retry);
        }
    }
}

#[test]
fn a_redelivery_is_explained_by_a_commit_that_follows_the_leave() {
    use Api::{JoinGroup, LeaveGroup, OffsetCommit};
    const UNKNOWN_MEMBER_ID: i16 = 25;
    let unexplained = CauseKind::UncommittedRevocation;
    let rejected = Some(UNKNOWN_MEMBER_ID);
    for (apis, response, expected) in [
        (
            &[LeaveGroup, OffsetCommit][..],
            rejected,
            CauseKind::CommitAfterLeave,
        ),
        (&[LeaveGroup, OffsetCommit], None, unexplained),
        (&[OffsetCommit, LeaveGroup], rejected, unexplained),
        (
            &[JoinGroup, LeaveGroup, OffsetCommit],
            rejected,
            unexplained,
        ),
    ] {
        let mut run = Run::default();
        run.request(Api::SyncGroup, Fields::default(), Some(0))
            .read(&[]);
        for &api in apis {
            let code = if api == OffsetCommit {
                response
            } else {
                Some(0)
            };
            run.request(api, Fields::default(), code);
        }
        let mut found = run.cite(violation(Anomaly::Redelivery, &[], Some(unexplained)));
        found.cause.component = Client;
        let cause = Analysis::new(&run.history(), &run.timeline()).cause_of(&found);
        assert_eq!(
            (cause.component, cause.kind.known()),
            (Client, Some(expected))
        );
    }
}

#[test]
fn the_commits_of_a_rollback_are_examined_although_it_has_a_cause() {
    let mut run = Run::default();
    run.commit(8, 1).commit(4, 1);
    let history = run.history();
    let timeline = run.timeline();
    let analysis = Analysis::new(&history, &timeline);
    for cause_kind in [CauseKind::UnfencedCommit, CauseKind::StaleCommit] {
        let found = run.cite(violation(Anomaly::CommitRegression, &[], Some(cause_kind)));
        let inference = analysis.infer(&found);
        assert_eq!(inference.kind, Some(CauseKind::StaleCommit));
        assert_eq!(inference.requests, [0, 1]);
    }
}

#[test]
fn a_client_may_commit_a_lower_offset_after_the_coordinator_has_lost_the_higher_one() {
    let mut run = Run::default();
    run.commit(8, 1)
        .request(Api::OffsetFetch, Fields::default(), Some(0))
        .commit(4, 2);
    assert_eq!(run.cause(Anomaly::CommitRegression, &[]), (Unknown, None));
}

#[test]
fn a_stall_follows_a_failed_offset_fetch_only_if_the_client_went_no_further() {
    const NOT_COORDINATOR: i16 = 16;
    for (next, cause_kind) in [
        (Api::Heartbeat, CauseKind::OffsetFetchError),
        (Api::OffsetFetch, CauseKind::NeverFetched),
        (Api::Fetch, CauseKind::NeverFetched),
    ] {
        let mut run = Run::default();
        run.request(Api::OffsetFetch, Fields::default(), Some(NOT_COORDINATOR));
        run.request_log.requests[0].partition = None;
        run.request(next, Fields::default(), Some(0)).read(&[]);
        assert_eq!(run.cause(Anomaly::StuckPartition, &[]).1, Some(cause_kind));
    }
}

#[test]
fn an_application_that_reads_its_committed_offsets_neither_hides_nor_fakes_a_failed_lookup() {
    const NOT_COORDINATOR: i16 = 16;
    for (of_library, of_application, cause_kind) in [
        (NOT_COORDINATOR, 0, CauseKind::OffsetFetchError),
        (0, NOT_COORDINATOR, CauseKind::AfterPause),
    ] {
        let mut run = Run::default();
        run.request(Api::OffsetFetch, Fields::default(), Some(of_library));
        run.event(OpType::Invoke, COMMITTED, Value::None);
        run.request(Api::OffsetFetch, Fields::default(), Some(of_application));
        run.event(OpType::Ok, COMMITTED, Value::None);
        let history = run.read(&[]).history();
        let last_call = Some(CauseKind::AfterPause);
        let found = run.cite(violation(Anomaly::StuckPartition, &[], last_call));
        let cause = Analysis::new(&history, &run.timeline()).cause_of(&found);
        assert_eq!(cause.kind.known(), Some(cause_kind));
    }
}

#[test]
fn a_stalled_group_has_the_cause_of_a_stuck_partition_after_a_failed_offset_fetch() {
    const NOT_COORDINATOR: i16 = 16;
    for (next, expected) in [
        (Api::Heartbeat, Some(CauseKind::OffsetFetchError)),
        (Api::Fetch, None),
    ] {
        let mut run = Run::default();
        run.request(Api::OffsetFetch, Fields::default(), Some(NOT_COORDINATOR))
            .request(next, Fields::default(), Some(0))
            .time_out(Stall::Consumers);
        let history = run.history();
        let timeline = run.timeline();
        let found = stalls(
            &history,
            &timeline,
            Some(&Analysis::new(&history, &timeline)),
        );
        assert_eq!(found[0].cause.kind.known(), expected);
    }
}

#[test]
fn a_member_that_has_ended_need_not_repeat_its_offset_fetch() {
    const NOT_COORDINATOR: i16 = 16;
    let exit = json!({"instance": CLIENT, "expected": true});
    let exit: InstanceExit = serde_json::from_value(exit).unwrap();
    let start = InstanceStart {
        instance: CLIENT.to_owned(),
        incarnation: 2,
    };
    for is_restarted in [false, true] {
        let mut run = Run::default();
        if is_restarted {
            run.observe(&exit).observe(&start);
        }
        run.request(Api::OffsetFetch, Fields::default(), Some(NOT_COORDINATOR));
        if !is_restarted {
            run.observe(&exit);
        }
        let history = run.time_out(Stall::Consumers).history();
        let timeline = run.timeline();
        let found = stalls(
            &history,
            &timeline,
            Some(&Analysis::new(&history, &timeline)),
        );
        let is_blamed = found[0].cause.kind == CauseKind::OffsetFetchError;
        assert_eq!(is_blamed, is_restarted);
    }
}

#[test]
fn a_stall_keeps_its_cause_unless_a_fetch_response_explains_it() {
    for (code, cause_kind) in [(0, CauseKind::AfterPause), (6, CauseKind::FetchError)] {
        let mut run = Run::default();
        run.request(Api::Fetch, Fields::default(), Some(code))
            .read(&[]);
        let history = run.history();
        let found = run.cite(violation(
            Anomaly::StuckPartition,
            &[],
            Some(CauseKind::AfterPause),
        ));
        let cause = Analysis::new(&history, &run.timeline()).cause_of(&found);
        assert_eq!(cause.kind.known(), Some(cause_kind));
    }
}

#[test]
fn a_fetch_from_before_the_assignment_does_not_explain_a_stall() {
    let mut run = Run::default();
    run.request(Api::Fetch, Fields::default(), Some(6));
    run.event(OpType::Invoke, "assigned", Value::None);
    run.event(OpType::Ok, "assigned", Value::None);
    let (_, cause_kind) = run.read(&[]).cause(Anomaly::StuckPartition, &[]);
    assert_eq!(cause_kind, Some(CauseKind::NeverFetched));
}

#[test]
fn an_owner_ignored_its_metadata_only_if_a_broker_rejects_another_epoch() {
    use CauseKind::{FetchError, IgnoredLeader, IgnoredTopicId};
    for ((topic_id, told), used, is_injected, expected) in [
        (("new", 0), 3, false, (Client, IgnoredTopicId)),
        (("old", 4), 3, false, (Client, IgnoredLeader)),
        // The response is stale, or the client may know more.
        (("old", 2), 3, false, (Unknown, IgnoredLeader)),
        (("old", 4), 5, false, (Unknown, IgnoredLeader)),
        (("new", 0), 0, false, (Unknown, FetchError)),
        (("new", 0), 3, true, (Unknown, FetchError)),
    ] {
        let mut run = Run::default();
        run.tell("old", "n1", 3).tell(topic_id, "n1", told);
        let fields = Fields {
            leader_epoch: Some(used),
            ..Fields::default()
        };
        for _ in 0..2 {
            run.request(Api::Fetch, fields.clone(), Some(UNKNOWN_LEADER_EPOCH));
        }
        if is_injected {
            run.request_log.requests[3].response = Some(Response::default());
        }
        let found = run.read(&[]).cause(Anomaly::StuckPartition, &[]);
        assert_eq!(found, (expected.0, Some(expected.1)));
    }
}

#[test]
fn a_producer_ignored_a_new_topic_only_if_it_was_told_another_leader() {
    const NOT_LEADER: i16 = 6;
    for (leader, code, expected) in [
        ("n2", NOT_LEADER, (Client, Some(CauseKind::IgnoredTopicId))),
        ("n1", NOT_LEADER, (Unknown, None)),
        ("n2", TIMED_OUT, (Unknown, None)),
    ] {
        let mut run = Run::default();
        run.tell("old", "n1", 3).tell("new", leader, 0);
        run.produce(2, 1, Some(code)).produce(2, 1, Some(code));
        assert_eq!(run.cause(Anomaly::StuckProducer, &[2]), expected);
    }
}

#[test]
fn an_owner_needs_a_refresh_only_if_its_metadata_was_rejected() {
    for (code, cause_kind) in [
        (UNKNOWN_LEADER_EPOCH, CauseKind::NoMetadataRefresh),
        (0, CauseKind::NeverFetched),
    ] {
        let mut run = Run::default();
        run.tell("old", "n1", 3).now_ns += LIMIT_MS * 1_000_000;
        run.request(Api::Fetch, Fields::default(), Some(code));
        let found = run.read(&[]).cause(Anomaly::StuckPartition, &[]);
        assert_eq!(found, (Unknown, Some(cause_kind)));
    }
}

#[test]
fn an_assignee_stopped_refreshing_only_if_it_still_sends_other_requests() {
    use CauseKind::{NoMetadataRefresh, StaleMember, UnclaimedAssignment};
    const BEAT: Api = Api::ConsumerGroupHeartbeat;
    for (known, assignee, late, expected) in [
        (UnclaimedAssignment, CLIENT, Some(BEAT), NoMetadataRefresh),
        (NoMetadataRefresh, CLIENT, Some(BEAT), NoMetadataRefresh),
        (
            UnclaimedAssignment,
            CLIENT,
            Some(Api::Metadata),
            UnclaimedAssignment,
        ),
        (UnclaimedAssignment, CLIENT, None, UnclaimedAssignment),
        (
            UnclaimedAssignment,
            "app-2",
            Some(BEAT),
            UnclaimedAssignment,
        ),
        (StaleMember, CLIENT, Some(BEAT), StaleMember),
    ] {
        let mut run = Run::default();
        run.tell("old", "n1", 3).observe(&GroupState {
            members: vec![GroupMember {
                id: "1".to_owned(),
                instance: Some(assignee.to_owned()),
                partitions: vec![KEY.to_owned()],
            }],
            ..GroupState::default()
        });
        run.now_ns += LIMIT_MS * 1_000_000;
        if let Some(api) = late {
            run.request(api, Fields::default(), Some(0));
        }
        let history = run.read(&[]).history();
        let found = run.cite(violation(Anomaly::UnownedPartition, &[], Some(known)));
        let cause = Analysis::new(&history, &run.timeline()).cause_of(&found);
        assert_eq!(cause.kind.known(), Some(expected));
    }
}

#[test]
fn a_reset_is_explained_only_by_an_offset_out_of_range() {
    for (code, cause_kind) in [(1, Some(CauseKind::OutOfRange)), (6, None)] {
        let mut run = Run::default();
        run.read(&[(5, 6)])
            .request(Api::Fetch, Fields::default(), Some(code));
        run.read(&[(0, 1)]);
        assert_eq!(
            run.cause(Anomaly::PositionReset, &[]),
            (Unknown, cause_kind)
        );
    }
}

#[test]
fn a_rewind_is_due_to_the_client_only_if_it_fetched_backward_without_a_reason() {
    for (api, code, fetched, component) in [
        (Api::OffsetCommit, 0, 0, Client),
        (Api::Fetch, 0, 0, Client),
        (Api::Fetch, 1, 0, Unknown),
        (Api::ListOffsets, 0, 0, Unknown),
        (Api::OffsetFetch, 0, 0, Unknown),
        (Api::OffsetForLeaderEpoch, 0, 0, Unknown),
        // The broker returned other records than the client asked for.
        (Api::OffsetCommit, 0, 6, Unknown),
    ] {
        let mut run = Run::default();
        run.request(Api::ListOffsets, Fields::default(), Some(0));
        run.fetch(0, 6).read(&[(5, 6)]);
        run.request(api, Fields::default(), Some(code));
        let history = run.fetch(fetched, 7).read(&[(0, 1)]).history();
        let cause_kind = Some(CauseKind::AfterPause);
        let found = run.cite(violation(Anomaly::PositionRewind, &[], cause_kind));
        let cause = Analysis::new(&history, &run.timeline()).cause_of(&found);
        let expected_kind = match api {
            Api::ListOffsets => Some(CauseKind::StaleLookup),
            _ => cause_kind,
        };
        assert_eq!(
            (cause.component, cause.kind.known()),
            (component, expected_kind)
        );
    }
}

#[test]
fn a_lookup_that_moves_a_member_back_is_stale_unless_an_error_called_for_it() {
    for (fetch_code, result, expected) in [
        (0, 0, Some(CauseKind::StaleLookup)),
        (0, 9, None),
        (UNKNOWN_LEADER_EPOCH, 0, None),
    ] {
        let mut run = Run::default();
        run.fetch(0, 6).read(&[(5, 6)]);
        run.request(Api::Fetch, Fields::default(), Some(fetch_code));
        run.request(Api::ListOffsets, Fields::default(), Some(0));
        let lookup = run.request_log.requests.last_mut().unwrap();
        lookup.received.as_mut().unwrap().fields.offset = Some(result);
        run.fetch(0, 7).read(&[(0, 1)]);
        assert_eq!(run.cause(Anomaly::PositionReset, &[]).1, expected);
    }
}

#[test]
fn a_repeated_lookup_explains_any_jump_except_at_the_start_of_an_assignment() {
    use CauseKind::{AfterAssignment, AfterPoll, AfterSeek, StaleLookup};
    for (anomaly, last_call, before, expected) in [
        (
            Anomaly::PositionRewind,
            AfterSeek,
            Api::ListOffsets,
            StaleLookup,
        ),
        (Anomaly::PositionSkip, AfterPoll, Api::Fetch, StaleLookup),
        (
            Anomaly::PositionSkip,
            AfterSeek,
            Api::OffsetFetch,
            AfterSeek,
        ),
        (
            Anomaly::PositionSkip,
            AfterAssignment,
            Api::ListOffsets,
            AfterAssignment,
        ),
    ] {
        let mut run = Run::default();
        run.request(before, Fields::default(), Some(0));
        run.request(Api::ListOffsets, Fields::default(), Some(0));
        let lookup = run.request_log.requests.last_mut().unwrap();
        lookup.received.as_mut().unwrap().fields.offset = Some(5);
        let history = run.fetch(5, 7).read(&[(5, 1)]).history();
        let found = run.cite(violation(anomaly, &[], Some(last_call)));
        let cause = Analysis::new(&history, &run.timeline()).cause_of(&found);
        assert_eq!(cause.kind, expected, "{anomaly} {before:?}");
    }
}

#[test]
fn a_jump_after_a_seek_is_due_to_a_failed_lookup_only_if_that_was_not_repeated() {
    const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;
    for (codes, expected) in [
        (vec![UNKNOWN_TOPIC_OR_PARTITION], CauseKind::FailedLookup),
        (vec![UNKNOWN_TOPIC_OR_PARTITION, 0], CauseKind::AfterSeek),
        (vec![], CauseKind::AfterSeek),
    ] {
        let mut run = Run::default();
        run.event(OpType::Invoke, "seek", Value::None);
        run.event(OpType::Ok, "seek", Value::None);
        for code in &codes {
            run.request(Api::ListOffsets, Fields::default(), Some(*code));
        }
        let history = run.fetch(5, 7).read(&[(5, 1)]).history();
        let last_call = Some(CauseKind::AfterSeek);
        let found = run.cite(violation(Anomaly::PositionRewind, &[], last_call));
        let cause = Analysis::new(&history, &run.timeline()).cause_of(&found);
        assert_eq!(cause.kind, expected, "{codes:?}");
    }
}

#[test]
fn a_stale_seek_is_a_stale_lookup_only_if_a_later_lookup_returned_the_offset() {
    for (api, [first, second], cause_kind) in [
        (Api::ListOffsets, [5, 6], CauseKind::StaleLookup),
        (Api::ListOffsets, [1, 5], CauseKind::StaleLookup),
        (Api::ListOffsets, [4, 5], CauseKind::StaleSeek),
        (Api::ListOffsets, [6, 7], CauseKind::StaleSeek),
        (Api::Fetch, [5, 6], CauseKind::StaleSeek),
    ] {
        let mut run = Run::default();
        run.request(Api::ListOffsets, Fields::default(), Some(0));
        run.event(OpType::Invoke, "seek", Value::None);
        run.event(OpType::Ok, "seek", Value::None);
        run.request(api, Fields::default(), Some(0))
            .read(&[(first, 1), (second, 2)]);
        let lookup = run.request_log.requests.last_mut().unwrap();
        lookup.received.as_mut().unwrap().fields.offset = Some(5);
        let found = Finding {
            cause: Client.because("").through(CauseKind::StaleSeek),
            ..run.cite(violation(Anomaly::PositionRewind, &[], None))
        };
        let history = run.history();
        let cause = Analysis::new(&history, &run.timeline()).cause_of(&found);
        assert_eq!(cause.component, Client);
        assert_eq!(cause.kind.known(), Some(cause_kind));
    }
}

#[test]
fn stalled_consumers_are_explained_unless_they_were_fenced() {
    for (stalled, fenced_count, expected) in [
        (Stall::Consumers, None, &[Anomaly::StalledConsumers][..]),
        (Stall::Consumers, Some(1), &[]),
        (Stall::Producer, None, &[]),
    ] {
        let history = Run::default().time_out(stalled).history();
        let mut verdict = Verdict::new(());
        verdict.counts.fenced_count = fenced_count;
        let found = explain(&verdict, &history, &Timeline::new(&history));
        let names = Vec::from_iter(found.iter().map(|example| example.violation.anomaly));
        assert_eq!(names, expected);
    }
}

#[test]
fn time_before_the_first_poll_of_an_instance_is_no_evidence_of_a_stall() {
    let start = InstanceStart {
        instance: CLIENT.to_owned(),
        incarnation: 1,
    };
    let long_ns = 2 * LIMIT_MS * 1_000_000;
    for (startup_ns, running_ns, is_stall) in [
        (long_ns, None, false),
        (long_ns, Some(0), false),
        (long_ns, Some(long_ns), true),
        (0, Some(long_ns), true),
    ] {
        let mut run = Run::default();
        run.observe(&start).now_ns += startup_ns;
        run.event(OpType::Invoke, CONNECT, Value::None);
        run.event(OpType::Ok, CONNECT, Value::None);
        if let Some(running_ns) = running_ns {
            run.read(&[]).now_ns += running_ns;
        }
        run.time_out(Stall::Consumers)
            .observe(&start)
            .read(&[(0, 1)]);
        assert_eq!(
            stall::find(&run.history(), &run.timeline()).is_some(),
            is_stall
        );
    }
}

#[test]
fn members_without_a_limit_stall_only_if_they_ran_for_most_of_the_wait() {
    let start = InstanceStart {
        instance: CLIENT.to_owned(),
        incarnation: 1,
    };
    for (startup_ns, running_ns, is_stall) in [(2000, 1000, false), (1000, 2000, true)] {
        let mut run = Run::default();
        run.observe(&start).now_ns += startup_ns;
        run.event(OpType::Invoke, CONNECT, Value::None);
        run.event(OpType::Ok, CONNECT, Value::None);
        run.read(&[]).now_ns += running_ns;
        run.time_out(Stall::Consumers);
        let header = json!({"plimsoll": 1, "txn": {"timeout_ms": 5000}});
        let header = serde_json::from_value(header).unwrap();
        let history = History::new(Some(header), run.ops).unwrap();
        assert_eq!(
            stall::find(&history, &Timeline::new(&history)).is_some(),
            is_stall
        );
    }
}

#[test]
fn only_a_poll_that_is_late_with_its_records_explains_a_stall() {
    let long_ns = 2 * LIMIT_MS * 1_000_000;
    for (patience_ms, records, ends_in_time, is_stall) in [
        (LIMIT_MS, vec![(0, 1)], true, false),
        (LIMIT_MS, vec![(0, 1)], false, true),
        (LIMIT_MS, vec![], true, true),
        (3 * LIMIT_MS, vec![(0, 1)], true, true),
    ] {
        let mut run = Run::default();
        let connected = json!({"patience_ms": patience_ms});
        run.event(OpType::Invoke, CONNECT, Value::None);
        run.event(OpType::Ok, CONNECT, connected.into());
        run.event(OpType::Invoke, "poll", Value::Poll(None));
        run.now_ns += long_ns;
        if !ends_in_time {
            run.time_out(Stall::Consumers);
        }
        let records = [(KEY.to_owned(), records)].into_iter().collect();
        run.event(OpType::Ok, "poll", Value::Poll(Some(records)));
        if ends_in_time {
            run.time_out(Stall::Consumers);
        }
        assert_eq!(
            stall::find(&run.history(), &run.timeline()).is_some(),
            is_stall
        );
    }
}

/// Returns whether a wait is a stall, in which the partitions in `stalled` get no commit. The
/// transactions of `KEY` fail, on purpose if `planned`, and then nothing happens for `silence_ns`.
fn is_stall_after_aborts(stalled: &[&str], planned: &[bool], silence_ns: u64) -> bool {
    let offsets = |advance: i64| {
        let mut read = CommittedOffsets::default();
        for key in [KEY, "log-1"] {
            let offset = if stalled.contains(&key) { 0 } else { advance };
            read.offsets.insert(key.to_owned(), offset);
        }
        read
    };
    let mut run = Run::default();
    run.observe(&offsets(0)).observe(&StepDone {
        step: "1".to_owned(),
        outcome: StepOutcome::Slept { slept_ms: 1 },
    });
    for (is_planned, value) in planned.iter().zip(1..) {
        run.read(&[(0, 1)])
            .report(TXN, value, OpType::Invoke, None)
            .report(TXN, value, OpType::Fail, None);
        if *is_planned {
            mark_planned_abort(run.ops.last_mut().unwrap());
        }
    }
    run.now_ns += silence_ns;
    run.observe(&offsets(1)).time_out(Stall::Consumers);
    stall::find(&run.history(), &run.timeline()).is_some()
}

#[test]
fn a_partition_whose_transactions_the_workload_aborted_has_not_stalled() {
    assert!(!is_stall_after_aborts(&[KEY], &[true; 2], 0));
}

#[test]
fn planned_aborts_do_not_hide_a_stall() {
    // The partition is not delivered again.
    assert!(is_stall_after_aborts(&[KEY], &[true], 1000));
    // Its other transactions fail.
    assert!(is_stall_after_aborts(&[KEY], &[false, true], 0));
    // Another partition is never delivered.
    assert!(is_stall_after_aborts(&[KEY, "log-1"], &[true], 0));
}

#[test]
fn a_fatal_error_is_a_finding_only_if_no_response_justifies_it() {
    const OUT_OF_ORDER_SEQUENCE_NUMBER: i16 = 45;
    let unjustified = Some((Client, Some(CauseKind::UnjustifiedFatalError)));
    for (code, has_gaps, expected) in [
        (TIMED_OUT, false, unjustified),
        (TIMED_OUT, true, None),
        (OUT_OF_ORDER_SEQUENCE_NUMBER, false, None),
    ] {
        let mut run = Run::default();
        run.request_log.has_gaps = has_gaps;
        run.produce(1, 4, Some(code)).observe(&ProducerFailed {
            instance: CLIENT.to_owned(),
            error: "broken".to_owned(),
        });
        let history = run.time_out(Stall::Producer).history();
        let found = stall::find_fatal_error(&history, &run.timeline().requests);
        let found = found.map(|finding| (finding.cause.component, finding.cause.kind.known()));
        assert_eq!(found, expected, "{code}");
        assert!(scenario_stall(&history).is_none());
        let reason = plimsoll_checkers_core::coverage::faults_incomplete(&history).unwrap();
        assert!(
            reason.missing.ends_with("must be replaced: broken"),
            "{reason}"
        );
    }
}

#[test]
fn the_error_of_another_producer_does_not_justify_a_fatal_error() {
    const PRODUCER_FENCED: i16 = 90;
    for (instance, is_finding) in [(CLIENT, true), ("other", false), ("unnamed", false)] {
        let mut run = Run::default();
        run.produce(1, 4, Some(PRODUCER_FENCED));
        run.request_log.requests[0].client = "other".to_owned();
        run.produce(2, 5, Some(TIMED_OUT)).observe(&ProducerFailed {
            instance: instance.to_owned(),
            error: "broken".to_owned(),
        });
        let found = stall::find_fatal_error(&run.history(), &run.timeline().requests);
        assert_eq!(found.is_some(), is_finding, "{instance}");
    }
}

#[test]
fn a_producer_is_blocked_only_if_its_close_did_not_return() {
    for (result, expected) in [
        (OpType::Info, Anomaly::BlockedClient),
        (OpType::Ok, Anomaly::StalledProducer),
    ] {
        let mut run = Run::default();
        run.event(OpType::Invoke, "close", Value::None);
        run.event(result, "close", Value::None);
        assert!(stall::find_producer(&run.history()).is_none());
        let found = stall::find_producer(&run.time_out(Stall::Producer).history());
        assert_eq!(found.unwrap().anomaly, expected);
    }
}

#[test]
fn a_producer_stalls_on_a_forgotten_batch_only_if_it_has_sent_five_past_it() {
    for (first_code, later_count, has_gone_on, is_forgotten) in [
        (0, 5, false, true),
        (0, 4, false, false),
        (TIMED_OUT, 5, false, false),
        (0, 5, true, false),
    ] {
        let mut run = Run::default();
        run.produce(0, 0, Some(first_code));
        for sequence in 1..=later_count {
            run.produce(sequence.into(), sequence, Some(0));
        }
        run.produce(0, 0, Some(OUT_OF_ORDER));
        if has_gone_on {
            run.produce(6, 6, Some(0));
        }
        let history = run.time_out(Stall::Producer).history();
        let timeline = run.timeline();
        let analysis = Analysis::new(&history, &timeline);
        let cause = &stalls(&history, &timeline, Some(&analysis))[0].cause;
        assert_eq!(cause.kind == CauseKind::ForgottenBatch, is_forgotten);
        assert_eq!(cause.component == Client, is_forgotten);
    }
}

#[test]
fn an_overtaken_first_batch_is_the_cause_of_a_stall_and_of_a_duplicate() {
    const NOT_ENOUGH_REPLICAS: i16 = 19;
    // Without a response, the first batch may have been appended. Five more make the broker forget that.
    for (first_code, later_count, is_overtaken) in [
        (Some(NOT_ENOUGH_REPLICAS), 1, true),
        (None, 4, true),
        (None, 5, false),
    ] {
        let mut run = Run::default();
        run.produce(1, 0, first_code);
        for sequence in 1..=later_count {
            run.produce(i64::from(sequence) + 1, sequence, Some(0));
        }
        run.produce(1, 0, Some(OUT_OF_ORDER));
        let history = run.time_out(Stall::Producer).history();
        let timeline = run.timeline();
        let analysis = Analysis::new(&history, &timeline);
        let kind = Some(CauseKind::NewEpochWithoutFailure);
        let duplicate = analysis.cause_of(&violation(Anomaly::Duplicate, &[2], kind));
        let stall = &stalls(&history, &timeline, Some(&analysis))[0].cause;
        for cause in [&duplicate, stall] {
            assert_eq!(cause.kind == CauseKind::OvertakenFirstBatch, is_overtaken);
        }
    }
}

#[test]
fn a_commit_marker_is_wrong_only_if_the_client_asked_for_an_abort() {
    for (is_commit, expected) in [
        (false, CauseKind::WrongMarker),
        (true, CauseKind::CommittedInLog),
    ] {
        let mut run = Run::default();
        run.report(TXN, 1, OpType::Invoke, None)
            .produce(1, 0, Some(0));
        run.end_txn(is_commit, Some(0))
            .report(TXN, 1, OpType::Fail, None);
        let committed = violation(Anomaly::G1a, &[1], Some(CauseKind::CommittedInLog));
        let history = run.history();
        let found = Analysis::new(&history, &run.timeline()).cause_of(&run.cite(committed));
        assert_eq!(found.kind, expected);
    }
}

#[test]
fn a_late_end_does_not_explain_an_end_that_the_client_asked_for() {
    // The anomaly, how the client reported the transaction, and whether it was committed.
    for (anomaly, reported, is_committed) in [
        (Anomaly::G1a, OpType::Fail, true),
        (Anomaly::LostCommit, OpType::Ok, false),
    ] {
        for has_asked_for_it in [true, false] {
            let asks_to_commit = is_committed == has_asked_for_it;
            let mut run = Run::default();
            run.report(TXN, 1, OpType::Invoke, None)
                .report(TXN, 1, OpType::Fail, None);
            run.end_txn(!asks_to_commit, None)
                .end_txn(!asks_to_commit, Some(0));
            run.report(TXN, 2, OpType::Invoke, None)
                .produce(2, 0, Some(0));
            run.end_txn(asks_to_commit, Some(0))
                .report(TXN, 2, reported, None);
            let finding = violation(anomaly, &[2], Some(CauseKind::CommittedInLog));
            let history = run.history();
            let found = Analysis::new(&history, &run.timeline()).cause_of(&run.cite(finding));
            assert_eq!(
                found.kind == CauseKind::LateEndTxn,
                !has_asked_for_it,
                "{anomaly}"
            );
        }
    }
}

#[test]
fn a_commit_contradicts_an_earlier_abort_even_if_that_was_rejected() {
    const NOT_COORDINATOR: i16 = 16;
    for (is_commit, expected) in [
        (true, CauseKind::CommitAndAbort),
        (false, CauseKind::WrongMarker),
    ] {
        let mut run = Run::default();
        run.report(TXN, 1, OpType::Invoke, None)
            .produce(1, 0, Some(0));
        run.end_txn(!is_commit, Some(NOT_COORDINATOR))
            .end_txn(is_commit, Some(0))
            .report(TXN, 1, OpType::Fail, None);
        assert_eq!(run.cause(Anomaly::TornTransaction, &[1]).1, Some(expected));
    }
}

#[test]
fn a_rejected_abort_does_not_contradict_an_earlier_commit() {
    const INVALID_TXN_STATE: i16 = 48;
    let mut run = Run::default();
    run.report(TXN, 1, OpType::Invoke, None)
        .produce(1, 0, Some(0));
    run.end_txn(true, Some(0))
        .end_txn(false, Some(INVALID_TXN_STATE))
        .report(TXN, 1, OpType::Fail, None);
    let (_, kind) = run.cause(Anomaly::TornTransaction, &[1]);
    assert_ne!(kind, Some(CauseKind::CommitAndAbort));
}

#[test]
fn a_stall_has_no_cause_if_its_last_retry_may_be_missing_from_the_request_log() {
    let mut run = Run::default();
    for sequence in 0..=5 {
        run.produce(sequence.into(), sequence, Some(0));
    }
    run.produce(0, 0, Some(OUT_OF_ORDER));
    let history = run.time_out(Stall::Producer).history();
    for (has_gaps, expected) in [
        (false, CauseKind::ForgottenBatch),
        (true, CauseKind::Unknown),
    ] {
        run.request_log.has_gaps = has_gaps;
        let timeline = run.timeline();
        let analysis = Analysis::new(&history, &timeline);
        assert_eq!(
            stalls(&history, &timeline, Some(&analysis))[0].cause.kind,
            expected
        );
    }
}

#[test]
fn a_wait_for_consumers_is_no_stall_of_the_producer() {
    for (stalled, expected) in [
        (Stall::Producer, Some(Anomaly::StalledProducer)),
        (Stall::Consumers, None),
    ] {
        let history = Run::default().time_out(stalled).history();
        let found = stall::find_producer(&history).map(|finding| finding.anomaly);
        assert_eq!(found, expected);
    }
}

#[test]
fn a_stall_is_due_to_failed_transactions_only_if_none_committed_during_the_wait() {
    for (results, expected) in [
        (vec![OpType::Fail], Some(CauseKind::FailedTransactions)),
        (vec![OpType::Fail, OpType::Ok], None),
        (vec![], None),
    ] {
        let mut run = Run::default();
        run.report(TXN, 1, OpType::Invoke, None)
            .report(TXN, 1, OpType::Ok, Some(0));
        run.observe(&StepDone {
            step: "1".to_owned(),
            outcome: StepOutcome::Slept { slept_ms: 1 },
        });
        for (result, value) in results.into_iter().zip(2..) {
            run.report(TXN, value, OpType::Invoke, None)
                .report(TXN, value, result, None);
        }
        run.time_out(Stall::Consumers);
        let found = stall::find(&run.history(), &run.timeline()).unwrap();
        assert_eq!(found.cause.kind.known(), expected);
    }
}

#[test]
fn a_lost_commit_is_due_to_the_client_only_if_no_request_can_have_made_it() {
    let misreported = (Client, Some(CauseKind::MisreportedCommit));
    for (offset, code, expected) in [
        (8, Some(0), (Unknown, Some(CauseKind::AcceptedCommit))),
        (8, None, (Unknown, None)),
        (8, Some(UNKNOWN_MEMBER_ID), misreported),
        (4, Some(0), misreported),
    ] {
        let mut run = Run::default();
        let fields = Fields {
            offset: Some(offset),
            ..Fields::default()
        };
        run.event(OpType::Invoke, COMMIT, commit_value([(KEY.to_owned(), 8)]));
        run.request(Api::OffsetCommit, fields, code);
        run.event(OpType::Ok, COMMIT, Value::None);
        let history = run.read(&[]).history();
        for anomaly in [Anomaly::LostCommit, Anomaly::WrongCommittedOffset] {
            let found = Finding {
                ops: vec![1, 3],
                ..violation(anomaly, &[], None)
            };
            let cause = Analysis::new(&history, &run.timeline()).cause_of(&found);
            assert_eq!((cause.component, cause.kind.known()), expected);
        }
    }
}

#[test]
fn an_eviction_is_explained_only_by_a_leave_or_by_silence_after_a_heartbeat_or_sync() {
    for (api, silence_ns, cause_kind) in [
        (Api::LeaveGroup, 0, Some(CauseKind::LeftGroup)),
        (Api::Heartbeat, 1_000_000, Some(CauseKind::MissedHeartbeats)),
        (Api::Heartbeat, 0, None),
        (Api::SyncGroup, 1_000_000, Some(CauseKind::MissedHeartbeats)),
        (Api::SyncGroup, 0, None),
        (Api::JoinGroup, 1_000_000, None),
    ] {
        let mut run = Run::default();
        run.event(OpType::Invoke, CONNECT, Value::None);
        run.event(OpType::Ok, CONNECT, json!({"patience_ms": 1}).into());
        run.observe(&GroupState::default())
            .request(api, Fields::default(), Some(0));
        run.now_ns += silence_ns;
        let history = run.observe(&GroupState::default()).history();
        let found = Finding {
            ops: vec![2, 1, 3],
            ..violation(Anomaly::SpuriousEviction, &[], None)
        };
        let cause = Analysis::new(&history, &run.timeline()).cause_of(&found);
        assert_eq!(cause.kind.known(), cause_kind);
    }
}

#[test]
fn a_storm_is_named_after_what_preceded_the_joins() {
    const REBALANCE_IN_PROGRESS: i16 = 27;
    for (api, code, cause_kind) in [
        (Api::LeaveGroup, 0, CauseKind::LeftGroup),
        (Api::Heartbeat, UNKNOWN_MEMBER_ID, CauseKind::FencedMember),
        (Api::Heartbeat, REBALANCE_IN_PROGRESS, CauseKind::Rejoined),
    ] {
        let mut run = Run::default();
        run.read(&[]).request(api, Fields::default(), Some(code));
        run.request(Api::JoinGroup, Fields::default(), Some(0))
            .read(&[]);
        assert_eq!(run.cause(Anomaly::RebalanceStorm, &[]).1, Some(cause_kind));
    }
}

#[test]
fn a_violation_is_left_out_only_if_it_repeats_another_or_follows_from_one() {
    let kept = [
        violation(Anomaly::LostWrite, &[1], Some(CauseKind::NeverSent)),
        violation(Anomaly::LostWrite, &[2], Some(CauseKind::ReusedSequence)),
        violation(Anomaly::RealtimeOrder, &[8, 9], None),
        violation(Anomaly::Custom("never-heard-of"), &[1], None),
    ];
    let left_out = [
        violation(Anomaly::LostWrite, &[3], Some(CauseKind::NeverSent)),
        violation(Anomaly::InconsistentOffsets, &[3, 4], None),
        violation(Anomaly::LostInput, &[5], Some(CauseKind::Consequence)),
    ];
    assert_eq!(distinct([&kept[..], &left_out].concat()), kept);
    assert_eq!(distinct(left_out[2..].to_vec()).len(), 1);
}

#[test]
fn a_member_with_a_program_has_its_calls_listed_without_routine_polls() {
    let mut run = Run::default();
    run.read(&[(0, 1)]).read(&[(1, 2), (2, 3)]).read(&[]);
    let seek = json!({"op": "seek", "offsets": {KEY: 1}});
    run.event(OpType::Invoke, "seek", seek.into());
    run.event(OpType::Ok, "seek", Value::None);
    run.read(&[(3, 4), (7, 8)]).read(&[(8, 9)]);
    let found = Finding {
        ops: vec![7, 9],
        ..violation(Anomaly::PositionSkip, &[], None)
    };
    let mut header = run.history().header().unwrap().clone();
    header.instances = vec![CLIENT.to_owned()];
    let select = |header| {
        let history = History::new(Some(header), run.ops.clone()).unwrap();
        calls::select(&history, &found)
    };
    assert!(select(header.clone()).is_empty());
    header.group.as_mut().unwrap().calls = Some(CallSettings {
        resets_to_end: false,
    });
    let cited = select(header);
    let rows = cited
        .iter()
        .map(|call| (call.result.as_str(), call.is_involved));
    let expected = [
        ("log-0 offsets 1 to 2", false),
        ("ok", true),
        ("log-0 offsets 3 to 3, log-0 offsets 7 to 7", true),
    ];
    assert_eq!(Vec::from_iter(rows), expected);
    assert_eq!(cited[1].arguments, json!({"offsets": {KEY: 1}}));
}

#[test]
fn a_failure_is_misreported_unless_the_broker_rejected_the_record() {
    const MESSAGE_TOO_LARGE: i16 = 10;
    for (code, is_misreported) in [
        (Some(0), true),
        (None, true),
        (Some(MESSAGE_TOO_LARGE), false),
    ] {
        let mut run = Run::default();
        run.report("send", 1, OpType::Invoke, None)
            .produce(1, 0, code)
            .report("send", 1, OpType::Fail, None);
        let (_, kind) = run.cause(Anomaly::G1a, &[1]);
        assert_eq!(
            kind == Some(CauseKind::MisreportedFailure),
            is_misreported,
            "{code:?}"
        );
    }
}

#[test]
fn a_stall_after_a_fetch_of_new_records_means_that_they_were_not_delivered() {
    let mut run = Run::default();
    run.fetch(0, 3).read(&[]);
    let (_, kind) = run.cause(Anomaly::StuckPartition, &[]);
    assert_eq!(kind, Some(CauseKind::FetchedNotDelivered));
}

#[test]
fn a_new_producer_id_in_the_middle_of_a_transaction_explains_why_it_is_torn() {
    let mut run = Run::default();
    run.report(TXN, 1, OpType::Invoke, None)
        .produce(1, 0, Some(0));
    run.request(Api::InitProducerId, Fields::default(), Some(0))
        .end_txn(true, Some(0))
        .report(TXN, 1, OpType::Ok, Some(0));
    let (_, kind) = run.cause(Anomaly::TornTransaction, &[1]);
    assert_eq!(kind, Some(CauseKind::Reinitialized));
}

#[test]
fn the_last_request_of_a_blocked_transaction_shows_how_far_it_got() {
    for (api, expected) in [
        (Api::TxnOffsetCommit, CauseKind::BlockedAtOffsets),
        (Api::EndTxn, CauseKind::BlockedInTransaction),
    ] {
        let mut run = Run::default();
        run.report(TXN, 1, OpType::Invoke, None)
            .produce(1, 0, Some(0))
            .request(api, Fields::default(), Some(0));
        let history = run.history();
        let timeline = run.timeline();
        let analysis = Analysis::new(&history, &timeline);
        let inference = analysis.transactions.blocked(&history.ops()[0]).unwrap();
        assert_eq!(inference.kind, Some(expected));
    }
}
