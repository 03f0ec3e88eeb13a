//! Tracks the leader by polling each node's role every 100 ms. The connections originate in the
//! harness's namespace, which is never partitioned.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::net::TcpStream;

use super::client_thread;
use super::connection::LazyConnection;
use super::monitor::{Monitor, Probe, Probed, watch};
use super::transport::{Message, Messages, spawn_supervised};
use crate::client::{Client, ClientError, NodeRole};
use crate::session::{NodeReport, ReplicaReport};
use crate::system::NodeSpec;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const REPLICA_POLL_INTERVAL: Duration = Duration::from_millis(200);
const POLL_TIMEOUT: Duration = Duration::from_millis(400);
const NO_LEADER: i32 = -1;

/// The term and node id of the newest leadership claim.
type SharedLeader = Mutex<(u64, i32)>;

fn no_leader_yet() -> SharedLeader {
    Mutex::new((0, NO_LEADER))
}

/// Returns a monitor that calls [`Client::replicas`] or [`Client::role`] on each of `nodes`.
///
/// A node with an unknown role counts as serving while it accepts TCP connections on `port`.
pub fn role_monitor<C: Client>(
    client: Arc<C>,
    nodes: Vec<NodeSpec>,
    port: u16,
    topic: String,
) -> Monitor {
    let shared = Arc::new(Shared {
        node_ids: nodes.iter().map(|node| node.id).collect(),
        port,
        topic,
        leader: no_leader_yet(),
    });
    Box::new(move |messages| {
        let watch_all = async move |messages: Messages| {
            for (index, node) in nodes.into_iter().enumerate() {
                let probe = RoleProbe {
                    shared: Arc::clone(&shared),
                    connection: LazyConnection::new(Arc::clone(&client), node.clone()),
                    node,
                    was_leader: false,
                    interval: POLL_INTERVAL,
                };
                spawn_supervised(messages.clone(), watch(index, probe, messages.clone()));
            }
            messages.closed().await;
        };
        if let Err(error) = client_thread::spawn(None, "role", messages, watch_all) {
            let reason = format!("cannot start the thread that polls the nodes: {error}");
            let _ = messages.send(Message::Failed(reason));
        }
    })
}

/// The result of one poll.
enum NodeStatus {
    Role(NodeRole),
    Replicas(NodeReport),
}

/// What the probes of all nodes share.
struct Shared {
    node_ids: Vec<i32>,
    port: u16,
    topic: String,
    leader: SharedLeader,
}

struct RoleProbe<C: Client> {
    shared: Arc<Shared>,
    node: NodeSpec,
    connection: LazyConnection<C>,
    /// Whether the node's last claim was to be the leader.
    was_leader: bool,
    interval: Duration,
}

impl<C: Client> Probe for RoleProbe<C> {
    async fn poll(&mut self) -> anyhow::Result<Probed> {
        self.interval = POLL_INTERVAL;
        Ok(match self.status().await {
            Ok(NodeStatus::Replicas(report)) => {
                self.interval = REPLICA_POLL_INTERVAL;
                Probed::Replicas(Some(report))
            }
            Ok(NodeStatus::Role(role)) => Probed::Role {
                report: Some(self.report(role)),
                role: Ok(role),
            },
            Err(ClientError::Harness(reason)) => anyhow::bail!(reason),
            Err(error) => {
                tracing::debug!("{} is not serving: {}", self.node.name, error.message());
                Probed::Role {
                    role: Err(error),
                    report: None,
                }
            }
        })
    }

    fn interval(&self) -> Duration {
        self.interval
    }
}

impl<C: Client> RoleProbe<C> {
    /// Returns the node's replicas, or else the role that it claims.
    async fn status(&mut self) -> Result<NodeStatus, ClientError> {
        let addr = self.node.socket(self.shared.port);
        let query = async |client: &C, open: &mut C::Connection, _| {
            if let Some(report) = client.replicas(open).await? {
                return Ok(NodeStatus::Replicas(report));
            }
            let role = client.role(open).await?;
            if role == NodeRole::Unknown {
                TcpStream::connect(addr).await?;
            }
            Ok(NodeStatus::Role(role))
        };
        self.connection.call(POLL_TIMEOUT, query).await
    }

    /// Builds a report that models the system as one partition replicated on every node.
    fn report(&mut self, role: NodeRole) -> NodeReport {
        let (is_leader, claimed_epoch) = match role {
            NodeRole::Leader(epoch) => (true, epoch),
            NodeRole::Follower(epoch) => (false, epoch),
            NodeRole::Unknown => (false, 0),
        };
        let id = self.node.id;
        let was_leader = std::mem::replace(&mut self.was_leader, is_leader);
        let (epoch, leader) = apply_claim(
            &self.shared.leader,
            id,
            (was_leader, is_leader),
            claimed_epoch,
        );
        let role = if is_leader { "leader" } else { "follower" };
        let replica = ReplicaReport {
            topic: self.shared.topic.clone(),
            role: role.to_owned(),
            leader,
            leader_epoch: i32::try_from(epoch).unwrap_or(i32::MAX),
            leo: -1,
            hw: -1,
            isr: self.shared.node_ids.clone(),
            replicas: self.shared.node_ids.clone(),
            ..ReplicaReport::default()
        };
        NodeReport {
            node_id: id,
            partitions: vec![replica],
            ..NodeReport::default()
        }
    }
}

/// Applies a node's claim unless its term is stale, and returns the current term and leader.
///
/// `was_leader` is the node's previous claim. Redis has no terms, so two primaries that keep
/// repeating their claims would otherwise count as a failover at every poll.
fn apply_claim(
    current: &SharedLeader,
    id: i32,
    (was_leader, is_leader): (bool, bool),
    epoch: u64,
) -> (u64, i32) {
    let mut current = current.lock().unwrap_or_else(PoisonError::into_inner);
    let (current_epoch, current_leader) = *current;
    let is_repeated = was_leader && epoch == current_epoch && current_leader != NO_LEADER;
    if is_leader && !is_repeated && epoch >= current_epoch {
        *current = (epoch, id);
    } else if !is_leader && *current == (epoch, id) {
        *current = (epoch, NO_LEADER);
    }
    *current
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_primaries_without_terms_are_one_failover() {
        let current = no_leader_yet();
        assert_eq!(apply_claim(&current, 3, (false, false), 0), (0, NO_LEADER));
        assert_eq!(apply_claim(&current, 1, (false, true), 0), (0, 1));
        assert_eq!(apply_claim(&current, 2, (false, true), 0), (0, 2));
        assert_eq!(apply_claim(&current, 1, (true, true), 0), (0, 2));
        assert_eq!(apply_claim(&current, 2, (true, false), 0), (0, NO_LEADER));
        assert_eq!(apply_claim(&current, 1, (true, true), 0), (0, 1));
    }

    #[test]
    fn claim_with_a_stale_term_is_ignored() {
        let current = no_leader_yet();
        assert_eq!(apply_claim(&current, 1, (false, true), 3), (3, 1));
        assert_eq!(apply_claim(&current, 2, (false, true), 4), (4, 2));
        assert_eq!(apply_claim(&current, 1, (true, true), 3), (4, 2));
        // Stepping down takes effect immediately.
        assert_eq!(apply_claim(&current, 2, (true, false), 4), (4, NO_LEADER));
    }
}
