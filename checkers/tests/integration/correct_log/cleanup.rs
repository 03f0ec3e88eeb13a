//! Retention and compaction are not loss, and do not hide it.

use plimsoll_checkers::guarantees::{Acks, FaultClasses, Guarantees, Settings};
use plimsoll_checkers::stream::StreamReader;
use plimsoll_checkers::{Anomaly, LogVerdict, Validity, check, check_full, evaluate, formats};
use serde_json::{Value, json};

const BARRIER: (i64, i64) = (4, -1);

/// A history of one partition, with one line per second.
struct Log(Vec<Value>);

impl Log {
    /// Creates a log with values 10 to 13, acknowledged at offsets 0 to 3.
    fn new(cleanup: &Value) -> Log {
        let header = json!({"plimsoll": 1, "topics": {"log-0": {"cleanup": cleanup}}});
        (0..4).fold(Log(vec![header]), |log, offset| {
            log.ack("send", (offset, 10 + offset))
        })
    }

    /// The same, but the acknowledgment of 10 has no offset.
    fn without_first_offset(cleanup: &Value) -> Log {
        let mut log = Log::new(cleanup);
        log.0[2]["value"] = json!([["send", "log-0", 10]]);
        log
    }

    fn expiring() -> Log {
        Log::new(&json!({"retention_ms": 2000}))
    }

    /// 12 supersedes 10, and 13 supersedes 11.
    fn compacted() -> Log {
        Log::new(&json!({"compacted_keys": 2}))
    }

    fn with_unclean_elections(mut self) -> Log {
        let settings = Settings {
            unclean_elections: true,
            ..super::model::settings(Acks::All)
        };
        let guarantees = Guarantees::resolve(&settings, FaultClasses::default(), false);
        self.0[0]["guarantees"] = json!(guarantees);
        self
    }

    fn line(mut self, kind: &str, f: &str, part: &Value, reads: &Value) -> Log {
        let index = self.0.len();
        self.0.push(
            json!({"index": index, "time": index * 1_000_000_000, "process": 0,
            "type": kind, "f": f, "value": [part], "reads": reads}),
        );
        self
    }

    fn ack(self, f: &str, record: (i64, i64)) -> Log {
        self.line("invoke", f, &json!(["send", "log-0", record.1]), &json!({}))
            .line("ok", f, &json!(["send", "log-0", record]), &json!({}))
    }

    fn poll(self, info: &Value, records: &[(i64, i64)]) -> Log {
        let reads = json!({"log-0": info});
        self.line("invoke", "poll", &json!(["poll"]), &reads).line(
            "ok",
            "poll",
            &json!(["poll", {"log-0": records}]),
            &reads,
        )
    }

    fn consume(self, records: &[(i64, i64)]) -> Log {
        self.poll(&json!({"from": 0}), records)
    }

    /// Appends the barrier, reads each replica (log start, records) and checks the history.
    fn finish(self, replicas: &[(i64, &[(i64, i64)])]) -> LogVerdict {
        let mut log = self.ack("barrier", BARRIER);
        for (replica, (start, records)) in replicas.iter().enumerate() {
            let info =
                json!({"from": start, "log_start": start, "replica": replica, "final": true});
            log = log.poll(&info, records);
        }
        log.check()
    }

    fn check(self) -> LogVerdict {
        let text: String = self.0.iter().map(|line| line.to_string() + "\n").collect();
        let (history, guarantees) = (
            formats::read(text.as_bytes()).unwrap(),
            Guarantees::unspecified(),
        );
        let verdict = evaluate(check_full(&history), &guarantees);
        assert_eq!(evaluate(check(&history), &guarantees), verdict);
        let mut reader = StreamReader::new();
        reader.push_bytes(text.as_bytes()).unwrap();
        let would_stop = reader.stream().unwrap().violation(&guarantees).is_some();
        assert!(!would_stop || verdict.valid() == Validity::Invalid);
        verdict
    }
}

fn lost(verdict: &LogVerdict) -> Vec<i64> {
    assert!(
        verdict.violations.contains(&Anomaly::LostWrite),
        "{verdict:#?}"
    );
    verdict
        .measures
        .lost
        .iter()
        .map(|lost| lost.value)
        .collect()
}

