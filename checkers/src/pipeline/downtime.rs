//! The downtime of the input topic's worst partition, for its producer and for its consumers.

use std::collections::{BTreeMap, BTreeSet};

use super::Facts;
use crate::history::Outcome;
use crate::measures::{OutageTracker, stalled_ns};

/// Returns the milliseconds in which inputs were sent and none was acknowledged, or `None` if none
/// was sent.
pub(super) fn producer_ms(facts: &Facts<'_>) -> Option<u64> {
    let mut partitions: BTreeMap<&str, OutageTracker> = BTreeMap::new();
    // Each partition has one request in flight at a time, so its first record stands for it.
    let mut seen = BTreeSet::new();
    for input in facts.inputs.iter().filter(|it| seen.insert(it.op.index)) {
        let outages = partitions.entry(input.partition).or_default();
        outages.request(input.sent_ns);
        match input.outcome {
            Outcome::Ok => outages.succeed(input.op.time),
            Outcome::Fail | Outcome::Info => outages.fail(input.op.time),
        }
    }
    let total_ns = |outages: OutageTracker| {
        let spans = outages.finish(&facts.faults).into_iter();
        spans.map(|(from, to)| to - from).sum::<u64>()
    };
    let worst_ns = partitions.into_values().map(total_ns).max()?;
    Some(worst_ns / 1_000_000)
}

/// Returns the milliseconds in which the group committed nothing while input was being sent, or
/// `None` if it did not commit often enough to show its interval.
pub(super) fn consumer_ms(facts: &Facts<'_>) -> Option<u64> {
    let mut advances: BTreeMap<&str, (i64, Vec<u64>)> = BTreeMap::new();
    for commit in &facts.commits {
        for (partition, &offset) in &commit.offsets {
            let (last, times_ns) = advances.entry(partition).or_default();
            if offset > std::mem::replace(last, offset) {
                times_ns.push(commit.op.time);
            }
        }
    }
    // Startup probes are sparse, and so is the input after the faults.
    let mut fed = facts.inputs.iter();
    let start_ns = fed.find(|input| Some(input.id) >= facts.first_id)?.sent_ns;
    let end_ns = facts.drain.as_ref().map_or(u64::MAX, |drain| {
        let waited_ns = drain.waited_ms.saturating_mul(1_000_000);
        drain.op.time.saturating_sub(waited_ns)
    });
    let last_ns = facts.history.ops().last()?.time;
    let downtimes = advances
        .values()
        .filter_map(|(_, times_ns)| stalled_ns(times_ns, start_ns, end_ns.min(last_ns)));
    downtimes.max().map(|ns| ns / 1_000_000)
}
