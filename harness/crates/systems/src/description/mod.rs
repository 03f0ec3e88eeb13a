//! System descriptions: TOML files that define how to start a Kafka-compatible broker, a NATS
//! server or a key-value store. See `docs/reference/systems.md` for the format.

mod declarations;
mod dry_run;
mod guarantees;
mod node_path;
mod raw;
mod template;
mod validator;

use std::collections::BTreeMap;
use std::path::Path;

use nix::sys::signal::Signal;
use plimsoll_broker::small_file;
use plimsoll_checkers::guarantees::StoreGuarantees;
use plimsoll_engine::duration::Duration;
use plimsoll_engine::system::Ports;
use plimsoll_nemesis::faults::FileClass;
use plimsoll_workloads::clients::registers::StoreProtocol;

pub(crate) use self::node_path::check_node_path;
use self::raw::RawDescription;
pub use self::template::{Template, Values};
use self::validator::Validator;
use super::choice::Argument;
use super::maven::Artifact;
use super::{ProgramSource, bundled};
use crate::SystemChoice;
use crate::settings_file::only_for_audit;

/// An unreadable or invalid description. Validation errors name the file, line and field.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct DescriptionError(pub String);

/// The protocol that a system's clients use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// The Kafka protocol.
    Kafka,
    /// NATS with JetStream.
    Nats,
    /// The protocol of a key-value store.
    Store(StoreProtocol),
}

impl Protocol {
    /// Returns whether plimsoll's own crates have a client. For other protocols, the program supplies one.
    pub fn has_bundled_client(self) -> bool {
        self != Protocol::Nats
    }

    /// Returns the key-value protocol, or `None` for a log.
    pub fn store(self) -> Option<StoreProtocol> {
        match self {
            Protocol::Store(protocol) => Some(protocol),
            Protocol::Kafka | Protocol::Nats => None,
        }
    }
}

/// The interface through which the harness reads replica state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The Kafka protocol on the client port.
    Protocol,
    /// The built-in broker's admin port.
    Admin,
}

/// The roles that a node may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Roles {
    /// Both broker and controller.
    Combined,
    /// Broker only.
    Broker,
    /// Controller only.
    Controller,
}

/// A file that is written for each node before its first start.
#[derive(Clone, Debug)]
pub struct FileTemplate {
    /// The path, relative to the node directory. Entries with the same path are concatenated.
    pub path: Template,
    /// The roles that get this file. Empty means all.
    pub roles: Vec<Roles>,
    /// If set, the text is repeated with the variables of each selected node.
    pub each: Option<NodeSelector>,
    /// A variable that must be non-empty for the text to be written. With `each`, it is evaluated
    /// per selected node.
    pub when: Option<String>,
    /// The contents.
    pub text: Template,
}

/// A variable that joins one rendered item per selected node.
#[derive(Clone, Debug)]
pub struct ListTemplate {
    /// The nodes to include.
    pub each: NodeSelector,
    /// The template of one item.
    pub text: Template,
    /// The text between items.
    pub between: String,
}

/// Selects the nodes for which a template is repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeSelector {
    /// All brokers, including combined nodes.
    Broker,
    /// All controllers, including combined nodes.
    Controller,
    /// All nodes except the one being configured.
    Other,
}

/// Options of the failover manager. Each is enabled if it renders to a non-empty string.
#[derive(Clone, Debug)]
pub struct FailoverOptions {
    /// Whether the old primary is killed before a standby is promoted.
    pub fencing: Template,
    /// Whether commits wait for one standby. If so, promotion requires a response from every
    /// standby.
    pub synchronous: Template,
}

/// The commands that prepare and start a node.
#[derive(Clone, Debug)]
pub struct Program {
    /// Commands that run once, before the first start.
    pub prepare: Vec<Vec<Template>>,
    /// The server's program and arguments.
    pub command: Vec<Template>,
}

/// Arguments that are appended to a command if a variable is non-empty.
#[derive(Clone, Debug)]
pub struct OptionalArgs {
    /// The name of the variable.
    pub when: String,
    /// Whether the arguments apply to the `prepare` commands instead of the server command.
    pub to_prepare: bool,
    /// The arguments to append.
    pub args: Vec<Template>,
}