#[test]
fn expired_records_are_not_lost_and_unread_ones_are_counted() {
    let log = Log::expiring().consume(&[(0, 10)]);
    let verdict = log.finish(&[(2, &[(2, 12), (3, 13), BARRIER]), (5, &[])]);
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:#?}");
    assert_eq!(verdict.measures.removed.by_retention, 2);
    assert_eq!(verdict.measures.unverified, 1);
}

#[test]
fn a_run_whose_records_all_expired_unread_is_unknown() {
    assert_eq!(
        Log::expiring().finish(&[(5, &[])]).valid(),
        Validity::Unknown
    );
}

#[test]
fn a_record_missing_above_the_log_start_is_lost() {
    assert_eq!(
        lost(&Log::expiring().finish(&[(2, &[(3, 13), BARRIER])])),
        [12]
    );
}

#[test]
fn records_deleted_within_the_retention_limits_are_lost() {
    for (cleanup, expected) in [
        (json!({}), &[10, 11][..]),
        (json!({"retention_ms": 60_000}), &[10, 11]),
        (json!({"retention_records": 4}), &[11]),
    ] {
        let verdict = Log::new(&cleanup).finish(&[(2, &[(2, 12), (3, 13), BARRIER])]);
        assert_eq!(lost(&verdict), expected, "{cleanup}");
    }
}

#[test]
fn a_record_that_is_deleted_early_is_lost_even_if_it_is_old_by_the_final_read() {
    let wait = |log: Log| (0..15).fold(log, |log, _| log.consume(&[]));
    let see_deletion = |log: Log| log.poll(&json!({"from": 1, "log_start": 1}), &[(1, 11)]);
    let log = || Log::new(&json!({"retention_ms": 30_000}));
    let rest = [(1, &[(1, 11), (2, 12), (3, 13), BARRIER][..])];
    assert_eq!(lost(&wait(see_deletion(log())).finish(&rest)), [10]);
    let in_time = see_deletion(wait(log())).finish(&rest);
    assert_eq!(in_time.valid(), Validity::Valid, "{in_time:#?}");
    let unclean = || log().with_unclean_elections();
    assert_eq!(lost(&wait(see_deletion(unclean())).finish(&rest)), [10]);
    // Once an offset has been reused, the read may have been of another leader's log.
    let reused = wait(see_deletion(unclean().ack("send", (3, 20)))).finish(&rest);
    assert_eq!(lost(&reused), [20]);
}

#[test]
fn a_record_that_is_deleted_early_is_lost_even_if_enough_follow_it_by_the_final_read() {
    let write = |log: Log, offsets: std::ops::Range<i64>| {
        offsets.fold(log, |log, offset| log.ack("send", (offset, 10 + offset)))
    };
    let see_deletion = |log: Log| log.poll(&json!({"from": 1, "log_start": 1}), &[(1, 11)]);
    let finish = |log: Log| {
        let barrier = (9, BARRIER.1);
        let kept = Vec::from_iter((1..9).map(|offset| (offset, 10 + offset)).chain([barrier]));
        let info = json!({"from": 1, "log_start": 1, "replica": 0, "final": true});
        log.ack("barrier", barrier).poll(&info, &kept).check()
    };
    let log = || Log::new(&json!({"retention_records": 6}));
    assert_eq!(lost(&finish(write(see_deletion(log()), 4..9))), [10]);
    let fail = |log: Log, value| {
        let (send, none) = (json!(["send", "log-0", value]), json!({}));
        let log = log.line("invoke", "send", &send, &none);
        log.line("fail", "send", &send, &none)
    };
    let after_outage = see_deletion((100..110).fold(log(), fail));
    assert_eq!(lost(&finish(write(after_outage, 4..9))), [10]);
    let in_time = finish(write(see_deletion(write(log(), 4..7)), 7..9));
    assert_eq!(in_time.valid(), Validity::Valid, "{in_time:#?}");
}

