//! Claims about availability during network partitions, limited to those the run could have refuted.

use plimsoll_checkers::key_value::{
    Evidence, ServiceStats, Side, SideStats, StoreVerdict, StoreWindow,
};

use crate::document::{Item, Status};
use plimsoll_console::numbers::{duration_ms, share};

/// An available side completes at least this share of operations within the deadline.
pub(super) const MIN_YIELD: f64 = 0.99;
/// An available side serves requests for at least this share of the time. The yield alone is not
/// enough: a blocked client sends few requests, so a long outage can leave the yield high.
const MIN_UPTIME: f64 = 0.9;

/// Describes the availability of each side during partitions, and what was not tested.
pub(super) fn claims(verdict: &StoreVerdict) -> Vec<Item> {
    let sides = [
        (Side::Majority, "on the majority side"),
        (Side::Minority, "on the minority side"),
        (Side::Everywhere, "from clients that could reach every node"),
    ];
    let deadline = duration_ms(verdict.deadline_ms as f64);
    let mut claims = Vec::new();
    for (side, clients) in sides {
        let reads = SideTotals::new(verdict, side, |stats| &stats.reads);
        let writes = SideTotals::new(verdict, side, |stats| &stats.writes);
        let totals = [("reads", reads), ("writes", writes)];
        for status in [Status::Valid, Status::Permitted] {
            let matching = totals.iter().filter(|(_, sum)| sum.status() == status);
            let shares: Vec<String> = matching
                .clone()
                .map(|(kind, sum)| format!("{} of {kind}", share(sum.answered, sum.attempted)))
                .collect();
            let downtime: String = matching
                .filter_map(|(kind, sum)| sum.downtime(kind))
                .collect();
            if !shares.is_empty() {
                let shares = shares.join(" and ");
                let text = format!(
                    "During partitions, {shares} {clients} completed within {deadline}.{downtime}"
                );
                claims.push(Item::new(status, text));
            }
        }
    }
    claims.extend(untested(verdict).map(|text| Item::new(Status::Unknown, text)));
    claims
}

fn partitions(verdict: &StoreVerdict) -> impl Iterator<Item = &StoreWindow> {
    verdict.windows.iter().filter(|window| window.is_partition)
}

fn is_conclusive(window: &StoreWindow) -> bool {
    window.evidence == Some(Evidence::Conclusive)
}

fn untested(verdict: &StoreVerdict) -> Option<String> {
    let conclusive = || partitions(verdict).filter(|window| is_conclusive(window));
    if conclusive()
        .flat_map(|window| &window.sides)
        .any(|stats| stats.side == Side::Minority)
    {
        return None;
    }
    let lengths_ms = partitions(verdict).map(|window| (window.to_ns - window.from_ns) / 1_000_000);
    let reason = match lengths_ms.max() {
        None => "the run had no partition".to_owned(),
        Some(longest_ms) if longest_ms < verdict.conclusive_fault_ms => format!(
            "the longest partition lasted {}, and a claim needs at least {}",
            duration_ms(longest_ms as f64),
            duration_ms(verdict.conclusive_fault_ms as f64)
        ),
        Some(_) if conclusive().next().is_none() => "partitions left some ports open".to_owned(),
        Some(_) => "no client was isolated with a minority for long enough".to_owned(),
    };
    Some(format!(
        "Whether the minority side of a partition stays consistent and available: {reason}."
    ))
}

/// The reads or the writes of one side, summed over the partitions that were long enough to measure.
#[derive(Default)]
struct SideTotals {
    attempted: u64,
    answered: u64,
    slices: f64,
    served_slices: f64,
    is_conclusive: bool,
}

impl SideTotals {
    fn new(
        verdict: &StoreVerdict,
        side: Side,
        kind: fn(&SideStats) -> &ServiceStats,
    ) -> SideTotals {
        let mut totals = SideTotals::default();
        for window in partitions(verdict) {
            let service = window
                .sides
                .iter()
                .find(|stats| stats.side == side)
                .map(kind);
            if let Some(service) = service.filter(|service| service.yielded.is_some()) {
                totals.attempted += service.attempted;
                totals.answered += service.answered;
                totals.slices += service.slices as f64;
                totals.served_slices += service.slices as f64 * service.availability.unwrap_or(0.0);
                totals.is_conclusive |= is_conclusive(window);
            }
        }
        totals
    }

    fn had_outage(&self) -> bool {
        self.answered < self.attempted && self.served_slices < MIN_UPTIME * self.slices
    }

    fn status(&self) -> Status {
        if self.had_outage() || (self.answered as f64) < MIN_YIELD * self.attempted as f64 {
            Status::Permitted
        } else if self.is_conclusive {
            Status::Valid
        } else {
            Status::Unknown
        }
    }

    /// Describes an outage that the yield may hide.
    fn downtime(&self, kind: &str) -> Option<String> {
        (self.answered > 0 && self.had_outage()).then(|| {
            let percent = 100.0 * (1.0 - self.served_slices / self.slices);
            format!(" No {kind} completed for {percent:.0} % of the time.")
        })
    }
}
