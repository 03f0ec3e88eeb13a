//! The incidents that an audit aims at one cluster, and the options of their tests.

use std::path::Path;

use plimsoll_clusters::capabilities;
use plimsoll_engine::usage::{not_applicable, unsupported};
use plimsoll_kafka_client::messages::is_cleanup_setting;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_run::ClusterFacts;
use plimsoll_spec::options::{
    Key, Options, Overrides, Setting, is_consumer_only, is_producer_only,
};
use plimsoll_spec::scenario::{self, ClusterShape};
use plimsoll_systems::{Protocol, Topology};
use plimsoll_workloads::{PipelineKind, WorkloadChoice};

use super::application;
use crate::setup::{edit_pairs, protocol, workload};

/// The incident whose latency and downtime show what a change costs. It does not use FUSE, where
/// syncing is free, and it always runs on a new cluster.
pub const BROKER_CRASH: &str = "broker-crash";
/// The incident that needs a controller.
pub const CONTROLLER_LOSS: &str = "controller-loss";
/// The incident that needs a consumer group.
pub const COORDINATOR_LOSS: &str = "coordinator-loss";
/// The incident in which the ISR shrinks to the leader, which is then lost for good.
pub const FORCED_ELECTION: &str = "forced-election";
/// The incident in which the ISR shrinks to the leader, which then loses power.
pub const LAGGING_FOLLOWERS: &str = "lagging-followers";
/// The incident that erases every page cache at once.
pub const POWER_OUTAGE: &str = "power-outage";
/// The incident that needs `broker.rack`.
pub const RACK_OUTAGE: &str = "rack-outage";
/// The incident that has clients on both sides of a cut between sites.
pub const LINK_CUT: &str = "link-cut";
/// The incident in which the ISR shrinks to one site, which is then lost for good.
pub const SITE_DESTROYED: &str = "site-destroyed";
/// The incidents that need a link between sites.
pub const BETWEEN_SITES: [&str; 2] = [LINK_CUT, SITE_DESTROYED];
/// The incidents that hit a whole site.
pub const SITE_INCIDENTS: [&str; 3] = [RACK_OUTAGE, LINK_CUT, SITE_DESTROYED];
/// The incident that needs a compose cluster.
pub const RECREATED_CONTAINERS: &str = "recreated-containers";
/// The incident that needs several log directories.
const DISK_FAILURE: &str = "disk-failure";
/// The incident that needs tiered storage.
const TIER_OUTAGE: &str = "tier-outage";
/// The incident that needs a dynamic quorum.
const CONTROLLER_REPLACEMENT: &str = "controller-replacement";
/// What an audit of a single broker says about its figures.
pub const ONE_BROKER: &str = "One broker has no failover, so writes stop whenever it is down.";

/// The name of each incident and its typical duration relative to the others, in execution order.
/// The duration only estimates the time that is left: 2 is one failover, and 5 restarts every broker.
/// Incidents that can share a cluster are adjacent. In each such group, those most likely to leave
/// the cluster unusable come last.
const CATALOG: &[(&str, u32)] = &[
    (BROKER_CRASH, 5),
    ("long-pause", 2),
    ("isolated-leader", 2),
    (CONTROLLER_LOSS, 3),
    ("rolling-restart", 5),
    (RACK_OUTAGE, 2),
    (LINK_CUT, 4),
    (COORDINATOR_LOSS, 5),
    ("disk-replacement", 5),
    (FORCED_ELECTION, 7),
    (SITE_DESTROYED, 7),
    (CONTROLLER_REPLACEMENT, 3),
    ("full-disk", 3),
    (DISK_FAILURE, 3),
    (TIER_OUTAGE, 3),
    ("power-loss", 3),
    (LAGGING_FOLLOWERS, 6),
    (POWER_OUTAGE, 3),
    (RECREATED_CONTAINERS, 3),
];

/// The smallest controller quorum that survives the loss of a voter.
const TOLERANT_QUORUM: u16 = 3;

