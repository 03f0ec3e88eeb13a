//! `plimsoll shrink`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use plimsoll_campaign::shrink::{self, ShrinkOptions};
use plimsoll_engine::exit::Exit;

use super::args::OptionArgs;
use super::values::{count_up_to, parse_budget};

/// Arguments of `plimsoll shrink`.
#[derive(Debug, Args)]
pub struct ShrinkArgs {
    /// Directory of a run with an anomaly
    #[arg(value_name = "RUN")]
    run: PathBuf,
    /// Anomaly to preserve [default: the first violation, or else the first permitted anomaly]
    #[arg(long, value_name = "NAME")]
    anomaly: Option<String>,
    /// Stop after this time and keep the smallest run so far
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_budget)]
    time_budget: Duration,
    /// Run each candidate up to N times on real processes instead of simulating it
    #[arg(long, value_name = "N", value_parser = count_up_to(100))]
    real: Option<usize>,
}

impl ShrinkArgs {
    pub fn run(self, options: &OptionArgs<'_>) -> anyhow::Result<Exit> {
        let options = ShrinkOptions {
            run: self.run,
            anomaly: self.anomaly,
            time_budget: self.time_budget,
            real_runs: self.real,
            shared: options.overrides()?,
        };
        super::index::indexed(&options.shared.options().out, || shrink::run(&options))
    }
}
