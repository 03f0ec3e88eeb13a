//! One run of `plimsoll up`: records the clients' requests and executes the console's, until one ends the run.

use std::rc::Rc;
use std::sync::Arc;

use anyhow::{Context, anyhow, bail, ensure};
use plimsoll_checkers::history::events::MissingFeature;
use plimsoll_checkers::history::{FaultGoal, Header, OpType, Outcome, Requirement};
use plimsoll_checkers::{Checker, LogChecker};
use plimsoll_clusters::{BoundWorkload, Effective, MissingFeatureFiles};
use plimsoll_engine::session::{ObservedCluster, Phase};
use plimsoll_engine::tasks::{AsyncWorkload, LocalFuture, TaskContext};
use plimsoll_kafka_client::KafkaClient;
use plimsoll_kafka_client::messages::NewTopic;
use plimsoll_kafka_client::messages::groups::CoordinatorKey;
use plimsoll_nemesis::faults::{FaultKind, TargetRole};
use plimsoll_nemesis::schedule::FOREVER_MS;
use plimsoll_nemesis::schedule::script::{Action, Condition, Span, Step, Wait, flatten};
use plimsoll_proxy::PortMirrors;
use plimsoll_proxy::request_log::{RequestBuffer, RequestEvent, RequestEvents};
use plimsoll_spec::Capabilities;
use plimsoll_spec::options::config_names::{MIN_INSYNC, TOPIC_FLUSH, UNCLEAN_ELECTIONS};
use plimsoll_spec::options::{Acks, Flush};
use plimsoll_workloads::external::{Ledger, Topics, final_read};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::console::Console;
use super::protocol::{self, Ending, Request, TopicRequest};
use super::results::Scope;
use crate::context::Run;
use crate::workloads::{bind_async, session_settings};

struct Server {
    console: Rc<Console>,
    client: KafkaClient,
    client_requests: Arc<Mutex<RequestEvents>>,
    ports: PortMirrors,
    /// The first line of the output.
    greeting: Value,
    topic_defaults: NewTopic,
    /// The faults that steps may inject, or `None` if the faults are random.
    enabled: Option<Vec<FaultKind>>,
    capabilities: Capabilities,
    missing_features: MissingFeatureFiles,
    is_disposable: bool,
}

pub fn bind(run: Run<'_>, console: Rc<Console>) -> anyhow::Result<BoundWorkload> {
    let cluster = run.cluster;
    let settings = session_settings(run);
    let proxy = cluster
        .host_proxy
        .as_ref()
        .context("the cluster has no proxy for clients")?;
    let server = Server {
        console,
        client: cluster.kafka_client(&run.options.topic),
        client_requests: Arc::clone(&proxy.requests),
        ports: proxy.ports.clone(),
        greeting: json!({
            "bootstrap_servers": Vec::from_iter(proxy.addresses.values().map(ToString::to_string)).join(","),
            "brokers": Vec::from_iter(settings.brokers().map(|broker| &broker.name)),
            "system": cluster.title,
        }),
        topic_defaults: run.effective.topic(),
        enabled: run
            .spec
            .takes_steps()
            .then(|| run.options.faults.kinds.clone()),
        capabilities: cluster.capabilities.clone(),
        missing_features: cluster.missing_features.clone(),
        is_disposable: cluster.is_disposable,
    };
    Ok(bind_async(run, Rc::new(server), settings))
}

/// Returns `planned` with the weakest settings that the run observed for the topics of `scope`.
pub fn observed<'a>(planned: &Effective<'a>, console: &Console, scope: &Scope) -> Effective<'a> {
    let mut effective = planned.clone();
    let run = console.run.borrow();
    let ledger = console.ledger.borrow();
    let options = &mut effective.options;
    let is_checked = |topic: &str| scope.has_topic(topic);
    if effective.spec.takes_steps() {
        options
            .faults
            .kinds
            .retain(|kind| run.faults.contains(kind));
    }
    if let Some(producer) = ledger.producer_settings(&is_checked) {
        options.acks = match producer.acks {
            0 => Acks::None,
            1 => Acks::Leader,
            _ => Acks::All,
        };
        options.idempotent = producer.is_idempotent;
        options.retries = producer.retries.try_into().ok();
    }
    let checked = run
        .topics
        .iter()
        .filter(|(key, _)| scope.has_partition(key));
    let topics = Vec::from_iter(checked.map(|(_, settings)| settings));
    let values = |name| {
        topics
            .iter()
            .filter_map(move |topic| topic.configs.get::<str>(name))
    };
    let replicas = topics
        .iter()
        .filter_map(|topic| topic.replicas.try_into().ok())
        .min();
    options.replication_factor = replicas.unwrap_or(options.replication_factor);
    options.min_insync = values(MIN_INSYNC)
        .filter_map(|value| value.parse().ok())
        .min()
        .or(options.min_insync);
    let is_unclean = values(UNCLEAN_ELECTIONS).map(|value| value == "true").max();
    options.unclean_elections = is_unclean.unwrap_or(options.unclean_elections)
        || ledger.has_switched_elections(&is_checked);
    let flush = values(TOPIC_FLUSH).map(|value| Flush::from_interval(value));
    options.flush = flush
        .max_by_key(|flush| *flush == Flush::Never)
        .unwrap_or(options.flush);
    effective
}

