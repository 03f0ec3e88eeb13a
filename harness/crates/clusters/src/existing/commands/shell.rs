//! Runs one of the user's commands with a time limit.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use plimsoll_console::secret;

const POLL_INTERVAL: Duration = Duration::from_millis(20);
const QUOTED_CHARS_MAX: usize = 200;

/// Runs its argument once it has read a line. If its parent dies before that, it reads none.
const GATE: &str = r#"read -r line && exec sh -c "$1" </dev/null"#;

/// A shell command in a process group of its own, which Ctrl-C does not reach.
///
/// The group exists before the command runs, so that the caller can store its number first.
pub(super) struct ShellCommand<'a> {
    child: Child,
    output: &'a Path,
}

impl<'a> ShellCommand<'a> {
    /// Prepares `command` to run in `dir`. Its output goes to a file, because a server that it leaves
    /// running would keep a pipe open.
    pub fn prepare(command: &str, dir: &Path, output: &'a Path) -> Result<Self> {
        secret::remember(command);
        let spawn = || {
            // Create a new file, because a server that an earlier command started may still be
            // writing to the old one.
            let _ = fs::remove_file(output);
            let file = File::create(output)?;
            let mut shell = Command::new("sh");
            shell
                .args(["-c", GATE, "sh", command])
                .current_dir(dir)
                .process_group(0);
            shell
                .stdin(Stdio::piped())
                .stdout(file.try_clone()?)
                .stderr(file);
            shell.spawn()
        };
        let child = spawn().map_err(|e| anyhow!("could not start in {}: {e}", dir.display()))?;
        Ok(ShellCommand { child, output })
    }

    pub fn group(&self) -> i32 {
        self.child.id().cast_signed()
    }

    /// Runs the command, and waits for success. The error completes a sentence whose subject is the command.
    pub fn run(mut self, limit: Duration) -> Result<()> {
        if let Some(mut gate) = self.child.stdin.take() {
            // If the shell has died, its exit status says so.
            let _ = gate.write_all(b"\n");
        }
        let started = Instant::now();
        let problem = loop {
            match self.child.try_wait() {
                Ok(Some(status)) if status.success() => return Ok(()),
                Ok(Some(status)) => break format!("failed ({status})"),
                Ok(None) if started.elapsed() < limit => std::thread::sleep(POLL_INTERVAL),
                Ok(None) | Err(_) => {
                    // Either call fails only if the command has just exited.
                    let _ = killpg(Pid::from_raw(self.group()), Signal::SIGKILL);
                    let _ = self.child.wait();
                    break format!("did not exit within timeouts.command ({limit:?})");
                }
            }
        };
        let output = fs::read(self.output).unwrap_or_default();
        let output = String::from_utf8_lossy(&output);
        // The error goes into the results, and the output may contain a secret.
        if let Some(line) = output.trim().lines().last() {
            let line = String::from_iter(secret::hide_known(line).chars().take(QUOTED_CHARS_MAX));
            say!("plimsoll: a command {problem}: {line}");
        }
        Err(anyhow!(problem))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prepared_command_runs_only_when_it_is_told_to() {
        let dir = tempfile::tempdir().unwrap();
        let (output, trace) = (dir.path().join("output"), dir.path().join("ran"));
        let prepare = || ShellCommand::prepare("touch ran", dir.path(), &output).unwrap();

        // Waiting closes its input, as the death of its parent does.
        prepare().child.wait().unwrap();
        assert!(!trace.exists());

        prepare().run(Duration::from_secs(60)).unwrap();
        assert!(trace.exists());
    }
}
