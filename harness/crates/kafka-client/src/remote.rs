//! A cluster that the harness did not start, and knows only through its metadata.
//!
//! The blocking methods open a new connection for each request and fall back to the bootstrap
//! servers, so they keep working when brokers restart or change their addresses.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use plimsoll_checkers::history::error_code::{self, UNKNOWN_TOPIC_OR_PARTITION};
use plimsoll_engine::net::error::{TransportError, lost, not_sent};
use plimsoll_engine::system::{Layout, NodeSpec};

use super::admin::AdminError;
use super::connection::directory::{Broker, Directory};
use super::connection::endpoint::{Bootstrap, Endpoint};
use super::connection::known_nodes::KnownNodes;
use super::connection::{Connection, ConnectionContext, REMOTE_TIMEOUT};
use crate::messages::{BrokerMetadata, ClusterMetadata, Metadata, Request, Response};

/// The metadata of all topics can be large.
pub(crate) const ALL_TOPICS_TIMEOUT: Duration = Duration::from_secs(15);
const DELETE_BACKOFF: Duration = Duration::from_millis(500);
const NEVER_DELETED: [i16; 3] = [
    error_code::TOPIC_AUTHORIZATION_FAILED,
    error_code::CLUSTER_AUTHORIZATION_FAILED,
    error_code::TOPIC_DELETION_DISABLED,
];

/// Returns the name that the broker with this ID has in histories and reports.
pub fn broker_name(id: i32) -> String {
    format!("n{id}")
}

/// An existing cluster. Clones share the list of brokers.
#[derive(Clone, Debug)]
pub struct RemoteCluster {
    bootstrap: Bootstrap,
    context: ConnectionContext,
    pub(crate) directory: Directory,
    /// The metadata at the time of connecting, without topics.
    initial: ClusterMetadata,
}

impl RemoteCluster {
    pub(crate) fn new(bootstrap: &Bootstrap, mut context: ConnectionContext) -> RemoteCluster {
        let directory = Directory::default();
        context.nodes = KnownNodes::following(directory.clone());
        RemoteCluster {
            bootstrap: bootstrap.clone(),
            context,
            directory,
            initial: ClusterMetadata::default(),
        }
    }

    /// Finds the brokers, and checks that each of them responds at its advertised address. All
    /// connections are made with `context`, apart from its nodes.
    ///
    /// # Errors
    /// If no bootstrap server responds, or a broker does not.
    pub fn connect(
        bootstrap: &Bootstrap,
        context: ConnectionContext,
    ) -> Result<RemoteCluster, AdminError> {
        let mut cluster = RemoteCluster::new(bootstrap, context);
        block_on(cluster.discover()).map_err(|error| AdminError::Failed(error.to_string()))?;
        Ok(cluster)
    }

    async fn discover(&mut self) -> Result<()> {
        let request = Request::Cluster { topics: false };
        let response = self.call_any(&self.bootstrap.endpoints, &request, "").await;
        self.initial = cluster_metadata(response.map_err(|error| match error {
            TransportError::Connection(_) => anyhow!(
                "no bootstrap server responded ({error}); check --bootstrap-server and --command-config"
            ),
            other => anyhow!("{other}"),
        })?)?;
        self.initial.brokers.sort_by_key(|broker| broker.id);
        for broker in &self.initial.brokers {
            let unreachable = |reason: anyhow::Error| {
                anyhow!(
                    "broker {} does not respond at the address that it advertises ({reason}); check that it is running, and that this machine can reach its advertised.listeners",
                    broker.id
                )
            };
            let endpoint = advertised(broker).map_err(unreachable)?;
            let checked = self.call(&endpoint, &request, "").await;
            checked.map_err(|error| match error {
                TransportError::Rejected(reason) => anyhow!(reason),
                other => unreachable(other.into()),
            })?;
            self.directory.set(Broker {
                id: broker.id,
                addr: Some(endpoint.resolve().await.map_err(unreachable)?),
                endpoint: Some(endpoint),
            });
        }
        ensure!(
            !self.initial.brokers.is_empty(),
            "the cluster lists no brokers; wait until it has started"
        );
        Ok(())
    }

