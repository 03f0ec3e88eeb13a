//! Implements [`System`] by rendering the templates of a [`Description`].

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use nix::sys::signal::Signal;
use plimsoll_engine::system::{DataDir, Layout, Node, NodeSpec, Ports, System};
use plimsoll_nemesis::faults::TargetRole;

use super::description::{
    FileTemplate, NodeSelector, Program, Roles, Template, Values, check_node_path,
};
use super::{Description, Topology, preparation};
use crate::failover_manager::{FailoverConfig, FailoverManager, ManagedServer};

/// Kafka's default `broker.heartbeat.interval.ms`.
const HEARTBEAT_MS_MAX: u64 = 2000;

/// Settings that apply to every node. Each is available as a template variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterSettings {
    /// How long a follower may lag before it leaves the ISR (`replica.lag.time.max.ms`).
    pub replica_lag_time_max_ms: u64,
    /// Maximum follower lag in records, as in Kafka before 0.9. Used by the built-in broker.
    pub replica_lag_max_messages: Option<u32>,
    /// How long a node may miss heartbeats before it is considered dead.
    pub session_timeout_ms: u64,
    /// The flush policy, in the syntax of the built-in broker's `--flush`.
    pub flush: String,
    /// The flush policy as a value of Kafka's `flush.messages`.
    pub flush_messages: String,
    /// Whether a replica outside the ISR may become leader (`unclean.leader.election.enable`).
    pub unclean_elections: bool,
    /// The value of `min.insync.replicas`.
    pub min_insync: u16,
    /// Number of replicas per partition.
    pub replication_factor: u16,
    /// Additional broker settings, as lines of a properties file.
    pub broker_config: String,
    /// Whether eligible leader replicas are enabled (KIP-966).
    pub elr: bool,
    /// The name of the bug to enable in the built-in broker.
    pub bug: Option<String>,
    /// The run's seed, from which the cluster id is derived.
    pub seed: u64,
    /// The system's version, or empty if unknown.
    pub version: String,
    /// The disks, tiers and quorum.
    pub topology: Topology,
}

/// A [`System`] defined by a description and the values of its template variables.
pub struct TomlSystem {
    description: Description,
    nodes: Vec<NodeSpec>,
    dir: PathBuf,
    topology: Topology,
    values: Values,
    /// The variables that differ on an upgraded node.
    upgraded: Values,
}

impl TomlSystem {
    /// Creates a system whose nodes each use a subdirectory of `dir`. `resolved` holds variables
    /// that depend on the host, such as the path of Java.
    pub fn new(
        description: Description,
        layout: &Layout,
        settings: &ClusterSettings,
        dir: PathBuf,
        resolved: BTreeMap<String, String>,
    ) -> TomlSystem {
        let mut values = cluster_values(&description, layout, settings);
        values.extend(resolved);
        TomlSystem {
            description,
            nodes: layout.nodes.clone(),
            dir,
            topology: settings.topology,
            values,
            upgraded: BTreeMap::new(),
        }
    }

    /// Sets the variables that change when a node is upgraded.
    #[must_use]
    pub fn with_upgrade(self, upgraded: BTreeMap<String, String>) -> TomlSystem {
        TomlSystem { upgraded, ..self }
    }

    fn failover_config(&self) -> Option<FailoverConfig> {
        let rules = self.description.failover_manager.as_ref()?;
        let values = self.values(self.nodes.first()?).ok()?;
        let is_on = |rule: &Template| rule.fill(&values).is_ok_and(|text| !text.is_empty());
        let server = |node: &NodeSpec| ManagedServer {
            addr: node.socket(self.description.ports.client),
            dir: self.node_dir(node),
        };
        Some(FailoverConfig {
            servers: self.nodes.iter().map(server).collect(),
            timeout: Duration::from_millis(values.get("session_timeout_ms")?.parse().ok()?),
            fencing: is_on(&rules.fencing),
            standbys: if is_on(&rules.synchronous) {
                self.nodes.len().saturating_sub(1)
            } else {
                1
            },
        })
    }

    fn node_dir(&self, node: &NodeSpec) -> PathBuf {
        self.dir.join(&node.name)
    }

    /// Returns all template variables of `node`.
    fn values(&self, node: &NodeSpec) -> anyhow::Result<Values> {
        let mut values = self.node_values(node)?;
        for (name, list) in &self.description.lists {
            let each = self
                .nodes
                .iter()
                .filter(|other| selects(list.each, other, node));
            let each = each.map(|other| fill(&list.text, &self.node_values(other)?, name));
            let each = each.collect::<anyhow::Result<Vec<_>>>()?;
            values.insert(name.clone(), each.join(&list.between));
        }
        Ok(values)
    }

