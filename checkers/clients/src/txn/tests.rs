//! Tests the transaction checkers on constructed histories.

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::guarantees::{PermittedAnomaly, Scope};
use plimsoll_checkers_core::history::OpType::{self, Fail, Info, Invoke, Ok};
use plimsoll_checkers_core::history::member::CONNECT;
use plimsoll_checkers_core::history::pipeline::{FINAL_READER, Observation, PartitionRead};
use plimsoll_checkers_core::history::txn::*;
use plimsoll_checkers_core::history::{Attempt, Op, Outcome, Process, ReadInfo, SendMop, Value};
use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
use serde_json::json;

use crate::test_run::TestRun;

const KEY: &str = "output-0";
/// The outputs of inputs 1 and 2, as `(offset, value)`, and those of a second attempt.
const FIRST: [(i64, i64); 2] = [(0, 1_000_000_001), (1, 2_000_000_002)];
const RETRY: [(i64, i64); 2] = [(3, 3_000_000_001), (4, 4_000_000_002)];

struct TxnRun(TestRun);

impl TxnRun {
    fn new() -> Self {
        let mut run = TestRun::new("txn", json!({"timeout_ms": 5000}));
        run.feed(&[1, 2]).fault("kill", "app-1");
        Self(run)
    }

    fn event(&mut self, kind: OpType, records: &[(i64, i64)]) -> &mut Self {
        let sends = records.iter().map(|&(offset, value)| SendMop {
            key: KEY.to_owned(),
            offset: (kind != Invoke).then_some(offset),
            value,
        });
        let process = Process::Client(records[0].1 as u64);
        let mut op = Op::new(process, kind, TXN, Value::Send(sends.collect()));
        op.client = Some("app-1".to_owned());
        let time = self.0.ops.last().unwrap().time + 1;
        op.attempts = (kind == Ok).then(|| {
            vec![Attempt {
                node: String::new(),
                outcome: Outcome::Ok,
                error: None,
                time,
            }]
        });
        self.0.push(op);
        self
    }

    fn txn(&mut self, outcome: OpType, records: &[(i64, i64)]) -> &mut Self {
        self.event(Invoke, records).event(outcome, records)
    }

    fn poll(&mut self, client: &str, records: &[(i64, i64)]) -> &mut Self {
        let f = if client == READ_UNCOMMITTED {
            POLL_UNCOMMITTED
        } else {
            "poll"
        };
        let polled = Value::Poll(Some(
            [(KEY.to_owned(), records.to_vec())].into_iter().collect(),
        ));
        self.0.ok(client, f, Value::Poll(None), polled);
        let info = ReadInfo {
            is_final: client == FINAL_READER,
            ..ReadInfo::default()
        };
        self.0
            .ops
            .last_mut()
            .unwrap()
            .reads
            .insert(KEY.to_owned(), info);
        self
    }

    fn settle(&mut self, settled: bool, wait_s: u64) -> &mut Self {
        self.0.push(Op::new(
            Process::Nemesis,
            Info,
            "settled",
            json!({"settled": settled}).into(),
        ));
        (0..wait_s * 10).for_each(|_| _ = self.0.commit(2));
        self
    }

    fn final_read(&mut self, visible: &[(i64, i64)], read: PartitionRead) -> ModelVerdict {
        self.0.drain(read.open.is_empty()).read("input-0", &[1, 2]);
        self.poll(FINAL_READER, visible);
        self.0
            .push(
                PartitionRead {
                    key: KEY.to_owned(),
                    ..read
                }
                .to_op(),
            )
            .check()
    }

    fn finish(&mut self, committed: &[(i64, i64)], aborted: &[(i64, i64)]) -> ModelVerdict {
        let mut all = [committed, aborted].concat();
        all.sort_unstable();
        self.poll(READ_COMMITTED, committed)
            .poll(READ_UNCOMMITTED, &all);
        self.final_read(
            committed,
            PartitionRead {
                aborted: aborted.to_vec(),
                ..PartitionRead::default()
            },
        )
    }
}