    /// Returns the cluster's id, if it reports one.
    pub fn id(&self) -> Option<&str> {
        self.initial.id.as_deref()
    }

    /// Returns the bootstrap servers.
    pub fn bootstrap(&self) -> &Bootstrap {
        &self.bootstrap
    }

    /// Returns the brokers that were listed at the time of connecting, in node order.
    pub fn brokers(&self) -> &[BrokerMetadata] {
        &self.initial.brokers
    }

    /// Returns the same brokers as nodes.
    pub fn layout(&self) -> Layout {
        let node = |broker: &BrokerMetadata| NodeSpec {
            is_controller: false,
            addr: std::net::Ipv4Addr::UNSPECIFIED,
            rack: self.initial.racks.get(&broker.id).cloned(),
            ..NodeSpec::new(broker_name(broker.id), broker.id)
        };
        Layout {
            nodes: self.brokers().iter().map(node).collect(),
        }
    }

    /// Returns the context of connections by node index, which follow the brokers' addresses.
    pub fn context(&self) -> ConnectionContext {
        self.context.clone()
    }

    /// Returns the same cluster, with connections for `topic`.
    pub(crate) fn with_topic(&self, topic: &str) -> Self {
        let mut cluster = self.clone();
        topic.clone_into(&mut cluster.context.topic);
        cluster
    }

    /// Returns the current brokers and all topics that the client may describe.
    ///
    /// # Errors
    /// If no broker responds.
    pub fn describe(&self) -> Result<ClusterMetadata> {
        cluster_metadata(self.request(&self.endpoints(), &Request::Cluster { topics: true }, "")?)
    }

    /// Returns the metadata of `topic` according to a broker whose ID is not `excluded`.
    ///
    /// # Errors
    /// If no such broker responds.
    pub fn metadata(&self, topic: &str, excluded: &[i32]) -> Result<Metadata> {
        let mut brokers = self.directory.brokers();
        brokers.retain(|broker| !excluded.contains(&broker.id));
        let endpoints = Vec::from_iter(brokers.into_iter().filter_map(|broker| broker.endpoint));
        match self.request(&endpoints, &Request::Metadata, topic)? {
            Response::Metadata(metadata) => Ok(metadata),
            _ => bail!("unexpected response type"),
        }
    }

    /// Checks that `broker` responds at its advertised address.
    ///
    /// # Errors
    /// The reason that it does not.
    pub fn ping(&self, broker: &BrokerMetadata) -> Result<()> {
        let request = Request::Cluster { topics: false };
        self.request(&[advertised(broker)?], &request, "").map(drop)
    }

    /// Sends a request about `topic` to one broker. Returns `None` if the broker lacks an optional API.
    ///
    /// # Errors
    /// If it does not respond, or an ACL is missing.
    pub fn ask(
        &self,
        broker: &BrokerMetadata,
        request: &Request,
        topic: &str,
    ) -> Result<Option<Response>> {
        block_on(async {
            match self.call(&advertised(broker)?, request, topic).await {
                Err(TransportError::Unsupported(_)) => Ok(None),
                result => result.map(Some).map_err(|error| anyhow!("{error}")),
            }
        })
    }

    fn request(&self, to: &[Endpoint], request: &Request, topic: &str) -> Result<Response> {
        block_on(async {
            let result = self.call_any(to, request, topic).await;
            result.map_err(|error| anyhow!("{error}"))
        })
    }

