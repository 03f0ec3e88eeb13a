//! One Kafka broker, and adapter processes that connect to it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::process::Stdio;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use plimsoll_engine::Client as _;
use plimsoll_engine::system::{Layout, NodeSet, System};
use plimsoll_kafka_client::KafkaClient;
use plimsoll_kafka_client::messages::{NewTopic, Request, Response};
use plimsoll_workloads::clients::library::{
    Adapter, AdapterError, Hello, PROTOCOL, PartitionOffset, Rebalance, RebalanceKind,
};
use tokio::process::{Child, Command};

use crate::client_library::{AdapterProgram, ClientChoice};
use crate::kafka_version::DEFAULT_VERSION;
use crate::server_tests::cluster;
use crate::{ClusterSettings, Dependencies, Description, Kafka, SystemChoice, TomlSystem};

pub(crate) const POLL: Duration = Duration::from_millis(50);
const TIMEOUT: Duration = Duration::from_secs(240);
const PORT: u16 = 9092;
const BROKER_CONFIG: &str = "offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 \
    transaction.state.log.min.isr=1 group.consumer.min.heartbeat.interval.ms=200 \
    group.consumer.heartbeat.interval.ms=200";

/// Runs `test` for all clients concurrently, each on a thread that is named after it.
pub fn with_clients(clients: &[&str], test: impl AsyncFn(&Fixture) + Sync) {
    let programs = Vec::from_iter(clients.iter().map(|client| {
        let choice = ClientChoice::parse(client).expect(client);
        AdapterProgram::find(&choice, None, DEFAULT_VERSION)
            .expect(client)
            .expect(client)
    }));
    let dir = tempfile::tempdir().expect("a directory");
    let (nodes, layout) = broker(dir.path());
    let _running = nodes.start_all().expect("Kafka starts");
    std::thread::scope(|scope| {
        for (client, program) in clients.iter().zip(programs) {
            let fixture = Fixture {
                program,
                name: client.replace(':', "-"),
                layout: layout.clone(),
            };
            let test = &test;
            let run = move || {
                let runtime = tokio::runtime::Builder::new_current_thread()
                    .enable_all()
                    .build();
                let limited = async { tokio::time::timeout(TIMEOUT, test(&fixture)).await };
                runtime
                    .expect("a runtime")
                    .block_on(limited)
                    .expect("the test ends");
            };
            let thread = std::thread::Builder::new().name((*client).to_owned());
            thread.spawn_scoped(scope, run).expect("a thread");
        }
    });
}

fn broker(dir: &std::path::Path) -> (NodeSet, Layout) {
    let choice = SystemChoice::parse("kafka").expect("a system");
    let description = Description::load(&choice).expect("a description");
    let kafka = Kafka::find(None, DEFAULT_VERSION).expect("Kafka");
    let layout = Layout::new(1, 0)
        .on_loopback(&description.ports)
        .expect("an address");
    let settings = ClusterSettings {
        min_insync: 1,
        replication_factor: 1,
        session_timeout_ms: 18_000,
        broker_config: BROKER_CONFIG.replace(' ', "\n"),
        ..cluster::settings(&Dependencies::find(&description).expect("dependencies"))
    };
    let system = TomlSystem::new(
        description,
        &layout,
        &settings,
        dir.to_owned(),
        kafka.values(),
    );
    let system: Arc<dyn System> = Arc::new(system);
    (
        NodeSet::new(&system, &layout, None, dir).expect("a node"),
        layout,
    )
}

/// The broker and one library.
pub struct Fixture {
    program: AdapterProgram,
    name: String,
    layout: Layout,
}

