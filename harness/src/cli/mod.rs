//! The command line: which subcommands there are, and who does their work.
//! Nothing else imports this.

mod dispatch;
pub mod examples;
mod manual;

use clap::{Args, Parser, Subcommand};

use crate::bench::BenchArgs;
use crate::settings::TestArgs;

/// Shows how much a replicated log may suffer and still keep what it acknowledged.
#[derive(Debug, Parser)]
#[command(name = "plimsoll", version, about, max_term_width = 100, after_help = examples::ALL)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
}

/// What to do.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a cluster under faults and judge what it kept
    #[command(after_help = examples::TEST)]
    Test(Box<TestArgs>),
    /// Run the same workload, faults and seeds over several settings (repeat an option to vary it)
    #[command(after_help = crate::compare::EXAMPLES)]
    Compare(CompareArgs),
    /// Take every scheme of replication through the same cut, and show what each kept and gave up
    #[command(after_help = examples::CAP)]
    Cap(crate::cap::CapArgs),
    /// Run many seeds in virtual time, on all cores, and keep the first that fails
    #[command(after_help = crate::explore::EXAMPLES)]
    Explore(ExploreArgs),
    /// Run a suite over and over for hours, each run with a seed of its own
    #[command(after_help = examples::SOAK)]
    Soak(crate::soak::SoakArgs),
    /// Make a run that shows an anomaly as small as it can be
    #[command(after_help = examples::SHRINK)]
    Shrink(crate::shrink::ShrinkArgs),
    /// Join what the shards of an `explore`, `soak` or `compare` found on several machines
    #[command(after_help = examples::MERGE)]
    Merge(crate::merge::MergeArgs),
    /// List the known bugs that `--bug` switches on in the built-in broker
    #[command(after_help = examples::ZOO)]
    Zoo(crate::zoo::ZooArgs),
    /// Run a scripted sequence of faults: a bundled scenario or a TOML file
    #[command(after_help = examples::SCENARIO)]
    Scenario(ScenarioArgs),
    /// Judge a stored history again
    #[command(after_help = examples::CHECK)]
    Check(crate::check::CheckArgs),
    /// Write a history in another format, for Elle and Knossos or from them
    #[command(after_help = examples::CONVERT)]
    Convert(crate::convert::ConvertArgs),
    /// Show how far a soak or a comparison is, from another terminal
    #[command(after_help = examples::STATUS)]
    Status(crate::status::StatusArgs),
    /// Say what this machine permits, or whether a running broker can be tested
    #[command(after_help = examples::DOCTOR)]
    Doctor(crate::doctor::DoctorArgs),
    /// Run one broker under test
    #[command(after_help = examples::BROKER)]
    Broker(Box<plimsoll_broker::server::BrokerArgs>),
    /// Send records with librdkafka, as standard input says (docs/CLIENTS.md)
    #[command(hide = true)]
    Producer,
    /// Serve a compose run from inside its helper container
    #[command(hide = true)]
    ComposeHelper,
    /// Clean up after a compose run once standard input closes
    #[command(hide = true)]
    ComposeGuard { project: String },
    /// Measure how many operations a second the harness can record
    #[command(after_help = examples::BENCH)]
    Bench(BenchArgs),
    /// Print completions for a shell
    #[command(after_help = examples::COMPLETIONS)]
    Completions(manual::CompletionsArgs),
    /// Print a manual page (roff)
    #[command(after_help = examples::MAN)]
    Man(manual::ManArgs),
}

/// Options of `compare` beside those of `test`.
#[derive(Debug, Args)]
#[command(disable_help_flag = true)]
pub struct CompareArgs {
    /// Options of `test`; repeat one to make a cell for each value. Also `--runs`, `--min-runs`,
    /// `--precision`, `--budget`, `--jobs`, `--shard`, `--out` and `--resume` (`plimsoll compare --help`)
    #[arg(
        trailing_var_arg = true,
        allow_hyphen_values = true,
        value_name = "OPTIONS"
    )]
    pub rest: Vec<String>,
}

/// Options of `explore` beside those of `test`.
#[derive(Debug, Args)]
#[command(disable_help_flag = true)]
pub struct ExploreArgs {
    /// Options of `test`, and `--runs`, `--time-budget`, `--jobs` and `--shard` (`plimsoll explore --help`)
    #[arg(
        trailing_var_arg = true,
        allow_hyphen_values = true,
        value_name = "OPTIONS"
    )]
    pub rest: Vec<String>,
}

/// A scenario by name or file, with options of `test` that override its own.
#[derive(Debug, Args)]
pub struct ScenarioArgs {
    /// A name from --list, or a TOML file
    #[arg(required_unless_present = "list")]
    pub name: Option<String>,
    /// List the bundled scenarios
    #[arg(long, exclusive = true)]
    pub list: bool,
    /// Options of `test`; stories take none
    #[arg(
        trailing_var_arg = true,
        allow_hyphen_values = true,
        value_name = "OPTIONS"
    )]
    pub rest: Vec<String>,
}
