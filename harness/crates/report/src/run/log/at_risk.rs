//! Says what a crash of a leader could have lost, if writes do not wait for the followers.

use crate::document::Fact;
use crate::run::context::Context;
use plimsoll_console::numbers::count;

/// Keeps a run that lost nothing from looking safe.
pub(super) const NOT_PROTECTED: &str = "These settings can still lose records in a crash.";

/// Returns the row of the table of figures, if the run has measured the records at risk.
pub(super) fn fact(context: &Context<'_>) -> Option<Fact> {
    let fact = Fact::new("at risk", figure(context)?);
    Some(fact.note("records of a leader that no follower had yet"))
}

/// Says what a crash at another moment would lose. It is empty if that was not measured.
pub(super) fn describe(context: &Context<'_>) -> String {
    figure(context).map_or_else(String::new, |records| {
        format!("At this rate, a leader has {records} records that no follower has yet, and loses them if it crashes.")
    })
}

/// Returns the number at a typical moment without a fault, or else the bound for the worst moment.
fn figure(context: &Context<'_>) -> Option<String> {
    let at_risk = context.records_at_risk?;
    if let Some(typical) = at_risk.typical {
        return Some(format!("about {}", mean(typical)));
    }
    // The bound includes the faults, so after a loss it would only count the lost records again.
    if context.verdict.totals().lost_acked != Some(0) {
        return None;
    }
    Some(format!("at most {}", count(at_risk.worst_at_most?)))
}

/// Formats a mean that is above zero, with no more digits than an estimate deserves.
fn mean(records: f64) -> String {
    if records >= 10.0 {
        return count(records.round() as u64);
    }
    let decimals = (-records.log10().floor()).max(1.0) as usize;
    format!("{records:.decimals$}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_mean_is_never_rounded_to_zero() {
        let formatted = [0.0083, 0.044, 0.46, 2.88, 1234.4].map(mean);
        assert_eq!(formatted, ["0.008", "0.04", "0.5", "2.9", "1,234"]);
    }
}
