//! Turns the user's options into those of each incident's test.

use plimsoll_broker::core::metadata::Mode;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_plan::run::ClusterFacts;
use plimsoll_plan::settings::config_names::{BROKER_SESSION, REPLICA_LAG, ZOOKEEPER_SESSION};
use plimsoll_plan::settings::{Acks, Options, Overrides, PER_RUN_OPTIONS, is_consumer_only};
use plimsoll_plan::test_config::TestConfig;
use plimsoll_systems::{BrokerConfig, Description, Protocol, SystemChoice};
use plimsoll_workloads::WorkloadChoice;

use super::catalog::{self, CONTROLLER_LOSS, COORDINATOR_LOSS, LAGGING_FOLLOWERS, REFERENCE};

/// The options of `plimsoll test` that choose faults, which an audit takes from its catalog.
pub const FAULT_OPTIONS: [&str; 10] = [
    "faults",
    "fault-interval",
    "fault-target",
    "fault-plane",
    "aimed",
    "lost-nodes",
    "scenario",
    "time-limit",
    "stop-at-violation",
    "upgrade-to",
];
/// Options of the log workload's clients, which a consumer group does not have.
const LOG_OPTIONS: [&str; 5] = ["acks", "retries", "idempotent", "concurrency", "clients"];
const BUILTIN_RACKS: u16 = 3;

/// Parses the options without resolving them against a system or scenario.
pub fn options(overrides: &Overrides) -> Result<Options, UsageError> {
    let mut options = Options::default();
    for (name, value) in overrides.iter() {
        options.set(name, value)?;
    }
    Ok(options)
}

/// Adds the defaults in which an audit differs from a test, and validates the result.
pub fn with_audit_defaults(given: &Overrides) -> Result<Overrides, UsageError> {
    if let Some(name) = FAULT_OPTIONS.iter().find(|name| given.contains(name)) {
        return Err(UsageError(format!(
            "--{name} does not apply to an audit, whose incidents choose the faults; remove it, or use `plimsoll test`"
        )));
    }
    let mut overrides = given.clone().without(&PER_RUN_OPTIONS);
    for (name, value) in defaults(&options(given)?) {
        if !overrides.contains(name) {
            overrides.set(name, value);
        }
    }
    let config = TestConfig::resolve(&for_incident(&overrides, REFERENCE, None)?)?;
    match config.options.acks {
        Acks::None => Err(usage_error(
            "an audit counts acknowledged records, and acks=0 acknowledges none; use `plimsoll test --acks 0`",
        )),
        _ => Ok(overrides),
    }
}

fn defaults(options: &Options) -> Vec<(&'static str, String)> {
    let mut defaults = Vec::new();
    let mut add = |name, value: &dyn ToString| defaults.push((name, value.to_string()));
    if options.app.is_some() || options.app_service.is_some() {
        add("workload", &"app");
    } else if matches!(options.system, SystemChoice::Store(..)) {
        add("workload", &"register");
    }
    // The short timeouts of a test would understate the downtime.
    let mut add_timer = |option, name, value: &str| {
        if options.broker_config.iter().all(|(other, _)| other != name) {
            add(option, &value);
        }
    };
    match options.system {
        SystemChoice::Kafka(_) => {
            add_timer("session-timeout", BROKER_SESSION, "9s");
            add_timer("replica-lag-time-max", REPLICA_LAG, "30s");
        }
        SystemChoice::KafkaZookeeper(_) => {
            add_timer("session-timeout", ZOOKEEPER_SESSION, "18s");
            add_timer("replica-lag-time-max", REPLICA_LAG, "30s");
        }
        SystemChoice::Compose(_) => add("cluster-defaults", &true),
        // The built-in broker does not spread replicas over racks, so each needs its own.
        SystemChoice::Builtin if options.nodes == BUILTIN_RACKS => add("racks", &BUILTIN_RACKS),
        _ => {}
    }
    defaults
}

/// Returns the options of the test that runs `incident`. `facts` are those of an earlier trial.
///
/// # Errors
/// If the incident does not apply to this setup.
pub fn for_incident(
    setup: &Overrides,
    incident: &str,
    facts: Option<&ClusterFacts>,
) -> Result<Overrides, UsageError> {
    let options = options(setup)?;
    let protocol = Description::load(&options.system)
        .map_err(|error| UsageError(error.0))?
        .speaks;
    let is_log = options.workload == WorkloadChoice::Log;
    let has_groups = protocol == Protocol::Kafka && options.workload.uses_topics();
    let has_isr = has_groups && options.mode.mode == Mode::Isr;
    let has_followers = facts.is_none_or(|facts| facts.replication_factor > 1);
    let mut test = setup.clone();
    match incident {
        COORDINATOR_LOSS if !has_groups => {
            return Err(usage_error("it requires Kafka's consumer groups"));
        }
        CONTROLLER_LOSS if protocol.store().is_some() => {
            return Err(usage_error("this system has no controller"));
        }
        COORDINATOR_LOSS if is_log => {
            test = test.without(&LOG_OPTIONS).with("workload", "group");
            if !options.client.is_library() {
                test = test.without(&["client"]);
            }
        }
        LAGGING_FOLLOWERS if !has_isr => return Err(usage_error("it requires a log with an ISR")),
        LAGGING_FOLLOWERS if !has_followers => {
            return Err(usage_error(
                "the topic has one replica, so it has no followers",
            ));
        }
        _ if is_log => edit_pairs(&mut test, "client-config", |it| {
            it.filter(|name| !is_consumer_only(name))
        }),
        _ => {}
    }
    Ok(test.with("scenario", catalog::scenario_name(incident)))
}

/// Edits an option whose value is a list of `NAME=VALUE` pairs. A file name is left alone.
pub fn edit_pairs(
    overrides: &mut Overrides,
    option: &str,
    edit: impl FnOnce(BrokerConfig) -> BrokerConfig,
) {
    if let Ok(pairs) = BrokerConfig::parse(overrides.get(option).unwrap_or_default()) {
        match edit(pairs) {
            pairs if pairs.is_empty() => *overrides = overrides.clone().without(&[option]),
            pairs => overrides.set(option, pairs.to_pairs()),
        }
    }
}
