//! Confidence intervals that treat each run as one sample.
//!
//! Records are lost in bursts, so treating them as independent would give far too narrow an
//! interval. The bootstrap is also too narrow with few runs, so we take the union of the percentile
//! bootstrap (Efron and Tibshirani 1993, chapter 13) and the ratio estimator with Student's t
//! (Cochran, Sampling Techniques, 1977, chapter 6).

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use serde::Serialize;

const RESAMPLES: usize = 2000;
/// The probability in each tail of a two-sided 95% interval.
const TAIL: f64 = 0.025;
const SEED: u64 = 0x626f_6f74;

/// A point estimate with its 95% confidence interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Interval {
    pub point: f64,
    /// `None` for a single run or an estimate of 0, for which both methods degenerate.
    pub bounds: Option<[f64; 2]>,
}

/// Estimates sum(part) / sum(whole) from (part, whole) pairs whose ratios are at most `max`.
pub(crate) fn ratio(runs: &[(u64, u64)], max: f64) -> Option<Interval> {
    let runs = Vec::from_iter(
        runs.iter()
            .map(|&(part, whole)| (part as f64, whole as f64)),
    );
    let point = ratio_of(runs.iter().copied());
    let bounds = (runs.len() > 1 && point > 0.0).then(|| {
        let (low, high) = bootstrap(&runs);
        let margin = student_t(runs.len() - 1) * standard_error(&runs, point);
        [
            low.min(point - margin).max(0.0),
            high.max(point + margin).min(max),
        ]
    });
    (!runs.is_empty()).then_some(Interval { point, bounds })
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
    let whole: f64 = runs.iter().map(|(_, whole)| whole).sum();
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

    fn bounds(runs: &[(u64, u64)]) -> Option<[f64; 2]> {
        ratio(runs, 1.0)?.bounds
    }

    #[test]
    fn clustered_losses_widen_the_interval() {
        let [low, high] = bounds(&[(10, 1000); 8]).unwrap();
        assert!(high - low < 1e-9);
        let mut runs = [(0, 1000); 8];
        runs[3] = (80, 1000);
        let [low, high] = bounds(&runs).unwrap();
        assert!(low == 0.0 && high > 0.03);
    }

    #[test]
    fn one_run_or_no_loss_gives_no_interval() {
        assert_eq!([bounds(&[(5, 10)]), bounds(&[(0, 10); 60])], [None; 2]);
        assert_eq!(ratio(&[], 1.0), None);
    }

    #[test]
    fn small_samples_use_students_t() {
        // Ratios 0.1, 0.2, 0.3: the mean is 0.2 and its standard error 0.1 / sqrt(3).
        let [low, high] = bounds(&[(1, 10), (2, 10), (3, 10)]).unwrap();
        assert!((high - (0.2 + 4.303 * 0.1 / 3.0_f64.sqrt())).abs() < 1e-6);
        assert_eq!(low, 0.0);
    }
}
