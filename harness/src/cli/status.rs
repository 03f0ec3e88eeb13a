//! `plimsoll status`.

use std::path::PathBuf;

use clap::Args;

/// Arguments of `plimsoll status`.
#[derive(Debug, Args)]
pub struct StatusArgs {
    /// Directory of a soak or comparison [default: the newest one in results]
    pub dir: Option<PathBuf>,
    /// Keep printing completed runs until the campaign ends
    #[arg(long, short)]
    pub follow: bool,
}
