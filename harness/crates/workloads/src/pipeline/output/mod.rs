//! The places where a subject writes its results. A new kind is a module here and a line in [`KINDS`].

mod command;
mod lines;
mod reader;
mod topic;

use std::rc::Rc;

use anyhow::Result;
use plimsoll_engine::tasks::LocalFuture;

pub(super) use self::reader::OutputReader;
use super::PipelineContext;
use super::visibility::PartitionLog;

/// Returns the output that the options select, if it is of this kind.
type Selector = fn(&OutputChoice) -> Option<Rc<dyn PipelineOutput>>;

/// The kinds of output besides a topic of the cluster.
const KINDS: &[Selector] = &[command::select];

/// A way to read the subject's results.
trait PipelineOutput {
    fn properties(&self) -> OutputProperties;

    /// Reads all results. The caller repeats a read that fails.
    fn read<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<Vec<PartitionLog>>>;
}

/// What a kind of output can do.
#[derive(Clone, Copy, Debug)]
pub struct OutputProperties {
    /// The option that names it, for messages.
    pub option: &'static str,
    /// Whether it is a topic that the run creates, so that it starts empty and broker faults hit it.
    /// Any other output must be emptied by `--setup-command`.
    pub is_in_cluster: bool,
    /// Whether its results are lines of text, which have no key or header and may be headings.
    pub holds_lines: bool,
    /// Whether a result may replace an earlier one, as a row of a table does.
    pub may_overwrite: bool,
}

/// The options that name the output. It is a topic, unless another kind of output recognizes them.
#[derive(Clone, Debug)]
pub struct OutputChoice {
    /// The value of `--output`.
    pub target: Option<String>,
    /// The value of `--output-command`.
    pub command: Option<String>,
}

impl OutputChoice {
    /// Returns what the output can do.
    pub fn properties(&self) -> OutputProperties {
        self.open().properties()
    }

    fn open(&self) -> Rc<dyn PipelineOutput> {
        let selected = KINDS.iter().find_map(|select| select(self));
        selected.unwrap_or_else(|| Rc::new(topic::TopicOutput))
    }
}
