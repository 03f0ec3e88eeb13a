//! Resolves options into a validated [`RunSpec`].
//!
//! In order of precedence, a value comes from the user, the scenario, the system description, the
//! cluster's defaults, or the option's declaration.

mod app;
mod conflicts;
mod faults;
mod group;
mod layers;
mod pipeline;
mod replication_hold;
mod txn;
mod up;

use std::time::Duration;

use plimsoll_engine::session::UNTIL_STOPPED_MS;
use plimsoll_engine::usage::{UsageError, unsupported, usage_error};
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_systems::{Description, Protocol};
use plimsoll_workloads::WorkloadChoice;

pub use self::conflicts::STRICT_REQUIRES_ACKS;
pub use self::faults::{check_nodes, system_before_upgrade};
use self::layers::Layers;
pub use self::up::UP_OPTIONS;
use crate::capabilities::Capabilities;
use crate::options::{Key, Options, Overrides, Setting};
use crate::run_spec::RunSpec;
use crate::scenario::leaderless;

/// Time for setup, the final read and checking.
const ALLOWANCE: Duration = Duration::from_secs(120);
/// Time for downloads, and for limits that grow once a cluster has reported its timers.
const THIRD_PARTY_ALLOWANCE: Duration = Duration::from_secs(20 * 60);

/// Resolves the options that the user has `given`. `capabilities` describes the cluster that a set of
/// options selects.
///
/// # Errors
/// A [`UsageError`] if options conflict or a file that they name is unusable. It is also
/// [`Unsupported`](plimsoll_engine::usage::Unsupported) if the cluster cannot do what is asked.
pub fn resolve(
    given: &Overrides,
    capabilities: fn(&Options) -> Capabilities,
) -> anyhow::Result<RunSpec> {
    let mut layers = Layers::new(given);
    let mut scenario = layers.add_scenario(&capabilities(&layers.options))?;
    if let Some(scenario) = &scenario
        && let Some(system) = system_before_upgrade(&layers.options, &scenario.steps)
    {
        layers.options.set(system);
    }
    layers.add_defaults(&capabilities(&layers.options).defaults);
    layers.add_defaults(&layers.options.timer_defaults());
    layers.add_site_defaults();
    let description =
        Description::load(&layers.options.system).map_err(|error| UsageError(error.0))?;
    layers.imply_workload(&description);
    let mut cluster = capabilities(&layers.options);
    layers.refuse(cluster.name, &cluster.refused_options)?;
    layers.add_system(&description)?;
    up::add_defaults(&mut layers, &description)?;
    if description.speaks != Protocol::Kafka {
        cluster.refuse_faults(
            |kind| kind.affects_requests() || kind == FaultKind::FORCE_ELECTION,
            format!(
                "{} does not speak the Kafka protocol",
                layers.options.system
            ),
        );
    }
    if let Some(reason) = layers.options.inapplicable_option(given) {
        return Err(UsageError(reason).into());
    }
    if layers.options.workload == WorkloadChoice::Custom {
        layers.add_defaults(&Overrides::default().with(Setting::Partitions(1)));
    }
    layers.options.apply_member_defaults(&layers.explicit);
    layers.add_kafka_settings(&description)?;
    layers.options.apply_pipeline_defaults(&layers.explicit);
    layers
        .options
        .apply_java_defaults(&layers.explicit, &description);
    let Layers {
        mut options,
        explicit,
        ..
    } = layers;
    if let Some(scenario) = &mut scenario
        && scenario.is_incident()
        && !options.has_leaders(&description)
    {
        leaderless::adapt(&mut scenario.steps);
    }
    if let Some(scenario) = &mut scenario
        && scenario.is_incident()
    {
        replication_hold::adapt(&mut scenario.steps, &options, description.speaks, &cluster);
    }
    let scenario = scenario.map(|scenario| cluster.without_refused_optional(scenario));
    // Until the nodes are discovered, assume that there are enough.
    if cluster.is_discovered && !explicit.contains(Key::Nodes) {
        options.nodes = options.replication_factor;
    }
    let mut spec = RunSpec {
        options,
        scenario,
        given: given.clone(),
        explicit,
        timeout: Duration::ZERO,
    };
    validate(&spec, &cluster)?;
    (spec.options, _) = cluster.restrict(&spec)?;
    spec.options
        .size_limits(0, |key| spec.explicit.contains(key));
    spec.timeout = timeout(&spec.options, &description);
    Ok(spec)
}

/// Checks that options do not contradict each other.
///
/// # Errors
/// A message that says how to fix the first conflict.
pub fn conflict(options: &Options) -> Result<(), UsageError> {
    match options.conflict() {
        Some(message) => Err(UsageError(message)),
        None => Ok(()),
    }
}

fn validate(spec: &RunSpec, cluster: &Capabilities) -> anyhow::Result<()> {
    let options = spec.options();
    conflict(options)?;
    if options.client_config.rack().is_some() && options.system.properties.ignores_racks {
        return Err(unsupported(
            "the built-in broker never sends a consumer to a follower; remove client.rack from --client-config, or use --system kafka",
        ));
    }
    if options.time_limit.ms == UNTIL_STOPPED_MS
        && !cluster.is_shared
        && !options.workload.is_external()
    {
        return Err(usage_error(
            "only `plimsoll watch` runs without a time limit; set --time-limit",
        )
        .into());
    }
    if let Some(reason) = faults::conflict(spec) {
        return Err(UsageError(reason).into());
    }
    let layout = (!cluster.is_discovered).then(|| spec.faults().layout(options));
    check_nodes(options, spec.scenario(), layout.as_ref())
}

fn timeout(options: &Options, description: &Description) -> Duration {
    if let Some(timeout) = options.run_timeout {
        return Duration::from_millis(timeout.ms);
    }
    let settle_ms = options.workload.properties().settle_limits
        * options.settle_limit_ms(description, options.timers(0));
    let limits =
        Duration::from_millis(options.time_limit.ms + settle_ms + description.start_limit.ms);
    if options.system.properties.is_fast && !options.client.is_library() {
        limits + ALLOWANCE
    } else {
        limits + ALLOWANCE + THIRD_PARTY_ALLOWANCE
    }
}
