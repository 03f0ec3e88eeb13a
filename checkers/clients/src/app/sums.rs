//! Adds up a numeric field of the outputs, and finds the fields whose sums two control runs agree on.
//!
//! An aggregate over windows of wall-clock time has other outputs in every run, but they add up to the
//! same. Amounts are in millionths, so that decimals add up exactly. A field with a negative value has no
//! sum, because a redelivered input could then lower it.
//!
//! There is a sum for each key, or for each value of another field, whichever gives more sums on which both
//! runs agree. If there is no such field, the total counts only if every input adds the same to it.
//!
//! If adding up all outputs gives different sums, only the last output of each key is tried, and then the
//! last of each key and window. That covers a service that updates the result of a window several times.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::pipeline::{Output, Sum};

const MILLION: f64 = 1e6;
/// The millionths of a larger value would not fit into a `u64`.
const VALUE_MAX: f64 = 1e13;

/// The outputs of both control runs.
pub(super) type BothRuns<'o> = [&'o [Output]; 2];

/// Returns `sum` for each of its groups. Without groups, there is one entry with an empty name.
pub(super) fn by_group<'o>(sum: &Sum, outputs: &'o [Output]) -> BTreeMap<&'o str, u128> {
    let mut sums = BTreeMap::new();
    for output in without_replaced(outputs, &sum.identity) {
        let group = sum.group.as_deref().and_then(|name| output.get(name));
        let amount = amount(output, &sum.field).unwrap_or(0);
        *sums.entry(group.unwrap_or("")).or_insert(0) += u128::from(amount);
    }
    sums
}

/// Formats an amount in the unit of its field.
pub(super) fn format_amount(millionths: u128) -> String {
    (millionths as f64 / MILLION).to_string()
}

fn amount(output: &Output, field: &str) -> Option<u64> {
    let value: f64 = output.get(field)?.parse().ok()?;
    (0.0..VALUE_MAX)
        .contains(&value)
        .then(|| (value * MILLION).round() as u64)
}

fn without_replaced<'o>(outputs: &'o [Output], identity: &[String]) -> Vec<&'o Output> {
    if identity.is_empty() {
        return outputs.iter().collect();
    }
    let mut latest = BTreeMap::new();
    for output in outputs {
        let values = Vec::from_iter(identity.iter().map(|name| output.get(name)));
        latest.insert(values, output);
    }
    latest.into_values().collect()
}

/// Returns the sums of those `fields` that add up to the same in both `runs`, which had this many `inputs`.
pub(super) fn learn(runs: BothRuns<'_>, fields: &BTreeSet<String>, inputs: u64) -> Vec<Sum> {
    let is_numeric = |field: &str| all(runs).all(|output| amount(output, field).is_some());
    fields
        .iter()
        .filter(|field| *field != Output::KEY && is_numeric(field))
        .filter_map(|field| learn_field(runs, field, inputs))
        .collect()
}

fn learn_field(runs: BothRuns<'_>, field: &str, inputs: u64) -> Option<Sum> {
    let mut names = common_fields(runs);
    names.retain(|name| name != field);
    let mut totals = identities(&names).into_iter().map(|identity| Sum {
        field: field.to_owned(),
        identity,
        ..Sum::default()
    });
    let mut sum = totals.find(|total| is_equal(runs, total))?;
    sum.millionths_per_input = amount_per_input(runs, &sum, inputs);
    sum.group = finest_group(runs, &sum, &names);
    // A field that is a label and not an amount, such as the number of an instance, can add up to the same in
    // both runs by chance.
    let is_plausible = match &sum.group {
        Some(group) => changes_within(runs, group, field),
        None => sum.millionths_per_input.is_some(),
    };
    is_plausible.then_some(sum)
}

fn all(runs: BothRuns<'_>) -> impl Iterator<Item = &Output> {
    runs.into_iter().flatten()
}

/// Returns the names of the fields that every output has.
fn common_fields(runs: BothRuns<'_>) -> Vec<String> {
    let Some(first) = all(runs).next() else {
        return Vec::new();
    };
    let names = first.fields.keys().chain(first.times.keys());
    names
        .filter(|name| all(runs).all(|output| output.get(name).is_some()))
        .cloned()
        .collect()
}

/// Lists the ways in which an output may replace another: not at all, by its key, or by its key and a
/// field such as the start of its window. Outputs with different keys have no order.
fn identities(names: &[String]) -> Vec<Vec<String>> {
    let key = Output::KEY.to_owned();
    let mut identities = vec![Vec::new()];
    if names.contains(&key) {
        identities.push(vec![key.clone()]);
        let others = names.iter().filter(|name| **name != key);
        identities.extend(others.map(|name| vec![key.clone(), name.clone()]));
    }
    identities
}

fn is_equal([first, second]: BothRuns<'_>, sum: &Sum) -> bool {
    by_group(sum, first) == by_group(sum, second)
}

/// Returns the field that splits `total` into most groups on which the runs agree. The more groups
/// there are, the less can a duplicate in one of them hide a loss in another.
fn finest_group(runs: BothRuns<'_>, total: &Sum, names: &[String]) -> Option<String> {
    let mut candidates = Vec::new();
    for name in names {
        let sum = Sum {
            group: Some(name.clone()),
            ..total.clone()
        };
        let groups = by_group(&sum, runs[0]).len();
        if groups > 1 && is_equal(runs, &sum) {
            candidates.push((groups, name == Output::KEY, name));
        }
    }
    let (_, _, name) = candidates.into_iter().max()?;
    Some(name.clone())
}

/// Returns what each input adds to `total`, if all of them seem to add the same, as to a count.
fn amount_per_input(runs: BothRuns<'_>, total: &Sum, inputs: u64) -> Option<u64> {
    let amounts = all(runs).filter_map(|output| amount(output, &total.field));
    let unit = amounts.fold(0, greatest_common_divisor);
    let found: u128 = by_group(total, runs[0]).into_values().sum();
    (unit > 0 && found == u128::from(unit) * u128::from(inputs)).then_some(unit)
}

fn greatest_common_divisor(a: u64, b: u64) -> u64 {
    match a.checked_rem(b) {
        Some(remainder) => greatest_common_divisor(b, remainder),
        None => a,
    }
}

/// Returns whether `field` has several values among outputs that agree in the field `group`. Otherwise
/// it only names the group, or is a constant.
pub(super) fn changes_within(runs: BothRuns<'_>, group: &str, field: &str) -> bool {
    let mut seen = BTreeMap::new();
    all(runs).any(|output| {
        let value = output.get(field);
        *seen.entry(output.get(group)).or_insert(value) != value
    })
}
