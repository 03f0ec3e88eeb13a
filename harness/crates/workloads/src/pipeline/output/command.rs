//! Reads an output such as a database table with a shell command, which prints one line per result.

use std::rc::Rc;

use anyhow::Result;
use plimsoll_engine::tasks::LocalFuture;

use super::{OutputChoice, OutputProperties, PipelineOutput, lines};
use crate::pipeline::visibility::PartitionLog;
use crate::pipeline::{PipelineContext, shell};

const OPTION: &str = "--output-command";

struct CommandOutput {
    script: String,
}

pub(super) fn select(choice: &OutputChoice) -> Option<Rc<dyn PipelineOutput>> {
    let script = choice.command.clone()?;
    Some(Rc::new(CommandOutput { script }))
}

impl PipelineOutput for CommandOutput {
    fn properties(&self) -> OutputProperties {
        OutputProperties {
            option: OPTION,
            is_in_cluster: false,
            holds_lines: true,
            may_overwrite: true,
        }
    }

    fn read<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<Vec<PartitionLog>>> {
        Box::pin(async {
            let exited = shell::run(OPTION, &self.script, &cx.config.bootstrap).await?;
            Ok(vec![lines::read(cx, &exited.output(OPTION)?)])
        })
    }
}
