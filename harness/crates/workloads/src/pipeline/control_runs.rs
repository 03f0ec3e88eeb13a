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
use super::pacing::{ITEMS_PER_ENTRY, POLL_INTERVAL};
use super::{PipelineContext, other_topics};

/// The first run without faults sends bursts of these sizes, for as long as the application keeps up.
const BURSTS: [usize; 6] = [100, 200, 400, 800, 1_600, 3_200];
const BURSTS_TIME: Duration = Duration::from_secs(7);
/// A burst has been processed once the output has been quiet for this long.
const QUIET: Duration = Duration::from_millis(1_500);

/// Records what the control runs showed, so that the history can be checked on its own.
pub(super) fn record(cx: &PipelineContext) {
    if let Some(control_runs) = &cx.config.control_runs {
        cx.tasks.record(
            ControlRuns {
                outputs: Vec::new(),
                ..control_runs.clone()
            }
            .to_op(),
        );
        record_chunks(cx, &control_runs.outputs, true);
    }
}

/// Records the outputs of this run that can be compared with the control runs.
pub(super) fn record_outputs(cx: &PipelineContext, mut outputs: Vec<Output>) {
    if let Some(control_runs) = &cx.config.control_runs {
        if let Shape::Each(_) = control_runs.shape {
            outputs.retain(|output| output.id <= Some(control_runs.inputs));
        }
        record_chunks(cx, &outputs, false);
    }
}

fn record_chunks(cx: &PipelineContext, outputs: &[Output], is_control_run: bool) {
    for records in outputs.chunks(ITEMS_PER_ENTRY).map(Vec::from) {
        cx.tasks.record(
            Outputs {
                is_control_run,
                records,
            }
            .to_op(),
        );
    }
}

/// Sends as many inputs as the application processes in a few seconds. Later runs derive their rate
/// from that number.
pub(super) async fn calibrate(cx: &PipelineContext, feeder: &mut Feeder) -> Result<()> {
    let (start, progress) = (Instant::now(), async || {
        anyhow::Ok(cx.output_reader.count(cx).await?.unwrap_or(0))
    });
    for size in BURSTS
        .into_iter()
        .take_while(|_| start.elapsed() < BURSTS_TIME)
    {
        let (mut count, mut moved) = (progress().await?, Instant::now());
        let goal = count + size as u64;
        feeder.feed_burst(size).await;
        // With several outputs per input, reaching the goal proves nothing, so it must be exact.
        while (count != goal || moved.elapsed() < 3 * POLL_INTERVAL) && moved.elapsed() < QUIET {
            sleep(POLL_INTERVAL).await;
            let now = progress().await?;
            if std::mem::replace(&mut count, now) != now {
                moved = Instant::now();
            }
        }
    }
    Ok(())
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
            is_recorded(control_runs, &outputs, &diverted, feeder)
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
    Ok((!is_complete).then(|| Missing {
        ids: Vec::new(),
        // A fetch does not show that a record has left the buffers, as a commit should.
        has_newest: cx.is_recording() || cx.keeps_own_offsets(),
    }))
}

/// Returns whether a run without faults has as many outputs as the first one, or else as inputs.
fn is_recorded(
    first: &ControlRuns,
    outputs: &[Output],
    diverted: &[Diverted],
    feeder: &Feeder,
) -> bool {
    match first.inputs {
        0 => {
            let delivered = BTreeSet::from_iter(outputs.iter().filter_map(|output| output.id));
            let elsewhere = diverted
                .iter()
                .filter(|side| side.role != SideRole::Consumed)
                .flat_map(|side| &side.ids)
                .filter(|id| !delivered.contains(id));
            outputs.len() + BTreeSet::from_iter(elsewhere).len() >= feeder.acked_since_start()
        }
        _ => outputs.len() >= first.outputs.len(),
    }
}
