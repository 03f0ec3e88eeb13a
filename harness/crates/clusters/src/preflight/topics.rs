//! Creates the run's topics.

use anyhow::{Result, bail};
use plimsoll_engine::usage::{caused_by, usage_error};
use plimsoll_kafka_client::messages::{ConfigResource, ConfigSource, NewTopic};
use plimsoll_kafka_client::{Admin, AdminError};
use plimsoll_spec::options::Key;
use plimsoll_spec::options::config_names::{TOPIC_SETTINGS, suggestion};
use plimsoll_systems::BrokerConfig;

use crate::effective::{Effective, ProjectTopic, values};

/// Creates the topics, and leaves the run's main topic selected in `admin`.
pub(super) fn create_all(
    effective: &mut Effective<'_>,
    admin: &mut Admin<'_>,
    brokers: usize,
    is_shared: bool,
) -> Result<()> {
    let workload = effective.options.workload.properties();
    // All runs of `plimsoll up` share one topic.
    if workload.clients_choose_topics && !admin.partitions()?.is_empty() {
        return Ok(());
    }
    if !workload.has_feeder {
        let mut topic = effective.topic();
        if is_shared && !effective.spec.is_set(Key::ReplicationFactor) {
            topic.replication_factor = default_replication_factor(effective, brokers);
        }
        return create(effective, admin, &topic, brokers);
    }
    if let Some(name) = effective.options.output_topic() {
        let output = NewTopic {
            name,
            ..effective.topic()
        };
        effective.output = Some(create_or_adopt(effective, admin, output, brokers)?);
    }
    let further = effective.options.input_topics().into_iter().skip(1);
    let further = further.map(|name| {
        let topic = NewTopic {
            name: name.to_owned(),
            ..effective.topic()
        };
        create_or_adopt(effective, admin, topic, brokers)
    });
    effective.further_inputs = further.collect::<Result<_>>()?;
    if !is_shared {
        create_declared(effective, admin, brokers)?;
    }
    let input = create_or_adopt(effective, admin, effective.topic(), brokers)?;
    for (option, value, actual) in [
        (
            Key::Partitions,
            &mut effective.options.partitions,
            u16::try_from(input.partitions)?,
        ),
        (
            Key::ReplicationFactor,
            &mut effective.options.replication_factor,
            u16::try_from(input.replication_factor)?,
        ),
    ] {
        if std::mem::replace(value, actual) != actual && effective.spec.given().contains(option) {
            bail!(usage_error(&format!(
                "{option} conflicts with the existing topic {}, which has {actual}; remove the option",
                input.name
            )));
        }
    }
    Ok(())
}

/// Creates the topics that the user has named for an application's retries and dead letters, unless they exist.
fn create_declared(effective: &Effective<'_>, admin: &mut Admin<'_>, brokers: usize) -> Result<()> {
    for name in effective.options.declared().topics() {
        admin.select_topic(name);
        if admin.partitions()?.is_empty() {
            let topic = NewTopic {
                name: name.clone(),
                ..effective.topic()
            };
            create(effective, admin, &topic, brokers)?;
        }
    }
    Ok(())
}

/// Returns the topics that exist, except the internal ones of Kafka and of its plugins.
pub(super) fn read_all(admin: &mut Admin<'_>) -> Result<Vec<ProjectTopic>> {
    let mut topics = Vec::new();
    for (name, partitions) in admin.topics()? {
        let replicas = partitions.iter().map(|partition| partition.replicas.len());
        let Some(replication_factor) = replicas.min() else {
            continue;
        };
        if name.starts_with('_') {
            continue;
        }
        admin.select_topic(&name);
        let entries = admin.describe(0, ConfigResource::Topic)?.into_iter();
        let overrides = entries.filter(|entry| entry.source == ConfigSource::Topic);
        topics.push(ProjectTopic {
            name,
            partitions: u16::try_from(partitions.len()).unwrap_or(u16::MAX),
            replication_factor: u16::try_from(replication_factor)?,
            settings: overrides
                .filter_map(|entry| Some((entry.name, entry.value?)))
                .collect(),
        });
    }
    Ok(topics)
}

/// Returns the brokers' `default.replication.factor`, or -1 to let the controller choose (KIP-464).
fn default_replication_factor(effective: &Effective<'_>, brokers: usize) -> i16 {
    let reported = values(&effective.brokers, "default.replication.factor").min();
    // A reported 1 may be wrong, because only a dedicated controller may have the setting. Trust it
    // only on a cluster without feature levels, which may be too old to accept -1.
    let is_reliable = |factor: &i16| *factor > 1 || effective.features.is_empty();
    // The built-in broker lowers its default to the number of brokers.
    let fits = |factor: &i16| usize::try_from(*factor).is_ok_and(|factor| factor <= brokers);
    reported.filter(is_reliable).filter(fits).unwrap_or(-1)
}

/// Adopts the replication factor that an existing cluster gave the topic, and the defaults that
/// must fit it.
pub(super) fn adopt_replication_factor(
    effective: &mut Effective<'_>,
    admin: &mut Admin<'_>,
) -> Result<()> {
    let replicas = admin
        .await_partitions()?
        .into_iter()
        .map(|partition| partition.replicas.len());
    effective.options.replication_factor = u16::try_from(replicas.min().unwrap_or(0))?;
    effective.inherit_topic_defaults();
    Ok(())
}

/// Accepts an existing topic, because a compose file often creates those of its application.
fn create_or_adopt(
    effective: &Effective<'_>,
    admin: &mut Admin<'_>,
    mut topic: NewTopic,
    brokers: usize,
) -> Result<NewTopic> {
    admin.select_topic(&topic.name);
    let existing = admin.partitions()?;
    match existing.first() {
        None => create(effective, admin, &topic, brokers)?,
        Some(first) => {
            say!(
                "using the existing topic {} with its own settings",
                topic.name
            );
            topic.partitions = i32::try_from(existing.len())?;
            topic.replication_factor = i16::try_from(first.replicas.len())?;
        }
    }
    let settings = admin.describe(0, ConfigResource::Topic)?;
    if settings.is_empty() && !existing.is_empty() {
        say!(
            "cannot read the settings of topic {}; if it is compacted, removed records will look lost",
            topic.name
        );
    }
    if values(&settings, "cleanup.policy").any(|policy: String| policy.contains("compact")) {
        bail!(usage_error(&format!(
            "topic {} is compacted, so removed records would look lost; use cleanup.policy=delete",
            topic.name
        )));
    }
    Ok(topic)
}

fn create(
    effective: &Effective<'_>,
    admin: &mut Admin<'_>,
    topic: &NewTopic,
    brokers: usize,
) -> Result<()> {
    match admin.create_topic(topic, brokers) {
        Err(AdminError::InvalidOptions(reason)) => {
            let given = &effective.options.topic_config;
            let is_named = given.iter().any(|(name, _)| reason.contains(name));
            let error = usage_error(&explain_rejection(&reason, given));
            Err(caused_by(
                is_named.then_some(Key::TopicConfig.name()),
                error,
            ))
        }
        other => Ok(other?),
    }
}

/// Adds a suggestion to the cluster's reason for rejecting the topic.
fn explain_rejection(reason: &str, given: &BrokerConfig) -> String {
    let named = given.iter().filter(|(name, _)| reason.contains(name));
    let suggestions: String = named
        .map(|(name, _)| suggestion(name, TOPIC_SETTINGS))
        .collect();
    format!("{reason}{suggestions}")
}
