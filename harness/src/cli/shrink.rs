//! `plimsoll shrink`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use plimsoll_engine::exit::Exit;
use plimsoll_shrink::ShrinkOptions;

use super::args::OptionArgs;
use super::values::{count_up_to, parse_budget};

/// Arguments of `plimsoll shrink`.
#[derive(Debug, Args)]
pub struct ShrinkArgs {
    /// Directory of a run that found an anomaly
    #[arg(value_name = "RUN")]
    run: PathBuf,
    /// Anomaly that the scenario must still show [default: the first that is forbidden, or else the
    /// first that is permitted]
    #[arg(long, value_name = "NAME")]
    anomaly: Option<String>,
    /// Start no more runs after this much time, and keep the smallest scenario so far
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_budget)]
    time_budget: Duration,
    /// Try each smaller scenario on real processes instead of simulating it
    ///
    /// Only the built-in broker and the raw client can be simulated, so any other run needs this.
    #[arg(long)]
    real: bool,
    /// With --real, the number of runs in which a smaller scenario may show the anomaly
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = count_up_to(100), requires = "real")]
    runs: usize,
}

impl ShrinkArgs {
    pub fn run(self, options: &OptionArgs<'_>) -> anyhow::Result<Exit> {
        let options = ShrinkOptions {
            run: self.run,
            anomaly: self.anomaly,
            time_budget: self.time_budget,
            real_runs: self.real.then_some(self.runs),
            shared: options.overrides()?,
        };
        super::index::indexed(&options.shared.options().out, || {
            plimsoll_shrink::run(&options)
        })
    }
}
