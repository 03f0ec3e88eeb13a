//! The TOML file of `--fault-commands`. `docs/reference/existing-cluster.md` describes its format.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use plimsoll_broker::small_file;
use plimsoll_engine::duration::parse_duration;
use plimsoll_engine::usage::UsageError;
use plimsoll_nemesis::faults::{Effect, FaultKind, FaultSpec};
use plimsoll_systems::Template;
use serde::{Deserialize, Serialize};

/// Cuts a broker off from the others. A `partition` would promise control over single links.
pub(super) const ISOLATE: FaultKind =
    FaultKind::Custom(&FaultSpec::new("isolate", Effect::Partition));
const SHUTDOWN: FaultKind = FaultKind::Custom(&FaultSpec::new("shutdown", Effect::Shutdown));
const KINDS: [FaultKind; 4] = [FaultKind::Kill, SHUTDOWN, FaultKind::Pause, ISOLATE];

/// The two shell commands of one fault on one broker.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultCommands {
    /// Starts the fault.
    pub inject: String,
    /// Ends the fault. It may run more than once, and when `inject` had no effect.
    pub heal: String,
}

/// The time limits of each fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Timeouts {
    /// For a command to exit.
    pub command: Duration,
    /// For the fault to become visible after its command has exited.
    pub effect: Duration,
    /// For the broker to recover after the heal command has exited.
    pub recovery: Duration,
}

/// A validated file, with its variables filled in.
#[derive(Clone, Debug)]
pub(crate) struct FaultFile {
    /// The id of the only cluster on which the commands may run.
    pub cluster_id: String,
    /// The most brokers that a fault may hit.
    pub max_impaired: usize,
    /// The time limits.
    pub timeouts: Timeouts,
    /// The commands by broker id and kind of fault.
    pub commands: BTreeMap<(i32, FaultKind), FaultCommands>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawFile {
    cluster_id: String,
    max_impaired: Option<std::num::NonZeroUsize>,
    #[serde(default)]
    timeouts: RawTimeouts,
    #[serde(default)]
    faults: BTreeMap<String, FaultCommands>,
    nodes: BTreeMap<String, RawNode>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawTimeouts {
    command: Option<String>,
    effect: Option<String>,
    recovery: Option<String>,
}

#[derive(Deserialize)]
struct RawNode {
    #[serde(default)]
    faults: BTreeMap<String, FaultCommands>,
    #[serde(flatten)]
    variables: BTreeMap<String, String>,
}

impl FaultFile {
    /// Reads and validates a file.
    ///
    /// # Errors
    /// A message that names the file and the invalid entry.
    pub(crate) fn read(path: &Path) -> Result<FaultFile, UsageError> {
        let read = || FaultFile::parse(&small_file::read(path)?);
        read().map_err(|reason| UsageError(format!("{}: {reason}", path.display())))
    }

    fn parse(text: &str) -> Result<FaultFile> {
        // The parser's own message would quote the line or value, and a command may contain a password.
        let raw: RawFile = toml::from_str(text).map_err(|error| {
            let before = text.get(..error.span().map_or(0, |span| span.start));
            let line = before.unwrap_or_default().matches('\n').count() + 1;
            let message = error.message();
            match message.split_once(" \"").zip(message.rsplit_once('"')) {
                Some(((start, _), (_, end))) => anyhow!("line {line}: {start}{end}"),
                None => anyhow!("line {line}: {message}"),
            }
        })?;
        let mut commands = BTreeMap::new();
        for (name, node) in &raw.nodes {
            let id = name.parse().ok().filter(|id: &i32| *id >= 0);
            let id = id.with_context(|| {
                format!("[nodes.{name}]: expected a broker id, as in [nodes.1]")
            })?;
            let mut variables = node.variables.clone();
            variables.insert("id".to_owned(), id.to_string());
            for (fault, templates) in raw.faults.iter().chain(&node.faults) {
                let filled = fill(templates, &variables)
                    .map_err(|reason| anyhow!("{fault} of [nodes.{name}]: {reason}"))?;
                commands.insert((id, kind(fault)?), filled);
            }
        }
        if commands.is_empty() {
            bail!("there are no commands; add [faults.kill] and [nodes.ID]");
        }
        Ok(FaultFile {
            cluster_id: raw.cluster_id,
            max_impaired: raw.max_impaired.map_or(1, usize::from),
            timeouts: Timeouts {
                command: timeout("command", raw.timeouts.command, 120)?,
                effect: timeout("effect", raw.timeouts.effect, 90)?,
                recovery: timeout("recovery", raw.timeouts.recovery, 300)?,
            },
            commands,
        })
    }

    /// Returns the kinds of fault that some broker has commands for.
    pub(crate) fn kinds(&self) -> Vec<FaultKind> {
        let is_used = |kind: &FaultKind| self.commands.keys().any(|(_, used)| used == kind);
        KINDS.into_iter().filter(is_used).collect()
    }
}

fn kind(name: &str) -> Result<FaultKind> {
    let kind = KINDS.into_iter().find(|kind| kind.name() == name);
    kind.with_context(|| {
        let known = KINDS.map(FaultKind::name).join(", ");
        format!("unknown fault \"{name}\"; use one of {known}")
    })
}

fn fill(templates: &FaultCommands, variables: &BTreeMap<String, String>) -> Result<FaultCommands> {
    let command = |text: &str| match text.trim() {
        "" => bail!("a command is empty"),
        text => Template::parse(text)?.fill(variables),
    };
    Ok(FaultCommands {
        inject: command(&templates.inject)?,
        heal: command(&templates.heal)?,
    })
}

fn timeout(name: &str, text: Option<String>, default_secs: u64) -> Result<Duration> {
    match text.as_deref().map(parse_duration) {
        None => Ok(Duration::from_secs(default_secs)),
        Some(Ok(limit)) if limit.ms > 0 => Ok(Duration::from_millis(limit.ms)),
        Some(Ok(_)) => bail!("timeouts.{name} must not be 0"),
        Some(Err(reason)) => bail!("timeouts.{name}: {reason}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = r#"
cluster_id = "abc"
[faults.kill]
inject = "ssh {host} stop {id}"
heal = "ssh {host} start"
[nodes.7]
host = "a"
[nodes.8]
host = "b"
faults.kill = { inject = "other", heal = "other {host}" }
"#;

    #[test]
    fn a_node_fills_in_the_shared_commands_or_replaces_them() {
        let file = FaultFile::parse(FILE).expect("a valid file");
        assert_eq!(file.commands[&(7, FaultKind::Kill)].inject, "ssh a stop 7");
        assert_eq!(file.commands[&(8, FaultKind::Kill)].heal, "other b");
        assert_eq!(
            (file.max_impaired, file.kinds()),
            (1, vec![FaultKind::Kill])
        );
    }

    #[test]
    fn an_error_names_the_entry_without_quoting_a_command() {
        for (from, to, expected) in [
            ("cluster_id = \"abc\"", "", "missing field `cluster_id`"),
            ("heal = \"ssh {host} start\"", "", "missing field `heal`"),
            ("[faults.kill]", "[faults.wipe]", "unknown fault \"wipe\""),
            ("[nodes.7]", "[nodes.a]", "expected a broker id"),
            ("host = \"a\"", "", "kill of [nodes.7]"),
            ("stop {id}\"", "stop", "line 4"),
        ] {
            let error = FaultFile::parse(&FILE.replace(from, to))
                .expect_err(from)
                .to_string();
            assert!(
                error.contains(expected) && !error.contains("ssh"),
                "{error}"
            );
        }
    }
}
