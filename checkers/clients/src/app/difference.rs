//! Describes how an output differs from the control runs, and decides whether redelivery explains that.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::guarantees::Delivery;
use plimsoll_checkers_core::history::pipeline::{ControlRuns, Output, Shape};

/// The fields of an output that are equal in every run without faults.
pub type Fields<'o> = BTreeMap<&'o str, &'o str>;
/// The direction in which one more input moves each field. One that never moves, or moves both ways, is
/// not a total.
pub type Trends<'o> = BTreeMap<&'o str, Ordering>;

pub fn trends(control_runs: &ControlRuns) -> Trends<'_> {
    let names = BTreeSet::from_iter(
        control_runs
            .outputs
            .iter()
            .flat_map(|output| output.fields.keys()),
    );
    let trend = |name: &str| {
        let steps = steps(&control_runs.outputs, name, true)
            .into_iter()
            .flatten();
        let steps = BTreeSet::from_iter(steps);
        match (steps.first(), steps.last()) {
            (Some(Ordering::Less), Some(Ordering::Greater)) => Ordering::Equal,
            (_, Some(Ordering::Greater)) => Ordering::Greater,
            (Some(lowest), _) => *lowest,
            // A cache can hide every step of a total.
            _ if control_runs.shape == Shape::Latest => Ordering::Greater,
            _ => Ordering::Equal,
        }
    };
    Trends::from_iter(names.into_iter().map(|name| (name.as_str(), trend(name))))
}

/// Returns whether the field `name` moves one way within each key, more than `steps_min` times, but not
/// from each input to the next as an id does.
pub fn is_total(outputs: &[Output], name: &str, steps_min: usize) -> bool {
    let is_monotonic = |is_per_key: bool| {
        let steps = steps(outputs, name, is_per_key);
        let all = |direction| steps.iter().all(|step| *step == Some(direction));
        steps.len() > steps_min && (all(Ordering::Greater) || all(Ordering::Less))
    };
    is_monotonic(true) && !is_monotonic(false)
}

/// Returns how the field `name` changes from one input to the next. `None` is not a number.
fn steps(outputs: &[Output], name: &str, is_per_key: bool) -> Vec<Option<Ordering>> {
    let mut outputs = Vec::from_iter(outputs);
    outputs.sort_by_key(|output| output.id);
    let mut last = BTreeMap::new();
    Vec::from_iter(outputs.iter().filter_map(|output| {
        let (key, value) = (output.fields.get(Output::KEY), output.fields.get(name)?);
        let previous = last.insert(key.filter(|_| is_per_key), value)?;
        Some(compare(value, previous))
    }))
}

fn compare(a: &str, b: &str) -> Option<Ordering> {
    a.parse::<f64>().ok()?.partial_cmp(&b.parse().ok()?)
}

/// An output that differs from the control runs.
pub struct Difference<'o> {
    /// Such as `input 7` or `key 3`.
    pub subject: String,
    /// The input of the output that was found.
    pub id: Option<i64>,
    pub expected: Fields<'o>,
    pub found: Fields<'o>,
}

impl<'o> Difference<'o> {
    /// Iterates over the name, expected value and found value of each field that differs.
    fn fields(&self) -> impl Iterator<Item = (&str, Option<&str>, Option<&str>)> {
        let names = BTreeSet::from_iter(self.expected.keys().chain(self.found.keys()));
        let values = names.into_iter().map(|name| {
            (
                *name,
                self.expected.get(name).copied(),
                self.found.get(name).copied(),
            )
        });
        values.filter(|(_, expected, found)| expected != found)
    }

    /// Returns the reason that `delivery` permits the difference, if it does.
    pub fn permission(&self, delivery: Delivery, trends: &Trends<'_>) -> Option<&'static str> {
        let moves = |is_forward: bool| {
            self.fields().all(|(name, expected, found)| {
                let change = found
                    .zip(expected)
                    .and_then(|(found, expected)| compare(found, expected));
                let trend = trends
                    .get(name)
                    .map(|trend| if is_forward { *trend } else { trend.reverse() });
                change.is_some_and(Ordering::is_ne) && change == trend
            })
        };
        match delivery {
            Delivery::AtLeastOnce if moves(true) => {
                Some("at-least-once delivery can count an input twice")
            }
            Delivery::AtMostOnce if self.found.is_empty() || moves(false) => {
                delivery.permits_loss()
            }
            _ => None,
        }
    }

    pub fn describe(&self) -> String {
        if self.expected.is_empty() {
            return format!("{} has no output without faults", self.subject);
        }
        match self.fields().next().filter(|_| !self.found.is_empty()) {
            Some((name, expected, found)) => {
                let [expected, found] = [expected, found].map(|value| value.unwrap_or("absent"));
                format!(
                    "for {}, {name} is {found} instead of {expected}",
                    self.subject
                )
            }
            None => format!("{} lacks the output {:?}", self.subject, self.expected),
        }
    }

    pub fn between(expected: &Fields<'o>, found: &Fields<'o>) -> Self {
        Self {
            subject: String::new(),
            id: None,
            expected: expected.clone(),
            found: found.clone(),
        }
    }
}
