//! Describes the copy of a cluster from a file: the properties of a broker, or Strimzi's resources.
//!
//! `properties` and `strimzi` turn their format into what it declares. A live cluster reports every
//! value, but a file leaves most of them out. `assume` fills those gaps, and says what it chose.
//! `patch` takes the audit's recommendations back to Strimzi's resources.

mod assume;
mod declared;
mod patch;
mod properties;
mod strimzi;
#[cfg(test)]
mod tests;
mod yaml;

use std::fs;
use std::path::{Path, PathBuf};

use plimsoll_console::numbers::counted;
use plimsoll_console::text::and_list;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_kafka_client::messages::ConfigSource;
use plimsoll_spec::Invocation;
use plimsoll_spec::options::config_names::{REMOTE_STORAGE, suggestion};
use plimsoll_spec::options::{Key, Overrides, PER_RUN_OPTIONS, Setting, shell_quote};
use serde::{Deserialize, Serialize};

use self::declared::{Config, Declared, Topic};
pub use self::patch::{Patch, Resources};
use super::settings::{self, DEFAULT_REPLICAS, Original};
use super::topology::Quorum;
use super::{LocalCopy, storage, topology};

/// The number of untested topics that the report names.
const NAMED_TOPICS_MAX: usize = 5;

/// What an audit keeps of the file that its cluster is a copy of. It has none of the file's secrets.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SettingsFile {
    path: PathBuf,
    /// The options that the user gave with it.
    given: Overrides,
    like_topic: Option<String>,
    /// Whether the original loses its controller quorum when one broker crashes, while the copy
    /// does not.
    #[serde(default)]
    pub has_indispensable_broker: bool,
    /// Whether the cluster has too few brokers ever to create the topic of consumer groups. The copy has it.
    #[serde(default)]
    pub lacks_offsets_topic: bool,
    /// Strimzi's resources, or `None` for the properties of a broker.
    pub resources: Option<Resources>,
}

impl SettingsFile {
    /// Returns the command that audits the file with the same options.
    pub fn audit_command(&self, seed: u64) -> String {
        let path = shell_quote(&self.path.to_string_lossy());
        let mut command = Invocation::current().command("audit");
        command += &format!(" {} {path}", Key::System);
        if let Some(topic) = &self.like_topic {
            command += &format!(" --like-topic {}", shell_quote(topic));
        }
        command + &self.given.clone().with(Setting::Seed(seed)).flags()
    }

    /// Returns whether the tested topic has the settings in the file, rather than ones from
    /// options. Otherwise a fix for it may break the file's topics, as `min.insync.replicas=2`
    /// breaks a topic with one replica.
    pub fn describes_topic(&self) -> bool {
        let own_topic = [Key::ReplicationFactor, Key::TopicConfig];
        self.given.first_of(&own_topic).is_none()
    }

    /// Returns a clause that names the nodes whose data lasts only as long as their pods, if any.
    pub fn ephemeral_storage(&self) -> Option<String> {
        self.resources.as_ref()?.ephemeral_storage()
    }
}

pub fn read(path: &Path, given: &Overrides, topic: Option<&str>) -> Result<LocalCopy, UsageError> {
    let declared = if path
        .extension()
        .is_some_and(|ending| ending == "properties")
    {
        properties::read(path)?
    } else {
        let text = fs::read_to_string(path)
            .map_err(|error| UsageError(format!("cannot read the file: {error}")))?;
        strimzi::parse(&text)?
    };
    let tested = choose_topic(&declared, topic)?;
    let mut copy = describe(&declared, tested, given)?;
    copy.source = format!(
        "The audit ran on a local Apache Kafka with the settings in {}, and a topic {}.",
        path.display(),
        match (tested, topic) {
            (None, _) => "with the brokers' defaults".to_owned(),
            (Some(tested), Some(_)) => format!("like {}", tested.name),
            (Some(tested), None) => format!("like {}, the least safe one there", tested.name),
        }
    );
    copy.file = Some(SettingsFile {
        path: path.to_owned(),
        given: given.clone().without(&PER_RUN_OPTIONS),
        like_topic: topic.map(str::to_owned),
        has_indispensable_broker: matches!(declared.quorum, Some(Quorum::OnBrokers(1 | 2)))
            && copy.options.options().controllers > 0
            && !given.contains(Key::Controllers),
        lacks_offsets_topic: assume::lacks_offsets_topic(&declared, given),
        resources: Resources::of(&declared, tested, topic.is_some()),
    });
    if let Some(storage) = copy.file.as_ref().and_then(SettingsFile::ephemeral_storage) {
        let reason = format!("{storage}, but the nodes of the copy keep their data in a restart");
        copy.differs("disks", reason);
    }
    copy.differs("security", "the copy has no TLS, SASL, ACLs or quotas");
    copy.differs_in_surroundings();
    Ok(copy)
}