impl Server {
    async fn run_phases(&self, topics: &Topics) -> anyhow::Result<()> {
        let cx = &topics.tasks;
        let console = &self.console;
        cx.with_cluster(ObservedCluster::track_all_topics).await;
        console
            .ledger
            .borrow()
            .begin_run()
            .into_iter()
            .for_each(|op| cx.record(op));
        let mut events = self.client_requests.lock().await;
        let mut request_log = RequestBuffer::default();
        let mut serving = std::pin::pin!(self.serve(topics));
        let is_healthy = loop {
            tokio::select! {
                result = &mut serving => break result?,
                Some(event) = events.recv() => self.record(event, &mut request_log, cx),
            }
        };
        // Anything later belongs to the next run.
        for event in (0..events.len()).map_while(|_| events.try_recv().ok()) {
            self.record(event, &mut request_log, cx);
        }
        request_log.finish(cx.now_ns()).for_each(|op| cx.record(op));
        let mut run = console.run.take();
        run.is_idle = is_healthy
            && run.ending != Ending::Check
            && !run.has_writes
            && run.faults.is_empty()
            && self.supported().is_ok();
        // Only the session knows whether it injected a random fault.
        if !run.is_idle || self.enabled.is_none() {
            let ledger = console.ledger.take();
            ledger.end_run().into_iter().for_each(|op| cx.record(op));
            run.topics = final_read(topics, &ledger, is_healthy).await;
            console.ledger.replace(ledger);
        }
        // In a cluster that was already running, a new topic may be someone else's.
        if self.is_disposable
            && run.ending
                == (Ending::Reset {
                    deletes_topics: true,
                })
        {
            let kept = console.initial_topics.borrow().clone();
            topics.delete_except(&kept).await?;
            // Discard the requests that arrived in the meantime. The records of a leftover producer
            // were deleted with their topics, and must not count as lost.
            (0..events.len()).for_each(|_| _ = events.try_recv());
        }
        console.run.replace(run);
        Ok(())
    }

    fn record(&self, event: RequestEvent, request_log: &mut RequestBuffer, cx: &TaskContext) {
        self.console.run.borrow_mut().has_writes |= Ledger::is_affected_by(&event);
        let now_ns = cx.now_ns();
        for op in self.console.ledger.borrow_mut().observe(&event, now_ns) {
            if op.kind == OpType::Ok {
                cx.count_send(Outcome::Ok);
            }
            cx.record(op);
        }
        request_log.push(event, now_ns);
        if request_log.has_full_event() {
            request_log.take_ended().for_each(|op| cx.record(op));
        }
    }

    /// Executes requests until the run ends, and returns whether the cluster then recovered.
    async fn serve(&self, topics: &Topics) -> anyhow::Result<bool> {
        let cx = &topics.tasks;
        ensure!(
            topics.await_health().await,
            "the cluster has a broker that is down, or an incomplete ISR"
        );
        cx.ready();
        if self.console.responses.get() == 0 {
            self.console.initial_topics.replace(topics.names().await);
            self.console.respond(Ok(self.greeting.clone()));
            say!("plimsoll: the cluster is up until standard input closes (Ctrl-D)");
        }
        let ending = tokio::select! {
            ending = self.answer_requests(topics) => ending,
            () = cx.reached(Phase::Heal) => Ending::Close,
        };
        self.console.run.borrow_mut().ending = ending;
        cx.stop();
        cx.reached(Phase::Settle).await;
        Ok(topics.await_health().await)
    }

    async fn answer_requests(&self, topics: &Topics) -> Ending {
        let console = &self.console;
        while let Some(line) = console.next_line().await {
            let mut parser = console.parser.borrow().clone();
            let request = Request::parse(&line, console.responses.get(), &mut parser);
            console.respond(match request {
                Ok(Request::End(ending)) => return ending,
                Ok(Request::CheckOf(topics)) => {
                    console.run.borrow_mut().scope = Scope(topics);
                    return Ending::Check;
                }
                Ok(Request::Step(step)) => {
                    let is_fault = matches!(step.action, Action::Inject { .. });
                    let result = self.step(*step, topics).await;
                    // Keep the fault names that the step defined, unless it was a single fault that
                    // was refused. A loop that failed halfway may have injected faults that still
                    // need to be healed.
                    if result.is_ok() || !is_fault {
                        console.parser.replace(parser);
                    }
                    result
                }
                Ok(Request::Topic(request)) => self.topic(&request, topics).await,
                Ok(Request::Coordinator(key)) => {
                    let broker = self.coordinator(key, topics).await;
                    broker.map(|name| json!({ "broker": name }))
                }
                Ok(Request::Supported) => self.supported(),
                Err(error) => Err(error),
            });
        }
        Ending::Close
    }

    fn supported(&self) -> anyhow::Result<Value> {
        match MissingFeature::explain(&self.missing_features.read()?) {
            Some(reason) => Err(anyhow!(reason)),
            None => Ok(json!({})),
        }
    }

