//! Compares cells that differ in one setting.

use plimsoll_checkers::Validity;
use plimsoll_report::numbers::counted;
use plimsoll_report::text::{join, text_if};
use serde_json::json;

use crate::compare::format;
use crate::compare::intervals::{Interval, paired};
use crate::compare::statistics::CellSummary;

/// The maximum number of pairs in a report. The JSON output has all of them.
pub const MAX_PAIRS_SHOWN: usize = 12;

/// Two cells that differ in one setting.
#[derive(Clone, Debug)]
pub struct Pair {
    pub axis: String,
    pub cells: (usize, usize),
    pub sentence: String,
    /// Whether the difference in loss or in outage is significant.
    pub is_significant: bool,
    /// Whether there are too few runs for a paired comparison.
    pub too_few_runs: bool,
    /// Whether either cell has UNKNOWN or failed runs.
    pub has_inconclusive_runs: bool,
}

impl Pair {
    pub fn json(&self) -> serde_json::Value {
        json!({"differ_in": self.axis, "cells": [self.cells.0 + 1, self.cells.1 + 1],
            "sentence": self.sentence})
    }
}

/// Returns the pairs of cells that differ only by adjacent values of one axis.
pub fn pairs(cells: &[CellSummary], axes: &[String]) -> Vec<Pair> {
    let mut pairs = Vec::new();
    for (axis, name) in axes.iter().enumerate() {
        for (first, base) in cells.iter().enumerate() {
            let follows = |other: &CellSummary| differ_only_in(base, other, axis);
            let mut later = cells.iter().enumerate().skip(first + 1);
            if let Some((second, other)) = later.find(|(_, other)| follows(other)) {
                pairs.push(Pair {
                    axis: name.clone(),
                    cells: (first, second),
                    sentence: describe_pair(base, other, axis, name),
                    is_significant: significance(base, other) != (false, false),
                    too_few_runs: min_runs(base, other) < MIN_PAIRED_RUNS as u64,
                    has_inconclusive_runs: [base, other]
                        .iter()
                        .any(|cell| cell.unknown + cell.failed_runs > 0),
                });
            }
        }
    }
    // Significant pairs come first.
    pairs.sort_by_key(|pair| !pair.is_significant);
    pairs
}

/// Counts the pairs without a significant difference, separating those with too few runs.
pub fn summarize_insignificant(pairs: &[Pair]) -> Vec<String> {
    let (few, enough): (Vec<&Pair>, Vec<&Pair>) = pairs
        .iter()
        .filter(|pair| !pair.is_significant)
        .partition(|pair| pair.too_few_runs);
    let too_few = match few.iter().any(|pair| pair.has_inconclusive_runs) {
        true => format!("too few conclusive runs to compare; each needs {MIN_PAIRED_RUNS} or more"),
        false => {
            format!("too few runs to compare; use --runs {MIN_PAIRED_RUNS} or more")
        }
    };
    let similar = "no significant difference; the report lists them".to_owned();
    let summary = [(few.len(), too_few), (enough.len(), similar)].into_iter();
    let summary = summary.filter(|(number, _)| *number > 0);
    summary
        .map(|(number, description)| match number {
            1 => format!("1 pair of configurations that differs in one setting: {description}."),
            more => {
                format!("{more} pairs of configurations that differ in one setting: {description}.")
            }
        })
        .collect()
}

/// The minimum number of shared seeds for a paired comparison.
const MIN_PAIRED_RUNS: usize = 3;

fn differ_only_in(base: &CellSummary, other: &CellSummary, axis: usize) -> bool {
    let (left, right) = (&base.settings.varied, &other.settings.varied);
    let differ = |at: usize| left.get(at) != right.get(at);
    (0..left.len()).all(|at| differ(at) == (at == axis))
}

/// Describes the loss and outage of both cells, and whether they differ significantly.
fn describe_pair(base: &CellSummary, other: &CellSummary, axis: usize, name: &str) -> String {
    let value = |cell: &CellSummary| cell.settings.varied[axis].clone();
    let (settings, varied) = (base.label.split(", "), format!("{name}="));
    let common = join(settings.filter(|it| !it.starts_with(&varied)), ", ");
    let common = text_if(!common.is_empty(), format!("{common}: "));
    format!(
        "{common}with {name}={} it {}; with {name}={} it {}. {}",
        value(base),
        describe_cell(base),
        value(other),
        describe_cell(other),
        describe_significance(base, other)
    )
}

