//! The ways in which inputs reach the subject. A new kind is a module here and a line in [`KINDS`].

mod command;
mod http;
mod topic;

use std::rc::Rc;
use std::time::Duration;

use plimsoll_checkers::history::pipeline::InputDescription;
use plimsoll_engine::session::NodeIndex;
use plimsoll_engine::system::Instance;
use plimsoll_engine::tasks::LocalFuture;
use plimsoll_kafka_client::messages::outcome::SendError;

use super::topic::Topic;
use super::visibility::{IdExtractor, PartitionLog};
use super::{PipelineContext, Record};

/// The pause after a batch has failed, and between two checks of whether the next one can be sent.
pub(super) const BACKOFF: Duration = Duration::from_millis(100);
/// Well below the default `max.message.bytes`.
const BATCH_BYTES: usize = 64 << 10;

/// Returns the input that the options select, if it is of this kind.
type Selector = fn(&InputChoice) -> Option<Rc<dyn PipelineInput>>;

/// The kinds of input besides topics, each with an example if it is a value of `--input`.
const KINDS: &[(Selector, Option<&str>)] = &[
    (command::select, None),
    (http::select, Some("http://localhost:8080/orders")),
];

/// A way to hand inputs to the subject. Each partition of the run's topics has one batch in flight.
pub(super) trait PipelineInput {
    fn properties(&self) -> InputProperties;

    /// Sends a batch once, within [`REQUEST_TIMEOUT`](super::REQUEST_TIMEOUT). Returns its first offset, if it has one.
    fn send<'a>(&'a self, batch: Batch<'a>) -> LocalFuture<'a, Result<Option<i64>, SendError>>;

    /// Returns the size at which a batch is closed. By default it has one record.
    fn batch_bytes(&self) -> usize {
        0
    }

    /// Waits after a batch has been accepted.
    fn pause(&self) -> LocalFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Waits until a partition has a leader, and returns it. Returns `None` if inputs do not go to brokers.
    fn broker<'a>(&'a self, _: &'a Topic, _partition: i32) -> LocalFuture<'a, Option<NodeIndex>> {
        Box::pin(async { None })
    }

    /// Reads the inputs back. Returns `None` if that is impossible. The accepted ones then count as stored.
    fn read<'a>(
        &'a self,
        _: &'a PipelineContext,
        _: IdExtractor<'a>,
    ) -> LocalFuture<'a, Option<Vec<PartitionLog>>> {
        Box::pin(async { None })
    }
}

/// What a kind of input can do.
#[derive(Clone, Debug)]
pub struct InputProperties {
    /// Whether the subject consumes it from the run's topics, so that it has commits and lag.
    pub is_consumed: bool,
    /// Whether the inputs of a key reach the subject in order.
    pub keeps_order: bool,
    /// Whether it reaches instances that are containers.
    pub reaches_containers: bool,
    /// How messages name the inputs. `None` if they are records, which have offsets.
    pub description: Option<InputDescription>,
}

/// The next inputs of one partition.
pub(super) struct Batch<'a> {
    pub cx: &'a PipelineContext,
    pub topic: &'a Topic,
    pub partition: i32,
    /// The result of [`PipelineInput::broker`].
    pub broker: Option<NodeIndex>,
    pub records: Vec<Record>,
}

impl<'a> Batch<'a> {
    /// Returns an instance to send the batch to. The partitions are spread over the running ones.
    fn instance(&self) -> Result<&'a Instance, SendError> {
        let running = Vec::from_iter(
            self.cx
                .instances
                .iter()
                .filter(|instance| instance.status().is_running),
        );
        let turn = self.partition.unsigned_abs() as usize;
        let instance = running.into_iter().cycle().nth(turn);
        instance.ok_or_else(|| SendError::not_sent("no instance is running"))
    }
}

/// The options that name the input. It is topics, unless another kind of input recognizes them.
#[derive(Clone, Debug, Default)]
pub struct InputChoice {
    /// The value of `--input`.
    pub target: String,
    /// The value of `--input-command`.
    pub command: Option<String>,
}

impl InputChoice {
    /// Returns an example of each kind of input besides topics.
    pub fn examples() -> Vec<&'static str> {
        KINDS.iter().filter_map(|(_, example)| *example).collect()
    }

    /// Returns what the input can do.
    pub fn properties(&self) -> InputProperties {
        self.open().properties()
    }

    pub(super) fn open(&self) -> Rc<dyn PipelineInput> {
        let selected = KINDS.iter().find_map(|(select, _)| select(self));
        selected.unwrap_or_else(|| Rc::new(topic::TopicInput))
    }
}
