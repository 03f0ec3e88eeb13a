//! Describes a local Kafka cluster that is configured like a live one, for `audit --like-topic`.
//!
//! The live cluster receives only ApiVersions, Metadata and DescribeConfigs requests.

mod live;
mod settings;
#[cfg(test)]
mod tests;
mod topology;
mod version;

use std::fmt;

use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_report::numbers::counted;

use self::live::LiveCluster;
use plimsoll_spec::options::{Key, Overrides, Setting};

/// The options that select the live cluster. The runs on the copy must not have them.
const CONNECTION_OPTIONS: [Key; 2] = [Key::BootstrapServer, Key::CommandConfig];

/// A local cluster that stands in for a live one.
#[derive(Debug)]
pub struct LocalCopy {
    /// The test options that start the copy, including those that the user gave.
    pub options: Overrides,
    /// The ways in which the copy differs.
    pub differences: Vec<Difference>,
    /// A sentence about the live cluster and its topic.
    pub source: String,
}

/// Something that the copy does not share with the live cluster.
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
    if given.contains(Key::Simulate) {
        return Err(
            usage_error("--simulate does not apply to the audit of a copy; remove it").into(),
        );
    }
    let options = given.options();
    if given.contains(Key::System) && !options.system.properties.may_be_kafka {
        return Err(
            usage_error("the copy runs Kafka; use --system kafka:VERSION or omit it").into(),
        );
    }
    let bootstrap = options.bootstrap_server.as_ref();
    let bootstrap =
        bootstrap.ok_or_else(|| usage_error("--like-topic requires --bootstrap-server"))?;
    let live = LiveCluster::read(bootstrap, options.command_config.as_deref(), topic)?;
    Ok(LocalCopy::of(&live, given)?)
}

impl LocalCopy {
    fn of(live: &LiveCluster, given: &Overrides) -> Result<LocalCopy, UsageError> {
        let mut copy = LocalCopy {
            options: given
                .clone()
                .without(&CONNECTION_OPTIONS)
                .with_implied_nodes(),
            differences: Vec::new(),
            source: format!(
                "The audit ran on a local copy of cluster {} ({}), with a topic like {} ({}, replication factor {}). The live cluster was only read.",
                live.name,
                counted(live.broker_count() as u64, "broker"),
                live.topic,
                counted(live.partitions.len() as u64, "partition"),
                live.replication_factor(),
            ),
        };
        version::describe(live, &mut copy)?;
        topology::describe(live, &mut copy);
        settings::describe(live, &mut copy);
        copy.differs(
            "security",
            format!(
                "the copy has no TLS, SASL, ACLs or quotas; the live listener is {}",
                live.security
            ),
        );
        copy.differs(
            "hardware and load",
            "all nodes share this machine and hold little data, so recovery can take longer on the live cluster",
        );
        copy.differs(
            "clients",
            "brokers do not know the settings of your clients; give them with --client and --client-config",
        );
        Ok(copy)
    }

    /// Sets an option to the live cluster's value, unless the user has chosen another one.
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

    /// Returns the source and the differences as lines for a report.
    pub fn notes(&self) -> Vec<String> {
        let differences = self.differences.iter();
        let differences = differences.map(|difference| format!("Not copied: {difference}."));
        [self.source.clone()]
            .into_iter()
            .chain(differences)
            .collect()
    }
}
