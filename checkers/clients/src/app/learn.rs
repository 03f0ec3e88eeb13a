//! Derives [`ControlRuns`] from the histories of an application's runs without faults.

use plimsoll_checkers_core::history::pipeline::{ControlRuns, Output, Shape};
use plimsoll_checkers_core::history::{History, HistoryError};
use plimsoll_checkers_core::statistics::{and_list, seconds, with_separators};

use super::contents::NULL;
use super::control_run::ControlRun;
use super::shape;
use crate::time::ms_to_ns;

/// Returns what the control runs show. With only the `first`, the shape is still unknown.
///
/// # Errors
/// If a history is not from the `app` workload.
pub fn learn_control_runs(
    first: &History,
    second: Option<&History>,
) -> Result<ControlRuns, HistoryError> {
    let mut first = ControlRun::new(first)?;
    let mut learned = learn_from_first(&first)?;
    let mut second = second.map(ControlRun::new).transpose()?;
    if !learned.has_ids {
        first.forget_ids();
        if let Some(second) = &mut second {
            second.forget_ids();
        }
    }
    if let Some(problem) = first.problem() {
        learned.shape = Shape::Unreliable(problem);
    } else if let Some(second) = &second {
        learn_shape(&first, second, &mut learned);
        if matches!(learned.shape, Shape::Each(_) | Shape::Varying) {
            learn_missing_outputs(&first, second, &mut learned)?;
            first.add_lost_outputs_from(second);
        }
    }
    learned.outputs = first.outputs;
    Ok(learned)
}

fn learn_from_first(run: &ControlRun<'_>) -> Result<ControlRuns, HistoryError> {
    let facts = &run.facts;
    let intervals_ms = run.commit_intervals_ms();
    let mut learned = ControlRuns {
        inputs: run.input_count(),
        first_id: facts.first_id.unwrap_or(0),
        has_ids: run.has_ids(),
        start_ms: run.start_ms()?,
        resting_commit: run.resting_commit().unwrap_or_default(),
        // The longer intervals of an application that commits after each batch are pauses in its input.
        commit_interval_ms: intervals_ms.get(intervals_ms.len() / 4).copied(),
        slowest_commit_ms: intervals_ms.last().copied(),
        side_topics: facts.expected.side_topics.clone(),
        has_members: facts.has_members(),
        has_namespaces: run.has_namespaces(),
        writes_other_topics: run.writes_other_topics(),
        ignores_responses: run.ignores_responses(),
        diverted: facts.expected.diverted_count(),
        ..ControlRuns::default()
    };
    if learned.has_ids {
        learned.passed_topics = facts.expected.passed_topics.clone();
    }
    Ok(learned)
}

fn learn_shape(first: &ControlRun<'_>, second: &ControlRun<'_>, learned: &mut ControlRuns) {
    let shape::LearnedShape { shape, varying } = shape::learn(first, second, learned.has_ids);
    let is_never_null = |name: &&String| {
        let is_set = |output: &Output| output.fields.get(*name).is_some_and(|value| value != NULL);
        first.outputs.iter().chain(&second.outputs).all(is_set)
    };
    learned.may_be_cached = shape == Shape::Each(1) && first.may_hide_cache(&varying);
    learned.never_null = varying.iter().filter(is_never_null).cloned().collect();
    learned.shape = shape;
    learned.ignored = varying;
}

/// Decides which of the inputs without an output were lost, and which the application filters out.
fn learn_missing_outputs(
    first: &ControlRun<'_>,
    second: &ControlRun<'_>,
    learned: &mut ControlRuns,
) -> Result<(), HistoryError> {
    let needed = first.needed_outputs(second);
    learned.losses = first.losses(second, &needed)?;
    learned.losses.extend(second.losses(first, &needed)?);
    // An application that loses inputs at random can lose the same one twice.
    if learned.shape == Shape::Varying && learned.losses.is_empty() {
        let filtered = needed.iter().filter(|(_, count)| **count == 0);
        learned.filtered = filtered.map(|(id, _)| *id).collect();
        learned.silent_topics = first.silent_topics(&needed);
    }
    Ok(())
}

/// Describes `control_runs` in sentences. The first starts in lowercase, and the last has no period.
pub fn describe_control_runs(control_runs: &ControlRuns) -> String {
    let shape = match &control_runs.shape {
        Shape::Unknown => return "the runs without faults did not finish".to_owned(),
        Shape::Unreliable(reason) => {
            return format!(
                "the control runs are not reliable, so a missing output does not prove a loss: {reason}"
            );
        }
        Shape::Each(1) => "each input has one output".to_owned(),
        Shape::Each(count) => format!("each input has {count} outputs"),
        Shape::Varying if control_runs.filtered.is_empty() => {
            "the number of outputs depends on the input".to_owned()
        }
        Shape::Varying => format!(
            "the application seems to filter out {} of {} inputs",
            with_separators(control_runs.filtered.len() as u64),
            with_separators(control_runs.inputs.unsigned_abs())
        ),
        Shape::Anonymous => "the outputs have no id and are compared by their contents".to_owned(),
        Shape::Latest => "only the last output of each key is the same in every run".to_owned(),
    };
    let mut sentences = vec![format!("without faults, {shape}")];
    if !control_runs.losses.is_empty() {
        sentences.push("Some inputs were lost even then".to_owned());
    }
    if !control_runs.silent_topics.is_empty() {
        let topics = and_list(&Vec::from_iter(&control_runs.silent_topics));
        sentences.push(format!("No input of {topics} has an output"));
    }
    let times = [
        ("starts in", control_runs.start_ms),
        ("commits every", control_runs.commit_interval_ms),
    ];
    let mut clauses = Vec::new();
    for (verb, ms) in times {
        clauses.extend(ms.map(|ms| format!("{verb} {}", seconds(ms_to_ns(ms)))));
    }
    if !clauses.is_empty() {
        sentences.push(format!("An instance {}", and_list(&clauses)));
    }
    if !control_runs.ignored.is_empty() {
        let fields = and_list(&Vec::from_iter(&control_runs.ignored));
        sentences.push(format!("These fields of the output may vary: {fields}"));
    }
    sentences.join(". ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_is_described_by_the_inputs_that_count_as_filtered() {
        let control_runs = ControlRuns {
            inputs: 10,
            shape: Shape::Varying,
            filtered: [4, 9].into(),
            start_ms: Some(1500),
            commit_interval_ms: Some(5000),
            ..ControlRuns::default()
        };
        assert_eq!(
            describe_control_runs(&control_runs),
            "without faults, the application seems to filter out 2 of 10 inputs. An instance starts in 1.5 s and commits every 5.0 s"
        );
    }
}
