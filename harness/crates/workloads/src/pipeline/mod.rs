//! The workload under `app`, `group` and `txn`: feeds an input topic to client processes, observes
//! their group, waits for them to drain, and reads the input and the output.
//!
//! A [`Subject`] supplies the processes. The workload's own connections are never partitioned, and
//! it never joins the group.

mod aim;
mod batches;
mod compacted;
mod context;
mod control_runs;
mod dependencies;
mod drain;
mod extra_topic;
mod feeder;
mod final_read;
mod followers;
mod group_observer;
mod input;
mod missing_topic;
mod other_topics;
mod output;
mod pacing;
mod requests;
mod routing;
pub(crate) mod shell;
mod startup;
mod subject;
mod supervision;
mod topic;
mod topic_reader;
mod visibility;
mod writes;

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use plimsoll_checkers::history::Header;
use plimsoll_checkers::history::pipeline::{Consuming, ControlRuns, Observation, PipelineInfo};
use plimsoll_checkers::models::Model;
use plimsoll_checkers::{Checker, PipelineChecker};
use plimsoll_engine::forward::TrafficSource;
use plimsoll_engine::session::{Phase, key};
use plimsoll_engine::system::Instances;
use plimsoll_engine::tasks::{AsyncWorkload, LocalFuture, TaskContext};
use plimsoll_kafka_client::KafkaClient;
pub use plimsoll_kafka_client::messages::records::Record;
use plimsoll_kafka_client::messages::{NewTopic, RecordFormat};
use plimsoll_proxy::InputQueries;
use plimsoll_proxy::request_log::{RequestBuffer, RequestEvents};

pub(crate) use self::compacted::CompactedTopic;
use self::context::Observed;
use self::dependencies::DependencyWatch;
pub(crate) use self::extra_topic::ExtraTopic;
use self::feeder::Feeder;
use self::input::PipelineInput;
pub use self::input::{InputChoice, InputProperties};
pub use self::other_topics::Declared;
use self::output::OutputReader;
pub use self::output::{OutputChoice, OutputProperties};
pub use self::pacing::REQUEST_TIMEOUT;
pub(crate) use self::pacing::until;
pub use self::subject::Subject;
use self::topic::Topic;
use crate::{PipelineKind, WorkloadChoice};

/// A [`Subject`]'s view of the run. Clones are cheap.
#[derive(Clone)]
pub struct PipelineContext {
    /// Records operations, follows the phases and spawns tasks.
    pub tasks: TaskContext,
    /// The pipeline's settings.
    pub config: Rc<PipelineConfig>,
    /// The subject's processes.
    pub instances: Instances,
    subject: Rc<dyn Subject>,
    input_writer: Rc<dyn PipelineInput>,
    output_reader: Rc<OutputReader>,
    /// The run's topic. Its connections also carry the requests that concern no topic.
    input: Rc<Topic>,
    /// The run's topic, followed by any other input topics.
    inputs: Rc<[Rc<Topic>]>,
    output: Option<Rc<Topic>>,
    /// What the proxy reports about the instances' requests, if it records them.
    requests: Option<Rc<RefCell<RequestEvents>>>,
    /// The part of the request log that is not in the history yet.
    request_buffer: Rc<RefCell<RequestBuffer>>,
    observed: Rc<RefCell<Observed>>,
}

/// The settings of a [`PipelineWorkload`]. Its topics must exist and be empty.
#[derive(Clone, Debug)]
pub struct PipelineConfig {
    /// The kind of subject.
    pub kind: PipelineKind,
    /// The topic that the subject consumes.
    pub input: NewTopic,
    /// Any other topics that it consumes. The inputs go to all topics in turn.
    pub further_inputs: Vec<NewTopic>,
    /// The topic that the subject writes, if any.
    pub output: Option<NewTopic>,
    /// The subject's `bootstrap.servers`.
    pub bootstrap: String,
    /// The default encoding of input records.
    pub format: RecordFormat,
    /// How long the topics may take to get their leaders and replicas, in milliseconds.
    pub start_limit_ms: u64,
    /// How the inputs reach the subject.
    pub input_choice: InputChoice,
    /// Where the subject writes its results.
    pub output_choice: OutputChoice,
    /// What an application does without faults, if that is known or being recorded.
    pub control_runs: Option<ControlRuns>,
    /// What the user has declared about an application.
    pub declared: Declared,
    /// Whether the faults wait for the subject's first output, and not only for its group.
    pub warms_up: bool,
    /// Whether the run cannot change any leader or coordinator, so that each is looked up only once.
    pub is_steady: bool,
}

impl PipelineConfig {
    /// Returns whether `topic` is the output that the user named.
    fn is_named_output(&self, topic: &str) -> bool {
        self.output.iter().any(|output| output.name == topic)
    }

