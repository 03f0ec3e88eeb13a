//! Runs the user's shell commands.

use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use plimsoll_report::secret::hide_known;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};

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
        let tail = text
            .char_indices()
            .nth_back(MAX_QUOTED_CHARS)
            .map_or(0, |(at, _)| at);
        format!("failed ({}): {}", self.status, &text[tail..])
    }

    /// Returns the standard output, provided that the command of `option` succeeded.
    pub fn output(self, option: &str) -> Result<String> {
        ensure!(self.status.success(), "{option} {}", self.describe());
        Ok(self.stdout)
    }
}

/// Kills a shell and its children unless it was waited for.
struct ShellGuard(tokio::process::Child);

impl Drop for ShellGuard {
    fn drop(&mut self) {
        if let Some(pid) = self.0.id().and_then(|pid| i32::try_from(pid).ok()) {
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
    let child = command.process_group(0).spawn();
    let mut shell = ShellGuard(child.with_context(|| format!("cannot start {option}"))?);
    let finished = async {
        let (stdout, stderr) = (shell.0.stdout.take(), shell.0.stderr.take());
        let stdin = shell.0.stdin.take();
        let write = async {
            let mut stdin = stdin.with_context(|| format!("{option} has no pipe"))?;
            // A command that exits without reading says why through its status.
            anyhow::Ok(stdin.write_all(input).await.is_ok())
        };
        let (_, stdout, stderr) =
            tokio::try_join!(write, read_all(option, stdout), read_all(option, stderr))?;
        Ok(Exited {
            status: shell.0.wait().await?,
            stdout,
            stderr,
        })
    };
    let result = tokio::time::timeout(TIMEOUT, finished).await.ok();
    result.with_context(|| format!("{option} did not exit within {} s", TIMEOUT.as_secs()))?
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
