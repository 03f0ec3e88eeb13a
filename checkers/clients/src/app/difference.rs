//! Describes how an output differs from the control runs, and decides whether redelivery explains that.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::guarantees::Delivery;
use plimsoll_checkers_core::history::pipeline::{ControlRuns, Output, Shape};

/// The fields of an output that are equal in every run without faults.
pub(super) type Fields<'o> = BTreeMap<&'o str, &'o str>;
/// The direction in which one more input moves each field. One that never moves, or moves both ways, is
/// not a total, and has [`Ordering::Equal`].
pub(super) type Trends<'o> = BTreeMap<&'o str, Ordering>;

pub(super) fn trends(control_runs: &ControlRuns) -> Trends<'_> {
    let outputs = control_runs.outputs.iter();
    let names: BTreeSet<_> = outputs.flat_map(|output| output.fields.keys()).collect();
    names
        .into_iter()
        .map(|name| (name.as_str(), trend(control_runs, name)))
        .collect()
}

fn trend(control_runs: &ControlRuns, name: &str) -> Ordering {
    let steps = steps(&control_runs.outputs, name, Series::PerKey);
    let directions: BTreeSet<Ordering> = steps.into_iter().flatten().collect();
    // An application with a cache may write only one output for each key, so no two outputs of a key show the
    // direction of a total.
    if directions.is_empty() && control_runs.shape == Shape::Latest {
        return Ordering::Greater;
    }
    let rises = directions.contains(&Ordering::Greater);
    let falls = directions.contains(&Ordering::Less);
    match (rises, falls) {
        (true, false) => Ordering::Greater,
        (false, true) => Ordering::Less,
        _ => Ordering::Equal,
    }
}

/// Returns whether the field `name` moves one way within each key, more than `steps_min` times, but not
/// from each input to the next as an id does.
pub(super) fn is_total(outputs: &[Output], name: &str, steps_min: usize) -> bool {
    let is_monotonic = |series| {
        let steps = steps(outputs, name, series);
        let all = |direction| steps.iter().all(|step| *step == Some(direction));
        steps.len() > steps_min && (all(Ordering::Greater) || all(Ordering::Less))
    };
    is_monotonic(Series::PerKey) && !is_monotonic(Series::AllKeys)
}

/// Selects the outputs that are compared with each other in order to see how a field changes.
#[derive(Clone, Copy)]
enum Series {
    PerKey,
    AllKeys,
}

/// Returns how the field `name` changes from one input to the next. A step is `None` if one of the
/// values is not a number.
fn steps(outputs: &[Output], name: &str, series: Series) -> Vec<Option<Ordering>> {
    let mut outputs = Vec::from_iter(outputs);
    outputs.sort_by_key(|output| output.id);
    let mut last_values = BTreeMap::new();
    let mut steps = Vec::new();
    for output in outputs {
        let key = match series {
            Series::PerKey => output.fields.get(Output::KEY),
            Series::AllKeys => None,
        };
        if let Some(value) = output.fields.get(name)
            && let Some(previous) = last_values.insert(key, value)
        {
            steps.push(compare_numbers(value, previous));
        }
    }
    steps
}

fn compare_numbers(a: &str, b: &str) -> Option<Ordering> {
    let a: f64 = a.parse().ok()?;
    let b: f64 = b.parse().ok()?;
    a.partial_cmp(&b)
}

/// A field whose value is not the expected one. `None` means that an output lacks the field.
struct Change<'o> {
    name: &'o str,
    expected: Option<&'o str>,
    found: Option<&'o str>,
}

impl Change<'_> {
    /// Returns in which direction the value has moved, if it is a number that has.
    fn direction(&self) -> Option<Ordering> {
        compare_numbers(self.found?, self.expected?).filter(|direction| direction.is_ne())
    }
}

fn changes<'o>(expected: &Fields<'o>, found: &Fields<'o>) -> Vec<Change<'o>> {
    let names: BTreeSet<&str> = expected.keys().chain(found.keys()).copied().collect();
    names
        .into_iter()
        .map(|name| Change {
            name,
            expected: expected.get(name).copied(),
            found: found.get(name).copied(),
        })
        .filter(|change| change.expected != change.found)
        .collect()
}

/// Returns whether `found` differs from `expected` only in totals that have counted more inputs.
pub(super) fn is_ahead(expected: &Fields<'_>, found: &Fields<'_>, trends: &Trends<'_>) -> bool {
    changes(expected, found).iter().all(|change| {
        let direction = change.direction();
        direction.is_some() && direction == trends.get(change.name).copied()
    })
}

/// An output that differs from the control runs.
pub(super) struct Difference<'o> {
    /// Such as `input 7` or `key 3`.
    pub subject: String,
    /// The input of the output that was found.
    pub id: Option<i64>,
    /// Empty if there should be no output.
    pub expected: Fields<'o>,
    /// Empty if there is no output.
    pub found: Fields<'o>,
}

impl Difference<'_> {
    pub fn is_ahead(&self, trends: &Trends<'_>) -> bool {
        is_ahead(&self.expected, &self.found, trends)
    }

    fn is_behind(&self, trends: &Trends<'_>) -> bool {
        is_ahead(&self.found, &self.expected, trends)
    }

    /// Returns the reason that `delivery` permits the difference, if it does.
    pub fn permitted_by(&self, delivery: Delivery, trends: &Trends<'_>) -> Option<&'static str> {
        match delivery {
            Delivery::AtLeastOnce if self.is_ahead(trends) => {
                Some("at-least-once delivery can count an input twice")
            }
            Delivery::AtMostOnce if self.found.is_empty() || self.is_behind(trends) => {
                delivery.permits_loss()
            }
            _ => None,
        }
    }

    pub fn describe(&self) -> String {
        let Self {
            subject,
            expected,
            found,
            ..
        } = self;
        if expected.is_empty() {
            return format!("{subject} has no output without faults");
        }
        match changes(expected, found).first() {
            Some(change) if !found.is_empty() => format!(
                "for {subject}, {} is {} instead of {}",
                change.name,
                change.found.unwrap_or("absent"),
                change.expected.unwrap_or("absent")
            ),
            _ => format!("{subject} lacks the output {expected:?}"),
        }
    }
}
