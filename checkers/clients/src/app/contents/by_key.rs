//! Compares the last output of each key, for an application whose cache can omit the earlier ones.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::history::pipeline::{ControlRuns, Output};

use super::{Comparison, last_by_key, stable_fields};
use crate::PipelineVerdict;
use crate::app::difference::{Difference, Fields};

pub(super) fn check(comparison: &Comparison<'_>, verdict: &mut PipelineVerdict) {
    let Comparison {
        facts,
        control_runs,
        outputs,
        changed_inputs,
        delivery,
    } = comparison;
    let changed_keys: BTreeSet<_> = changed_inputs.iter().map(|id| facts.key_of(*id)).collect();
    let is_changed = |id: i64| changed_keys.contains(&facts.key_of(id));
    let mut expected = last_by_key(&control_runs.outputs);
    expected.retain(|_, output| !output.id.is_some_and(is_changed));
    let keys = expected.len();
    let differences = differences(control_runs, expected, outputs);
    // The keys of the inputs that this run lacks were left out above. But an application can give its outputs
    // other keys, so each such input can still explain one difference.
    if keys == 0 || (1..=changed_inputs.len()).contains(&differences.len()) {
        verdict.add_not_tested(Reason::LastOutputsIncomparable {
            inputs: changed_inputs.len(),
        });
        return;
    }
    verdict.set_summary(format!(
        "{} of {keys} keys end with another value than without faults, under an {delivery} guarantee.",
        differences.len()
    ));
    comparison.report(differences, "keys have a last output", verdict);
}

pub(super) fn is_reproduced(control_runs: &ControlRuns, outputs: &[Output]) -> bool {
    differences(control_runs, last_by_key(&control_runs.outputs), outputs).is_empty()
}

fn differences<'o>(
    control_runs: &ControlRuns,
    expected_by_key: BTreeMap<&str, &'o Output>,
    outputs: &'o [Output],
) -> Vec<Difference<'o>> {
    let found_by_key = last_by_key(outputs);
    let mut differences = Vec::new();
    for (key, expected) in expected_by_key {
        let last = found_by_key.get(key).copied();
        let expected = stable_fields(control_runs, expected);
        let found = last.map_or(Fields::new(), |last| stable_fields(control_runs, last));
        if expected == found {
            continue;
        }
        let id = match last {
            Some(last) if control_runs.has_ids => last.id,
            _ => None,
        };
        differences.push(Difference {
            subject: format!("key {key}"),
            id,
            expected,
            found,
        });
    }
    differences
}
