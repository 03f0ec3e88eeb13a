//! A simulated three-node cluster that replicates a single register, `x`.

use std::collections::BTreeMap;

use anyhow::bail;
use plimsoll_broker::core::ids::NodeId;
use plimsoll_broker::core::messages::client::{CreateTopicsRequest, NewTopic};
use plimsoll_broker::core::messages::{
    ClientRequest, ClientResponse, ReadLevel, RegisterOperation, RegisterRequest, RegisterResponse,
    Request, Response,
};
use plimsoll_broker::simulation::{ClientEvent, Cluster, Link, Plane, Side, SimEvent};
use plimsoll_clusters::{ResolvedSystem, resolve};
use plimsoll_run::simulated::Simulation;
use plimsoll_spec::options::{ModeChoice, Overrides, Setting};

pub const NODES: [NodeId; 3] = [1, 2, 3];
const TOPIC: &str = "registers";
const KEY: &str = "x";
const MS: u64 = 1_000_000;
const REQUEST_TIMEOUT_MS: u64 = 2_000;
/// Virtual time allowed for the cluster to start.
const STARTUP_TIMEOUT_MS: u64 = 20_000;
const PARTITION_FAULT_ID: u64 = 1;

/// The result of a client operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The values returned by a read. More than one means siblings.
    Values(Vec<String>),
    Written,
    /// A compare-and-set found another value.
    Mismatch,
    Error(String),
}

/// The cluster and its client.
pub struct RegisterCluster {
    simulation: Cluster,
    /// The causal context returned by the last read.
    pub context: Option<String>,
}

impl RegisterCluster {
    /// Starts the cluster and creates the register's topic with the given mode and settings.
    pub fn new(mode: &ModeChoice, settings: &[(&str, &str)]) -> anyhow::Result<RegisterCluster> {
        let mut cluster = RegisterCluster {
            simulation: default_nodes()?,
            context: None,
        };
        NODES
            .iter()
            .for_each(|node| cluster.simulation.start(*node));
        let configs = mode.topic_settings().into_iter();
        let extra = settings
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        let topic = NewTopic {
            name: TOPIC.to_owned(),
            partitions: 1,
            replication_factor: 3,
            assignments: Vec::new(),
            configs: configs
                .chain(extra)
                .map(|(name, value)| (name, Some(value)))
                .collect(),
        };
        cluster.create(topic)?;
        cluster.wait_until_readable()?;
        Ok(cluster)
    }

    fn create(&mut self, topic: NewTopic) -> anyhow::Result<()> {
        let request = CreateTopicsRequest {
            topics: vec![topic],
            validate_only: false,
            timeout_ms: 1_000,
        };
        while self.simulation.now_ns() < STARTUP_TIMEOUT_MS * MS {
            let request = Request::Client(ClientRequest::CreateTopics(request.clone()));
            if let Some(Response::Client(ClientResponse::CreateTopics(results))) =
                self.request(NODES[0], request)
                && results.iter().all(|result| result.error.is_none())
            {
                return Ok(());
            }
            self.wait(100);
        }
        bail!("timed out creating the topic in the simulated cluster")
    }

    fn wait_until_readable(&mut self) -> anyhow::Result<()> {
        while self.simulation.now_ns() < STARTUP_TIMEOUT_MS * MS {
            let mut responses = NODES
                .map(|node| self.execute(node, RegisterOperation::Read(ReadLevel::Newest)))
                .into_iter();
            if responses.all(|outcome| matches!(outcome, Outcome::Values(_))) {
                return Ok(());
            }
            self.wait(50);
        }
        bail!("timed out waiting for the simulated cluster to serve reads")
    }

    /// Advances virtual time.
    pub fn wait(&mut self, ms: u64) {
        let until = self.simulation.now_ns() + ms * MS;
        while self.simulation.advance(until).is_some() {}
    }

    /// Returns the leader, if there is one, followed by the other nodes in ID order.
    pub fn leader_first(&mut self) -> [NodeId; 3] {
        let leads = |cluster: &mut RegisterCluster, node: NodeId| {
            let response = cluster.register_request(node, RegisterOperation::Role);
            matches!(
                response,
                Some(RegisterResponse::Role {
                    is_leader: true,
                    ..
                })
            )
        };
        let leader = NODES.into_iter().find(|node| leads(self, *node));
        let mut nodes = NODES;
        nodes.sort_by_key(|node| Some(*node) != leader);
        nodes
    }

