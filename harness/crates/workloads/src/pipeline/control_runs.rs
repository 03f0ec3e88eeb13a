//! The part of a pipeline that records control runs, or compares an application with them.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;
use plimsoll_checkers::clients::{Expected, is_reproduced};
use plimsoll_checkers::history::pipeline::{
    ControlRuns, Diverted, Observation, Output, Outputs, Shape, SideRole,
};
use tokio::time::{Instant, sleep};

use super::feeder::{Feeder, Missing};
use super::pacing::{OUTPUTS_PER_ENTRY, POLL_INTERVAL};
use super::{PipelineContext, other_topics};

/// The first control run sends bursts of these sizes, for as long as the application keeps up.
const BURSTS: [usize; 6] = [100, 200, 400, 800, 1_600, 3_200];
/// No further burst begins after this time.
const BURSTS_TIME: Duration = Duration::from_secs(7);
/// A burst has been processed once the output has been quiet for this long.
const BURST_QUIET: Duration = Duration::from_millis(1_500);
/// The same, if there is exactly one new output per input.
const EXACT_BURST_QUIET: Duration = POLL_INTERVAL.saturating_mul(3);

/// Records what the control runs showed, so that the history can be checked on its own.
pub(super) fn record(cx: &PipelineContext) {
    let Some(control_runs) = cx.control_runs() else {
        return;
    };
    // The outputs would make the line too long, so they get entries of their own.
    let summary = ControlRuns {
        outputs: Vec::new(),
        ..control_runs.clone()
    };
    cx.tasks.record(summary.to_op());
    record_chunks(cx, &control_runs.outputs, true);
}

/// Records the outputs of this run that can be compared with the control runs.
pub(super) fn record_outputs(cx: &PipelineContext, mut outputs: Vec<Output>) {
    let Some(control_runs) = cx.control_runs() else {
        return;
    };
    if let Shape::Each(_) = control_runs.shape {
        outputs.retain(|output| output.id.is_none_or(|id| id <= control_runs.inputs));
    }
    record_chunks(cx, &outputs, false);
}

fn record_chunks(cx: &PipelineContext, outputs: &[Output], is_control_run: bool) {
    for chunk in outputs.chunks(OUTPUTS_PER_ENTRY) {
        let entry = Outputs {
            is_control_run,
            records: chunk.to_vec(),
        };
        cx.tasks.record(entry.to_op());
    }
}

/// Sends as many inputs as the application processes in a few seconds. Later runs derive their rate
/// from that number.
pub(super) async fn calibrate(cx: &PipelineContext, feeder: &mut Feeder) -> Result<()> {
    let start = Instant::now();
    for size in BURSTS {
        if start.elapsed() >= BURSTS_TIME {
            break;
        }
        process_burst(cx, feeder, size).await?;
    }
    Ok(())
}

/// Sends `size` inputs, and waits until the output has stopped growing.
async fn process_burst(cx: &PipelineContext, feeder: &mut Feeder, size: usize) -> Result<()> {
    let mut count = count_outputs(cx).await?;
    let mut last_change = Instant::now();
    let one_per_input = count + size as u64;
    feeder.feed_burst(size).await;
    loop {
        // With several outputs per input, passing that count proves nothing, so it must be exact.
        let required_quiet = if count == one_per_input {
            EXACT_BURST_QUIET
        } else {
            BURST_QUIET
        };
        if last_change.elapsed() >= required_quiet {
            return Ok(());
        }
        sleep(POLL_INTERVAL).await;
        let current = count_outputs(cx).await?;
        if current != count {
            count = current;
            last_change = Instant::now();
        }
    }
}

async fn count_outputs(cx: &PipelineContext) -> Result<u64> {
    Ok(cx.output_reader.count(cx).await?.unwrap_or(0))
}

/// Returns the outputs that the application must still write, if there are any.
pub(super) async fn missing_output(
    cx: &PipelineContext,
    feeder: &Feeder,
) -> Result<Option<Missing>> {
    let logs = cx.output_reader.read(cx).await?;
    let outputs = Vec::from_iter(logs.into_iter().flat_map(|log| log.contents));
    let delivered = BTreeSet::from_iter(outputs.iter().filter_map(|output| output.id));
    let diverted = other_topics::read(cx).await?;
    let is_complete = match &cx.config.control_runs {
        Some(control_runs) if matches!(control_runs.shape, Shape::Anonymous | Shape::Latest) => {
            is_reproduced(control_runs, &outputs)
        }
        Some(control_runs) if control_runs.shape == Shape::Unknown => {
            has_enough_outputs(control_runs, &outputs, &delivered, &diverted, feeder)
        }
        control_runs => {
            let declared = cx.config.declared.outputs_per_input;
            let expected = Expected::new(
                control_runs.clone(),
                declared,
                diverted,
                feeder.malformed(),
                &delivered,
            );
            return Ok(feeder.missing_from(&|id| expected.count(id) > 0, &delivered));
        }
    };
    if is_complete {
        return Ok(None);
    }
    Ok(Some(Missing {
        ids: Vec::new(),
        // A fetch does not show that a record has left the buffers, as a commit should.
        has_newest: cx.is_control_run() || cx.keeps_own_offsets(),
    }))
}

/// Returns whether a control run has as many outputs as the `first` one. The first one itself needs as
/// many as it had inputs, where an input that has ended in another topic also counts.
///
/// `delivered` has the ids in `outputs`.
fn has_enough_outputs(
    first: &ControlRuns,
    outputs: &[Output],
    delivered: &BTreeSet<i64>,
    diverted: &[Diverted],
    feeder: &Feeder,
) -> bool {
    if first.inputs != 0 {
        return outputs.len() >= first.outputs.len();
    }
    let only_diverted: BTreeSet<&i64> = diverted
        .iter()
        .filter(|side| side.role != SideRole::Consumed)
        .flat_map(|side| &side.ids)
        .filter(|id| !delivered.contains(id))
        .collect();
    outputs.len() + only_diverted.len() >= feeder.acked_since_start()
}