#[track_caller]
fn assert_valid(verdict: &ModelVerdict) {
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:?}");
}

#[test]
fn a_transaction_without_records_processes_its_inputs_if_it_commits() {
    for (outcome, outputs, violations) in [
        (Ok, &FIRST[..1], &[][..]),
        (Info, &FIRST[..1], &[]),
        (Info, &FIRST[..], &[]),
        (Ok, &FIRST[..], &[Anomaly::DuplicateOutput]),
        (Fail, &FIRST[..1], &[Anomaly::LostInput]),
    ] {
        let mut run = TxnRun::new();
        let dropped = json!({"dropped": [2]}).into();
        run.0.ok("app-1", EMPTY_TXN, dropped, Value::None);
        run.0.ops.last_mut().unwrap().kind = outcome;
        let extra = [(2, output_value(3, NO_INPUT))];
        run.txn(Ok, outputs).txn(Ok, &extra);
        let verdict = run.finish(&[outputs, &extra].concat(), &[]);
        assert_eq!(verdict.violations, violations, "{outcome:?}: {verdict:?}");
    }
}

#[test]
fn an_aborted_or_indeterminate_transaction_may_be_retried() {
    for outcome in [Fail, Info] {
        assert_valid(
            &TxnRun::new()
                .txn(outcome, &FIRST)
                .txn(Ok, &RETRY)
                .finish(&RETRY, &FIRST),
        );
    }
}

#[test]
fn an_indeterminate_commit_may_take_effect_but_proves_nothing_alone() {
    assert_valid(
        &TxnRun::new()
            .txn(Info, &FIRST[..1])
            .txn(Ok, &FIRST[1..])
            .finish(&FIRST, &[]),
    );
    let verdict = TxnRun::new().txn(Info, &FIRST).finish(&FIRST, &[]);
    assert_eq!(verdict.valid(), Validity::Unknown);
    assert!(verdict.reason().unwrap().contains("no commit"));
}

#[test]
fn an_acknowledged_commit_is_lost_even_if_its_inputs_are_processed_again() {
    for aborted in [&FIRST[..], &[]] {
        let verdict = TxnRun::new()
            .txn(Ok, &FIRST)
            .txn(Ok, &RETRY)
            .finish(&RETRY, aborted);
        assert_eq!(verdict.violations, [Anomaly::LostCommit]);
    }
}

#[test]
fn a_failed_final_read_or_retention_proves_no_loss() {
    let failed = PartitionRead {
        error: Some("no leader".to_owned()),
        ..PartitionRead::default()
    };
    for read in [
        failed,
        PartitionRead {
            log_start: 2,
            ..PartitionRead::default()
        },
    ] {
        assert_eq!(
            TxnRun::new().txn(Ok, &FIRST).final_read(&[], read).valid(),
            Validity::Unknown
        );
    }
}

#[test]
fn unsafe_settings_permit_a_lost_commit_only_after_a_broker_fault() {
    for (target, validity) in [("n1", Validity::Valid), ("app-2", Validity::Invalid)] {
        let mut run = TxnRun::new();
        run.0.header.guarantees.permitted.push(PermittedAnomaly {
            anomaly: Anomaly::VanishedRead.to_owned(),
            scope: Scope::Any,
            reason: "unclean election".to_owned(),
        });
        run.0.fault("kill", target);
        assert_eq!(
            run.txn(Ok, &FIRST).finish(&FIRST[..1], &[]).valid(),
            validity
        );
    }
}

#[test]
fn an_indeterminate_transaction_must_still_be_atomic() {
    let verdict = TxnRun::new()
        .txn(Info, &FIRST)
        .txn(Ok, &RETRY[..1])
        .finish(&[FIRST[1], RETRY[0]], &FIRST[..1]);
    assert_eq!(verdict.violations, [Anomaly::TornTransaction]);
}

