//! Runs a command beside a node until it succeeds, as [`System::after_start`] needs to form a
//! cluster.
//!
//! [`System::after_start`]: super::System::after_start

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::bail;
use plimsoll_nemesis::inject::Target;

use super::process_group::ProcessGroup;
use super::{BoundedLog, Node, log_tail};

const POLL_INTERVAL: Duration = Duration::from_millis(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

impl Node {
    /// Runs `command` in the node's network namespace and under its host name, and appends the
    /// output to `admin.log` in its directory. The command is repeated until it succeeds, because
    /// the node may still be starting, so it must be idempotent.
    ///
    /// # Errors
    /// If the command cannot be spawned, the node exits, or
    /// [`System::start_limit`](super::System::start_limit) passes first.
    pub fn run_until_success(&self, command: impl Fn() -> Command) -> anyhow::Result<()> {
        let name = self.name();
        let limit = self.system().start_limit();
        let log = self.spec().dir.join("admin.log");
        let label = format!("{name} (admin command)");
        let started = Instant::now();
        loop {
            let mut attempt = command();
            let program = attempt.get_program().to_string_lossy().into_owned();
            let output = BoundedLog::capture(attempt.stdin(Stdio::null()), &log)?;
            let mut group = ProcessGroup::spawn(&label, attempt, self.netns().as_ref(), output)?;
            while group.leader_status()?.is_none() && started.elapsed() < limit {
                std::thread::sleep(POLL_INTERVAL);
            }
            let status = group.leader_status()?;
            group.end();
            if status.is_some_and(|status| status.success()) {
                return Ok(());
            }
            if let Some(exit) = self.unexpected_exit() {
                bail!(exit);
            }
            if started.elapsed() >= limit {
                bail!(
                    "{program} did not succeed on {name} within {} (`System::start_limit`); the end of {}:\n{}",
                    humantime::format_duration(limit),
                    log.display(),
                    log_tail(&log)
                );
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
    }
}