    /// Returns the variables of `node` except lists, which depend on other nodes.
    fn node_values(&self, node: &NodeSpec) -> anyhow::Result<Values> {
        let mut values = self.values.clone();
        if node.is_upgraded {
            values.extend(self.upgraded.clone());
        }
        let lost_data = if node.has_lost_data { "true" } else { "" };
        let dir = self.node_dir(node);
        let data = dir.join(&self.description.data);
        let roles = match node_roles(node) {
            Roles::Combined => "broker,controller",
            Roles::Broker => "broker",
            Roles::Controller => "controller",
        };
        let first = self.nodes.first().filter(|first| first.name != node.name);
        let follows = or_empty(first.map(|first| first.addr));
        values.extend([
            ("follows".to_owned(), follows),
            ("id".to_owned(), node.id.to_string()),
            ("id_hex".to_owned(), format!("{:040x}", node.id)),
            ("name".to_owned(), node.name.clone()),
            ("addr".to_owned(), node.addr.to_string()),
            ("dir".to_owned(), dir.display().to_string()),
            ("data".to_owned(), data.display().to_string()),
            ("roles".to_owned(), roles.to_owned()),
            ("rack".to_owned(), node.rack.clone().unwrap_or_default()),
            ("reboots".to_owned(), node.reboots.to_string()),
            ("lost_data".to_owned(), lost_data.to_owned()),
        ]);
        values.extend(self.topology_values(node, &data));
        for (name, template) in &self.description.vars {
            let value = fill(template, &values, name)?;
            values.insert(name.clone(), value);
        }
        Ok(values)
    }

    /// Returns the variables that follow from the topology, for a node whose data directory is `data`.
    fn topology_values(&self, node: &NodeSpec, data: &Path) -> Values {
        let topology = self.topology;
        let text = |path: PathBuf| path.display().to_string();
        let flag = |is_set: bool| or_empty(is_set.then_some(true));
        let log_dirs = Vec::from_iter(topology.log_dirs(node, data).into_iter().map(text));
        let metadata_dir = topology.metadata_dir(node, data).map(text);
        let is_initial = topology.is_initial_voter(node);
        let initial = is_initial.then(|| self.initial_controllers());
        let pairs = [
            ("log_dirs", log_dirs.join(",")),
            ("metadata_dir", or_empty(metadata_dir)),
            ("tier_dir", or_empty(self.remote_tier().map(text))),
            ("static_quorum", flag(!topology.has_dynamic_quorum)),
            ("dynamic_quorum", flag(topology.has_dynamic_quorum)),
            ("initial_controllers", or_empty(initial)),
            (
                "joins_quorum",
                flag(topology.has_dynamic_quorum && !is_initial),
            ),
        ];
        Values::from(pairs.map(|(name, value)| (name.to_owned(), value)))
    }

    /// Returns the voters that a dynamic quorum starts with, as `id@addr:port:directory,...`.
    fn initial_controllers(&self) -> String {
        let ports = self.description.ports;
        let port = ports
            .controller
            .or(ports.replication)
            .unwrap_or(ports.client);
        let voter = |node: &NodeSpec| {
            let directory = kafka_uuid(node.id.unsigned_abs().into());
            format!("{}@{}:{directory}", node.id, node.socket(port))
        };
        let voters = self.nodes.iter();
        let voters = voters.filter(|node| self.topology.is_initial_voter(node));
        Vec::from_iter(voters.map(voter)).join(",")
    }

    /// Returns the commands for the role of `node`.
    fn program(&self, node: &NodeSpec) -> &Program {
        match &self.description.controller {
            Some(controller) if node_roles(node) == Roles::Controller => controller,
            _ => &self.description.program,
        }
    }

    /// Builds a command from `args` and the optional arguments that are enabled.
    fn build_command(
        &self,
        args: &[Template],
        node: &NodeSpec,
        to_prepare: bool,
    ) -> anyhow::Result<Command> {
        let values = self.values(node)?;
        let optional = self.description.optional.iter();
        let added = optional
            .filter(|option| option.to_prepare == to_prepare && has_value(&values, &option.when));
        let added = added.flat_map(|option| &option.args);
        let args = args.iter().chain(added);
        let mut filled = args.map(|arg| fill(arg, &values, "the command"));
        let program = filled.next().context("the command is empty")??;
        let mut command = Command::new(program);
        for arg in filled {
            command.arg(arg?);
        }
        for (key, value) in &self.description.env {
            command.env(key, fill(value, &values, key)?);
        }
        Ok(command)
    }

