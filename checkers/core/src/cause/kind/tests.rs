//! Checks the rows of the table of causes.

use serde_json::json;
use strum::VariantArray;

use super::*;

/// Returns the words, in lowercase, with which a recommendation asks for `practice`.
fn requests_for(practice: Practice) -> &'static [&'static str] {
    match practice {
        Practice::ResetsToEarliest => &["auto.offset.reset"],
        Practice::Idempotence => &["enable.idempotence"],
        Practice::Transactions => &[
            "in one transaction",
            "transactions prevent",
            "use transactions",
        ],
        Practice::OffsetsInTransactions => &["send the offsets to"],
        Practice::FencedTransactions => &["group metadata"],
        Practice::CommitsOnlyInTransactions => &["enable.auto.commit"],
        Practice::DeadLetters => &["to a dead-letter topic"],
        Practice::Sink => &["flush the producer"],
    }
}

/// Returns whether a run can show these `practices`, and have a finding of this `kind`.
fn is_possible(kind: CauseKind, practices: Practices) -> bool {
    let implies = |one, other| !practices.contains(one) || practices.contains(other);
    let contradiction = match kind {
        CauseKind::UnfencedTransaction => Some(Practice::FencedTransactions),
        CauseKind::CommittedOutsideTransaction => Some(Practice::CommitsOnlyInTransactions),
        _ => None,
    };
    implies(
        Practice::FencedTransactions,
        Practice::OffsetsInTransactions,
    ) && implies(
        Practice::CommitsOnlyInTransactions,
        Practice::OffsetsInTransactions,
    ) && contradiction.is_none_or(|practice| !practices.contains(practice))
}

#[test]
fn no_recommendation_asks_for_what_the_application_already_does() {
    for subset in 0..1_u32 << Practice::VARIANTS.len() {
        let all = Practice::VARIANTS.iter().copied();
        let followed = Vec::from_iter(all.filter(|each| subset & (1 << *each as u32) != 0));
        let practices = Practices::from(followed.clone());
        for &kind in CauseKind::ROWS {
            if !is_possible(kind, practices) {
                continue;
            }
            let text = kind.recommendation(practices).unwrap_or_default();
            for words in followed.iter().flat_map(|each| requests_for(*each)) {
                let asks = text.to_lowercase().contains(*words);
                assert!(!asks, "{kind:?} with {followed:?}: {text}");
            }
        }
    }
}

#[test]
fn each_step_toward_exactly_once_is_recommended_until_it_is_taken() {
    let mut followed = Vec::new();
    for next in [
        Practice::Transactions,
        Practice::OffsetsInTransactions,
        Practice::FencedTransactions,
    ] {
        let fix = CauseKind::Redelivered.recommendation(followed.clone().into());
        let text = fix.unwrap().to_lowercase();
        assert!(text.contains(requests_for(next)[0]), "{text}");
        followed.push(next);
    }
}

#[test]
fn every_kind_has_one_name_and_a_description() {
    for kind in CauseKind::ROWS {
        assert_eq!(json!(kind), json!(kind.name()));
        assert!(kind.description().ends_with('.'), "{kind:?}");
    }
}
