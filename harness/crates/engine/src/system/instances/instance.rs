//! Supervises one instance, through an interface to whatever runs it.

use std::io;
use std::net::Ipv4Addr;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use plimsoll_checkers::history::events::InstanceExit;
use plimsoll_nemesis::faults::instance_name;
use plimsoll_nemesis::inject::Target;
use plimsoll_nemesis::lab::Netns;

use crate::mutex::lock;
use crate::runner::real::{Message, Messages};
use crate::session::{Event, InstanceEvent};
use crate::system::log_tail::{LogNews, log_news, log_tail};

/// The time from SIGTERM to SIGKILL, as in `docker stop`.
const GRACE_PERIOD: Duration = Duration::from_secs(if cfg!(test) { 2 } else { 10 });
const BACKOFF_MIN: Duration = Duration::from_millis(250);
/// An incarnation that runs for longer than this resets the backoff.
const BACKOFF_MAX: Duration = Duration::from_secs(4);
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// A snapshot of an instance.
#[derive(Clone, Debug, Default)]
pub struct InstanceStatus {
    /// How many times it has been started.
    pub incarnation: u64,
    /// Whether it has a process, which may be paused.
    pub is_running: bool,
    /// How many times it has exited by itself.
    pub unexpected_exits: u64,
    /// The status of the last such exit, such as `exit status: 1`.
    pub last_exit: Option<String>,
    /// The latest incarnation that ended with SIGKILL and had no chance to shut down.
    pub last_killed: Option<u64>,
    /// Its latest IP address, unless it shares the host's.
    pub addr: Option<Ipv4Addr>,
}

/// One client instance. Clones share their state.
#[derive(Clone)]
pub struct Instance(Arc<Shared>);

struct Shared {
    name: String,
    number: usize,
    is_spare: bool,
    netns: Option<Netns>,
    log: PathBuf,
    messages: OnceLock<Messages>,
    /// Held across blocking calls. `None` before the start and after the end of the run.
    control: Mutex<Option<Control>>,
    status: Mutex<InstanceStatus>,
}

struct Control {
    process: Box<dyn InstanceProcess>,
    /// `None` while the instance is down.
    incarnation: Option<Incarnation>,
    restart_at: Option<Instant>,
    backoff: Duration,
}

struct Incarnation {
    started_at: Instant,
    is_stopping: bool,
    /// The first of SIGTERM and SIGKILL that it was sent.
    stop_signal: Option<Signal>,
    terminated_at: Option<Instant>,
    kill_at: Option<Instant>,
}

impl Control {
    fn expect_down(&mut self) {
        self.restart_at = None;
        if let Some(current) = &mut self.incarnation {
            current.is_stopping = true;
        }
    }

    fn signal(&mut self, signal: Signal) -> io::Result<()> {
        let Some(current) = &mut self.incarnation else {
            return Ok(());
        };
        if matches!(signal, Signal::SIGTERM | Signal::SIGKILL) {
            current.stop_signal.get_or_insert(signal);
        }
        if signal == Signal::SIGTERM {
            current.terminated_at.get_or_insert_with(Instant::now);
            current.kill_at.get_or_insert(Instant::now() + GRACE_PERIOD);
        }
        self.process.signal(signal)
    }
}

impl Instance {
    pub(super) fn new(number: usize, is_spare: bool, netns: Option<Netns>, dir: &Path) -> Self {
        let name = instance_name(number);
        Self(Arc::new(Shared {
            log: dir.join(format!("{name}.log")),
            name,
            number,
            is_spare,
            netns,
            messages: OnceLock::new(),
            control: Mutex::default(),
            status: Mutex::default(),
        }))
    }

    /// Returns the name in histories and scenarios, such as `app-1`.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// Returns the number in the name.
    pub fn number(&self) -> usize {
        self.0.number
    }

    /// Returns whether the instance runs only during a `rescale` fault.
    pub fn is_spare(&self) -> bool {
        self.0.is_spare
    }

    /// Returns the instance's network namespace in the lab.
    pub fn netns(&self) -> Option<&Netns> {
        self.0.netns.as_ref()
    }

    /// Returns the current state, without blocking.
    pub fn status(&self) -> InstanceStatus {
        lock(&self.0.status).clone()
    }

    /// Returns the path and the last lines of the log, for an error message.
    pub fn log_tail(&self) -> String {
        self.save_log();
        let path = self.log().display();
        let tail = log_tail(self.log());
        if tail.is_empty() {
            format!("its log {path} is empty")
        } else {
            format!("the end of {path}:\n{tail}")
        }
    }

