//! Polls the other topics of an existing cluster, on a thread that cannot delay the workload.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use plimsoll_checkers::history::events::{TopicsFollowed, WatchEvent};
use plimsoll_checkers::history::{Observation, Op};
use plimsoll_engine::net::error::TransportError;
use tokio::runtime::Runtime;
use tokio::task::JoinSet;

use super::poll::{Broker, Poll, Unreachable, poll};
use super::tracker::Tracker;
use super::{BASELINE_ROUNDS, INTERVAL_NS};
use crate::connection::{Connection, REMOTE_TIMEOUT};
use crate::messages::bulk::BulkRequest;
use crate::messages::{Request, Response};
use crate::remote::{ALL_TOPICS_TIMEOUT, RemoteCluster};

const INTERVAL: Duration = Duration::from_nanos(INTERVAL_NS);
/// The time limit of a request that hangs if its node is down, so that it delays a round only a little.
const SHORT_TIMEOUT: Duration = Duration::from_millis(1500);
/// The pause before the final check is retried.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Follows every topic that the client may describe, apart from the probes of watches.
pub struct TopicMonitor {
    cluster: RemoteCluster,
    runtime: Runtime,
    /// The connections by broker id.
    connections: BTreeMap<i32, Connection>,
    tracker: Tracker,
}

/// A [`TopicMonitor`] that is polling. Dropping it ends the thread after its current round.
pub struct RunningTopicMonitor {
    finish: Sender<()>,
    thread: JoinHandle<TopicsFollowed>,
}

impl TopicMonitor {
    /// Reads the offsets that later rounds are compared with. It blocks until it has them.
    /// `may_stop` has the values of `--may-stop`.
    ///
    /// # Errors
    /// If the async runtime cannot be started.
    pub fn new(
        cluster: &RemoteCluster,
        own_topic: &str,
        may_stop: Vec<String>,
    ) -> io::Result<Self> {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        let mut monitor = Self {
            cluster: cluster.clone(),
            runtime: builder.enable_all().build()?,
            connections: BTreeMap::new(),
            tracker: Tracker::new(own_topic, may_stop),
        };
        // The first round only finds the leaders.
        for _ in 0..BASELINE_ROUNDS {
            let polls = monitor.poll_brokers();
            monitor.tracker.add_round(0..0, &polls);
        }
        monitor.tracker.end_baseline();
        Ok(monitor)
    }

    /// Returns what the monitor has found to follow.
    pub fn followed(&self) -> TopicsFollowed {
        self.tracker.followed()
    }

    /// Starts to poll. Times count from `start`. Each observation is sent to `history` at once, and
    /// `notify` receives the events of each round.
    ///
    /// # Errors
    /// If the thread cannot be started.
    pub fn spawn(
        self,
        start: Instant,
        history: Sender<Op>,
        notify: fn(&[WatchEvent]),
    ) -> io::Result<RunningTopicMonitor> {
        let (finish, finished) = channel();
        let builder = std::thread::Builder::new().name("topics".to_owned());
        let thread = builder.spawn(move || self.run(start, &history, notify, &finished))?;
        Ok(RunningTopicMonitor { finish, thread })
    }

    fn run(
        mut self,
        start: Instant,
        history: &Sender<Op>,
        notify: fn(&[WatchEvent]),
        finished: &Receiver<()>,
    ) -> TopicsFollowed {
        // The receiver is gone only after the run has ended.
        let record = |op: Op| drop(history.send(op));
        let publish = |events: Vec<WatchEvent>| {
            events.iter().map(Observation::to_op).for_each(record);
            notify(&events);
        };
        let now_ns = || u64::try_from(start.elapsed().as_nanos()).unwrap_or(u64::MAX);
        let round = |monitor: &mut Self| {
            let start_ns = now_ns();
            let polls = monitor.poll_brokers();
            monitor.tracker.add_round(start_ns..now_ns(), &polls);
            publish(monitor.tracker.take_events());
        };
        record(self.tracker.followed().to_op());
        loop {
            match finished.recv_timeout(INTERVAL) {
                Ok(()) => break,
                Err(RecvTimeoutError::Timeout) => round(&mut self),
                Err(RecvTimeoutError::Disconnected) => return self.followed(),
            }
        }
        self.tracker.begin_final_check();
        // A new leader or commit is found in one round, and compared with the log in the next.
        round(&mut self);
        round(&mut self);
        if !self.tracker.followed().unchecked.is_empty() {
            std::thread::sleep(RETRY_INTERVAL);
            round(&mut self);
        }
        self.tracker.finish();
        // These only bring the figures of earlier warnings up to date, and the report follows at once.
        let last_states = self.tracker.take_events();
        last_states.iter().map(Observation::to_op).for_each(record);
        let followed = self.followed();
        record(followed.to_op());
        followed
    }

