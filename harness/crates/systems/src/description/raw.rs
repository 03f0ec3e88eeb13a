//! The TOML schema of a description, with source spans for validation errors.

use std::collections::BTreeMap;

use plimsoll_checkers::guarantees::GuaranteedLevel;
use plimsoll_nemesis::faults::FileClass;
use serde::Deserialize;
use toml::Spanned;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawDescription {
    pub name: Spanned<String>,
    pub state: Option<Spanned<String>>,
    /// The client protocol. Defaults to Kafka.
    pub speaks: Option<Spanned<String>>,
    /// A key-value store's guarantees. The last entry whose `when` variables are all non-empty
    /// applies.
    #[serde(default)]
    pub guarantees: Vec<RawGuarantees>,
    pub needs: Option<Spanned<String>>,
    /// Maven artifacts as `GROUP:NAME:VERSION`. The first is the server.
    #[serde(default)]
    pub jars: Vec<Spanned<String>>,
    /// Required executables, keyed by the variable that receives the path.
    #[serde(default)]
    pub programs: BTreeMap<Spanned<String>, RawProgram>,
    pub ports: RawPorts,
    #[serde(default)]
    pub limits: RawLimits,
    /// Defaults for `plimsoll test` options.
    #[serde(default)]
    pub options: BTreeMap<Spanned<String>, toml::Value>,
    /// The options that do not apply, each with the reason.
    #[serde(default)]
    pub unsupported: BTreeMap<String, String>,
    #[serde(default)]
    pub timers: BTreeMap<String, u64>,
    #[serde(default)]
    pub vars: BTreeMap<Spanned<String>, Spanned<String>>,
    /// Variables that join one item per node.
    #[serde(default)]
    pub lists: BTreeMap<Spanned<String>, RawList>,
    /// Present if the harness must manage failover.
    #[serde(rename = "keeper")]
    pub failover_manager: Option<RawFailover>,
    pub node: RawNode,
    /// The commands of a dedicated controller, if different from a broker's.
    pub controller: Option<RawController>,
    #[serde(default)]
    pub file: Vec<RawFile>,
}

fn yes() -> bool {
    true
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawGuarantees {
    #[serde(default)]
    pub when: Vec<Spanned<String>>,
    pub level: GuaranteedLevel,
    pub keeps_acknowledged: bool,
    #[serde(default)]
    pub fresh_reads: bool,
    #[serde(default = "yes")]
    pub converges: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawProgram {
    /// The executable's file name. Defaults to the variable name.
    pub file: Option<Spanned<String>>,
    /// The Debian package that provides it.
    pub package: Option<String>,
    /// The Go module to build it from, as `MODULE@vVERSION`.
    pub go: Option<Spanned<String>>,
    /// Directories to search before `PATH`. One component of each may be `*`.
    #[serde(default)]
    pub places: Vec<Spanned<String>>,
    /// The argument that prints the version.
    pub version: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawList {
    pub each: Spanned<String>,
    pub text: Spanned<String>,
    /// The separator between items.
    #[serde(default = "comma")]
    pub between: String,
}

/// Failover options. Each is enabled if it renders to a non-empty string.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawFailover {
    pub fencing: Spanned<String>,
    pub synchronous: Spanned<String>,
}

fn comma() -> String {
    ",".to_owned()
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawPorts {
    pub client: Spanned<u16>,
    pub replication: Option<Spanned<u16>>,
    pub controller: Option<Spanned<u16>>,
    pub admin: Option<Spanned<u16>>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawLimits {
    pub start: Option<Spanned<String>>,
    pub settle: Option<Spanned<String>>,
    pub start_again: Option<Spanned<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawNode {
    #[serde(default)]
    pub prepare: Vec<Spanned<Vec<Spanned<String>>>>,
    pub command: Spanned<Vec<Spanned<String>>>,
    #[serde(default)]
    pub optional: Vec<RawOptional>,
    #[serde(default)]
    pub env: BTreeMap<String, Spanned<String>>,
    pub data: Option<Spanned<String>>,
    pub partition: Option<Spanned<String>>,
    #[serde(default)]
    pub record_files: Vec<String>,
    #[serde(default)]
    pub files: BTreeMap<FileClass, Vec<String>>,
    #[serde(default)]
    pub metadata: Vec<String>,
    pub synced: Option<Spanned<String>>,
    pub stop: Option<Spanned<String>>,
    #[serde(default)]
    pub logs: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawController {
    pub command: Spanned<Vec<Spanned<String>>>,
    #[serde(default)]
    pub prepare: Vec<Spanned<Vec<Spanned<String>>>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawOptional {
    pub when: Spanned<String>,
    /// The target of the arguments: `command` (the default) or `prepare`.
    pub to: Option<Spanned<String>>,
    pub args: Vec<Spanned<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawFile {
    pub path: Spanned<String>,
    #[serde(default, rename = "for")]
    pub roles: Vec<Spanned<String>>,
    /// Repeats the text with the variables of each selected node.
    pub each: Option<Spanned<String>>,
    /// A variable that must be non-empty for the text to be written.
    pub when: Option<Spanned<String>>,
    pub text: Spanned<String>,
}
