//! Starts a client library's adapter that is not an instance, and logs its stderr.

use std::fs;
use std::path::PathBuf;
use std::process::Stdio;

use anyhow::{Result, anyhow};
use plimsoll_engine::system::{BoundedLog, die_with_thread};
use plimsoll_nemesis::lab::Netns;
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

use super::LibraryPlan;

/// A running adapter. Dropping it kills the process.
pub(crate) struct LibraryChild {
    pub(super) process: Child,
    /// Declared after `process`, so that it is killed before its output is drained.
    pub(super) stderr: BoundedLog,
    /// The file that receives its stderr.
    pub(super) log: PathBuf,
}

impl LibraryChild {
    pub fn spawn(
        plan: &LibraryPlan,
        name: &str,
        netns: Option<&Netns>,
    ) -> Result<(Self, ChildStdin, ChildStdout)> {
        let failed = |e: std::io::Error| {
            let program = plan.command.first().map_or("", String::as_str);
            anyhow!("the producer {program} could not be started: {e}")
        };
        let no_program = || failed(std::io::Error::other("the command is empty"));
        let (program, arguments) = plan.command.split_first().ok_or_else(no_program)?;
        fs::create_dir_all(&plan.logs).map_err(failed)?;
        let log = plan.logs.join(format!("{name}.log"));
        let (stderr, pipe) = BoundedLog::open(&log).map_err(failed)?;
        let mut command = std::process::Command::new(program);
        command
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(pipe);
        die_with_thread(&mut command);
        if let Some(netns) = netns {
            netns.apply_to(&mut command);
        }
        let mut command = Command::from(command);
        let mut child = command.kill_on_drop(true).spawn().map_err(failed)?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (stdin, stdout) = pipes.ok_or_else(no_program)?;
        Ok((
            Self {
                process: child,
                stderr,
                log,
            },
            stdin,
            stdout,
        ))
    }
}
