//! Builds the `mirror` workload.

use anyhow::Context;
use plimsoll_clusters::BoundWorkload;
use plimsoll_workloads::mirror::{MirrorConfig, MirrorWorkload};
use plimsoll_workloads::transport::{KafkaClient, LogTransport};

use super::library::library_plan;
use super::{bind, clients, log_config, session_settings};
use crate::context::Run;

/// More records than a partition gets while a mirror's translated offsets go stale, and few enough for
/// one batch.
const PADDING: usize = 30_000;

pub fn workload(run: Run<'_>) -> anyhow::Result<BoundWorkload> {
    let backup = run.cluster.backup.as_ref();
    let backup = backup.context("the cluster has no backup")?;
    let config = MirrorConfig {
        log: log_config(run),
        backup: backup.layout.node_infos(),
        padding: PADDING,
    };
    let workload = MirrorWorkload::new(config, &session_settings(run));
    let topic = &run.options.topic;
    let client = run.cluster.kafka_client(topic);
    let backup = KafkaClient::new(&backup.layout, backup.port, topic);
    let transport = LogTransport::new(client.clone(), library_plan(run, &clients(run)))
        .with_workers(backup, workload.backup_clients());
    Ok(BoundWorkload {
        transport: Box::new(transport),
        ..bind(run, workload, client)
    })
}
