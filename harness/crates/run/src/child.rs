//! Runs a job in a child process, which never outlives the calling thread or its timeout.

use std::ffi::OsString;
use std::fs::{self, File, TryLockError};
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::Context;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use plimsoll_clusters::resolve;
use plimsoll_engine::enter::own_exe;
use plimsoll_engine::system::die_with_thread;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Format, Key, Overrides, Setting};

use crate::deadline::Deadline;
use crate::job::{JOB_COMMAND, Job, TemporaryFile};
use crate::result::RunResult;
use crate::wait::reap;

const POLL_INTERVAL: Duration = Duration::from_millis(20);
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(120);

/// A job that is ready to start. Its files are removed on drop.
pub struct Child {
    timeouts: Vec<Duration>,
    deadline: Option<Deadline>,
    job: TemporaryFile,
    secrets: (OsString, OsString),
    results: TemporaryFile,
    log: TemporaryFile,
}

impl Child {
    /// Writes the job's file into the results directory of its first test.
    ///
    /// # Errors
    /// If that directory is not writable.
    pub fn new(mut job: Job) -> anyhow::Result<Self> {
        let results = job.new_file(".results", "jsonl")?;
        File::create(&results.0).with_context(|| format!("creating {}", results.0.display()))?;
        job.results = Some(results.0.clone());
        Ok(Self {
            timeouts: job.tests.iter().map(RunSpec::timeout).collect(),
            deadline: job.deadline,
            job: job.write()?,
            secrets: job.secrets_variable(),
            results,
            log: job.new_file("child", "log")?,
        })
    }

    /// Returns the path of the job file.
    pub fn job_file(&self) -> &Path {
        &self.job.0
    }

    /// Returns the path of a file for the child's messages. It is kept if the child hangs or crashes.
    pub fn log_file(&self) -> &Path {
        &self.log.0
    }

    /// Returns the command that runs the job with this program, and logs its messages.
    ///
    /// # Errors
    /// If the executable cannot be located or the log cannot be created.
    pub fn command(&self) -> anyhow::Result<Command> {
        let mut command = Command::new(own_exe()?);
        command.arg(JOB_COMMAND).arg(self.job_file());
        let log = File::create(self.log_file())?;
        // The lock lets `await_cleanup` wait for the processes of a killed child. If the file
        // system has no locks, that wait is skipped.
        let _ = log.lock();
        command.stdout(Stdio::null()).stderr(log);
        Ok(command)
    }

    /// Runs `command`, and calls `on_result` as each test ends. There is at least one result, but later
    /// tests are left out if the cluster did not recover, or the deadline has passed. Each test has its own
    /// timeout.
    ///
    /// Returns the peak resident set size of the run's largest process, in KiB.
    ///
    /// # Errors
    /// If the child cannot be started or observed.
    fn run(
        &self,
        mut command: Command,
        is_canceled: &dyn Fn() -> bool,
        on_result: &mut dyn FnMut(RunResult),
    ) -> anyhow::Result<u64> {
        let mut results = Results {
            file: BufReader::new(File::open(&self.results.0)?),
            line: Vec::new(),
        };
        let (variable, secrets) = &self.secrets;
        command.env(variable, secrets);
        // A separate process group keeps the terminal's Ctrl-C from reaching the child.
        die_with_thread(command.stdin(Stdio::null()).process_group(0));
        let child = command.spawn().context("starting a child run")?;
        // `command` holds the log open. Close it, so that the log's lock is released when the
        // child's processes exit.
        drop(command);
        let pid = Pid::from_raw(i32::try_from(child.id())?);
        let mut test_started = Instant::now();
        let mut result_count = 0;
        let mut has_failed = false;
        let (problem, max_rss_kib) = loop {
            let exited = reap(pid, false)?;
            while let Some(result) = results.next() {
                has_failed = !matches!(result, RunResult::Finished(_));
                on_result(result);
                test_started = Instant::now();
                result_count += 1;
            }
            let timeout = self.timeouts[result_count.min(self.timeouts.len() - 1)];
            let problem = match exited {
                // The exit codes of a verdict are 0, 1 and 2.
                Some((status, kib))
                    if has_failed || result_count > 0 && matches!(status.code(), Some(0..=2)) =>
                {
                    return Ok(kib);
                }
                Some((status, kib)) => {
                    break (format!("the run ended without a result ({status})"), kib);
                }
                None if test_started.elapsed() > timeout => {
                    format!("timed out after {}", humantime::format_duration(timeout))
                }
                None if self.deadline.is_some_and(Deadline::is_overdue) => {
                    "it did not stop in time after the time budget had ended".to_owned()
                }
                None if is_canceled() => "interrupted".to_owned(),
                None => {
                    std::thread::sleep(POLL_INTERVAL);
                    continue;
                }
            };
            // This also ends the child's lab. The pid cannot be reused until the child is reaped.
            kill(pid, Signal::SIGKILL)?;
            break (problem, reap(pid, true)?.map_or(0, |(_, kib)| kib));
        };
        self.await_cleanup();
        let mut reason = problem;
        if !is_canceled() {
            reason.extend(self.keep_log());
        }
        on_result(RunResult::Failed(reason, Vec::new()));
        Ok(max_rss_kib)
    }

