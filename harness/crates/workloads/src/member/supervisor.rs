//! Connects to each incarnation of each instance, runs the member loop, and ends the process.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use plimsoll_checkers::history::Value;
use plimsoll_checkers::history::member::{CONNECT, Connected, DISCONNECT, Disconnected};
use plimsoll_engine::session::{ClientStage, Phase};
use plimsoll_engine::system::{Launch, Pipes, excerpt};
use plimsoll_kafka_client::messages::TopicPartition;
use plimsoll_nemesis::schedule::script::ClientsAction;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use serde_json::json;
use tokio::process::{ChildStdin, ChildStdout};
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::{Assignment, Incarnation, Member, MemberLoop};
use crate::clients::library::{Adapter, AdapterError, ErrorKind, Feature, Hello, PROTOCOL};
use crate::pipeline::{PipelineContext, until};

/// How long a process may outlive its client or its stdout.
const EXIT_LIMIT: Duration = Duration::from_secs(5);
const RESTART_DELAY: Duration = Duration::from_millis(250);

/// The client that the members run.
#[derive(Clone, Debug)]
pub struct MemberConfig {
    /// The adapter's program.
    pub program: String,
    /// The program's arguments.
    pub args: Vec<String>,
    /// The user's producer settings.
    pub producer: BTreeMap<String, String>,
    /// The user's consumer settings.
    pub consumer: BTreeMap<String, String>,
}

/// Runs one member in each instance.
#[derive(Clone)]
pub struct Supervisor {
    config: Rc<MemberConfig>,
    /// The assignments of the connected members, by instance number.
    assignments: Rc<RefCell<BTreeMap<usize, Rc<RefCell<Assignment>>>>>,
    /// The numbers of the instances that have created a client at least once.
    started: Rc<RefCell<BTreeSet<usize>>>,
    /// When any instance last created a client.
    last_start: Rc<Cell<Option<Instant>>>,
    /// The number of members that a `close` step must wait for.
    unclosed: Rc<Cell<usize>>,
}

impl Supervisor {
    /// Returns a supervisor that has not started any member.
    pub fn new(config: MemberConfig) -> Self {
        Self {
            config: Rc::new(config),
            assignments: Rc::default(),
            started: Rc::default(),
            last_start: Rc::default(),
            unclosed: Rc::default(),
        }
    }

    /// Runs `member_loop` for every process that is started with the returned [`Launch`].
    pub(crate) fn start(&self, cx: &PipelineContext, member_loop: Rc<impl MemberLoop>) -> Launch {
        let (program, args) = (self.config.program.clone(), self.config.args.clone());
        let launch = Launch::new(move |_| {
            let mut command = Command::new(&program);
            command.args(&args);
            command
        });
        let (launch, mut started) = launch.piped();
        let shared = Rc::new((self.clone(), cx.clone(), member_loop));
        let tasks = cx.tasks.clone();
        cx.tasks.spawn(async move {
            // Checkers rely on the incarnations of an instance not overlapping in the history.
            let mut turns = BTreeMap::<usize, Rc<Mutex<()>>>::new();
            while let Some(pipes) = started.recv().await {
                let turn = Rc::clone(turns.entry(pipes.instance.number()).or_default());
                let shared = Rc::clone(&shared);
                tasks.spawn(async move {
                    let _turn = turn.lock().await;
                    let (supervisor, cx, member_loop) = &*shared;
                    supervisor.supervise(cx, &**member_loop, pipes).await
                });
            }
            Ok(())
        });
        cx.tasks.spawn(self.clone().confirm_steps(cx.clone()));
        launch
    }

    /// Tells the scenario when the members have started, and when they have closed.
    async fn confirm_steps(self, cx: PipelineContext) -> Result<()> {
        let tasks = &cx.tasks;
        let regular = cx.instances.iter().filter(|instance| !instance.is_spare());
        let count = regular.count();
        tasks.clients_reached(ClientStage::Starting).await;
        until(|| self.started.borrow().len() >= count).await;
        tasks.confirm(|control| control.complete(ClientsAction::Start));
        tasks.clients_reached(ClientStage::Closing).await;
        until(|| self.unclosed.get() == 0).await;
        tasks.confirm(|control| control.complete(ClientsAction::Close));
        Ok(())
    }