    fn write_files(&self, node: &NodeSpec) -> anyhow::Result<()> {
        let values = self.values(node)?;
        let roles = node_roles(node);
        let wanted = |file: &&FileTemplate| file.roles.is_empty() || file.roles.contains(&roles);
        let mut texts: BTreeMap<PathBuf, String> = BTreeMap::new();
        for file in self.description.files.iter().filter(wanted) {
            let path = fill(&file.path, &values, "file.path")?;
            // Parsing validated the path only with sample values.
            check_node_path(&path)
                .map_err(|reason| anyhow!("system description: file.path: {reason}"))?;
            let path = self.node_dir(node).join(path);
            let contexts = match file.each {
                None => vec![values.clone()],
                Some(each) => {
                    let others = self.nodes.iter().filter(|other| selects(each, other, node));
                    others
                        .map(|other| self.values(other))
                        .collect::<anyhow::Result<_>>()?
                }
            };
            let is_enabled =
                |values: &&Values| file.when.iter().all(|name| has_value(values, name));
            for values in contexts.iter().filter(is_enabled) {
                let text = texts.entry(path.clone()).or_default();
                text.push_str(&fill(&file.text, values, "file.text")?);
            }
        }
        for (path, text) in texts {
            if let Some(dir) = path.parent() {
                fs::create_dir_all(dir)?;
            }
            fs::write(&path, text).with_context(|| format!("writing {}", path.display()))?;
        }
        Ok(())
    }
}

impl System for TomlSystem {
    fn describe(&self) -> String {
        let name = fill(&self.description.name, &self.values, "name");
        name.unwrap_or_else(|_| "unnamed system".to_owned())
    }

    fn prepare(&self, node: &NodeSpec, _: &Layout) -> anyhow::Result<()> {
        tracing::debug!(node = node.name, "preparing node");
        self.write_files(node)?;
        let log = self.node_dir(node).join("prepare.log");
        let limit = self.start_limit();
        let started = Instant::now();
        for args in &self.program(node).prepare {
            let remaining = limit.saturating_sub(started.elapsed());
            let command = self.build_command(args, node, true)?;
            preparation::run(command, &log, limit, remaining)
                .with_context(|| format!("preparing node {}", node.name))?;
        }
        Ok(())
    }

    fn command(&self, node: &NodeSpec, _: &Layout) -> anyhow::Result<Command> {
        if node.is_upgraded {
            // The files can name a path of the installation, such as that of the tier's plugin.
            self.write_files(node)?;
        }
        self.build_command(&self.program(node).command, node, false)
    }

    fn data_dir(&self, node: &NodeSpec) -> Option<DataDir> {
        let description = &self.description;
        description.has_data_dir().then(|| DataDir {
            path: self.node_dir(node).join(&description.data),
            disks: self.topology.disks(node),
            record_files: description.record_files.clone(),
            other_files: description.other_files.clone(),
            metadata: description.metadata.clone(),
        })
    }

    fn remote_tier(&self) -> Option<PathBuf> {
        let dir = self.dir.join(TargetRole::TIER).join(&self.description.data);
        self.topology.has_remote_tier.then_some(dir)
    }

    fn stop_signal(&self) -> Signal {
        self.description.stop
    }

    fn start_retry_window(&self) -> Duration {
        let within = self.description.start_again;
        within.map_or(Duration::ZERO, |within| Duration::from_millis(within.ms))
    }

    fn ports(&self) -> Ports {
        self.description.ports
    }

    fn start_limit(&self) -> Duration {
        Duration::from_millis(self.description.start_limit.ms)
    }

    /// Descriptions refer to nodes by address.
    fn has_host_names(&self) -> bool {
        false
    }

    fn after_start(&self, nodes: &[Node]) -> anyhow::Result<Box<dyn std::any::Any>> {
        let manager = self
            .failover_config()
            .map(|plan| FailoverManager::start(&plan, nodes.to_vec()));
        Ok(Box::new(manager.transpose()?))
    }

    fn logs(&self, node: &NodeSpec) -> Vec<PathBuf> {
        let dir = self.node_dir(node);
        self.description
            .logs
            .iter()
            .map(|log| dir.join(log))
            .collect()
    }

