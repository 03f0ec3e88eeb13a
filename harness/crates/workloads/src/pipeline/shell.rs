//! Runs the user's shell commands.

use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use plimsoll_console::secret::hide_known;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::ChildStdin;

const TIMEOUT: Duration = Duration::from_secs(60);
const MAX_OUTPUT_MIB: u64 = 256;
pub(super) const MAX_QUOTED_CHARS: usize = 300;

/// Returns the command that runs `script` with the brokers' addresses.
pub(crate) fn command(script: &str, bootstrap: &str) -> Command {
    let mut command = Command::new("/bin/sh");
    command
        .args(["-c", &script.replace("{bootstrap}", bootstrap)])
        .env("KAFKA_BOOTSTRAP_SERVERS", bootstrap);
    command
}

/// A command that has exited.
pub(crate) struct Exited {
    pub status: ExitStatus,
    pub stdout: String,
    stderr: String,
}

impl Exited {
    /// Describes the exit as in `failed (exit status: 1): no such table`.
    pub fn describe(&self) -> String {
        let printed = [&self.stderr, &self.stdout]
            .into_iter()
            .find(|text| !text.trim().is_empty());
        let text = hide_known(printed.map_or("it printed nothing", |text| text.trim()));
        let tail_start = text
            .char_indices()
            .nth_back(MAX_QUOTED_CHARS)
            .map_or(0, |(at, _)| at);
        format!("failed ({}): {}", self.status, &text[tail_start..])
    }

    /// Returns the standard output, provided that the command of `option` succeeded.
    pub fn output(self, option: &str) -> Result<String> {
        ensure!(self.status.success(), "{option} {}", self.describe());
        Ok(self.stdout)
    }
}

/// Kills a shell and its children unless it was waited for.
struct ShellGuard {
    child: tokio::process::Child,
}

impl Drop for ShellGuard {
    fn drop(&mut self) {
        if let Some(pid) = self.child.id().and_then(|pid| i32::try_from(pid).ok()) {
            _ = killpg(Pid::from_raw(pid), Signal::SIGKILL);
        }
    }
}

/// Runs the `script` of `option` until it exits.
pub(crate) async fn run(option: &str, script: &str, bootstrap: &str) -> Result<Exited> {
    run_with_input(option, script, bootstrap, &[]).await
}

/// Like [`run`], with `input` as the standard input.
pub(super) async fn run_with_input(
    option: &str,
    script: &str,
    bootstrap: &str,
    input: &[u8],
) -> Result<Exited> {
    let mut command = tokio::process::Command::from(command(script, bootstrap));
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    command.process_group(0);
    let child = command
        .spawn()
        .with_context(|| format!("cannot start {option}"))?;
    let mut shell = ShellGuard { child };
    let exit = communicate(option, &mut shell.child, input);
    match tokio::time::timeout(TIMEOUT, exit).await {
        Ok(result) => result,
        Err(_) => bail!("{option} did not exit within {} s", TIMEOUT.as_secs()),
    }
}

/// Writes `input` to the command while it reads the output, and then waits for the exit.
async fn communicate(
    option: &str,
    child: &mut tokio::process::Child,
    input: &[u8],
) -> Result<Exited> {
    let ((), stdout, stderr) = tokio::try_join!(
        write_all(option, child.stdin.take(), input),
        read_all(option, child.stdout.take()),
        read_all(option, child.stderr.take()),
    )?;
    Ok(Exited {
        status: child.wait().await?,
        stdout,
        stderr,
    })
}

async fn write_all(option: &str, pipe: Option<ChildStdin>, input: &[u8]) -> Result<()> {
    let mut pipe = pipe.with_context(|| format!("{option} has no pipe"))?;
    // A command that exits without reading says why through its status.
    _ = pipe.write_all(input).await;
    Ok(())
}

async fn read_all(option: &str, pipe: Option<impl AsyncRead + Unpin>) -> Result<String> {
    let mut pipe = pipe
        .with_context(|| format!("{option} has no pipe"))?
        .take(MAX_OUTPUT_MIB << 20);
    let mut bytes = Vec::new();
    pipe.read_to_end(&mut bytes).await?;
    ensure!(
        pipe.limit() > 0,
        "{option} printed over {MAX_OUTPUT_MIB} MiB; print less"
    );
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
