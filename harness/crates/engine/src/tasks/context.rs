//! The handle through which tasks record operations and follow the run.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Instant;

use plimsoll_checkers::history::{Op, Outcome};
use plimsoll_nemesis::schedule::script::Step;
use tokio::sync::{oneshot, watch};

use super::LocalFuture;
use crate::exit::error_chain;
use crate::runner::real::{ClientNetwork, HistoryClock, Message, Messages, spawn_supervised};
use crate::session::{
    ClientControl, ClientStage, Context, Event, ObservedCluster, Phase, SessionSettings,
    StepFailed, StepResult,
};

pub(super) type Cx = Context<()>;

/// A task's request to the session.
pub(super) enum Action {
    Record(Box<Op>),
    Apply(Box<dyn FnOnce(&mut Cx) + Send>),
    Ready,
    Finish,
}

/// The state that the session publishes to the tasks.
pub(super) struct Shared {
    settings: SessionSettings,
    /// `None` until the session's first event.
    phase: watch::Sender<Option<Phase>>,
    control: watch::Sender<ClientControl>,
    next_process: Cell<u64>,
    pub is_idle: Cell<bool>,
    pub has_faults: Cell<bool>,
    pub step_reply: Cell<Option<oneshot::Sender<StepResult>>>,
}

impl Shared {
    pub fn new(settings: SessionSettings) -> Self {
        Self {
            settings,
            phase: watch::Sender::new(None),
            control: watch::Sender::default(),
            next_process: Cell::new(0),
            is_idle: Cell::new(false),
            has_faults: Cell::new(false),
            step_reply: Cell::new(None),
        }
    }

    pub fn publish_control(&self, control: ClientControl) {
        self.control
            .send_if_modified(|current| std::mem::replace(current, control) != control);
    }

    pub fn enter(&self, phase: Phase) {
        self.phase
            .send_if_modified(|current| current.replace(phase) != Some(phase));
    }
}

/// A task's view of the run. Clones are cheap.
#[derive(Clone)]
pub struct TaskContext {
    shared: Rc<Shared>,
    network: Rc<ClientNetwork>,
    messages: Messages,
    clock: HistoryClock,
}

impl TaskContext {
    pub(super) fn new(
        shared: Rc<Shared>,
        network: ClientNetwork,
        messages: Messages,
        clock: HistoryClock,
    ) -> Self {
        Self {
            shared,
            network: Rc::new(network),
            messages,
            clock,
        }
    }

    /// Returns the run's settings.
    pub fn settings(&self) -> &SessionSettings {
        &self.shared.settings
    }

    /// Returns the clients' namespaces. Sockets opened outside them are never partitioned.
    pub fn network(&self) -> &ClientNetwork {
        &self.network
    }

    /// Returns the nanoseconds since the start of the run. It is never ahead of the history.
    pub fn now_ns(&self) -> u64 {
        self.time_ns(Instant::now())
    }

    /// Returns the time of `instant`, in nanoseconds since the start of the run.
    pub fn time_ns(&self, instant: Instant) -> u64 {
        self.clock.time_ns(instant)
    }

    /// Returns the current phase.
    pub fn phase(&self) -> Phase {
        self.shared.phase.borrow().unwrap_or(Phase::Setup)
    }

    /// Returns whether a scenario step has asked the workload to send no records.
    pub fn is_idle(&self) -> bool {
        self.shared.is_idle.get()
    }

    /// Returns whether a fault is armed or active, or a node that one stopped has yet to serve.
    pub fn has_faults(&self) -> bool {
        self.shared.has_faults.get()
    }

    /// Waits until the run is in `phase` or a later one.
    pub async fn reached(&self, phase: Phase) {
        let mut phases = self.shared.phase.subscribe();
        // This cannot fail, because `self` owns the sender.
        let _ = phases.wait_for(|current| *current >= Some(phase)).await;
    }

    /// Returns what the scenario's steps have asked of the clients under test.
    pub fn control(&self) -> ClientControl {
        *self.shared.control.borrow()
    }

    /// Waits until the clients under test are in `stage` or a later one.
    pub async fn clients_reached(&self, stage: ClientStage) {
        let mut controls = self.shared.control.subscribe();
        // This cannot fail, because `self` owns the sender.
        let _ = controls.wait_for(|control| control.stage >= stage).await;
    }

    /// Reports what the workload has done for a step, which then continues.
    pub fn confirm(&self, update: impl FnOnce(&mut ClientControl) + Send + 'static) {
        self.apply(|cx| cx.confirm(update));
    }