    /// Returns whether every member is done with the records that it has received.
    pub(crate) fn is_idle(&self) -> bool {
        let assignments = self.assignments.borrow();
        !assignments
            .values()
            .any(|assignment| assignment.borrow().holds_records)
    }

    /// Returns the age of the newest client, or zero if there has been none.
    pub(crate) fn since_last_start(&self) -> Duration {
        let last_start = self.last_start.get();
        last_start.map_or(Duration::ZERO, |start| start.elapsed())
    }

    /// Returns the partitions that any member considers its own.
    pub(crate) fn owned(&self) -> BTreeSet<TopicPartition> {
        let assignments = self.assignments.borrow();
        assignments
            .values()
            .flat_map(|assignment| assignment.borrow().partitions.clone().into_keys())
            .collect()
    }

    /// Runs one incarnation. The handshake creates the client, so it is delayed until the scenario
    /// starts the clients. If the scenario never starts them or has closed them, it is delayed
    /// until the settle phase, because the drain needs members.
    async fn supervise(
        &self,
        cx: &PipelineContext,
        member_loop: &impl MemberLoop,
        pipes: Pipes,
    ) -> Result<()> {
        tokio::select! {
            () = cx.tasks.clients_reached(ClientStage::Starting) => {}
            () = cx.tasks.reached(Phase::Settle) => {}
        }
        if cx.tasks.control().stage >= ClientStage::Closing {
            cx.tasks.reached(Phase::Settle).await;
            return self.connect_and_run(cx, member_loop, pipes).await;
        }
        self.unclosed.update(|count| count + 1);
        let result = self.connect_and_run(cx, member_loop, pipes).await;
        self.unclosed.update(|count| count - 1);
        result
    }

    async fn connect_and_run(
        &self,
        cx: &PipelineContext,
        member_loop: &impl MemberLoop,
        pipes: Pipes,
    ) -> Result<()> {
        let is_successor = cx.tasks.control().stage >= ClientStage::Closing;
        let incarnation = Incarnation {
            instance: pipes.instance,
            number: pipes.incarnation,
        };
        let name = incarnation.instance.name();
        let stdin = ChildStdin::from_std(pipes.stdin).context("opening a client's stdin")?;
        let stdout = ChildStdout::from_std(pipes.stdout).context("opening a client's stdout")?;
        let hello = self.complete_hello(cx, name, member_loop.hello(name));
        let assignment = Rc::new(RefCell::new(Assignment::new(cx.tasks.process(name))));
        let listener = Rc::clone(&assignment);
        let on_rebalance = move |event| listener.borrow_mut().apply(event);
        let adapter = match Adapter::connect(stdin, stdout, &hello, on_rebalance).await {
            Ok(adapter) => adapter,
            Err(mut error) => {
                if error.kind == ErrorKind::Unsupported && self.may_disturb_start(cx) {
                    error.kind = ErrorKind::Fatal;
                }
                return end(&incarnation, Err(error)).await;
            }
        };
        let mut features = member_loop.features();
        features.extend(cx.config.format.variation.map(|_| Feature::Headers));
        adapter.ready().require(&features)?;
        let number = incarnation.instance.number();
        self.started.borrow_mut().insert(number);
        self.last_start.set(Some(Instant::now()));
        let mut rng = ChaCha8Rng::seed_from_u64(cx.tasks.settings().seed);
        rng.set_stream((number as u64) << 32 | incarnation.number);
        let mut member = Member {
            adapter,
            ops: cx.tasks.process(name),
            cx: cx.clone(),
            incarnation,
            rng,
            assignment,
            is_successor,
        };
        let result = self.run(member_loop, &mut member, &hello).await;
        if result.is_ok() && member.must_close() {
            // The successor need not wait for the backoff that follows an unexpected exit.
            member.incarnation.instance.kill(Duration::ZERO);
            return Ok(());
        }
        // Stdin stays open until here, because closing it makes the adapter commit and leave.
        end(&member.incarnation, result).await?;
        // An adapter that failed between two calls must not look like a library that crashed.
        let rest = member.adapter.discard_output().await;
        rest.map_err(|error| anyhow!("{}: {error}", member.incarnation.instance.name()))
    }