    /// Updates the log file of a container, which is slow. The log file of a local process is
    /// always current.
    pub fn save_log(&self) {
        if let Some(control) = &*lock(&self.0.control) {
            control.process.save_log(self.log());
        }
    }

    /// Returns what the log has gained since byte `position`, and advances that. Returns `None` if
    /// there is no log yet.
    pub fn log_news(&self, position: &mut u64) -> Option<LogNews> {
        log_news(self.log(), position)
    }

    /// Sends SIGKILL now, and restarts the instance after `down_for`. Returns `false` if it is down
    /// or stopping already.
    pub fn kill(&self, down_for: Duration) -> bool {
        self.or_fail(|control| {
            if control
                .incarnation
                .as_ref()
                .is_none_or(|incarnation| incarnation.is_stopping)
            {
                return Ok(false);
            }
            control.expect_down();
            control.restart_at = Some(Instant::now() + down_for);
            control.signal(Signal::SIGKILL).map(|()| true)
        })
    }

    pub(super) fn log(&self) -> &Path {
        &self.0.log
    }

    pub(super) fn report_to(&self, messages: &Messages) {
        self.0.messages.get_or_init(|| messages.clone());
    }

    pub(super) fn use_process(&self, process: Box<dyn InstanceProcess>) {
        *lock(&self.0.control) = Some(Control {
            process,
            incarnation: None,
            restart_at: None,
            backoff: Duration::ZERO,
        });
    }

    /// Schedules the start of an attached instance on its supervisor thread, because a container
    /// takes seconds to start. A spare is not started. Returns `false` if the instance has no
    /// process or container yet.
    pub(super) fn start_in_background(&self) -> bool {
        self.or_fail(|control| {
            control.restart_at = (!self.is_spare()).then(Instant::now);
            Ok(true)
        })
    }

    pub(super) fn stop(&self) {
        self.or_fail(|control| {
            control.expect_down();
            control.signal(Signal::SIGTERM)?;
            if let Some(current) = &mut control.incarnation {
                current.kill_at = None;
            }
            Ok(())
        });
    }

    pub(super) fn stop_and_start(&self) {
        self.or_fail(|control| {
            control.expect_down();
            control.restart_at = Some(Instant::now());
            control.signal(Signal::SIGTERM)
        });
    }

    pub(super) fn end(&self) {
        if let Some(mut control) = lock(&self.0.control).take() {
            control.process.end();
            control.process.save_log(self.log());
        }
        lock(&self.0.status).is_running = false;
    }

    /// Performs the actions that are due. Returns `false` once the run has ended or failed.
    pub(super) fn supervise(&self) -> bool {
        self.or_fail(|control| {
            self.reap(control)?;
            let is_due = |at: &mut Instant| *at <= Instant::now();
            if let Some(current) = &mut control.incarnation {
                if current.kill_at.take_if(is_due).is_some() {
                    control.signal(Signal::SIGKILL)?;
                }
            } else if control.restart_at.take_if(is_due).is_some() {
                self.start(control)?;
            }
            Ok(true)
        })
    }

    fn start(&self, control: &mut Control) -> io::Result<()> {
        let addr = control.process.start(self, self.status().incarnation + 1)?;
        control.restart_at = None;
        control.incarnation = Some(Incarnation {
            started_at: Instant::now(),
            is_stopping: false,
            stop_signal: None,
            terminated_at: None,
            kill_at: None,
        });
        let mut status = lock(&self.0.status);
        status.incarnation += 1;
        status.is_running = true;
        status.addr = addr;
        self.report(status.incarnation, None);
        Ok(())
    }

    /// Records an exit, and schedules a restart if it was unexpected. Returns whether the instance
    /// is down.
    fn reap(&self, control: &mut Control) -> io::Result<bool> {
        let Some(Incarnation {
            started_at,
            is_stopping,
            stop_signal,
            terminated_at,
            ..
        }) = control.incarnation
        else {
            return Ok(true);
        };
        let Some(exit) = control.process.poll_exit(is_stopping)? else {
            return Ok(false);
        };
        control.incarnation = None;
        let mut status = lock(&self.0.status);
        status.is_running = false;
        if stop_signal == Some(Signal::SIGKILL) {
            status.last_killed = Some(status.incarnation);
        }
        if !is_stopping {
            control.backoff = if started_at.elapsed() > BACKOFF_MAX {
                BACKOFF_MIN
            } else {
                (2 * control.backoff).clamp(BACKOFF_MIN, BACKOFF_MAX)
            };
            control.restart_at = Some(Instant::now() + control.backoff);
            status.unexpected_exits += 1;
            status.last_exit = Some(exit.to_string());
        }
        let log_bytes = if is_stopping {
            None
        } else {
            std::fs::metadata(self.log()).ok().map(|log| log.len())
        };
        self.report(
            status.incarnation,
            Some(InstanceExit {
                instance: self.name().to_owned(),
                incarnation: status.incarnation,
                status: exit.to_string(),
                code: exit.code(),
                signal: exit.signal(),
                expected: is_stopping,
                shutdown_ms: terminated_at
                    .and_then(|time| time.elapsed().as_millis().try_into().ok()),
                log_bytes,
                is_library_crash: false,
            }),
        );
        Ok(true)
    }

