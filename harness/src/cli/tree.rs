//! Builds the command tree of a program: its subcommands, their test options and the grouped help.

use clap::{Command, CommandFactory};
use plimsoll_audit::FAULT_OPTIONS;
use plimsoll_clusters::{WATCH_OPTIONS, capabilities};
use plimsoll_run::Components;
use plimsoll_spec::UP_OPTIONS;
use plimsoll_spec::options::{Key, Overrides, Setting};
use plimsoll_systems::SystemChoice;

use super::args::{add_options, address_argument, system_argument};
use super::command::Cli;

/// The subcommands in the order of the help.
const GROUPS: [(&str, &[&str]); 5] = [
    ("Start here", &["audit", "soak", "compare", "test"]),
    ("Other ways to test", &["scenario", "watch", "up", "cap"]),
    ("Before a test", &["list", "doctor"]),
    (
        "Results",
        &["status", "accept", "shrink", "check", "merge", "index"],
    ),
    (
        "Tools",
        &["convert", "heal", "broker", "completions", "man"],
    ),
];
/// The subcommands that would ignore a program's own system, workload, checkers or faults.
const BUNDLED_ONLY: [&str; 5] = ["audit", "watch", "up", "shrink", "cap"];
/// The subcommands whose system can be named without a flag.
const TAKE_SYSTEM: [&str; 5] = ["audit", "compare", "soak", "test", "scenario"];
const WATCH_ONLY: [Key; 5] = [
    Key::BootstrapServer,
    Key::MayStop,
    Key::KeepTopic,
    Key::FaultCommands,
    Key::DryRun,
];

/// A test program: the code that it adds, and the options that it sets.
#[derive(Default)]
pub struct Program {
    pub components: Components,
    pub defaults: Overrides,
}

impl Program {
    /// Returns whether this is a named test, rather than the `plimsoll` command.
    pub(super) fn is_named(&self) -> bool {
        self.components.name.is_some()
    }

    /// Returns the test options that a subcommand takes.
    pub(super) fn options_of(&self, command: &str) -> Vec<Key> {
        let is_common = |key: &Key| *key != Key::EnableFaults && !WATCH_ONLY.contains(key);
        // Only the runs of a campaign have a timeout.
        let is_for_one_run = |key: &Key| is_common(key) && *key != Key::RunTimeout;
        // A campaign needs new clusters, and chooses many faults by itself.
        let is_for_campaign = |key: &Key| is_common(key) && *key != Key::InPlace;
        let is_for_output = |key: &Key| matches!(key, Key::Out | Key::Format | Key::RunTimeout);
        let takes = |key: &Key| match command {
            "watch" => WATCH_OPTIONS.contains(key),
            "up" => UP_OPTIONS.contains(key),
            "test" => is_for_one_run(key),
            "scenario" => is_for_one_run(key) && *key != Key::Scenario,
            "compare" | "soak" => is_for_campaign(key),
            "audit" => {
                *key == Key::BootstrapServer
                    || (is_for_campaign(key) && !FAULT_OPTIONS.contains(key))
            }
            "cap" => is_for_output(key) || matches!(key, Key::Simulate | Key::Seed),
            "shrink" => is_for_output(key),
            _ => false,
        };
        let all = Key::ALL.iter().copied();
        all.filter(|key| takes(key) && self.components.accepts(*key))
            .collect()
    }

    /// Returns the command tree.
    pub(super) fn command(&self) -> Command {
        let mut root = Cli::command().mut_subcommands(|command| self.subcommand(command));
        if let Some(name) = self.components.name {
            root = root
                .name(name)
                .about("Without a command, the program runs `test`")
                .after_help(None);
        }
        let template = help_template(&root);
        root.help_template(template)
    }

    /// Returns whether the program has a subcommand.
    pub(super) fn offers(&self, command: &str) -> bool {
        !self.is_named() || !BUNDLED_ONLY.contains(&command)
    }

