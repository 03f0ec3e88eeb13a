//! `plimsoll status`.

use std::path::PathBuf;

use clap::Args;

/// Arguments of `plimsoll status`.
#[derive(Debug, Args)]
pub struct StatusArgs {
    /// Directory of an audit, a soak or a comparison [default: the newest one in results]
    pub dir: Option<PathBuf>,
    /// Keep printing each run as it completes, until the last one
    #[arg(long, short)]
    pub follow: bool,
}
