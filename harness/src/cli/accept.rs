//! `plimsoll accept`.

use std::path::PathBuf;

use clap::Args;
use plimsoll_engine::exit::Exit;

/// Arguments of `plimsoll accept`.
#[derive(Debug, Args)]
pub struct AcceptArgs {
    /// Directory of a soak
    #[arg(value_name = "SOAK", default_value = "results/latest")]
    soak: PathBuf,
    /// Name of a finding, as the soak's summary shows it [default: all new ones that were repeated or explained]
    #[arg(value_name = "FINDING")]
    findings: Vec<String>,
    /// Directory to write to [default: the one from which the soak read its accepted findings]
    #[arg(long, value_name = "DIR")]
    accepted: Option<PathBuf>,
}

impl AcceptArgs {
    pub fn run(self) -> anyhow::Result<Exit> {
        plimsoll_soak::accept(&self.soak, &self.findings, self.accepted)
    }
}
