//! Decides whether a change costs more than repeated measurements vary.
//!
//! Two ranges of samples differ if the bottom of the higher one is more than twice the top of the lower
//! one. With three samples or more, they also differ if the gap between them is wider than either range,
//! and wider than 20% of the top of the lower one.

use plimsoll_run::FinishedRun;
use serde::Serialize;

/// The number of runs, both without and with a change, that a cost needs.
pub const RUNS_MIN: usize = 3;
/// Few runs can agree closely by chance, so the noise is at least this share of a value.
pub const NOISE_SHARE_MIN: f64 = 0.2;
/// Ranges that are this factor apart always differ. The noise of a p99 grows with its value, so their
/// widths alone could not tell a range of 10 to 20 ms from 1 ms.
const CLEAR_RATIO: f64 = 2.0;

/// The cost of waiting for followers, with its condition.
pub const WAITS_FOR_LAG: &str =
    "writes wait while a follower lags, for as long as replica.lag.time.max.ms";

type Measure = (&'static str, fn(&FinishedRun) -> Option<f64>);

const MEASURES: [Measure; 3] = [
    ("median latency", |run| run.totals.latency_ms.p50),
    ("p99 latency", |run| run.totals.latency_ms.p99),
    ("write downtime in a broker crash", |run| {
        Some(run.figures.write_downtime?.own_ms()? as f64)
    }),
];

/// A measure that a change made worse, with its lowest and highest value on each side.
#[derive(Debug, PartialEq, Serialize)]
pub struct Cost {
    /// The name of the measure, as a report shows it.
    pub measure: &'static str,
    /// The range without the change.
    pub before_ms: [f64; 2],
    /// The range with the change.
    pub after_ms: [f64; 2],
}

/// Returns the measures that rose by more than the noise, or `None` if nothing was measured. Further
/// runs can only remove costs, so with fewer than [`RUNS_MIN`] these are the ones that remain possible.
pub(crate) fn above_noise(before: &[&FinishedRun], after: &[&FinishedRun]) -> Option<Vec<Cost>> {
    let compare = |(measure, get): Measure| {
        let range_of = |runs: &[&FinishedRun]| range(runs.iter().map(|run| get(run)));
        Some(Cost {
            measure,
            before_ms: range_of(before)?,
            after_ms: range_of(after)?,
        })
    };
    let compared = Vec::from_iter(MEASURES.into_iter().filter_map(compare));
    let is_cost = |cost: &Cost| exceeds_noise(cost.before_ms, cost.after_ms, RUNS_MIN);
    (!compared.is_empty()).then(|| compared.into_iter().filter(is_cost).collect())
}

/// Returns the lowest and the highest value, or `None` if there is none or one was not measured.
pub fn range(values: impl Iterator<Item = Option<f64>>) -> Option<[f64; 2]> {
    let mut values: Vec<f64> = values.collect::<Option<_>>()?;
    values.sort_by(f64::total_cmp);
    Some([*values.first()?, *values.last()?])
}

/// Returns whether the range `after` is above `before` by more than the noise. Each covers at least this
/// many `samples`.
pub fn exceeds_noise(before: [f64; 2], after: [f64; 2], samples: usize) -> bool {
    let ([low, high], [after_low, after_high]) = (before, after);
    if after_low > CLEAR_RATIO * high {
        return true;
    }
    let noise = (high - low).max(after_high - after_low);
    samples >= RUNS_MIN && after_low - high > noise.max(high * NOISE_SHARE_MIN)
}
