//! Turns the user's options into those of each incident's test.

use std::path::Path;

use plimsoll_clusters::{capabilities, resolve};
use plimsoll_engine::system::Sites;
use plimsoll_engine::usage::{UsageError, not_applicable, unsupported, usage_error};
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_run::ClusterFacts;
use plimsoll_spec::options::{
    Acks, Key, Options, Overrides, PER_RUN_OPTIONS, Setting, equivalent_option, is_consumer_only,
    is_producer_only,
};
use plimsoll_spec::{RunSpec, scenario};
use plimsoll_systems::{BrokerConfig, Description, Protocol, SystemChoice};
use plimsoll_workloads::clients::is_cleanup_setting;
use plimsoll_workloads::{DataType, PipelineKind, WorkloadChoice};

use super::catalog::{
    self, CONTROLLER_LOSS, COORDINATOR_LOSS, FORCED_ELECTION, LAGGING_FOLLOWERS, LINK_CUT,
    RECREATED_CONTAINERS, REFERENCE, SITE_DESTROYED,
};
use super::{application, mirror};

/// The options of `plimsoll test` that choose faults, which an audit takes from its catalog.
pub const FAULT_OPTIONS: [Key; 9] = [
    Key::Faults,
    Key::FaultInterval,
    Key::FaultTarget,
    Key::FaultPlane,
    Key::TriggeredFaults,
    Key::Scenario,
    Key::TimeLimit,
    Key::StopOnViolation,
    Key::UpgradeTo,
];
/// Options of the log workload's clients, which a consumer group does not have.
const LOG_OPTIONS: [Key; 5] = [
    Key::Acks,
    Key::Retries,
    Key::Idempotent,
    Key::Concurrency,
    Key::ClientPlacement,
];
const BUILTIN_RACKS: u16 = 3;

/// Returns whether the system has Kafka's settings and consumer groups.
pub fn speaks_kafka(options: &Options) -> bool {
    Description::load(&options.system).is_ok_and(|it| it.speaks == Protocol::Kafka)
}

/// Adds the defaults in which an audit differs from a test, and validates the result.
pub fn with_audit_defaults(given: &Overrides) -> anyhow::Result<Overrides> {
    let mut overrides = given.clone().without(&PER_RUN_OPTIONS);
    let unset = defaults(&given.options())
        .into_iter()
        .filter(|it| !given.contains(it.key()));
    unset.for_each(|it| overrides.set(it));
    // An audit counts lost writes, and a later write to a register hides one.
    if !given.contains(Key::Workload) && workload(given)?.data_type().is_some() {
        overrides.set(Setting::Workload(WorkloadChoice::KeyValue(DataType::Set)));
    }
    match resolve_any_incident(&overrides)?.options().acks {
        Acks::None => Err(usage_error(
            "an audit counts acknowledged records, and acks=0 acknowledges none; use `plimsoll test --acks 0`",
        ).into()),
        _ => Ok(overrides),
    }
}

/// Resolves the test of an incident that applies to every setup of this kind.
pub fn resolve_any_incident(setup: &Overrides) -> anyhow::Result<RunSpec> {
    let incident = match mirror::is_subject(&setup.options()) {
        true => LINK_CUT,
        false => REFERENCE,
    };
    resolve(&for_incident(setup, incident, None)?)
}

/// Returns the defaults in which an incident differs from a test.
pub fn defaults(options: &Options) -> Vec<Setting> {
    // The short timeouts of a test would understate the downtime.
    let mut defaults = Vec::from_iter(options.kafka_timers().iter().cloned());
    // With a rack for each node, the default audit includes the rack outage.
    if options.system == SystemChoice::BUILTIN && options.nodes == BUILTIN_RACKS {
        defaults.push(Setting::Sites(Sites::Count(BUILTIN_RACKS)));
    } else if defaults.is_empty() && capabilities(options).is_discovered {
        defaults.push(Setting::ClusterDefaults(true));
    }
    defaults.push(Setting::DefaultTimers(true));
    let is_configured = |key| {
        options
            .broker_config
            .iter()
            .any(|(name, _)| equivalent_option(name) == Some(key))
    };
    defaults.retain(|it| !is_configured(it.key()));
    defaults
}

fn protocol(options: &Options) -> Result<Protocol, UsageError> {
    let description = Description::load(&options.system).map_err(|error| UsageError(error.0))?;
    Ok(description.speaks)
}

