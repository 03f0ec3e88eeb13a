//! The options and defaults of `plimsoll up`, whose clients are the user's own.

use anyhow::ensure;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_systems::{Description, Protocol};

use super::layers::Layers;
use crate::options::{Key, Overrides};

/// The options that `plimsoll up` takes.
#[rustfmt::skip]
pub const UP_OPTIONS: [Key; 32] = [
    Key::System, Key::Nodes, Key::Controllers, Key::Sites, Key::Isolation, Key::KafkaHome,
    Key::ComposeOverride, Key::CommandConfig, Key::Bug, Key::MinInsync, Key::ReplicationFactor,
    Key::Partitions, Key::UncleanElections, Key::Flush, Key::DefaultTimers, Key::ReplicaLagTimeMax,
    Key::BrokerSessionTimeout, Key::BrokerConfig, Key::TopicConfig, Key::AllowUnknownConfig, Key::Elr,
    Key::Faults, Key::EnableFaults, Key::FaultInterval, Key::FaultTarget, Key::FaultPlane,
    Key::TornWrites, Key::SettleLimit, Key::Seed, Key::Strict, Key::Out, Key::SiteLatency,
];
/// The run's own topic stays empty. It shows when a broker has loaded its replicas.
const DEFAULTS: &str = "topic=_plimsoll partitions=1 time-limit=none client-placement=everywhere";
/// The faults that cost nothing until a step injects them.
const STEP_FAULTS: &str =
    "process,network,request,reject-request,delay-response,stale-metadata,black-hole";

/// Returns whether an option is chosen by the user, or observed in the clients' requests.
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
    let enabled = options
        .enable_faults
        .iter()
        .flat_map(|faults| &faults.kinds);
    let enabled = String::from_iter(enabled.map(|kind| format!(",{}", kind.name())));
    let replicas = options.replication_factor.min(options.nodes);
    let defaults =
        format!("{DEFAULTS} replication-factor={replicas} faults={STEP_FAULTS}{enabled}");
    layers.add_defaults(&defaults.parse::<Overrides>().map_err(anyhow::Error::msg)?);
    Ok(())
}
