//! Builds the selected workload together with its client.

use plimsoll_engine::runner::real::Monitor;
use plimsoll_systems::{Protocol, State};
use plimsoll_workloads::clients::registers::StoreProtocol;
use plimsoll_workloads::key_value::KeyValueWorkload;
use plimsoll_workloads::log::{LogConfig, LogWorkload, SendMode, SendPolicy};
use plimsoll_workloads::simulated::{KafkaCodec, KeyValueCodec};
use plimsoll_workloads::transport::{
    KafkaClient, KeyValueClient, LogTransport, admin_monitor, kafka_monitor,
};
use plimsoll_workloads::{DataType, WorkloadChoice};

use super::binding::{Binder, BoundWorkload};
use super::plan::Plan;

impl Plan<'_> {
    /// Builds the workload that `--workload` selects.
    pub(super) fn workload(&self) -> anyhow::Result<BoundWorkload> {
        let codec = KafkaCodec::new(&self.options().topic).map_err(anyhow::Error::msg)?;
        match self.options().workload {
            #[cfg(feature = "nats")]
            WorkloadChoice::Log if self.system.is_nats() => Ok(self.nats_workload()),
            WorkloadChoice::Log => Ok(self.log_workload(codec)),
            WorkloadChoice::Pipeline(kind) => self.pipeline_workload(kind),
            WorkloadChoice::Custom(name) => anyhow::bail!("the workload {name} is not bundled"),
            WorkloadChoice::KeyValue(kind) => Ok(self.key_value_workload(kind, codec)),
        }
    }

    pub(super) fn binder(&self) -> Binder {
        let description = &self.system.description;
        let is_broker = description.speaks == Protocol::Kafka && self.extensions.system.is_none();
        Binder {
            settings: self.session_settings(),
            schedule: self.schedule(),
            nodes: self.layout.nodes.clone(),
            client_port: description.ports.client,
            broker_monitor: is_broker.then(|| self.broker_monitor(self.kafka_client())),
        }
    }

    fn log_workload(&self, codec: KafkaCodec) -> BoundWorkload {
        let mut workload = LogWorkload::new(self.log_config(), &self.session_settings());
        if self.remote.is_some() {
            workload = workload.on_external_cluster();
        }
        let client = self.kafka_client();
        let mut transport = LogTransport::new(client.clone(), self.library_plan(&self.clients()));
        if let Some(proxy) = &self.proxy {
            let proxied = KafkaClient::new(proxy.layout(), proxy.port(), &self.options().topic);
            transport = transport.with_workers(proxied, self.clients().len());
        }
        BoundWorkload {
            transport: Box::new(transport),
            monitor: self.broker_monitor(client.clone()),
            codec: Some(Box::new(codec)),
            ..self.binder().bind(workload, client)
        }
    }

    #[cfg(feature = "nats")]
    fn nats_workload(&self) -> BoundWorkload {
        let ports = self.system.description.ports;
        let client = plimsoll_workloads::transport::NatsClient {
            topic: self.topic(),
            nodes: self.layout.nodes.clone(),
            client_port: ports.client,
            // A description without this port is rejected.
            monitoring_port: ports.admin.unwrap_or_default(),
        };
        let workload = LogWorkload::new(self.log_config(), &self.session_settings());
        self.binder().bind(workload, client)
    }

    fn key_value_workload(&self, kind: DataType, kafka: KafkaCodec) -> BoundWorkload {
        let workload = KeyValueWorkload::new(self.key_value_config(kind), &self.session_settings());
        let (protocol, settings) = self.key_value_protocol();
        let client = KeyValueClient {
            protocol,
            settings,
            port: self.system.description.ports.client,
            topic: (protocol == StoreProtocol::Builtin)
                .then(|| (self.kafka_client(), self.topic())),
        };
        BoundWorkload {
            codec: Some(Box::new(KeyValueCodec {
                kafka,
                topic: self.topic(),
            })),
            ..self.binder().bind(workload, client)
        }
    }

    fn log_config(&self) -> LogConfig {
        let options = self.options();
        LogConfig {
            topic: self.topic(),
            topic_exists: self.effective.topic_created,
            starts_settled: self.system.description.state == State::Protocol,
            send: SendPolicy {
                mode: match self.system.library {
                    None => SendMode::Direct,
                    Some(_) => SendMode::Library {
                        may_resend: self.retries() > 0,
                    },
                },
                acks: options.acks.wire(),
                retries: self.retries(),
                idempotent: options.idempotent,
                request_timeout_ms: options.client_config.request_timeout_ms(),
                format: self.record_format(),
            },
        }
    }

    pub(super) fn kafka_client(&self) -> KafkaClient {
        if let Some(remote) = &self.remote {
            return KafkaClient::remote(remote, &self.options().topic);
        }
        KafkaClient::new(
            &self.layout,
            self.system.description.ports.client,
            &self.options().topic,
        )
    }

    fn broker_monitor(&self, client: KafkaClient) -> Monitor {
        if let Some(remote) = &self.remote {
            return remote.monitor(&self.options().topic);
        }
        let description = &self.system.description;
        match (description.state, description.ports.admin) {
            (State::Admin, Some(port)) => {
                admin_monitor(self.layout.at_port(port).map(|(_, addr)| addr).collect())
            }
            _ => kafka_monitor(client),
        }
    }
}