    fn partition_dir(&self, node: &NodeSpec, topic: &str, partition: i32) -> Option<PathBuf> {
        let template = self.description.partition.as_ref()?;
        let mut values = self.values(node).ok()?;
        values.insert("topic".to_owned(), topic.to_owned());
        values.insert("partition".to_owned(), partition.to_string());
        let data = self.node_dir(node).join(&self.description.data);
        let on_disk = |log_dir: PathBuf| {
            values.insert("data".to_owned(), log_dir.display().to_string());
            template.fill(&values).ok().map(PathBuf::from)
        };
        let dirs = self.topology.log_dirs(node, &data).into_iter();
        dirs.filter_map(on_disk).min_by_key(|dir| !dir.exists())
    }
}

fn fill(template: &Template, values: &Values, what: &str) -> anyhow::Result<String> {
    template
        .fill(values)
        .map_err(|reason| anyhow!("system description: {what}: {reason}"))
}

fn has_value(values: &Values, name: &str) -> bool {
    values.get(name).is_some_and(|value| !value.is_empty())
}

/// Returns whether `each` selects `node` when rendering a template for `current`.
fn selects(each: NodeSelector, node: &NodeSpec, current: &NodeSpec) -> bool {
    match each {
        NodeSelector::Other => node.name != current.name,
        NodeSelector::Broker => node.is_broker,
        NodeSelector::Controller => node.is_controller,
    }
}

fn node_roles(node: &NodeSpec) -> Roles {
    match (node.is_broker, node.is_controller) {
        (true, true) => Roles::Combined,
        (true, false) => Roles::Broker,
        (false, _) => Roles::Controller,
    }
}

/// Returns the template variables that are the same on every node.
fn cluster_values(
    description: &Description,
    layout: &Layout,
    settings: &ClusterSettings,
) -> Values {
    let ports = description.ports;
    let replication = ports.replication.unwrap_or(ports.client);
    let endpoints = |port: u16, wanted: &dyn Fn(&NodeSpec) -> bool, with_id: bool| {
        let each = layout.nodes.iter().filter(|node| wanted(node));
        let each = each.map(|node| {
            if with_id {
                format!("{}@{}", node.id, node.socket(port))
            } else {
                node.socket(port).to_string()
            }
        });
        each.collect::<Vec<_>>().join(",")
    };
    let controller = ports.controller.unwrap_or(replication);
    let quorum = endpoints(controller, &|node| node.is_controller, true);
    let controllers = endpoints(controller, &|node| node.is_controller, false);
    let bootstrap = endpoints(ports.client, &|node| node.is_broker, false);
    let lag_max_messages = or_empty(settings.replica_lag_max_messages);
    let flush_batch = or_empty((settings.flush == "batch").then_some(true));
    let first_addr = or_empty(layout.nodes.first().map(|node| node.addr));
    let pairs: &[(&str, &dyn Display)] = &[
        ("quorum", &quorum),
        ("controllers", &controllers),
        ("bootstrap", &bootstrap),
        ("first_addr", &first_addr),
        ("nodes", &layout.nodes.len()),
        ("majority", &(layout.nodes.len() / 2 + 1)),
        ("cluster_id", &kafka_uuid(settings.seed)),
        ("client_port", &ports.client),
        ("replication_port", &replication),
        ("controller_port", &or_empty(ports.controller)),
        ("admin_port", &or_empty(ports.admin)),
        ("admin_token", &admin_token()),
        ("session_timeout_ms", &settings.session_timeout_ms),
        (
            "heartbeat_ms",
            &(settings.session_timeout_ms / 4).clamp(1, HEARTBEAT_MS_MAX),
        ),
        ("replica_lag_time_max_ms", &settings.replica_lag_time_max_ms),
        ("replica_lag_max_messages", &lag_max_messages),
        ("min_insync", &settings.min_insync),
        ("replication_factor", &settings.replication_factor),
        ("unclean_elections", &settings.unclean_elections),
        ("flush", &settings.flush),
        ("flush_batch", &flush_batch),
        ("flush_messages", &settings.flush_messages),
        ("broker_config", &settings.broker_config),
        ("elr", &settings.elr),
        ("elr_version", &""),
        ("bug", &or_empty(settings.bug.as_ref())),
        ("seed", &settings.seed),
        ("version", &settings.version),
        ("java", &""),
        ("jars", &""),
        ("kafka_libs", &""),
        ("class_archive", &""),
        ("tier_plugin", &""),
        ("initial_rebalance_delay_ms", &0),
    ];
    let entry = |&(name, value): &(&str, &dyn Display)| (name.to_owned(), value.to_string());
    pairs.iter().map(entry).collect()
}

