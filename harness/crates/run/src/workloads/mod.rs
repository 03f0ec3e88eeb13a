//! Builds the bundled workloads together with their clients.

mod binding;
mod key_value;
pub mod library;
mod mirror;
mod pipeline;
mod timers;

use plimsoll_clusters::BoundWorkload;
use plimsoll_engine::session::Side;
use plimsoll_kafka_client::KafkaClient;
use plimsoll_spec::options::Key;
use plimsoll_systems::State;
use plimsoll_workloads::WorkloadChoice;
use plimsoll_workloads::log::{LogConfig, LogWorkload, SendMode, SendPolicy};
use plimsoll_workloads::simulated::KafkaCodec;
use plimsoll_workloads::transport::{ChangingTopics, LogTransport};

pub use self::binding::{bind, bind_async, clients, session_settings};
pub use self::pipeline::txn_config;
pub use self::timers::changed_timers;
use crate::context::Run;

/// Builds the workload that `--workload` selects.
pub fn bundled(run: Run<'_>) -> anyhow::Result<BoundWorkload> {
    let codec = KafkaCodec::new(&run.options.topic)?;
    match run.options.workload {
        WorkloadChoice::Log => Ok(kafka_log(run, codec)),
        WorkloadChoice::Mirror => mirror::workload(run, codec),
        WorkloadChoice::Pipeline(kind) => pipeline::workload(run, kind),
        WorkloadChoice::KeyValue(kind) => Ok(key_value::workload(run, kind, codec)),
        other => anyhow::bail!("the {other} workload is not bundled"),
    }
}

/// Returns the log workload, which runs on any client for its requests.
pub fn log(run: Run<'_>) -> LogWorkload {
    let workload = LogWorkload::new(log_config(run), &session_settings(run));
    if run.cluster.capabilities.is_shared {
        workload.on_external_cluster(!run.spec.is_set(Key::SettleLimit))
    } else {
        workload
    }
}

fn kafka_log(run: Run<'_>, codec: KafkaCodec) -> BoundWorkload {
    let topic = &run.options.topic;
    let clients = clients(run);
    let client = run.cluster.kafka_client(topic);
    let mut transport = LogTransport::new(client.clone(), library::library_plan(run, &clients));
    // Our own clients bypass the proxy if the library starts on demand. Otherwise our consumers
    // would trigger the request faults that are meant for the library's first requests.
    if let Some(proxy) = &run.cluster.proxy
        && !library::starts_on_demand(run)
    {
        let proxied = KafkaClient::new(proxy.layout(), proxy.port(), topic);
        transport = transport.with_workers(proxied, (0..clients.len()).collect());
    }
    for (node, port) in run.cluster.pinned_ports.iter().enumerate() {
        let ids = (0..clients.len()).filter(|id| clients[*id].side == Side::With(node));
        let pinned = KafkaClient::new(&run.cluster.layout, *port, topic);
        transport = transport.with_workers(pinned, ids.collect());
    }
    let mut workload = log(run);
    if run.options.changes_topics() {
        let adds_partitions = run.options.system.properties.adds_partitions;
        let (topics, companion) =
            ChangingTopics::new(run.effective.topic(), adds_partitions, run.effective.seed);
        transport = transport.with_changing_topics(topics, client.clone());
        workload = workload.with_companion(companion);
    }
    BoundWorkload {
        transport: Box::new(transport),
        codec: Some(Box::new(codec)),
        ..bind(run, workload, client)
    }
}

fn log_config(run: Run<'_>) -> LogConfig {
    let options = run.options;
    let description = &run.cluster.system.description;
    LogConfig {
        behavior: options.client_behavior(description),
        topic: run.effective.topic(),
        topic_exists: run.effective.topic_created,
        starts_settled: description.state == State::Protocol,
        gets_first_id_alone: run.cluster.has_kafka_jar || options.system.properties.kafka.is_some(),
        client_rack: options.client_config.rack().map(str::to_owned),
        send: SendPolicy {
            mode: match run.cluster.system.library {
                None => SendMode::Direct,
                Some(_) => SendMode::Library {
                    may_resend: run.effective.retries() > 0,
                },
            },
            acks: options.acks.wire(),
            retries: run.effective.retries(),
            idempotent: options.idempotent,
            request_timeout_ms: options.request_timeout_ms(description),
            format: run.effective.record_format(),
        },
    }
}
