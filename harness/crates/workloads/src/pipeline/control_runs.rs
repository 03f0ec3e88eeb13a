//! The part of a pipeline that records control runs, or compares an application with them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, ensure};
use plimsoll_checkers::clients::{Expected, is_reproduced};
use plimsoll_checkers::history::pipeline::{
    ControlRuns, Diverted, Observation, Output, Outputs, Shape, SideRole,
};
use tokio::time::{Instant, sleep};

use super::dependencies::DependencyWatch;
use super::feeder::{Feeder, Missing};
use super::pacing::{OUTPUTS_PER_ENTRY, POLL_INTERVAL};
use super::visibility::PartitionLog;
use super::{PipelineContext, other_topics};

/// The first control run sends bursts of these sizes, for as long as the application keeps up.
const BURSTS: [usize; 6] = [100, 200, 400, 800, 1_600, 3_200];
/// No further burst begins after this time.
const BURSTS_TIME: Duration = Duration::from_secs(7);
/// A burst has been processed once the output has been quiet for this long.
const BURST_QUIET: Duration = Duration::from_millis(1_500);
/// The shorter quiet period that ends a burst if there is exactly one new output per input.
const EXACT_BURST_QUIET: Duration = POLL_INTERVAL.saturating_mul(3);
/// The number of joins whose later parts are withheld, to see whether the application waits for them.
const WITHHELD_JOINS: usize = 20;
/// How long the output must be quiet before it is checked for the ids of the withheld joins.
const WITHHELD_QUIET: Duration = Duration::from_secs(3);

/// Records what the control runs showed, so that the history can be checked on its own.
pub(super) fn record(cx: &PipelineContext) {
    let Some(control_runs) = cx.control_runs() else {
        return;
    };
    // The outputs would make the line too long, so they get entries of their own.
    let mut summary = control_runs.clone();
    let outputs = std::mem::take(&mut summary.outputs);
    for other in summary.other_outputs.values_mut() {
        other.outputs.clear();
    }
    cx.tasks.record(summary.to_op());
    record_chunks(cx, None, &outputs, true);
    for (topic, other) in &control_runs.other_outputs {
        record_chunks(cx, Some(topic), &other.outputs, true);
    }
}

/// Records the outputs in `logs` that can be compared with the control runs. `topic` is `None` for the
/// output that the user named.
pub(super) fn record_outputs(cx: &PipelineContext, topic: Option<&str>, logs: Vec<PartitionLog>) {
    let Some(control_runs) = cx.control_runs() else {
        return;
    };
    let other = topic.and_then(|topic| control_runs.other_outputs.get(topic));
    let mut outputs = contents(logs);
    if let Shape::Each(_) = other.unwrap_or(control_runs).shape {
        outputs.retain(|output| output.id.is_none_or(|id| id <= control_runs.inputs));
    }
    record_chunks(cx, topic, &outputs, false);
}

fn contents(logs: Vec<PartitionLog>) -> Vec<Output> {
    logs.into_iter().flat_map(|log| log.contents).collect()
}

fn record_chunks(
    cx: &PipelineContext,
    topic: Option<&str>,
    outputs: &[Output],
    is_control_run: bool,
) {
    for chunk in outputs.chunks(OUTPUTS_PER_ENTRY) {
        let entry = Outputs {
            is_control_run,
            topic: topic.map(str::to_owned),
            records: chunk.to_vec(),
        };
        cx.tasks.record(entry.to_op());
    }
}

/// Fails unless the application waits for all parts of a join. One that merely merges its input topics
/// needs an id for each input, because the output of one part could hide the loss of another.
///
/// It sends some ids to the first topic alone, and waits until the application is quiet. An application
/// that has written an output for one of them by then does not wait for the other parts.
pub(super) async fn require_join(cx: &PipelineContext, feeder: &mut Feeder) -> Result<()> {
    let withheld = feeder.feed_first_parts(WITHHELD_JOINS).await;
    await_quiet(cx, |_| WITHHELD_QUIET).await?;
    let outputs = contents(cx.output_reader.read(cx).await?);
    let mut ids = outputs.iter().filter_map(|output| output.id);
    ensure!(
        !ids.any(|id| withheld.contains(&id)),
        "an id has an output although only topic {} has it",
        cx.input.name
    );
    feeder.release_later_parts().await;
    Ok(())
}

/// Sends as many inputs as the application processes in a few seconds. Later runs derive their rate
/// from that number.
pub(super) async fn calibrate(
    cx: &PipelineContext,
    feeder: &mut Feeder,
    dependencies: &mut DependencyWatch,
) -> Result<()> {
    let start = Instant::now();
    for size in BURSTS {
        if start.elapsed() >= BURSTS_TIME {
            break;
        }
        dependencies.begin_burst()?;
        process_burst(cx, feeder, size).await?;
        if cx.is_search() {
            break;
        }
    }
    Ok(())
}

/// Sends `size` inputs, and waits until the output has stopped growing.
async fn process_burst(cx: &PipelineContext, feeder: &mut Feeder, size: usize) -> Result<()> {
    let one_per_input = count_outputs(cx).await? + size.div_ceil(cx.join().size()) as u64;
    feeder.feed_burst(size).await;
    feeder.await_later_parts().await;
    // With several outputs per input, passing that count proves nothing, so it must be exact.
    let required_quiet = |count: u64| {
        if count == one_per_input {
            EXACT_BURST_QUIET
        } else {
            BURST_QUIET
        }
    };
    await_quiet(cx, required_quiet).await
}

