//! Runs a node's one-time setup commands, such as formatting its storage, with a time limit.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};
use std::{io, thread};

use anyhow::{Context, bail};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use plimsoll_engine::system::{BoundedLog, die_with_thread, log_tail};

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Runs `command` and appends its output to `log`. Kills its process group after `remaining`, which
/// is the unused part of `limit`.
pub(super) fn run(
    mut command: Command,
    log: &Path,
    limit: Duration,
    remaining: Duration,
) -> anyhow::Result<()> {
    let output = BoundedLog::capture(&mut command, log)?;
    command.stdin(Stdio::null()).process_group(0);
    die_with_thread(&mut command);
    let line = command_line(&command);
    let spawned = command.spawn();
    drop(command);
    let mut child = spawned.with_context(|| format!("starting {line}"))?;
    let status = wait_timeout(&mut child, remaining)?;
    if status.is_none() {
        kill_group(&mut child);
    }
    drop(output);
    match status {
        Some(status) if status.success() => Ok(()),
        Some(status) => bail!("{line} failed with {status}; {}", describe_output(log)),
        None => {
            bail!(
                "{line} exceeded limits.start ({}) and was killed; {}",
                humantime::format_duration(limit),
                describe_output(log)
            )
        }
    }
}

fn command_line(command: &Command) -> String {
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let words: Vec<_> = words.map(|word| word.to_string_lossy()).collect();
    words.join(" ")
}

fn wait_timeout(child: &mut Child, remaining: Duration) -> io::Result<Option<ExitStatus>> {
    let started = Instant::now();
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(Some(status));
        }
        if started.elapsed() >= remaining {
            return Ok(None);
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Kills `child` and the process group that it leads.
fn kill_group(child: &mut Child) {
    // These calls fail only if the child has exited. It is not reaped yet, so its pid cannot have
    // been reused.
    if let Ok(group) = i32::try_from(child.id()) {
        let _ = killpg(Pid::from_raw(group), Signal::SIGKILL);
    }
    let _ = child.kill();
    let _ = child.wait();
}

/// Formats the end of `log` for an error message.
fn describe_output(log: &Path) -> String {
    let words = log_tail(log);
    match words.trim_end() {
        "" => format!("it printed nothing ({})", log.display()),
        words => format!("the end of {}:\n{words}", log.display()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run_failing(script: &str, remaining: Duration) -> String {
        let dir = tempfile::tempdir().expect("create a directory");
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        run(
            command,
            &dir.path().join("prepare.log"),
            Duration::from_secs(5),
            remaining,
        )
        .expect_err("it fails")
        .to_string()
    }

    #[test]
    fn command_is_killed_at_the_time_limit() {
        // Without the kill, this test would take a day.
        let error = run_failing("echo on my way; sleep 86460; :", Duration::from_millis(300));
        for hint in ["sleep 86460", "limits.start", "5s", "on my way"] {
            assert!(error.contains(hint), "{hint} is not in: {error}");
        }
    }

    #[test]
    fn failure_includes_exit_status_and_output() {
        let error = run_failing("echo no room; exit 7", Duration::from_secs(20));
        assert!(
            error.contains("exit status: 7") && error.contains("no room"),
            "{error}"
        );
    }
}
