//! Controls and inspects a three-node cluster with one partition.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use nix::sys::signal::Signal;
use plimsoll_engine::net::error::TransportError;
use plimsoll_engine::session::NodeReport;
use plimsoll_engine::system::{Layout, NodeSet, Ports};
use plimsoll_kafka_client::messages::{NewTopic, Produce, RecordFormat, Request, Response};
use plimsoll_kafka_client::{Connection, ConnectionContext, KnownNodes};
use plimsoll_nemesis::inject::Targets;
use plimsoll_nemesis::lab::{Lab, UNPINNED_NETNS};
use plimsoll_systems::admin_token;
use serde::de::DeserializeOwned;
use tokio::task::JoinHandle;

use super::replica::{LogReport, Replica};

const TOPIC: &str = "log";
const SETUP_TIMEOUT: Duration = Duration::from_secs(20);
const RETRY_INTERVAL: Duration = Duration::from_millis(30);
const SEND_TIMEOUT: Duration = Duration::from_secs(20);

/// An in-flight produce request.
pub struct PendingSend {
    value: i64,
    response: JoinHandle<Result<Response, TransportError>>,
}

impl PendingSend {
    /// Waits for the acknowledgment and returns the record's offset.
    pub async fn acknowledged(self) -> anyhow::Result<i64> {
        match self.response.await {
            Ok(Ok(Response::Produced { code: 0, offset })) => Ok(offset),
            other => bail!("m{} was not acknowledged: {other:?}", self.value),
        }
    }
}

