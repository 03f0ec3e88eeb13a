//! Formats the totals that all workloads share.

use plimsoll_checkers::{Latency, Totals};

use crate::document::{Cell, Fact};
use crate::figures::{DowntimeFigure, Figures};
use plimsoll_console::numbers::{NOT_MEASURED, count, duration_ms, measured, share};
use plimsoll_console::text::text_if;

/// Returns a count that is highlighted unless it is zero.
pub(super) fn problem_count(name: &str, number: Option<u64>) -> Fact {
    let value = Cell::from(measured(number)).alert_if(number > Some(0));
    Fact::new(name, value)
}

/// Returns the numbers of attempted, acknowledged, failed and indeterminate writes.
pub(super) fn write_outcomes(totals: &Totals) -> [Fact; 4] {
    let attempted = totals.attempted.unwrap_or(0);
    let acked = share(totals.acked.unwrap_or(0), attempted);
    [
        Fact::new("attempted", measured(totals.attempted)).note("writes"),
        Fact::new("acknowledged", measured(totals.acked))
            .note(text_if(attempted > 0, format!("{acked} of attempted"))),
        Fact::new("failed", measured(totals.failed)).note("definitely not written"),
        Fact::new("indeterminate", measured(totals.indeterminate)).note("no clear response"),
    ]
}

/// Returns the downtime of writes and of reads.
pub(super) fn downtimes(figures: &Figures) -> [Fact; 2] {
    let fact = |name, figure: Option<DowntimeFigure>| match figure {
        Some(figure) => Fact::new(name, figure.to_string()).note(figure.remark()),
        None => Fact::new(name, NOT_MEASURED),
    };
    [
        fact("write downtime", figures.write_downtime),
        fact("read downtime", figures.read_downtime),
    ]
}

pub(super) fn latency(latency: Latency) -> Fact {
    match [latency.p50, latency.p99, latency.max].map(|ms| ms.map(duration_ms)) {
        [Some(p50), Some(p99), Some(max)] => {
            Fact::new("median latency", p50).note(format!("p99 {p99}, max {max}"))
        }
        _ => Fact::new("median latency", NOT_MEASURED),
    }
}

/// Returns a count that is worth showing only if it is not zero.
pub(super) fn if_nonzero(name: &str, number: u64, note: &str) -> Option<Fact> {
    (number > 0).then(|| Fact::new(name, count(number)).note(note))
}
