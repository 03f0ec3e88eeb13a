//! Reads the output topic. A subject that writes nothing has none.

use anyhow::Result;
use plimsoll_engine::tasks::LocalFuture;

use super::{OutputProperties, PipelineOutput};
use crate::pipeline::PipelineContext;
use crate::pipeline::topic_reader::read_output_topic;
use crate::pipeline::visibility::PartitionLog;

pub(super) struct TopicOutput;

impl PipelineOutput for TopicOutput {
    fn properties(&self) -> OutputProperties {
        OutputProperties {
            option: "--output",
            is_in_cluster: true,
            holds_lines: false,
            may_overwrite: false,
        }
    }

    fn read<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<Vec<PartitionLog>>> {
        Box::pin(async { Ok(read_output_topic(cx).await) })
    }
}
