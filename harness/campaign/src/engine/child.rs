//! Runs `plimsoll test` as a child process.
//!
//! The child never outlives the calling thread. Its output is read while it runs, so it cannot
//! block on a full pipe.

use std::io::{self, BufReader, Read};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{ChildStdout, Command, Stdio};
use std::sync::atomic::AtomicBool;
use std::thread::Builder;
use std::time::Duration;

use plimsoll_checkers::StoredVerdict;
use plimsoll_engine::enter::own_exe;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::system::die_with_parent;
use plimsoll_plan::settings::Overrides;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::wait::{Termination, wait};

const STDERR_TAIL_BYTES: usize = 8 << 10;

/// The result of a child process. `T` is the workload detail that the caller needs.
#[derive(Debug)]
pub struct ChildRun<T: Serialize = ()> {
    /// The verdict, or the reason that there is none.
    pub verdict: Result<StoredVerdict<T>, String>,
    /// Peak resident set size of the run's largest process, in KiB.
    pub max_rss_kib: u64,
}

struct ChildOutput {
    termination: Termination,
    max_rss_kib: u64,
    stdout: Vec<u8>,
    stderr: String,
}

/// Runs a test with its run directory under `out`. Kills it after `timeout` or when `interrupted`
/// is set.
pub fn run_child<T: Serialize + DeserializeOwned>(
    overrides: &Overrides,
    out: &Path,
    timeout: Option<Duration>,
    interrupted: &AtomicBool,
) -> ChildRun<T> {
    let overrides = overrides
        .clone()
        .with("out", out.display())
        .with("format", "json");
    let run = || {
        let mut command = Command::new(own_exe()?);
        command.arg("test").args(overrides.to_args());
        // The index lists the campaign instead of its runs.
        command.env(crate::index::DISABLE_VARIABLE, "1");
        anyhow::Ok(capture(&mut command, timeout, interrupted, read_all)?)
    };
    match run() {
        Ok(output) => ChildRun {
            verdict: output.verdict(),
            max_rss_kib: output.max_rss_kib,
        },
        Err(error) => ChildRun {
            verdict: Err(format!("cannot run `plimsoll test`: {error:#}")),
            max_rss_kib: 0,
        },
    }
}

/// The reason that a run of a series has no verdict.
#[derive(Debug)]
pub struct SeriesError {
    /// The child's error message.
    pub reason: String,
    /// Whether the child rejected the run's options.
    pub is_usage: bool,
}

/// Runs tests on one cluster, and calls `on_verdict` as each one ends. The series may end early
/// without an error, if the cluster did not recover.
///
/// # Errors
/// If the test after the last verdict failed.
pub fn run_series<T: Serialize + DeserializeOwned>(
    tests: &[Overrides],
    out: &Path,
    interrupted: &AtomicBool,
    on_verdict: &mut (dyn FnMut(StoredVerdict<T>) + Send),
) -> Result<(), SeriesError> {
    let with_output = |test: &Overrides| {
        test.clone()
            .with("out", out.display())
            .with("format", "json")
    };
    let mut count = 0;
    let read = |pipe| {
        let mut pipe = BufReader::new(pipe);
        let verdicts = serde_json::Deserializer::from_reader(&mut pipe).into_iter();
        for verdict in verdicts.map_while(Result::ok) {
            count += 1;
            on_verdict(verdict);
        }
        read_tail(Some(pipe), 0)
    };
    let run = || {
        let tests = serde_json::to_string(&Vec::from_iter(tests.iter().map(with_output)))?;
        let mut command = Command::new(own_exe()?);
        anyhow::Ok(capture(
            command.args(["series", &tests]),
            None,
            interrupted,
            read,
        )?)
    };
    let output = run().map_err(|error| SeriesError {
        reason: format!("cannot run plimsoll: {error:#}"),
        is_usage: false,
    })?;
    let exit = match output.termination {
        Termination::Exited(status) => status.code().and_then(Exit::from_code),
        _ => None,
    };
    match exit {
        Some(Exit::Valid | Exit::Violation | Exit::Unknown) if count > 0 => Ok(()),
        _ => Err(SeriesError {
            reason: output.cause().to_owned(),
            is_usage: exit == Some(Exit::Usage),
        }),
    }
}

fn read_all(pipe: ChildStdout) -> Vec<u8> {
    read_tail(Some(pipe), usize::MAX)
}

