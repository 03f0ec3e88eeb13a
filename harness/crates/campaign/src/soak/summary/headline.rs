//! The sentences that open a summary: the result, how much it covers, and what a pass lacks.

use plimsoll_checkers::Validity;
use plimsoll_report::numbers::{count, counted};
use plimsoll_report::text::{capitalize, join, text_if};

use crate::soak::conclusion::{Phase, conclude};
use crate::soak::ledger::Ledger;
use crate::soak::manifest::SoakManifest;

/// Returns the main result, how much of the soak's plan it covers, and what a pass lacks.
pub(crate) fn headline(ledger: &Ledger, manifest: &SoakManifest, phase: Phase) -> String {
    let conclusion = conclude(ledger, manifest, phase);
    let label = text_if(conclusion.valid == Validity::Unknown, "Inconclusive: ");
    let not_tested = conclusion
        .not_tested
        .iter()
        .map(|missing| capitalize(&missing.to_string()));
    let opening = [label + &result(ledger), sample_size(ledger, manifest)];
    join(
        opening
            .into_iter()
            .chain(not_tested)
            .chain(caveats(ledger, conclusion.valid)),
        ". ",
    ) + "."
}

/// Says how many profiles ran. For a suite, it says how many configurations did, unless all did.
fn sample_size(ledger: &Ledger, manifest: &SoakManifest) -> String {
    let started = ledger.started().count();
    let of = |all: usize, noun| format!("{started} of {} ran", counted(all as u64, noun));
    match (manifest.profiles.len(), ledger.configurations.len()) {
        (0, configurations) => text_if(
            (1..configurations).contains(&started),
            of(configurations, "configuration"),
        ),
        (profiles, _) => of(profiles, "applicable profile"),
    }
}

fn result(ledger: &Ledger) -> String {
    let outcomes = ledger.total.outcomes;
    let runs = counted(outcomes.runs, "run");
    let conclusive = outcomes.conclusive();
    let none = if outcomes.known > 0 {
        "No new violation"
    } else {
        "No violation"
    };
    match (outcomes.runs, outcomes.invalid) {
        (0, _) if ledger.refused > 0 => "The system refused every scenario".to_owned(),
        (0, _) if ledger.numbered > 0 => {
            "No run was completed, only canaries; give the soak more time".to_owned()
        }
        (0, _) => "No run was completed".to_owned(),
        (1, 0) if outcomes.only_failures() => "The harness failed in the only run".to_owned(),
        (_, 0) if outcomes.only_failures() => format!("The harness failed in all {runs}"),
        (_, 0) if conclusive == 0 => format!("{runs}, none of them VALID"),
        (all, 0) if conclusive < all => format!(
            "{none} in {}; {} more ended UNKNOWN or failed",
            counted(conclusive, "run"),
            count(all - conclusive)
        ),
        (_, 0) => format!("{none} in {runs}"),
        (_, invalid) => format!("VIOLATIONS in {} of {runs}", count(invalid)),
    }
}

/// Returns the reasons to distrust a lack of violations. Those that do not apply are empty.
fn caveats(ledger: &Ledger, valid: Validity) -> [String; 3] {
    let has_result = ledger.total.outcomes.conclusive() > 0;
    let is_pending = ledger
        .canaries
        .iter()
        .any(|canary| canary.runs > 0 && canary.caught == 0);
    let canary = if ledger.missed_canary() {
        "CANARY MISSED: a known bug was not caught, so other bugs may have been missed too".into()
    } else {
        text_if(has_result && is_pending, "A canary has not been caught yet")
    };
    let no_faults = text_if(
        valid == Validity::Valid && ledger.total.faults == Some(0),
        "No fault was requested, so fault tolerance was not tested",
    );
    let kinds = ledger.coverage.missing_faults().join(", ");
    let kinds = text_if(
        !kinds.is_empty(),
        format!("These faults did not run: {kinds}"),
    );
    [canary, no_faults, kinds]
}
