//! Turns changed settings into JSON merge patches (RFC 7386) for Strimzi's resources.
//!
//! A patch has no `kind` on purpose. `kubectl apply` would otherwise accept it as the whole resource,
//! and remove every setting that it does not repeat.

use std::collections::BTreeMap;
use std::path::Path;

use plimsoll_console::text::{and_list, group, join};
use plimsoll_spec::options::config_names::{MIN_INSYNC, UNCLEAN_ELECTIONS};
use plimsoll_spec::options::shell_quote;
use serde::{Deserialize, Serialize};

use super::declared::{Declared, ResourceName, Topic};
use crate::copy::settings::DEFAULT_REPLICAS;
use crate::durability::Durability;

/// The name that stands for the number of replicas of the tested topic.
const REPLICAS: &str = "replication.factor";
const TOPIC_SETTINGS: [&str; 3] = [REPLICAS, MIN_INSYNC, UNCLEAN_ELECTIONS];

type Changes<'a> = BTreeMap<&'a str, String>;

/// The resources of a file that a recommendation can change.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Resources {
    kafka: ResourceName,
    /// The settings of the tested topic.
    tested: Durability,
    /// The topics to patch: the one that the user chose, or else all, because the tested topic then
    /// represents them all.
    topics: Vec<(ResourceName, Durability)>,
    ephemeral: Vec<String>,
}

/// A patch for one or more resources of one kind.
#[derive(Debug)]
pub struct Patch {
    /// The name of its file in the audit's directory.
    pub file: String,
    /// The patch as YAML.
    pub text: String,
    /// Whether it changes the replication factor of a `KafkaTopic`.
    pub adds_replicas: bool,
    kind: &'static str,
    names: Vec<String>,
    namespace: Option<String>,
}

impl Patch {
    /// Names the resources, as in `KafkaTopic orders and payments`.
    pub fn targets(&self) -> String {
        format!("{} {}", self.kind, and_list(&self.names))
    }

    /// Returns the command that applies the patch, whose file is in `dir`.
    pub fn command(&self, dir: &Path) -> String {
        let kind = self.kind.to_lowercase();
        let names = join(self.names.iter().map(|name| shell_quote(name)), " ");
        let mut command = format!("kubectl patch {kind} {names}");
        if let Some(namespace) = &self.namespace {
            command += &format!(" --namespace {}", shell_quote(namespace));
        }
        let path = shell_quote(&dir.join(&self.file).to_string_lossy());
        format!("{command} --type merge --patch-file {path}")
    }
}

impl Resources {
    /// Returns `None` if the file is not one of Strimzi. `is_chosen` says that the user named `tested`.
    pub(super) fn of(declared: &Declared, tested: Option<&Topic>, is_chosen: bool) -> Option<Self> {
        let topics = if is_chosen {
            Vec::from_iter(tested)
        } else {
            Vec::from_iter(&declared.topics)
        };
        let state = |topic: &Topic| (topic.resource.clone(), declared.durability(Some(topic)));
        Some(Self {
            kafka: declared.resource.clone()?,
            tested: declared.durability(tested),
            topics: topics.into_iter().map(state).collect(),
            ephemeral: declared.ephemeral.clone(),
        })
    }

    pub(super) fn ephemeral_storage(&self) -> Option<String> {
        let nodes = &self.ephemeral;
        (!nodes.is_empty()).then(|| format!("the storage of {} is ephemeral", and_list(nodes)))
    }

    /// Returns the patches that set `changes`, which are Kafka's names with plain values. A setting
    /// of the topic goes to the `KafkaTopic`s that need it, or to the brokers if there are none.
    pub fn patches(&self, changes: &[(&str, String)]) -> Vec<Patch> {
        let is_for_topics = |name: &str| !self.topics.is_empty() && TOPIC_SETTINGS.contains(&name);
        let changes = changes.iter().cloned();
        let (for_topics, for_brokers): (Changes<'_>, Changes<'_>) =
            changes.partition(|(name, _)| is_for_topics(name));
        let mut patches = Vec::new();
        if !for_brokers.is_empty() {
            patches.push(self.kafka_patch(for_brokers));
        }
        let needed = self.topics.iter().filter_map(|(resource, topic)| {
            let changes = self.needed_by(*topic, &for_topics);
            let key = (resource.namespace.clone(), changes);
            (!key.1.is_empty()).then(|| (key, resource.name.clone()))
        });
        for (((namespace, changes), names), number) in group(needed).into_iter().zip(1..) {
            patches.push(Patch {
                file: format!("recommended.topics-{number}.patch.yaml"),
                adds_replicas: changes.contains_key(REPLICAS),
                text: topic_patch(changes),
                kind: "KafkaTopic",
                names,
                namespace,
            });
        }
        patches
    }

    fn kafka_patch(&self, mut changes: Changes<'_>) -> Patch {
        if let Some(count) = changes.remove(REPLICAS) {
            changes.insert(DEFAULT_REPLICAS, count);
        }
        Patch {
            file: "recommended.kafka.patch.yaml".to_owned(),
            text: format!("spec:\n  kafka:\n    config:\n{}", lines(&changes, 6)),
            adds_replicas: false,
            kind: "Kafka",
            names: vec![self.kafka.name.clone()],
            namespace: self.kafka.namespace.clone(),
        }
    }

    /// Returns those of the tested topic's `changes` that `topic` needs as well.
    fn needed_by(&self, topic: Durability, changes: &Changes<'_>) -> Changes<'static> {
        let count = |name| changes.get(name).and_then(|text| text.parse::<u16>().ok());
        let mut needed = Changes::new();
        let mut replicas = count(REPLICAS).unwrap_or(0);
        if let Some(min) = count(MIN_INSYNC) {
            let is_raised = min > self.tested.min_insync;
            if is_raised && topic.min_insync < min {
                needed.insert(MIN_INSYNC, min.to_string());
                // The higher minimum was verified only with the replicas of the tested topic.
                replicas = replicas.max(self.tested.replicas);
            } else if !is_raised && topic.min_insync >= topic.replicas && topic.min_insync > min {
                needed.insert(MIN_INSYNC, min.to_string());
            }
        }
        if topic.replicas < replicas {
            needed.insert(REPLICAS, replicas.to_string());
        }
        if topic.unclean_elections
            && let Some(value) = changes.get(UNCLEAN_ELECTIONS)
        {
            needed.insert(UNCLEAN_ELECTIONS, value.clone());
        }
        needed
    }
}

fn topic_patch(mut changes: Changes<'_>) -> String {
    let mut text = "spec:\n".to_owned();
    if let Some(count) = changes.remove(REPLICAS) {
        text += &format!("  replicas: {count}\n");
    }
    if !changes.is_empty() {
        text += &format!("  config:\n{}", lines(&changes, 4));
    }
    text
}

fn lines(changes: &Changes<'_>, indent: usize) -> String {
    let line = |(name, value)| format!("{:indent$}{name}: {value}\n", "");
    changes.iter().map(line).collect()
}
