//! Compares the result of a scenario with its expected result.

use plimsoll_checkers::history::{ExpectedLoss, ScenarioSummary};
use plimsoll_checkers::{LogVerdict, Validity};

use crate::document::{Item, Status};
use plimsoll_console::numbers::counted;
use plimsoll_console::text::was_or_were;

/// States whether the run had the expected loss, if the scenario specifies one.
pub(crate) fn result(scenario: &ScenarioSummary, verdict: &LogVerdict) -> Option<Item> {
    let expects_loss = scenario.expect_loss? == ExpectedLoss::Some;
    let lost = verdict.measures.lost_acked + verdict.measures.missing_unacknowledged;
    let skipped = scenario.faults.saturating_sub(verdict.measures.faults);
    let is_unknown = verdict.valid() == Validity::Unknown;
    let loss_is_decisive = lost > 0 && !(expects_loss && is_unknown);
    if !loss_is_decisive && (skipped > 0 || is_unknown) {
        let faults = counted(scenario.faults, "fault");
        let reason = match skipped {
            0 => "the run is inconclusive".to_owned(),
            _ => format!("{skipped} of {faults} could not be injected"),
        };
        let text = format!("The expected result could not be checked: {reason}.");
        return Some(Item::new(Status::Unknown, text));
    }
    let observed = match lost {
        0 => "nothing was lost".to_owned(),
        _ => format!("{} {} lost", counted(lost, "record"), was_or_were(lost)),
    };
    Some(if expects_loss == (lost > 0) {
        Item::new(Status::Valid, format!("As expected: {observed}."))
    } else {
        Item::new(Status::Invalid, format!("Not as expected: {observed}."))
    })
}
