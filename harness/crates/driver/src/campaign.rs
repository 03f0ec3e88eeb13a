//! The life of a resumable campaign, from the start of its first run to the end of its last.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::directory::{CampaignDir, resume_command};
use super::interrupt::interrupt_flag;
use super::manifest::Resumable;
use super::output::reserve_page;
use super::progress::Pace;
use super::queue::{self, RunPlan};
use super::record::RunRecord;

/// A campaign that this process is running.
pub struct Campaign<M> {
    /// Its directory, which this process has locked.
    pub dir: CampaignDir<M>,
    /// Set by the first signal.
    pub interrupted: Arc<AtomicBool>,
}

impl<M: Resumable> Campaign<M> {
    /// Announces the campaign in `dir`, which may be new or resumed, and starts to handle signals.
    ///
    /// # Errors
    /// If the signal handlers cannot be installed, or the directory is not writable.
    pub fn start(dir: CampaignDir<M>) -> anyhow::Result<Self> {
        let shard = dir.manifest.header().shard.label_suffix();
        say!("{}: {}{shard}", M::COMMAND, dir.path().display());
        reserve_page(dir.path(), M::COMMAND)?;
        let interrupted = interrupt_flag(M::COMMAND)?;
        Ok(Self { dir, interrupted })
    }

    /// Returns whether a signal has asked the campaign to stop.
    pub fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    /// Executes the runs that `plan` lacks. Returns all records, including those from before a resume.
    ///
    /// # Errors
    /// If the run log cannot be read or written, or the first runs all fail to start.
    pub fn execute<P>(&self, plan: &P, pace: Pace) -> anyhow::Result<Vec<RunRecord<P::Key>>>
    where
        P: RunPlan,
        M: Resumable<Record = RunRecord<P::Key>> + Sync,
    {
        let records = queue::execute(plan, &self.dir, pace, &self.interrupted)?;
        if self.is_interrupted() {
            self.dir.remove_unfinished_runs();
        }
        Ok(records)
    }

    /// Stores whether the campaign has run to completion.
    ///
    /// # Errors
    /// If the manifest cannot be written.
    pub fn finish(&mut self, is_complete: bool) -> anyhow::Result<()> {
        self.dir.manifest.header_mut().finished = is_complete;
        self.dir.manifest.write(self.dir.path())
    }

    /// Prints the command that continues the campaign, unless it has finished.
    pub fn print_resume_command(&self) {
        if !self.dir.manifest.header().finished {
            say!("Resume:  {}", resume_command::<M>(self.dir.path()));
        }
    }
}
