//! Says what a crash of a leader could have lost, if writes do not wait for the followers.

use plimsoll_checkers::{FaultEffect, LogVerdict, LossCause, RecordsAtRisk};

use crate::document::Fact;
use crate::numbers::{NOT_MEASURED, count, elapsed};
use crate::run::context::Context;
use crate::text::{and_list, join, text_if};

/// Keeps a run that lost nothing from looking safe.
pub(super) const NOT_PROTECTED: &str = "These settings can still lose records in a crash.";

/// Returns the row of the table of figures.
pub(super) fn fact(at_risk: RecordsAtRisk) -> Fact {
    let worst = match at_risk.worst_at_most {
        Some(records) => format!("at most {} at the worst", count(records)),
        None => String::new(),
    };
    let typical = at_risk
        .typical
        .map_or_else(|| NOT_MEASURED.to_owned(), mean);
    let meaning = "records not yet replicated, on average".to_owned();
    Fact::new("at risk", typical).note(join([meaning, worst], "; "))
}

/// Explains the records at risk. It is empty if writes wait for the followers.
pub(super) fn describe(context: &Context<'_>) -> String {
    let Some(at_risk) = context.records_at_risk else {
        return String::new();
    };
    let figures = match (at_risk.typical.map(mean), at_risk.worst_at_most.map(count)) {
        (Some(typical), Some(worst)) => format!(
            "At a typical moment of this run, a leader had about {typical} such records, and at the worst one at most {worst}."
        ),
        (None, Some(worst)) => format!(
            "At the worst moment of this run, a leader had at most {worst} of them. The reads were too few to measure a typical one."
        ),
        (_, None) => "This run could not measure how many such records a leader had.".to_owned(),
    };
    format!(
        "A leader that crashes loses the records that its followers have not copied yet. {figures} The number grows with the write rate and the replication delay."
    )
}

/// Explains a failover's loss if it followed a crash, and says for how long the test had blocked
/// replication before that. The loss then says little about a crash at another moment.
pub(super) fn of_crash(context: &Context<'_>, verdict: &LogVerdict, event: &LossCause) -> String {
    let faults = context.events.timeline.faults.iter();
    let faults = Vec::from_iter(faults.filter(|fault| event.faults.contains(&fault.id)));
    let mut crashes = faults.iter();
    let Some(crash) = crashes.find(|fault| fault.description.effect == FaultEffect::Crash) else {
        return String::new();
    };
    let hold = faults
        .iter()
        .find(|fault| fault.blocks_replication() && fault.from_ns <= crash.from_ns);
    let Some(hold) = hold else {
        return text_if(faults.len() == 1, describe(context));
    };
    // A fault is recorded only once it is verified, and records can be lost from before that.
    let measures = &verdict.measures;
    let lost = measures.lost.iter();
    let of_hold = lost.filter(|record| measures.causes[record.cause].faults.contains(&hold.id));
    let start_ns = of_hold
        .map(|record| record.acked_ns)
        .fold(hold.from_ns, u64::min);
    let held = format!(
        "To make the crash hit such records, the test blocked the replication of {} for {} before it. That time decided the size of this loss.",
        and_list(&hold.targets),
        elapsed(start_ns, crash.from_ns)
    );
    join([describe(context), held], " ")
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
