//! Builds the `mirror` workload.

use anyhow::Context;
use plimsoll_clusters::BoundWorkload;
use plimsoll_kafka_client::KafkaClient;
use plimsoll_workloads::mirror::{MirrorConfig, MirrorRoute, MirrorWorkload, SimulatedMirror};
use plimsoll_workloads::simulated::KafkaCodec;
use plimsoll_workloads::transport::LogTransport;

use super::library::library_plan;
use super::{bind, clients, log_config, session_settings};
use crate::context::Run;

/// The number of records with which the source topic is padded. It exceeds what a partition gets
/// while a mirror's translated offsets go stale, and still fits into one batch.
const PADDING: usize = 30_000;

pub fn workload(run: Run<'_>, codec: KafkaCodec) -> anyhow::Result<BoundWorkload> {
    let backup = run.cluster.backup.as_ref();
    let backup = backup.context("the cluster has no backup")?;
    let is_simulated = run.cluster.capabilities.has_virtual_time;
    let config = MirrorConfig {
        log: log_config(run),
        backup: backup.layout.node_infos(),
        // The built-in broker cannot delete records.
        padding: if is_simulated { 0 } else { PADDING },
    };
    let settings = session_settings(run);
    let workload = MirrorWorkload::new(config, &settings);
    let route = is_simulated.then(|| MirrorRoute::new(&workload, &settings));
    let topic = &run.options.topic;
    let client = run.cluster.kafka_client(topic);
    let backup = KafkaClient::new(&backup.layout, backup.port, topic);
    let transport = LogTransport::new(client.clone(), library_plan(run, &clients(run)))
        .with_workers(backup, workload.backup_clients());
    let mut bound = BoundWorkload {
        transport: Box::new(transport),
        codec: Some(Box::new(codec)),
        ..bind(run, workload, client)
    };
    if let Some(route) = route {
        bound.session = Box::new(SimulatedMirror::new(bound.session, route));
    }
    Ok(bound)
}
