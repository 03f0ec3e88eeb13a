//! Runs an unthrottled, fault-free log workload against nodes that are already running.

use std::path::Path;
use std::time::{Duration, Instant};

use plimsoll_checkers::history::Header;
use plimsoll_engine::journal::Recorder;
use plimsoll_engine::runner::real::{self, ClientNetwork, Run, Watcher};
use plimsoll_engine::session::{ClientPlan, Driver, Session, SessionSettings, Stats};
use plimsoll_engine::system::{Layout, NodeSet};
use plimsoll_kafka_client::KafkaClient;
use plimsoll_kafka_client::messages::{NewTopic, RecordFormat};
use plimsoll_kafka_client::monitor::{Focus, kafka_monitor};
use plimsoll_nemesis::inject::CompositeNemesis;
use plimsoll_nemesis::schedule::Script;
use plimsoll_workloads::log::{ClientBehavior, LogConfig, LogWorkload, SendMode, SendPolicy};
use plimsoll_workloads::transport::LogTransport;

const SEED: u64 = 1;
const SETUP_LIMIT_MS: u64 = 150_000;
const REQUEST_TIMEOUT_MS: u64 = 10_000;

/// The parameters of one timed workload.
pub struct BenchSession<'a> {
    pub layout: &'a Layout,
    pub client_port: u16,
    /// The topic to create, with a replica on every node.
    pub topic: &'a str,
    pub partitions: i32,
    pub acks: i16,
    pub clients: Vec<ClientPlan>,
    pub seconds: f64,
    /// Whether to monitor the replicas and wait for them to be in sync before starting.
    pub wait_for_replicas: bool,
}

impl BenchSession<'_> {
    /// Runs the workload, records its history in `journal` and returns the operation counts.
    pub fn run(&self, journal: &Path) -> anyhow::Result<Stats> {
        let settings = self.settings();
        let workload = LogWorkload::new(self.log_config(), &settings);
        let client = KafkaClient::new(self.layout, self.client_port, self.topic);
        let result = real::run(Run {
            session: Box::new(Session::new(workload, settings, Script::without_faults())),
            nodes: &NodeSet::default(),
            nemesis: Box::<CompositeNemesis>::default(),
            monitor: if self.wait_for_replicas {
                kafka_monitor(client.clone(), None, Focus::Topic)
            } else {
                Box::new(|_| {})
            },
            transport: Box::new(LogTransport::new(client, None)),
            network: ClientNetwork::default(),
            recorder: Recorder::create(journal, &Header::custom("benchmark", SEED))?,
            live: None,
            observations: None,
            start: Instant::now(),
            stop_time: None,
            watcher: &mut NoProgress,
        })?;
        result.recorder.close()?;
        match result.failure {
            Some(failure) => Err(failure.into()),
            None => Ok(*result.session.stats()),
        }
    }

    fn log_config(&self) -> LogConfig {
        LogConfig {
            gets_first_id_alone: false,
            topic: NewTopic {
                name: self.topic.to_owned(),
                partitions: self.partitions,
                replication_factor: i16::try_from(self.layout.nodes.len()).unwrap_or(1),
                configs: Vec::new(),
                broker_racks: Vec::new(),
            },
            send: SendPolicy {
                format: RecordFormat::default(),
                mode: SendMode::Direct,
                acks: self.acks,
                retries: 0,
                idempotent: false,
                request_timeout_ms: REQUEST_TIMEOUT_MS,
            },
            behavior: ClientBehavior::EAGER,
            starts_settled: self.wait_for_replicas,
            topic_exists: false,
            client_rack: None,
        }
    }

    fn settings(&self) -> SessionSettings {
        SessionSettings {
            seed: SEED,
            topic: self.topic.to_owned(),
            partitions: self.partitions,
            nodes: self.layout.node_infos(),
            clients: self.clients.clone(),
            rate: f64::INFINITY,
            time_limit_ms: (self.seconds * 1000.0) as u64,
            setup_limit_ms: SETUP_LIMIT_MS,
            settle_limit_ms: 0,
        }
    }
}

struct NoProgress;

impl Watcher for NoProgress {
    fn watch(&mut self, _session: &dyn Driver, _elapsed: Duration) {}
}
