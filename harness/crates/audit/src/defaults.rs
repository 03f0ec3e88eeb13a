//! The defaults in which an audit differs from a test.

use plimsoll_clusters::capabilities;
use plimsoll_engine::system::Sites;
use plimsoll_engine::usage::usage_error;
use plimsoll_spec::options::{
    Acks, Key, Options, Overrides, PER_RUN_OPTIONS, Setting, equivalent_option,
};
use plimsoll_systems::SystemChoice;
use plimsoll_workloads::{DataType, WorkloadChoice};

use super::catalog::resolve_any_incident;
use super::setup::workload;

const BUILTIN_RACKS: u16 = 3;

/// Adds the defaults in which an audit differs from a test, and validates the result.
pub(crate) fn with_audit_defaults(given: &Overrides) -> anyhow::Result<Overrides> {
    let mut overrides = given.clone().without(&PER_RUN_OPTIONS);
    let unset = incident_defaults(&given.options())
        .into_iter()
        .filter(|setting| !given.contains(setting.key()));
    unset.for_each(|setting| overrides.set(setting));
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

/// Returns the defaults in which an incident differs from a test.
pub fn incident_defaults(options: &Options) -> Vec<Setting> {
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
    defaults.retain(|setting| !is_configured(setting.key()));
    defaults
}
