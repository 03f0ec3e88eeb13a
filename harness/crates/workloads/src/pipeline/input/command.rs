//! Writes inputs to a database or a file with a shell command, which reads one per line.

use std::rc::Rc;

use plimsoll_checkers::history::pipeline::InputDescription;
use plimsoll_engine::tasks::LocalFuture;
use plimsoll_kafka_client::messages::outcome::SendError;
use tokio::time::{sleep, timeout};

use super::{BATCH_BYTES, Batch, InputChoice, InputProperties, PipelineInput};
use crate::pipeline::pacing::{REQUEST_TIMEOUT, SLOW_INTERVAL};
use crate::pipeline::shell;

const OPTION: &str = "--input-command";

struct CommandInput {
    script: String,
}

pub(super) fn select(choice: &InputChoice) -> Option<Rc<dyn PipelineInput>> {
    let script = choice.command.clone()?;
    Some(Rc::new(CommandInput { script }))
}

impl PipelineInput for CommandInput {
    fn properties(&self) -> InputProperties {
        InputProperties {
            is_consumed: false,
            keeps_order: true,
            reaches_containers: true,
            description: Some(InputDescription {
                unit: "input".to_owned(),
                acceptance: format!("{OPTION} exited with 0 after it had read them."),
                is_stored_first: true,
            }),
        }
    }

    fn send<'a>(&'a self, batch: Batch<'a>) -> LocalFuture<'a, Result<Option<i64>, SendError>> {
        Box::pin(async move {
            let mut lines = Vec::new();
            for record in batch.records {
                lines.extend(record.value.unwrap_or_default());
                lines.push(b'\n');
            }
            match self.write(&lines, &batch.cx.config.bootstrap).await {
                Ok(()) => Ok(None),
                // A command that fails may have written some of its lines.
                Err(error) => Err(SendError::indeterminate(format!("{error:#}"))),
            }
        })
    }

    fn batch_bytes(&self) -> usize {
        BATCH_BYTES
    }

    /// Each batch costs a process, so inputs gather before the next one.
    fn pause(&self) -> LocalFuture<'_, ()> {
        Box::pin(sleep(SLOW_INTERVAL))
    }
}

impl CommandInput {
    /// Runs the command with `lines` as its input, and fails unless it exits with 0 in time.
    async fn write(&self, lines: &[u8], bootstrap: &str) -> anyhow::Result<()> {
        let command = shell::run_with_input(OPTION, &self.script, bootstrap, lines);
        let exited = timeout(REQUEST_TIMEOUT, command).await??;
        exited.output(OPTION)?;
        Ok(())
    }
}