    async fn topic(&self, request: &TopicRequest, topics: &Topics) -> anyhow::Result<Value> {
        let mut states = topics.describe(&request.topic).await;
        if states.is_empty() {
            let created = topics
                .create(request.with_defaults(&self.topic_defaults))
                .await;
            states =
                created.map_err(|error| anyhow!("cannot create {}: {error}", request.topic))?;
        }
        request.respond(states)
    }

    async fn coordinator(&self, key: CoordinatorKey, topics: &Topics) -> anyhow::Result<String> {
        let broker = topics.coordinator(key).await;
        broker.map_err(|error| {
            let missing = self.supported().err();
            missing.unwrap_or_else(|| anyhow!("cannot find the coordinator: {error}"))
        })
    }

    /// Returns the broker that the target `coordinator` stands for, which needs a single group.
    async fn only_coordinator(&self, topics: &Topics) -> anyhow::Result<String> {
        match Vec::from_iter(topics.groups().await).as_slice() {
            [group] => {
                self.coordinator(CoordinatorKey::Group(group.clone()), topics)
                    .await
            }
            groups => Err(anyhow!(
                "the target coordinator needs exactly one consumer group, but the cluster has \
                 {groups:?}; ask for the coordinator of a group by name, and target that broker"
            )),
        }
    }

    async fn step(&self, mut step: Step, topics: &Topics) -> anyhow::Result<Value> {
        let enabled = self
            .enabled
            .as_ref()
            .context("steps cannot be combined with random faults; remove --faults")?;
        if let Action::Inject { fault, .. } = &mut step.action
            && fault.selector().role == TargetRole::Coordinator
        {
            fault.selector_mut().role = TargetRole::Node(self.only_coordinator(topics).await?);
        }
        for inner in flatten(std::slice::from_ref(&step)) {
            self.admit(&inner.action, enabled)?;
        }
        // The step may refer to a topic or a leader that is newer than the last poll.
        if !matches!(step.action, Action::Heal(_) | Action::Sleep(_)) {
            let view = topics.observe(|cluster| Some(cluster.view())).await;
            protocol::check_targets(&step.action, &view.unwrap_or_default())?;
        }
        let stops_node =
            matches!(&step.action, Action::Inject { fault, .. } if fault.kind().stops_node());
        let outcome = topics.tasks.step(step).await;
        if stops_node {
            self.ports.refresh().await;
        }
        Ok(protocol::step_response(outcome?))
    }

    fn admit(&self, action: &Action, enabled: &[FaultKind]) -> anyhow::Result<()> {
        use Condition::{Application, CatchingUp, Consumed, Flushed, Mirror, Writes};
        match action {
            Action::Inject {
                lasts: Some(Span::Millis(FOREVER_MS)),
                ..
            } => bail!("no fault can last forever, because later tests need the node"),
            Action::Inject { fault, .. } if enabled.contains(&fault.kind()) => {
                self.console.run.borrow_mut().faults.push(fault.kind());
                Ok(())
            }
            Action::Inject { fault, .. } => {
                let name = fault.name();
                let refusal = self.capabilities.refusal(fault.kind());
                let hint = match enabled {
                    [] => "the option faults=none forbids it; remove that".to_owned(),
                    _ => format!("start the cluster with the option enable-faults={name}"),
                };
                bail!("cannot inject {name}: {}", refusal.unwrap_or(&hint))
            }
            Action::Operate { .. }
            | Action::Feed(_)
            | Action::Mirror(_)
            | Action::Clients(_)
            | Action::Burst(_)
            | Action::Idle(_)
            | Action::ForEachDependency(_)
            | Action::ForEachTopic(_)
            | Action::Wait(Wait {
                condition: Condition::Working { .. } | Condition::Takeover { .. },
                ..
            })
            | Action::Wait(Wait {
                condition: Application(_) | CatchingUp(_) | Consumed | Flushed | Mirror(_) | Writes,
                ..
            }) => {
                bail!("this step needs plimsoll's own topic and clients; use `plimsoll scenario`")
            }
            _ => Ok(()),
        }
    }
}

impl AsyncWorkload for Server {
    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::<LogChecker>::default()]
    }

    fn describe(&self, header: &mut Header) {
        header.model = None;
        header.clients.clear();
        header.topics.clear();
        let needs_fault = self.enabled.is_none() && !self.console.results.borrow().has_faults();
        header.fault_goal = needs_fault.then_some(FaultGoal {
            requires: Requirement::Fault,
            detection_ms: 0,
            suggested_time_limit_ms: 0,
            needs_each_kind: false,
        });
        for (name, settings) in &self.console.run.borrow().topics {
            let topic = header.topics.entry(name.clone()).or_default();
            topic.replication_factor = settings.replicas_read.try_into().unwrap_or(u16::MAX);
        }
    }

    fn run(self: Rc<Self>, tasks: TaskContext) -> LocalFuture<'static, anyhow::Result<()>> {
        let topics = Topics {
            client: self.client.clone(),
            tasks,
        };
        Box::pin(async move { self.run_phases(&topics).await })
    }
}
