//! Runs the log workload on NATS JetStream, through the `async-nats` crate.
//!
//! Each partition is a replicated file stream whose name and only subject are the partition's key,
//! such as `log-0`. Offset N is stream sequence N + 1, and the leader epoch is the Raft term.

mod api;
mod direct_get;
mod monitoring;
mod publish;
mod replica_reader;
mod streams;

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, ensure};
use plimsoll::NodeSpec;
use plimsoll::session::{NodeReport, key};
use plimsoll::{Client, ClientError};

use self::replica_reader::ReplicaReader;
use plimsoll::log::{Fetch, LogTarget, NewTopic, Request, Response};

const REPLICAS_MAX: i16 = 5;

/// A JetStream client that publishes a record once per request and never retries.
pub struct NatsClient {
    /// The topic whose partitions are the streams.
    pub topic: NewTopic,
    /// All servers. A node's name must be its `server_name`.
    pub nodes: Vec<NodeSpec>,
    /// The port for client connections.
    pub client_port: u16,
    /// The port of the HTTP monitoring endpoints.
    pub monitoring_port: u16,
}

/// The connections to one server.
pub struct NatsConnection {
    node: NodeSpec,
    nats: async_nats::Client,
    http: reqwest::Client,
    monitoring: SocketAddr,
    reader: Option<ReplicaReader>,
}

impl NatsClient {
    /// Returns a client for the streams of `target`, if NATS can have such streams.
    pub fn new(target: LogTarget) -> anyhow::Result<Self> {
        let LogTarget {
            topic,
            nodes,
            ports,
        } = target;
        ensure!(
            topic.replication_factor <= REPLICAS_MAX,
            "a NATS stream has at most {REPLICAS_MAX} replicas; lower --replication-factor"
        );
        ensure!(
            !topic.name.contains('.'),
            "a NATS stream name cannot contain a period; choose another `topic`"
        );
        let monitoring_port = ports
            .admin
            .context("NATS needs an admin port for monitoring")?;
        Ok(Self {
            topic,
            nodes,
            client_port: ports.client,
            monitoring_port,
        })
    }

    fn stream(&self, partition: i32) -> String {
        key(&self.topic.name, partition)
    }

    async fn fetch(
        &self,
        connection: &mut NatsConnection,
        fetch: &Fetch,
    ) -> Result<Response, ClientError> {
        let stream = self.stream(fetch.partition);
        let fetched = if fetch.exact_replica {
            replica_reader::read(connection, &stream, fetch).await?
        } else {
            direct_get::read(&connection.nats, &stream, fetch.offset).await?
        };
        Ok(Response::Fetched { code: 0, fetched })
    }
}

impl Client for NatsClient {
    type Request = Request;
    type Response = Response;
    type Connection = NatsConnection;

    async fn connect(&self, node: &NodeSpec) -> anyhow::Result<NatsConnection> {
        // The connection must not move to another server. The library reads 0 reconnects as no limit.
        let options = async_nats::ConnectOptions::new()
            .ignore_discovered_servers()
            .max_reconnects(1)
            .request_timeout(None);
        let address = node.socket(self.client_port).to_string();
        Ok(NatsConnection {
            node: node.clone(),
            nats: options.connect(address).await?,
            http: reqwest::Client::builder().no_proxy().build()?,
            monitoring: node.socket(self.monitoring_port),
            reader: None,
        })
    }

    async fn invoke(
        &self,
        connection: &mut NatsConnection,
        request: Request,
        _: Duration,
    ) -> Result<Response, ClientError> {
        let nats = &connection.nats;
        if nats.connection_state() != async_nats::connection::State::Connected {
            return Err(ClientError::Failed("the connection is closed".to_owned()));
        }
        match request {
            Request::Metadata => Ok(monitoring::metadata(self.report(connection).await?)),
            Request::CreateTopic(topic) => streams::create_missing(nats, &topic).await,
            // Message ids need no registration.
            Request::InitProducerId => Ok(Response::ProducerId {
                code: 0,
                producer_id: 0,
                producer_epoch: 0,
            }),
            Request::Produce(produce) => {
                publish::publish(nats, self.stream(produce.partition), &produce).await
            }
            Request::Fetch(fetch) => self.fetch(connection, &fetch).await,
            other => Err(ClientError::Harness(format!(
                "the NATS client does not support {other:?}"
            ))),
        }
    }

    async fn replicas(
        &self,
        connection: &mut NatsConnection,
    ) -> Result<Option<NodeReport>, ClientError> {
        Ok(Some(self.report(connection).await?))
    }
}