    /// Runs `action`, or returns the default value outside the run.
    fn control<T: Default>(
        &self,
        action: impl FnOnce(&mut Control) -> io::Result<T>,
    ) -> io::Result<T> {
        lock(&self.0.control)
            .as_mut()
            .map_or(Ok(T::default()), action)
    }

    /// Like [`Self::control`], but an error ends the run as a harness failure.
    fn or_fail<T: Default>(&self, action: impl FnOnce(&mut Control) -> io::Result<T>) -> T {
        self.control(action).unwrap_or_else(|error| {
            self.send(Message::Failed(format!(
                "supervising {}: {error}",
                self.name()
            )));
            T::default()
        })
    }

    fn report(&self, incarnation: u64, exit: Option<InstanceExit>) {
        let event = InstanceEvent {
            instance: self.name().to_owned(),
            is_spare: self.is_spare(),
            incarnation,
            exit,
        };
        self.send(Message::Event(Event::Instance(event)));
    }

    fn send(&self, message: Message) {
        if let Some(messages) = self.0.messages.get() {
            // The receiver is gone only after the run has ended.
            let _ = messages.send(message);
        }
    }
}

impl Target for Instance {
    fn pids(&self) -> Vec<i32> {
        self.or_fail(|control| Ok(control.process.pids()))
    }

    fn addr(&self) -> Ipv4Addr {
        let addr = self.netns().map(Netns::addr).or(self.status().addr);
        addr.unwrap_or(Ipv4Addr::LOCALHOST)
    }

    fn netns(&self) -> Option<Netns> {
        self.0.netns.clone()
    }

    fn expect_down(&mut self) {
        lock(&self.0.control)
            .iter_mut()
            .for_each(Control::expect_down);
    }

    fn wait_for_exit(&mut self, timeout: Duration) -> io::Result<bool> {
        let deadline = Instant::now() + timeout;
        while self.control(|control| Ok(!self.reap(control)?))? {
            if Instant::now() >= deadline {
                return Ok(false);
            }
            std::thread::sleep(EXIT_POLL_INTERVAL);
        }
        Ok(true)
    }

    fn restart(&mut self) -> io::Result<()> {
        self.control(|control| {
            if self.reap(control)? {
                self.start(control)
            } else {
                Ok(())
            }
        })
    }

    fn signal(&mut self, signal: i32) -> io::Result<()> {
        self.control(|control| control.signal(Signal::try_from(signal)?))
    }

    fn freeze(&mut self) -> io::Result<Option<String>> {
        self.control(|control| control.process.freeze())
    }

    fn thaw(&mut self) -> io::Result<()> {
        self.control(|control| control.process.thaw())
    }
}

/// The process tree or container of an instance. Methods may block.
#[expect(
    clippy::missing_errors_doc,
    reason = "every error is a harness failure"
)]
pub trait InstanceProcess: Send {
    /// Starts an incarnation, and returns its IP address unless it shares the host's.
    fn start(&mut self, instance: &Instance, incarnation: u64) -> io::Result<Option<Ipv4Addr>>;
    /// Returns the IDs of the live processes.
    fn pids(&self) -> Vec<i32>;
    /// Sends a signal to all processes.
    fn signal(&mut self, signal: Signal) -> io::Result<()>;
    /// Returns the exit status once all processes are gone. Unless the instance `is_stopping`, the
    /// exit of its main process kills the others.
    fn poll_exit(&mut self, is_stopping: bool) -> io::Result<Option<ExitStatus>>;
    /// Releases the processes at the end of the run.
    fn end(&mut self) {}
    /// See [`Target::freeze`].
    fn freeze(&mut self) -> io::Result<Option<String>> {
        Ok(None)
    }
    /// Undoes [`InstanceProcess::freeze`].
    fn thaw(&mut self) -> io::Result<()> {
        Ok(())
    }
    /// Writes the output to `path`, unless it is captured there anyway.
    fn save_log(&self, _path: &Path) {}
}
