//! Confidence intervals that treat each run as one sample.
//!
//! Records are lost in bursts, so treating them as independent would give far too narrow an
//! interval. The bootstrap is also too narrow with few runs, so we take the union of the percentile
//! bootstrap (Efron and Tibshirani 1993, chapter 13) and the ratio estimator with Student's t
//! (Cochran, Sampling Techniques, 1977, chapter 6).
//!
//! If none of n runs lost data, both methods degenerate. The exact binomial bound (Clopper and
//! Pearson 1934) then limits the fraction of lossy runs, and so the mean loss, to 1 - 0.05^(1/n).

use plimsoll_checkers::Validity;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use serde::{Serialize, Serializer};

use super::run_verdict::{RunVerdict, losses, sent_without_acks};

const RESAMPLES: usize = 2000;
/// The probability in each tail of a two-sided 95% interval.
const TAIL: f64 = 0.025;
const SEED: u64 = 0x626f_6f74;

/// A point estimate with its 95% confidence interval.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Interval {
    pub low: f64,
    pub point: f64,
    pub high: f64,
}

impl Interval {
    pub fn width(&self) -> f64 {
        self.high - self.low
    }

    pub fn overlaps(&self, other: &Interval) -> bool {
        self.low <= other.high && other.low <= self.high
    }
}

/// Serializes as `[low, high]`.
impl Serialize for Interval {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        [self.low, self.high].serialize(serializer)
    }
}

/// Returns the share of acknowledged writes that were lost, over the runs that measured loss.
pub fn lost_share(runs: &[&RunVerdict]) -> Option<Interval> {
    let measured: Vec<(f64, f64)> = runs
        .iter()
        .filter_map(|run| losses(run))
        .filter(|(_, whole)| *whole > 0)
        .map(|(part, whole)| (part as f64, whole as f64))
        .collect();
    let mut interval = (!measured.is_empty()).then(|| ratio(&measured, 1.0))?;
    if interval.point == 0.0 {
        interval.high = zero_event_bound(conclusive(runs));
    }
    Some(interval)
}

/// Counts the runs in which the absence of loss would be evidence.
pub fn conclusive(runs: &[&RunVerdict]) -> usize {
    let decided = runs.iter().filter(|run| run.valid != Validity::Unknown);
    decided.filter_map(|run| losses(run)).count()
}

/// Returns the mean write outage in milliseconds, over the runs that measured it.
pub fn mean_outage(runs: &[&RunVerdict], time_limit_ms: f64) -> Option<Interval> {
    let measured: Vec<(f64, f64)> = runs
        .iter()
        .filter(|run| sent_without_acks(run).is_none())
        .filter_map(|run| Some((run.totals.unavailable_ms? as f64, 1.0)))
        .collect();
    (!measured.is_empty()).then(|| ratio(&measured, time_limit_ms))
}

pub fn mean(values: impl Iterator<Item = f64>) -> Option<f64> {
    let values: Vec<f64> = values.collect();
    (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64)
}

/// Returns the 95% upper bound on the probability of an event that occurred in none of `runs`.
pub fn zero_event_bound(runs: usize) -> f64 {
    match runs {
        0 => 1.0,
        runs => 1.0 - 0.05_f64.powf(1.0 / runs as f64),
    }
}

/// Estimates sum(part) / sum(whole) from (part, whole) pairs whose ratios are at most `max`.
pub fn ratio(runs: &[(f64, f64)], max: f64) -> Interval {
    let point = ratio_of(runs.iter().copied());
    if point == 0.0 {
        let high = max * zero_event_bound(runs.len());
        return Interval {
            low: 0.0,
            point,
            high,
        };
    }
    if runs.len() < 2 {
        return Interval {
            low: 0.0,
            point,
            high: max.max(point),
        };
    }
    let (low, high) = bootstrap(runs);
    let margin = student_t(runs.len() - 1) * standard_error(runs, point);
    Interval {
        low: low.min(point - margin).max(0.0),
        point,
        // The bootstrap may exceed `max` if a run overran its time limit.
        high: high.max((point + margin).min(max)),
    }
}

/// Estimates the mean difference between paired runs. Requires at least two pairs.
pub fn paired(differences: &[f64]) -> Option<Interval> {
    if differences.len() < 2 {
        return None;
    }
    let count = differences.len() as f64;
    let point = differences.iter().sum::<f64>() / count;
    let squares: f64 = differences
        .iter()
        .map(|value| (value - point).powi(2))
        .sum();
    let error = (squares / (count - 1.0) / count).sqrt();
    let margin = student_t(differences.len() - 1) * error;
    Some(Interval {
        low: point - margin,
        point,
        high: point + margin,
    })
}

