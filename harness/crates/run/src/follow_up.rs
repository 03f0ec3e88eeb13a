//! Runs a job's follow-up script against its cluster.

use std::fs::{self, File};
use std::process::{Command, Stdio};

use anyhow::{Context, bail};
use plimsoll_engine::system::{die_with_thread, excerpt};

use crate::context::Run;

const LOG_FILE: &str = "follow-up.log";

/// Runs `script` in the run's directory. If it fails, the error has its last message.
pub fn run_follow_up(script: &str, run: Run<'_>) -> anyhow::Result<()> {
    let dir = run.record.dir.path();
    let log = File::create(dir.join(LOG_FILE))?;
    let bootstrap = run.cluster.direct_bootstrap_servers();
    let mut command = Command::new("sh");
    command
        .args(["-c", script, "sh", &bootstrap, &run.options.topic])
        .current_dir(dir)
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log);
    die_with_thread(&mut command);
    if command.status().context("starting sh")?.success() {
        return Ok(());
    }
    let output = fs::read_to_string(dir.join(LOG_FILE))?;
    // Stack frames are indented.
    let mut lines = output.lines();
    let last = lines.rfind(|line| line.starts_with(|c: char| !c.is_whitespace()));
    bail!(
        "the script failed: {} (see {})",
        excerpt(last.unwrap_or("it printed nothing")),
        dir.join(LOG_FILE).display()
    )
}
