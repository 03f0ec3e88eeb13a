//! `plimsoll merge`.

use std::path::PathBuf;

use clap::Args;
use plimsoll_engine::exit::Exit;
use plimsoll_spec::options::Format;

use super::args::format_parser;

/// Arguments of `plimsoll merge`.
#[derive(Debug, Args)]
pub struct MergeArgs {
    /// Directory of each shard, or the --out directory that contains it
    #[arg(value_name = "DIR", required = true)]
    dirs: Vec<PathBuf>,
    /// Directory in which the merged result gets a directory of its own
    #[arg(long, value_name = "DIR", default_value = "results")]
    out: PathBuf,
    /// Format of the result on stdout
    #[arg(long, value_parser = format_parser(), default_value = "human")]
    format: Format,
}

impl MergeArgs {
    pub fn run(self) -> anyhow::Result<Exit> {
        super::index::indexed(&self.out, || {
            plimsoll_results::merge::run(&self.dirs, &self.out, self.format)
        })
    }
}