    /// Appends an entry to the history. Entries appear in the order of the calls.
    pub fn record(&self, op: Op) {
        self.send(Action::Record(Box::new(op)));
    }

    /// Returns an unused process number.
    pub fn new_process(&self) -> u64 {
        let next = &self.shared.next_process;
        next.replace(next.get() + 1)
    }

    /// Counts a completed write for the progress line and for scenario steps.
    pub fn count_send(&self, outcome: Outcome) {
        self.apply(move |cx| cx.stats.count_send(outcome));
    }

    /// Records that `partition` of the run's topic has acknowledged a write, for scenario steps.
    pub fn acknowledged(&self, partition: i32) {
        self.apply(move |cx| cx.cluster.acknowledged(partition, cx.now_ns));
    }

    /// Counts a completed read.
    pub fn count_read(&self) {
        self.apply(|cx| cx.stats.reads += 1);
    }

    /// Reads or updates the observed state of the nodes.
    pub async fn with_cluster<T: Send + 'static>(
        &self,
        action: impl FnOnce(&mut ObservedCluster) -> T + Send + 'static,
    ) -> T {
        let (sender, receiver) = oneshot::channel();
        self.apply(|cx| _ = sender.send(action(&mut cx.cluster)));
        match receiver.await {
            Ok(result) => result,
            // The run has ended, so this task is about to be dropped.
            Err(_) => std::future::pending().await,
        }
    }

    /// Runs `task` until it completes or the run ends. An error or a panic is a harness failure.
    pub fn spawn(&self, task: impl Future<Output = anyhow::Result<()>> + 'static) {
        self.clone().spawn_boxed(Box::pin(task));
    }

    fn spawn_boxed(self, task: LocalFuture<'static, anyhow::Result<()>>) {
        spawn_supervised(self.messages.clone(), async move {
            tokio::select! {
                biased;
                () = self.reached(Phase::Done) => {}
                result = task => if let Err(error) = result {
                    self.fail(error_chain(&error));
                }
            }
        });
    }

    /// Runs one step of a script that has none of its own, and returns the step's history line.
    ///
    /// # Errors
    /// The reason that the step could not be completed.
    pub async fn step(&self, step: Step) -> StepResult {
        let (reply, result) = oneshot::channel();
        self.shared.step_reply.set(Some(reply));
        self.notify(Event::Step(Box::new(step)));
        result
            .await
            .map_err(|_| StepFailed("another step has replaced this one".to_owned()))?
    }

    /// Ends the fault phase.
    pub fn stop(&self) {
        self.notify(Event::Stop);
    }

    /// Ends setup. The time limit and the script start now.
    pub fn ready(&self) {
        self.send(Action::Ready);
    }

    /// Records that the final read begins. Before the settle phase, this is a harness failure.
    pub fn begin_final_read(&self) {
        if self.phase().is_over() {
            self.apply(Context::begin_final_read)
        } else {
            self.fail(
                "the final read began before faults were healed; wait for `Phase::Settle`".into(),
            )
        }
    }

    /// Ends the run as a harness failure.
    pub fn fail(&self, reason: String) {
        self.apply(|cx| cx.fail(reason, None));
    }

    fn apply(&self, action: impl FnOnce(&mut Context<()>) + Send + 'static) {
        self.send(Action::Apply(Box::new(action)));
    }

    pub(super) fn send(&self, action: Action) {
        self.notify(Event::reply(0, Ok(action)));
    }

    fn notify(&self, event: Event) {
        // Sending fails only after the run has ended.
        let _ = self.messages.send(Message::Event(event));
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn an_instant_has_an_exact_time_whenever_it_is_converted() {
        let start = Instant::now();
        let at = |ns| start + Duration::from_nanos(ns);
        let shared = Rc::new(Shared::new(SessionSettings {
            seed: 1,
            topic: "log".to_owned(),
            partitions: 1,
            nodes: Vec::new(),
            clients: Vec::new(),
            rate: 1.0,
            time_limit_ms: 1000,
            setup_limit_ms: 1000,
            settle_limit_ms: 1000,
        }));
        let (messages, _) = tokio::sync::mpsc::unbounded_channel();
        let clock = HistoryClock { start: at(70) };
        let cx = TaskContext::new(shared, ClientNetwork::default(), messages, clock);
        let times_ns = [0, 99, 100, 101].map(|ns| cx.time_ns(at(ns)));
        assert_eq!(times_ns, [0, 29, 30, 31]);
    }
}