#[test]
fn an_input_is_lost_if_its_only_output_was_aborted() {
    let verdict = TxnRun::new()
        .txn(Fail, &FIRST)
        .txn(Ok, &RETRY[1..])
        .finish(&RETRY[1..], &FIRST);
    assert_eq!(verdict.violations, [Anomaly::LostInput]);
    assert_eq!(verdict.totals.lost_acked, Some(1));
}

#[test]
fn processing_twice_is_permitted_only_without_group_fencing() {
    for (feature, violations) in [
        ("group_fencing", &[Anomaly::DuplicateOutput][..]),
        ("group", &[]),
    ] {
        let mut run = TxnRun::new();
        run.0.ok(
            "app-1",
            CONNECT,
            Value::None,
            json!({"supports": [feature]}).into(),
        );
        let verdict = run
            .txn(Ok, &FIRST)
            .txn(Ok, &RETRY)
            .finish(&[FIRST, RETRY].concat(), &[]);
        assert_eq!(verdict.violations, violations);
        assert_eq!(verdict.totals.duplicates, Some(2));
    }
}

#[test]
fn only_read_uncommitted_may_return_aborted_or_open_records() {
    for reader in [READ_COMMITTED, READ_UNCOMMITTED] {
        for (outcome, anomaly) in [(Fail, Anomaly::G1a), (Info, Anomaly::VanishedRead)] {
            let verdict = TxnRun::new()
                .txn(outcome, &FIRST)
                .poll(reader, &FIRST)
                .txn(Ok, &RETRY)
                .finish(&RETRY, &FIRST);
            assert_eq!(
                verdict.violations,
                Vec::from_iter((reader == READ_COMMITTED).then_some(anomaly))
            );
        }
        let verdict = TxnRun::new()
            .event(Invoke, &FIRST)
            .poll(reader, &FIRST)
            .event(Ok, &FIRST)
            .finish(&FIRST, &[]);
        assert_eq!(
            verdict.violations,
            Vec::from_iter((reader == READ_COMMITTED).then_some(Anomaly::PrecommittedRead))
        );
    }
}

#[test]
fn a_record_may_be_read_before_its_commit_returns() {
    let mut run = TxnRun::new();
    run.event(Invoke, &FIRST)
        .poll(READ_COMMITTED, &FIRST)
        .event(Ok, &FIRST);
    run.0.ops.last_mut().unwrap().attempts.as_mut().unwrap()[0].time -= 2;
    assert_valid(&run.finish(&FIRST, &[]));
}

#[test]
fn neither_reader_may_skip_a_committed_record() {
    for (reader, records, anomaly) in [
        (READ_COMMITTED, &RETRY[1..], Anomaly::PollSkip),
        (
            READ_UNCOMMITTED,
            &[FIRST[0], RETRY[1]],
            Anomaly::IntPollSkip,
        ),
    ] {
        let verdict = TxnRun::new()
            .txn(Fail, &FIRST)
            .txn(Ok, &RETRY)
            .poll(reader, records)
            .finish(&RETRY, &FIRST);
        assert_eq!(verdict.violations, [anomaly]);
    }
}

#[test]
fn a_reader_that_stays_behind_makes_the_run_unknown() {
    let verdict = TxnRun::new()
        .txn(Ok, &FIRST)
        .poll(READ_UNCOMMITTED, &FIRST)
        .poll(READ_COMMITTED, &FIRST[..1])
        .final_read(&FIRST, PartitionRead::default());
    assert!(
        verdict
            .reason()
            .unwrap()
            .contains("the read_committed consumer did not reach")
    );
}

#[test]
fn a_fenced_transaction_must_not_commit() {
    let fenced = || {
        let mut run = TxnRun::new();
        run.event(Invoke, &FIRST)
            .0
            .ok("app-1", FENCE, json!(FIRST[0].1).into(), Value::None);
        run
    };
    assert_eq!(
        fenced().event(Ok, &FIRST).finish(&FIRST, &[]).violations,
        [Anomaly::UnfencedZombie]
    );
    assert_valid(
        &fenced()
            .event(Info, &FIRST)
            .txn(Ok, &RETRY)
            .finish(&RETRY, &FIRST),
    );
}

