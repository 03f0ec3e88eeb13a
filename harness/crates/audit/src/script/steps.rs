//! Builds a script of Kafka's own tools that makes the recommended changes on a running cluster.
//!
//! A new broker setting is not enough there. Kafka 4 stores `min.insync.replicas` as a dynamic
//! default, topics keep their overrides, and a replication factor applies only to new topics.

use plimsoll_run::ClusterFacts;
use plimsoll_spec::options::Overrides;
use plimsoll_spec::options::config_names::{MIN_INSYNC, UNCLEAN_ELECTIONS};

use crate::change::{Change, REPLICAS, Scope};
use crate::result::AuditResult;

/// The name of the script in the audit's directory.
pub(crate) const SCRIPT_FILE: &str = "recommended.sh";
const PRELUDE: &str = include_str!("prelude.sh");
const OFFSETS_TOPIC: Topics = Topics::Internal("__consumer_offsets");
const TRANSACTION_LOG: Topics = Topics::Internal("__transaction_state");

/// The topics that a step changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Topics {
    All,
    /// Those that the user passes to the script.
    Given,
    Internal(&'static str),
}

/// One line of the script. Replicas come first, because a topic that has too few for
/// `min.insync.replicas` can refuse writes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    AddReplicas(Topics, u16),
    /// Sets a cluster-wide dynamic default.
    SetDefault(&'static str, String),
    /// Replaces the first value by the second, on every broker and topic that has it.
    ReplaceOverrides(&'static str, String, String),
    SetOnTopics(Topics, &'static str, String),
    UpgradeFeature(&'static str, String),
}

/// The steps that make an audit's recommended changes on a running cluster.
#[derive(Debug, Default)]
pub(crate) struct RecommendedScript {
    pub(super) steps: Vec<Step>,
    /// The changes that the script cannot make: those of producers, and static broker settings.
    pub manual: Vec<Change>,
}

impl RecommendedScript {
    /// Returns the script of an audit, unless its system is not Apache Kafka.
    pub(crate) fn of(result: &AuditResult, setup: &Overrides) -> Option<Self> {
        let run = result.setup.as_ref()?;
        let system = setup.options().system;
        let is_kafka = match system.compose_file() {
            Some(_) => !run.services.is_empty() || run.facts.has_kafka_jar,
            None => system.properties.kafka.is_some(),
        };
        is_kafka.then(|| Self::new(&result.changes, setup, &run.facts))
    }

    /// `facts` describe the unchanged setup.
    fn new(changes: &[Change], setup: &Overrides, facts: &ClusterFacts) -> Self {
        let mut script = Self::default();
        for change in changes {
            script.add(*change, change.scope(setup, facts), facts);
        }
        let steps = &mut script.steps;
        steps.sort();
        steps.dedup();
        if let Some(&Step::AddReplicas(Topics::All, all)) = steps.first() {
            steps.retain(|step| {
                !matches!(step, Step::AddReplicas(topics, count) if *topics != Topics::All && *count <= all)
            });
        }
        script
    }

    fn add(&mut self, change: Change, scope: Scope, facts: &ClusterFacts) {
        let (name, value) = change.property();
        let topics = match scope {
            Scope::Broker => Topics::All,
            _ => Topics::Given,
        };
        let set = |weak: Option<String>| match topics {
            Topics::All => [Step::SetDefault(name, value.clone())]
                .into_iter()
                .chain(weak.map(|weak| Step::ReplaceOverrides(name, weak, value.clone())))
                .collect(),
            _ => vec![Step::SetOnTopics(topics, name, value.clone())],
        };
        self.steps.extend(match change {
            Change::MinInsync(count) if count > facts.min_insync => {
                // With fewer replicas, the loss of a site could leave less than the minimum.
                let replicas = vec![Step::AddReplicas(topics, 2 * count - 1)];
                [replicas, set(Some(facts.min_insync.to_string()))].concat()
            }
            // A topic with more replicas may have its higher minimum on purpose.
            Change::MinInsync(_) => set(None),
            Change::CleanElections => set(Some(true.to_string())),
            Change::EligibleLeaderReplicas => vec![Step::UpgradeFeature(name, value.clone())],
            Change::ReplicationFactor(count) => vec![Step::AddReplicas(topics, count)],
            Change::OffsetsReplicationFactor(count) => {
                vec![Step::AddReplicas(OFFSETS_TOPIC, count)]
            }
            Change::TransactionReplicationFactor(count) => {
                vec![Step::AddReplicas(TRANSACTION_LOG, count)]
            }
            // Kafka copies this setting to the topic when it creates it.
            Change::TransactionMinInsync(_) => vec![
                Step::AddReplicas(TRANSACTION_LOG, REPLICAS),
                Step::SetOnTopics(TRANSACTION_LOG, MIN_INSYNC, value.clone()),
            ],
            _ => Vec::new(),
        });
        let is_dynamic = [MIN_INSYNC, UNCLEAN_ELECTIONS].contains(&name);
        if matches!(scope, Scope::Producer | Scope::Clients)
            || scope == Scope::Broker && !is_dynamic
        {
            self.manual.push(change);
        }
    }

    /// Returns the whole script, or `None` if it would do nothing.
    pub(crate) fn text(&self) -> Option<String> {
        (!self.steps.is_empty()).then(|| PRELUDE.to_owned() + &self.commands())
    }

    /// Returns whether the user must name topics.
    pub(crate) fn takes_topics(&self) -> bool {
        self.steps.iter().any(|step| {
            matches!(
                step,
                Step::AddReplicas(Topics::Given, _) | Step::SetOnTopics(Topics::Given, ..)
            )
        })
    }

    /// Returns the end of the script, after the definitions of its functions.
    pub(crate) fn commands(&self) -> String {
        let check = "topics=${2:?pass the topics to change, as a regular expression}\n\
                     kafka topics --describe --topic \"$topics\" >/dev/null\n";
        let check = self.takes_topics().then(|| check.to_owned());
        let steps = self.steps.iter().map(|step| step.command() + "\n");
        check.into_iter().chain(steps).collect()
    }
}

impl Topics {
    fn argument(self) -> &'static str {
        match self {
            Self::All => "'.*'",
            Self::Given => "\"$topics\"",
            Self::Internal(name) => name,
        }
    }
}

impl Step {
    fn command(&self) -> String {
        match self {
            Self::AddReplicas(topics, count) => format!(
                "add_replicas {count} {}  # kafka-reassign-partitions: this copies data",
                topics.argument()
            ),
            Self::SetDefault(name, value) => format!(
                "kafka configs --alter --entity-type brokers --entity-default --add-config {name}={value}"
            ),
            Self::ReplaceOverrides(name, old, new) => {
                format!("replace_overrides {name}={old} {name}={new}")
            }
            Self::SetOnTopics(topics, name, value) => {
                format!("set_on_topics {name}={value} {}", topics.argument())
            }
            Self::UpgradeFeature(name, level) => {
                format!("kafka features upgrade --feature {name}={level}")
            }
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(crate) fn script(options: &str, changes: &[Change]) -> RecommendedScript {
        let facts = ClusterFacts {
            min_insync: 1,
            ..ClusterFacts::default()
        };
        RecommendedScript::new(changes, &options.parse().unwrap(), &facts)
    }

    #[test]
    fn replicas_are_added_before_the_minimum_is_raised_everywhere() {
        let offsets = Change::OffsetsReplicationFactor(3);
        let script = script("system=compose:x.yml", &[Change::MinInsync(2), offsets]);
        let starts = ["add_replicas 3 '.*'", "kafka configs", "replace_overrides"];
        let commands = script.commands();
        assert_eq!(commands.lines().count(), starts.len(), "{commands}");
        let mut lines = commands.lines().zip(starts);
        assert!(lines.all(|(line, start)| line.starts_with(start)));
        assert_eq!(script.manual, [offsets]);
    }

    #[test]
    fn a_topic_setting_changes_only_the_topics_that_the_user_names() {
        let script = script("system=kafka", &[Change::AcksAll, Change::MinInsync(2)]);
        let commands = script.commands();
        assert!(commands.ends_with("set_on_topics min.insync.replicas=2 \"$topics\"\n"));
        assert!(script.takes_topics() && !commands.contains("'.*'"));
        assert_eq!(script.manual, [Change::AcksAll]);
    }
}
