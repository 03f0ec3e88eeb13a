//! The latency and throughput of each configuration, with their noise.
//!
//! A JVM keeps getting faster for minutes, so the load runs of one configuration can differ as much as
//! two configurations do. A figure therefore comes from the better load run, and two configurations are
//! compared within each pass, by the [audit's rule](exceeds_noise).
//!
//! A difference that two passes repeat needs a smaller gap. It is enough that the ranges overlap in neither
//! pass, and that the medians are more than 20% apart in both.

use std::fmt;

use plimsoll_checkers::quantile;
use plimsoll_console::numbers::{count, duration_ms};
use plimsoll_console::text::{join, text_if};
use plimsoll_report::Outcome;
use plimsoll_run::{RunResult, SpeedSample};
use serde::Serialize;

use super::manifest::CompareRecord;
use plimsoll_audit::cost::{NOISE_SHARE_MIN, RUNS_MIN, exceeds_noise, range};

/// What a load run measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Measure {
    MedianLatency,
    P99Latency,
    Throughput,
}

/// One measure of one configuration. docs/reference/compare.md describes the fields.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Figure {
    #[serde(skip)]
    measure: Measure,
    pub value: f64,
    pub range: [f64; 2],
    pub samples: Vec<f64>,
    #[serde(skip)]
    passes: Vec<Pass>,
}

/// The samples of one measure in one load run.
#[derive(Clone, Copy, Debug)]
struct Pass {
    median: f64,
    range: [f64; 2],
    sample_count: usize,
}

/// What the load runs of one configuration showed.
#[derive(Debug, Default)]
pub(crate) struct Speed {
    figures: Vec<Figure>,
    /// Why there are no figures, as a clause.
    pub not_measured: Option<String>,
    /// The result of a load run that violated a guarantee.
    pub violation: Option<Outcome>,
    /// The report of that run, or else of the first.
    pub report: Option<String>,
    pub run_dirs: Vec<String>,
}

impl Measure {
    pub(crate) const ALL: [Self; 3] = [Self::MedianLatency, Self::P99Latency, Self::Throughput];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::MedianLatency => "median latency",
            Self::P99Latency => "p99 latency",
            Self::Throughput => "throughput",
        }
    }

    /// Returns the name in JSON and CSV.
    pub(crate) fn key(self) -> &'static str {
        match self {
            Self::MedianLatency => "median_latency_ms",
            Self::P99Latency => "p99_latency_ms",
            Self::Throughput => "records_per_s",
        }
    }

    /// Returns the heading of a column, which has the unit if the figures lack it.
    pub(crate) fn heading(self) -> String {
        self.name().to_owned() + &text_if(self == Self::Throughput, " (records/s)")
    }

    fn of(self, sample: &SpeedSample) -> Option<f64> {
        match self {
            Self::MedianLatency => Some(sample.median_ms),
            Self::P99Latency => sample.p99_ms,
            Self::Throughput => Some(sample.records_per_s),
        }
    }

    /// A throughput is rounded to three digits, and has no unit.
    fn format(self, value: f64) -> String {
        if self != Self::Throughput {
            return duration_ms(value);
        }
        let digits = (value.max(1.0) as u64).ilog10() + 1;
        let step = 10_u64.pow(digits.saturating_sub(3));
        count((value / step as f64).round() as u64 * step)
    }
}

impl Pass {
    fn new(measure: Measure, samples: &[SpeedSample]) -> Option<Self> {
        let values = samples.iter().map(|sample| measure.of(sample));
        let mut sorted: Vec<f64> = values.clone().collect::<Option<_>>()?;
        sorted.sort_by(f64::total_cmp);
        Some(Self {
            range: range(values)?,
            median: quantile(&sorted, 0.5)?,
            sample_count: sorted.len(),
        })
    }

    /// Returns whether every sample is above all samples of `other`, and the median is higher by
    /// more than `NOISE_SHARE_MIN`. A briefly busy machine can cause that in one pass, but hardly
    /// in both.
    fn is_wholly_above(&self, other: &Self) -> bool {
        let ([lowest, _], [_, their_highest]) = (self.range, other.range);
        lowest > their_highest && self.median > other.median * (1.0 + NOISE_SHARE_MIN)
    }
}

impl Figure {
    /// Returns `None` unless every sample of the load `runs` has the measure.
    fn new(measure: Measure, runs: &[&[SpeedSample]]) -> Option<Self> {
        let passes = runs.iter().map(|samples| Pass::new(measure, samples));
        let passes: Vec<Pass> = passes.collect::<Option<_>>()?;
        let [lowest, highest] = range(passes.iter().map(|pass| Some(pass.median)))?;
        // A cold cluster and a busy machine can only make a run slower.
        let value = if measure == Measure::Throughput {
            highest
        } else {
            lowest
        };
        let all_samples = runs.concat();
        let values = all_samples.iter().map(|sample| measure.of(sample));
        Some(Self {
            measure,
            value,
            range: range(values.clone())?,
            samples: values.flatten().collect(),
            passes,
        })
    }

    /// Returns whether the two differ by more than their noise, in the same direction in every pass.
    /// The passes have opposite orders, so a cluster that is getting faster cannot cause that.
    pub(crate) fn differs_from(&self, other: &Self) -> bool {
        self.is_always_above(other) || other.is_always_above(self)
    }

