//! Manages producer processes, one per location of clients.
//!
//! Each process has one instance of the client library and many sends in flight. If it crashes or
//! reports a fatal error, that is recorded and the run stops early. If it exits otherwise, violates the
//! protocol or never reports a record, the run ends as a harness failure. Either way, its open sends
//! are indeterminate.

mod child;
mod open;
mod process;
mod stack_trace;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use plimsoll_engine::ClientError;
use plimsoll_engine::runner::real::{ClientNetwork, Message, Messages};
use plimsoll_engine::session::{ClientId, Event};
use plimsoll_nemesis::schedule::script::ClientsAction;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

pub(crate) use self::child::LibraryChild;
pub(super) use self::open::Order;
use plimsoll_kafka_client::messages::{Produce, RecordFormat, Response};

use self::process::Process;
use crate::clients::library::Hello;
use crate::log::CONTROL_CLIENT;

/// The startup limit. Several JVMs may be starting at once.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
const EXIT_TIMEOUT: Duration = Duration::from_secs(3);

/// The configuration of the producer processes.
#[derive(Clone, Debug)]
pub struct LibraryPlan {
    /// The program and its arguments.
    pub command: Vec<String>,
    /// The handshake sent to each process.
    pub hello: Hello,
    /// The encoding of records.
    pub format: RecordFormat,
    /// How long a process may take to report a record.
    pub report_limit: Duration,
    /// How long a send may be open before the library is told to cancel it, in milliseconds.
    pub cancel_after_ms: Option<u64>,
    /// Whether the library never retries a send.
    pub one_attempt: bool,
    /// Whether a step starts the library. Its process is started earlier, and waits for the handshake.
    pub starts_on_demand: bool,
    /// The directory for each process's stderr.
    pub logs: PathBuf,
    /// The clients whose records the library sends.
    pub clients: Vec<ClientId>,
    /// The process of each client that is pinned to a node without having a network namespace.
    pub pinned: BTreeMap<ClientId, PinnedProducer>,
}

/// A producer process that reaches the brokers at addresses of its own.
#[derive(Clone, Debug)]
pub struct PinnedProducer {
    /// Its name. Clients share the process if they have the same one.
    pub name: String,
    /// Its `bootstrap.servers`.
    pub bootstrap_servers: String,
}

impl LibraryPlan {
    /// Returns the plan of the process that sends for `client`.
    fn for_client(&self, client: ClientId) -> Self {
        let mut plan = self.clone();
        if let Some(pinned) = self.pinned.get(&client) {
            let servers = pinned.bootstrap_servers.clone();
            let config = &mut plan.hello.config;
            config.insert("bootstrap.servers".to_owned(), servers);
        }
        plan
    }
}

/// The channel that carries orders to one producer process.
pub(super) type Queue = UnboundedSender<Order>;

/// All producer processes of a run.
#[derive(Default)]
pub(super) struct Producers {
    /// The queue of each client's process.
    queues: BTreeMap<ClientId, Queue>,
    /// The queue of each process.
    processes: Vec<Queue>,
    tasks: Vec<JoinHandle<()>>,
}

impl Producers {
    /// Starts the processes and waits until all are ready, unless they start on demand.
    pub async fn start(
        plan: &LibraryPlan,
        network: &ClientNetwork,
        messages: &Messages,
    ) -> Result<Producers> {
        let mut producers = Producers::default();
        let mut queue_by_name = BTreeMap::<String, UnboundedSender<_>>::new();
        let mut started = Vec::new();
        for client in &plan.clients {
            let netns = network.netns(*client);
            let name = match plan.pinned.get(client) {
                Some(pinned) => pinned.name.as_str(),
                None => netns.map_or("local", |netns| netns.name()),
            };
            if !queue_by_name.contains_key(name) {
                let (queue, receiver) = unbounded_channel();
                let process = Process::start(&plan.for_client(*client), name, netns)?;
                started.push((process, receiver));
                queue_by_name.insert(name.to_owned(), queue);
            }
            let queue = queue_by_name[name].clone();
            producers.queues.insert(*client, queue);
        }
        let deadline = Instant::now() + READY_TIMEOUT;
        for (mut process, receiver) in started {
            let task = if plan.starts_on_demand {
                tokio::spawn(process.serve_on_demand(receiver, messages.clone()))
            } else {
                process.handshake(deadline).await?;
                tokio::spawn(process.serve(None, receiver, messages.clone()))
            };
            producers.tasks.push(task);
        }
        producers.processes.extend(queue_by_name.into_values());
        Ok(producers)
    }

    /// Returns whether the library sends the records of `client`.
    pub fn serves(&self, client: ClientId) -> bool {
        self.queue(client).is_some()
    }

    /// The first client's process also sends the bursts.
    fn queue(&self, client: ClientId) -> Option<&Queue> {
        if client > CONTROL_CLIENT {
            self.queues.values().next()
        } else {
            self.queues.get(&client)
        }
    }

    /// Returns the queue of the first client's process.
    pub fn first(&self) -> Option<Queue> {
        self.queues.values().next().cloned()
    }

    pub fn send(&self, client: ClientId, produce: Produce) {
        if let Some(queue) = self.queue(client) {
            // If the process has exited, its task has already reported the failure.
            let _ = queue.send(Order::Client(client, produce));
        }
    }

    /// Starts or closes the library in every process. Once all have done so, `client` gets the result.
    pub fn control(&self, client: ClientId, action: ClientsAction, messages: Messages) {
        let results = Vec::from_iter(self.processes.iter().map(|queue| {
            let (reply, result) = oneshot::channel();
            let _ = queue.send(Order::Control(action, reply));
            result
        }));
        tokio::spawn(async move {
            let gone = |_| Err(ClientError::Indeterminate("the producer is gone".into()));
            let mut combined = Ok(Response::Written);
            for result in results {
                combined = combined.and(result.await.unwrap_or_else(gone));
            }
            let _ = messages.send(Message::Event(Event::reply(client, combined)));
        });
    }

    /// Closes each process's stdin and waits briefly for it to exit.
    pub async fn stop(self) {
        drop((self.queues, self.processes));
        for task in self.tasks {
            let _ = timeout(EXIT_TIMEOUT, task).await;
        }
    }
}
