//! Measures acknowledgments, loss and downtime for each fault.

use plimsoll_checkers_core::measures::{MIN_OUTAGE_NS, Spans};
use plimsoll_checkers_core::timeline::FaultWindow;
use serde::Serialize;

/// One fault and the measurements taken while it was active.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FaultWindowMeasures {
    /// The fault.
    #[serde(flatten)]
    pub window: FaultWindow,
    /// Acknowledgments that arrived while the fault was active.
    pub acks: u64,
    /// The lost records whose [cause](plimsoll_checkers_core::cause::LossCause) involves this fault.
    pub lost: u64,
    /// The write downtime of the worst partition, in milliseconds. An outage that outlasts the
    /// fault counts until it ends or the next fault starts. `None` if there was no outage and the
    /// fault was too short to cause one.
    pub unavailable_ms: Option<u64>,
}

/// Cumulative event counts that can be queried at the start and end of each fault.
pub(crate) trait CumulativeCount {
    /// Returns the number of events strictly before `ns`.
    fn before(&self, ns: u64) -> u64;
    /// Returns the number of events at or before `ns`.
    fn until(&self, ns: u64) -> u64;

    /// Returns the number of events while the fault was active.
    fn within(&self, window: &FaultWindow) -> u64 {
        let until = self.until(window.to_ns.unwrap_or(u64::MAX));
        until.saturating_sub(self.before(window.from_ns))
    }

    /// Returns the number of events while at least one fault was active.
    fn within_any(&self, windows: &[FaultWindow]) -> u64 {
        let spans = windows.iter();
        let spans = spans.map(|fault| (fault.from_ns, fault.to_ns.unwrap_or(u64::MAX)));
        let mut spans: Vec<(u64, u64)> = spans.collect();
        spans.sort_unstable();
        let mut within = 0;
        let mut counted_until = 0;
        for (from, to) in spans {
            let until = self.until(to);
            let first = self.before(from).max(counted_until);
            within += until.saturating_sub(first);
            counted_until = counted_until.max(until);
        }
        within
    }
}

/// The slice must contain sorted event times.
impl CumulativeCount for [u64] {
    fn before(&self, ns: u64) -> u64 {
        self.partition_point(|&time| time < ns) as u64
    }

    fn until(&self, ns: u64) -> u64 {
        self.partition_point(|&time| time <= ns) as u64
    }
}

/// Returns the measurements for each of `windows`, in the same order.
pub(crate) fn by_window(
    windows: &[FaultWindow],
    acks: &(impl CumulativeCount + ?Sized),

    outages: &[Spans],
) -> Vec<FaultWindowMeasures> {
    windows
        .iter()
        .map(|window| FaultWindowMeasures {
            window: window.clone(),
            acks: acks.within(window),
            lost: 0,
            unavailable_ms: unavailable_ms(outages, window, windows),
        })
        .collect()
}

/// Returns the worst partition's write downtime in outages that overlap `window`.
///
/// Time after the heal counts, because partitions can stay leaderless long after a killed node
/// restarts.
fn unavailable_ms(outages: &[Spans], window: &FaultWindow, all: &[FaultWindow]) -> Option<u64> {
    let healed = window.to_ns.unwrap_or(u64::MAX);
    let begins = all.iter().map(|other| other.from_ns);
    let next = begins.filter(|from| *from >= healed).min();
    let next = next.unwrap_or(u64::MAX);
    let outage = |&(from, to): &(u64, u64)| {
        if from < healed {
            to.min(next).saturating_sub(from.max(window.from_ns))
        } else {
            0
        }
    };
    let sums = outages.iter().map(|spans| spans.iter().map(outage).sum());
    let worst_ns: u64 = sums.max().unwrap_or(0);
    let is_long_enough = healed.saturating_sub(window.from_ns) >= MIN_OUTAGE_NS;
    (worst_ns > 0 || is_long_enough).then_some(worst_ns / 1_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn window(from_ns: u64, to_ns: Option<u64>) -> FaultWindow {
        FaultWindow {
            id: 0,
            fault: String::new(),
            description: Default::default(),
            targets: Vec::new(),
            detail: String::new(),
            from_ns,
            installed_ns: from_ns,
            injection: Box::default(),
            rejections: Vec::new(),
            heal_began_ns: None,
            to_ns,
        }
    }

    #[test]
    fn zero_downtime_requires_a_long_enough_fault() {
        let lasting = |ns| unavailable_ms(&[Vec::new()], &window(0, Some(ns)), &[]);
        assert_eq!(lasting(MIN_OUTAGE_NS - 1), None);
        assert_eq!(lasting(MIN_OUTAGE_NS), Some(0));
    }

    #[test]
    fn outage_counts_toward_a_fault_until_it_ends_or_the_next_starts() {
        let ms = |from: u64, to: u64| (from * 1_000_000, to * 1_000_000);
        let active = |from, to| {
            let (from, to) = ms(from, to);
            window(from, Some(to))
        };
        let windows = [active(10, 15), active(40, 45), active(50, 60)];
        let outages = [vec![ms(2, 4), ms(8, 30), ms(32, 34)], vec![ms(42, 58)]];
        let downtimes = windows
            .iter()
            .map(|fault| unavailable_ms(&outages, fault, &windows));
        assert_eq!(downtimes.collect::<Vec<_>>(), [20, 8, 8].map(Some));
    }

    #[test]
    fn events_during_overlapping_faults_count_once() {
        let times = [1, 5, 5, 7, 9, 12, 20, 30];
        let windows = [
            window(25, None),
            window(5, Some(12)),
            window(6, Some(7)),
            window(9, Some(13)),
        ];
        let is_during_fault = |time: &&u64| windows.iter().any(|window| window.contains(**time));
        let expected = times.iter().filter(is_during_fault).count() as u64;
        assert_eq!(times.within_any(&windows), expected);
        assert_eq!(times.within(&windows[1]), 5);
    }
}