    fn subcommand(&self, mut command: Command) -> Command {
        let name = command.get_name().to_owned();
        if self.is_named() {
            let others =
                "Other commands, such as scenario, compare and soak, are listed by `help`.";
            command = command.hide(!self.offers(&name)).after_help(None);
            if name == "test" {
                command = command.after_help(others);
            }
        }
        let defaults = match name.as_str() {
            "watch" => {
                capabilities(
                    &[Setting::System(SystemChoice::EXISTING)]
                        .into_iter()
                        .collect(),
                )
                .defaults
            }
            "cap" => Overrides::default().with(Setting::Seed(1)),
            _ => self.defaults.clone(),
        };
        let keys = self.options_of(&name);
        if keys.is_empty() {
            return command;
        }
        if TAKE_SYSTEM.contains(&name.as_str()) && keys.contains(&Key::System) {
            command = command.arg(system_argument(&name));
        } else if name == "watch" {
            command = command.arg(address_argument());
        }
        replace_help(add_options(command, &keys, &defaults), own_help(&name))
    }
}

/// Returns the help of the test options that mean something else in `command`.
fn own_help(command: &str) -> &'static [(Key, &'static str)] {
    match command {
        "audit" => &[
            (
                Key::BootstrapServer,
                "Brokers of a running cluster to copy. It requires --like-topic",
            ),
            (
                Key::Partitions,
                "Number of partitions of the topic [default: that of a Compose project's topics or brokers, or else 4]",
            ),
            (
                Key::ReplicationFactor,
                "Number of replicas per partition [default: that of a Compose project's topics or brokers, or else 3]",
            ),
        ],
        "scenario" => &[(
            Key::TimeLimit,
            "How long the scenario may take [default: its own limit, or else 30m]",
        )],
        "cap" => &[(Key::Seed, "Seed for the random choices [default: 1]")],
        "watch" => &[
            (
                Key::Partitions,
                "Number of partitions of the topic [default: one per broker]",
            ),
            (
                Key::ReplicationFactor,
                "Number of replicas per partition [default: the cluster's]",
            ),
            (Key::Rate, "Operations per second [default: 50]"),
            (
                Key::Faults,
                "With `none`, the run can pass even if nothing happened to the cluster",
            ),
            (
                Key::TimeLimit,
                "How long to write and read [default: until Ctrl-C]",
            ),
        ],
        "up" => &[
            (
                Key::Faults,
                "Keep injecting these faults at random, instead of taking steps. `plimsoll list faults` describes them",
            ),
            (
                Key::Partitions,
                "Number of partitions of a new topic, unless its creator chooses one [default: 1]",
            ),
            (
                Key::TopicConfig,
                "Settings of a topic that a `topic` request creates",
            ),
        ],
        _ => &[],
    }
}

fn replace_help(command: Command, helps: &[(Key, &'static str)]) -> Command {
    command.mut_args(
        |arg| match helps.iter().find(|(key, _)| arg.get_id() == key.name()) {
            Some((_, help)) => arg.help(help).long_help(None),
            None => arg,
        },
    )
}

/// Returns the `plimsoll` command tree for completions, manual pages and the reference.
pub fn documented() -> Command {
    let mut root = Program::default().command();
    root.build();
    root
}

/// clap lists subcommands under one heading only.
fn help_template(root: &Command) -> String {
    let mut text = "{about}\n\n{usage-heading} {usage}\n".to_owned();
    let style = root.get_styles().get_header();
    for (heading, names) in GROUPS {
        let commands = names.iter().filter_map(|name| root.find_subcommand(name));
        let row = |command: &Command| {
            Some(format!(
                "  {:<13}{}\n",
                command.get_name(),
                command.get_about()?
            ))
        };
        let rows = String::from_iter(
            commands
                .filter(|command| !command.is_hide_set())
                .filter_map(row),
        );
        text += &format!("\n{style}{heading}:{style:#}\n{rows}");
    }
    text + &format!("\n{style}Options:{style:#}\n{{options}}{{after-help}}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_one_group() {
        let root = Program::default().command();
        for command in root.get_subcommands() {
            let groups = GROUPS
                .iter()
                .filter(|(_, names)| names.contains(&command.get_name()));
            assert_eq!(groups.count(), 1, "{}", command.get_name());
        }
    }

    #[test]
    fn the_list_of_commands_fits_80_columns() {
        let help = Program::default().command().render_help().to_string();
        for line in help.lines() {
            assert!(line.len() <= 80, "{line}");
        }
    }

    #[test]
    fn test_has_at_most_fifty_flags() {
        let root = Program::default().command();
        let count = root
            .find_subcommand("test")
            .unwrap()
            .get_arguments()
            .filter(|arg| !arg.is_positional())
            .count();
        assert!(
            count <= 50,
            "{count} flags; prefer a better default, or mark the option as tuning"
        );
    }
}
