//! Compares the sums of numeric fields, for an application whose windows differ from run to run.
//!
//! A sum that is too low has lost inputs, and one that is too high has counted some twice. The two can
//! cancel out within a group, so both numbers are lower bounds.

use std::collections::BTreeSet;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::pipeline::{ControlRuns, Output, Sum};
use plimsoll_checkers_core::statistics::with_separators;

use super::Comparison;
use crate::PipelineVerdict;
use crate::affected::Affected;
use crate::app::sums::{by_group, format_amount};

/// The sum of one group without faults, and in this run.
struct Group<'o> {
    name: &'o str,
    expected: u128,
    found: u128,
}

/// The groups in which a sum is too low, or those in which it is too high.
struct Deviation<'o> {
    sum: &'o Sum,
    groups: Vec<Group<'o>>,
}

impl Deviation<'_> {
    fn amount(&self) -> u128 {
        let groups = self.groups.iter();
        groups
            .map(|group| group.expected.abs_diff(group.found))
            .sum()
    }

    /// Returns the number of inputs that it stands for, apart from the `excused` ones, if that is known.
    fn inputs(&self, excused: u64) -> Option<u64> {
        let per_input = self.sum.millionths_per_input?.max(1);
        let inputs = u64::try_from(self.amount().div_ceil(u128::from(per_input))).ok()?;
        Some(inputs.saturating_sub(excused))
    }

    fn exceeds(&self, excused: u64) -> bool {
        !self.groups.is_empty() && self.inputs(excused) != Some(0)
    }

    /// Returns a sentence. `direction` is `lower` or `higher`.
    fn describe(&self, direction: &str) -> String {
        let total = format!(
            "The sum of {} is {direction} than without faults by {}",
            self.sum.field,
            format_amount(self.amount())
        );
        match (&self.sum.group, self.groups.first()) {
            (Some(field), Some(example)) => format!(
                "{total}: for {field} {}, it is {} instead of {}.",
                example.name,
                format_amount(example.found),
                format_amount(example.expected)
            ),
            _ => format!("{total}."),
        }
    }
}

/// Returns the deviation of each of the `sums` that the user has not ignored, in the groups that `selects`
/// accepts. Those that can be converted to inputs come first.
fn deviations<'o>(
    control_runs: &'o ControlRuns,
    sums: &'o [Sum],
    outputs: &'o [Output],
    selects: fn(&Group<'_>) -> bool,
) -> Vec<Deviation<'o>> {
    let mut deviations = Vec::new();
    for sum in sums {
        if control_runs.ignored.contains(&sum.field) {
            continue;
        }
        let expected = by_group(sum, &control_runs.outputs);
        let found = by_group(sum, outputs);
        let names = BTreeSet::from_iter(expected.keys().chain(found.keys()).copied());
        let groups = names.into_iter().map(|name| Group {
            name,
            expected: expected.get(name).copied().unwrap_or(0),
            found: found.get(name).copied().unwrap_or(0),
        });
        let groups = groups.filter(selects).collect();
        deviations.push(Deviation { sum, groups });
    }
    deviations.sort_by_key(|deviation| deviation.sum.millionths_per_input.is_none());
    deviations
}

fn is_low(group: &Group<'_>) -> bool {
    group.found < group.expected
}

fn is_high(group: &Group<'_>) -> bool {
    group.found > group.expected
}

pub(super) fn is_reproduced(control_runs: &ControlRuns, sums: &[Sum], outputs: &[Output]) -> bool {
    deviations(control_runs, sums, outputs, is_low)
        .iter()
        .all(|low| low.groups.is_empty())
}

pub(super) fn check(comparison: &Comparison<'_>, sums: &[Sum], verdict: &mut PipelineVerdict) {
    let Comparison {
        facts,
        control_runs,
        outputs,
        delivery,
        ..
    } = comparison;
    let mut low = deviations(control_runs, sums, outputs, is_low);
    let Some(best) = low.first() else {
        verdict.add_not_tested(Reason::AllFieldsIgnored);
        return;
    };
    let excused = comparison.excused_inputs();
    if excused > 0 && best.sum.millionths_per_input.is_some() {
        // Only a sum to which every input adds the same can be converted to a number of inputs, and so show
        // whether the excused inputs explain all that is missing.
        low.retain(|low| low.sum.millionths_per_input.is_some());
    }
    let loss = low.iter().find(|low| low.exceeds(excused));
    let lost = loss.map_or(Some(0), |loss| loss.inputs(excused));
    if lost.is_none() && excused > 0 {
        verdict.add_not_tested(Reason::SumsIncomparable { excused });
        return;
    }
    if let Some(reason) = facts.expected.unproved_loss(lost.unwrap_or(1)) {
        verdict.add_not_tested(reason);
        return;
    }
    verdict.checked(Anomaly::LostInput, "a sum is lower than without faults");
    verdict.checked(
        Anomaly::DuplicateOutput,
        "a sum is higher than without faults",
    );
    let mut sentences = Vec::new();
    if let Some(loss) = loss {
        let finding = comparison.finding(Anomaly::LostInput, loss.describe("lower"));
        sentences.push(finding.message.clone());
        let affected = Affected::LostWithoutIds {
            count: lost.unwrap_or(0),
            is_sum: true,
        };
        verdict.add_with(affected, finding.permitted_if(delivery.permits_loss()));
    }
    let high = deviations(control_runs, sums, outputs, is_high);
    let surplus = high.iter().find(|high| high.exceeds(0));
    if let Some(surplus) = surplus {
        let finding = comparison.finding(Anomaly::DuplicateOutput, surplus.describe("higher"));
        sentences.push(finding.message.clone());
        verdict.add_with(
            Affected::CountedTwice(Vec::new()),
            finding.permitted_if(delivery.permits_duplicates()),
        );
    }
    let duplicated = surplus.map_or(Some(0), |surplus| surplus.inputs(0));
    verdict.totals.lost_acked = lost;
    verdict.totals.duplicates = duplicated;
    verdict.set_summary(match lost.zip(duplicated) {
        Some((lost, duplicated)) => format!(
            "The sums of the outputs show {} of {} inputs lost, {} counted twice, under an {delivery} guarantee.",
            with_separators(lost),
            with_separators(control_runs.inputs.unsigned_abs()),
            with_separators(duplicated)
        ),
        None => sentences.join(" "),
    });
}