/// Retries `attempt` until it returns a value, or fails with `message` after a timeout.
async fn retry_until<T>(
    message: &str,
    mut attempt: impl AsyncFnMut() -> Option<T>,
) -> anyhow::Result<T> {
    let deadline = Instant::now() + SETUP_TIMEOUT;
    loop {
        if let Some(found) = attempt().await {
            return Ok(found);
        }
        if Instant::now() > deadline {
            bail!("{message} within {} s", SETUP_TIMEOUT.as_secs());
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

/// The cluster. Methods identify the replicas A, B and C by the indexes 0, 1 and 2.
pub struct Cluster {
    wiring: Arc<ConnectionContext>,
    admin_addrs: Vec<SocketAddr>,
    http: reqwest::Client,
    targets: Targets,
    /// Node indexes in replica assignment order.
    order: Vec<usize>,
    names: Vec<String>,
    ids: Vec<i32>,
}

impl Cluster {
    /// Waits for the nodes and creates the topic.
    pub async fn connect(
        layout: &Layout,
        ports: Ports,
        lab: Option<&Lab>,
        nodes: &NodeSet,
    ) -> anyhow::Result<Cluster> {
        let sockets = |port: u16| -> Vec<SocketAddr> {
            layout.nodes.iter().map(|n| n.socket(port)).collect()
        };
        let netns = lab
            .map(|lab| lab.netns(UNPINNED_NETNS).cloned())
            .transpose()?;
        let wiring = Arc::new(ConnectionContext {
            nodes: KnownNodes::new(layout.at_port(ports.client)),
            netns,
            topic: TOPIC.to_owned(),
            ..ConnectionContext::default()
        });
        let timeout = Duration::from_secs(2);
        let mut cluster = Cluster {
            wiring,
            admin_addrs: sockets(
                ports
                    .admin
                    .context("the broker description has no admin port")?,
            ),
            http: reqwest::Client::builder()
                .no_proxy()
                .timeout(timeout)
                .build()?,
            targets: nodes.targets(),
            order: Vec::new(),
            names: layout.names(),
            ids: layout.nodes.iter().map(|node| node.id).collect(),
        };
        cluster.create_topic().await?;
        cluster.order = cluster.assignment().await?;
        Ok(cluster)
    }

    async fn create_topic(&self) -> anyhow::Result<()> {
        let request = Request::CreateTopic(NewTopic {
            name: TOPIC.to_owned(),
            partitions: 1,
            replication_factor: 3,
            configs: vec![("min.insync.replicas".to_owned(), "1".to_owned())],
            broker_racks: Vec::new(),
        });
        let deadline = Instant::now() + SETUP_TIMEOUT;
        for node in (0..self.names.len()).cycle() {
            let response = Connection::new(Arc::clone(&self.wiring), node)
                .call(&request, Duration::from_secs(3))
                .await;
            if matches!(response, Ok(Response::TopicCreated { code: 0 | 36, .. })) {
                return Ok(());
            }
            if Instant::now() > deadline {
                bail!("the topic could not be created: {response:?}");
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
        Ok(())
    }

    /// Returns the replica assignment once every node reports the first replica as leader.
    async fn assignment(&self) -> anyhow::Result<Vec<usize>> {
        retry_until("the replicas did not come up", async || {
            self.try_assignment().await
        })
        .await
    }

    async fn try_assignment(&self) -> Option<Vec<usize>> {
        let mut assigned = Vec::new();
        for node in 0..self.names.len() {
            let report = self.report(node).await?;
            let replica = report.partitions.first()?.clone();
            if replica.leader != *replica.replicas.first()? {
                return None;
            }
            assigned = replica.replicas;
        }
        assigned
            .iter()
            .map(|id| self.ids.iter().position(|other| other == id))
            .collect()
    }

    pub fn name(&self, replica: usize) -> &str {
        self.order
            .get(replica)
            .and_then(|node| self.names.get(*node))
            .map_or("?", String::as_str)
    }

    /// Sends a record to `replica` without waiting for the response.
    pub fn send(&self, replica: usize, value: i64, acks: i16) -> PendingSend {
        let node = self.order[replica];
        let request = Request::Produce(Produce {
            format: RecordFormat::default(),
            partition: 0,
            value,
            acks,
            timeout_ms: 15_000,
            sequence: None,
        });
        let mut connection = Connection::new(Arc::clone(&self.wiring), node);
        PendingSend {
            value,
            response: tokio::spawn(async move { connection.call(&request, SEND_TIMEOUT).await }),
        }
    }

    /// Waits until the replica's log end offset is `leo`.
    pub async fn await_leo(&self, replica: usize, leo: i64) -> anyhow::Result<()> {
        let message = format!("{} did not reach log end offset {leo}", self.name(replica));
        retry_until(&message, async || {
            let all = self.snapshot().await;
            all.get(replica)
                .filter(|observed| observed.leo == leo)
                .map(drop)
        })
        .await
    }

    /// Stops a follower from fetching past an offset. `None` removes the limit.
    pub async fn hold(&self, replica: usize, fetch_until: Option<i64>) -> anyhow::Result<()> {
        let url = format!("http://{}/hold", self.admin_addrs[self.order[replica]]);
        let body =
            serde_json::json!({ "topic": TOPIC, "partition": 0, "fetch_until": fetch_until });
        let response = self.http.post(url).bearer_auth(admin_token());
        let response = response.json(&body).send().await?;
        response
            .error_for_status()
            .with_context(|| format!("holding {}", self.name(replica)))?;
        Ok(())
    }

    /// Kills the replica's node with SIGKILL and waits for it to exit.
    pub fn kill(&mut self, replica: usize) -> anyhow::Result<()> {
        let name = self.name(replica).to_owned();
        let target = self.targets.get_mut(&name).context("no such node")?;
        target.expect_down();
        target.signal(Signal::SIGKILL as i32)?;
        if !target.wait_for_exit(Duration::from_secs(5))? {
            bail!("{name} could not be killed");
        }
        Ok(())
    }

    pub fn start(&mut self, replica: usize) -> anyhow::Result<()> {
        let name = self.name(replica).to_owned();
        let target = self.targets.get_mut(&name).context("no such node")?;
        target.restart().with_context(|| format!("starting {name}"))
    }

    /// Fetches a resource from the admin API. Returns `None` if the request fails.
    async fn admin_get<T: DeserializeOwned>(&self, node: usize, path: &str) -> Option<T> {
        let url = format!("http://{}/{path}", self.admin_addrs[node]);
        let response = self.http.get(url).send().await.ok()?;
        response.error_for_status().ok()?.json().await.ok()
    }

    async fn report(&self, node: usize) -> Option<NodeReport> {
        self.admin_get(node, "replicas").await
    }

    async fn log(&self, node: usize) -> Option<LogReport> {
        let path = format!("replicas/{TOPIC}/0/records?from=0&max=1000");
        self.admin_get(node, &path).await
    }

    /// Returns the current state of all three replicas.
    pub async fn snapshot(&self) -> Vec<Replica> {
        let mut all = Vec::new();
        for (node, letter) in self.order.iter().zip('A'..) {
            let name = &self.names[*node];
            let observed = match (self.report(*node).await, self.log(*node).await) {
                (Some(report), Some(log)) => {
                    Replica::from_reports(letter, name, &report, &log, |id| self.letter_of(id))
                }
                _ => None,
            };
            all.push(observed.unwrap_or_else(|| Replica::down(letter, name)));
        }
        all
    }

    fn letter_of(&self, id: i32) -> char {
        let position = self
            .order
            .iter()
            .position(|node| self.ids.get(*node) == Some(&id));
        position.and_then(|p| "ABC".chars().nth(p)).unwrap_or('?')
    }
}
