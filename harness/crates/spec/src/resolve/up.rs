//! The options and defaults of `plimsoll up`, whose clients are the user's own.

use anyhow::ensure;
use plimsoll_engine::duration::Duration;
use plimsoll_engine::session::{Placement, UNTIL_STOPPED_MS};
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_nemesis::faults::{FaultGroup, FaultKind, RequestAction};
use plimsoll_systems::{Description, Protocol};

use super::layers::Layers;
use crate::options::{FaultSet, Key, Overrides, Setting};

/// The options that `plimsoll up` takes.
#[rustfmt::skip]
pub const UP_OPTIONS: [Key; 33] = [
    Key::System, Key::Nodes, Key::Controllers, Key::Sites, Key::Isolation, Key::KafkaHome,
    Key::ComposeOverride, Key::CommandConfig, Key::Bug, Key::MinInsync, Key::ReplicationFactor,
    Key::Partitions, Key::UncleanElections, Key::Flush, Key::DefaultTimers, Key::ReplicaLagTimeMax,
    Key::BrokerSessionTimeout, Key::BrokerConfig, Key::TopicConfig, Key::AllowUnknownConfig, Key::Elr,
    Key::Faults, Key::EnableFaults, Key::FaultInterval, Key::FaultTarget, Key::FaultPlane,
    Key::TornWrites, Key::SettleLimit, Key::Seed, Key::Strict, Key::Out, Key::SiteLatency,
    Key::InPlace,
];
/// The run's own topic stays empty. It shows when a broker has loaded its replicas.
const TOPIC: &str = "_plimsoll";
/// The groups of faults that cost nothing until a step injects them.
const STEP_GROUPS: [FaultGroup; 3] = [
    FaultGroup::Process,
    FaultGroup::Network,
    FaultGroup::Request,
];
/// The request faults that are in none of those groups, and cost nothing either.
const STEP_REQUESTS: [RequestAction; 4] = [
    RequestAction::RejectRequest,
    RequestAction::DelayResponse,
    RequestAction::StaleMetadata,
    RequestAction::BlackHole,
];

/// Returns whether the option `key` applies to `plimsoll up`. The user either sets it, or it is
/// observed in the clients' requests.
pub(super) fn applies(key: Key) -> bool {
    UP_OPTIONS.contains(&key) || matches!(key, Key::Workload | Key::Acks | Key::Idempotent)
}

pub(super) fn add_defaults(
    layers: &mut Layers<'_>,
    description: &Description,
) -> anyhow::Result<()> {
    let options = &layers.options;
    if !options.workload.is_external() {
        return Ok(());
    }
    ensure!(
        description.speaks == Protocol::Kafka,
        UsageError(format!(
            "`up` serves Kafka clients, and {} does not speak their protocol; use `plimsoll test`",
            options.system
        ))
    );
    ensure!(
        options.enable_faults.is_none() || !layers.explicit.contains(Key::Faults),
        usage_error(
            "--enable-faults is for steps, which --faults replaces with random faults; remove one"
        )
    );
    let defaults = Overrides::from_iter([
        Setting::Topic(TOPIC.to_owned()),
        Setting::Partitions(1),
        Setting::TimeLimit(Duration {
            ms: UNTIL_STOPPED_MS,
        }),
        Setting::ClientPlacement(Placement::Everywhere),
        Setting::ReplicationFactor(options.replication_factor.min(options.nodes)),
        Setting::Faults(step_faults(options.enable_faults.as_ref())),
    ]);
    layers.add_defaults(&defaults);
    Ok(())
}

/// Returns the faults that steps may inject, including those that the user has `enabled`.
fn step_faults(enabled: Option<&FaultSet>) -> FaultSet {
    let mut faults = FaultSet::default();
    faults.add(STEP_GROUPS.into_iter().flat_map(FaultGroup::kinds));
    faults.add(STEP_REQUESTS.map(FaultKind::Request));
    if let Some(enabled) = enabled {
        faults.add(enabled.kinds.iter().copied());
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_may_inject_the_free_faults_and_the_enabled_ones() {
        let enabled = FaultSet {
            kinds: vec![FaultKind::Power, FaultKind::Kill],
            ..FaultSet::default()
        };
        let expected = "faults=process,network,request,reject-request,delay-response,stale-metadata,black-hole,power";
        assert_eq!(
            Setting::Faults(step_faults(Some(&enabled))),
            expected.parse::<Setting>().unwrap()
        );
    }
}
