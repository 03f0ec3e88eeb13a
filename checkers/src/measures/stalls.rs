//! Detects outages in a stream of periodic events, such as commits or deliveries.

use super::outages::MIN_OUTAGE_NS;
use crate::quantile;

/// Sums the gaps between the events at `times_ns` that are over twice as long as usual, within the
/// period from `start_ns` to `end_ns`. Returns `None` if there are too few events to know what is usual.
pub fn stalled_ns(times_ns: &[u64], start_ns: u64, end_ns: u64) -> Option<u64> {
    let gaps =
        |times: &[u64]| Vec::from_iter(times.windows(2).map(|it| it[1].saturating_sub(it[0])));
    let mut intervals_ns = gaps(times_ns);
    intervals_ns.sort_unstable();
    // The lower quartile, because a slow committer has few intervals and an outage is one of them.
    let usual_ns = quantile(&intervals_ns, 0.25).filter(|_| intervals_ns.len() >= 2)?;
    let inside = times_ns.iter().filter(|ns| (start_ns..end_ns).contains(ns));
    let times_ns = Vec::from_iter(
        [start_ns]
            .into_iter()
            .chain(inside.copied())
            .chain([end_ns]),
    );
    let limit_ns = usual_ns.saturating_mul(2).saturating_add(MIN_OUTAGE_NS);
    Some(
        gaps(&times_ns)
            .into_iter()
            .filter(|ns| *ns > limit_ns)
            .sum(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: u64 = 1_000_000_000;

    fn downtime_s(commits_s: &[u64], end_s: u64) -> Option<u64> {
        let times_ns = Vec::from_iter(commits_s.iter().map(|s| s * S));
        stalled_ns(&times_ns, 0, end_s * S).map(|ns| ns / S)
    }

    #[test]
    fn the_commit_interval_is_not_downtime() {
        assert_eq!(downtime_s(&[5, 10, 15, 20], 24), Some(0));
    }

    #[test]
    fn a_long_gap_is_downtime_even_if_it_never_ends() {
        assert_eq!(downtime_s(&[1, 2, 3, 13, 14], 14), Some(10));
        assert_eq!(downtime_s(&[1, 2, 3], 33), Some(30));
    }

    #[test]
    fn downtime_is_not_measured_without_a_known_interval() {
        assert_eq!(downtime_s(&[5, 60], 60), None);
    }
}