fn ratio_of(runs: impl Iterator<Item = (f64, f64)>) -> f64 {
    let (part, whole) = runs.fold((0.0, 0.0), |(p, w), (part, whole)| (p + part, w + whole));
    if whole > 0.0 { part / whole } else { 0.0 }
}

fn bootstrap(runs: &[(f64, f64)]) -> (f64, f64) {
    let mut rng = ChaCha8Rng::seed_from_u64(SEED);
    let mut resampled: Vec<f64> = (0..RESAMPLES)
        .map(|_| ratio_of((0..runs.len()).map(|_| runs[rng.random_range(0..runs.len())])))
        .collect();
    resampled.sort_by(f64::total_cmp);
    (quantile(&resampled, TAIL), quantile(&resampled, 1.0 - TAIL))
}

/// Returns the standard error of the ratio estimator.
fn standard_error(runs: &[(f64, f64)], ratio: f64) -> f64 {
    let count = runs.len() as f64;
    let whole: f64 = runs.iter().map(|run| run.1).sum();
    let squares: f64 = runs
        .iter()
        .map(|(part, whole)| (part - ratio * whole).powi(2))
        .sum();
    (squares / (count - 1.0) * count).sqrt() / whole.max(f64::MIN_POSITIVE)
}

/// Returns the 97.5% quantile of Student's t for the given degrees of freedom.
fn student_t(freedom: usize) -> f64 {
    const TABLE: [f64; 30] = [
        12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228, 2.201, 2.179, 2.160,
        2.145, 2.131, 2.120, 2.110, 2.101, 2.093, 2.086, 2.080, 2.074, 2.069, 2.064, 2.060, 2.056,
        2.052, 2.048, 2.045, 2.042,
    ];
    // Beyond the table, use a first-order correction to the normal quantile.
    TABLE
        .get(freedom.saturating_sub(1))
        .copied()
        .unwrap_or(1.960 + 2.4 / freedom as f64)
}

fn quantile(sorted: &[f64], q: f64) -> f64 {
    let last = sorted.len().saturating_sub(1);
    let index = (q * last as f64).round() as usize;
    sorted.get(index).copied().unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clustered_losses_widen_the_interval() {
        let even = ratio(&[(10.0, 1000.0); 8], 1.0);
        assert!(even.width() < 1e-9, "{even:?}");
        let mut runs = [(0.0, 1000.0); 8];
        runs[3] = (80.0, 1000.0);
        let uneven = ratio(&runs, 1.0);
        assert!((uneven.point - 0.01).abs() < 1e-9);
        assert!(uneven.low == 0.0 && uneven.high > 0.03, "{uneven:?}");
    }

    #[test]
    fn the_same_runs_give_the_same_interval() {
        let runs = [(1.0, 10.0), (4.0, 12.0), (0.0, 9.0)];
        assert_eq!(ratio(&runs, 1.0), ratio(&runs, 1.0));
    }

    #[test]
    fn a_count_of_zero_has_an_upper_bound_that_shrinks_with_the_runs() {
        let bound = |runs: usize| ratio(&vec![(0.0, 1000.0); runs], 1.0).high;
        // 0.05^(1/3) = 0.3684, 0.05^(1/59) = 0.9505.
        assert!((bound(3) - 0.6316).abs() < 1e-3);
        assert!((bound(59) - 0.0495).abs() < 1e-3);
        assert_eq!(ratio(&[], 1.0).high, 1.0);
    }

    #[test]
    fn small_samples_use_students_t() {
        assert_eq!(ratio(&[(5.0, 10.0)], 1.0).width(), 1.0);
        // Ratios 0.1, 0.2, 0.3: the mean is 0.2 and its standard error 0.1 / sqrt(3).
        let three = ratio(&[(1.0, 10.0), (2.0, 10.0), (3.0, 10.0)], 1.0);
        assert!((three.high - (0.2 + 4.303 * 0.1 / 3.0_f64.sqrt())).abs() < 1e-6);
        assert_eq!(three.low, 0.0);
    }

    #[test]
    fn paired_runs_reveal_a_consistent_difference() {
        let interval = paired(&[9.0, 10.0, 11.0, 10.0]).expect("four");
        assert!(interval.low > 0.0);
        assert!(paired(&[1.0]).is_none());
    }
}
