//! Reads an output that is not a topic, such as a database table, with a shell command.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use plimsoll_checkers::history::Value;
use plimsoll_checkers::history::pipeline::{FINAL_READER, Observation, PartitionRead};
use plimsoll_checkers::pipeline::SINK;
use plimsoll_engine::tasks::TaskContext;
use plimsoll_report::secret::hide_known;
use tokio::io::{AsyncRead, AsyncReadExt};

const TIMEOUT: Duration = Duration::from_secs(60);
const MAX_OUTPUT_MIB: u64 = 256;
const MAX_QUOTED_CHARS: usize = 300;
/// Keeps each line of the history far below its size limit.
const LINES_PER_POLL: usize = 2_000;

/// The parsed output of the command. Blank lines are ignored.
#[derive(Debug, Default)]
pub(super) struct SinkContents {
    /// The ids of each recognized line, paired with its number. Lines count from 0, as offsets do.
    pub lines: Vec<Vec<(i64, i64)>>,
    pub result: PartitionRead,
}

impl SinkContents {
    pub fn parse(text: &str, extract: &dyn Fn(&str) -> Vec<i64>) -> Self {
        let Self {
            mut lines,
            mut result,
        } = Self::default();
        result.key = SINK.to_owned();
        for (number, line) in (0..).zip(text.lines().filter(|line| !line.trim().is_empty())) {
            let ids = extract(line);
            if ids.is_empty() {
                result.unrecognized += 1;
                result.sample.get_or_insert_with(|| {
                    hide_known(line).chars().take(MAX_QUOTED_CHARS).collect()
                });
            } else {
                lines.push(ids.into_iter().map(|id| (number, id)).collect());
            }
            (result.hw, result.lso) = (number + 1, number + 1);
        }
        Self { lines, result }
    }

    pub fn has_id_above(&self, limit: i64) -> bool {
        self.lines.iter().flatten().any(|&(_, id)| id > limit)
    }

    /// Records the contents as the final read of one partition.
    pub fn record(&self, tasks: &TaskContext) {
        let mut reader = tasks.process(FINAL_READER);
        for lines in self.lines.chunks(LINES_PER_POLL) {
            let records = [(SINK.to_owned(), lines.concat())];
            reader
                .invoke("poll", Value::Poll(None))
                .ok(Value::Poll(Some(records.into_iter().collect())));
        }
        tasks.record(self.result.to_op());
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

/// Returns the standard output of `command`, provided that it succeeds.
pub(super) async fn run(command: std::process::Command) -> anyhow::Result<String> {
    let mut command = tokio::process::Command::from(command);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let child = command.process_group(0).spawn();
    let mut shell = ShellGuard(child.context("cannot start --output-command")?);
    let finished = async {
        let (stdout, stderr) = (shell.0.stdout.take(), shell.0.stderr.take());
        let (stdout, stderr) = tokio::try_join!(read_all(stdout), read_all(stderr))?;
        let status = shell.0.wait().await?;
        let stderr = hide_known(stderr.trim());
        let tail = stderr
            .char_indices()
            .nth_back(MAX_QUOTED_CHARS)
            .map_or(0, |(at, _)| at);
        ensure!(
            status.success(),
            "--output-command failed ({status}): {}",
            &stderr[tail..]
        );
        Ok(stdout)
    };
    let result = tokio::time::timeout(TIMEOUT, finished).await.ok();
    result.with_context(|| {
        format!(
            "--output-command did not exit within {} s",
            TIMEOUT.as_secs()
        )
    })?
}

async fn read_all(pipe: Option<impl AsyncRead + Unpin>) -> anyhow::Result<String> {
    let mut pipe = pipe
        .context("--output-command has no pipe")?
        .take(MAX_OUTPUT_MIB << 20);
    let mut bytes = Vec::new();
    pipe.read_to_end(&mut bytes).await?;
    ensure!(
        pipe.limit() > 0,
        "--output-command printed over {MAX_OUTPUT_MIB} MiB; print only the ids"
    );
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_ids_from_an_earlier_run() {
        let contents = SinkContents::parse("id\n9\n2\n", &|line| Vec::from_iter(line.parse().ok()));
        assert!(contents.has_id_above(8));
        assert!(!contents.has_id_above(9));
    }
}
