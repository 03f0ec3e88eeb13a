//! Reads the cluster's configuration after the nodes start and before the workload does.

use std::time::{Duration, Instant};

use plimsoll_engine::system::NodeSet;
use plimsoll_engine::usage::usage_error;
use plimsoll_systems::SystemChoice;
use plimsoll_workloads::clients::ConfigResource;
use plimsoll_workloads::transport::{Admin, AdminError, KnownNodes};

use super::topics;
use crate::run::plan::Plan;
use crate::run::traffic::require_keys_if_compacted;
use crate::settings::Format;

/// Waits for the brokers, creates the topic, and updates `plan` with the effective configuration.
/// Returns the time spent reading configuration.
///
/// # Errors
/// A usage error if the cluster rejects or contradicts an option; otherwise an [`AdminError`].
pub fn preflight(plan: &mut Plan<'_>, nodes: &NodeSet) -> anyhow::Result<Duration> {
    let start_limit = Duration::from_millis(plan.system.description.start_limit.ms);
    let mut admin = Admin::new(
        nodes,
        admin_addresses(plan),
        plan.layout.names(),
        &plan.options().topic,
        start_limit,
    )?
    .with_security(plan.security());
    let brokers = plan
        .layout
        .nodes
        .iter()
        .filter(|node| node.is_broker && !node.is_spare);
    let ids = brokers
        .enumerate()
        .map(|(index, node)| admin.await_broker(index, node.id));
    let ids = ids.collect::<Result<Vec<_>, _>>()?;

    let start = Instant::now();
    read_nodes(plan, &mut admin, &ids)?;
    let reading_nodes = start.elapsed();
    adopt_nodes(plan).map_err(|reason| usage_error(&reason))?;

    topics::create_all(plan, &mut admin, ids.len())?;
    let start = Instant::now();
    plan.effective.topic_created = true;
    plan.effective.topic = admin.describe(0, ConfigResource::Topic)?;
    if plan.remote.is_some() {
        topics::adopt_replication_factor(plan, &mut admin)?;
    }
    let (effective, config) = (&mut plan.effective, plan.config.to_mut());
    effective
        .check_topic_config(config)
        .map_err(|reason| usage_error(&reason))?;
    effective.adopt_topic(config);
    require_keys_if_compacted(&mut config.options, effective)?;
    announce(plan);
    super::super::external::announce(plan);
    Ok(reading_nodes + start.elapsed())
}

/// Returns each broker's client address and each dedicated controller's listener address.
fn admin_addresses(plan: &Plan<'_>) -> KnownNodes {
    if let Some(remote) = &plan.remote {
        return remote.context().nodes;
    }
    let ports = plan.system.description.ports;
    KnownNodes::new(plan.layout.nodes.iter().map(|node| {
        let port = ports
            .controller
            .filter(|_| !node.is_broker)
            .unwrap_or(ports.client);
        (node.id, node.socket(port))
    }))
}

fn read_nodes(
    plan: &mut Plan<'_>,
    admin: &mut Admin<'_>,
    broker_ids: &[i32],
) -> Result<(), AdminError> {
    let effective = &mut plan.effective;
    for (index, id) in broker_ids.iter().enumerate() {
        effective
            .brokers
            .extend(admin.describe(index, ConfigResource::Broker(*id))?);
    }
    effective.features = admin.features()?;
    // Only KRaft controllers speak the Kafka protocol.
    if effective.features.contains_key("metadata.version") && !effective.uses_zookeeper() {
        let nodes = plan.layout.nodes.iter().enumerate();
        for (index, node) in nodes.filter(|(_, node)| !node.is_broker) {
            effective
                .controllers
                .extend(admin.describe(index, ConfigResource::Broker(node.id))?);
        }
    }
    Ok(())
}

fn adopt_nodes(plan: &mut Plan<'_>) -> Result<(), String> {
    let (effective, config) = (&mut plan.effective, plan.config.to_mut());
    let configured_by_us =
        !config.options.system.is_attached() && plan.system.description.uses("session_timeout_ms");
    effective.check_broker_config(config)?;
    effective.adopt_timers(config, configured_by_us)?;
    plan.system.elr = effective.elr().unwrap_or(plan.system.elr);
    match plan.remote {
        // The replication factor is known only once the topic exists.
        Some(_) => Ok(()),
        None => effective.inherit_topic_defaults(config),
    }
}

/// Prints the cluster's settings, since they determine how long the run takes.
fn announce(plan: &Plan<'_>) {
    let (options, effective) = (plan.options(), &plan.effective);
    if options.format != Format::Human || options.system == SystemChoice::Builtin {
        return;
    }
    say!(
        "Cluster: session timeout {}, replica lag {}, min.insync.replicas {}, unclean elections {}. Time limit: {}.",
        effective.display("session-timeout", options.session_timeout),
        effective.display("replica-lag-time-max", options.replica_lag_time_max),
        effective.display("min-insync", options.min_insync()),
        effective.display("unclean-elections", options.unclean_elections),
        options.describe_time_limit(),
    );
}