#[test]
fn a_transaction_hangs_only_after_a_healthy_cluster_had_time_to_abort_it() {
    let check = |settled, wait_s| {
        let read = PartitionRead {
            hw: 6,
            open: FIRST.to_vec(),
            blocked: RETRY.to_vec(),
            ..PartitionRead::default()
        };
        TxnRun::new()
            .txn(Fail, &FIRST)
            .txn(Ok, &RETRY)
            .settle(settled, wait_s)
            .final_read(&[], read)
    };
    assert_eq!(check(true, 35).violations, [Anomaly::HangingTransaction]);
    assert_eq!(check(true, 30).valid(), Validity::Unknown);
    assert_eq!(check(false, 35).valid(), Validity::Unknown);
}

#[test]
fn a_torn_transaction_accounts_for_its_other_findings_and_a_skipped_input_does_not() {
    use plimsoll_checkers_core::cause::CauseKind::{AbortedInLog, Consequence, SkippedAfterAbort};
    let cause_kind = |verdict: &ModelVerdict, kind: Anomaly| {
        let found = verdict
            .findings
            .iter()
            .find(|finding| finding.anomaly == kind);
        found.unwrap().cause.kind.known()
    };
    let torn = TxnRun::new()
        .txn(Ok, &FIRST)
        .finish(&FIRST[1..], &FIRST[..1]);
    assert_eq!(
        [
            Anomaly::TornTransaction,
            Anomaly::LostCommit,
            Anomaly::LostInput
        ]
        .map(|anomaly| cause_kind(&torn, anomaly)),
        [AbortedInLog, Consequence, Consequence].map(Some)
    );
    let skipped = TxnRun::new()
        .txn(Fail, &FIRST[..1])
        .txn(Ok, &FIRST[1..])
        .finish(&FIRST[1..], &FIRST[..1]);
    assert_eq!(
        cause_kind(&skipped, Anomaly::LostInput),
        Some(SkippedAfterAbort)
    );
}

#[test]
fn a_read_of_an_aborted_record_has_one_cause_whatever_its_producer_learned() {
    for (outcome, anomaly) in [(Fail, Anomaly::G1a), (Info, Anomaly::VanishedRead)] {
        let verdict = TxnRun::new()
            .txn(outcome, &FIRST)
            .poll(READ_COMMITTED, &FIRST)
            .txn(Ok, &RETRY)
            .finish(&RETRY, &FIRST);
        let found = verdict
            .findings
            .iter()
            .find(|finding| finding.anomaly == anomaly);
        let cause_kind = found.unwrap().cause.kind.known();
        assert_eq!(
            cause_kind,
            Some(plimsoll_checkers_core::cause::CauseKind::AbortedInLog)
        );
    }
}

#[test]
fn the_log_shows_whether_the_transactions_or_the_broker_added_an_output() {
    use plimsoll_checkers_core::cause::CauseKind::{CommittedInLog, CommittedTwice, StoredTwice};
    let both = [FIRST, RETRY].concat();
    let repeated = [FIRST[0], FIRST[1], (2, FIRST[1].1)];
    let twice = TxnRun::new()
        .txn(Ok, &FIRST)
        .txn(Ok, &RETRY)
        .finish(&both, &[]);
    let stored_twice = TxnRun::new().txn(Ok, &FIRST).finish(&repeated, &[]);
    let not_aborted = TxnRun::new().txn(Fail, &FIRST).finish(&FIRST, &[]);
    for (verdict, anomaly, expected) in [
        (twice, Anomaly::DuplicateOutput, CommittedTwice),
        (stored_twice, Anomaly::DuplicateOutput, StoredTwice),
        (not_aborted, Anomaly::G1a, CommittedInLog),
    ] {
        let mut findings = verdict.findings.iter();
        let found = findings.find(|finding| finding.anomaly == anomaly);
        assert_eq!(found.unwrap().cause.kind, expected);
    }
}
