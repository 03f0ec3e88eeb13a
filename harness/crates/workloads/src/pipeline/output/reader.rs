//! Reads any kind of output, with retries, and detects one that would hide losses.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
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
    /// When the output was first read during the setup.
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
            let has_topic = cx.output.is_some();
            return Ok(has_topic.then(|| cx.output_count()));
        }
        let logs = match cx.tasks.phase() {
            Phase::Setup => self.read_during_setup(cx).await?,
            _ => self.read(cx).await?,
        };
        Ok(Some(logs.iter().map(|log| log.contents.len() as u64).sum()))
    }

    /// Reads the output once, and fails if it has results from an earlier run or no recognizable ids.
    async fn read_during_setup(&self, cx: &PipelineContext) -> Result<Vec<PartitionLog>> {
        let is_first_read = self.first_read.get().is_none();
        let start = self.first_read.get().unwrap_or_else(Instant::now);
        self.first_read.set(Some(start));
        let logs = match self.output.read(cx).await {
            Ok(logs) => logs,
            // The application may create its table or file on the first record.
            Err(_) if may_retry(cx, start) => Vec::new(),
            Err(error) => bail!("{error:#}; {}", cx.log_tail()),
        };
        let option = self.properties.option;
        let ids = logs.iter().flat_map(|log| &log.visible).map(|(_, id)| *id);
        if let Some(highest_id) = ids.max() {
            ensure!(
                !is_first_read,
                "{option} returned ids before any input was sent; empty the sink with --setup-command, because old ids would hide losses"
            );
            // If the first read failed, it could not detect old ids. Later reads detect those that
            // are higher than any id sent so far.
            ensure!(
                highest_id <= self.highest_id.get(),
                "{option} returned ids that have not been sent; empty the sink, because old ids would hide losses, or check --output-id"
            );
        } else if self.properties.holds_lines
            && let Some(sample) = unrecognized_line(&logs)
        {
            bail!(
                "{option} returns no recognizable ids; one line is {sample:?}; --output-id does not select an id in it; {}",
                cx.log_tail()
            );
        }
        Ok(logs)
    }
}

/// Returns one of the lines without an id, if there are too many of them to be headings.
fn unrecognized_line(logs: &[PartitionLog]) -> Option<&str> {
    logs.iter()
        .filter(|log| log.summary.unrecognized > HEADING_LINES)
        .find_map(|log| log.summary.sample.as_deref())
}

/// Retries end before the pipeline's own limit, whose error would not mention the output.
fn may_retry(cx: &PipelineContext, start: Instant) -> bool {
    start.elapsed() < cx.settle_limit() / 2
}
