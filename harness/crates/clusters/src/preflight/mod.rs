//! Reads the cluster's configuration after the nodes start and before the workload does.

mod topics;

use std::time::{Duration, Instant};

use plimsoll_engine::system::NodeSet;
use plimsoll_engine::usage::{UsageError, not_applicable};
use plimsoll_kafka_client::messages::ConfigResource;
use plimsoll_kafka_client::{Admin, AdminError};
use plimsoll_spec::options::{Format, Key, Setting};
use plimsoll_spec::scenario::ClusterShape;

use crate::effective::Effective;
use crate::info::ClusterInfo;

/// Waits for the brokers, creates the topic, and records what they report in `effective`.
///
/// # Errors
/// A usage error if the cluster rejects or contradicts an option; otherwise an [`AdminError`].
pub(crate) fn preflight(
    info: &mut ClusterInfo,
    effective: &mut Effective<'_>,
    nodes: &NodeSet,
) -> anyhow::Result<()> {
    let start_limit = Duration::from_millis(info.system.description.start_limit.ms);
    let (addresses, topic) = (info.admin_addresses(), &effective.options.topic);
    let mut admin = Admin::new(nodes, addresses, info.layout.names(), topic, start_limit)?
        .with_security(info.security());
    let brokers = info
        .layout
        .nodes
        .iter()
        .filter(|node| node.is_broker && !node.is_spare);
    let ids = brokers
        .enumerate()
        .map(|(index, node)| admin.await_broker(index, node.id));
    let ids = ids.collect::<Result<Vec<_>, _>>()?;

    let start = Instant::now();
    read_nodes(info, effective, &mut admin, &ids)?;
    let reading_nodes = start.elapsed();
    effective.check_config(Key::BrokerConfig)?;
    adopt_nodes(info, effective)?;
    adopt_project_topic(info, effective, &mut admin)?;
    if info.capabilities.is_discovered && !info.capabilities.is_shared {
        check_layout(effective)?;
    }
    let is_shared = info.capabilities.is_shared;
    topics::create_all(effective, &mut admin, ids.len(), is_shared)?;

    let start = Instant::now();
    effective.topic_created = true;
    effective.topic = admin.describe(0, ConfigResource::Topic)?;
    if is_shared {
        topics::adopt_replication_factor(effective, &mut admin)?;
    }
    effective.check_config(Key::TopicConfig)?;
    effective.adopt_topic();
    if effective.has_cleanup_policy("compact") == Some(true) {
        effective.options.require_keys()?;
    }
    effective.config_read = Some(reading_nodes + start.elapsed());
    announce(effective);
    Ok(())
}

fn read_nodes(
    info: &ClusterInfo,
    effective: &mut Effective<'_>,
    admin: &mut Admin<'_>,
    broker_ids: &[i32],
) -> Result<(), AdminError> {
    for (index, id) in broker_ids.iter().enumerate() {
        effective
            .brokers
            .extend(admin.describe(index, ConfigResource::Broker(*id))?);
    }
    effective.features = admin.features()?;
    // Only KRaft controllers speak the Kafka protocol.
    if effective.features.contains_key("metadata.version") && !effective.uses_zookeeper() {
        let nodes = info.layout.nodes.iter().enumerate();
        for (index, node) in nodes.filter(|(_, node)| !node.is_broker) {
            effective
                .controllers
                .extend(admin.describe(index, ConfigResource::Broker(node.id))?);
        }
    }
    Ok(())
}

fn adopt_nodes(info: &ClusterInfo, effective: &mut Effective<'_>) -> Result<(), UsageError> {
    let configured_by_us =
        !info.capabilities.is_discovered && info.system.description.uses("session_timeout_ms");
    effective.adopt_timers(configured_by_us)?;
    effective.elr = effective.reported_elr().unwrap_or(effective.elr);
    // On a shared cluster, the replication factor is known only once the topic exists.
    if !info.capabilities.is_shared {
        effective.inherit_topic_defaults();
    }
    Ok(())
}

/// Makes the run's topic like those of a compose project. They are read only once, because later tests on the
/// same cluster would also find the topics of earlier ones.
fn adopt_project_topic(
    info: &mut ClusterInfo,
    effective: &mut Effective<'_>,
    admin: &mut Admin<'_>,
) -> anyhow::Result<()> {
    if !info.has_project_topics
        || effective
            .options
            .workload
            .properties()
            .clients_choose_topics
    {
        return Ok(());
    }
    let topics = match info.project_topics.take() {
        Some(topics) => topics,
        None => topics::read_all(admin)?,
    };
    let topics = info.project_topics.insert(topics);
    effective.imitate(topics)?;
    // An application reads the project's own topic.
    let options = &mut effective.options;
    while !options.workload.properties().has_feeder
        && topics.iter().any(|topic| topic.name == options.topic)
    {
        options.topic += "-test";
    }
    admin.select_topic(&options.topic);
    Ok(())
}

/// Refuses an incident that cannot happen to the discovered cluster. Its steps would otherwise wait
/// for a state that never comes.
fn check_layout(effective: &Effective<'_>) -> anyhow::Result<()> {
    let options = &effective.options;
    let shape = ClusterShape {
        brokers: options.nodes,
        has_dedicated_controller: options.controllers > 0 && !effective.uses_zookeeper(),
        replication_factor: options.replication_factor,
    };
    let scenario = effective.scenario.as_ref();
    match scenario.and_then(|scenario| scenario.why_inapplicable(shape)) {
        Some(reason) => Err(not_applicable(reason)),
        None => Ok(()),
    }
}

/// Prints the cluster's settings, since they determine how long the run takes.
fn announce(effective: &Effective<'_>) {
    let options = &effective.options;
    if options.format == Format::Json
        || options.system.properties.is_fast
        || options.workload.is_external()
    {
        return;
    }
    let time_limit = if effective.spec.shows_time_limit() {
        let limit = Setting::TimeLimit(options.time_limit).text();
        format!(" Time limit: {limit}.")
    } else {
        String::new()
    };
    say!(
        "Cluster: session timeout {}, replica lag {}, min.insync.replicas {}, unclean elections {}.{time_limit}",
        effective.display(Key::BrokerSessionTimeout, options.session_timeout),
        effective.display(Key::ReplicaLagTimeMax, options.replica_lag_time_max),
        effective.display(Key::MinInsync, options.min_insync()),
        effective.display(Key::UncleanElections, options.unclean_elections),
    );
}