/// A validated system description.
#[derive(Clone, Debug)]
pub struct Description {
    /// The name shown in reports.
    pub name: Template,
    /// The source of replica state.
    pub state: State,
    /// The client protocol.
    pub speaks: Protocol,
    /// A key-value store's guarantees, each with the variables that must be non-empty for it to
    /// apply.
    pub guarantees: Vec<(Vec<String>, StoreGuarantees)>,
    /// Whether the commands need Java and Apache Kafka's jars.
    pub needs_kafka: bool,
    /// Maven artifacts to download. The first is the server.
    pub jars: Vec<Artifact>,
    /// Required executables, each with the variable that receives its path.
    pub programs: Vec<(String, ProgramSource)>,
    /// The ports that every node listens on.
    pub ports: Ports,
    /// Time limit for startup.
    pub start_limit: Duration,
    /// Time limit for the cluster to recover after faults are healed.
    pub settle_limit: Duration,
    /// A node that exits within this time after starting is restarted, as a supervisor would do.
    pub start_again: Option<Duration>,
    /// Defaults for `plimsoll test` options, by long name.
    pub options: Vec<(String, String)>,
    /// The options that do not apply to this system, each with the reason.
    pub unsupported: BTreeMap<String, String>,
    /// The timers that the description changes, in milliseconds. Reports list them next to downtime.
    pub timers: BTreeMap<String, u64>,
    /// User-defined variables in file order. Each may refer to earlier ones.
    pub vars: Vec<(String, Template)>,
    /// List variables. They are rendered after `vars`, which therefore cannot refer to them.
    pub lists: Vec<(String, ListTemplate)>,
    /// Present if the harness must manage failover for this system.
    pub failover_manager: Option<FailoverOptions>,
    /// The commands of a node.
    pub program: Program,
    /// The commands of a dedicated controller, if different.
    pub controller: Option<Program>,
    /// Conditional command arguments.
    pub optional: Vec<OptionalArgs>,
    /// Environment variables for all commands.
    pub env: BTreeMap<String, Template>,
    /// The data directory, relative to the node directory.
    pub data: String,
    /// The directory of a partition's segments, if they use Kafka's format.
    pub partition: Option<Template>,
    /// Globs for the files with records, relative to the data directory.
    pub record_files: Vec<String>,
    /// Globs for the other classes of file that `bit-flip` and `truncate` may damage.
    pub other_files: BTreeMap<FileClass, Vec<String>>,
    /// The entries of the data directory that `wipe` keeps.
    pub metadata: Vec<String>,
    /// Whether a key-value store syncs each write before it acknowledges it.
    pub synced: Option<Template>,
    /// The signal for a graceful shutdown.
    pub stop: Signal,
    /// Log files other than `broker.log`, relative to the node directory.
    pub logs: Vec<String>,
    /// Files to write before a node's first start.
    pub files: Vec<FileTemplate>,
}

impl Description {
    /// Loads the description of `system`.
    ///
    /// # Errors
    /// If the description is unreadable or invalid, or an overridden variable does not exist.
    pub fn load(system: &SystemChoice) -> Result<Description, DescriptionError> {
        let mut description = match &system.argument {
            Argument::DescriptionFile(path) => Description::read(path)?,
            Argument::SettingsFile(path) => return Err(DescriptionError(only_for_audit(path))),
            _ => Description::parse(system.properties.name, system.properties.description)?,
        };
        if let Argument::Variables(vars) = &system.argument {
            for (name, value) in vars.iter() {
                description.set(name, value)?;
            }
        }
        if let Argument::Version(version) = &system.argument
            && let Some((_, server)) = description.programs.first_mut()
            && let Some(module) = &mut server.go
        {
            module.version.clone_from(version);
        }
        Ok(description)
    }

    /// Returns whether any file, command, variable or condition refers to the variable `name`.
    pub fn uses(&self, name: &str) -> bool {
        let programs = std::iter::once(&self.program).chain(&self.controller);
        let commands =
            programs.flat_map(|program| program.prepare.iter().chain([&program.command]));
        let mut templates = commands
            .flatten()
            .chain(self.optional.iter().flat_map(|optional| &optional.args))
            .chain(self.files.iter().flat_map(|file| [&file.path, &file.text]))
            .chain(self.vars.iter().map(|(_, template)| template))
            .chain(self.lists.iter().map(|(_, list)| &list.text))
            .chain(self.env.values());
        let mut conditions = self
            .files
            .iter()
            .filter_map(|file| file.when.as_ref())
            .chain(self.optional.iter().map(|optional| &optional.when));
        templates.any(|template| template.names().any(|used| used == name))
            || conditions.any(|used| used == name)
    }

    /// Returns whether the nodes keep their data where storage faults act.
    pub fn has_data_dir(&self) -> bool {
        self.uses("data") || self.uses("log_dirs")
    }

    /// Overrides a variable with a literal value.
    ///
    /// # Errors
    /// If `[vars]` does not define `name`.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), DescriptionError> {
        let known: Vec<&str> = self.vars.iter().map(|(name, _)| name.as_str()).collect();
        let known = known.join(", ");
        let var = self.vars.iter_mut().find(|(known, _)| known == name);
        let (_, template) = var.ok_or_else(|| {
            DescriptionError(format!(
                "the system has no variable {name}; available: {known}"
            ))
        })?;
        *template = Template::plain(value);
        Ok(())
    }

    /// Reads a description from a file.
    ///
    /// # Errors
    /// If the file is unreadable, too large or invalid.
    pub fn read(path: &Path) -> Result<Description, DescriptionError> {
        let shown = path.display().to_string();
        let text = small_file::read(path).map_err(|e| {
            DescriptionError(format!("cannot read system description {shown}: {e}"))
        })?;
        Description::parse(&shown, &text)
    }

    /// Loads a bundled description.
    ///
    /// # Errors
    /// If no bundled system is named `name`.
    pub fn built_in(name: &str) -> Result<Description, DescriptionError> {
        let system = bundled::find(name)
            .ok_or_else(|| DescriptionError(format!("unknown bundled system {name}")))?;
        Description::parse(name, system.description)
    }

    /// Parses and validates `text`. `file` is used only in error messages.
    ///
    /// # Errors
    /// If the TOML is malformed or a field is invalid.
    pub fn parse(file: &str, text: &str) -> Result<Description, DescriptionError> {
        let raw: RawDescription = toml::from_str(text)
            .map_err(|e| DescriptionError(format!("{file}: {}", e.to_string().trim_end())))?;
        Validator::new(file, text, &raw).description(raw)
    }
}

#[cfg(test)]
mod tests;