/// Returns the topic that `name` names, or else the one that loses records most easily.
fn choose_topic<'a>(
    declared: &'a Declared,
    name: Option<&str>,
) -> Result<Option<&'a Topic>, UsageError> {
    let mut topics = declared.topics.iter();
    let Some(name) = name else {
        return Ok(topics.min_by_key(|topic| declared.durability(Some(topic)).rank()));
    };
    if declared.topics.is_empty() {
        return Err(usage_error(
            "--like-topic names a KafkaTopic, and the file has none; describe your topic with --replication-factor and --topic-config",
        ));
    }
    let found = topics.find(|topic| topic.name == name || topic.resource.name == name);
    found.map(Some).ok_or_else(|| {
        let hint = suggestion(
            name,
            declared.topics.iter().map(|topic| topic.name.as_str()),
        );
        UsageError(format!("--like-topic: there is no KafkaTopic {name}{hint}"))
    })
}

fn describe(
    declared: &Declared,
    topic: Option<&Topic>,
    given: &Overrides,
) -> Result<LocalCopy, UsageError> {
    let mut copy = LocalCopy::new(given);
    assume::system(declared, &mut copy)?;
    let layout = assume::layout(declared, topic, &mut copy)?;
    topology::describe(&layout, &mut copy);
    let mut topology = declared.topology;
    topology.has_remote_tier &=
        topic.is_none_or(|it| it.config.get(REMOTE_STORAGE) == Some("true"));
    storage::describe(topology, &mut copy);
    assume::capped_minimum(declared, topic, &mut copy)?;
    copy_settings(declared, topic, &mut copy);
    // A broker ignores a setting that its version does not have, so a real file can contain one. A
    // misspelled name on the command line should still be refused.
    let lists = [Key::BrokerConfig, Key::TopicConfig, Key::ClientConfig];
    if given.first_of(&lists).is_none() {
        copy.set(Setting::AllowUnknownConfig(true));
    }
    for (setting, reason) in &declared.ignored {
        copy.differs(setting, *reason);
    }
    match topic {
        Some(topic) => list_other_topics(declared, topic, &mut copy),
        None if copy.options.contains(Key::TopicConfig) => {}
        None => copy.assumes(
            "topic",
            "it has the brokers' defaults. If yours has its own settings, give --replication-factor and --topic-config",
        ),
    }
    Ok(copy)
}

fn copy_settings(declared: &Declared, topic: Option<&Topic>, copy: &mut LocalCopy) {
    let mut brokers = declared.config.entries(ConfigSource::Broker);
    brokers.extend(assume::defaults(&declared.config, copy));
    let own = topic.map(|topic| topic.config.entries(ConfigSource::Topic));
    let original = Original {
        brokers: brokers.iter().collect(),
        topic: &own.unwrap_or_default(),
        no_value: Config::NO_VALUE,
    };
    let mut default_replicas = None;
    settings::describe(&original, copy, |brokers, _| {
        default_replicas = brokers.remove(DEFAULT_REPLICAS);
    });
    // The copy derives `default.replication.factor` from the tested topic. Pass the file's value
    // explicitly if the topic inherits it, so that the audit checks it as one of the user's
    // settings.
    let options = copy.options.options();
    let replicas = options.replication_factor.to_string();
    let is_inherited = topic.is_none_or(|topic| topic.replicas.is_none());
    match default_replicas {
        Some(default) if default != replicas => copy.differs(
            format!("{DEFAULT_REPLICAS}={default}"),
            "the tested topic has a replication factor of its own",
        ),
        Some(default) if is_inherited => {
            let config = options.broker_config.with(DEFAULT_REPLICAS, &default);
            copy.options.set(Setting::BrokerConfig(config));
        }
        _ => {}
    }
}

/// Names the topics for which the result may not hold.
fn list_other_topics(declared: &Declared, tested: &Topic, copy: &mut LocalCopy) {
    let durability = declared.durability(Some(tested));
    let topics = declared.topics.iter();
    let others = topics.filter(|topic| declared.durability(Some(topic)) != durability);
    let mut names = Vec::from_iter(others.map(|topic| topic.name.clone()));
    if names.len() > NAMED_TOPICS_MAX {
        let rest = names.split_off(NAMED_TOPICS_MAX);
        names.push(counted(rest.len() as u64, "other topic"));
    }
    if !names.is_empty() {
        let reason = format!(
            "{} is replicated differently from {}; --like-topic selects another one",
            tested.name,
            and_list(&names)
        );
        copy.differs("other topics", reason);
    }
}
