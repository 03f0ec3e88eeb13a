//! The core thread. It feeds inputs and timer ticks to the core and executes its outputs.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use tokio::sync::oneshot;

use super::BrokerError;
use super::args::Settings;
use super::core_handle::CoreHandle;
use super::inbox::{Inbox, Message};
use super::membership::Membership;
use super::peer_calls::PeerCalls;
use super::read_budget::ResponseBudgets;
use super::registry::{ConnectionCommand, ConnectionRegistry};
use crate::core::ids::{IoId, Now};
use crate::core::io::{Event, Input, IoResult, Op, Output};
use crate::core::node::{Node, RecoveredState};
use crate::storage::recovery::DataDir;
use crate::storage::threads::{CompletionSink, Storage};

/// Maximum number of non-urgent inputs processed before timers and outputs are handled.
const INPUTS_PER_TURN_MAX: usize = 128;
/// Maximum number of info messages per iteration. A node failure can affect thousands of
/// partitions, and logging them all would take long enough to get this broker fenced.
const LINES_MAX: usize = 40;
/// A tick this late indicates that the process was paused or starved of CPU.
const PAUSE_THRESHOLD: Duration = Duration::from_millis(200);
/// Time to let sockets deliver buffered input after a pause, so that timers do not fire on stale
/// state.
const DRAIN_TIME: Duration = Duration::from_millis(20);
/// Delay before a read is retried. Hundreds of reads may be waiting for memory, and immediate
/// retries would monopolize the disk thread.
const READ_RETRY_DELAY: Duration = Duration::from_millis(100);

/// The reason the core stopped.
#[derive(Debug)]
pub enum CoreExit {
    /// A shutdown was requested.
    Stopped,
    /// An unrecoverable error occurred.
    Fatal(String),
}

/// Starts the core and storage threads.
///
/// # Errors
/// Fails if a thread cannot be spawned.
pub fn start(
    settings: &Settings,
    data_dir: DataDir,
    recovered: RecoveredState,
    registry: Arc<ConnectionRegistry>,
    peers: &tokio::runtime::Handle,
) -> Result<(CoreHandle, oneshot::Receiver<CoreExit>), BrokerError> {
    let membership = Membership::new(settings.node.node_id, recovered.cluster);
    let (handle, inbox) = CoreHandle::new(membership);
    let completed = || {
        let (core, runtime) = (handle.clone(), tokio::runtime::Handle::current());
        let input = |(id, done)| Input::Io { id, done };
        let complete = move |all: Vec<(IoId, IoResult)>| {
            // Delay stale completions, because the core retries them immediately.
            let is_stale = |(_, done): &(IoId, IoResult)| matches!(done, IoResult::Stale);
            let (stale, done): (Vec<_>, Vec<_>) = all.into_iter().partition(is_stale);
            core.send_all(done.into_iter().map(input));
            if !stale.is_empty() {
                let core = core.clone();
                runtime.spawn(async move {
                    tokio::time::sleep(READ_RETRY_DELAY).await;
                    core.send_all(stale.into_iter().map(input));
                });
            }
        };
        Box::new(complete) as CompletionSink
    };
    let read_budget = Box::new(ResponseBudgets(Arc::clone(&registry)));
    let storage = Storage::start(data_dir, completed, read_budget)?;
    let clock = Clock(Instant::now());
    let core = Core {
        node: Node::new(settings.node.clone(), recovered, clock.now()),
        clock,
        registry,
        storage,
        calls: PeerCalls::new(handle.clone(), peers.clone()),
        handle: handle.clone(),
        applied: 0,
        is_ready: false,
        wake_at: Instant::now(),
        out: Vec::new(),
        lines: 0,
        exit: None,
    };
    let (exit_sender, exit) = oneshot::channel();
    std::thread::Builder::new()
        .name("core".to_owned())
        .spawn(move || {
            let end = core.run(&inbox);
            let _closed = exit_sender.send(end);
        })
        .map_err(|source| BrokerError::System {
            what: "start the core thread",
            source,
        })?;
    Ok((handle, exit))
}

struct Clock(Instant);

impl Clock {
    fn now(&self) -> Now {
        let wall = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        Now {
            mono_ms: u64::try_from(self.0.elapsed().as_millis()).unwrap_or(u64::MAX),
            wall_ms: i64::try_from(wall.as_millis()).unwrap_or(i64::MAX),
        }
    }

