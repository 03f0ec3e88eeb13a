//! The guard is a child process that completes the pending heals when its standard input closes. The
//! same code therefore runs after success, an error, a panic and SIGKILL.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, ensure};
use plimsoll_engine::signals::ShutdownSignals;

use super::pending::{HealStore, LockedStore};

/// The hidden subcommand that runs the guard. Its argument is the directory of a cluster's pending heals.
pub const GUARD_COMMAND: &str = "heal-guard";

/// The run's handle on its guard. Dropping it waits for the heals.
pub struct HealGuard {
    child: Child,
    locked: LockedStore,
}

impl HealGuard {
    /// Spawns the guard. It shares the lock, so that no other run starts before the heals are done.
    ///
    /// # Errors
    /// If the process cannot be started.
    pub fn start(locked: LockedStore) -> anyhow::Result<HealGuard> {
        let mut command = Command::new("/proc/self/exe");
        command
            .arg0("plimsoll")
            .arg(GUARD_COMMAND)
            .arg(locked.store.dir());
        command
            .stdin(Stdio::piped())
            .stdout(locked.lock.try_clone()?)
            .process_group(0);
        let child = command
            .spawn()
            .context("starting the process that heals faults")?;
        Ok(HealGuard { child, locked })
    }

    /// Returns the store that the guard heals.
    pub fn store(&self) -> &HealStore {
        &self.locked.store
    }

    /// Lets the guard heal what is left, and waits until it is done.
    ///
    /// # Errors
    /// If a heal is still pending.
    pub fn finish(mut self) -> anyhow::Result<()> {
        self.child.wait()?;
        let pending = self.store().pending()?;
        let labels = Vec::from_iter(pending.iter().map(|heal| heal.label()));
        ensure!(
            labels.is_empty(),
            "the {} may still be active; run `plimsoll heal`",
            labels.join(" and the ")
        );
        Ok(())
    }
}

impl Drop for HealGuard {
    fn drop(&mut self) {
        // Waiting closes the guard's input. It prints its own errors.
        let _ = self.child.wait();
    }
}

/// Blocks the guard until its run has ended, however that happens.
///
/// # Errors
/// If the signal handlers cannot be installed.
pub(crate) fn await_end_of_run() -> io::Result<()> {
    // CI runners cancel a job by signaling all of its processes. Unlike a signal mask, handlers are
    // not inherited by the heal commands. They stay installed after the runtime is dropped.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    runtime.block_on(async { ShutdownSignals::new() })?;
    // A read error also means that the run is gone.
    let _ = io::copy(&mut io::stdin(), &mut io::sink());
    Ok(())
}