    fn inputs(&self) -> impl Iterator<Item = &NewTopic> {
        std::iter::once(&self.input).chain(&self.further_inputs)
    }

    /// Returns the input topics as `--input` lists them.
    fn input_names(&self) -> String {
        Vec::from_iter(self.inputs().map(|topic| topic.name.as_str())).join(",")
    }
}

/// Runs a [`Subject`] between an input and an output.
pub struct PipelineWorkload {
    /// The settings.
    pub config: Rc<PipelineConfig>,
    /// The processes under test.
    pub subject: Rc<dyn Subject>,
    /// The instances in which the subject runs. The workload starts them.
    pub instances: Instances,
    /// The client for the workload's own requests.
    pub client: KafkaClient,
    /// The requests of the instances, if the workload needs them.
    pub requests: Option<Rc<RefCell<RequestEvents>>>,
    /// The proxy's queries, if it aims crashes by [`PipelineConfig::aim_times`]. The run takes them.
    pub input_queries: Cell<Option<InputQueries>>,
    /// What the instances have sent to their dependencies, if that is observed.
    pub dependency_traffic: Option<TrafficSource>,
}

impl PipelineWorkload {
    async fn run_phases(&self, tasks: TaskContext) -> anyhow::Result<()> {
        let cx = &PipelineContext::new(self, tasks);
        routing::spawn(cx);
        startup::await_cluster(cx).await?;
        group_observer::spawn(cx);
        let mut fetch_counter = None;
        if self.config.kind == PipelineKind::App {
            supervision::spawn(cx);
            requests::spawn(cx);
            batches::spawn(cx);
            control_runs::record(cx);
            other_topics::exclude_existing(cx).await?;
        } else if cx.requests.is_some() {
            fetch_counter = Some(followers::spawn(cx));
        }
        if let Some(queries) = self.input_queries.take() {
            aim::spawn(cx, queries);
        }
        self.subject.prepare(cx).await?;
        cx.instances.start(Rc::clone(&self.subject).start(cx)?)?;

        let mut feeder = Feeder::spawn(cx);
        startup::await_subject(cx, &mut feeder).await?;
        if cx.is_first_control_run() && cx.join().is_used() {
            control_runs::require_join(cx, &mut feeder).await?;
        }
        let first_id = feeder.end_probes();
        cx.tasks.record(Consuming { first_id }.to_op());
        let mut dependencies = DependencyWatch::new(self.dependency_traffic.clone());
        if cx.is_first_control_run() {
            // In a livelock, the output of a burst never stops growing.
            tokio::select! {
                calibrated = control_runs::calibrate(cx, &mut feeder, &mut dependencies) => calibrated?,
                _ = batches::conclusion(cx) => {}
            }
        }
        cx.tasks.ready();
        // Control runs must all have the same input, which is sent in bursts and not at a rate.
        tokio::select! {
            () = feeder.feed_forever(), if !cx.is_control_run() => {}
            () = cx.tasks.reached(Phase::Heal) => {}
        }

        cx.tasks.reached(Phase::Settle).await;
        tokio::select! {
            biased;
            () = self.subject.before_drain(cx) => {}
            () = feeder.feed_forever() => {}
        }
        drain::run(cx, &mut feeder).await?;
        if cx.is_first_control_run() {
            dependencies.record(cx)?;
        }
        self.subject.after_drain(cx).await?;
        if let Some(counter) = fetch_counter {
            cx.tasks.record(counter.borrow().total().to_op());
        }
        cx.tasks.begin_final_read();
        final_read::run(cx, &feeder).await?;
        if self.config.kind == PipelineKind::App {
            requests::record(cx);
        }
        self.subject.final_read(cx).await
    }
}

impl AsyncWorkload for PipelineWorkload {
    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(PipelineChecker)]
    }

    fn describe(&self, header: &mut Header) {
        let config = &self.config;
        header.model = Some(Model::Pipeline);
        header.pipeline = Some(PipelineInfo {
            workload: WorkloadChoice::Pipeline(config.kind).to_string(),
            input: config.input_names(),
            output: config.output.as_ref().map(|topic| topic.name.clone()),
            keys: config.format.keys,
        });
        header.clients.clear();
        for other in config.further_inputs.iter().chain(&config.output) {
            for partition in 0..other.partitions {
                let topic = header.topics.entry(key(&other.name, partition));
                topic.or_default().replication_factor = other.replication_factor.unsigned_abs();
            }
        }
        self.subject.describe(header);
    }

    fn run(self: Rc<Self>, cx: TaskContext) -> LocalFuture<'static, anyhow::Result<()>> {
        Box::pin(async move { self.run_phases(cx).await })
    }
}