    /// Returns whether a fault may be the reason that a library rejects its settings. After setup,
    /// that is so if a client has already started with these settings, or if a fault is active. In
    /// the second case, a later attempt without faults shows whether the settings are wrong.
    fn may_disturb_start(&self, cx: &PipelineContext) -> bool {
        let has_worked = !self.started.borrow().is_empty();
        cx.tasks.phase() > Phase::Setup && (has_worked || cx.tasks.has_faults())
    }

    async fn run(
        &self,
        member_loop: &impl MemberLoop,
        member: &mut Member,
        hello: &Hello,
    ) -> Result<(), AdapterError> {
        let (ready, number) = (member.adapter.ready(), member.incarnation.instance.number());
        let client = json!(Connected {
            library: ready.name.clone(),
            supports: ready.supports.clone(),
            incarnation: member.incarnation.number,
            patience_ms: Some(patience_ms(&hello.consumer)),
        });
        member.ops.invoke(CONNECT, Value::None).ok(client.into());
        self.assignments
            .borrow_mut()
            .insert(number, Rc::clone(&member.assignment));
        let mut result = member_loop.run(member).await;
        if result.is_ok() {
            result = member_loop.close(member).await;
        }
        self.assignments.borrow_mut().remove(&number);
        let reason = json!(result.as_ref().err().and_then(disconnected));
        member.ops.invoke(DISCONNECT, Value::None).ok(reason.into());
        result
    }

    fn complete_hello(&self, cx: &PipelineContext, instance: &str, mut hello: Hello) -> Hello {
        let clients = [
            (&mut hello.config, &self.config.producer),
            (&mut hello.consumer, &self.config.consumer),
        ];
        for (settings, given) in clients
            .into_iter()
            .filter(|(settings, _)| !settings.is_empty())
        {
            settings.insert("client.id".to_owned(), instance.to_owned());
            settings.extend(given.clone());
            settings.insert("bootstrap.servers".to_owned(), cx.config.bootstrap.clone());
        }
        Hello {
            plimsoll_producer: PROTOCOL,
            ..hello
        }
    }
}

/// Describes the `error` that ends a member. The exit of its process is an event of its own.
fn disconnected(error: &AdapterError) -> Option<Disconnected> {
    (error.kind != ErrorKind::Exited).then(|| Disconnected {
        error: excerpt(&error.message),
        is_fatal: matches!(error.kind, ErrorKind::Fatal | ErrorKind::Fenced),
    })
}

/// Returns how long a consumer with these settings may be silent before it is evicted. The defaults are
/// those of kafka-clients.
fn patience_ms(consumer: &BTreeMap<String, String>) -> u64 {
    let ms = |name: &str, default: u64| {
        let given = consumer.get(name).and_then(|value| value.parse().ok());
        given.unwrap_or(default)
    };
    let heartbeat_ms = ms("heartbeat.interval.ms", 3000);
    let session_ms = ms("session.timeout.ms", 45_000).saturating_sub(heartbeat_ms);
    session_ms.min(ms("max.poll.interval.ms", 300_000))
}

/// Makes sure that the process ends, or fails the run if a restart would not help.
async fn end(incarnation: &Incarnation, result: Result<(), AdapterError>) -> Result<()> {
    let instance = &incarnation.instance;
    match result {
        Err(error) if error.kind == ErrorKind::Unsupported => {
            return Err(anyhow!("the client does not support this test: {error}"));
        }
        Err(error) if error.kind == ErrorKind::Protocol => {
            return Err(anyhow!(
                "{}: {error}; {}",
                instance.name(),
                instance.log_tail()
            ));
        }
        Err(error) if error.kind != ErrorKind::Exited => {}
        _ => incarnation.sleep(EXIT_LIMIT).await,
    }
    if incarnation.is_running() {
        instance.kill(RESTART_DELAY);
    }
    Ok(())
}
