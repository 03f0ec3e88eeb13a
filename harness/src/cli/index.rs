//! `plimsoll index`, and the update of the index after other commands.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use clap::Args;

use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::UsageError;
use plimsoll_results::index;

use plimsoll_console::numbers::counted;

/// Arguments of `plimsoll index`.
#[derive(Debug, Args)]
pub struct IndexArgs {
    /// Directory that contains the results
    #[arg(default_value = "results")]
    dir: PathBuf,
}

impl IndexArgs {
    pub fn run(self) -> anyhow::Result<Exit> {
        let dir = self.dir.display();
        let file = self.dir.join(index::FILE);
        let hint = "pass the --out directory of a run or campaign";
        ensure!(
            self.dir.is_dir(),
            UsageError(format!("{dir} is not a directory; {hint}"))
        );
        let results = index::rebuild(&self.dir)?.len() as u64;
        ensure!(
            file.exists(),
            UsageError(format!("{dir} contains no results; {hint}"))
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
    index::update_or_warn(out);
    result
}

/// Like [`indexed`], for a campaign that may be resumed in its own directory `dir`.
pub fn indexed_at<T>(dir: Option<&Path>, out: &Path, command: impl FnOnce() -> T) -> T {
    let Some(dir) = dir else {
        return indexed(out, command);
    };
    let result = command();
    index::update_parent_or_warn(dir);
    result
}