impl Fixture {
    /// Creates a topic with two partitions and returns its name.
    pub async fn topic(&self, purpose: &str) -> String {
        let name = format!("{}-{purpose}", self.name);
        println!("testing {name}");
        let topic = NewTopic {
            name: name.clone(),
            partitions: 2,
            replication_factor: 1,
            configs: Vec::new(),
            broker_racks: Vec::new(),
        };
        let client = KafkaClient::new(&self.layout, PORT, &name);
        let mut connection = client.connect(&self.layout.nodes[0]).await.expect("a node");
        loop {
            // Both requests fail until the broker has started.
            let _ = client
                .invoke(
                    &mut connection,
                    Request::CreateTopic(topic.clone()),
                    TIMEOUT,
                )
                .await;
            let offsets = client
                .invoke(&mut connection, Request::LogStart(1), TIMEOUT)
                .await;
            if matches!(offsets, Ok(Response::Offsets(offsets)) if !offsets.is_empty()) {
                return name;
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Starts an adapter. Settings are `NAME=VALUE` pairs separated by spaces.
    pub async fn start(
        &self,
        topic: &str,
        producer: &str,
        consumer: &str,
    ) -> Result<Process, AdapterError> {
        let hello = Hello {
            plimsoll_producer: PROTOCOL,
            topic: topic.to_owned(),
            config: self.settings(producer),
            consumer: self.settings(consumer),
            ..Hello::default()
        };
        let mut command = Command::new(&self.program.command[0]);
        command.args(&self.program.command[1..]).kill_on_drop(true);
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("a process");
        let (stdin, stdout) = child.stdin.take().zip(child.stdout.take()).expect("pipes");
        let owned = Rc::<RefCell<BTreeSet<i32>>>::default();
        let shared = Rc::clone(&owned);
        let listener = move |event| apply(&event, &mut shared.borrow_mut());
        let adapter = Adapter::connect(stdin, stdout, &hello, listener).await?;
        Ok(Process {
            adapter,
            child,
            owned,
        })
    }

    /// Starts a member of the group that is named after `topic`, and subscribes it.
    pub async fn member(&self, topic: &str, producer: &str, consumer: &str) -> Process {
        let consumer = format!(
            "group.id={topic} auto.offset.reset=earliest enable.auto.commit=false \
             isolation.level=read_committed max.poll.records=2 fetch.max.wait.ms=100 {consumer}"
        );
        let mut member = self
            .start(topic, producer, &consumer)
            .await
            .expect("a member");
        member.adapter.subscribe(&[topic]).await.expect("subscribe");
        member
    }

    fn settings(&self, pairs: &str) -> BTreeMap<String, String> {
        if pairs.is_empty() {
            return BTreeMap::new();
        }
        format!(
            "bootstrap.servers={} {pairs}",
            self.layout.nodes[0].socket(PORT)
        )
        .split_whitespace()
        .filter_map(|pair| pair.split_once('='))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
    }
}

fn apply(event: &Rebalance, owned: &mut BTreeSet<i32>) {
    for changed in &event.partitions {
        let is_delta = match event.kind {
            RebalanceKind::Assigned => owned.insert(changed.partition),
            _ => owned.remove(&changed.partition),
        };
        assert!(is_delta, "{event:?}");
    }
}

/// A running adapter.
pub struct Process {
    pub adapter: Adapter,
    pub child: Child,
    owned: Rc<RefCell<BTreeSet<i32>>>,
}

impl Process {
    /// Returns the partitions that the rebalance events add up to.
    pub fn owned(&self) -> BTreeSet<i32> {
        self.owned.borrow().clone()
    }

    /// Polls until at least `count` records have arrived, and returns them as `KEY=PAYLOAD`.
    pub async fn read(&mut self, count: usize) -> Vec<String> {
        let mut read = Vec::new();
        while read.len() < count {
            // A poll can fail while the coordinator loads.
            let records = self.adapter.poll(POLL).await.unwrap_or_else(|error| {
                assert_eq!(error.kind, super::ErrorKind::Other, "{error}");
                Vec::new()
            });
            assert!(records.len() <= 2, "max.poll.records: {records:?}");
            for record in records {
                assert!(self.owned().contains(&record.partition), "{record:?}");
                let key = record.key.map(|key| key + "=").unwrap_or_default();
                read.push(key + &record.payload.expect("a payload"));
            }
        }
        read
    }
}

/// Returns a position in partition 1, to which the tests send all records.
pub fn at(topic: &str, offset: i64) -> [PartitionOffset; 1] {
    [PartitionOffset {
        topic: topic.to_owned(),
        partition: 1,
        offset,
    }]
}