    fn instant(&self, mono_ms: u64) -> Instant {
        self.0 + Duration::from_millis(mono_ms)
    }
}

struct Core {
    node: Node,
    clock: Clock,
    registry: Arc<ConnectionRegistry>,
    storage: Storage,
    calls: PeerCalls,
    handle: CoreHandle,
    applied: u64,
    is_ready: bool,
    wake_at: Instant,
    /// Outputs of the current iteration. They are executed together to reduce wakeups.
    out: Vec<Output>,
    /// Number of info messages in the current iteration.
    lines: usize,
    exit: Option<CoreExit>,
}

impl Core {
    fn run(mut self, inbox: &Inbox) -> CoreExit {
        self.step(Input::Tick);
        self.execute();
        let (mut messages, mut drained_after_stop) = (Vec::new(), false);
        while self.exit.is_none() {
            inbox.take(&mut messages, INPUTS_PER_TURN_MAX, self.wake_at);
            messages
                .drain(..)
                .for_each(|message| self.handle_message(message));
            let late = Instant::now().saturating_duration_since(self.wake_at);
            if late > PAUSE_THRESHOLD && !drained_after_stop {
                drained_after_stop = true;
                self.execute();
                std::thread::sleep(DRAIN_TIME);
            } else if Instant::now() >= self.wake_at {
                drained_after_stop = false;
                self.step(Input::Tick);
            }
            self.execute();
        }
        self.storage.finish();
        self.exit.unwrap_or(CoreExit::Stopped)
    }

    fn handle_message(&mut self, message: Message) {
        match message {
            Message::Input(input) => self.step(input),
            Message::Reserved(input, reservation) => {
                self.step(input);
                drop(reservation);
            }
            Message::Finish => self.exit = Some(CoreExit::Stopped),
            Message::Fail(reason) => self.exit = Some(CoreExit::Fatal(reason)),
        }
    }

    fn step(&mut self, input: Input) {
        self.node.step(self.clock.now(), input, &mut self.out);
    }

    /// Publishes metadata and readiness. This must precede any response that depends on them.
    fn publish_state(&mut self) {
        let image = self.node.image();
        if image.applied != self.applied {
            self.applied = image.applied;
            self.handle.names().update(image);
            self.handle.validator().update(image);
            if image.cluster != 0 {
                self.handle.membership().join(image.cluster);
            }
        }
        if !self.is_ready && self.node.is_ready_for_clients() {
            self.is_ready = true;
            self.handle.ready().notify_one();
        }
    }

    fn execute(&mut self) {
        self.publish_state();
        let mut out = std::mem::take(&mut self.out);
        out.drain(..).for_each(|output| self.execute_output(output));
        let lines = std::mem::take(&mut self.lines);
        if lines > LINES_MAX {
            tracing::info!("suppressed {} similar messages", lines - LINES_MAX);
        }
        self.calls.send();
        self.out = out;
    }

    fn execute_output(&mut self, output: Output) {
        match output {
            Output::Reply { conn, id, body } => {
                self.registry.send(conn, ConnectionCommand::Reply(id, body))
            }
            Output::Close { conn } => self.registry.send(conn, ConnectionCommand::Close),
            Output::Call {
                to,
                call,
                body,
                timeout_ms,
            } => self
                .calls
                .call(to, call, body, Duration::from_millis(timeout_ms)),
            Output::Io { id, mut op } => {
                if let Op::Append { bytes, .. } = &mut op {
                    let appends = &self.registry.limits().appends;
                    *bytes = appends
                        .reserve_unchecked(bytes.len())
                        .attach_to(std::mem::take(bytes));
                }
                self.storage.submit(id, op);
            }
            Output::WakeAt(at) => self.wake_at = self.clock.instant(at),
            Output::Event(Event::Info(what)) => {
                self.lines += 1;
                if self.lines <= LINES_MAX {
                    tracing::info!("{what}");
                }
            }
            Output::Event(Event::Warning(what)) => tracing::warn!("{what}"),
            Output::Event(Event::MayStop) => self.exit = Some(CoreExit::Stopped),
            Output::Event(Event::Fatal(what)) => {
                tracing::error!("{what}");
                self.exit = Some(CoreExit::Fatal(what));
            }
        }
    }
}