    /// Polls all brokers at the same time.
    fn poll_brokers(&mut self) -> BTreeMap<i32, Poll> {
        let mut tasks = JoinSet::new();
        for (node, broker) in self.cluster.directory.brokers().into_iter().enumerate() {
            let unopened = || Connection::new(Arc::new(self.cluster.context()), node);
            let known = self.connections.remove(&broker.id);
            let (mut connection, spare) = (known.unwrap_or_else(unopened), unopened());
            let plan = self.tracker.plan(broker.id);
            let is_doubtful = self.tracker.is_ending() && self.tracker.is_down(broker.id);
            let task = async move {
                if is_doubtful && !responds_quickly(&mut connection).await {
                    return (broker.id, None, connection);
                }
                let result = tokio::select! {
                    result = poll(&mut connection, &plan) => result,
                    () = stops_responding(spare) => {
                        connection.close();
                        None
                    }
                };
                (broker.id, result, connection)
            };
            tasks.spawn_on(task, self.runtime.handle());
        }
        let mut polls = BTreeMap::new();
        for (id, poll, connection) in self.runtime.block_on(tasks.join_all()) {
            self.connections.insert(id, connection);
            // The address may now belong to another cluster.
            let poll = poll.filter(|poll| poll.metadata.id.as_deref() == self.cluster.id());
            polls.extend(poll.map(|poll| (id, poll)));
        }
        polls
    }
}

impl RunningTopicMonitor {
    /// Checks every partition once more, and waits until the last observation has been sent.
    /// Returns the final summary.
    ///
    /// # Errors
    /// If the thread has panicked.
    pub fn finish(self) -> io::Result<TopicsFollowed> {
        // Sending fails only after a panic, which the join reports.
        let _ = self.finish.send(());
        let joined = self.thread.join();
        joined.map_err(|_| io::Error::other("the monitor of the other topics panicked"))
    }
}

/// The user is waiting for the report, so a broker that has been down gets little time to show otherwise.
async fn responds_quickly(connection: &mut Connection) -> bool {
    let greeting = tokio::time::timeout(SHORT_TIMEOUT, connection.api_versions(REMOTE_TIMEOUT));
    let responds = matches!(greeting.await, Ok(Ok(_)));
    if !responds {
        connection.close();
    }
    responds
}

/// Returns once the broker of a slow poll does not respond to a new connection either. This tells a
/// frozen broker from one that is busy with a large response, long before that request times out.
async fn stops_responding(mut spare: Connection) {
    tokio::time::sleep(SHORT_TIMEOUT).await;
    if spare.api_versions(REMOTE_TIMEOUT).await.is_ok() {
        spare.close();
        std::future::pending().await
    }
}

impl Broker for Connection {
    async fn ask(&mut self, request: Request) -> Result<Option<Response>, Unreachable> {
        let timeout = match request {
            Request::Bulk(BulkRequest::Quorum) => SHORT_TIMEOUT,
            _ => ALL_TOPICS_TIMEOUT,
        };
        let result = match self.api_versions(REMOTE_TIMEOUT).await {
            Ok(_) => self.call(&request, timeout).await,
            Err(error) => Err(error),
        };
        match result {
            Ok(response) => Ok(Some(response)),
            Err(TransportError::Unsupported(_) | TransportError::Incompatible(_)) => Ok(None),
            Err(_) => {
                self.close();
                Err(Unreachable)
            }
        }
    }
}
