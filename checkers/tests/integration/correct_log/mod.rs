//! Checks histories from a model of Kafka's replication under crashes and network partitions.
//!
//! The model has one partition on three nodes. Followers fetch, the high watermark is the lowest
//! log end offset in the ISR, elections are clean, deposed leaders keep serving for a while, and
//! any replica serves reads. A violation in such a history is a false positive. With the model's
//! bug enabled, the checker must find violations.

mod cleanup;
mod components;
mod downtime;
mod library_run;
mod measured;
mod model;
mod mutations;
mod producer_order;
mod streams;

use plimsoll_checkers::guarantees::Acks;
use plimsoll_checkers::{LogVerdict, Validity, check, evaluate};

use crate::sample_size::cases;
use model::Model;

fn verdict(seed: u64, acks: Acks, bug: bool) -> LogVerdict {
    let history = Model::new(seed, acks, bug).run(400);
    let guarantees = history.header().expect("a header").guarantees.clone();
    evaluate(check(&history), &guarantees)
}

#[test]
fn correct_log_has_no_findings_with_acks_all() {
    let (mut acked, mut indeterminate) = (0, 0);
    for seed in 0..cases(160) {
        let verdict = verdict(seed, Acks::All, false);
        let messages: Vec<_> = verdict
            .findings
            .iter()
            .map(|anomaly| &anomaly.message)
            .collect();
        if verdict.measures.acked > 0 {
            assert_eq!(
                verdict.valid(),
                Validity::Valid,
                "seed {seed}: {messages:?} {:?}",
                verdict.reason()
            );
        }
        assert!(messages.is_empty(), "seed {seed}: {messages:?}");
        acked += verdict.measures.acked;
        indeterminate += verdict.measures.indeterminate;
    }
    assert!(
        acked > cases(2_000) && indeterminate > cases(120),
        "{acked} acked, {indeterminate} unknown"
    );
}

#[test]
fn correct_log_has_only_permitted_findings_with_acks_one() {
    let mut lost = 0;
    for seed in 0..cases(160) {
        let verdict = verdict(seed, Acks::Leader, false);
        let messages: Vec<_> = verdict
            .findings
            .iter()
            .filter(|anomaly| !anomaly.is_permitted())
            .map(|anomaly| &anomaly.message)
            .collect();
        assert!(messages.is_empty(), "seed {seed}: {messages:?}");
        lost += verdict.measures.lost_acked;
    }
    assert!(
        lost > cases(60),
        "only {lost} records lost: the schedules do not exercise enough failovers"
    );
}

#[test]
fn detects_acknowledgment_before_replication() {
    let found =
        (0..200).filter(|&seed| verdict(seed, Acks::All, true).valid() == Validity::Invalid);
    let found = found.count();
    assert!(found > 60, "found in {found} of 200 schedules");
}
