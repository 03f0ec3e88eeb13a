//! Writes inputs to a database or a file with a shell command, which reads one per line.

use std::rc::Rc;

use plimsoll_checkers::history::Outcome;
use plimsoll_checkers::history::pipeline::InputDescription;
use plimsoll_engine::tasks::LocalFuture;
use tokio::time::{sleep, timeout};

use super::{
    BATCH_BYTES, Batch, InputChoice, InputProperties, PipelineInput, REQUEST_TIMEOUT, SendError,
};
use crate::pipeline::pacing::SLOW_INTERVAL;
use crate::pipeline::shell;

const OPTION: &str = "--input-command";

struct CommandInput(String);

pub(super) fn select(choice: &InputChoice) -> Option<Rc<dyn PipelineInput>> {
    Some(Rc::new(CommandInput(choice.command.clone()?)))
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
            let bootstrap = &batch.cx.config.bootstrap;
            let written = async {
                let exited = shell::run_with_input(OPTION, &self.0, bootstrap, &lines);
                timeout(REQUEST_TIMEOUT, exited).await??.output(OPTION)
            };
            // A command that fails may have written some of its lines.
            let result = written
                .await
                .map_err(|error| (Outcome::Info, format!("{error:#}")));
            result.map(|_| None)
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
