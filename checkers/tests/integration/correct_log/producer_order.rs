//! The `producer-order` check, and the correct behavior that resembles reordering.

use plimsoll_checkers::guarantees::Acks;
use plimsoll_checkers::history::OpType;
use plimsoll_checkers::stream::LogStream;
use plimsoll_checkers::{Anomaly, LogVerdict, check_full};
use proptest::prelude::*;

use super::library_run::LibraryRun;
use super::streams::compare;

pub const SWAPPED: &[(i64, i64)] = &[(0, 2), (1, 1)];

/// Returns the number of reordered records, and whether any of them is a violation.
fn reordered(verdict: &LogVerdict) -> (u64, bool) {
    (
        verdict.measures.reordered.unwrap(),
        verdict.violations.contains(&Anomaly::ProducerOrder),
    )
}

fn one_in_flight(acks: Acks) -> LibraryRun {
    let mut run = LibraryRun::new(&[]);
    run.settings.idempotent = false;
    run.settings.max_in_flight = Some(1);
    run.settings.acks = acks;
    run.submit("a", &[1, 2]);
    run
}

#[test]
fn reordering_is_a_violation_only_with_idempotence_or_one_request_in_flight() {
    for (idempotent, max_in_flight, violation) in [
        (true, Some(5), true),
        (false, Some(1), true),
        (false, Some(2), false),
        (false, None, false),
    ] {
        let mut run = LibraryRun::new(&[1, 2]);
        run.settings.idempotent = idempotent;
        run.settings.max_in_flight = max_in_flight;
        assert_eq!(
            reordered(&run.ack(SWAPPED).verdict(SWAPPED)),
            (1, violation)
        );
    }
}

#[test]
fn an_idempotent_producer_has_no_guarantees_once_its_state_may_have_expired() {
    let reordered = (&[(1, 3), (2, 2)], &[(0, 1), (1, 3), (2, 2)][..]);
    let duplicated = (&[(2, 2), (3, 3)], &[(0, 1), (1, 2), (2, 2), (3, 3)][..]);
    for (anomaly, (acks, log)) in [
        (Anomaly::ProducerOrder, reordered),
        (Anomaly::Duplicate, duplicated),
    ] {
        for (expiration_ms, is_permitted) in [(5000, true), (500_000, false)] {
            let mut run = LibraryRun::new(&[1]);
            run.expire_after("producer_expiration_ms", expiration_ms)
                .ack(&[(0, 1)]);
            run.step_ns = 3_000_000_000;
            let verdict = run.submit("a", &[2, 3]).ack(acks).verdict(log);
            assert_eq!(verdict.permitted.contains(&anomaly), is_permitted);
            assert_eq!(verdict.violations.contains(&anomaly), !is_permitted);
        }
    }
}

#[test]
fn a_producer_that_keeps_writing_has_its_guarantees_however_long_the_run_lasts() {
    let mut run = LibraryRun::new(&[1]);
    run.step_ns = 10_000_000_000;
    run.expire_after("producer_expiration_ms", 5000)
        .ack(&[(0, 1)]);
    run.step_ns = 1;
    run.submit("a", &[2]).ack(&[(1, 2)]);
    run.submit("a", &[3, 4]).ack(&[(2, 4), (3, 3)]);
    let verdict = run.verdict(&[(0, 1), (1, 2), (2, 4), (3, 3)]);
    assert_eq!(reordered(&verdict), (1, true));
}

#[test]
fn a_retry_may_be_appended_again_once_retention_has_deleted_the_first_copy() {
    for (log_start, step_ns, is_permitted) in [
        (1, 3_000_000_000, true),
        (1, 1, false),
        (0, 3_000_000_000, false),
    ] {
        let mut run = LibraryRun::new(&[1]);
        // A slow acknowledgment is the evidence that the library may have retried.
        run.step_ns = step_ns;
        run.expire_after("retention_ms", 5000).ack(&[(0, 1)]);
        run.consume(&[(0, 1)]);
        run.log_start = log_start;
        let verdict = run.verdict(&[(0, 1), (1, 1)][usize::from(log_start > 0)..]);
        assert_eq!(
            verdict.permitted.contains(&Anomaly::Duplicate),
            is_permitted
        );
        assert_eq!(
            verdict.violations.contains(&Anomaly::Duplicate),
            !is_permitted
        );
    }
}

#[test]
fn a_retry_may_be_appended_again_only_if_the_first_copy_was_deleted_before_it() {
    for limit in ["retention_ms", "retention_records"] {
        for (log_start_at_retry, is_permitted) in [(1, true), (0, false)] {
            let mut run = LibraryRun::new(&[1]);
            run.step_ns = 3_000_000_000;
            run.expire_after(limit, 1).ack(&[(0, 1)]).consume(&[(0, 1)]);
            run.log_start = log_start_at_retry;
            run.consume(&[(1, 1)]);
            run.log_start = 1;
            let verdict = run.verdict(&[(1, 1)]);
            let found = (
                verdict.permitted.contains(&Anomaly::Duplicate),
                verdict.violations.contains(&Anomaly::Duplicate),
            );
            assert_eq!(found, (is_permitted, !is_permitted), "{limit}");
        }
    }
}

#[test]
fn a_timed_out_record_may_arrive_late_but_may_not_overtake() {
    for (timed_out, acked, violation) in [(1, (0, 2), false), (2, (1, 1), true)] {
        let verdict = LibraryRun::new(&[1, 2])
            .send(OpType::Info, None, timed_out)
            .ack(&[acked])
            .verdict(SWAPPED);
        assert_eq!(reordered(&verdict), (1, violation));
    }
}

