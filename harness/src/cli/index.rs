//! `plimsoll index`, and the update of the index after other commands.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use clap::Args;
use nix::sys::signal::{SigSet, Signal};
use plimsoll_campaign::index;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::UsageError;
use plimsoll_nemesis::lab::{Stage, stage};
use plimsoll_plan::run;
use plimsoll_plan::settings::Overrides;
use plimsoll_plan::test_config::TestConfig;
use plimsoll_report::numbers::counted;

/// Arguments of `plimsoll index`.
#[derive(Debug, Args)]
pub struct IndexArgs {
    /// Directory that contains the runs and campaigns
    #[arg(default_value = "results")]
    dir: PathBuf,
}

impl IndexArgs {
    pub fn run(self) -> anyhow::Result<Exit> {
        let (dir, file) = (self.dir.display(), self.dir.join(index::FILE));
        let advice = "pass the --out directory of a run or campaign";
        ensure!(
            self.dir.is_dir(),
            UsageError(format!("{dir} is not a directory; {advice}"))
        );
        let results = index::rebuild(&self.dir)?.len() as u64;
        ensure!(
            file.exists(),
            UsageError(format!("{dir} contains no results; {advice}"))
        );
        crate::say!(
            "Index:   {} ({})",
            file.display(),
            counted(results, "result")
        );
        Ok(Exit::Valid)
    }
}

/// Runs `command`, and then updates the index of `out` however it ended.
pub fn indexed<T>(out: &Path, command: impl FnOnce() -> T) -> T {
    let result = command();
    // A command runs again inside the lab. The process outside outlives that one.
    if stage() == Stage::Launcher {
        index::update_or_warn(out);
    }
    result
}

/// Like [`indexed`], for a campaign whose own directory is `dir` if the user chose one.
pub fn indexed_at<T>(dir: Option<&Path>, out: &Path, command: impl FnOnce() -> T) -> T {
    let Some(dir) = dir else {
        return indexed(out, command);
    };
    let result = command();
    index::update_parent_or_warn(dir);
    result
}

/// Runs one test and adds it to the index.
pub fn test(overrides: &Overrides) -> anyhow::Result<Exit> {
    let config = TestConfig::resolve(overrides)?;
    indexed(&config.options.out, || {
        let result = run::test(&config);
        // A repeated Ctrl-C must not replace the run's exit code. The process exits after the update.
        let _ = SigSet::from_iter([Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP]).thread_block();
        result
    })
}