fn or_empty(value: Option<impl Display>) -> String {
    value.map_or_else(String::new, |value| value.to_string())
}

/// Returns the token that authorizes changes through a node's admin port. It is generated once per
/// process and passed to the nodes that this process starts.
pub fn admin_token() -> &'static str {
    static TOKEN: OnceLock<String> = OnceLock::new();
    TOKEN.get_or_init(|| {
        let random = || RandomState::new().hash_one(std::process::id());
        format!("{:016x}{:016x}", random(), random())
    })
}

/// Derives the id of a Kafka cluster or directory (22 characters of URL-safe base64) from `seed`.
fn kafka_uuid(seed: u64) -> String {
    const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let mut bits = u128::from(seed) | (0x706c_696d_736f_6c6c_u128 << 64);
    // The id has 128 bits, so the last character carries only two.
    let mut id = String::new();
    for remaining in (0..22).rev() {
        let letter = if remaining == 0 {
            (bits & 3) << 4
        } else {
            bits & 63
        };
        id.push(char::from(ALPHABET[usize::try_from(letter).unwrap_or(0)]));
        bits >>= 6;
    }
    // Kafka's tools would parse a leading dash as an option.
    match id.strip_prefix('-') {
        Some(rest) => format!("A{rest}"),
        None => id,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings() -> ClusterSettings {
        ClusterSettings {
            replica_lag_time_max_ms: 2000,
            replica_lag_max_messages: None,
            session_timeout_ms: 1500,
            flush: "never".into(),
            flush_messages: "1".into(),
            unclean_elections: false,
            min_insync: 2,
            replication_factor: 3,
            broker_config: String::new(),
            elr: true,
            bug: None,
            seed: 7,
            version: "4.4.0".into(),
            topology: Default::default(),
        }
    }

    fn toml_system(name: &str, controllers: u16, dir: &std::path::Path) -> TomlSystem {
        let resolved = [
            ("plimsoll", "/bin/plimsoll"),
            ("java", "java"),
            ("kafka_libs", "libs/*"),
        ];
        let resolved = resolved.map(|(k, v)| (k.to_owned(), v.to_owned())).into();
        let description = Description::built_in(name).expect("valid input");
        TomlSystem::new(
            description,
            &Layout::new(3, controllers),
            &settings(),
            dir.into(),
            resolved,
        )
    }

    fn line(command: &Command) -> String {
        let args: Vec<_> = command
            .get_args()
            .map(|arg| arg.to_string_lossy())
            .collect();
        args.join(" ")
    }

    #[test]
    fn bug_argument_is_added_only_when_set() {
        let dir = tempfile::tempdir().expect("create a directory");
        let mut system = toml_system("builtin", 0, dir.path());
        let node = Layout::new(3, 0).nodes[1].clone();
        let plain = line(
            &system
                .command(&node, &Layout::new(3, 0))
                .expect("valid input"),
        );
        assert!(
            plain.contains("--node-id 2 ") && !plain.contains("--bug"),
            "{plain}"
        );
        system
            .values
            .insert("bug".into(), "ignores-deposition".into());
        let bugged = line(
            &system
                .command(&node, &Layout::new(3, 0))
                .expect("valid input"),
        );
        assert!(bugged.ends_with("--bug ignores-deposition"), "{bugged}");
    }

    #[test]
    fn kafka_config_depends_on_role() {
        let dir = tempfile::tempdir().expect("create a directory");
        for (controllers, node, listeners) in [(0, 0, 3), (3, 0, 2), (3, 3, 1)] {
            let system = toml_system("kafka", controllers, dir.path());
            let node = Layout::new(3, controllers).nodes[node].clone();
            system.write_files(&node).expect("written");
            let path = dir.path().join(&node.name).join("server.properties");
            let text = fs::read_to_string(path).expect("exists");
            let line = text
                .lines()
                .find(|line| line.starts_with("listeners="))
                .expect("exists");
            assert_eq!(line.matches("://").count(), listeners, "{line}");
        }
    }

    #[test]
    fn a_cluster_id_is_sixteen_bytes_of_base64() {
        let id = kafka_uuid(42);
        assert_eq!(id.len(), 22);
        assert!("AQgw".contains(id.chars().last().expect("letters")), "{id}");
        assert_ne!(id, kafka_uuid(43));
    }
}
