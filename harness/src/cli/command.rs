//! The subcommands of `plimsoll`.

use clap::{ArgAction, Parser, Subcommand};

use super::scenario::ScenarioArgs;
use super::{examples, manual};

/// Finds out whether Kafka and other replicated systems lose data when things fail
#[derive(Debug, Parser)]
#[command(name = "plimsoll", version, max_term_width = 100, after_help = examples::overview())]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
    /// Log to stderr: -v for major events, -vv for details
    #[arg(short, long, global = true, action = ArgAction::Count)]
    pub verbose: u8,
}

/// A subcommand with its arguments. The first line of each is also its line in the program's help, so
/// it has at most 65 characters.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Which incidents make my cluster lose data, and what is the fix?
    ///
    /// An audit starts a cluster and puts it through a series of incidents, such as a broker crash or a
    /// power outage. It measures the loss and the downtime of each. After an incident fails, it changes
    /// the settings and runs the incident again to verify the fix. With --app, it audits your
    /// application instead.
    ///
    /// An audit has limits of its own. By default, it exits with 1 after any loss, even one that the
    /// settings permit.
    #[command(after_help = examples::AUDIT)]
    Audit(super::audit::AuditArgs),
    /// Does a long search, such as a nightly one, find any new bugs?
    ///
    /// A soak starts one run after another until its time budget is spent, and generates a new scenario
    /// for each. With --faults, --fault-target, --fault-interval, --time-limit or --scenario, it repeats
    /// that one test with new seeds instead. If the config file has `[[soak.run]]` tables, it runs that
    /// suite of tests.
    #[command(after_help = examples::SOAK)]
    Soak(super::soak::SoakArgs),
    /// Which settings are safer, and what does that cost?
    ///
    /// A comparison puts several configurations through the same incidents. Give a test option several
    /// values to compare them, as in --min-insync 1,2,3. If the option takes a list or a command, repeat
    /// the option instead. Each combination of values is one configuration.
    ///
    /// By default, it compares acks=0, acks=1 and acks=all, the last with min.insync.replicas 1, 2 and 3.
    /// An option that chooses faults, such as --faults or --scenario, replaces the incidents.
    #[command(after_help = examples::COMPARE)]
    Compare(super::compare::CompareArgs),
    /// How many records are lost under random faults, and why?
    ///
    /// A test starts a cluster, writes and reads records while it injects faults, and then checks what
    /// became of every record. Its report says what was lost, why, and which setting prevents it.
    #[command(after_help = examples::TEST)]
    Test,
    /// What happens in one incident, or in a scenario of my own?
    ///
    /// A scenario is a script of faults, which replaces the random faults of `plimsoll test`. It may set
    /// options too, and those on the command line override them. An incident gets the sites or the
    /// consumer group that it needs. Kafka and the clients keep their default timers, so the figures
    /// predict production.
    #[command(after_help = examples::SCENARIO)]
    Scenario(ScenarioArgs),
    /// Is a cluster that is already running losing records?
    ///
    /// It creates a topic with one partition per broker and the cluster's default settings, and writes
    /// to it until you press Ctrl-C. It injects no faults unless you pass --fault-commands.
    #[command(after_help = examples::WATCH)]
    Watch,
    /// Do my own clients and tests lose records when brokers fail?
    ///
    /// It starts a cluster and prints its bootstrap servers. It then takes the steps of a scenario as
    /// JSON lines on standard input, and stops when the input closes. The fixtures for pytest and JUnit
    /// use it, and docs/reference/up.md describes the protocol.
    #[command(after_help = examples::UP)]
    Up,
    /// Which replication modes stay consistent, and which available?
    ///
    /// It runs the same key-value workload under the same network partitions in each replication mode of
    /// the built-in broker, to show the trade-off of the CAP theorem.
    #[command(after_help = examples::CAP)]
    Cap(super::cap::CapArgs),
    /// Which faults, incidents, scenarios, systems and bugs can I name?
    #[command(after_help = examples::LIST)]
    List(super::list::ListArgs),
    /// Can this machine run tests? Can this broker be tested?
    #[command(after_help = examples::DOCTOR)]
    Doctor(crate::doctor::DoctorArgs),
    /// How far along is an audit, a soak or a comparison?
    #[command(after_help = examples::STATUS)]
    Status(super::status::StatusArgs),
    /// Accept the findings of a soak, so that they fail no later one
    ///
    /// It writes each finding, with its shrunk scenario, to a file in accepted-findings. Commit that
    /// directory. A soak reads it, and fails only for another bug. Delete a file once its bug is fixed.
    #[command(after_help = examples::ACCEPT)]
    Accept(super::accept::AcceptArgs),
    /// What is the smallest scenario that repeats a finding?
    ///
    /// It removes steps, nodes, partitions and clients from a stored run for as long as the anomaly
    /// still occurs, and writes what remains as a scenario file.
    #[command(after_help = examples::SHRINK)]
    Shrink(super::shrink::ShrinkArgs),
    /// Does a stored history have anomalies?
    ///
    /// A history is the record of the operations of one run. It may come from plimsoll or from Jepsen.
    #[command(after_help = examples::CHECK)]
    Check(crate::check::CheckArgs),
    /// What did the shards of a soak or a comparison find together?
    ///
    /// A shard is the part of a soak or a comparison that one machine ran with --shard.
    #[command(after_help = examples::MERGE)]
    Merge(super::merge::MergeArgs),
    /// Which results are in a directory?
    ///
    /// It rebuilds index.html, the page that lists them. Other commands update that page by themselves,
    /// so you need this only after you have copied or deleted results.
    #[command(after_help = examples::INDEX)]
    Index(super::index::IndexArgs),
    /// Convert a history between JSON lines and Jepsen's EDN
    #[command(after_help = examples::CONVERT)]
    Convert(crate::convert::ConvertArgs),
    /// Undo the faults that a killed `watch` left on a running cluster
    ///
    /// A `watch --fault-commands` heals its own faults, even if it is killed. You need this command only
    /// if its machine went down, or if one of its commands to heal a fault failed.
    #[command(after_help = examples::HEAL)]
    Heal {
        /// Print the commands that would heal the faults, and do not run them
        #[arg(long)]
        dry_run: bool,
    },
    /// Run one node of the built-in broker
    ///
    /// The built-in broker speaks Kafka's protocol, but it is not Kafka. Other commands start it by
    /// themselves, so you need this one only to run it by hand or in a container.
    #[command(after_help = examples::BROKER)]
    Broker(Box<plimsoll_broker::server::BrokerArgs>),
    /// Print the script that completes commands in a shell
    #[command(after_help = examples::COMPLETIONS)]
    Completions(manual::CompletionsArgs),
    /// Print a manual page, for `man` to display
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
    fn every_command_has_examples() {
        for command in documented()
            .get_subcommands()
            .filter(|command| command.get_name() != "help")
        {
            let footer = command.get_after_help().map(ToString::to_string);
            let has_examples = footer.is_some_and(|text| text.contains("Example"));
            assert!(has_examples, "{}", command.get_name());
        }
    }
}