    fn is_always_above(&self, other: &Self) -> bool {
        let is_repeated = self.passes.len().min(other.passes.len()) > 1;
        self.passes.iter().zip(&other.passes).all(|(own, theirs)| {
            let samples = own.sample_count.min(theirs.sample_count);
            exceeds_noise(theirs.range, own.range, samples)
                || is_repeated && samples >= RUNS_MIN && own.is_wholly_above(theirs)
        })
    }

    /// Returns whether its value is worse than that of `other`, by enough to show after rounding.
    pub(crate) fn looks_worse_than(&self, other: &Self) -> bool {
        let is_worse = if self.measure == Measure::Throughput {
            self.value < other.value
        } else {
            self.value > other.value
        };
        is_worse && self.value_text() != other.value_text()
    }

    /// Formats the value for a column, whose heading has the unit of a throughput.
    pub(crate) fn value_text(&self) -> String {
        self.measure.format(self.value)
    }

    /// Formats the value with its unit, and with its range if the samples differ more than twofold.
    pub(crate) fn with_wide_range(&self) -> String {
        let range = format!(" ({})", self.range_text());
        format!("{self}{}", text_if(self.has_wide_range(), range))
    }

    /// Returns whether the samples differ more than twofold, so that the value alone would mislead.
    pub(crate) fn has_wide_range(&self) -> bool {
        let [low, high] = self.range;
        high > 2.0 * low && !self.range_text().is_empty()
    }

    /// Formats the range, as in "1.1–1.4". It is empty if both ends are rounded to the same number.
    pub(crate) fn range_text(&self) -> String {
        let [low, high] = self.range.map(|value| self.measure.format(value));
        if low == high {
            return String::new();
        }
        // A table has no room to repeat the usual unit.
        match (low.strip_suffix(" ms"), high.strip_suffix(" ms")) {
            (Some(low), Some(high)) => format!("{low}–{high}"),
            _ => format!("{low}–{high}"),
        }
    }
}

/// Formats the value with its unit.
impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unit = text_if(self.measure == Measure::Throughput, " records/s");
        write!(f, "{}{unit}", self.value_text())
    }
}

impl Speed {
    /// Combines the load runs of a configuration that should have `planned` of them.
    pub(crate) fn new(records: &[&CompareRecord], planned: usize) -> Self {
        let mut not_measured = records.iter().find_map(|record| obstacle(record));
        // One pass alone would favor the configurations that came late in it.
        if not_measured.is_none() && records.len() < planned {
            not_measured = Some("the load runs have not been done".to_owned());
        }
        let mut figures = Vec::new();
        if not_measured.is_none() {
            // A resumed comparison may have repeated the first pass after the second.
            let mut by_pass = records.to_vec();
            by_pass.sort_by_key(|record| record.key.load_pass);
            let runs = by_pass.iter().filter_map(|record| record.finished());
            let samples = Vec::from_iter(runs.map(|run| run.scenario.speed.as_slice()));
            let measures = Measure::ALL.into_iter();
            figures.extend(measures.filter_map(|measure| Figure::new(measure, &samples)));
        }
        let violating = records
            .iter()
            .find(|record| matches!(record.result(), Outcome::Forbidden(_)));
        let decisive = violating.or(records.first());
        let run_dirs = records.iter().filter_map(|record| record.run_dir.clone());
        Self {
            figures,
            not_measured,
            violation: violating.map(|record| record.result()),
            report: decisive.and_then(|record| record.report()),
            run_dirs: run_dirs.collect(),
        }
    }

    /// Returns the speed of a configuration that has no load run, for this `reason`.
    pub(crate) fn without_runs(reason: String) -> Self {
        Self {
            not_measured: Some(reason),
            ..Self::default()
        }
    }

    pub(crate) fn get(&self, measure: Measure) -> Option<&Figure> {
        let mut figures = self.figures.iter();
        figures.find(|figure| figure.measure == measure)
    }
}

/// Formats the figures in one line, or says why there are none.
impl fmt::Display for Speed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let named = |figure: &Figure| format!("{} {figure}", figure.measure.name());
        let figures = self.figures.iter().map(named);
        f.write_str(&join(figures.chain(self.not_measured.clone()), ", "))
    }
}

/// Returns whether two ranges, each over at least this many `samples`, differ by more than their noise.
pub(crate) fn ranges_differ(a: [f64; 2], b: [f64; 2], samples: usize) -> bool {
    exceeds_noise(a, b, samples) || exceeds_noise(b, a, samples)
}

/// Says why a load run shows no speed. Only one that passed is known to have stored what it acknowledged.
fn obstacle(record: &CompareRecord) -> Option<String> {
    let run = match &record.outcome {
        RunResult::Finished(run) => run,
        RunResult::NotApplicable(reason, _) | RunResult::Unsupported(reason, _) => {
            return Some(reason.clone());
        }
        RunResult::Usage(..) | RunResult::Failed(..) => {
            return Some("the harness failed in the load run".to_owned());
        }
    };
    if run.result != Outcome::Passed {
        let reason = run.reason.clone().unwrap_or_else(|| run.result.to_string());
        return Some(format!("the load run did not pass ({reason})"));
    }
    let is_empty = run.scenario.speed.is_empty();
    is_empty.then(|| "the load run acknowledged too few records".to_owned())
}