fn capture(
    command: &mut Command,
    timeout: Option<Duration>,
    interrupted: &AtomicBool,
    read_stdout: impl FnOnce(ChildStdout) -> Vec<u8> + Send,
) -> io::Result<ChildOutput> {
    // A separate process group keeps the terminal's Ctrl-C from reaching the child.
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0);
    die_with_parent(command);
    let mut child = command.spawn()?;
    let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
    std::thread::scope(|scope| {
        let stdout =
            Builder::new().spawn_scoped(scope, || stdout.map(read_stdout).unwrap_or_default());
        let stderr = Builder::new().spawn_scoped(scope, || read_tail(stderr, STDERR_TAIL_BYTES));
        if stdout.is_err() || stderr.is_err() {
            // Leaving the scope joins the other reader, which ends only when the child does.
            let _ = child.kill().and_then(|()| child.wait());
        }
        let (stdout, stderr) = (stdout?, stderr?);
        let (termination, max_rss_kib) = wait(&child, timeout, interrupted)?;
        let stderr = stderr.join().unwrap_or_default();
        Ok(ChildOutput {
            termination,
            max_rss_kib,
            stdout: stdout.join().unwrap_or_default(),
            stderr: String::from_utf8_lossy(&stderr).trim().to_owned(),
        })
    })
}

/// Reads `pipe` to its end and returns the last `max_bytes`.
fn read_tail(pipe: Option<impl Read>, max_bytes: usize) -> Vec<u8> {
    let (mut tail, mut chunk) = (Vec::new(), [0; 8192]);
    let Some(mut pipe) = pipe else { return tail };
    loop {
        match pipe.read(&mut chunk) {
            Ok(length @ 1..) => tail.extend_from_slice(&chunk[..length]),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            // A read error leaves a truncated verdict, which fails to parse.
            _ => return tail,
        }
        tail.drain(..tail.len().saturating_sub(max_bytes));
    }
}

impl ChildOutput {
    /// Returns the error message, without the progress output before it or the usage after it.
    fn cause(&self) -> &str {
        let stderr = self.stderr.as_str();
        match stderr.rsplit_once("\n\nUsage: ") {
            Some((error, _)) => error.split_once("error: ").map_or(error, |(_, it)| it),
            None => stderr.split_once("plimsoll: ").map_or(stderr, |(_, it)| it),
        }
    }

    fn verdict<T: Serialize + DeserializeOwned>(&self) -> Result<StoredVerdict<T>, String> {
        let stderr = self.stderr.as_str();
        match self.termination {
            Termination::Canceled => Err("interrupted".to_owned()),
            Termination::TimedOut(timeout) => Err(format!(
                "timed out after {}; {stderr}",
                humantime::format_duration(timeout)
            )),
            Termination::Exited(status) => serde_json::from_slice(&self.stdout).map_err(|error| {
                if error.is_data() {
                    return format!("cannot parse the verdict: {error}");
                }
                format!("{} ({status})", self.cause())
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::{Stored, Validity};

    use super::*;

    fn run_script(script: &str, timeout_ms: u64, interrupted: bool) -> ChildOutput {
        let timeout = Some(Duration::from_millis(timeout_ms));
        capture(
            Command::new("sh").args(["-c", script]),
            timeout,
            &interrupted.into(),
            read_all,
        )
        .expect(script)
    }

    fn failure(script: &str) -> String {
        run_script(script, 60_000, false)
            .verdict::<()>()
            .expect_err(script)
    }

    #[test]
    fn reads_the_verdict_and_peak_memory_despite_a_nonzero_exit_code() {
        let verdict = StoredVerdict::new(Validity::Invalid, Stored(()));
        let output = run_script(
            &format!("echo '{}'; exit 1", serde_json::json!(verdict)),
            60_000,
            false,
        );
        assert_eq!(output.verdict(), Ok(verdict));
        assert!(output.max_rss_kib > 0);
    }

    #[test]
    fn json_that_is_not_a_verdict_is_a_failed_run() {
        assert!(failure("echo '{}'").contains("`valid`"));
    }

    #[test]
    fn a_failure_includes_the_tail_of_stderr() {
        let reason = failure("head -c 100000 /dev/zero | tr '\\0' x >&2; echo no lab >&2; exit 3");
        assert!(reason.ends_with("no lab (exit status: 3)"), "{reason}");
        assert!(reason.len() < 2 * STDERR_TAIL_BYTES);
    }

    #[test]
    fn a_failure_starts_with_its_cause() {
        let reason = failure("echo progress >&2; echo 'plimsoll: no such broker' >&2; exit 3");
        assert_eq!(reason, "no such broker (exit status: 3)");
    }

    #[test]
    fn a_timeout_or_interrupt_kills_the_child() {
        let start = std::time::Instant::now();
        for (timeout_ms, interrupted, expected) in [
            (50, false, "timed out after 50ms"),
            (60_000, true, "interrupted"),
        ] {
            let output = run_script("exec sleep 100", timeout_ms, interrupted);
            assert!(
                output
                    .verdict::<()>()
                    .expect_err(expected)
                    .starts_with(expected)
            );
        }
        assert!(start.elapsed().as_secs() < 60);
    }
}