/// Waits until the number of outputs has stayed the same for as long as `required` returns for it.
async fn await_quiet(cx: &PipelineContext, required: impl Fn(u64) -> Duration) -> Result<()> {
    let mut count = count_outputs(cx).await?;
    let mut last_change = Instant::now();
    while last_change.elapsed() < required(count) {
        sleep(POLL_INTERVAL).await;
        let current = count_outputs(cx).await?;
        if current != count {
            count = current;
            last_change = Instant::now();
        }
    }
    Ok(())
}

async fn count_outputs(cx: &PipelineContext) -> Result<u64> {
    Ok(cx.output_reader.count(cx).await?.unwrap_or(0))
}

/// Returns the outputs that the application must still write, if there are any. Of several output topics,
/// it is the first that lacks some.
pub(super) async fn missing_output(
    cx: &PipelineContext,
    feeder: &Feeder,
) -> Result<Option<Missing>> {
    if cx.is_search() {
        return Ok(None);
    }
    let outputs = contents(cx.output_reader.read(cx).await?);
    let mut others = other_topics::read(cx).await?;
    let control_runs = cx.control_runs();
    if let Some(first) = control_runs
        && cx.is_control_run()
    {
        let is_complete = has_enough_outputs(first, &outputs, &others.diverted, feeder)
            && !has_lagging_topic(cx, &others.diverted, feeder);
        return Ok((!is_complete).then(|| missing_without_ids(cx)));
    }
    let declared = cx.config.declared.outputs_per_input;
    let diverted = others.diverted.clone();
    if let Some(missing) = missing_in(cx, feeder, control_runs, declared, &outputs, diverted) {
        return Ok(Some(missing));
    }
    for (topic, learned) in control_runs
        .into_iter()
        .flat_map(|runs| &runs.other_outputs)
    {
        let entries = others.diverted.iter().cloned();
        let (own, diverted): (Vec<_>, Vec<_>) = entries.partition(|entry| entry.topic == *topic);
        // Skip a topic whose records are meant to be read again, such as a retry topic. The checker
        // does not treat it as an output either.
        if own.iter().any(|entry| entry.role.has_reader()) {
            continue;
        }
        let outputs = contents(others.logs.remove(topic).unwrap_or_default());
        if let Some(missing) = missing_in(cx, feeder, Some(learned), None, &outputs, diverted) {
            return Ok(Some(missing));
        }
    }
    Ok(None)
}

/// Returns what is missing from the `outputs` of one topic or sink, which `control_runs` describe.
fn missing_in(
    cx: &PipelineContext,
    feeder: &Feeder,
    control_runs: Option<&ControlRuns>,
    declared: Option<u32>,
    outputs: &[Output],
    diverted: Vec<Diverted>,
) -> Option<Missing> {
    if let Some(control_runs) = control_runs
        && control_runs.shape.is_compared_as_whole()
    {
        return (!is_reproduced(control_runs, outputs)).then(|| missing_without_ids(cx));
    }
    let delivered = BTreeSet::from_iter(outputs.iter().filter_map(|output| output.id));
    let expected = Expected::new(
        control_runs.cloned(),
        declared,
        diverted,
        feeder.malformed(),
        &delivered,
    );
    let completed = expected.completed(outputs.iter().filter_map(|output| output.id));
    feeder.missing_from(&|id| expected.count(id) > 0, &completed)
}

fn missing_without_ids(cx: &PipelineContext) -> Missing {
    Missing {
        ids: Vec::new(),
        // An application that keeps its own offsets shows progress only by fetching. Unlike a
        // commit, a fetch does not imply that the outputs have left the application's buffers.
        has_newest: cx.is_control_run() || cx.keeps_own_offsets(),
    }
}

/// Returns whether a control run has as many outputs as the `first` one. The first one itself needs as
/// many as it had inputs, where an input that has ended in another topic also counts.
fn has_enough_outputs(
    first: &ControlRuns,
    outputs: &[Output],
    diverted: &[Diverted],
    feeder: &Feeder,
) -> bool {
    if first.inputs != 0 {
        // Without ids, extra outputs do not prove completeness: the application may have aggregated
        // over more windows, of which the last is still open.
        let has_more = first.has_ids && outputs.len() > first.outputs.len();
        return has_more || outputs.len() == first.outputs.len();
    }
    let delivered = BTreeSet::from_iter(outputs.iter().filter_map(|output| output.id));
    let only_diverted: BTreeSet<&i64> = diverted
        .iter()
        .filter(|side| side.role != SideRole::Consumed)
        .flat_map(|side| &side.ids)
        .filter(|id| !delivered.contains(id))
        .collect();
    outputs.len() + only_diverted.len() >= feeder.acked_since_start() / first.join.size()
}

/// Returns whether another topic has most inputs, but not the newest. If a control run ended now, those
/// would look lost without a fault.
fn has_lagging_topic(cx: &PipelineContext, diverted: &[Diverted], feeder: &Feeder) -> bool {
    let mut ids_by_topic: BTreeMap<&str, BTreeSet<i64>> = BTreeMap::new();
    for entry in diverted {
        if entry.role == SideRole::Unread {
            let ids = ids_by_topic.entry(&entry.topic).or_default();
            ids.extend(&entry.ids);
        }
    }
    ids_by_topic.values().any(|ids| {
        let missing = feeder.missing_from(&|id| cx.join().is_first_part(id), ids);
        missing.is_some_and(|missing| missing.has_newest && missing.ids.len() < ids.len())
    })
}
