//! A run on a cluster that the harness did not start. However it ends, its faults are healed and its
//! topic is deleted. It changes nothing else.

mod faults;

use std::collections::BTreeMap;

use anyhow::{Context, bail};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::system::NodeSet;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_nemesis::inject::{CompositeNemesis, Nemesis};
use plimsoll_report::numbers::counted;
use plimsoll_systems::client_library::{ClientChoice, Library};
use plimsoll_workloads::clients::BrokerMetadata;
use plimsoll_workloads::transport::{Bootstrap, RemoteCluster, Security, broker_name};
use serde_json::json;

use self::faults::Faults;
pub use self::faults::{guard_heals, heal};
use super::extensions::Extensions;
use super::plan::Plan;
use super::system::ResolvedSystem;
use super::{RunResources, conclude, failure, random_seed, run_workload};
use crate::descriptors;
use crate::settings::Format;
use crate::settings::command_config::connect;
use crate::test_config::TestConfig;

/// Runs on the cluster that `bootstrap` belongs to.
pub(super) fn run(
    config: &TestConfig,
    mut system: ResolvedSystem,
    bootstrap: &Bootstrap,
    extensions: &mut Extensions,
) -> anyhow::Result<Exit> {
    let options = &config.options;
    if options.fault_commands.is_some() && extensions.program.is_some() {
        bail!(usage_error(
            "--fault-commands works only with `plimsoll test`"
        ));
    }
    // Earlier faults are healed first, because they may keep the cluster from responding.
    let faults = Faults::prepare(options)?;
    let remote = connect(bootstrap, options.command_config.as_deref())?;
    say!(
        "found {} with {}",
        title(&remote),
        counted(remote.brokers().len() as u64, "broker")
    );
    if let Some(faults) = &faults {
        faults.check(&remote, options)?;
        if options.dry_run {
            return Ok(Exit::Valid);
        }
    }
    let security = remote.context().security;
    library_settings(&options.client, &security).map_err(UsageError)?;
    let mut config = super::library::prepare(config, &mut system)?;
    adapt_to_cluster(&mut config, &remote)?;
    let nemesis = match &faults {
        Some(faults) => faults.nemesis(&remote, &mut config.options)?,
        None => Box::<CompositeNemesis>::default(),
    };
    let mut plan = Plan::attached(config, system, remote.layout(), "external", extensions)?;
    plan.remote = Some(remote.clone());
    let result = execute(&mut plan, &remote, nemesis);
    let healed = faults.map_or(Ok(()), Faults::finish);
    remove_topic(&plan, &remote);
    let exit = result.and_then(|result| conclude::conclude(&mut plan, result));
    let exit = exit.map_err(|error| failure::report_failure(&plan, error))?;
    healed.map(|()| exit)
}

/// Returns the settings with which the client library connects as plimsoll itself does.
pub(super) fn library_settings(
    client: &ClientChoice,
    security: &Security,
) -> Result<BTreeMap<String, String>, String> {
    match client.bundled() {
        _ if security.is_plaintext() || !client.is_library() => Ok(BTreeMap::new()),
        Some(Library::Java) => security.java_settings(),
        Some(Library::ConfluentKafka) => security.librdkafka_settings(),
        _ => Err(format!(
            "--client {client} connects only to PLAINTEXT listeners; use --client java or confluent-kafka, or omit --client"
        )),
    }
}

/// Fills in the options that depend on the brokers, and checks the others against them.
fn adapt_to_cluster(config: &mut TestConfig, remote: &RemoteCluster) -> anyhow::Result<()> {
    let brokers = u16::try_from(remote.brokers().len())?;
    config.options.nodes = brokers;
    if config.is_set("replication-factor") && config.options.replication_factor > brokers {
        bail!(UsageError(format!(
            "the cluster has {}; lower --replication-factor",
            counted(brokers.into(), "broker")
        )));
    }
    // Each broker then leads a partition, so that no restart goes unobserved.
    if !config.is_set("partitions") {
        config.options.partitions = brokers;
    }
    if let Some(reason) = descriptors::too_few(&config.options) {
        bail!(reason);
    }
    if !config.is_set("topic") {
        // Runs with the same seed need different topics.
        config.options.topic = format!("plimsoll-{:08x}", random_seed());
    }
    let topic = &config.options.topic;
    if remote
        .describe()
        .map_err(anyhow::Error::msg)?
        .topics
        .contains_key(topic)
    {
        bail!(UsageError(format!(
            "the cluster already has a topic {topic}, and plimsoll writes only to a topic that it creates; choose another --topic"
        )));
    }
    Ok(())
}

fn execute(
    plan: &mut Plan<'_>,
    remote: &RemoteCluster,
    nemesis: Box<dyn Nemesis>,
) -> anyhow::Result<plimsoll_engine::runner::RunOutcome> {
    plan.dir
        .write_json("test.json", &plan.test_json())
        .context("writing test.json")?;
    let resources = RunResources {
        nodes: &NodeSet::external(),
        nemesis,
        lab: None,
        title: title(remote),
    };
    run_workload(plan, resources)
}

/// Deletes the topic if this run named it. A failure does not change the verdict.
fn remove_topic(plan: &Plan<'_>, remote: &RemoteCluster) {
    let (topic, was_created) = (&plan.options().topic, plan.effective.topic_created);
    // Someone else may have created a topic with a chosen name. Only a random name is certainly ours.
    if plan.config.is_set("topic") || was_created && plan.options().keep_topic {
        if was_created {
            say!("kept the topic {topic}");
        }
        return;
    }
    // A request without a response may have created it too.
    match remote.delete_topic(topic) {
        Ok(()) if was_created => say!("deleted the topic {topic}"),
        Err(reason) if was_created => {
            say!("plimsoll: cannot delete the topic {topic} ({reason}); delete it yourself")
        }
        _ => {}
    }
}

/// Tells the user that the topic exists, and what happens next.
pub(super) fn announce(plan: &Plan<'_>) {
    let options = plan.options();
    if plan.remote.is_none() || options.format != Format::Human {
        return;
    }
    say!(
        "Writing to the new topic {} ({}, replication factor {}). Press Ctrl-C for the report.",
        options.topic,
        counted(options.partitions.into(), "partition"),
        options.replication_factor
    );
    if options.replication_factor == 1
        && options.nodes > 1
        && !plan.config.is_set("replication-factor")
    {
        say!(
            "plimsoll: the cluster's default is one replica; if your topics have more, set --replication-factor"
        );
    }
}

fn title(remote: &RemoteCluster) -> String {
    match remote.id() {
        Some(id) => format!("cluster {id}"),
        None => format!("the cluster at {}", remote.bootstrap()),
    }
}

fn address(broker: &BrokerMetadata) -> String {
    match broker.host.contains(':') {
        true => format!("[{}]:{}", broker.host, broker.port),
        false => format!("{}:{}", broker.host, broker.port),
    }
}

/// Returns the user's bootstrap servers and all brokers, so that a library outlives any one of them.
pub(super) fn bootstrap_servers(remote: &RemoteCluster) -> Vec<String> {
    let brokers = remote.brokers().iter().map(address);
    brokers.chain([remote.bootstrap().to_string()]).collect()
}

/// Describes the cluster for the history's header.
pub(super) fn describe(remote: &RemoteCluster) -> serde_json::Value {
    let broker = |it: &BrokerMetadata| json!({ "node": broker_name(it.id), "id": it.id, "address": address(it) });
    let brokers = Vec::from_iter(remote.brokers().iter().map(broker));
    let security = remote.context().security.to_string();
    json!({ "cluster_id": remote.id(), "security": security, "brokers": brokers })
}