#[test]
fn an_overwritten_record_is_reported_after_its_offset_was_cleaned() {
    for (log, start) in [(Log::expiring as fn() -> Log, 2), (Log::compacted, 0)] {
        let overwritten = || log().ack("send", (1, 20));
        let rest = [(start, &[(2, 12), (3, 13), BARRIER][..])];
        let verdict = overwritten().consume(&[(0, 10), (1, 20)]).finish(&rest);
        assert_eq!(lost(&verdict), [11]);
        // Without a read, it is unknown which of the two was lost.
        assert_eq!(
            overwritten().finish(&rest).violations,
            [Anomaly::InconsistentOffsets]
        );
    }
}

#[test]
fn replicas_may_be_compacted_differently() {
    let log = Log::compacted().consume(&[(2, 12)]);
    let verdict = log.finish(&[
        (0, &[(1, 11), (2, 12), (3, 13), BARRIER]),
        (0, &[(2, 12), (3, 13), BARRIER]),
    ]);
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:#?}");
    assert_eq!(verdict.measures.removed.by_compaction, 1);
}

#[test]
fn the_latest_record_of_a_key_must_survive_compaction_on_every_replica() {
    let faulty = (0, &[(0, 10), (3, 13), BARRIER][..]);
    assert_eq!(lost(&Log::compacted().finish(&[faulty])), [12]);
    let verdict = Log::compacted().finish(&[(0, &[(2, 12), (3, 13), BARRIER]), faulty]);
    assert_eq!(verdict.violations, [Anomaly::DivergentReplicas]);
}

#[test]
fn failed_final_reads_are_not_a_read_outage() {
    let reads = json!({"log-0": {"final": true}});
    let verdict = Log::expiring()
        .line("invoke", "poll", &json!(["poll"]), &reads)
        .line("fail", "poll", &json!(["poll"]), &json!({}))
        .finish(&[(0, &[(0, 10), (1, 11), (2, 12), (3, 13), BARRIER])]);
    assert_eq!(verdict.totals.reads_unavailable_ms, None);
}

#[test]
fn a_record_without_an_offset_is_lost_unless_cleanup_can_have_removed_it() {
    let rest = [(1, 11), (2, 12), (3, 13), BARRIER];
    for (cleanup, log_start, expected) in [
        (json!({"retention_ms": 2000}), 1, 0),
        (json!({"compacted_keys": 2}), 0, 0),
        (json!({"retention_ms": 60_000}), 1, 1),
    ] {
        let verdict = Log::without_first_offset(&cleanup).finish(&[(log_start, &rest)]);
        assert_eq!(verdict.measures.lost_acked, expected, "{cleanup}");
    }
}

#[test]
fn after_an_unclean_election_only_a_later_read_shows_that_an_expired_record_was_replaced() {
    let log = || Log::expiring().with_unclean_elections();
    let (old, rest) = ([(0, 10), (1, 11)], [(2, &[(2, 12), (3, 13), BARRIER][..])]);
    let is_lost = |log: Log| {
        log.finish(&rest)
            .measures
            .lost
            .iter()
            .any(|lost| lost.value == 20)
    };
    assert!(!is_lost(log().consume(&old).ack("send", (1, 20))));
    assert!(is_lost(log().ack("send", (1, 20)).consume(&old)));
}

#[test]
fn without_a_final_read_a_consumer_may_skip_records_only_if_the_topic_is_compacted() {
    for (cleanup, is_lost) in [(json!({"compacted_keys": 2}), false), (json!({}), true)] {
        let verdict = Log::new(&cleanup).consume(&[(2, 12), (3, 13)]).check();
        assert_eq!(
            verdict.valid() == Validity::Invalid,
            is_lost,
            "{verdict:#?}"
        );
    }
}

#[test]
fn a_partition_needs_a_final_read_only_if_something_was_sent_to_it() {
    let whole = [(0, &[(0, 10), (1, 11), (2, 12), (3, 13), BARRIER][..])];
    let none = json!({});
    let read = Log::expiring()
        .line("invoke", "poll", &json!(["poll"]), &none)
        .line("ok", "poll", &json!(["poll", {"log-1": []}]), &none);
    assert_eq!(read.finish(&whole).valid(), Validity::Valid);

    // A broker could have stored a record although it reported a failure.
    let send = json!(["send", "log-1", 1]);
    let sent = Log::expiring()
        .line("invoke", "send", &send, &none)
        .line("fail", "send", &send, &none);
    assert_eq!(sent.finish(&whole).valid(), Validity::Unknown);
}
