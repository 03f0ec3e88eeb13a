//! `plimsoll shrink`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use plimsoll_campaign::shrink::{self, ShrinkOptions};
use plimsoll_engine::exit::Exit;
use plimsoll_plan::settings::Format;

use super::args::format_parser;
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
    /// Directory for the scenario and its run
    #[arg(long, value_name = "DIR", default_value = "results")]
    out: PathBuf,
    /// Output format
    #[arg(long, value_parser = format_parser(), default_value = "human")]
    format: Format,
}

impl ShrinkArgs {
    pub fn run(self) -> anyhow::Result<Exit> {
        let options = ShrinkOptions {
            run: self.run,
            anomaly: self.anomaly,
            time_budget: self.time_budget,
            real_runs: self.real,
            out: self.out,
            format: self.format,
        };
        let history = || Ok(crate::check::load(&options.run, None)?.history);
        super::index::indexed(&options.out, || shrink::run(&options, &history))
    }
}
