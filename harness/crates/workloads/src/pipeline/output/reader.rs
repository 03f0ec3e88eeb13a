//! Reads any kind of output, with retries, and detects one that would hide losses.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, bail};
use plimsoll_engine::session::Phase;
use tokio::time::{Instant, sleep};

use super::{OutputChoice, OutputProperties, PipelineOutput};
use crate::pipeline::PipelineContext;
use crate::pipeline::visibility::PartitionLog;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The number of lines that an empty output may have, such as column headings.
const HEADING_LINES: u64 = 10;

pub(in crate::pipeline) struct OutputReader {
    pub properties: OutputProperties,
    output: Rc<dyn PipelineOutput>,
    first_read: Cell<Option<Instant>>,
    /// The highest id that has been sent.
    highest_id: Cell<i64>,
}

impl OutputReader {
    pub fn new(choice: &OutputChoice) -> Self {
        let output = choice.open();
        Self {
            properties: output.properties(),
            output,
            first_read: Cell::default(),
            highest_id: Cell::default(),
        }
    }

    /// Notes that the input `id` is about to be sent.
    pub fn expect_id(&self, id: i64) {
        self.highest_id.set(id.max(self.highest_id.get()));
    }

    /// Reads all results.
    pub async fn read(&self, cx: &PipelineContext) -> Result<Vec<PartitionLog>> {
        let start = Instant::now();
        loop {
            match self.output.read(cx).await {
                Err(_) if may_retry(cx, start) => sleep(RETRY_INTERVAL).await,
                result => return result,
            }
        }
    }

    /// Counts the results, if there is an output. The first call must precede all input.
    pub async fn count(&self, cx: &PipelineContext) -> Result<Option<u64>> {
        if self.properties.is_in_cluster {
            return Ok(cx.output.is_some().then(|| cx.output_count()));
        }
        let logs = match cx.tasks.phase() {
            Phase::Setup => self.probe(cx).await?,
            _ => self.read(cx).await?,
        };
        Ok(Some(logs.iter().map(|log| log.contents.len() as u64).sum()))
    }

    /// Reads the output during setup, and fails if it has results from an earlier run.
    async fn probe(&self, cx: &PipelineContext) -> Result<Vec<PartitionLog>> {
        let earlier = self.first_read.get();
        let start = earlier.unwrap_or_else(Instant::now);
        self.first_read.set(Some(start));
        let logs = match self.output.read(cx).await {
            Ok(logs) => logs,
            // The application may create its table or file on the first record.
            Err(_) if may_retry(cx, start) => Vec::new(),
            Err(error) => bail!("{error:#}; {}", cx.log_tail()),
        };
        let ids = logs.iter().flat_map(|log| &log.visible).map(|(_, id)| *id);
        let unrecognized = logs
            .iter()
            .filter(|log| log.summary.unrecognized > HEADING_LINES)
            .find_map(|log| log.summary.sample.as_ref());
        let option = self.properties.option;
        match (ids.max(), unrecognized) {
            (Some(_), _) if earlier.is_none() => bail!(
                "{option} returned ids before any input was sent; empty the sink with --setup-command, because old ids would hide losses"
            ),
            // The first read proves nothing if it failed.
            (Some(id), _) if id > self.highest_id.get() => bail!(
                "{option} returned ids that have not been sent; empty the sink, because old ids would hide losses, or check --output-id"
            ),
            (None, Some(sample)) if self.properties.holds_lines => bail!(
                "{option} returns no recognizable ids; one line is {sample:?}; --output-id does not select an id in it; {}",
                cx.log_tail()
            ),
            _ => Ok(logs),
        }
    }
}

/// Retries end before the pipeline's own limit, whose error would not mention the output.
fn may_retry(cx: &PipelineContext, start: Instant) -> bool {
    start.elapsed() < cx.settle_limit() / 2
}