    /// Runs `command` until it ends, times out or is interrupted, and returns the first test's result.
    ///
    /// # Errors
    /// If the child cannot be started or observed.
    pub fn run_one(&self, command: Command, interrupted: &AtomicBool) -> anyhow::Result<RunResult> {
        let mut first = None;
        let is_canceled = || interrupted.load(Ordering::Relaxed);
        self.run(command, &is_canceled, &mut |message| {
            _ = first.get_or_insert(message)
        })?;
        first.context("the run has no result")
    }

    /// Waits for the processes that outlive a killed child to remove what it has started, such as containers.
    /// They have inherited its log, and with it the lock.
    fn await_cleanup(&self) {
        let Ok(log) = File::open(self.log_file()) else {
            return;
        };
        let deadline = Instant::now() + CLEANUP_TIMEOUT;
        while matches!(log.try_lock(), Err(TryLockError::WouldBlock)) && Instant::now() < deadline {
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Returns the end of a sentence that names the log, unless it is empty.
    fn keep_log(&self) -> Option<String> {
        let kept = self.log_file().with_extension("failed.log");
        if fs::metadata(self.log_file()).ok()?.len() == 0 {
            return None;
        }
        fs::copy(self.log_file(), &kept).ok()?;
        Some(format!(
            "; its output is in {}",
            kept.file_name()?.display()
        ))
    }
}

/// The result file, while the child appends to it.
struct Results {
    file: BufReader<File>,
    line: Vec<u8>,
}

impl Results {
    /// Returns the next complete line's result.
    fn next(&mut self) -> Option<RunResult> {
        self.file.read_until(b'\n', &mut self.line).ok()?;
        if !self.line.ends_with(b"\n") {
            return None;
        }
        let line = std::mem::take(&mut self.line);
        let unreadable =
            |error| RunResult::Failed(format!("cannot parse the result: {error}"), Vec::new());
        Some(serde_json::from_slice(&line).unwrap_or_else(unreadable))
    }
}

/// Resolves a test whose run directory is under `out`, and that displays no progress. A campaign chooses
/// its faults itself, so it never tests a compose project in place.
///
/// # Errors
/// See [`resolve`].
pub fn child_spec(given: &Overrides, out: &Path) -> anyhow::Result<RunSpec> {
    resolve(
        &given
            .clone()
            .without(&[Key::InPlace])
            .with(Setting::Out(out.to_owned()))
            .with(Setting::Format(Format::Json)),
    )
}

/// Runs the tests of `job` in a child, and calls `on_result` as each ends. A child that cannot start is a
/// failed result. Returns the peak resident set size of the largest process, in KiB.
///
/// The child is killed as soon as `is_canceled` returns true.
pub fn run_job(
    job: Job,
    is_canceled: &dyn Fn() -> bool,
    on_result: &mut dyn FnMut(RunResult),
) -> u64 {
    let ran = Child::new(job).and_then(|child| child.run(child.command()?, is_canceled, on_result));
    ran.unwrap_or_else(|error| {
        on_result(RunResult::from_error(&error));
        0
    })
}
