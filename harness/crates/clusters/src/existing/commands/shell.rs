//! Runs one of the user's commands with a time limit.

use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use plimsoll_report::secret;

const POLL_INTERVAL: Duration = Duration::from_millis(20);
const QUOTED_CHARS_MAX: usize = 200;

/// A shell command in a process group of its own, which Ctrl-C does not reach.
pub(super) struct Running<'a> {
    child: Child,
    output: &'a Path,
}

impl<'a> Running<'a> {
    /// Starts `command` in `dir`. Its output goes to a file, because a server that it leaves running
    /// would keep a pipe open.
    pub fn start(command: &str, dir: &Path, output: &'a Path) -> Result<Self> {
        secret::remember(command);
        let spawn = || {
            // Such a server may still be writing to the previous file.
            let _ = fs::remove_file(output);
            let file = File::create(output)?;
            let mut shell = Command::new("sh");
            shell
                .args(["-c", command])
                .current_dir(dir)
                .process_group(0);
            shell
                .stdin(Stdio::null())
                .stdout(file.try_clone()?)
                .stderr(file);
            shell.spawn()
        };
        let child = spawn().map_err(|e| anyhow!("could not start in {}: {e}", dir.display()))?;
        Ok(Running { child, output })
    }

    pub fn group(&self) -> i32 {
        self.child.id().cast_signed()
    }

    /// Waits for success. The error completes a sentence whose subject is the command.
    pub fn wait(mut self, limit: Duration) -> Result<()> {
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