fn describe_cell(cell: &CellSummary) -> String {
    let runs = cell.runs;
    if runs == 0 {
        return "had no completed run".to_owned();
    }
    let in_runs = counted(cell.conclusive(), "run");
    let lost = match cell.writes_measurable {
        true => "lost",
        false => "missed",
    };
    let loss = match cell.runs_with_loss {
        0 if cell.conclusive() == 0 || cell.lost_share.is_none() => {
            return "had no conclusive run".to_owned();
        }
        0 => format!("{lost} nothing in {in_runs}"),
        _ => format!("{lost} {}", format::lost_share(cell)),
    };
    let outage = match cell.unavailable_ms_mean {
        None => "its write outage was not measured".to_owned(),
        Some(0.0) => "had no write outage".to_owned(),
        Some(_) => format!("could not write for {}", format::outage(cell)),
    };
    format!("{loss} and {outage}")
}

/// Returns whether the differences in loss and in outage are significant.
fn significance(base: &CellSummary, other: &CellSummary) -> (bool, bool) {
    let comparable = base.writes_measurable == other.writes_measurable;
    let loss = comparable && differs_significantly(base, other, Metric::Loss);
    let outage = differs_significantly(base, other, Metric::Outage);
    (loss, outage)
}

fn describe_significance(base: &CellSummary, other: &CellSummary) -> String {
    let fewest = min_runs(base, other);
    if fewest == 0 {
        return "They cannot be compared.".to_owned();
    }
    let (loss, outage) = significance(base, other);
    let summary = match (loss, outage) {
        (true, true) => return "Both differences are significant.".to_owned(),
        (true, false) => "Only the difference in loss is significant",
        (false, true) => "Only the difference in outage is significant",
        (false, false) => "Neither difference is significant",
    };
    if fewest >= MIN_PAIRED_RUNS as u64 {
        return format!("{summary}.");
    }
    let separator = match loss || outage {
        true => ". For the other, ",
        false => ": ",
    };
    format!(
        "{summary}{separator}{} per configuration {} too few; at least {MIN_PAIRED_RUNS} with the same seeds are needed.",
        counted(fewest, "run"),
        if fewest == 1 { "is" } else { "are" }
    )
}

fn min_runs(base: &CellSummary, other: &CellSummary) -> u64 {
    base.conclusive().min(other.conclusive())
}

/// A measurement by which cells are compared.
#[derive(Clone, Copy)]
pub enum Metric {
    Loss,
    Outage,
}

impl Metric {
    fn interval(self, cell: &CellSummary) -> Option<Interval> {
        match self {
            _ if cell.conclusive() == 0 => None,
            Metric::Loss => cell.lost_share_interval,
            Metric::Outage => cell.unavailable_ms_interval,
        }
    }

    /// Returns the seed and value of each conclusive run.
    fn by_seed(self, cell: &CellSummary) -> Vec<(u64, f64)> {
        let runs = &cell.per_run;
        let value = |at: usize| match self {
            Metric::Loss => runs.lost_share_each[at],
            Metric::Outage => runs.unavailable_ms_each[at].map(|ms| ms as f64),
        };
        (0..runs.seeds.len())
            .filter(|&at| runs.valid_each[at] != Validity::Unknown)
            .filter_map(|at| runs.seeds[at].zip(value(at)))
            .collect()
    }
}

/// Returns whether the intervals are disjoint, or the interval of paired differences excludes zero.
pub fn differs_significantly(base: &CellSummary, other: &CellSummary, metric: Metric) -> bool {
    let (Some(left), Some(right)) = (metric.interval(base), metric.interval(other)) else {
        return false;
    };
    if !left.overlaps(&right) {
        return true;
    }
    let differences = differences(base, other, metric);
    let enough = differences.len() >= MIN_PAIRED_RUNS;
    enough && paired(&differences).is_some_and(|all| all.low > 0.0 || all.high < 0.0)
}

/// Returns the differences between runs with the same seed.
fn differences(base: &CellSummary, other: &CellSummary, metric: Metric) -> Vec<f64> {
    let right = metric.by_seed(other);
    let pair = |(seed, left): (u64, f64)| {
        let right = right.iter().find(|(other, _)| *other == seed)?.1;
        Some(left - right)
    };
    metric.by_seed(base).into_iter().filter_map(pair).collect()
}