#[test]
fn acks_0_guarantees_no_order() {
    let verdict = one_in_flight(Acks::None)
        .send(OpType::Ok, None, 1)
        .send(OpType::Ok, None, 2)
        .verdict(SWAPPED);
    assert_eq!(reordered(&verdict), (1, false));
}

#[test]
fn a_late_duplicate_is_not_reordering() {
    for acked_at in [0, 2] {
        let verdict = one_in_flight(Acks::All)
            .ack(&[(acked_at, 1), (1, 2)])
            .verdict(&[(0, 1), (1, 2), (2, 1)]);
        assert_eq!(reordered(&verdict), (0, false));
    }
}

#[test]
fn a_first_copy_that_may_have_been_removed_unread_is_not_reordering() {
    let log = [(1, 2), (2, 1)];
    assert_eq!(
        reordered(&LibraryRun::new(&[1, 2]).ack(&log).verdict(&log)),
        (0, false)
    );
}

#[test]
fn reordering_is_found_after_and_within_a_removed_range() {
    let log = [(7, 3), (8, 2), (9, 1)];
    let after = LibraryRun::new(&[3])
        .ack(&log[..1])
        .submit("a", &[1, 2])
        .ack(&log[1..])
        .verdict(&log);
    assert_eq!(reordered(&after), (1, true));
    let within = LibraryRun::new(&[1, 2, 3])
        .ack(SWAPPED)
        .consume(SWAPPED)
        .ack(&[(2, 3)])
        .verdict(&[(2, 3)]);
    assert_eq!(reordered(&within), (1, true));
}

#[test]
fn offsets_from_before_a_truncation_are_not_compared() {
    let old = [(0, 1), (1, 2), (2, 3)];
    let verdict = LibraryRun::new(&[1, 2, 3, 4])
        .ack(&old)
        .consume(&old)
        .ack(&[(0, 4)])
        .verdict(&[(0, 4)]);
    assert_eq!(reordered(&verdict), (0, false));
}

#[test]
fn a_lost_acknowledged_copy_explains_reordering_only_where_loss_is_permitted() {
    for (acks, violation) in [(Acks::Leader, false), (Acks::All, true)] {
        let verdict = one_in_flight(acks).ack(&[(0, 1), (0, 2)]).verdict(SWAPPED);
        assert_eq!(reordered(&verdict), (1, violation));
    }
}

#[test]
fn unclean_elections_do_not_permit_a_client_that_numbers_records_wrongly() {
    for (fields, violation) in [
        ([(7, 0, 1), (7, 1, 0)], false),
        ([(7, 0, 0), (7, 0, 1)], true),
    ] {
        let mut run = LibraryRun::new(&[1, 2]);
        run.settings.unclean_elections = true;
        assert_eq!(
            reordered(&run.number(&fields).ack(SWAPPED).verdict(SWAPPED)),
            (1, violation)
        );
    }
}

#[test]
fn the_live_checker_stops_only_for_an_acknowledged_record() {
    for (kind, consumed) in [
        (OpType::Ok, 1),
        (OpType::Ok, 2),
        (OpType::Info, 1),
        (OpType::Info, 2),
    ] {
        let history = LibraryRun::new(&[1, 2])
            .consume(&SWAPPED[..consumed])
            .ack(&[(0, 2)])
            .send(kind, (kind == OpType::Ok).then_some(1), 1)
            .history(SWAPPED);
        let mut stream = LogStream::new(history.header().cloned());
        history
            .ops()
            .iter()
            .try_for_each(|op| stream.push(op))
            .unwrap();
        let violation = stream.violation(&history.header().unwrap().guarantees);
        assert_eq!(violation.is_some(), kind == OpType::Ok);
    }
}

#[test]
fn a_record_overtaken_by_more_than_the_streaming_window_is_found() {
    let values: Vec<i64> = (1..=3000).collect();
    let log: Vec<(i64, i64)> = (0..).zip((2..=3000).chain([1])).collect();
    assert_eq!(
        reordered(&LibraryRun::new(&values).ack(&log).verdict(&log)),
        (1, true)
    );
}

proptest! {
    #[test]
    fn both_checkers_agree_with_a_comparison_of_all_pairs(
        stored in Just(vec![1_i64, 2, 3, 4, 5]).prop_shuffle(),
        reported in Just(vec![0_usize, 1, 2, 3, 4]).prop_shuffle(),
        producers in prop::array::uniform5(0..3_u8),
        timed_out in any::<[bool; 5]>(),
        consumed in 0..=5_usize,
    ) {
        let log: Vec<(i64, i64)> = (0..).zip(stored).collect();
        let producer = |value: i64| producers[value as usize - 1];
        let mut run = LibraryRun::new(&[]);
        for value in 1..=5 {
            run.submit(&producer(value).to_string(), &[value]);
        }
        if consumed > 0 {
            run.consume(&log[..consumed]);
        }
        for at in reported {
            if timed_out[at] && at > 0 { run.send(OpType::Info, None, log[at].1); } else { run.ack(&[log[at]]); }
        }
        let overtaken = log.iter().filter(|a| {
            log.iter().any(|b| producer(a.1) == producer(b.1) && a.1 < b.1 && a.0 > b.0)
        });
        let expected = overtaken.count() as u64;
        let history = run.history(&log);
        prop_assert_eq!(check_full(&history).measures.reordered, Some(expected));
        prop_assert_eq!(compare("a shuffled log", &history), (expected == 0, expected == 0));
    }
}
