//! Reads and edits the options that describe the setup under audit.

use plimsoll_engine::usage::UsageError;
use plimsoll_spec::options::{Key, Options, Overrides, Setting};
use plimsoll_systems::{BrokerConfig, Description, Protocol};
use plimsoll_workloads::WorkloadChoice;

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

/// Returns whether the system has Kafka's settings and consumer groups.
pub(crate) fn speaks_kafka(options: &Options) -> bool {
    Description::load(&options.system)
        .is_ok_and(|description| description.speaks == Protocol::Kafka)
}

/// Returns the protocol that the system speaks.
pub(crate) fn protocol(options: &Options) -> Result<Protocol, UsageError> {
    let description = Description::load(&options.system).map_err(|error| UsageError(error.0))?;
    Ok(description.speaks)
}

/// Returns the workload that `setup` names or implies.
pub(crate) fn workload(setup: &Overrides) -> Result<WorkloadChoice, UsageError> {
    let options = setup.options();
    let implied = options.implied_workload(protocol(&options)?);
    if setup.contains(Key::Workload) {
        return Ok(options.workload);
    }
    Ok(implied.unwrap_or(options.workload))
}

/// Edits an option whose value is a list of `NAME=VALUE` pairs. A file name is left alone.
pub(crate) fn edit_pairs(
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
            .for_each(|setting| overrides.set(setting)),
        Err(_) => {}
    }
}
