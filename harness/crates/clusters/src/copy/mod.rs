//! Describes a local Kafka cluster that is configured like one that an audit must not touch.
//!
//! There are two sources. `live` asks a running cluster, which receives only ApiVersions, Metadata and
//! DescribeConfigs requests. `file` reads a broker's properties or Strimzi's resources. Each describes
//! the original as a layout and a list of settings. `topology` scales the layout down to one machine,
//! and `settings` picks those that are safe to copy. The result is a [`LocalCopy`]: test options, and
//! every way in which the cluster that they start differs from the original.

mod file;
mod live;
mod settings;
mod storage;
#[cfg(test)]
mod tests;
mod topology;
mod version;

use std::fmt;
use std::path::Path;

use plimsoll_console::numbers::counted;
use plimsoll_engine::usage::{UsageError, usage_error};

pub use self::file::{Patch, Resources, SettingsFile};
use self::live::LiveCluster;
use plimsoll_spec::options::{Key, Overrides, Setting};

/// The options that select the live cluster. The runs on the copy must not have them.
const CONNECTION_OPTIONS: [Key; 2] = [Key::BootstrapServer, Key::CommandConfig];

/// A local cluster that stands in for another one.
#[derive(Debug)]
pub struct LocalCopy {
    /// The test options that start the copy, including those that the user gave.
    pub options: Overrides,
    /// What the copy has where the source does not say what the original has.
    pub assumptions: Vec<Difference>,
    /// The ways in which the copy is known to differ.
    pub differences: Vec<Difference>,
    /// A sentence about the original and its topic.
    pub source: String,
    /// The file that describes the original, unless that is a live cluster.
    pub file: Option<SettingsFile>,
}

/// Something that the copy may not share with the original.
#[derive(Debug)]
pub struct Difference {
    /// The names of settings, or a subject such as `hardware`.
    pub setting: String,
    /// What the copy has instead, or why.
    pub reason: String,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.setting, self.reason)
    }
}

/// Reads the cluster of `--bootstrap-server` in `given`, and its `topic`. The other options in
/// `given` take precedence over what is read.
///
/// # Errors
/// If the cluster cannot be reached or described, is not Apache Kafka, or has no such topic.
pub fn read(given: &Overrides, topic: &str) -> anyhow::Result<LocalCopy> {
    require_kafka(given)?;
    let options = given.options();
    let bootstrap = options.bootstrap_server.as_ref().ok_or_else(|| {
        usage_error("--like-topic requires --bootstrap-server, or a file with Strimzi's resources")
    })?;
    let live = LiveCluster::read(bootstrap, options.command_config.as_deref(), topic)?;
    Ok(LocalCopy::of(&live, given)?)
}

/// Reads the properties of a broker, or Strimzi's resources. `topic` names one of the resources. The
/// options in `given` take precedence over what is read.
///
/// # Errors
/// If the file is unreadable or malformed, does not describe one cluster, or has no such topic.
pub fn read_file(
    path: &Path,
    given: &Overrides,
    topic: Option<&str>,
) -> Result<LocalCopy, UsageError> {
    require_kafka(given)?;
    if let Some(key) = given.first_of(&CONNECTION_OPTIONS) {
        return Err(UsageError(format!(
            "{key} is for the copy of a live cluster; remove either it or {}",
            path.display()
        )));
    }
    file::read(path, given, topic)
        .map_err(|error| UsageError(format!("{}: {error}", path.display())))
}

fn require_kafka(given: &Overrides) -> Result<(), UsageError> {
    if given.contains(Key::Simulate) {
        return Err(usage_error(
            "--simulate does not apply to a broker's file or a live cluster, whose settings are tested on a real Kafka; remove it, or give the settings as options, as in --acks 1 --min-insync 2",
        ));
    }
    if given.contains(Key::System) && !given.options().system.properties.may_be_kafka {
        return Err(usage_error(
            "the copy runs Kafka; use --system kafka:VERSION or omit it",
        ));
    }
    Ok(())
}

impl LocalCopy {
    fn new(given: &Overrides) -> LocalCopy {
        let options = given.clone().without(&CONNECTION_OPTIONS);
        LocalCopy {
            options: options.with_implied_nodes(),
            assumptions: Vec::new(),
            differences: Vec::new(),
            source: String::new(),
            file: None,
        }
    }

    fn of(live: &LiveCluster, given: &Overrides) -> Result<LocalCopy, UsageError> {
        let mut copy = LocalCopy::new(given);
        copy.source = format!(
            "The audit ran on a local copy of cluster {} ({}), with a topic like {} ({}, replication factor {}). The live cluster was only read.",
            live.name,
            counted(live.broker_count() as u64, "broker"),
            live.topic,
            counted(live.partitions.len() as u64, "partition"),
            live.replication_factor(),
        );
        version::describe(live, &mut copy)?;
        topology::describe_live(live, &mut copy);
        storage::describe(live.topology(), &mut copy);
        settings::describe_live(live, &mut copy);
        copy.differs(
            "security",
            format!(
                "the copy has no TLS, SASL, ACLs or quotas; the live listener is {}",
                live.security
            ),
        );
        copy.differs_in_surroundings();
        Ok(copy)
    }

    fn differs_in_surroundings(&mut self) {
        self.differs(
            "hardware and load",
            "all nodes share this machine and hold little data, so recovery can take longer on the live cluster",
        );
        self.differs(
            "clients",
            "brokers do not know the settings of your clients; give them with --client and --client-config",
        );
    }

    /// Returns whether the copy runs with ZooKeeper. Its system must have been chosen.
    fn uses_zookeeper(&self) -> bool {
        let kafka = self.options.options().system.properties.kafka;
        kafka.is_some_and(|kafka| kafka.uses_zookeeper)
    }

    /// Sets an option to the original's value, unless the user has chosen another one.
    fn set(&mut self, live: Setting) {
        match self.options.get(live.key()) {
            None => self.options.set(live),
            Some(given) if *given == live => {}
            Some(given) => self.differs(
                live.key().to_string(),
                format!("given as {} instead of {}", given.text(), live.text()),
            ),
        }
    }

    fn differs(&mut self, setting: impl Into<String>, reason: impl Into<String>) {
        self.differences.push(Difference {
            setting: setting.into(),
            reason: reason.into(),
        });
    }

    fn assumes(&mut self, setting: impl Into<String>, reason: impl Into<String>) {
        self.assumptions.push(Difference {
            setting: setting.into(),
            reason: reason.into(),
        });
    }

    /// Returns the source, the assumptions and the differences as lines for a report.
    pub fn notes(&self) -> Vec<String> {
        let assumptions = self.assumptions.iter();
        let assumptions = assumptions.map(|assumption| format!("Assumed: {assumption}."));
        let differences = self.differences.iter();
        let differences = differences.map(|difference| format!("Not copied: {difference}."));
        [self.source.clone()]
            .into_iter()
            .chain(assumptions)
            .chain(differences)
            .collect()
    }
}
