//! Stops a run on SIGINT, SIGTERM or SIGHUP. After the first signal, the run heals its faults,
//! performs the final read and checks its history. A second signal aborts it.

use std::io;
use std::process::exit;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use crate::exit::Exit;
use crate::signals::ShutdownSignals;

/// Signals within this window count as one. A signal to the process group arrives twice: directly, and
/// forwarded by the lab launcher. The program `timeout` also sends one to both the process and its group.
const DUPLICATE_WINDOW: Duration = Duration::from_millis(300);

/// The action that a signal requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// Heal, perform the final read and check the history.
    Graceful,
    /// Exit immediately.
    Abort,
}

pub(super) struct StopSignals {
    signals: ShutdownSignals,
    first: Option<Instant>,
}

impl StopSignals {
    pub fn new() -> io::Result<StopSignals> {
        Ok(StopSignals {
            signals: ShutdownSignals::new()?,
            first: None,
        })
    }

    /// Waits for the next distinct signal.
    pub async fn next(&mut self) -> Stop {
        loop {
            let Some(first) = self.first else {
                self.signals.first().await;
                self.first = Some(Instant::now());
                return Stop::Graceful;
            };
            self.signals.again().await;
            if first.elapsed() > DUPLICATE_WINDOW {
                return Stop::Abort;
            }
        }
    }
}

/// Tells the user what happens after the first signal.
pub(super) fn announce() {
    say!(
        "plimsoll: stopping: healing any faults and running the final read; press Ctrl-C again to abort"
    );
}

/// Turns signals into flags for the simulator, which has no async runtime. Listens until dropped.
pub struct StopFlags {
    /// Set by the first signal.
    pub early: Arc<AtomicBool>,
    /// Set by the second signal.
    pub at_once: Arc<AtomicBool>,
    _listening: oneshot::Sender<()>,
}

impl StopFlags {
    /// Installs the signal handlers before it returns.
    ///
    /// # Errors
    /// If the handlers or their thread cannot be created.
    pub fn listen() -> io::Result<StopFlags> {
        let (listening, mut dropped) = oneshot::channel();
        let flags = StopFlags {
            early: Arc::default(),
            at_once: Arc::default(),
            _listening: listening,
        };
        let early = Arc::clone(&flags.early);
        let at_once = Arc::clone(&flags.at_once);
        on_signal_thread(async move |mut signals| {
            for flag in [early, at_once] {
                let stop = tokio::select! {
                    stop = signals.next() => stop,
                    _ = &mut dropped => return,
                };
                if stop == Stop::Graceful {
                    announce();
                }
                flag.store(true, Ordering::Relaxed);
            }
        })?;
        Ok(flags)
    }
}

/// Calls `notify` at the first signal, also if no run is in progress.
///
/// # Errors
/// If the handlers or their thread cannot be created.
pub fn on_first_signal(notify: impl FnOnce() + Send + 'static) -> io::Result<()> {
    on_signal_thread(async move |mut signals| {
        signals.next().await;
        notify();
    })
}

/// Calls `stop` at the first signal. A second signal exits the process with [`Exit::Unknown`].
///
/// # Errors
/// If the handlers or their thread cannot be created.
pub fn stop_then_abort(stop: impl FnOnce() + Send + 'static) -> io::Result<()> {
    on_signal_thread(async move |mut signals| {
        signals.next().await;
        stop();
        signals.next().await;
        say!("plimsoll: aborted");
        exit(i32::from(Exit::Unknown.code()))
    })
}

fn on_signal_thread(listen: impl AsyncFnOnce(StopSignals) + Send + 'static) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let signals = runtime.block_on(async { StopSignals::new() })?;
    let thread = std::thread::Builder::new().name("signals".to_owned());
    thread
        .spawn(move || runtime.block_on(listen(signals)))
        .map(drop)
}

/// Prints how to check the aborted run in `dir`, and returns [`Exit::Unknown`].
pub fn report_abort(dir: &str) -> Exit {
    say!("plimsoll: aborted; run `plimsoll check {dir}` to check the recorded history");
    Exit::Unknown
}

/// Handles signals while the history is being checked. The second signal exits the process, or the
/// first if the run `was_stopped` already.
///
/// # Errors
/// If the handlers or their thread cannot be created.
pub fn handle_signals_during_check(was_stopped: bool, dir: String) -> io::Result<()> {
    on_signal_thread(async move |mut signals| {
        // Ignore a duplicate of the signal that stopped the run.
        signals.first = was_stopped.then(Instant::now);
        while signals.next().await == Stop::Graceful {
            say!("plimsoll: checking the history; press Ctrl-C again to abort");
        }
        exit(i32::from(report_abort(&dir).code()))
    })
}