/// Options of the log workload's clients, which a consumer group does not have.
const LOG_OPTIONS: [Key; 5] = [
    Key::Acks,
    Key::Retries,
    Key::Idempotent,
    Key::Concurrency,
    Key::ClientPlacement,
];

/// Returns the names of the incidents for clusters, in execution order.
pub fn incident_names() -> impl Iterator<Item = &'static str> {
    CATALOG.iter().map(|(name, _)| *name)
}

/// Returns the incidents that run unless others are named.
pub(super) fn default_incidents(options: &Options) -> Vec<&'static str> {
    incident_names()
        .filter(|name| may_apply(name, options))
        .collect()
}

/// Returns `false` for an incident of a kind of cluster that `options` rule out.
fn may_apply(incident: &str, options: &Options) -> bool {
    let has_sites = options
        .sites
        .as_ref()
        .is_some_and(|sites| sites.site_count() > 1);
    match incident {
        LINK_CUT | SITE_DESTROYED => {
            options.workload.properties().measures_sites
                && (capabilities(options).is_discovered || has_sites)
        }
        RECREATED_CONTAINERS => options.system.compose_file().is_some(),
        _ => capabilities(options).is_discovered || lacking(incident, options.topology()).is_none(),
    }
}

/// Returns why `incident` cannot happen to a cluster with this `topology`, if it cannot.
fn lacking(incident: &str, topology: Topology) -> Option<&'static str> {
    Some(match incident {
        DISK_FAILURE if topology.log_dirs < 2 => "it requires several log directories",
        TIER_OUTAGE if !topology.has_remote_tier => "it requires tiered storage",
        CONTROLLER_REPLACEMENT if !topology.has_dynamic_quorum => "it requires a dynamic quorum",
        _ => return None,
    })
}

/// Returns the typical duration of `incident` relative to the others, if it is one for clusters.
pub(super) fn weight(incident: &str) -> Option<u32> {
    let (_, weight) = CATALOG.iter().find(|(name, _)| *name == incident)?;
    Some(*weight)
}

/// Returns whether `incident` holds back replication for a moment, so that its crash hits records at risk.
pub fn holds_replication(incident: &str, options: &Options) -> bool {
    scenario::find(Path::new(incident), options).is_ok_and(|scenario| scenario.holds_replication())
}