    /// Partitions `node` from the other nodes. Clients can still reach it.
    pub fn isolate(&mut self, node: NodeId) {
        let others = NODES.into_iter().filter(|other| *other != node);
        let planes = [Plane::Replication, Plane::Controller];
        let links = others.flat_map(|other| {
            planes.into_iter().flat_map(move |plane| {
                [(node, other), (other, node)].map(|(from, to)| Link {
                    from: Side::Node(from),
                    to: Side::Node(to),
                    plane,
                })
            })
        });
        self.simulation.block(PARTITION_FAULT_ID, links);
    }

    pub fn heal(&mut self) {
        self.simulation.heal(PARTITION_FAULT_ID);
    }

    /// Moves the node's wall clock forward.
    pub fn set_clock_ahead(&mut self, node: NodeId, ms: i64) {
        self.simulation.jump_clock(node, ms);
    }

    /// Returns the local values of each replica.
    pub fn replicas(&mut self) -> BTreeMap<NodeId, Vec<String>> {
        let replicas = NODES.map(|node| {
            let values =
                match self.register_request(node, RegisterOperation::Read(ReadLevel::Local)) {
                    Some(RegisterResponse::Read { values, .. }) => values,
                    _ => Vec::new(),
                };
            (node, values)
        });
        replicas.into()
    }

    pub fn execute(&mut self, node: NodeId, operation: RegisterOperation) -> Outcome {
        match self.register_request(node, operation) {
            None => Outcome::Error(format!(
                "no response within {} s",
                REQUEST_TIMEOUT_MS / 1000
            )),
            Some(RegisterResponse::Read {
                values, context, ..
            }) => {
                self.context = context;
                Outcome::Values(values)
            }
            Some(RegisterResponse::Written { .. } | RegisterResponse::Role { .. }) => {
                Outcome::Written
            }
            Some(RegisterResponse::Mismatch { .. }) => Outcome::Mismatch,
            Some(RegisterResponse::Failed { reason, .. }) => Outcome::Error(reason),
        }
    }

    fn register_request(
        &mut self,
        node: NodeId,
        operation: RegisterOperation,
    ) -> Option<RegisterResponse> {
        let request = RegisterRequest {
            topic: TOPIC.to_owned(),
            key: KEY.to_owned(),
            operation,
        };
        match self.request(node, Request::Register(request))? {
            Response::Register(response) => Some(response),
            _ => None,
        }
    }

    fn request(&mut self, node: NodeId, request: Request) -> Option<Response> {
        let conn = self.simulation.attach(node);
        self.simulation.request(conn, 1, request);
        let until = self.simulation.now_ns() + REQUEST_TIMEOUT_MS * MS;
        while let Some(event) = self.simulation.advance(until) {
            match event {
                SimEvent::Client(ClientEvent::Response(on, _, body)) if on == conn => return body,
                SimEvent::Client(ClientEvent::Closed(on)) if on == conn => return None,
                _ => {}
            }
        }
        None
    }
}

/// Returns the nodes of a simulated test with the default options.
fn default_nodes() -> anyhow::Result<plimsoll_broker::simulation::Cluster> {
    let spec = resolve(&Overrides::default().with(Setting::Simulate(true)))?;
    Simulation::new(&spec, &ResolvedSystem::find(spec.options(), None)?, 1)?.nodes()
}

#[cfg(test)]
mod tests {
    use plimsoll_broker::simulation::disk::Loss;

    use super::*;

    #[test]
    fn a_restarted_replica_does_not_serve_an_older_value() {
        for mode in ["raft", "isr", "primary-sync"] {
            let mode = ModeChoice::parse(mode).expect("a mode");
            let mut cluster = RegisterCluster::new(&mode, &[]).expect("a cluster");
            let (value, context) = ("new".to_owned(), None);
            assert_eq!(
                cluster.execute(1, RegisterOperation::Write { value, context }),
                Outcome::Written
            );
            cluster.wait(500);
            let all_killed = NODES
                .iter()
                .all(|node| cluster.simulation.kill(*node, Loss::Process));
            assert!(all_killed);
            NODES
                .iter()
                .for_each(|node| cluster.simulation.start(*node));
            let mut responses = 0;
            while responses < 100 {
                let now_ms = cluster.simulation.now_ns() / MS;
                assert!(now_ms < STARTUP_TIMEOUT_MS, "{mode}: reads did not recover");
                for node in NODES {
                    match cluster.execute(node, RegisterOperation::Read(ReadLevel::Local)) {
                        Outcome::Values(values) => {
                            assert_eq!(values, ["new"], "{mode}: n{node}");
                            responses += 1;
                        }
                        _ => cluster.wait(1),
                    }
                }
            }
        }
    }
}