/// Returns the workload that `setup` names or implies.
pub fn workload(setup: &Overrides) -> Result<WorkloadChoice, UsageError> {
    let options = setup.options();
    let implied = options.implied_workload(protocol(&options)?);
    Ok(implied
        .filter(|_| !setup.contains(Key::Workload))
        .unwrap_or(options.workload))
}

/// Returns the options of the test that runs `incident`. `facts` are those of an earlier trial.
///
/// # Errors
/// [`Unsupported`](plimsoll_engine::usage::Unsupported) if the incident cannot be tested, and also
/// [`NotApplicable`](plimsoll_engine::usage::NotApplicable) if it cannot happen to this setup.
pub fn for_incident(
    setup: &Overrides,
    incident: &str,
    facts: Option<&ClusterFacts>,
) -> anyhow::Result<Overrides> {
    let options = setup.options();
    if mirror::is_subject(&options) || mirror::OWN_INCIDENTS.contains(&incident) {
        return mirror::for_incident(setup, incident);
    }
    let (protocol, workload) = (protocol(&options)?, workload(setup)?);
    let has_groups = protocol == Protocol::Kafka && workload.properties().uses_topics;
    let has_isr = has_groups && options.mode.properties.has_isr;
    let has_followers = facts.map_or(options.replication_factor, |it| it.replication_factor) > 1;
    let lacks_sites = facts.is_some_and(|it| it.site_count < 2);
    let name = catalog::scenario_name(incident);
    let faults = scenario::find(Path::new(&name))?.fault_kinds();
    let mut test = setup.clone().with(Setting::Scenario(name.into()));
    if !faults.contains(&FaultKind::Power) {
        test = test.without(&[Key::TornWrites]);
    }
    // Without its own placement, the incident would have no clients in the sites.
    if incident == LINK_CUT {
        test = test.without(&[Key::ClientPlacement]);
    }
    if let Some(incident) = application::find(incident) {
        return incident.adapt(test);
    }
    let error = match incident {
        COORDINATOR_LOSS if !has_groups => not_applicable("it requires Kafka's consumer groups"),
        CONTROLLER_LOSS if protocol.store().is_some() => {
            not_applicable("this system has no controller")
        }
        COORDINATOR_LOSS if capabilities(&options).has_virtual_time => {
            unsupported("consumer groups cannot be simulated; remove --simulate")
        }
        COORDINATOR_LOSS if workload.is_log() => return with_consumer_group(test),
        RECREATED_CONTAINERS if options.system.compose_file().is_none() => {
            not_applicable("it requires a compose cluster")
        }
        LINK_CUT | SITE_DESTROYED if lacks_sites => not_applicable("it requires two sites"),
        LINK_CUT if !workload.is_log() => unsupported(
            "only the log workload measures each side of a cut; use --workload log, or `plimsoll cap` for a key-value store",
        ),
        FORCED_ELECTION | SITE_DESTROYED | LAGGING_FOLLOWERS if !has_isr => {
            not_applicable("it requires a log with an ISR")
        }
        FORCED_ELECTION | SITE_DESTROYED | LAGGING_FOLLOWERS if !has_followers => {
            not_applicable("the topic has one replica, so it has no followers")
        }
        FORCED_ELECTION | SITE_DESTROYED if workload.is_pipeline() => {
            unsupported("only the log workload can check a forced election; use --workload log")
        }
        _ => {
            let is_used = |name: &str| !workload.is_log() || !is_consumer_only(name);
            edit_pairs(&mut test, Key::ClientConfig, |it| it.filter(is_used));
            return Ok(test);
        }
    };
    Err(error)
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
    edit_pairs(&mut test, Key::ClientConfig, |it| {
        it.filter(|name| !is_producer_only(name))
    });
    // The group's offsets do not depend on cleanup, and its check needs every record.
    edit_pairs(&mut test, Key::TopicConfig, |it| {
        it.filter(|name| !is_cleanup_setting(name))
    });
    Ok(test)
}

/// Edits an option whose value is a list of `NAME=VALUE` pairs. A file name is left alone.
pub fn edit_pairs(
    overrides: &mut Overrides,
    key: Key,
    edit: impl FnOnce(BrokerConfig) -> BrokerConfig,
) {
    let text = overrides.get(key).map(Setting::text).unwrap_or_default();
    match BrokerConfig::parse(&text).map(edit) {
        Ok(pairs) if pairs.is_empty() => *overrides = overrides.clone().without(&[key]),
        Ok(pairs) => key
            .parse(&pairs.to_pairs())
            .into_iter()
            .for_each(|it| overrides.set(it)),
        Err(_) => {}
    }
}