/// Returns the options of the test that runs `incident` against a cluster or an application on it.
pub(super) fn for_incident(
    setup: &Overrides,
    incident: &str,
    facts: Option<&ClusterFacts>,
) -> anyhow::Result<Overrides> {
    let options = setup.options();

    let protocol = protocol(&options)?;
    let workload = workload(setup)?.properties();
    let has_groups = protocol == Protocol::Kafka && workload.uses_topics;
    let has_isr = has_groups && options.mode.properties.has_isr;
    let lacks_sites = facts.is_some_and(|facts| facts.site_count < 2);
    let may_have_sites = options.sites.is_some() || capabilities(&options).is_discovered;
    let scenario = scenario::find(Path::new(incident), &options)?;
    let faults = scenario.fault_kinds();
    let mut test = setup.clone().with(Setting::Scenario(incident.into()));
    if !faults.contains(&FaultKind::Power) {
        test = test.without(&[Key::TornWrites]);
    }
    // `link-cut` needs clients in every site, so the user's client placement must not override the
    // scenario's.
    if incident == LINK_CUT {
        test = test.without(&[Key::ClientPlacement]);
    }
    if let Some(incident) = application::find(incident) {
        return incident.adapt(test);
    }
    if has_isr && let Some(reason) = scenario.why_inapplicable(shape(&options, facts)) {
        return Err(not_applicable(reason));
    }
    let is_discovered = capabilities(&options).is_discovered;
    let topology = match facts {
        Some(facts) if is_discovered => facts.topology,
        _ => options.topology(),
    };
    if let Some(reason) = lacking(incident, topology) {
        return Err(not_applicable(reason));
    }
    if incident == TIER_OUTAGE {
        // Records must reach the tier, and leave the local disks, within the incident.
        let is_kept = |name: &str| name != "segment.ms" && !name.starts_with("local.retention.");
        edit_pairs(&mut test, Key::TopicConfig, |pairs| pairs.filter(is_kept));
    }
    let error = match incident {
        TIER_OUTAGE if is_discovered => unsupported(
            "plimsoll cannot make the plugin of your remote tier fail; an audit of a broker's server.properties tests these settings with a tier of its own",
        ),
        CONTROLLER_REPLACEMENT if is_discovered => unsupported(
            "plimsoll cannot format the disk of a container; an audit of a broker's server.properties tests these settings with a local quorum",
        ),
        CONTROLLER_REPLACEMENT if voters(&options) < TOLERANT_QUORUM => {
            not_applicable("a quorum of fewer than three controllers cannot replace one")
        }
        COORDINATOR_LOSS if !has_groups => not_applicable("it requires Kafka's consumer groups"),
        CONTROLLER_LOSS if protocol.store().is_some() => {
            not_applicable("this system has no controller")
        }
        COORDINATOR_LOSS if capabilities(&options).has_virtual_time => {
            unsupported("consumer groups cannot be simulated; remove --simulate")
        }
        COORDINATOR_LOSS if !workload.has_group => return with_consumer_group(test),
        RECREATED_CONTAINERS if options.system.compose_file().is_none() => {
            not_applicable("it requires a compose cluster")
        }
        LINK_CUT | SITE_DESTROYED if lacks_sites => not_applicable("it requires two sites"),
        LINK_CUT if !workload.measures_sites => unsupported(
            "only the log workload measures each side of a cut; use --workload log, or `plimsoll cap` for a key-value store",
        ),
        _ if !has_isr && scenario.needs_isr() => not_applicable("it requires a log with an ISR"),
        FORCED_ELECTION | SITE_DESTROYED if !workload.explains_losses => {
            unsupported("only the log workload can check a forced election; use --workload log")
        }
        // The setup has no sites. The scenario would add its own, and so test a different setup.
        RACK_OUTAGE | LINK_CUT | SITE_DESTROYED if !may_have_sites => {
            not_applicable("it requires sites; add --set sites=N")
        }
        _ => {
            let is_used = |name: &str| !workload.only_produces() || !is_consumer_only(name);
            edit_pairs(&mut test, Key::ClientConfig, |pairs| pairs.filter(is_used));
            return Ok(test);
        }
    };
    Err(error)
}

fn voters(options: &Options) -> u16 {
    match options.controllers {
        0 => options.nodes,
        dedicated => dedicated,
    }
}

/// Returns the shape of the cluster from the `facts` of an earlier run, or else from the `options`.
/// A compose cluster is assumed to have a dedicated controller until it is discovered, and the run
/// then checks it again.
fn shape(options: &Options, facts: Option<&ClusterFacts>) -> ClusterShape {
    match facts {
        Some(facts) => ClusterShape {
            brokers: facts.brokers,
            has_dedicated_controller: facts.controllers > 0 && !facts.uses_zookeeper,
            replication_factor: facts.replication_factor,
        },
        None => ClusterShape {
            brokers: options.nodes,
            has_dedicated_controller: options.controllers > 0
                || capabilities(options).is_discovered,
            replication_factor: options.replication_factor,
        },
    }
}

/// Replaces the log workload with a consumer group.
fn with_consumer_group(log: Overrides) -> anyhow::Result<Overrides> {
    let mut test = log
        .without(&LOG_OPTIONS)
        .with(Setting::Workload(WorkloadChoice::Pipeline(
            PipelineKind::Group,
        )));
    if !test.options().client.is_library() {
        test = test.without(&[Key::Client]);
    }
    edit_pairs(&mut test, Key::ClientConfig, |pairs| {
        pairs.filter(|name| !is_producer_only(name))
    });
    // The group's offsets do not depend on cleanup, and its check needs every record.
    edit_pairs(&mut test, Key::TopicConfig, |pairs| {
        pairs.filter(|name| !is_cleanup_setting(name))
    });
    Ok(test)
}