    /// Deletes a topic, if it exists. The brokers are tried in turn, because with ZooKeeper only the
    /// controller can. Signals do not interrupt this.
    ///
    /// # Errors
    /// If the cluster refuses, or does not confirm the deletion within `limit`.
    pub fn delete_topic(&self, name: &str, limit: Duration) -> Result<()> {
        let mut endpoints = self.endpoints();
        let mut last_error = "no controller responded in time".to_owned();
        let attempts = async {
            loop {
                last_error = match self.call_any(&endpoints, &Request::DeleteTopic, name).await {
                    Ok(Response::TopicDeleted {
                        code: 0 | UNKNOWN_TOPIC_OR_PARTITION,
                    }) => return Ok(()),
                    Ok(Response::TopicDeleted { code }) if NEVER_DELETED.contains(&code) => {
                        bail!(error_code::name(code));
                    }
                    Ok(Response::TopicDeleted { code }) => error_code::name(code),
                    Ok(_) => bail!("unexpected response type"),
                    Err(error @ TransportError::Connection(_)) => error.to_string(),
                    Err(error) => bail!("{error}"),
                };
                endpoints.rotate_left(1);
                tokio::time::sleep(DELETE_BACKOFF).await;
            }
        };
        let result = block_on(async { Ok(tokio::time::timeout(limit, attempts).await) })?;
        result.unwrap_or_else(|_| Err(anyhow!(last_error)))
    }

    /// Returns the known brokers, those that respond first, followed by the other bootstrap servers.
    fn endpoints(&self) -> Vec<Endpoint> {
        let mut brokers = Vec::from_iter(self.directory.brokers().into_iter().enumerate());
        brokers.sort_by_key(|(node, _)| !self.directory.responds(*node));
        let endpoints = brokers
            .into_iter()
            .filter_map(|(_, broker)| broker.endpoint);
        let mut endpoints = Vec::from_iter(endpoints);
        let mut others = self.bootstrap.endpoints.clone();
        others.retain(|endpoint| !endpoints.contains(endpoint));
        endpoints.extend(others);
        endpoints
    }

    /// Tries `endpoints` in order until one responds, or fails in a way that the others would too.
    pub(crate) async fn call_any(
        &self,
        endpoints: &[Endpoint],
        request: &Request,
        topic: &str,
    ) -> Result<Response, TransportError> {
        let (mut errors, mut rejection) = (Vec::new(), None);
        for endpoint in endpoints {
            match self.call(endpoint, request, topic).await {
                Err(TransportError::Connection(error)) => errors.push(error.message().to_owned()),
                // A load balancer in front of a stopped broker looks like a protocol mismatch.
                Err(error @ TransportError::Rejected(_)) => rejection = rejection.or(Some(error)),
                result => return result,
            }
        }
        Err(rejection.unwrap_or_else(|| lost(errors.join("; "))))
    }

    async fn call(
        &self,
        endpoint: &Endpoint,
        request: &Request,
        topic: &str,
    ) -> Result<Response, TransportError> {
        let addr = endpoint.resolve().await;
        let broker = Broker {
            id: -1,
            addr: Some(addr.map_err(|error| not_sent(error.to_string()))?),
            endpoint: Some(endpoint.clone()),
        };
        let context = ConnectionContext {
            nodes: KnownNodes::following(Directory::new([broker])),
            topic: topic.to_owned(),
            // Fallbacks are recorded by node index, which is 0 for every endpoint.
            versions: Default::default(),
            ..self.context.clone()
        };
        let timeout = match request {
            Request::Cluster { topics: true } => ALL_TOPICS_TIMEOUT,
            _ => REMOTE_TIMEOUT,
        };
        let mut connection = Connection::new(Arc::new(context), 0);
        let result = connection.call(request, timeout).await;
        result.map_err(|error| match error {
            TransportError::Connection(_) => lost(format!("{endpoint}: {error}")),
            other => other,
        })
    }
}

fn advertised(broker: &BrokerMetadata) -> Result<Endpoint> {
    Endpoint::of(broker).with_context(|| format!("{} is not a port", broker.port))
}

fn cluster_metadata(response: Response) -> Result<ClusterMetadata> {
    match response {
        Response::Cluster(metadata) => Ok(metadata),
        _ => bail!("unexpected response type"),
    }
}

fn block_on<T>(future: impl Future<Output = Result<T>>) -> Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| anyhow!("cannot start the async runtime: {error}"))?;
    let result = runtime.block_on(future);
    // Dropping the runtime would wait for a name lookup that has timed out.
    runtime.shutdown_background();
    result
}
