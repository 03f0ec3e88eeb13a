//! The subcommands of `plimsoll`.

use clap::{ArgAction, Parser, Subcommand};

use super::scenario::ScenarioArgs;
use super::{examples, manual};

/// Fault-injection testing for Kafka and other replicated systems
#[derive(Debug, Parser)]
#[command(name = "plimsoll", version, about, max_term_width = 100, after_help = examples::ALL)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
    /// Log to stderr: -v for major events, -vv for details. RUST_LOG sets levels per module
    #[arg(short, long, global = true, action = ArgAction::Count)]
    pub verbose: u8,
}

/// A subcommand with its arguments.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Find out which incidents a setup survives, and verify the settings that fix the rest
    #[command(after_help = examples::AUDIT)]
    Audit(super::audit::AuditArgs),
    /// Run a cluster under faults and check its guarantees
    #[command(after_help = examples::TEST)]
    Test,
    /// Watch a running cluster for losses, without injecting faults
    ///
    /// The run writes to a new topic with a partition per broker and the cluster's default settings,
    /// and lasts until Ctrl-C.
    #[command(after_help = examples::WATCH)]
    Watch,
    /// Start a cluster for your own clients, and report what it loses of their records
    ///
    /// It prints the bootstrap servers, and then takes scenario steps as JSON lines on standard input.
    /// It stops when the input closes. docs/reference/up.md describes the protocol.
    #[command(after_help = examples::UP)]
    Up,
    /// Compare what configurations lose, and how long they are down, in the same incidents
    #[command(after_help = examples::COMPARE)]
    Compare(super::compare::CompareArgs),
    /// Compare the consistency and availability of replication modes in a network partition
    #[command(after_help = examples::CAP)]
    Cap(super::cap::CapArgs),
    /// Search for bugs with generated scenarios, or repeat a test or a suite with new seeds
    #[command(after_help = examples::SOAK)]
    Soak(super::soak::SoakArgs),
    /// Reduce a run with an anomaly to a minimal scenario
    #[command(after_help = examples::SHRINK)]
    Shrink(super::shrink::ShrinkArgs),
    /// Merge the shards of a `soak` or `compare`
    #[command(after_help = examples::MERGE)]
    Merge(super::merge::MergeArgs),
    /// Rebuild the page that lists the runs and campaigns in a results directory
    #[command(after_help = examples::INDEX)]
    Index(super::index::IndexArgs),
    /// List the known bugs that `--bug` enables in the built-in broker
    #[command(after_help = examples::ZOO)]
    Zoo(crate::zoo::ZooArgs),
    /// Run a scripted sequence of faults: a bundled scenario or a TOML file
    #[command(after_help = examples::SCENARIO)]
    Scenario(ScenarioArgs),
    /// Check a stored history
    #[command(after_help = examples::CHECK)]
    Check(crate::check::CheckArgs),
    /// Convert a history between JSON lines and Jepsen's EDN
    #[command(after_help = examples::CONVERT)]
    Convert(crate::convert::ConvertArgs),
    /// Show the progress of an audit, soak or comparison
    #[command(after_help = examples::STATUS)]
    Status(super::status::StatusArgs),
    /// Heal the faults that a killed `watch --fault-commands` left on an existing cluster
    #[command(after_help = examples::HEAL)]
    Heal {
        /// Print the pending heal commands without running them
        #[arg(long)]
        dry_run: bool,
    },
    /// Check this machine's prerequisites, or whether a running broker can be tested
    #[command(after_help = examples::DOCTOR)]
    Doctor(crate::doctor::DoctorArgs),
    /// Run one node of the built-in broker
    #[command(after_help = examples::BROKER)]
    Broker(Box<plimsoll_broker::server::BrokerArgs>),
    /// Run the tests in a job file
    #[command(hide = true, name = plimsoll_run::JOB_COMMAND)]
    RunJob { file: std::path::PathBuf },
    /// Serve a compose run from inside its helper container
    #[command(hide = true)]
    ComposeHelper,
    /// Serve a fault-injecting file system until standard input closes
    #[command(hide = true)]
    DiskServer,
    /// Clean up after a compose run once standard input closes
    #[command(hide = true)]
    ComposeGuard { project: String },
    /// Complete a run's pending heals once standard input closes
    #[command(hide = true, name = plimsoll_clusters::GUARD_COMMAND)]
    HealGuard { dir: std::path::PathBuf },
    /// Print completions for a shell
    #[command(after_help = examples::COMPLETIONS)]
    Completions(manual::CompletionsArgs),
    /// Print a manual page (roff)
    #[command(after_help = examples::MAN)]
    Man(manual::ManArgs),
}

#[cfg(test)]
mod tests {
    use crate::cli::tree::documented;

    #[test]
    fn compare_completes_the_test_options() {
        let root = documented();
        let compare = root.find_subcommand("compare").expect("a subcommand");
        assert!(
            compare
                .get_arguments()
                .any(|arg| arg.get_long() == Some("min-insync"))
        );
    }

    #[test]
    fn every_visible_command_has_examples() {
        for command in documented()
            .get_subcommands()
            .filter(|command| command.get_name() != "help")
        {
            let footer = command.get_after_help().map(ToString::to_string);
            let has_examples = footer.is_some_and(|text| text.contains("Example"));
            assert!(
                command.is_hide_set() || has_examples,
                "{}",
                command.get_name()
            );
        }
    }
}
